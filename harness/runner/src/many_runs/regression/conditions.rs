//! Conditions without which the failure of a regression test cannot show.

use tribunal_cluster::Secrets;
use tribunal_history::anomalies::{FAILED_ASSERTION, FAILED_CHECK, FAILED_COMMAND, UNAVAILABLE};
use tribunal_history::assertions::AssertionKind;
use tribunal_history::{Argument, Effect, FaultRecord, Record, RunPlan, Verdict};

use crate::one_run::plan::regression_file::Head;
use crate::one_run::run::FinishedRun;
use crate::one_run::workload::command_checker::has_passed;
use crate::released::regression_head::property_and_anomaly;

/// Reason why a run without a violation says nothing about the failure of its test.
pub(super) fn unmet(head: &Head, run: &FinishedRun) -> Option<String> {
    let (property, anomaly) = match &head.signature {
        Some(signature) => (&*signature.property, &*signature.anomaly),
        None => property_and_anomaly(&head.failure)?,
    };
    let is_met = match anomaly {
        FAILED_ASSERTION => {
            let must_be_evaluated = |kind| kind != AssertionKind::Unreachable;
            let all = run.assertions();
            match all.iter().find(|it| it.checker() == property) {
                Some(own) if !own.kind.can_fail() => false,
                Some(own) => own.first_true.is_some() || !must_be_evaluated(own.kind),
                None => !head.assertion_kind.is_none_or(must_be_evaluated),
            }
        }
        FAILED_COMMAND | UNAVAILABLE => has_passed(&run.record.history, property),
        FAILED_CHECK => {
            let mut findings = run.trial.findings.iter();
            findings.any(|it| it.checker == property && it.verdict == Verdict::Valid)
        }
        _ => return None,
    };
    if run.trial.expected.iter().any(|it| it.finding.checker == property) {
        return Some(format!("{property} still fails, but the claim now allows that"));
    }
    // The failure itself may be a known finding.
    let has_failed = run.trial.violations().any(|it| it.checker == property);
    (!is_met && !has_failed).then(|| match (anomaly, head.assertion_kind) {
        _ if property.contains(Secrets::MASK) => {
            format!("the archive has masked a part of {property}; complete it in the test's file")
        }
        (FAILED_ASSERTION, Some(_)) => {
            format!("no program evaluated {property}; check that the build reports assertions")
        }
        (FAILED_ASSERTION, None) => format!(
            "no program evaluated {property}; check that the build reports assertions, or, if it \
             must never be reached, add \"assertion_kind\": \"unreachable\" to the file"
        ),
        _ => format!("{property} did not pass; check that the folder still has it"),
    })
}

/// Number of the faults of a run that had an effect, and are of a kind that the test has. If the
/// test names arguments, a fault that only draws one was no part of the failure.
pub(super) fn effective_faults(test: &RunPlan, record: &Record) -> usize {
    let (planned, aims) = test.to_released();
    let is_named =
        |effect: &Effect| matches!(effect, Effect::Own { argument: Some(Argument::Named(_)), .. });
    let names_arguments = test.faults.iter().any(|fault| is_named(&fault.effect));
    let counts = |fault: &&FaultRecord| {
        let aim = record.test().aim(fault.planned.id);
        let is_filler = names_arguments && matches!(aim.argument, Some(Argument::Drawn(_)));
        let mut alike =
            planned.schedule.faults.iter().filter(|it| it.family == fault.planned.family);
        !is_filler && alike.any(|it| aims.aim(it.id).own == aim.own)
    };
    record.faults.iter().filter(|fault| fault.is_effective()).filter(counts).count()
}
