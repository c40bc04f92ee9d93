//! Runs a test in a world again, and compares it with the first run.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tribunal_engine::{RunFolder, RunOutput};
use tribunal_history::{Branch, Digest, Exchanges, Hold, Record, Status, Trial, with_thousands};
use tribunal_systems::Foreign;
use tribunal_world::{Looking, Sights};

use super::fingerprint::Fingerprint;
use super::inputs::Inputs;
use super::outside::{Ended, Launch, Purpose};
use super::{Look, sights};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::attempt::{
    environment_failure, judge_live, require_programs, write_inputs,
};
use crate::one_run::run::live_cluster::require_program;
use crate::one_run::run::{Patience, trial};
use crate::one_run::settings::Settings;
use crate::one_run::store::repetitions;

/// Content of `world.json`.
#[derive(Serialize, Deserialize)]
pub(crate) struct WorldFile {
    tribunal_world: u32,
    pub(super) inputs: Inputs,
    pub(super) fingerprint: Fingerprint,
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
    sights: Sights,
    begun: Trial,
    patience: Patience,
    output: RunOutput,
    scratch: Scratch,
}

/// Folder that is removed when it is dropped, unless it is kept.
pub(super) struct Scratch {
    pub(super) folder: RunFolder,
    is_kept: bool,
    _lock: std::fs::File,
}

impl Scratch {
    /// Creates the folder for a repetition of `first`, with the files that a run begins with.
    pub(super) fn begin(
        prepared: &PreparedTest,
        first: &RunFolder,
        place: &Path,
        counter: &InterruptCounter,
    ) -> Result<(Scratch, Trial), Failure> {
        let made = repetitions::create(place).and_then(|lock| Ok((place.canonicalize()?, lock)));
        let (path, lock) = made.map_err(|it| repetition_failure(&it, counter))?;
        let scratch = Scratch { folder: RunFolder::at(path), is_kept: false, _lock: lock };
        let begun = trial::begun(first.id(), "", prepared);
        write_inputs(&scratch.folder, &begun, prepared.test())?;
        if prepared.compresses {
            scratch.folder.compress_history().map_err(|it| repetition_failure(&it, counter))?;
        }
        Ok((scratch, begun))
    }
}

pub(super) fn repetition_failure(error: &dyn Display, counter: &InterruptCounter) -> Failure {
    match counter.is_interrupted() {
        true => Failure::new(Status::Interrupted, "the repetition was interrupted", ""),
        false => environment_failure("the repetition failed", error),
    }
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

    /// Number and digest of the run's system calls.
    pub(crate) const fn calls_and_trace(&self) -> (u64, Digest) {
        (self.fingerprint.calls, self.fingerprint.trace)
    }

    /// Functions at which the run in this folder has held a thread.
    pub(crate) fn held_functions(folder: &RunFolder) -> BTreeSet<String> {
        let holds = WorldFile::in_folder(folder).map(|it| it.fingerprint.met_holds);
        holds.iter().flatten().filter_map(Hold::function).map(str::to_owned).collect()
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
        require_programs(&prepared, &prepared.test().own_faults())?;
        require_program(&prepared)?;
        Ok(prepared)
    }

    /// File and test of the run that goes on from this branch, in the place of all later ones.
    pub(crate) fn branched(&self, test: &PreparedTest, from: Branch) -> (WorldFile, PreparedTest) {
        let (mut inputs, mut test) = (self.inputs.clone(), test.clone());
        inputs.fitting.test.timing.branch(from.at, from.seed);
        test.fitting.test.timing.branch(from.at, from.seed);
        (WorldFile::new(inputs, self.fingerprint.clone()), test)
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
        let failed = |error: &dyn Display| repetition_failure(error, counter);
        let (scratch, begun) = Scratch::begin(prepared, first, &place, counter)?;
        let folder = &scratch.folder;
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
        let changes = self.changes(prepared, &now);
        let (calls, trace, patience) = (now.calls, now.trace, self.inputs.patience);
        let mut sights = sights::take(folder, looking).map_err(|it| failed(&it))?;
        let exchanges = std::mem::take(&mut sights.exchanges);
        Ok(SecondRun {
            calls,
            trace,
            differences,
            changes,
            exchanges,
            sights,
            begun,
            patience,
            output,
            scratch,
        })
    }

    /// Describes the changes of programs and surroundings since the first run.
    pub(super) fn changes(&self, prepared: &PreparedTest, now: &Fingerprint) -> Vec<String> {
        let mut changes = self.fingerprint.changes(now);
        let system = prepared.system.programs().and_then(Foreign::digest);
        if let Some((before, now)) = prepared.plan.system_digest.zip(system)
            && before != now
        {
            changes.push(format!("the files of the system have changed: {before}, now {now}"));
        }
        changes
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
    pub(crate) const fn folder(&self) -> &RunFolder {
        &self.scratch.folder
    }

    pub(crate) fn into_look(self) -> Look {
        let SecondRun { calls, differences, changes, sights, .. } = self;
        Look { calls, differences, changes, sights }
    }

    pub(super) fn keep_folder(mut self) {
        self.scratch.is_kept = true;
    }

    /// Checks the repetition as a run of its own.
    ///
    /// `read` gets the result while the folder of the run still exists.
    pub(crate) fn judge<T>(
        self,
        mut prepared: PreparedTest,
        counter: &InterruptCounter,
        read: impl FnOnce(Trial, &Record, &RunFolder) -> T,
    ) -> T {
        let (folder, test) = (&self.scratch.folder, (&mut prepared, self.patience));
        let (trial, record, _) =
            judge_live(self.begun, folder, test, (self.output, None), counter.interrupts());
        read(trial, &record, folder)
    }
}
