//! History as reads and writes of keys, by session: the input of every weaker model.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion, Function, History, ProcessId, TimeBase, ValueId, Values};

use crate::start::Start;
use crate::{Datum, Malformed};

/// Name of the model in errors about unsupported operations.
const MODEL: &str = "store of keys that are read and written";

/// Calls of a history, and the initial value of every key.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    pub calls: &'a [Call],
    pub values: &'a Values,
    pub first: ValueId,
}

/// Operation as a read, a write, or both at once (a successful cas).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Access {
    /// Position of the operation among the calls of the history.
    pub call: u32,
    /// Position of the session in [`Trace::sessions`].
    pub session: u32,
    /// Position of the key in [`Trace::keys`].
    pub key: u32,
    /// Value that the access read, if any.
    pub reads: Option<ValueId>,
    /// Value that the access wrote, if any; nil for a delete.
    pub writes: Option<ValueId>,
    /// Whether the outcome is unknown.
    pub pending: bool,
}

/// Operations of a history that may have happened, session by session.
///
/// A session is a process: after an `info`, the client thread continues as a new process, which is
/// a new session. So a pending access is always the last of its session.
#[derive(Clone, Debug)]
pub(crate) struct Trace<'a> {
    pub calls: &'a [Call],
    pub values: &'a Values,
    /// Initial value of every key, by its number in the history. Accesses contain nil in place of
    /// this value, and this value in place of nil, so that checkers can treat nil as the initial
    /// value. This is correct because no model here depends on the identity of a value.
    pub first: ValueId,
    /// Unit of the calls' times.
    pub clock: TimeBase,
    /// Accesses sorted by session, and within a session in the order in which it made them.
    pub accesses: Vec<Access>,
    /// Position of each session's first access in `accesses`, and at the end the number of
    /// accesses.
    pub starts: Vec<u32>,
    /// Process of each session.
    pub sessions: Vec<ProcessId>,
    pub keys: Vec<ValueId>,
}

impl<'a> Trace<'a> {
    /// Accesses of these calls. O(calls · log sessions).
    ///
    /// The trace leaves out failed operations, and reads of unknown outcome. A cas that writes the
    /// value that it found is a write too: a copy may get it after a newer value.
    ///
    /// # Errors
    ///
    /// At the first call that is not an operation of a store of keys.
    pub(crate) fn of(subject: Subject<'a>) -> Result<Trace<'a>, Malformed> {
        let Subject { calls, values, first } = subject;
        let first = nil_if_empty(first, values);
        let mut sessions: BTreeMap<ProcessId, Vec<Access>> = BTreeMap::new();
        let mut keys = Vec::new();
        let mut key_numbers: HashMap<ValueId, u32, FixedState> = by_number();
        for (position, call) in calls.iter().enumerate() {
            let Some((reads, writes)) = decode(call, values)? else { continue };
            let key = *key_numbers.entry(call.key).or_insert_with(|| {
                keys.push(call.key);
                keys.len() as u32 - 1
            });
            let (reads, writes) =
                (reads.map(|id| exchanged(id, first)), writes.map(|id| exchanged(id, first)));
            let pending = call.completion == Completion::Info;
            let call_index = position as u32;
            let access = Access { call: call_index, session: 0, key, reads, writes, pending };
            sessions.entry(call.process).or_default().push(access);
        }
        let mut trace = Trace {
            calls,
            values,
            first,
            clock: TimeBase::Time,
            accesses: Vec::with_capacity(calls.len()),
            starts: vec![0],
            sessions: sessions.keys().copied().collect(),
            keys,
        };
        for (session, accesses) in sessions.into_values().enumerate() {
            let session = session as u32;
            trace.accesses.extend(accesses.into_iter().map(|one| Access { session, ..one }));
            trace.starts.push(trace.accesses.len() as u32);
        }
        Ok(trace)
    }

    /// Accesses of a record with these calls. O(calls · log sessions).
    ///
    /// # Errors
    ///
    /// As [`Trace::of`].
    pub(crate) fn of_record(
        calls: &'a [Call],
        history: &'a History,
        start: &Start,
    ) -> Result<Trace<'a>, Malformed> {
        let subject = Subject { calls, values: history.values(), first: start.value };
        Ok(Trace { clock: history.clock(), ..Trace::of(subject)? })
    }

