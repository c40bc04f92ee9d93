//! Tokens that are written once, and the texts in which they were read.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::{Operation, TextMismatch};
use crate::linearizability::algorithm::Obstacle;
use crate::linearizability::near_linear::blocks::Placed;
use crate::models::cell::tokens::{TokenRule, token};
use crate::models::cell::{CellInput, Datum};

/// Number of the block that begins with the missing key. No put comes before its operations.
const FIRST_BLOCK: u32 = 0;

/// A text that an operation read; empty for nil.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reading<'a> {
    pub block: u32,
    pub text: &'a str,
    pub position: usize,
}

/// The tokens of a key, and the texts read.
pub(super) struct Texts<'a> {
    pub operations: &'a [Operation],
    pub token_rule: TokenRule,
    /// Position of the operation that writes or appends each token.
    owners: HashMap<&'a str, u32, FixedState>,
    /// Readings sorted by block, length of the text, and position.
    pub readings: Vec<Reading<'a>>,
    /// A completed operation that read a value that is not text.
    foreign: Option<usize>,
}

impl<'a> Texts<'a> {
    /// Builds the texts. Fails if a token is written twice, or if the boundaries between tokens are
    /// ambiguous.
    pub(super) fn of(operations: &'a [Operation]) -> Result<Texts<'a>, Obstacle> {
        let mut owners: HashMap<&str, u32, FixedState> =
            HashMap::with_capacity_and_hasher(operations.len() / 2, FixedState::with_seed(0x746f));
        for (position, operation) in operations.iter().enumerate() {
            let obstacle = |why: &str| Obstacle::new(why, Some(position));
            match (&operation.input, operation.value_written()) {
                (CellInput::Cas(..), Some(_)) => {
                    return Err(obstacle("a compare-and-set replaces the text"));
                }
                (CellInput::Write(Datum::Value(id)), _) if id.is_nil() => {
                    return Err(obstacle("nil is written, which is also the initial value"));
                }
                (CellInput::Write(Datum::Value(_)), _) => {
                    return Err(obstacle("a value that is not text is written"));
                }
                _ => {}
            }
            if let Some(token) = token(operation)
                && owners.insert(token, position as u32).is_some()
            {
                let why = "values are not unique: 2 operations write or append the same text";
                return Err(obstacle(why));
            }
        }
        let tokens = operations.iter().enumerate();
        let tokens = tokens.filter_map(|(position, operation)| Some((position, token(operation)?)));
        let token_rule = TokenRule::of(tokens).map_err(|position| {
            let why = "the boundaries between appended texts are ambiguous";
            Obstacle::new(why, Some(position))
        })?;
        let mut texts =
            Texts { operations, token_rule, owners, readings: Vec::new(), foreign: None };
        texts.collect_readings();
        Ok(texts)
    }

    fn collect_readings(&mut self) {
        for (position, operation) in self.operations.iter().enumerate() {
            let text: &'a str = match operation.observes() {
                Some(Datum::Text(text)) => text,
                Some(Datum::Value(id)) if id.is_nil() => "",
                Some(Datum::Value(_)) => {
                    self.foreign = self.foreign.or(Some(position));
                    continue;
                }
                None => continue,
            };
            self.readings.push(Reading { block: self.block(text), text, position });
        }
        self.readings.sort_by_key(|reading| (reading.block, reading.text.len(), reading.position));
    }

    /// Operation that writes or appends this token.
    pub(super) fn owner(&self, token: &str) -> Option<usize> {
        self.owners.get(token).map(|position| *position as usize)
    }

    pub(super) fn is_put(&self, position: usize) -> bool {
        matches!(self.operations[position].input, CellInput::Write(_))
    }

