//! Participants that wait too long for an outcome, and the ways in which they find it.
//!
//! In two phases they ask the home, and never decide themselves. In three phases one becomes a
//! backup coordinator. With quorums, the newest attempt that it hears of wins, as in Keidar and
//! Dolev's E3PC; so a connected majority always ends, which Skeen's quorums do not ensure.

use std::collections::BTreeMap;

use tribunal_history::Note;

use super::command::Action;
use super::coordinator::{Coordination, Next, Phase};
use super::placement::SlotId;
use super::transaction::{Epoch, Standing, Status};
use super::{Commit, DOUBT_RESOLVED, IN_DOUBT, Termination, TransactionId};
use crate::Effects;

/// Number of timeouts after which the locks of a transaction count as blocked.
const BLOCKED_TIMEOUTS: u32 = 5;

/// Time for which a slot has waited for a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Wait {
    /// State at the last tick.
    standing: Standing,
    /// Ticks since the state changed or this node last coordinated.
    idle: u32,
    /// Ticks that count towards [`BLOCKED_TIMEOUTS`].
    total: u32,
}

/// Transaction of which a slot has a record.
struct Open {
    id: TransactionId,
    slot: SlotId,
    participants: Vec<SlotId>,
    standing: Standing,
    is_overdue: bool,
}

impl Commit {
    /// Counts a tick for every transaction in this node's slots, and acts for the overdue ones.
    pub(super) fn age_waits(&mut self, out: &mut Effects<Commit>) {
        let before = std::mem::take(&mut self.waits);
        let ticks = self.config.commit.ticks;
        // A backup coordinator ends within its timeouts, so only a lack of progress is a block.
        let has_backups = self.config.commit.termination == Some(Termination::Backup);
        let mut all = self.open_transactions();
        // A node coordinates once for all its slots. One that was down would only ask, forever.
        all.sort_by_key(|open| has_backups && open.standing.was_down);
        for open in all {
            let Open { id, slot, standing, .. } = open;
            let last = before.get(&(id, slot));
            let unchanged = last.filter(|last| last.standing == standing);
            let idle = unchanged.filter(|_| !self.coordinations.contains_key(&id));
            let idle = idle.map_or(0, |last| last.idle) + 1;
            let total = if has_backups { unchanged } else { last }.map_or(0, |last| last.total) + 1;
            let total = total.min(BLOCKED_TIMEOUTS * ticks);
            if total == BLOCKED_TIMEOUTS * ticks && !open.is_overdue {
                self.tell((id, &[slot]), Action::Overdue, out);
            }
            // Each phase of a working coordinator takes at most one timeout.
            let is_due = idle >= 2 * ticks - 1 && !self.coordinations.contains_key(&id);
            self.waits.insert((id, slot), Wait { standing, idle: idle % (2 * ticks), total });
            if is_due {
                self.resolve(open, out);
            }
        }
    }

    fn open_transactions(&self) -> Vec<Open> {
        let mut all = Vec::new();
        for (&slot, content) in self.storage.led().into_values().flat_map(|shard| &shard.slots) {
            let mut add = |id, participants: &[SlotId], standing, is_overdue| {
                all.push(Open {
                    id,
                    slot,
                    participants: participants.into(),
                    standing,
                    is_overdue,
                });
            };
            for (id, it) in &content.prepared {
                add(*id, &it.participants, it.standing, it.is_overdue);
            }
            for (id, participants) in &content.committed {
                // It has no locks that could be marked.
                add(*id, participants, Standing::of(Status::Committed), true);
            }
        }
        all
    }

