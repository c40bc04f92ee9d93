//! Findings of the weaker models, so that all of them use the same sentences.

use tribunal_history::{Call, Cost, Finding, Verdict};

use super::meter::Meter;
use super::phrase::plural;
use super::proof::Proven;
use super::read_sources::ReadSources;
use crate::Malformed;
use crate::checker::plain_finding;
use crate::linearizability::engine::Exhausted;

/// Finding for a history with an operation that the model does not have.
pub(crate) fn malformed(checker: &str, malformed: &Malformed, calls: &[Call]) -> Finding {
    let cost = Cost { operations: calls.len() as u64, ..Cost::default() };
    let summary = format!("could not be judged: {malformed}");
    let finding = plain_finding(checker, Verdict::Unknown, summary, cost);
    Finding { misfit: Some(malformed.misfit()), ..finding }
}

/// *Valid* finding, or *unknown* if the source of a read is ambiguous.
pub(crate) fn holds(
    checker: &str,
    claim: &str,
    read_sources: &ReadSources<'_>,
    meter: &Meter<'_>,
) -> Finding {
    match read_sources.doubt() {
        None => {
            let summary = format!("{claim}: {}", nothing_found(meter.cost()));
            plain_finding(checker, Verdict::Valid, summary, meter.cost())
        }
        Some(doubt) => {
            let summary = format!("could not be judged: {doubt}");
            let mut finding = plain_finding(checker, Verdict::Unknown, summary, meter.cost());
            finding.details.push(
                "this model depends on the writer of each value read, so each must have one \
                 writer; reads of values with one writer show no violation"
                    .to_owned(),
            );
            finding
        }
    }
}

/// Finding for an exhausted budget.
pub(crate) fn exhausted(checker: &str, what: Exhausted, meter: &Meter<'_>) -> Finding {
    let summary = format!("could not be judged: {}", meter.describe(what));
    plain_finding(checker, Verdict::Unknown, summary, meter.cost())
}

/// Finding for a violation, with its proof.
pub(crate) fn violated(checker: &str, claim: &str, proven: Proven, meter: &Meter<'_>) -> Finding {
    let summary = format!("not {claim}: {}", proven.headline);
    Finding {
        anomaly: proven.anomaly.to_owned(),
        subject: proven.subject,
        at: proven.at,
        witness: Some(proven.witness),
        ..plain_finding(checker, Verdict::Invalid, summary, meter.cost())
    }
}

/// Text such as `no violation found in 3 keys, 17 operations`.
pub(crate) fn nothing_found(cost: Cost) -> String {
    let (keys, operations) = (plural(cost.keys, "key"), plural(cost.operations, "operation"));
    format!("no violation found in {keys}, {operations}")
}
