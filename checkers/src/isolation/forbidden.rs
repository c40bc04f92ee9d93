//! Shapes of the cycles that each level forbids.

use super::level::{Base, IsolationLevel, Order};
use super::proof::{Edge, Reason, count, has_adjacent_rw, with_next};
use super::transactions::Transactions;

/// Whether a level forbids a cycle with these edges.
pub(super) fn is_forbidden(all: &Transactions<'_>, cycle: &[Edge], level: IsolationLevel) -> bool {
    let count = |kind| count(cycle, kind);
    let respects_order = (count("realtime") == 0 || level.order == Order::Realtime)
        && (count("process") == 0 || level.order >= Order::Process);
    let by_base = match (level.base, count("rw")) {
        (Base::NothingInvented, _) => false,
        (Base::ReadUncommitted, rw) => rw == 0 && count("wr") == 0,
        (_, 0) | (Base::RepeatableRead | Base::Serializable, _) => true,
        (Base::Snapshot, _) => !has_adjacent_rw(cycle),
        (Base::Prefix, _) => with_next(cycle).all(|(edge, next)| {
            next.reason.kind() != "rw" || !["ww", "rw"].contains(&edge.reason.kind())
        }),
        (base, 1) => must_be_seen(all, cycle, base),
        _ => false,
    };
    respects_order && by_base
}

/// Whether the reader in a cycle with one anti-dependency must see the write that it missed.
fn must_be_seen(all: &Transactions<'_>, cycle: &[Edge], base: Base) -> bool {
    let mut reasons: Vec<Reason> = cycle.iter().map(|edge| edge.reason).collect();
    let start = reasons.iter().position(|reason| reason.kind() == "rw");
    reasons.rotate_left(start.unwrap_or(0));
    let [Reason::Rw { read: missing, .. }, ref back @ ..] = reasons[..] else { return false };
    // Number of edges at the start of a path that overwrite the key of this step.
    let overwrites = |path: &[Reason], step: u32| {
        let key = |step: u32| all.step(step).key;
        let is_one =
            |it: &&Reason| matches!(it, Reason::Ww { later, .. } if key(*later) == key(step));
        path.iter().take_while(is_one).count()
    };
    // The reader missed every later version of the key too.
    let from_writer = &back[overwrites(back, missing)..];
    match (base, back) {
        (Base::CursorStability, _) => from_writer.is_empty(),
        (Base::MonotonicAtomicView, [Reason::Wr { read, .. }]) => *read < missing,
        (Base::ReadAtomic, [Reason::Wr { .. } | Reason::Process]) => true,
        (Base::UpdateAtomic, _) => match from_writer {
            [] | [Reason::Wr { .. }] => true,
            [Reason::Ww { later, .. }, ..] => overwrites(from_writer, *later) == from_writer.len(),
            _ => false,
        },
        (Base::Causal, _) => back.iter().all(|reason| reason.kind() != "ww"),
        (Base::ConsistentView | Base::ParallelSnapshot, _) => true,
        _ => false,
    }
}
