//! `tribunal check`: checks recorded histories, of Tribunal's runs or of other tools.

mod alternatives;
mod args;
mod destination;
mod dialect;
mod doubts;
mod guess;
mod infer;
mod jepsen;
mod judge;
mod many;
mod recorded;
mod row;
mod settings;
mod start;
mod subject;
mod targets;
mod transactions;
mod values;
mod verdict;
mod warnings;

use std::path::Path;

use tribunal_checkers::{CHECKERS, IsolationLevel, Named, find_checker};
use tribunal_history::reading::ReadOptions;
use tribunal_reports::render_html;

use crate::args::{Cli, Format, parse_time};
use crate::exit::{Exit, Failure};
use crate::{output, suggest};

pub(crate) use args::CheckArgs;
pub(crate) use destination::would_damage_run;
pub(crate) use settings::flags;
pub(crate) use subject::find_run;

use judge::{Judge, Judged};
use settings::ModelFlags;
use subject::Subject;
use targets::{Target, targets};

/// Runs `tribunal check`.
pub(crate) fn command(cli: &Cli, args: &CheckArgs) -> Result<Exit, Failure> {
    let limit = parse_time(&args.time_limit)
        .map_err(|reason| Failure::new(Exit::Usage, format!("--time-limit: {reason}"), ""))?;
    let model = args.model.as_deref().map(model_named).transpose()?;
    let (keyed, lenient) = (args.keyed, args.lenient);
    let options = ReadOptions { keyed, lenient, ..ReadOptions::default() };
    let print_line = &|text: String| output::progress(text);
    let flags = ModelFlags::of(args)?;
    let (states, bytes) = (args.states, args.memory.saturating_mul(1 << 20));
    let judge = Judge {
        cli,
        options,
        is_unkeyed: args.no_keyed,
        written: args.written.map(Into::into),
        is_initial_shown: args.initial_from_history,
        model,
        flags,
        limit,
        states,
        bytes,
        print_line,
    };
    let targets = targets(&args.targets)?;
    if let Some(report) = &args.report {
        destination::refuse_overwrite(&targets, report, &cli.store)?;
    }
    match &targets[..] {
        // For a pattern that matches one file, print a list with one result, so that the form of
        // the JSON output does not depend on the number of matches.
        [target] if args.targets.len() == 1 && names(&args.targets[0], target) => {
            check_one(&judge, target, args)
        }
        _ if args.report.is_some() => {
            let message = format!("--report is for one history, and {} are named", targets.len());
            Err(Failure::new(Exit::Usage, message, "check one of them alone"))
        }
        _ => many::command(judge, &targets),
    }
}

/// Whether the argument names exactly this target, or its folder.
fn names(argument: &str, target: &Target) -> bool {
    match target {
        Target::Input => true,
        other => other.name() == argument || Path::new(argument).is_dir(),
    }
}

/// Checks one history and prints the full result.
fn check_one(judge: &Judge<'_>, target: &Target, args: &CheckArgs) -> Result<Exit, Failure> {
    let is_json = judge.cli.format == Format::Json;
    let (outcome, row) = judge.row(target);
    if is_json {
        output::json(&row);
    }
    let Judged { subject: Subject { trial, record, notes, .. }, exit, .. } = outcome?;
    // The program ends after this, and freeing millions of values takes time.
    let record = std::mem::ManuallyDrop::new(record);
    for note in notes {
        output::progress(format!("note: {}", output::without_controls(&note, false)));
    }
    if !is_json {
        output::result(judge.cli, &trial, &record);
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

/// Model with this name.
fn model_named(name: &str) -> Result<&'static Named, Failure> {
    let known: Vec<_> = CHECKERS.iter().map(|named| named.name).collect();
    find_checker(name).ok_or_else(|| {
        let failure = suggest::unknown("model", name, &known);
        // These are properties, whose names resemble those of models with another meaning.
        let help = if name == "linearizable" {
            "name the object, as in --model register, or leave --model out".to_owned()
        } else if IsolationLevel::named(name).is_some() {
            format!("for transactions, give --consistency-model {name}")
        } else {
            return failure;
        };
        Failure { help, ..failure }
    })
}
