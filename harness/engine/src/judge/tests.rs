mod claims;
mod disks;
mod earlier;
mod hidden;
mod holds;

use tribunal_checkers::{Budget, Checker};
use tribunal_history::{
    At, Check, Claim, ClaimLevel, FaultFamily, FaultId, FaultProfile, FaultRecord, Finding,
    Injection, Nanos, PlannedFault, PlannedKind, Promise, Record, Targets, Verdict,
};

use super::*;

/// Checker that always returns the same verdict.
struct FixedVerdict(Verdict);

impl Checker for FixedVerdict {
    fn name(&self) -> &'static str {
        "fixed"
    }

    fn check(&self, _: &Record, _: &Budget<'_>) -> Vec<Finding> {
        vec![Finding {
            checker: "fixed".into(),
            verdict: self.0,
            anomaly: String::new(),
            subject: String::new(),
            summary: String::new(),
            details: Vec::new(),
            at: None,
            misfit: None,
            witness: None,
            cost: tribunal_history::Cost::default(),
        }]
    }
}

fn verdict(
    checker_verdict: Verdict,
    gate: Option<bool>,
    effective: &[FaultFamily],
    planted: bool,
) -> Verdict {
    let claim = Claim::one(vec![FaultFamily::Kill], Promise::Linearizable);
    let effective = FaultProfile { families: effective.to_vec(), ..FaultProfile::default() };
    let context = JudgeContext { claim: &claim, effective: &effective, planted };
    let (name, text) = ("gate".to_owned(), String::new());
    let gate = Check { name, passed: gate, figure: text.clone(), remedy: text, shared: false };
    let checkers: [Box<dyn Checker>; 2] =
        [Box::new(FixedVerdict(Verdict::Valid)), Box::new(FixedVerdict(checker_verdict))];
    judge(&Record::default(), &checkers, &Budget::DEFAULT, context, vec![gate]).verdict
}

#[test]
fn a_violation_takes_precedence_over_a_failed_gate() {
    use Verdict::{Invalid, Unknown, Valid};
    for (checker_verdict, gate, expected) in [
        (Valid, Some(true), Valid),
        (Valid, None, Valid),
        (Valid, Some(false), Unknown),
        (Unknown, Some(true), Unknown),
        (Invalid, Some(true), Invalid),
        (Invalid, Some(false), Invalid),
    ] {
        let kill = &[FaultFamily::Kill];
        assert_eq!(
            verdict(checker_verdict, gate, kill, false),
            expected,
            "{checker_verdict} {gate:?}"
        );
        assert_eq!(verdict(checker_verdict, gate, &[], false), expected, "no faults at all");
    }
}

#[test]
fn faults_outside_the_claim_make_the_verdict_unknown() {
    let outside = &[FaultFamily::Kill, FaultFamily::Clock];
    let judged = |checker_verdict, planted| verdict(checker_verdict, Some(true), outside, planted);
    assert_eq!(judged(Verdict::Valid, false), Verdict::Unknown);
    assert_eq!(judged(Verdict::Invalid, false), Verdict::Unknown);
    assert_eq!(judged(Verdict::Invalid, true), Verdict::Invalid);
}

/// Claim with two levels: linearizable under kills; under kills and partitions no data is lost, but
/// reads can be stale.
fn two_level_claim() -> Claim {
    let mut claim = Claim::one(vec![FaultFamily::Kill], Promise::Linearizable);
    let faults = vec![FaultFamily::Kill, FaultFamily::Partition];
    claim.rungs.push(ClaimLevel {
        allows: vec!["stale read".into()],
        ..ClaimLevel::new(faults, Promise::AtLeastOnce)
    });
    claim
}

/// Record of a run whose partition began after `begun` seconds.
fn partitioned(begun: u64) -> Record {
    let planned = PlannedFault {
        id: FaultId(1),
        family: FaultFamily::Partition,
        kind: PlannedKind::Kill,
        targets: Targets::One,
        at: At::Time(Nanos::ZERO),
        lasts: None,
    };
    let fault = FaultRecord {
        begun: Some(Nanos::from_secs(begun)),
        injection: Some(Injection::Installed(String::new())),
        ..FaultRecord::planned(planned)
    };
    Record { faults: vec![fault], ..Record::default() }
}

/// Returns true if the claim allows a violation after 2 s, in a run whose partition began after
/// `begun` seconds.
fn is_expected(anomaly: &str, begun: u64, planted: bool) -> bool {
    let record = partitioned(begun);
    let mut found = FixedVerdict(Verdict::Invalid).check(&record, &Budget::DEFAULT);
    found[0].anomaly = anomaly.into();
    found[0].at = Some(Nanos::from_secs(2));
    let (findings, expected) = set_expected_apart(found, &record, &two_level_claim(), planted);
    assert_eq!(findings.len() + expected.len(), 1);
    !expected.is_empty()
}

#[test]
fn only_a_violation_that_the_claim_allows_is_expected() {
    assert!(is_expected("stale read", 1, false));
    assert!(!is_expected("lost write", 1, false), "the claim does not allow this anomaly");
    assert!(!is_expected("stale read", 3, false), "the fault began after the violation");
    assert!(!is_expected("stale read", 1, true), "the planted bug may be the cause");
}

#[test]
fn expected_violations_leave_a_run_valid() {
    let mut claim = two_level_claim();
    // The checker's finding has an empty anomaly.
    claim.rungs[0].allows = vec![String::new()];
    let context =
        JudgeContext { claim: &claim, effective: &FaultProfile::default(), planted: false };
    let checkers: [Box<dyn Checker>; 1] = [Box::new(FixedVerdict(Verdict::Invalid))];
    let judgement = judge(&Record::default(), &checkers, &Budget::DEFAULT, context, Vec::new());
    assert_eq!((judgement.verdict, judgement.expected.len()), (Verdict::Valid, 1));
}

#[test]
fn a_stall_matters_unless_a_pause_or_alarm_came_first() {
    let mut disturbances = Disturbances::default();
    disturbances.note_delay(Nanos::ZERO, Stall::GAP_MAX);
    assert_eq!(disturbances.stall(), None);
    disturbances.note_delay(Nanos::from_secs(2), Nanos::from_millis(300));
    disturbances.note_delay(Nanos::from_secs(9), Nanos::from_secs(1));
    assert_eq!(disturbances.stalls_text(), "300 ms at 2.00 s, 1.00 s at 9.00 s");
    let stall = disturbances.stall().unwrap();
    assert_eq!(stall.longest, Nanos::from_secs(1));
    for (second, matters) in [(1, false), (3, true)] {
        let mut record = partitioned(second);
        assert!(stall.matters(&record, None));
        let time = Nanos::from_secs(second);
        let alarm = crate::OnlineViolation { checker: "any", time, event: 0, words: String::new() };
        assert_eq!(stall.matters(&record, Some(&alarm)), matters);
        let planned = &mut record.faults[0].planned;
        (planned.family, planned.kind) = (FaultFamily::Pause, PlannedKind::Pause);
        assert_eq!(stall.matters(&record, None), matters);
    }
}

#[test]
fn a_bank_whose_balances_never_change_fails_a_gate() {
    for (last, fails) in [("[50,50]", true), ("[30,70]", false)] {
        let transfers = "transfer null [0,1,1];".repeat(20);
        let record = earlier::record(&format!("read null [50,50]; {transfers} | read null {last}"));
        assert_eq!(gates::idle_bank_gate(&record.history).is_some(), fails);
    }
}
