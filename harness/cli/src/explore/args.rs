//! Flags of `explore`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// Flags of `explore`.
#[derive(Debug, Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal explore                              check three Raft nodes within small bounds
  tribunal explore --bound terms=2,commands=1 --time-limit 5m
  tribunal explore --bug vote.no_persist        find the shortest run that reveals a planted bug
  tribunal explore --bug commit.prior_term_by_count --from figure-8
  tribunal explore --nodes 4 --from elected --bound terms=3,timeouts=2,removals=2,prompt=1
  tribunal explore --system two-phase-commit --bound prompt=1
  tribunal explore --system three-phase-commit --termination timeouts
  tribunal explore --walks 100000 --seed 7 --bound terms=4,crashes=3,timeouts=6
  tribunal explore --replay store/explored/raft-vote.no_persist-fresh.json",
    after_help = "\x1b[1mBounds:\x1b[0m
  terms        highest term                       timeouts     election timers that fire, in total
  commands     commands of clients                heartbeats   heartbeat timers that fire, in total
  crashes      power cuts, each with a restart    entries      entries in one message, at most
  duplicates   messages delivered again        compact      entries until compaction (0: never)
  removals     requests to remove a member (raft)
  prompt       1: writes are durable at once; messages arrive at once and in order, or are lost
  [default: terms=1,commands=0,crashes=1,duplicates=0,timeouts=2,heartbeats=0,entries=1,compact=0;
  from figure-8: terms=4,crashes=0,timeouts=1;
  from elected: terms=2,crashes=0,timeouts=1;
  paxos, two-phase-commit and three-phase-commit: commands=1]
  Lost messages have no bound: in some runs, any number of messages is never delivered.

\x1b[1mExit codes:\x1b[0m 0 every state within the bounds was visited without a violation,
1 a property is violated, 2 the search stopped early or used random walks: nothing is proved."
)]
pub(crate) struct ExploreArgs {
    /// System to explore
    #[arg(long, default_value = "raft")]
    pub system: String,
    /// Number of nodes [default: 3, or the most that the system supports]
    #[arg(long, value_name = "N")]
    pub nodes: Option<u16>,
    /// Bounds to change, as in terms=2,commands=1; the others keep their defaults
    #[arg(long, value_name = "LIST")]
    pub bound: Vec<String>,
    /// Plant a bug in the nodes; can be repeated
    #[arg(long, value_name = "NAME")]
    pub bug: Vec<String>,
    /// How the members of Raft change with the bound removals: single or joint
    #[arg(long, value_enum, hide_possible_values = true, default_value_t)]
    pub membership: MemberChanges,
    /// Termination protocol of three-phase-commit: backup, timeouts or quorum [default: backup]
    #[arg(long, value_enum, hide_possible_values = true)]
    pub termination: Option<TerminationName>,
    /// Start state: fresh; elected, in which n1 leads and all logs are equal; or figure-8, which
    /// is (c) in figure 8 of the Raft paper
    #[arg(long, value_enum, hide_possible_values = true, default_value_t)]
    pub from: StartState,
    /// Largest number of steps of a run [default: unlimited]
    #[arg(long, value_name = "N", conflicts_with = "walks")]
    pub depth: Option<u32>,
    /// Largest number of states to visit
    #[arg(long, value_name = "N", default_value_t = 50_000_000)]
    pub states: u64,
    /// Longest time for the search
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub time_limit: String,
    /// Memory limit in MiB
    #[arg(long, value_name = "MIB", default_value_t = 4_096)]
    pub memory: u64,
    /// Take this number of random walks, drawn from the seed, instead of visiting all states
    #[arg(long, value_name = "N")]
    pub walks: Option<u64>,
    /// Seed of the walks
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Largest number of steps of each walk
    #[arg(long, value_name = "N", default_value_t = 300)]
    pub steps: u32,
    /// File for a counterexample [default: in the store's folder explored]
    #[arg(long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Replay a counterexample from its file, and compare the violation
    #[arg(long, value_name = "FILE")]
    pub replay: Option<PathBuf>,
}

/// Way in which the members change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum MemberChanges {
    /// One voter at a time.
    #[default]
    Single,
    /// Several voters at once, by joint consensus.
    Joint,
}

/// Termination protocol of three-phase commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum TerminationName {
    /// A backup coordinator decides by the participants that answer in time.
    Backup,
    /// Each participant decides alone.
    Timeouts,
    /// A backup coordinator decides by a majority.
    Quorum,
}

/// State in which runs start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum StartState {
    /// All nodes have just started.
    #[default]
    Fresh,
    /// State (c) in figure 8 of the Raft paper.
    #[value(name = "figure-8")]
    Figure8,
    /// The first node leads, and all logs are equal.
    Elected,
}

#[cfg(test)]
mod tests {
    #[test]
    fn mutated_bounds_are_parsed_or_refused() {
        crate::mutator::mutate_text(&["terms=2,commands=1,prompt=1", "entries=3"], 1_000, |text| {
            tribunal_explore::Bounds::DEFAULT.with(text).is_ok()
        });
    }
}
