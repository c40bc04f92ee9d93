//! Transactions on registers and lists, and banks.

use super::super::datum::Datum;
use super::{Apply, Call, Object, State};

const TRANSACTIONS: &[&str] = &[
    "txn [[w K N]]",
    "txn [[r K nil]]",
    "txn [[r x nil] [r y nil] [r z nil]]",
    "txn [[w K N] [w K N]]",
    "txn [[r K nil] [w K N]]",
    "txn [[r x nil] [r y nil] [w K N]]",
    "txn [[w K N] [r K nil] [w K N] [r K nil]]",
];
const READ_ALL: &[&str] = &["txn [[r x nil] [r y nil] [r z nil]]"];

const fn store(requests: &'static [&'static str], apply: Apply) -> Object {
    Object::new("transactions", requests, apply).closing(READ_ALL)
}

/// Only transactions without writes may read an older state.
pub(crate) const SERIAL: Object =
    store(TRANSACTIONS, |state, call| run(state, call, Reads::Current));
pub(crate) const SNAPSHOTS: Object =
    store(TRANSACTIONS, |state, call| run(state, call, Reads::FirstCommitterWins));
pub(crate) const ATOMIC_READS: Object =
    store(TRANSACTIONS, |state, call| run(state, call, Reads::Snapshot));
pub(crate) const COMMITTED_READS: Object =
    store(TRANSACTIONS, |state, call| run(state, call, Reads::Committed));
pub(crate) const REPEATING: Object =
    store(&["txn [[read K nil] [write K S]]", "txn [[w K S] [r K nil] [w K S]]"], SERIAL.apply);
pub(crate) const LABELLED: Object = store(
    &["read [[r K nil] [r K nil]]", "write [[w K N] [w K N]]", "txn [[r K nil] [w K N]]"],
    SERIAL.apply,
);
pub(crate) const COMMIT_TIMES: Object = store(TRANSACTIONS, |state, call| {
    let steps = run(state, call, Reads::FirstCommitterWins)?;
    let commit = Datum::pair(Datum::Word("commit".to_owned()), Datum::Int(state.revision));
    let commit = (!call.op.only_reads()).then_some(commit);
    Some(Datum::List(steps.list().iter().cloned().chain(commit).collect()))
});
pub(crate) const WRITE_VERSIONS: Object = store(TRANSACTIONS, |state, call| {
    let mut steps = run(state, call, Reads::FirstCommitterWins)?.list().to_vec();
    for (at, step) in (0..).zip(&mut steps).filter(|(_, step)| step.list()[0].word() == "w") {
        *step = Datum::List([step.list(), &[Datum::Int(10 * state.revision + at)]].concat());
    }
    Some(Datum::List(steps))
});
pub(crate) const GROUPS: Object = store(
    &["write [[w U N]]", "txn [[w U N]]", "read [[r A nil] [r B nil] [r C nil]]"],
    SERIAL.apply,
)
.closing(&["txn [[r A nil] [r B nil] [r C nil]]"]);

const TRANSFERS: &[&str] = &["read", "transfer {from K to K amount I}"];

pub(crate) const BANK: Object = Object::new("banks", TRANSFERS, |state, call| bank(state, call, 0));
pub(crate) const LENDING_BANK: Object =
    Object::new("banks", TRANSFERS, |state, call| bank(state, call, i64::MIN));
/// A bank whose reads may omit empty accounts.
pub(crate) const SPARSE_BANK: Object = Object::new("banks", TRANSFERS, |state, call| {
    let mut answer = bank(state, call, 0)?;
    if let Datum::Map(balances) = &mut answer {
        balances.retain(|(_, balance)| call.is_exact || *balance != Datum::Int(0));
    }
    Some(answer)
});

/// The same store with lists instead of registers.
pub(crate) const fn of_lists(object: Object) -> Object {
    Object { write_step: "append", ..object }
}

/// State that a transaction reads where it has not written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reads {
    Current,
    /// A snapshot; the transaction fails if it writes a key that has changed since.
    FirstCommitterWins,
    Snapshot,
    /// A snapshot or the current state, chosen for each step.
    Committed,
}

fn run(state: &mut State, call: &mut Call<'_>, reads: Reads) -> Option<Datum> {
    let (mut steps, mut written) = (Vec::new(), Vec::new());
    state.revision += 1;
    for step in call.op.argument.list() {
        let [name, key, value] = step.list() else { unreachable!("a step has three parts") };
        let old = call.seen.cell(call.op.key, key.number()?);
        let cell = state.cell_mut(call.op.key, key.number()?);
        let is_own = written.iter().any(|(own, _)| *own == key);
        if matches!(name.word(), "r" | "read") {
            // A list with an own append would show appends from outside the snapshot.
            let is_torn = written.contains(&(key, true)) && !cell.items.is_empty();
            if is_torn && reads == Reads::Snapshot {
                return None;
            }
            let is_current = reads == Reads::Current || reads == Reads::Committed && call.may(2);
            let cell = if is_own || is_current { &*cell } else { old };
            steps.push(Datum::List(vec![name.clone(), key.clone(), cell.value.clone()]));
            continue;
        }
        let has_changed = !is_own && cell != old;
        if has_changed && reads == Reads::FirstCommitterWins {
            return None;
        }
        written.push((key, has_changed));
        cell.number += 1;
        cell.value = value.clone();
        if name.word() == "append" {
            cell.items.push(value.clone());
            cell.value = Datum::Items(cell.items.clone());
        }
        steps.push(step.clone());
    }
    Some(Datum::List(steps))
}

/// Balances of the accounts `x`, `y` and `z` at first. A cell has the change since.
const BALANCES: [i64; 3] = [4, 2, 0];

fn bank(state: &mut State, call: &mut Call<'_>, least: i64) -> Option<Datum> {
    let key = call.op.key;
    let balance = |state: &State, at: i64| BALANCES[at as usize] + state.cell(key, at).number;
    match &call.op.argument {
        Datum::Map(fields) => {
            let [from, to, amount] = [0, 1, 2].map(|at| fields[at].1.number().unwrap());
            if balance(state, from) - amount < least {
                return None;
            }
            state.cell_mut(key, from).number -= amount;
            state.cell_mut(key, to).number += amount;
            Some(Datum::Echo)
        }
        // Only a defect changes one account alone.
        Datum::List(change) => {
            state.cell_mut(key, change[0].number()?).number += change[1].number()?;
            Some(Datum::Echo)
        }
        _ => {
            let entry = |at| (Datum::Key(at), Datum::Int(balance(state, at)));
            Some(Datum::Map((0..3).map(entry).collect()))
        }
    }
}
