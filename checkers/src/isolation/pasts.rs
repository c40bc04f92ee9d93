//! Vector clocks: which writing transactions are in the past of which others.
//!
//! A *row* is a transaction, or a list up to one of its elements. A *column* counts the writing
//! transactions of one process. One *pass* computes [`WIDTH`] columns, and only for the rows from
//! their first writer to the last row that asks about them. So memory does not grow with the
//! processes, and a process costs little outside its time.

use super::decide::{Meter, Obstacle};
use super::groups::{Groups, NONE};
use super::shares::in_parallel;

/// Number of columns of a pass. A clock then fills one line of the processor's cache.
pub(super) const WIDTH: usize = 32;

/// Largest count of a column. A longer process goes on in a new column.
pub(super) const COUNT_MAX: i16 = i16::MAX - 1;

/// Largest number of passes that run at the same time.
const PARALLEL_MAX: usize = 4;

/// For each column of a pass, a number of its writers. Signed, because every x86-64 processor
/// compares eight such numbers at once.
#[derive(Clone, Copy, Default)]
#[repr(align(64))]
pub(super) struct Clock(pub [i16; WIDTH]);

/// Place of a writing transaction in the clocks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tick {
    pub pass: u32,
    /// Column within the pass.
    pub column: u8,
    /// Number of the column's writers up to this one.
    pub count: i16,
}

impl Tick {
    const NONE: Tick = Tick { pass: NONE, column: 0, count: 0 };
}

/// Rows in a topological order.
pub(super) struct Pasts {
    /// Rows that directly precede each row.
    causes: Groups,
    ticks: Vec<Tick>,
    /// For each row, the tick of the last writer of its process up to it.
    last_ticks: Vec<Tick>,
    /// First row of each column.
    first_rows: Vec<u32>,
}

/// Clocks of one pass.
pub(super) struct Clocks<'a> {
    pasts: &'a Pasts,
    pub pass: u32,
    /// Row of the first clock. Earlier rows have no writer of the pass in their past.
    pub first: u32,
    clocks: &'a mut Vec<Clock>,
}

impl Pasts {
    pub(super) fn new() -> Pasts {
        let causes = Groups::of(0, &[]);
        Pasts { causes, ticks: Vec::new(), last_ticks: Vec::new(), first_rows: Vec::new() }
    }

    /// Adds a row and returns its number. `before` is the previous row of its process. Rows that
    /// are [`NONE`] are ignored.
    pub(super) fn add(
        &mut self,
        before: u32,
        seen: impl Iterator<Item = u32>,
        writes: bool,
    ) -> u32 {
        let row = self.ticks.len() as u32;
        self.causes.push(seen.chain([before]).filter(|cause| *cause != NONE));
        let mut tick = self.last_ticks.get(before as usize).copied().unwrap_or(Tick::NONE);
        if writes && (tick == Tick::NONE || tick.count == COUNT_MAX) {
            let next = self.first_rows.len();
            tick = Tick { pass: (next / WIDTH) as u32, column: (next % WIDTH) as u8, count: 0 };
            self.first_rows.push(row);
        }
        tick.count += i16::from(writes);
        self.last_ticks.push(tick);
        self.ticks.push(if writes { tick } else { Tick::NONE });
        row
    }

    #[inline]
    pub(super) fn tick(&self, row: u32) -> Tick {
        self.ticks[row as usize]
    }

    pub(super) const fn passes(&self) -> usize {
        self.first_rows.len().div_ceil(WIDTH)
    }

