//! Watches each key of a history for the checker `linearizable`.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{Call, Completion, Event, EventKind, History, ProcessId, ValueId, Values};

use super::recheck::Recheck;
use super::{Alarm, Monitor, Step, Stream, Watching};
use crate::Notation;
use crate::linearizability::interval::moment;

/// Maximum number of operations stored for a key that a stream judges. If the stream gives up
/// before the key has more, the key is judged again at intervals instead.
const KEPT_MAX: usize = 64;

/// The monitor of [`LINEARIZABLE`].
pub(crate) struct Keys {
    events_read: usize,
    /// Position of each key in `watched`.
    keys: HashMap<ValueId, usize, FixedState>,
    watched: Box<dyn Watches>,
    open: OpenCalls,
    alarmed: bool,
}

/// Calls that have not ended.
#[derive(Default)]
struct OpenCalls(BTreeMap<ProcessId, Call>);

impl OpenCalls {
    /// Returns the call that an event begins or ends; `None` for an end without a beginning.
    fn call_of(&mut self, position: u32, event: &Event) -> Option<Call> {
        if event.kind == EventKind::Invoke {
            let call = Call::begun(position, event);
            self.0.insert(event.process, call);
            return Some(call);
        }
        let mut call = self.0.remove(&event.process)?;
        call.completion = match event.kind {
            EventKind::Ok => Completion::Ok(event.value),
            EventKind::Fail => Completion::Fail,
            EventKind::Info | EventKind::Invoke => Completion::Info,
        };
        Some(call)
    }
}

/// The way in which a key is watched.
enum Watch<N: Notation> {
    /// By a stream. The key's first operations are kept too, as long as there are at most
    /// [`KEPT_MAX`].
    Stream(Box<dyn Stream<N>>, Option<Recheck<N>>),
    /// By judging the whole key again at intervals.
    Recheck(Recheck<N>),
    /// The key is no longer watched, for this reason.
    GivenUp(String),
}

/// The [`Watch`] of each key, as a trait object.
trait Watches: Send {
    /// As [`Watch::read_event`], for the key at a position. A new key has the next position.
    fn read_event(
        &mut self,
        at: usize,
        call: &Call,
        kind: EventKind,
        moment: u64,
        values: &Values,
    ) -> Option<String>;

    /// Adds what the key at a position stores to `watching`, or returns why it was given up.
    fn count(&self, at: usize, watching: &mut Watching) -> Option<&String>;
}

struct TypedWatches<N: Notation> {
    model: N,
    watches: Vec<Watch<N>>,
}

impl<N: Notation> Watches for TypedWatches<N> {
    fn read_event(
        &mut self,
        at: usize,
        call: &Call,
        kind: EventKind,
        moment: u64,
        values: &Values,
    ) -> Option<String> {
        if at == self.watches.len() {
            self.watches.push(match self.model.stream() {
                Some(stream) => Watch::Stream(stream, Some(Recheck::new())),
                None => Watch::Recheck(Recheck::new()),
            });
        }
        self.watches[at].read_event(&self.model, call, kind, moment, values)
    }

    fn count(&self, at: usize, watching: &mut Watching) -> Option<&String> {
        match &self.watches[at] {
            Watch::Stream(stream, _) => watching.values += stream.held(),
            Watch::Recheck(recheck) => watching.operations += recheck.held(),
            Watch::GivenUp(why) => return Some(why),
        }
        None
    }
}

impl Keys {
    pub(crate) fn new<N: Notation>(model: N) -> Keys {
        let watched = Box::new(TypedWatches { model, watches: Vec::new() });
        let keys = HashMap::with_hasher(FixedState::with_seed(0x6b65_7973));
        Keys { events_read: 0, keys, watched, open: OpenCalls::default(), alarmed: false }
    }

    fn read_event(&mut self, position: u32, event: &Event, values: &Values) -> Option<Alarm> {
        let call = self.open.call_of(position, event)?;
        let next = self.keys.len();
        let at = *self.keys.entry(event.key).or_insert(next);
        let why = self.watched.read_event(at, &call, event.kind, moment(position), values)?;
        Some(Alarm { event: position, key: event.key, why })
    }
}

