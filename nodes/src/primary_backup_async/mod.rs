//! Asynchronous primary-backup replication: the primary acknowledges a change before its backups
//! have it.
//!
//! A backup that replaces the primary may lack changes that clients know to be done.
//!
//! A simulated network with `loss-ppm`, `delay=tail` or `delay=uneven` can cause a failover without
//! any fault.
//!
//! ```text
//! run="tribunal run --system primary-backup-async --cluster sim --runs 200"
//! $run --nemesis client-cut  # passes
//! $run --nemesis isolate-leader --strict-claim  # fails
//! ```

use tribunal_history::{Claim, ClaimLevel, FaultFamily, FaultLimit, Promise};

use crate::lost_changes::nothing_invented;
use crate::machine::REPLICATED;
use crate::primary_backup::{self, Copies, Form, LOSSY_BUGS, PrimaryBackup, Promotion};
use crate::{Config, CoreInfo};

/// Node of `primary-backup-async`, the asynchronous form.
pub type Asynchronous = PrimaryBackup<OneCopy>;

/// Replication that acknowledges a change once the primary has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct OneCopy;

impl Form for OneCopy {
    const COPIES: Copies = Copies::Primary;
    const PROMOTION: Promotion = Promotion::Manager;
}

/// Faults after which the manager suspects no server that works and can reach it, so that an
/// unaffected primary stays.
const FAULTS_WITHOUT_FALSE_SUSPICION: [FaultFamily; 5] = [
    FaultFamily::Partition,
    FaultFamily::Client,
    FaultFamily::Kill,
    FaultFamily::Power,
    FaultFamily::Disk,
];

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "primary-backup-async",
    about: "a primary that answers before its backups have the change",
    nodes: primary_backup::NODES,
    objects: REPLICATED,
    bugs: LOSSY_BUGS,
    marks: primary_backup::ASYNCHRONOUS_MARKS,
    options: primary_backup::OPTIONS,
    claim,
};

/// Linearizable while the same server is the primary, which client faults never change. Otherwise
/// changes may be lost, but none is invented.
fn claim(_: &Config) -> Claim {
    let mut claim = Claim::one(vec![FaultFamily::Client], Promise::Linearizable);
    claim.rungs.push(ClaimLevel {
        limits: vec![FaultLimit::SparesLeader],
        ..ClaimLevel::new(FAULTS_WITHOUT_FALSE_SUSPICION.to_vec(), Promise::Linearizable)
    });
    claim.rungs.push(nothing_invented(primary_backup::FAULTS.to_vec()));
    claim
}
