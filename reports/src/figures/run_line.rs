//! A run as one line of JSON, short enough to keep permanently.

use tribunal_history::{
    Call, Check, Completion, EventKind, Finding, Nanos, Point, Record, RunLine, RunState, Trial,
    Verdict,
};

use crate::faults::view::{Fate, fault_views};
use crate::figures::dropped;
use crate::figures::run_figures::run_figures;
use crate::released::missed_entry;
use crate::run::summary::{Summary, are_gates_meant, worst};
use crate::text::{clean, with_clients};

/// Maximum number of checkers and gates in a line.
const POINTS_MAX: usize = 24;
/// Maximum number of lines in an explanation.
const WORDS_MAX: usize = 24;
/// Maximum length of a sentence from outside this crate, in characters.
const SENTENCE_MAX: usize = 240;
/// Maximum length of a name, in characters.
const NAME_MAX: usize = 100;
/// Maximum number of planted bugs that are named.
const BUGS_MAX: usize = 8;
/// Maximum number of missed thresholds in a line.
const THRESHOLDS_MAX: usize = 16;
/// Maximum length of a command, in characters.
const COMMAND_MAX: usize = 2_000;

/// Data for a line of `runs.jsonl` that neither the trial nor the record contains.
#[derive(Clone, Debug, Default)]
pub struct Ending {
    /// Exit code of this run alone.
    pub exit: u8,
    /// Duration of the run.
    pub duration: Nanos,
    /// Batch that the run belongs to.
    pub batch: Option<String>,
    /// Command that repeats the run.
    pub repeat: String,
    /// Path of the report, relative to the store; `None` if the run's folder is not kept.
    pub report: Option<String>,
    /// Version of the program.
    pub version: String,
}

/// Summarises a run as a line of `runs.jsonl`. The line has a few KiB at most, and no characters
/// that hide or reorder others. O(events).
pub fn run_line(trial: &Trial, record: &Record, ending: Ending) -> RunLine {
    let faults = fault_views(trial, record);
    let summary = Summary::new(trial, record, &faults);
    let plan = &trial.plan;
    let count = |kind| {
        let kept = record.history.events().iter().filter(|event| event.kind == kind).count();
        let has_kind = |(call, _): &(Call, u64)| match call.completion {
            Completion::Ok(_) => kind == EventKind::Ok,
            Completion::Fail => kind == EventKind::Fail,
            Completion::Info => kind == EventKind::Info,
        };
        kept as u64 + dropped::calls(&record.history).filter(has_kind).map(|it| it.1).sum::<u64>()
    };
    let installed = faults.iter().filter(|fault| fault.fate == Fate::Installed).count();
    let witness = worst(trial).and_then(|finding| finding.witness.as_ref());
    RunLine {
        tribunal_run: RunLine::VERSION,
        run_id: clean(&trial.run_id, NAME_MAX),
        batch: ending.batch,
        started: clean(&trial.started, 40),
        version: ending.version,
        system: clean(&plan.system, NAME_MAX),
        workload: clean(&plan.workload, NAME_MAX),
        nemesis: clean(&plan.nemesis, NAME_MAX),
        cluster: clean(&plan.cluster, NAME_MAX),
        nodes: plan.nodes,
        concurrency: plan.concurrency,
        rate: plan.rate,
        time_limit: plan.time_limit,
        bugs: plan.bugs.names().iter().take(BUGS_MAX).map(|it| clean(it, 60)).collect(),
        seed: plan.seed,
        verdict: trial.verdict,
        state: trial.state,
        exit: ending.exit,
        duration: ending.duration,
        ok: count(EventKind::Ok),
        fail: count(EventKind::Fail),
        info: count(EventKind::Info),
        faults_planned: plan.schedule.faults.len() as u64,
        faults_installed: installed as u64,
        sentence: sentence(trial, &summary),
        points: points(trial),
        words: describe(trial),
        repeat: clean(&ending.repeat, COMMAND_MAX),
        report: ending.report,
        figures: Some(run_figures(trial, record)),
        missed_thresholds: missed_thresholds(trial),
        shrunk_from: trial.shrink_summary().map(|it| clean(&it.original, NAME_MAX)),
        counterexample_operations: witness.map(|it| it.core.max(it.operations.len() as u64)),
    }
}

