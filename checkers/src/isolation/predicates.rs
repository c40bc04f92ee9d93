//! Transactions with predicate reads, inserts and deletes.
//!
//! A predicate read reads one version of every key in its range (Adya, *Weak Consistency*, §3.1.2).
//! For a row in its result, that version is known. For any other key it is an *absence*: the
//! initial state, a delete, or a value against the predicate. A level holds if some choice for each
//! absence gives plain transactions that have it.
//!
//! `given`, `derive` and `absences` produce the plain steps. `schedule` orders the snapshots and
//! commits, beginning with the order of their times; each absence then saw the version in its
//! snapshot. That decides *prefix*, snapshot isolation and serializability. At a weaker level it
//! can only show that the level holds, and otherwise `cases` tries the choices.

mod absences;
mod candidates;
mod cases;
mod derive;
mod given;
mod looks;
mod order;
mod plain;
mod predicate;
mod schedule;
mod solver;
mod timeline;
mod unsure_deletes;

use tribunal_history::{Call, DetailKind, History, Value, ValueId};

use super::Isolation;
use super::decide::{Meter, Obstacle};
use super::finding::{Judged, add_line};
use super::level::Base;
use super::transactions::{Datatype, Ending};
use crate::count::plural;
use crate::models::text::bad_argument;
use candidates::Candidates;
use cases::Refutation;
use derive::Derived;
use looks::Looks;
use plain::Plain;
use schedule::{Outcome, Scheduler};
use timeline::{Timeline, Timing};

/// Names of the steps that plain transactions lack.
const STEPS: [&str; 4] = ["rp", "insert", "overwrite", "delete"];

/// States of the rounds before that with the whole budget. What one stage cannot decide in minutes
/// is often easy for a later one.
const EARLY_ROUNDS: [u64; 2] = [1 << 15, 1 << 19];
/// An early round gives the checks of plain transactions this many times fewer states, because
/// each of their states takes longer.
const PLAIN_SHARE: u64 = 8;

/// Whether a transaction has a step that only this module reads. O(1) for most other histories.
pub(super) fn are_used(checker: &Isolation, history: &History, calls: &[Call]) -> bool {
    let values = history.values();
    let names: Vec<ValueId> = STEPS.iter().filter_map(|it| values.find(&Value::text(it))).collect();
    let is_named = |step: &ValueId| {
        values.list(*step).and_then(<[_]>::first).is_some_and(|name| names.contains(name))
    };
    let mut steps = calls.iter().filter_map(|call| values.list(call.argument)).flatten();
    checker.datatype == Datatype::Register && !names.is_empty() && steps.any(is_named)
}

/// As [`judge`](super::finding::judge), for these calls.
pub(super) fn judge(
    checker: &Isolation,
    (history, calls): (&History, Vec<Call>),
    initial: ValueId,
    meter: &Meter<'_>,
    judged: &mut Judged,
) -> Result<(), Obstacle> {
    if !initial.is_nil() {
        let wanted =
            "no predicate reads, inserts or deletes, because every key begins with a value";
        return Err(Obstacle::Malformed(bad_argument(&calls[0], history.values(), wanted)));
    }
    let derived = Derived::of(history, calls, meter)?;
    let plain = Plain { checker, derived: &derived, meter, states: meter.states_max.get() };
    let base = match checker.level.base {
        base @ (Base::Prefix | Base::Serializable) => base,
        Base::ReadAtomic | Base::Causal => Base::Prefix,
        Base::ConsistentView | Base::UpdateAtomic | Base::ParallelSnapshot | Base::Snapshot => {
            Base::Snapshot
        }
        Base::NothingInvented
        | Base::ReadUncommitted
        | Base::ReadCommitted
        | Base::CursorStability
        | Base::MonotonicAtomicView
        | Base::RepeatableRead => {
            judged.allows_phantoms = true;
            return plain.judge(&[], judged);
        }
    };
    let looks = Looks::of(&derived);
    let timeline = Timeline::of(&looks, checker.level.with(base, checker.level.order), meter)?;
    let (mut states, mut visited) = (0, 0);
    loop {
        let next = EARLY_ROUNDS.into_iter().find(|it| *it > states);
        states = next.unwrap_or(u64::MAX).min(plain.states);
        let (before, mut scheduler) =
            (meter.states.get(), Scheduler::new(&timeline, meter, states));
        let result = decide(&plain, &mut scheduler, judged);
        visited += scheduler.visited + meter.states.replace(before) - before;
        let is_open = matches!(result, Err(Obstacle::States(_) | Obstacle::Bytes(_)))
            && judged.findings.is_empty();
        if !is_open || early_checker(&plain, &scheduler).is_none() {
            meter.states.set(before + visited);
            return result;
        }
    }
}

