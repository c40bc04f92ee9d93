//! Builds a history from parsed entries: fills in missing fields and reports invalid entries.

mod operations;
mod parts;

use std::fmt::Display;

use super::entry::{Entry, Kind, ProcessField};
use super::indexes::Indexes;
use super::nemesis::{Axis, Nemesis};
use super::times::Times;
use super::unnamed::{Clue, Unnamed};
use super::{Notes, Parsed, ReadError, ReadOptions};
use crate::operations::history::ByProcess;
use crate::{EventKind, FaultRecord, History, Nanos, ProcessId, Values, with_thousands};

/// Maximum number of problems that get a warning of their own; further problems are only counted.
const WARNINGS_MAX: usize = 10;

/// First number of the temporary range. Processes that continue after an `info` get numbers from
/// this range until the whole file is read and its unused numbers are known. Process numbers in a
/// file must be lower.
const TEMPORARY_MIN: u32 = 1 << 31;

/// Process number of a client in the file, for messages, and its current number in the history.
#[derive(Clone, Copy)]
struct Client {
    file: ProcessId,
    current: ProcessId,
}

/// Whether a file must contain the invocations of its transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Invocations {
    Required,
    /// It may contain all of them, or none.
    Optional,
}

/// A history under construction.
pub(super) struct Assembler {
    pub(super) invocations: Invocations,
    pub(super) history: History,
    pub(super) notes: Notes,
    /// Number of events after which a part of the history is judged.
    pub(super) part_end: usize,
    /// Whether transactions may have [plain steps](Values::add_step).
    pub(super) has_plain_steps: bool,
    pub(super) options: ReadOptions,
    warnings: Vec<String>,
    /// Line of each event.
    lines: Vec<u32>,
    is_cut: bool,
    /// True if the file begins with Tribunal's header, so that the stricter rules of Tribunal's own
    /// files apply.
    is_ours: bool,
    indexes: Indexes,
    index_last: i64,
    times: Times,
    /// Line of the last entry; `None` after two entries on one line.
    line_last: Option<u64>,
    /// True if a client's entry contained a process number.
    is_named: bool,
    unnamed: Unnamed,
    nemesis: Nemesis,
    process_max: u32,
    /// Processes that continued after an `info`, with their current numbers.
    renamed: ByProcess<ProcessId>,
    next_temporary: u32,
}

impl Assembler {
    /// Creates an assembler with an empty history.
    pub(super) fn new(options: ReadOptions, notes: Notes) -> Assembler {
        Assembler {
            invocations: Invocations::Required,
            history: History::new(),
            notes,
            part_end: usize::MAX,
            has_plain_steps: false,
            options,
            warnings: Vec::new(),
            lines: Vec::new(),
            is_cut: false,
            is_ours: false,
            indexes: Indexes::default(),
            index_last: -1,
            times: Times::default(),
            line_last: Some(0),
            is_named: false,
            unnamed: Unnamed::default(),
            nemesis: Nemesis::default(),
            process_max: 0,
            renamed: ByProcess::default(),
            next_temporary: TEMPORARY_MIN,
        }
    }

    /// Table that interns the values of entries.
    pub(super) const fn values(&mut self) -> &mut Values {
        self.history.values_mut()
    }

    /// Returns true if an event or Tribunal's header was read.
    pub(super) fn has_begun(&self) -> bool {
        self.is_ours || !self.history.is_empty()
    }

    /// Marks the file as Tribunal's own, so that its stricter rules apply to all further entries.
    pub(super) const fn mark_as_ours(&mut self) {
        self.is_ours = true;
    }

    /// Records that the end of the file is missing, with this warning.
    pub(super) fn cut(&mut self, warning: String) {
        self.is_cut = true;
        self.warnings.push(warning);
    }

