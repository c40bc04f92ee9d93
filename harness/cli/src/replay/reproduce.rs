//! Repeats a simulation and compares it with the files of the recorded run.

use std::sync::atomic::AtomicU32;

use serde::Serialize;
use tribunal_engine::record_files;
use tribunal_history::{
    Bundle, Digest, Divergence, RunState, StoredTrace, Verdict, with_thousands,
};
use tribunal_sim::TRACE_STEP;

use super::Outcome;
use super::compare::difference;
use crate::args::{Cli, Format};
use crate::bundle::{self, BUNDLE_FILE};
use crate::exit::{Exit, Failure};
use crate::output;
use crate::plan::settle_with;
use crate::run::{Repeated, RunArgs, failure_kinds, repeat_simulation};
use crate::stored::StoredRun;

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
pub(super) fn reproduce(cli: &Cli, stored: &StoredRun) -> Result<Outcome, Failure> {
    let id = stored.folder.id();
    if stored.trial.state == RunState::Interrupted {
        let message = format!("run {id} was interrupted, so its end cannot be reproduced");
        let help = format!("`tribunal run --plan {id}` repeats its plan to the end");
        return Err(Failure::new(Exit::Usage, message, help));
    }
    let bundle = bundle::read(&stored.folder)?;
    let Some(trace) = &bundle.trace else {
        let message = format!("run {id} has no trace, because it was not a simulation with nodes");
        return Err(Failure::new(Exit::Usage, message, "give a run of --cluster sim"));
    };
    require_steps(&bundle, trace, stored)?;
    let plan = stored.plan(Some(&bundle))?;
    let args = RunArgs { stop_on_violation: bundle.stop_on_violation, ..RunArgs::default() };
    let mut settled = settle_with(&args, Some(plan.clone()))?;
    settled.plan = plan;
    let now = repeat_simulation(&settled, &AtomicU32::new(0));
    let comparison = compare(stored, &bundle, trace, &now);
    let (exit, failure) = conclusion(&comparison);
    if cli.format == Format::Text {
        print(&comparison, trace, &now);
    }
    let document =
        serde_json::to_value(&comparison).expect("invariant: a comparison is plain data");
    Ok(Outcome { exit, document, failure })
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
    Err(Failure::new(Exit::History, format!("{}: {reason}", place.display()), help))
}

fn compare(stored: &StoredRun, bundle: &Bundle, trace: &StoredTrace, now: &Repeated) -> Comparison {
    let (mut differences, mut changed) = (Vec::new(), Vec::new());
    if !bundle.is_as_sealed() {
        changed.push(format!("{BUNDLE_FILE} was changed since the run"));
    }
    for (name, content) in record_files(&now.record) {
        let Ok(recorded) = stored.folder.read_bytes(name) else {
            changed.push(format!("{name} is missing or cannot be read"));
            continue;
        };
        let bundled = bundle.files.iter().find(|file| file.name == name);
        if bundled.is_some_and(|bundled| bundled.digest != Digest::of(&recorded)) {
            changed.push(format!("{name} was changed since the run"));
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

/// Exit of the command, with the failure that explains it.
fn conclusion(comparison: &Comparison) -> (Exit, Option<Failure>) {
    let run = &comparison.run;
    let (exit, message, help) = if comparison.reproduced {
        return (Exit::Valid, None);
    } else if !comparison.changed.is_empty() {
        let what = comparison.changed.join("; ");
        let message = format!("the folder of {run} was modified: {what}");
        let help =
            format!("restore the files, or simulate the plan again: tribunal run --plan {run}");
        (Exit::History, message, help)
    } else if comparison.is_same_program {
        let message = format!("{run} was not reproduced by the same program that made it");
        (Exit::Bug, message, "please report it with the run's folder".to_owned())
    } else {
        let Comparison { made_by, this_is, .. } = comparison;
        let message = format!("{run} was not reproduced: {made_by} made it, but this is {this_is}");
        let help = format!(
            "another version may simulate a plan differently, because its nodes or timers changed; \
             the recorded result remains valid. Replay the run with the version that made it, or \
             repeat its plan with this version: tribunal run --plan {run}"
        );
        (Exit::Unknown, message, help)
    };
    (exit, Some(Failure::new(exit, message, help)))
}

fn print(comparison: &Comparison, recorded: &StoredTrace, now: &Repeated) {
    let Comparison { run, events, trace, .. } = comparison;
    let events = with_thousands(*events);
    let how = match (&comparison.failures[..], comparison.verdict) {
        ([], Verdict::Valid) => "VALID".to_owned(),
        ([], Verdict::Unknown) => "UNKNOWN".to_owned(),
        (failures, Verdict::Invalid) => format!("INVALID   {}", failures.join("; ")),
        (failures, _) => format!("UNKNOWN   {}", failures.join("; ")),
    };
    if comparison.reproduced {
        let operations = with_thousands(now.record.history.calls().len() as u64);
        output::line(format!("reproduced {run}: the same bytes"));
        output::line(format!("  {operations} operations   {events} events   trace {trace}"));
        output::line(format!("  {how}"));
        return;
    }
    output::line(format!("{run} is not reproduced"));
    match comparison.parts {
        Some([first, last, from, to]) => {
            let (first, last) = (with_thousands(first), with_thousands(last));
            let (from, to) = (tribunal_history::Nanos(from), tribunal_history::Nanos(to));
            output::line(format!(
                "  trace     differs in events {first} to {last}, between {from} and {to} of virtual \
                 time"
            ));
            let before = with_thousands(recorded.events);
            let digest = recorded.digest;
            output::line(format!("    recorded: {before} events, {digest}"));
            output::line(format!("    now:      {events} events, {trace}"));
        }
        None => output::line(format!("  trace     the same: {events} events, {trace}")),
    }
    for difference in &comparison.differences {
        output::line(format!("  {difference}"));
    }
    output::line(format!("  made by   {}", comparison.made_by));
    output::line(format!("  this is   {}", comparison.this_is));
    output::line(format!("  here      {how}"));
}
