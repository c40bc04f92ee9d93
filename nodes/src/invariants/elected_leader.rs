//! Leader of a term and the log it was elected with.

use tribunal_history::NodeId;

use crate::ReplicatedLog;

/// Leader of a term, and the entries of its log at the election that are not yet known to be
/// committed.
///
/// A commit may be observed long after the election of a leader without the committed entry. By
/// then the leader's log may have changed, or its process may have ended. So the entries are kept
/// here until they are seen to be committed; a committed entry never changes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ElectedLeader {
    pub(super) term: u64,
    pub(super) node: NodeId,
    incarnation: u32,
    /// Highest index up to which the leader's log is known to equal the committed entries.
    matched: u64,
    /// Entries after `matched` from earlier terms, as (term, digest).
    tail: Vec<(u64, u64)>,
}

impl ElectedLeader {
    /// Records a node in its `incarnation`-th process that was just elected. Its `log` equals the
    /// committed entries up to the index `matched`.
    pub(super) fn elected(
        (node, incarnation): (NodeId, u32),
        log: &dyn ReplicatedLog,
        matched: u64,
    ) -> ElectedLeader {
        let term = log.term();
        let matched = matched.max(log.compacted().saturating_sub(1));
        let tail: Vec<_> = (matched + 1..=log.last_index())
            .map_while(|index| log.entry(index).filter(|entry| entry.0 < term))
            .collect();
        ElectedLeader { term, node, incarnation, matched, tail }
    }

    /// Whether this process of the node led the term.
    pub(super) fn is(&self, node: NodeId, incarnation: u32) -> bool {
        (self.node, self.incarnation) == (node, incarnation)
    }

    /// Number of entries that are not yet known to be committed.
    #[cfg(test)]
    pub(super) fn kept(&self) -> usize {
        self.tail.len()
    }

    /// Whether the leader had the committed `entry` at `index`: in its log at the election, or
    /// appended later by the leader itself. Drops the entries that are now known to be committed.
    pub(super) fn contains(&mut self, index: u64, entry: (u64, u64)) -> bool {
        let Some(behind) = index.checked_sub(self.matched + 1) else { return true };
        let known = match self.tail.get(behind as usize) {
            Some(own) if *own == entry => behind as usize + 1,
            // The leader's own entries follow all entries it was elected with.
            None if entry.0 == self.term => self.tail.len(),
            _ => return false,
        };
        self.tail.drain(..known);
        self.matched += known as u64;
        true
    }
}
