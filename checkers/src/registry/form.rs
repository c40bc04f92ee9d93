//! Forms of the operations of each object, by which Tribunal recognises the checker for a history.

use tribunal_history::{Call, History};

use super::Shape;
use super::Shape::{
    Any, Count, Element, Fork, FromVersion, List, Nil, Number, Numbered, One, Pair, Pairs, Placed,
    Plain, Steps, Text, ToVersion, Token, Unnumbered, Version,
};

/// Form of an operation: its function, with the shapes of the argument and the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Form {
    /// Name of the function.
    pub function: &'static str,
    /// Shape of the argument.
    pub argument: Shape,
    /// Shape of the result of an operation that ended `ok`.
    pub result: Shape,
}

impl Form {
    /// Whether an operation has this form. O(length of its values).
    pub(crate) fn fits(&self, call: &Call, history: &History) -> bool {
        let values = history.values();
        history.function_name(call.function) == self.function
            && self.argument.fits(call.argument, call, values)
            && call.result().is_none_or(|result| self.result.fits(result, call, values))
    }
}

const fn form(function: &'static str, argument: Shape, result: Shape) -> Form {
    Form { function, argument, result }
}

pub(super) const REGISTER: &[Form] =
    &[form("read", Any, Plain), form("write", Plain, Unnumbered), form("cas", Pair, Any)];

pub(super) const MAP: &[Form] = &[
    form("read", Any, Plain),
    form("write", Plain, Unnumbered),
    form("cas", Pair, Any),
    form("get", Any, Plain),
    form("put", Plain, Unnumbered),
    form("delete", Any, Any),
    form("append", Text, Any),
];

/// Operations of a map for the weaker models, which do not support `append`.
pub(super) const CELLS: &[Form] = MAP.split_at(6).0;

pub(super) const APPEND_LIST: &[Form] = &[form("append", Element, Any), form("read", Any, List)];

pub(super) const VERSIONED: &[Form] = &[
    form("read", Any, Version),
    form("get", Any, Version),
    form("write", Any, Numbered),
    form("put", Any, Numbered),
    form("cas", FromVersion, ToVersion),
];

pub(super) const OFFSETS: &[Form] =
    &[form("send", Any, Number), form("poll", Any, Pairs), form("read", Any, Pairs)];

const LOG_STEPS: Shape = Steps(&["send", "poll"]);
const TXN_STEPS: Shape = Steps(&["send", "poll", "commit", "wait", "abort"]);

pub(super) const LOG: &[Form] = &[
    form("send", Element, Placed),
    form("send", LOG_STEPS, LOG_STEPS),
    form("poll", Any, Pairs),
    form("poll", LOG_STEPS, LOG_STEPS),
    form("txn", TXN_STEPS, TXN_STEPS),
    form("send-many", LOG_STEPS, LOG_STEPS),
    form("assign", List, Any),
    form("subscribe", Any, Any),
    form("commit", Pairs, Any),
    form("committed", List, Pairs),
    form("crash", Any, Any),
    form("debug-topic-partitions", Any, Any),
];

pub(super) const FETCH_ADD: &[Form] =
    &[form("fetch-add", Number, Number), form("read", Any, Count)];

pub(super) const QUEUE: &[Form] = &[
    form("enqueue", Element, Any),
    form("dequeue", Any, Any),
    form("peek", Any, Any),
    form("drain", Any, List),
];

pub(super) const NUMBER_QUEUE: &[Form] = &[
    form("enqueue", Number, Any),
    form("dequeue", Any, Count),
    form("peek", Any, Count),
    form("drain", Any, List),
];

/// Operations of a queue without `peek`.
pub(super) const TOTAL_QUEUE: &[Form] =
    &[form("enqueue", Element, Any), form("dequeue", Any, Any), form("drain", Any, List)];

pub(super) const STACK: &[Form] =
    &[form("push", Element, Any), form("pop", Any, Any), form("peek", Any, Any)];

pub(super) const SET: &[Form] = &[
    form("add", Any, Any),
    form("remove", Any, Any),
    form("contains", Any, Any),
    form("read", Any, List),
];

pub(super) const GROWING_SET: &[Form] = &[form("add", Element, Any), form("read", Any, List)];

pub(super) const COUNTER: &[Form] = &[form("add", Number, Any), form("read", Any, Count)];

pub(super) const IDS: &[Form] = &[form("generate", Any, Element)];

pub(super) const ECHO: &[Form] = &[form("echo", Any, Any)];

pub(super) const LOCK: &[Form] = &[form("acquire", Nil, Any), form("release", Nil, Any)];

pub(super) const FENCED_LOCK: &[Form] = &[form("acquire", Nil, Token), form("release", Count, Any)];

pub(super) const PERMIT: &[Form] = &[form("acquire", One, Any), form("release", One, Any)];

pub(super) const TRANSACTIONS: &[Form] = {
    const ACCESSES: Shape = Steps(&["r", "read", "w", "write"]);
    &[form("txn", ACCESSES, ACCESSES)]
};

/// A result may end with the commit time.
pub(super) const RW_REGISTER: &[Form] = &[form(
    "txn",
    Steps(&["r", "read", "w", "write", "rp", "insert", "overwrite", "delete"]),
    Steps(&["r", "read", "w", "write", "rp", "insert", "overwrite", "delete", "commit"]),
)];

pub(super) const LIST_APPEND: &[Form] =
    &[form("txn", Steps(&["r", "read", "append"]), Steps(&["r", "read", "append", "commit"]))];

pub(super) const FORKS: &[Form] =
    &[form("txn", Fork, Fork), form("read", Fork, Fork), form("write", Fork, Fork)];

pub(super) const BANK: &[Form] = &[form("transfer", Element, Any), form("read", Any, Pairs)];

pub(super) const WATCH: &[Form] = &[
    form("put", Element, Numbered),
    form("delete", Any, Pair),
    form("read", Any, Pair),
    form("poll", Any, List),
];

pub(super) const INSERTS: &[Form] =
    &[form("write", Element, Any), form("add", Element, Any), form("read", Any, List)];
