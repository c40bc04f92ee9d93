//! The typed result gives the statuses of 0.1.3, which edited a copy of the trial for each view and
//! judged it again. Those rules are repeated here as an oracle.

use std::collections::BTreeSet;

use super::*;
use crate::anomalies::STALE_READ;
use crate::known::{Sighting, is_known, mark_known};
use crate::properties::LINEARIZABLE;
use crate::{BugSet, Check, ExpectedViolation, Phase, Random, Seed, Trial};

const VIEWS: [View; 4] = [View::ALONE, View::IN_BATCH, View::APART, View::APART_IN_BATCH];

fn oracle_verdict(trial: &Trial) -> Verdict {
    use GateKind::{CallsFollowed, Claim, NoStall, Repeated};
    let failed: Vec<_> = trial.gates.iter().filter(|it| it.has_failed()).map(Check::kind).collect();
    let is_doubted = failed.iter().any(|it| [Claim, NoStall, Repeated, CallsFollowed].contains(it));
    let counts = |it: &Finding| !is_doubted || !trial.plan.bugs.is_empty() || it.checker == RIGHTS;
    let is_judged =
        !trial.expected.is_empty() || trial.findings.iter().any(|it| it.checker != RIGHTS);
    if trial.forbidden_violations().any(counts) {
        Verdict::Invalid
    } else if is_judged
        && trial.findings.iter().all(|it| it.verdict == Verdict::Valid)
        && failed.is_empty()
        && trial.state != RunState::HarnessError
    {
        Verdict::Valid
    } else {
        Verdict::Unknown
    }
}

fn apart_from_known(trial: &Trial) -> Option<Trial> {
    trial.forbidden_violations().next()?;
    if !trial.forbidden_violations().all(is_known)
        || Sighting::of_trial(trial).any(|it| it.note.is_none())
    {
        return None;
    }
    let mut apart = trial.clone();
    for finding in apart.findings.extract_if(.., |it| it.verdict == Verdict::Invalid) {
        apart.expected.push(ExpectedViolation { finding, reason: String::new() });
    }
    let is_stuck = trial.forbidden_violations().any(|it| it.anomaly == PROGRESS);
    for gate in &mut apart.gates {
        let kind = gate.kind();
        if kind == GateKind::Claim {
            gate.passed = gate.passed.or(Some(false));
        } else if is_stuck && (kind.is_of_recovery() || kind == GateKind::Healed) {
            gate.passed = None;
        }
    }
    let has_load = trial.phases.iter().any(|span| span.phase == Phase::Load);
    let at_least = if has_load { Verdict::Valid } else { Verdict::Unknown };
    apart.verdict = oracle_verdict(&apart).max(at_least);
    Some(apart)
}

fn oracle_status(trial: &Trial, view: View, trouble: Trouble) -> Status {
    let apart = apart_from_known(trial).filter(|_| view.apart_from_known);
    let mut trial = apart.unwrap_or_else(|| trial.clone());
    if view.in_batch && trial.state == RunState::Finished {
        trial.gates.retain(|gate| !(gate.shared && gate.has_failed()));
        if oracle_verdict(&trial) == Verdict::Valid {
            trial.verdict = Verdict::Valid;
        }
    }
    let mut status = Status::of(trial.verdict, trial.state);
    if trial.findings.iter().any(Finding::is_defect) {
        status = status.merge(Status::Bug);
    }
    if trial.harness_error.is_some() {
        status = status.merge(Status::Harness);
    }
    if trial.thresholds.iter().any(Check::has_failed) {
        status = status.merge(Status::Threshold);
    }
    status = trouble.instead.unwrap_or(status);
    status = status.merge(trouble.unverified.unwrap_or(Status::Valid));
    if trouble.is_unsaved { status.merge(Status::Harness) } else { status }
}

fn one_of<T: Clone>(random: &mut Random, choices: &[T]) -> T {
    random.pick(choices).unwrap().clone()
}