/// Missed thresholds, each as `p99 < 200ms: 340 ms`.
fn missed_thresholds(trial: &Trial) -> Vec<String> {
    let missed = trial.thresholds.iter().filter(|check| check.passed == Some(false));
    let words = |it: &Check| missed_entry(&clean(&it.name, 60), &clean(&it.figure, NAME_MAX));
    missed.take(THRESHOLDS_MAX).map(words).collect()
}

/// Headline of the run. For an interrupted run it begins with this fact, because the figures then
/// mean less.
fn sentence(trial: &Trial, summary: &Summary) -> String {
    let line = clean(&summary.line(trial), 2 * SENTENCE_MAX);
    if trial.state == RunState::Interrupted { format!("interrupted: {line}") } else { line }
}

fn points(trial: &Trial) -> Vec<Point> {
    let findings = trial.findings.iter().map(finding);
    let gates =
        trial.gates.iter().filter(|gate| gate.has_failed() && are_gates_meant(trial)).map(gate);
    let mut points: Vec<Point> = findings.chain(gates).chain(harness(trial)).collect();
    // The sort is stable, so points with equal verdicts stay in the order of the checkers.
    points.sort_by_key(|point| std::cmp::Reverse(point.verdict));
    points.truncate(POINTS_MAX);
    points
}

/// Converts a finding to its short form for `runs.jsonl`.
pub(crate) fn finding(finding: &Finding) -> Point {
    let (checker, subject) = (clean(&finding.checker, 60), clean(&finding.subject, 60));
    let is_plain = finding.verdict == Verdict::Valid;
    let what = match finding.verdict {
        Verdict::Valid => String::new(),
        Verdict::Unknown => "unknown".into(),
        Verdict::Invalid if finding.anomaly.is_empty() => "violated".into(),
        Verdict::Invalid => slug(&clean(&finding.anomaly, 60)),
    };
    Point {
        name: if is_plain || subject.is_empty() {
            checker.clone()
        } else {
            format!("{checker}: {subject}")
        },
        verdict: finding.verdict,
        kind: if is_plain { String::new() } else { format!("{}/{what}", slug(&checker)) },
        words: if is_plain { String::new() } else { clean(&finding.summary, SENTENCE_MAX) },
    }
}

/// Converts a gate to its short form for `runs.jsonl`. A failed gate makes the run unknown.
pub(crate) fn gate(check: &Check) -> Point {
    let failed = check.passed == Some(false);
    let remedy =
        if check.remedy.is_empty() { String::new() } else { format!("; {}", check.remedy) };
    let words = if failed { format!("{}{remedy}", check.figure) } else { String::new() };
    Point {
        name: format!("gate: {}", clean(&check.name, NAME_MAX)),
        verdict: if failed { Verdict::Unknown } else { Verdict::Valid },
        kind: if failed { "gate".into() } else { String::new() },
        words: clean(&words, SENTENCE_MAX),
    }
}

/// Converts a harness error to its short form for `runs.jsonl`; `None` if there was no error.
pub(crate) fn harness(trial: &Trial) -> Option<Point> {
    let broken = trial.state == RunState::HarnessError || trial.harness_error.is_some();
    let error =
        trial.harness_error.as_deref().unwrap_or("the harness failed for an unknown reason");
    broken.then(|| Point {
        name: "harness".into(),
        verdict: Verdict::Unknown,
        kind: "harness-error".into(),
        words: clean(error, SENTENCE_MAX),
    })
}

fn describe(trial: &Trial) -> Vec<String> {
    let witness = worst(trial).and_then(|finding| finding.witness.as_ref());
    let failed_assertions = crate::run::assertions::failures(trial);
    let lines = witness.map_or(&failed_assertions, |witness| &witness.words);
    let mut words: Vec<String> =
        lines.iter().take(WORDS_MAX).map(|line| with_clients(&clean(line, SENTENCE_MAX))).collect();
    let rest = lines.len().saturating_sub(WORDS_MAX);
    if rest > 0 {
        words.push(format!("({rest} more lines are left out)"));
    }
    words
}

/// Converts a name to the form of identifiers: `stale read` becomes `stale-read`.
pub(crate) fn slug(text: &str) -> String {
    let plain = |c: char| if c.is_alphanumeric() || "._".contains(c) { c } else { '-' };
    text.chars().map(plain).collect()
}
