//! Each crash of a run with its message. The checker has one finding for all of them.

use tribunal_checkers::{Budget, Checker, NoCrash};
use tribunal_engine::{RunFolder, set_expected_apart};
use tribunal_history::{Finding, LogMatch, Nanos, NodeEvent, NodeId, NodeState, Record, Trial};

use super::violation::Violation;
use crate::passwords::is_secret_name;

/// Longest time between a fatal line and the exit that it announces.
const DYING_TIME: Nanos = Nanos::from_secs(2);

struct FatalLine<'a> {
    found: &'a LogMatch,
    time: Option<Nanos>,
    message: String,
}

/// The unasked exits, then the fatal lines, as far as the claim forbids them.
pub(super) fn crashes(
    trial: &Trial,
    record: &Record,
    folder: Option<&RunFolder>,
) -> Vec<Violation> {
    let lines: Vec<_> = record.log_matches.iter().map(|it| fatal_line(it, folder)).collect();
    let judged = |part: Record| NoCrash.check(&part, &Budget::DEFAULT).remove(0);
    let mut all = Vec::new();
    for event in &record.node_events {
        let NodeEvent::State { time, node, state: NodeState::Down, asked: false, .. } = event
        else {
            continue;
        };
        let exit = judged(Record { node_events: vec![event.clone()], ..Record::default() });
        // After a long stack trace, the last line says nothing about the crash.
        let own = lines.iter().filter(|line| announces(line, record, *node, *time));
        let message = match own.max_by_key(|line| line.time) {
            Some(line) => line.message.clone(),
            None => exit.summary.split_once(": ").map_or(&*exit.summary, |it| it.1).to_owned(),
        };
        all.push((exit, message));
    }
    for FatalLine { found, time, message } in lines {
        let line = judged(Record { log_matches: vec![found.clone()], ..Record::default() });
        all.push((Finding { at: time, ..line }, message));
    }
    let is_planted = !trial.plan.bugs.is_empty();
    let forbidden = all.into_iter().filter_map(|(finding, message)| {
        let finding =
            set_expected_apart(vec![finding], record, &trial.claim, is_planted).0.pop()?;
        let mut crash = Violation::new(trial, record, finding);
        crash.signature.message = Some(without_secrets(without_folder(message, folder), trial));
        Some(crash)
    });
    forbidden.collect()
}

fn fatal_line<'a>(found: &'a LogMatch, folder: Option<&RunFolder>) -> FatalLine<'a> {
    let (time, next) = folder.map(|it| it.time_and_next_line(found)).unwrap_or_default();
    let text = found.text.trim();
    // Rust names the place of a panic in one line, and its reason in the next.
    let message =
        if text.ends_with(':') { format!("{text} {}", next.trim()) } else { text.to_owned() };
    FatalLine { found, time, message }
}

/// Whether the process that ended at `exit` logged the line as it died.
fn announces(line: &FatalLine<'_>, record: &Record, dead: NodeId, exit: Nanos) -> bool {
    let Some(logged) = line.time.filter(|_| line.found.node == dead) else { return false };
    // The line may arrive after the news of the exit.
    let (from, to) = (logged.min(exit), logged.max(exit));
    let is_change_between = |event: &NodeEvent| {
        matches!(event, NodeEvent::State { node, time, .. }
            if *node == dead && from < *time && *time < to)
    };
    to.since(from) <= DYING_TIME && !record.node_events.iter().any(is_change_between)
}

/// The path of the run's folder differs between runs and machines.
fn without_folder(message: String, folder: Option<&RunFolder>) -> String {
    match folder.and_then(|it| it.path().canonicalize().ok()) {
        Some(path) => message.replace(&*path.to_string_lossy(), "RUN"),
        None => message,
    }
}

/// Users commit the message with its entry.
fn without_secrets(message: String, trial: &Trial) -> String {
    let secrets = trial.plan.options.iter().filter(|(name, value)| is_secret_name(name, value));
    secrets.fold(message, |message, (_, value)| message.replace(value, "SECRET"))
}
