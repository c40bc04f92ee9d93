//! Flags of `list`.

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use tribunal_reports::store_pages::{Filter, Status, is_date};

use crate::exit::{Exit, Failure};

/// Heading of the flags that apply only to runs.
const FILTERS: &str = "Filters of `list runs`";

/// Flags of `list`.
#[derive(Debug, Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal list bugs
  tribunal list runs --verdict invalid --nemesis partition
  tribunal list runs --anomaly stale-read --limit 5 --format json")]
pub(crate) struct ListArgs {
    /// Kind to list: systems, workloads, nemeses, models, bugs, clusters or runs [default: all]
    #[arg(value_enum, hide_possible_values = true)]
    pub what: Option<Listing>,
    /// Words in the id, the settings or the result; -WORD excludes
    #[arg(long, value_name = "WORDS", help_heading = FILTERS, allow_hyphen_values = true)]
    search: Option<String>,
    /// System under test
    #[arg(long, value_name = "NAME", help_heading = FILTERS)]
    system: Option<String>,
    /// Workload
    #[arg(long, value_name = "NAME", help_heading = FILTERS)]
    workload: Option<String>,
    /// Nemeses that the run has, comma-separated
    #[arg(long, value_name = "NAMES", help_heading = FILTERS)]
    nemesis: Option<String>,
    /// Kind of cluster
    #[arg(long, value_name = "NAME", help_heading = FILTERS)]
    cluster: Option<String>,
    /// Planted bug, or `none`
    #[arg(long, value_name = "NAME", help_heading = FILTERS)]
    bug: Option<String>,
    /// Verdict, or the reason why there is none
    #[arg(long, value_name = "VERDICT", help_heading = FILTERS, value_parser = statuses())]
    verdict: Option<Status>,
    /// Kind of violation, such as stale-read or linearizable/stale-read
    #[arg(long, value_name = "KIND", help_heading = FILTERS)]
    anomaly: Option<String>,
    /// Date of the start in UTC, such as 2026-11-20
    #[arg(long, value_name = "DATE", help_heading = FILTERS, value_parser = date)]
    night: Option<String>,
    /// Id of the batch
    #[arg(long, value_name = "ID", help_heading = FILTERS)]
    batch: Option<String>,
    /// Number of newest runs to list [default: all; in text only 20 of those without a folder]
    #[arg(long, value_name = "N", help_heading = FILTERS, value_parser = clap::value_parser!(u32).range(1..))]
    pub limit: Option<u32>,
}

fn statuses() -> impl TypedValueParser<Value = Status> {
    let names = PossibleValuesParser::new(Status::ALL.map(Status::name));
    names.map(|name| Status::named(&name).expect("invariant: the parser accepts only these names"))
}

fn date(text: &str) -> Result<String, &'static str> {
    if is_date(text) { Ok(text.to_owned()) } else { Err("write it as 2026-11-20") }
}

impl ListArgs {
    /// Conditions on the runs to list.
    pub(super) fn filter(&self) -> Filter {
        let text = |flag: &Option<String>| flag.clone().unwrap_or_default();
        Filter {
            search: text(&self.search),
            system: text(&self.system),
            workload: text(&self.workload),
            nemesis: text(&self.nemesis),
            cluster: text(&self.cluster),
            bug: text(&self.bug),
            verdict: self.verdict,
            anomaly: text(&self.anomaly),
            night: text(&self.night),
            batch: text(&self.batch),
        }
    }

    /// Checks that filters are given only with `runs`.
    ///
    /// # Errors
    /// If another list would ignore a filter.
    pub(super) fn require_runs_for_filters(&self) -> Result<(), Failure> {
        if self.what == Some(Listing::Runs) || self.filter().is_empty() && self.limit.is_none() {
            return Ok(());
        }
        let help = "give them to `tribunal list runs`, or leave them out";
        Err(Failure::new(Exit::Usage, "filters and --limit apply only to runs", help))
    }
}

/// Kinds of items that `list` can print.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Listing {
    /// Systems to test.
    Systems,
    /// Clusters that run nodes.
    Clusters,
    /// Operations of clients.
    Workloads,
    /// Kinds of faults.
    Nemeses,
    /// Models of correct behaviour.
    Models,
    /// Bugs that can be planted in nodes.
    Bugs,
    /// Recorded runs.
    Runs,
}
