//! Elements of a JUnit file, and their XML.

use std::fmt;
use std::time::Duration;

use askama::Template;

use crate::text::escaped;

/// Text without colour codes, and without the characters that XML 1.0 forbids even if escaped.
#[derive(Default)]
pub(super) struct XmlText(String);

impl XmlText {
    pub(super) fn new(text: &str) -> XmlText {
        let mut text = strip_ansi_escapes::strip_str(text);
        text.retain(|it| !matches!(it, '\0'..='\t' | '\x0b'..='\x1f' | '\u{fffe}' | '\u{ffff}'));
        XmlText(text)
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

/// Writes the text escaped, with named entities. Those of the templates' own escaper are numeric.
impl fmt::Display for XmlText {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&escaped(&self.0).replace("&#39;", "&apos;"))
    }
}

#[derive(Default)]
pub(super) struct TestSuite {
    pub(super) name: XmlText,
    /// Start in UTC, in the form of RFC 3339. Any other text is left out.
    pub(super) started: String,
    pub(super) time: Option<Duration>,
    pub(super) properties: Vec<(&'static str, XmlText)>,
    pub(super) cases: Vec<TestCase>,
    pub(super) output: Option<XmlText>,
}

impl TestSuite {
    pub(super) fn new(name: &str) -> TestSuite {
        TestSuite { name: XmlText::new(name), ..TestSuite::default() }
    }

    fn counts(&self) -> Counts {
        Counts::of(std::slice::from_ref(self))
    }

    fn timestamp(&self) -> Option<String> {
        let started = humantime::parse_rfc3339(&self.started).ok()?;
        let text = humantime::format_rfc3339_millis(started).to_string();
        Some(format!("{}+00:00", text.strip_suffix('Z')?))
    }
}

pub(super) struct TestCase {
    pub(super) name: XmlText,
    pub(super) class: XmlText,
    /// `None` if the case passed.
    pub(super) problem: Option<Problem>,
    pub(super) output: Option<XmlText>,
}

impl TestCase {
    pub(super) fn fails(&self) -> bool {
        self.problem.as_ref().is_some_and(|problem| problem.severity != Severity::Skipped)
    }
}

pub(super) struct Problem {
    pub(super) severity: Severity,
    pub(super) kind: XmlText,
    pub(super) message: XmlText,
    pub(super) description: XmlText,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Severity {
    Failure,
    Error,
    Skipped,
}

impl Severity {
    const fn element(self) -> &'static str {
        match self {
            Severity::Failure => "failure",
            Severity::Error => "error",
            Severity::Skipped => "skipped",
        }
    }
}

#[derive(Default)]
struct Counts {
    tests: usize,
    failures: usize,
    errors: usize,
    skipped: usize,
}

impl Counts {
    fn of(suites: &[TestSuite]) -> Counts {
        let mut counts = Counts::default();
        for case in suites.iter().flat_map(|suite| &suite.cases) {
            counts.tests += 1;
            match case.problem.as_ref().map(|problem| problem.severity) {
                Some(Severity::Failure) => counts.failures += 1,
                Some(Severity::Error) => counts.errors += 1,
                Some(Severity::Skipped) => counts.skipped += 1,
                None => {}
            }
        }
        counts
    }
}

/// All text from outside must reach the template as [`XmlText`].
#[derive(Template)]
#[template(path = "junit.xml", escape = "none")]
struct Document<'a> {
    name: XmlText,
    total: Counts,
    time: Duration,
    suites: &'a [TestSuite],
}

/// Text of a file with these suites.
pub(super) fn render(name: &str, suites: &[TestSuite]) -> String {
    let time = suites.iter().filter_map(|suite| suite.time).sum();
    let document = Document { name: XmlText::new(name), total: Counts::of(suites), time, suites };
    document.render().expect("invariant: a report is written to memory") + "\n"
}

fn seconds(time: &Duration) -> String {
    format!("{:.3}", time.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use quick_junit::{Report, TestCaseStatus};

    use super::*;

    /// File with `text` in every field.
    fn file_with(text: &str) -> String {
        let field = || XmlText::new(text);
        let problem =
            |severity| Problem { severity, kind: field(), message: field(), description: field() };
        let mut suite = TestSuite::new(text);
        (suite.started, suite.output) = (text.to_owned(), Some(field()));
        suite.properties.push(("run", field()));
        for (severity, count) in [
            (Some(Severity::Skipped), 1),
            (Some(Severity::Failure), 2),
            (Some(Severity::Error), 3),
            (None, 4),
        ] {
            for _ in 0..count {
                let (problem, output) = (severity.map(problem), Some(field()));
                suite.cases.push(TestCase { name: field(), class: field(), problem, output });
            }
        }
        render(text, &[suite])
    }

    #[test]
    fn markup_stays_text_in_every_field() {
        let text = "</testsuite><a b=\"c\" d='e'>&amp;]]>é";
        let report = Report::deserialize_from_str(&file_with(text)).unwrap();
        let suite = &report.test_suites[0];
        assert_eq!((suite.tests, suite.skipped, suite.failures, suite.errors), (10, 1, 2, 3));
        let case = &suite.test_cases[0];
        let TestCaseStatus::Skipped { message, ty, description } = &case.status else {
            panic!("{case:?}");
        };
        for field in [&suite.name, &suite.properties[0].value, &case.name] {
            assert_eq!(field.as_str(), text);
        }
        let others = [&report.name, &case.system_out, &suite.system_out];
        for field in [message, ty, description, &case.classname].into_iter().chain(others) {
            assert_eq!(field.as_deref(), Some(text));
        }
    }

    #[test]
    fn only_characters_of_xml_are_written() {
        for character in ('\0'..='\u{a0}').chain('\u{fff0}'..='\u{10000}') {
            let text = XmlText::new(&format!("a{character}b"));
            let is_allowed =
                |it| matches!(it, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..);
            assert!(text.as_str().chars().all(is_allowed), "{character:?}");
        }
        assert_eq!(XmlText::new("\x1b[31mred\x1b[0m\nline").as_str(), "red\nline");
    }

    #[test]
    fn a_start_that_is_no_time_is_left_out() {
        let file = file_with("2026-11-20T02:14:07Z");
        assert!(file.contains(" timestamp=\"2026-11-20T02:14:07.000+00:00\""), "{file}");
        for text in ["", "yesterday", "2026-13-20T02:14:07Z", "0001-01-01T00:00:00Z", "ééééééééééZ"]
        {
            assert!(!file_with(text).contains("timestamp"), "{text}");
        }
    }
}
