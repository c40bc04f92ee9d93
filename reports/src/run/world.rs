//! Sentences about a run in a virtual world.

use tribunal_history::{Check, GateKind, RunState, Trial};

use crate::run::rows::{ROWS_MAX, SENTENCE_MAX};
use crate::text::clean;

pub(super) fn is_virtual(trial: &Trial) -> bool {
    trial.plan.cluster == "virtual"
}

/// Gate of a gap that may explain a violation. Other failed gates are then mere consequences.
pub(super) fn doubting_gap(trial: &Trial) -> Option<&Check> {
    let is_gap = |gate: &&Check| gate.has_failed() && gate.kind() == GateKind::CallsFollowed;
    trial.gates.iter().find(is_gap).filter(|_| is_virtual(trial))
}

/// Says whether the run repeats, and what its world lacked. Empty for other clusters.
pub(super) fn sentences(trial: &Trial) -> Vec<String> {
    if !is_virtual(trial) || trial.state == RunState::Running {
        return Vec::new();
    }
    let mut sentences = Vec::new();
    let mut add = |start: &str, text: &str| {
        sentences.push(format!("{start}: {}.", clean(text, 3 * SENTENCE_MAX)));
    };
    if let Some(row) = trial.health_row(GateKind::RepeatsExactly) {
        let start = match row.passed {
            Some(true) => "The run repeats exactly",
            Some(false) => "The run does not repeat exactly",
            None => "It is not known whether the run repeats",
        };
        add(start, &row.figure);
    }
    let is_failed = trial.violations().next().is_some();
    if let Some(row) = trial.health_row(GateKind::CrashPlaces).filter(|_| is_failed) {
        add("Places of crashes", &row.figure);
    }
    if let Some(row) = trial.health_row(GateKind::Holds) {
        add("Held threads", &row.figure);
    }
    if let Some(row) = trial.health_row(GateKind::WorldGaps) {
        add("Gaps of the virtual world", &row.figure);
    }
    for row in trial.thresholds.iter().filter(|row| row.passed.is_none()).take(ROWS_MAX) {
        add("Threshold not applied", &row.name);
    }
    if !trial.phases.is_empty() {
        sentences.push("All times and latencies are virtual.".into());
    }
    sentences
}
