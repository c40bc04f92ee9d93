//! Router of a message network: shares the [`Switch`] between tasks, and gives it the time.

#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::sync::{Notify, mpsc};
use tokio::time::{Instant, timeout_at};
use tribunal_history::{Link, LinkEnd, Nanos, NodeId, Seed};

use super::envelope::Envelope;
use super::link::MessageCounters;
use super::message_log::MessageLog;
use super::switch::Switch;
use super::{MessageLatency, MessageNetwork};
use crate::observations::Observations;
use crate::{ClusterError, LinkState};

/// Carries all messages between nodes, clients and services.
pub(crate) struct Router {
    origin: Instant,
    switch: Mutex<Switch>,
    /// Wakes the task that delivers the delayed messages.
    timer: Arc<Notify>,
}

impl Router {
    pub(crate) fn new(
        network: (MessageNetwork, MessageLatency),
        nodes: u16,
        (seed, origin): (Seed, Instant),
        folder: &Path,
    ) -> Result<Arc<Router>, ClusterError> {
        let log = MessageLog::create(folder)?;
        let switch = Mutex::new(Switch::new(network, nodes, seed.child("messages"), log));
        let router = Arc::new(Router { origin, switch, timer: Arc::default() });
        tokio::spawn(deliver_delayed(Arc::downgrade(&router), Arc::clone(&router.timer)));
        Ok(router)
    }

    fn state(&self) -> MutexGuard<'_, Switch> {
        self.switch.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now(&self) -> Nanos {
        self.origin.elapsed().into()
    }

    /// Changes the switch, and wakes the timer if another message is now the next one due.
    fn change<T>(&self, change: impl FnOnce(&mut Switch, Nanos) -> T) -> T {
        let mut switch = self.state();
        let due = switch.delayed.next_due();
        let result = change(&mut switch, self.now());
        if switch.delayed.next_due() != due {
            self.timer.notify_one();
        }
        result
    }

    pub(crate) fn have_nodes_talked(&self) -> bool {
        self.state().have_nodes_talked
    }

    /// Reports the type of each message from one node to another.
    pub(crate) fn report_sends(&self, to: &Observations) {
        self.state().listener = Some(to.clone());
    }

    /// Name of a node in messages.
    pub(super) fn name(&self, node: NodeId) -> String {
        self.state().names[node.slot()].clone()
    }

    /// Registers a receiver. Returns the number of the registration, and its messages as lines.
    pub(super) fn register(&self, name: &str) -> (u64, mpsc::Receiver<Vec<u8>>) {
        let mut switch = self.state();
        let is_node = switch.nodes.contains_key(name);
        switch.inboxes.register(name, is_node)
    }

    /// Removes a registration, unless a later one has replaced it.
    pub(super) fn remove(&self, name: &str, number: u64) {
        self.state().inboxes.remove(name, number);
    }

    /// Routes a line that a node printed.
    ///
    /// # Errors
    /// If the line is not a message, or names a wrong sender or receiver.
    pub(super) fn send_from_node(&self, node: NodeId, line: &[u8]) -> Result<(), String> {
        let line = String::from_utf8_lossy(line);
        let envelope = Envelope::parse(&line)?;
        self.change(|switch, now| switch.send_from_node(now, node, &envelope))
    }

    /// Routes a message of a client.
    ///
    /// # Errors
    /// If the message names a receiver that does not exist.
    pub(super) fn send_from_client(&self, envelope: &Envelope<'_>) -> Result<(), String> {
        self.change(|switch, now| switch.send(now, LinkEnd::Harness, envelope))
    }

    /// Sets the states of links.
    pub(super) fn set(&self, changes: &[(Link, LinkState)]) {
        self.change(|switch, now| switch.set(now, changes));
    }

    /// Clears the faults of all links.
    pub(super) fn clear(&self) {
        let clear = |link: &Link| (*link, LinkState::default());
        let changes: Vec<_> = self.state().links.keys().map(clear).collect();
        self.set(&changes);
    }

    /// Sum of the counters of `links`.
    pub(super) fn counters(&self, links: &[Link]) -> MessageCounters {
        let state = self.state();
        let found = links.iter().filter_map(|link| state.links.get(link));
        found.map(|link| link.counters).fold(MessageCounters::default(), |sum, one| sum + one)
    }

    /// Ends all registrations, and writes the remaining messages to the log file.
    pub(super) fn close(&self) {
        self.state().close();
    }
}

impl Drop for Router {
    fn drop(&mut self) {
        self.timer.notify_one();
    }
}

/// Delivers each delayed message at its time, until the router is dropped.
async fn deliver_delayed(router: Weak<Router>, timer: Arc<Notify>) {
    let deliver = |router: Arc<Router>| {
        let mut switch = router.state();
        switch.deliver_due(router.now());
        switch.delayed.next_due().map(|due| router.origin + due.to_duration())
    };
    while let Some(next) = router.upgrade().map(deliver) {
        match next {
            Some(due) => _ = timeout_at(due, timer.notified()).await,
            None => timer.notified().await,
        }
    }
}
