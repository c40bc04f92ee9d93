//! `tribunal known`: adds and lists known findings. See `docs/known-findings.md`.

mod file;

pub(crate) use file::{KnownFile, load};

use clap::{Args, Subcommand};
use serde_json::json;
use tribunal_reports::clean;
use tribunal_runner::unstable::{FullStatus, add_known};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure, usage};
use crate::output;

/// Flags of `known`.
#[derive(Debug, Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal known add latest --note 'ticket 412'   later runs with this violation end with 0
  tribunal known list                             the entries, with their first and last night",
    after_help = "Commit known-findings.toml. See `tribunal help known-findings`."
)]
pub(crate) struct KnownArgs {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Write an entry for each kind of violation in a run.
    Add {
        /// Failing run: its folder, its name, or `latest`.
        #[arg(default_value = "latest")]
        run: String,
        /// Reason for accepting it, such as a link to its ticket.
        #[arg(long, value_name = "TEXT")]
        note: String,
        /// Let runs pass even if their checker cannot look behind this violation.
        #[arg(long)]
        may_hide_others: bool,
    },
    /// List the entries.
    List,
}

/// Runs `tribunal known`.
pub(crate) fn command(cli: &Cli, args: &KnownArgs) -> Result<Exit, Failure> {
    match &args.action {
        Action::Add { run, note, may_hide_others } => add(cli, run, note, *may_hide_others)?,
        Action::List => list(cli),
    }
    Ok(Exit::Valid)
}

fn add(cli: &Cli, run: &str, note: &str, may_hide_others: bool) -> Result<(), Failure> {
    let no_file = || usage("--known-findings none names no file to write", "leave it out");
    let path = cli.known.path().ok_or_else(no_file)?;
    let addition = add_known(&cli.context(), &path, run, note, may_hide_others)?;
    if cli.format == Format::Json {
        output::json(&addition);
    } else if addition.added.is_empty() {
        output::line(format!("{} covers this run already", path.display()));
    } else {
        addition.added.iter().for_each(|entry| output::line(entry.table()));
        output::line(format!("added to {}; review and commit it", path.display()));
    }
    for property in &addition.unsearched {
        output::progress(format!(
            "warning: the search behind these violations of {} is incomplete. Such runs count \
             as unknown, unless their entries have may-hide-others = true",
            clean(property, 100)
        ));
    }
    for title in &addition.vague {
        output::progress(format!(
            "warning: other bugs have the same signature as {}, because the node logged no stack \
             trace. Such runs count as unknown, unless their entries have may-hide-others = true",
            clean(title, 400)
        ));
    }
    Ok(())
}

fn list(cli: &Cli) {
    let known = cli.known.loaded();
    known.misspellings().iter().for_each(|it| output::progress(format!("warning: {it}")));
    let entries = known.with_nights();
    if cli.format == Format::Json {
        let rows = entries.iter().map(|(entry, nights)| json!({"entry": entry, "nights": nights}));
        return output::json(&rows.collect::<Vec<_>>());
    }
    if entries.is_empty() {
        output::line("no finding is known; add one with `tribunal known add RUN --note TEXT`");
    }
    for (entry, nights) in entries {
        output::line(clean(&entry.title(), 600));
        output::line(format!("  note  {}", clean(entry.note(), 600)));
        if let Some((first, last)) = nights {
            output::line(format!("  seen  first {}, last {}", clean(&first, 10), clean(&last, 10)));
        }
    }
}

/// Says why the exit code of a run does not follow from its verdict.
pub(crate) fn explain(run: FullStatus) {
    let rest = match run.known {
        None => return,
        Some(Exit::Valid) => "so the run does not fail",
        Some(Exit::Unknown) => "but the rest of the run is inconclusive",
        Some(_) => "but the run has another problem",
    };
    output::progress(format!("all violations are known, {rest}"));
}
