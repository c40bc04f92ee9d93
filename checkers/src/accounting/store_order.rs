//! Decides whether a store that numbers its writes can have produced the results that clients saw.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Call, ValueId};

use super::key_calls::is_ok;
use super::store_revisions::Observation;

/// Reason why no order is legal. Operations are indices into the calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OrderConflict {
    /// Both operations made the same revision, or report it for different keys.
    Twice(usize, usize),
    /// The operations report different values at one revision.
    Values(usize, usize),
    /// No state allows the result, such as that of a cas that was refused although it found the
    /// revision it expected.
    ImpossibleResult(usize),
    /// `witness` reports a revision that no write can have made. `later` is an operation which
    /// shows that the revision was made after the history began; `None` if the store is known to
    /// have been empty at first.
    Unmade { witness: usize, revision: u64, later: Option<usize> },
    /// `other` reports the revision `between`, which lies between the one that the cas expected and
    /// the one that it made.
    Missed { cas: usize, other: usize, between: u64 },
    /// `newer` had ended when `older` began, but `older` reports an older state. If a write of the
    /// same key had replaced this state, `replaced` is an operation that reports this write.
    Back { newer: usize, older: usize, replaced: Option<usize> },
}

/// Initial states of the store for which a legal order exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LegalStart {
    /// An empty store.
    Empty,
    /// Only a store with data: this operation saw a value from before the history.
    NotEmpty(usize),
    /// An empty store, but only if this cas of unknown outcome found the revision that it expected,
    /// which no other operation reports.
    EmptyIfCas(usize),
}

/// Facts about one revision of a key.
#[derive(Clone, Copy)]
struct KnownRevision {
    value: Option<ValueId>,
    /// Completed operation that made the revision.
    maker: Option<usize>,
    /// Operation that a conflict names as evidence of the revision.
    witness: usize,
}

/// Latest state that had certainly been reached, and the operation that shows it. Revision r counts
/// as 2r for the write that made it, and as 2r + 1 for an operation that saw it.
type Floor = Option<(u64, usize)>;

/// Observations of all operations, by revision and by key.
pub(crate) struct StoreHistory<'a> {
    calls: &'a [Call],
    observations: &'a [Observation],
    revisions: BTreeMap<(u64, ValueId), KnownRevision>,
    /// Revisions of each key, ascending.
    keys: BTreeMap<ValueId, Vec<u64>>,
    /// For each operation, the latest state that had been reached when it began.
    floors: Vec<Floor>,
    /// Highest revision that may have been made before the history began; 0 if there is none.
    before: u64,
    /// Operation which shows that the revision after `before` was made after the history began.
    later: Option<usize>,
}

