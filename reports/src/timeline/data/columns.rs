//! Operations as columns of small numbers.
//!
//! | Column | Number |
//! |---|---|
//! | begin | difference to the previous one, with the sign in the lowest bit |
//! | length, client | the value |
//! | node | 0 for none |
//! | answerer | the node that answered; 0 unless it is another one |
//! | kind | 3 · position in `functions` + outcome (ok, fail, info) |
//! | key, argument, result | 0 for nil; odd: difference to the previous integer; even: difference to the previous position in `texts` |
//!
//! The result of an operation that did not end `ok` is its error, if possible in the client's words.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use tribunal_history::{
    Call, Completion, EventKind, History, Nanos, NodeId, Value, ValueId, Values,
};

use crate::text::{clean, shortened};
use crate::timeline::view::tick;

/// Maximum length of a value, in characters.
const VALUE_CHARS_MAX: usize = 160;
/// Maximum length of an error, in characters.
const ERROR_CHARS_MAX: usize = 300;
/// Maximum size of all distinct values that are no small integers, in bytes.
const TEXT_BYTES_MAX: usize = 48 << 20;

/// The columns, and the lists that their numbers refer to.
pub(super) struct Columns {
    pub(super) bytes: Vec<u8>,
    pub(super) functions: Vec<String>,
    /// Names of the nodes that clients called.
    pub(super) nodes: Vec<String>,
    pub(super) texts: Vec<String>,
}

impl Columns {
    /// Encodes calls of `history`. Those without an end last until `end`. `None` if their values
    /// have too much text.
    pub(super) fn new(history: &History, calls: &[Call], end: Nanos) -> Option<Columns> {
        let time = |time| tick(history.clock(), time);
        let mut bytes = Vec::with_capacity(calls.len() * 14);
        let mut column = |number: &mut dyn FnMut(&Call) -> u64| {
            calls.iter().for_each(|call| push_number(&mut bytes, number(call)));
        };
        let mut last = 0;
        column(&mut |call| difference(&mut last, time(call.invoked_at)));
        column(&mut |call| time(call.completed_at.unwrap_or(end).since(call.invoked_at)));
        column(&mut |call| call.process.0.into());
        let mut nodes = BTreeSet::new();
        column(&mut |call| {
            nodes.extend(call.node);
            call.node.map_or(0, |node| node.0.into())
        });
        let endings = endings(history);
        column(&mut |call| {
            let node = endings.get(&call.invoked).and_then(|it| it.1);
            nodes.extend(node);
            node.map_or(0, |node| node.0.into())
        });
        let mut functions = BTreeMap::new();
        column(&mut |call| {
            let next = functions.len() as u64;
            let outcome = match call.completion {
                Completion::Ok(_) => 0,
                Completion::Fail => 1,
                Completion::Info => 2,
            };
            3 * *functions.entry(call.function).or_insert(next) + outcome
        });
        let error = |call: &Call| endings.get(&call.invoked).map_or(ValueId::NIL, |it| it.0);
        let mut texts = Texts {
            values: history.values(),
            positions: BTreeMap::new(),
            all: Vec::new(),
            bytes: 0,
        };
        let mut values = |value: &dyn Fn(&Call) -> (ValueId, bool)| {
            let mut last = [0, 0];
            column(&mut |call| texts.number(value(call), &mut last));
        };
        values(&|call| (call.key, false));
        values(&|call| (call.argument, false));
        values(&|call| call.result().map_or_else(|| (error(call), true), |it| (it, false)));
        let mut functions: Vec<_> = functions.into_iter().collect();
        functions.sort_by_key(|(_, position)| *position);
        (texts.bytes <= TEXT_BYTES_MAX).then(|| Columns {
            bytes,
            functions: functions.iter().map(|it| clean(history.function_name(it.0), 40)).collect(),
            nodes: nodes.iter().map(ToString::to_string).collect(),
            texts: texts.all,
        })
    }
}

/// Error and answering node of each operation that has either, by the position of its invocation.
fn endings(history: &History) -> BTreeMap<u32, (ValueId, Option<NodeId>)> {
    let (mut invoked, mut endings) = (BTreeMap::new(), BTreeMap::new());
    for (position, event) in (0..).zip(history.events()) {
        if event.kind == EventKind::Invoke {
            invoked.insert(event.process, position);
            continue;
        }
        let node = history.answered_by(position).filter(|node| Some(*node) != event.node);
        if event.kind != EventKind::Ok || node.is_some() {
            let text = history.error_text(position);
            let error = if text.is_nil() { event.error } else { text };
            endings.extend(invoked.remove(&event.process).map(|at| (at, (error, node))));
        }
    }
    endings
}

/// Distinct values that are no small integers.
struct Texts<'a> {
    values: &'a Values,
    positions: BTreeMap<(ValueId, bool), u64>,
    all: Vec<String>,
    bytes: usize,
}

impl Texts<'_> {
    /// Number of a value, or of an error, in a column whose last integer and text were `last`.
    fn number(&mut self, (id, is_error): (ValueId, bool), last: &mut [u64; 2]) -> u64 {
        if id.is_nil() || self.bytes > TEXT_BYTES_MAX {
            return 0;
        }
        if self.values.list(id).is_none()
            && let Value::Int(number @ 0..=0x7fff_ffff) = self.values.get(id)
        {
            return 1 + 2 * difference(&mut last[0], number as u64);
        }
        let position = *self.positions.entry((id, is_error)).or_insert_with(|| {
            let text = match self.values.text(id).filter(|_| is_error) {
                Some(error) => clean(error, ERROR_CHARS_MAX),
                None => value_text(self.values, id),
            };
            self.bytes += text.len();
            self.all.push(text);
            self.all.len() as u64 - 1
        });
        2 + 2 * difference(&mut last[1], position)
    }
}

/// Text of a value, cut to [`VALUE_CHARS_MAX`]. Its cost does not grow with the value.
pub(crate) fn value_text(values: &Values, id: ValueId) -> String {
    let mut text = String::new();
    push_value(&mut text, values, id, false);
    shortened(&clean(&text, 8 * VALUE_CHARS_MAX), VALUE_CHARS_MAX)
}

fn push_value(out: &mut String, values: &Values, id: ValueId, is_first: bool) {
    if values.is_marked(id) {
        out.push_str(&values.show(id));
    } else if let Some(items) = values.list(id) {
        out.push('[');
        for (position, item) in items.iter().enumerate() {
            if out.len() > 4 * VALUE_CHARS_MAX {
                break;
            }
            out.push_str(if position > 0 { " " } else { "" });
            push_value(out, values, *item, position == 0 && items.len() == 3);
        }
        out.push(']');
    } else if let Some(text) = values.text(id) {
        // The function of a transaction's step needs no quotes.
        let is_function = is_first && matches!(text, "r" | "w" | "append");
        let quote = if is_function { "" } else { "\"" };
        let _ =
            write!(out, "{quote}{}{quote}", text.chars().take(VALUE_CHARS_MAX).collect::<String>());
    } else {
        let _ = write!(out, "{}", values.get(id));
    }
}

/// Difference to `last`, with the sign in the lowest bit. Updates `last`.
fn difference(last: &mut u64, number: u64) -> u64 {
    let before = std::mem::replace(last, number);
    match number.checked_sub(before) {
        Some(more) => more.saturating_mul(2),
        None => (before - number).saturating_mul(2) - 1,
    }
}

/// Appends a number in LEB128.
pub(super) fn push_number(bytes: &mut Vec<u8>, mut number: u64) {
    while number > 127 {
        bytes.push(number as u8 | 128);
        number >>= 7;
    }
    bytes.push(number as u8);
}
