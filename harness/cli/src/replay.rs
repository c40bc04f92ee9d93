//! `tribunal replay`: repeats recorded runs.

mod args;
mod look_args;

pub(crate) use args::ReplayArgs;

use tribunal_runner::ClusterKind;
use tribunal_runner::unstable::{ReplaySettings, Settings, find_inevitable, look, replay};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::{output, project, unoptimised};
use args::TargetsOf;

/// Runs `tribunal replay`.
///
/// # Errors
/// If a flag is invalid, or if the only given run cannot be replayed.
pub(crate) fn command(cli: &Cli, args: &ReplayArgs) -> Result<Exit, Failure> {
    let (system, maelstrom) = (args.system.clone(), args.maelstrom.clone());
    let flags = Settings { system, maelstrom, ..Settings::default() };
    let mut settings = ReplaySettings {
        cluster: args.cluster.clone(),
        jobs: args.jobs,
        times: args.times,
        sites: args.sites.settings().sites,
        keeps_targets: args.targets.map(|targets| targets == TargetsOf::Resolved),
        ..ReplaySettings::default()
    };
    // Refuse wrong flags once, and not for each run.
    settings.times()?;
    args.cluster.as_deref().map(ClusterKind::named).transpose()?;
    let looking = args.look.settings(cli.format);
    if looking.is_some() && args.runs.len() > 1 {
        let message = "--pcap, --calls and --until look inside one run";
        return Err(Failure::new(Exit::Usage, message, "name only one"));
    }
    let (mut worst, mut documents) = (None, Vec::new());
    for name in &args.runs {
        let is_repeated = args.inevitable || args.times.is_some_and(|times| times > 1);
        let context = if is_repeated { cli.context_of_many_runs() } else { cli.context() };
        let replayed = project::for_stored(&context, &flags, &args.project, name).and_then(|it| {
            (settings.system, settings.maelstrom) = (it.system, it.maelstrom);
            if args.inevitable {
                return find_inevitable(&context, &settings, name);
            }
            match &looking {
                Some(looking) => look(&context, (&settings, looking), name),
                None => replay(&context, &settings, name),
            }
        });
        unoptimised::note_if_slow();
        let exit = match replayed {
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
