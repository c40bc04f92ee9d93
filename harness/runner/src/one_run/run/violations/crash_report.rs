//! Reads the message and the first own frame from what a runtime prints when its program crashes.

mod frames;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use crate::one_run::identity::pattern::pattern;
use frames::{Frame, Style};

/// Starts of the lines with which runtimes begin to report a crash.
const HEADLINE_STARTS: [&str; 5] =
    ["panic: ", "fatal error: ", "SIGSEGV: ", "Fatal Python error: ", "terminate called "];
/// Parts of such lines.
const HEADLINE_PARTS: [&str; 5] =
    [" panicked at ", ": Assertion `", "Check failed: ", "Sanitizer: ", " crashed by signal"];
const TRACEBACK: &str = "Traceback (most recent call last):";
/// Parts of the messages that a runtime has for every mistake of one sort.
const COMMON_PARTS: [&str; 22] = [
    "runtime error: ",
    "SIGSEGV",
    "Segmentation fault",
    "crashed by signal",
    "BUG REPORT START",
    "Sanitizer: ",
    "concurrent map",
    "stack overflow",
    "NullPointerException",
    "OutOfBoundsException",
    "ConcurrentModificationException",
    "AssertionError",
    "KeyError",
    "IndexError",
    "ZeroDivisionError",
    "std::out_of_range",
    "std::bad_alloc",
    "UnhandledPromiseRejection",
    "free(): ",
    "malloc(): ",
    "double free",
    "detected ***",
];
/// Starts of the lines that a runtime adds to every report.
const FILLER_STARTS: [&str; 7] = [
    "note: ",
    "}",
    "Node.js v",
    "(Use `node",
    "SUMMARY: ",
    "The above exception ",
    "During handling of ",
];
/// Number of lines that a program may log between an exception and its exit. After more, it has
/// evidently handled the exception.
const FAREWELL_LINES_MAX: usize = 3;
/// Number of earlier lines with which the last one is compared.
const RECENT_LINES_MAX: usize = 100;

/// Whether unrelated crashes have this message.
pub(super) fn is_common(message: &str) -> bool {
    COMMON_PARTS.iter().any(|part| message.contains(part))
}

/// Reader of one stream of a process that has crashed.
#[derive(Default)]
pub(super) struct CrashReport {
    /// The error that began a chain of errors. The last one often says only that a worker failed.
    first: Option<Error>,
    last: Error,
    expects: Expects,
    /// Number of lines since the last error; `None` if no program survives such an error.
    lines_after: Option<usize>,
    /// The last lines that were neither empty, indented nor fillers.
    recent: VecDeque<String>,
    is_in_stack: bool,
}

#[derive(Default)]
struct Error {
    headline: Option<String>,
    /// The innermost frame that belongs neither to the runtime nor to a logger.
    frame: Option<String>,
}

/// Meaning of the next line that is no frame.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Expects {
    #[default]
    Nothing,
    /// The rest of the headline, as in Rust and C++.
    Reason,
    /// The whole headline, which Python prints after the frames.
    Error,
}

