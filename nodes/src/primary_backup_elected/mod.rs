//! Primary-backup replication whose primary is elected by the bully algorithm, in a safe form: the
//! elected server copies the newest log of a majority before it leads.
//!
//! Every majority has a server with each acknowledged change, so none is lost.
//! [`crate::primary_backup_bully`] is the same without this step.
//!
//! ```text
//! run="tribunal run --system primary-backup-elected --cluster sim --runs 200"
//! $run --nemesis isolate-leader  # passes
//! $run --nemesis isolate-leader --bug pb.no_newest_log  # fails
//! ```

use tribunal_history::Claim;

use crate::lost_changes::linearizable_while_disks_keep_data;
use crate::machine::REPLICATED;
use crate::primary_backup::{self, Copies, Form, NEWEST_LOG_BUGS, PrimaryBackup, Promotion};
use crate::{Config, CoreInfo, LEADER_OPTIONS};

/// Node of a cluster whose highest running server leads after copying the newest log.
pub type NewestLogLeads = PrimaryBackup<NewestLog>;

/// Replication to a majority, led by the running server with the highest id, which first copies the
/// newest log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NewestLog;

impl Form for NewestLog {
    const COPIES: Copies = Copies::Majority;
    const PROMOTION: Promotion = Promotion::HighestWithNewestLog;
}

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "primary-backup-elected",
    about: "a primary elected by bully, which copies the newest log of a majority before it leads",
    nodes: primary_backup::SERVERS,
    objects: REPLICATED,
    bugs: NEWEST_LOG_BUGS,
    marks: primary_backup::ELECTED_MARKS,
    options: LEADER_OPTIONS,
    claim,
};

fn claim(_: &Config) -> Claim {
    linearizable_while_disks_keep_data(primary_backup::FAULTS.to_vec())
}
