//! Functions that must work again after the last heal.

use std::collections::BTreeSet;

use tribunal_cluster::{Command, DriverEvent, Entry};
use tribunal_history::{
    At, BrokerFeature, ErrorClass, Function, GateKind, Nanos, NodeId, Operation, Outcome, Plan,
    ProcessId, Seed, Value,
};
use tribunal_workloads::{GeneratorOptions, LastWrites, find};

use super::scripted_cluster::{drive_timed, silent};
use crate::example_run::{options, plan};
use crate::run::threads::is_change;
use crate::{Fitting, Run, RunOptions};

/// Outcome of an operation at this time after the heal; `None` if it works.
type Defect = fn(&Operation, Nanos) -> Option<Outcome>;

const REFUSED: Outcome = Outcome::Fail(ErrorClass::Rejected);

/// Functions that fail their gates, and the number of operations since the load, of a run whose
/// only fault lasts to the end of the load.
fn run(workload: &str, defect: Defect) -> (Vec<String>, usize) {
    run_with(workload, (&[], 10), &mut |_, operation, healed| defect(operation, healed?))
}

/// As [`run`], with a defect that also gets the client's process and node, and operations before
/// the heal.
fn run_with(
    workload: &str,
    clients: (&[BrokerFeature], u32),
    defect: &mut impl FnMut((ProcessId, NodeId), &Operation, Option<Nanos>) -> Option<Outcome>,
) -> (Vec<String>, usize) {
    run_changed(workload, clients, &|_| {}, defect)
}

/// As [`run_with`], with a change of the plan.
fn run_changed(
    workload: &str,
    (features, concurrency): (&[BrokerFeature], u32),
    change: &dyn Fn(&mut Plan),
    defect: &mut impl FnMut((ProcessId, NodeId), &Operation, Option<Nanos>) -> Option<Outcome>,
) -> (Vec<String>, usize) {
    let (workload, time_limit) = (find(workload).unwrap(), Nanos::from_secs(10));
    let mut plan =
        Plan { time_limit, concurrency, recovery_limit: Nanos::from_secs(5), ..plan("pause") };
    plan.schedule.faults.truncate(1);
    plan.schedule.faults[0].lasts = None;
    change(&mut plan);
    let mut generator = (workload.generator)(
        &GeneratorOptions::read(plan.seed, plan.concurrency, &plan.options).unwrap(),
    );
    generator.use_features(features, plan.operation_timeout);
    if workload.name == "set" {
        generator = Box::new(LastWrites::new(generator).with_single_keys(time_limit));
    }
    let options = RunOptions { object: workload.object, generator, ..options(plan) };
    let (mut healed, mut later) = (None, 0);
    let mut cluster = |now: Nanos, command: &Command| {
        healed = healed.or(matches!(command, Command::Heal { .. }).then_some(now));
        later += usize::from(
            healed.is_some() && matches!(command, Command::Record(Entry::Invoke { .. })),
        );
        let Command::Invoke { id, operation, process, node, .. } = command else {
            return silent(command);
        };
        let message = Value::List([Value::pair(Value::Int(0), Value::Int(1))].into());
        let answer = match operation.function.as_str() {
            "poll" if operation.key.is_nil() => {
                Value::List([Value::pair(Value::Int(0), message)].into())
            }
            "committed" => Value::List([Value::pair(Value::Int(0), Value::Int(0))].into()),
            _ => operation.value.clone(),
        };
        let outcome = defect((*process, *node), operation, healed.map(|at| now - at));
        let outcome = outcome.unwrap_or(Outcome::Ok(answer));
        Some((Nanos::from_millis(2), DriverEvent::Completed { id: *id, outcome }))
    };
    let (run, ..) = drive_timed(Run::new(options).fitted(Fitting::default()), &mut cluster, None);
    let gates = run.summary().gates.into_iter();
    let failed = gates.filter(|it| {
        it.has_failed()
            && it.name.ends_with("after the last heal")
            && it.kind() != GateKind::Recovery
    });
    (failed.map(|it| it.name.replace(" ok after the last heal", "")).collect(), later)
}

