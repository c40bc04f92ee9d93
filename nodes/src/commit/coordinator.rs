//! The coordinator of a transaction: votes, pre-commits, the decision, and its confirmation.

use std::collections::BTreeMap;

use tribunal_history::{Note, Operation, Value};

use super::command::{Action, Command};
use super::placement::SlotId;
use super::request::{Asker, refusal_of, result_of};
use super::transaction::{Epoch, Standing, Status, Step, Veto};
use super::{ALL_VOTES_IN, Commit, FIRST_COMMIT, Termination, TransactionId};
use crate::{Effects, Refusal, Response};

/// Transaction that this node drives to its end, as the first coordinator or in its place.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Coordination {
    /// Participants, beginning with the home.
    pub(super) participants: Vec<SlotId>,
    pub(super) phase: Phase,
    /// Answers in this phase.
    pub(super) answers: BTreeMap<SlotId, Standing>,
    /// Ticks since the phase began.
    pub(super) ticks: u32,
    /// Client that waits, and its answer if the transaction commits.
    client: Option<(Asker, Response)>,
}

/// Phase of a coordination. Each sends one kind of command and repeats it until it is answered.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// Collects votes. `steps` has the participants whose vote is missing.
    Voting {
        operation: Operation,
        steps: BTreeMap<SlotId, Vec<Step>>,
        reads: BTreeMap<SlotId, Vec<Value>>,
    },
    /// Two phases: commits at the home, which is the decision.
    Deciding,
    /// Two phases, in doubt: asks the home.
    Asking,
    /// Three phases, in doubt: collects the participants' states.
    Collecting(Epoch),
    /// Three phases: tells the participants the intended outcome.
    Proposing { epoch: Epoch, commits: bool },
    /// Commits at all participants.
    Committing,
}

impl Coordination {
    /// Coordination without a client, in the place of the first coordinator.
    pub(super) fn in_doubt(participants: Vec<SlotId>) -> Coordination {
        let (answers, phase) = (BTreeMap::new(), Phase::Asking);
        Coordination { participants, phase, answers, ticks: 0, client: None }
    }

    /// Action that the phase sends to a participant; `None` if it sends none or asks for a vote.
    fn action(&self, slot: SlotId, has_three_phases: bool) -> Option<Action> {
        let is_home = self.participants.first() == Some(&slot);
        match self.phase {
            Phase::Voting { .. } => None,
            Phase::Deciding => is_home.then_some(Action::Commit { remember: true }),
            Phase::Asking => is_home.then_some(Action::Ask),
            Phase::Collecting(epoch) => Some(Action::TakeOver(epoch)),
            Phase::Proposing { epoch, commits: true } => Some(Action::PreCommit(epoch)),
            Phase::Proposing { epoch, commits: false } => Some(Action::PreAbort(epoch)),
            Phase::Committing => Some(Action::Commit { remember: is_home || has_three_phases }),
        }
    }

    pub(super) fn has_all_answers(&self) -> bool {
        self.answers.len() == self.participants.len()
    }
}

impl Commit {
    /// Begins a transaction with these steps in each slot.
    pub(super) fn coordinate(
        &mut self,
        (asker, operation): (Asker, Operation),
        (home, steps): (SlotId, BTreeMap<SlotId, Vec<Step>>),
        out: &mut Effects<Commit>,
    ) {
        let others = steps.keys().copied().filter(|slot| *slot != home);
        let coordination = Coordination {
            client: Some((asker, Response::Unknown)),
            ..Coordination::in_doubt(std::iter::once(home).chain(others).collect::<Vec<_>>())
        };
        let (id, reads) = (self.next_id(), BTreeMap::new());
        self.enter((id, coordination), Phase::Voting { operation, steps, reads }, out);
    }

    /// Begins a phase.
    pub(super) fn enter(
        &mut self,
        (id, mut coordination): (TransactionId, Coordination),
        phase: Phase,
        out: &mut Effects<Commit>,
    ) {
        // The home has committed already, so it need not be told.
        if !matches!((&coordination.phase, &phase), (Phase::Deciding, Phase::Committing)) {
            coordination.answers.clear();
        }
        (coordination.phase, coordination.ticks) = (phase, 0);
        self.send_missing((id, &coordination), out);
        self.advance((id, coordination), out);
    }

    /// Sends the command of the phase to the participants that have not answered it.
    fn send_missing(
        &mut self,
        (id, coordination): (TransactionId, &Coordination),
        out: &mut Effects<Commit>,
    ) {
        let Coordination { participants, phase, answers, .. } = coordination;
        let has_three_phases = self.config.commit.termination.is_some();
        let command = |slot| match phase {
            Phase::Voting { steps, .. } => {
                let (participants, steps) = (participants.clone(), steps.get(&slot)?.clone());
                Some(Command::Prepare { slot, id, participants, steps })
            }
            _ if answers.contains_key(&slot) => None,
            _ => Some(Command::Act {
                slot,
                id,
                action: coordination.action(slot, has_three_phases)?,
            }),
        };
        let commands = participants.iter().filter_map(|slot| Some((*slot, command(*slot)?)));
        self.submit_all(commands.collect::<Vec<_>>(), out);
    }

    pub(super) fn on_vote(
        &mut self,
        (id, slot): (TransactionId, SlotId),
        vote: Result<Vec<Value>, Veto>,
        out: &mut Effects<Commit>,
    ) {
        let Some(mut coordination) = self.coordinations.remove(&id) else { return };
        if let Phase::Voting { operation, steps, reads } = &mut coordination.phase
            && steps.remove(&slot).is_some()
        {
            match vote {
                Ok(values) => drop(reads.insert(slot, values)),
                Err(veto) => {
                    let response = refusal_of(operation, veto);
                    return self.abort((id, coordination), response, out);
                }
            }
        }
        self.advance((id, coordination), out);
    }