impl<N: Notation> Watch<N> {
    /// Reads an event; returns the reason if the key has no legal order any more.
    fn read_event(
        &mut self,
        model: &N,
        call: &Call,
        kind: EventKind,
        moment: u64,
        values: &Values,
    ) -> Option<String> {
        if matches!(self, Watch::GivenUp(_)) {
            return None;
        }
        let number = call.invoked as usize;
        // An operation that failed or whose outcome is unknown is not decoded: its answer is not
        // needed.
        let decoded = match kind {
            EventKind::Invoke | EventKind::Ok => match model.decode(call, values) {
                Ok(decoded) => Some(decoded),
                Err(malformed) => {
                    *self = Watch::GivenUp(malformed.to_string());
                    return None;
                }
            },
            EventKind::Fail | EventKind::Info => None,
        };
        let step = match self {
            Watch::Stream(stream, kept) => {
                if let Some(recheck) = kept {
                    // The operation is only stored here; the stream judges it.
                    feed_recheck(recheck, number, kind, decoded.as_ref(), moment);
                    if recheck.held() > KEPT_MAX {
                        *kept = None;
                    }
                }
                feed_stream(stream.as_mut(), number, kind, decoded, moment)
            }
            Watch::Recheck(recheck) => match (kind, decoded) {
                (EventKind::Ok, Some((_, Some(output)))) => {
                    recheck.ok(model, number, output, moment)
                }
                (_, decoded) => {
                    feed_recheck(recheck, number, kind, decoded.as_ref(), moment);
                    Step::Fine
                }
            },
            Watch::GivenUp(_) => Step::Fine,
        };
        match step {
            Step::Fine => None,
            Step::Violation(why) => Some(why),
            Step::GiveUp(why) => {
                let kept = match self {
                    Watch::Stream(_, kept) => kept.take(),
                    Watch::Recheck(_) | Watch::GivenUp(_) => None,
                };
                *self = kept.map_or(Watch::GivenUp(why), Watch::Recheck);
                None
            }
        }
    }
}

fn feed_stream<N: Notation>(
    stream: &mut dyn Stream<N>,
    number: usize,
    kind: EventKind,
    decoded: Option<crate::Decoded<N>>,
    moment: u64,
) -> Step {
    match (kind, decoded) {
        (EventKind::Invoke, Some((input, _))) => stream.begin(number, &input, moment),
        (EventKind::Ok, Some((_, Some(output)))) => stream.ok(number, &output, moment),
        (EventKind::Fail, _) => stream.fail(number),
        _ => {
            stream.info(number);
            Step::Fine
        }
    }
}

fn feed_recheck<N: Notation>(
    recheck: &mut Recheck<N>,
    number: usize,
    kind: EventKind,
    decoded: Option<&crate::Decoded<N>>,
    moment: u64,
) {
    match (kind, decoded) {
        (EventKind::Invoke, Some((input, _))) => recheck.begin(number, input.clone(), moment),
        (EventKind::Ok, Some((_, Some(output)))) => recheck.end(number, output.clone(), moment),
        (EventKind::Fail, _) => recheck.fail(number),
        _ => recheck.info(number),
    }
}

impl Monitor for Keys {
    fn checker(&self) -> &'static str {
        LINEARIZABLE
    }

    fn follow(&mut self, history: &History) -> Option<Alarm> {
        while !self.alarmed
            && let Some(event) = history.events().get(self.events_read)
        {
            let position = self.events_read as u32;
            self.events_read += 1;
            if let Some(alarm) = self.read_event(position, event, history.values()) {
                self.alarmed = true;
                return Some(alarm);
            }
        }
        None
    }

    fn state(&self) -> Watching {
        let mut watching = Watching { keys: self.keys.len(), ..Watching::default() };
        for at in 0..self.keys.len() {
            if let Some(why) = self.watched.count(at, &mut watching) {
                watching.given_up += 1;
                let first = watching.why.get_or_insert_with(|| why.clone());
                if why < first {
                    first.clone_from(why);
                }
            }
        }
        watching
    }
}
