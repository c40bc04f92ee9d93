//! Finds the write that each read saw, and the anomalies that this reveals.

use std::collections::BTreeMap;
use std::ops::Range;

use tribunal_history::ValueId;

use super::anomaly::{Anomalies, Anomaly};
use super::groups::NONE;
use super::shares::{Bits, Column, both, in_parallel, ranges};
use super::transactions::{Datatype, Ending, Origin, Transactions};
use crate::Malformed;
use crate::models::text::bad_argument;

/// Number that stands for the write of a key's initial value.
pub(super) const INITIAL: u32 = NONE - 1;

/// Largest number of [`Reads::also_seen`] from forked lists, for each step of the history and
/// each share of the keys.
const SEEN_PER_STEP: usize = 2;

/// Largest number of steps that are fetched together. More would not stay in the cache.
const FETCHED_MAX: usize = 2_000;

/// Sources of all reads. A read is *external* if it tells which write of another transaction was
/// the newest: every read of a list, and a read of a register that returns no write of its own
/// transaction. Whether the read agrees with its own transaction does not matter.
pub(super) struct Reads {
    /// For each external read, the last committed write of another transaction that it saw, or
    /// [`INITIAL`]. Otherwise [`NONE`].
    pub source: Vec<u32>,
    /// Committed writes that were seen by reads without a source, each with the read. Such a read
    /// returned an intermediate write, or a list that disagrees with the longest one.
    pub also_seen: Vec<(u32, u32)>,
    /// Version that was read and last write of each transaction in a lost update, sorted.
    pub lost: Vec<(u32, u32)>,
    /// Appends of a value that a transaction appended which had failed before, sorted. A dirty read
    /// of the value may have seen either.
    pub retries: Vec<u32>,
    /// Writes after which their transaction writes the same key again.
    intermediate: Bits,
    /// Writes, each with the last write of the first transaction that read it and wrote the key.
    pub updates: Vec<(u32, u32)>,
    /// For each append, its position in the longest list of its key, or [`NONE`].
    pub position: Vec<u32>,
    pub keys: Vec<KeyReads>,
    /// Whether each transaction is committed: it ended `ok`, or it did not fail and a read saw it.
    pub committed: Vec<bool>,
    pub anomalies: Anomalies,
}

/// Results of the reads of one key.
#[derive(Clone, Copy)]
pub(super) struct KeyReads {
    /// Last write of the first transaction that read the initial value and wrote the key, or
    /// [`NONE`].
    pub initial_updated_by: u32,
    /// Read with the longest list, or [`NONE`].
    pub longest: u32,
    /// First position at which two lists differ; [`NONE`] if each is a prefix of the longest one.
    pub fork: u32,
}

/// Parts of [`Reads`] with a place for each step.
struct Columns {
    source: Column,
    intermediate: Bits,
    position: Column,
    /// For each append, the last read whose list was found to contain it.
    listed_by: Column,
}

/// Other parts of [`Reads`], for some of the keys.
#[derive(Default)]
struct Share {
    also_seen: Vec<(u32, u32)>,
    lost: Vec<(u32, u32)>,
    retries: Vec<u32>,
    updates: Vec<(u32, u32)>,
    keys: Vec<KeyReads>,
    /// Transactions of unknown outcome that a read saw.
    seen: Vec<u32>,
    anomalies: Anomalies,
}

/// State of the work on one key.
struct Resolver<'a> {
    all: &'a Transactions<'a>,
    columns: &'a Columns,
    share: Share,
    key: KeyReads,
    /// Writes of the key, by value. Of equal values, that of a failed transaction comes last.
    writes: Vec<(ValueId, Ending, u32)>,
    /// Place in `writes` of the last value that was looked up.
    last_found: usize,
    /// [`Reads::updates`] of the key.
    updated_by: BTreeMap<u32, u32>,
    /// Write of each element of the longest list; [`NONE`] for garbage.
    order: Vec<u32>,
}

