//! Completions whose value repeats the argument.

use crate::{Function, ValueId, Values};

/// Returns the payload of Maelstrom's answer `{:type "echo_ok", :echo payload}`, and any other
/// answer unchanged.
pub(super) fn echoed(answer: ValueId, values: &Values) -> ValueId {
    let field = |name: &str| {
        let mut fields = values.list(answer)?.iter().filter_map(|field| values.pair(*field));
        fields.find(|(own, _)| values.text(*own) == Some(name)).map(|(_, value)| value)
    };
    let is_body = field("type").and_then(|it| values.text(it)) == Some("echo_ok");
    if is_body { field("echo").unwrap_or(ValueId::NIL) } else { answer }
}

/// Returns true if an `ok` of this function carries no result, only the argument again. Such a
/// completion without a value gets the value of its invocation. Returns false for functions of
/// other tools, because a missing value may be their result.
pub const fn repeats_its_argument(function: Function) -> bool {
    match function {
        Function::Write
        | Function::Put
        | Function::Append
        | Function::Cas
        | Function::Add
        | Function::Remove
        | Function::Delete
        | Function::Enqueue
        | Function::Push
        | Function::Send
        | Function::Acquire
        | Function::Release
        | Function::Transfer => true,
        Function::Read
        | Function::Get
        | Function::Txn
        | Function::Dequeue
        | Function::Drain
        | Function::Generate
        | Function::Peek
        | Function::Pop
        | Function::Contains
        | Function::FetchAdd
        | Function::Poll
        | Function::Other(_) => false,
    }
}
