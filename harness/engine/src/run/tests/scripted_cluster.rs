//! Driver in virtual time, with a function as its cluster.

use std::collections::BTreeMap;

use tribunal_cluster::{Cause, Command, DriverEvent, Entry, Interpreter};
use tribunal_history::{Injection, Nanos, NodeState, Observation};

use crate::Run;

/// Reaction of a scripted cluster to a command: a delay and an event.
type ScriptedCluster = fn(&Command) -> Option<(Nanos, DriverEvent)>;

/// Executes a run in virtual time with a scripted cluster and one additional event.
pub(super) fn drive(
    run: Run,
    cluster: ScriptedCluster,
    inject: Option<(Nanos, DriverEvent)>,
) -> (Run, Vec<Entry>, Nanos) {
    drive_timed(run, &mut |_, command| cluster(command), inject)
}

/// As [`drive`], with a cluster that has a state and gets the time.
pub(super) fn drive_timed(
    run: Run,
    cluster: &mut impl FnMut(Nanos, &Command) -> Option<(Nanos, DriverEvent)>,
    inject: Option<(Nanos, DriverEvent)>,
) -> (Run, Vec<Entry>, Nanos) {
    drive_observed(run, cluster, inject, &[])
}

/// As [`drive_timed`], with observations at different times.
pub(super) fn drive_observed(
    mut run: Run,
    cluster: &mut impl FnMut(Nanos, &Command) -> Option<(Nanos, DriverEvent)>,
    inject: Option<(Nanos, DriverEvent)>,
    mut seen: &[(Nanos, Observation<'_>)],
) -> (Run, Vec<Entry>, Nanos) {
    let mut pending: BTreeMap<(Nanos, u64), DriverEvent> = BTreeMap::new();
    let mut ordinal = 0;
    if let Some((at, event)) = inject {
        pending.insert((at, u64::MAX), event);
    }
    pending.extend(seen.iter().map(|(at, _)| ((*at, 0), DriverEvent::Woke)));
    let mut wake = Some(Nanos::ZERO);
    let mut entries = Vec::new();
    for _ in 0..1_000_000 {
        let due = pending.first_key_value().map(|((time, _), _)| *time);
        let (now, event) = match (due, wake) {
            (Some(due), at) if at.is_none_or(|at| due <= at) => {
                (due, pending.pop_first().unwrap().1)
            }
            (_, Some(at)) => {
                wake = None;
                (at, DriverEvent::Woke)
            }
            (_, None) => panic!("the run has no event and no wake-up"),
        };
        if let [(at, first), rest @ ..] = seen
            && *at <= now
        {
            run.observe(now, first);
            seen = rest;
        }
        let mut commands = Vec::new();
        run.handle(now, event, &mut commands);
        for command in commands {
            if let Some((after, event)) = cluster(now, &command) {
                ordinal += 1;
                pending.insert((now + after, ordinal), event);
            }
            match command {
                Command::Record(entry) => entries.push(entry),
                Command::WakeAt(time) => {
                    assert!(time > now, "the run requested a wake-up in the past");
                    wake = Some(time);
                }
                Command::Finish => return (run, entries, now),
                _ => {}
            }
        }
    }
    panic!("the run never ends");
}

/// Starts nodes, installs and heals faults, but answers no operation.
pub(super) fn silent(command: &Command) -> Option<(Nanos, DriverEvent)> {
    let soon = Nanos::from_millis(5);
    Some(match command {
        Command::StartNode { node, .. } => {
            let (state, cause) = (NodeState::Running, Cause::Asked);
            (soon, DriverEvent::Node { node: *node, state, cause, detail: String::new() })
        }
        Command::Install { fault, .. } => {
            let injection = Injection::Installed(String::new());
            (
                soon,
                DriverEvent::Fault {
                    id: fault.id,
                    injection,
                    readings: Vec::new(),
                    effective: None,
                },
            )
        }
        Command::Heal { id, .. } => {
            let injection = Injection::Installed(String::new());
            (soon, DriverEvent::Healed { id: *id, injection, effective: None })
        }
        _ => return None,
    })
}
