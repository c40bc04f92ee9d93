//! The failure of a regression test, which files up to release 0.1.3 have only as text.

/// Property and anomaly in that text; `None` if it names none.
pub(crate) fn property_and_anomaly(failure: &str) -> Option<(&str, &str)> {
    failure.rsplit_once(": ")
}
