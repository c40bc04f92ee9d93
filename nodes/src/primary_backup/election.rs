//! Election of the primary by the servers themselves, in the forms without a view manager.
//!
//! A bully election ([`crate::bully`]) runs beside the replication, in its textbook form: two
//! servers may believe that they lead, and the views protect the log from that. The elected server
//! forms a view whose number is the epoch of its leadership. So no two servers form the same view,
//! and a restarted primary needs a new one.

use tribunal_history::Note;

use super::{Form, Message, PrimaryBackup, Record, View};
use crate::bully::textbook::BullyTextbook;
use crate::bully::{self, Epoch};
use crate::{Core, Effect, Effects, Event, EventContext, ReplicatedLog, TimerId, WriteOp};

/// A server's part in the election.
pub(super) type Elector = BullyTextbook;

impl<F: Form> PrimaryBackup<F> {
    /// Passes an event to the election, if there is one. Forms a view if this server is newly
    /// elected.
    pub(super) fn handle_election_event(
        &mut self,
        at: EventContext,
        event: Event<bully::Message>,
        out: &mut Effects<Self>,
    ) {
        let Some(elector) = &mut self.elector else { return };
        // The election's write numbers equal those of this node, because this node repeats each
        // write of the election.
        let mut own = Effects::after(out.last_write());
        elector.handle(at, event, &mut own);
        let elected = elector.leads().then_some(elector.term());
        for effect in own.effects {
            match effect {
                Effect::Write { ops, .. } => {
                    out.write(ops.into_iter().flat_map(records_of).collect::<Vec<_>>());
                }
                Effect::Send { to, message, after } => {
                    out.send_after(to, Message::Election(message), after);
                }
                Effect::Timer { id: TimerId::ELECTION, at } => {
                    out.effects.push(Effect::Timer { id: TimerId::ELECTION, at });
                }
                // Ignore the election's heartbeat timer: the election gets every heartbeat event of
                // this node. It never gets requests, so it sends no replies.
                Effect::Timer { .. } | Effect::Reply { .. } => {}
            }
        }
        // Leave out notes on the election's role: this node reports its role in the replication.
        out.notes.extend(own.notes.into_iter().filter(|note| matches!(note, Note::Mark(_))));
        if let Some(number) = elected.filter(|number| *number > self.newest_view()) {
            let others = self.config.nodes.iter().copied().filter(|node| *node != self.me);
            self.store_view(View { number, primary: self.me, backups: others.collect() }, out);
        }
    }

    /// Informs the election of a view, whose message may arrive before the primary's announcement.
    /// So a server never forms a view with a lower number than one that it has been in.
    pub(super) fn follow_in_election(
        &mut self,
        at: EventContext,
        view: &View,
        out: &mut Effects<Self>,
    ) {
        let message = bully::Message::Leader { epoch: Epoch(view.number), sent: at.monotonic };
        self.handle_election_event(at, Event::Message { from: view.primary, message }, out);
    }

    /// Sends the view of this elected server to all others, which may have missed it.
    pub(super) fn announce(&self, out: &mut Effects<Self>) {
        if self.elector.is_some() {
            for backup in &self.view.backups {
                out.send(*backup, Message::View(self.view.clone()));
            }
        }
    }

    /// Record that restores the election after a restart.
    pub(super) fn election_record(&self) -> Option<Record> {
        let epoch = Epoch(self.elector.as_ref()?.term());
        Some(Record::Election(bully::Record::Epoch(epoch)))
    }
}

/// Converts a write of the election into records of this node. A checkpoint of the election becomes
/// ordinary records; the next checkpoint of this node removes the earlier ones.
fn records_of(op: WriteOp<bully::Record>) -> Vec<WriteOp<Record>> {
    let records = match op {
        WriteOp::Record(record) => vec![record],
        WriteOp::Checkpoint { tail, .. } => tail,
    };
    records.into_iter().map(|record| WriteOp::Record(Record::Election(record))).collect()
}
