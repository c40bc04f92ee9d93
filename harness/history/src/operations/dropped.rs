//! Figures of the operations that a long run has dropped from memory. Its file still has them.

use std::collections::BTreeMap;

use crate::{
    Call, Completion, EventKind, FaultRecord, Function, History, Nanos, NodeId, ProcessId, Record,
    ValueId,
};

/// Number of bits after the leading one that a latency keeps. So each is known within 0.8 %.
const LATENCY_BITS: u32 = 6;
/// Maximum number of errors that are counted with their texts.
const ERROR_TEXTS_MAX: usize = 100;
/// Possible lengths of a slice in milliseconds. Each divides the longer buckets of a page's plots.
const SLICE_LENGTHS_MS: [u64; 4] = [60_000, 10_000, 1_000, 100];
/// A slice is at most this fraction of the load.
const SLICES_MIN: u64 = 300;

/// Counts and latencies of dropped operations, and the numbers of the events that remain.
///
/// Operations are counted in slices of time. No fault begins or ends within a slice, so figures
/// with and without faults stay apart. Memory is some kilobytes for each slice.
#[derive(Clone, Debug)]
pub struct Dropped {
    slice_length: Nanos,
    /// Slices by the last boundary before the invocations, and by their own start.
    slices: BTreeMap<(Nanos, Nanos), Slice>,
    errors: Vec<DroppedError>,
    /// End of the first operation that succeeded. Failures before it are the warm-up.
    first_success: Option<Nanos>,
    /// Number in the file of each event that remained at the last drop.
    numbers: Vec<u32>,
    events: u32,
}

#[derive(Clone, Debug)]
struct Slice {
    first_start: Nanos,
    last_end: Nanos,
    outcomes: Counts<(Option<NodeId>, Function, EventKind)>,
    /// Number of `ok` operations for each function and range of latencies.
    latencies: Counts<(Function, u16)>,
}

/// Sorted keys, each with a count.
type Counts<K> = Vec<(K, u32)>;

/// Error with which dropped operations ended.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DroppedError {
    /// `fail` or `info`.
    pub kind: EventKind,
    /// Class of the error.
    pub class: Option<String>,
    /// The client's own text; empty for all texts after the first hundred.
    pub text: Option<String>,
    /// Number of operations.
    pub count: u64,
    /// Time of the first one.
    pub first: Nanos,
}

impl Dropped {
    /// No operations yet, for a load of this planned length.
    pub fn new(load: Nanos) -> Dropped {
        let lengths = SLICE_LENGTHS_MS.map(Nanos::from_millis);
        let fitting = lengths.into_iter().find(|length| length.times(SLICES_MIN) <= load);
        Dropped {
            slice_length: fitting.unwrap_or(lengths[lengths.len() - 1]),
            slices: BTreeMap::new(),
            errors: Vec::new(),
            first_success: None,
            numbers: Vec::new(),
            events: 0,
        }
    }

    /// Counts the operations that [`History::without`] removes from the record's history with
    /// these marks. They must have built-in functions. O(events × log slices).
    pub fn add(&mut self, record: &Record, is_dropped: &[bool]) {
        let history = &record.history;
        let success = || history.calls().iter().find(|it| it.result().is_some())?.completed_at;
        self.first_success = self.first_success.or_else(success);
        let boundaries = self.boundaries(record);
        let (mut numbers, mut invoked_at) = (Vec::new(), BTreeMap::new());
        for (position, event, stays) in history.fates(is_dropped) {
            if stays {
                numbers.push(self.number_of(position));
            } else if event.kind == EventKind::Invoke {
                invoked_at.insert(event.process, event.time);
            } else if let Some(start) = invoked_at.remove(&event.process) {
                let slice = self.slice((start, event.time), &boundaries);
                count(&mut slice.outcomes, (event.node, event.function, event.kind));
                match event.kind {
                    EventKind::Ok => {
                        count(&mut slice.latencies, (event.function, range_of(event.time - start)));
                    }
                    _ => self.add_error(history, position),
                }
            }
        }
        self.events += (history.len() - numbers.len()) as u32;
        self.numbers = numbers;
    }

    /// Times at which a fault begins or ends, in order.
    fn boundaries(&self, record: &Record) -> Vec<Nanos> {
        let of_faults = record.faults.iter().flat_map(|fault| {
            let instant_end = fault.installed.or(fault.begun).filter(|_| fault.healed.is_none());
            [
                fault.begun,
                fault.installed,
                fault.healed,
                instant_end.map(|it| it + FaultRecord::INSTANT_WINDOW),
            ]
        });
        let mut all: Vec<Nanos> = of_faults.chain([self.first_success]).flatten().collect();
        all.sort_unstable();
        all
    }

