//! `tribunal logs`: prints the merged logs of a run, and the lines that stand out.

use clap::Args;
use tribunal_history::{Nanos, NodeId};
use tribunal_reports::logs::Filter;
use tribunal_runner::unstable::{log_report, parse_time, usage};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Number of clues of each comparison below the rows.
const CLUES_SHOWN: usize = 5;

/// Flags of `logs`.
#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    /// Folder or name of a run, or `latest`.
    #[arg(default_value = "latest")]
    run: String,
    /// Show only these nodes, as n1,n3. A single node is also compared with its peers.
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    node: Vec<NodeId>,
    /// Show nothing before this time of the run, as 3.5s.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    from: Option<Nanos>,
    /// Show nothing after this time of the run.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    to: Option<Nanos>,
    /// Show only lines with this plain text, in any case. Repeat the flag for alternatives.
    #[arg(long, value_name = "TEXT")]
    grep: Vec<String>,
    /// Give each repeated line and each operation a row of its own.
    #[arg(long)]
    no_fold: bool,
    /// Leave out the operations of the clients.
    #[arg(long)]
    no_operations: bool,
    /// Maximum number of rows. Those nearest to --from, the violation or the end stay.
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    limit: u32,
    /// Print only the kinds of line that stand out, up to 50 for each comparison.
    #[arg(long, conflicts_with_all = ["from", "to", "grep", "no_fold", "no_operations", "limit"])]
    clues: bool,
    /// Compare with these runs instead of the other runs of the store.
    #[arg(long, value_name = "RUN", num_args = 1..)]
    against: Vec<String>,
}

/// Runs `tribunal logs`.
pub(crate) fn command(cli: &Cli, args: &LogsArgs) -> Result<Exit, Failure> {
    if let Some((from, to)) = args.from.zip(args.to).filter(|(from, to)| from > to) {
        let help = "both count from the start of the run; give the earlier time to --from";
        return Err(usage(format!("--from {from} is after --to {to}"), help));
    }
    let filter = Filter {
        nodes: args.node.clone(),
        from: args.from,
        to: args.to,
        texts: args.grep.clone(),
        is_unfolded: args.no_fold,
        hides_operations: args.no_operations,
        rows_max: if args.clues { 0 } else { args.limit as usize },
    };
    let report = log_report(&cli.context(), &args.run, filter, &args.against)?;
    let is_search = !args.grep.is_empty() || args.from.or(args.to).is_some();
    match cli.format {
        Format::Json => output::json(&report),
        Format::Text if args.clues => output::line(report.clues_text(usize::MAX)),
        Format::Text if is_search => output::line(report.rows_text()),
        // The clues come last, where a terminal still shows them.
        Format::Text => {
            output::line(format!("{}\n\n{}", report.rows_text(), report.clues_text(CLUES_SHOWN)));
        }
    }
    Ok(Exit::Valid)
}
