//! The checker `non-blocking`: no key stays locked because a transaction's outcome is unknown.

use std::collections::BTreeMap;

use tribunal_history::properties::NON_BLOCKING;
use tribunal_history::{Call, Completion, ErrorClass, Finding, Function, Nanos, Record, ValueId};

use crate::accounting::key_calls::{KeyCalls, is_fail, is_ok};
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::{Account, check};
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::micro_operation::Micro;
use crate::{Budget, Checker};

/// Checks that no transaction ends `fail` with the error `timeout`, by which a system says that a
/// lock was held for too long. The finding names the key that most of these failures share, and the
/// time for which no change of it succeeded. O(steps × log steps).
#[derive(Clone, Copy, Debug)]
pub(crate) struct NonBlocking;

/// Failures on a key between two successful changes of it, as positions of calls.
#[derive(Default)]
struct Block {
    before: Option<usize>,
    failures: Vec<usize>,
    after: Option<usize>,
}

impl Checker for NonBlocking {
    fn name(&self) -> &'static str {
        NonBlocking::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["blocked"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }
}

impl Account for NonBlocking {
    const NAME: &'static str = NON_BLOCKING;
    const OBJECT: &'static str = "the system";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "no key stays locked because an outcome is unknown"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let blocked = key_calls.calls.iter().filter(|call| is_blocked(key_calls, call)).count();
        let figures = vec![("operations that waited in vain for a lock", blocked as u64)];
        if blocked == 0 {
            return Ok(KeyResult::valid(figures));
        }
        let (mut open, mut blocks) = (BTreeMap::<ValueId, Block>::new(), Vec::new());
        for point in key_calls.points() {
            let (position, call) = (point.call as usize, &key_calls.calls[point.call as usize]);
            for (key, changes) in
                keys(key_calls, call).into_iter().filter(|_| point.event == call.completed)
            {
                let block = open.entry(key).or_default();
                if is_blocked(key_calls, call) {
                    block.failures.push(position);
                } else if is_ok(call) && changes {
                    let next = Block { before: Some(position), ..Block::default() };
                    let ended = Block { after: Some(position), ..std::mem::replace(block, next) };
                    blocks.extend((!ended.failures.is_empty()).then_some((key, ended)));
                }
            }
        }
        blocks.extend(open.into_iter().filter(|(_, block)| !block.failures.is_empty()));
        let worst = blocks.iter().max_by_key(|(key, block)| (!key.is_nil(), block.failures.len()));
        let (key, block) = worst.expect("invariant: every call has a key, and one was blocked");
        Ok(KeyResult::invalid(violation(key_calls, *key, block), figures))
    }
}

fn is_blocked(key_calls: KeyCalls<'_>, call: &Call) -> bool {
    let event = key_calls.history.events().get(call.completed as usize);
    let error = event.and_then(|event| key_calls.values().text(event.error));
    is_fail(call) && error == Some(ErrorClass::Timeout.as_str())
}

/// Keys of a call, each once and with whether the call changes it; nil if the call names none.
fn keys(key_calls: KeyCalls<'_>, call: &Call) -> BTreeMap<ValueId, bool> {
    let values = key_calls.values();
    let mut keys = BTreeMap::new();
    for part in values.list(call.argument).unwrap_or_default() {
        let used = match call.function {
            Function::Transfer => values.pair(*part).and_then(|(name, account)| {
                matches!(values.text(name), Some("from" | "to")).then_some((account, true))
            }),
            _ => {
                let step = values.list(*part).and_then(|parts| Micro::of_parts(parts, values));
                step.map(|step| (step.key, step.writes()))
            }
        };
        if let Some((key, changes)) = used {
            *keys.entry(key).or_default() |= changes;
        }
    }
    if keys.is_empty() {
        keys.insert(ValueId::NIL, true);
    }
    keys
}

fn violation(key_calls: KeyCalls<'_>, key: ValueId, block: &Block) -> KeyViolation {
    let calls = key_calls.calls;
    let ended = |position: usize| calls[position].completed_at.unwrap_or_default();
    let (first, last) = (block.failures[0], block.failures[block.failures.len() - 1]);
    let from = block.before.map_or(Nanos::ZERO, |before| calls[before].invoked_at);
    // The holder of the lock is usually the first operation on the key whose client got no answer.
    let holds = |position: &usize| {
        let (call, keys) = (&calls[*position], keys(key_calls, &calls[*position]));
        let uses_key = keys.contains_key(&key) || keys.contains_key(&ValueId::NIL);
        call.completion == Completion::Info && call.invoked_at >= from && uses_key
    };
    let holder = (0..first).find(holds);
    let proof = Proof::new(
        key_calls,
        first,
        [block.before, holder, Some(last), block.after].into_iter().flatten(),
    );
    let name =
        if key.is_nil() { "the data".to_owned() } else { format!("key {}", key_calls.show(key)) };
    let lasted = match block.after {
        Some(after) => format!("for {}", ended(after).since(from)),
        None => format!("for at least {}", ended(last).since(from)),
    };
    let count = plural(block.failures.len() as u64, "operation");
    let mut argument = Vec::new();
    argument.extend(
        block
            .before
            .map(|it| format!("{} is the last change of {name} that succeeded", proof.name(it))),
    );
    argument.extend(
        holder.map(|it| {
            format!("{} never learned its outcome, and may hold the lock", proof.name(it))
        }),
    );
    argument.extend(
        block.after.map(|it| format!("{} is the next change that succeeded", proof.name(it))),
    );
    argument.push(format!(
        "from {} on, {count} failed because a participant kept its lock without knowing the outcome",
        proof.name(first)
    ));
    let headline = format!(
        "blocked {name}: no change of it succeeded {lasted}, and {count} waited in vain for its lock"
    );
    proof.violation(("blocked", name), headline, argument)
}

#[cfg(test)]
mod tests;