#[test]
fn a_function_that_never_works_again_fails_its_gate() {
    let cases: [(&str, Defect, &str); 8] = [
        ("register", |it, _| (it.function == Function::Write).then_some(REFUSED), "a write"),
        (
            "register",
            |it, _| (it.function == Function::Cas).then_some(Outcome::Info(ErrorClass::Timeout)),
            "cas",
        ),
        ("list-append", |it, _| is_change(it).then_some(REFUSED), "writing txn"),
        // Its load has no other operation.
        ("write-skew", |it, _| is_change(it).then_some(REFUSED), "writing txn"),
        ("bank", |it, _| (it.function == Function::Transfer).then_some(REFUSED), "transfer"),
        (
            "broker",
            |it, _| (it.function == Function::Poll).then_some(Outcome::Ok(Value::Nil)),
            "poll with messages",
        ),
        (
            "broker",
            |it, _| (it.function == Function::Send && it.key == Value::Int(1)).then_some(REFUSED),
            "send to partition 1",
        ),
        ("broker", |it, _| it.key.is_nil().then_some(REFUSED), "subscribe"),
    ];
    for (workload, defect, expected) in cases {
        assert_eq!(run(workload, defect).0, [expected]);
    }
}

#[test]
fn one_node_must_accept_changes_again_if_all_did_at_first() {
    // Takes the number of a change and its node, and says whether it is refused before the heal.
    let failed = |refuses_early: fn(u16, NodeId) -> bool| {
        let mut count = 0;
        let mut defect = |(_, node), it: &Operation, healed: Option<Nanos>| {
            count += u16::from(is_change(it));
            let refuses =
                if healed.is_some() { node == NodeId(2) } else { refuses_early(count, node) };
            (refuses && is_change(it)).then_some(REFUSED)
        };
        run_with("set", (&[], 10), &mut defect).0
    };
    assert_eq!(failed(|_, _| false), ["add on n2"]);
    assert_eq!(failed(|count, _| count < 5), ["add on n2"], "the start may be slow");
    assert_eq!(failed(|_, node| node == NodeId(3)), [""; 0], "n3 is a follower");
    assert_eq!(failed(|count, node| node.0 != 1 + count / 10 % 5), [""; 0], "the lead moves");
    assert_eq!(failed(|count, _| count % 3 == 0), [""; 0], "each node owns only some keys");
}

#[test]
fn an_early_fault_does_not_hide_a_read_only_node() {
    let failed = |is_read_only: bool, millis| {
        let mut defect = |(_, node), it: &Operation, healed: Option<Nanos>| {
            let refuses = is_read_only && healed.is_some() && node == NodeId(2);
            (refuses && is_change(it)).then_some(REFUSED)
        };
        let early =
            |plan: &mut Plan| plan.schedule.faults[0].at = At::Time(Nanos::from_millis(millis));
        run_changed("set", (&[], 5), &early, &mut defect).0
    };
    // With a later fault, first each node has accepted a change, and then there are 20 in all.
    let times = || (1..=10).map(|step| 40 * step);
    let mut gates: Vec<String> = times().flat_map(|millis| failed(true, millis)).collect();
    gates.dedup();
    assert_eq!(gates, ["enough tries of add on n2 after the last heal", "add on n2"]);
    assert!(times().all(|millis| failed(false, millis).is_empty()));
}

#[test]
fn two_nodes_that_accept_early_changes_are_enough_for_doubt() {
    for workload in ["set", "register"] {
        let mut checked = 0;
        for millis in (1..=30).map(|step| 10 * step) {
            let at = Nanos::from_millis(millis);
            let (mut writers, mut count) = (BTreeSet::new(), 0);
            let mut defect = |(_, node), it: &Operation, healed: Option<Nanos>| {
                count += 1;
                // At 200 operations a second, these come well before the fault.
                if is_change(it) && count < millis / 10 {
                    writers.insert(node);
                }
                // By then, n2 need not have accepted a change.
                let is_late = healed.is_some() || count > 10 + millis / 4;
                (is_late && node == NodeId(2) && is_change(it)).then_some(REFUSED)
            };
            let early = |plan: &mut Plan| plan.schedule.faults[0].at = At::Time(at);
            let gates = run_changed(workload, (&[], 5), &early, &mut defect).0;
            checked += u32::from(writers.len() > 1);
            assert!(writers.len() < 2 || !gates.is_empty(), "{workload} at {at}");
        }
        assert!(checked > 10, "{workload}");
    }
}

