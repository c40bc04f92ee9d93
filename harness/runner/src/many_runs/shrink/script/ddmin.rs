//! Delta debugging: finds a minimal set of items that still fails.

/// Returns a subset of `items` that still fails. No single item can be removed from it, unless the
/// search was stopped early. Tests complements of subsets, first of halves, then of smaller parts.
/// `items` itself must fail.
///
/// Uses *ddmin* of Zeller and Hildebrandt, *Simplifying and Isolating Failure-Inducing Input* (IEEE
/// TSE 2002, §3.2), with complements only: at most O(n²) tests, O(n log n) if few items are needed.
/// Keeps the order. Stops as soon as `fails` returns `None`.
pub(super) fn ddmin<T: Clone>(items: &[T], mut fails: impl FnMut(&[T]) -> Option<bool>) -> Vec<T> {
    let mut kept = items.to_vec();
    if kept.is_empty() {
        return kept;
    }
    match fails(&[]) {
        Some(true) => return Vec::new(),
        Some(false) => {}
        None => return kept,
    }
    let mut parts = 2;
    while kept.len() >= 2 {
        let size = kept.len().div_ceil(parts);
        let mut from = 0;
        let mut shrank = false;
        while from < kept.len() && kept.len() >= 2 {
            let to = (from + size).min(kept.len());
            let rest: Vec<T> = kept[..from].iter().chain(&kept[to..]).cloned().collect();
            match if rest.is_empty() { Some(false) } else { fails(&rest) } {
                Some(true) => (kept, shrank) = (rest, true),
                Some(false) => from = to,
                None => return kept,
            }
        }
        if size == 1 && !shrank {
            break;
        }
        parts = if shrank { parts.saturating_sub(1).max(2) } else { parts * 2 };
        parts = parts.min(kept.len());
    }
    kept
}

#[cfg(test)]
mod tests {
    use tribunal_history::Seed;

    use super::*;

    #[test]
    fn only_the_needed_items_are_left() {
        for number in 0..300 {
            let mut random = Seed(5).child_at("ddmin", number).random();
            let count = random.between(1, 60);
            let items: Vec<u64> = (0..count).collect();
            let needed: Vec<u64> = items.iter().copied().filter(|_| random.chance(1, 9)).collect();
            let mut asked = 0;
            let left = ddmin(&items, |some| {
                asked += 1;
                Some(needed.iter().all(|one| some.contains(one)))
            });
            assert_eq!(left, needed);
            assert!(asked <= 2 * count * count + 10, "{asked} of {count}");
        }
    }

    #[test]
    fn the_result_is_minimal_if_several_subsets_fail() {
        // The test fails with any two of the first ten items.
        let fails = |some: &[u64]| some.iter().filter(|one| **one < 10).count() >= 2;
        let left = ddmin(&(0..40).collect::<Vec<_>>(), |some| Some(fails(some)));
        assert_eq!(left.len(), 2);
        assert!(fails(&left));
    }

    #[test]
    fn stopping_early_keeps_a_failing_subset() {
        let mut patience = 3;
        let left = ddmin(&(0..100).collect::<Vec<u64>>(), |some| {
            patience -= 1;
            (patience >= 0).then(|| some.contains(&77))
        });
        assert_eq!(patience, -1, "no candidate is made after the stop");
        assert!(left.contains(&77) && left.len() < 100 && left.len() > 1);
    }
}
