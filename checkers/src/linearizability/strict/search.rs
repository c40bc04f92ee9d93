//! Search for the fates of the given-up changes of one key.
//!
//! A change without a fate stays `info`, which allows both fates. So fates that are impossible
//! stay so, whatever the other changes get.

use std::collections::BTreeMap;

use tribunal_history::{
    Event, EventKind, EventKindName, Finding, Function, History, ProcessId, Record, ValueId,
    Verdict,
};

use crate::{Budget, Checker};

/// Largest number of changes for which both fates are tried, each within the cases of the others.
const DEPTH_MAX: usize = 24;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// It took effect before its end.
    InTime,
    Never,
}

/// Fates of some changes, by their indices in [`Key::given_up`].
pub(super) type Fates = BTreeMap<usize, Fate>;

pub(super) enum Answer {
    Strict,
    /// These cases cover all fates, and each is impossible.
    Late(Vec<Fates>),
    Undecided,
}

/// The budget has ended.
struct Exhausted;

/// Events of one key.
pub(super) struct Key<'a> {
    /// Positions in the whole history.
    pub positions: Vec<u32>,
    /// Invocation and end of each given-up change, as indices into `positions`.
    pub given_up: Vec<(usize, usize)>,
    /// Number of operations in all checks so far.
    pub states: u64,
    events: Vec<Event>,
    /// History that has only the values of `events`.
    empty: History,
    linearizable: &'a dyn Checker,
    budget: &'a Budget<'a>,
}

impl<'a> Key<'a> {
    pub(super) fn new(
        history: &History,
        positions: Vec<u32>,
        linearizable: &'a dyn Checker,
        budget: &'a Budget<'a>,
    ) -> Key<'a> {
        let (mut empty, mut events, mut given_up) = (History::new(), Vec::new(), Vec::new());
        let mut invocations = BTreeMap::new();
        for (index, position) in positions.iter().enumerate() {
            let event = history.events()[*position as usize];
            if event.kind == EventKind::Invoke {
                invocations.insert(event.process, index);
            } else if history.is_given_up(*position) && !event.function.is_read() {
                given_up.push((invocations[&event.process], index));
            }
            let mut copy = |id| empty.values_mut().intern(&history.value(id));
            let function = match event.function {
                Function::Other(name) => Function::Other(copy(name)),
                known => known,
            };
            let (key, value) = (copy(event.key), copy(event.value));
            // With a process of its own, any operation can end `info`.
            let process = ProcessId(invocations[&event.process] as u32);
            events.push(Event { process, function, key, value, error: ValueId::NIL, ..event });
        }
        Key { positions, given_up, states: 0, events, empty, linearizable, budget }
    }

    pub(super) fn decide(&mut self) -> Answer {
        let mut cases = Vec::new();
        match self.take_answers_back().and_then(|()| self.can_complete(&Fates::new(), &mut cases)) {
            Ok(true) => Answer::Strict,
            Ok(false) => Answer::Late(cases),
            Err(Exhausted) => Answer::Undecided,
        }
    }

    /// Makes outcomes unknown until the key is linearizable. Another checker reports these
    /// violations, and a claim may allow them, so they must hide no late write.
    fn take_answers_back(&mut self) -> Result<(), Exhausted> {
        while !self.is_possible(&Fates::new())? {
            let found = self.explain(&Fates::new()).ok_or(Exhausted)?;
            let shown = found.witness.iter().flat_map(|it| &it.operations);
            let answered = shown.filter(|it| it.outcome == EventKindName::Ok);
            let blamed = answered.max_by_key(|it| (it.completed == found.at, it.completed));
            let process = blamed.ok_or(Exhausted)?.process;
            let end = self.events.iter_mut().rfind(|it| it.process == process).ok_or(Exhausted)?;
            end.kind = EventKind::Info;
        }
        Ok(())
    }

    /// Finding on the linearizability of the key under these fates.
    pub(super) fn explain(&self, fates: &Fates) -> Option<Finding> {
        self.linearizable.check(&self.record(fates), self.budget).pop()
    }

    /// Whether the other changes can get fates, given these possible ones. Adds the impossible
    /// cases that it meets. It tries both fates only for a change at which a greedy choice ends.
    fn can_complete(&mut self, fixed: &Fates, cases: &mut Vec<Fates>) -> Result<bool, Exhausted> {
        let open: Vec<usize> =
            (0..self.given_up.len()).filter(|change| !fixed.contains_key(change)).collect();
        let Some(stuck) = self.choose(&mut fixed.clone(), &open)? else { return Ok(true) };
        if fixed.len() == DEPTH_MAX {
            return Err(Exhausted);
        }
        for fate in [Fate::InTime, Fate::Never] {
            let mut fates = fixed.clone();
            fates.insert(stuck, fate);
            if !self.is_possible(&fates)? {
                cases.push(fates);
            } else if self.can_complete(&fates, cases)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Gives the changes the first possible fates, to many at once if it can. Returns the first
    /// change for which none is left.
    fn choose(&mut self, fates: &mut Fates, changes: &[usize]) -> Result<Option<usize>, Exhausted> {
        for fate in [Fate::Never, Fate::InTime] {
            let mut more = fates.clone();
            more.extend(changes.iter().map(|change| (*change, fate)));
            if self.is_possible(&more)? {
                *fates = more;
                return Ok(None);
            }
        }
        if changes.len() <= 1 {
            return Ok(changes.first().copied());
        }
        let (earlier, later) = changes.split_at(changes.len() / 2);
        match self.choose(fates, earlier)? {
            None => self.choose(fates, later),
            stuck => Ok(stuck),
        }
    }

    fn is_possible(&mut self, fates: &Fates) -> Result<bool, Exhausted> {
        self.states += self.events.len() as u64 / 2;
        if self.states > self.budget.states || (self.budget.stop)() {
            return Err(Exhausted);
        }
        match self.linearizable.verdict(&self.record(fates), self.budget) {
            Verdict::Valid => Ok(true),
            Verdict::Invalid => Ok(false),
            Verdict::Unknown => Err(Exhausted),
        }
    }

    /// The key's events, with `ok` or `fail` for the changes that have a fate. A change that took
    /// effect returns its argument, and a `cas` that found another value is one that never did.
    fn record(&self, fates: &Fates) -> Record {
        let mut events = self.events.clone();
        for (change, fate) in fates {
            let (invoked, ended) = self.given_up[*change];
            let kind = if *fate == Fate::InTime { EventKind::Ok } else { EventKind::Fail };
            events[ended] = Event { kind, value: events[invoked].value, ..events[ended] };
        }
        let mut history = self.empty.clone();
        for event in events {
            history.push(event).expect("invariant: the events of one key are a history");
        }
        Record { history, ..Record::default() }
    }
}
