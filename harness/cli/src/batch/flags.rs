//! Flags that only a batch accepts. In a project file they are ignored where they have no effect,
//! so that one profile serves single runs and batches on every cluster.

use crate::clusters::SIM;
use crate::exit::{Failure, usage};
use crate::plan::Settled;
use crate::run::RunArgs;

/// Refuses the flags of batches for a single run.
///
/// # Errors
/// If the user gave one.
pub(crate) fn refuse_flags(args: &RunArgs) -> Result<(), Failure> {
    let flags = [
        ("jobs", args.batch.jobs.is_some()),
        ("keep-going", args.batch.keep_going),
        ("keep-all", args.batch.keep_all),
        ("keep-failures", args.batch.keep_failures.is_some()),
        ("shrink", args.batch.shrink),
    ];
    match flags.into_iter().find(|(name, is_given)| *is_given && !args.origins.has(name)) {
        Some((name, _)) => {
            Err(usage(format!("--{name} works only for a batch"), "add --runs N, or leave it out"))
        }
        None => Ok(()),
    }
}

/// Refuses `--shrink` for live runs.
///
/// # Errors
/// If the user gave it, and the runs are not simulations.
pub(super) fn require_simulations(args: &RunArgs, first: &Settled) -> Result<(), Failure> {
    if args.batch.shrink && !args.origins.has("shrink") && first.plan.cluster != SIM {
        let help = "use --cluster sim, or leave --shrink out";
        return Err(usage("--shrink works only for simulations", help));
    }
    Ok(())
}

/// Note that names the thresholds of a batch, since runs that meet them leave no report. Empty
/// without thresholds.
pub(super) fn thresholds_note(first: &Settled) -> Vec<String> {
    let names: Vec<String> = first.thresholds.iter().map(ToString::to_string).collect();
    let note = || format!("thresholds of each run: {}", names.join(", "));
    (!names.is_empty()).then(note).into_iter().collect()
}
