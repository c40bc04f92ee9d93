//! Replay of `causal-reverse`: each read has a moment by which all its elements were being written,
//! and before which it misses no acknowledged write.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Call, Completion, Function, ValueId, Values};

use super::{Refuted, is_done, list_of, may_precede, require};

/// `newest` has each read with elements, in order, and the write whose invocation is its moment.
pub(crate) fn replay(
    calls: &[Call],
    values: &Values,
    newest: &[(usize, usize)],
) -> Result<(), Refuted> {
    let is_write =
        |call: &&Call| call.function != Function::Read && call.completion != Completion::Fail;
    let mut writes: Vec<&Call> = calls.iter().filter(is_write).collect();
    let mut began: BTreeMap<ValueId, u32> = BTreeMap::new();
    for write in writes.iter().rev() {
        began.insert(write.argument, write.invoked);
    }
    writes.sort_by_key(|write| write.completed);
    let mut newest = newest.iter().peekable();
    for (position, read) in calls.iter().enumerate().filter(|(_, it)| is_done(it, Function::Read)) {
        let elements: BTreeSet<ValueId> = list_of(read, values)?.iter().copied().collect();
        let Some((_, write)) = newest.next_if(|(of, _)| *of == position) else {
            require(elements.is_empty(), "a read has no moment")?;
            continue;
        };
        let moment = calls[*write].invoked;
        let has_begun = |element| began.get(element).is_some_and(|at| *at <= moment);
        require(
            may_precede(&calls[*write], read) && elements.iter().all(has_begun),
            "an element has no source",
        )?;
        let mut due = writes.iter().take_while(|write| write.completed < moment);
        require(due.all(|write| elements.contains(&write.argument)), "a read misses a write")?;
    }
    Ok(())
}
