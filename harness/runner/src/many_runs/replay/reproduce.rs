//! Repeats a simulation and compares it with the files of the recorded run.

use std::sync::atomic::AtomicU32;

use serde::Serialize;
use tribunal_engine::{HISTORY_FILES, record_files};
use tribunal_history::jsonl;
use tribunal_history::{
    Bundle, Digest, Divergence, RunState, Status, StoredTrace, Verdict, with_thousands,
};
use tribunal_sim::TRACE_STEP;

use super::Replayed;
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::plan::prepare_from;
use crate::one_run::run::{Repeated, failure_kinds, repeat_simulation};
use crate::one_run::settings::Settings;
use crate::one_run::store::bundle;
use crate::one_run::store::bundle::BUNDLE_FILE;
use crate::one_run::store::compare::difference;
use crate::one_run::store::stored::StoredRun;

/// Result of comparing a repeated simulation with the recorded run.
#[derive(Debug, Serialize)]
struct Comparison {
    run: String,
    reproduced: bool,
    /// Number of events in the repeated simulation.
    events: u64,
    /// Digest of all events of the repeated simulation.
    trace: Digest,
    /// Place of the first difference between the traces: numbers of the events before and after the
    /// difference, then the virtual times of these events.
    #[serde(skip_serializing_if = "Option::is_none")]
    parts: Option<[u64; 4]>,
    /// Descriptions of the differences between the files.
    differences: Vec<String>,
    /// Files that are missing or were changed after the run.
    changed: Vec<String>,
    /// Version that made the run. `this_is` is the version of the running program.
    made_by: String,
    this_is: String,
    is_same_program: bool,
    /// Verdict of the repeated simulation.
    verdict: Verdict,
    /// Failures of the repeated simulation: checker and anomaly.
    failures: Vec<String>,
}

/// Repeats a simulation and reports whether it equals the recorded one.
///
/// # Errors
/// If the run has no trace for comparison, or its plan cannot be run.
pub(super) fn reproduce(context: &Context, stored: &StoredRun) -> Result<Replayed, Failure> {
    let id = stored.folder.id();
    refuse_interrupted(stored)?;
    let bundle = bundle::read(&stored.folder)?;
    let Some(trace) = &bundle.trace else {
        let message = format!("run {id} has no trace, because it was not a simulation with nodes");
        return Err(Failure::new(Status::Usage, message, "give a run of --cluster sim"));
    };
    require_steps(&bundle, trace, stored)?;
    let plan = stored.run_plan(Some(&bundle))?;
    let settings = Settings { stop_on_violation: bundle.stop_on_violation, ..Settings::default() };
    let mut prepared = prepare_from(&settings, Some(plan.clone()), context)?;
    prepared.plan = plan.to_released().0;
    prepared.judges_prefixes = bundle.formats.iter().any(|(name, _)| name == bundle::PREFIXES);
    let now = repeat_simulation(&prepared, &AtomicU32::new(0));
    let comparison = compare(stored, &bundle, trace, &now);
    let (status, failure) = conclusion(context, &comparison);
    let lines = lines(&comparison, trace, &now);
    let document =
        serde_json::to_value(&comparison).expect("invariant: a comparison is plain data");
    Ok(Replayed { status, document, lines, failure })
}

/// Refuses a trace whose digests cover a different number of events than those of this program.
fn require_steps(bundle: &Bundle, trace: &StoredTrace, stored: &StoredRun) -> Result<(), Failure> {
    if trace.step == TRACE_STEP {
        return Ok(());
    }
    let place = stored.folder.path().join(BUNDLE_FILE);
    let (reason, help) = match bundle.is_as_sealed() {
        true => (
            format!(
                "it has a digest for every {} events, but this program computes one for every {TRACE_STEP}",
                trace.step
            ),
            format!("replay it with {}", bundle.program),
        ),
        false => {
            ("it was changed since the run".into(), "restore the file that the run wrote".into())
        }
    };
    Err(Failure::new(Status::History, format!("{}: {reason}", place.display()), help))
}

