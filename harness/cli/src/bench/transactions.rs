//! The suite `transactions`: histories in Plume's format, each checked at three weak levels.

mod plume;
mod shapes;

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tribunal_history::{Seed, Verdict};
use tribunal_runner::unstable::find_run;

use super::args::BenchCheckArgs;
use crate::args::Cli;
use crate::exit::{Exit, Failure, usage};
use shapes::Shape;

const TRANSACTIONS_DEFAULT: u32 = 200_000;
const RUN_HELP: &str = "record one with `tribunal run --workload rw-register`";

/// Isolation level of the suite.
#[derive(Clone, Copy)]
pub(super) struct Level {
    /// Name that Biswas and Enea, Plume and AWDIT use.
    pub name: &'static str,
    /// Name of the same level for `--consistency-model`.
    pub model: &'static str,
}

pub(super) const LEVELS: [Level; 3] = [
    Level { name: "read-committed", model: "strong-session-monotonic-atomic-view" },
    Level { name: "read-atomic", model: "strong-session-read-atomic" },
    Level { name: "causal", model: "causal" },
];

/// Origin of one history of the suite.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Source {
    Generated {
        shape: Shape,
        transactions: u32,
        seed: u64,
    },
    /// The folder of a stored run.
    Run(PathBuf),
}

impl Source {
    /// Name of the history's file.
    pub(super) fn name(&self) -> String {
        match self {
            Source::Generated { shape, transactions, .. } => {
                format!("{}-{transactions}.txt", shape.name())
            }
            Source::Run(_) => "run.txt".to_owned(),
        }
    }

    /// Correct verdict at all three levels, if it is known.
    pub(super) const fn expected(&self) -> Option<Verdict> {
        match self {
            Source::Generated { shape: Shape::Fractured, .. } => Some(Verdict::Invalid),
            Source::Generated { .. } => Some(Verdict::Valid),
            Source::Run(_) => None,
        }
    }
}

/// Histories that the flags select.
///
/// # Errors
/// If a flag does not apply or is out of range, or `--run` names no run of `rw-register`.
pub(super) fn sources(cli: &Cli, args: &BenchCheckArgs) -> Result<Vec<Source>, Failure> {
    let of_registers = [
        ("clients", !args.clients.is_empty()),
        ("keys", !args.keys.is_empty()),
        ("functions", !args.functions.is_empty()),
        ("values", !args.values.is_empty()),
        ("crashed", !args.crashed.is_empty()),
        ("stale", args.stale),
        ("reference", args.reference),
        ("threads", args.threads != 1),
        ("plot", args.plot.is_some()),
    ];
    if let Some((flag, _)) = of_registers.iter().find(|(_, is_given)| *is_given) {
        let message = format!("--{flag} does not apply to the suite transactions");
        return Err(usage(message, "leave it out; --operations and --seed change this suite"));
    }
    let lengths =
        if args.operations.is_empty() { &[TRANSACTIONS_DEFAULT] } else { &args.operations[..] };
    let mut all = Vec::new();
    for &transactions in lengths {
        check_length(transactions)?;
        all.extend(Shape::ALL.map(|shape| Source::Generated {
            shape,
            transactions,
            seed: args.seed,
        }));
    }
    if let Some(name) = &args.run {
        let (folder, trial) = find_run(&cli.store, name)?;
        if trial.plan.workload != "rw-register" {
            let message = format!("the run {name} has the workload {}", trial.plan.workload);
            return Err(usage(message, RUN_HELP));
        }
        all.push(Source::Run(folder.path().to_owned()));
    }
    Ok(all)
}

fn check_length(transactions: u32) -> Result<(), Failure> {
    match (1..=shapes::TRANSACTIONS_MAX).contains(&transactions) {
        true => Ok(()),
        false => Err(usage("--operations is out of range", "give 1 to 1,000,000 transactions")),
    }
}

/// Writes the history of the source that is given as JSON.
///
/// # Errors
/// If `spec` is not a valid source, its run cannot be read, or the file cannot be written.
pub(super) fn write(cli: &Cli, spec: &str, file: &Path) -> Result<Exit, Failure> {
    let source = serde_json::from_str(spec);
    let all = match source.map_err(|error| usage(format!("not a valid source: {error}"), ""))? {
        Source::Generated { shape, transactions, seed } => {
            check_length(transactions)?;
            shape.generate(transactions, Seed(seed))
        }
        Source::Run(path) => {
            let unusable = |reason: String| Failure::new(Exit::History, reason, RUN_HELP);
            let (folder, _) = find_run(&cli.store, &path.to_string_lossy())?;
            let (record, _) = folder.record().map_err(|error| unusable(error.to_string()))?;
            plume::of_history(&record.history)
                .ok_or_else(|| unusable("the run has a step that Plume's format lacks".into()))?
        }
    };
    plume::write(&all, file).map_err(|error| super::files::unwritable(file, &error))?;
    Ok(Exit::Valid)
}
