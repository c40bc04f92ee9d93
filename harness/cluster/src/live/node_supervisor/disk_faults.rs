//! Errors and damage of a node's disk. After either, the node may stop.
//!
//! Whether it may also refuse to start depends on the faults of the whole cluster. So the
//! supervisor only notes a [`FailedStart`], and the engine judges it.

use tokio::time::{Instant, timeout_at};
use tribunal_history::{DiskFault, FaultId, FaultKind, NodeState};

use super::{NodeSupervisor, Start, next_event};
use crate::live::machine::Order;
use crate::live::node_request::NodeOutcome;
use crate::live::{full_disk, quantity};
use crate::{Cause, FailedStart, NodeOutage};

/// State of the files of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Files {
    Intact,
    Damaged,
    /// The damage was undone, except where the node had changed the files since.
    Repaired,
    /// They were deleted while the node was a member. To stop is the safe thing to do, until the
    /// node has served again.
    Wiped,
}

impl NodeSupervisor {
    /// Whether the disk has given the node a reason to stop, at any time of the run.
    pub(super) fn is_harmed(&self) -> bool {
        self.files != Files::Intact || self.has_disk() && self.machine().state().has_failed
    }

    /// Whether the disk may be the reason for an end of the current start. Reported errors are no
    /// reason once a later start has become ready.
    pub(super) fn may_stop(&self, was_ready: bool) -> bool {
        let has_recovered = was_ready && self.sound_start.is_some() && !self.had_failed_sync;
        self.is_harmed() && !(has_recovered && self.machine().state().struck.is_empty())
    }

    /// Whether the cache may show data that the device lacks. Only a power cut ends that state.
    pub(super) fn has_failed_sync(&self) -> bool {
        self.disk_faults().iter().any(|(id, fault)| {
            matches!(fault, DiskFault::SyncError { .. })
                && self.machine().state().struck.contains(id)
        })
    }

    fn disk_faults(&self) -> Vec<(FaultId, DiskFault)> {
        let all = self.machine_faults.iter().filter_map(|it| match it.kind {
            FaultKind::Disk(fault) => Some((it.id, fault)),
            _ => None,
        });
        all.collect()
    }

    /// Returns the number of calls that were struck by the faults which end.
    async fn update_disk(&mut self) -> u64 {
        let count = self.machine().ask(Order::SetFaults(self.disk_faults())).await.count;
        self.sound_start.take_if(|_| count > 0);
        count
    }

    /// Notes a start, which replaces one that has failed.
    pub(super) fn note_start(&mut self) {
        self.sound_start = (self.files == Files::Intact && self.is_harmed()).then(Instant::now);
        self.options.machine.iter().for_each(|machine| machine.set_failed_start(None));
    }

    /// Notes that a harmed node has ended by itself.
    pub(super) fn note_own_end(&mut self, status: &str, last_lines: &str) {
        if !self.has_disk() {
            return;
        }
        let has_reason = !self.machine().state().struck.is_empty()
            || full_disk::is_full(&self.options.folder, last_lines);
        self.sound_start.take_if(|_| has_reason);
        self.machine().set_failed_start(self.sound_start.map(|began| FailedStart {
            began: began.into_std(),
            ended: Instant::now().into_std(),
            status: status.to_owned(),
            last_lines: last_lines.to_owned(),
        }));
    }

    pub(super) async fn install_disk_fault(
        &mut self,
        fault: DiskFault,
        by: Instant,
    ) -> NodeOutcome {
        let node = self.options.node;
        if !matches!(fault, DiskFault::ReadError | DiskFault::BitRot { .. }) {
            self.update_disk().await;
            return NodeOutcome::done(format!("{node}: {fault}"));
        }
        // A running node reads from its memory and from the kernel's cache, so restart it.
        if self.outage != NodeOutage::Free {
            return NodeOutcome::skipped(format!("{node} is stopped by another fault"));
        }
        let killed = self.kill(NodeOutage::Killed, by).await;
        if !killed.injection.is_installed() {
            return killed;
        }
        self.update_disk().await;
        let part = match fault {
            DiskFault::TRUNCATION => self.damage(Order::Truncate).await,
            DiskFault::BitRot { bits } => self.damage(Order::Flip(bits)).await,
            _ => NodeOutcome::done(format!("{node} restarts, and {fault}")),
        };
        match self.spawn(by).await {
            Ok(name) => self.report(NodeState::Starting, Cause::Asked, &name),
            Err(text) => self.report(NodeState::Down, Cause::Harness, &text),
        }
        part
    }