#[test]
fn an_early_cas_shows_that_its_node_accepts_changes() {
    let mut checked = 0;
    for seed in 0..60 {
        let (mut writers, mut count) = (BTreeSet::new(), 0);
        let mut defect = |(_, node), it: &Operation, _| {
            count += 1;
            // The fault comes after about twelve operations.
            writers.extend((count <= 4 && it.function != Function::Read).then_some(node));
            (count > 30 && node == NodeId(2) && is_change(it)).then_some(REFUSED)
        };
        let early = |plan: &mut Plan| {
            (plan.seed, plan.time_limit) = (Seed(seed), Nanos::from_millis(500));
            plan.options.insert("keys".into(), "1".into());
            plan.schedule.faults[0].at = At::Time(Nanos::from_millis(60));
        };
        let gates = run_changed("register", (&[], 5), &early, &mut defect).0;
        checked += u32::from(writers.len() > 1);
        assert!(writers.len() < 2 || !gates.is_empty(), "{seed}");
    }
    assert!(checked > 10);
}

#[test]
fn a_leader_without_a_client_is_not_accused() {
    let failed = |do_followers_refuse: bool| {
        let mut defect = |(_, node), it: &Operation, healed: Option<Nanos>| {
            let refuses = healed.is_some() || do_followers_refuse && node != NodeId(1);
            (refuses && is_change(it)).then_some(REFUSED)
        };
        run_with("set", (&[], 4), &mut defect).0
    };
    assert_eq!(failed(true), ["enough tries of add after the last heal"]);
    assert_eq!(failed(false), ["a write"]);
}

#[test]
fn polls_of_the_group_do_not_stand_for_those_after_assign() {
    let mut assigned = std::collections::BTreeMap::new();
    let mut defect = |(process, _), it: &Operation, healed: Option<Nanos>| {
        if let name @ ("assign" | "subscribe") = it.function.as_str() {
            assigned.insert(process, name == "assign");
        }
        let is_stuck = healed.is_some() && assigned.get(&process) == Some(&true);
        (is_stuck && it.function == Function::Poll).then_some(Outcome::Ok(Value::Nil))
    };
    let (failed, _) = run_with("broker", (&[BrokerFeature::Assign], 10), &mut defect);
    assert_eq!(failed, ["poll with messages after assign"]);
}

#[test]
fn a_rare_function_that_fails_is_awaited() {
    let mut defect = |_, it: &Operation, healed: Option<Nanos>| {
        (healed.is_some() && it.function.as_str() == "assign").then_some(REFUSED)
    };
    assert_eq!(run_with("broker", (&[BrokerFeature::Assign], 10), &mut defect).0, ["assign"]);
}

#[test]
fn adds_to_single_keys_do_not_stand_for_the_others() {
    let refuses_old_keys: Defect = |it, _| {
        (it.function == Function::Add && it.key < Value::Int(1_000_000_000)).then_some(REFUSED)
    };
    assert_eq!(run("set", refuses_old_keys).0, ["a write"]);
}

/// Keys that an operation changes.
fn changed_keys(operation: &Operation) -> Vec<Value> {
    let steps = operation.value.as_array().unwrap_or_default().iter().filter_map(Value::as_array);
    match operation.function {
        Function::Txn => {
            steps.filter(|it| it[0].as_text() != Some("r")).map(|it| it[1].clone()).collect()
        }
        _ => Vec::from_iter(is_change(operation).then(|| operation.key.clone())),
    }
}