    /// Calls `work` for every pass, and gives the results to `take` in order.
    pub(super) fn each_pass<T: Send>(
        &self,
        meter: &Meter<'_>,
        work: &(dyn Fn(Clocks<'_>) -> T + Sync),
        take: &mut dyn FnMut(T) -> Result<(), Obstacle>,
    ) -> Result<(), Obstacle> {
        let bytes = (self.ticks.len().max(1) * size_of::<Clock>()) as u64;
        let affordable = (meter.free_bytes() / 2 / bytes) as usize;
        let parallel = affordable.min(self.passes()).clamp(1, PARALLEL_MAX);
        meter.reserve(bytes * parallel as u64)?;
        let threads = if parallel > 1 { rayon_core::current_num_threads() } else { 1 };
        let mut buffers = vec![Vec::new(); parallel.min(threads)];
        for first in (0..self.passes()).step_by(buffers.len()) {
            meter.poll()?;
            let passes = (first..self.passes()).zip(&mut buffers).map(|(pass, clocks)| {
                clocks.clear();
                Clocks {
                    pasts: self,
                    pass: pass as u32,
                    first: self.first_rows[pass * WIDTH],
                    clocks,
                }
            });
            in_parallel(passes.collect(), work).into_iter().try_for_each(&mut *take)?;
        }
        Ok(())
    }
}

impl Clocks<'_> {
    /// Computes the clocks up to and including this row. Only those may be asked for.
    #[inline]
    pub(super) fn reach(&mut self, last: u32) {
        let next = self.first + self.clocks.len() as u32;
        if next <= last {
            self.compute(next, last);
        }
    }

    fn compute(&mut self, next: u32, last: u32) {
        self.clocks.reserve(self.pasts.ticks.len() - next as usize);
        for row in next..last + 1 {
            let mut clock = Clock::default();
            for cause in self.pasts.causes.get(row) {
                let its = self.up_to(*cause);
                clock.0.iter_mut().zip(&its.0).for_each(|(own, its)| *own = (*own).max(*its));
            }
            self.clocks.push(clock);
            let tick = self.pasts.tick(row);
            if tick.pass == self.pass {
                self.clocks[(row - self.first) as usize].0[usize::from(tick.column)] = tick.count;
            }
        }
    }

    /// Writers in the past of a row, and the row itself. None for [`NONE`].
    #[inline(always)]
    pub(super) fn up_to(&self, row: u32) -> &Clock {
        match row < self.first || row == NONE {
            true => &Clock([0; WIDTH]),
            false => &self.clocks[(row - self.first) as usize],
        }
    }

    /// Writers in the past of a row.
    #[inline(always)]
    pub(super) fn before(&self, row: u32) -> Clock {
        let (mut clock, tick) = (*self.up_to(row), self.pasts.tick(row));
        if tick.pass == self.pass {
            clock.0[usize::from(tick.column)] -= 1;
        }
        clock
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tribunal_history::Seed;

    use super::*;
    use crate::Budget;

    /// Writers in the past of `row`, by the clocks.
    fn past_of(pasts: &Pasts, row: u32) -> BTreeSet<u32> {
        let of_pass = |mut clocks: Clocks<'_>| {
            clocks.reach(row);
            let past = clocks.before(row).0;
            let has = |it: Tick| it.pass == clocks.pass && it.count <= past[it.column as usize];
            (0..pasts.ticks.len() as u32).filter(|it| has(pasts.tick(*it))).collect::<Vec<_>>()
        };
        let (budget, mut all) = (Budget::DEFAULT, BTreeSet::new());
        let mut take = |rows| {
            all.extend(rows);
            Ok(())
        };
        pasts.each_pass(&Meter::new(&budget), &of_pass, &mut take).unwrap();
        all
    }

    #[test]
    fn clocks_of_many_processes_agree_with_sets_of_causes() {
        let (mut random, mut pasts, mut last) = (Seed(1).random(), Pasts::new(), [NONE; 200]);
        let mut sets: Vec<BTreeSet<u32>> = Vec::new();
        for row in 0..500 {
            let before = std::mem::replace(&mut last[random.below(200) as usize], row);
            let seen: Vec<u32> = (0..row.min(2)).map(|_| random.below(row.into()) as u32).collect();
            let writes = random.chance(3, 4);
            assert_eq!(pasts.add(before, seen.iter().copied(), writes), row);
            let causes = seen.iter().chain([&before]).filter_map(|it| sets.get(*it as usize));
            sets.push(causes.flatten().copied().chain(writes.then_some(row)).collect());
        }
        assert!(pasts.passes() > PARALLEL_MAX);
        for (row, mut expected) in (0..).zip(sets).step_by(7) {
            expected.remove(&row);
            assert_eq!(past_of(&pasts, row), expected, "{row}");
        }
    }

    #[test]
    fn a_process_may_have_more_writers_than_a_column() {
        let (mut pasts, full) = (Pasts::new(), COUNT_MAX as u32);
        (0..full + 3).fold(NONE, |before, _| pasts.add(before, [].into_iter(), true));
        for row in full - 1..full + 2 {
            assert_eq!(past_of(&pasts, row), (0..row).collect());
        }
    }
}
