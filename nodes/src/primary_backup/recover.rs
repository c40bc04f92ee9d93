//! Recovery of a node from its disk.

use std::marker::PhantomData;
use std::sync::Arc;

use tribunal_history::NodeId;

use super::bugs::Planted;
use super::core::RoleState;
use super::election::Elector;
use super::manager::Manager;
use super::server::Following;
use super::{Form, PrimaryBackup, Promotion, Record, View, state};
use crate::durability::Durability;
use crate::machine::Machine;
use crate::raft::log::Log;
use crate::relay::Relay;
use crate::snapshot_transfer::Snapshot;
use crate::{Config, Core as _, Recovered, Refused};

/// Restores view, snapshot and log. A server applies the entries that it knew to be committed.
pub(super) fn recover<F: Form>(
    config: &Config,
    me: NodeId,
    disk: Recovered<Record>,
) -> Result<PrimaryBackup<F>, Refused> {
    if !config.nodes.contains(&me) {
        return Err(refused(format!("{me} is not in the cluster")));
    }
    let (mut log, mut machine) = (Log::default(), Machine::new(config));
    if let Some(bytes) = &disk.snapshot {
        let (end, restored) = state::decode_snapshot::<F>(config, bytes)
            .map_err(|error| refused(error.to_string()))?;
        (log, machine) = (Log::starting_at(end), restored);
    }
    let snapshot = log.base().index;
    let (mut view, mut committed) = (View::none(config.nodes[0]), snapshot);
    let mut elections = Vec::new();
    for record in disk.records {
        match record {
            Record::View(next) if next.number < view.number => {
                let (later, earlier) = (next.number, view.number);
                return Err(refused(format!("view {later} on disk after view {earlier}")));
            }
            Record::View(next) => view = next,
            Record::Election(record) => elections.push(record),
            Record::Entry { index, entry, committed: known } => {
                let last = log.last().index;
                if index <= snapshot || index > last + 1 {
                    return Err(refused(format!(
                        "entry {index} on disk behind a log from {snapshot} to {last}"
                    )));
                }
                log.truncate(index);
                log.push(entry);
                committed = committed.max(known.min(index));
            }
        }
    }
    let planted = Planted::of(config);
    if planted.truncate_to_committed {
        log.truncate(committed + 1);
    }
    for index in snapshot + 1..=committed.min(log.last().index) {
        match log.entry(index).map(|entry| &*entry.payload) {
            Some(crate::raft::Payload::Input(input)) => {
                machine.apply(index, input);
            }
            _ => machine.skip(index),
        }
    }
    let has_manager = F::PROMOTION == Promotion::Manager;
    let role = match has_manager && me == config.nodes[0] {
        true => RoleState::Manager(Manager::default()),
        false => RoleState::Backup(Following::default()),
    };
    let elector = match has_manager {
        true => None,
        false => {
            let disk = Recovered { records: elections, ..Recovered::default() };
            Some(Elector::recover(config, me, disk)?)
        }
    };
    Ok(PrimaryBackup {
        config: Arc::new(config.clone()),
        planted,
        me,
        view,
        next_view: None,
        durability: Durability::recovered(log.last().index),
        committed: machine.applied(),
        log,
        machine,
        saved: disk.snapshot.map(|bytes| Snapshot { index: snapshot, bytes }),
        role,
        elector,
        relay: Relay::default(),
        repaired: disk.repaired,
        form: PhantomData,
    })
}

fn refused(reason: String) -> Refused {
    Refused { reason }
}