impl<'a> StoreHistory<'a> {
    /// Collects the revisions that the operations report.
    ///
    /// # Errors
    /// If the observations contradict each other for every initial state.
    pub(crate) fn new(
        calls: &'a [Call],
        observations: &'a [Observation],
        is_empty: bool,
    ) -> Result<StoreHistory<'a>, OrderConflict> {
        let revisions = known_revisions(calls, observations)?;
        let mut keys: BTreeMap<ValueId, Vec<u64>> = BTreeMap::new();
        for (revision, key) in revisions.keys() {
            keys.entry(*key).or_default().push(*revision);
        }
        let (first, later) =
            if is_empty { (1, None) } else { first_made(calls, observations, &revisions) };
        let floors = floors(calls, observations);
        Ok(StoreHistory { calls, observations, revisions, keys, floors, before: first - 1, later })
    }

    /// Decides whether a legal order exists, and from which initial state. O(n log n).
    pub(crate) fn judge(&self) -> Result<LegalStart, OrderConflict> {
        let shared = self.shared()?;
        self.check_cas()?;
        self.check_times()?;
        let (by_cas, guesses) = self.made_by_cas();
        let none = BTreeMap::new();
        let guess = guesses.values().next().copied();
        let is_legal = |from: u64, guesses| {
            (shared.is_none() || from > 0) && self.unmade(from, &by_cas, guesses).is_none()
        };
        if is_legal(0, &none) {
            return Ok(LegalStart::Empty);
        }
        if let Some(guess) = guess.filter(|_| is_legal(0, &guesses)) {
            return Ok(LegalStart::EmptyIfCas(guess));
        }
        if is_legal(self.before, &none) {
            let first = self.revisions.values().find(|known| known.maker.is_none());
            let witness = shared.or(first.map(|known| known.witness));
            return Ok(LegalStart::NotEmpty(witness.unwrap_or_default()));
        }
        match self.unmade(self.before, &by_cas, &guesses) {
            Some((revision, witness)) => {
                Err(OrderConflict::Unmade { witness, revision, later: self.later })
            }
            None => Ok(LegalStart::EmptyIfCas(guess.unwrap_or_default())),
        }
    }

    /// Operation that reports a revision which another operation reports for a different key. Only
    /// writes from before the history can share a revision, because no operation in a history
    /// writes two keys.
    fn shared(&self) -> Result<Option<usize>, OrderConflict> {
        let mut shared = None;
        for ((one, known), (other, next)) in
            self.revisions.iter().zip(self.revisions.iter().skip(1))
        {
            if one.0 == other.0 {
                if one.0 > self.before {
                    return Err(OrderConflict::Twice(known.witness, next.witness));
                }
                shared = shared.or(Some(next.witness));
            }
        }
        Ok(shared)
    }

    /// The revisions of the key before and after `revision`: the highest lower one, or 0, and the
    /// lowest higher one.
    fn around(&self, key: ValueId, revision: u64) -> (u64, Option<u64>) {
        let own = self.keys.get(&key).map_or(&[][..], |own| &own[..]);
        let at = own.partition_point(|one| *one < revision);
        let after = own[at..].iter().copied().find(|one| *one > revision);
        (at.checked_sub(1).map_or(0, |at| own[at]), after)
    }

    fn witness(&self, key: ValueId, revision: u64) -> Option<usize> {
        self.revisions.get(&(revision, key)).map(|known| known.witness)
    }

    /// Checks that each cas that wrote had found the revision that it expected.
    fn check_cas(&self) -> Result<(), OrderConflict> {
        for (position, it) in self.observations.iter().enumerate() {
            let Observation::Made { revision, met: Some(met), .. } = it else { continue };
            let key = self.calls[position].key;
            let (before, _) = self.around(key, *revision);
            if before != *met {
                let other = self.witness(key, before).unwrap_or(position);
                return Err(OrderConflict::Missed { cas: position, other, between: before });
            }
        }
        Ok(())
    }

    /// Checks that no operation reports a state that had been replaced before the operation began.
    fn check_times(&self) -> Result<(), OrderConflict> {
        for (older, it) in self.observations.iter().enumerate() {
            let Some(revision) = it.revision() else { continue };
            let key = self.calls[older].key;
            let (_, after) = self.around(key, revision);
            let highest = match it {
                Observation::Made { .. } => 2 * revision,
                _ => after.map_or(u64::MAX, |after| 2 * after - 1),
            };
            if let Some((floor, newer)) = self.floors[older].filter(|(floor, _)| *floor > highest) {
                let after = after.filter(|after| 2 * after <= floor);
                let replaced = after.and_then(|after| self.witness(key, after));
                return Err(OrderConflict::Back { newer, older, replaced });
            }
        }
        Ok(())
    }

    /// Revisions that a cas of unknown outcome can have made, each with the cas. A cas makes the
    /// next revision of the key after the one that it expects. The second map is for each cas whose
    /// expected revision no other operation reports, so that this revision may never have existed.
    fn made_by_cas(&self) -> (BTreeMap<u64, usize>, BTreeMap<u64, usize>) {
        let (mut sure, mut guesses) = (BTreeMap::new(), BTreeMap::new());
        for (position, it) in self.observations.iter().enumerate() {
            let Observation::MayMake { value, met: Some(met) } = it else { continue };
            let key = self.calls[position].key;
            let Some(next) = self.around(key, *met).1 else { continue };
            let known = &self.revisions[&(next, key)];
            if known.value.is_none_or(|seen| seen == *value) && self.floor(position) < 2 * next {
                let is_met = *met == 0 || self.witness(key, *met).is_some();
                let made = if is_met { &mut sure } else { &mut guesses };
                made.insert(next, position);
            }
        }
        (sure, guesses)
    }

    fn floor(&self, position: usize) -> u64 {
        self.floors[position].map_or(0, |(floor, _)| floor)
    }

    /// First revision after `from` that no operation can have made, and an operation that reports
    /// it. Each operation makes at most one revision.
    ///
    /// A write of unknown outcome can have made any revision above the state that had been reached
    /// when it began. Revisions with known values are therefore matched first, in ascending order,
    /// each with the possible write that began at the highest state. The writes that remain can
    /// then make the largest number of other revisions.
    fn unmade(
        &self,
        from: u64,
        by_cas: &BTreeMap<u64, usize>,
        guesses: &BTreeMap<u64, usize>,
    ) -> Option<(u64, usize)> {
        let mut writes: BTreeMap<(ValueId, ValueId), BTreeSet<(u64, usize)>> = BTreeMap::new();
        for (position, it) in self.observations.iter().enumerate() {
            if let Observation::MayMake { value, met: None } = it {
                let able = writes.entry((self.calls[position].key, *value)).or_default();
                able.insert((self.floor(position), position));
            }
        }
        let open = |(revision, _): &(u64, ValueId), known: &KnownRevision| {
            *revision > from
                && known.maker.is_none()
                && !by_cas.contains_key(revision)
                && !guesses.contains_key(revision)
        };
        let open = || self.revisions.iter().filter(|(at, known)| open(at, known));
        for ((revision, key), known) in open() {
            let Some(value) = known.value else { continue };
            let able = writes.get_mut(&(*key, value));
            if !able.is_some_and(|able| take_writer(able, *revision)) {
                return Some((*revision, known.witness));
            }
        }
        let mut left: BTreeMap<ValueId, BTreeSet<(u64, usize)>> = BTreeMap::new();
        for ((key, _), able) in writes {
            left.entry(key).or_default().extend(able);
        }
        for ((revision, key), known) in open().filter(|(_, known)| known.value.is_none()) {
            if !left.get_mut(key).is_some_and(|able| take_writer(able, *revision)) {
                return Some((*revision, known.witness));
            }
        }
        None
    }
}

