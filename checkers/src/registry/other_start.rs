//! Search for an initial value from which an illegal history would be legal.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Call, Completion, Function, Record, Value, ValueId, Values, Verdict};

use super::{Named, Settings};
use crate::Budget;
use crate::micro_operation::Micro;

/// Maximum number of initial values that are tried.
const TRIED_MAX: usize = 4;

/// Maximum number of messages in a log at the beginning.
const INITIAL_MESSAGES_MAX: i64 = 1_000;

impl Named {
    /// Initial value for all keys with which the whole history is *valid*, although it is not with
    /// the default initial value.
    ///
    /// The function tries only values that appear in the history. For a register, it tries a value
    /// that was read but never written. For a counter, a set or a list, it tries the state before
    /// the first change. For a log, it tries the messages before the first one sent, with `"?"` for
    /// those that no operation polled. It tries at most four values, each within `budget`.
    pub fn other_start(&self, record: &Record, budget: &Budget<'_>) -> Option<Value> {
        let start = self.possible_start(record, &Settings::default(), budget);
        start.filter(|(_, verdict)| *verdict == Verdict::Valid).map(|(value, _)| value)
    }

    /// As [`Named::other_start`], for a checker with the options of `settings`, and with the
    /// verdict from that value. The verdict is *unknown* if no value makes the history *valid*, but
    /// the history shows this one and is not *invalid* from it.
    pub fn possible_start(
        &self,
        record: &Record,
        settings: &Settings,
        budget: &Budget<'_>,
    ) -> Option<(Value, Verdict)> {
        let calls = record.history.calls();
        let values = record.history.values();
        let (candidates, are_shown) = match kind(self.name)? {
            Kind::Written => seen_unwritten(&calls, values),
            Kind::Unique => (vec![seen_everywhere(&calls, values)?], true),
            Kind::Changed => (seen_first(&calls, values), true),
            Kind::Sent => (vec![seen_unsent(&calls, values)?], true),
        };
        let mut undecided = None;
        for candidate in candidates.into_iter().take(TRIED_MAX) {
            let settings = Settings { initial: Some(candidate.clone()), ..settings.clone() };
            match self.make_with(&settings).map(|checker| checker.verdict(record, budget)) {
                Ok(Verdict::Valid) => return Some((candidate, Verdict::Valid)),
                Ok(Verdict::Unknown) if are_shown => {
                    undecided.get_or_insert((candidate, Verdict::Unknown));
                }
                _ => {}
            }
        }
        undecided
    }
}

/// Operations by which a history shows the initial value.
enum Kind {
    /// Writes replace values: the initial value was read, but no operation wrote it.
    Written,
    /// As [`Kind::Written`], for a model that names the read of an unwritten value as an anomaly.
    Unique,
    /// Operations change the state: a read before all changes shows the initial state.
    Changed,
    /// Messages have offsets: those before the first one sent were there initially.
    Sent,
}

fn kind(name: &str) -> Option<Kind> {
    Some(match name {
        "register" | "cas-register" | "kv" | "sequential" | "sequential-per-key" | "causal"
        | "causal-convergence" | "pram" | "session" | "regular" | "staleness" | "convergence"
        | "multi-register" | "long-fork" | "all-or-nothing" => Kind::Written,
        "append-list"
        | "versioned"
        | "fetch-add"
        | "set-linearizable"
        | "counter-linearizable"
        | "set"
        | "set-full"
        | "set-full-linearizable"
        | "counter"
        | "pn-counter" => Kind::Changed,
        "rw-register" => Kind::Unique,
        "log-linearizable" => Kind::Sent,
        // Histories of other models do not show the initial value. For example, an element that
        // leaves a queue without entering it is a violation, not an initial element.
        _ => return None,
    })
}

/// Value that a call read from a key, and value that it may have written.
struct ReadWrite {
    key: ValueId,
    seen: Option<ValueId>,
    written: Option<ValueId>,
}

fn reads_and_writes(call: &Call, values: &Values) -> Vec<ReadWrite> {
    if call.function == Function::Txn || is_steps(call.argument, values) {
        let shown = call.result().unwrap_or(call.argument);
        let steps = values.list(shown).into_iter().flatten();
        return steps.filter_map(|step| micro(*step, call, values)).collect::<Vec<_>>();
    }
    let (seen, written) = match call.function {
        Function::Read | Function::Get => (call.result(), None),
        Function::Write | Function::Put => (None, Some(call.argument)),
        Function::Delete => (None, Some(ValueId::NIL)),
        Function::Cas => {
            let seen = call.result().and_then(|result| values.pair(result));
            let new = values.pair(call.argument).map(|(_, new)| new);
            (seen.map(|(seen, _)| seen), new)
        }
        _ => (None, None),
    };
    vec![ReadWrite { key: call.key, seen, written }]
}

/// Whether the value is a list of transaction steps.
fn is_steps(id: ValueId, values: &Values) -> bool {
    let first = values.list(id).and_then(|steps| values.list(*steps.first()?));
    let name = first.and_then(|step| values.text(*step.first()?));
    name.is_some_and(|name| ["r", "w", "read", "write"].contains(&name))
}

fn micro(step: ValueId, call: &Call, values: &Values) -> Option<ReadWrite> {
    let micro @ Micro { key, value, .. } = Micro::of_register(step, values)?;
    let reads = !micro.writes();
    let seen = (reads && call.result().is_some()).then_some(value);
    Some(ReadWrite { key, seen, written: (!reads).then_some(value) })
}

