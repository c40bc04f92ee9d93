//! Entries of both protocols in the registry, and their claims.

use tribunal_history::{Claim, ClaimLevel, CoverageMark, FaultFamily, Object, Promise};

use super::options::{SHARDS, TERMINATION, TIMEOUT, VIRTUAL_NODES};
use super::{Termination, bugs};
use crate::info::{self, leader_options_and};
use crate::lost_changes::{after_data_loss, nothing_invented};
use crate::multi_raft::GROUPS;
use crate::{Config, CoreInfo, Invariant, LEADER_OPTIONS, NodeCount, NodeOption};

/// Registry module of two-phase commit.
pub(crate) mod two_phase {
    pub(crate) use crate::commit::Commit;

    use super::*;

    const OPTIONS: [NodeOption; LEADER_OPTIONS.len() + 4] =
        leader_options_and([SHARDS, GROUPS, VIRTUAL_NODES, TIMEOUT]);

    pub(crate) const INFO: CoreInfo = CoreInfo {
        name: "two-phase-commit",
        about: "transactions across shards, by two-phase commit with presumed abort",
        nodes: NodeCount { min: 1, max: 9, default: 5 },
        objects: &[Object::Bank, Object::MultiList, Object::MultiRegister, Object::ShardedBank],
        bugs: bugs::OF_TWO_PHASES,
        marks: MARKS,
        options: &OPTIONS,
        claim,
    };
}

/// Registry module of three-phase commit.
pub(crate) mod three_phase {
    pub(crate) use crate::commit::Commit;

    use super::*;

    const OPTIONS: [NodeOption; LEADER_OPTIONS.len() + 5] =
        leader_options_and([TERMINATION, SHARDS, GROUPS, VIRTUAL_NODES, TIMEOUT]);

    pub(crate) const INFO: CoreInfo = CoreInfo {
        name: "three-phase-commit",
        about: "transactions across shards, by three-phase commit with a termination protocol",
        bugs: bugs::OF_THREE_PHASES,
        options: &OPTIONS,
        ..two_phase::INFO
    };
}

const MARKS: &[CoverageMark] = &[
    super::ALL_VOTES_IN,
    super::FIRST_COMMIT,
    super::IN_DOUBT,
    super::DOUBT_RESOLVED,
    super::SLOT_MOVED,
    super::PREPARED_MOVED,
    CoverageMark::Compacted,
    CoverageMark::TornTailRepaired,
];

/// Anomalies of a transaction that only some participants commit, besides those of lost changes.
const HALF_COMMITS: [&str; 3] = [Invariant::Atomicity.as_str(), "wrong total", "G1a"];

/// Two phases and quorums are never half done, but may block. The other forms of three-phase commit
/// never block, but take a silent participant for crashed.
fn claim(config: &Config) -> Claim {
    use FaultFamily::{Client, Kill, Power};
    let all = info::linearizable(config).rungs.swap_remove(0).faults;
    let (non_blocking, atomic) = match config.commit.termination {
        None | Some(Termination::Quorum) => (vec![Client], all.clone()),
        // A Raft group is silent during an election.
        Some(Termination::Backup) if !config.commit.is_replicated => {
            (vec![Client, Kill, Power], vec![Client, Kill, Power])
        }
        Some(Termination::Backup | Termination::Timeouts) => (vec![Client], vec![Client]),
    };
    let mut weaker = Vec::new();
    if atomic != all {
        weaker.push(nothing_invented(all.clone()));
    }
    weaker.push(after_data_loss(&all));
    for level in &mut weaker {
        level.allows.extend(HALF_COMMITS.map(str::to_owned));
    }
    let mut rungs = vec![
        ClaimLevel::new(non_blocking, Promise::NonBlocking),
        ClaimLevel::new(atomic, Promise::StrictSerializable),
    ];
    rungs.append(&mut weaker);
    if !config.commit.is_replicated {
        allow_lost_shards(&mut rungs);
    }
    for level in &mut rungs[1..] {
        level.by_design = vec!["blocked".to_owned()];
    }
    Claim { rungs }
}

/// A node that leaves for good takes the only copy of its shard along. So the first level that
/// covers this becomes two, of which the second promises the same without progress.
fn allow_lost_shards(rungs: &mut Vec<ClaimLevel>) {
    let covers = |level: &ClaimLevel| level.faults.contains(&FaultFamily::Membership);
    let Some(first) = rungs.iter().position(covers) else { return };
    let mut without_progress = rungs[first].clone();
    without_progress.allows.push("progress".to_owned());
    rungs[first].faults.retain(|family| *family != FaultFamily::Membership);
    rungs.insert(first + 1, without_progress);
}
