//! Levels at which a transaction must see certain others: monotonic atomic view, read atomic and
//! causal.
//!
//! If a transaction reads a key from one write and must see another write of this key, the other
//! write comes first. The level holds if these orders and the dependencies have no cycle (Biswas
//! and Enea, *On the Complexity of Checking Transactional Consistency*, OOPSLA 2019).
//!
//! A transaction that reads a list sees the transactions of all its elements.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::mem::replace;

use foldhash::fast::FixedState;

use super::decide;
use super::decide::{Analysis, Meter, Obstacle, Sorted, graph_of_knots};
use super::dependencies::{Dependencies, Hop, process_predecessors};
use super::groups::{Groups, NONE};
use super::level::Base;
use super::proof::{Basis, Choice, Edge, Proof, Reason};
use super::reads::INITIAL;
use super::transactions::Datatype;

/// Number of processes whose vector clocks are in memory at a time.
const CLOCK_WIDTH: usize = 32;

/// Memory for each forced order in bytes, including its edge in the graph.
const ORDER_BYTES: u64 = 32;

/// Read, and a write of its key that its transaction must see but that the read did not return.
#[derive(Clone, Copy, Debug)]
struct Hidden {
    read: u32,
    write: u32,
}

/// Search for the writes that reads must see.
struct Visibility<'a> {
    analysis: &'a Analysis<'a>,
    meter: &'a Meter<'a>,
    base: Base,
    /// Transaction before each one in its process. Empty unless the level is causal.
    before: Vec<u32>,
    /// Writes that must come before the source of their read.
    forced: Vec<Hidden>,
    /// First write that is known to come after the source of its read.
    missed: Option<Hidden>,
}

/// Order of the vertices that includes the forced orders, or the proof that there is none. `order`
/// is a topological order of the dependencies. Causal judges only the transactions in it.
pub(super) fn sort(
    dependencies: &Dependencies<'_>,
    order: Vec<u32>,
    meter: &Meter<'_>,
) -> Result<Sorted, Obstacle> {
    let (analysis, base) = (dependencies.analysis, dependencies.level.base);
    let mut search =
        Visibility { analysis, meter, base, before: Vec::new(), forced: Vec::new(), missed: None };
    if base == Base::Causal {
        search.before = match dependencies.level.needs_process_order() {
            true => process_predecessors(analysis),
            false => vec![NONE; analysis.all.calls.len()],
        };
        search.follow_causes(order.clone())?;
    } else {
        search.follow_reads(&order)?;
        if base == Base::ReadAtomic && dependencies.level.needs_process_order() {
            search.follow_processes()?;
        }
    }
    if let Some(hidden) = search.missed {
        return Ok(Err(Proof { choices: Vec::new(), cycle: search.cycle(hidden, Basis::Known) }));
    }
    if search.forced.is_empty() {
        return Ok(Ok(order));
    }
    let edges = |take: &mut dyn FnMut(Hop)| {
        dependencies.each(take);
        for (number, hidden) in (0..).zip(&search.forced) {
            let (earlier, later) = (hidden.write, analysis.reads.source[hidden.read as usize]);
            dependencies.direct(Reason::Ww { earlier, later, basis: Basis::Choice(number) }, take);
        }
    };
    let sorted = decide::sort(dependencies, &graph_of_knots(dependencies, &edges), &edges);
    Ok(sorted.map_err(|cycle| search.proof(cycle)))
}

/// Places of transactions in a topological order; [`NONE`] for those that it lacks.
struct Places<'a> {
    analysis: &'a Analysis<'a>,
    of_txn: Vec<u32>,
    /// For each list, the first place of an append that its longest read lacks.
    of_unread: Vec<u32>,
}

impl<'a> Places<'a> {
    fn of(analysis: &'a Analysis<'a>, order: &[u32]) -> Places<'a> {
        let Analysis { all, reads, .. } = analysis;
        let mut of_txn = vec![NONE; all.calls.len()];
        for (place, txn) in (0..).zip(order).filter(|(_, vertex)| **vertex < all.len()) {
            of_txn[*txn as usize] = place;
        }
        let mut of_unread = vec![NONE; all.keys.len()];
        for (step, position) in all.each_step().zip(&reads.position) {
            if step.is_write && *position == NONE && reads.committed[step.txn as usize] {
                let first = &mut of_unread[step.key as usize];
                *first = of_txn[step.txn as usize].min(*first);
            }
        }
        Places { analysis, of_txn, of_unread }
    }

    /// Lower bound of the places of the writes to a key that a read with these writes missed.
    fn first_missed(&self, key: u32, seen: &[u32]) -> u32 {
        let all = &self.analysis.all;
        if all.datatype == Datatype::Register {
            return 0;
        }
        let next = self.analysis.versions(Base::ReadCommitted).listed(key).get(seen.len());
        let listed = next.map_or(NONE, |write| self.of_txn[all.txn(*write) as usize]);
        listed.min(self.of_unread[key as usize])
    }
}

