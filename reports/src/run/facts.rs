//! Labelled facts below the sentence of a result.

use tribunal_history::anomalies::PROGRESS;
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Check, Finding, GateKind, RunState, Setting, Trial, Verdict};

use crate::passwords::{find_passwords, is_secret_name};
use crate::run::gate_words::{failed_gates, lack};
use crate::run::next_step::next_step;
use crate::run::rows::{ROWS_MAX, SENTENCE_MAX};
use crate::text::{clean, counted, shortened};

/// A label, and a text without a full stop.
pub(crate) type Fact = (&'static str, String);

/// Maximum number of further violations, of failed gates, and of warnings.
const EACH_MAX: usize = 3;
/// Maximum number of settings that are named.
const SETTINGS_MAX: usize = 12;
/// Maximum length of the value of one, in characters.
const VALUE_MAX: usize = 60;
/// Settings that shape a run, and that its title lacks.
const SHAPING: [&str; 8] = [
    "cluster",
    "nodes",
    "concurrency",
    "rate",
    "time-limit",
    "operation-timeout",
    "recovery-limit",
    "fault-length",
];

/// Violations besides the one in the sentence. A violated invariant often names the node at fault,
/// whereas a counterexample names the node that a client asked.
pub(super) fn other_violations<'a>(
    trial: &'a Trial,
    shown: Option<&'a Finding>,
) -> impl Iterator<Item = Fact> {
    let others = trial
        .forbidden_violations()
        .filter(move |it| shown.is_none_or(|own| !std::ptr::eq(*it, own)));
    others.take(EACH_MAX).map(|it| ("also", clean(&it.summary, SENTENCE_MAX)))
}

/// Exits after the first, which may have other causes. The details of a crash begin with its exits.
pub(super) fn further_exits<'a>(
    trial: &Trial,
    finding: &'a Finding,
) -> impl Iterator<Item = Fact> + use<'a> {
    let mut nodes = Vec::new();
    let exits = trial.exits.iter().filter(|it| !it.asked).zip(&finding.details);
    let firsts = exits.filter(|(exit, _)| {
        nodes.push(exit.node);
        !nodes[..nodes.len() - 1].contains(&exit.node)
    });
    let lines: Vec<_> = firsts.skip(1).take(EACH_MAX).map(|it| it.1).collect();
    lines.into_iter().map(|line| ("also", clean(line, SENTENCE_MAX)))
}

/// Lack of service at the end of an *invalid* run, unless a violation tells or explains it.
pub(super) fn outage(trial: &Trial) -> Option<Fact> {
    let is_told =
        trial.forbidden_violations().any(|it| it.checker == NO_CRASH || it.anomaly == PROGRESS);
    let gate = failed_gates(trial).into_iter().find(|it| it.kind().is_of_recovery());
    gate.filter(|_| !is_told && trial.state == RunState::Finished)
        .map(|it| ("also", lack(it, trial)))
}

/// Findings and further reasons of an *unknown* run.
pub(super) fn doubts(trial: &Trial, operations: u64, is_gate_told: bool) -> Vec<Fact> {
    let summary = |it: &Finding| clean(&it.summary, SENTENCE_MAX);
    let (mut facts, gates) = (Vec::new(), failed_gates(trial));
    let is_excused = super::headline::excused_crash(trial).is_some();
    match trial.forbidden_violations().next() {
        Some(it) => facts.push(("found", format!("{}; that proves no bug here", summary(it)))),
        None if is_excused || trial.findings.is_empty() => {}
        None => {
            let operations = counted(operations, "operation", "operations");
            facts.push(("found", format!("no violation in {operations}, but that is no pass")));
        }
    }
    let undecided = trial.findings.iter().find(|it| it.verdict == Verdict::Unknown);
    facts.extend(undecided.filter(|_| is_gate_told).map(|it| ("also", summary(it))));
    // What follows a crash, an interrupt or a doubted violation may be its consequence.
    let is_doubt = |gate: &Check| gate.kind().doubts_violations();
    let has_cause = is_excused
        || trial.state == RunState::Interrupted
        || gates.first().is_some_and(|it| is_doubt(it));
    let others = gates.iter().skip(is_gate_told.into()).filter(|it| !has_cause || is_doubt(it));
    let mut advised = vec![next_step(trial).text];
    for gate in others.take(EACH_MAX) {
        let remedy = clean(&gate.remedy, 3 * SENTENCE_MAX);
        let is_new = !remedy.is_empty() && !advised.contains(&remedy);
        facts.push((
            "also",
            if is_new { format!("{}; {remedy}", lack(gate, trial)) } else { lack(gate, trial) },
        ));
        advised.push(remedy);
    }
    facts
}

