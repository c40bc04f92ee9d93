//! Operations on registers that no later event can make relevant, so that a check may drop them.
//!
//! `near_linear/register.rs` defines clusters and blocks. Let f be the first end and s the last
//! beginning in a block; the block of the initial value has f = −∞. Let t be the beginning of the
//! oldest operation that may still end. Among the blocks with f < t, let U have the largest s. The
//! history so far must be linearizable. Later events are arbitrary, and may even repeat values.
//!
//! *Every other block B with f(B) < min(s(U), t) is dropped.* The history is linearizable and
//! f(B) < s(U), so s(B) < f(U) < t. Take a legal order of the whole history. B comes before the
//! first write of U, and every operation that ends later comes after that write. So none of these
//! sees B, and the order stays legal without B.
//!
//! Conversely, take a legal order of the rest. The choice of U gives s(B) ≤ s(U). So each remaining
//! block X other than U has f(X) ≥ min(s(U), t) ≥ s(B). Also f(U) > s(B), so no operation of the
//! rest ended before one of B began. The rest begins with a write, apart from unseen cas, which may
//! be left out. So the dropped blocks fit in front of it, in their old order. ∎
//!
//! *Of the reads of a cluster that ended before t, only the first to end and the last to begin
//! stay.* Any other read began before the last one began, and ended after the first one ended. So
//! its interval contains the moment of one of the two, or a moment between theirs. The register has
//! the value all that time. ∎
//!
//! Failed operations and reads without an answer are dropped too. Writes of unknown outcome stay
//! until they are seen.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion, Function, History, ValueId, Values};

/// Number of the cluster of the initial value, and of its block.
const INITIAL: usize = 0;

/// Value with the operations that wrote and read it.
#[derive(Clone, Copy)]
struct Cluster {
    /// Cluster that the writer replaced, if it is a cas; otherwise this one.
    parent: usize,
    /// Whether the write is known to have happened.
    is_real: bool,
    /// First end and last beginning of all operations of the cluster; later those of its block.
    first_end: i64,
    last_start: i64,
    /// First end and last beginning of the reads alone.
    reads: (u32, u32),
}

/// Effect of an operation on its register.
struct Effect {
    /// Value that it found, or needs if its outcome is unknown.
    found: Option<ValueId>,
    written: Option<ValueId>,
}

/// Marks the invocations of operations that can be dropped from a history of registers. Whichever
/// events follow, the history is linearizable with them exactly if it is without them.
///
/// The history so far must be linearizable, with `initial` as the first value of every key. Events
/// from position `recent` on count as not yet known. A key loses its successful operations only if
/// each write and cas has a value of its own. O(events × log events).
pub fn superseded(history: &History, initial: ValueId, recent: u32) -> Vec<bool> {
    let mut is_dropped = vec![false; history.len()];
    let mut calls = history.calls();
    calls.sort_by_key(|call| call.key);
    for of_key in calls.chunk_by(|one, other| one.key == other.key) {
        let open = of_key.iter().filter(|call| call.completed_at.is_none());
        let horizon = open.map(|call| call.invoked).fold(recent, u32::min);
        let mut mark = |call: &Call| is_dropped[call.invoked as usize] = true;
        let has_no_effect = |call: &&Call| match call.completion {
            Completion::Fail => call.completed < recent,
            Completion::Info => call.function.is_read() && call.completed_at.is_some(),
            Completion::Ok(_) => false,
        };
        of_key.iter().filter(has_no_effect).for_each(&mut mark);
        mark_blocks(of_key, (history.values(), initial), horizon, &mut mark);
    }
    is_dropped
}

/// `None` for a function other than read, write and cas. Empty text counts as nil.
fn effect(call: &Call, values: &Values) -> Option<Effect> {
    let plain = |value| if values.text(value) == Some("") { ValueId::NIL } else { value };
    let (found, written) = match (call.function, call.completion) {
        (_, Completion::Fail) => (None, None),
        (Function::Read | Function::Get, _) => (call.result(), None),
        (Function::Write | Function::Put, _) => (None, Some(call.argument)),
        (Function::Cas, _) => {
            let (expected, new) = values.pair(call.argument)?;
            let (found, _) = values.pair(call.result().unwrap_or(call.argument))?;
            (Some(found), (plain(found) == plain(expected)).then_some(new))
        }
        _ => return None,
    };
    Some(Effect { found: found.map(plain), written: written.map(plain) })
}

