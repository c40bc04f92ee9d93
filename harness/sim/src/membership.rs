//! Faults that remove running nodes from the cluster's members, or change the leader.

use tribunal_history::Fault;
use tribunal_nodes::{AdminRequest, Event};

use crate::faults::Installation;
use crate::world::World;

impl World<'_> {
    /// Tells a running node whether it is to be a member, unless it knows already. A paused node
    /// learns it later.
    pub(crate) fn tell_membership(&mut self, slot: usize) {
        let sim_node = &mut self.nodes[slot];
        let joins = self.active_faults.is_member(sim_node.node);
        if sim_node.running.is_some() && !sim_node.is_paused() && sim_node.is_to_join != joins {
            sim_node.is_to_join = joins;
            self.event(slot, Event::Admin(AdminRequest::of_membership(joins)));
        }
    }

    /// Begins to remove the fault's nodes from the members.
    pub(crate) fn remove_members(&mut self, fault: &Fault) -> Vec<String> {
        let mut texts = Vec::new();
        for node in &fault.nodes {
            self.tell_membership(node.slot());
            texts.push(format!("{node} was told to leave"));
        }
        texts
    }

    /// Tells the leaders among the fault's nodes to hand over.
    pub(crate) fn hand_over(&mut self, fault: &Fault, installed: &mut Installation) {
        installed.effective = Some(false);
        for node in &fault.nodes {
            let sim_node = &self.nodes[node.slot()];
            let running = sim_node.running.as_ref().filter(|_| !sim_node.is_paused());
            let log = running.and_then(|running| running.core.as_log());
            let Some(term) = log.filter(|log| log.leads()).map(|log| log.term()) else {
                installed.texts.push(format!("{node} does not lead"));
                continue;
            };
            self.event(node.slot(), Event::Admin(AdminRequest::HandOver));
            installed.texts.push(format!("{node} was told to hand over in term {term}"));
            installed.effective = Some(true);
        }
    }

    /// Begins to add the fault's nodes again. Returns a description, and whether the cluster had
    /// removed any of them.
    pub(crate) fn add_members(&mut self, fault: &Fault) -> (String, bool) {
        let has_left = |slot: usize| {
            let running = self.nodes[slot].running.as_ref();
            running.and_then(|running| running.core.as_log()).is_some_and(|log| log.has_left())
        };
        let (mut texts, mut effective) = (Vec::new(), false);
        for node in &fault.nodes {
            let was_removed = has_left(node.slot());
            effective |= was_removed;
            let text = if was_removed { "had been removed" } else { "had not been removed" };
            texts.push(format!("{node} {text}"));
        }
        for node in &fault.nodes {
            self.tell_membership(node.slot());
        }
        (texts.join("; "), effective)
    }
}