/// Removes the write that began at the highest state among those that can have made this revision.
/// Returns false if there is none.
fn take_writer(able: &mut BTreeSet<(u64, usize)>, revision: u64) -> bool {
    let last = able.range(..(2 * revision, 0)).next_back().copied();
    last.is_some_and(|last| able.remove(&last))
}

/// Collects every revision that an operation reports.
fn known_revisions(
    calls: &[Call],
    observations: &[Observation],
) -> Result<BTreeMap<(u64, ValueId), KnownRevision>, OrderConflict> {
    let mut revisions: BTreeMap<(u64, ValueId), KnownRevision> = BTreeMap::new();
    for (position, it) in observations.iter().enumerate() {
        let sightings = match *it {
            Observation::ImpossibleResult => return Err(OrderConflict::ImpossibleResult(position)),
            Observation::Made { value, revision, met } => {
                [(revision, Some(value), true), (met.unwrap_or(0), None, false)]
            }
            Observation::Saw { value, revision } => [(revision, value, false), (0, None, false)],
            Observation::MayMake { .. } | Observation::Nothing => continue,
        };
        for (revision, value, made) in sightings.into_iter().filter(|one| one.0 > 0) {
            let maker = made.then_some(position);
            let new = KnownRevision { value, maker, witness: position };
            let old = revisions.entry((revision, calls[position].key)).or_insert(new);
            if old.maker.is_some() && maker.is_some() && old.maker != maker {
                return Err(OrderConflict::Twice(old.witness, position));
            }
            if old.value.is_some() && value.is_some() && old.value != value {
                return Err(OrderConflict::Values(old.witness, position));
            }
            if old.value.is_none() && value.is_some() || made {
                old.witness = position;
            }
            old.value = old.value.or(value);
            old.maker = old.maker.or(maker);
        }
    }
    Ok(revisions)
}

/// First revision that was certainly made after the history began, and the operation that shows
/// this: the one that made the revision, or one that saw an earlier state of the same key. Clients
/// can see only the last of a key's states from before the history.
fn first_made(
    calls: &[Call],
    observations: &[Observation],
    revisions: &BTreeMap<(u64, ValueId), KnownRevision>,
) -> (u64, Option<usize>) {
    let mut first = (u64::MAX, None);
    let mut seen: BTreeMap<ValueId, usize> = BTreeMap::new();
    for (position, it) in observations.iter().enumerate() {
        if let Observation::Made { revision, .. } = it {
            first = first.min((*revision, Some(position)));
        }
        if matches!(
            it,
            Observation::Saw { revision: 0, .. } | Observation::Made { met: Some(0), .. }
        ) {
            seen.entry(calls[position].key).or_insert(position);
        }
    }
    for ((revision, key), known) in revisions.range(..(first.0, ValueId::NIL)) {
        if let Some(earlier) = seen.insert(*key, known.witness) {
            return (*revision, Some(earlier));
        }
    }
    first
}

/// For each operation, the latest state that had certainly been reached when it began.
fn floors(calls: &[Call], observations: &[Observation]) -> Vec<Floor> {
    let mut points: Vec<(u32, usize)> = Vec::with_capacity(2 * calls.len());
    for (position, call) in calls.iter().enumerate() {
        points.push((call.invoked, position));
        if is_ok(call) {
            points.push((call.completed, position));
        }
    }
    points.sort_unstable();
    let mut floors = vec![None; calls.len()];
    let mut reached: Floor = None;
    for (event, position) in points {
        if event == calls[position].invoked {
            floors[position] = reached;
            continue;
        }
        let at = match observations[position] {
            Observation::Made { revision, .. } => 2 * revision,
            Observation::Saw { revision, .. } => 2 * revision + 1,
            _ => continue,
        };
        if reached.is_none_or(|(highest, _)| at > highest) {
            reached = Some((at, position));
        }
    }
    floors
}
