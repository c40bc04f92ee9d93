//! Exact percentiles. The functions take linear time, and may reorder their values.

/// Percentile by nearest rank, for `percent` from 1 to 100; `None` for no values. The 50th is the
/// lower one of two values in the middle.
pub(crate) fn percentile(values: &mut [u64], percent: usize) -> Option<u64> {
    ranked(values, (values.len() * percent).div_ceil(100).checked_sub(1)?)
}

/// As [`percentile`], for sorted values with the number of times that each occurs.
pub(crate) fn counted_percentile(values: &[(u64, u64)], percent: u64) -> Option<u64> {
    let rank = (values.iter().map(|(_, count)| count).sum::<u64>() * percent).div_ceil(100);
    let mut seen = 0;
    let reaches = |(_, count): &&(u64, u64)| {
        seen += count;
        seen >= rank
    };
    values.iter().find(reaches).map(|(value, _)| *value)
}

/// Median that is the higher one of two values in the middle; `None` for no values.
pub(crate) fn upper_median(values: &mut [u64]) -> Option<u64> {
    ranked(values, values.len() / 2)
}

fn ranked(values: &mut [u64], position: usize) -> Option<u64> {
    (position < values.len()).then(|| *values.select_nth_unstable(position).1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_medians_differ_for_an_even_count() {
        let both = |values: &mut [u64]| (percentile(values, 50), upper_median(values));
        assert_eq!(both(&mut [4, 1, 3, 2]), (Some(2), Some(3)));
        assert_eq!(both(&mut [3, 1, 2]), (Some(2), Some(2)));
        assert_eq!(both(&mut []), (None, None));
    }
}