    /// Reports an invalid entry or field: as an error, or with `lenient` as a warning.
    pub(super) fn problem(
        &mut self,
        line: u64,
        column: Option<u64>,
        reason: &dyn Display,
    ) -> Result<(), ReadError> {
        let error = ReadError::Line { line, column, reason: reason.to_string() };
        if !self.options.lenient {
            return Err(error);
        }
        self.notes.mended += 1;
        if self.notes.mended <= WARNINGS_MAX as u64 {
            self.warnings.push(error.to_string());
        }
        Ok(())
    }

    /// Reports an entry, or the outcome of an operation, that is invalid and therefore ignored.
    pub(super) fn reject(
        &mut self,
        line: u64,
        column: Option<u64>,
        reason: &dyn Display,
    ) -> Result<(), ReadError> {
        self.problem(line, column, reason)?;
        self.notes.lost += 1;
        Ok(())
    }

    /// Adds a client's entry to the history. Of other processes, only the faults of the nemesis are
    /// kept.
    pub(super) fn add(&mut self, entry: &Entry) -> Result<(), ReadError> {
        self.check_index(entry)?;
        let Some(process) = self.client(entry)? else { return Ok(()) };
        self.notes.indexes_missing += u64::from(entry.index.is_none_or(|index| index < 0));
        let time = self.time(entry);
        let current = self.renamed.get(&process).copied().unwrap_or(process);
        let client = Client { file: process, current };
        match entry.kind {
            Kind::Known(EventKind::Invoke) => {
                if self.notes.has_only_completions {
                    self.require_invocations()?;
                }
                self.invoke(client, time, entry)
            }
            Kind::Known(kind) => self.complete(client, time, kind, entry),
            Kind::Missing => self.without_kind(client, time, entry, "the entry has no type"),
            Kind::Unknown(ref name) => {
                let reason = format!("type '{name}' is not invoke, ok, fail or info");
                self.without_kind(client, time, entry, &reason)
            }
        }
    }

    /// Returns the client of an entry; `None` if the entry is ignored.
    fn client(&mut self, entry: &Entry) -> Result<Option<ProcessId>, ReadError> {
        let reason = match &entry.process {
            ProcessField::Number(number) => match u32::try_from(*number) {
                Ok(number) if number < TEMPORARY_MIN => {
                    self.is_named = true;
                    self.process_max = self.process_max.max(number);
                    return Ok(Some(ProcessId(number)));
                }
                _ => format!(
                    "process {number} is out of range; the largest number is {}",
                    TEMPORARY_MIN - 1
                ),
            },
            ProcessField::Keyword(name) => {
                self.record_other_process(name, entry);
                return Ok(None);
            }
            ProcessField::Text(name) if name.trim_start_matches(':').starts_with("nemesis") => {
                self.record_other_process(name.trim_start_matches(':'), entry);
                return Ok(None);
            }
            ProcessField::Text(name) => format!(
                "process \"{name}\" is not a number; give each client a number (only the nemesis \
                 may have a name)"
            ),
            ProcessField::Invalid => "the process is neither a number nor a name".to_owned(),
            ProcessField::Missing => match self.without_process(entry) {
                Ok(process) => return Ok(Some(process)),
                Err(reason) => reason,
            },
        };
        self.reject(entry.line, None, &reason)?;
        Ok(None)
    }

    /// Records an entry of a process that is not a client.
    fn record_other_process(&mut self, name: &str, entry: &Entry) {
        self.notes.count_other_process(name.to_owned());
        let Some(function) = entry.function else { return };
        let value = entry.value.map_or(String::new(), |value| self.history.values().show(value));
        let function = self.history.function_name(function);
        self.nemesis.add((function, &value), entry.time, entry.line, self.history.len());
    }

    /// Assigns a process to an entry that names none. Only allowed if no earlier entry names a
    /// process.
    fn without_process(&mut self, entry: &Entry) -> Result<ProcessId, String> {
        let Kind::Known(kind) = entry.kind else {
            return Err("the entry has no process".to_owned());
        };
        if self.is_named || self.is_ours {
            return Err("the entry has no process".to_owned());
        }
        if kind != EventKind::Invoke && self.may_lack_invocation() {
            // Nothing says that two such transactions belong to one client.
            self.process_max = (self.history.len() as u64 / 2 + self.notes.dropped) as u32;
            return Ok(ProcessId(self.process_max));
        }
        let (key, value) = self.split(entry)?;
        let clue = Clue { kind, function: entry.function, key, value };
        let process = self.unnamed.process(&self.history, clue)?;
        self.process_max = self.process_max.max(process.0);
        Ok(process)
    }

