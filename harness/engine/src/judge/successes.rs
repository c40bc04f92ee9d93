//! Gates for a history without a run: enough of its operations succeeded to show a violation.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Check, Event, EventKind, Function, History, Value, ValueId, Values};

/// Ways in which an operation uses its object.
#[derive(Clone, Copy, Debug, Default)]
struct Access {
    writes: bool,
    reads: bool,
}

impl Access {
    fn of(event: &Event, values: &Values) -> Access {
        use Function::*;
        if matches!(event.function, Txn | Read | Write)
            && let Some(access) = Access::of_steps(event.value, values)
        {
            return access;
        }
        let (writes, reads) = match event.function {
            Write | Put | Delete | Append | Add | Remove | Enqueue | Push | Send | Transfer => {
                (true, false)
            }
            Read | Get | Contains | Peek | Poll | Dequeue | Drain | Pop => (false, true),
            Cas | FetchAdd | Acquire | Generate => (true, true),
            Txn | Release | Other(_) => (false, false),
        };
        Access { writes, reads }
    }

    /// Access of a transaction; `None` unless the value is a list of steps.
    fn of_steps(value: ValueId, values: &Values) -> Option<Access> {
        let mut access = Access::default();
        for step in values.list(value).filter(|steps| !steps.is_empty())? {
            match values.text(*values.list(*step)?.first()?)? {
                "r" | "read" | "rp" | "poll" => access.reads = true,
                "w" | "write" | "append" | "send" => access.writes = true,
                "insert" | "overwrite" | "delete" => access.writes = true,
                "commit" | "wait" | "abort" => {}
                _ => return None,
            }
        }
        Some(access)
    }
}

/// Counts of the operations of a history, which may be added in parts.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct Successes {
    operations: u64,
    has_ok: bool,
    writes: Tries,
    reads: Tries,
    /// Whether a read shows that something was written.
    shows_write: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Tries {
    invoked: u64,
    failed: u64,
    has_ok: bool,
}

impl Successes {
    /// Adds a part. `is_last` gets the position of an invocation, and tells whether no later part
    /// has this operation again. O(events × log processes).
    pub fn add(&mut self, history: &History, is_last: &dyn Fn(usize) -> bool) {
        let mut counted = BTreeSet::new();
        for (position, event) in history.events().iter().enumerate() {
            // The counts matter only without successes.
            if self.writes.has_ok && self.reads.has_ok {
                return;
            }
            let count = u64::from(match event.kind {
                EventKind::Invoke => is_last(position) && counted.insert(event.process),
                _ => counted.remove(&event.process),
            });
            self.operations += if event.kind == EventKind::Invoke { count } else { 0 };
            self.has_ok |= event.kind == EventKind::Ok;
            // Only its model knows what the functions of a user's object do.
            if history.has_own_object() {
                continue;
            }
            let access = Access::of(event, history.values());
            let used = [
                access.writes.then_some(&mut self.writes),
                access.reads.then_some(&mut self.reads),
            ];
            for tries in used.into_iter().flatten() {
                match event.kind {
                    EventKind::Invoke => tries.invoked += count,
                    EventKind::Ok => tries.has_ok = true,
                    EventKind::Fail => tries.failed += count,
                    EventKind::Info => {}
                }
            }
        }
        self.shows_write = self.shows_write || shows_write(history);
    }

    /// Number of operations, if none of them ended `ok`.
    pub const fn count_without_ok(&self) -> Option<u64> {
        if self.has_ok { None } else { Some(self.operations) }
    }

    /// As [`success_gates`], for all parts.
    pub fn gates(&self) -> Vec<Check> {
        let Successes { writes, reads, shows_write, .. } = *self;
        let gate = |what: &str, tries: Tries| Check {
            name: format!("{what} that ended ok"),
            passed: Some(false),
            figure: format!("none of {}", tries.invoked),
            remedy: format!("check a history with successful {what}"),
            shared: false,
        };
        let has_write = writes.has_ok || shows_write && writes.invoked > writes.failed;
        let lacks_writes = writes.invoked > 0 && !has_write;
        // One read without an answer leaves a history like one in which no read was tried.
        let lacks_reads = !reads.has_ok && (reads.invoked > 1 || reads.failed > 0);
        let gates = [(lacks_writes, "writes", writes), (lacks_reads, "reads", reads)];
        gates.into_iter().filter(|it| it.0).map(|(_, what, tries)| gate(what, tries)).collect()
    }
}

/// Failed gates if writes, or reads, were tried and none succeeded. A write of unknown outcome
/// succeeded if reads show a change. O(events × log processes).
pub fn success_gates(history: &History) -> Vec<Check> {
    let mut successes = Successes::default();
    successes.add(history, &|_| true);
    successes.gates()
}

/// Whether a read shows that something was written.
fn shows_write(history: &History) -> bool {
    let (events, values) = (history.events(), history.values());
    // A bank is never empty, so only reads that differ show a transfer.
    let is_bank = events.iter().any(|event| event.function == Function::Transfer);
    let mut first_reads = BTreeMap::new();
    events.iter().filter(|event| event.kind == EventKind::Ok).any(|read| {
        match Access::of_steps(read.value, values) {
            Some(_) => values.list(read.value).unwrap_or_default().iter().any(|step| {
                let result = values.list(*step).and_then(<[ValueId]>::last);
                result.is_some_and(|result| !is_empty(*result, values))
            }),
            None if is_bank => *first_reads.entry(read.key).or_insert(read.value) != read.value,
            None => !is_empty(read.value, values),
        }
    })
}

/// Whether a result is that of an object to which nothing was written.
fn is_empty(result: ValueId, values: &Values) -> bool {
    match values.get(result) {
        Value::Nil => true,
        Value::Int(number) => number == 0,
        Value::Text(text) => matches!(&*text, "" | "false"),
        Value::List(items) => items.is_empty(),
    }
}
