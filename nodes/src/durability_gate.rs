//! Delays messages and answers until the writes they depend on are durable.
//!
//! Many bugs of consensus implementations are a message sent before a write was synced: a vote that
//! a crash then erases, or an acknowledged entry that is lost. A core therefore only names the
//! write that each message waits for. This gate does the waiting for the node runtime, the
//! simulator and the tests.
//!
//! The gate itself does no I/O and uses no time.

use std::collections::BTreeSet;

use tribunal_history::NodeId;

use crate::{ClientId, Core, Effect, WriteId};

/// Effects of one incarnation that wait for a write.
///
/// Waiting effects for the same peer or client are released in the order of issue, even if a later
/// effect names an earlier write. An effect whose write is already durable when it is issued passes
/// at once and can overtake waiting effects. Timers and writes never wait.
///
/// The gate keeps every effect until its write is durable and drops none. Its size is bounded only
/// by the core's limits on pending requests and messages in flight. After a crash the gate is
/// discarded together with the core.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DurabilityGate<C: Core> {
    durable: WriteId,
    waiting: Vec<Effect<C>>,
}

/// Receiver of a waiting effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Destination {
    Peer(NodeId),
    Client(ClientId),
}

impl<C: Core> Default for DurabilityGate<C> {
    fn default() -> Self {
        DurabilityGate { durable: WriteId::NONE, waiting: Vec::new() }
    }
}

impl<C: Core> DurabilityGate<C> {
    /// Creates an empty gate for the start of an incarnation.
    pub fn new() -> Self {
        Self::default()
    }

    /// Takes a core's effects and appends those that need not wait to `ready`, both in order.
    ///
    /// Takes time linear in the number of effects.
    pub fn admit(
        &mut self,
        effects: impl IntoIterator<Item = Effect<C>>,
        ready: &mut Vec<Effect<C>>,
    ) {
        for effect in effects {
            if self.must_wait(&effect) { self.hold(effect) } else { ready.push(effect) }
        }
    }

    /// Whether a new effect names a write that is not durable. A driver must then pass it to
    /// [`DurabilityGate::hold`]; it executes other effects at once.
    pub fn must_wait(&self, effect: &Effect<C>) -> bool {
        wait_of(effect).is_some_and(|(_, after)| after > self.durable)
    }

    /// Keeps an effect that [must wait](DurabilityGate::must_wait) until its write is durable.
    pub fn hold(&mut self, effect: Effect<C>) {
        self.waiting.push(effect);
    }

    /// Records that every write up to `id` is durable, and appends the released effects to `ready`
    /// in the order of issue. A number lower than an earlier one has no effect.
    ///
    /// Takes O(n log d) time for `n` waiting effects to `d` receivers.
    pub fn durable(&mut self, id: WriteId, ready: &mut Vec<Effect<C>>) {
        if id <= self.durable {
            return;
        }
        self.durable = id;
        // Usually the writes of the effects are in order, so that a prefix is released and no more.
        let is_free = |effect: &Effect<C>| wait_of(effect).is_none_or(|(_, after)| after <= id);
        let mut free = 0;
        while self.waiting.get(free).is_some_and(is_free) {
            free += 1;
        }
        for effect in self.waiting.drain(..free) {
            ready.push(effect);
        }
        if !self.waiting.iter().any(is_free) {
            return;
        }
        let mut blocked = BTreeSet::new();
        for effect in std::mem::take(&mut self.waiting) {
            let Some((destination, after)) = wait_of(&effect) else {
                unreachable!("invariant: only sends and replies ever wait");
            };
            // An effect also waits if an earlier one for the same receiver does, to keep the order.
            if after > id || blocked.contains(&destination) {
                blocked.insert(destination);
                self.waiting.push(effect);
            } else {
                ready.push(effect);
            }
        }
    }

    /// Latest write known to be durable.
    pub const fn durable_up_to(&self) -> WriteId {
        self.durable
    }

    /// Renumbers the writes so that the first one after the last durable write gets number 1.
    pub(crate) fn renumber_writes(&mut self) {
        let durable = std::mem::replace(&mut self.durable, WriteId::NONE);
        for effect in &mut self.waiting {
            if let Effect::Send { after, .. } | Effect::Reply { after, .. } = effect {
                *after = after.behind(durable);
            }
        }
    }

    /// Number of waiting effects.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }
}

/// Receiver of an effect and the write it waits for; `None` for writes and timers, which never
/// wait.
fn wait_of<C: Core>(effect: &Effect<C>) -> Option<(Destination, WriteId)> {
    match effect {
        Effect::Send { to, after, .. } => Some((Destination::Peer(*to), *after)),
        Effect::Reply { client, after, .. } => Some((Destination::Client(*client), *after)),
        Effect::Write { .. } | Effect::Timer { .. } => None,
    }
}

#[cfg(test)]
mod tests;
