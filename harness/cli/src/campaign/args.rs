//! Flags of `campaign` and `merge`.

use std::path::PathBuf;

use clap::{Arg, Args};

use crate::args::settings::{FlagList, SettingArgs, flag};
use crate::project::ProjectArgs;

/// Flags of `campaign`.
#[derive(Debug, Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal campaign nightly.toml --dry-run      list the combinations and their commands
  tribunal campaign nightly.toml                run them all, or continue where it was interrupted
  tribunal campaign nightly.toml --shard 2/8    run every eighth combination, from the second on
  tribunal merge stores/*                       one result for all shards",
    after_help = "\x1b[1mThe file:\x1b[0m
  name = \"nightly\"
  [defaults]
  runs = 200
  time-limit = \"10s\"
  [[matrix]]
  systems = [\"raft\", \"multi-paxos\"]
  workloads = [\"register\", \"queue\"]
  nemeses = [\"none\", \"partition,kill\"]
  clusters = [\"sim\"]

Other keys are named like the flags of `run`. Of tribunal.toml, only the thresholds apply.
See `tribunal help campaigns`."
)]
pub(crate) struct CampaignArgs {
    /// TOML file with the combinations.
    pub file: PathBuf,
    /// First seed of each combination; replaces the default `seed` of the file
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Run only part I of N, counted from 1
    #[arg(long, value_name = "I/N")]
    pub shard: Option<String>,
    /// Print the combinations and their commands without running them
    #[arg(long)]
    pub dry_run: bool,
    #[command(flatten)]
    pub shared: SettingArgs<CampaignArgs>,
    /// Exit with 5 unless every run meets this limit, as 'p99 < 200ms', or every combination, as
    /// 'unknown < 20%'; can be repeated
    #[arg(long, value_name = "LIMIT")]
    pub threshold: Vec<String>,
    /// Open the page in the browser
    #[arg(long)]
    pub open: bool,
    /// Flags for the project file, from which a campaign takes only thresholds.
    #[command(flatten)]
    pub project: ProjectArgs,
}

impl FlagList for CampaignArgs {
    fn flags() -> Vec<Arg> {
        vec![flag("fail-on")]
    }
}

/// Flags of `merge`.
#[derive(Debug, Args)]
pub(crate) struct MergeArgs {
    /// Stores of the shards, or their folders campaigns/NAME or hunts/NAME
    #[arg(value_name = "DIR", required = true)]
    pub folders: Vec<PathBuf>,
    /// Folder for index.html, junit.xml, summary.md and campaign.json or hunt.json [default:
    /// merged, in the campaign's or hunt's folder of the first DIR]
    #[arg(long, value_name = "DIR")]
    pub output: Option<PathBuf>,
}
