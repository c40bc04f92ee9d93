//! Tells the failure of a regression test from other violations of its runs.

use std::sync::Arc;

use tribunal_reports::known::ListedFinding;

use crate::one_run::identity::Identity;
use crate::one_run::known::{KnownEntry, KnownFindings};
use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::regression_file::Head;
use crate::one_run::run::{FinishedRun, Violation};

/// Keeps the entries for a milder bug from covering the failure of a script. Without final reads,
/// its runs cannot show that it is worse.
pub(super) fn uncover(head: &Head, prepared: &mut PreparedTest) {
    let Some(failure) = head.signature.as_ref().filter(|_| prepared.plan.script.is_some()) else {
        return;
    };
    let known = &prepared.context.known;
    if known.covering(failure).next().is_none() {
        let milder: Vec<&KnownEntry> = known.resembling(failure).collect();
        let mut others = KnownFindings::clone(known);
        others.entries.retain(|entry| !milder.contains(&entry));
        prepared.context.known = Arc::new(others);
    }
}

/// First violation of a run that does not have the failure of its test.
pub(super) fn other_failure(head: &Head, run: &FinishedRun) -> Option<Violation> {
    let identity = Identity::stated(head.signature.clone()?);
    let run = run.judged();
    let violations = run.forbidden();
    let has_own =
        violations.iter().any(|it| identity.is_repeated_by(&it.signature, run.conditions()));
    violations.into_iter().next().filter(|_| !has_own)
}

/// Further line for such a run.
pub(super) fn remark_on_other(head: &Head, run: &FinishedRun) -> String {
    let remark = |it: Violation| {
        format!(
            "
  that is another failure: {}{}",
            it.kind(),
            it.details()
        )
    };
    other_failure(head, run).map(remark).unwrap_or_default()
}

/// Further line for a test that passes only because its own failure may be among the `seen` known
/// findings.
pub(super) fn remark_on_known(
    head: &Head,
    seen: &[ListedFinding],
    prepared: &PreparedTest,
) -> String {
    let is_seen = |entry: &KnownEntry| seen.iter().any(|it| it.title == entry.title());
    let has_kind = |it: &KnownEntry| head.failure == format!("{}: {}", it.property, it.anomaly);
    let known = &prepared.context.known;
    match &head.signature {
        Some(failure) if known.covering(failure).any(is_seen) => {
            "\n  its own failure is still there, as a known finding"
        }
        None if known.entries.iter().any(|it| is_seen(it) && has_kind(it)) => {
            "\n  the file is too old to say whether that is its own failure; to renew it, shrink a \
             run with that failure again"
        }
        _ => "",
    }
    .to_owned()
}
