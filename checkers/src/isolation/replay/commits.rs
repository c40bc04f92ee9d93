//! Replay of the order of the commits: who commits, and who must come before whom.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::Completion;

use super::{Flaw, require};
use crate::isolation::execution::Execution;
use crate::isolation::groups::NONE;
use crate::isolation::level::{IsolationLevel, Order};
use crate::isolation::transactions::Transactions;

/// For each transaction, the number of commits before its own; [`NONE`] if it has none.
///
/// # Errors
/// If the commits contradict an outcome, or an order that the level requires.
pub(super) fn places(
    all: &Transactions<'_>,
    level: IsolationLevel,
    Execution { commits, snapshots, .. }: &Execution<'_>,
) -> Result<Vec<u32>, Flaw> {
    let mut places = vec![NONE; all.calls.len()];
    for (number, &txn) in (0..).zip(commits) {
        require(
            std::mem::replace(&mut places[txn as usize], number) == NONE,
            txn,
            "commits twice",
        )?;
        let snapshot = snapshots[txn as usize];
        let fits = snapshot == number || level.base.has_snapshots() && snapshot < number;
        require(fits, txn, "begins at a wrong place")?;
    }
    let mut last = HashMap::with_hasher(FixedState::with_seed(0x7265_706c));
    for (txn, (call, &place)) in (0..).zip(all.calls.iter().zip(&places)) {
        let fits =
            call.completion == Completion::Info || (place != NONE) == call.result().is_some();
        require(fits, txn, "has another outcome")?;
        if level.order == Order::Process && place != NONE {
            let before = last.insert(call.process, place);
            let follows = before.is_none_or(|before| before < snapshots[txn as usize]);
            require(follows, txn, "overtakes an earlier one of its process")?;
        }
    }
    if level.order == Order::Realtime {
        // For each place, the first completion of the transactions that commit there or later.
        let mut first_end = vec![u32::MAX; commits.len() + 1];
        for (place, &txn) in commits.iter().enumerate().rev() {
            first_end[place] = first_end[place + 1].min(all.call(txn).completed);
        }
        for &txn in commits {
            let follows = all.call(txn).invoked < first_end[snapshots[txn as usize] as usize];
            require(follows, txn, "overtakes one that ended before it began")?;
        }
    }
    Ok(places)
}
