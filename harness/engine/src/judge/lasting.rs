//! Violations of a prefix that no later event can explain.

use tribunal_checkers::Checker;
use tribunal_history::properties::Property;
use tribunal_history::{FaultRecord, Finding, Injection, Nanos};

/// Time after which all reports about a moment have arrived.
const SETTLE_TIME: Nanos = Nanos::from_secs(1);

/// Anomalies of a checker that last.
pub(super) fn lasting_anomalies(
    checker: &dyn Checker,
    has_unique_values: bool,
) -> Vec<&'static str> {
    let property = Property::of(checker.name());
    let mut anomalies = checker.anomalies();
    anomalies.retain(|anomaly| property.lasts(anomaly, has_unique_values));
    anomalies
}

/// Whether a violation does not depend on `end`, the end of its prefix. If its checker measures
/// time, a moment without a fault must follow it, at least [`SETTLE_TIME`] before the end.
pub(super) fn is_settled(violation: &Finding, faults: &[FaultRecord], end: Nanos) -> bool {
    if !violation.property().measures_time {
        return true;
    }
    let Some(at) = violation.at else { return false };
    let covers = |fault: &FaultRecord, moment| {
        fault.begun.is_some_and(|begun| begun <= moment)
            && !matches!(fault.injection, Some(Injection::Skipped(_)))
            && fault.healed.is_none_or(|healed| healed > moment)
    };
    let heals = faults.iter().filter_map(|fault| fault.healed).filter(|healed| *healed > at);
    let mut moments = heals.chain([at]).filter(|moment| *moment + SETTLE_TIME <= end);
    moments.any(|moment| !faults.iter().any(|fault| covers(fault, moment)))
}
