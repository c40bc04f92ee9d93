//! Judges maps whose texts consist of tokens that are each written or appended once.
//!
//! A *block* is a put with the appends to its text and the reads of that text. Each text read
//! begins with the token of its put, which identifies the block. The block of the missing key comes
//! first; its texts begin with an appended token. Within a block, the longest text read determines
//! the order of the appends. A completed put or append whose token was never read is a block of its
//! own, because it can always take effect just before the next put. Crashed ones whose token was
//! never read are dropped. The lemma in [`super::blocks`] decides whether the blocks have an order.
//!
//! The algorithm applies if only non-empty text is written, no cas writes, and the end of each
//! token can be recognised: every token is one character, or ends with a character that occurs
//! nowhere else in it. Texts may be long, so a conflict keeps only some tokens of each.
//! `models/cell/projection.rs` proves that this is sound.

mod conflict;
mod conflict_builder;
mod texts;

use self::conflict::Contradictions;
use super::blocks::block_order;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::interval::Interval;
use crate::models::cell::{Cell, CellInput};
use texts::Texts;

type Operation = Interval<Cell>;

/// Texts that were read but cannot exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TextMismatch<'a> {
    /// The reader (a position) returned this token, but no operation writes it, or it appears in an
    /// impossible place: twice, or a put's token after other text. The token is empty if the reader
    /// returned a value that is not text.
    Piece(usize, &'a str),
    /// Two readers returned texts that agree up to some position and then contain different tokens.
    Fork([(usize, &'a str); 2]),
    /// Two readers returned this appended token in the texts of two different blocks.
    Twice([usize; 2], &'a str),
}

/// Judges a map whose texts consist of tokens, each written by one operation. Takes O(n log n + m)
/// time, where m is the total length of all texts read.
pub(crate) fn attempt(_: &Cell, operations: &[Operation]) -> Attempt<Cell> {
    if !operations.iter().any(|operation| matches!(operation.input, CellInput::Append(_))) {
        return Attempt::Undecided;
    }
    if operations.iter().all(Interval::is_pending) {
        return Attempt::Legal(Vec::new());
    }
    let texts = match Texts::of(operations) {
        Ok(texts) => texts,
        Err(obstacle) => return Attempt::Inapplicable(obstacle),
    };
    let contradictions = Contradictions { texts: &texts };
    let conflict = match texts.placed() {
        Err(mismatch) => contradictions.mismatch(mismatch),
        Ok(mut placed) => match block_order(&mut placed, Some(0)) {
            Ok(order) => return Attempt::Legal(order),
            Err(conflict) => contradictions.in_blocks(&placed, conflict),
        },
    };
    conflict.map_or_else(
        || Attempt::Inapplicable(Obstacle::new("no small contradiction was found", None)),
        Attempt::Impossible,
    )
}

#[cfg(test)]
mod tests;
