//! Flags of `tribunal check`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use tribunal_history::reading::Written;
use tribunal_runner::unstable::keys::default_number;

/// Flags that only built-in models have.
const BUILT_IN: [&str; 8] = [
    "allows",
    "model",
    "consistency_model",
    "infer",
    "initial",
    "initial_from_history",
    "options",
    "written",
];

/// Flags of `check`.
#[derive(Debug, Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal check latest                         check the last run again
  tribunal check history.edn --model cas-register
  tribunal check 'logs/**/*.log' --model register
  tribunal check pool.edn --model semaphore --option permits=3
  tribunal check --keyed independent.edn.gz     values are pairs of key and value
  ssh host cat history.jsonl | tribunal check -",
    after_help = "\x1b[1mModels\x1b[0m define correct behaviour; `tribunal list models` lists them. A run is checked
against the model of its workload. For a file, the model follows from the functions and values if
only one is likely (acquire and release: a mutex), and a note names it. If several are possible,
the error lists them.

\x1b[1mGuesses\x1b[0m fill in what a file leaves open: the model, keys, written values, the
initial value. If an alternative changes the verdict, the result is unknown and names the flag that
settles it.

\x1b[1mRuns\x1b[0m keep their findings: the result of a check is never better than that of its run.
To check a history without its run, pass it on standard input:
  tribunal check - < store/latest/history.jsonl

\x1b[1mFiles\x1b[0m are JSON lines, JSON, EDN or logs as written by Tribunal, Jepsen, Knossos,
elle-cli, Porcupine and Plume, optionally compressed with gzip or zstd. Each is checked alone. With
several files, the exit code is that of the worst result, and --format json prints a list."
)]
pub(crate) struct CheckArgs {
    /// History files, file patterns, `-` for standard input, run folders (also Jepsen's) or names,
    /// or `latest`.
    #[arg(value_name = "FILE|RUN", required = true)]
    pub targets: Vec<String>,
    /// Model to check against [default: inferred from the operations]
    #[arg(long, value_name = "NAME")]
    pub model: Option<String>,
    /// Model of your own, as 'python3 model.py'; see `tribunal help own-operations`
    #[arg(long, value_name = "COMMAND", conflicts_with_all = BUILT_IN)]
    pub model_program: Option<String>,
    /// Checker of your own, which gets the whole history.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = BUILT_IN)]
    pub checker_program: Option<String>,
    /// Folder of a run's system, whose workload names these programs.
    #[arg(long, value_name = "FOLDER", conflicts_with_all = BUILT_IN)]
    pub system: Option<String>,
    /// Isolation levels of transactions, comma-separated [default: strict-serializable]
    #[arg(long, value_name = "LEVELS", alias = "consistency-models")]
    pub consistency_model: Option<String>,
    /// Further promises about the order of writes to registers in transactions: wfr-keys,
    /// sequential-keys, linearizable-keys
    #[arg(long, value_name = "LIST")]
    pub infer: Option<String>,
    /// Initial value of every object, written as in the file: 0, "text", [1 2], nil
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub initial: Option<String>,
    /// Let each object begin with a value that the history shows.
    #[arg(long, conflicts_with = "initial")]
    pub initial_from_history: bool,
    /// Set an option of the model, as permits=3; `tribunal list models` lists them
    #[arg(long = "option", value_name = "NAME=VALUE")]
    pub options: Vec<String>,
    /// Accept this anomaly, as 'stale read', and search behind it for others; may be repeated
    #[arg(long = "allow", value_name = "ANOMALY", conflicts_with_all = ["window", "keys_finish"])]
    pub allows: Vec<String>,
    /// Split the values in files, `[k v]`, into key and value.
    #[arg(long)]
    pub keyed: bool,
    /// Never split the values in files.
    #[arg(long, conflicts_with = "keyed")]
    pub no_keyed: bool,
    /// Value that a write wrote, if its answer differs from its argument [default: inferred]
    #[arg(long, value_name = "PART")]
    pub written: Option<WrittenPart>,
    /// Skip invalid entries of a file with a warning; the result is then never a pass.
    #[arg(long)]
    pub lenient: bool,
    /// Longest time for reading and checking one history.
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub time_limit: String,
    /// Largest number of states to explore for each key.
    #[arg(long, value_name = "N", default_value_t = 5_000_000)]
    pub states: u64,
    /// Largest memory of a check in MiB, besides the history itself.
    #[arg(long, value_name = "MIB", default_value_t = 1_024)]
    pub memory: u64,
    #[arg(long, value_name = "OPERATIONS", help = format!(
        "Judge a file after this many operations, and drop those that no longer matter; 0 keeps \
         all [default: {}, or 0 with --report]",
        default_number("window")
    ))]
    window: Option<u64>,
    /// Drop each key that half a window has not used; it must not be used again.
    #[arg(long)]
    pub keys_finish: bool,
    /// Write a report; for a single history only.
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
}

impl CheckArgs {
    /// Value of `--window`. A report shows all operations, unless a flag asks to drop some.
    pub(super) fn window(&self) -> u64 {
        let keeps_all = self.report.is_some() && !self.keys_finish || !self.allows.is_empty();
        self.window.unwrap_or(if keeps_all { 0 } else { default_number("window") })
    }
}

/// Values of `--written`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum WrittenPart {
    /// The answer is only an acknowledgement.
    Argument,
    /// The answer is the value, as in Knossos.
    Answer,
}

impl From<WrittenPart> for Written {
    fn from(part: WrittenPart) -> Written {
        match part {
            WrittenPart::Argument => Written::Argument,
            WrittenPart::Answer => Written::Answer,
        }
    }
}
