//! Starts, stops, pauses and events of nodes.

use std::ops::ControlFlow;

use bytes::Bytes;
use tribunal_cluster::{Cause, DriverEvent, NodeOutage};
use tribunal_history::sorted::Sort;
use tribunal_history::{Action, Nanos, NodeId, NodeState, Note, Role};
use tribunal_nodes::erased::{AnyMessage, ReadyEffect};
use tribunal_nodes::{
    Answer, ClientId, Event, Invariant, Response, encode_frame_into, guarded, words_of,
};

use crate::conditions::Transport;
use crate::disk::CrashMode;
use crate::draw_seeds::DrawKey;
use crate::event::{Down, SimEvent, log_digest};
use crate::running_node::{NewSync, NodeOutput, RunningNode};
use crate::violation::Violation;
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
            backlog.sort_on_cached(|event| rank(event.source()));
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

    pub(crate) fn fire_timers(&mut self, slot: usize) {
        let now = self.now;
        let sim_node = &mut self.nodes[slot];
        if sim_node.timer_at.is_none_or(|at| at > now) {
            return;
        }
        sim_node.timer_at = None;
        let due = sim_node.running.as_mut().and_then(|running| running.take_due(now));
        match due {
            Some(id) => self.event(slot, Event::Timer(id)),
            None => self.arm(slot),
        }
    }

    /// Schedules a check of the node's timers for the earliest deadline.
    pub(crate) fn arm(&mut self, slot: usize) {
        let sim_node = &mut self.nodes[slot];
        let Some(due) = sim_node.running.as_mut().and_then(RunningNode::next_timer) else { return };
        let due = due.max(self.now);
        if sim_node.timer_at.is_none_or(|at| at > due) {
            sim_node.timer_at = Some(due);
            self.schedule_at(due, SimEvent::Timer { slot: slot as u16 });
        }
    }

    pub(crate) fn synced(&mut self, slot: usize, incarnation: u32) {
        if self.nodes[slot].incarnation == incarnation {
            self.act(slot, |running, now, entropy, output| running.synced(now, entropy, output));
            if self.wanted.syncs {
                self.observe(self.nodes[slot].node, Action::Syncs, None, (String::new(), None));
            }
        }
    }

    /// Passes an event to a node.
    #[inline(always)]
    pub(crate) fn event(&mut self, slot: usize, event: Event<AnyMessage>) {
        self.act(slot, |running, now, entropy, output| running.handle(now, entropy, event, output));
    }

    /// Lets a node handle an event. Inlined, so that the event is not copied on its way.
    #[inline(always)]
    fn act(
        &mut self,
        slot: usize,
        act: impl FnOnce(&mut RunningNode, Nanos, u64, &mut NodeOutput) -> Result<(), String>,
    ) {
        let now = self.now;
        let sim_node = &mut self.nodes[slot];
        let ordinal = sim_node.ordinal.take(now);
        let Some(running) = &mut sim_node.running else { return };
        let entropy = sim_node.entropy.at(now, ordinal).0;
        let mut output = self.output.take().unwrap_or_default();
        match guarded(|| act(running, now, entropy, &mut output)) {
            Ok(Ok(())) => self.after_event(slot, ordinal, output),
            Ok(Err(reason)) => self.handle_stop(slot, reason),
            Err(panic) => {
                let reason = format!("it panicked: {}", words_of(&*panic));
                self.end(slot, false);
                self.report_state(slot, NodeState::Down, Cause::Unasked, reason);
            }
        }
    }

    /// Checks the invariants and performs the node's effects.
    #[inline(never)]
    fn after_event(&mut self, slot: usize, ordinal: u64, mut output: Box<NodeOutput>) {
        self.check_invariants(slot, &output);
        if !output.of_core.notes.is_empty() {
            self.apply_notes(slot, &output.of_core.notes);
        }
        if self.nodes[slot].term < self.newest_leader.1 {
            self.check_lease(slot);
        }
        output.of_core.notes.clear();
        output.of_core.ended.clear();
        let has_effects = !output.of_core.effects.is_empty() || output.sync.is_some();
        if has_effects && self.perform(slot, ordinal << 16, &mut output).is_break() {
            return self.handle_crash(slot);
        }
        self.output = Some(output);
        let sim_node = &self.nodes[slot];
        if sim_node.timer_at.is_none()
            || sim_node.running.as_ref().is_some_and(RunningNode::may_be_due_sooner)
        {
            self.arm(slot);
        }
    }

    #[inline(always)]
    fn check_invariants(&mut self, slot: usize, output: &NodeOutput) {
        let sim_node = &self.nodes[slot];
        let log = sim_node.running.as_ref().and_then(|running| running.core.as_log());
        let (node, mut checked) = (sim_node.node, Ok(()));
        if let Some(log) = log {
            let figures = log.figures();
            self.trace.mix(log_digest(&figures));
            if self.violation.is_none() {
                let process = (node, sim_node.incarnation);
                checked = self.invariants.after_event_with(
                    process,
                    (log, &figures),
                    &output.of_core.notes,
                );
            }
        }
        if !output.of_core.ended.is_empty() && checked.is_ok() && self.violation.is_none() {
            checked = self.invariants.after_transactions(node, &output.of_core.ended);
        }
        if let Err((invariant, text)) = checked {
            let (time, event) = (self.now, self.events);
            self.violation = Some(Violation { invariant, node, time, event, text });
            self.report(DriverEvent::Enough);
        }
    }

    /// Checks that this node has no lease of a term before that of the newest leader.
    #[inline(never)]
    fn check_lease(&mut self, slot: usize) {
        let ((node, term), time, event) = (self.newest_leader, self.now, self.events);
        let (old, running) = (self.nodes[slot].node, self.nodes[slot].running.as_ref());
        let leased = running.and_then(|running| running.term_of_lease(time));
        if let Some(leased) = leased.filter(|it| *it < term && self.lease_violation.is_none()) {
            let text = format!("{node} leads term {term} while {old} has a lease of term {leased}");
            let invariant = Invariant::LeaseSafety;
            self.lease_violation = Some(Violation { invariant, node, time, event, text });
        }
    }

    fn apply_notes(&mut self, slot: usize, notes: &[Note]) {
        for note in notes {
            self.trace.note(slot, note, &mut self.marks);
            match *note {
                Note::Role { role, term } => {
                    let sim_node = &mut self.nodes[slot];
                    let is_new = term > sim_node.term;
                    (sim_node.role, sim_node.term) = (Some(role), term);
                    if is_new {
                        self.replay_to(slot);
                    }
                    if role == Role::Leader {
                        if term > self.newest_leader.1 {
                            self.newest_leader = (self.nodes[slot].node, term);
                        }
                        (0..self.nodes.len()).for_each(|other| self.check_lease(other));
                    }
                }
                Note::Mark(_) => {}
                Note::Appended { .. } | Note::Committed { .. } | Note::Applied { .. } => continue,
            }
            let node = self.nodes[slot].node;
            self.report(DriverEvent::Note { node, note: *note });
        }
    }

    /// Sends the messages and replies of an event, and begins its sync. `ordinal` identifies the
    /// event among those of the node at this instant. Breaks if the node dies after a message.
    fn perform(&mut self, slot: usize, ordinal: u64, output: &mut NodeOutput) -> ControlFlow<()> {
        let (node, may_crash) = (self.nodes[slot].node, !self.nodes[slot].crashes.is_empty());
        let mut sent = 0;
        for (position, effect) in output.of_core.effects.drain(..).enumerate() {
            if let Some(sync) = output.sync.take_if(|sync| sync.position == position) {
                self.begin_sync(slot, ordinal | sent, sync);
            }
            match effect {
                ReadyEffect::Send(to, message) => {
                    let is_last = may_crash && self.dies_at_send(slot);
                    self.send_to_peer(node, to, message);
                    if is_last {
                        return ControlFlow::Break(());
                    }
                }
                ReadyEffect::Reply(ClientId(connection), id, response) => {
                    if let Some(&client) = self.nodes[slot].connections.get(&connection) {
                        self.answer(node, (client, connection), Answer { id, response });
                    }
                }
                ReadyEffect::Write(..) | ReadyEffect::Timer(..) => continue,
            }
            sent += 1;
        }
        if let Some(sync) = output.sync.take() {
            self.begin_sync(slot, ordinal | sent, sync);
        }
        ControlFlow::Continue(())
    }

    fn send_to_peer(&mut self, from: NodeId, to: NodeId, message: AnyMessage) {
        self.messages += 1;
        if self.wanted.sends {
            self.observe(from, Action::Sends, Some(to), message.describe());
        }
        // Measuring takes time, so it is done only where traffic is the price of agreement.
        if self.options.config.object.is_eventual() {
            self.message_bytes += message.size() as u64;
        }
        let link = self.link_between(Some(from), Some(to));
        self.send(link, message);
    }

    fn begin_sync(&mut self, slot: usize, ordinal: u64, sync: NewSync) {
        let incarnation = self.nodes[slot].incarnation;
        let (place, at) = (slot as u64, self.now);
        let key = DrawKey { place, incarnation: incarnation.into(), at, ordinal };
        let draw = || self.options.conditions.sync.draw(&mut self.seeds.sync(key));
        let wait = sync.duration.unwrap_or_else(draw) + self.nodes[slot].disk_faults.slow_down();
        self.schedule_after(wait, SimEvent::Synced { slot: slot as u16, incarnation });
    }

    fn answer(&mut self, node: NodeId, (client, connection): (u32, u64), answer: Answer) {
        encode_frame_into(&answer, &mut self.frame);
        // As the live runtime does: replace an answer that exceeds the frame limit with `Unknown`.
        if self.frame.len() > tribunal_nodes::FRAME_BYTES_MAX {
            let unknown = Answer { id: answer.id, response: Response::Unknown };
            encode_frame_into(&unknown, &mut self.frame);
        }
        self.send_down(node, client, connection, Down::Frame(Bytes::copy_from_slice(&self.frame)));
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
