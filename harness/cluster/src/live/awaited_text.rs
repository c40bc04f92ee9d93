//! Text in the output of a process which says that it is ready.

use tokio::sync::watch;

use crate::Probe;

/// Search for the text of a [`Probe::Line`] in one stream. Clones share the result.
#[derive(Clone)]
pub(super) struct AwaitedText {
    pub(super) text: String,
    /// Whether the text may stand anywhere, not only at the beginning of a line.
    pub(super) is_anywhere: bool,
    /// Last bytes of the stream, in which the text may have begun.
    recent: Vec<u8>,
    pub(super) seen: watch::Sender<bool>,
}

impl AwaitedText {
    pub(super) fn new(line: &str) -> AwaitedText {
        let anywhere = line.strip_prefix(Probe::ANYWHERE);
        let (text, is_anywhere) = (anywhere.unwrap_or(line).to_owned(), anywhere.is_some());
        AwaitedText { text, is_anywhere, recent: Vec::new(), seen: watch::Sender::new(false) }
    }

    pub(super) fn needs_lines(&self) -> bool {
        !self.is_anywhere && !*self.seen.borrow()
    }

    pub(super) fn take_line(&self, line: &str) {
        if line.starts_with(&self.text) {
            self.seen.send_replace(true);
        }
    }

    pub(super) fn take_bytes(&mut self, bytes: &[u8]) {
        if !self.is_anywhere || *self.seen.borrow() {
            return;
        }
        self.recent.extend_from_slice(bytes);
        if String::from_utf8_lossy(&self.recent).contains(&self.text) {
            self.seen.send_replace(true);
        }
        self.recent.drain(..self.recent.len().saturating_sub(self.text.len()));
    }
}
