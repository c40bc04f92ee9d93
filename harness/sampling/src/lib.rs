//! Choice of what our tests run. Long tests run a quarter of their seeds and cases, or all if the
//! variable `TRIBUNAL_FULL_TESTS` is 1, as in the nightly. Tests that lack a prerequisite [`skip`].

mod skipping;

pub use skipping::{is_met, skip};

use std::ffi::OsStr;
use std::ops::{Add, Div};

/// The share of `count`, rounded up. It also scales a bound on a total over all seeds.
pub fn sample<N: From<u8> + Add<Output = N> + Div<Output = N>>(count: N) -> N {
    (count + N::from(step() - 1)) / N::from(step())
}

/// The share of `cases`, evenly spaced from the first one.
pub fn sample_of<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(step().into())
}

fn step() -> u8 {
    step_for(&std::env::var_os("TRIBUNAL_FULL_TESTS").unwrap_or_default())
}

fn step_for(variable: &OsStr) -> u8 {
    match variable.to_str() {
        Some("" | "0") => 4,
        Some("1") => 1,
        _ => panic!("TRIBUNAL_FULL_TESTS is {variable:?}; set it to 0 or 1"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_never_empty_and_both_forms_agree() {
        for count in 1..10 {
            assert!((1..=count).contains(&sample(count)));
            assert_eq!(sample_of(0..count).count(), sample(count));
        }
    }

    #[test]
    fn full_tests_leave_nothing_out() {
        assert_eq!(step_for("1".as_ref()), 1);
    }

    #[test]
    #[should_panic = "set it to 0 or 1"]
    fn an_unknown_value_is_refused() {
        step_for("yes".as_ref());
    }
}