/// Checker with few states, if the next round may still find a schedule.
fn early_checker<'a>(plain: &Plain<'a>, scheduler: &Scheduler<'_>) -> Option<Plain<'a>> {
    let is_early = scheduler.has_given_up && scheduler.states < plain.states;
    is_early.then_some(Plain { states: scheduler.states / PLAIN_SHARE, ..*plain })
}

/// Judges a level that forbids phantoms, by the cheapest means first.
fn decide(
    plain: &Plain<'_>,
    scheduler: &mut Scheduler<'_>,
    judged: &mut Judged,
) -> Result<(), Obstacle> {
    let (level, timeline) = (plain.checker.level, scheduler.timeline);
    let mut outcome = Outcome::Open;
    for timing in timeline.timings() {
        outcome = scheduler.search(timing)?;
        if matches!(outcome, Outcome::Found(_)) {
            break;
        }
    }
    if let Outcome::Found(schedule) = &outcome
        && plain.accepts(schedule, judged)?
    {
        return Ok(());
    }
    let certain = plain.derived.certain();
    if !early_checker(plain, scheduler).map_or(Ok(false), |it| it.holds(&certain))? {
        plain.judge(&[], judged)?;
        plain.judge(&certain, judged)?;
        if !certain.contains(&None) {
            return Ok(());
        }
    }
    if let Some(first) = judged.findings.first_mut() {
        let what = "further anomalies of reads that may have missed a key for several reasons";
        add_line(first, DetailKind::NotJudged.line(what));
        return Ok(());
    }
    // An order near the times gives the case that most likely happened.
    let layout = scheduler.layout.clone();
    if !level.needs_real_time() && !matches!(outcome, Outcome::Found(_)) {
        outcome = scheduler.search(Timing::Free)?;
        if let Outcome::Found(schedule) = &outcome
            && plain.accepts(schedule, judged)?
        {
            return Ok(());
        }
    }
    let by_cases = |scheduler: &Scheduler<'_>, suspects: &[usize]| {
        let candidates = Candidates::of(timeline, scheduler.layout.clone());
        cases::search(&early_checker(plain, scheduler).unwrap_or(*plain), &candidates, suspects)
    };
    let result = match outcome {
        Outcome::Refuted(absences) if timeline.level == level => {
            // Several absences need versions that agree. For one, the times alone say the most.
            let layout = if absences.len() == 1 { timeline.by_times() } else { layout };
            Err(Refutation::of(&absences, &Candidates::of(timeline, layout), certain))
        }
        Outcome::Found(_) => by_cases(scheduler, &[])?,
        Outcome::Refuted(_) | Outcome::Open => {
            let suspects = scheduler.approximate()?;
            by_cases(scheduler, &suspects)?
        }
    };
    match result {
        Ok(choices) => plain.judge(&choices, judged),
        Err(refutation) => report(plain, &refutation, judged),
    }
}

/// Adds the violations of one case, and says that the others have some too.
fn report(plain: &Plain<'_>, refutation: &Refutation, judged: &mut Judged) -> Result<(), Obstacle> {
    let derived = plain.derived;
    plain.judge(&refutation.shown, judged)?;
    if judged.findings.is_empty() {
        let flaw = "the versions that reads missed were refuted, but one choice has no violation";
        return Err(Obstacle::Defect(flaw.to_owned()));
    }
    let is_of_delete = |absence| derived.step_of(absence).ending == Ending::Info;
    let open = match (0..derived.absences.len()).any(is_of_delete) {
        true => "deletes with unknown outcome, and reads that did not find a key,",
        false => "the reads that did not find a key",
    };
    let cases = refutation.cases.map_or("very many cases".to_owned(), |it| plural(it, "case"));
    let line = format!(
        "{open} may have seen other versions of it; each of {cases} has a violation, and this is \
         one of them"
    );
    for finding in &mut judged.findings {
        add_line(finding, line.clone());
        // The cases that are not shown may need later transactions.
        finding.at = derived.calls.iter().filter_map(|call| call.completed_at).max();
    }
    Ok(())
}
