//! *Absences*: one node stays away while the others go on, until it must catch up in another way
//! than usual. Its return passes sites that no short fault reaches.

use tribunal_history::{
    Action, FaultId, FaultSpec, MachinePart, Nanos, NodeId, Place, Targets, Trigger,
};

use super::plain_faults::{absence, crash, only};
use super::times::Times;
use crate::many_runs::hunt::search::sequences::Sequences;
use crate::many_runs::hunt::search::{Candidate, one_of};

/// Name under which the flags and the yields have the number of operations for one absence.
pub(super) const OPERATIONS: &str = "absence";
/// These numbers with their weights, which give each the same time until yields tell them apart.
pub(super) const SIZES: [(u64, u64); 4] = [(200, 64), (800, 16), (3_200, 4), (12_800, 1)];
/// Largest number of absences in a run. They share the cost of its start.
const TURNS_MAX: usize = 3;

/// Adds an absence that ends some failovers before the load. If the load `may_grow`, other nodes
/// then take their turns, each for as long.
pub(super) fn fill(
    candidate: &mut Candidate,
    (times, may_grow): (Times, bool),
    source: &mut Sequences<'_>,
) {
    let (mut nodes, length) = (source.harmed_nodes(), candidate.load);
    if nodes.len() < 2 {
        return;
    }
    let is_small = candidate.flags.get(OPERATIONS).is_some_and(|it| *it == SIZES[0].0.to_string());
    let turns = if may_grow && is_small { nodes.len().min(TURNS_MAX) } else { 1 };
    let first = source.random.below(nodes.len() as u64) as usize;
    nodes.rotate_left(first);
    let mut turn = Turn { candidate, source, times, length, from: Nanos::ZERO };
    for _ in 0..turns {
        let other = one_of(turn.source.random, &nodes[1..]);
        turn.from = turn.add(nodes[0], other);
        nodes.rotate_left(1);
    }
    if may_grow {
        turn.candidate.load = turn.from;
    }
}

struct Turn<'a, 'b> {
    candidate: &'a mut Candidate,
    source: &'a mut Sequences<'b>,
    times: Times,
    /// Usual length of a turn, and the start of this one.
    length: Nanos,
    from: Nanos,
}

impl Turn<'_, '_> {
    /// Returns the end of the turn.
    fn add(&mut self, absent: NodeId, other: NodeId) -> Nanos {
        let Times { failover, restart, .. } = self.times;
        let left = self.from + self.source.around(Nanos::from_secs(1));
        let tail = (failover.times(3) + restart).min(Nanos(self.length.0 / 2));
        let end = self.from + self.length;
        let back = end.since(tail);
        // A node that has lost its data is as far behind as one can be.
        if self.source.random.chance(1, 2)
            && let Some(own) = self.source.fault_among(&|it| it.is_own && !it.is_command)
        {
            let (at, lasts) = (self.from + Nanos(self.length.0 / 3), Nanos(failover.0 / 2));
            let own =
                self.candidate.steps.follow(None, at, FaultSpec { lasts: Some(lasts), ..own });
            own.into_iter().for_each(|own| _ = self.crash_at_return(Some(own), lasts));
            return end;
        }
        self.take_away(only(absent), (None, left), back.since(left));
        let (mut present, mut rest) = (self.source.harmed_nodes(), Nanos::ZERO);
        present.retain(|it| *it != absent);
        match self.source.random.below(3) {
            0 => {}
            // It returns under another leader.
            1 => {
                let (before, lasts) = (self.source.time(1, 2), self.source.time(0, 1) + failover);
                self.take_away(Targets::Leader, (None, back.since(before).max(left)), lasts);
            }
            // Another node leaves first, so the one that is behind is needed at once.
            _ => {
                let before = self.source.time(0, 2);
                rest = Nanos(tail.0 / 3 * 2);
                self.take_away(only(other), (None, back.since(before).max(left)), before + rest);
                present.retain(|it| *it != other);
            }
        }
        // A node with the right data leaves, so the others must rely on the one that has crashed.
        if let Some(crash) = self.crash_at_return(None, back)
            && let Some(&leaving) = self.source.random.pick(&present)
            && self.source.random.chance(2, 3)
        {
            let lasts = rest + restart + failover.times(3);
            self.take_away(only(leaving), (Some(crash), Nanos::ZERO), lasts);
            return end + lasts;
        }
        end
    }

    fn take_away(&mut self, targets: Targets, start: (Option<FaultId>, Nanos), lasts: Nanos) {
        if let Some(away) = absence(targets, lasts, self.source) {
            self.candidate.steps.follow(start.0, start.1, away);
        }
    }

    /// Lets every second return meet a crash at one of the first renames or syncs after it.
    fn crash_at_return(&mut self, after: Option<FaultId>, delay: Nanos) -> Option<FaultId> {
        let has_disk = self.candidate.timing.equipment.contains(&MachinePart::Disk);
        (has_disk && self.source.random.chance(1, 2)).then_some(())?;
        let events = [(Action::Renames, 4), (Action::Renames, 4), (Action::Syncs, 12)];
        let (action, most) = one_of(self.source.random, &events);
        let mut event = Trigger::new(action, "");
        event.skip = self.source.random.below(most) as u32;
        let crash = crash(self.candidate, self.source)?;
        let crash = FaultSpec { on: Some(event), place: Some(Place::Node), ..crash };
        self.candidate.steps.follow(after, delay, crash)
    }
}
