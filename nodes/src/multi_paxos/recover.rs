//! Recovery of a node from its disk.

use std::collections::BTreeMap;
use std::sync::Arc;

use tribunal_history::NodeId;

use super::bugs::Planted;
use super::core::RoleState;
use super::{Ballot, MultiPaxos, Record};
use crate::machine::{Machine, decode};
use crate::relay::Relay;
use crate::snapshot_transfer::Snapshot;
use crate::{Config, Recovered, Refused};

/// Restores snapshot, promise and votes. The disk does not show which votes after the snapshot were
/// chosen; the node learns it from the next leader.
pub(super) fn recover(
    config: &Config,
    me: NodeId,
    disk: Recovered<Record>,
) -> Result<MultiPaxos, Refused> {
    if !config.nodes.contains(&me) {
        return Err(refused(format!("{me} is not in the cluster")));
    }
    let machine = match &disk.snapshot {
        Some(bytes) => decode::<Machine>(bytes).and_then(|machine| machine.completed(config)),
        None => Ok(Machine::new(config)),
    };
    let machine = machine.map_err(|error| refused(error.to_string()))?;
    let index = machine.applied();
    let (mut promised, mut votes) = (Ballot::default(), BTreeMap::new());
    for record in disk.records {
        match record {
            Record::Promise(ballot) if ballot < promised => {
                return Err(refused(format!(
                    "a promise of ballot {} on disk after one of {}",
                    ballot.0, promised.0
                )));
            }
            Record::Promise(ballot) => promised = ballot,
            Record::Vote { slot, vote } if vote.ballot > promised => {
                return Err(refused(format!(
                    "a vote for slot {slot} in ballot {}, and only {} is promised",
                    vote.ballot.0, promised.0
                )));
            }
            Record::Vote { slot, vote } => {
                votes.insert(slot, vote);
            }
        }
    }
    Ok(MultiPaxos {
        config: Arc::new(config.clone()),
        planted: Planted::of(config),
        me,
        promised,
        votes: votes.into_iter().filter(|(slot, _)| *slot > index).collect(),
        compacted: index,
        machine,
        saved: disk.snapshot.map(|bytes| Snapshot { index, bytes }),
        role: RoleState::Follower,
        noted_ballot: promised,
        last_contact: None,
        incoming: None,
        lagged_at: None,
        relay: Relay::default(),
        repaired: disk.repaired,
    })
}

fn refused(reason: String) -> Refused {
    Refused { reason }
}
