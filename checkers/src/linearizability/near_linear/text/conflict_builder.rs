//! Builds a conflict. The texts read in it are reduced to a few tokens.

use std::collections::BTreeSet;

use super::Operation;
use super::texts::{Texts, own_block};
use crate::models::cell::tokens::token;
use crate::models::cell::{CellInput, CellOutput, Datum};

/// Largest number of operations, and of tokens, in a conflict that contains complete texts.
const WHOLE_MAX: usize = 5;

/// A conflict under construction. Each reader added brings the put with which its text begins.
pub(super) struct ConflictBuilder<'a> {
    texts: &'a Texts<'a>,
    positions: BTreeSet<usize>,
    /// Tokens that remain in the texts read.
    kept: BTreeSet<&'a str>,
    /// Block and group of each token that only a read assigns to its block. For each of them, the
    /// conflict needs a reader whose text contains the token.
    placed: Vec<(u32, u32)>,
}

impl<'a> ConflictBuilder<'a> {
    pub(super) fn new(texts: &'a Texts<'a>) -> ConflictBuilder<'a> {
        let (positions, kept) = (BTreeSet::new(), BTreeSet::new());
        ConflictBuilder { texts, positions, kept, placed: Vec::new() }
    }

    /// Adds a token and the operation that writes it.
    pub(super) fn add_token(&mut self, piece: &'a str) {
        self.kept.insert(piece);
        self.positions.extend(self.texts.owner(piece));
    }

    /// Adds the reader of a text. The text is reduced to the tokens kept.
    pub(super) fn add_reader(&mut self, position: usize) {
        self.positions.insert(position);
        let operations: &'a [Operation] = self.texts.operations;
        if let Some(Datum::Text(text)) = operations[position].observes()
            && let Some(root) = self.texts.root(text)
        {
            self.add_token(root);
        }
    }

    /// Adds the first token of the text that this operation read.
    pub(super) fn add_first_token(&mut self, position: usize) {
        let operations: &'a [Operation] = self.texts.operations;
        if let Some(Datum::Text(text)) = operations[position].observes() {
            let first = self.texts.token_rule.pieces(text).next();
            first.into_iter().for_each(|first| self.add_token(first));
        }
    }

    /// Adds an operation with its block and group: a reader with its text, or a writer with its
    /// token.
    pub(super) fn add_operation(&mut self, position: usize, (block, group): (u32, u32)) {
        let operations: &'a [Operation] = self.texts.operations;
        match token(&operations[position]) {
            None => self.add_reader(position),
            Some(piece) => {
                self.add_token(piece);
                let own = block == own_block(position) && !operations[position].is_pending();
                if !own {
                    self.placed.push((block, group));
                }
            }
        }
    }

    /// The operations of the conflict, ordered by beginning.
    pub(super) fn finish(mut self) -> Vec<Operation> {
        for (block, group) in std::mem::take(&mut self.placed) {
            self.add_reader_of(block, group);
        }
        self.read_whole();
        let operations = self.positions.iter().map(|position| self.form(*position));
        let mut conflict: Vec<Operation> = operations.collect();
        conflict.sort_by_key(|operation| (operation.begin, operation.call));
        conflict
    }

    /// Keeps all tokens of the texts if the conflict stays small, because complete texts are easier
    /// to understand.
    fn read_whole(&mut self) {
        let operations: &'a [Operation] = self.texts.operations;
        let texts = self.positions.iter().filter_map(|position| {
            match operations[*position].observes()? {
                Datum::Text(text) => Some(&**text),
                Datum::Value(_) => None,
            }
        });
        let pieces = texts.flat_map(|text| self.texts.token_rule.pieces(text).take(WHOLE_MAX + 1));
        let pieces: BTreeSet<&'a str> = pieces.collect();
        let mut positions = self.positions.clone();
        positions.extend(pieces.iter().filter_map(|piece| self.texts.owner(piece)));
        if positions.len() <= WHOLE_MAX && pieces.len() <= WHOLE_MAX {
            self.positions = positions;
            self.kept.extend(pieces);
        }
    }

    /// Adds a reader whose text contains token number `group / 2` of the block, counted from 1.
    /// Prefers a reader that the conflict already contains.
    fn add_reader_of(&mut self, block: u32, group: u32) {
        let readings = self.texts.readings(block);
        let Some(longest) = readings.last() else { return };
        let pieces = self.texts.token_rule.pieces(longest.text);
        let length: usize = pieces.take(group as usize / 2).map(str::len).sum();
        let mut showing = readings.iter().filter(|reading| reading.text.len() >= length);
        let first = showing.clone().next();
        let known = showing.find(|reading| self.positions.contains(&reading.position));
        if let Some(reading) = known.or(first) {
            self.add_reader(reading.position);
        }
    }

    /// The operation, with its text reduced to the tokens kept.
    fn form(&self, position: usize) -> Operation {
        let mut operation = self.texts.operations[position].clone();
        if let Some(CellOutput::Saw(Datum::Text(text))) = &operation.output {
            let pieces = self.texts.token_rule.pieces(text);
            let kept: String = pieces.filter(|piece| self.kept.contains(piece)).collect();
            if kept.len() < text.len() {
                operation.input = CellInput::Read;
                operation.output = Some(CellOutput::Kept(Datum::text(&kept)));
            }
        }
        operation
    }
}
