//! Execution that explains a history: the evidence for a *valid* verdict.

use super::dependencies::Dependencies;
use super::groups::NONE;

/// Transactions that committed, their order, and what each of them saw.
#[derive(Clone, Debug)]
pub(super) struct Execution<'a> {
    /// Committed transactions, in the order of their commits.
    pub commits: Vec<u32>,
    /// For each committed transaction, the number of commits before it began. Only at levels with
    /// snapshots can others commit between its begin and its commit.
    pub snapshots: Vec<u32>,
    /// For each read, the newest write of another transaction that it saw:
    /// [`Reads::source`](super::reads::Reads::source).
    pub seen: &'a [u32],
}

impl<'a> Execution<'a> {
    /// Execution in which the vertices happen in this order. O(vertices).
    pub(super) fn of(dependencies: &Dependencies<'a>, order: &[u32]) -> Execution<'a> {
        let analysis = dependencies.analysis;
        let count = analysis.all.calls.len();
        let (mut commits, mut snapshots) = (Vec::with_capacity(count), vec![NONE; count]);
        for &vertex in order {
            let txn = dependencies.txn_of(vertex);
            let Some(txn) = txn.filter(|txn| analysis.commits(*txn, dependencies.level)) else {
                continue;
            };
            if vertex == dependencies.begin(txn) {
                snapshots[txn as usize] = commits.len() as u32;
            }
            if vertex == dependencies.commit(txn) {
                commits.push(txn);
            }
        }
        Execution { commits, snapshots, seen: &analysis.reads.source }
    }
}