    pub(super) fn on_acted(
        &mut self,
        (id, slot): (TransactionId, SlotId),
        (action, standing): (Action, Standing),
        out: &mut Effects<Commit>,
    ) {
        let Some(mut coordination) = self.coordinations.remove(&id) else { return };
        // Any other action is that of an earlier phase.
        if coordination.action(slot, self.config.commit.termination.is_some()) == Some(action) {
            coordination.answers.insert(slot, standing);
            if standing.status == Status::Committed
                && let Some((asker, response)) = coordination.client.take()
            {
                out.note(Note::Mark(FIRST_COMMIT));
                asker.answer(response, out);
            }
        }
        self.advance((id, coordination), out);
    }

    /// Repeats unanswered commands, and ends phases whose time is over.
    pub(super) fn age_coordinations(&mut self, out: &mut Effects<Commit>) {
        let limit = self.config.commit.ticks;
        for (id, mut coordination) in std::mem::take(&mut self.coordinations) {
            // The first tick may follow a command at once, so it repeats nothing.
            let repeats = coordination.ticks > 0;
            coordination.ticks = limit.min(coordination.ticks + 1);
            if repeats {
                self.send_missing((id, &coordination), out);
            }
            self.advance((id, coordination), out);
        }
    }

    /// Ends the phase if its answers or its age allow that. Otherwise keeps the coordination.
    fn advance(
        &mut self,
        (id, mut coordination): (TransactionId, Coordination),
        out: &mut Effects<Commit>,
    ) {
        let is_late = coordination.ticks >= self.config.commit.ticks;
        let next = match &mut coordination.phase {
            Phase::Voting { operation, steps, reads } if steps.is_empty() => {
                out.note(Note::Mark(ALL_VOTES_IN));
                let result = result_of(operation, std::mem::take(reads));
                coordination.client = coordination.client.map(|(asker, _)| (asker, result));
                Next::Enter(match self.config.commit.termination {
                    Some(_) => Phase::Proposing { epoch: Epoch::FIRST, commits: true },
                    None if self.planted.decide_before_log => Phase::Committing,
                    None => Phase::Deciding,
                })
            }
            Phase::Voting { steps, .. } if is_late => {
                self.silent.extend(steps.keys().map(|slot| self.placement.shard(*slot)));
                let response = Response::Refused(Refusal::NoLeader);
                return self.abort((id, coordination), response, out);
            }
            Phase::Voting { .. } => Next::Wait,
            Phase::Deciding | Phase::Asking => match coordination.answers.values().next() {
                None => Next::Wait,
                Some(home) if home.status == Status::Committed => Next::Enter(Phase::Committing),
                Some(_) => Next::Abort,
            },
            &mut Phase::Collecting(epoch) => self.after_states(&coordination, epoch, is_late),
            &mut Phase::Proposing { epoch, commits } => {
                self.after_proposal(&coordination, (epoch, commits), is_late)
            }
            Phase::Committing => {
                let is_done = coordination.has_all_answers() || self.planted.forget_early;
                if is_done { Next::Forget } else { Next::Wait }
            }
        };
        self.continue_with((id, coordination), next, out);
    }

    fn continue_with(
        &mut self,
        (id, coordination): (TransactionId, Coordination),
        next: Next,
        out: &mut Effects<Commit>,
    ) {
        self.note_resolution(&coordination, &next, out);
        match next {
            Next::Wait => return drop(self.coordinations.insert(id, coordination)),
            Next::Enter(phase) => return self.enter((id, coordination), phase, out),
            // *No record* may also mean that others have committed and forgotten it. Then this
            // abort changes nothing, but the client must not hear that it failed.
            Next::Abort => return self.abort((id, coordination), Response::Unknown, out),
            Next::Yield => {}
            Next::Forget => {
                let all = &coordination.participants[..];
                let remembering =
                    if self.config.commit.termination.is_some() { all } else { &all[..1] };
                self.tell((id, remembering), Action::Forget, out);
            }
        }
        if let Some((asker, _)) = coordination.client {
            asker.answer(Response::Unknown, out);
        }
    }

    /// Aborts, and answers the client. Nobody confirms: a participant that misses the abort asks.
    fn abort(
        &mut self,
        (id, coordination): (TransactionId, Coordination),
        response: Response,
        out: &mut Effects<Commit>,
    ) {
        self.tell((id, &coordination.participants), Action::Abort, out);
        if let Some((asker, _)) = coordination.client {
            asker.answer(response, out);
        }
    }

    /// Whether the participants that have answered suffice for a decision in three phases.
    pub(super) fn has_enough(&self, coordination: &Coordination, is_late: bool) -> bool {
        let (answers, all) = (coordination.answers.len(), coordination.participants.len());
        // Silent participants are taken for crashed, which is true only if messages are prompt.
        let are_others_down = answers == all || is_late && answers > 0;
        match self.config.commit.termination {
            Some(Termination::Quorum) => {
                answers > all / 2 || self.planted.split_in_commit && are_others_down
            }
            _ => are_others_down,
        }
    }
}

/// Result of examining a phase.
pub(super) enum Next {
    Wait,
    Enter(Phase),
    Abort,
    /// Another coordinator has taken over.
    Yield,
    /// All participants have committed.
    Forget,
}
