//! Sends and polls of a history, read from the notation of Tribunal or of Jepsen.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use foldhash::fast::FixedState;
use tribunal_history::{
    Call, Completion, ConsumerMark, EventKind, Function, ProcessId, Value, ValueId,
};

use super::Rules;
use super::committed_offsets::Committed;
use super::retention::LogStart;
use crate::accounting::index::Index;
use crate::accounting::key_calls::{KeyCalls, is_fail, is_ok};
use crate::accounting::unknown_reason::UnknownReason;

/// Value of an index that refers to nothing.
pub(super) const NONE: u32 = u32::MAX;

/// Upper bounds of the memory for one entry of [`Steps`], in all tables of the checker.
const SEND_BYTES: usize = 160;
const POLLED_BYTES: usize = 48;
const MOVE_BYTES: usize = 80;

const SEND_MANY: &str = "send-many";

const REQUEST_FORM: &str = "micro-operations [\"send\" k v] and [\"poll\"]";
const ANSWER_FORM: &str =
    "micro-operations [\"send\" k [offset v]] and [\"poll\" [[k [[offset v] …]] …]]";

/// Send of one message. Calls are indices into `KeyCalls::calls`.
#[derive(Clone, Copy)]
pub(super) struct Sent {
    pub call: u32,
    pub partition: u32,
    pub value: ValueId,
    /// Offset that the client reported. It holds only if the call committed.
    pub offset: Option<i64>,
    /// Last earlier send of the process to the partition that did not fail.
    pub previous: u32,
}

/// Message that a poll returned.
#[derive(Clone, Copy)]
pub(super) struct Polled {
    pub call: u32,
    pub offset: i64,
    pub value: ValueId,
}

/// Place at which a poll must begin.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Start,
    Offset(i64),
    /// The position of the process in the partition.
    Position,
}

/// Answer of a poll for one partition.
pub(super) struct Batch {
    pub partition: u32,
    pub origin: Origin,
    /// Indices into [`Steps::polled`].
    pub messages: Range<usize>,
    /// Offset at which the log now begins, if the answer says so.
    pub log_start: Option<i64>,
}

/// Step that may change the positions of its process.
pub(super) enum Move {
    Poll(Batch),
    /// The process reads these partitions from now on, and keeps its positions in them. Sorted.
    Assign(Vec<u32>),
    /// The process goes to the start of this partition.
    Rewind(u32),
    /// The group has taken or given this partition, so the position in it is unknown.
    Rebalance(u32),
    /// The process joins a consumer group, which assigns its partitions and positions.
    Subscribe,
    /// The client restarts and loses its positions.
    Crash,
}

/// Steps of all calls on a log. Each list is in the order of the calls.
pub(super) struct Steps<'a> {
    pub key_calls: KeyCalls<'a>,
    pub rules: Rules,
    pub partitions: Index,
    pub sends: Vec<Sent>,
    pub polled: Vec<Polled>,
    pub committed: Vec<Committed>,
    /// Each move with its call.
    pub moves: Vec<(u32, Move)>,
    /// Each call with the partitions that its group took or gave while it ran.
    pub rebalanced: BTreeSet<(u32, u32)>,
    /// For each call, the event of its completion, even of an `info`; [`NONE`] without one.
    pub ended: Vec<u32>,
    /// Invocations of the polls that may have moved a position past messages which the history
    /// does not show, because their answers are unknown. Ascending.
    pub blind_polls: Vec<u32>,
    /// Calls that poll all partitions from positions, whatever their outcome. Ascending.
    pub consuming: Vec<u32>,
    /// Partitions from which retention has removed messages.
    pub log_starts: BTreeMap<u32, LogStart>,
    /// Whether the log has one partition without a name, so that no operation has a key.
    is_unnamed: bool,
}

