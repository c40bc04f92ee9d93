//! Every pair of promises in one claim.

use tribunal_checkers::IsolationLevel;
use tribunal_history::reading::{ReadOptions, read};
use tribunal_workloads::{WORKLOADS, Workload};

use super::*;

const PROMISES: &str = "linearizable,sequential,causal,all-or-nothing,exactly-once,at-least-once,\
    convergent,agreement,one-at-a-time,one-per-epoch,nothing-lost,nothing-invented,ends-within 10s,\
    read-uncommitted,read-committed,read-atomic,repeatable-read,snapshot-isolation,\
    strong-snapshot-isolation,serializable,strong-session-serializable,strict-serializable,\
    non-blocking,exclusive,fenced,listed-within 500ms";

fn promises() -> impl Iterator<Item = Promise> + Clone {
    PROMISES.split(',').map(|name| name.parse().unwrap())
}

pub(super) fn level(promise: &str, faults: &[FaultFamily], allows: &[&str]) -> ClaimLevel {
    let allows = allows.iter().map(|name| (*name).to_owned()).collect();
    ClaimLevel { allows, ..ClaimLevel::new(faults.to_vec(), promise.parse().unwrap()) }
}

fn unharmed(promises: &[Promise]) -> Claim {
    Claim { rungs: promises.iter().map(|it| ClaimLevel::new(Vec::new(), *it)).collect() }
}

fn obligations(claim: &Claim, workload: &Workload) -> Obligations {
    Obligations::new(claim.clone(), workload, FaultProfile::default(), Nanos::ZERO)
}

/// Each checker as its name and its anomalies.
fn checkers(claim: &Claim, workload: &Workload) -> Vec<(&'static str, Vec<&'static str>)> {
    let checkers = obligations(claim, workload).into_checkers();
    checkers.iter().map(|checker| (checker.name(), checker.anomalies())).collect()
}

#[test]
fn a_further_level_removes_only_checks_that_it_implies() {
    let mut pairs = 0;
    for workload in WORKLOADS {
        let judged = promises().filter(|it| workload.checker(*it, Nanos::ZERO).is_some());
        for (one, other) in judged.clone().flat_map(|a| judged.clone().map(move |b| (a, b))) {
            let alone = unharmed(&[one]);
            for (order, is_strict) in
                [[one, other], [other, one]].into_iter().flat_map(|it| [(it, false), (it, true)])
            {
                if order[0] == other && other != one && other.implies(one) {
                    continue;
                }
                let both = if is_strict { unharmed(&order).strict() } else { unharmed(&order) };
                let case = format!("{}: {one} in {order:?}, strict {is_strict}", workload.name);
                assert!(both.promises(&FaultProfile::default()).contains(&one), "{case}");
                let together = checkers(&both, workload);
                assert!(
                    checkers(&alone, workload).iter().all(|it| together.contains(it)),
                    "{case}"
                );
                let monitors = |claim| obligations(claim, workload).monitors().len();
                assert!(monitors(&both) >= monitors(&alone), "{case}");
                let has_one_key = |claim| Obligations::load(claim, workload).has_one_key;
                assert!(has_one_key(&both) || !has_one_key(&alone), "{case}");
                pairs += 1;
            }
        }
    }
    assert!(pairs > 1_000, "{pairs}");
}

#[test]
fn isolation_promises_imply_only_what_their_levels_imply() {
    let levels = || promises().filter_map(|it| Some((it, IsolationLevel::named(it.as_str())?)));
    assert!(levels().count() >= 10);
    for ((one, strong), (other, weak)) in levels().flat_map(|a| levels().map(move |b| (a, b))) {
        // As promises about registers, these two are not isolation levels.
        if ![Promise::Linearizable, Promise::Sequential].contains(&one) {
            assert!(!one.implies(other) || strong.implies(weak), "{one} {other}");
        }
    }
}

#[test]
fn a_model_of_the_user_stands_for_no_other_promise() {
    let register = tribunal_workloads::find("register").unwrap();
    let claim = unharmed(&[Promise::Linearizable, Promise::Convergent]);
    let has_convergence = |it| checkers(&claim, it).iter().any(|(name, _)| *name == "convergence");
    let own = Workload { model: Some("causal"), ..*register };
    assert!(!has_convergence(register) && has_convergence(&own));
}

