//! Meaning of the operations on a catalog that ended `ok`.

use tribunal_history::{Call, Function, ValueId};

use crate::accounting::key_calls::KeyCalls;
use crate::accounting::unknown_reason::UnknownReason;

/// Change of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Registered,
    Passing,
    Failing,
    Deregistered,
}

/// Request that a node sent to an instance.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    pub balancer: &'a str,
    pub instance: i64,
    pub outcome: &'a str,
    /// Whether the node had recently confirmed its list.
    pub is_current: bool,
    /// Number of instances in that list.
    pub listed: i64,
}

/// Operation that ended `ok`. Instances are named by their ids.
pub(super) enum Answer<'a> {
    Registered { index: i64, instance: i64 },
    Deregistered { index: i64, instance: i64 },
    Killed { instance: i64 },
    Listed { index: i64, instances: Vec<i64> },
    Watched { after: i64, index: i64, events: Vec<(i64, Change, i64)> },
    Requested(Request<'a>),
}

/// Answers with the positions of their calls, in order of invocation.
///
/// # Errors
/// If an operation is not one of a catalog, or its result has another form.
pub(super) fn answers(key_calls: KeyCalls<'_>) -> Result<Vec<(usize, Answer<'_>)>, UnknownReason> {
    let mut all = Vec::new();
    for (position, call) in key_calls.calls.iter().enumerate() {
        let wanted = match call.function {
            Function::Add | Function::Remove | Function::Delete => "a number, for an instance",
            Function::Read => "[index instances]",
            Function::Poll => "[index events]",
            Function::Get => "[id outcome current-or-old listed]",
            _ => return Err(key_calls.unsupported(call, "catalog").into()),
        };
        if let Some(result) = call.result() {
            let answer = answer(key_calls, call, result);
            all.push((position, answer.ok_or_else(|| key_calls.bad_result(call, wanted))?));
        }
    }
    Ok(all)
}

/// Id in `[id node weight]`.
pub(super) fn id_of(key_calls: KeyCalls<'_>, instance: ValueId) -> Option<i64> {
    key_calls.int(*key_calls.values().list(instance)?.first()?)
}

fn answer<'a>(key_calls: KeyCalls<'a>, call: &Call, result: ValueId) -> Option<Answer<'a>> {
    let (values, int) = (key_calls.values(), |id| key_calls.int(id));
    let indexed = || {
        let (index, items) = values.pair(result)?;
        Some((int(index)?, values.list(items)?.iter().copied()))
    };
    Some(match call.function {
        Function::Add => {
            Answer::Registered { index: int(result)?, instance: id_of(key_calls, call.argument)? }
        }
        Function::Remove => {
            Answer::Deregistered { index: int(result)?, instance: int(call.argument)? }
        }
        Function::Delete => Answer::Killed { instance: int(call.argument)? },
        Function::Read => {
            let (index, items) = indexed()?;
            let mut instances: Vec<_> =
                items.map(|it| id_of(key_calls, it)).collect::<Option<Vec<_>>>()?;
            instances.sort_unstable();
            Answer::Listed { index, instances }
        }
        Function::Poll => {
            let (index, items) = indexed()?;
            let events = items.map(|it| event(key_calls, it)).collect::<Option<Vec<_>>>()?;
            Answer::Watched { after: int(call.argument)?, index, events }
        }
        _ => {
            let &[instance, outcome, age, listed] = values.list(result)? else { return None };
            Answer::Requested(Request {
                balancer: values.text(call.argument)?,
                instance: int(instance)?,
                outcome: values.text(outcome)?,
                is_current: values.text(age)? == "current",
                listed: int(listed)?,
            })
        }
    })
}

fn event(key_calls: KeyCalls<'_>, event: ValueId) -> Option<(i64, Change, i64)> {
    let &[index, change, instance] = key_calls.values().list(event)? else { return None };
    let change = match key_calls.values().text(change)? {
        "registered" => Change::Registered,
        "passing" => Change::Passing,
        "failing" => Change::Failing,
        "deregistered" => Change::Deregistered,
        _ => return None,
    };
    Some((key_calls.int(index)?, change, id_of(key_calls, instance)?))
}
