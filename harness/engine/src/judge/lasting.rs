//! Table of the violations that *last*: if a prefix of a record has one, the same checker finds a
//! violation in the whole record. docs/design/online.md gives the reasons.

use tribunal_checkers::{Checker, JOB_NEVER_ENDS};
use tribunal_history::{FaultRecord, Finding, Injection, Nanos};

pub(super) const LINEARIZABLE: &str = "linearizable";
pub(super) const NOTHING_INVENTED: &str = "nothing-invented";
pub(super) const NO_CRASH: &str = "no-crash";
/// Time after which all reports about a moment have arrived.
const SETTLE_TIME: Nanos = Nanos::from_secs(1);

/// Anomalies of a checker that last. A checker that the table lacks has none.
pub(super) fn lasting_anomalies(
    checker: &dyn Checker,
    has_unique_values: bool,
) -> Vec<&'static str> {
    let passing = passing_anomalies(checker.name(), has_unique_values);
    let mut anomalies = checker.anomalies();
    anomalies.retain(|anomaly| passing.is_some_and(|passing| !passing.contains(anomaly)));
    anomalies
}

/// Whether a violation lasts in a history of whose end nothing is known.
pub fn outlasts_cut(violation: &Finding) -> bool {
    let Finding { checker, anomaly, .. } = violation;
    !measures_time(checker)
        && passing_anomalies(checker, false).is_some_and(|it| !it.contains(&anomaly.as_str()))
}

/// Anomalies of a checker that do not last; `None` for all.
fn passing_anomalies(checker: &str, has_unique_values: bool) -> Option<&'static [&'static str]> {
    Some(match checker {
        "linearizable" | "regular" | "bounded-staleness" | "agreement" | "validity" => &[],
        "all-or-nothing" | "bank" | "counter" | "echo" | "nothing-invented" => &[],
        "unique-ids" | "catalog" | "exclusive" | "fenced" | "non-blocking" | "dead-workers" => &[],
        "no-crash" | "one-leader" | "one-at-a-time" | "ends-within" => &[],
        "watch" | "causal-reverse" => &[],
        // Without real time, a later write can explain a read.
        "isolation" => &["garbage-read"],
        "sequential-consistency"
        | "sequential-per-key"
        | "causal-consistency"
        | "causal-convergence"
        | "pram"
        | "session-guarantees"
            if has_unique_values =>
        {
            &["value from nowhere"]
        }
        // The element may still arrive.
        "total-queue" | "set-full" => &["lost element"],
        "log" => &["group skip"],
        // A later fault gives the job more time.
        "word-count" => &[JOB_NEVER_ENDS],
        // These are shares of the whole run.
        "failure-detector" => &["wrong suspicions"],
        "listings" => &["living instance removed", "black hole"],
        _ => return None,
    })
}

/// Whether the checker reports this anomaly in the whole record under the same name, whatever else
/// it finds. Another anomaly may end up hidden behind one that the claim allows.
pub(super) fn keeps_its_name(checker: &str, anomaly: &str) -> bool {
    matches!(
        (checker, anomaly),
        ("listings", "dead instance listed")
            | ("fenced", "token went back")
            | ("no-crash", "unasked exit")
            | ("isolation", "G1a" | "duplicate-elements" | "internal")
    )
}

/// Whether the checker goes on after its first anomaly, and has a finding for each.
pub(super) fn names_all(checker: &str) -> bool {
    checker == "isolation"
}

/// Way to look behind the first violation of a checker.
pub(super) enum SearchMethod {
    /// Judge the nodes that did not crash.
    OtherNodes,
    /// Judge each key alone.
    EachKey,
    /// Take answers back in the whole history.
    AllKeys,
}

impl SearchMethod {
    /// `None` if the checker cannot judge parts of a record.
    pub(super) fn of(checker: &str) -> Option<SearchMethod> {
        Some(match checker {
            NO_CRASH => SearchMethod::OtherNodes,
            LINEARIZABLE | "regular" | "set" | "set-full" | "total-queue" => SearchMethod::EachKey,
            "bank" | "watch" | "bounded-staleness" | "session-guarantees" => SearchMethod::AllKeys,
            "sequential-consistency" | "sequential-per-key" => SearchMethod::AllKeys,
            "causal-consistency" | "causal-convergence" | "pram" => SearchMethod::AllKeys,
            _ => return None,
        })
    }
}

/// Whether the checker measures spans of time. It takes the end of a prefix for the end of every
/// open span, so its violations last only when those around them have really ended.
pub(super) fn measures_time(checker: &str) -> bool {
    ["ends-within", "one-at-a-time", "failure-detector", "listings", "dead-workers", "exclusive"]
        .contains(&checker)
}

/// Whether a violation does not depend on `end`, the end of its prefix. If its checker measures
/// time, a moment without a fault must follow it, at least [`SETTLE_TIME`] before the end.
pub(super) fn is_settled(violation: &Finding, faults: &[FaultRecord], end: Nanos) -> bool {
    if !measures_time(&violation.checker) {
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

/// Whether the checker judges the nodes. Other checkers without a promise are the caller's own,
/// whatever their names.
pub(super) fn is_of_nodes(checker: &str) -> bool {
    [NO_CRASH, "one-leader", "failure-detector"].contains(&checker)
}
