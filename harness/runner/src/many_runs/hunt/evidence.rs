//! Applies the policy of hunts to the evidence of one.

use std::collections::BTreeSet;

use tribunal_history::GateKind;
use tribunal_reports::hunt::{FindingState, HuntReport};

use super::planned::PlannedHunt;
use crate::failure::Failure;
use crate::many_runs::evidence::{Evidence, HuntPolicy, Policy, RequiredFaults, Topic};
use crate::one_run::context::Context;
use crate::one_run::plan::{PreparedTest, prepare};
use crate::one_run::settings::Settings;

/// Policy of the hunt with this first run, after hunts that tried the `owed` topics in vain.
///
/// # Errors
/// If `run` would refuse the settings.
pub(super) fn policy(
    context: &Context,
    planned: &PlannedHunt,
    first: &PreparedTest,
    owed: BTreeSet<Topic>,
) -> Result<HuntPolicy, Failure> {
    let faults = if planned.fixed.nemesis.is_some() {
        let sample = prepare(&Settings { seed: Some(0), ..planned.fixed.clone() }, context)?;
        RequiredFaults::Each(sample.faults().map(|it| it.name().into()).collect())
    } else if first.claim().rungs.iter().any(|level| !level.faults.is_empty()) {
        RequiredFaults::Any
    } else {
        RequiredFaults::Each(BTreeSet::new())
    };
    Ok(HuntPolicy { faults, owed, has_virtual_time: planned.abilities().has_virtual_time })
}

/// Gives a report its gates: those of the policy, and one for each finding without a result.
pub(super) fn judge(report: &mut HuntReport, policy: &HuntPolicy, evidence: &Evidence) {
    report.coverage = Policy::Hunt(policy).judge(evidence);
    for finding in &report.findings {
        let (what, figure, remedy) = match finding.state {
            FindingState::Unconfirmed => {
                ("violation", "unconfirmed", "its report says what else may have caused it")
            }
            FindingState::Undecided => (
                "earlier finding",
                "undecided",
                "hunt again, which continues the count, or remove its test to dismiss it",
            ),
            _ => continue,
        };
        let gate = GateKind::Other(format!("{what} {}", finding.kind));
        report.coverage.push(gate.check(false, figure, remedy));
    }
}
