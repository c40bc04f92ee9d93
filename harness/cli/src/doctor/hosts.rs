//! `tribunal doctor --cluster ssh`: starts an agent on each host, and prints what fails.

use tribunal_cluster::THIS_PROGRAM;
use tribunal_runner::unstable::SiteSettings;

use super::Finding;
use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::{clean, output};

pub(super) fn command(cli: &Cli, sites: &SiteSettings) -> Result<Exit, Failure> {
    let (hosts, mut findings) = (sites.ssh_hosts(&Vec::new())?, Vec::new());
    for result in clean::runtime()?.block_on(hosts.examine(THIS_PROGRAM.as_ref())) {
        let (ok, found, remedy) = match result {
            Ok(found) => (true, found, ""),
            Err(problem) => (false, problem.what, problem.remedy),
        };
        let cost = "no run on these hosts";
        findings.push(Finding { name: "ssh", ok, required: true, found, cost, remedy });
    }
    Ok(print(cli, &findings))
}

/// Prints findings about other machines, and returns the exit.
pub(super) fn print(cli: &Cli, findings: &[Finding]) -> Exit {
    if cli.format == Format::Json {
        output::json(&findings);
    } else {
        for Finding { ok, found, remedy, .. } in findings {
            output::line(match ok {
                true => format!("✓ {found}"),
                false => format!("✗ {found}\n    remedy  {remedy}"),
            });
        }
    }
    if findings.iter().all(|it| it.ok) { Exit::Valid } else { Exit::Environment }
}