impl<'a> Steps<'a> {
    /// Reads all calls. O(n).
    ///
    /// # Errors
    /// If a call has neither notation, or the tables exceed the budget.
    pub(super) fn read(key_calls: KeyCalls<'a>, rules: Rules) -> Result<Steps<'a>, UnknownReason> {
        let is_unnamed = |call: &Call| {
            call.function == Function::Send
                && call.key.is_nil()
                && micros(key_calls, call).is_none()
        };
        let mut steps = Steps {
            key_calls,
            rules,
            partitions: Index::new(key_calls.budget.bytes),
            sends: Vec::new(),
            polled: Vec::new(),
            committed: Vec::new(),
            moves: Vec::new(),
            rebalanced: BTreeSet::new(),
            ended: ends(key_calls),
            blind_polls: Vec::new(),
            consuming: Vec::new(),
            log_starts: BTreeMap::new(),
            is_unnamed: key_calls.calls.iter().any(is_unnamed),
        };
        for (number, call) in key_calls.calls.iter().enumerate() {
            steps.read_call(number as u32, call)?;
            steps.read_mark(number as u32, call)?;
            if steps.bytes() > key_calls.budget.bytes {
                return Err(UnknownReason::Bytes(key_calls.budget.bytes));
            }
        }
        steps.forget_unknown_offsets();
        steps.link_sends();
        steps.restore_names()?;
        steps.collect_log_starts();
        Ok(steps)
    }

    pub(super) fn call(&self, call: u32) -> &'a Call {
        &self.key_calls.calls[call as usize]
    }