/// Failed gates of a run in which the keys that were changed in the first second answer changes
/// with `outcome`, for this time after the heal.
fn with_stuck_old_keys(workload: &str, outcome: &Outcome, time: Nanos) -> Vec<String> {
    let (mut old, mut count) = (BTreeSet::new(), 0);
    let mut defect = |_, it: &Operation, healed: Option<Nanos>| {
        count += 1;
        old.extend(changed_keys(it).into_iter().filter(|_| count <= 200));
        let is_old = changed_keys(it).iter().any(|key| old.contains(key));
        (is_old && healed? < time).then(|| outcome.clone())
    };
    // By then, the load has left all these keys.
    let longer = |plan: &mut Plan| plan.time_limit = Nanos::from_secs(60);
    run_changed(workload, (&[], 10), &longer, &mut defect).0
}

#[test]
fn old_keys_must_accept_changes_again() {
    for (workload, function) in [
        ("register", "write"),
        ("kv-append", "append"),
        ("set", "add"),
        ("counter", "add"),
        ("list-append", "writing txn"),
        ("rw-register", "writing txn"),
        ("write-skew", "writing txn"),
        ("monotonic", "writing txn"),
    ] {
        let failed = with_stuck_old_keys(workload, &REFUSED, Nanos::MAX);
        assert_eq!(failed, [format!("{function} on an old key")], "{workload}");
    }
}

#[test]
fn an_old_key_may_be_late_but_must_not_hang() {
    let failed = |outcome, time| with_stuck_old_keys("kv-append", &outcome, time);
    let (timeout, late) = (Outcome::Info(ErrorClass::Timeout), Nanos::from_secs(4));
    assert_eq!(failed(timeout.clone(), Nanos::MAX), ["append on an old key"]);
    assert_eq!([failed(timeout, late), failed(REFUSED, late)], [[""; 0]; 2]);
}

#[test]
fn an_old_key_is_read_first_and_gets_a_new_value() {
    for workload in ["register", "kv-append", "list-append", "write-skew"] {
        let mut operations = Vec::new();
        let longer = |plan: &mut Plan| plan.time_limit = Nanos::from_secs(60);
        run_changed(workload, (&[], 10), &longer, &mut |_, it, healed| {
            operations.push((it.clone(), healed.is_some()));
            None
        });
        let key = operations.iter().find_map(|it| changed_keys(&it.0).first().cloned()).unwrap();
        let is_on_key = |it: &Operation| {
            let steps = it.value.as_array().unwrap_or_default().iter().filter_map(Value::as_array);
            it.key == key || steps.map(|it| &it[1]).any(|it| *it == key)
        };
        operations.retain(|it| is_on_key(&it.0));
        let (earlier, later): (Vec<_>, Vec<_>) = operations.into_iter().partition(|it| !it.1);
        assert!(!is_change(&later[0].0), "{workload}");
        let change = &later.iter().find(|it| is_change(&it.0)).expect(workload).0;
        assert!(earlier.iter().all(|it| it.0 != *change), "{workload}");
    }
}

#[test]
fn an_old_key_may_be_served_by_only_one_node() {
    for leader in 1..=5 {
        let mut defect = |(_, node), it: &Operation, _| {
            (is_change(it) && node != NodeId(leader)).then_some(REFUSED)
        };
        assert_eq!(run_with("kv-append", (&[], 10), &mut defect).0, [""; 0]);
    }
}

#[test]
fn a_function_may_be_late_or_refused_by_design() {
    let cases: [(&str, Defect); 3] = [
        ("list-append", |it, since| {
            (is_change(it) && since < Nanos::from_secs(4)).then_some(REFUSED)
        }),
        ("register", |it, _| (it.function == Function::Cas).then_some(REFUSED)),
        ("lock", |it, _| {
            let is_of_load = it.function == Function::Acquire && it.key != Value::Int(-1);
            is_of_load.then_some(Outcome::Info(ErrorClass::Timeout))
        }),
    ];
    for (workload, defect) in cases {
        assert_eq!(run(workload, defect).0, [""; 0], "{workload}");
    }
}

#[test]
fn a_healthy_system_gets_few_further_operations() {
    let (failed, later) = run("bank", |_, _| None);
    assert!(failed.is_empty() && later < 30, "{failed:?} {later}");
}
