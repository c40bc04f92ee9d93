//! Violations before the fault after which the claim allows them.

use tribunal_history::reading::{ReadOptions, read};
use tribunal_history::{Event, History, NodeId};

use super::*;

/// Record of calls such as `write 1 5` (function, key, value), with `|` where a partition begins.
/// One process makes them, one in each second, on n1 or as in `read@2` on another node.
pub(super) fn record(calls: &str) -> Record {
    let (mut text, mut nodes) = (String::new(), Vec::new());
    for call in calls.split([';', '|']).map(str::trim).filter(|call| !call.is_empty()) {
        let [function, key, value] = call.splitn(3, ' ').collect::<Vec<_>>()[..] else { panic!() };
        let (function, node) = function.split_once('@').unwrap_or((function, "1"));
        nodes.push(NodeId(node.parse().unwrap()));
        let argument = if ["read", "get", "dequeue", "peek", "drain", "poll"].contains(&function) {
            "null"
        } else {
            value
        };
        for (kind, value) in [("invoke", argument), ("ok", value)] {
            let fields = format!(r#""type":"{kind}","f":"{function}","key":{key},"value":{value}"#);
            text += &format!("{{\"process\":0,{fields}}}\n");
        }
    }
    let untimed = read(text.as_bytes(), &ReadOptions::default()).unwrap().history;
    let mut history = History::new();
    *history.values_mut() = untimed.values().clone();
    for (number, event) in (0..).zip(untimed.events()) {
        history
            .push(Event {
                time: Nanos::from_millis(100 + 500 * number),
                node: Some(nodes[number as usize / 2]),
                ..*event
            })
            .unwrap();
    }
    let before = calls.split_once('|').unwrap().0.split_terminator(';').count();
    Record { history, ..partitioned(before as u64) }
}

/// Claim of a promise with these exceptions, which allows every violation after a partition.
fn claim(promise: &str, allows: &[&str]) -> Claim {
    let mut claim = Claim::one(Vec::new(), promise.parse().unwrap());
    claim.rungs[0].allows = allows.iter().map(|it| (*it).to_owned()).collect();
    claim.rungs.push(ClaimLevel::new(vec![FaultFamily::Partition], Promise::EndsWithin(60)));
    claim
}

pub(super) fn obligations(workload: &str, claim: &Claim, record: &Record) -> Obligations {
    let workload = tribunal_workloads::find(workload).unwrap();
    Obligations::new(claim.clone(), workload, FaultProfile::recorded(&record.faults), Nanos::ZERO)
}

/// Verdict of calls that have a violation, and whether it doubts the time before the partition.
fn judged(workload: &str, claim: &Claim, calls: &str) -> (Verdict, bool) {
    let record = record(calls);
    let obligations = obligations(workload, claim, &record);
    let sorted = obligations.check(&record, &Budget::DEFAULT);
    assert!(sorted.all().any(|it| it.verdict == Verdict::Invalid), "{calls}: {sorted:?}");
    let verdict: Verdict = sorted.findings.iter().map(|it| it.verdict).collect();
    let effective = &FaultProfile::recorded(&record.faults);
    let context = JudgeContext { claim, effective, planted: false };
    let given = judge(&record, &obligations.into_checkers(), &Budget::DEFAULT, context, Vec::new());
    assert_eq!(given.verdict, verdict, "{calls}");
    let mut details = sorted.all().flat_map(|it| &it.details);
    (verdict, details.any(|line| line.contains("whether the stronger claim held")))
}

/// A read of an old value on the key `K`.
const STALE: &str = "write K 1; write K 2; read K 1";

#[test]
fn an_expected_violation_hides_none_before_its_fault() {
    let unread = r#"txn null [["append",K,1]]; txn null [["r",K,[]]]; txn null [["r",K,[1]]]"#;
    for (workload, promise, bad) in [
        ("register", "linearizable", STALE),
        ("register", "sequential", STALE),
        ("register", "causal", STALE),
        ("register", "nothing-invented", "write K 1; read K 7"),
        ("set", "linearizable", "add K 1; read K []"),
        ("counter", "linearizable", "add K 1; read K 0"),
        ("list-append", "strict-serializable", unread),
    ] {
        for keys in [["0", "1"], ["1", "0"]] {
            let [one, other] = keys.map(|key| bad.replace('K', key));
            let judged = |calls: String| judged(workload, &claim(promise, &[]), &calls);
            let case = format!("{workload}, {promise}, {keys:?}");
            assert_eq!(judged(format!("{one} | {other}")), (Verdict::Invalid, false), "{case}");
            assert_eq!(judged(format!("| {one}; {other}")), (Verdict::Valid, false), "{case}");
            let across = format!("{}; {other}", one.replacen(';', "|", 1));
            assert_eq!(judged(across).0, Verdict::Valid, "{case}");
        }
    }
}

#[test]
fn a_prefix_that_later_operations_explain_proves_nothing() {
    let [late, early] = ["0", "1"].map(|key| STALE.replace('K', key));
    // The last read shows that the write was not lost.
    let renamed = format!("{early} | {late}; read 1 2");
    let stale = claim("linearizable", &["stale read"]);
    assert_eq!(judged("register", &stale, &renamed), (Verdict::Valid, false));

    // Without real time, the read may have seen the last write.
    let mut record = record(&format!("{early} | {late}"));
    for event in [0, 1].map(|position| record.history.events()[position]) {
        let (time, process) = (Nanos::from_secs(9), tribunal_history::ProcessId(1));
        record.history.push(Event { time, process, ..event }).unwrap();
    }
    let sorted = obligations("register", &claim("sequential", &[]), &record)
        .check(&record, &Budget::DEFAULT);
    assert!(sorted.findings.iter().all(|it| it.verdict == Verdict::Valid), "{sorted:?}");
    assert_eq!(sorted.expected.len(), 1);
}

#[test]
fn a_stall_excuses_only_violations_after_it() {
    let [late, early] = ["0", "1"].map(|key| STALE.replace('K', key));
    let record = Record { faults: Vec::new(), ..record(&format!("{early} | {late}")) };
    let mut faults = FaultProfile::default();
    faults.insert(FaultFamily::Pause);
    let register = tribunal_workloads::find("register").unwrap();
    let obligations = Obligations::new(claim("linearizable", &[]), register, faults, Nanos::ZERO);
    for (second, passes, shown) in [(2, false, "key 1"), (3, true, "key 1")] {
        let mut circumstances = Circumstances::default();
        circumstances.disturbances.note_delay(Nanos::from_secs(second), Nanos::from_secs(1));
        let sorted = obligations.check_run(&record, &circumstances, &Budget::DEFAULT);
        assert_eq!((sorted.has_proof, sorted.findings[0].subject.as_str()), (passes, shown));
    }
}

/// Checker whose budget suffices only for a record with a fault, in which it finds a violation.
struct Lucky;

impl Checker for Lucky {
    fn name(&self) -> &'static str {
        "linearizable"
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["stale read"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let verdict = if record.faults.is_empty() { Verdict::Unknown } else { Verdict::Invalid };
        let found = FixedVerdict(verdict).check(record, budget).remove(0);
        vec![Finding { checker: self.name().to_owned(), ..found }]
    }
}

#[test]
fn a_prefix_beyond_the_budget_leaves_the_verdict_unknown() {
    let record = record("write 0 1 | read 0 1");
    let sorted = obligations("register", &claim("linearizable", &[]), &record)
        .with_checker_of(Promise::Linearizable, Box::new(Lucky))
        .check(&record, &Budget::DEFAULT);
    assert_eq!((sorted.findings[0].verdict, sorted.expected.len()), (Verdict::Unknown, 1));
}
