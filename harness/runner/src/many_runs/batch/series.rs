//! Plans of a batch, one for each run.

use std::path::Path;

use tribunal_history::Status;

use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::{PreparedTest, prepare, with_absolute_paths};
use crate::one_run::settings::Settings;
use crate::one_run::settings::threshold::Threshold;
use crate::one_run::store::node_data::DataLimits;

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
    settings: Settings,
    seeds: Seeds,
    /// Number of runs.
    pub count: u64,
    /// Thresholds of the batch as a whole, which the settings of its runs leave out.
    pub thresholds: Vec<Threshold>,
}

impl Series {
    /// Determines the settings that all runs share.
    ///
    /// # Errors
    /// If `--runs` is out of range, the last seed would exceed 64 bits, or the plan to repeat does
    /// not exist.
    pub(crate) fn new(settings: &Settings, store: &Path) -> Result<Series, Failure> {
        let count = settings.batch.runs.unwrap_or(1);
        if !(1..=RUNS_MAX).contains(&count) {
            let message = format!("--runs {count} is out of range");
            let help = format!("give a whole number from 1 to {RUNS_MAX}");
            return Err(Failure::new(Status::Usage, message, help));
        }
        DataLimits::of(settings)?;
        let mut settings = with_absolute_paths(settings, store)?;
        let (thresholds, of_runs): (Vec<_>, Vec<_>) = Threshold::parse_all(&settings.threshold)?
            .into_iter()
            .partition(Threshold::is_of_batch);
        settings.threshold = of_runs.iter().map(ToString::to_string).collect();
        let seeds = match (settings.seed, &settings.plan) {
            (Some(seed), _) => Seeds::From(seed),
            (None, Some(_)) => Seeds::OfPlan,
            // At most eight digits, which are easy to copy by hand.
            (None, None) => Seeds::From(environment::random_bits()? % 100_000_000),
        };
        let series = Series { settings, seeds, count: count as u64, thresholds };
        match seeds {
            Seeds::From(first) if first.checked_add(series.count - 1).is_none() => {
                let message = format!("--seed {first} is too large for --runs {count}");
                Err(Failure::new(Status::Usage, message, "give a smaller seed"))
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
        Err(Failure::new(Status::Usage, message, help))
    }

    /// Settings of run `number`, counted from 0.
    pub(crate) fn settings(&self, number: u64) -> Settings {
        let mut settings = self.settings.clone();
        if let Seeds::From(first) = self.seeds {
            settings.seed = Some(first + number);
        }
        settings
    }

    /// Plan of run `number`, counted from 0.
    ///
    /// # Errors
    /// As [`prepare`].
    pub(crate) fn prepare(&self, number: u64, context: &Context) -> Result<PreparedTest, Failure> {
        prepare(&self.settings(number), context)
    }

    /// Description of the seeds of all runs, such as `seeds 1–100`.
    pub(crate) fn describe(&self, first: &PreparedTest) -> String {
        match (self.seeds, self.count) {
            (Seeds::OfPlan, count) => format!("seed {}, {count} times", first.plan.seed),
            (Seeds::From(seed), 1) => format!("seed {seed}"),
            (Seeds::From(seed), count) => format!("seeds {seed}–{}", seed + (count - 1)),
        }
    }
}
