//! All sums of a fixed number and subsets of other numbers, as a union of intervals.

/// Maximum number of intervals in a union.
const INTERVALS_MAX: usize = 1 << 16;

/// Maximum number of intervals visited in total.
const STEPS_MAX: u64 = 50_000_000;

/// Maximum number of entries in [`Origins::parts`], besides two for each number.
const PARTS_MAX: usize = 1 << 20;

/// Record of the number with which each sum was first reached.
pub(crate) struct Origins {
    base: i128,
    deltas: Vec<i64>,
    /// Disjoint closed intervals of sums, ascending, each with a position in `deltas`. Without that
    /// number, a sum in the interval is one that was reached before.
    parts: Vec<(i128, i128, usize)>,
}

impl Origins {
    /// Positions, ascending, of the numbers that make `sum` with the fixed one. O(n log parts).
    pub(crate) fn subset(&self, mut sum: i128) -> Vec<usize> {
        let mut subset = Vec::new();
        while sum != self.base && subset.len() < self.deltas.len() {
            let place = self.parts.partition_point(|(_, high, _)| *high < sum);
            let Some(&(_, _, position)) = self.parts.get(place) else { break };
            subset.push(position);
            sum -= i128::from(self.deltas[position]);
        }
        subset.sort_unstable();
        subset
    }
}

/// Sums of a fixed number and any subset of other numbers.
pub(crate) enum Sums {
    /// All sums, as disjoint closed intervals, ascending, with gaps between them; and their
    /// origins, unless these were too many to keep.
    Exact(Vec<(i128, i128)>, Option<Origins>),
    /// Too many sums to list. Every sum is between `low` and `high`, at a distance from `low` that
    /// is a multiple of `step`, but not every such number is a sum.
    Within { low: i128, high: i128, step: u128 },
}

/// Whether a number is a sum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Membership {
    Yes,
    No,
    /// Unknown, because the sums were too many to list.
    Open,
}

impl Sums {
    /// Computes the sums of `base` and any subset of `deltas`.
    ///
    /// Adds one number after another to the union, the small ones first, so that intervals merge
    /// early: O(n · intervals). Numbers of bounded size give few intervals for any n. Other input
    /// is limited by [`INTERVALS_MAX`] and [`STEPS_MAX`], because the subset sum problem is
    /// NP-complete.
    pub(crate) fn new(base: i128, deltas: Vec<i64>) -> Sums {
        let mut order: Vec<usize> = (0..deltas.len()).filter(|at| deltas[*at] != 0).collect();
        order.sort_by_key(|at| (deltas[*at].unsigned_abs(), deltas[*at]));
        let (mut parts, parts_max) = (Vec::new(), PARTS_MAX + 2 * deltas.len());
        let mut union = vec![(base, base)];
        let mut steps = 0_u64;
        for position in order {
            steps += union.len() as u64 * 2;
            let larger = with_shifted(&union, i128::from(deltas[position]));
            if parts.len() <= parts_max {
                each_new_part(&union, &larger, &mut |low, high| parts.push((low, high, position)));
            }
            union = larger;
            if union.len() > INTERVALS_MAX || steps > STEPS_MAX {
                return Sums::within(base, &deltas);
            }
        }
        parts.sort_unstable();
        Sums::Exact(union, (parts.len() <= parts_max).then_some(Origins { base, deltas, parts }))
    }

    /// Origins of the sums; `None` if they were too many to keep.
    pub(crate) const fn origins(&self) -> Option<&Origins> {
        match self {
            Sums::Exact(_, origins) => origins.as_ref(),
            Sums::Within { .. } => None,
        }
    }

    /// Bounds and greatest common divisor of the sums, without the sums themselves.
    fn within(base: i128, deltas: &[i64]) -> Sums {
        let sum = |sign: i64| -> i128 {
            deltas.iter().filter(|one| one.signum() == sign).map(|one| i128::from(*one)).sum()
        };
        let step = deltas.iter().fold(0, |step, delta| gcd(step, u128::from(delta.unsigned_abs())));
        Sums::Within { low: base + sum(-1), high: base + sum(1), step }
    }

    /// Whether `number` is a sum. O(log intervals).
    pub(crate) fn contains(&self, number: i128) -> Membership {
        match self {
            Sums::Exact(union, _) => {
                let place = union.partition_point(|(_, high)| *high < number);
                match union.get(place).is_some_and(|(low, _)| *low <= number) {
                    true => Membership::Yes,
                    false => Membership::No,
                }
            }
            Sums::Within { low, high, .. } if number < *low || number > *high => Membership::No,
            Sums::Within { low, step, .. } => match number.abs_diff(*low).checked_rem(*step) {
                Some(0) | None => Membership::Open,
                Some(_) => Membership::No,
            },
        }
    }

