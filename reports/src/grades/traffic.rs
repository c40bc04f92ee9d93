//! Counts of the messages of a run, as its `traffic.json` has them.

use serde_json::Value as Json;

use super::ranking;
use crate::text::counted;

/// Messages of one class.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counts {
    pub(crate) sent: u64,
    pub(crate) received: u64,
}

impl Counts {
    /// Messages of both classes.
    pub(crate) fn and(self, other: Counts) -> Counts {
        let sent = self.sent.saturating_add(other.sent);
        Counts { sent, received: self.received.saturating_add(other.received) }
    }
}

/// Counts of all messages.
#[derive(Debug)]
pub(super) struct Traffic {
    /// Messages between nodes, and between nodes and services.
    pub(super) servers: Counts,
    pub(super) clients: Counts,
    /// Messages that were lost because a queue of the harness was full.
    pub(super) overflowed: u64,
    types: String,
    senders: String,
}

impl Traffic {
    pub(super) fn new(file: &Json) -> Option<Traffic> {
        let counts = |class: &str| {
            let count = |name: &str| file[class][name].as_u64();
            Some(Counts { sent: count("sent")?, received: count("received")? })
        };
        let ranked = |table: &str| {
            let rows = file[table].as_object()?.iter();
            Some(ranking(
                rows.map(|it| (it.0.clone(), it.1.as_u64().unwrap_or(0))).collect::<Vec<_>>(),
            ))
        };
        Some(Traffic {
            servers: counts("servers")?,
            clients: counts("clients")?,
            overflowed: file["overflowed"].as_u64()?,
            types: ranked("types")?,
            senders: ranked("senders")?,
        })
    }

    pub(super) fn explanation(&self, operations: u64) -> Vec<String> {
        let messages = counted(self.servers.sent, "message", "messages");
        let operations = counted(operations, "operation", "operations");
        let mut sentences = vec![format!("Servers sent each other {messages} for {operations}.")];
        if self.servers.sent > 0 {
            sentences.push(format!("By type: {}.", self.types));
            sentences.push(format!("By src, as named in messages: {}.", self.senders));
        }
        sentences
    }
}
