//! A node's copy of the data, and its exchange with other copies.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::Value;

use super::crdt::{Dot, Objects, Update};
use crate::Config;

/// For each replica, the number up to which a copy has merged all its updates.
pub(super) type Versions = BTreeMap<u64, u64>;

/// Updates of one replica with numbers in `(after, until]`, without those that later ones replace.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Delta {
    replica: u64,
    after: u64,
    until: u64,
    updates: Vec<(u64, Value, Update)>,
}

/// Copy of all objects.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Replica {
    /// Name of this copy. A node with an empty disk takes a new one.
    pub(super) name: Option<u64>,
    pub(super) versions: Versions,
    /// Updates that other copies may need, each with its key.
    updates: BTreeMap<Dot, (Value, Update)>,
    pub(super) objects: Objects,
}

impl Replica {
    pub(super) fn new(config: &Config) -> Replica {
        let (versions, updates) = (Versions::new(), BTreeMap::new());
        Replica { name: None, versions, updates, objects: Objects::new(config) }
    }

    /// Delta with this copy's next update.
    pub(super) fn next_delta(&self, key: Value, update: Update) -> Delta {
        let replica = self.name.unwrap_or_default();
        let after = self.versions.get(&replica).copied().unwrap_or(0);
        Delta { replica, after, until: after + 1, updates: vec![(after + 1, key, update)] }
    }

    pub(super) fn merge(&mut self, delta: &Delta) {
        for (number, key, update) in &delta.updates {
            let dot = (delta.replica, *number);
            self.updates.insert(dot, (key.clone(), update.clone()));
            for replaced in self.objects.merge(dot, key, update) {
                self.updates.remove(&replaced);
            }
        }
        // A delta for a copy that has since lost its disk would leave a gap.
        let version = self.versions.entry(delta.replica).or_default();
        if delta.after <= *version {
            *version = delta.until.max(*version);
        }
    }

    /// Whether a copy with these versions has an update that this one lacks.
    pub(super) fn is_behind(&self, other: &Versions) -> bool {
        other.iter().any(|(replica, version)| self.versions.get(replica).unwrap_or(&0) < version)
    }

    /// Updates that a copy with these versions lacks: the first `most` of each replica.
    pub(super) fn deltas_for(&self, other: &Versions, most: usize) -> Vec<Delta> {
        let delta = |(&replica, &version): (&u64, &u64)| {
            let after =
                Some(other.get(&replica).copied().unwrap_or(0)).filter(|it| *it < version)?;
            let mut missing = self.updates.range((replica, after + 1)..=(replica, version));
            let sent = missing.by_ref().take(most);
            let updates: Vec<_> =
                sent.map(|(dot, (key, it))| (dot.1, key.clone(), it.clone())).collect();
            let until = missing.next().map_or(version, |(dot, _)| dot.1 - 1);
            Some(Delta { replica, after, until, updates })
        };
        self.versions.iter().filter_map(delta).collect()
    }
}
