//! Builds a history from parsed entries: fills in missing fields and reports invalid entries.

use std::fmt::Display;

use super::completion::{echoed, repeats_its_argument};
use super::entry::{Entry, Kind, ProcessField};
use super::indexes::Indexes;
use super::nemesis::{Axis, Nemesis};
use super::steps::asked;
use super::times::Times;
use super::unnamed::{Clue, Unnamed};
use super::{Notes, Parsed, ReadError, ReadOptions};
use crate::history::ByProcess;
use crate::{
    Event, EventKind, FaultRecord, Function, History, HistoryError, Nanos, ProcessId, ValueId,
    Values, with_thousands,
};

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
    options: ReadOptions,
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
            self.process_max = (self.history.len() / 2) as u32;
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
        self.line_last = self.line_last.filter(|last| *last < entry.line).map(|_| entry.line);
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

    /// Handles an entry of unknown type. If its process has an outstanding operation, the operation
    /// ends with `info`.
    fn without_kind(
        &mut self,
        client: Client,
        time: Nanos,
        entry: &Entry,
        reason: &str,
    ) -> Result<(), ReadError> {
        match self.history.outstanding(client.current) {
            Some(position) => {
                self.reject(entry.line, None, &reason)?;
                self.end_with_info(time, position, entry.line)
            }
            None => self.reject(entry.line, None, &reason),
        }
    }

    fn invoke(&mut self, client: Client, time: Nanos, entry: &Entry) -> Result<(), ReadError> {
        let line = entry.line;
        if let Some(invalid) = &entry.invalid {
            return self.reject(invalid.mark.line, Some(invalid.mark.column), &invalid.reason);
        }
        let Some(function) = entry.function.or_else(|| self.guess_function(entry.value)) else {
            return self.reject(line, None, &"the entry has no f, the name of its function");
        };
        let (key, value) = match self.split(entry) {
            Ok(split) => split,
            Err(reason) => return self.reject(line, None, &reason),
        };
        if key.is_none() {
            self.notes.misnamed_key = self.notes.misnamed_key.or(entry.misnamed_key);
        }
        let process = self.invoking_process(client, line)?;
        if entry.is_final {
            self.history.mark_final(self.history.len() as u32);
        }
        self.push(
            line,
            Event {
                time,
                process,
                node: entry.node,
                kind: EventKind::Invoke,
                function,
                key: key.unwrap_or(ValueId::NIL),
                value: value.unwrap_or(ValueId::NIL),
                error: entry.error,
            },
        )
    }

    /// Returns the number under which a client may invoke an operation.
    fn invoking_process(&mut self, client: Client, line: u64) -> Result<ProcessId, ReadError> {
        if let Some(position) = self.history.outstanding(client.current) {
            let began = self.lines[position as usize];
            let process = client.file;
            let reason = format!(
                "process {process} invokes while its operation of line {began} is outstanding"
            );
            self.reject(line, None, &reason)?;
        } else if !self.history.is_retired(client.current) {
            return Ok(client.current);
        } else if self.is_ours {
            self.reject(line, None, &HistoryError::Retired(client.file))?;
        } else {
            self.notes.resumed += 1;
        }
        let next_temporary = ProcessId(self.next_temporary);
        self.next_temporary = self.next_temporary.checked_add(1).ok_or(ReadError::Line {
            line,
            column: None,
            reason: HistoryError::TooLong.to_string(),
        })?;
        self.renamed.insert(client.file, next_temporary);
        Ok(next_temporary)
    }

    fn complete(
        &mut self,
        client: Client,
        time: Nanos,
        kind: EventKind,
        entry: &Entry,
    ) -> Result<(), ReadError> {
        let line = entry.line;
        let Some(position) = self.history.outstanding(client.current) else {
            return self.complete_uninvoked(client, time, kind, entry);
        };
        let invocation = self.history.events()[position as usize];
        if entry.is_final {
            self.history.mark_final(position);
        }
        let function = entry.function.unwrap_or(invocation.function);
        let split = match self.split(entry) {
            Ok((key, value)) => Ok((key.unwrap_or(invocation.key), value)),
            Err(reason) => Err(reason),
        };
        let is_repeated = kind != EventKind::Ok || repeats_its_argument(function);
        let (key, value, wrong) = match split {
            _ if function != invocation.function => {
                let what = HistoryError::Mismatch(client.file, "the function differs");
                (invocation.key, None, Some(what.to_string()))
            }
            Ok((key, _)) if key != invocation.key => {
                let what = HistoryError::Mismatch(client.file, "the key differs");
                (invocation.key, None, Some(what.to_string()))
            }
            Ok((key, value)) => (key, value, None),
            Err(reason) => (invocation.key, None, Some(reason.to_owned())),
        };
        if let Some(reason) = wrong {
            self.reject(line, None, &reason)?;
            return self.end_with_info(time, position, line);
        }
        if let Some(invalid) = entry.invalid.as_ref().filter(|_| !is_repeated) {
            self.reject(invalid.mark.line, Some(invalid.mark.column), &invalid.reason)?;
            return self.end_with_info(time, position, line);
        }
        if kind == EventKind::Ok && function.is_read() {
            self.notes.has_read_with_value |= entry.value.is_some();
            self.notes.has_read_without_value |= entry.value.is_none();
        }
        let (mut result, mut error) = (value.filter(|value| !value.is_nil()), entry.error);
        let values = self.history.values();
        if kind == EventKind::Ok {
            self.notes.has_other_answers |= is_repeated
                && function != Function::Cas
                && result.is_some_and(|answer| answer != invocation.value);
            if matches!(function, Function::Other(name) if values.text(name) == Some("echo")) {
                result = result.map(|body| echoed(body, values));
            }
        } else if let Some(reason) = entry.value.filter(|it| *it != invocation.value)
            && !self.is_ours
            && values.text(reason).is_some()
        {
            // Clients of Jepsen put the error, such as `:timed-out`, in place of the value.
            (result, error) = (None, if error.is_nil() { reason } else { error });
        }
        let taken = result.is_none() && is_repeated && !invocation.value.is_nil();
        self.notes.values_taken += u64::from(taken);
        let value = if taken { invocation.value } else { result.unwrap_or(ValueId::NIL) };
        let (process, node) = (client.current, entry.node.or(invocation.node));
        self.push(line, Event { time, process, node, kind, function, key, value, error })
    }

    /// Returns true if the file has had no invocation so far, and needs none.
    fn may_lack_invocation(&self) -> bool {
        self.invocations == Invocations::Optional
            && !self.is_ours
            && (self.history.is_empty() || self.notes.has_only_completions)
    }

    /// Handles a completion without an invocation. A transaction gets one, if no operation of the
    /// file has one.
    fn complete_uninvoked(
        &mut self,
        client: Client,
        time: Nanos,
        kind: EventKind,
        entry: &Entry,
    ) -> Result<(), ReadError> {
        let is_transaction = |function| {
            matches!(function, None | Some(Function::Txn | Function::Read | Function::Write))
        };
        let result = entry.value.filter(|_| self.may_lack_invocation());
        let result = result.filter(|_| is_transaction(entry.function));
        let Some(argument) = result.and_then(|result| asked(result, self.values())) else {
            return self.reject(entry.line, None, &HistoryError::NotInvoked(client.file));
        };
        self.notes.has_only_completions = true;
        let invocation = Entry {
            kind: Kind::Known(EventKind::Invoke),
            function: entry.function.or(Some(Function::Txn)),
            key: entry.key,
            value: Some(argument),
            node: entry.node,
            ..Entry::new(entry.line)
        };
        self.invoke(client, time, &invocation)?;
        let current = self.renamed.get(&client.file).copied().unwrap_or(client.file);
        match self.history.outstanding(current) {
            Some(_) => self.complete(Client { current, ..client }, time, kind, entry),
            None => Ok(()),
        }
    }

    /// Reports the first completion of a file whose later operations have invocations.
    fn require_invocations(&mut self) -> Result<(), ReadError> {
        self.notes.has_only_completions = false;
        self.invocations = Invocations::Required;
        let Some((event, line)) = self.history.events().first().zip(self.lines.first()) else {
            return Ok(());
        };
        self.reject(u64::from(*line), None, &HistoryError::NotInvoked(event.process))
    }

    /// Ends an operation with `info`.
    fn end_with_info(&mut self, time: Nanos, position: u32, line: u64) -> Result<(), ReadError> {
        let invocation = self.history.events()[position as usize];
        self.push(line, Event { time, kind: EventKind::Info, ..invocation })
    }

    fn push(&mut self, line: u64, event: Event) -> Result<(), ReadError> {
        self.lines.push(u32::try_from(line).unwrap_or(u32::MAX));
        let pushed = self.history.push(event);
        pushed.map(|_| ()).map_err(|error| ReadError::Line {
            line,
            column: None,
            reason: error.to_string(),
        })
    }

    /// Key and value of an entry; `None` for a missing one. With the option `keyed`, both come from
    /// the value field.
    fn split(&self, entry: &Entry) -> Result<(Option<ValueId>, Option<ValueId>), &'static str> {
        let key = entry.key.filter(|key| !key.is_nil());
        if !self.options.keyed {
            return Ok((key, entry.value));
        }
        if key.is_some() {
            return Err(
                "the entry has a key field, so its value is not split; omit the option keyed",
            );
        }
        let is_invocation = matches!(entry.kind, Kind::Known(EventKind::Invoke));
        let is_ok = matches!(entry.kind, Kind::Known(EventKind::Ok));
        let is_crash =
            || entry.function.is_some_and(|it| self.history.function_name(it) == "crash");
        match entry.value.filter(|value| !value.is_nil()) {
            None if !is_invocation || is_crash() => Ok((None, None)),
            value => match value.and_then(|value| self.history.values().pair(value)) {
                Some((key, value)) => Ok((Some(key), Some(value))),
                // An error or an acknowledgement, such as "OK", need not repeat the key.
                None if !is_invocation && !is_ok => Ok((None, None)),
                None if is_ok && entry.function.is_some_and(repeats_its_argument) => {
                    Ok((None, value))
                }
                None => Err("the value is not a pair of key and value; omit the option keyed"),
            },
        }
    }

    /// Guesses the function of an operation whose entry names none: a value that is a list of lists
    /// is a transaction.
    fn guess_function(&self, value: Option<ValueId>) -> Option<Function> {
        let values = self.history.values();
        let parts = values.list(value?)?;
        let is_transaction = parts.iter().all(|part| values.list(*part).is_some());
        is_transaction.then_some(Function::Txn)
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
        if self.history.is_empty() && !is_only_of_others {
            return Err(ReadError::Empty { warnings: self.warnings });
        }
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
