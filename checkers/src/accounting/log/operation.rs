//! Reads operations on a log, in the format of Tribunal or of Jepsen.

use tribunal_history::{Call, Function, ValueId};

use crate::accounting::key_calls::{KeyCalls, is_ok};
use crate::accounting::unknown_reason::UnknownReason;

/// Offset and value of a message.
pub(crate) type Message = (i64, ValueId);

/// One step of an operation on a log.
pub(crate) enum Step {
    /// Send of a value to a partition. The offset is `None` unless the operation ended `ok` and
    /// returned it.
    Send { partition: ValueId, value: ValueId, offset: Option<i64> },
    /// Offset from which the following poll of the partition asked for messages.
    Seek { partition: ValueId, offset: i64 },
    /// Messages that a poll of a partition returned, in this order.
    Poll { partition: ValueId, messages: Vec<Message> },
}

/// Effect of an operation on a log.
pub(crate) enum LogOperation {
    /// Sends and polls. Polls are present only if the operation ended `ok`.
    Steps(Vec<Step>),
    /// The process reads these partitions from now on, and keeps its positions in them.
    Assign(Vec<ValueId>),
    /// The process joins a consumer group, which assigns its partitions and positions.
    Subscribe,
    /// The client restarts and loses its positions.
    Crash,
    /// The operation does not concern the log.
    Nothing,
}

const REQUEST_FORM: &str = "micro-operations [\"send\" k v] and [\"poll\"]";
const ANSWER_FORM: &str =
    "micro-operations [\"send\" k [offset v]] and [\"poll\" [[k [[offset v] …]] …]]";

impl LogOperation {
    /// Reads a call in the format of Tribunal (`send` and `poll` with the partition as key) or of
    /// Jepsen (micro-operations).
    ///
    /// # Errors
    /// If the call has neither format.
    pub(crate) fn read(
        key_calls: KeyCalls<'_>,
        call: &Call,
    ) -> Result<LogOperation, UnknownReason> {
        match call.function {
            Function::Send | Function::Poll | Function::Txn => match micros(key_calls, call) {
                Some(asked) => steps_of_micros(key_calls, call, asked).map(LogOperation::Steps),
                None => steps_of_call(key_calls, call).map(LogOperation::Steps),
            },
            Function::Other(_) => match key_calls.function(call) {
                "assign" => {
                    let all = || key_calls.values().list(call.argument);
                    let empty = call.argument.is_nil().then_some(&[][..]);
                    let partitions = all().or(empty);
                    let partitions = partitions
                        .ok_or_else(|| key_calls.bad_argument(call, "a list of partitions"));
                    Ok(LogOperation::Assign(partitions?.to_vec()))
                }
                "subscribe" => Ok(LogOperation::Subscribe),
                "crash" => Ok(LogOperation::Crash),
                "debug-topic-partitions" => Ok(LogOperation::Nothing),
                _ => Err(key_calls.unsupported(call, "log").into()),
            },
            _ => Err(key_calls.unsupported(call, "log").into()),
        }
    }
}

/// Micro-operations in the argument; `None` if the argument is not a list of them. An empty list is
/// a list of micro-operations only in a `txn`; in a `send`, it is the value to send.
fn micros<'a>(key_calls: KeyCalls<'a>, call: &Call) -> Option<&'a [ValueId]> {
    let values = key_calls.values();
    let micros = values.list(call.argument)?;
    let known = |micro: &ValueId| {
        let name = values.list(*micro).and_then(|one| values.text(*one.first()?));
        matches!(name, Some("send" | "poll"))
    };
    let any = !micros.is_empty() || call.function == Function::Txn;
    (any && micros.iter().all(known)).then_some(micros)
}

