//! Receivers of a message network, and the messages that wait for them.

use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::mpsc;

use super::transfer::Transfer;

/// Maximum number of messages that wait for one receiver. Further ones are lost.
pub(super) const INBOX_MAX: usize = 16_384;

/// Nodes and clients by name.
#[derive(Default)]
pub(super) struct Inboxes {
    /// Registered receivers, each with the number of its registration.
    pub(super) open: BTreeMap<String, (u64, mpsc::Sender<Vec<u8>>)>,
    /// Messages from other nodes to a node that does not know its name yet. It gets them after its
    /// `init_ok`.
    pub(super) early: BTreeMap<String, Vec<Transfer>>,
    /// Names of all clients that have connected.
    pub(super) clients: BTreeSet<String>,
    registrations: u64,
}

impl Inboxes {
    /// Inboxes that keep messages for these nodes until their first start.
    pub(super) fn new(nodes: &[String]) -> Inboxes {
        let early = nodes.iter().map(|name| (name.clone(), Vec::new())).collect();
        Inboxes { early, ..Inboxes::default() }
    }

    /// Registers a receiver. Returns the number of the registration, and its messages as lines.
    pub(super) fn register(&mut self, name: &str, is_node: bool) -> (u64, mpsc::Receiver<Vec<u8>>) {
        let (sender, receiver) = mpsc::channel(INBOX_MAX);
        self.registrations += 1;
        self.open.insert(name.to_owned(), (self.registrations, sender));
        if is_node {
            self.early.entry(name.to_owned()).or_default();
        } else {
            self.clients.insert(name.to_owned());
        }
        (self.registrations, receiver)
    }

    /// Removes a registration, unless a later one has replaced it.
    pub(super) fn remove(&mut self, name: &str, number: u64) {
        if self.open.get(name).is_some_and(|(current, _)| *current == number) {
            self.open.remove(name);
            self.early.remove(name);
        }
    }
}
