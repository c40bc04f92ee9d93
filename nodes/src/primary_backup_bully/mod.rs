//! Primary-backup replication whose primary is elected by the bully algorithm, as textbooks often
//! have it: the running server with the highest id leads at once, with the log that it has.
//!
//! Acknowledged changes are on a majority, and are lost nevertheless: n3 leads and confirms a
//! change that n1 has. n3 crashes. n2 wins against n1, leads without the change, and overwrites the
//! log of n1. [`crate::primary_backup_elected`] is the safe form.
//!
//! A simulated network with `loss-ppm`, `delay=tail` or `delay=uneven` can cause a failover without
//! any fault.
//!
//! ```text
//! run="tribunal run --system primary-backup-bully --cluster sim --runs 200"
//! $run --nemesis client-cut  # passes
//! $run --nemesis isolate-leader --strict-claim  # fails
//! ```

use tribunal_history::{Claim, FaultFamily, Promise};

use crate::lost_changes::nothing_invented;
use crate::machine::REPLICATED;
use crate::primary_backup::{self, Copies, Form, LOSSY_BUGS, PrimaryBackup, Promotion};
use crate::{Config, CoreInfo, LEADER_OPTIONS};

/// Node of a cluster whose highest running server leads with its own log.
pub type HighestLeads = PrimaryBackup<Highest>;

/// Replication to a majority, led by the running server with the highest id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Highest;

impl Form for Highest {
    const COPIES: Copies = Copies::Majority;
    const PROMOTION: Promotion = Promotion::Highest;
}

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "primary-backup-bully",
    about: "a primary elected by bully, as often taught: the highest server leads with its own log",
    nodes: primary_backup::SERVERS,
    objects: REPLICATED,
    bugs: LOSSY_BUGS,
    marks: primary_backup::BULLY_MARKS,
    options: LEADER_OPTIONS,
    claim,
};

/// Linearizable under client faults, which never change the primary. Under other faults changes may
/// be lost, but none is invented.
fn claim(_: &Config) -> Claim {
    let mut claim = Claim::one(vec![FaultFamily::Client], Promise::Linearizable);
    claim.rungs.push(nothing_invented(primary_backup::FAULTS.to_vec()));
    claim
}
