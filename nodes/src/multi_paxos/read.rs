//! Linearizable reads that depend on no clock and use no slot.
//!
//! When a read arrives, the leader stores the last slot that has a proposal. It answers the read
//! when that slot is applied and a majority has answered a heartbeat sent *after* the read arrived.
//! Then no higher ballot was prepared when the read arrived, so every value chosen before is in a
//! slot up to the stored one.

use tribunal_history::{CoverageMark, Note, Operation};

use super::MultiPaxos;
use super::core::RoleState;
use super::leadership::WaitingRead;
use crate::Effects;
use crate::relay::{Origin, respond};

impl MultiPaxos {
    /// Queues a read on the leader until its round of heartbeats is confirmed and its slot is
    /// applied.
    pub(super) fn read(
        &mut self,
        origin: Origin,
        operation: Operation,
        out: &mut Effects<MultiPaxos>,
    ) {
        // The planted bug `read.local_leader`: the leader answers without confirming that it still
        // leads.
        if self.planted.local_leader {
            return respond(origin, self.machine.read(&operation), out);
        }
        let RoleState::Leader(leadership) = &mut self.role else { return };
        let round = leadership.round + 1;
        let slot = match self.planted.before_recovery {
            true => 0,
            false => self.machine.applied() + leadership.proposals.len() as u64,
        };
        leadership.reads.push_back(WaitingRead { round, slot, origin, operation });
        self.serve_reads(out);
    }

    /// Answers the reads whose conditions are met, and starts the next round of heartbeats if reads
    /// need one and none is under way.
    pub(super) fn serve_reads(&mut self, out: &mut Effects<MultiPaxos>) {
        self.answer_reads(out);
        let RoleState::Leader(leadership) = &mut self.role else { return };
        let waits = leadership.reads.back().is_some_and(|read| read.round > leadership.round);
        if waits && leadership.confirmed_round() == leadership.round {
            leadership.round += 1;
            self.send_heartbeats(out);
            // A single node is its own majority, so the round is confirmed at once.
            self.answer_reads(out);
        }
    }

    fn answer_reads(&mut self, out: &mut Effects<MultiPaxos>) {
        let applied = self.machine.applied();
        let RoleState::Leader(leadership) = &mut self.role else { return };
        if leadership.reads.is_empty() {
            return;
        }
        let confirmed = leadership.confirmed_round();
        let mut answered = false;
        while let Some(read) = leadership.reads.front()
            && read.round <= confirmed
            && read.slot <= applied
        {
            respond(read.origin, self.machine.read(&read.operation), out);
            leadership.reads.pop_front();
            answered = true;
        }
        if answered {
            out.note(Note::Mark(CoverageMark::ReadConfirmed));
        }
    }
}