    /// Trace with only the accesses that `keep` selects. Sessions and keys keep their numbers.
    pub(crate) fn retain(&self, mut keep: impl FnMut(usize) -> bool) -> Trace<'a> {
        let mut accesses = Vec::new();
        let mut starts = vec![0];
        for session in 0..self.sessions.len() {
            let members = self.session(session).filter(|index| keep(*index));
            accesses.extend(members.map(|index| self.accesses[index]));
            starts.push(accesses.len() as u32);
        }
        let (sessions, keys) = (self.sessions.clone(), self.keys.clone());
        Trace { accesses, starts, sessions, keys, ..*self }
    }

    /// Traces of the single keys, sorted by the keys' values. O(n + keys · log keys).
    pub(crate) fn by_key(&self) -> Vec<Trace<'a>> {
        let mut parts: Vec<Trace<'a>> = Vec::new();
        for key in &self.keys {
            parts.push(Trace {
                calls: self.calls,
                values: self.values,
                first: self.first,
                clock: self.clock,
                accesses: Vec::new(),
                starts: Vec::new(),
                sessions: Vec::new(),
                keys: vec![*key],
            });
        }
        for access in &self.accesses {
            let part = &mut parts[access.key as usize];
            let process = self.sessions[access.session as usize];
            if part.sessions.last() != Some(&process) {
                part.sessions.push(process);
                part.starts.push(part.accesses.len() as u32);
            }
            let session = part.sessions.len() as u32 - 1;
            part.accesses.push(Access { session, key: 0, ..*access });
        }
        for part in &mut parts {
            part.starts.push(part.accesses.len() as u32);
        }
        parts.sort_by_cached_key(|part| self.values.get(part.keys[0]));
        parts
    }

    pub(crate) const fn len(&self) -> usize {
        self.accesses.len()
    }

    /// Positions of the accesses of a session.
    pub(crate) fn session(&self, session: usize) -> std::ops::Range<usize> {
        self.starts[session] as usize..self.starts[session + 1] as usize
    }

    /// Number of accesses that precede this one in its session.
    pub(crate) fn place(&self, access: usize) -> u32 {
        access as u32 - self.starts[self.accesses[access].session as usize]
    }

    /// Previous access of the same session, if there is one.
    pub(crate) fn previous(&self, access: usize) -> Option<usize> {
        (self.place(access) > 0).then(|| access - 1)
    }

    /// Whether both accesses belong to one session and `earlier` comes first.
    pub(crate) fn is_earlier(&self, earlier: usize, later: usize) -> bool {
        earlier < later && self.accesses[earlier].session == self.accesses[later].session
    }

    pub(crate) fn call(&self, access: usize) -> &'a Call {
        &self.calls[self.accesses[access].call as usize]
    }

    /// Name of a key in a finding.
    pub(crate) fn key_name(&self, key: u32) -> String {
        match self.keys[key as usize] {
            id if id.is_nil() => "the object".to_owned(),
            id => format!("key {}", Datum::of(id, self.values).show(self.values)),
        }
    }

    /// Text of an access's value in a finding.
    pub(crate) fn show(&self, value: ValueId) -> String {
        Datum::of(exchanged(value, self.first), self.values).show(self.values)
    }

    /// Text of the initial value of every key in a finding.
    pub(crate) fn initial(&self) -> String {
        self.show(ValueId::NIL)
    }
}

/// Exchanges nil and the initial value.
fn exchanged(value: ValueId, first: ValueId) -> ValueId {
    if value == first {
        ValueId::NIL
    } else if value.is_nil() {
        first
    } else {
        value
    }
}

/// Empty text becomes nil, as in [`Datum`], because stores differ in which of the two they return
/// for a missing key.
fn nil_if_empty(id: ValueId, values: &Values) -> ValueId {
    if values.text(id) == Some("") { ValueId::NIL } else { id }
}

/// Hash map for small numbers. No code iterates over it, so its order does not matter.
pub(crate) fn by_number<K, V>() -> HashMap<K, V, FixedState> {
    HashMap::with_hasher(FixedState::with_seed(0x7765_616b))
}

/// Values that a call reads and writes; `None` if the trace leaves the call out.
type ReadsAndWrites = Option<(Option<ValueId>, Option<ValueId>)>;

fn decode(call: &Call, values: &Values) -> Result<ReadsAndWrites, Malformed> {
    let nil_if_empty = |id: ValueId| nil_if_empty(id, values);
    let written = match call.function {
        Function::Read | Function::Get => {
            return Ok(call.result().map(|seen| (Some(nil_if_empty(seen)), None)));
        }
        Function::Write | Function::Put => nil_if_empty(call.argument),
        Function::Delete => ValueId::NIL,
        Function::Cas => return decode_cas(call, values, nil_if_empty),
        other => {
            let function = match other {
                Function::Other(name) => values.text(name).unwrap_or("other").to_owned(),
                known => known.to_string(),
            };
            return Err(Malformed::Function { function, model: MODEL, event: call.invoked });
        }
    };
    Ok((call.completion != Completion::Fail).then_some((None, Some(written))))
}

fn decode_cas(
    call: &Call,
    values: &Values,
    nil_if_empty: impl Fn(ValueId) -> ValueId,
) -> Result<ReadsAndWrites, Malformed> {
    let shape = |found: ValueId| (Datum::of(found, values).show(values), "cas".to_owned());
    let Some((expected, new)) = values.pair(call.argument) else {
        let (found, function) = shape(call.argument);
        return Err(Malformed::Argument {
            function,
            wanted: "a pair [expected new]",
            found,
            event: call.invoked,
        });
    };
    let (expected, new) = (nil_if_empty(expected), nil_if_empty(new));
    match call.completion {
        Completion::Fail => Ok(None),
        Completion::Info => Ok(Some((Some(expected), Some(new)))),
        Completion::Ok(result) => {
            let Some((seen, _)) = values.pair(result) else {
                let (found, function) = shape(result);
                return Err(Malformed::Result {
                    function,
                    wanted: "a pair [seen new]",
                    found,
                    event: call.invoked,
                });
            };
            let seen = nil_if_empty(seen);
            Ok(Some((Some(seen), (seen == expected).then_some(new))))
        }
    }
}