/// Steps of a call in Jepsen's format. `asked` are the micro-operations in its argument.
fn steps_of_micros(
    key_calls: KeyCalls<'_>,
    call: &Call,
    asked: &[ValueId],
) -> Result<Vec<Step>, UnknownReason> {
    let values = key_calls.values();
    let malformed = || UnknownReason::from(key_calls.bad_result(call, ANSWER_FORM));
    let answered = match call.result() {
        Some(result) => Some(values.list(result).ok_or_else(malformed)?),
        None => None,
    };
    if answered.is_some_and(|answered| answered.len() != asked.len()) {
        return Err(malformed());
    }
    let mut steps = Vec::with_capacity(asked.len());
    for (place, micro) in asked.iter().enumerate() {
        let asked = values.list(*micro).unwrap_or_default();
        let sends = asked.first().and_then(|name| values.text(*name)) == Some("send");
        let answer = match answered {
            Some(answered) => Some(values.list(answered[place]).ok_or_else(malformed)?),
            None => None,
        };
        if answer.is_some_and(|answer| answer.first() != asked.first()) {
            return Err(malformed());
        }
        if !sends {
            if let Some([_, map]) = answer {
                push_polls(key_calls, *map, &mut steps).ok_or_else(malformed)?;
            }
            continue;
        }
        let [_, partition, value] = *asked else {
            return Err(key_calls.bad_argument(call, REQUEST_FORM).into());
        };
        if value.is_nil() {
            return Err(key_calls.bad_argument(call, REQUEST_FORM).into());
        }
        let offset = match answer {
            None => None,
            Some([_, key, _]) if *key != partition => return Err(malformed()),
            Some([_, _, result]) => sent_offset(key_calls, *result, value).ok_or_else(malformed)?,
            Some(_) => return Err(malformed()),
        };
        steps.push(Step::Send { partition, value, offset });
    }
    Ok(steps)
}

/// Offset in the result of a send of `value`. The result is `[offset value]`, or the value alone if
/// the offset is unknown. Returns `None` if the result has another form.
fn sent_offset(key_calls: KeyCalls<'_>, result: ValueId, value: ValueId) -> Option<Option<i64>> {
    if result == value {
        return Some(None);
    }
    match key_calls.values().pair(result)? {
        (offset, echo) if echo == value && offset.is_nil() => Some(None),
        (offset, echo) if echo == value => key_calls.int(offset).map(Some),
        _ => None,
    }
}

/// Appends the steps of a poll with the result `[[partition [[offset value] …]] …]`, or nil if
/// there were no messages. Returns `None` if the result has another form.
fn push_polls(key_calls: KeyCalls<'_>, map: ValueId, steps: &mut Vec<Step>) -> Option<()> {
    if map.is_nil() {
        return Some(());
    }
    for entry in key_calls.values().list(map)? {
        let (partition, batch) = key_calls.values().pair(*entry)?;
        let messages = messages(key_calls, batch)?;
        steps.push(Step::Poll { partition, messages });
    }
    Some(())
}

fn messages(key_calls: KeyCalls<'_>, batch: ValueId) -> Option<Vec<Message>> {
    let batch = key_calls.values().list(batch)?;
    batch
        .iter()
        .map(|message| {
            let (offset, value) = key_calls.values().pair(*message)?;
            Some((key_calls.int(offset)?, value))
        })
        .collect()
}

/// Steps of a call in Tribunal's format.
fn steps_of_call(key_calls: KeyCalls<'_>, call: &Call) -> Result<Vec<Step>, UnknownReason> {
    let mut steps = Vec::new();
    match call.function {
        Function::Send => {
            if call.argument.is_nil() {
                return Err(key_calls.bad_argument(call, "a value").into());
            }
            let offset = match call.result() {
                None => None,
                Some(result) => {
                    let offset = sent_offset(key_calls, result, call.argument);
                    // Clients of a run answer with the offset alone.
                    let offset = offset.or_else(|| key_calls.int(result).map(Some));
                    offset.ok_or_else(|| key_calls.bad_result(call, "[offset value]"))?
                }
            };
            steps.push(Step::Send { partition: call.key, value: call.argument, offset });
        }
        Function::Poll if !is_ok(call) => {}
        Function::Poll if call.key.is_nil() => {
            let result = call.result().filter(|result| !result.is_nil());
            result
                .and_then(|result| push_polls(key_calls, result, &mut steps))
                .ok_or_else(|| key_calls.bad_result(call, "[[partition [[offset value] …]] …]"))?;
        }
        Function::Poll => {
            let batch = call.result().and_then(|result| messages(key_calls, result));
            let messages = batch.ok_or_else(|| key_calls.bad_result(call, "[[offset value] …]"))?;
            let from = key_calls.values().pair(call.argument).map_or(call.argument, |it| it.0);
            steps.extend(
                key_calls.int(from).map(|offset| Step::Seek { partition: call.key, offset }),
            );
            steps.push(Step::Poll { partition: call.key, messages });
        }
        _ => return Err(key_calls.bad_argument(call, REQUEST_FORM).into()),
    }
    Ok(steps)
}
