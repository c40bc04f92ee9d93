//! Sentences about a run in a virtual world.

use tribunal_history::{GateKind, RunState, Trial};

use crate::run::notes::Notes;
use crate::run::rows::{ROWS_MAX, SENTENCE_MAX};
use crate::text::clean;

pub(super) fn is_virtual(trial: &Trial) -> bool {
    trial.plan.cluster == "virtual"
}

/// Says whether the run repeats, and what its world lacked. Adds nothing for other clusters.
pub(super) fn add_sentences(trial: &Trial, notes: &mut Notes) {
    if !is_virtual(trial) || trial.state == RunState::Running {
        return;
    }
    let sentence = |start: &str, text: &str| format!("{start}: {}.", clean(text, 3 * SENTENCE_MAX));
    let is_failed = trial.violations().next().is_some();
    if let Some(row) = trial.health_row(GateKind::RepeatsExactly) {
        let start = match row.passed {
            Some(true) => "The run repeats exactly",
            Some(false) => "The run does not repeat exactly",
            None => "It is not known whether the run repeats",
        };
        notes.first.push(sentence(start, &row.figure));
    }
    if let Some(row) = trial.health_row(GateKind::CrashPlaces).filter(|_| is_failed) {
        // Of several faults, the row may tell one that has nothing to do with the violation.
        let is_single = trial.plan.schedule.faults.len() == 1;
        let list = if is_single { &mut notes.first } else { &mut notes.details };
        list.push(sentence("Places of crashes", &row.figure));
    }
    if let Some(row) = trial.health_row(GateKind::Holds) {
        // A hunt draws dozens of holds, and shrinking leaves those that matter.
        let is_long = is_failed && row.figure.len() > SENTENCE_MAX;
        let list = if is_long { &mut notes.details } else { &mut notes.first };
        list.push(sentence("Held threads", &row.figure));
    }
    if let Some(row) = trial.health_row(GateKind::WorldGaps) {
        notes.first.push(sentence("Gaps of the virtual world", &row.figure));
    }
    for row in trial.thresholds.iter().filter(|row| row.passed.is_none()).take(ROWS_MAX) {
        notes.first.push(sentence("Threshold not applied", &row.name));
    }
    if !trial.phases.is_empty() {
        notes.details.push("All times and latencies are virtual.".into());
    }
}
