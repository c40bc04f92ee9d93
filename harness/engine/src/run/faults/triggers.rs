//! Faults that an event starts or ends.

use tribunal_history::{Action, FaultAim, Nanos, NodeId, Observation, Place, Trigger, shape};

use super::{FaultEntry, FaultTracker, Stage};

/// Shortest time from an event to its fault. A recorded plan has only times, and could not put a
/// fault between two events of one instant.
const DELAY_MIN: Nanos = Nanos::from_micros(1);

/// Wait for a [`Trigger`].
pub(super) struct Wait {
    /// The trigger with the shape of its words, and the number of events that must still pass.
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
        let mut trigger = given.clone();
        shape(&given.what, &mut trigger.what);
        Wait { trigger, event: None }
    }

    fn matches(&self, action: Action, shape: &str) -> bool {
        if self.event.is_some() || action != self.trigger.event {
            return false;
        }
        let words = self.trigger.what.as_str();
        let begins = |text: &str| {
            text.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
        };
        // Otherwise "vote" would also be "pre-vote".
        let is_label = matches!(action, Action::Sends | Action::Receives);
        words.is_empty()
            || begins(shape)
            || !is_label && shape.match_indices(' ').any(|(at, _)| begins(&shape[at + 1..]))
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

    /// Reason for skipping a fault that has not begun when the load ends.
    pub(super) fn never_due(&self) -> &'static str {
        match &self.start {
            Some(Wait { event: None, .. }) => "its event did not happen during the load",
            _ => "the load ended before the fault was due",
        }
    }
}

impl FaultTracker {
    /// Actions that a fault waits for, each once.
    pub(in crate::run) fn awaited(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        for trigger in self.entries.iter().flat_map(|it| [&it.aim.on, &it.aim.until]).flatten() {
            if !actions.contains(&trigger.event) {
                actions.push(trigger.event);
            }
        }
        actions
    }

    /// Takes an observation during the load. Returns true if it makes a start or a heal due.
    pub(in crate::run) fn saw(
        &mut self,
        (now, load): (Nanos, Nanos),
        seen: &Observation<'_>,
        shape: &str,
    ) -> bool {
        let matches =
            |wait: &Option<Wait>| wait.as_ref().is_some_and(|it| it.matches(seen.action, shape));
        let mut is_due = false;
        for index in 0..self.entries.len() {
            let entry = &self.entries[index];
            match entry.stage {
                Stage::Waiting
                    if matches(&entry.start)
                        && self.earliest(entry, load).is_some_and(|at| at <= now)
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

    /// Whether an event of this node can start the fault: not if the fault could not hit it there.
    fn may_start(&self, entry: &FaultEntry, node: NodeId) -> bool {
        !matches!(entry.aim.place, Some(Place::Node | Place::Link)) || self.may_hit(entry, node)
    }
}
