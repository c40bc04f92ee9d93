//! Tells the failure of a regression test from other violations of its runs.

use std::sync::Arc;

use tribunal_history::known::Signature;
use tribunal_reports::known::ListedFinding;

use crate::one_run::identity::Identity;
use crate::one_run::known::{KnownEntry, KnownFindings};
use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::regression_file::Head;
use crate::one_run::run::FinishedRun;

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

/// Further line for a run that has violations, but not the failure of its test.
pub(super) fn remark_on_other(head: &Head, run: &FinishedRun) -> String {
    let Some(identity) = head.signature.clone().map(Identity::stated) else { return String::new() };
    let run = run.judged();
    let violations = run.forbidden();
    let is_own = |seen: &Signature| identity.is_repeated_by(seen, run.conditions());
    match violations.first() {
        Some(other) if !violations.iter().any(|it| is_own(&it.signature)) => {
            format!("\n  that is another failure: {}{}", other.kind(), other.details())
        }
        _ => String::new(),
    }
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
