//! Power cuts of a node that has a disk, at a time or at a call.
//!
//! A call is held for some time before the cut while the node goes on. A node that answers before
//! its sync returns does so in that time.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};
use tribunal_history::{CrashPoint, FaultId, Injection, NodeState, Random};

use super::NodeSupervisor;
use crate::live::machine::{Machine, Order};
use crate::live::node_request::NodeOutcome;
use crate::{Cause, NodeOutage};

/// Shortest and longest hold of a call, in milliseconds.
const HOLD_MILLIS: (u64, u64) = (20, 200);
/// Interval between two looks for a held call.
const LOOK_INTERVAL: Duration = Duration::from_millis(2);
/// Time limit for a cut at a call.
const CUT_TIMEOUT: Duration = Duration::from_secs(5);

/// State of the power cuts of a node.
#[derive(Default)]
pub(super) struct Power {
    pub(super) aim: Option<Aim>,
    /// Cuts at a call that have happened and are not healed.
    struck: Vec<(FaultId, NodeOutcome)>,
    /// Whether the current incarnation loses its unsynced data when it ends.
    is_cut: bool,
    /// Number of cuts so far.
    cuts: u64,
    /// Evidence of the last end; empty unless it was a cut.
    pub(super) discarded: String,
}

/// Cut that waits for its call.
pub(super) struct Aim {
    id: FaultId,
    hold: Duration,
    /// Time of the cut; `None` until the call is held.
    due: Option<Instant>,
}

fn draw_hold(random: &mut Random) -> Duration {
    Duration::from_millis(random.between(HOLD_MILLIS.0, HOLD_MILLIS.1))
}

/// Completes when the call has been held long enough; never without an aim. Cancel safe.
pub(super) async fn cut_is_due(aim: &mut Option<Aim>, machine: Option<&Machine>) {
    let (Some(aim), Some(machine)) = (aim, machine) else { return std::future::pending().await };
    while aim.due.is_none() && !machine.is_holding().await {
        sleep(LOOK_INTERVAL).await;
    }
    sleep_until(*aim.due.get_or_insert(Instant::now() + aim.hold)).await;
}

impl NodeSupervisor {
    pub(super) fn has_disk(&self) -> bool {
        self.options.machine.as_ref().is_some_and(|machine| machine.equipment.has_disk)
    }

    pub(super) async fn aim_cut(
        &mut self,
        id: FaultId,
        point: CrashPoint,
        count: u32,
    ) -> NodeOutcome {
        let (node, machine) = (self.options.node, self.machine());
        if self.current.is_none() || self.power.aim.is_some() {
            return NodeOutcome::skipped(format!("{node} is down, or waits for another cut"));
        }
        let hold = draw_hold(&mut machine.seed.child_at("hold", id.0.into()).random());
        machine.ask(Order::HoldAt(point, count)).await;
        self.power.aim = Some(Aim { id, hold, due: None });
        NodeOutcome::done(format!("{node} loses power {hold:?} after it reaches {point} {count}"))
    }

    /// Cuts the power while the call of the aim is held.
    pub(super) async fn strike(&mut self) {
        let Some(Aim { id, .. }) = self.power.aim.take() else { return };
        let part = self.kill(NodeOutage::PowerCut, Instant::now() + CUT_TIMEOUT).await;
        self.power.struck.push((id, part));
    }

    /// Cuts the power now if the call of the aim is held, and otherwise gives the aim up.
    pub(super) async fn end_aim(&mut self) {
        if self.power.aim.is_some() && self.machine().is_holding().await {
            self.strike().await;
        } else if self.power.aim.take().is_some() {
            self.machine().ask(Order::Disarm).await;
        }
    }

    pub(super) async fn heal_aimed_cut(&mut self, id: FaultId, by: Instant) -> NodeOutcome {
        if self.power.aim.as_ref().is_some_and(|aim| aim.id == id) {
            self.end_aim().await;
        }
        let Some(index) = self.power.struck.iter().position(|(struck, _)| *struck == id) else {
            return NodeOutcome::unchanged(format!("{} did not reach the call", self.options.node));
        };
        let (_, cut) = self.power.struck.remove(index);
        if matches!(cut.injection, Injection::Skipped(_)) {
            return NodeOutcome::unchanged(cut.injection.text());
        }
        cut.and(self.start_if_free(by).await)
    }

    /// Starts the node, unless it runs or another fault keeps it down.
    pub(super) async fn start_if_free(&mut self, by: Instant) -> NodeOutcome {
        match self.outage {
            NodeOutage::Free => self.change_outage(NodeOutage::Free, by).await,
            _ => NodeOutcome::unchanged("another fault still stops it"),
        }
    }

    /// Cuts the power of a node with a disk. Its machine reboots also if no process runs.
    pub(super) async fn cut_power(&mut self, by: Instant) -> NodeOutcome {
        let (node, killed) = (self.options.node, self.kill(NodeOutage::PowerCut, by).await);
        if !matches!(killed.injection, Injection::Skipped(_)) {
            return killed;
        }
        let silence = self.begin_silence(by).await;
        self.power.is_cut = true;
        if let Err(text) = self.settle_disk().await {
            self.report(NodeState::Down, Cause::Harness, &text);
            return NodeOutcome::unsure(text);
        }
        let discarded = &self.power.discarded;
        NodeOutcome::done(format!("{node}: power cut while it was down{silence}{discarded}"))
    }

    /// Takes the steps of a cut before SIGKILL, and returns their evidence. Three in four cuts
    /// first hold the next sync.
    pub(super) async fn begin_cut(&mut self) -> String {
        let machine = self.machine();
        // The seed is the same for all nodes, so that `power:all` cuts them at one moment.
        let mut random = machine.seed.child_at("cut", self.power.cuts).random();
        self.power.cuts += 1;
        if !machine.is_holding().await && !self.power.cuts.is_multiple_of(4) {
            machine.ask(Order::HoldAt(CrashPoint::Sync, 1)).await;
            sleep(draw_hold(&mut random)).await;
        }
        let held = machine.ask(Order::HoldSyncs).await.lines.pop();
        self.power.is_cut = true;
        held.map(|call| format!(", during a {call}")).unwrap_or_default()
    }

    /// Takes back [`NodeSupervisor::begin_cut`] if the node could not be killed.
    pub(super) fn cancel_cut(&mut self) {
        self.power.is_cut = false;
        self.options.machine.iter().for_each(|machine| machine.tell(Order::Disarm));
    }

    /// Brings the disk into its state for the next start, after the node's processes have ended.
    ///
    /// # Errors
    /// Returns the reason if the state of the disk is unknown.
    pub(super) async fn settle_disk(&mut self) -> Result<(), String> {
        let is_cut = std::mem::take(&mut self.power.is_cut);
        (self.power.aim, self.power.discarded) = (None, String::new());
        if !self.has_disk() {
            return Ok(());
        }
        self.machine().ask(Order::Release).await;
        let is_cut = is_cut || self.has_failed_sync();
        let discarded = self.machine().order(Order::Settle(is_cut)).await?;
        if is_cut {
            self.boot.count += 1;
            self.power.discarded = format!(", {}", discarded.lines.concat());
        }
        Ok(())
    }
}