    async fn damage(&mut self, damage: Order) -> NodeOutcome {
        let node = self.options.node;
        match self.machine().order(damage).await.map(|answer| answer.lines) {
            Ok(lines) if lines.is_empty() => {
                NodeOutcome::unchanged(format!("{node} has written no data to damage"))
            }
            Ok(lines) => {
                self.files = Files::Damaged;
                NodeOutcome::done(format!("{node} restarts: {}", lines.join(", ")))
            }
            Err(text) => {
                self.report(NodeState::Down, Cause::Harness, &text);
                NodeOutcome::unsure(text)
            }
        }
    }

    /// Ends a fault. A node that got an error is restarted, as its operator would do.
    pub(super) async fn heal_disk_fault(&mut self, fault: DiskFault, by: Instant) -> NodeOutcome {
        let (node, count) = (self.options.node, self.update_disk().await);
        let (text, end) = match fault {
            DiskFault::BitRot { .. } if self.becomes_ready(halfway(by)).await => {
                return NodeOutcome::done(format!("{node} runs on the damaged data"));
            }
            DiskFault::BitRot { .. } => ("refused the damaged data".into(), NodeOutage::Killed),
            _ if count == 0 => return NodeOutcome::unchanged(format!("it met no call of {node}")),
            DiskFault::Slow { .. } => {
                return NodeOutcome::done(format!("{node}: {} delayed", quantity(count, "sync")));
            }
            _ => {
                let is_of_sync = matches!(fault, DiskFault::SyncError { .. });
                self.had_failed_sync |= is_of_sync;
                let then = match self.current {
                    Some(_) => "went on".into(),
                    None => format!("stopped{}", self.power.discarded),
                };
                let end = if is_of_sync { NodeOutage::PowerCut } else { NodeOutage::Killed };
                (format!("got {} and {then}", quantity(count, "error")), end)
            }
        };
        let mut part = NodeOutcome::done(format!("{node} {text}"));
        if self.current.is_some() {
            part = part.and(self.kill(end, by).await);
        }
        self.repair().await;
        part.and(self.start_if_free(by).await)
    }

    /// Whether the node is ready at `by` at the latest.
    async fn becomes_ready(&mut self, by: Instant) -> bool {
        if self.state() == NodeState::Starting
            && let Ok(event) = timeout_at(by, next_event(&mut self.current)).await
        {
            self.handle_event(event).await;
        }
        self.current.as_ref().is_some_and(|current| current.is_ready())
    }

    /// Starts the node. If it refuses files that it has accepted before, repairs them.
    pub(super) async fn start_or_repair(&mut self, by: Instant) -> Start {
        let retry_by = halfway(by);
        let mut start = self.start(by).await;
        // Some programs mend their files, and leave the next start to their service manager.
        let may_retry =
            self.sound_start.is_some() && !self.own.is_held && Instant::now() < retry_by;
        if let Start::Ended(Cause::Asked, text) = &start
            && (may_retry || self.repair().await)
        {
            self.report(NodeState::Down, Cause::Asked, text);
            start = self.start(by).await;
        }
        // A slow start is no refusal, so the run waits for it as after a kill.
        if let (Start::NotReady(text), Some(_)) = (&start, self.sound_start) {
            self.report(NodeState::Starting, Cause::Asked, text);
        }
        start
    }

    /// Undoes the damage of a node that is down. Returns false if there is nothing to do.
    async fn repair(&mut self) -> bool {
        if self.files != Files::Damaged || self.current.is_some() {
            return false;
        }
        self.files = Files::Repaired;
        if let Err(text) = self.machine().order(Order::Repair).await {
            self.report(NodeState::Down, Cause::Harness, &text);
        }
        true
    }
}

fn halfway(by: Instant) -> Instant {
    let now = Instant::now();
    now + by.saturating_duration_since(now) / 2
}
