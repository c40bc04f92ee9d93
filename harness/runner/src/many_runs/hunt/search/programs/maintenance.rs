//! *Maintenance*: the operator's commands recur during the load, and nodes crash in the middle.
//!
//! Compactions and snapshots delete and replace what a system has stored, but seldom happen in a
//! short run by themselves.

use std::ops::Range;

use tribunal_history::{
    Action, At, FaultId, FaultSpec, MachinePart, Nanos, Place, PlannedKind, Targets, Trigger,
};

use super::plain_faults::{client_cut, crash};
use super::times::Times;
use crate::many_runs::hunt::search::menu::Item;
use crate::many_runs::hunt::search::sequences::Sequences;
use crate::many_runs::hunt::search::{Candidate, one_of};

/// Largest mean number of commands in a run. Each costs the start of a program.
const COMMANDS_MAX: u64 = 24;
/// Usual times between two commands.
const INTERVALS: [Nanos; 3] = [Nanos::from_millis(500), Nanos::from_secs(1), Nanos::from_secs(2)];
/// Time for which the clients stay away after a restart, besides the restart itself.
const QUIET: Nanos = Nanos::from_millis(500);

/// Adds commands during this time. Of four, this many are followed by a crash.
pub(super) fn add(
    candidate: &mut Candidate,
    span: Range<Nanos>,
    (crashes_of_four, times): (u64, Times),
    source: &mut Sequences<'_>,
) {
    let mut commands: Vec<&Item> =
        source.items.iter().copied().filter(|it| it.is_command).collect();
    // One command undoes the work of another, so each run has only some.
    let certain = source.random.below(commands.len().max(1) as u64) as usize;
    let mut positions = 0..;
    commands.retain(|_| positions.next() == Some(certain) || source.random.chance(1, 3));
    let least = Nanos(span.end.since(span.start).0 / COMMANDS_MAX);
    let interval = one_of(source.random, &INTERVALS).max(least);
    let mut at = span.start + source.around(interval.min(Nanos(least.0 * COMMANDS_MAX / 2)));
    while at < span.end
        && let Some(item) = source.random.pick(&commands).copied()
        && let Some(command) = source.fault_of(item)
    {
        // The state right after an operation, such as a delete, is gone a moment later.
        let answer = source.answer().filter(|_| source.random.chance(2, 3));
        let lasts = Some(Nanos(interval.0 / 3));
        let command = FaultSpec { on: answer.clone(), lasts, overlaps: true, ..command };
        let Some(id) = candidate.steps.follow(None, at, command) else { return };
        if source.random.chance(crashes_of_four, 4) {
            at = at + interrupt(candidate, (id, at, answer.is_some()), times, source);
        }
        at = at + source.around(interval);
    }
}

/// Adds a crash at one of the next events of a command that is due at this time, and perhaps then
/// waits for an answer. Returns the time that the system needs to serve again.
fn interrupt(
    candidate: &mut Candidate,
    (command, at, waits): (FaultId, Nanos, bool),
    times: Times,
    source: &mut Sequences<'_>,
) -> Nanos {
    let Some(mut crash) = crash(candidate, source) else { return Nanos::ZERO };
    let mut actions = vec![Action::Prints];
    if candidate.timing.equipment.contains(&MachinePart::Disk) {
        actions.push(Action::Syncs);
    }
    let mut event = Trigger::new(one_of(source.random, &actions), "");
    let outage = times.restart + if source.test.plan.nodes > 1 { times.failover } else { QUIET };
    // A command may return before its work is done, or after.
    if waits || source.random.chance(1, 2) {
        let most = one_of(source.random, &[1, 2, 8]);
        event.skip = source.random.below(most) as u32;
        crash.at = At::After { fault: command, delay: Nanos::ZERO };
        // Further writes would hide what the crash has damaged.
        if let Some(cut) = client_cut(outage, source).filter(|_| source.random.chance(3, 4)) {
            candidate.steps.follow(Some(command), Nanos::ZERO, cut);
        }
    } else {
        (event.skip, crash.at) = (source.random.below(6) as u32, At::Time(at));
    }
    // Some work leaves no trace, and a late event would bring the crash into the next command.
    if source.random.chance(1, 4) {
        crash.at = At::After { fault: command, delay: source.time(-10, -4) };
        crash.place = Some(Place::SameAs(command));
    } else if source.test.observable(event.event) {
        (crash.on, crash.place) = (Some(event), Some(Place::Node));
    }
    candidate.steps.push(crash);
    outage
}

/// Adds a restart of all nodes at this time. Some damage shows only at a second start.
pub(super) fn restart(candidate: &mut Candidate, at: Nanos, source: &mut Sequences<'_>) {
    if source.has_item("kill") {
        let kill = FaultSpec::new(PlannedKind::Kill, Targets::All);
        let kill = FaultSpec { overlaps: true, ..kill.timed(at, Some(Nanos::from_millis(20))) };
        candidate.steps.push(kill);
    }
}
