//! Exact percentiles, for Tribunal's own crates. `percent` is at most 100, and no values give
//! `None`.

/// Percentile by nearest rank, for `percent` from 1. The 50th is the lower one of two values in the
/// middle. It takes linear time, and may reorder the values.
pub fn percentile(values: &mut [u64], percent: u8) -> Option<u64> {
    let position = nearest_rank(values.len() as u64, percent).checked_sub(1)?;
    Some(*values.select_nth_unstable(position as usize).1)
}

/// As [`percentile`], for sorted values with the number of times that each occurs.
pub fn counted_percentile(values: &[(u64, u64)], percent: u8) -> Option<u64> {
    let rank = nearest_rank(values.iter().map(|(_, count)| count).sum(), percent);
    let mut seen = 0;
    let reaches = |(_, count): &&(u64, u64)| {
        seen += count;
        seen >= rank
    };
    values.iter().find(reaches).map(|(value, _)| *value)
}

/// Percentile as Jepsen and Maelstrom print it: of n sorted values the one at position
/// ⌊n · percent / 100⌋, or else the last. The 50th is the higher one of two values in the middle.
pub fn jepsen_percentile<T>(sorted: &[T], percent: u8) -> Option<&T> {
    sorted.get(sorted.len() * usize::from(percent) / 100).or(sorted.last())
}

fn nearest_rank(count: u64, percent: u8) -> u64 {
    (count * u64::from(percent)).div_ceil(100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_medians_differ_for_an_even_count() {
        let both = |sorted: &[u64]| {
            let mut reversed: Vec<u64> = sorted.iter().rev().copied().collect();
            (percentile(&mut reversed, 50), jepsen_percentile(sorted, 50).copied())
        };
        assert_eq!(both(&[1, 2, 3, 4]), (Some(2), Some(3)));
        assert_eq!(both(&[1, 2, 3]), (Some(2), Some(2)));
        assert_eq!(both(&[]), (None, None));
    }

    #[test]
    fn counted_values_have_the_percentiles_of_repeated_ones() {
        for percent in 1..=100 {
            let expected = percentile(&mut [9, 5, 5, 2, 5, 9, 2], percent);
            assert_eq!(counted_percentile(&[(2, 2), (5, 3), (9, 2)], percent), expected);
        }
        assert_eq!(counted_percentile(&[], 50), None);
    }
}
