//! Writer of each value that was read: the relation *reads from* of a history with unique values.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

use super::phrase::times;
use super::trace::{Trace, by_number};

/// Source of a value that was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The access read nothing, or its value has no unique source.
    Nothing,
    /// Initial value of the key.
    Initial,
    /// Write of this access.
    Write(u32),
}

/// Value that was read, but that several operations may have left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ambiguity {
    /// Position of the key in [`Trace::keys`].
    pub key: u32,
    pub value: ValueId,
    /// Number of operations that write the value.
    pub writers: u32,
}

/// Trace with the source of every read.
///
/// Pending accesses whose value no access read are left out. This changes no verdict of the models
/// here: such an access may not have happened, and it is the last of its session and has no reader,
/// so no other access needs it.
#[derive(Clone, Debug)]
pub(crate) struct ReadSources<'a> {
    /// Accesses that happened.
    pub trace: Trace<'a>,
    /// Source of each access's read.
    pub sources: Vec<Source>,
    /// First read with an ambiguous source. The source of every such read is [`Source::Nothing`]. A
    /// violation found without these sources is still a violation, but no model is proved to hold.
    pub doubt: Option<Ambiguity>,
    /// First access of `trace` that read a value that no operation wrote.
    pub nowhere: Option<u32>,
}

/// For each value of a key, one of its writers and their number.
type Writers = HashMap<(u32, ValueId), (u32, u32), FixedState>;

impl<'a> ReadSources<'a> {
    /// Finds the source of every read. O(n).
    pub(crate) fn of(full_trace: &Trace<'a>) -> ReadSources<'a> {
        let writers = writers(full_trace);
        let kept = mark_happened(full_trace, &writers);
        let mut renumbered = vec![0_u32; full_trace.len()];
        let mut count = 0;
        for (index, keep) in kept.iter().enumerate() {
            renumbered[index] = count;
            count += u32::from(*keep);
        }
        let trace = full_trace.retain(|index| kept[index]);
        let mut read_sources = ReadSources {
            sources: Vec::with_capacity(trace.len()),
            trace,
            doubt: None,
            nowhere: None,
        };
        for index in 0..read_sources.trace.len() {
            let access = read_sources.trace.accesses[index];
            let source = match access.reads.map(|value| (value, writers.get(&(access.key, value))))
            {
                None => Source::Nothing,
                Some((value, None)) if value.is_nil() => Source::Initial,
                Some((_, None)) => {
                    read_sources.nowhere.get_or_insert(index as u32);
                    Source::Nothing
                }
                // A cas reads before it writes.
                Some((value, Some((writer, 1))))
                    if !value.is_nil() && renumbered[*writer as usize] as usize == index =>
                {
                    read_sources.nowhere.get_or_insert(index as u32);
                    Source::Nothing
                }
                Some((value, Some((writer, 1)))) if !value.is_nil() => {
                    assert!(kept[*writer as usize], "a writer that was seen is kept");
                    Source::Write(renumbered[*writer as usize])
                }
                Some((value, Some((_, writers)))) => {
                    let (key, writers) = (access.key, *writers);
                    read_sources.doubt.get_or_insert(Ambiguity { key, value, writers });
                    Source::Nothing
                }
            };
            read_sources.sources.push(source);
        }
        read_sources
    }

    /// Access that wrote the value that `access` read.
    pub(crate) fn source(&self, access: usize) -> Option<usize> {
        match self.sources[access] {
            Source::Write(writer) => Some(writer as usize),
            Source::Nothing | Source::Initial => None,
        }
    }

    /// For each read with a known source or the initial value, the session's previous such read of
    /// the same key.
    pub(crate) fn previous_reads(&self) -> Vec<Option<u32>> {
        let is_read = |access: usize| self.sources[access] != Source::Nothing;
        previous(&self.trace, is_read)
    }

    /// For each write, the session's previous write to the same key.
    pub(crate) fn previous_writes(&self) -> Vec<Option<u32>> {
        previous(&self.trace, |access| self.trace.accesses[access].writes.is_some())
    }

    /// Reason why the verdict cannot be *valid*: a read returned a value with several possible
    /// sources.
    pub(crate) fn doubt(&self) -> Option<String> {
        let Ambiguity { key, value, writers } = self.doubt?;
        let (key, shown) = (self.trace.key_name(key), self.trace.show(value));
        Some(if value.is_nil() {
            let left =
                if self.trace.first.is_nil() { "a delete leaves" } else { "an operation wrote" };
            format!("{key}: {shown} is both the initial value and the value that {left}")
        } else {
            format!("{key}: {shown} was written {} and read", times(u64::from(writers)))
        })
    }
}

/// For each access for which `is_selected` is true, the previous such access with the same session
/// and key. O(n).
fn previous(trace: &Trace<'_>, is_selected: impl Fn(usize) -> bool) -> Vec<Option<u32>> {
    let mut last: HashMap<u32, u32, FixedState> = by_number();
    let mut previous = vec![None; trace.len()];
    for session in 0..trace.sessions.len() {
        last.clear();
        for access in trace.session(session).filter(|access| is_selected(*access)) {
            previous[access] = last.insert(trace.accesses[access].key, access as u32);
        }
    }
    previous
}

fn writers(full_trace: &Trace<'_>) -> Writers {
    let mut writers: Writers = by_number();
    for (index, access) in full_trace.accesses.iter().enumerate() {
        if let Some(value) = access.writes {
            writers.entry((access.key, value)).or_insert((index as u32, 0)).1 += 1;
        }
    }
    writers
}

/// Marks the accesses that happened: completed ones, and pending ones whose value an access that
/// happened has read.
fn mark_happened(full_trace: &Trace<'_>, writers: &Writers) -> Vec<bool> {
    let mut kept: Vec<bool> = full_trace.accesses.iter().map(|access| !access.pending).collect();
    let mut todo: Vec<usize> = (0..full_trace.len()).filter(|index| kept[*index]).collect();
    while let Some(index) = todo.pop() {
        let access = full_trace.accesses[index];
        let Some(value) = access.reads else { continue };
        if let Some((writer, 1)) = writers.get(&(access.key, value))
            && !value.is_nil()
            && !kept[*writer as usize]
        {
            kept[*writer as usize] = true;
            todo.push(*writer as usize);
        }
    }
    kept
}
