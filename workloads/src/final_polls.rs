//! Final polls of logs whose polls may be stale or short.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Function, Operation, Outcome, Value};

/// Number of messages that a continued final poll asks for.
const FINAL_POLL_MESSAGES: i64 = 1_000;

/// Messages for which the final polls wait.
#[derive(Clone, Debug, Default)]
pub(crate) struct FinalPolls {
    /// Thread and key of each send that is under way.
    sending: BTreeSet<(u32, i64)>,
    /// Key and offset of each acknowledged message.
    offsets: BTreeSet<(i64, i64)>,
    /// For each key, whether a poll returned a message. It has the messages that were polled, and
    /// those that were acknowledged without an offset.
    is_polled: BTreeMap<i64, BTreeMap<Value, bool>>,
}

impl FinalPolls {
    pub(crate) fn sending(&mut self, thread: u32, key: i64) {
        self.sending.insert((thread, key));
    }

    pub(crate) fn completed(&mut self, thread: u32, key: i64, done: &Operation, outcome: &Outcome) {
        self.sending.remove(&(thread, key));
        let Outcome::Ok(result) = outcome else { return };
        let is_polled = self.is_polled.entry(key).or_default();
        match (done.function, result.as_pair().map_or(result, |(offset, _)| offset)) {
            // A client that does not know the offset repeats the message, or gives -1.
            (Function::Send, Value::Int(offset)) if *result != done.value && *offset != -1 => {
                self.offsets.insert((key, *offset));
            }
            (Function::Send, _) => {
                is_polled.entry(done.value.clone()).or_insert(false);
            }
            (Function::Poll, _) => {
                // Retention may have removed any message whose offset is unknown.
                if log_start(result).is_some() {
                    is_polled.values_mut().for_each(|it| *it = true);
                }
                is_polled.extend(messages(result).map(|(_, message)| (message.clone(), true)));
            }
            _ => {}
        }
    }

    /// Poll that follows the final poll `read`; `None` when the log has been read.
    pub(crate) fn next_part(&self, read: &Operation, result: &Value) -> Option<Operation> {
        let (Function::Poll, Value::Int(key)) = (read.function, &read.key) else { return None };
        let from = match read.value.as_pair() {
            Some((Value::Int(from), _most)) => *from,
            _ => 0,
        };
        let from = log_start(result).map_or(from, |start| start.max(from));
        let polled: BTreeSet<i64> = messages(result).map(|(offset, _)| offset).collect();
        // A node that ignores the offset returns earlier messages, forever.
        let last = polled.last().copied().filter(|last| *last >= from);
        let mut due = self.offsets.range((*key, from)..=(*key, last.unwrap_or(i64::MAX)));
        if due.any(|(_, offset)| !polled.contains(offset)) {
            return Some(read.clone());
        }
        let Some(last) = last else {
            let lacks = self.is_polled.get(key).is_some_and(|all| all.values().any(|it| !it));
            return (lacks || self.sending.iter().any(|it| it.1 == *key)).then(|| read.clone());
        };
        let value =
            Value::pair(Value::Int(last.saturating_add(1)), Value::Int(FINAL_POLL_MESSAGES));
        Some(Operation { value, ..read.clone() })
    }
}

/// Offset at which the log now begins, if the result of a poll says so by `[offset, null]`.
fn log_start(result: &Value) -> Option<i64> {
    match result.as_array()?.first()?.as_pair()? {
        (Value::Int(offset), Value::Nil) => Some(*offset),
        _ => None,
    }
}

/// Offsets and messages in the result of a poll.
pub(crate) fn messages(result: &Value) -> impl Iterator<Item = (i64, &Value)> {
    let entries = if let Value::List(entries) = result { &entries[..] } else { &[] };
    entries.iter().filter_map(|entry| match entry.as_pair() {
        Some((Value::Int(offset), message)) if !message.is_nil() => Some((*offset, message)),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_final_poll_does_not_wait_for_removed_messages() {
        let mut polls = FinalPolls::default();
        for offset in [0, 1] {
            let send = Operation::new(Function::Send, 3, Value::Int(9 + offset));
            polls.completed(0, 3, &send, &Outcome::Ok(Value::Int(offset)));
        }
        let poll = Operation::new(Function::Poll, 3, Value::Nil);
        let next = |result| polls.next_part(&poll, &Value::from_json(result).unwrap());
        assert_eq!(next("[[1,null]]"), Some(poll.clone()));
        assert_eq!(next("[[2,null]]"), None);
    }

    #[test]
    fn a_final_poll_waits_for_sends_and_their_messages() {
        let mut polls = FinalPolls::default();
        let (poll, nothing) =
            (Operation::new(Function::Poll, 3, Value::Nil), Value::List([].into()));
        assert_eq!(polls.next_part(&poll, &nothing), None);
        polls.sending(0, 3);
        assert_eq!(polls.next_part(&poll, &nothing), Some(poll.clone()));
        let send = Operation::new(Function::Send, 3, Value::Int(9));
        polls.completed(0, 3, &send, &Outcome::Ok(Value::Int(9)));
        assert_eq!(polls.next_part(&poll, &nothing), Some(poll.clone()));
        let message = Value::List([Value::pair(Value::Int(0), Value::Int(9))].into());
        polls.completed(1, 3, &poll, &Outcome::Ok(message));
        assert_eq!(polls.next_part(&poll, &nothing), None);
    }
}
