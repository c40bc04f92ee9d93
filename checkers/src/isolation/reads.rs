//! Finds the write that each read saw, and the anomalies that this reveals.

use tribunal_history::ValueId;

use super::anomaly::{Anomalies, Anomaly};
use super::groups::NONE;
use super::transactions::{Datatype, Ending, Transactions};
use crate::Malformed;
use crate::models::text::bad_argument;

/// Number that stands for the write of a key's initial value.
pub(super) const INITIAL: u32 = NONE - 1;

/// Sources of all reads. A read is *external* if it tells which write of another transaction was
/// the newest: every read of a list, and a read of a register before the transaction writes it.
pub(super) struct Reads {
    /// For each external read, the write that it saw last, or [`INITIAL`]. Otherwise [`NONE`].
    pub source: Vec<u32>,
    /// For each write, the next write of the same transaction to the same key, or [`NONE`].
    pub next_own: Vec<u32>,
    /// For each write, the last write of the first transaction that read it and then wrote the key.
    /// Otherwise [`NONE`].
    pub updated_by: Vec<u32>,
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
    /// As [`Reads::updated_by`], for the initial value.
    pub initial_updated_by: u32,
    /// Read with the longest list, or [`NONE`].
    pub longest: u32,
    /// Whether every list that was read is a prefix of the longest one.
    pub has_one_order: bool,
}

/// State of the work on one key.
struct Resolver<'a> {
    all: &'a Transactions<'a>,
    reads: Reads,
    key: KeyReads,
    /// Writes of the key, by value. Of equal values, that of a failed transaction comes last.
    writes: Vec<(ValueId, Ending, u32)>,
    /// Write of each element of the longest list; [`NONE`] for garbage.
    order: Vec<u32>,
    /// For each append, the last read whose list was found to contain it.
    listed_by: Vec<u32>,
}

impl Reads {
    /// Resolves all reads. O(steps × log steps of a key + lengths of the lists).
    ///
    /// # Errors
    /// If two writes to a key have the same value, and neither failed.
    pub(super) fn of(all: &Transactions<'_>) -> Result<Reads, Malformed> {
        let each_step = || vec![NONE; all.steps.len()];
        let each_append = || if all.datatype == Datatype::List { each_step() } else { Vec::new() };
        let reads = Reads {
            source: each_step(),
            next_own: each_step(),
            updated_by: each_step(),
            position: each_append(),
            keys: Vec::with_capacity(all.keys.len()),
            committed: all.calls.iter().map(|call| call.result().is_some()).collect(),
            anomalies: Anomalies::default(),
        };
        let key = KeyReads { initial_updated_by: NONE, longest: NONE, has_one_order: true };
        let (writes, order, listed_by) = (Vec::new(), Vec::new(), each_append());
        let mut resolver = Resolver { all, reads, key, writes, order, listed_by };
        for number in 0..all.keys.len() as u32 {
            resolver.key = key;
            resolver.resolve_key(all.by_key.get(number))?;
            resolver.reads.keys.push(resolver.key);
        }
        Ok(resolver.reads)
    }

    /// Whether the step is the last write of a committed transaction to its key.
    pub(super) fn is_final_write(&self, all: &Transactions<'_>, step: u32) -> bool {
        let it = all.step(step);
        it.is_write && self.committed[it.txn as usize] && self.next_own[step as usize] == NONE
    }
}

