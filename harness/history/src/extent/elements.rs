//! Counts lost and duplicated elements of sets, lists, queues and logs.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::{Calls, Course, Extent, Symptom};
use crate::{Call, Completion, Function, Value, ValueId, Values};

/// Operations on one key.
#[derive(Default)]
struct Collection<'a> {
    /// Operations that may have put an element in.
    puts: Vec<(&'a Call, ValueId)>,
    /// Reads of all elements, with their results.
    reads: Vec<(&'a Call, ValueId)>,
    /// Polls, with the message at each offset.
    polls: Vec<(&'a Call, BTreeMap<u32, ValueId>)>,
    /// Number of deliveries of each element of a queue.
    taken: BTreeMap<ValueId, u32>,
    /// Last operation that found the queue empty.
    emptied: Option<&'a Call>,
    /// Largest number of elements that dequeues and drains of unknown outcome have taken.
    taken_unseen: usize,
    removed: BTreeSet<ValueId>,
    /// Whether another operation may have replaced elements.
    is_overwritten: bool,
}

pub(super) fn lost(calls: &Calls<'_>) -> Option<Extent> {
    let (mut cases, mut course) = (Vec::new(), Course::NotKnown);
    for collection in collections(calls)?.values().filter(|it| !it.is_overwritten) {
        let unpolled = collection.unpolled(calls.history.values());
        for (put, read) in collection.missing(calls).into_iter().chain(unpolled) {
            cases.push(*put);
            if calls.is_final(read) {
                course = Course::Lasting;
            }
        }
    }
    Extent::of(Symptom::Lost, cases, course)
}

/// Course of the losses that neither an unknown outcome nor an earlier stale read explains; `None`
/// if there are none.
pub(super) fn unexplained_loss(calls: &Calls<'_>) -> Option<Course> {
    let mut reads = Vec::new();
    for collection in collections(calls)?.values().filter(|it| !it.is_overwritten) {
        let values = calls.history.values();
        reads.extend(collection.unpolled(values).into_iter().map(|(_, poll)| poll));
        let missing = collection.missing(calls);
        if missing.len() <= collection.taken_unseen {
            continue;
        }
        // A read that is only stale lacks the later elements too.
        let last = collection.reads.last().and_then(|it| values.list(it.1)).unwrap_or_default();
        let shown: BTreeSet<_> = last.iter().chain(collection.taken.keys()).collect();
        let kept = collection.puts.iter().filter(|(_, element)| shown.contains(element));
        let newest = kept.map(|(put, _)| put.invoked).max();
        let lost =
            missing.iter().filter(|it| calls.is_final(it.1) || Some(it.0.completed) < newest);
        reads.extend(lost.map(|(_, read)| *read));
    }
    let lasts = reads.into_iter().map(|read| calls.is_final(read)).max()?;
    Some(if lasts { Course::Lasting } else { Course::NotKnown })
}

pub(super) fn duplicated(calls: &Calls<'_>) -> Option<Extent> {
    let (mut cases, mut course) = (Vec::new(), Course::NotKnown);
    for collection in collections(calls)?.values() {
        let mut only_put = BTreeMap::new();
        for (call, element) in &collection.puts {
            only_put.entry(*element).and_modify(|it| *it = None).or_insert(Some(**call));
        }
        let mut twice: BTreeSet<ValueId> =
            collection.taken.iter().filter(|it| *it.1 > 1).map(|it| *it.0).collect();
        let mut note = |read: &Call, element: ValueId| {
            twice.insert(element);
            if calls.is_final(read) && only_put.get(&element).is_some_and(Option::is_some) {
                course = Course::Lasting;
            }
        };
        for (read, result) in &collection.reads {
            let mut all = elements(*result, calls.history.values()).into_owned();
            all.sort_unstable();
            all.windows(2).filter(|it| it[0] == it[1]).for_each(|it| note(read, it[0]));
        }
        let mut offsets = BTreeMap::new();
        for (poll, messages) in &collection.polls {
            let moved = messages.iter().filter(|it| *offsets.entry(it.1).or_insert(it.0) != it.0);
            moved.for_each(|(_, message)| note(poll, *message));
        }
        cases.extend(twice.iter().filter_map(|element| *only_put.get(element)?));
    }
    Extent::of(Symptom::Duplicated, cases, course)
}

/// Elements of a list, or the tokens of a text of the workload `kv-append`.
fn elements(result: ValueId, values: &Values) -> Cow<'_, [ValueId]> {
    let tokens = values.text(result).unwrap_or_default().split_inclusive(',');
    let tokens = tokens.filter_map(|token| values.find(&Value::text(token)));
    values.list(result).map_or_else(|| tokens.collect(), Cow::Borrowed)
}

/// `None` if operations were dropped from memory, because they may have delivered any element.
fn collections<'a>(calls: &'a Calls<'_>) -> Option<BTreeMap<ValueId, Collection<'a>>> {
    if calls.history.dropped().is_some() {
        return None;
    }
    let values = calls.history.values();
    let mut all: BTreeMap<ValueId, Collection<'a>> = BTreeMap::new();
    for call in calls.all.iter().filter(|call| call.completion != Completion::Fail) {
        let items = values.list(call.result().unwrap_or(call.argument)).unwrap_or_default();
        for item in
            items.iter().take_while(|_| matches!(call.function, Function::Txn | Function::Poll))
        {
            match (call.function, values.list(*item)) {
                (Function::Txn, Some(&[step, key, value])) => {
                    let collection = all.entry(key).or_default();
                    match values.text(step) {
                        Some("append") => collection.puts.push((call, value)),
                        Some("r") => collection.reads.extend(call.result().map(|_| (call, value))),
                        Some("send") => {}
                        _ => collection.is_overwritten = true,
                    }
                }
                (Function::Poll, Some(&[partition, list])) if call.key.is_nil() => {
                    all.entry(partition).or_default().add_poll(call, list, values);
                }
                _ => {}
            }
        }
        all.entry(call.key).or_default().add(call, values);
    }
    Some(all)
}

impl<'a> Collection<'a> {
    fn add(&mut self, call: &'a Call, values: &Values) {
        use Function::{Add, Append, Dequeue, Drain, Enqueue, Get, Poll, Read, Remove, Send};
        match (call.function, call.result()) {
            // An add of a list submits a job, which reads do not return as an element.
            (Add, _) if values.list(call.argument).is_some() => {}
            (Add | Append | Enqueue | Send, _) => self.puts.push((call, call.argument)),
            (Read | Get, Some(result)) => self.reads.push((call, result)),
            (Poll, Some(result)) => self.add_poll(call, result, values),
            (Dequeue, Some(result)) if !result.is_nil() => {
                *self.taken.entry(result).or_default() += 1;
            }
            (Dequeue | Drain, Some(result)) => {
                for element in values.list(result).unwrap_or_default() {
                    *self.taken.entry(*element).or_default() += 1;
                }
                self.emptied = Some(call);
            }
            (Dequeue, None) => self.taken_unseen = self.taken_unseen.saturating_add(1),
            (Drain, None) => self.taken_unseen = usize::MAX,
            (Remove, _) => self.removed.extend([call.argument]),
            (Function::Write | Function::Put | Function::Cas | Function::Delete, _) => {
                self.is_overwritten = true;
            }
            _ => {}
        }
    }

    fn add_poll(&mut self, call: &'a Call, list: ValueId, values: &Values) {
        let message = |item: &ValueId| {
            let (offset, message) = values.pair(*item)?;
            Some((offset.to_small()?, message))
        };
        let messages = values.list(list).and_then(|it| it.iter().map(message).collect());
        self.polls.extend(messages.map(|messages| (call, messages)));
    }

    /// Acknowledged puts whose elements are missing in the end, each with the read that shows it.
    fn missing(&self, calls: &Calls<'_>) -> Vec<(&'a Call, &'a Call)> {
        let values = calls.history.values();
        let is_list = |result: ValueId| result.is_nil() || values.list(result).is_some();
        let last = self.reads.last().filter(|_| self.reads.iter().all(|it| is_list(it.1)));
        let Some(last) = self.emptied.or(last.map(|it| it.0)) else { return Vec::new() };
        let closing =
            self.reads.iter().filter(|(it, _)| calls.is_final(it) || it.completed > last.invoked);
        let shown = closing.filter_map(|(_, result)| values.list(*result)).flatten();
        let kept: BTreeSet<_> = shown.chain(self.taken.keys()).chain(&self.removed).collect();
        let due = self.puts.iter().filter(|(put, _)| put.completed < last.invoked);
        due.filter(|(_, element)| !kept.contains(element)).map(|(put, _)| (*put, last)).collect()
    }

    /// Acknowledged sends that the last poll across their offset lacks, each with that poll.
    fn unpolled(&self, values: &Values) -> Vec<(&'a Call, &'a Call)> {
        let place = |(call, _): &(&'a Call, ValueId)| {
            let result = call.result().filter(|_| call.function == Function::Send)?;
            let offset = values.pair(result).map_or(result, |it| it.0).to_small()?;
            Some(((offset, call.invoked), *call))
        };
        let mut open: BTreeMap<_, _> = self.puts.iter().filter_map(place).collect();
        let mut lost = Vec::new();
        for (poll, messages) in self.polls.iter().rev() {
            let ends = messages.keys().next().zip(messages.keys().next_back());
            let Some((first, last)) = ends else { continue };
            let shown: BTreeSet<_> = messages.values().collect();
            let crossed: Vec<_> =
                open.range((*first, 0)..=(*last, u32::MAX)).map(|(place, _)| *place).collect();
            let sends = crossed.iter().filter_map(|place| open.remove(place));
            let due = sends.filter(|send| send.completed < poll.invoked);
            lost.extend(due.filter(|it| !shown.contains(&it.argument)).map(|it| (it, *poll)));
        }
        lost
    }
}