    /// Text such as `3 to 7, or 12`.
    pub(crate) fn describe(&self) -> String {
        match self {
            Sums::Within { low, high, step } => {
                format!("between {low} and {high}, in steps of {step}")
            }
            Sums::Exact(union, _) => {
                let mut parts: Vec<String> = union
                    .iter()
                    .take(6)
                    .map(|(low, high)| match low == high {
                        true => low.to_string(),
                        false => format!("{low} to {high}"),
                    })
                    .collect();
                if union.len() > parts.len() {
                    parts.push(format!("… up to {}", union[union.len() - 1].1));
                }
                parts.join(", or ")
            }
        }
    }

    pub(crate) fn bytes(&self) -> u64 {
        match self {
            Sums::Exact(union, origins) => {
                let parts = origins.as_ref().map_or(0, |origins| size_of_val(&origins.parts[..]));
                (size_of_val(&union[..]) + parts) as u64
            }
            Sums::Within { .. } => 0,
        }
    }
}

/// Union of the intervals and of the same intervals moved by `delta`. O(intervals).
fn with_shifted(union: &[(i128, i128)], delta: i128) -> Vec<(i128, i128)> {
    let mut merged: Vec<(i128, i128)> = Vec::with_capacity(union.len() * 2);
    let (mut stay, mut move_) = (0, 0);
    while stay < union.len() || move_ < union.len() {
        let shifted = union.get(move_).map(|(low, high)| (low + delta, high + delta));
        let next = match (union.get(stay), shifted) {
            (Some(one), Some(other)) if *one <= other => {
                stay += 1;
                *one
            }
            (_, Some(other)) => {
                move_ += 1;
                other
            }
            (one, None) => {
                stay += 1;
                *one.expect("invariant: one of the two is left")
            }
        };
        match merged.last_mut() {
            Some(last) if next.0 <= last.1 + 1 => last.1 = last.1.max(next.1),
            _ => merged.push(next),
        }
    }
    merged
}

/// Calls `found` with each interval that `larger` has beyond `union`, which it contains.
fn each_new_part(
    union: &[(i128, i128)],
    larger: &[(i128, i128)],
    found: &mut dyn FnMut(i128, i128),
) {
    let mut old = union.iter().peekable();
    for &(mut from, high) in larger {
        while let Some((low, end)) = old.next_if(|(low, _)| *low <= high) {
            if from < *low {
                found(from, low - 1);
            }
            from = end + 1;
        }
        if from <= high {
            found(from, high);
        }
    }
}

fn gcd(mut one: u128, mut other: u128) -> u128 {
    while other != 0 {
        (one, other) = (other, one % other);
    }
    one
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tribunal_history::Seed;

    use super::*;

    #[test]
    fn the_union_contains_exactly_the_sums_of_all_subsets() {
        for number in 0..2_000 {
            let mut random = Seed(3).child_at("sums", number).random();
            let width = [3, 30, 3_000][number as usize % 3];
            let deltas: Vec<i64> = (0..random.below(9))
                .map(|_| random.below(2 * width + 1) as i64 - width as i64)
                .collect();
            let base = i128::from(random.below(100)) - 50;
            let expected: BTreeSet<i128> = (0..1_u32 << deltas.len())
                .map(|set| {
                    let chosen = deltas.iter().enumerate().filter(|(at, _)| set >> at & 1 == 1);
                    base + chosen.map(|(_, delta)| i128::from(*delta)).sum::<i128>()
                })
                .collect();
            let (sums, rough) = (Sums::new(base, deltas.clone()), Sums::within(base, &deltas));
            for sum in &expected {
                let subset = sums.origins().unwrap().subset(*sum);
                assert!(subset.is_sorted_by(|one, next| one < next), "{deltas:?} {subset:?}");
                assert_eq!(
                    base + subset.iter().map(|at| i128::from(deltas[*at])).sum::<i128>(),
                    *sum
                );
            }
            let (low, high) = (expected.first().unwrap(), expected.last().unwrap());
            for candidate in low - 3..=high + 3 {
                let is = expected.contains(&candidate);
                let exact = if is { Membership::Yes } else { Membership::No };
                assert_eq!(sums.contains(candidate), exact, "{base} {deltas:?} {candidate}");
                assert!(!is || rough.contains(candidate) == Membership::Open);
            }
        }
    }

    #[test]
    fn too_many_sums_are_judged_by_their_bounds() {
        let powers: Vec<i64> = (0..62).map(|power| 1_i64 << power).map(|one| one | 1).collect();
        let sums = Sums::new(0, powers.iter().map(|one| one * 2).collect());
        assert_eq!(sums.contains(3), Membership::No);
        assert_eq!(sums.contains(-2), Membership::No);
        assert_eq!(sums.contains(1 << 60), Membership::Open);
        let many = Sums::new(0, (0..100_000).map(|one| one % 11 - 5).collect());
        assert!(matches!(many, Sums::Exact(union, Some(_)) if union.len() == 1));
    }
}
