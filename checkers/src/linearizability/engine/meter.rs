//! Cost of a search so far, compared with its budget.

use super::Exhausted;
use crate::Budget;

/// Number of states between two calls of [`Budget::stop`].
const STOP_INTERVAL: u64 = 4_096;

/// Number of comparisons or trial steps that count as one state.
const WORK_PER_STATE: u64 = 64;

/// Counts the states and bytes of all searches in a race. Every search asks before it allocates
/// memory.
pub(crate) struct Meter<'a> {
    budget: &'a Budget<'a>,
    /// Number of states after which the search stops.
    limit: u64,
    states: u64,
    work: u64,
    allocated: u64,
    peak: u64,
    next_stop: u64,
}

impl<'a> Meter<'a> {
    pub(super) const fn new(budget: &'a Budget<'a>) -> Meter<'a> {
        Meter {
            budget,
            limit: budget.states,
            states: 0,
            work: 0,
            allocated: 0,
            peak: 0,
            next_stop: STOP_INTERVAL,
        }
    }

    /// Number of states explored.
    pub(super) const fn states(&self) -> u64 {
        self.states
    }

    /// Largest number of bytes allocated at a time.
    pub(super) const fn peak(&self) -> u64 {
        self.peak
    }

    /// Budget of a search that runs within this one.
    pub(super) const fn rest(&self) -> Budget<'a> {
        Budget { bytes: self.budget.bytes - self.allocated, ..*self.budget }
    }

    /// Counts the states of a search that ran within this one.
    pub(super) const fn add_states(&mut self, states: u64) {
        self.states += states;
    }

    /// Allows at most `states` further states.
    pub(super) fn limit_further_states(&mut self, states: u64) {
        self.limit = self.limit.min(self.states.saturating_add(states));
    }

    /// Counts a state. Fails if the limit is reached or the caller stops the search.
    #[inline]
    pub(super) fn state(&mut self) -> Result<(), Exhausted> {
        if self.states >= self.limit {
            return Err(Exhausted::States);
        }
        self.states += 1;
        if self.states >= self.next_stop {
            self.next_stop = self.states + STOP_INTERVAL;
            if (self.budget.stop)() {
                return Err(Exhausted::Stopped);
            }
        }
        Ok(())
    }

    /// Counts comparisons or trial steps, so that long lists have a cost too.
    pub(super) const fn work(&mut self, count: usize) {
        self.work += count as u64;
        self.states += self.work / WORK_PER_STATE;
        self.work %= WORK_PER_STATE;
    }

    /// Counts memory that the caller is about to allocate. Fails if it would exceed the budget.
    pub(super) fn allocate(&mut self, bytes: usize) -> Result<(), Exhausted> {
        let allocated = self.allocated.saturating_add(bytes as u64);
        if allocated > self.budget.bytes {
            return Err(Exhausted::Bytes);
        }
        self.allocated = allocated;
        self.peak = self.peak.max(allocated);
        Ok(())
    }

    /// Returns memory to the budget.
    pub(super) const fn release(&mut self, bytes: usize) {
        self.allocated = self.allocated.saturating_sub(bytes as u64);
    }

    /// Makes room for `more` items. A list grows by at least a sixteenth of its length, not by
    /// doubling, so little memory is unused. The system can move large blocks without copying them.
    #[inline]
    pub(super) fn reserve<T>(&mut self, items: &mut Vec<T>, more: usize) -> Result<(), Exhausted> {
        if items.capacity() - items.len() < more { self.grow(items, more) } else { Ok(()) }
    }

    #[cold]
    fn grow<T>(&mut self, items: &mut Vec<T>, more: usize) -> Result<(), Exhausted> {
        let before = items.capacity();
        let more = more.max(items.len() / 16).max(16);
        let wanted = items.len() + more - before;
        self.allocate(wanted * size_of::<T>())?;
        items.reserve_exact(more);
        // The allocator may return a larger block than requested; the excess is counted but
        // never refused.
        self.allocated += ((items.capacity() - before - wanted) * size_of::<T>()) as u64;
        Ok(())
    }

    #[inline]
    pub(super) fn push<T>(&mut self, items: &mut Vec<T>, item: T) -> Result<(), Exhausted> {
        self.reserve(items, 1)?;
        items.push(item);
        Ok(())
    }

    #[inline]
    pub(super) fn extend(&mut self, items: &mut Vec<u64>, more: &[u64]) -> Result<(), Exhausted> {
        self.reserve(items, more.len())?;
        items.extend_from_slice(more);
        Ok(())
    }
}

/// Number of bytes that a list occupies.
pub(super) const fn bytes<T>(items: &Vec<T>) -> usize {
    items.capacity() * size_of::<T>()
}
