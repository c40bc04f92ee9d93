//! Writes the verdict of a [`RunResult`] into its trial.

use tribunal_history::{RunResult, Trial, Verdict, View};

/// Gives a run or a checked history the verdict that follows from its findings, gates and state.
/// `at_least` is an earlier verdict that stands, such as that of a run that is checked again.
pub fn give_verdict(trial: &mut Trial, at_least: Verdict) {
    trial.verdict = RunResult::of(trial).derived_verdict(View::ALONE).max(at_least);
}

/// Gives a run the verdict that it has in its batch, which judges the shared gates of all runs
/// together. Changes nothing unless these gates alone keep the run from being *valid*.
pub fn leave_gates_to_batch(trial: &mut Trial) {
    if !RunResult::of(trial).passes_in_batch(View::IN_BATCH) {
        return;
    }
    for gate in trial.gates.iter_mut().filter(|gate| gate.shared && gate.has_failed()) {
        gate.passed = None;
        gate.figure.push_str("; judged for the whole batch");
    }
    trial.verdict = Verdict::Valid;
}
