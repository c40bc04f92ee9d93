//! Checkpoint: file with the progress of a batch, from which a killed batch continues. Only the
//! batches of campaigns write checkpoints.

use std::path::Path;

use serde::{Deserialize, Serialize};
use tribunal_engine::{RunLog, remove_run};
use tribunal_history::{Check, Nanos, RunLine, Status};

use super::RunningBatch;
use super::awaiting_evidence::AwaitingEvidence;
use super::tallies::Tallies;
use crate::failure::Failure;
use crate::one_run::store::{batch_folder, discard};

/// Name of the checkpoint in the folder of the batch.
const CHECKPOINT_FILE: &str = "checkpoint.json";

/// Progress of a batch, without the log lines of its runs, which are in the store's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    tribunal_checkpoint: u32,
    /// Number of runs evaluated so far, always the first ones of the batch.
    done: u64,
    /// Whether the batch is finished: all runs are done, or a failed run ended it.
    is_over: bool,
    /// Number of evaluated runs that have a log line.
    logged: u64,
    /// Worst exit code so far; `None` before the first run.
    exit: Option<u8>,
    failed: u64,
    /// Exit code of the worst failed run whose folder was kept, and the suggested next command for
    /// this run.
    next: Option<(u8, String)>,
    /// Time that the batch has taken.
    took: Nanos,
    tallies: Tallies,
    /// Evaluated runs that have no log line yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    waiting: Vec<AwaitingEvidence>,
    /// Shared gates of the run after the evaluated ones, if it has ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    last_gates: Vec<Check>,
}

impl Checkpoint {
    const VERSION: u32 = 1;
}

/// Id of the latest batch that a campaign began in this store; `None` if there is none.
pub(crate) fn begun(store: &Path) -> Option<String> {
    let batches = std::fs::read_dir(store.join("batches")).ok()?.flatten();
    let begun = batches.filter(|batch| batch.path().join(CHECKPOINT_FILE).is_file());
    begun.map(|batch| batch.file_name().to_string_lossy().into_owned()).max()
}

impl RunningBatch<'_> {
    /// Records that the first `done` runs are evaluated. For a campaign, also writes the
    /// checkpoint, without a sync: it must survive the end of this process, but not a crash of the
    /// machine. If the checkpoint cannot be written, a killed batch continues from an earlier run.
    pub(super) fn mark_evaluated(&mut self, done: u64) {
        self.done = done;
        let has_failed = self.failed > 0 || self.waiting.iter().any(AwaitingEvidence::is_missed);
        let is_ended_by_failure = has_failed && !self.settings.batch.keep_going;
        self.is_over = done == self.series.count || is_ended_by_failure;
        if !self.is_continuable {
            return;
        }
        let checkpoint = Checkpoint {
            tribunal_checkpoint: Checkpoint::VERSION,
            done,
            is_over: self.is_over,
            logged: self.batch.runs.len() as u64 + self.lost,
            exit: self.status.map(Status::code),
            failed: self.failed,
            next: self.next.as_ref().map(|(status, step)| (status.code(), step.clone())),
            took: self.took(),
            tallies: self.tallies.clone(),
            waiting: self.waiting.clone(),
            last_gates: self.last_gates.clone(),
        };
        let json = serde_json::to_vec(&checkpoint).expect("invariant: progress is plain data");
        let _ = batch_folder::replace(&self.folder, CHECKPOINT_FILE, &json);
    }

    /// Restores the state of a killed or interrupted batch. `recorded` gets the log lines of runs
    /// that ended after the last checkpoint, so that these runs are evaluated but not stored again.
    ///
    /// # Errors
    /// If the checkpoint or the store's log is damaged.
    pub(super) fn restore(&mut self) -> Result<(), Failure> {
        let damaged = |reason: String| {
            let message =
                format!("cannot continue the batch in {}: {reason}", self.folder.display());
            let help = "remove the folder of this combination; its runs are then made again";
            Failure::new(Status::History, message, help)
        };
        let text = std::fs::read(self.folder.join(CHECKPOINT_FILE))
            .map_err(|it| damaged(it.to_string()))?;
        let checkpoint: Checkpoint = serde_json::from_slice(&text)
            .map_err(|error| damaged(format!("{CHECKPOINT_FILE}: {error}")))?;
        if checkpoint.tribunal_checkpoint != Checkpoint::VERSION {
            return Err(damaged(format!("{CHECKPOINT_FILE} is of another version")));
        }
        let log = RunLog::of(&self.context.store).read();
        let (lines, _) = log.map_err(|error| damaged(error.to_string()))?;
        let first = self.series.settings(0).seed.unwrap_or_default();
        for mut line in lines.into_iter().filter(|line| line.batch.as_deref() == Some(&self.id)) {
            let Some(number) = line.seed.0.checked_sub(first) else { continue };
            // Repeat a run that was interrupted or ended by a problem of the machine.
            let repeated_codes = [Status::Interrupted, Status::Environment].map(Status::code);
            // A repetition that passes must not replace a violation.
            if line.has_violation() && repeated_codes.contains(&line.exit) {
                line.exit = Status::Unknown.code();
            }
            if number < self.series.count && !repeated_codes.contains(&line.exit) {
                self.recorded.insert(number, line);
            }
        }
        (self.waiting, self.last_gates) = (checkpoint.waiting, checkpoint.last_gates);
        self.waiting.retain(|run| run.number < self.series.count);
        for (number, line) in std::mem::take(&mut self.recorded) {
            if number < checkpoint.done && self.waiting.iter().all(|run| run.number != number) {
                self.adopt(line);
            } else {
                self.recorded.insert(number, line);
            }
        }
        self.lost = checkpoint.logged.saturating_sub(self.batch.runs.len() as u64);
        (self.done, self.is_over) = (checkpoint.done, checkpoint.is_over);
        self.status = checkpoint.exit.map(Status::of_code);
        self.failed = checkpoint.failed;
        self.next = checkpoint.next.map(|(status, step)| (Status::of_code(status), step));
        self.earlier_time = checkpoint.took;
        self.tallies = checkpoint.tallies;
        Ok(())
    }

    /// Like [`RunningBatch::adopt`], for a run that the checkpoint has not counted.
    pub(super) fn adopt_new(&mut self, line: RunLine) -> Status {
        self.count_if_unknown(&line);
        self.adopt(line)
    }

    /// Adds the log line of a run that an earlier process made. Returns the run's status.
    fn adopt(&mut self, mut line: RunLine) -> Status {
        let (store, status) = (&self.context.store, Status::of_code(line.exit));
        if line.report.is_none() && store.join("runs").join(&line.run_id).exists() {
            // The earlier process was killed before it removed the run's folder.
            discard(self.context, &line.run_id);
        }
        line.report = line.report.filter(|report| store.join(report).is_file());
        if let Some(removed_id) = self.kept_folders.restore(&line) {
            // A folder that cannot be removed stays, as in a batch without interruption.
            if remove_run(store, &removed_id).is_ok() && removed_id == line.run_id {
                line.report = None;
            }
        }
        self.list(line);
        status
    }
}
