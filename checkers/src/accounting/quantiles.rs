//! Quantiles of latencies, in the format of Jepsen's tables.

use std::fmt::Write as _;

use tribunal_history::percentile::jepsen_percentile;

/// Quantiles in percent, and their names.
const POINTS: [(u8, &str); 5] = [(0, "0"), (50, "0.5"), (95, "0.95"), (99, "0.99"), (100, "1")];

/// Text such as `lost latency: 0: 12 ms, 0.5: 40 ms, …, 1: 90 ms` for latencies in nanoseconds;
/// `None` if there are none. O(n log n).
pub(crate) fn quantiles(what: &str, mut latencies: Vec<u64>) -> Option<String> {
    latencies.sort_unstable();
    let mut line = format!("{what}:");
    for (number, (percent, name)) in POINTS.iter().enumerate() {
        let latency = jepsen_percentile(&latencies, *percent)?;
        let comma = if number > 0 { "," } else { "" };
        let _ = write!(line, "{comma} {name}: {} ms", latency / 1_000_000);
    }
    Some(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_members_of_the_sample() {
        let sample: Vec<u64> = (1..=100).rev().map(|ms| ms * 1_000_000).collect();
        assert_eq!(
            quantiles("latency", sample).unwrap(),
            "latency: 0: 1 ms, 0.5: 51 ms, 0.95: 96 ms, 0.99: 100 ms, 1: 100 ms"
        );
        assert_eq!(
            quantiles("one", vec![7_999_999]).unwrap(),
            "one: 0: 7 ms, 0.5: 7 ms, 0.95: 7 ms, 0.99: 7 ms, 1: 7 ms"
        );
        assert_eq!(quantiles("none", Vec::new()), None);
    }
}