    fn resolve(&mut self, open: Open, out: &mut Effects<Commit>) {
        let Open { id, slot, participants, standing, .. } = open;
        let termination = self.config.commit.termination;
        let is_alone = termination == Some(Termination::Timeouts)
            || self.planted.timeouts_only
            || self.planted.unilateral_abort;
        if standing.status != Status::Committed {
            out.note(Note::Mark(IN_DOUBT));
        }
        let phase = match (standing.status, termination) {
            (Status::Committed, _) => Phase::Committing,
            (Status::PreCommitted(_), _) if is_alone => {
                return self.tell((id, &[slot]), Action::Commit { remember: false }, out);
            }
            _ if is_alone => return self.tell((id, &[slot]), Action::Abort, out),
            (_, None) => Phase::Asking,
            // This epoch changes no promise: a participant that was down only asks.
            (_, Some(Termination::Backup)) if standing.was_down => Phase::Collecting(Epoch::FIRST),
            _ => {
                let round = standing.promised.round.saturating_add(1);
                Phase::Collecting(Epoch { round, backup: Some(self.next_id()) })
            }
        };
        self.enter((id, Coordination::in_doubt(participants)), phase, out);
    }

    /// Next step of a backup coordinator with the states that it has collected.
    pub(super) fn after_states(&self, it: &Coordination, epoch: Epoch, is_late: bool) -> Next {
        if let Some(next) = known_outcome(&it.answers) {
            return next;
        }
        let is_pre_committed = |it: &Standing| matches!(it.status, Status::PreCommitted(_));
        let states = || it.answers.values();
        if epoch == Epoch::FIRST {
            // A participant that stayed up decides. If all were down, their states are complete.
            return match (it.has_all_answers(), states().all(|it| it.was_down)) {
                (true, true) if states().any(is_pre_committed) => Next::Enter(Phase::Committing),
                (true, true) => Next::Abort,
                _ if is_late => Next::Yield,
                _ => Next::Wait,
            };
        }
        if states().any(|it| it.promised > epoch) {
            return Next::Yield;
        }
        if !self.has_enough(it, is_late) {
            return Next::Wait;
        }
        if self.config.commit.termination == Some(Termination::Quorum) {
            let attempt = |it: &Standing| match it.status {
                Status::PreCommitted(epoch) => Some((epoch, true)),
                Status::PreAborted(epoch) => Some((epoch, false)),
                Status::Absent | Status::Prepared | Status::Committed => None,
            };
            let commits = states().filter_map(attempt).max().is_some_and(|(_, commits)| commits);
            return Next::Enter(Phase::Proposing { epoch, commits });
        }
        // All are pre-committed before any commits, so that a further backup decides the same.
        match states().any(|it| !it.was_down && is_pre_committed(it)) {
            true => Next::Enter(Phase::Proposing { epoch, commits: true }),
            false => Next::Abort,
        }
    }

    /// Next step of a coordinator with the answers to its pre-commit or pre-abort.
    pub(super) fn after_proposal(
        &self,
        it: &Coordination,
        (epoch, commits): (Epoch, bool),
        is_late: bool,
    ) -> Next {
        match known_outcome(&it.answers) {
            Some(next) => next,
            None if it.answers.values().any(|it| it.promised > epoch) => Next::Yield,
            None if !self.has_enough(it, is_late) => Next::Wait,
            None if commits => Next::Enter(Phase::Committing),
            None => Next::Abort,
        }
    }

    /// Reports the coverage mark if a participant in doubt has found the outcome.
    pub(super) fn note_resolution(&self, it: &Coordination, next: &Next, out: &mut Effects<Self>) {
        let was_in_doubt = match it.phase {
            Phase::Asking | Phase::Collecting(_) => true,
            Phase::Proposing { epoch, .. } => epoch != Epoch::FIRST,
            Phase::Voting { .. } | Phase::Deciding | Phase::Committing => false,
        };
        if was_in_doubt && matches!(next, Next::Abort | Next::Enter(Phase::Committing)) {
            out.note(Note::Mark(DOUBT_RESOLVED));
        }
    }
}

/// Step that follows if a participant has ended the transaction already.
fn known_outcome(answers: &BTreeMap<SlotId, Standing>) -> Option<Next> {
    let has = |status| answers.values().any(|it| it.status == status);
    if has(Status::Committed) {
        return Some(Next::Enter(Phase::Committing));
    }
    has(Status::Absent).then_some(Next::Abort)
}