    fn slice(&mut self, (start, end): (Nanos, Nanos), boundaries: &[Nanos]) -> &mut Slice {
        let boundary = |time| {
            let before = &boundaries[..boundaries.partition_point(|it| *it <= time)];
            before.last().copied().unwrap_or_default()
        };
        let begins = Nanos(end.0 - end.0 % self.slice_length.0).max(boundary(end));
        let slice = self.slices.entry((boundary(start), begins)).or_insert_with(|| Slice {
            first_start: start,
            last_end: end,
            outcomes: Vec::new(),
            latencies: Vec::new(),
        });
        (slice.first_start, slice.last_end) =
            (slice.first_start.min(start), slice.last_end.max(end));
        slice
    }

    fn add_error(&mut self, history: &History, position: u32) {
        let event = &history.events()[position as usize];
        let (class, text) =
            (history.error(event), history.values().text(history.error_text(position)));
        let find = |text| {
            let wanted = (event.kind, class, text);
            self.errors
                .iter()
                .position(|it| (it.kind, it.class.as_deref(), it.text.as_deref()) == wanted)
        };
        let has_room = self.errors.len() < ERROR_TEXTS_MAX || find(text).is_some();
        let text = if has_room { text } else { text.and(Some("")) };
        match find(text) {
            Some(known) => self.errors[known].count += 1,
            None => self.errors.push(DroppedError {
                kind: event.kind,
                class: class.map(str::to_owned),
                text: text.map(str::to_owned),
                count: 1,
                first: event.time,
            }),
        }
    }

    /// Number of operations.
    pub const fn operations(&self) -> u64 {
        self.events as u64 / 2
    }

    /// End of the first operation of the run that succeeded.
    pub const fn first_success(&self) -> Option<Nanos> {
        self.first_success
    }

    /// Longest time between the ends of two operations that are counted together.
    pub const fn slice_length(&self) -> Nanos {
        self.slice_length
    }

    /// Calls that each stand for a number of operations with the same node, function and outcome.
    /// Each has the first start and the last end of its slice, and no process, key or values.
    pub fn calls(&self) -> impl Iterator<Item = (Call, u64)> {
        self.slices.values().flat_map(|slice| {
            let call = |&((node, function, kind), count)| {
                (slice.call(node, function, kind), u64::from(count))
            };
            slice.outcomes.iter().map(call)
        })
    }

    /// As [`Dropped::calls`], for the `ok` operations with the same function and latency.
    pub fn latencies(&self) -> impl Iterator<Item = (Call, Nanos, u64)> {
        self.slices.values().flat_map(|slice| {
            slice.latencies.iter().map(|&((function, range), count)| {
                (slice.call(None, function, EventKind::Ok), middle_of(range), u64::from(count))
            })
        })
    }

    /// Errors, in the order of their first operations.
    pub fn errors(&self) -> &[DroppedError] {
        &self.errors
    }

    /// Number in the file of the event at this position.
    pub(crate) fn number_of(&self, position: u32) -> u32 {
        let later = || position.saturating_add(self.events);
        self.numbers.get(position as usize).copied().unwrap_or_else(later)
    }

    /// Position of the event with this number; `None` if it was dropped.
    pub(crate) fn position_of(&self, number: u32) -> Option<u32> {
        let later = number.checked_sub(self.events).filter(|it| *it as usize >= self.numbers.len());
        later.or_else(|| Some(self.numbers.binary_search(&number).ok()? as u32))
    }
}

impl Slice {
    const fn call(&self, node: Option<NodeId>, function: Function, kind: EventKind) -> Call {
        Call {
            invoked: 0,
            completed: 0,
            process: ProcessId(0),
            node,
            function,
            key: ValueId::NIL,
            argument: ValueId::NIL,
            completion: match kind {
                EventKind::Ok => Completion::Ok(ValueId::NIL),
                EventKind::Fail => Completion::Fail,
                EventKind::Info | EventKind::Invoke => Completion::Info,
            },
            invoked_at: self.first_start,
            completed_at: Some(self.last_end),
        }
    }
}

/// Adds one to the count of a key.
fn count<K: Ord>(counts: &mut Counts<K>, key: K) {
    match counts.binary_search_by(|(it, _)| it.cmp(&key)) {
        Ok(place) => counts[place].1 += 1,
        Err(place) => counts.insert(place, (key, 1)),
    }
}

/// Number of the range of a latency: its highest bits, and how many lower ones are left out.
const fn range_of(latency: Nanos) -> u16 {
    let shift = (latency.0 | 1).ilog2().saturating_sub(LATENCY_BITS);
    (shift << (LATENCY_BITS + 1)) as u16 | (latency.0 >> shift) as u16
}

const fn middle_of(range: u16) -> Nanos {
    let (shift, highest) = (range >> (LATENCY_BITS + 1), range as u64 % (2 << LATENCY_BITS));
    Nanos((highest << shift) + (1 << shift) / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_latency_is_known_within_its_precision() {
        let mut random = crate::Seed(1).random();
        for bits in (1..64).flat_map(|bits| [bits; 100]) {
            let latency = random.below(1 << bits);
            let error = middle_of(range_of(Nanos(latency))).0.abs_diff(latency);
            assert!(error <= latency / 128, "{latency} is off by {error}");
        }
    }
}
