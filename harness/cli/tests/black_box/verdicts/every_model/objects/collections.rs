//! Sets, lists, queues and stacks.

use super::super::datum::Datum;
use super::{Apply, Call, Object, State};

pub(crate) const GROWING_SET: Object = Object::new("sets", &["add N", "add N", "read"], set);
pub(crate) const REPEATING_SET: Object = Object::new("sets", &["add S", "add N", "read"], set);
pub(crate) const BROADCAST: Object = Object::new("sets", &["broadcast N", "read"], set);
pub(crate) const SET: Object =
    Object::new("sets", &["add S", "add N", "remove S", "contains S", "read"], set);
pub(crate) const LIST: Object = Object::new("lists", &["append N", "read"], list);
pub(crate) const REPEATING_LIST: Object = Object::new("lists", &["append S", "read"], list);

const QUEUE: &[&str] =
    &["enqueue N", "enqueue N", "enqueue N", "dequeue", "dequeue", "peek", "drain"];
const DELIVERIES: &[&str] = &["enqueue N", "enqueue N", "enqueue S", "dequeue", "dequeue"];

const fn queue(requests: &'static [&'static str], apply: Apply) -> Object {
    Object::new("queues", requests, apply).closing(&["drain"])
}

pub(crate) const FIFO: Object = queue(QUEUE, |state, call| container(state, call, Next::Oldest));
pub(crate) const REPEATING_FIFO: Object = queue(DELIVERIES, FIFO.apply);
pub(crate) const BAG: Object = queue(QUEUE, |state, call| container(state, call, Next::Any));
pub(crate) const DELIVERING_BAG: Object = queue(DELIVERIES, BAG.apply);
pub(crate) const PRIORITY_QUEUE: Object = Object {
    needs_numbers: true,
    ..queue(QUEUE, |state, call| container(state, call, Next::Highest))
};
pub(crate) const REDELIVERING_BAG: Object = queue(DELIVERIES, |state, call| {
    let keeps = call.op.function == "dequeue" && call.may(3);
    if keeps { (BAG.apply)(&mut state.clone(), call) } else { (BAG.apply)(state, call) }
});
pub(crate) const LOSING_BAG: Object = queue(DELIVERIES, |state, call| {
    let loses = call.op.function == "enqueue" && call.may(3);
    if loses { Some(Datum::Done) } else { (BAG.apply)(state, call) }
});
pub(crate) const STACK: Object =
    Object::new("stacks", &["push N", "push N", "push S", "pop", "pop", "peek"], |state, call| {
        container(state, call, Next::Newest)
    })
    .closing(&["pop"]);

fn set(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let (items, element) = (&mut state.cell_mut(call.op.key, 0).items, &call.op.argument);
    let was_there = items.contains(element);
    let has_changed = match call.op.function {
        "read" => return Some(Datum::Members(items.clone())),
        "contains" => return Some(Datum::Bool(was_there)),
        "remove" => {
            items.retain(|item| item != element);
            was_there
        }
        // Only a defect appends.
        function => {
            items.extend((!was_there || function == "append").then(|| element.clone()));
            !was_there
        }
    };
    // An acknowledgement may be spelled `true`, which says that the set has changed.
    Some(match has_changed {
        true => Datum::Done,
        false if call.may(2) => Datum::Echo,
        false => Datum::Bool(false),
    })
}

fn list(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let items = &mut state.cell_mut(call.op.key, 0).items;
    if call.op.only_reads() {
        return Some(Datum::Items(items.clone()));
    }
    items.push(call.op.argument.clone());
    Some(Datum::Done)
}

/// Element that leaves a container next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Oldest,
    Newest,
    Highest,
    Any,
}

fn container(state: &mut State, call: &mut Call<'_>, next: Next) -> Option<Datum> {
    let items = &mut state.cell_mut(call.op.key, 0).items;
    match next {
        Next::Highest => items.sort_by(|one, other| other.cmp(one)),
        Next::Any => call.random.shuffle(items),
        Next::Oldest | Next::Newest => {}
    }
    let at = if next == Next::Newest { items.len().saturating_sub(1) } else { 0 };
    Some(match call.op.function {
        "enqueue" | "push" => {
            items.push(call.op.argument.clone());
            Datum::Done
        }
        "drain" => Datum::Items(std::mem::take(items)),
        _ if items.is_empty() => Datum::Nil,
        "peek" => items[at].clone(),
        _ => items.remove(at),
    })
}
