//! Reports of syncs, renames and sends. The controller reads each before the node's next step.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};

use tokio::sync::mpsc::Receiver;
use tribunal_cluster::launching::MachinePlace;
use tribunal_cluster::observations::{CONNECTION, DATA, Observations, SILENCE, Seen};
use tribunal_history::{Action, NodeId};

use crate::HostId;
use crate::ids::Time;
use crate::supervisor::World;
use crate::supervisor::call::Call;

pub(super) struct Observer {
    /// Pipe to the controller, which does not block.
    pipe: File,
    observations: Observations,
    queue: Receiver<Seen>,
    /// Time of the latest bytes from each host to each other.
    last_bytes: BTreeMap<(HostId, HostId), Time>,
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
        let last_bytes = BTreeMap::new();
        self.machines.observer = Some(Observer { pipe, observations, queue, last_bytes });
        Ok(())
    }

    /// Passes the queued observations on, and ends the turn if there were any.
    pub(super) fn send_observations(&mut self) {
        let Some(observer) = &mut self.machines.observer else { return };
        if observer.queue.is_empty() {
            return;
        }
        while let Ok(seen) = observer.queue.try_recv() {
            let line = serde_json::to_string(&seen).unwrap_or_default() + "\n";
            // The pipe is empty at each turn, unless the controller has stopped listening.
            let _ = observer.pipe.write_all(line.as_bytes());
        }
        self.scheduler.ends_turn = true;
    }

    /// Holds the thread if this send is a crash point, and reports bytes after a silence.
    pub(in crate::supervisor) fn after_send(
        &mut self,
        call: &Call,
        to: Option<HostId>,
        _data: &[u8],
    ) {
        if let Some(machine) = self.machines.by_host.get_mut(&call.host)
            && machine.follower.count_send()
        {
            machine.held_sender = Some(call.thread);
            self.hold(call.thread);
        }
        let (Some(observer), Some(to)) = (&mut self.machines.observer, to) else { return };
        let last = observer.last_bytes.insert((call.host, to), self.now);
        if last.is_none_or(|last| self.now - last >= SILENCE.as_nanos() as Time) {
            self.report_send(call.host, to, DATA);
        }
    }

    /// Reports a connection that has reached its receiver.
    pub(in crate::supervisor) fn after_accept(&mut self, call: &Call, from: Option<HostId>) {
        from.into_iter().for_each(|from| self.report_send(from, call.host, CONNECTION));
    }

    fn report_send(&mut self, from: HostId, to: HostId, label: &str) {
        let is_between_nodes = from != to && ![from, to].contains(&HostId::CONTROLLER);
        if let Some(observer) = self.machines.observer.as_ref().filter(|_| is_between_nodes) {
            let (node, peer) = (NodeId(from.0), Some(NodeId(to.0)));
            observer.observations.add(node, Action::Sends, label.as_bytes(), peer);
            self.send_observations();
        }
    }
}
