//! View manager: decides which server is the primary and which servers are its backups.
//!
//! The manager may suspect a working server. That costs time, never an acknowledged change, because
//! of two rules. It promotes only a backup that has reported itself *ready* in the current view.
//! And a view without the old primary begins only when its new primary has left the old view, so
//! that the old primary then lacks an acknowledgement.

use std::collections::BTreeSet;

use tribunal_history::{Nanos, NodeId, Note, Role};

use super::core::RoleState;
use super::message::{Message, ServerState};
use super::{BACKUP_PROMOTED, Copies, PrimaryBackup, Record, VIEW_CHANGED, View};
use crate::failure_detector::MonitoredServers;
use crate::{Effects, EventContext, WriteOp};

/// Time that a server may need to connect to a restarted manager and to send a heartbeat.
const RECONNECT_TIME: Nanos = Nanos::from_secs(1);

/// State that only the view manager has, in addition to the durable view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Manager {
    /// Failure detectors for the servers.
    monitored: MonitoredServers,
    /// Backups that have everything the primary had at the beginning of the view. A backup stays
    /// ready until the next view, because its copy is durable.
    ready: BTreeSet<NodeId>,
    /// Time of the last search for silent servers.
    reviewed: Option<Nanos>,
    /// Time until which the primary may still be connecting to this manager after its restart;
    /// `None` once the primary was heard.
    connecting_until: Option<Nanos>,
}

impl Manager {
    /// Whether the failure detector trusts a server.
    pub(super) fn trusts(&self, node: NodeId, now: Nanos) -> bool {
        self.monitored.trusts(node, now)
    }
}

impl<F: super::Form> PrimaryBackup<F> {
    /// All nodes except the manager, in order.
    fn servers(&self) -> impl Iterator<Item = NodeId> {
        self.config.nodes[1..].iter().copied()
    }

    pub(super) fn on_server_heartbeat(
        &mut self,
        at: EventContext,
        from: NodeId,
        (view, state): (u64, ServerState),
        out: &mut Effects<Self>,
    ) {
        let RoleState::Manager(manager) = &mut self.role else { return };
        manager.monitored.heartbeat(from, at.monotonic);
        if from == self.view.primary {
            manager.connecting_until = None;
        }
        if view < self.view.number {
            return out.send(from, Message::View(self.view.clone()));
        }
        if view > self.view.number {
            return;
        }
        match state {
            ServerState::Ready => {
                manager.ready.insert(from);
            }
            // A restarted primary has forgotten which requests it accepted in this view, and so
            // must not lead this view again.
            ServerState::Joining if from == self.view.primary => {
                let (primary, backups) = (self.view.primary, self.view.backups.clone());
                self.form_view(primary, backups, out);
            }
            ServerState::Joining | ServerState::Leads => {}
        }
    }

    /// Forms a new view if servers have become silent or have returned.
    pub(super) fn review(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let now = at.monotonic;
        let is_first = self.view.number == 0;
        if is_first {
            let mut servers = self.servers();
            let Some(primary) = servers.next() else { return };
            let backups: Vec<_> = servers.collect();
            self.form_view(primary, backups, out);
        }
        let servers: Vec<NodeId> = self.servers().collect();
        let RoleState::Manager(manager) = &mut self.role else { return };
        // A needless failover loses changes if only the primary has them.
        if manager.reviewed.is_none() && !is_first && F::COPIES == Copies::Primary {
            manager.connecting_until = Some(now + RECONNECT_TIME);
        }
        // After a start, a pause or a jump of its clock the manager has missed heartbeats itself.
        let is_late = |last| now.since(last) > self.config.heartbeat.times(2);
        if manager.reviewed.replace(now).is_none_or(is_late) {
            manager.monitored.resume(&self.config, &servers, now);
        }
        manager.monitored.report(now, out);
        let is_heard = |node: &NodeId| manager.trusts(*node, now);
        let heard: Vec<NodeId> = servers.iter().copied().filter(is_heard).collect();
        let View { primary, backups, .. } = &self.view;
        if heard.contains(primary) {
            // A silent backup may leave at any time, since the primary stays. A returned server
            // joins only when all backups are ready, so that one of them can always be promoted.
            let are_ready = backups.iter().all(|backup| manager.ready.contains(backup));
            let next: Vec<NodeId> = heard
                .into_iter()
                .filter(|it| it != primary && (are_ready || backups.contains(it)))
                .collect();
            // A view without backups would acknowledge changes that only one server has.
            if !next.is_empty() && next != *backups {
                self.form_view(*primary, next, out);
            }
            return;
        }
        if manager.connecting_until.is_some_and(|until| now < until) {
            return;
        }
        let next = if self.planted.no_ready {
            // The planted bug `pb.no_ready`: any server that is alive can be promoted.
            heard.first()
        } else {
            heard.iter().find(|it| backups.contains(it) && manager.ready.contains(it))
        };
        if let Some(next) = next.copied() {
            let others = if heard.len() > 1 { heard } else { servers };
            out.note(Note::Mark(BACKUP_PROMOTED));
            self.form_view(
                next,
                others.into_iter().filter(|it| *it != next).collect::<Vec<_>>(),
                out,
            );
        }
    }

    fn form_view(&mut self, primary: NodeId, backups: Vec<NodeId>, out: &mut Effects<Self>) {
        self.view = View { number: self.view.number + 1, primary, backups };
        // The planted bug `pb.stays_ready`: reports from earlier views still count.
        if let RoleState::Manager(manager) = &mut self.role
            && !self.planted.stays_ready
        {
            manager.ready.clear();
        }
        out.write(vec![WriteOp::Record(Record::View(self.view.clone()))]);
        out.note(Note::Role { role: Role::Follower, term: self.view.number });
        out.note(Note::Mark(VIEW_CHANGED));
        for server in self.servers() {
            out.send(server, Message::View(self.view.clone()));
        }
    }
}
