//! Logs as objects that number their changes: the offset of a message is the number of its send.

use super::forced_order::Inversion;
use super::numbered::{Changes, Effect, Failure, Numbered};
use crate::Interval;
use crate::models::log::{Entry, Log, LogInput, LogOutput};

type Operation = Interval<Log>;

impl Numbered for Log {
    const REPORTS_TWO_VALUES: bool = true;

    const AMBIGUOUS: &'static str = "the offsets of crashed operations are ambiguous";

    fn too_few_changes(count: usize, length: u64) -> String {
        format!("{count} messages were sent, but the log must have contained {length}")
    }

    fn is_absurd(operation: &Operation) -> bool {
        operation.is_never_legal()
    }

    /// A poll that saw the end of the log comes between two sends. A poll that reached its limit
    /// may come anywhere after the messages it returned. A poll that returned no message may come
    /// anywhere before the message at its start offset.
    fn effect(operation: &Operation) -> Effect {
        if let Some(value) = operation.sent() {
            return Effect::Change(value, operation.offset());
        }
        let (LogInput::Poll { from, .. }, Some(seen)) = (operation.input, operation.entries())
        else {
            return Effect::Nothing;
        };
        let end = from.saturating_add(seen.len() as u64);
        let least = if seen.is_empty() { 0 } else { end };
        let has_limit = operation.input.until(seen.len()).is_some();
        Effect::Read(least, if has_limit { u64::MAX } else { end })
    }

    fn required_change(operation: &Operation) -> Option<u64> {
        operation.required_offset()
    }

    fn shown_changes(operation: &Operation) -> impl Iterator<Item = Entry> {
        operation.entries().into_iter().flat_map(|seen| seen.iter().copied())
    }

    fn inversion(changes: &Changes<Log>, Inversion { earlier, later }: Inversion) -> Failure<Log> {
        let (first, second) = (&changes.operations[earlier], &changes.operations[later]);
        let mut shown = Log::shown_changes(second).map(|(offset, _)| offset);
        // The conflict needs one message that the poll `later` returned: the message of `earlier`,
        // or the first one after it.
        let kept = match first.offset() {
            Some(offset) => shown.find(|at| *at >= offset),
            None => shown.last(),
        };
        changes.conflict(&[earlier, later], kept.as_slice())
    }

    fn reduced_form(operation: &Operation, kept: &[u64], made: Option<u64>) -> Operation {
        let mut operation = operation.clone();
        operation.output = match &operation.output {
            None => made.map(LogOutput::Since),
            Some(LogOutput::At(offset)) => Some(LogOutput::Since(*offset)),
            Some(LogOutput::Entries(seen)) => {
                let until = operation.input.until(seen.len());
                let left = seen.iter().copied().filter(|(offset, _)| kept.contains(offset));
                Some(LogOutput::Kept(left.collect(), until))
            }
            other => other.clone(),
        };
        operation
    }
}

#[cfg(test)]
mod tests;
