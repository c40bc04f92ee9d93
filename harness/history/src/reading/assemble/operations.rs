//! Turns a client's entries into invocations and completions, and pairs them.

use super::{Assembler, Client, Invocations};
use crate::reading::ReadError;
use crate::reading::completion::{echoed, repeats_its_argument};
use crate::reading::entry::{Entry, Kind, ProcessField};
use crate::reading::steps::asked;
use crate::{Event, EventKind, Function, HistoryError, Nanos, ProcessId, ValueId};

const NO_PAIR: &str = "the value is not a pair of key and value; omit the option keyed";

impl Assembler {
    /// Handles an entry of unknown type. If its process has an outstanding operation, the operation
    /// ends with `info`.
    pub(super) fn without_kind(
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

    pub(super) fn invoke(
        &mut self,
        client: Client,
        time: Nanos,
        entry: &Entry,
    ) -> Result<(), ReadError> {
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
        self.mark(self.history.len() as u32, entry);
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

    /// Gives the operation that was invoked at this position the marks of one of its entries.
    fn mark(&mut self, invoked: u32, entry: &Entry) {
        if entry.is_final {
            self.history.mark_final(invoked);
        }
        if let Some(mark) = entry.consumer_mark {
            self.history.mark_consumer(invoked, mark);
        }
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

    pub(super) fn complete(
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
        self.mark(position, entry);
        let function = entry.function.unwrap_or(invocation.function);
        let is_bare = self.options.keyed && invocation.key.is_nil() && function.is_read();
        let split = match self.split(entry) {
            _ if is_bare && kind != EventKind::Ok => Ok((invocation.key, None)),
            split if is_bare && !matches!(split, Ok((Some(ValueId::NIL), _))) => {
                self.reject(self.lines[position as usize].into(), None, &NO_PAIR)?;
                return self.end_with_info(time, position, line);
            }
            Ok((key, value)) => Ok((key.unwrap_or(invocation.key), value)),
            Err(reason) => Err(reason),
        };
        let is_repeated = kind != EventKind::Ok || self.repeats_its_argument(function);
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
        self.push(line, Event { time, process, node, kind, function, key, value, error })?;
        self.history.add_remark(entry.error_text, entry.answered_by);
        Ok(())
    }

    const fn repeats_its_argument(&self, function: Function) -> bool {
        repeats_its_argument(function) && !self.history.has_own_object()
    }

    /// Returns true if the file has had no invocation so far, and needs none.
    pub(super) fn may_lack_invocation(&self) -> bool {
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

    /// Adds a transaction that ended `ok` or `fail`, in a file that has nothing else.
    #[inline]
    pub(in crate::reading) fn add_transaction(
        &mut self,
        line: u64,
        process: i64,
        kind: EventKind,
        value: ValueId,
    ) -> Result<(), ReadError> {
        let function = Function::Txn;
        let entry = Entry {
            process: ProcessField::Number(process),
            kind: Kind::Known(kind),
            function: Some(function),
            value: Some(value),
            ..Entry::new(line)
        };
        if !(self.has_plain_steps && self.notes.has_only_completions) {
            return self.add(&entry);
        }
        let Some(process) = self.client(&entry)? else { return Ok(()) };
        self.notes.indexes_missing += 1;
        let (time, key, error) = (self.time(&entry), ValueId::NIL, ValueId::NIL);
        let event = Event { time, process, node: None, kind, function, key, value, error };
        // The checker of isolation levels ignores the values of reads in an invocation.
        self.push(line, Event { kind: EventKind::Invoke, ..event })?;
        self.push(line, event)
    }

    /// Reports the first completion of a file whose later operations have invocations.
    pub(super) fn require_invocations(&mut self) -> Result<(), ReadError> {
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
    pub(super) fn split(
        &self,
        entry: &Entry,
    ) -> Result<(Option<ValueId>, Option<ValueId>), &'static str> {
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
            // A read needs its key only if it ends `ok`.
            None if entry.function.is_some_and(Function::is_read) => Ok((None, None)),
            value => match value.and_then(|value| self.history.values().pair(value)) {
                Some((key, value)) => Ok((Some(key), Some(value))),
                // An error or an acknowledgement, such as "OK", need not repeat the key.
                None if !is_invocation && !is_ok => Ok((None, None)),
                None if is_ok && entry.function.is_some_and(|it| self.repeats_its_argument(it)) => {
                    Ok((None, value))
                }
                None => Err(NO_PAIR),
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
}
