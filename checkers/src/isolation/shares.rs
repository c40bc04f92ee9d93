//! Division of the work on a long history between threads. The shares depend only on the history,
//! so no result depends on the number of threads.

use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

/// Number of steps from which work is divided.
pub(super) const STEPS_MIN: usize = 1 << 16;
/// Number of shares of a long history.
const SHARES: usize = 8;

/// Consecutive parts of `0..count`, at least one, in a history of this many steps.
pub(super) fn ranges(count: usize, steps: usize) -> Vec<Range<usize>> {
    let shares = if steps < STEPS_MIN { 1 } else { SHARES };
    (0..shares).map(|share| count * share / shares..count * (share + 1) / shares).collect()
}

/// Results of `work` for each share, in order.
pub(super) fn in_parallel<S: Send, T: Send>(
    mut shares: Vec<S>,
    work: &(dyn Fn(S) -> T + Sync),
) -> Vec<T> {
    if shares.len() < 2 {
        return shares.pop().map(work).into_iter().collect::<Vec<_>>();
    }
    let later = shares.split_off(shares.len() / 2);
    let (mut first, mut second) =
        rayon_core::join(|| in_parallel(shares, work), || in_parallel(later, work));
    first.append(&mut second);
    first
}

/// Calls both functions; at the same time in a history of this many steps, if that is long.
pub(super) fn both(steps: usize, one: &mut (dyn FnMut() + Send), other: &mut (dyn FnMut() + Send)) {
    if steps < STEPS_MIN {
        one();
        other();
    } else {
        rayon_core::join(one, other);
    }
}

/// Numbers that threads fill in. No two threads use the same place.
#[derive(Default)]
pub(super) struct Column(Vec<AtomicU32>);

impl Column {
    pub(super) fn filled(length: usize, number: u32) -> Column {
        Column(vec![number; length].into_iter().map(AtomicU32::new).collect::<Vec<_>>())
    }

    #[inline(always)]
    pub(super) fn get(&self, place: u32) -> u32 {
        self.0[place as usize].load(Ordering::Relaxed)
    }

    #[inline(always)]
    pub(super) fn set(&self, place: u32, number: u32) {
        self.0[place as usize].store(number, Ordering::Relaxed);
    }

    pub(super) fn into_numbers(self) -> Vec<u32> {
        self.0.into_iter().map(AtomicU32::into_inner).collect()
    }
}

/// Set of numbers below a limit, to which threads add.
pub(super) struct Bits(Column);

impl Bits {
    pub(super) fn below(limit: usize) -> Bits {
        Bits(Column::filled(limit.div_ceil(32), 0))
    }

    pub(super) fn add(&self, number: u32) {
        self.0.0[number as usize / 32].fetch_or(1 << (number % 32), Ordering::Relaxed);
    }

    /// False also for a number beyond the limit.
    #[inline(always)]
    pub(super) fn has(&self, number: u32) -> bool {
        let Some(word) = self.0.0.get(number as usize / 32) else { return false };
        word.load(Ordering::Relaxed) >> (number % 32) & 1 == 1
    }
}
