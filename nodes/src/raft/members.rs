//! Members of the cluster, and the log entries that change them (thesis, chapter 4).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tribunal_history::NodeId;

use crate::quorum::reached_by_majority;

/// Members of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Members {
    /// Nodes whose votes count, in order.
    pub voters: Vec<NodeId>,
    /// During a change by joint consensus, the voters before the change. Decisions then need a
    /// majority of both lists. Otherwise empty.
    pub outgoing: Vec<NodeId>,
    /// Nodes that receive the log but have no vote, in order.
    pub learners: Vec<NodeId>,
}

impl Members {
    /// Members that all vote.
    pub(super) fn voting(voters: Vec<NodeId>) -> Members {
        Members { voters, outgoing: Vec::new(), learners: Vec::new() }
    }

    /// Whether a change by joint consensus is half done.
    pub(super) fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the node's vote counts.
    pub(super) fn is_voter(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.outgoing.contains(&node)
    }

    /// Whether the node receives the log.
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.is_voter(node) || self.learners.contains(&node)
    }

    /// Nodes whose votes count, in order.
    pub(super) fn all_voters(&self) -> BTreeSet<NodeId> {
        self.voters.iter().chain(&self.outgoing).copied().collect()
    }

    /// Highest number that a majority has reached, during a joint change a majority of each list.
    /// `of` returns the number of a node.
    pub(super) fn reached_by_majority(&self, of: impl Fn(NodeId) -> u64) -> u64 {
        let reached = |voters: &[NodeId]| reached_by_majority(voters.iter().map(|node| of(*node)));
        let by_new = reached(&self.voters);
        if self.is_joint() { by_new.min(reached(&self.outgoing)) } else { by_new }
    }

    /// Whether these nodes are a majority, during a joint change a majority of each list.
    pub(super) fn have_majority(&self, nodes: &BTreeSet<NodeId>) -> bool {
        self.reached_by_majority(|node| u64::from(nodes.contains(&node))) == 1
    }
}

/// Committed members, and those of later entries.
///
/// A change takes effect when its entry is *appended*, and is undone if the entry is removed again.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct MemberLog {
    committed: Members,
    /// Members of entries that are not known to be committed, by index.
    pending: Vec<(u64, Members)>,
}

impl MemberLog {
    pub(super) fn new(committed: Members) -> MemberLog {
        MemberLog { committed, pending: Vec::new() }
    }

    /// Newest members, committed or not.
    pub(super) fn current(&self) -> &Members {
        self.pending.last().map_or(&self.committed, |(_, members)| members)
    }

    /// Newest members that are known to be committed.
    pub(super) fn committed(&self) -> &Members {
        &self.committed
    }

    /// Members before the newest change. A leader changes the members only after the previous
    /// change is committed, so these members are committed. After a restart this may not be known.
    pub(super) fn previous(&self) -> &Members {
        self.pending.iter().rev().nth(1).map_or(&self.committed, |(_, members)| members)
    }

    /// Whether a change is not known to be committed yet.
    pub(super) fn is_changing(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Adds the members of an entry that was appended at `index`.
    pub(super) fn append(&mut self, index: u64, members: Members) {
        self.pending.push((index, members));
    }

    /// Removes the changes of the entry at `from` and all later ones. None of them is committed.
    pub(super) fn truncate(&mut self, from: u64) {
        self.pending.retain(|(index, _)| *index < from);
    }

    /// Records that all entries up to `index` are committed.
    pub(super) fn commit(&mut self, index: u64) {
        let count = self.pending.iter().take_while(|(changed, _)| *changed <= index).count();
        if count > 0
            && let Some((_, members)) = self.pending.drain(..count).next_back()
        {
            self.committed = members;
        }
    }

    /// Replaces the changes up to `index` by the `members` of a snapshot.
    pub(super) fn install(&mut self, index: u64, members: Members) {
        self.pending.retain(|(changed, _)| *changed > index);
        self.committed = members;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(ids: &[u16]) -> Vec<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn a_joint_change_needs_a_majority_of_both_lists() {
        let joint = Members {
            voters: nodes(&[1, 2, 3]),
            outgoing: nodes(&[3, 4, 5]),
            learners: nodes(&[6]),
        };
        let have = |ids: &[u16]| joint.have_majority(&nodes(ids).into_iter().collect());
        assert!(have(&[1, 3, 4]));
        assert!(!have(&[1, 2, 3]), "one of the outgoing voters is no majority of them");
        assert!(!have(&[3, 4, 5, 6]), "a learner has no vote");
        assert_eq!(joint.reached_by_majority(|node| u64::from(node.0)), 2);
    }

    #[test]
    fn a_removed_entry_restores_the_members_before_it() {
        let of = |ids| Members::voting(nodes(ids));
        let mut log = MemberLog::new(of(&[1, 2, 3]));
        log.append(4, of(&[1, 2]));
        log.append(7, of(&[1]));
        log.truncate(5);
        assert_eq!(log.current(), &of(&[1, 2]));
        log.truncate(4);
        assert_eq!(log.current(), &of(&[1, 2, 3]));
    }

    #[test]
    fn committed_members_stay_until_the_next_change_is_committed() {
        let of = |ids| Members::voting(nodes(ids));
        let mut log = MemberLog::new(of(&[1, 2, 3]));
        log.append(4, of(&[1, 2]));
        log.commit(3);
        assert_eq!((log.committed(), log.current()), (&of(&[1, 2, 3]), &of(&[1, 2])));
        log.commit(4);
        assert_eq!(log.committed(), &of(&[1, 2]));
        log.append(9, of(&[2]));
        log.install(6, of(&[2, 3]));
        assert_eq!((log.committed(), log.current()), (&of(&[2, 3]), &of(&[2])));
    }
}
