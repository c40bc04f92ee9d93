//! Several Raft groups on the same nodes, as in databases that partition their keys.
//!
//! Its claim is that of Raft, and the same faults break it.

use tribunal_history::{BugInfo, CoverageMark};

use crate::groups::{DROPS_OTHERS, GROUPS_MAX, Groups};
use crate::machine::REPLICATED;
use crate::raft::Raft;
use crate::{CoreInfo, LEADER_OPTIONS, NodeCount, NodeOption, info};

/// Node that belongs to several Raft groups.
pub type MultiRaft = Groups<Raft>;

pub(crate) const GROUPS: NodeOption = NodeOption::new(
    "groups",
    "number of Raft groups that the keys are distributed over",
    (1, GROUPS_MAX),
    |it, n| {
        it.groups = n as u16;
    },
);

const CHECKPOINT_DROPS_OTHERS: BugInfo = BugInfo {
    name: DROPS_OTHERS,
    about: "when one group compacts its log, the node loses the data of the other groups on its disk",
    nemesis: "restart-storm",
    workload: "register",
    options: &["compact-entries=100"],
    flags: &[],
    seen_in: "a risk of every store that several replicas share",
};

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "multi-raft",
    about: "several Raft groups on the same nodes, each with a leader and a part of the keys",
    nodes: NodeCount { min: 1, max: 9, default: 5 },
    objects: REPLICATED,
    bugs: &[CHECKPOINT_DROPS_OTHERS],
    marks: CoverageMark::ALL,
    options: &{
        let mut all = [GROUPS; LEADER_OPTIONS.len() + 1];
        let mut place = 0;
        while place < LEADER_OPTIONS.len() {
            all[place + 1] = LEADER_OPTIONS[place];
            place += 1;
        }
        all
    },
    claim: info::linearizable,
};
