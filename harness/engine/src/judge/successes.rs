//! Gates for a history without a run: enough of its operations succeeded to show a violation.

use tribunal_history::collect::CollectVec;
use tribunal_history::sorted::SortedMap;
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
                _ => return None,
            }
        }
        Some(access)
    }
}

/// Failed gates if writes, or reads, were tried and none succeeded. A write of unknown outcome
/// succeeded if reads show a change. O(events).
pub fn success_gates(history: &History) -> Vec<Check> {
    if history.has_own_object() {
        return Vec::new();
    }
    let values = history.values();
    let mut tried = [0u64; 2];
    let (mut has_write, mut has_read, mut has_failed_read) = (false, false, false);
    for event in history.events() {
        let access = Access::of(event, values);
        match event.kind {
            EventKind::Invoke => {
                tried[0] += u64::from(access.writes);
                tried[1] += u64::from(access.reads);
            }
            EventKind::Ok => {
                has_write |= access.writes;
                has_read |= access.reads;
            }
            EventKind::Fail => has_failed_read |= access.reads,
            EventKind::Info => {}
        }
        if has_write && has_read {
            return Vec::new();
        }
    }
    let gate = |what: &str, tried: u64| Check {
        name: format!("{what} that ended ok"),
        passed: Some(false),
        figure: format!("none of {tried}"),
        remedy: format!("check a history with successful {what}"),
        shared: false,
    };
    let lacks_writes = tried[0] > 0 && !has_write && !shows_uncertain_write(history);
    // One read without an answer leaves a history of writes, like one in which no read was tried.
    let lacks_reads = !has_read && (tried[1] > 1 || has_failed_read);
    let gates = [(lacks_writes, "writes", tried[0]), (lacks_reads, "reads", tried[1])];
    gates.into_iter().filter(|it| it.0).map(|(_, what, tried)| gate(what, tried)).collect_vec()
}

/// Whether a write has an unknown outcome, and a read shows that something was written.
fn shows_uncertain_write(history: &History) -> bool {
    let (events, values) = (history.events(), history.values());
    let count = |kind: EventKind| {
        events.iter().filter(|it| it.kind == kind && Access::of(it, values).writes).count()
    };
    if count(EventKind::Invoke) <= count(EventKind::Fail) {
        return false;
    }
    // A bank is never empty, so only reads that differ show a transfer.
    let is_bank = events.iter().any(|event| event.function == Function::Transfer);
    let mut first_reads = SortedMap::new();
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