    /// Call of a send.
    pub(super) fn sender(&self, send: u32) -> &'a Call {
        self.call(self.sends[send as usize].call)
    }

    /// Whether the log has all messages of the call or none.
    pub(super) fn is_atomic(&self, call: u32) -> bool {
        self.key_calls.function(self.call(call)) != SEND_MANY
    }

    /// Whether the client never learned the outcome, even if that cannot be a commit.
    pub(super) fn ended_unsure(&self, call: &Call) -> bool {
        let end = self.key_calls.history.events().get(call.completed as usize);
        end.is_none_or(|event| event.kind == EventKind::Info)
    }

    /// Whether the log must have this message. Outside a transaction, an offset says so.
    pub(super) fn is_acknowledged(&self, send: &Sent) -> bool {
        let call = self.call(send.call);
        is_ok(call) || send.offset.is_some() && !is_fail(call) && !self.is_atomic(send.call)
    }

    /// Each batch with its call.
    pub(super) fn batches(&self) -> impl Iterator<Item = (u32, &Batch)> {
        self.moves.iter().filter_map(|(call, step)| match step {
            Move::Poll(batch) => Some((*call, batch)),
            _ => None,
        })
    }

    /// Approximate memory of the check in bytes.
    pub(super) fn bytes(&self) -> u64 {
        let polls = self.polled.len() * POLLED_BYTES
            + (self.moves.len() + self.committed.len()) * MOVE_BYTES;
        (self.sends.len() * SEND_BYTES + polls) as u64
    }

    /// Reads `[[partition offset] …]`; `None` for another form.
    pub(super) fn offsets_in(&self, list: ValueId) -> Option<Vec<(ValueId, i64)>> {
        let entry = |entry: &ValueId| {
            let (name, offset) = self.key_calls.values().pair(*entry)?;
            Some((name, self.key_calls.int(offset)?))
        };
        list_or_nil(self.key_calls, list)?.iter().map(entry).collect()
    }

    pub(super) fn partition(&mut self, name: ValueId) -> Result<u32, UnknownReason> {
        Ok(self.partitions.number(name)? as u32)
    }

    fn read_call(&mut self, number: u32, call: &Call) -> Result<(), UnknownReason> {
        let key_calls = self.key_calls;
        let step = match (call.function, micros(key_calls, call)) {
            (Function::Send | Function::Poll | Function::Txn, Some(asked)) => {
                return self.read_transaction(number, asked);
            }
            (Function::Send, None) => return self.read_send(number, call),
            (Function::Poll, None) => return self.read_poll(number, call),
            (Function::Txn, None) => return Err(key_calls.bad_argument(call, REQUEST_FORM).into()),
            (_, asked) => match key_calls.function(call) {
                SEND_MANY => {
                    let is_send = |it: &ValueId| step_name(key_calls, *it) == Some("send");
                    let asked = asked.filter(|all| all.iter().all(is_send));
                    let error = || key_calls.bad_argument(call, "steps [\"send\" k v]");
                    return self.read_transaction(number, asked.ok_or_else(error)?);
                }
                "assign" => {
                    let names = list_or_nil(key_calls, call.argument)
                        .ok_or_else(|| key_calls.bad_argument(call, "a list of partitions"))?;
                    let kept = names.iter().map(|name| self.partition(*name));
                    let mut kept = kept.collect::<Result<Vec<_>, _>>()?;
                    kept.sort_unstable();
                    Move::Assign(kept)
                }
                "commit" => return self.read_committed((number, call), false),
                "committed" => return self.read_committed((number, call), true),
                "subscribe" => Move::Subscribe,
                "crash" => Move::Crash,
                "debug-topic-partitions" => return Ok(()),
                _ => return Err(key_calls.unsupported(call, "log").into()),
            },
        };
        if !is_fail(call) {
            self.moves.push((number, step));
        }
        Ok(())
    }

    /// Reads the mark of a call whose other moves have been read.
    fn read_mark(&mut self, number: u32, call: &Call) -> Result<(), UnknownReason> {
        let key_calls = self.key_calls;
        match (key_calls.history.consumer_mark(call.invoked), self.moves.last()) {
            (Some(ConsumerMark::Rewound), Some((last, Move::Assign(kept)))) if *last == number => {
                let rewinds = kept.clone().into_iter().map(|it| (number, Move::Rewind(it)));
                self.moves.extend(rewinds);
            }
            (Some(ConsumerMark::Rebalanced(names)), _) => {
                for name in list_or_nil(key_calls, names).unwrap_or_default() {
                    let partition = self.partition(*name)?;
                    self.rebalanced.insert((number, partition));
                    self.moves.push((number, Move::Rebalance(partition)));
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Reads a `send` whose key is the partition.
    fn read_send(&mut self, number: u32, call: &Call) -> Result<(), UnknownReason> {
        let (key_calls, value) = (self.key_calls, call.argument);
        if value.is_nil() {
            return Err(key_calls.bad_argument(call, "a value").into());
        }
        let offset = match call.result() {
            None => None,
            // Clients of a run answer with the offset alone.
            Some(result) => sent_offset(key_calls, result, value)
                .or_else(|| key_calls.int(result).map(Some))
                .ok_or_else(|| key_calls.bad_result(call, "[offset value]"))?,
        };
        let partition = self.partition(call.key)?;
        self.sends.push(Sent { call: number, partition, value, offset, previous: NONE });
        Ok(())
    }

    /// Reads a `poll` of the partition that is its key, or of all partitions.
    fn read_poll(&mut self, number: u32, call: &Call) -> Result<(), UnknownReason> {
        let key_calls = self.key_calls;
        let is_of_all = call.key.is_nil() && !self.is_unnamed;
        let first = key_calls.values().pair(call.argument).map_or(call.argument, |(it, _)| it);
        let origin = match key_calls.int(first) {
            _ if is_of_all => Origin::Position,
            Some(offset) => Origin::Offset(offset),
            None if first.is_nil() && self.rules.resumes => Origin::Position,
            None if first.is_nil() => Origin::Start,
            None if !is_ok(call) => return Ok(()),
            None => {
                let wanted = "nothing, an offset, or a pair [offset most]";
                return Err(key_calls.bad_argument(call, wanted).into());
            }
        };
        let asked = self.offsets_in(call.argument).unwrap_or_default();
        self.consuming.extend((is_of_all && asked.is_empty()).then_some(number));
        let Some(result) = call.result() else {
            if origin == Origin::Position && asked.is_empty() {
                self.note_unanswered_poll(call);
            }
            return Ok(());
        };
        let (is_read, wanted) = match is_of_all {
            true => {
                (self.read_batches(number, result, &asked)?, "[[partition [[offset value] …]] …]")
            }
            false => (self.read_batch(number, (call.key, origin), result)?, "[[offset value] …]"),
        };
        if is_read { Ok(()) } else { Err(key_calls.bad_result(call, wanted).into()) }
    }

    fn note_unanswered_poll(&mut self, call: &Call) {
        if self.ended_unsure(call) {
            self.blind_polls.push(call.invoked);
        }
    }

    /// Reads a call in Jepsen's notation. There, a `fail` or `info` may list the results that the
    /// client had by then; any other value of such a completion is ignored.
    fn read_transaction(&mut self, number: u32, asked: &[ValueId]) -> Result<(), UnknownReason> {
        let (key_calls, call) = (self.key_calls, self.call(number));
        let completion = key_calls.history.events().get(self.ended[number as usize] as usize);
        let answered = completion.and_then(|event| key_calls.values().list(event.value));
        let lengths =
            (self.sends.len(), self.polled.len(), self.moves.len(), self.blind_polls.len());
        let commits = self.committed.len();
        let answered = answered.filter(|it| it.len() == asked.len() || !is_ok(call));
        if let Some((answered, rest)) = answered.and_then(|it| Some((it, asked.get(it.len()..)?)))
            && self.read_micros(number, asked, &[answered, rest].concat())?
        {
            return Ok(());
        }
        self.sends.truncate(lengths.0);
        self.polled.truncate(lengths.1);
        self.moves.truncate(lengths.2);
        self.blind_polls.truncate(lengths.3);
        self.committed.truncate(commits);
        if is_ok(call) {
            return Err(key_calls.bad_result(call, ANSWER_FORM).into());
        }
        match self.read_micros(number, asked, asked)? {
            true => Ok(()),
            false => Err(key_calls.bad_argument(call, REQUEST_FORM).into()),
        }
    }

    /// Returns false if an answer does not fit its micro-operation.
    fn read_micros(
        &mut self,
        number: u32,
        asked: &[ValueId],
        answered: &[ValueId],
    ) -> Result<bool, UnknownReason> {
        let (key_calls, call) = (self.key_calls, self.call(number));
        let values = key_calls.values();
        for (asked, answer) in asked.iter().zip(answered) {
            let [asked, answer] = [asked, answer].map(|it| values.list(*it).unwrap_or_default());
            if answer.first() != asked.first() {
                return Ok(false);
            }
            let name = asked.first().and_then(|name| values.text(*name));
            if let Some(name @ ("wait" | "abort" | "commit")) = name {
                match name {
                    "abort" if is_ok(call) => {
                        return Err(key_calls.bad_result(call, "none, because it aborts").into());
                    }
                    "commit" => self.read_commit_step((number, call), asked.get(1))?,
                    _ => {}
                }
                continue;
            }
            if name == Some("poll") {
                self.consuming.push(number);
                match *answer {
                    [_, batches] if !batches.is_nil() => {
                        if !self.read_batches(number, batches, &[])? {
                            return Ok(false);
                        }
                    }
                    [_] | [_, _] => self.note_unanswered_poll(call),
                    _ => return Ok(false),
                }
                continue;
            }
            let (name, value) = match *asked {
                [_, name, value] if !value.is_nil() => (name, value),
                _ => return Err(key_calls.bad_argument(call, REQUEST_FORM).into()),
            };
            let offset = match *answer {
                [_, echo, result] if echo == name => sent_offset(key_calls, result, value),
                _ => None,
            };
            let Some(offset) = offset else { return Ok(false) };
            let partition = self.partition(name)?;
            self.sends.push(Sent { call: number, partition, value, offset, previous: NONE });
        }
        Ok(true)
    }

    /// Reads `[[partition [[offset value] …]] …]`. Returns false for another form. `asked` has
    /// the offsets that the poll names.
    fn read_batches(
        &mut self,
        call: u32,
        batches: ValueId,
        asked: &[(ValueId, i64)],
    ) -> Result<bool, UnknownReason> {
        let Some(batches) = list_or_nil(self.key_calls, batches) else { return Ok(false) };
        for batch in batches {
            let Some((name, list)) = self.key_calls.values().pair(*batch) else { return Ok(false) };
            let from = asked.iter().find(|it| it.0 == name).map(|it| Origin::Offset(it.1));
            if !self.read_batch(call, (name, from.unwrap_or(Origin::Position)), list)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Reads `[[offset value] …]`. Returns false for another form.
    fn read_batch(
        &mut self,
        call: u32,
        (name, origin): (ValueId, Origin),
        list: ValueId,
    ) -> Result<bool, UnknownReason> {
        let (key_calls, first) = (self.key_calls, self.polled.len());
        let Some(list) = list_or_nil(key_calls, list) else { return Ok(false) };
        let mut log_start = None;
        for (place, message) in list.iter().enumerate() {
            let Some((offset, value)) = key_calls.values().pair(*message) else { return Ok(false) };
            let Some(offset) = key_calls.int(offset) else { return Ok(false) };
            match place == 0 && value.is_nil() {
                true => log_start = Some(offset),
                false => self.polled.push(Polled { call, offset, value }),
            }
        }
        let (partition, messages) = (self.partition(name)?, first..self.polled.len());
        self.moves.push((call, Move::Poll(Batch { partition, origin, messages, log_start })));
        Ok(true)
    }

    /// Kafka answers a send with the offset -1 if it does not know the real one. That is an offset
    /// only in a log whose polls return negative ones.
    fn forget_unknown_offsets(&mut self) {
        if self.polled.iter().all(|message| message.offset >= 0) {
            self.sends.iter_mut().for_each(|send| _ = send.offset.take_if(|it| *it == -1));
        }
    }

    /// Sets [`Sent::previous`].
    fn link_sends(&mut self) {
        let mut last: HashMap<(ProcessId, u32), u32, FixedState> = HashMap::default();
        for (number, send) in self.sends.iter_mut().enumerate() {
            let call = &self.key_calls.calls[send.call as usize];
            if !is_fail(call) {
                let key = (call.process, send.partition);
                send.previous = last.insert(key, number as u32).unwrap_or(NONE);
            }
        }
    }

    /// The name `"3"` in a JSON object is read as 3, whereas it stays text in a send. So in the
    /// answers that list partitions, 3 means `"3"` if only that partition gets messages.
    fn restore_names(&mut self) -> Result<(), UnknownReason> {
        let mut is_sent_to = vec![false; self.partitions.len()];
        for send in self.sends.iter().filter(|send| !is_fail(self.call(send.call))) {
            is_sent_to[send.partition as usize] = true;
        }
        let mut meant: Vec<u32> = (0..is_sent_to.len() as u32).collect();
        for partition in (0..is_sent_to.len()).filter(|partition| !is_sent_to[*partition]) {
            let number = self.key_calls.int(self.partitions.id(partition));
            let text = number.map(|number| Value::text(number.to_string()));
            if let Some(text) = text.and_then(|text| self.key_calls.values().find(&text)) {
                let twin = self.partition(text)?;
                if (twin as usize) < is_sent_to.len() {
                    meant[partition] = twin;
                }
            }
        }
        for offset in &mut self.committed {
            offset.partition = meant[offset.partition as usize];
        }
        for (call, step) in &mut self.moves {
            if let Move::Poll(batch) = step
                && self.key_calls.calls[*call as usize].key.is_nil()
            {
                batch.partition = meant[batch.partition as usize];
            }
        }
        Ok(())
    }
}

/// [`Steps::ended`]. A process ends with its first `info`, so it has at most one.
pub(super) fn ends(key_calls: KeyCalls<'_>) -> Vec<u32> {
    let events = key_calls.history.events().iter().enumerate();
    let infos: HashMap<ProcessId, u32, FixedState> = events
        .filter(|(_, event)| event.kind == EventKind::Info)
        .map(|(position, event)| (event.process, position as u32))
        .collect();
    let end = |call: &Call| match call.completion {
        Completion::Info => infos.get(&call.process).copied().unwrap_or(NONE),
        _ => call.completed,
    };
    key_calls.calls.iter().map(end).collect()
}

/// Members of a list; nil is the empty list.
fn list_or_nil(key_calls: KeyCalls<'_>, list: ValueId) -> Option<&[ValueId]> {
    if list.is_nil() { Some(&[]) } else { key_calls.values().list(list) }
}

pub(super) fn step_name(key_calls: KeyCalls<'_>, step: ValueId) -> Option<&str> {
    key_calls.values().text(*key_calls.values().list(step)?.first()?)
}

/// Micro-operations in the argument; `None` if the argument is not a list of them. An empty list is
/// a list of micro-operations only in a `txn`; in a `send`, it is the value to send.
fn micros<'a>(key_calls: KeyCalls<'a>, call: &Call) -> Option<&'a [ValueId]> {
    let micros = key_calls.values().list(call.argument)?;
    let known = |micro: &ValueId| match step_name(key_calls, *micro) {
        Some("send" | "poll") => true,
        Some("wait" | "abort" | "commit") => call.function == Function::Txn,
        _ => false,
    };
    let any = !micros.is_empty() || call.function == Function::Txn;
    (any && micros.iter().all(known)).then_some(micros)
}

/// Offset in the result of a send of `value`. The result is `[offset value]`, or the value alone if
/// the offset is unknown. Returns `None` if the result has another form.
fn sent_offset(key_calls: KeyCalls<'_>, result: ValueId, value: ValueId) -> Option<Option<i64>> {
    if result == value {
        return Some(None);
    }
    match key_calls.values().pair(result)? {
        (offset, echo) if echo == value && offset.is_nil() => Some(None),
        (offset, echo) if echo == value => key_calls.int(offset).map(Some),
        _ => None,
    }
}