impl Reads {
    /// Resolves all reads. O(steps × log steps of a key + lengths of the lists).
    ///
    /// # Errors
    /// If two writes to a key have the same value, and neither failed.
    pub(super) fn of(all: &Transactions<'_>) -> Result<Reads, Malformed> {
        let (steps, mut source, mut committed) = (all.steps.len(), Column::default(), Vec::new());
        both(steps, &mut || source = Column::filled(steps, NONE), &mut || {
            committed = all.calls.iter().map(|call| call.result().is_some()).collect::<Vec<_>>();
        });
        let appends = if all.datatype == Datatype::List { steps } else { 0 };
        let [position, listed_by] = [appends; 2].map(|it| Column::filled(it, NONE));
        let columns = Columns { source, intermediate: Bits::below(steps), position, listed_by };
        let shares = in_parallel(ranges(all.keys.len(), steps), &|keys| {
            Resolver::resolve(all, &columns, keys)
        });
        let mut reads = Reads {
            source: columns.source.into_numbers(),
            also_seen: Vec::new(),
            lost: Vec::new(),
            retries: Vec::new(),
            intermediate: columns.intermediate,
            updates: Vec::new(),
            position: columns.position.into_numbers(),
            keys: Vec::with_capacity(all.keys.len()),
            committed,
            anomalies: Anomalies::default(),
        };
        for share in shares {
            let share = share?;
            reads.also_seen.extend(share.also_seen);
            reads.lost.extend(share.lost);
            reads.retries.extend(share.retries);
            reads.updates.extend(share.updates);
            reads.keys.extend(share.keys);
            share.seen.iter().for_each(|txn| reads.committed[*txn as usize] = true);
            reads.anomalies.extend(share.anomalies);
        }
        reads.lost.sort_unstable();
        reads.retries.sort_unstable();
        Ok(reads)
    }

    /// Whether the append is one of [`Reads::retries`].
    pub(super) fn is_retry(&self, append: u32) -> bool {
        self.retries.binary_search(&append).is_ok()
    }

    /// Whether the read is part of a lost update.
    pub(super) fn is_in_lost_update(&self, all: &Transactions<'_>, read: u32) -> bool {
        let update = || {
            let step = all.step(read);
            (self.source[read as usize], all.last_write(step.txn, step.key))
        };
        !self.lost.is_empty() && self.lost.binary_search(&update()).is_ok()
    }

    /// Whether the step is the last write of a committed transaction to its key.
    #[inline(always)]
    pub(super) fn is_final_write(&self, all: &Transactions<'_>, step: u32) -> bool {
        let it = all.step(step);
        it.is_write & self.committed[it.txn as usize] & !self.intermediate.has(step)
    }
}

