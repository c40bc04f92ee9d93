//! Counters of the entries and fields that a reader filled in or ignored.

use std::collections::BTreeSet;

use super::{Format, KeysInValues, Packing};
use crate::with_thousands;

/// Maximum number of process names to list.
const NAMES_MAX: usize = 5;

/// Observations while reading a history that are not errors, such as missing fields.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notes {
    /// Detected format.
    pub format: Format,
    /// Compression of the file.
    pub packing: Packing,
    /// Ignored entries of processes that are not clients, such as the nemesis.
    pub others: u64,
    /// Names of the processes that are not clients, at most five.
    pub other_names: BTreeSet<String>,
    /// Ignored lines of a log, which contain no operation.
    pub other_lines: u64,
    /// Entries without a time. If other entries have times, such an entry gets the previous time
    /// plus one nanosecond.
    pub times_missing: u64,
    /// Entries with a time before the previous entry's time. Harmless, because times are used for
    /// diagrams only.
    pub times_backward: u64,
    /// Number of entries without an index.
    pub indexes_missing: u64,
    /// Number of places where the next index is not the previous one plus 1.
    pub index_gaps: u64,
    /// Number of invocations by a process after its `info`. The process gets a new number, and the
    /// outcome of its earlier operation stays unknown.
    pub resumed: u64,
    /// Completions without a value that got the value of their invocation.
    pub values_taken: u64,
    /// Invalid entries that were ignored, with [`super::ReadOptions::lenient`]. An ignored
    /// operation may be a violation, or may explain an apparent one. A history with ignored entries
    /// is therefore never known to be valid.
    pub lost: u64,
    /// All problems that lenient reading reported: [`Notes::lost`] and duplicate indexes, which
    /// have no effect.
    pub mended: u64,
    /// Whether the file contains only the completions of its transactions. Each then has an
    /// invocation just before it, so the history says nothing about real time. Only
    /// [`super::read_literally`] accepts such a file.
    pub has_only_completions: bool,
    /// Whether a function that usually repeats its argument got another answer. Otherwise
    /// [`super::Answers::of`] and [`super::fill_in_elements`] find nothing.
    pub has_other_answers: bool,
    /// Operations that a [`super::PartJudge`] has dropped.
    pub dropped: u64,
    /// Whether the file has the text format of Plume, which counts as [`Format::Log`].
    pub is_plume: bool,
    /// Whether a read ended `ok` without the field `value`.
    pub(super) has_read_without_value: bool,
    /// Whether a read ended `ok` with the field `value`.
    pub(super) has_read_with_value: bool,
    /// First ignored field that probably contains the key of an entry.
    pub misnamed_key: Option<&'static str>,
    /// Whether the values of the history contain keys.
    pub(super) keys: KeysInValues,
}

impl Notes {
    pub(super) const fn new(format: Format, packing: Packing) -> Notes {
        Notes {
            format,
            packing,
            others: 0,
            other_names: BTreeSet::new(),
            other_lines: 0,
            times_missing: 0,
            times_backward: 0,
            indexes_missing: 0,
            index_gaps: 0,
            resumed: 0,
            values_taken: 0,
            lost: 0,
            mended: 0,
            has_only_completions: false,
            has_other_answers: false,
            dropped: 0,
            is_plume: false,
            has_read_without_value: false,
            has_read_with_value: false,
            misnamed_key: None,
            keys: KeysInValues::Absent,
        }
    }

    /// Counts an entry of a process that is not a client.
    pub(super) fn count_other_process(&mut self, name: String) {
        self.others += 1;
        if self.other_names.len() < NAMES_MAX {
            self.other_names.insert(name);
        }
    }

    /// Describes all counters above zero, for a history with `events` events. Does not mention
    /// indexes if no entry has one: many files have none, and the reader does not need them.
    pub fn describe(&self, events: usize) -> Vec<String> {
        let events = events + 2 * self.dropped as usize;
        // The invocations that the reader added are no entries of the file.
        let events = if self.has_only_completions { events / 2 } else { events };
        let names: Vec<_> = self.other_names.iter().map(String::as_str).collect();
        let ignored = format!("of other processes ({}) ignored", names.join(", "));
        let in_part = |count: u64| if count < events as u64 { count } else { 0 };
        let (entry, line) = (("entry", "entries"), ("line", "lines"));
        let (time, gap) = (("time", "times"), ("gap", "gaps"));
        let counters = [
            (self.others, entry, ignored.as_str()),
            (self.other_lines, line, "without an operation ignored"),
            (in_part(self.times_missing), entry, "without a time"),
            (self.times_backward, time, "earlier than the previous one"),
            (in_part(self.indexes_missing), entry, "without an index"),
            (self.index_gaps, gap, "in the indexes"),
            (self.resumed, time, "a process continued after an info"),
        ];
        let counters = counters.into_iter().filter(|(count, ..)| *count > 0);
        let mut lines: Vec<_> = counters
            .map(|(count, (one, many), text)| {
                format!("{} {} {text}", with_thousands(count), if count == 1 { one } else { many })
            })
            .collect();
        if events > 0 && self.times_missing >= events as u64 {
            lines.push("no times in the file: line or event numbers are shown instead".into());
        }
        if self.is_plume {
            lines.push("read as Plume's text format: the value 0 is nil, the initial value".into());
        }
        if self.has_only_completions {
            lines.push("no invocations in the file: real time is not judged".into());
        }
        if self.has_read_without_value && !self.has_read_with_value {
            lines.push(
                "no ok of a read has the field 'value', so every read returned nil; rename the \
                 field that contains the result"
                    .into(),
            );
        }
        lines.extend(self.misnamed_key.map(|name| {
            format!(
                "the field '{name}' is ignored; if it names an operation's key, rename it 'key'"
            )
        }));
        match self.keys {
            KeysInValues::Absent => {}
            KeysInValues::Shown => lines.push(
                "values are split into key and value, because reads show that they contain keys"
                    .into(),
            ),
            KeysInValues::Contradicted(_) => lines.push(
                "some values are pairs of key and value, but not all; they are not split".into(),
            ),
            KeysInValues::Possible => lines.push(
                "every value is a pair; if these are key and value, as jepsen.independent writes \
                 them, add --keyed"
                    .into(),
            ),
        }
        lines
    }
}