impl Resolver<'_> {
    fn resolve_key(&mut self, steps: &[u32]) -> Result<(), Malformed> {
        let all = self.all;
        self.index_writes(steps)?;
        if all.datatype == Datatype::List {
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
                    self.reads.next_own[before as usize] = number;
                }
                before = number;
                self.writes.push((step.value, step.ending, number));
            }
        }
        self.writes.sort_unstable();
        let is_repeated =
            |pair: &&[(ValueId, Ending, u32)]| pair[0].0 == pair[1].0 && pair[1].1 != Ending::Fail;
        let repeated = self.writes.windows(2).find(is_repeated).map(|it| it[0].2.max(it[1].2));
        let rewritten =
            self.write_of(all.initial).filter(|it| all.step(*it).ending != Ending::Fail);
        let Some(write) = repeated.or(rewritten) else { return Ok(()) };
        let wanted = "writes of values that no other write gives to the same key";
        Err(bad_argument(all.call(all.txn(write)), all.values, wanted))
    }

    fn write_of(&self, value: ValueId) -> Option<u32> {
        let place = self.writes.partition_point(|(written, ..)| *written < value);
        self.writes.get(place).filter(|(written, ..)| *written == value).map(|(.., step)| *step)
    }

    /// Records that `read` saw `write`, which must then be committed.
    fn observe(&mut self, read: u32, write: u32) {
        match self.all.step(write) {
            step if step.ending == Ending::Fail => {
                self.reads.anomalies.add(Anomaly::AbortedRead { read, write });
            }
            step if step.ending == Ending::Info => self.reads.committed[step.txn as usize] = true,
            _ => {}
        }
    }

    /// Write of an element of the list of `read`; [`NONE`] if there is none or it came before.
    fn resolve_element(&mut self, read: u32, value: ValueId) -> u32 {
        let Some(write) = self.write_of(value) else {
            self.reads.anomalies.add(Anomaly::GarbageRead { read, value });
            return NONE;
        };
        if std::mem::replace(&mut self.listed_by[write as usize], read) == read {
            self.reads.anomalies.add(Anomaly::DuplicateElements { read, value });
            return NONE;
        }
        self.observe(read, write);
        write
    }

    /// Orders the appends of a key as its longest list has them.
    fn order_appends(&mut self, steps: &[u32]) {
        let all = self.all;
        self.order.clear();
        let is_read =
            |step: &&u32| !all.step(**step).is_write && all.step(**step).ending == Ending::Ok;
        let longest = steps.iter().rev().filter(is_read).max_by_key(|read| all.list(**read).len());
        let Some(&read) = longest else { return };
        self.key.longest = read;
        let mut aborted = NONE;
        for (position, value) in (0..).zip(all.list(read)) {
            let write = self.resolve_element(read, *value);
            self.order.push(write);
            if write == NONE {
                continue;
            }
            self.reads.position[write as usize] = position;
            if all.step(write).ending == Ending::Fail {
                aborted = write;
            } else if aborted != NONE {
                self.reads.anomalies.add(Anomaly::DirtyUpdate { read, aborted, write });
                aborted = NONE;
            }
        }
        for &(.., earlier) in &self.writes {
            let (write, position) = (self.reads.next_own[earlier as usize], &self.reads.position);
            if write != NONE && position[write as usize] < position[earlier as usize] {
                self.reads.anomalies.add(Anomaly::SkippedAppend { read, earlier, write });
            }
        }
    }

    /// Resolves the reads among the steps of one transaction on the key.
    fn resolve_transaction(&mut self, own: &[u32]) {
        let all = self.all;
        // First external read and its source, and whether a write came before it.
        let mut first: Option<(u32, u32, bool)> = None;
        let (mut written, mut last_write) = (Vec::new(), NONE);
        for &step in own {
            if all.step(step).is_write {
                last_write = step;
                if all.datatype == Datatype::List && own.len() > 1 {
                    written.push(all.step(step).value);
                }
                continue;
            }
            let source = match all.datatype {
                Datatype::List => self.source_of_list(step, (&written, last_write), own),
                Datatype::Register => self.source_of_register(step, last_write),
            };
            let source = self.final_source(step, source);
            self.reads.source[step as usize] = source;
            match first {
                _ if source == NONE => {}
                None => first = Some((step, source, last_write != NONE)),
                Some((earlier, seen, _)) if seen != source => {
                    self.reads.anomalies.add(Anomaly::Internal { read: step, earlier });
                }
                Some(_) => {}
            }
        }
        if let Some((_, source, false)) = first
            && last_write != NONE
        {
            self.record_update(source, last_write);
        }
    }

    fn record_update(&mut self, source: u32, write: u32) {
        let updated_by = match source {
            INITIAL => &mut self.key.initial_updated_by,
            _ => &mut self.reads.updated_by[source as usize],
        };
        match *updated_by {
            NONE => *updated_by = write,
            first => self.reads.anomalies.add(Anomaly::LostUpdate { first, second: write }),
        }
    }

    /// Returns `source` if a committed transaction left it behind, and otherwise [`NONE`].
    fn final_source(&mut self, read: u32, source: u32) -> u32 {
        if source >= INITIAL {
            return source;
        }
        match self.reads.next_own[source as usize] {
            _ if self.all.step(source).ending == Ending::Fail => NONE,
            NONE => source,
            later => {
                self.reads.anomalies.add(Anomaly::IntermediateRead { read, write: source, later });
                NONE
            }
        }
    }

    /// Checks the source of a read that misses a write of its own transaction. Levels that allow
    /// such a read still forbid an intermediate write of another transaction.
    fn check_foreign(&mut self, read: u32, source: u32) {
        if source < INITIAL && self.all.txn(source) != self.all.txn(read) {
            self.final_source(read, source);
        }
    }

    fn source_of_register(&mut self, read: u32, own_write: u32) -> u32 {
        let all = self.all;
        let value = all.step(read).value;
        if own_write != NONE && all.step(own_write).value == value {
            return NONE;
        }
        let source = match self.write_of(value) {
            _ if value == all.initial => INITIAL,
            None => {
                self.reads.anomalies.add(Anomaly::GarbageRead { read, value });
                NONE
            }
            Some(write) if all.txn(write) == all.txn(read) && write > read => {
                self.reads.anomalies.add(Anomaly::FutureRead { read, write });
                NONE
            }
            Some(write) => {
                self.observe(read, write);
                write
            }
        };
        if own_write != NONE {
            self.reads.anomalies.add(Anomaly::Internal { read, earlier: own_write });
            self.check_foreign(read, source);
            return NONE;
        }
        source
    }

    /// `written` are the elements that the transaction appended before the read, the last one in
    /// the step `last_write`. `own` are all its steps on the key.
    fn source_of_list(
        &mut self,
        read: u32,
        (written, last_write): (&[ValueId], u32),
        own: &[u32],
    ) -> u32 {
        let (list, longest) = (self.all.list(read), self.key.longest);
        if !self.all.list(longest).starts_with(list) {
            self.key.has_one_order = false;
            self.reads.anomalies.add(Anomaly::IncompatibleOrder { read, longest });
            for value in list {
                self.resolve_element(read, *value);
            }
            return NONE;
        }
        let is_listed =
            |write: &&u32| (self.reads.position[**write as usize] as usize) < list.len();
        if let Some(&write) = own[own.partition_point(|it| *it <= read)..].iter().find(is_listed) {
            self.reads.anomalies.add(Anomaly::FutureRead { read, write });
            return NONE;
        }
        let Some(external) = list.strip_suffix(written) else {
            self.reads.anomalies.add(Anomaly::Internal { read, earlier: last_write });
            let is_foreign = |write: &&u32| own.binary_search(write).is_err();
            let foreign = self.order[..list.len()].iter().rfind(is_foreign);
            self.check_foreign(read, foreign.copied().unwrap_or(NONE));
            return NONE;
        };
        external.len().checked_sub(1).map_or(INITIAL, |last| self.order[last])
    }
}
