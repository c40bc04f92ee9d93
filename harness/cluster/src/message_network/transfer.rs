//! Messages in transit, and the queue in which they wait for their time.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Link, Message, Nanos};

use super::Body;

/// Maximum memory of the delayed messages, in bytes. Further ones are lost.
const DELAYED_BYTES_MAX: usize = 512 << 20;

/// A message in transit.
#[derive(Clone)]
pub(super) struct Transfer {
    pub(super) message: Message,
    pub(super) link: Link,
    pub(super) src: String,
    pub(super) dest: String,
    /// Line that the receiver gets. It ends with the body, a brace and a line break.
    pub(super) line: Vec<u8>,
    pub(super) body_bytes: usize,
    pub(super) request: Option<Request>,
    /// Part of the delay that is no fault.
    pub(super) latency: Nanos,
    /// Whether the message is exempt from all faults.
    pub(super) is_exempt: bool,
}

/// Request that the network may have to answer.
#[derive(Clone)]
pub(super) enum Request {
    /// Request of a client, with the text of its `msg_id`.
    OfClient(String),
    ToService(Body),
}

/// Whether a name in a message is that of a client.
pub(super) fn is_client(name: &str) -> bool {
    name.starts_with('c')
}

impl Transfer {
    pub(super) fn involves_client(&self) -> bool {
        is_client(&self.src) || is_client(&self.dest)
    }

    fn bytes(&self) -> usize {
        size_of::<Transfer>() + self.message.label.len() + self.line.len()
    }
}

/// Delayed messages. Those that are due at the same time keep the order of sending.
#[derive(Default)]
pub(super) struct DelayQueue {
    /// Messages by the time at which they are due, and their number.
    waiting: BTreeMap<(Nanos, u64), Box<Transfer>>,
    pushed: u64,
    bytes: usize,
}

impl DelayQueue {
    pub(super) const fn is_full(&self) -> bool {
        self.bytes >= DELAYED_BYTES_MAX
    }

    pub(super) fn push(&mut self, due: Nanos, transfer: Transfer) {
        self.pushed += 1;
        self.bytes += transfer.bytes();
        self.waiting.insert((due, self.pushed), Box::new(transfer));
    }

    pub(super) fn next_due(&self) -> Option<Nanos> {
        self.waiting.first_key_value().map(|((due, _), _)| *due)
    }

    /// Removes the first message that is due at `now`.
    pub(super) fn pop(&mut self, now: Nanos) -> Option<Transfer> {
        let transfer = self.waiting.first_entry().filter(|it| it.key().0 <= now)?.remove();
        self.bytes -= transfer.bytes();
        Some(*transfer)
    }

    /// Lets the messages of these links wait only for their latency.
    pub(super) fn release(&mut self, links: &BTreeSet<Link>) {
        let freed: Vec<_> = self.waiting.extract_if(.., |_, it| links.contains(&it.link)).collect();
        for ((_, number), transfer) in freed {
            self.waiting.insert((transfer.message.sent + transfer.latency, number), transfer);
        }
    }
}