/// Marks the operations of one key that ended before `horizon` and no longer matter. No operation
/// that may still end began before `horizon`.
fn mark_blocks(
    calls: &[Call],
    (values, initial): (&Values, ValueId),
    horizon: u32,
    mark: &mut dyn FnMut(&Call),
) -> Option<()> {
    let effects: Vec<Effect> =
        calls.iter().map(|it| effect(it, values)).collect::<Option<Vec<_>>>()?;
    let mut numbers = HashMap::with_hasher(FixedState::with_seed(0x7375_7065));
    numbers.extend([(ValueId::NIL, INITIAL), (initial, INITIAL)]);
    let new = |parent| Cluster {
        parent,
        is_real: false,
        first_end: i64::MAX,
        last_start: -1,
        reads: (u32::MAX, 0),
    };
    let mut clusters = vec![Cluster { first_end: -1, is_real: true, ..new(INITIAL) }];
    for value in effects.iter().filter_map(|effect| effect.written) {
        if numbers.insert(value, clusters.len()).is_some() {
            return None;
        }
        clusters.push(new(clusters.len()));
    }
    let number = |effect: &Effect| numbers.get(&effect.written.or(effect.found)?).copied();
    for (call, effect) in calls.iter().zip(&effects) {
        let Some(own) = number(effect) else { continue };
        let cluster = &mut clusters[own];
        cluster.is_real |= call.result().is_some();
        cluster.last_start = cluster.last_start.max(call.invoked.into());
        if call.result().is_some() {
            cluster.first_end = cluster.first_end.min(call.completed.into());
        }
        if effect.written.is_none() {
            cluster.reads =
                (cluster.reads.0.min(call.completed), cluster.reads.1.max(call.invoked));
        } else if let Some(parent) = effect.found.and_then(|found| numbers.get(&found)) {
            cluster.parent = *parent;
        }
    }
    let block_of = join_blocks(&mut clusters);
    let horizon_at = i64::from(horizon);
    let is_old = |block: &usize| clusters[*block].first_end < horizon_at;
    let blocks = block_of.iter().flatten().copied().filter(is_old);
    let newest = blocks.max_by_key(|block| clusters[*block].last_start)?;
    for (call, effect) in calls.iter().zip(&effects) {
        let Some((own, block)) = number(effect).and_then(|it| Some((it, block_of[it]?))) else {
            continue;
        };
        let is_replaced = block != newest
            && clusters[block].first_end < clusters[newest].last_start.min(horizon_at);
        let (first_end, last_start) = clusters[own].reads;
        let is_inner = effect.written.is_none()
            && call.completed < horizon
            && call.completed != first_end
            && call.invoked != last_start;
        if is_replaced || is_inner {
            mark(call);
        }
    }
    Some(())
}

/// Returns the first cluster of each cluster's block, which gets the times of the whole block.
/// `None` for a write that need not have happened.
fn join_blocks(clusters: &mut [Cluster]) -> Vec<Option<usize>> {
    let (mut block_of, mut path) = (vec![None; clusters.len()], Vec::new());
    for start in 0..clusters.len() {
        if !clusters[start].is_real {
            continue;
        }
        let mut at = start;
        // A legal history has no cycle of cas, so the length only guards against misuse.
        while block_of[at].is_none() && clusters[at].parent != at && path.len() < clusters.len() {
            path.push(at);
            at = clusters[at].parent;
        }
        let block = *block_of[at].get_or_insert(at);
        for member in path.drain(..) {
            block_of[member] = Some(block);
            let Cluster { first_end, last_start, .. } = clusters[member];
            clusters[block].first_end = clusters[block].first_end.min(first_end);
            clusters[block].last_start = clusters[block].last_start.max(last_start);
        }
    }
    block_of
}
