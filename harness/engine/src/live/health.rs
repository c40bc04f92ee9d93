//! Checks of the harness that the driver performs.

use tribunal_history::{Check, Nanos, Record};

use crate::judge::Stall;

/// Name of the row that fails if a run has left something behind.
pub const CLEANED_UP: &str = "cleaned up";

/// Errors during the teardown of a run.
#[derive(Debug, Default)]
pub(super) struct TearDownErrors {
    /// Error while faults were healed.
    pub(super) healing: Option<String>,
    /// Error while logs were collected.
    pub(super) collecting: Option<String>,
    /// Error while nodes and networks were removed.
    pub(super) tear_down: Option<String>,
}

impl TearDownErrors {
    /// All errors, in order.
    pub(super) fn errors(self) -> Vec<String> {
        [self.healing, self.collecting, self.tear_down].into_iter().flatten().collect()
    }
}

/// Rows of the health table. `lost` is the reason for losing events, if any were lost; `gap` is the
/// longest time in which this process was not scheduled.
pub(super) fn health(
    tear_down_errors: &TearDownErrors,
    lost: Option<&str>,
    gap: Nanos,
    record: &Record,
) -> Vec<Check> {
    let operations = (record.history.len() / 2).max(1);
    let memory = record.history.bytes() / operations;
    let row = |name: &str, passed, figure: String| Check {
        name: name.into(),
        passed: Some(passed),
        figure,
        remedy: String::new(),
        shared: false,
    };
    // The details are in the run's harness error.
    let step = |name, failed: &Option<String>, good: &str| {
        row(name, failed.is_none(), if failed.is_none() { good } else { "no" }.into())
    };
    vec![
        row("events lost", lost.is_none(), lost.unwrap_or("0").into()),
        step("healed", &tear_down_errors.healing, "no fault left in force"),
        step(CLEANED_UP, &tear_down_errors.tear_down, "nothing left"),
        row("longest scheduling gap", gap <= Stall::GAP_MAX, gap.to_string()),
        Check { passed: None, ..row("memory per operation", true, format!("{memory} bytes")) },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn healing_and_clean_up_are_reported_separately() {
        let failed = || Some("it failed".to_owned());
        for (tear_down_errors, healed, cleaned) in [
            (TearDownErrors::default(), true, true),
            (TearDownErrors { healing: failed(), ..TearDownErrors::default() }, false, true),
            (TearDownErrors { collecting: failed(), ..TearDownErrors::default() }, true, true),
            (TearDownErrors { tear_down: failed(), ..TearDownErrors::default() }, true, false),
        ] {
            let rows = health(&tear_down_errors, None, Nanos::ZERO, &Record::default());
            let passed = |name| rows.iter().find(|row| row.name == name).unwrap().passed;
            assert_eq!(passed("healed"), Some(healed), "{tear_down_errors:?}");
            assert_eq!(passed("cleaned up"), Some(cleaned), "{tear_down_errors:?}");
        }
    }
}
