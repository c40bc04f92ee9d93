//! Reads the message and the first own frame from what a runtime prints when its program crashes.

mod frames;
#[cfg(test)]
mod tests;

use frames::{Frame, Style};

/// Starts of the lines with which runtimes begin to report a crash.
const HEADLINE_STARTS: [&str; 5] =
    ["panic: ", "fatal error: ", "SIGSEGV: ", "Fatal Python error: ", "terminate called "];
/// Parts of such lines.
const HEADLINE_PARTS: [&str; 5] =
    [" panicked at ", ": Assertion `", "Check failed: ", "Sanitizer: ", " crashed by signal"];
const TRACEBACK: &str = "Traceback (most recent call last):";
/// Parts of the messages that a runtime has for every mistake of one sort.
const COMMON_PARTS: [&str; 17] = [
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
];
/// Number of lines after an exception of Java or Node.js from which the program has evidently
/// handled it. Their servers log a farewell before they exit, whereas Python exits at once.
const FAREWELL_LINES_MAX: usize = 3;

/// Whether unrelated crashes have this message.
pub(super) fn is_common(message: &str) -> bool {
    COMMON_PARTS.iter().any(|part| message.contains(part))
}

/// The last report of a crash among the lines so far.
#[derive(Default)]
pub(super) struct CrashReport {
    headline: Option<String>,
    frame: Option<String>,
    expects: Expects,
    /// Number of further lines after which the report is about an error that the program survived;
    /// `None` if no program survives it.
    lines_left: Option<usize>,
    /// The last line that was neither empty nor indented.
    previous: String,
    is_in_stack: bool,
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

    pub(super) fn headline(&self) -> Option<&str> {
        self.headline.as_deref()
    }

    /// The innermost frame that belongs neither to the runtime nor to a logger.
    pub(super) fn frame(&self) -> Option<&str> {
        self.frame.as_deref()
    }

    /// Whether only another report could change the frame.
    pub(super) fn is_complete(&self) -> bool {
        self.frame.is_some() && self.expects == Expects::Nothing
    }

    pub(super) fn read(&mut self, line: &str) {
        let text = line.trim();
        if text.is_empty() {
            return;
        }
        if let Some(frame) = Frame::of(line, &self.previous) {
            self.add(frame);
        } else if self.expects == Expects::Reason {
            self.headline = self.headline.take().map(|start| format!("{start} {text}"));
            self.expects = Expects::Nothing;
        } else if !line.starts_with(char::is_whitespace) {
            self.read_unindented(text);
            self.is_in_stack = false;
            text.clone_into(&mut self.previous);
        }
    }

    fn read_unindented(&mut self, text: &str) {
        let is_headline = HEADLINE_STARTS.iter().any(|start| text.starts_with(start))
            || HEADLINE_PARTS.iter().any(|part| text.contains(part));
        if text.ends_with(TRACEBACK) {
            *self = CrashReport { expects: Expects::Error, ..CrashReport::default() };
        } else if self.expects == Expects::Error {
            self.headline = Some(text.to_owned());
            self.expects = Expects::Nothing;
            self.lines_left = Some(0);
        } else if is_headline && !text.starts_with("SUMMARY: ") {
            let goes_on = text.ends_with(':') || text.starts_with("terminate called after");
            *self = CrashReport::default();
            self.headline = Some(text.to_owned());
            self.expects = if goes_on { Expects::Reason } else { Expects::Nothing };
        } else if self.lines_left == Some(0) {
            *self = CrashReport::default();
        } else {
            self.lines_left = self.lines_left.map(|left| left - 1);
        }
    }

    fn add(&mut self, Frame { style, own_name }: Frame) {
        // These runtimes mark their headline only by the frames below it.
        if style == Style::BelowHeadline && !self.is_in_stack {
            self.headline = Some(self.previous.clone());
            self.frame = None;
            self.lines_left = Some(FAREWELL_LINES_MAX);
        }
        self.is_in_stack = true;
        self.frame = match self.expects {
            // Python prints the innermost frame last.
            Expects::Error => own_name.or(self.frame.take()),
            _ => self.frame.take().or(own_name),
        };
    }
}
