//! Passes events to running nodes, checks their invariants and performs their effects.

use std::ops::ControlFlow;

use bytes::Bytes;
use tribunal_cluster::{Cause, DriverEvent};
use tribunal_history::{Action, Nanos, NodeId, NodeState, Note, Role};
use tribunal_nodes::erased::{AnyMessage, ReadyEffect};
use tribunal_nodes::{
    Answer, ClientId, Event, Invariant, Response, encode_frame_into, guarded, words_of,
};

use crate::draw_seeds::DrawKey;
use crate::event::{Down, SimEvent, log_digest};
use crate::running_node::{NewSync, NodeOutput, RunningNode};
use crate::violation::Violation;
use crate::world::World;

impl World<'_> {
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
}
