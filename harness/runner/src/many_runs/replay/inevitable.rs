//! Finds when the failure of a virtual run became inevitable.
//!
//! `search` chooses moments, `continuations` goes on from them with other seeds, and `span` lists
//! what happened where the share of failures jumps.

mod continuations;
mod search;
mod span;

use serde_json::json;
use tribunal_history::{Branch, Finding, Record, Status};
use tribunal_reports::inevitable::Inevitability;
use tribunal_reports::{file_url, first_violation};
use tribunal_world::Looking;

use super::reproduce::refuse_interrupted;
use super::{ReplaySettings, Replayed, world};
use crate::failure::{Failure, usage};
use crate::many_runs::parallel::Pool;
use crate::one_run::clusters::VIRTUAL;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::run::{JudgedRun, report_page};
use crate::one_run::settings::Settings;
use crate::one_run::store::stored::StoredRun;
use crate::one_run::store::{find_run, report_name};
use continuations::{Original, Outcome};
use search::{BATCH, RUNS_MIN, Search};

/// Default of `--times`.
const RUNS_DEFAULT: u64 = 200;

/// Continues the run with this name from many moments, and adds the result to its folder and page.
///
/// # Errors
/// If it is no virtual run with a violation, or does not repeat.
pub fn find_inevitable(
    context: &Context,
    settings: &ReplaySettings,
    name: &str,
) -> Result<Replayed, Failure> {
    let budget = if settings.times.is_some() { settings.times()? } else { RUNS_DEFAULT };
    if budget < RUNS_MIN {
        let message = format!("--times {budget} is too few for --inevitable");
        return Err(usage(message, format!("give at least {RUNS_MIN}")));
    }
    let (folder, trial) = find_run(&context.store, name)?;
    let stored = &StoredRun { folder, trial };
    let violation = violation_of(stored)?;
    let ((file, _), record) = (world::read(stored)?, &stored.record(context)?);
    let (system, maelstrom) = (settings.system.clone(), settings.maelstrom.clone());
    let prepared = file.prepare(&Settings { system, maelstrom, ..Settings::default() }, context)?;
    environment::require_room(&context.store, 0)?;
    let jobs = Pool::<()>::new(settings.jobs, &prepared, &Settings::default())?.width() as u64;
    let counter = context.count_interrupts()?;
    let run = JudgedRun { trial: &stored.trial, record, folder: Some(&stored.folder) };
    let failures = run.failures(&context.known);
    let own = failures.into_iter().find(|it| it.is_part_of(violation));
    // A known finding can be examined too.
    let target = own.unwrap_or_else(|| run.violation(violation.clone()));
    let original = Original { stored, record, violation, target, file, prepared, counter };
    context.say(format!("continue {}   at most {budget} runs", stored.folder.id()));
    original.repeat(&Looking::default())?;
    let search = search(&original, budget, jobs)?;
    let mut result = Inevitability {
        failure: format!("{}: {}", violation.checker, violation.anomaly),
        violation: violation.at,
        jump: search.jump(),
        moments: search.moments,
        ..Inevitability::default()
    };
    if let Some(jump) = result.jump.map(|(before, after)| before.at..=after.at) {
        let looking = Looking { traffic: Some(span::with_margin(&jump)), ..Looking::default() };
        let exchanges = original.repeat(&looking)?;
        (result.events, result.events_left_out) = span::events(&jump, (stored, record), &exchanges);
    }
    Ok(conclude(stored, record, &result))
}

fn violation_of(stored: &StoredRun) -> Result<&Finding, Failure> {
    let (id, cluster) = (stored.folder.id(), &stored.trial.plan.cluster);
    if cluster != VIRTUAL {
        let message = format!("--inevitable needs a virtual run, but {id} used cluster {cluster}");
        return Err(usage(message, format!("`tribunal replay {id} --cluster virtual` seeks one")));
    }
    refuse_interrupted(stored)?;
    first_violation(&stored.trial).ok_or_else(|| {
        let message = format!("--inevitable needs a violation, but run {id} has none");
        usage(message, "see `tribunal list runs`")
    })
}

fn search(original: &Original<'_>, budget: u64, jobs: u64) -> Result<Search, Failure> {
    let trial = &original.stored.trial;
    let end = trial.phases.iter().filter_map(|it| it.ended).max().unwrap_or_default();
    let mut search = Search::new(original.violation.at, end, budget);
    while let round @ [_, ..] = &search.next_round()[..] {
        let seeds = (search.runs()..).map(|it| trial.plan.seed.child_at("continuation", it));
        let times = round.repeat(BATCH as usize).into_iter();
        let branches: Vec<_> = times.zip(seeds).map(|(at, seed)| Branch { at, seed }).collect();
        for (at, outcome) in original.continue_all(&branches, jobs)? {
            let moment = search.moment(at);
            moment.runs += 1;
            moment.same += u64::from(outcome == Outcome::Same);
            moment.other += u64::from(outcome == Outcome::Other);
            moment.undecided += u64::from(outcome == Outcome::Undecided);
        }
        for at in round {
            let (made, words) = (search.runs(), search.moment(*at).describe());
            original.prepared.context.say(format!("[{made:>3}/{budget}]  {words}"));
        }
    }
    Ok(search)
}

/// Stores the result, and renders the run's page again.
fn conclude(stored: &StoredRun, record: &Record, result: &Inevitability) -> Replayed {
    let StoredRun { folder, trial } = stored;
    let name = report_name(trial);
    let written = folder
        .replace_json(Inevitability::FILE, result)
        .and_then(|()| folder.replace(&name, report_page(folder, trial, record).as_bytes()));
    let help = "make the run's folder writable";
    let failure = written.err().map(|it| Failure::new(Status::Environment, it.to_string(), help));
    let page = folder.path().join(name);
    let url = format!("{}#inevitable", file_url(&page.canonicalize().unwrap_or(page)));
    let mut lines = result.lines();
    lines.extend(failure.is_none().then(|| format!("report   {url}")));
    lines[1..].iter_mut().for_each(|line| line.insert_str(0, "  "));
    let status = match &failure {
        Some(failure) => failure.status,
        None if result.jump.is_some() || result.is_from_start() => Status::Valid,
        None => Status::Unknown,
    };
    let document = json!({ "run": folder.id(), "inevitable": result, "exit": status.code() });
    Replayed { status, document, lines, failure }
}