impl CrashReport {
    pub(super) fn of<'a>(lines: impl IntoIterator<Item = &'a str>) -> CrashReport {
        let mut report = CrashReport::default();
        for line in lines {
            report.read(line);
        }
        report
    }

    /// The headlines of the errors, and the last line if a farewell follows them.
    pub(super) fn message(&self) -> Option<String> {
        let headlines = self.errors().filter_map(|it| it.headline.as_deref());
        let farewell = self.last_line().filter(|_| self.lines_after.is_some_and(|it| it > 0));
        joined(headlines.chain(farewell))
    }

    pub(super) fn place(&self) -> Option<String> {
        joined(self.errors().filter_map(|it| it.frame.as_deref()))
    }

    pub(super) fn last_line(&self) -> Option<&str> {
        self.recent.back().map(String::as_str)
    }

    /// The last lines before the very last, the newest first.
    pub(super) fn earlier_lines(&self) -> impl Iterator<Item = &str> {
        self.recent.iter().rev().skip(1).map(String::as_str)
    }

    /// Whether the program has logged its last line before, and lived on.
    pub(super) fn ends_routinely(&self) -> bool {
        let mut patterns = self.recent.iter().rev().map(|line| pattern(line));
        patterns.next().is_some_and(|last| patterns.any(|earlier| earlier == last))
    }

    /// Whether only another error could change the place.
    pub(super) fn is_complete(&self) -> bool {
        self.last.frame.is_some() && self.expects == Expects::Nothing
    }

    fn errors(&self) -> impl Iterator<Item = &Error> {
        self.first.iter().chain([&self.last])
    }

    pub(super) fn read(&mut self, line: &str) {
        let line = without_nesting(line);
        let text = line.trim();
        if text.is_empty() {
            return;
        }
        if let Some(frame) = Frame::of(line, self.last_line().unwrap_or_default()) {
            self.add(frame);
        } else if self.expects == Expects::Reason {
            self.last.headline = self.last.headline.take().map(|start| format!("{start} {text}"));
            self.expects = Expects::Nothing;
        } else if !line.starts_with(char::is_whitespace)
            && !FILLER_STARTS.iter().any(|start| text.starts_with(start))
        {
            self.read_unindented(text);
        }
    }

    fn read_unindented(&mut self, text: &str) {
        let is_headline = HEADLINE_STARTS.iter().any(|start| text.starts_with(start))
            || HEADLINE_PARTS.iter().any(|part| text.contains(part));
        if text.ends_with(TRACEBACK) {
            self.begin_error(None, Some(0));
            self.expects = Expects::Error;
        } else if self.expects == Expects::Error {
            self.last.headline = Some(text.to_owned());
            self.expects = Expects::Nothing;
        } else if is_headline {
            self.begin_error(Some(text.to_owned()), None);
            if text.ends_with(':') || text.starts_with("terminate called after") {
                self.expects = Expects::Reason;
            }
        } else if self.lines_after == Some(FAREWELL_LINES_MAX) {
            self.first = None;
            self.last = Error::default();
            self.lines_after = None;
        } else {
            self.lines_after = self.lines_after.map(|count| count + 1);
        }
        self.is_in_stack = false;
        if self.recent.len() == RECENT_LINES_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(text.to_owned());
    }

    fn begin_error(&mut self, headline: Option<String>, lines_after: Option<usize>) {
        let earlier = std::mem::replace(&mut self.last, Error { headline, frame: None });
        self.first = self.first.take().or(earlier.headline.is_some().then_some(earlier));
        self.lines_after = lines_after;
        self.expects = Expects::Nothing;
    }

    fn add(&mut self, Frame { style, own_name }: Frame) {
        // These runtimes mark their headline only by the frames below it.
        if style == Style::BelowHeadline && !self.is_in_stack {
            self.begin_error(self.recent.back().cloned(), Some(0));
        }
        // The last lines of a command may begin in the middle of a traceback.
        if style == Style::AboveHeadline && self.expects != Expects::Error {
            self.begin_error(None, Some(0));
            self.expects = Expects::Error;
        }
        self.is_in_stack = true;
        self.last.frame = match self.expects {
            // Python prints the innermost frame last.
            Expects::Error => own_name.or(self.last.frame.take()),
            _ => self.last.frame.take().or(own_name),
        };
    }
}

/// The line as it would be if its error were no part of another: of a group of Python, or as the
/// cause of an error of Node.js.
fn without_nesting(line: &str) -> &str {
    let text = line.trim_start();
    let nested = ["| ", "[cause]: "].iter().find_map(|start| text.strip_prefix(start));
    let group = text.strip_prefix("+ ").filter(|it| it.ends_with(TRACEBACK));
    nested.or(group).unwrap_or(line)
}

/// The different texts in one; `None` without any.
fn joined<'a>(texts: impl Iterator<Item = &'a str>) -> Option<String> {
    let mut texts: Vec<&str> = texts.collect();
    texts.dedup_by_key(|text| pattern(text));
    (!texts.is_empty()).then(|| texts.join(" / "))
}
