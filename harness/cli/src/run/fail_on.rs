//! `--fail-on`: the results that give a nonzero exit code.

use crate::exit::Exit;
use crate::run::FailOn;

/// Exit after applying `--fail-on`: a result that this flag does not name becomes [`Exit::Valid`].
pub(crate) fn after_fail_on(exit: Exit, fail_on: &[FailOn]) -> Exit {
    let named = |kind| fail_on.is_empty() || fail_on.contains(&kind);
    match exit {
        Exit::Invalid if !named(FailOn::Invalid) => Exit::Valid,
        Exit::Unknown if !named(FailOn::Unknown) => Exit::Valid,
        Exit::Harness if !named(FailOn::Harness) => Exit::Valid,
        other => other,
    }
}

/// Exit of a run after applying `--fail-on`. `is_missed` tells whether the run missed a threshold,
/// which a more severe `exit` hides, and which counts even if the flag accepts that exit.
pub(crate) fn counted_exit(exit: Exit, is_missed: bool, fail_on: &[FailOn]) -> Exit {
    after_fail_on(exit, fail_on).merge(if is_missed { Exit::Threshold } else { Exit::Valid })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fail_on_accepts_the_results_that_it_does_not_name() {
        use FailOn::{Harness, Invalid};
        for (exit, fail_on, ends) in [
            (Exit::Unknown, &[Invalid, Harness][..], Exit::Valid),
            (Exit::Invalid, &[Invalid, Harness], Exit::Invalid),
            (Exit::Harness, &[Invalid, Harness], Exit::Harness),
            (Exit::Harness, &[Invalid], Exit::Valid),
            (Exit::Unknown, &[], Exit::Unknown),
            (Exit::Interrupted, &[Invalid], Exit::Interrupted),
            (Exit::Bug, &[Invalid], Exit::Bug),
        ] {
            assert_eq!(after_fail_on(exit, fail_on), ends, "{exit:?} with {fail_on:?}");
        }
    }

    #[test]
    fn a_missed_threshold_counts_whatever_fail_on_says() {
        for (exit, fail_on, ends) in [
            (Exit::Threshold, &[FailOn::Invalid][..], Exit::Threshold),
            (Exit::Unknown, &[FailOn::Invalid], Exit::Threshold),
            (Exit::Invalid, &[FailOn::Harness], Exit::Threshold),
            (Exit::Unknown, &[], Exit::Unknown),
            (Exit::Invalid, &[FailOn::Invalid], Exit::Invalid),
            (Exit::Interrupted, &[FailOn::Invalid], Exit::Interrupted),
        ] {
            assert_eq!(counted_exit(exit, true, fail_on), ends, "{exit:?} with {fail_on:?}");
        }
    }
}
