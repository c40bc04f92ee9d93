//! Reads the text format of Plume (Liu et al., OOPSLA 2024), which other research checkers share.
//!
//! Each line is one step: `r(key,value,session,transaction)` or `w(…)`. The value 0 is the initial
//! value of every key, and the transaction -1 stands for all aborted ones.

use std::collections::BTreeMap;

use super::assemble::Assembler;
use super::entry::{Entry, Kind, ProcessField};
use super::indexes::Indexes;
use super::log::each_line;
use super::source::Source;
use super::{PartJudge, ReadError};
use crate::{EventKind, Function, ValueId};

const ABORTED: i64 = -1;

/// One line of the file.
#[derive(Clone, Copy)]
struct Step {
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
    ahead.split(|byte| *byte == b'\n').next().and_then(step).is_some()
}

fn step(line: &[u8]) -> Option<Step> {
    let [name @ (b'r' | b'w'), b'(', inner @ .., b')'] = line.trim_ascii() else { return None };
    let mut numbers = str::from_utf8(inner).ok()?.split(',').map(|it| it.trim_ascii().parse());
    let mut next = || numbers.next()?.ok();
    let (key, value, session, transaction) = (next()?, next()?, next()?, next()?);
    let step = Step { is_write: *name == b'w', key, value, session, transaction };
    numbers.next().is_none().then_some(step)
}

/// Reads all transactions. The lines of different sessions may alternate.
pub(super) fn read_plume(
    source: &mut Source<'_>,
    assembler: &mut Assembler,
    judge: &mut Option<&mut dyn PartJudge>,
) -> Result<(), ReadError> {
    assembler.notes.is_plume = true;
    let (mut open, mut begun) = (BTreeMap::<i64, Transaction>::new(), Indexes::default());
    each_line(source, assembler, judge, |text, line, assembler| {
        let refuse = |reason: String| Err(ReadError::Line { line, column: None, reason });
        let Some(step) = step(text) else {
            let wanted = "r(key,value,session,transaction) or w(…), with whole numbers";
            let is_empty = text.trim_ascii().is_empty();
            return if is_empty { Ok(()) } else { refuse(format!("expected {wanted}")) };
        };
        if step.transaction == ABORTED {
            return add(&mut Transaction { line, steps: vec![step] }, assembler);
        }
        let current = open.entry(step.session).or_default();
        if current.steps.first().is_none_or(|first| first.transaction != step.transaction) {
            if !begun.add(step.transaction) {
                let number = step.transaction;
                return refuse(format!(
                    "transaction {number} began in another session, or before another one of this \
                     session; give each transaction a number of its own"
                ));
            }
            add(current, assembler)?;
            current.line = line;
        }
        current.steps.push(step);
        Ok(())
    })?;
    let mut last: Vec<Transaction> = open.into_values().collect();
    last.sort_by_key(|transaction| transaction.line);
    last.iter_mut().try_for_each(|transaction| add(transaction, assembler))
}

/// Moves the steps of a transaction into the history.
fn add(transaction: &mut Transaction, assembler: &mut Assembler) -> Result<(), ReadError> {
    let Transaction { line, steps } = transaction;
    let steps = steps.drain(..);
    let writes_initial = |step: &Step| step.is_write && step.value == 0;
    // Some files begin with a transaction that writes the initial values.
    let (Some(first), false) =
        (steps.as_slice().first(), steps.as_slice().iter().all(writes_initial))
    else {
        return Ok(());
    };
    if steps.as_slice().iter().any(writes_initial) {
        let reason = "this transaction writes 0, the initial value; write other values";
        return assembler.reject(*line, None, &reason);
    }
    let kind = if first.transaction == ABORTED { EventKind::Fail } else { EventKind::Ok };
    let (process, values) = (ProcessField::Number(first.session), assembler.values());
    let names = [values.intern_text("r"), values.intern_text("w")];
    let intern = |step: Step| {
        let value = if step.value == 0 { ValueId::NIL } else { values.intern_int(step.value) };
        let key = values.intern_int(step.key);
        values.intern_list(&[names[usize::from(step.is_write)], key, value])
    };
    let steps: Vec<ValueId> = steps.map(intern).collect();
    let (function, value) = (Some(Function::Txn), Some(values.intern_list(&steps)));
    assembler.add(&Entry { process, kind: Kind::Known(kind), function, value, ..Entry::new(*line) })
}
