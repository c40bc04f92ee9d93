//! Plans of a batch, one for each run.

use std::path::Path;

use crate::environment;
use crate::exit::{Exit, Failure};
use crate::plan::{Settled, settle, with_absolute_paths};
use crate::run::RunArgs;

/// Largest number of simulations in a batch.
const RUNS_MAX: i64 = 1_000_000;
/// Largest number of runs that a batch performs one after the other: live runs, and simulations
/// with `--keep-all` or `--verify`.
const SEQUENTIAL_RUNS_MAX: u64 = 10_000;

/// Source of the seed of each run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seeds {
    /// First seed; each later run uses the next one.
    From(u64),
    /// All runs use the seed and the fault schedule of the plan that `--plan` names.
    OfPlan,
}

/// Plans of a batch.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    args: RunArgs,
    seeds: Seeds,
    /// Number of runs.
    pub count: u64,
}

impl Series {
    /// Determines the settings that all runs share.
    ///
    /// # Errors
    /// If `--runs` is out of range, the last seed would exceed 64 bits, or the plan to repeat does
    /// not exist.
    pub(crate) fn new(args: &RunArgs, store: &Path) -> Result<Series, Failure> {
        let count = args.batch.runs.unwrap_or(1);
        if !(1..=RUNS_MAX).contains(&count) {
            let message = format!("--runs {count} is out of range");
            let help = format!("give a whole number from 1 to {RUNS_MAX}");
            return Err(Failure::new(Exit::Usage, message, help));
        }
        let args = with_absolute_paths(args, store)?;
        let seeds = match (args.seed, &args.plan) {
            (Some(seed), _) => Seeds::From(seed),
            (None, Some(_)) => Seeds::OfPlan,
            // At most eight digits, which are easy to copy by hand.
            (None, None) => Seeds::From(environment::random_bits()? % 100_000_000),
        };
        let series = Series { args, seeds, count: count as u64 };
        match seeds {
            Seeds::From(first) if first.checked_add(series.count - 1).is_none() => {
                let message = format!("--seed {first} is too large for --runs {count}");
                Err(Failure::new(Exit::Usage, message, "give a smaller seed"))
            }
            _ => Ok(series),
        }
    }

    /// Checks that the batch has few enough runs to perform them one after the other.
    ///
    /// # Errors
    /// If there are more than [`SEQUENTIAL_RUNS_MAX`] runs.
    pub(crate) fn require_sequential(&self) -> Result<(), Failure> {
        if self.count <= SEQUENTIAL_RUNS_MAX {
            return Ok(());
        }
        let message = format!("--runs {} is out of range for runs that are all stored", self.count);
        let help = format!(
            "give a whole number from 1 to {SEQUENTIAL_RUNS_MAX}, or use --cluster sim without \
             --keep-all and --verify"
        );
        Err(Failure::new(Exit::Usage, message, help))
    }

    /// Flags of run `number`, counted from 0.
    pub(crate) fn args(&self, number: u64) -> RunArgs {
        let mut args = self.args.clone();
        if let Seeds::From(first) = self.seeds {
            args.seed = Some(first + number);
        }
        args
    }

    /// Plan of run `number`, counted from 0.
    ///
    /// # Errors
    /// As [`settle`].
    pub(crate) fn settle(&self, number: u64, store: &Path) -> Result<Settled, Failure> {
        settle(&self.args(number), store)
    }

    /// Description of the seeds of all runs, such as `seeds 1–100`.
    pub(crate) fn describe(&self, first: &Settled) -> String {
        match (self.seeds, self.count) {
            (Seeds::OfPlan, count) => format!("seed {}, {count} times", first.plan.seed),
            (Seeds::From(seed), 1) => format!("seed {seed}"),
            (Seeds::From(seed), count) => format!("seeds {seed}–{}", seed + (count - 1)),
        }
    }
}
