//! The command line.

mod groups;
pub(crate) mod settings;
mod short_help;
mod sites;
mod tips;

pub(crate) use groups::commands;
pub(crate) use sites::{SiteArgs, Sites};

use std::path::PathBuf;

use clap::{ArgGroup, Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};

use crate::bench::BenchArgs;
use crate::campaign::{CampaignArgs, MergeArgs};
use crate::check::CheckArgs;
use crate::doctor::DoctorArgs;
use crate::explore::ExploreArgs;
use crate::export::ExportArgs;
use crate::hunt::HuntArgs;
use crate::job::JobArgs;
use crate::known::{KnownArgs, KnownFile};
use crate::list::ListArgs;
use crate::logs::LogsArgs;
use crate::maelstrom::{MaelstromArgs, with_maelstrom_words};
use crate::manual::{HelpArgs, ManArgs};
use crate::new::NewArgs;
use crate::project::ProjectArgs;
use crate::replay::ReplayArgs;
use crate::run::RunArgs;
use crate::schema::SchemaArgs;
use crate::serve::ServeArgs;
use crate::watchdog::WatchdogArgs;

const EXAMPLES: &str = "\x1b[1mExamples:\x1b[0m
  tribunal demo                                 find and explain a planted bug
  tribunal run --system etcd                    test a real server with faults
  tribunal new system mine                      describe your own system
  tribunal hunt --system ./mine --budget 10m    search for bugs without choosing faults
  tribunal help first-steps                     read the manual";

const EXIT_CODES: &str = "\x1b[1mExit codes:\x1b[0m
  0 valid   1 invalid   2 unknown   3 error in the set-up or the harness   5 threshold missed
  4 nothing ran   64 usage   65 unreadable history   69 environment   70 bug in tribunal   130 interrupted";

/// Tests distributed systems: starts a cluster, injects faults, checks the recorded history.
#[derive(Debug, Parser)]
#[command(name = "tribunal", version, before_help = EXAMPLES, after_help = EXIT_CODES)]
#[command(arg_required_else_help = true, disable_help_subcommand = true)]
pub(crate) struct Cli {
    /// Subcommand to run.
    #[command(subcommand)]
    pub command: Command,
    /// Folder of recorded runs.
    #[arg(long, global = true, value_name = "DIR", default_value = "store", display_order = 900)]
    pub store: PathBuf,
    /// Format of the result on standard output: text or json.
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t = Format::Text,
        hide_possible_values = true,
        display_order = 901
    )]
    pub format: Format,
    /// Also print the details of a result, and the checks that passed.
    #[arg(short, long, global = true, display_order = 902)]
    pub verbose: bool,
    /// Choice of the known findings.
    #[command(flatten)]
    pub known: KnownFile,
}

impl Cli {
    /// Parses the command line of this process.
    ///
    /// # Errors
    /// If it is not valid, or asks for help or the version.
    pub(crate) fn of_process() -> Result<Cli, clap::Error> {
        let words = with_maelstrom_words(std::env::args_os().collect::<Vec<_>>())?;
        let program = short_help::if_asked(groups::with_groups(Cli::command()), &words);
        let matches = program.try_get_matches_from(words).map_err(tips::with_tip)?;
        let mut cli = Cli::from_arg_matches(&matches)?;
        cli.known.follow_project(&matches);
        Ok(cli)
    }
}

/// Format of a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Text for people.
    Text,
    /// JSON for programs.
    Json,
}

/// Subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a cluster, inject faults, check the history.
    Run(Box<RunArgs>),
    /// Search for bugs: vary workloads, settings and faults, and shrink the failures.
    Hunt(Box<HuntArgs>),
    /// Test a program with Maelstrom's command line.
    Maelstrom(MaelstromArgs),
    /// Run many batches from one file: systems × workloads × nemeses × clusters.
    Campaign(CampaignArgs),
    /// Run a campaign each night on Kubernetes or Slurm, or one test in a Job.
    Job(Box<JobArgs>),
    /// Join the shards of a campaign or a hunt to one result.
    Merge(MergeArgs),
    /// Find a planted bug and explain it, in under 20 seconds.
    Demo(DemoArgs),
    /// Reduce a failing run to a small one, and write a regression test.
    Shrink(ShrinkArgs),
    /// Repeat a simulation byte for byte, or repeat a live run and count its failures.
    Replay(ReplayArgs),
    /// Check a recorded history, of Tribunal or another tool.
    Check(CheckArgs),
    /// Model-check a small cluster: visit every run within small bounds.
    Explore(ExploreArgs),
    /// Render the report of a recorded run again.
    Report(ReportArgs),
    /// Print the result of a run as Markdown.
    Show(ShowArgs),
    /// Merge the logs of a run, and rank the lines that stand out.
    Logs(LogsArgs),
    /// Write a run as EDN for Elle and Knossos, or as a bug report.
    Export(ExportArgs),
    /// Accept the violations of a run as known, or list the known ones.
    Known(KnownArgs),
    /// Write a folder for your own system.
    New(NewArgs),
    /// List systems, workloads, nemeses, models, bugs and runs.
    List(ListArgs),
    /// Report which features this machine supports, or examine the client of a system.
    Doctor(DoctorArgs),
    /// Remove the remains of killed runs, or old runs.
    Clean(CleanArgs),
    /// Write one page, JUnit file and summary for all runs of some stores.
    Index(IndexArgs),
    /// Browse, compare and follow the runs of a store in the browser.
    Serve(ServeArgs),
    /// Measure the speed of the checkers.
    Bench(BenchArgs),
    /// Show a page of the manual, or the help of a command.
    Help(HelpArgs),
    /// Print the JSON Schema of a kind of file, for editors.
    Schema(SchemaArgs),
    /// Write the man pages.
    Man(ManArgs),
    /// Print a completion script for a shell.
    Completions(CompletionsArgs),
    /// Run a node of a cluster.
    #[command(hide = true)]
    Node(NodeArgs),
    /// Run the agent of a container.
    #[command(hide = true)]
    Agent(AgentArgs),
    /// Run a node that prints the messages it receives.
    #[command(hide = true)]
    Chatter(NodeArgs),
    /// End the processes of a run when standard input ends.
    #[command(hide = true)]
    Watchdog(WatchdogArgs),
    /// Simulate a plan and print digests of its events.
    #[command(hide = true)]
    Trace(TraceArgs),
}

/// Flags of `shrink`.
#[derive(Debug, Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal run --cluster sim --swarm --runs 1000 --bug session.none
  tribunal shrink latest                        keep only the operations and faults that matter
  tribunal shrink latest --system ./mine        a live run of your own system
  tribunal run --plan latest                    repeat the small run",
    after_help = "Shrinking removes faults, clients, keys and time while the run still fails in the same way; from a
simulation also single operations, nodes and random delays. A live candidate must fail often enough.
The result is a new run. Commit its regression.json: `tribunal run --plan FILE` ends with 1 while
the bug is there, and with 0 after the fix."
)]
pub(crate) struct ShrinkArgs {
    /// Failing run: its folder, its name, or `latest`.
    #[arg(default_value = "latest")]
    pub run: String,
    /// Time after which no further candidate is tried [default: 60s; 10m for a live run]
    #[arg(long, value_name = "TIME")]
    pub time_limit: Option<String>,
    /// Folder of the system, if the run tested one that a folder describes
    #[arg(long, value_name = "FOLDER")]
    pub system: Option<String>,
    /// Program, if the run tested one that speaks Maelstrom's protocol
    #[arg(long, value_name = "PROGRAM", conflicts_with = "system")]
    pub maelstrom: Option<String>,
    /// Number of live runs at a time [default: as many as the machine bears]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub jobs: Option<i64>,
    /// Open the report of the small run in the browser.
    #[arg(long)]
    pub open: bool,
    /// Flags for the project file, which gives only the system's folder or program.
    #[command(flatten, next_help_heading = "Project file")]
    pub project: ProjectArgs,
    /// Flags that name other machines.
    #[command(flatten, next_help_heading = "Other machines")]
    pub sites: SiteArgs,
}

/// Flags of the hidden `trace`.
#[derive(Clone, Debug, Args)]
pub(crate) struct TraceArgs {
    /// A `plan.json` file.
    pub plan: PathBuf,
    /// First event to print in full.
    #[arg(long, default_value_t = 0)]
    pub from: u64,
    /// Last event to print in full.
    #[arg(long, default_value_t = 0)]
    pub to: u64,
    /// End the load at the first violation.
    #[arg(long)]
    pub stop_on_violation: bool,
}

