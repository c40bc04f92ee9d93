//! Request of a hunt to see into the code of a run's programs, with the place for the answer.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use tribunal_world::{CodeSights, Probes};

#[derive(Default)]
pub(crate) struct CodeView {
    pub(crate) probes: Option<Probes>,
    /// Whether a run with probes has passed before.
    pub(crate) is_trusted: bool,
    pub(crate) sights: OnceLock<CodeSights>,
    has_disturbed: AtomicBool,
}

impl CodeView {
    pub(crate) fn new(probes: Option<Probes>, is_trusted: bool) -> CodeView {
        CodeView { probes, is_trusted, ..CodeView::default() }
    }

    /// Whether the probes have changed the run. One without them has then taken its place.
    pub(crate) fn has_disturbed(&self) -> bool {
        self.has_disturbed.load(Ordering::Relaxed)
    }

    pub(crate) fn note_disturbance(&self) {
        self.has_disturbed.store(true, Ordering::Relaxed);
    }
}
