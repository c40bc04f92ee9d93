//! Repeats a run up to a place, and keeps its world standing there.

use std::path::PathBuf;

use tribunal_engine::RunFolder;
use tribunal_history::Status;
use tribunal_world::{Ending, Looking, Sights};

use super::fingerprint::Fingerprint;
use super::outside::{Launch, Purpose};
use super::second_run::{Scratch, repetition_failure};
use super::{WorldFile, sights};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::plan::PreparedTest;

/// Sights of a repetition, and how it differs from the first run.
pub(crate) struct Look {
    pub(crate) calls: u64,
    pub(crate) differences: Vec<String>,
    /// Changes of programs and their surroundings, which may explain differences.
    pub(crate) changes: Vec<String>,
    pub(crate) sights: Sights,
}

impl WorldFile {
    /// Repeats the run of `first` in a new folder at `place`, and calls `then` when the world has
    /// stopped or ended. Afterwards the world is killed. `first` must have the trace.
    ///
    /// # Errors
    /// If the world fails before.
    pub(crate) fn run_until<T>(
        &self,
        prepared: &PreparedTest,
        (first, place): (&RunFolder, PathBuf),
        looking: &Looking,
        counter: &InterruptCounter,
        then: impl FnOnce(Look) -> T,
    ) -> Result<T, Failure> {
        let (scratch, _) = Scratch::begin(prepared, first, &place, counter)?;
        let (folder, purpose) = (&scratch.folder, Purpose::RepetitionOf(first, looking));
        let at_stop = |ending: Ending| {
            if let Some(reason) = &ending.failure {
                let failure = repetition_failure(reason, counter);
                return Err(Failure { status: Status::Harness, ..failure });
            }
            let sights =
                sights::take(folder, looking).map_err(|it| repetition_failure(&it, counter))?;
            let program = prepared.context.program.clone().unwrap_or_default();
            let changes = self.changes(prepared, &Fingerprint::of(&ending, folder, &program));
            let differences = Vec::from_iter(ending.divergence.map(|it| it.to_string()));
            Ok(then(Look { calls: ending.calls, differences, changes, sights }))
        };
        let launch = Launch { prepared, inputs: &self.inputs, folder, purpose };
        launch.perform_to_stop(counter, at_stop).map_err(|it| repetition_failure(&it, counter))?
    }
}