/// Part of the history in which a violation lies, unless its sentence names that.
pub(super) fn place(finding: &Finding, sentence: &str) -> Option<Fact> {
    let subject = clean(&finding.subject, 100);
    let is_named = sentence.to_lowercase().contains(&subject.to_lowercase());
    // Such a subject, as `the object`, only says that the history has no keys.
    let is_whole = subject.starts_with("the ");
    (finding.witness.is_some() && !is_named && !is_whole).then_some(("where", subject))
}

/// Properties that hold.
pub(super) fn checked(trial: &Trial) -> Option<Fact> {
    let valid = trial.findings.iter().filter(|it| it.verdict == Verdict::Valid);
    let sees_crashes = trial.health_row(GateKind::CrashesUnseen).is_none();
    let valid = valid.filter(|it| sees_crashes || it.checker != NO_CRASH);
    let mut names: Vec<_> = valid.take(ROWS_MAX).map(|it| clean(&it.checker, 60)).collect();
    names.dedup();
    (!names.is_empty()).then(|| ("checked", names.join(", ")))
}

/// Failed checks of the harness that no gate tells.
pub(super) fn warnings(trial: &Trial) -> impl Iterator<Item = Fact> {
    let is_told = |row: &Check| {
        super::assertions::shows(row)
            || row.kind() == GateKind::RepeatsExactly
            || trial.gates.iter().any(|gate| gate.has_failed() && gate.name == row.name)
    };
    let failed = trial.health.iter().filter(move |it| it.has_failed() && !is_told(it));
    failed.take(EACH_MAX).map(|Check { name, figure, remedy, .. }| {
        let remedy = if remedy.is_empty() { String::new() } else { format!("; {remedy}") };
        ("warning", clean(&format!("{name} ✗ {figure}{remedy}"), 3 * SENTENCE_MAX))
    })
}

/// Options that are not left to their defaults, each as `name=value`.
pub(crate) fn options(trial: &Trial) -> Vec<String> {
    let given = trial.settings.iter().filter(|it| it.origin != "default");
    given.filter_map(|it| Some(assignment(it.option()?, &it.value))).take(SETTINGS_MAX).collect()
}

/// The seed, and the options, planted bugs and sizes that are not left to their defaults.
pub(super) fn settings(trial: &Trial) -> Option<Fact> {
    let bugs = trial.plan.bugs.names().iter().map(|name| assignment("bug", name));
    // A plan has a value for each of these, also where its run had the default.
    let is_given = |it: &&Setting| it.origin == "flag" || it.origin.contains(", profile ");
    let given = trial.settings.iter().filter(is_given).filter(|it| SHAPING.contains(&&*it.name));
    let all = options(trial).into_iter().chain(bugs);
    let seed = [assignment("seed", &trial.plan.seed.to_string())];
    let all: Vec<_> =
        all.chain(seed).chain(given.map(|it| assignment(&it.name, &it.value))).collect();
    let more = if all.len() > SETTINGS_MAX { " …" } else { "" };
    let text = all[..all.len().min(SETTINGS_MAX)].join(" ") + more;
    (trial.plan.cluster != "none").then_some(("settings", text))
}

/// Results reach the logs of CI, so a secret is left out.
fn assignment(name: &str, value: &str) -> String {
    let is_secret = is_secret_name(name, value) || !find_passwords(value).is_empty();
    let value = shortened(&clean(if is_secret { "…" } else { value }, 2 * VALUE_MAX), VALUE_MAX);
    format!("{}={value}", clean(name, 60))
}
