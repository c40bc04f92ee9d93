//! Operations in the shapes that the models of Jepsen, Knossos and Elle expect.

use std::collections::BTreeSet;

use tribunal_history::{Event, EventKind, Function, History, Object, Value};

use super::edn::{edn, joined, keyword};

/// Whether those tools have a model of this object.
pub(super) const fn is_known(object: Object) -> bool {
    use Object::{Catalog, Echo, Jobs, Leader, LeasedLock, Log, Map, Members};
    !matches!(object, Catalog | Echo | Jobs | Leader | LeasedLock | Log | Map | Members)
}

/// Event as Jepsen would have recorded it.
pub(super) struct Shaped {
    pub kind: EventKind,
    pub function: Function,
    /// The value as EDN.
    pub value: String,
    pub is_left_out: bool,
    /// Sentence about evidence that this shape loses.
    pub loss: Option<&'static str>,
}

impl Shaped {
    /// Shapes the `first` or the `last` event of an operation. Without an object it stays as it is.
    pub(super) fn of(
        event: &Event,
        [first, last]: [&Event; 2],
        object: Option<Object>,
        history: &History,
    ) -> Shaped {
        use Function::{
            Acquire, Add, Cas, Contains, Dequeue, Enqueue, Peek, Read, Release, Transfer, Txn,
            Write,
        };
        let Event { mut kind, mut function, .. } = *event;
        let (is_ok, mut loss) = (kind == EventKind::Ok, None);
        let own = history.value(if is_ok { event.value } else { first.value });
        let members = own.as_array().unwrap_or_default();
        let value = match (object, function) {
            (None, _) => edn(&own),
            (_, Cas) => match seen_by_refusal(first, last, history) {
                // As a `fail` it would lose the value that it saw.
                Some(seen) => {
                    function = Read;
                    edn(if is_ok { &seen } else { &Value::Nil })
                }
                None => edn(&own),
            },
            (_, Dequeue) if is_ok && own.is_nil() => {
                kind = EventKind::Fail;
                loss = Some("a dequeue from an empty queue is a :fail, which no model judges");
                edn(&own)
            }
            (_, Acquire | Release) if is_ok && own.as_text() == Some("false") => {
                kind = EventKind::Fail;
                loss = Some("a refusal of a lock is a :fail, which no model judges");
                edn(&history.value(first.value))
            }
            (_, Write | Add | Enqueue) => edn(&history.value(first.value)),
            (_, Transfer) => map(&history.value(first.value)),
            (Some(Object::Bank | Object::ShardedBank), Read) => map(&own),
            (Some(Object::Set | Object::OrSet), Read) if is_ok && is_set(&own) => {
                format!("#{{{}}}", joined(members, &edn))
            }
            (_, Txn) if own.as_array().is_some() => format!("[{}]", joined(members, &step)),
            _ => edn(&own),
        };
        let is_left_out = object.is_some() && matches!(function, Peek | Contains);
        if is_left_out {
            loss = Some("peek and contains are left out, because Jepsen's models lack them");
        }
        Shaped { kind, function, value, is_left_out, loss }
    }
}

/// Value that a `cas` saw, if it was not the expected one.
fn seen_by_refusal(first: &Event, last: &Event, history: &History) -> Option<Value> {
    let [argument, result] = [first, last].map(|event| history.value(event.value));
    let (expected, seen) = (argument.as_pair()?.0, result.as_pair()?.0);
    (last.kind == EventKind::Ok && seen != expected).then(|| seen.clone())
}

/// Whether this is nil or a list without duplicates, which readers of EDN refuse in sets and maps.
fn is_set(value: &Value) -> bool {
    let is_unique = |all: &[Value]| all.iter().collect::<BTreeSet<_>>().len() == all.len();
    value.is_nil() || value.as_array().is_some_and(is_unique)
}

fn name(value: &Value) -> String {
    value.as_text().map_or_else(|| edn(value), keyword)
}

/// Pairs with different names as a map; any other value as it is.
fn map(value: &Value) -> String {
    let Some(members) = value.as_array() else { return edn(value) };
    let pairs = || members.iter().filter_map(Value::as_pair);
    if pairs().map(|(key, _)| key).collect::<BTreeSet<_>>().len() < members.len() {
        return edn(value);
    }
    let entries = pairs().map(|(key, value)| format!("{} {}", name(key), edn(value)));
    format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
}

/// Step of a transaction, as `[:append 3 7]`.
fn step(value: &Value) -> String {
    match value.as_array() {
        Some([function, rest @ ..]) => format!("[{} {}]", name(function), joined(rest, &edn)),
        _ => edn(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_with_duplicates_is_neither_a_set_nor_a_map() {
        let value = |json| Value::from_json(json).unwrap();
        assert!(is_set(&value("[1,2]")) && !is_set(&value("[1,1]")));
        assert_eq!(map(&value("[[0,5],[1,6]]")), "{0 5, 1 6}");
        assert_eq!(map(&value("[[0,5],[0,6]]")), "[[0 5] [0 6]]");
    }
}