    fn time(&mut self, entry: &Entry) -> Nanos {
        let found = self.times.time_of(entry.time, self.history.len());
        // Plume's transactions come in the order of their ends, but each has a line of its own.
        let is_new = |last: &u64| *last < entry.line || self.notes.is_plume;
        self.line_last = self.line_last.filter(is_new).map(|_| entry.line);
        let time = match (found, self.times.last(), self.line_last) {
            (Some(time), last, _) => {
                self.notes.times_backward += u64::from(last.is_some_and(|last| time < last));
                time
            }
            (None, last, line) => {
                self.notes.times_missing += 1;
                let line = line.filter(|_| !self.times.is_timed).map(Nanos);
                line.unwrap_or_else(|| last.map_or(Nanos::ZERO, |last| last + Nanos(1)))
            }
        };
        self.times.set_last(time);
        time
    }

    /// Checks an entry's index. Indexes do not affect the history: events are in the order of the
    /// entries.
    fn check_index(&mut self, entry: &Entry) -> Result<(), ReadError> {
        let Some(index) = entry.index.filter(|index| *index >= 0) else { return Ok(()) };
        if !self.indexes.add(index) {
            self.problem(entry.line, None, &format!("index {index} occurs twice in this file"))?;
        }
        self.notes.index_gaps += u64::from(index - 1 != self.index_last && self.index_last >= 0);
        self.index_last = index;
        Ok(())
    }

    /// Completes the history after the last entry.
    ///
    /// # Errors
    /// If there are no events. The error contains the warnings.
    pub(super) fn finish(mut self) -> Result<Parsed, ReadError> {
        let more = self.notes.mended.saturating_sub(WARNINGS_MAX as u64);
        if more > 0 {
            self.warnings.push(format!("and {more} more problems"));
        }
        if self.notes.lost > 0 {
            let (count, noun) = match self.notes.lost {
                1 => ("1".to_owned(), "entry"),
                more => (with_thousands(more), "entries"),
            };
            self.warnings.push(format!(
                "{count} {noun} could not be used, so the verdict may miss a violation or report \
                 a false one"
            ));
        }
        let is_only_of_others = self.notes.others > 0 && self.notes.lost == 0;
        if self.history.is_empty() && self.notes.dropped == 0 && !is_only_of_others {
            return Err(ReadError::Empty { warnings: self.warnings });
        }
        self.history.lacks_real_time = self.notes.has_only_completions;
        let faults = self.settle_times();
        self.history.renumber(ProcessId(TEMPORARY_MIN), ProcessId(self.process_max + 1));
        Ok(Parsed {
            history: self.history,
            warnings: self.warnings,
            notes: self.notes,
            lines: self.lines,
            is_cut: self.is_cut,
            faults,
            is_ours: self.is_ours,
        })
    }

    /// Converts all times to nanoseconds, or replaces them with line or event numbers if the file
    /// has no times. Returns the faults of the nemesis with times in the same unit.
    fn settle_times(&mut self) -> Vec<FaultRecord> {
        let axis = match (self.times.is_timed, self.line_last) {
            (true, _) => Axis::Time(&self.times, self.times.settle(&mut self.history)),
            (false, Some(_)) => {
                self.history.use_lines_as_times();
                Axis::Lines
            }
            (false, None) => {
                self.history.use_event_numbers_as_times();
                Axis::Events
            }
        };
        let events = self.history.events();
        let end = events.iter().map(|event| event.time).max().unwrap_or(Nanos::ZERO);
        self.nemesis.faults(axis, end, |position| {
            let after = events.get(position..).unwrap_or_default();
            after.iter().find(|event| event.kind == EventKind::Ok).map(|event| event.time)
        })
    }
}
