//! Reads the text format of Plume (Liu et al., OOPSLA 2024), which other research checkers share.
//!
//! Each line is one step: `r(key,value,session,transaction)` or `w(…)`. The value 0 is the initial
//! value of every key, and the transaction -1 stands for all aborted ones.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::ahead::Block;
use super::assemble::Assembler;
use super::direct::{Entries, Layout};
use super::indexes::Indexes;
use super::lines::{LineReader, each_line};
use super::source::Source;
use super::usual_step::leading_digits;
use super::{PartJudge, ReadError};
use crate::{EventKind, ValueId};

const ABORTED: i64 = -1;

/// One line of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step {
    is_write: bool,
    key: i64,
    value: i64,
    session: i64,
    transaction: i64,
}

/// Steps of a transaction so far, and the line of the first.
#[derive(Default)]
struct Transaction {
    line: u64,
    steps: Vec<Step>,
}

/// Whether a file that begins with these bytes has this format.
pub(super) fn is_plume(ahead: &[u8]) -> bool {
    let line = ahead.split(|byte| *byte == b'\n').next().unwrap_or_default();
    matches!(line.trim_ascii(), [b'r' | b'w', b'(', .., b')'])
}

fn step(line: &[u8]) -> Option<Step> {
    let [name @ (b'r' | b'w'), b'(', inner @ .., b')'] = line.trim_ascii() else { return None };
    let mut numbers = str::from_utf8(inner).ok()?.split(',').map(|it| it.trim_ascii().parse());
    let mut next = || numbers.next()?.ok();
    let (key, value, session, transaction) = (next()?, next()?, next()?, next()?);
    let step = Step { is_write: *name == b'w', key, value, session, transaction };
    numbers.next().is_none().then_some(step)
}

/// Reads a line without spaces whose numbers have at most eight digits, and returns its length.
#[inline(always)]
fn usual_line(bytes: &[u8; 48]) -> Option<(Step, u32)> {
    let (mut at, is_write) = (2, bytes[0] == b'w');
    let mut is_usual = (is_write | (bytes[0] == b'r')) & (bytes[1] == b'(');
    let mut numbers = [0; 4];
    for (number, separator) in numbers.iter_mut().zip(*b",,,)") {
        let (value, length) = leading_digits(u64::from_le_bytes(*bytes[at..].first_chunk()?));
        is_usual &= (length > 0) & (bytes[at + length] == separator);
        (*number, at) = (i64::from(value), at + length + 1);
    }
    let [key, value, session, transaction] = numbers;
    let step = Step { is_write, key, value, session, transaction };
    (is_usual & (bytes[at] == b'\n')).then_some((step, at as u32 + 1))
}

/// Parses the steps at the start of a block.
pub(super) fn parse_block(Block { bytes, length, entries }: &mut Block) {
    parse(&bytes[..*length], &mut entries.steps);
}

/// Replaces `steps` by those of the first lines, each with the length of its line.
fn parse(mut rest: &[u8], steps: &mut Vec<(Step, u32)>) {
    let any_line = |rest: &[u8]| {
        let end = rest.iter().position(|byte| *byte == b'\n')?;
        Some((step(&rest[..end])?, end as u32 + 1))
    };
    steps.clear();
    while let Some(line) = rest.first_chunk().and_then(usual_line).or_else(|| any_line(rest)) {
        steps.push(line);
        rest = &rest[line.1 as usize..];
    }
}

/// Reads all transactions. The lines of different sessions may alternate.
pub(super) fn read_plume(
    source: &mut Source<'_>,
    assembler: &mut Assembler,
    judge: &mut Option<&mut dyn PartJudge>,
) -> Result<(), ReadError> {
    if assembler.options.keyed {
        let reason = "Plume's format has no independent keys; leave out --keyed".to_owned();
        return Err(ReadError::Line { line: source.line(), column: None, reason });
    }
    assembler.notes.is_plume = true;
    let mut plume = Plume::default();
    each_line(source, assembler, judge, &mut plume)?;
    let mut last: Vec<Transaction> = plume.open.into_values().collect();
    last.sort_by_key(|transaction| transaction.line);
    last.iter_mut().try_for_each(|transaction| add(transaction, &mut plume.ids, assembler))
}

#[derive(Default)]
struct Plume {
    /// Last transaction of each session.
    open: HashMap<i64, Transaction, FixedState>,
    begun: Indexes,
    /// Reused memory.
    ids: Vec<ValueId>,
    steps: Vec<(Step, u32)>,
}

impl LineReader for Plume {
    const LAYOUT: Layout = Layout::Plume;

    fn read(&mut self, text: &[u8], line: u64, to: &mut Assembler) -> Result<(), ReadError> {
        match step(text) {
            Some(step) => self.push(step, line, to),
            None if text.trim_ascii().is_empty() => Ok(()),
            None => {
                let wanted =
                    "r(key,value,session,transaction) or w(…), with signed 64-bit integers";
                Err(ReadError::Line { line, column: None, reason: format!("expected {wanted}") })
            }
        }
    }

