//! Locks and semaphores.

use super::super::datum::Datum;
use super::{Apply, Call, Object, State};

const fn lock(requests: &'static [&'static str], apply: Apply) -> Object {
    Object::new("locks", requests, apply).closing(&["release", "acquire"])
}

pub(crate) const MUTEX: Object = lock(&["acquire", "release"], |state, call| held(state, call, 1));
pub(crate) const REENTRANT_MUTEX: Object = lock(&["acquire", "release"], |state, call| {
    let limit = state.limit.unwrap_or(i64::MAX);
    held(state, call, limit as usize)
});
pub(crate) const FENCED_LOCK: Object =
    lock(&["acquire", "acquire", "release", "release R"], fenced);
pub(crate) const SEMAPHORE: Object =
    lock(&["acquire", "acquire 1", "acquire I", "release", "release I"], semaphore);

/// Lock whose cell lists its holder once for each hold.
fn held(state: &mut State, call: &mut Call<'_>, limit: usize) -> Option<Datum> {
    let holds = &mut state.cell_mut(call.op.key, 0).items;
    let process = Datum::Int(call.op.process as i64);
    let is_holder = holds.contains(&process);
    match call.op.function {
        "acquire" if holds.is_empty() || is_holder && holds.len() < limit => holds.push(process),
        "release" if is_holder => _ = holds.pop(),
        _ => return call.refusal(Datum::Bool(false)),
    }
    Some(Datum::Done)
}

fn fenced(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let answer = held(state, call, 1)?;
    if call.op.function == "release" || answer != Datum::Done {
        return Some(answer);
    }
    let cell = state.cell_mut(call.op.key, 0);
    cell.number += 1 + i64::from(call.may(3));
    Some(Datum::Int(cell.number))
}

fn semaphore(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let permits = state.limit.unwrap_or(1);
    let taken = &mut state.cell_mut(call.op.key, 0).number;
    let count = call.op.argument.number().unwrap_or(1);
    let after = *taken + if call.op.function == "acquire" { count } else { -count };
    if !(0..=permits).contains(&after) {
        return call.refusal(Datum::Bool(false));
    }
    *taken = after;
    Some(Datum::Done)
}
