//! Flags of `bench`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

/// Flags of `bench`.
#[derive(Debug, Args)]
pub(crate) struct BenchArgs {
    /// Subcommand to run.
    #[command(subcommand)]
    pub what: BenchCommand,
}

/// Benchmarks.
#[derive(Debug, Subcommand)]
#[expect(clippy::large_enum_variant, reason = "a process has one value of it")]
pub(crate) enum BenchCommand {
    /// Check generated histories and measure time, memory and states.
    Check(BenchCheckArgs),
    /// Check one history and print the cost.
    #[command(hide = true)]
    Row(RowArgs),
    /// Write one history of transactions.
    #[command(hide = true)]
    Source(SourceArgs),
}

/// Flags of `bench check`.
#[derive(Debug, Default, Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal bench check
  tribunal bench check --suite million
  tribunal bench check --suite hard --twin
  tribunal bench check --suite growth --plot growth.svg
  tribunal bench check --operations 1000000 --clients 100 --keys 1,10 --crashed 0,1 --stale
  tribunal bench check --suite everyday --peer 'other-checker {}'
  tribunal bench check --peer 'other-checker --file={}' --model register --repeat 200 logs/*.log
  tribunal bench check --suite transactions --run latest --peer 'other-checker {level} {}'
  tribunal bench check --suite everyday --write histories")]
pub(crate) struct BenchCheckArgs {
    /// Histories to check with --peer [default: those of the suite]
    #[arg(value_name = "FILE", requires = "peer", conflicts_with_all = GENERATING)]
    pub files: Vec<PathBuf>,
    /// Set of histories: quick, everyday, million, hard, growth or transactions; the flags below
    /// change it
    #[arg(long, value_enum, hide_possible_values = true, default_value_t)]
    pub suite: Suite,
    /// Add this stored run of rw-register to the suite transactions
    #[arg(long, value_name = "RUN")]
    pub run: Option<String>,
    /// Operations in each history, comma-separated
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    pub operations: Vec<u32>,
    /// Clients, which is also the most operations open at a time
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    pub clients: Vec<u32>,
    /// Keys over which the operations are spread
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    pub keys: Vec<u32>,
    /// Functions of the operations: register, cas or kv-append
    #[arg(long, value_name = "LIST", value_delimiter = ',', hide_possible_values = true)]
    pub functions: Vec<FunctionSet>,
    /// Number of distinct values written; 0 gives each write a unique value
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    pub values: Vec<u32>,
    /// Share of crashed operations, in percent
    #[arg(long, value_name = "LIST", value_delimiter = ',', allow_hyphen_values = true)]
    pub crashed: Vec<f64>,
    /// Also check each history with one stale read near the end
    #[arg(long)]
    pub stale: bool,
    /// Also check each history by the search of Wing, Gong and Lowe, for comparison
    #[arg(long, visible_alias = "twin")]
    pub reference: bool,
    /// Seed of the histories
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Threads that check keys in parallel
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub threads: usize,
    /// Longest time for one history
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub time_limit: String,
    /// Plot time against the number of operations into an SVG file
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
    /// Time `tribunal check` and this command on the same files; {} stands for the file, {level}
    /// for the level of transactions, and exit code 0 means valid, 1 invalid
    #[arg(long, value_name = "COMMAND", conflicts_with_all = IN_PROCESS)]
    pub peer: Option<String>,
    /// Model that `tribunal check` uses for the files [default: inferred from the operations]
    #[arg(long, value_name = "NAME", requires = "files")]
    pub model: Option<String>,
    /// Timed runs of each checker on each file, with --peer or transactions [default: 5]
    #[arg(long, value_name = "N", conflicts_with = "write")]
    pub repeat: Option<u32>,
    /// Largest memory of a checker's processes in MiB, with --peer or transactions [default: 4096]
    #[arg(long, value_name = "MIB", conflicts_with = "write")]
    pub memory_limit: Option<u32>,
    /// Only write the histories into this folder, as JSON lines; transactions in Plume's format
    #[arg(long, value_name = "DIR", conflicts_with = "peer", conflicts_with_all = IN_PROCESS)]
    pub write: Option<PathBuf>,
}

impl BenchCheckArgs {
    /// Whether whole processes are timed on files, and not the checker alone.
    pub(super) fn times_processes(&self) -> bool {
        self.peer.is_some() || self.suite == Suite::Transactions
    }
}

/// Flags that describe generated histories.
const GENERATING: [&str; 9] =
    ["suite", "operations", "clients", "keys", "functions", "values", "crashed", "stale", "seed"];

/// Flags that apply only if the checker is measured without reading a file.
const IN_PROCESS: [&str; 3] = ["reference", "threads", "plot"];

/// Flags of the hidden `bench row`.
#[derive(Debug, Args)]
pub(crate) struct RowArgs {
    /// Row to measure, as JSON.
    pub row: String,
    /// Write the history into this file instead of checking it.
    #[arg(long, value_name = "FILE")]
    pub write: Option<PathBuf>,
}

/// Flags of the hidden `bench source`.
#[derive(Debug, Args)]
pub(crate) struct SourceArgs {
    /// Origin of the history, as JSON.
    pub source: String,
    /// File for the history.
    #[arg(long, value_name = "FILE")]
    pub write: PathBuf,
}

/// Sets of histories.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Suite {
    /// Some histories of each kind, in 15 seconds.
    #[default]
    Quick,
    /// Short histories of few clients and few values.
    Everyday,
    /// A million operations of 100 clients.
    Million,
    /// Repeated values and many clients.
    Hard,
    /// Histories of one kind, from 10,000 to 10,000,000 operations.
    Growth,
    /// Transactions of five shapes, at three weak levels.
    Transactions,
}

/// Functions of the operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FunctionSet {
    /// Reads and writes.
    Register,
    /// Reads, writes and cas.
    Cas,
    /// Puts, appends and gets.
    KvAppend,
}

impl FunctionSet {
    /// Name as in `--functions`.
    pub(super) const fn name(self) -> &'static str {
        match self {
            FunctionSet::Register => "register",
            FunctionSet::Cas => "cas",
            FunctionSet::KvAppend => "kv-append",
        }
    }
}