fn compare(stored: &StoredRun, bundle: &Bundle, trace: &StoredTrace, now: &Repeated) -> Comparison {
    let (mut differences, mut changed) = (Vec::new(), Vec::new());
    if !bundle.is_as_sealed() {
        changed.push(format!("{BUNDLE_FILE} was changed since the run"));
    }
    for (name, content) in record_files(&now.record) {
        let name = if HISTORY_FILES.contains(&name) { stored.folder.history_name() } else { name };
        let Ok(mut recorded) = stored.folder.read_bytes(name) else {
            changed.push(format!("{name} is missing or cannot be read"));
            continue;
        };
        let bundled = bundle.files.iter().find(|file| file.name == name);
        if bundled.is_some_and(|bundled| bundled.digest != Digest::of(&recorded)) {
            changed.push(format!("{name} was changed since the run"));
        }
        if name.ends_with(".gz") {
            let history = jsonl::read(&recorded[..]).map(|it| it.history).unwrap_or_default();
            recorded = jsonl::to_bytes(&history);
        }
        differences.extend(difference(&recorded, &content).map(|it| it.describe(name)));
    }
    let traced = now.details.stored();
    let divergence = trace.diverges_from(&traced);
    let this = bundle::program();
    Comparison {
        run: stored.folder.id(),
        reproduced: divergence.is_none() && differences.is_empty() && changed.is_empty(),
        events: traced.events,
        trace: traced.digest,
        parts: divergence.map(|Divergence { first, last, from, to }| [first, last, from.0, to.0]),
        differences,
        changed,
        made_by: bundle.program.to_string(),
        this_is: this.to_string(),
        is_same_program: this.is_surely(&bundle.program),
        verdict: now.trial.verdict,
        failures: failure_kinds(&now.trial).iter().map(ToString::to_string).collect(),
    }
}

/// Status of the replay, with the failure that explains it.
fn conclusion(context: &Context, comparison: &Comparison) -> (Status, Option<Failure>) {
    let run = &comparison.run;
    let (status, message, help) = if comparison.reproduced {
        return (Status::Valid, None);
    } else if !comparison.changed.is_empty() {
        let what = comparison.changed.join("; ");
        let message = format!("the folder of {run} was modified: {what}");
        let help =
            format!("restore the files, or simulate the plan again: tribunal run --plan {run}");
        (Status::History, message, help)
    } else if comparison.is_same_program {
        let message = format!("{run} was not reproduced by the same program that made it");
        let Failure { status, message, help, .. } = context.not_repeated(message);
        (status, message, help)
    } else {
        let Comparison { made_by, this_is, .. } = comparison;
        let message = format!("{run} was not reproduced: {made_by} made it, but this is {this_is}");
        let help = format!(
            "another version may simulate a plan differently, because its nodes or timers changed; \
             the recorded result remains valid. Replay the run with the version that made it, or \
             repeat its plan with this version: tribunal run --plan {run}"
        );
        (Status::Unknown, message, help)
    };
    (status, Some(Failure::new(status, message, help)))
}

fn lines(comparison: &Comparison, recorded: &StoredTrace, now: &Repeated) -> Vec<String> {
    let mut lines = Vec::new();
    let Comparison { run, events, trace, .. } = comparison;
    let events = with_thousands(*events);
    let how = result_text(comparison.verdict, &comparison.failures);
    if comparison.reproduced {
        let operations = with_thousands(now.record.history.calls().len() as u64);
        lines.push(format!("reproduced {run}: the same bytes"));
        lines.push(format!("  {operations} operations   {events} events   trace {trace}"));
        lines.push(format!("  {how}"));
        return lines;
    }
    lines.push(format!("{run} is not reproduced"));
    match comparison.parts {
        Some([first, last, from, to]) => {
            let (first, last) = (with_thousands(first), with_thousands(last));
            let (from, to) = (tribunal_history::Nanos(from), tribunal_history::Nanos(to));
            lines.push(format!(
                "  trace     differs in events {first} to {last}, between {from} and {to} of virtual \
                 time"
            ));
            let before = with_thousands(recorded.events);
            let digest = recorded.digest;
            lines.push(format!("    recorded: {before} events, {digest}"));
            lines.push(format!("    now:      {events} events, {trace}"));
        }
        None => lines.push(format!("  trace     the same: {events} events, {trace}")),
    }
    for difference in &comparison.differences {
        lines.push(format!("  {difference}"));
    }
    lines.push(format!("  made by   {}", comparison.made_by));
    lines.push(format!("  this is   {}", comparison.this_is));
    lines.push(format!("  here      {how}"));
    lines
}

/// Verdict of a repeated run, with its failures.
pub(super) fn result_text(verdict: Verdict, failures: &[String]) -> String {
    match (failures, verdict) {
        ([], Verdict::Valid) => "VALID".to_owned(),
        ([], Verdict::Unknown) => "UNKNOWN".to_owned(),
        (failures, Verdict::Invalid) => format!("INVALID   {}", failures.join("; ")),
        (failures, _) => format!("UNKNOWN   {}", failures.join("; ")),
    }
}

pub(super) fn refuse_interrupted(stored: &StoredRun) -> Result<(), Failure> {
    if stored.trial.state != RunState::Interrupted {
        return Ok(());
    }
    let id = stored.folder.id();
    let message = format!("run {id} was interrupted, so its end cannot be reproduced");
    let help = format!("`tribunal run --plan {id}` repeats its plan to the end");
    Err(Failure::new(Status::Usage, message, help))
}
