//! Each failing test of a command. The checker has one finding for all runs of the command.

use tribunal_engine::set_expected_apart;
use tribunal_history::Finding;
use tribunal_history::anomalies::FAILED_COMMAND;

use super::crash_report::CrashReport;
use super::{JudgedRun, Violation};
use crate::one_run::identity::pattern::{matches, pattern};
use crate::one_run::workload::command_checker::failed_runs;

/// Largest number of different failures of one command.
const FAILURES_MAX: usize = 64;
/// Starts of the lines in which Go, pytest, GoogleTest, unittest and TAP name a failing test.
const BEFORE_NAMES: [&str; 5] = ["--- FAIL: ", "FAILED ", "[  FAILED  ] ", "FAIL: ", "not ok "];

/// Patterns of the lines with which test runners and build tools end after any failure.
const SUMMARIES: [&str; 11] = [
    "FAIL",
    "FAIL\t*",
    "FAILED (*",
    "Ran # test*",
    "exit status *",
    "make*: *",
    "npm *",
    "test result: *",
    "error: test failed*",
    "*BUILD FAIL*",
    "*# failed*",
];

/// The different failures of the command that this finding is about, the earliest first.
pub(super) fn failed_tests(run: &JudgedRun<'_>, finding: &Finding) -> Vec<Violation> {
    let runs = match finding.anomaly.as_str() {
        FAILED_COMMAND => failed_runs(&run.record.history, &finding.checker),
        _ => vec![(finding.clone(), finding.details.clone())],
    };
    let mut seen = Vec::new();
    let mut all = Vec::new();
    for (finding, lines) in runs {
        for (message, place) in failures_in(&lines) {
            let failure = (message.as_deref().map(pattern), place.clone());
            if seen.contains(&failure) || seen.len() == FAILURES_MAX {
                continue;
            }
            // The faults before a later run may be ones under which the claim allows a failure.
            let (forbidden, _) =
                set_expected_apart(vec![finding.clone()], run.record, &run.trial.claim, false);
            let Some(finding) = forbidden.into_iter().next() else { continue };
            let mut violation = run.violation(finding);
            violation.signature.message = message;
            violation.signature.place = place;
            all.push(violation);
            seen.push(failure);
        }
    }
    all
}

/// Message and place of each failure in the last lines of a command.
fn failures_in(lines: &[String]) -> Vec<(Option<String>, Option<String>)> {
    let names: Vec<_> = lines.iter().filter_map(|line| test_name(line.trim())).collect();
    if !names.is_empty() {
        return names.into_iter().map(|name| (None, Some(name))).collect();
    }
    let says_why = |line: &&str| {
        line.contains(char::is_alphabetic) && !SUMMARIES.iter().any(|it| matches(it, line))
    };
    let lines: Vec<&str> = lines.iter().map(String::as_str).filter(says_why).collect();
    let report = CrashReport::of(lines.iter().copied());
    let last = lines.last().map(|line| line.trim().to_owned());
    vec![(report.message().or(last), report.place())]
}

fn test_name(line: &str) -> Option<String> {
    let after_marker = BEFORE_NAMES.iter().find_map(|start| line.strip_prefix(start));
    let name = match after_marker {
        // TAP has a number before the name, which may have several words.
        Some(rest) if line.starts_with("not ok ") => {
            return Some(pattern(rest.trim_start_matches(|it: char| !it.is_alphabetic())));
        }
        Some(rest) => rest.split([' ', ',']).next()?,
        // Cargo and Gradle
        None => {
            let before = line.strip_suffix(" FAILED")?.trim_end_matches([' ', '.']);
            before.strip_prefix("test ").unwrap_or(before)
        }
    };
    // Summaries begin with a count, and the parameters of a test may follow the seed.
    let name = name.split('[').next()?;
    name.starts_with(|it: char| it.is_alphabetic() || it == '_').then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_runner_names_its_failing_test_and_no_summary_does() {
        for (line, name) in [
            ("FAILED tests/a.py::test_2[71] - assert 1 == 2", Some("tests/a.py::test_2")),
            ("--- FAIL: TestLog (0.01s)", Some("TestLog")),
            ("[  FAILED  ] Log.Reads (3 ms)", Some("Log.Reads")),
            ("FAIL: test_log (a.Log.test_log)", Some("test_log")),
            ("not ok 3 - reads 7 records", Some("reads # records")),
            ("test log::reads ... FAILED", Some("log::reads")),
            ("LogTest > reads() FAILED", Some("LogTest > reads()")),
            ("FAILED (failures=1)", None),
            ("[  FAILED  ] 1 test, listed below:", None),
            ("test result: FAILED. 1 passed; 1 failed", None),
        ] {
            assert_eq!(test_name(line).as_deref(), name, "{line}");
        }
    }

    #[test]
    fn a_command_without_names_of_tests_has_its_last_words() {
        let lines = ["checking".to_owned(), "the total is 7".to_owned(), "---".to_owned()];
        assert_eq!(failures_in(&lines), [(Some("the total is 7".to_owned()), None)]);
    }

    #[test]
    fn the_end_of_a_traceback_tells_tests_apart() {
        let end = "  File \"/app/test.py\", line 9, in test_log\n    self.assertEqual(1, 2)\n\
                   AssertionError: 1 != 2\n\n-----\nRan 2 tests in 0.1s\n\nFAILED (failures=1)";
        let lines: Vec<_> = end.lines().map(str::to_owned).collect();
        let failure = ("AssertionError: 1 != 2".to_owned(), "test_log (test.py)".to_owned());
        assert_eq!(failures_in(&lines), [(Some(failure.0), Some(failure.1))]);
    }
}
