//! Reports of syncs, renames and sends. The controller reads each before the node's next step.

use std::fs::File;
use std::io::{self, Write};

use tokio::sync::mpsc::Receiver;
use tribunal_cluster::launching::MachinePlace;
use tribunal_cluster::observations::{CONNECTION, DATA, Observations, SILENCE, Seen};
use tribunal_history::{Action, NodeId};

use crate::HostId;
use crate::ids::{MICROSECOND, Time};
use crate::supervisor::World;
use crate::supervisor::call::Call;

/// Time for which a thread stands still after an event. The engine begins a fault after half of it.
pub(super) const REST: Time = 2 * MICROSECOND;

pub(super) struct Observer {
    /// Pipe to the controller, which does not block.
    pipe: File,
    observations: Observations,
    queue: Receiver<Seen>,
}

impl World {
    pub(in crate::supervisor) fn observe(
        &mut self,
        call: &Call,
        pipe: i32,
        actions: &[Action],
    ) -> io::Result<()> {
        let pipe = self.copy_descriptor(call, pipe)?.into();
        let (observations, queue) = Observations::queue(&|action| actions.contains(&action));
        for machine in self.machines.by_host.values() {
            let to = observations.clone();
            machine.thread.run(move |it| it.report_files(&to))?;
        }
        self.machines.observer = Some(Observer { pipe, observations, queue });
        Ok(())
    }

    /// Ends the turn after an event, and passes the queued observations on. The turn ends also if
    /// nobody observes, so that observing does not change a run.
    pub(super) fn after_event(&mut self) {
        (self.scheduler.ends_turn, self.scheduler.rest) = (true, Some(REST));
        let Some(observer) = &mut self.machines.observer else { return };
        while let Ok(seen) = observer.queue.try_recv() {
            let line = serde_json::to_string(&seen).unwrap_or_default() + "\n";
            // The pipe is empty at each turn, unless the controller has stopped listening.
            let _ = observer.pipe.write_all(line.as_bytes());
        }
    }

    /// Holds the thread if this send is a crash point, and reports bytes after a silence.
    pub(in crate::supervisor) fn after_send(
        &mut self,
        call: &Call,
        to: Option<HostId>,
        data: &[u8],
    ) {
        self.watch_send(call, to, data);
        if let Some(machine) = self.machines.by_host.get_mut(&call.host)
            && machine.follower.count_send()
        {
            machine.held_sender = Some(call.thread);
            self.hold(call.thread);
            self.note_stack(call, true);
        }
        let Some(to) = to else { return };
        let last = self.machines.last_bytes.insert((call.host, to), self.now);
        if last.is_none_or(|last| self.now - last >= SILENCE.as_nanos() as Time) {
            if is_between_nodes(call.host, to) {
                self.note_stack(call, true);
            }
            self.report_send(call.host, to, DATA);
        }
    }

    /// Whether a send would be neither a crash point nor an event now.
    pub(in crate::supervisor) fn is_quiet_send(&self, from: HostId, to: HostId) -> bool {
        let machine = self.machines.by_host.get(&from);
        let last = self.machines.last_bytes.get(&(from, to));
        let is_recent = last.is_some_and(|last| self.now - last < SILENCE.as_nanos() as Time);
        (is_recent || !is_between_nodes(from, to))
            && !machine.is_some_and(|it| it.follower.awaits_send())
    }

    /// Reports a connection that has reached its receiver.
    pub(in crate::supervisor) fn after_accept(&mut self, call: &Call, from: Option<HostId>) {
        from.into_iter().for_each(|from| self.report_send(from, call.host, CONNECTION));
    }

    fn report_send(&mut self, from: HostId, to: HostId, label: &str) {
        if !is_between_nodes(from, to) {
            return;
        }
        if let Some(observer) = &self.machines.observer {
            let (node, peer) = (NodeId(from.0), Some(NodeId(to.0)));
            observer.observations.add(node, Action::Sends, label.as_bytes(), peer);
        }
        self.after_event();
    }
}

fn is_between_nodes(from: HostId, to: HostId) -> bool {
    from != to && ![from, to].contains(&HostId::CONTROLLER)
}
