//! Registers, maps and numbers.

use std::collections::BTreeMap;

use super::super::datum::Datum;
use super::{Call, Object, State};

const READS_AND_WRITES: &[&str] = &["read", "read", "read", "write N", "write N", "cas [V N]"];
const REVISIONS: &[&str] = &["read", "get", "write N", "put S", "cas [R N]", "cas [R S]"];
const ADDS: &[&str] = &["add I", "add J", "read"];

pub(crate) const REGISTER: Object = Object::new("cells", READS_AND_WRITES, cell);
pub(crate) const REPEATING_REGISTER: Object =
    Object::new("cells", &["read", "read", "write S", "cas [S S]", "cas [V S]"], cell);
pub(crate) const MAP: Object =
    Object::new("cells", &["get", "get", "read", "put N", "write N", "delete", "cas [V N]"], cell);
pub(crate) const TEXT_MAP: Object =
    Object::new("texts", &["get", "get", "put T", "append T", "delete", "cas [V T]"], cell);
pub(crate) const CAUSAL_COPIES: Object =
    Object::new("cells", READS_AND_WRITES, |state, call| copies(state, call, Delivery::Causal));
pub(crate) const CONVERGENT_COPIES: Object =
    Object::new("cells", READS_AND_WRITES, |state, call| copies(state, call, Delivery::Convergent));
pub(crate) const PIPELINED_COPIES: Object =
    Object::new("cells", READS_AND_WRITES, |state, call| copies(state, call, Delivery::Pipelined));
/// Its cas may write the value that it found.
pub(crate) const REPEATING_COPIES: Object =
    Object { requests: &["read", "read", "write N", "cas [V V]"], ..CONVERGENT_COPIES };
pub(crate) const VERSIONED: Object =
    Object::new("versions", REVISIONS, |state, call| versioned(state, call, false));
pub(crate) const VERSIONED_STORE: Object =
    Object::new("versions", REVISIONS, |state, call| versioned(state, call, true));
pub(crate) const COUNTER: Object = Object::new("counters", ADDS, number);
pub(crate) const UNIT_COUNTER: Object = Object::new("counters", &["add 1", "read"], number);
/// Its reads return nil for 0.
pub(crate) const NIL_COUNTER: Object = Object::new("counters", ADDS, |state, call| {
    number(state, call).map(|answer| if answer == Datum::Int(0) { Datum::Nil } else { answer })
});
pub(crate) const FETCH_ADD: Object =
    Object::new("fetch-add", &["fetch-add 1", "fetch-add I", "fetch-add J", "read"], number);
pub(crate) const IDS: Object = Object::new("ids", &["generate"], number).closing(&["generate"]);
pub(crate) const ECHO: Object =
    Object::new("echoes", &["echo N", "echo T"], |_, call| Some(call.op.argument.clone()))
        .closing(&["echo S"]);

fn cell(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    change(&mut state.cell_mut(call.op.key, 0).value, call)
}

fn change(value: &mut Datum, call: &mut Call<'_>) -> Option<Datum> {
    let argument = &call.op.argument;
    *value = match (call.op.function, &*value, argument) {
        ("get", Datum::Nil, _) if call.may(3) => return Some(Datum::Text(String::new())),
        ("read" | "get", ..) => return Some(value.clone()),
        ("write" | "put" | "delete", ..) | ("append", Datum::Nil, _) => argument.clone(),
        ("append", Datum::Text(old), Datum::Text(more)) => Datum::Text(format!("{old}{more}")),
        ("append", ..) => return None,
        _ => {
            let [expected, new] = argument.list() else { unreachable!("a cas has a pair") };
            if value != expected {
                return call.refusal(Datum::pair(value.clone(), new.clone()));
            }
            *value = new.clone();
            return Some(Datum::Echo);
        }
    };
    Some(Datum::Done)
}

/// Store of which each process has a copy that receives the writes of others late.
#[derive(Clone, Debug, Default)]
pub(crate) struct Copies {
    /// Key and value of each write, and the writes that a copy must receive before it.
    writes: Vec<(i64, Datum, Vec<usize>)>,
    /// Writes that each process has, in the order of their arrival.
    received: BTreeMap<u64, Vec<usize>>,
    own: BTreeMap<u64, Vec<usize>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    /// After the earlier writes of the same process; the last to arrive wins.
    Pipelined,
    /// After all writes that the writer had; the last to arrive wins.
    Causal,
    /// The same, but the write with the greatest timestamp wins.
    Convergent,
}

fn copies(state: &mut State, call: &mut Call<'_>, delivery: Delivery) -> Option<Datum> {
    let Copies { writes, received, own } = &mut state.copies;
    let received = received.entry(call.op.process).or_default();
    for (number, (_, _, before)) in writes.iter().enumerate() {
        let is_due = !received.contains(&number) && before.iter().all(|it| received.contains(it));
        received.extend((is_due && !call.may(2)).then_some(number));
    }
    let mut of_key = received.iter().filter(|number| writes[**number].0 == call.op.key);
    let winner = if delivery == Delivery::Convergent { of_key.max() } else { of_key.next_back() };
    let old = winner.map_or(&state.initial.value, |number| &writes[*number].1);
    let mut value = old.clone();
    let answer = change(&mut value, call)?;
    if matches!(answer, Datum::Done | Datum::Echo) {
        let own = own.entry(call.op.process).or_default();
        let before = if delivery == Delivery::Pipelined { own.clone() } else { received.clone() };
        received.push(writes.len());
        own.push(writes.len());
        writes.push((call.op.key, value, before));
    }
    Some(answer)
}

fn versioned(state: &mut State, call: &mut Call<'_>, counts_all_keys: bool) -> Option<Datum> {
    // Writes that the history lacks use revisions of a store too.
    state.revision += i64::from(!call.op.only_reads()) + i64::from(call.may(4));
    let revision = state.revision;
    let cell = state.cell_mut(call.op.key, 0);
    let new = match (call.op.function, call.op.argument.list()) {
        ("read" | "get", _) if cell.number == 0 => return Some(Datum::Nil),
        ("read" | "get", _) => None,
        ("cas", [expected, new]) if *expected == Datum::Int(cell.number) => Some(new),
        ("cas", _) => return call.refusal(Datum::Int(cell.number)),
        _ => Some(&call.op.argument),
    };
    if let Some(new) = new {
        cell.value = new.clone();
        cell.number = if counts_all_keys { revision } else { cell.number + 1 };
    }
    Some(Datum::pair(cell.value.clone(), Datum::Int(cell.number)))
}

fn number(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let cell = state.cell_mut(call.op.key, 0);
    let old = cell.number;
    cell.number += call.op.argument.number().unwrap_or(i64::from(call.op.function == "generate"));
    Some(match call.op.function {
        "add" => Datum::Done,
        "generate" => Datum::Name(1 + old * 37 % 211),
        _ => Datum::Int(old),
    })
}
