//! Takes the steps one after the other, so that the same run always gives the same result.

use tribunal_history::RunPlan;

use super::first_candidates;
use super::steps::{self, ScheduleStep};
use crate::many_runs::shrink::oracle::{FailedRun, Simulations};

/// Number of seeds for a candidate in each round.
const SEEDS: [u64; 2] = [1, 12];

/// Smallest failing plan that the steps reach in time.
pub(in crate::many_runs::shrink) fn shrink_simulated(
    oracle: &mut Simulations,
    original: &RunPlan,
    failed: &FailedRun,
) -> RunPlan {
    let mut guesses = first_candidates::of_round(original, failed, 0).into_iter();
    let guessed = guesses.find_map(|guess| oracle.try_seeds(guess, 1));
    let (mut best, mut failed) = guessed.unwrap_or_else(|| (original.clone(), failed.clone()));
    for seeds in SEEDS {
        let mut rejected: Vec<ScheduleStep> = Vec::new();
        // This ends, because every step makes the plan smaller.
        while !oracle.is_over()
            && let Some(step) = steps::by_gain(&best, &failed)
                .into_iter()
                .filter(|step| !rejected.iter().any(|other| step.includes(other)))
                .find(|step| step.changes(&best, &failed))
        {
            match oracle.try_seeds(step.of(&best, &failed), seeds) {
                Some(smaller) => {
                    (best, failed) = smaller;
                    rejected.retain(|other| !(step.is_removal() && other.removes_idle_time()));
                }
                None => rejected.push(step),
            }
        }
    }
    best
}