fn random_finding(random: &mut Random, example: &Finding) -> Finding {
    use Verdict::{Invalid, Unknown, Valid};
    let verdict = one_of(random, &[Valid, Valid, Valid, Invalid, Invalid, Unknown]);
    let anomaly = match verdict {
        Valid => "",
        Unknown => one_of(random, &["", Finding::DEFECT]),
        Invalid => one_of(random, &[STALE_READ, PROGRESS]),
    };
    let checker = one_of(random, &[LINEARIZABLE, LINEARIZABLE, RIGHTS]);
    let mut finding =
        Finding { checker: checker.into(), verdict, anomaly: anomaly.into(), ..example.clone() };
    if verdict == Invalid && random.chance(2, 3) {
        mark_known(&mut finding);
    }
    finding
}

fn random_gate(random: &mut Random) -> Check {
    let kinds = [
        GateKind::Claim,
        GateKind::NoStall,
        GateKind::Repeated,
        GateKind::CallsFollowed,
        GateKind::Recovery,
        GateKind::FinalReads,
        GateKind::Healed,
        GateKind::Successes,
        GateKind::Failover,
        GateKind::DataMet,
    ];
    let gate = one_of(random, &kinds).check(true, "", "");
    Check { passed: one_of(random, &[Some(true), Some(false), None]), ..gate }
}

/// A stored run with other findings, gates and circumstances. Rare facts are drawn rarely, so that
/// they do not hide the others.
fn random_trial(random: &mut Random, stored: &Trial, planted: &BugSet) -> Trial {
    use RunState::{Finished, HarnessError, Interrupted, Running};
    let example = &stored.findings[0];
    let mut trial = stored.clone();
    trial.findings = (0..random.below(4)).map(|_| random_finding(random, example)).collect();
    trial.gates = (0..random.below(3)).map(|_| random_gate(random)).collect();
    if random.chance(1, 5) {
        trial.expected.push(ExpectedViolation { finding: example.clone(), reason: String::new() });
    }
    if random.chance(1, 5) {
        trial.plan.bugs = planted.clone();
    }
    if random.chance(1, 8) {
        trial.state = one_of(random, &[HarnessError, Interrupted, Running]);
    } else {
        trial.state = Finished;
    }
    if random.chance(1, 8) {
        trial.phases.clear();
    }
    if random.chance(1, 8) {
        trial.health.push(Sighting { title: String::new(), note: None }.into_row());
    }
    if random.chance(1, 10) {
        trial.thresholds.push(GateKind::Threshold(String::new()).check(false, "", ""));
    }
    trial.harness_error = random.chance(1, 12).then(String::new);
    let at_least = if random.chance(1, 8) { Verdict::Unknown } else { Verdict::Valid };
    trial.verdict = oracle_verdict(&trial).max(at_least);
    trial
}

#[test]
fn each_view_has_the_status_of_the_edited_trial() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/runs/stale-read/run.json");
    let mut stored: Trial = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
    let planted = std::mem::take(&mut stored.plan.bugs);
    assert!(!planted.is_empty());
    stored.findings[0].witness = None;

    let mut patterns = BTreeSet::new();
    for seed in 0..20_000 {
        let random = &mut Seed(seed).random();
        let trial = random_trial(random, &stored, &planted);
        let mut result = RunResult::of(&trial);
        result.trouble.instead = random.chance(1, 20).then_some(Status::Environment);
        result.trouble.unverified = random.chance(1, 20).then_some(Status::Bug);
        result.trouble.is_unsaved = random.chance(1, 20);

        assert_eq!(result.derived_verdict(View::ALONE), oracle_verdict(&trial), "seed {seed}");
        assert_eq!(result.has_only_known(), apart_from_known(&trial).is_some(), "seed {seed}");
        let statuses = VIEWS.map(|view| result.status(view));
        let expected = VIEWS.map(|view| oracle_status(&trial, view, result.trouble));
        assert_eq!(statuses, expected, "seed {seed}: {result:?}");
        patterns.insert(statuses.map(Status::code));
    }
    // The trials include those in which the batch, the known findings, or only both give a pass.
    for pattern in [[2, 0, 2, 0], [1, 1, 0, 0], [1, 1, 2, 0], [1, 1, 2, 2], [1, 1, 1, 1]] {
        assert!(patterns.contains(&pattern), "{pattern:?}");
    }
}