/// Flags of `demo`.
#[derive(Debug, Args)]
pub(crate) struct DemoArgs {
    /// Run without the bug.
    #[arg(long)]
    pub fixed: bool,
    /// Cluster that runs the nodes: process, namespace, docker or sim [default: process]
    #[arg(long)]
    pub cluster: Option<String>,
    /// Open the report in the browser.
    #[arg(long)]
    pub open: bool,
}

/// Flags of `report`.
#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Folder or name of a run, or `latest`.
    #[arg(default_value = "latest")]
    pub run: String,
    /// File to write [default: report in the run's folder]
    #[arg(long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Open the report in the browser.
    #[arg(long)]
    pub open: bool,
}

/// Flags of `show`.
#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// Folder or name of a run, or `latest`.
    #[arg(default_value = "latest")]
    pub run: String,
}

/// Flags of `clean`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("on_hosts").multiple(true).args(sites::HOSTS))]
pub(crate) struct CleanArgs {
    /// Also remove the folders of runs and batches older than this, as 30d or 12h
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, conflicts_with = "on_hosts")]
    pub runs_older_than: Option<String>,
    /// Only print the runs that would be removed
    #[arg(long, requires = "runs_older_than")]
    pub dry_run: bool,
    /// Remove the node images that no container uses; they are rebuilt when needed
    #[arg(long, conflicts_with_all = ["runs_older_than", "on_hosts"])]
    pub images: bool,
    /// Remove the pods of killed runs in this context of `kubectl` instead
    #[arg(long, value_name = "NAME", conflicts_with_all = ["runs_older_than", "images", "on_hosts"])]
    pub context: Option<String>,
    /// Kubernetes namespace of these pods
    #[arg(long, value_name = "NAME", requires = "context")]
    pub namespace: Option<String>,
    /// Hosts to clean.
    #[command(flatten, next_help_heading = "Remove Tribunal's folder from hosts instead")]
    pub hosts: settings::SettingArgs<sites::Hosts>,
}

/// Flags of `index`.
#[derive(Debug, Args)]
pub(crate) struct IndexArgs {
    /// Stores to include [default: the one of --store]
    #[arg(value_name = "STORE")]
    pub stores: Vec<PathBuf>,
    /// Folder for index.html, junit.xml and summary.md [default: index, in the first store]
    #[arg(long, value_name = "DIR")]
    pub output: Option<PathBuf>,
    /// Title of the page [default: from the stores]
    #[arg(long, value_name = "TEXT")]
    pub title: Option<String>,
}

/// Flags of `completions`.
#[derive(Debug, Args)]
#[command(after_help = "\x1b[1mExamples:\x1b[0m
  tribunal completions bash > ~/.local/share/bash-completion/completions/tribunal
  tribunal completions zsh > ~/.zfunc/_tribunal       with fpath+=~/.zfunc before compinit
  tribunal completions fish > ~/.config/fish/completions/tribunal.fish
  tribunal completions elvish >> ~/.config/elvish/rc.elv
  tribunal completions powershell >> $PROFILE")]
pub(crate) struct CompletionsArgs {
    /// The shell: bash, zsh, fish, elvish or powershell
    #[arg(value_enum, hide_possible_values = true)]
    pub shell: clap_complete::Shell,
}

/// Flags of the hidden `node`.
#[derive(Debug, Args)]
pub(crate) struct NodeArgs {
    /// File with the node's options.
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
}

/// Flags of the hidden `agent`.
#[derive(Debug, Args)]
pub(crate) struct AgentArgs {
    /// Action to perform.
    #[arg(value_enum)]
    pub action: AgentAction,
    /// Address on which the agent listens for its controller.
    #[arg(long, value_name = "ADDRESS", default_value = "0.0.0.0:7003")]
    pub listen: std::net::SocketAddr,
}

/// Actions of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum AgentAction {
    /// Execute the commands of a controller until the controller is gone.
    Run,
    /// Remove all network faults.
    Heal,
    /// Report which kernel features are available.
    Probe,
}
