//! Recorded run: its folder, its findings, and the integrity of its files.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use tribunal_engine::{RUN_LOG, RunFolder};
use tribunal_history::{
    Check, Claim, FaultFamily, Promise, RunLine, RunState, Status, Trial, Verdict,
};

use super::doubts::gate;
use super::subject::bare_trial;
use super::warnings::Warnings;
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::store::bundle;
use crate::one_run::store::bundle::BUNDLE_FILE;
use crate::text::quoted;

/// Files that identify a folder as that of a run: a history alone may come from another tool.
const RUN_FILES: [&str; 4] = ["run.json", "plan.json", BUNDLE_FILE, "ledger.jsonl"];
/// Largest number of bytes that are read from the store's run log.
const LOG_BYTES_MAX: u64 = 64 << 20;

/// Run that is checked again.
pub(super) struct Recorded {
    pub folder: RunFolder,
    /// Description from `run.json`.
    pub trial: Trial,
    /// Failed gates that follow from the state of the run's files.
    pub doubts: Vec<Check>,
    /// Status of the run in the store's log, if it is more severe than that in `run.json`. The
    /// check never returns a less severe status.
    pub status: Option<Status>,
}

/// Folder of the run to which this history belongs; `None` if it belongs to no run.
pub(super) fn folder_of(history: &Path) -> Option<RunFolder> {
    let path = history.canonicalize().ok()?;
    let folder = path.parent()?;
    let folder = RunFolder::find_history(folder, folder.to_str()?)?;
    (path.ends_with(folder.history_name()) && is_run(&folder)).then_some(folder)
}

/// Whether the folder is that of a run. A folder with only a history may come from another tool.
pub(super) fn is_run(folder: &RunFolder) -> bool {
    RUN_FILES.iter().any(|name| folder.path().join(name).exists())
}

impl Recorded {
    /// Reads the run in this folder.
    pub(super) fn of(folder: RunFolder, warnings: &mut Warnings<'_>) -> Recorded {
        let (trial, doubts) = match folder.trial() {
            Ok(trial) => (trial, Vec::new()),
            Err(error) => {
                warnings.add(format!("{error}; only the run's history is judged"));
                let remedy = "restore the file that the run wrote";
                let doubt = gate("what the run itself found", "run.json cannot be read", remedy);
                (undescribed(&folder), vec![doubt])
            }
        };
        if let Some(error) = &trial.harness_error {
            let error = tribunal_history::ExitText::of(error).status;
            warnings.add(format!("this run ended with an error ({error})"));
        }
        let mut run = Recorded { folder, trial, doubts, status: None };
        run.apply_run_log(warnings);
        run
    }

    /// Applies the run's line in the store's log, which also covers failures after the verdict,
    /// such as a panic or a simulation that was not reproducible.
    fn apply_run_log(&mut self, warnings: &mut Warnings<'_>) {
        let Some(line) = logged(self.folder.path()) else { return };
        let described = Status::of_trial(&self.trial);
        let logged = Status::of_line(&line).merge(Status::of_code(line.exit));
        if described.merge(logged) == described {
            return;
        }
        let code = logged.code();
        warnings.add(format!("the run ended with exit code {code}: {}", line.sentence));
        let figure = format!("with exit code {code}");
        self.doubts.push(gate("how the run ended", &figure, "see `tribunal show`"));
        self.status = Some(logged);
    }

    /// Compares the files that the check reads with the digests in the run's bundle. Describes the
    /// first difference.
    pub(super) fn find_change(&mut self, warnings: &mut Warnings<'_>) -> Option<String> {
        let bundle = match (self.trial.state, bundle::read(&self.folder)) {
            (RunState::Running, _) => return None,
            (_, Ok(bundle)) if bundle.is_as_sealed() => bundle,
            // A run that could not be set up has no bundle, and its state already prevents a pass.
            (RunState::HarnessError | RunState::Interrupted, Err(_)) => return None,
            (_, unusable) => {
                warnings.add(match unusable {
                    Ok(_) => format!("{BUNDLE_FILE} was changed since the run"),
                    Err(failure) => failure.message,
                });
                let remedy = "restore the bundle.json that the run wrote";
                let figure = "its bundle is unusable";
                self.doubts.push(gate("files as the run left them", figure, remedy));
                return None;
            }
        };
        bundle::changed_record(&self.folder, &bundle)
    }

    /// Failure for a run that is not checked again because of this `change` to a file. Its status
    /// is never less severe than that of the run.
    pub(super) fn refusal(&self, context: &Context, change: &str) -> Failure {
        let found = match (self.trial.verdict, self.status) {
            (Verdict::Invalid, _) | (_, Some(Status::Invalid)) => {
                ", which had found a violation (see `tribunal show`)"
            }
            _ => "",
        };
        let history = self.folder.path().join(self.folder.history_name());
        let help = format!(
            "restore the file; or check the changed history without its run: {} check - < {}",
            context.command,
            quoted(&history.display().to_string())
        );
        let status = Status::of_trial(&self.trial).merge(Status::History);
        let status = self.status.map_or(status, |logged| status.merge(logged));
        Failure::new(status, format!("{change} since the run{found}"), help)
    }
}

/// Description of a run whose `run.json` is unreadable. The claim of the system is unknown, so the
/// strongest one is assumed: a violation then counts under any fault.
fn undescribed(folder: &RunFolder) -> Trial {
    let claim = Claim::one(FaultFamily::ALL.to_vec(), Promise::Linearizable);
    Trial { claim, ..bare_trial(&folder.path().display().to_string()) }
}

/// Line of a run in its store's log.
fn logged(folder: &Path) -> Option<RunLine> {
    let folder = folder.canonicalize().ok()?;
    let id = folder.file_name()?.to_str()?;
    let mut log = String::new();
    let file = File::open(folder.parent()?.parent()?.join(RUN_LOG)).ok()?;
    file.take(LOG_BYTES_MAX).read_to_string(&mut log).ok()?;
    // Parse only lines that contain the run's id, because a log has thousands of lines.
    let lines = log.lines().rev().filter(|line| line.contains(id));
    lines
        .filter_map(|line| serde_json::from_slice::<RunLine>(line.as_bytes()).ok())
        .find(|it| it.run_id == id)
}