    /// First token of the text, if a put wrote it.
    pub(super) fn root(&self, text: &'a str) -> Option<&'a str> {
        let first = self.token_rule.pieces(text).next()?;
        self.owner(first).is_some_and(|owner| self.is_put(owner)).then_some(first)
    }

    fn block(&self, text: &'a str) -> u32 {
        let put = self.root(text).and_then(|root| self.owner(root));
        put.map_or(FIRST_BLOCK, own_block)
    }

    /// Readings of a block, from the shortest text to the longest.
    pub(super) fn readings(&self, block: u32) -> &[Reading<'a>] {
        let from = self.readings.partition_point(|reading| reading.block < block);
        let to = self.readings.partition_point(|reading| reading.block <= block);
        &self.readings[from..to]
    }

    /// Assigns a block and a group to every operation that takes effect. Token k of a block (from
    /// 1) is group 2k, and a reader of k tokens is group 2k + 1.
    pub(super) fn placed(&self) -> Result<Vec<Placed>, TextMismatch<'a>> {
        if let Some(foreign) = self.foreign {
            return Err(TextMismatch::Piece(foreign, ""));
        }
        let mut placed = Vec::with_capacity(self.operations.len());
        // For each operation, one more than the index of the last reading of the block that shows
        // its token; 0 if no reading does.
        let mut shown = vec![0_u32; self.operations.len()];
        let mut until = 0;
        for readings in self.readings.chunk_by(|one, other| one.block == other.block) {
            until += readings.len();
            self.place_block(readings, until as u32, &mut shown, &mut placed)?;
        }
        for (position, operation) in self.operations.iter().enumerate() {
            let alone = !operation.is_pending() && shown[position] == 0;
            if alone && token(operation).is_some() {
                placed.push(Placed::new(operation, position, (own_block(position), 0)));
            }
        }
        Ok(placed)
    }

    /// Assigns groups to the readers of one block, and to the writers of the tokens that they read.
    fn place_block(
        &self,
        readings: &[Reading<'a>],
        until: u32,
        shown: &mut [u32],
        placed: &mut Vec<Placed>,
    ) -> Result<(), TextMismatch<'a>> {
        let longest = readings[readings.len() - 1];
        let block = longest.block;
        let mut pieces = self.token_rule.pieces(longest.text);
        let (mut length, mut count) = (0, 0);
        for reading in readings {
            let Reading { text, position, .. } = *reading;
            while length < text.len() {
                let piece = pieces.next().unwrap_or_default();
                count += 1;
                length += piece.len();
                let mismatch = TextMismatch::Piece(longest.position, piece);
                let owner = self.owner(piece).ok_or(mismatch)?;
                if self.is_put(owner) != (count == 1 && block != FIRST_BLOCK) {
                    return Err(mismatch);
                }
                match std::mem::replace(&mut shown[owner], until) {
                    0 => {}
                    other if other == until => return Err(mismatch),
                    other => {
                        let other = self.readings[other as usize - 1].position;
                        return Err(TextMismatch::Twice([other, longest.position], piece));
                    }
                }
                let place = (block, 2 * count);
                placed.push(Placed::new(&self.operations[owner], owner, place));
            }
            if length != text.len() || !longest.text.starts_with(text) {
                return Err(self.fork(reading, &longest));
            }
            let place = (block, 2 * count + 1);
            placed.push(Placed::new(&self.operations[position], position, place));
        }
        Ok(())
    }

    /// Mismatch of two texts of which the shorter one is not a prefix of the longer one.
    fn fork(&self, shorter: &Reading<'a>, longer: &Reading<'a>) -> TextMismatch<'a> {
        let mut pieces =
            self.token_rule.pieces(shorter.text).zip(self.token_rule.pieces(longer.text));
        let (one, other) = pieces.find(|(one, other)| one != other).unwrap_or_default();
        if self.owner(one).is_none_or(|owner| self.is_put(owner)) {
            return TextMismatch::Piece(shorter.position, one);
        }
        TextMismatch::Fork([(shorter.position, one), (longer.position, other)])
    }
}

/// Number of the block that begins with this operation; 0 is the block of the missing key.
pub(super) const fn own_block(position: usize) -> u32 {
    position as u32 + 1
}