/// Possible initial values of registers, taken from the results of reads: the value that no
/// operation wrote. If reads returned several such values, the list is empty, because all keys have
/// the same initial value. If they returned none, the list contains the first value read from each
/// key. Also returns true if a read can be explained only by the initial value. O(n log n).
fn seen_unwritten(calls: &[Call], values: &Values) -> (Vec<Value>, bool) {
    let mut order: Vec<&Call> =
        calls.iter().filter(|call| call.completion != Completion::Fail).collect();
    let mut written: BTreeSet<(ValueId, ValueId)> = BTreeSet::new();
    for call in &order {
        let reads_and_writes = reads_and_writes(call, values);
        written
            .extend(reads_and_writes.iter().filter_map(|sight| Some((sight.key, sight.written?))));
    }
    order.sort_by_key(|call| call.completed);
    let mut unwritten: BTreeMap<ValueId, ValueId> = BTreeMap::new();
    let (mut certain, mut possible) = (Vec::new(), Vec::new());
    let mut known: BTreeSet<ValueId> = BTreeSet::new();
    for call in order.iter().filter(|call| call.result().is_some()) {
        for ReadWrite { key, seen, .. } in reads_and_writes(call, values) {
            let Some(seen) = seen.filter(|seen| !seen.is_nil()) else { continue };
            if written.contains(&(key, seen)) {
                // A value that an operation writes can be the initial value only if it is the first
                // one that was read from the key.
                if known.insert(key) && possible.len() < TRIED_MAX && !possible.contains(&seen) {
                    possible.push(seen);
                }
                continue;
            }
            known.insert(key);
            if *unwritten.entry(key).or_insert(seen) != seen {
                return (Vec::new(), false);
            }
            if certain.len() < 2 && !certain.contains(&seen) {
                certain.push(seen);
            }
        }
    }
    match &certain[..] {
        [] => (possible.into_iter().map(|seen| values.get(seen)).collect::<Vec<_>>(), false),
        [only] => (vec![values.get(*only)], true),
        _ => (Vec::new(), false),
    }
}

/// The only value that reads returned although no operation tried to write it, if it is 0 or was
/// read from several keys. Another such value is garbage. O(n log n).
fn seen_everywhere(calls: &[Call], values: &Values) -> Option<Value> {
    let sights = || {
        let of = |call: &Call| {
            let object = call.key;
            reads_and_writes(call, values).into_iter().map(move |it| (object, it))
        };
        calls.iter().flat_map(of)
    };
    let written: BTreeSet<_> =
        sights().filter_map(|(object, it)| Some((object, it.key, it.written?))).collect();
    let seen = sights().filter_map(|(object, it)| Some((object, it.key, it.seen?)));
    let unwritten: BTreeSet<_> =
        seen.filter(|it| !it.2.is_nil() && !written.contains(it)).collect();
    let only = unwritten.first()?.2;
    let value = unwritten.iter().all(|it| it.2 == only).then(|| values.get(only))?;
    (unwritten.len() > 1 || value == Value::Int(0)).then_some(value)
}

/// Results of reads that ended before any operation that may change their key began. O(n log n).
fn seen_first(calls: &[Call], values: &Values) -> Vec<Value> {
    let is_read = |call: &&Call| call.function.is_read();
    let changes = |call: &&Call| {
        !is_read(call) && call.function != Function::Contains && call.completion != Completion::Fail
    };
    let mut changed: BTreeMap<ValueId, u32> = BTreeMap::new();
    for call in calls.iter().filter(changes) {
        changed.entry(call.key).or_insert(call.invoked);
    }
    let mut candidates = Vec::new();
    for call in calls.iter().filter(is_read) {
        // The model's own initial value was tried already.
        let is_usual = |seen: ValueId| {
            seen.is_nil()
                || Some(seen) == ValueId::small(0)
                || values.list(seen).is_some_and(<[_]>::is_empty)
        };
        let Some(seen) = call.result().filter(|seen| !is_usual(*seen)) else { continue };
        let is_first = changed.get(&call.key).is_none_or(|changed| call.completed < *changed);
        if is_first && !candidates.contains(&seen) {
            candidates.push(seen);
        }
        if candidates.len() > TRIED_MAX {
            break;
        }
    }
    candidates.into_iter().map(|seen| values.get(seen)).collect()
}

/// Messages of a log before the first one that an operation sent; `None` if there are none or too
/// many. O(n log n).
fn seen_unsent(calls: &[Call], values: &Values) -> Option<Value> {
    let offset = |id: ValueId| match values.get(id) {
        Value::Int(offset) => Some(offset),
        _ => None,
    };
    let happened = || calls.iter().filter(|call| call.completion != Completion::Fail);
    let sent = || happened().filter(|call| call.function == Function::Send);
    let own: BTreeSet<ValueId> = sent().map(|call| call.argument).collect();
    let mut first = sent().filter_map(|call| offset(call.result()?)).min();
    let mut seen: BTreeMap<i64, ValueId> = BTreeMap::new();
    for call in happened().filter(|call| call.function != Function::Send) {
        for pair in call.result().and_then(|result| values.list(result)).unwrap_or_default() {
            let (at, message) = values.pair(*pair)?;
            let at = offset(at)?;
            seen.insert(at, message);
            if own.contains(&message) {
                first = Some(first.map_or(at, |first| first.min(at)));
            }
        }
    }
    let first = first.or_else(|| Some(seen.keys().next_back()?.saturating_add(1)))?;
    let message = |at| seen.get(&at).map_or_else(|| Value::text("?"), |seen| values.get(*seen));
    (1..=INITIAL_MESSAGES_MAX)
        .contains(&first)
        .then(|| Value::List((0..first).map(message).collect()))
}
