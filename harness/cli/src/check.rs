//! `tribunal check`: checks recorded histories, of Tribunal's runs or of other tools.

mod args;
mod many;

pub(crate) use args::CheckArgs;

use std::path::Path;
use std::time::Instant;

use tribunal_engine::RunFolder;
use tribunal_history::reading::ReadOptions;
use tribunal_reports::render_html;
use tribunal_runner::unstable::check::{
    Judge, Judged, ModelFlags, Programs, Subject, Target, Window, model_named, refuse_overwrite,
    targets,
};
use tribunal_runner::unstable::{parse_time, told_record, without_controls};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::{output, unoptimised};

/// Runs `tribunal check`.
pub(crate) fn command(cli: &Cli, args: &CheckArgs) -> Result<Exit, Failure> {
    let limit = parse_time(&args.time_limit)
        .map_err(|reason| Failure::new(Exit::Usage, format!("--time-limit: {reason}"), ""))?;
    let model = args.model.as_deref().map(model_named).transpose()?;
    let (keyed, lenient) = (args.keyed, args.lenient);
    let options = ReadOptions { keyed, lenient, ..ReadOptions::default() };
    let context = &cli.context();
    let (initial, level) = (args.initial.clone(), args.consistency_model.clone());
    let flags = ModelFlags::of(&args.options, initial, level, args.infer.clone())?;
    let (states, bytes) = (args.states, args.memory.saturating_mul(1 << 20));
    let judge = Judge {
        context,
        options,
        is_unkeyed: args.no_keyed,
        written: args.written.map(Into::into),
        is_initial_shown: args.initial_from_history,
        model,
        programs: Programs::of(
            args.model_program.as_deref(),
            args.checker_program.as_deref(),
            args.system.as_deref(),
        )?,
        flags,
        allows: args.allows.clone(),
        limit,
        states,
        bytes,
        window: Window { operations: args.window(), keys_finish: args.keys_finish },
    };
    let targets = targets(context, &args.targets)?;
    if let Some(report) = &args.report {
        refuse_overwrite(&targets, report, &cli.store)?;
    }
    unoptimised::note_if_large(targets.iter().filter_map(|it| size(it, &cli.store)).sum());
    let began = Instant::now();
    let checked = match &targets[..] {
        // For a pattern that matches one file, print a list with one result, so that the form of
        // the JSON output does not depend on the number of matches.
        [target] if args.targets.len() == 1 && names(&args.targets[0], target) => {
            check_one(cli, &judge, target, args)
        }
        _ if args.report.is_some() => {
            let message = format!("--report is for one history, and {} are named", targets.len());
            Err(Failure::new(Exit::Usage, message, "check one of them alone"))
        }
        _ => many::command(cli, &judge, &targets),
    };
    unoptimised::note_if_slow();
    if began.elapsed() >= limit.to_duration() {
        unoptimised::note();
    }
    let exit = checked?;
    if exit == Exit::Invalid && cli.known.path().is_some_and(|it| it.is_file()) {
        output::progress(
            "note: known findings do not change the exit code of check; to try an entry, use \
             `tribunal run --plan RUN`",
        );
    }
    Ok(exit)
}

/// Size of the target's history in bytes, if it is a file.
fn size(target: &Target, store: &Path) -> Option<u64> {
    let metadata = match target {
        Target::File(path) => path.metadata(),
        Target::Run(name) => {
            let folder = RunFolder::find(store, name).ok()?;
            folder.path().join(folder.history_name()).metadata()
        }
        Target::Input | Target::Nothing { .. } => return None,
    };
    Some(metadata.ok()?.len())
}

/// Whether the argument names exactly this target, or its folder.
fn names(argument: &str, target: &Target) -> bool {
    match target {
        Target::Input => true,
        other => other.name() == argument || Path::new(argument).is_dir(),
    }
}

/// Checks one history and prints the full result.
fn check_one(
    cli: &Cli,
    judge: &Judge<'_>,
    target: &Target,
    args: &CheckArgs,
) -> Result<Exit, Failure> {
    let is_json = cli.format == Format::Json;
    let (outcome, row) = judge.row(target);
    if is_json {
        output::json(&row);
    }
    let Judged { subject: Subject { trial, record, notes, folder, .. }, status: exit, .. } =
        outcome?;
    // The program ends after this, and freeing millions of values takes time.
    let record = std::mem::ManuallyDrop::new(record);
    let record = told_record(folder.as_ref(), &trial, &record);
    for note in notes {
        output::progress(format!("note: {}", without_controls(&note, false)));
    }
    if !is_json {
        output::result(cli, &trial, &record);
    }
    // Write the report after the result, so that a write error cannot hide a violation.
    let Some(file) = &args.report else { return Ok(exit) };
    match std::fs::write(file, render_html(&trial, &record)) {
        Ok(()) => Ok(exit),
        Err(error) => {
            let message = format!("cannot write {}: {error}", file.display());
            let help = "choose another place with --report";
            output::failure(&Failure::new(Exit::Environment, message, help));
            Ok(exit.merge(Exit::Environment))
        }
    }
}
