//! `tribunal doctor --system`: examines the client and the addresses of a folder.

use clap::Args;
use tribunal_runner::unstable::doctor::{Diagnosis, Judged, diagnose};
use tribunal_runner::unstable::keys::default_of;
use tribunal_runner::unstable::{Settings, without_controls};

use crate::args::{Cli, Format, SiteArgs};
use crate::exit::{Exit, Failure};
use crate::output;

/// Flags of `doctor`.
#[derive(Debug, Args)]
pub(crate) struct DoctorArgs {
    /// Start the system of this folder, and examine its client instead of the machine.
    #[arg(long, value_name = "FOLDER")]
    pub(crate) system: Option<String>,
    /// Workload whose functions are tried [default: as for `run`].
    #[arg(long, value_name = "NAME", requires = "system")]
    workload: Option<String>,
    /// Kind of cluster [default: as for `run`]. Without --system, `ssh` or `kubernetes`.
    #[arg(long, value_name = "NAME")]
    pub(super) cluster: Option<String>,
    /// Option of the system or the workload; repeatable.
    #[arg(long, value_name = "NAME=VALUE", requires = "system")]
    option: Vec<String>,
    #[arg(long, value_name = "TIME", requires = "system", help = format!(
        "Time limit of an operation. A longer one also makes the examination slower [default: {}]",
        default_of("operation-timeout")
    ))]
    operation_timeout: Option<String>,
    /// Seed of the operations [default: random].
    #[arg(long, value_name = "N", requires = "system")]
    seed: Option<u64>,
    /// Flags that name other machines.
    #[command(flatten, next_help_heading = "Other machines")]
    pub sites: SiteArgs,
}

pub(super) fn command(cli: &Cli, args: &DoctorArgs) -> Result<Exit, Failure> {
    let settings = Settings {
        system: args.system.clone(),
        workload: args.workload.clone(),
        cluster: args.cluster.clone(),
        options: args.option.clone(),
        operation_timeout: args.operation_timeout.clone(),
        seed: args.seed,
        sites: args.sites.settings().sites,
        ..Settings::default()
    };
    let diagnosis = diagnose(&cli.context(), &settings)?;
    match cli.format {
        Format::Json => output::json(&diagnosis),
        Format::Text => print(&diagnosis),
    }
    Ok(diagnosis.status())
}

fn print(diagnosis: &Diagnosis) {
    let line = |name: &str, [live, cut, paused, dead]: [String; 4]| {
        output::line(format!("  {name:20} {live:24} {cut:16} {paused:16} {dead}"));
    };
    line(&diagnosis.workload, ["live node", "replies cut", "paused", "dead"].map(String::from));
    for it in &diagnosis.functions {
        line(&without_controls(&it.f, false), [it.live, it.cut, it.paused, it.dead].map(outcomes));
    }
    output::line("");
    for row in &diagnosis.checks {
        let mark = match row.result {
            Judged::Ok => "✓",
            Judged::Wrong => "✗",
            Judged::Skipped => "-",
            _ => "?",
        };
        output::line(format!("{mark} {:20} {}", row.name, without_controls(&row.found, false)));
        if !row.remedy.is_empty() {
            output::line(format!("    remedy  {}", row.remedy));
        }
    }
    output::line("");
    output::line(format!("  report   {}", output::file_url(&diagnosis.report)));
}

fn outcomes(counts: [u32; 3]) -> String {
    let seen = counts.into_iter().zip(["ok", "fail", "info"]).filter(|(count, _)| *count > 0);
    let parts: Vec<_> = seen.map(|(count, outcome)| format!("{count} {outcome}")).collect();
    if parts.is_empty() { "not tried".into() } else { parts.join(", ") }
}
