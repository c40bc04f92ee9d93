//! Faults that an event starts or ends.

use tribunal_history::{Action, At, FaultAim, Nanos, NodeId, Observation, Place, Trigger};

use super::{FaultEntry, FaultTracker, Stage};
use crate::run::role_watch::SAMPLE_PAUSE;

/// Shortest time from an event to its fault. A recorded plan has only times, and could not put a
/// fault between two events of one instant.
const DELAY_MIN: Nanos = Nanos::from_micros(1);

/// Wait for a [`Trigger`].
pub(super) struct Wait {
    /// The trigger with the number of events that must still pass.
    trigger: Trigger,
    pub(super) event: Option<Met>,
}

/// Event that has ended a wait.
#[derive(Clone, Copy)]
pub(super) struct Met {
    /// Time of the start or the heal.
    pub(super) due: Nanos,
    pub(super) node: NodeId,
    pub(super) peer: Option<NodeId>,
}

impl Wait {
    fn new(given: &Trigger) -> Wait {
        Wait { trigger: given.clone(), event: None }
    }

    fn is_for(&self, action: Action) -> bool {
        self.event.is_none() && action == self.trigger.event
    }

    fn matches(&self, seen: &Observation<'_>, shape: &str) -> bool {
        // A user takes the words from the text, and a hunt from its shape.
        self.is_for(seen.action) && (self.trigger.is_in(shape) || self.trigger.is_in(seen.what))
    }

    /// Counts an event that matches. Returns the due time if it was the last one.
    fn count(&mut self, now: Nanos, seen: &Observation<'_>) -> Option<Nanos> {
        if self.trigger.skip > 0 {
            self.trigger.skip -= 1;
            return None;
        }
        let due = now + self.trigger.delay.max(DELAY_MIN);
        self.event = Some(Met { due, node: seen.node, peer: seen.peer });
        Some(due)
    }
}

impl FaultEntry {
    pub(in crate::run) fn set_aim(&mut self, aim: FaultAim) {
        self.start = aim.on.as_ref().map(Wait::new);
        self.end = aim.until.as_ref().map(Wait::new);
        self.aim = aim;
    }

    /// Whether the event that starts the fault has not happened.
    pub(in crate::run) const fn lacks_event(&self) -> bool {
        matches!(self.start, Some(Wait { event: None, .. })) && !self.unsupported
    }

    /// Reason for skipping a fault that has not begun when the load ends.
    pub(super) fn never_due(&self) -> &'static str {
        match self.lacks_event() {
            true => "its event did not happen during the load",
            false => "the load ended before the fault was due",
        }
    }
}

impl FaultTracker {
    /// Actions that a fault waits for, each once.
    pub(in crate::run) fn awaited(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        for trigger in self.entries.iter().flat_map(|it| it.aim.triggers()) {
            if !actions.contains(&trigger.event) {
                actions.push(trigger.event);
            }
        }
        actions
    }

    /// Whether a fault waits for a change of roles, or will before the next ordinary sample.
    pub(in crate::run) fn awaits_role(&self, now: Nanos, load: Option<Nanos>) -> bool {
        let waits = |it: &Option<Wait>| it.as_ref().is_some_and(|it| it.is_for(Action::Becomes));
        self.entries.iter().any(|entry| match entry.stage {
            Stage::Waiting if waits(&entry.start) => {
                let earliest = load.and_then(|load| self.earliest(entry, load));
                earliest.is_some_and(|at| at <= now + SAMPLE_PAUSE)
            }
            Stage::Observing | Stage::Installing | Stage::Active(_) => waits(&entry.end),
            _ => false,
        })
    }

    /// Notes the faults that wait for an event, and for no other fault.
    pub(super) fn find_listening(&mut self, load: Nanos) {
        self.listening.clear();
        for &index in &self.open {
            let entry = &self.entries[index];
            let listens = match entry.stage {
                Stage::Waiting => entry.start.is_some() && self.earliest(entry, load).is_some(),
                Stage::Active(_) => entry.end.is_some(),
                _ => false,
            };
            if listens {
                self.listening.push(index);
            }
        }
    }

    /// Takes an observation during the load. Returns true if it makes a start or a heal due.
    pub(in crate::run) fn saw(
        &mut self,
        (now, load): (Nanos, Nanos),
        seen: &Observation<'_>,
        shape: &str,
    ) -> bool {
        let matches = |wait: &Option<Wait>| wait.as_ref().is_some_and(|it| it.matches(seen, shape));
        let mut is_due = false;
        if self.idle_until.is_none() {
            self.find_listening(load);
        }
        for place in 0..self.listening.len() {
            let index = self.listening[place];
            let entry = &self.entries[index];
            match entry.stage {
                Stage::Waiting
                    if entry.start.as_ref().is_some_and(|wait| wait.is_for(seen.action))
                        && self.earliest(entry, load).is_some_and(|at| at <= now)
                        && matches(&entry.start)
                        && self.may_start(entry, seen.node) =>
                {
                    let start = self.entries[index].start.as_mut();
                    is_due |= start.and_then(|wait| wait.count(now, seen)).is_some();
                }
                Stage::Active(heal_at) if matches(&entry.end) => {
                    let due = self.entries[index].end.as_mut().and_then(|it| it.count(now, seen));
                    if let Some(due) = due.filter(|due| heal_at.is_none_or(|at| *due < at)) {
                        self.prolong(index, due);
                        is_due = true;
                    }
                }
                _ => {}
            }
        }
        if is_due {
            self.idle_until = None;
        }
        is_due
    }

    /// Starts a fault that follows another without its event, this long after that one.
    pub(in crate::run) fn give_up_event(&mut self, index: usize, after: Nanos) {
        let entry = &mut self.entries[index];
        if entry.lacks_event()
            && let At::After { delay, .. } = &mut entry.record.planned.at
        {
            (*delay, entry.aim.on, entry.start, self.idle_until) = (after, None, None, None);
        }
    }

    /// Whether an event of this node can start the fault: not if the fault could not hit it there.
    fn may_start(&self, entry: &FaultEntry, node: NodeId) -> bool {
        !matches!(entry.aim.place, Some(Place::Node | Place::Link)) || self.may_hit(entry, node)
    }
}
