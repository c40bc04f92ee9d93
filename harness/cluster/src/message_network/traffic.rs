//! Counts of the messages of a run. They are complete even if the log of messages is full.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::transfer::Transfer;

/// Name of the file with the counts in the run's folder. See `docs/maelstrom.md`.
pub const TRAFFIC_FILE: &str = "traffic.json";

/// Maximum number of names in one table, and of bytes in a name. Others are counted together.
const NAMES_MAX: usize = 128;

/// Counts of messages.
#[derive(Default)]
pub(super) struct Traffic {
    /// Messages between servers, and messages from or to clients.
    sent: [u64; 2],
    received: [u64; 2],
    /// Messages between servers by their type.
    types: BTreeMap<String, u64>,
    /// Messages between servers by their `src`.
    senders: BTreeMap<String, u64>,
    /// Messages that were lost because a queue was full.
    pub(super) overflowed: u64,
}

impl Traffic {
    /// Id of the next message: the number of earlier ones.
    pub(super) const fn next_id(&self) -> u64 {
        self.sent[0] + self.sent[1]
    }

    pub(super) fn count_sent(&mut self, transfer: &Transfer, kind: &str) {
        self.sent[usize::from(transfer.involves_client())] += 1;
        if !transfer.involves_client() {
            count(&mut self.types, if kind.is_empty() { "(no type)" } else { kind });
            count(&mut self.senders, &transfer.src);
        }
    }

    pub(super) fn count_received(&mut self, transfer: &Transfer) {
        self.received[usize::from(transfer.involves_client())] += 1;
    }

    /// Content of [`TRAFFIC_FILE`].
    pub(super) fn json(&self) -> Value {
        let table = |counts: &BTreeMap<String, u64>| {
            let mut table = Map::new();
            counts.iter().for_each(|(name, count)| _ = table.insert(name.clone(), json!(count)));
            table
        };
        let part = |at: usize| json!({ "sent": self.sent[at], "received": self.received[at] });
        json!({
            "servers": part(0),
            "clients": part(1),
            "types": table(&self.types),
            "senders": table(&self.senders),
            "overflowed": self.overflowed,
        })
    }
}

fn count(counts: &mut BTreeMap<String, u64>, name: &str) {
    if let Some(count) = counts.get_mut(name) {
        return *count += 1;
    }
    let fits = counts.len() < NAMES_MAX && name.len() <= NAMES_MAX;
    *counts.entry(if fits { name } else { "(others)" }.to_owned()).or_default() += 1;
}
