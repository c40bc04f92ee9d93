//! Runs a test in a world again, and compares it with the first run.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tribunal_engine::{RunFolder, RunOutput};
use tribunal_history::{Digest, Exchanges, Status, Trial, with_thousands};
use tribunal_systems::Foreign;
use tribunal_world::Looking;

use super::fingerprint::Fingerprint;
use super::inputs::Inputs;
use super::outside::{Ended, Launch, Purpose};
use crate::context::Context;
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::plan::PreparedTest;
use crate::run::attempt::{environment_failure, judge_live, require_programs, write_inputs};
use crate::run::live_cluster::require_program;
use crate::run::{Patience, trial};
use crate::settings::Settings;

/// Content of `world.json`.
#[derive(Serialize, Deserialize)]
pub(crate) struct WorldFile {
    tribunal_world: u32,
    inputs: Inputs,
    fingerprint: Fingerprint,
}

/// Repetition of a run, and how it differs from the first.
pub(crate) struct SecondRun {
    pub(crate) calls: u64,
    pub(crate) trace: Digest,
    /// Differences of the calls, the record and the logs.
    pub(crate) differences: Vec<String>,
    /// Changes of programs and their surroundings, which may explain differences.
    pub(crate) changes: Vec<String>,
    /// Messages and syncs of [`Looking::traffic`].
    pub(crate) exchanges: Exchanges,
    begun: Trial,
    patience: Patience,
    output: RunOutput,
    scratch: Scratch,
}

/// Folder that is removed when it is dropped, unless it is kept.
struct Scratch {
    folder: RunFolder,
    is_kept: bool,
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if !self.is_kept {
            let _ = std::fs::remove_dir_all(self.folder.path());
        }
    }
}

impl WorldFile {
    const VERSION: u32 = 1;

    pub(super) const fn new(inputs: Inputs, fingerprint: Fingerprint) -> WorldFile {
        WorldFile { tribunal_world: WorldFile::VERSION, inputs, fingerprint }
    }

    /// # Errors
    /// With the reason, if the text is damaged or of another version.
    pub(crate) fn parse(text: &[u8]) -> Result<WorldFile, String> {
        let file: WorldFile = serde_json::from_slice(text).map_err(|error| error.to_string())?;
        match file.tribunal_world {
            WorldFile::VERSION => Ok(file),
            other => Err(format!("its format is version {other}")),
        }
    }

    /// Rebuilds the test. `settings` name the folder or program of its system.
    ///
    /// # Errors
    /// If that cannot run the plan, or a program is missing.
    pub(crate) fn prepare(
        &self,
        settings: &Settings,
        context: &Context,
    ) -> Result<PreparedTest, Failure> {
        let prepared = self.inputs.prepare(settings, context)?;
        require_programs(&prepared)?;
        require_program(&prepared)?;
        Ok(prepared)
    }

    /// Repeats the run of the folder `first` in a new folder at `place`.
    ///
    /// # Errors
    /// If the repetition does not reach its end.
    pub(crate) fn run_again(
        &self,
        prepared: &PreparedTest,
        first: &RunFolder,
        place: PathBuf,
        looking: &Looking,
        counter: &InterruptCounter,
    ) -> Result<SecondRun, Failure> {
        let failed = |error: &dyn std::fmt::Display| match counter.is_interrupted() {
            true => Failure::new(Status::Interrupted, "the repetition was interrupted", ""),
            false => environment_failure("the repetition failed", error),
        };
        let made = std::fs::create_dir(&place).and_then(|()| place.canonicalize());
        let scratch =
            Scratch { folder: RunFolder::at(made.map_err(|it| failed(&it))?), is_kept: false };
        let (folder, begun) = (&scratch.folder, trial::begun(first.id(), "", prepared));
        write_inputs(folder, &begun, prepared.test())?;
        if prepared.compresses {
            folder.compress_history().map_err(|it| failed(&it))?;
        }
        let purpose = Purpose::RepetitionOf(first, looking);
        let launch = Launch { prepared, inputs: &self.inputs, folder, purpose };
        let Ended { output, fingerprint, divergence } =
            launch.perform(counter).map_err(|it| failed(&it))?;
        let Some(now) = fingerprint else {
            let failure = failed(&output.harness_errors.join("; "));
            let status = if counter.is_interrupted() { failure.status } else { Status::Harness };
            return Err(Failure { status, ..failure });
        };
        let mut differences = Vec::from_iter(self.differing_calls(&now, divergence));
        differences.extend(self.fingerprint.differing_files(&now, [first, folder]));
        let mut changes = self.fingerprint.changes(&now);
        let system = prepared.system.programs().and_then(Foreign::digest);
        if let Some((before, now)) = prepared.plan.system_digest.zip(system)
            && before != now
        {
            changes.push(format!("the files of the system have changed: {before}, now {now}"));
        }
        let (calls, trace, patience) = (now.calls, now.trace, self.inputs.patience);
        let exchanges = Exchanges::default();
        Ok(SecondRun { calls, trace, differences, changes, exchanges, begun, patience, output, scratch })
    }

    fn differing_calls(&self, now: &Fingerprint, divergence: Option<String>) -> Option<String> {
        let before = &self.fingerprint;
        if (before.calls, before.trace) == (now.calls, now.trace) {
            return None;
        }
        let [before, now] = [before.calls, now.calls].map(with_thousands);
        Some(divergence.unwrap_or_else(|| {
            format!("the system calls differ ({before}, now {now}), and no trace says where")
        }))
    }
}

impl SecondRun {
    pub(super) fn keep_folder(mut self) {
        self.scratch.is_kept = true;
    }

    /// Checks the repetition as a run of its own.
    pub(crate) fn judge(self, mut prepared: PreparedTest, counter: &InterruptCounter) -> Trial {
        let (folder, test) = (&self.scratch.folder, (&mut prepared, self.patience));
        judge_live(self.begun, folder, test, (self.output, None), counter.interrupts()).0
    }
}
