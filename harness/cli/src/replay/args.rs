//! Flags of `replay`.

use clap::{Args, ValueEnum};

use super::look_args::LookArgs;
use crate::args::SiteArgs;
use crate::project::ProjectArgs;

/// Flags of `replay`.
#[derive(Debug, Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal replay latest                        reproduce a simulation, or show the first difference
  tribunal replay latest --cluster process      count how many of 20 runs with real processes fail
  tribunal replay latest --until answer --gdb bt  show where a virtual node sends its wrong answer
  tribunal replay latest --cluster docker --times 50
  tribunal replay 2026-11-21T02-14-07Z-7 --cluster process --targets resolved",
    after_help = "A simulation is repeated and compared: history, faults, node events, and a digest of all events.
Exit codes: 0 equal; 2 different, and another version made the run; 65 the folder was changed;
70 different although the same version made the run, which is a bug in tribunal.

A virtual run is repeated once, or --times times, and compared: system calls, history and logs.
Exit codes: 0 equal; 2 different, and a program has changed; 3 different for another reason.
With --inevitable, 2 also means that the runs were too few to show a jump.

With --cluster process or docker, and for live runs, the schedule is repeated several times with
the same operations. Exit codes: 0 a run failed in the same way (or no run failed, if the original
passed); 1 runs failed only in other ways; 2 no run failed. The rate has a 95 % interval."
)]
pub(crate) struct ReplayArgs {
    /// Runs: folder, name, or `latest`.
    #[arg(value_name = "RUN", default_value = "latest")]
    pub runs: Vec<String>,
    /// Cluster for the replay (see `tribunal list clusters`) [default: that of the run]
    #[arg(long)]
    pub cluster: Option<String>,
    /// Folder of the system, if the run tested one that a folder describes
    #[arg(long, value_name = "FOLDER")]
    pub system: Option<String>,
    /// Program, if the run tested one that speaks Maelstrom's protocol
    #[arg(long, value_name = "PROGRAM", conflicts_with = "system")]
    pub maelstrom: Option<String>,
    /// Number of runs on a live cluster [default: 20]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub times: Option<i64>,
    /// Number of live runs at a time [default: as many as the machine bears]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub jobs: Option<i64>,
    /// Fault targets: `meant`, resolved again, or `resolved`, as in the run [default: meant]
    #[arg(long, value_enum, value_name = "meant|resolved", hide_possible_values = true)]
    pub targets: Option<TargetsOf>,
    /// Find when a virtual run's failure became inevitable, in 200 runs or --times
    #[arg(long, conflicts_with_all = ["cluster", "targets"])]
    pub inevitable: bool,
    /// Flags that look inside a virtual run.
    #[command(flatten, next_help_heading = "Look inside a virtual run")]
    pub look: LookArgs,
    /// Flags for the project file, which gives only the system's folder or program.
    #[command(flatten, next_help_heading = "Project file")]
    pub project: ProjectArgs,
    /// Flags that name other machines.
    #[command(flatten, next_help_heading = "Other machines")]
    pub sites: SiteArgs,
}

/// Choice of fault targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum TargetsOf {
    /// Targets from the plan; leaders and similar roles are resolved again.
    Meant,
    /// Nodes and links that the faults affected in the recorded run.
    Resolved,
}
