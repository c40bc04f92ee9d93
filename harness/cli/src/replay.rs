//! `tribunal replay`: repeats recorded runs.

mod args;

pub(crate) use args::ReplayArgs;

use tribunal_runner::ClusterKind;
use tribunal_runner::unstable::{ReplaySettings, replay};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;
use args::TargetsOf;

/// Runs `tribunal replay`.
///
/// # Errors
/// If a flag is invalid, or if the only given run cannot be replayed.
pub(crate) fn command(cli: &Cli, args: &ReplayArgs) -> Result<Exit, Failure> {
    let settings = ReplaySettings {
        cluster: args.cluster.clone(),
        system: args.system.clone(),
        maelstrom: args.maelstrom.clone(),
        times: args.times,
        sites: args.sites.settings().sites,
        keeps_targets: args.targets.map(|targets| targets == TargetsOf::Resolved),
    };
    // Refuse wrong flags once, and not for each run.
    settings.times()?;
    args.cluster.as_deref().map(ClusterKind::named).transpose()?;
    let (mut worst, mut documents) = (None, Vec::new());
    for name in &args.runs {
        let exit = match replay(&cli.context(), &settings, name) {
            Err(failure) if args.runs.len() == 1 => return Err(failure),
            Err(failure) => {
                output::failure(&failure);
                failure.status
            }
            Ok(outcome) => {
                if cli.format == Format::Text {
                    outcome.lines.iter().for_each(output::line);
                }
                documents.push(outcome.document);
                if let Some(failure) = &outcome.failure {
                    output::failure(failure);
                }
                outcome.status
            }
        };
        worst = Some(worst.map_or(exit, |worst: Exit| worst.merge(exit)));
        if exit == Exit::Interrupted {
            break;
        }
    }
    match (cli.format, &documents[..]) {
        (Format::Json, [document]) if args.runs.len() == 1 => output::json(document),
        (Format::Json, documents) => output::json(&documents),
        (Format::Text, _) => {}
    }
    Ok(worst.unwrap_or(Exit::NothingRan))
}
