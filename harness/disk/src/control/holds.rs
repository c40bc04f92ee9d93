//! Orders to hold calls before a power cut.

use std::time::Instant;

use tribunal_history::CrashPoint;

/// Orders to hold calls.
#[derive(Default)]
pub(crate) struct Holds {
    /// Kind of call to hold, and the number of such calls up to and including that one.
    pub(crate) armed: Option<(CrashPoint, u32)>,
    /// Kind and description of the held call.
    pub(crate) held: Option<(CrashPoint, String)>,
    /// Time from which no sync succeeds.
    pub(crate) cut_at: Option<Instant>,
    /// Time at which the node was killed.
    pub(crate) released_at: Option<Instant>,
}

impl Holds {
    /// Counts a call, and returns true if it is the one to hold.
    pub(crate) fn strikes(&mut self, point: CrashPoint, file: &dyn Fn() -> String) -> bool {
        match &mut self.armed {
            Some((armed, 0 | 1)) if *armed == point && self.released_at.is_none() => {
                self.armed = None;
                self.held = Some((point, format!("{point} of {}", file())));
                return true;
            }
            Some((armed, count @ 2..)) if *armed == point => *count -= 1,
            _ => {}
        }
        false
    }

    pub(crate) fn holds_write(&self) -> bool {
        matches!(self.held, Some((CrashPoint::Write, _)))
    }

    pub(crate) fn holds_syncs(&self) -> bool {
        self.cut_at.or(self.released_at).is_some()
            || matches!(self.held, Some((CrashPoint::Sync, _)))
    }
}
