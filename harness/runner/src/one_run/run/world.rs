//! One run in a virtual world.
//!
//! The live driver runs inside the world, in a second `tribunal` process (`controller`). This
//! process gives it its `inputs`, follows it (`outside`), and judges the record. The `fingerprint`
//! of a run tells whether a `second_run` was the same.

mod code_view;
mod controller;
mod date;
mod exact;
mod fingerprint;
mod gaps;
mod holds;
mod inputs;
mod named_files;
mod outside;
mod probe_check;
mod second_run;
mod sights;
mod stopped_run;
mod surroundings;
mod usage;

pub use controller::{CONTROLLER_COMMAND, run_controller};
pub(super) use exact::begin_as_stored;
pub(crate) use probe_check::is_unchecked;
pub(super) use probe_check::unless_probes_disturb;
pub(crate) use second_run::{SecondRun, WorldFile};
pub(crate) use stopped_run::Look;

use tribunal_cluster::Ledger;
use tribunal_engine::RunFolder;
use tribunal_history::{Check, GateKind, Nanos, RunState, Status, Trial, with_thousands};
use tribunal_world::Looking;

use super::attempt::{bundled, judge_live};
use super::message_diagram::{end_of_diagram, keep_exchanges};
use super::{FinishedRun, Patience, post_run};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::plan::{self, PreparedTest};
use crate::one_run::store::bundle::WORLD_FILE;
use inputs::Inputs;
use outside::{Launch, Purpose};

/// File with the system calls of a run, by which a repetition finds the first that differs.
const TRACE_FILE: &str = "calls.trace";
/// Largest trace that a single run keeps although it has no violation.
const SMALL_TRACE_BYTES: u64 = 16 << 20;
/// Folder of the second run, in that of the first. It stays if the two differ.
const SECOND_FOLDER: &str = "second-run";
/// Advice for a run that does not repeat.
pub(crate) const NOT_REPEATED_HELP: &str = "`tribunal help virtual` lists the usual causes";

/// Performs the run, from the start of its world to the report.
pub(super) fn perform(
    begun: Trial,
    folder: &RunFolder,
    mut prepared: PreparedTest,
    patience: Patience,
) -> Result<FinishedRun, Failure> {
    let counter = prepared.context.count_interrupts()?;
    let (inputs, original) = (Inputs::of(&prepared, patience), prepared.clone());
    let position = prepared.purpose.position();
    let purpose = Purpose::First(position);
    let launch = Launch { prepared: &original, inputs: &inputs, folder, purpose };
    // The ledger stays empty. It tells other commands that the run is in progress.
    let ledger = Ledger::create(folder.path(), &folder.id());
    let ended = match ledger.and_then(|_ledger| launch.perform(&counter)) {
        Ok(ended) => ended,
        Err(error) => return Ok(post_run::not_set_up(begun, folder, &error)),
    };
    let output = (ended.output, None);
    let (mut trial, record, unrecovered) =
        judge_live(begun, folder, (&mut prepared, patience), output, counter.interrupts());
    // A batch removes the runs whose violations the claim allows.
    let has_violation = trial.forbidden_violations().next().is_some()
        || position.is_none() && trial.violations().next().is_some();
    let file = ended.fingerprint.map(|fingerprint| WorldFile::new(inputs, fingerprint));
    let mut unverified = None;
    if has_violation && prepared.purpose.gets_second_run() || prepared.verify {
        let row = match &file {
            _ if counter.is_interrupted() => GateKind::RepeatsExactly.row("it was interrupted"),
            None => GateKind::RepeatsExactly.row("its world did not reach its end"),
            Some(file) => {
                if position.is_none() {
                    prepared.context.say("running it a second time, to see whether it repeats");
                }
                let traffic = has_violation.then(|| Nanos::ZERO..=end_of_diagram(&trial, &record));
                let looking = Looking { traffic, ..Looking::default() };
                repetition_row(file, &original, folder, &looking, &counter)
            }
        };
        if prepared.verify && trial.state == RunState::Finished {
            unverified = failure_of(&row, &counter);
        }
        trial.health.push(row);
    }
    let trace = folder.path().join(TRACE_FILE);
    let is_small = trace.metadata().is_ok_and(|it| it.len() <= SMALL_TRACE_BYTES);
    if !(has_violation || unverified.is_some() || position.is_none() && is_small) {
        let _ = std::fs::remove_file(trace);
    }
    let unwritten = file.and_then(|file| folder.replace_json(WORLD_FILE, &file).err());
    let mut done = FinishedRun { unrecovered, unverified, ..post_run::save(trial, record, folder) };
    done.unsaved = done.unsaved.or(unwritten.map(|error| error.to_string()));
    Ok(bundled(done, folder, &prepared, None))
}

/// Whether a run has kept its system calls.
pub(crate) fn has_trace(folder: &RunFolder) -> bool {
    folder.path().join(TRACE_FILE).is_file()
}

/// Says whether one of many runs repeats. Hunts and shrinking fail so often that they only warn.
pub(super) fn announce_repetition(context: &Context, trial: &Trial, purpose: plan::Purpose) {
    let Some(Check { passed, figure, .. }) = trial.health_row(GateKind::RepeatsExactly) else {
        return;
    };
    let seed = trial.plan.seed;
    match (purpose, passed) {
        (plan::Purpose::Single, _) => {}
        (plan::Purpose::Batch(_), Some(true)) => {
            context.say(format!("seed {seed} repeats exactly"));
        }
        (_, Some(false)) => context.say(format!("warning: seed {seed} does not repeat: {figure}")),
        _ => {}
    }
}

/// Runs the test again, and says whether the two runs were the same. If so, what it has seen
/// is true of the first.
fn repetition_row(
    file: &WorldFile,
    prepared: &PreparedTest,
    folder: &RunFolder,
    looking: &Looking,
    counter: &InterruptCounter,
) -> Check {
    let kind = GateKind::RepeatsExactly;
    match file.run_again(prepared, folder, folder.path().join(SECOND_FOLDER), looking, counter) {
        Err(failure) => kind.row(failure.message),
        Ok(second) if second.differences.is_empty() => {
            if looking.traffic.is_some() {
                keep_exchanges(&prepared.context, folder, &second.exchanges);
            }
            let calls = with_thousands(second.calls);
            let figure =
                format!("a second run had the same {calls} system calls, history and logs");
            kind.check(true, figure, "")
        }
        Ok(second) => {
            let all = second.changes.iter().chain(&second.differences);
            let headings: Vec<_> = all.filter_map(|text| text.lines().next()).collect();
            let figure = headings.join("; ");
            second.keep_folder();
            let remedy = format!("compare the run with its {SECOND_FOLDER}/; {NOT_REPEATED_HELP}");
            kind.check(false, figure, remedy)
        }
    }
}

/// Failure of `--verify`.
fn failure_of(row: &Check, counter: &InterruptCounter) -> Option<Failure> {
    let status = if counter.is_interrupted() { Status::Interrupted } else { Status::Harness };
    let (what, help) = match row.passed {
        Some(true) => return None,
        Some(false) => ("equal seeds gave different runs", row.remedy.as_str()),
        None => ("the run is not verified", "`tribunal replay` can verify it later"),
    };
    Some(Failure::new(status, format!("{what}: {}", row.figure), help))
}