/// Adds the past of another clock to `clock`.
fn join(clock: &mut [u32], other: &[u32]) {
    clock.iter_mut().zip(other).for_each(|(own, its)| *own = (*its).max(*own));
}

impl Visibility<'_> {
    fn must_see(&mut self, hidden: Hidden) -> Result<(), Obstacle> {
        let Analysis { all, reads, .. } = self.analysis;
        let source = reads.source[hidden.read as usize];
        let position = |write: u32| reads.position[write as usize];
        if source == hidden.write {
            return Ok(());
        }
        if source == INITIAL
            || all.datatype == Datatype::List && position(source) < position(hidden.write)
        {
            self.missed.get_or_insert(hidden);
        } else if all.datatype == Datatype::Register {
            self.meter.reserve(ORDER_BYTES)?;
            self.forced.push(hidden);
        }
        Ok(())
    }

    /// External reads of a transaction.
    fn reads_of(&self, txn: u32) -> impl Iterator<Item = u32> + use<'_> {
        let Analysis { all, reads, .. } = self.analysis;
        all.steps_of(txn).filter(|step| reads.source[*step as usize] != NONE)
    }

    /// Committed writes that an external read saw, the oldest first.
    fn seen_by(&self, read: u32) -> &[u32] {
        let Analysis { all, reads, .. } = self.analysis;
        match &reads.source[read as usize] {
            &INITIAL => &[],
            source if all.datatype == Datatype::Register => std::slice::from_ref(source),
            source => {
                let listed = self.analysis.versions(self.base).listed(all.step(read).key);
                let position = |write: &u32| reads.position[*write as usize];
                &listed[..listed.partition_point(|write| position(write) <= position(source))]
            }
        }
    }

    /// A transaction sees all writes of those that it saw: in all its reads at read atomic, and in
    /// its later reads at monotonic atomic view. O(steps^1.5 × log), where each element of a list
    /// that was read counts as a step.
    fn follow_reads(&mut self, order: &[u32]) -> Result<(), Obstacle> {
        let Analysis { all, reads, .. } = self.analysis;
        let (mut writers, mut own) = (Vec::new(), Vec::new());
        let places = Places::of(self.analysis, order);
        // For each transaction, the last one that saw it.
        let mut seen_by = vec![NONE; all.calls.len()];
        for txn in 0..all.len() {
            own.clear();
            own.extend(self.reads_of(txn).map(|read| (all.step(read).key, read)));
            // One read has every write to its key of the transactions that it saw.
            if own.len() < 2 {
                continue;
            }
            own.sort_unstable();
            // No read misses a transaction before this place, so most elements need no look.
            let missed = |&(key, read): &(u32, u32)| places.first_missed(key, self.seen_by(read));
            let since = own.iter().map(missed).min().unwrap_or(0);
            writers.clear();
            for read in self.reads_of(txn) {
                let seen = self.seen_by(read).iter().rev().map(|write| all.txn(*write));
                let recent = seen.take_while(|writer| places.of_txn[*writer as usize] >= since);
                let is_new =
                    |it: &u32| *it != txn && replace(&mut seen_by[*it as usize], txn) != txn;
                let first = if self.base == Base::MonotonicAtomicView { read + 1 } else { 0 };
                writers.extend(recent.filter(is_new).map(|writer| (writer, first)));
            }
            // `first` is the first step that must see the writer.
            for &(writer, first) in &writers {
                let steps = all.steps_of(writer);
                self.meter.pass(steps.len().min(own.len()) as u64)?;
                // Go through the shorter of the two transactions.
                if steps.len() > 4 * own.len() {
                    for &(key, read) in own.iter().filter(|(_, read)| *read >= first) {
                        let write = all.last_write(writer, key);
                        if write != NONE {
                            self.must_see(Hidden { read, write })?;
                        }
                    }
                    continue;
                }
                for write in steps.filter(|step| reads.is_final_write(all, *step)) {
                    let key = all.step(write).key;
                    let later = &own[own.partition_point(|it| *it < (key, first))..];
                    // At read atomic, all reads of a key return the same.
                    let count = if self.base == Base::ReadAtomic { 1 } else { later.len() };
                    for &(_, read) in later.iter().take(count).take_while(|it| it.0 == key) {
                        self.must_see(Hidden { read, write })?;
                    }
                }
            }
        }
        Ok(())
    }

    /// A transaction sees the last write of its process to each key. O(steps).
    fn follow_processes(&mut self) -> Result<(), Obstacle> {
        let Analysis { all, reads, .. } = self.analysis;
        let mut last = HashMap::with_hasher(FixedState::with_seed(0x6c61_7374));
        for key in 0..all.keys.len() as u32 {
            let steps = all.by_key.get(key);
            self.meter.pass(steps.len() as u64)?;
            for &step in steps {
                let process = all.call(all.txn(step)).process;
                if reads.is_final_write(all, step) {
                    last.insert(process, step);
                } else if reads.source[step as usize] != NONE
                    && let Some(&write) = last.get(&process)
                    && all.step(write).key == key
                    && all.txn(write) != all.txn(step)
                {
                    self.must_see(Hidden { read: step, write })?;
                }
            }
        }
        Ok(())
    }

    /// Causal: a transaction sees all writes that reads and processes connect to it. Of each
    /// process only the last such write to a key matters. O(steps × processes × log steps).
    fn follow_causes(&mut self, mut order: Vec<u32>) -> Result<(), Obstacle> {
        let Analysis { all, reads, .. } = self.analysis;
        order.retain(|txn| reads.committed.get(*txn as usize) == Some(&true));
        let (mut process_of, mut processes) = (vec![NONE; all.calls.len()], 0);
        for txn in (0..all.calls.len()).filter(|txn| reads.committed[*txn]) {
            let known = process_of.get(self.before[txn] as usize).copied();
            process_of[txn] = known.unwrap_or(processes);
            processes += u32::from(known.is_none());
        }
        let width = CLOCK_WIDTH.min(processes as usize).max(1);
        let (row_of, rows) = self.rows();
        self.meter.reserve((rows * width * size_of::<u32>()) as u64)?;
        // For each row and process: one more than the last transaction in the row's past.
        let mut clocks = vec![0; rows * width];
        let row = |row: u32| row as usize * width..(row as usize + 1) * width;
        for first in (0..processes).step_by(width) {
            let column = |txn: u32| process_of[txn as usize].wrapping_sub(first) as usize;
            let writes = self.writes_by_column(&column, width);
            // Searches read only this array, because looking up each write's transaction is slow.
            let place = |write: &u32| (column(all.txn(*write)) as u32, all.txn(*write));
            let places: Vec<(u32, u32)> = writes.items().iter().map(place).collect();
            // For each list, the row of its last append so far. Appends come in their order.
            let mut newest = vec![NONE; all.keys.len()];
            for &txn in &order {
                let mut clock = [0; CLOCK_WIDTH];
                let sources = self.reads_of(txn).map(|read| reads.source[read as usize]);
                let causes = sources.filter(|it| *it != INITIAL).map(|it| row_of[it as usize]);
                for cause in causes.chain([self.before[txn as usize]]).filter(|it| *it != NONE) {
                    join(&mut clock, &clocks[row(cause)]);
                }
                for read in all.steps_of(txn).filter(|it| reads.source[*it as usize] != NONE) {
                    let of_source = match reads.source[read as usize] {
                        INITIAL => &[0; CLOCK_WIDTH][..width],
                        source => &clocks[row(row_of[source as usize])],
                    };
                    let of_key = writes.range(all.step(read).key);
                    let writes = (&writes.items()[of_key.clone()], &places[of_key]);
                    self.see_newest(read, writes, (&clock, of_source))?;
                }
                if column(txn) < width {
                    clock[column(txn)] = txn + 1;
                }
                clocks[row(txn)].copy_from_slice(&clock[..width]);
                for append in all.steps_of(txn).filter(|step| row_of[*step as usize] != txn) {
                    let (own, mut of_list) = (row_of[append as usize], clock);
                    let before = replace(&mut newest[all.step(append).key as usize], own);
                    if before != NONE {
                        join(&mut of_list, &clocks[row(before)]);
                    }
                    clocks[row(own)].copy_from_slice(&of_list[..width]);
                }
            }
            self.meter.poll()?;
        }
        Ok(())
    }

    /// For each step, the row of the clock that a read gets if the step is its source; and the
    /// number of rows. The first rows are those of the transactions. An append in the longest list
    /// has its own row, which includes all elements before it.
    fn rows(&self) -> (Vec<u32>, usize) {
        let Analysis { all, reads, .. } = self.analysis;
        let mut row_of: Vec<u32> = all.each_step().map(|step| step.txn).collect();
        let mut rows = all.len();
        for (row, _) in row_of.iter_mut().zip(&reads.position).filter(|(_, it)| **it != NONE) {
            *row = rows;
            rows += 1;
        }
        (row_of, rows as usize)
    }

    /// Final writes of each key by the processes with a column below `width`, sorted by column.
    fn writes_by_column(&self, column: &dyn Fn(u32) -> usize, width: usize) -> Groups {
        let Analysis { all, reads, .. } = self.analysis;
        let finals = (0..all.steps.len() as u32).filter(|step| reads.is_final_write(all, *step));
        let of_column = finals.map(|write| (column(all.txn(write)), write));
        let pairs: Vec<_> =
            of_column.filter(|it| it.0 < width).map(|(at, it)| (at as u32, it)).collect();
        let sorted = Groups::of(width, &pairs);
        let pairs: Vec<_> = sorted.items().iter().map(|it| (all.step(*it).key, *it)).collect();
        Groups::of(all.keys.len(), &pairs)
    }

    /// Makes a read see the newest of `writes` of each process in its past, unless that write is in
    /// the past of the read's source already. `places` has each one's column and transaction.
    fn see_newest(
        &mut self,
        read: u32,
        (writes, places): (&[u32], &[(u32, u32)]),
        (clock, of_source): (&[u32], &[u32]),
    ) -> Result<(), Obstacle> {
        // One pass over few writes costs less than a search for each process.
        if writes.len() <= 8 * of_source.len() {
            let mut done = usize::MAX;
            for (&write, &(at, txn)) in writes.iter().zip(places).rev() {
                let at = at as usize;
                if txn < clock[at] && replace(&mut done, at) != at && txn >= of_source[at] {
                    self.must_see(Hidden { read, write })?;
                }
            }
            return Ok(());
        }
        for (at, (&end, &start)) in (0..).zip(clock.iter().zip(of_source)) {
            if start < end
                && let Some(last) = places.partition_point(|it| *it < (at, end)).checked_sub(1)
                && places[last] >= (at, start)
            {
                self.must_see(Hidden { read, write: writes[last] })?;
            }
        }
        Ok(())
    }

    /// Cycle that exists if the hidden write comes after the source of the read.
    fn cycle(&self, hidden: Hidden, basis: Basis) -> Vec<Edge> {
        let all = &self.analysis.all;
        let (reader, writer) = (all.txn(hidden.read), all.txn(hidden.write));
        // For each transaction in the reader's past, the next edge towards the reader.
        let mut onward: BTreeMap<u32, Edge> = BTreeMap::new();
        let mut waiting = VecDeque::from([reader]);
        while let Some(to) = waiting.pop_front().filter(|_| !onward.contains_key(&writer)) {
            if to != reader && self.base != Base::Causal {
                break;
            }
            let wr = |read: u32| {
                let writes = self.seen_by(read).iter().rev().filter(move |it| all.txn(**it) != to);
                writes.map(move |&write| (all.txn(write), Reason::Wr { write, read }))
            };
            let before = self.before.get(to as usize).map(|from| (*from, Reason::Process));
            for (from, reason) in self.reads_of(to).flat_map(wr).chain(before) {
                if from != NONE && !onward.contains_key(&from) {
                    onward.insert(from, Edge { from, to, reason });
                    waiting.push_back(from);
                }
            }
        }
        // No read leads from the writer to the reader, so their process does.
        onward.entry(writer).or_insert(Edge { from: writer, to: reader, reason: Reason::Process });
        let reason = Reason::Rw { read: hidden.read, later: hidden.write, basis };
        let first = Edge { from: reader, to: writer, reason };
        let mut cycle: Vec<_> =
            std::iter::successors(Some(first), |it| onward.get(&it.to).copied()).collect();
        self.analysis.simplify(&mut cycle);
        cycle
    }

    /// Adds to a cycle the reasons for its forced orders.
    fn proof(&self, mut cycle: Vec<Edge>) -> Proof {
        let mut choices = Vec::new();
        for edge in &mut cycle {
            if let Reason::Ww { earlier, later, basis: Basis::Choice(number) } = &mut edge.reason {
                let assumption = choices.len() as u32;
                let otherwise =
                    self.cycle(self.forced[*number as usize], Basis::Choice(assumption));
                choices.push(Choice { first: *later, second: *earlier, refutes: None });
                let refutes = Some((assumption, otherwise));
                choices.push(Choice { first: *earlier, second: *later, refutes });
                *number = assumption + 1;
            }
        }
        Proof { choices, cycle }
    }
}
