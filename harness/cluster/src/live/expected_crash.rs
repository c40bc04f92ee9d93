//! Crash that an own fault asks for, which its target announces in a log.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::LineKind;

/// Number of characters of the line in the evidence.
const LINE_CHARS_MAX: usize = 200;

/// Expectation of one fault on one node. The fault, the node's logs and its supervisor share it.
#[derive(Clone, Debug)]
pub(super) struct ExpectedCrash(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    texts: Vec<String>,
    /// First line with one of the texts.
    line: Option<String>,
    /// Whether the running incarnation has printed such a line.
    is_dying: bool,
    /// Whether an incarnation has ended, for any reason.
    has_ended: bool,
    /// Whether the node has had a crash that nothing excuses.
    has_other_crash: bool,
}

impl ExpectedCrash {
    pub(super) fn new(texts: Vec<String>) -> ExpectedCrash {
        ExpectedCrash(Arc::new(Mutex::new(State { texts, ..State::default() })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes a line of the node, and returns its kind.
    pub(super) fn note_line(&self, line: &[u8]) -> LineKind {
        let (mut state, text) = (self.state(), String::from_utf8_lossy(line));
        if !state.texts.iter().any(|it| text.contains(it)) {
            return LineKind::Ordinary;
        }
        let shown = text.trim().chars().filter(|it| !it.is_control());
        state.line.get_or_insert_with(|| shown.take(LINE_CHARS_MAX).collect());
        state.is_dying = true;
        LineKind::ExpectedCrash
    }

    /// Notes the end of an incarnation. Returns true if it had announced the crash.
    pub(super) fn note_end(&self) -> bool {
        let mut state = self.state();
        state.has_ended = true;
        std::mem::take(&mut state.is_dying)
    }

    pub(super) fn note_other_crash(&self) {
        self.state().has_other_crash = true;
    }

    /// What the node has done, if it has crashed. Another crash counts too, so that its report
    /// names the fault that may have caused it.
    pub(super) fn evidence(&self) -> Option<String> {
        let other = self.state().has_other_crash.then(|| "ended without a text of `crash`".into());
        self.line().map(|line| format!("fired: {line}")).or(other)
    }

    pub(super) fn line(&self) -> Option<String> {
        self.state().line.clone()
    }

    pub(super) fn is_dying(&self) -> bool {
        self.state().is_dying
    }

    /// Whether the incarnation in which the point was set is gone, or about to go.
    pub(super) fn is_over(&self) -> bool {
        let state = self.state();
        state.has_ended || state.is_dying
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_excuses_itself_and_one_end() {
        let crash = ExpectedCrash::new(vec!["point".into()]);
        assert!(!crash.note_end());
        assert_eq!(crash.note_line(b"panic: point\r\n"), LineKind::ExpectedCrash);
        assert_eq!(crash.note_line(b"panic: nil\n"), LineKind::Ordinary);
        assert_eq!([crash.note_end(), crash.note_end()], [true, false]);
    }
}