/// Whether a stale read during a partition is expected under a claim with these levels.
fn is_stale_read_expected(rungs: Vec<ClaimLevel>) -> bool {
    let text = "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :write 2\n0 :ok :write 2\n\
                1 :invoke :read nil\n1 :ok :read 1\n";
    let history = read(text.as_bytes(), &ReadOptions::default()).unwrap().history;
    let record = Record { history, ..partitioned(0) };
    let (register, faults) =
        (tribunal_workloads::find("register").unwrap(), FaultProfile::recorded(&record.faults));
    let sorted = Obligations::new(Claim { rungs }, register, faults, Nanos::ZERO)
        .check(&record, &Budget::DEFAULT);
    let is_stale = |finding: &Finding| finding.anomaly == "stale read";
    let is_expected = sorted.expected.iter().any(|it| is_stale(&it.finding));
    assert_ne!(is_expected, sorted.findings.iter().any(is_stale), "{sorted:?}");
    is_expected
}

#[test]
fn the_level_that_makes_a_promise_decides_what_it_allows() {
    let (cut, stale) = (&[FaultFamily::Partition][..], &["stale read"][..]);
    let exact = |faults| level("linearizable", faults, &[]);
    for other in ["ends-within 10s", "convergent", "nothing-invented"] {
        for (linearizable, allows, is_expected) in
            [(level("linearizable", cut, stale), &[][..], true), (exact(cut), stale, false)]
        {
            let mut rungs = vec![level(other, cut, allows), linearizable];
            assert_eq!(is_stale_read_expected(rungs.clone()), is_expected, "{rungs:?}");
            rungs.reverse();
            assert_eq!(is_stale_read_expected(rungs.clone()), is_expected, "{rungs:?}");
        }
    }
}

#[test]
fn beyond_its_faults_a_promise_has_the_weaker_levels_exceptions() {
    let (cut, stale) = (&[FaultFamily::Partition][..], &["stale read"][..]);
    let exact = || level("linearizable", &[FaultFamily::Kill], &[]);
    let (in_time, agreed) = (level("ends-within 10s", cut, &[]), level("convergent", cut, &[]));
    assert!(!is_stale_read_expected(vec![exact(), in_time.clone(), agreed.clone()]));
    assert!(is_stale_read_expected(vec![exact(), agreed, level("causal", cut, stale)]));
    // A time limit says nothing about the data, so nothing about the data is promised.
    assert!(is_stale_read_expected(vec![exact(), in_time.clone()]));
    assert!(is_stale_read_expected(vec![in_time, exact()]));
}

#[test]
fn a_checker_whose_violations_may_be_expected_has_no_monitor() {
    let register = tribunal_workloads::find("register").unwrap();
    let monitors = |allows| {
        let claim = Claim { rungs: vec![level("linearizable", &[], allows)] };
        obligations(&claim, register).monitors().len()
    };
    assert_eq!([&[][..], &["stale read"], &["unasked exit"]].map(monitors), [1, 0, 1]);
}

#[test]
fn the_strictest_level_holds_in_every_order() {
    let (cut, stale) = (&[FaultFamily::Partition][..], &["stale read"][..]);
    let wide = &[FaultFamily::Partition, FaultFamily::Kill][..];
    for (one, other, is_expected) in [
        (level("linearizable", cut, &[]), level("linearizable", wide, stale), false),
        (level("linearizable", cut, stale), level("linearizable", wide, stale), true),
        (level("sequential", cut, &[]), level("nothing-invented", wide, stale), false),
        (level("sequential", cut, stale), level("nothing-invented", wide, &[]), true),
        (level("sequential", wide, &[]), level("causal", cut, stale), false),
        (level("nothing-invented", cut, &[]), level("nothing-invented", wide, stale), false),
    ] {
        let mut rungs = vec![level("linearizable", &[], &[]), one, other];
        for step in 0..6 {
            rungs.swap(step % 2, step % 2 + 1);
            assert_eq!(is_stale_read_expected(rungs.clone()), is_expected, "{rungs:?}");
        }
    }
}