impl Resolver<'_> {
    fn resolve(
        all: &Transactions<'_>,
        columns: &Columns,
        keys: Range<usize>,
    ) -> Result<Share, Malformed> {
        let key = KeyReads { initial_updated_by: NONE, longest: NONE, fork: NONE };
        let (share, writes, order) = (Share::default(), Vec::new(), Vec::new());
        let updated_by = BTreeMap::new();
        let mut resolver =
            Resolver { all, columns, share, key, writes, last_found: 0, updated_by, order };
        for number in keys {
            resolver.key = key;
            resolver.resolve_key(all.by_key.get(number as u32))?;
            resolver.share.keys.push(resolver.key);
            resolver.share.updates.extend(std::mem::take(&mut resolver.updated_by));
        }
        Ok(resolver.share)
    }

    /// Brings the steps of a key into the processor's cache. They lie far apart, and a loop without
    /// branches waits for many at the same time.
    fn fetch(&self, steps: &[u32]) {
        let mut sum = 0;
        for &step in &steps[..steps.len().min(FETCHED_MAX)] {
            sum ^= self.all.txn(step) ^ self.columns.source.get(step);
        }
        std::hint::black_box(sum);
    }

    fn resolve_key(&mut self, steps: &[u32]) -> Result<(), Malformed> {
        let all = self.all;
        self.fetch(steps);
        self.index_writes(steps)?;
        if all.datatype == Datatype::List {
            self.find_retries();
            self.order_appends(steps);
        }
        for own in steps.chunk_by(|one, other| all.txn(*one) == all.txn(*other)) {
            if all.step(own[0]).ending == Ending::Ok {
                self.resolve_transaction(own);
            }
        }
        Ok(())
    }

    fn index_writes(&mut self, steps: &[u32]) -> Result<(), Malformed> {
        let all = self.all;
        self.writes.clear();
        let mut before = NONE;
        for &number in steps {
            let step = all.step(number);
            if step.is_write {
                if before != NONE && all.txn(before) == step.txn {
                    self.columns.intermediate.add(before);
                }
                before = number;
                self.writes.push((step.value, step.ending, number));
            }
        }
        if !self.writes.is_sorted() {
            self.writes.sort_unstable();
        }
        let is_repeated =
            |pair: &&[(ValueId, Ending, u32)]| pair[0].0 == pair[1].0 && pair[1].1 != Ending::Fail;
        let repeated = self.writes.windows(2).find(is_repeated).map(|it| it[0].2.max(it[1].2));
        let rewritten =
            self.write_of(all.initial).filter(|it| all.step(*it).ending != Ending::Fail);
        self.last_found = 0;
        let Some(write) = repeated.or(rewritten) else { return Ok(()) };
        let wanted = "writes of values that no other write gives to the same key";
        Err(bad_argument(all.call(all.txn(write)), all.values, wanted))
    }

    fn find_retries(&mut self) {
        let call = |write: &(ValueId, Ending, u32)| self.all.call(self.all.txn(write.2));
        for same in self.writes.chunk_by(|one, other| one.0 == other.0) {
            if same[1..].iter().any(|failed| call(failed).completed < call(&same[0]).invoked) {
                self.share.retries.push(same[0].2);
            }
        }
    }

    #[inline(always)]
    fn write_of(&mut self, value: ValueId) -> Option<u32> {
        // Most reads return the value that the read before did, or one of the next.
        let mut place = self.last_found;
        for _ in 0..3 {
            place += usize::from(self.writes.get(place).is_some_and(|it| it.0 < value));
        }
        match self.writes.get(place) {
            Some(&(written, Ending::Ok, step)) if written == value => {
                self.last_found = place;
                Some(step)
            }
            _ => self.search_write(value),
        }
    }

    fn search_write(&mut self, value: ValueId) -> Option<u32> {
        self.last_found = self.writes.partition_point(|(written, ..)| *written < value);
        self.writes.get(self.last_found).filter(|it| it.0 == value).map(|(.., step)| *step)
    }

    /// Records that `read` saw `write`, which must then be committed.
    #[inline(always)]
    fn observe(&mut self, read: u32, write: u32) {
        match self.all.step(write) {
            step if step.ending == Ending::Fail => {
                self.share.anomalies.add(Anomaly::AbortedRead { read, write });
            }
            step if step.ending == Ending::Info => self.share.seen.push(step.txn),
            _ => {}
        }
    }

    /// Write of an element of the list of `read`; [`NONE`] if there is none or it came before.
    fn resolve_element(&mut self, read: u32, value: ValueId) -> u32 {
        let Some(write) = self.write_of(value) else {
            self.share.anomalies.add(Anomaly::GarbageRead { read, value });
            return NONE;
        };
        if self.columns.listed_by.get(write) == read {
            self.share.anomalies.add(Anomaly::DuplicateElements { read, value });
            return NONE;
        }
        self.columns.listed_by.set(write, read);
        self.observe(read, write);
        write
    }

    /// Write of each element of the list of `read`, as in [`Resolver::resolve_element`].
    fn resolve_list(&mut self, read: u32) -> Vec<u32> {
        let all = self.all;
        let writes: Vec<u32> =
            all.list(read).iter().map(|value| self.resolve_element(read, *value)).collect();
        let mut aborted = NONE;
        for &write in writes.iter().filter(|write| **write != NONE) {
            if all.step(write).ending == Ending::Fail {
                aborted = write;
            } else if aborted != NONE {
                self.share.anomalies.add(Anomaly::DirtyUpdate { read, aborted, write });
                aborted = NONE;
            }
        }
        writes
    }

    /// Orders the appends of a key as its longest list has them.
    fn order_appends(&mut self, steps: &[u32]) {
        let all = self.all;
        let is_read =
            |step: &&u32| !all.step(**step).is_write && all.step(**step).ending == Ending::Ok;
        let longest = steps.iter().rev().filter(is_read).max_by_key(|read| all.list(**read).len());
        let Some(&read) = longest else { return };
        self.key.longest = read;
        self.order = self.resolve_list(read);
        for (position, &write) in (0..).zip(&self.order).filter(|(_, write)| **write != NONE) {
            self.columns.position.set(write, position);
        }
        for &(.., earlier) in &self.writes {
            let (write, position) = (self.next_write(earlier), &self.columns.position);
            if write != NONE && position.get(write) < position.get(earlier) {
                self.share.anomalies.add(Anomaly::SkippedAppend { read, earlier, write });
            }
        }
    }

    /// Resolves the reads among the steps of one transaction on the key.
    #[inline(always)]
    fn resolve_transaction(&mut self, own: &[u32]) {
        let all = self.all;
        let is_list = all.datatype == Datatype::List;
        // Position of the transaction's first element in the longest list.
        let positions = own.iter().map(|step| self.columns.position.get(*step));
        let first_own = if is_list { positions.min().unwrap_or(NONE) as usize } else { 0 };
        let (mut updated, mut last_write) = (NONE, NONE);
        for (place, &step) in own.iter().enumerate() {
            if all.step(step).is_write {
                last_write = step;
                continue;
            }
            if place > 0 && !agrees(all, &own[..place], step) {
                let (read, earlier) = (step, own[place - 1]);
                let is_absence = |step| all.step(step).origin == Origin::Absence;
                let is_phantom =
                    !all.step(earlier).is_write && (is_absence(read) || is_absence(earlier));
                self.share.anomalies.add(match is_phantom {
                    true => Anomaly::Phantom { read, earlier },
                    false => Anomaly::Internal { read, earlier },
                });
            }
            if all.step(step).origin == Origin::StrayRow {
                self.share.anomalies.add(Anomaly::StrayRow { read: step });
            }
            let source = match is_list {
                true => self.source_of_list(step, &own[place + 1..]),
                false => self.source_of_register(step),
            };
            let source = self.final_source(step, source);
            self.columns.source.set(step, source);
            // A list with an append of its reader shows where this append is.
            if updated == NONE && !(is_list && first_own < all.list(step).len()) {
                updated = source;
            }
        }
        if updated != NONE && last_write != NONE {
            self.record_update(updated, last_write);
        }
    }

    fn record_update(&mut self, source: u32, write: u32) {
        let updated_by = match source {
            INITIAL => &mut self.key.initial_updated_by,
            _ => self.updated_by.entry(source).or_insert(NONE),
        };
        match *updated_by {
            NONE => *updated_by = write,
            first => {
                self.share.anomalies.add(Anomaly::LostUpdate { source, first, second: write });
                self.share.lost.extend([(source, first), (source, write)]);
            }
        }
    }

    /// Next write of the same transaction to the same key; [`NONE`] if there is none.
    #[inline(always)]
    fn next_write(&self, write: u32) -> u32 {
        if self.columns.intermediate.has(write) { self.all.next_write(write) } else { NONE }
    }

    /// Returns `source` unless it is an intermediate write, and then [`NONE`].
    #[inline(always)]
    fn final_source(&mut self, read: u32, source: u32) -> u32 {
        let later = self.next_write(source);
        if later == NONE {
            return source;
        }
        self.share.anomalies.add(Anomaly::IntermediateRead { read, write: source, later });
        self.share.also_seen.push((source, read));
        NONE
    }

    /// Whether `write` is a write of another transaction than that of `read`, which did not fail.
    #[inline(always)]
    fn is_foreign(&self, read: u32, write: u32) -> bool {
        let all = self.all;
        write != NONE && all.txn(write) != all.txn(read) && all.step(write).ending != Ending::Fail
    }

    #[inline(always)]
    fn check_not_future(&mut self, read: u32, write: u32) {
        if write != NONE && write > read && self.all.txn(write) == self.all.txn(read) {
            self.share.anomalies.add(Anomaly::FutureRead { read, write });
        }
    }

    #[inline(always)]
    fn source_of_register(&mut self, read: u32) -> u32 {
        let value = self.all.step(read).value;
        if value == self.all.initial {
            return INITIAL;
        }
        let Some(write) = self.write_of(value) else {
            self.share.anomalies.add(Anomaly::GarbageRead { read, value });
            return NONE;
        };
        self.observe(read, write);
        self.check_not_future(read, write);
        if self.is_foreign(read, write) { write } else { NONE }
    }

    /// `later` are the later steps of the reader on the key.
    fn source_of_list(&mut self, read: u32, later: &[u32]) -> u32 {
        let list = self.all.list(read);
        if !self.all.list(self.key.longest).starts_with(list) {
            self.resolve_fork(read);
            return NONE;
        }
        let is_listed = |write: &&u32| (self.columns.position.get(**write) as usize) < list.len();
        self.check_not_future(read, later.iter().find(is_listed).copied().unwrap_or(NONE));
        let foreign = self.order[..list.len()].iter().rfind(|write| self.is_foreign(read, **write));
        foreign.copied().unwrap_or(INITIAL)
    }

    /// Resolves a list that is no prefix of the longest one.
    fn resolve_fork(&mut self, read: u32) {
        let (all, longest) = (self.all, self.key.longest);
        let pairs = all.list(read).iter().zip(all.list(longest));
        let common = pairs.take_while(|(one, other)| one == other).count();
        self.key.fork = self.key.fork.min(common as u32);
        self.share.anomalies.add(Anomaly::IncompatibleOrder { read, longest });
        let mut writes = self.resolve_list(read);
        writes.iter().for_each(|write| self.check_not_future(read, *write));
        // The order of the longest list leads from the common elements to the last of them.
        let last_common = writes[..common].iter().rposition(|it| self.is_foreign(read, *it));
        writes.drain(..last_common.unwrap_or(common));
        writes.retain(|write| self.is_foreign(read, *write));
        self.final_source(read, writes.last().copied().unwrap_or(NONE));
        // Levels that need these edges are refuted already, so their memory may be bounded.
        let room = (SEEN_PER_STEP * all.steps.len()).saturating_sub(self.share.also_seen.len());
        self.share.also_seen.extend(writes.iter().rev().take(room).map(|write| (*write, read)));
    }
}

/// Whether a read returned what follows from the `earlier` steps of its transaction on the key.
fn agrees(all: &Transactions<'_>, earlier: &[u32], read: u32) -> bool {
    let value = |step: &u32| all.step(*step).value;
    if all.datatype == Datatype::Register {
        return earlier.last().is_none_or(|last| value(last) == value(&read));
    }
    let last_read = earlier.iter().rposition(|step| !all.step(*step).is_write);
    let (list, appends) = (all.list(read), &earlier[last_read.map_or(0, |place| place + 1)..]);
    let (before, end) = list.split_at(list.len().saturating_sub(appends.len()));
    end.iter().copied().eq(appends.iter().map(value))
        && last_read.is_none_or(|place| all.list(earlier[place]) == before)
}
