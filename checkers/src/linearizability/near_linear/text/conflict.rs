//! Turns contradictions between texts into conflicts: a few operations that have no legal order by
//! themselves.

use std::collections::BTreeSet;

use super::conflict_builder::ConflictBuilder;
use super::texts::Texts;
use super::{Operation, TextMismatch};
use crate::linearizability::near_linear::blocks::{BlockConflict, Placed, Zone};
use crate::models::cell::tokens::token;

/// Best conflict so far, with its cost: number of operations and last beginning. The lowest cost
/// wins.
type Best = Option<((usize, u64), Vec<Operation>)>;

/// Builds conflicts from contradictions between texts.
pub(super) struct Contradictions<'a> {
    pub texts: &'a Texts<'a>,
}

impl<'a> Contradictions<'a> {
    /// Conflict of texts that cannot exist.
    pub(super) fn mismatch(&self, mismatch: TextMismatch<'a>) -> Option<Vec<Operation>> {
        let mut builder = ConflictBuilder::new(self.texts);
        match mismatch {
            TextMismatch::Piece(reader, piece) => {
                builder.add_reader(reader);
                builder.add_token(piece);
                // If a put's token follows other text, the conflict also needs a token of that
                // text.
                if self.texts.owner(piece).is_some_and(|owner| self.texts.is_put(owner)) {
                    builder.add_first_token(reader);
                }
            }
            TextMismatch::Fork(readings) => {
                for (reader, piece) in readings {
                    builder.add_reader(reader);
                    builder.add_token(piece);
                }
            }
            TextMismatch::Twice(readers, piece) => {
                readers.into_iter().for_each(|reader| builder.add_reader(reader));
                builder.add_token(piece);
            }
        }
        Some(builder.finish())
    }

    /// Conflict of blocks that have no order.
    pub(super) fn in_blocks(
        &self,
        placed: &[Placed],
        conflict: BlockConflict,
    ) -> Option<Vec<Operation>> {
        match conflict {
            BlockConflict::Within { block, earlier, later } => {
                let at = |position: usize| {
                    let members = members(placed, block).iter();
                    members.copied().find(|placed| placed.position as usize == position)
                };
                Some(self.within(at(earlier)?, at(later)?))
            }
            BlockConflict::Between(one, other) => self.between(placed, &one, &other),
        }
    }

    /// Conflict of an operation `later` that ended before `earlier` began, although `later` must
    /// come after `earlier` in the block.
    fn within(&self, earlier: Placed, later: Placed) -> Vec<Operation> {
        let mut builder = ConflictBuilder::new(self.texts);
        let operation = |placed: &Placed| &self.texts.operations[placed.position as usize];
        match token(operation(&later)) {
            // `earlier` read a text without a put, so no put came before it. This proves that the
            // append `later` belongs to the first block, and the conflict needs no other reader.
            Some(piece) if later.block == 0 && token(operation(&earlier)).is_none() => {
                builder.add_token(piece);
            }
            _ => builder.add_operation(later.position as usize, (later.block, later.group)),
        }
        match token(operation(&earlier)) {
            Some(piece) => builder.add_token(piece),
            None => {
                builder.add_reader(earlier.position as usize);
                // Keep a token that `later` read and `earlier` did not.
                if token(operation(&later)).is_none()
                    && let Some(longest) = self.texts.readings(later.block).last()
                {
                    let next = earlier.group as usize / 2;
                    let piece = self.texts.token_rule.pieces(longest.text).nth(next);
                    piece.into_iter().for_each(|piece| builder.add_token(piece));
                }
            }
        }
        builder.finish()
    }

    /// Conflict of two blocks, each with an operation that must come before one of the other block.
    fn between(&self, placed: &[Placed], one: &Zone, other: &Zone) -> Option<Vec<Operation>> {
        let mut best: Best = None;
        let ours = self.candidates(placed, one, other);
        let theirs = self.candidates(placed, other, one);
        for late in &ours {
            for early in theirs.iter().filter(|early| self.precedes(early, late)) {
                if one.first_end.is_none() {
                    self.keep_if_better(&mut best, &[*late, *early]);
                    continue;
                }
                for first in &ours {
                    for last in theirs.iter().filter(|last| self.precedes(first, last)) {
                        self.keep_if_better(&mut best, &[*first, *last, *early, *late]);
                    }
                }
            }
        }
        best.map(|(_, conflict)| conflict)
    }

    fn precedes(&self, earlier: &Placed, later: &Placed) -> bool {
        earlier.end < later.begin
    }

    /// Operations of a block from which a conflict may be built: its first operation, those with
    /// the first end and the last beginning, and the first one that began after the other block's
    /// first end.
    fn candidates(&self, placed: &[Placed], zone: &Zone, other: &Zone) -> Vec<Placed> {
        let members = members(placed, zone.block);
        let late = other.first_end.map(|(f, _)| {
            let late = members.iter().filter(|placed| placed.begin > f);
            late.min_by_key(|placed| placed.begin).map(|placed| placed.position as usize)
        });
        let ends = zone.first_end.map(|(_, position)| position);
        let wanted: BTreeSet<usize> =
            ends.into_iter().chain([zone.last_begin.1]).chain(late.flatten()).collect();
        let is_wanted = |(at, placed): &(usize, &Placed)| {
            *at == 0 || wanted.contains(&(placed.position as usize))
        };
        members.iter().enumerate().filter(is_wanted).map(|(_, placed)| *placed).collect()
    }

    fn keep_if_better(&self, best: &mut Best, members: &[Placed]) {
        let mut builder = ConflictBuilder::new(self.texts);
        for placed in members {
            builder.add_operation(placed.position as usize, (placed.block, placed.group));
        }
        let conflict = builder.finish();
        let last = conflict.iter().map(|operation| operation.begin).max().unwrap_or(0);
        if best.as_ref().is_none_or(|(least, _)| (conflict.len(), last) < *least) {
            *best = Some(((conflict.len(), last), conflict));
        }
    }
}

/// Operations of a block; `placed` are sorted by block.
fn members(placed: &[Placed], block: u32) -> &[Placed] {
    let from = placed.partition_point(|placed| placed.block < block);
    let to = placed.partition_point(|placed| placed.block <= block);
    &placed[from..to]
}