    fn take(
        &mut self,
        parsed: &mut Entries,
        source: &mut Source<'_>,
        to: &mut Assembler,
    ) -> Result<(), ReadError> {
        self.take_steps(&parsed.steps, source, to)
    }

    fn holds_lines(&self) -> bool {
        !self.open.is_empty()
    }

    fn take_buffered(
        &mut self,
        source: &mut Source<'_>,
        to: &mut Assembler,
    ) -> Result<(), ReadError> {
        let mut steps = std::mem::take(&mut self.steps);
        parse(source.buffered(), &mut steps);
        let taken = self.take_steps(&steps, source, to);
        self.steps = steps;
        taken
    }
}

impl Plume {
    fn take_steps(
        &mut self,
        steps: &[(Step, u32)],
        source: &mut Source<'_>,
        to: &mut Assembler,
    ) -> Result<(), ReadError> {
        let (mut length, mut lines) = (0, 0);
        for &(step, bytes) in steps {
            match self.push(step, source.line() + lines, to) {
                Err(ReadError::Line { line, column, reason }) => {
                    to.reject(line, column, &reason)?
                }
                other => other?,
            }
            (length, lines) = (length + bytes as usize, lines + 1);
            if to.is_part_full() {
                break;
            }
        }
        if lines > 0 {
            source.consume_entry(length, lines, length);
        }
        Ok(())
    }

    #[inline(always)]
    fn push(&mut self, step: Step, line: u64, to: &mut Assembler) -> Result<(), ReadError> {
        if step.transaction == ABORTED {
            return add(&mut Transaction { line, steps: vec![step] }, &mut self.ids, to);
        }
        // Most sessions are known, and `get_mut` is faster than `entry`.
        let current = match self.open.get_mut(&step.session) {
            Some(current) => current,
            None => self.open.entry(step.session).or_default(),
        };
        if current.steps.first().is_none_or(|first| first.transaction != step.transaction) {
            if !self.begun.add(step.transaction) {
                let number = step.transaction;
                let reason = format!(
                    "transaction {number} began in another session, or before another one of this \
                     session; give each transaction a number of its own"
                );
                return Err(ReadError::Line { line, column: None, reason });
            }
            add(current, &mut self.ids, to)?;
            current.line = line;
        }
        current.steps.push(step);
        Ok(())
    }
}

/// Moves the steps of a transaction into the history.
fn add(
    Transaction { line, steps }: &mut Transaction,
    ids: &mut Vec<ValueId>,
    assembler: &mut Assembler,
) -> Result<(), ReadError> {
    let Some(&first) = steps.first() else { return Ok(()) };
    let (is_plain, values) = (assembler.has_plain_steps, assembler.values());
    let (names, mut initial_writes) = ([0, 1].map(|name| values.intern_step_name(name)), 0);
    ids.clear();
    for step in steps.drain(..) {
        initial_writes += usize::from(step.is_write & (step.value == 0));
        let value = if step.value == 0 { ValueId::NIL } else { values.intern_int(step.value) };
        let step = [names[usize::from(step.is_write)], values.intern_int(step.key), value];
        ids.push(if is_plain { values.add_new_step(step) } else { values.intern_list(&step) });
    }
    // Some files begin with a transaction that writes the initial values.
    if initial_writes == ids.len() {
        return Ok(());
    } else if initial_writes > 0 {
        let reason = "this transaction writes 0, the initial value; write other values";
        return assembler.reject(*line, None, &reason);
    }
    let kind = if first.transaction == ABORTED { EventKind::Fail } else { EventKind::Ok };
    let steps = values.add_steps(ids);
    assembler.add_transaction(*line, first.session, kind, steps)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Seed;

    #[test]
    fn the_parser_of_usual_lines_agrees_with_the_general_one() {
        let (mut random, mut usual) = (Seed(1).random(), 0);
        for _ in 0..20_000 {
            let [key, value, session, txn] = [(); 4].map(|()| {
                let digits = random.between(1, 9) as u32;
                random.below(10_u64.pow(digits))
            });
            let mut bytes = format!("w({key},{value},{session},{txn})\n{:48}", "").into_bytes();
            bytes[random.below(48) as usize] = *random.pick(b"rw(),-+ 09/:\r\n").unwrap();
            let Some((found, length)) = bytes.first_chunk().and_then(usual_line) else { continue };
            let line = bytes.split_inclusive(|byte| *byte == b'\n').next().unwrap();
            assert_eq!((step(line), line.len()), (Some(found), length as usize));
            usual += 1;
        }
        assert!(usual > 2_000, "{usual}");
    }
}
