//! The `detail` of a node's exit, which holds its status and its last lines in one text.

const BEFORE_LINES: &str = "; its last lines:\n";

/// Parts of the `detail` of a node's exit.
#[derive(Clone, Copy, Debug)]
pub struct ExitText<'a> {
    /// How the process ended.
    pub status: &'a str,
    /// End of its output; may be empty.
    pub last_lines: &'a str,
}

impl<'a> ExitText<'a> {
    const ADVICE: &'static str = "; a server must stay in the foreground";

    /// Splits a stored detail.
    pub fn of(detail: &'a str) -> ExitText<'a> {
        let (status, last_lines) = detail.split_once(BEFORE_LINES).unwrap_or((detail, ""));
        ExitText { status, last_lines }
    }

    /// The status without the number of a process, such as `signal SIGABRT`.
    pub fn ending(self) -> &'a str {
        let parts = self.status.split_once(" ended with ").filter(|it| it.0.starts_with("pid "));
        parts.map_or(self.status, |it| it.1)
    }

    /// The text without the advice that follows a clean exit.
    pub fn without_advice(self) -> ExitText<'a> {
        let status = self.status.split_once(ExitText::ADVICE).map_or(self.status, |it| it.0);
        ExitText { status, ..self }
    }

    /// Text that adds these last lines to a status; empty without any.
    pub fn suffix(last_lines: &str) -> String {
        if last_lines.is_empty() { String::new() } else { format!("{BEFORE_LINES}{last_lines}") }
    }
}
