//! Starts, stops and pauses of nodes.

use tribunal_cluster::{Cause, DriverEvent, NodeOutage};
use tribunal_history::{Nanos, NodeState};
use tribunal_nodes::Event;
use tribunal_nodes::erased::AnyMessage;

use crate::conditions::Transport;
use crate::disk::CrashMode;
use crate::draw_seeds::DrawKey;
use crate::event::{Down, SimEvent};
use crate::running_node::RunningNode;
use crate::world::World;

/// Limit of events that wait for a paused node. Messages and requests beyond the limit are lost;
/// completed syncs are always kept.
const BACKLOG_MAX: usize = 4_096;
/// Longest delay until a peer reconnects to a restarted node.
const RECONNECT_DELAY_MAX: Nanos = Nanos::from_millis(500);

impl World<'_> {
    /// Begins to start a node. A later `Ready` event completes the start.
    pub(crate) fn start(&mut self, slot: usize) {
        let sim_node = &mut self.nodes[slot];
        if sim_node.running.is_some() || sim_node.is_starting || sim_node.must_stay_down() {
            return;
        }
        sim_node.is_starting = true;
        sim_node.incarnation += 1;
        let incarnation = sim_node.incarnation;
        sim_node.entropy = self.seeds.entropy(slot, incarnation);
        let key = DrawKey {
            place: slot as u64,
            incarnation: incarnation.into(),
            at: self.now,
            ordinal: 0,
        };
        let wait = self.options.conditions.start.draw(&mut self.seeds.start(key));
        self.schedule_after(wait, SimEvent::Ready { slot: slot as u16, incarnation });
    }

    /// Completes the start of a node, unless the node was stopped since.
    pub(crate) fn ready(&mut self, slot: usize, incarnation: u32) {
        let (now, wall) = (self.now, self.options.wall_start + self.now);
        let sim_node = &mut self.nodes[slot];
        if sim_node.incarnation != incarnation || !std::mem::take(&mut sim_node.is_starting) {
            return;
        }
        let disk = sim_node.disk.take().expect("invariant: a node that is down has its disk");
        if let Some(owner) = disk.owner().filter(|owner| *owner != sim_node.node) {
            let reason = format!("the disk belongs to {owner}, not to {}", sim_node.node);
            sim_node.disk = Some(disk);
            return self.handle_refused_start(slot, reason);
        }
        match RunningNode::start(
            &self.protocol,
            &self.options.config,
            sim_node.node,
            disk,
            (now, wall),
        ) {
            Ok(mut running) => {
                running.disk_mut().set_owner(sim_node.node);
                sim_node.running = Some(running);
                sim_node.role = None;
                sim_node.is_to_join = true;
                let node = sim_node.node;
                self.start_clocks(node);
            }
            Err(refused) => {
                let (disk, reason) = *refused;
                sim_node.disk = Some(disk);
                return self.handle_refused_start(slot, reason);
            }
        }
        self.delay_reconnects(slot);
        self.report_state(slot, NodeState::Running, Cause::Asked, "ready".into());
        self.event(slot, Event::Started);
        if self.nodes[slot].is_paused() {
            self.report_state(slot, NodeState::Paused, Cause::Asked, "paused".into());
        }
        self.tell_membership(slot);
        self.healed_node(self.nodes[slot].node, "is ready again");
        self.replay_to(slot);
    }

    /// Closes the peers' connections to a restarted node; each peer reconnects after a delay of its
    /// own.
    fn delay_reconnects(&mut self, slot: usize) {
        if self.options.conditions.transport == Transport::Datagram {
            return;
        }
        let node = self.nodes[slot].node;
        for other in 0..self.nodes.len() {
            let peer = self.nodes[other].node;
            if other == slot || self.nodes[slot].incarnation == 1 {
                continue;
            }
            let link = self.link_between(Some(peer), Some(node));
            let ordinal = self.links[link].ordinal.take(self.now);
            let key = DrawKey { place: link as u64, incarnation: 1, at: self.now, ordinal };
            let wait = self.seeds.start(key).between(0, RECONNECT_DELAY_MAX.0);
            self.disconnect(link);
            self.links[link].down_until = self.now + Nanos(wait);
        }
    }

    /// Ends a node's process. With `loses_power`, the machine also loses power, and with it some or
    /// all unsynced data. Returns the number of bytes that were unsynced.
    pub(crate) fn end(&mut self, slot: usize, loses_power: bool) -> Option<u64> {
        let sim_node = &mut self.nodes[slot];
        sim_node.is_starting = false;
        let running = sim_node.running.take()?;
        let unsynced = running.unsynced();
        let mut disk = running.into_disk();
        let key = DrawKey {
            place: slot as u64,
            incarnation: sim_node.incarnation.into(),
            at: self.now,
            ordinal: 0,
        };
        let mut random = self.seeds.crash(key);
        let mode = match (loses_power, random.below(3)) {
            (false, _) => CrashMode::Kill,
            (true, 0) => CrashMode::LoseUnsynced,
            (true, 1) => CrashMode::Subset,
            (true, _) => CrashMode::Torn,
        };
        disk.crash(&mut random, mode);
        sim_node.disk = Some(disk);
        sim_node.backlog.clear();
        sim_node.timer_at = None;
        let connections = std::mem::take(&mut sim_node.connections);
        let node = sim_node.node;
        for (&connection, &client) in connections.iter() {
            self.send_down(node, client, connection, Down::Closed);
        }
        if self.options.conditions.transport == Transport::Stream {
            for other in 0..self.nodes.len() {
                let peer = self.nodes[other].node;
                for link in [
                    self.link_between(Some(peer), Some(node)),
                    self.link_between(Some(node), Some(peer)),
                ] {
                    self.disconnect(link);
                }
            }
        }
        Some(unsynced)
    }

    pub(crate) fn report_state(
        &mut self,
        slot: usize,
        state: NodeState,
        cause: Cause,
        detail: String,
    ) {
        let node = self.nodes[slot].node;
        self.trace.mix(u64::from(node.0) << 8 | state as u64);
        self.trace.mix_all(&detail);
        self.report(DriverEvent::Node { node, state, cause, detail });
    }

    /// Slot of the paused node for which the event must wait; `None` if it need not wait.
    pub(crate) fn paused_slot(&self, event: &SimEvent<AnyMessage>) -> Option<usize> {
        if self.pauses == 0 {
            return None;
        }
        let slot = event.pausable_slot(&self.links)?;
        self.nodes.get(slot)?.is_paused().then_some(slot)
    }

    /// Keeps an event until its node resumes. Beyond `BACKLOG_MAX`, messages and requests are lost.
    pub(crate) fn keep_for_resume(&mut self, slot: usize, event: SimEvent<AnyMessage>) {
        let sim_node = &mut self.nodes[slot];
        match &event {
            // `resume` checks the timers again.
            SimEvent::Timer { .. } => {}
            SimEvent::Synced { .. } => sim_node.backlog.push(event),
            _ if sim_node.backlog.len() < BACKLOG_MAX => sim_node.backlog.push(event),
            _ => {}
        }
    }

    /// Handles the events that waited for a paused node. Events of one source keep their order; in
    /// half of the cases the order of the sources is shuffled.
    pub(crate) fn resume(&mut self, slot: usize) {
        let sim_node = &mut self.nodes[slot];
        let mut backlog = std::mem::take(&mut sim_node.backlog);
        sim_node.timer_at = None;
        let incarnation = sim_node.incarnation.into();
        let key = DrawKey { place: slot as u64, incarnation, at: self.now, ordinal: 0 };
        let mut random = self.seeds.resume(key);
        if random.chance(1, 2) {
            let salt = random.bits();
            let rank = |source: u64| (source ^ salt).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            backlog.sort_by_cached_key(|event| rank(event.source()));
        }
        // Some event loops check timers before sockets, others after them, so the order is random.
        let timers_first = random.chance(1, 2);
        sim_node.timer_at = Some(self.now);
        let timer = SimEvent::Timer { slot: slot as u16 };
        // Schedule all events now, so that they precede later ones.
        if timers_first {
            backlog.insert(0, timer);
        } else {
            backlog.push(timer);
        }
        for event in backlog {
            self.schedule_at(self.now, event);
        }
    }

    /// Changes the outage of a node. Returns a description and whether the change had an effect.
    pub(crate) fn set_outage(&mut self, slot: usize, to: NodeOutage) -> (String, bool) {
        let sim_node = &mut self.nodes[slot];
        let (node, from) = (sim_node.node, std::mem::replace(&mut sim_node.outage, to));
        self.pauses += usize::from(to == NodeOutage::Paused);
        self.pauses -= usize::from(from == NodeOutage::Paused);
        let is_running = sim_node.running.is_some();
        match to {
            NodeOutage::Killed | NodeOutage::PowerCut if is_running || sim_node.is_starting => {
                let loses_power = to == NodeOutage::PowerCut;
                let unsynced = self
                    .end(slot, loses_power)
                    .unwrap_or_else(|| self.forget_cache(slot, loses_power));
                let lost = if loses_power {
                    format!(", {unsynced} bytes were unsynced")
                } else {
                    String::new()
                };
                let word = if loses_power { "lost power" } else { "killed" };
                self.report_state(slot, NodeState::Down, Cause::Asked, word.into());
                self.healed_node(node, "is down again");
                (format!("{node} {word}{lost}"), true)
            }
            NodeOutage::Paused if is_running => {
                self.report_state(slot, NodeState::Paused, Cause::Asked, "paused".into());
                (format!("{node} paused"), true)
            }
            NodeOutage::Paused if sim_node.is_starting => {
                (format!("{node} is paused as soon as it has started"), true)
            }
            NodeOutage::Free if is_running => {
                if from == NodeOutage::Paused {
                    self.report_state(slot, NodeState::Running, Cause::Asked, "goes on".into());
                    self.resume(slot);
                    self.tell_membership(slot);
                }
                (format!("{node} goes on"), true)
            }
            NodeOutage::Free if sim_node.must_stay_down() => {
                (format!("{node} stays down because of another fault"), false)
            }
            NodeOutage::Free => {
                self.start(slot);
                (format!("{node} starts again"), true)
            }
            NodeOutage::PowerCut => {
                let lost = self.forget_cache(slot, true);
                (format!("{node} was down already, {lost} bytes were unsynced"), lost > 0)
            }
            NodeOutage::Killed | NodeOutage::Paused => (format!("{node} was down already"), false),
        }
    }

    /// With `loses_power`, cuts the power of a stopped node. Returns the number of bytes that were
    /// unsynced.
    fn forget_cache(&mut self, slot: usize, loses_power: bool) -> u64 {
        let unsynced = self.nodes[slot].disk_mut().unsynced();
        if loses_power {
            self.power_off(slot);
        }
        unsynced
    }
}
