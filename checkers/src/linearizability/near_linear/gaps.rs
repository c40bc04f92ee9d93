//! Assigns crashed writes to *gaps*: versions of an object that no completed write created.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

/// A version that no completed write created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Gap {
    /// Number of the version.
    pub version: u32,
    /// Value of the version; `None` if no read returned it.
    pub value: Option<ValueId>,
    /// First end of the operations that must come after this version. The write that created the
    /// version began before this end.
    pub end: u64,
}

/// A crashed write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Crashed {
    /// Number that the caller uses for the write.
    pub position: usize,
    /// Value that the write stores.
    pub value: ValueId,
    /// Moment of the invocation.
    pub begin: u64,
    /// The only version that the write can have created, if it is a conditional write.
    pub only: Option<u32>,
}

/// Assigns a crashed write to each gap; returns pairs of version and position. If this is
/// impossible, returns the index of the first gap without a write. `gaps` ascend by version, and so
/// do their ends. Takes O(n log n) time.
///
/// *Exact.* A conditional write can have created only one version, and is best used there: any
/// other write used instead stays available for another gap. An unconditional write that fits a gap
/// also fits every later gap with the same value, and every later gap without a known value. So
/// gaps with a known value are filled first, in order, each with the write that began last among
/// those that fit. The sets of writes that can fill these gaps are the independent sets of a
/// transversal matroid, and this choice is its basis with the latest beginnings. So for every
/// moment, it leaves unused as many as possible of the writes that had begun by then. The gaps
/// without a known value accept any value, and are then filled in order.
pub(crate) fn fill(gaps: &[Gap], crashed: &[Crashed]) -> Result<Vec<(u32, usize)>, usize> {
    let mut made: Vec<Option<usize>> = vec![None; gaps.len()];
    let mut by_value: HashMap<ValueId, Fitting, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x6761_7073));
    let mut crashed: Vec<&Crashed> = crashed.iter().collect();
    crashed.sort_by_key(|write| write.begin);
    for (number, write) in crashed.iter().enumerate() {
        let Some(version) = write.only else {
            by_value.entry(write.value).or_default().writes.push(number);
            continue;
        };
        if let Ok(gap) = gaps.binary_search_by_key(&version, |gap| gap.version) {
            let fits = gaps[gap].value.is_none_or(|value| value == write.value)
                && write.begin <= gaps[gap].end;
            made[gap] = made[gap].or(fits.then_some(number));
        }
    }
    let mut used = vec![false; crashed.len()];
    for (at, gap) in gaps.iter().enumerate() {
        let (Some(value), None) = (gap.value, made[at]) else { continue };
        let fitting = by_value.get_mut(&value);
        let last = fitting.and_then(|fitting| fitting.take_last(&crashed, gap.end)).ok_or(at)?;
        made[at] = Some(last);
        used[last] = true;
    }
    let mut left =
        (0..crashed.len()).filter(|number| crashed[*number].only.is_none() && !used[*number]);
    for (at, gap) in gaps.iter().enumerate().filter(|(_, gap)| gap.value.is_none()) {
        if made[at].is_none() {
            let first = left.next().filter(|first| crashed[*first].begin <= gap.end);
            made[at] = Some(first.ok_or(at)?);
        }
    }
    let versions = gaps.iter().map(|gap| gap.version);
    Ok(versions
        .zip(made.into_iter().flatten().map(|number| crashed[number].position))
        .collect::<Vec<_>>())
}

/// Crashed writes of one value, in the order in which they began.
#[derive(Default)]
struct Fitting {
    /// All writes of the value; those before index `next` have been examined.
    writes: Vec<usize>,
    next: usize,
    /// Writes that fit and are unused, in the order in which they began.
    open: Vec<usize>,
}

impl Fitting {
    /// Removes and returns the write that began last among the unused ones that began by `end`.
    /// `end` must not decrease between calls.
    fn take_last(&mut self, crashed: &[&Crashed], end: u64) -> Option<usize> {
        while let Some(number) = self.writes.get(self.next).filter(|at| crashed[**at].begin <= end)
        {
            self.open.push(*number);
            self.next += 1;
        }
        self.open.pop()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tribunal_history::{Random, Seed};

    fn value(number: u64) -> ValueId {
        ValueId::small(number as u32).unwrap()
    }

    fn fits(gap: &Gap, write: &Crashed) -> bool {
        gap.value.is_none_or(|value| value == write.value)
            && write.begin <= gap.end
            && write.only.is_none_or(|version| version == gap.version)
    }

    /// Whether some assignment fills all gaps; tries every assignment.
    fn can_fill(gaps: &[Gap], crashed: &[Crashed], used: u32) -> bool {
        let Some((gap, rest)) = gaps.split_first() else { return true };
        (0..crashed.len()).any(|at| {
            used & (1 << at) == 0
                && fits(gap, &crashed[at])
                && can_fill(rest, crashed, used | 1 << at)
        })
    }

    fn random_gaps(random: &mut Random) -> (Vec<Gap>, Vec<Crashed>) {
        let kinds = random.between(1, 3);
        let mut end = 0;
        let gaps = (0..random.between(1, 5))
            .map(|version| {
                end += random.below(4);
                let value = random.chance(1, 2).then(|| value(random.below(kinds)));
                Gap { version: 2 * version as u32, value, end }
            })
            .collect();
        let crashed = (0..random.between(1, 7) as usize)
            .map(|position| Crashed {
                position,
                value: value(random.below(kinds)),
                begin: random.below(8),
                only: random.chance(1, 4).then(|| random.below(8) as u32),
            })
            .collect();
        (gaps, crashed)
    }

    #[test]
    fn gaps_are_filled_whenever_possible() {
        let mut draw = Seed(23).random();
        let (mut filled, rounds) = (0, 20_000);
        for _ in 0..rounds {
            let (gaps, crashed) = random_gaps(&mut draw);
            let result = fill(&gaps, &crashed);
            assert_eq!(result.is_ok(), can_fill(&gaps, &crashed, 0), "{gaps:?} {crashed:?}");
            let Ok(made) = result else { continue };
            filled += 1;
            let mut used: Vec<usize> = made.iter().map(|(_, position)| *position).collect();
            used.sort_unstable();
            used.dedup();
            assert!(made.len() == gaps.len() && used.len() == gaps.len());
            for ((version, position), gap) in made.iter().zip(&gaps) {
                assert!(*version == gap.version && fits(gap, &crashed[*position]));
            }
        }
        assert!(filled > rounds / 10 && filled < rounds * 9 / 10, "{filled} of {rounds}");
    }
}
