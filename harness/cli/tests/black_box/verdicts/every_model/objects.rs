//! Sequential definitions of the objects, from `docs/checkers`.

pub(crate) mod cells;
pub(crate) mod collections;
pub(crate) mod locks;
pub(crate) mod logs;
pub(crate) mod transactions;
pub(crate) mod watches;

use std::collections::BTreeMap;

use tribunal_history::Random;

use super::cases::Case;
use super::datum::Datum;
use super::history::Op;

/// Keys that the operations of an object may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Keys {
    None,
    /// Always a key, in its own field.
    Field,
    /// As `Field`, but reads and polls have no key.
    OfWrites,
    Any,
}

/// Changes the state and returns the answer; `None` makes the operation fail.
type Apply = fn(&mut State, &mut Call<'_>) -> Option<Datum>;

#[derive(Clone, Copy)]
pub(crate) struct Object {
    /// Section of `defects.txt`.
    pub defects: &'static str,
    /// Functions with templates of their arguments, from which clients draw.
    pub requests: &'static [&'static str],
    /// Requests with which each client ends.
    pub closing: &'static [&'static str],
    pub apply: Apply,
    pub keys: Keys,
    /// Whether the values must be whole numbers.
    pub needs_numbers: bool,
    /// Name of the step `w` of a transaction.
    pub write_step: &'static str,
}

impl Object {
    const fn new(defects: &'static str, requests: &'static [&'static str], apply: Apply) -> Object {
        let (closing, keys) = (&["read"], Keys::Any);
        Object { defects, requests, closing, apply, keys, needs_numbers: false, write_step: "w" }
    }

    const fn closing(self, closing: &'static [&'static str]) -> Object {
        Object { closing, ..self }
    }
}

/// Operation at the moment at which the object serves it.
pub(crate) struct Call<'a> {
    pub op: &'a Op,
    /// State that a transaction may read instead of the current one.
    pub seen: &'a State,
    /// Whether the object must give its plainest and most complete answer.
    pub is_exact: bool,
    pub random: &'a mut Random,
}

impl Call<'_> {
    /// Whether the object uses a freedom that it has, one time in `times`.
    fn may(&mut self, times: u64) -> bool {
        !self.is_exact && self.random.chance(1, times)
    }

    /// A refusal, as this answer or as a failure.
    fn refusal(&mut self, answer: Datum) -> Option<Datum> {
        (!self.may(2)).then_some(answer)
    }
}

/// Content of one key. Each object uses the fields that it needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cell {
    pub value: Datum,
    pub number: i64,
    items: Vec<Datum>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    /// Cells by the key of the operation, and the key inside its value.
    cells: BTreeMap<(i64, i64), Cell>,
    initial: Cell,
    /// Number in the model's option, such as the permits.
    limit: Option<i64>,
    /// Number of changes to all keys.
    revision: i64,
    /// Next offset of each consumer in each partition.
    positions: BTreeMap<u64, BTreeMap<i64, i64>>,
    copies: cells::Copies,
}

impl State {
    pub(crate) fn new(case: &Case) -> State {
        let value = Datum::parse(case.initial.unwrap_or("nil"), &mut |_| None);
        let (number, items) = (value.number().unwrap_or(0), value.list().to_vec());
        let initial = match case.object.defects {
            "versions" if !items.is_empty() => {
                Cell { value: items[0].clone(), number: items[1].number().unwrap(), items }
            }
            "offsets" => {
                let entry = |(at, item)| Datum::pair(Datum::Int(at), item);
                let items: Vec<Datum> = (0..).zip(items).map(entry).collect();
                Cell { value, number: items.len() as i64, items }
            }
            _ => Cell { value, number, items },
        };
        let limit = case.judge.0.split_once('=').and_then(|(_, number)| number.parse().ok());
        State { initial, limit, ..State::default() }
    }

    pub(crate) fn cell(&self, key: i64, inner: i64) -> &Cell {
        self.cells.get(&(key, inner)).unwrap_or(&self.initial)
    }

    fn cell_mut(&mut self, key: i64, inner: i64) -> &mut Cell {
        self.cells.entry((key, inner)).or_insert_with(|| self.initial.clone())
    }
}
