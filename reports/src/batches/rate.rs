//! Rate of a failure in a number of runs, with its confidence interval.

/// The 97.5th percentile of the normal distribution, for a two-sided 95 % interval.
const Z: f64 = 1.959_963_984_540_054;

/// Ends of the 95 % score interval of Wilson (1927) for `count` events in `of` runs, from 0 to 1.
/// Unlike the normal approximation, it is valid for few runs and for rates of 0 and 1. `count` is
/// at most `of`. Without runs the interval is 0 to 1.
pub fn rate_interval(count: u64, of: u64) -> (f64, f64) {
    if of == 0 {
        return (0.0, 1.0);
    }
    let (n, p) = (of as f64, count as f64 / of as f64);
    let square = Z * Z;
    let centre = p + square / (2.0 * n);
    let spread = Z * (p * (1.0 - p) / n + square / (4.0 * n * n)).sqrt();
    let scale = 1.0 + square / n;
    // For a rate of 0 or 1, one end of the interval is exactly 0 or 1. Set it directly to avoid
    // rounding errors.
    let from = if count == 0 { 0.0 } else { ((centre - spread) / scale).max(0.0) };
    let to = if count == of { 1.0 } else { ((centre + spread) / scale).min(1.0) };
    (from, to)
}

/// Rate of `count` events in `of` runs with its interval, as `35 % (95 %: 18 to 57 %)`.
pub fn rate_words(count: u64, of: u64) -> String {
    if of == 0 {
        return "no rate".to_owned();
    }
    let (from, to) = rate_interval(count, of);
    let share = percent(count as f64 / of as f64);
    format!("{share} % (95 %: {} to {} %)", percent(from), percent(to))
}

fn percent(share: f64) -> String {
    let percent = share * 100.0;
    let decimals = match percent {
        // Two significant digits, so that a rare failure does not read as 0.
        _ if percent > 0.0 && percent < 0.0995 => (1.0 - percent.log10().floor()) as usize,
        _ if percent > 99.94 && percent < 100.0 => -(100.0 - percent).log10().floor() as usize + 1,
        _ if percent > 0.0 && percent < 9.95 || percent > 90.05 && percent < 100.0 => 1,
        _ => 0,
    };
    format!("{percent:.decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_failure_does_not_read_as_zero() {
        assert_eq!(rate_words(2, 100_000), "0.0020 % (95 %: 0.00055 to 0.0073 %)");
        assert_eq!(rate_words(7, 20), "35 % (95 %: 18 to 57 %)");
    }

    #[test]
    fn a_share_below_all_does_not_read_as_all() {
        assert!(percent(0.9999).starts_with("99.99"), "{}", percent(0.9999));
    }
}
