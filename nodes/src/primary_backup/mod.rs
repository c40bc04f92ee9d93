//! Primary-backup replication: one server orders all changes and copies them to the others. A view
//! manager, or an election, decides which server that is.
//!
//! The idea is from Alsberg and Day, *A Principle for Resilient Sharing of Distributed Resources*
//! (1976). Numbered views follow Liskov and Cowling, *Viewstamped Replication Revisited* (2012),
//! but a single node forms them (`manager`), as in textbooks: while this node is down, no failover
//! happens.
//!
//! - The primary appends each change to its log and sends it to all backups (`primary`). A backup
//!   accepts updates of its own view only (`server`).
//! - A server that joins a view gets the entries that it lacks, or a snapshot (`state`).
//! - A server enters a view only when the view is durable, and never leads a view again after a
//!   restart. So every view has one primary process.
//!
//! [`PrimaryBackup`] has four forms, each an entry in the registry:
//!
//! | System | Acknowledged changes are on | The next primary is |
//! |---|---|---|
//! | `primary-backup` | all servers of the view | a backup with the state (`manager`) |
//! | `primary-backup-async` | the primary | the same |
//! | `primary-backup-bully` | a majority | the highest running server (`election`) |
//! | `primary-backup-elected` | a majority | the same, with the newest log (`take_over`) |
//!
//! The first form is linearizable while disks keep what was synced.
//!
//! ```text
//! run="tribunal run --system primary-backup --cluster sim --runs 200"
//! $run --nemesis isolate-leader,kill  # passes
//! $run --nemesis partition,wipe --overlap --strict-claim  # fails
//! ```

mod bugs;
mod core;
mod election;
mod explored;
mod form;
mod leadership;
mod manager;
mod message;
mod primary;
mod record;
mod recover;
mod request;
mod server;
mod state;
mod take_over;
#[cfg(test)]
mod tests;
mod view;

pub(crate) use bugs::{LOSSY_BUGS, NEWEST_LOG_BUGS};
pub use core::PrimaryBackup;
pub use form::{AllCopies, Copies, Form, Promotion};
pub use message::{Message, ServerState};
pub use record::Record;
pub use view::View;

use tribunal_history::{Claim, CoverageMark, FaultFamily};

use crate::lost_changes::linearizable_while_disks_keep_data;
use crate::machine::REPLICATED;
use crate::{
    Config, CoreInfo, LEADER_OPTIONS, NodeCount, NodeOption, bully, failure_detector, info,
};

/// The manager formed a new view.
const VIEW_CHANGED: CoverageMark = CoverageMark::new("view-changed");
/// A backup replaced a silent primary.
const BACKUP_PROMOTED: CoverageMark = CoverageMark::new("backup-promoted");
/// The required backups confirmed the view before a read.
const READ_CONFIRMED: CoverageMark = CoverageMark::new("read-confirmed-by-backups");
/// An elected server copied the log of another one before it led.
const NEWEST_LOG_COPIED: CoverageMark = CoverageMark::new("newest-log-copied");

/// Node of `primary-backup`, the synchronous form.
pub type Synchronous = PrimaryBackup<AllCopies>;

/// Supported numbers of nodes: the manager, a primary and at least one backup.
pub(crate) const NODES: NodeCount = NodeCount { min: 3, max: 9, default: 4 };

/// Supported numbers of nodes without a manager. Two servers could not replace a crashed one.
pub(crate) const SERVERS: NodeCount = NodeCount { min: 3, max: 9, default: 3 };

/// Faults that the claims of all forms cover: those after which synced data is still on the disk
/// and every node returns.
pub(crate) const FAULTS: [FaultFamily; 8] = [
    FaultFamily::Partition,
    FaultFamily::Client,
    FaultFamily::Kill,
    FaultFamily::Pause,
    FaultFamily::Clock,
    FaultFamily::Power,
    FaultFamily::Packet,
    FaultFamily::Disk,
];

/// Coverage marks that every form can reach, followed by the given ones.
macro_rules! marks {
    ($($own:expr),*) => {
        &[
            CoverageMark::SteppedDownUncommitted,
            CoverageMark::LogTruncated,
            CoverageMark::Compacted,
            CoverageMark::SnapshotSent,
            CoverageMark::SnapshotInstalled,
            CoverageMark::DuplicateAnswered,
            CoverageMark::SessionDropped,
            CoverageMark::Forwarded,
            CoverageMark::TornTailRepaired,
            $($own),*
        ]
    };
}
pub(crate) const ASYNCHRONOUS_MARKS: &[CoverageMark] =
    marks!(VIEW_CHANGED, BACKUP_PROMOTED, failure_detector::SERVER_SUSPECTED);
pub(crate) const BULLY_MARKS: &[CoverageMark] = marks!(
    READ_CONFIRMED,
    CoverageMark::ElectionWon,
    CoverageMark::ElectionLost,
    bully::HALTED,
    bully::OUTDATED
);
pub(crate) const ELECTED_MARKS: &[CoverageMark] = marks!(
    NEWEST_LOG_COPIED,
    READ_CONFIRMED,
    CoverageMark::ElectionWon,
    CoverageMark::ElectionLost,
    bully::HALTED,
    bully::OUTDATED
);

/// Options of the forms with a view manager.
pub(crate) const OPTIONS: &[NodeOption] = &{
    const ALL: [NodeOption; LEADER_OPTIONS.len() + 1] =
        info::leader_options_and([failure_detector::PHI]);
    ALL
};

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "primary-backup",
    about: "a primary that waits for its backups, and a manager that replaces silent servers",
    nodes: NODES,
    objects: REPLICATED,
    bugs: bugs::BUGS,
    marks: marks!(
        VIEW_CHANGED,
        BACKUP_PROMOTED,
        failure_detector::SERVER_SUSPECTED,
        READ_CONFIRMED
    ),
    options: OPTIONS,
    claim,
};

fn claim(_: &Config) -> Claim {
    linearizable_while_disks_keep_data(FAULTS.to_vec())
}
