//! Recovery of a node from its disk.

use std::collections::BTreeMap;

use tribunal_history::{NodeId, Value};

use super::bugs::Planted;
use super::instance::Instance;
use super::{Paxos, Record};
use crate::machine::decode;
use crate::{Config, Recovered, Refused};

/// Restores the promises, votes and decisions of the last checkpoint and the records since.
pub(super) fn recover(
    config: &Config,
    me: NodeId,
    disk: Recovered<Record>,
) -> Result<Paxos, Refused> {
    if !config.nodes.contains(&me) {
        return Err(refused(format!("{me} is not in the cluster")));
    }
    let mut instances: BTreeMap<Value, Instance> = match &disk.snapshot {
        Some(bytes) => decode(bytes).map_err(|error| refused(error.to_string()))?,
        None => BTreeMap::new(),
    };
    let planted = Planted::of(config);
    for record in disk.records {
        let key = record.key().clone();
        let (was, known) = match instances.remove(&key).unwrap_or_default() {
            Instance::Open { promised, vote } => (promised, vote),
            Instance::Decided(_) if planted.forgets_state => Default::default(),
            Instance::Decided(_) => {
                return Err(refused(format!("a record on disk for key {key} after its decision")));
            }
        };
        let (promised, vote) = match record {
            Record::Promise { ballot, .. } => (ballot, known),
            Record::Vote { vote, .. } => (vote.ballot, Some(vote)),
        };
        if promised < was {
            let (ballot, was) = (promised.0, was.0);
            return Err(refused(format!(
                "ballot {ballot} for key {key} on disk after a promise of {was}"
            )));
        }
        instances.insert(key, Instance::Open { promised, vote });
    }
    Ok(Paxos::with(config, me, instances, disk.repaired))
}

fn refused(reason: String) -> Refused {
    Refused { reason }
}
