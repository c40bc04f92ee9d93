//! Tests of the fault schedule and of its gates.

use std::collections::BTreeMap;

use tribunal_cluster::{Command, DriverEvent, Entry};
use tribunal_history::{At, CoverageMark, FaultId, Injection, Nanos, NodeId, Note, Plan};
use tribunal_nemesis::{GenerateOptions, generate};

use super::scripted_cluster::{drive, silent};
use crate::example_run::{options, plan};
use crate::{Run, dry_run};

/// Like [`silent`], but never reports a heal.
fn never_healed(command: &Command) -> Option<(Nanos, DriverEvent)> {
    if matches!(command, Command::Heal { .. }) { None } else { silent(command) }
}

#[test]
fn a_fault_without_a_heal_becomes_indeterminate() {
    let (run, entries, ended) = drive(Run::new(options(plan("kill"))), never_healed, None);
    let summary = run.summary();
    let gate = summary.gates.iter().find(|gate| gate.name == "every fault healed").unwrap();
    assert_eq!(gate.passed, Some(false), "{gate:?}");
    assert!(ended < Nanos::from_secs(20 + 20 + 30 + 5), "ended at {ended}");
    let mut last = BTreeMap::new();
    for entry in entries {
        if let Entry::Fault(fault) = entry {
            last.insert(fault.planned.id, fault);
        }
    }
    assert!(last.values().any(|fault| {
        matches!(fault.healing, Some(Injection::Indeterminate(_))) && fault.healed.is_none()
    }));
}

#[test]
fn skipped_faults_have_a_suitable_remedy() {
    let remedy = |nodes, time_limit| {
        let plan = Plan { nodes, time_limit, ..plan("partition") };
        let gates = dry_run(options(plan), usize::MAX).summary.gates;
        let gate = gates.into_iter().find(|gate| gate.name == "partition faults installed");
        let gate = gate.expect("a gate of each family");
        (gate.passed, gate.remedy)
    };
    let (passed, text) = remedy(1, Nanos::from_secs(20));
    assert_eq!(passed, Some(false));
    assert!(text.contains("--nodes") && text.contains("--nemesis"), "{text}");
    let (passed, text) = remedy(5, Nanos::from_millis(1));
    assert_eq!(passed, Some(false));
    assert_eq!(text, "raise --time-limit");
    let mut options = options(plan("packet:loss"));
    let ids = options.plan.schedule.faults.iter().map(|fault| fault.id);
    options.unsupported = ids.map(|id| (id, "not here".to_owned())).collect();
    let gates = dry_run(options, usize::MAX).summary.gates;
    let gate = gates.into_iter().find(|gate| gate.name == "packet faults installed");
    let gate = gate.expect("a gate of each family");
    assert_eq!((gate.passed, gate.figure.as_str()), (Some(false), "0 / 2 (not here)"));
    assert_eq!(gate.remedy, "choose another --cluster, or leave packet out of --nemesis");
}

#[test]
fn faults_that_leave_no_majority_are_not_survivable() {
    let fault = |id, kind: &str, family: &str, node: &str, at: u64| {
        format!(
            r#"{{"id":{id},"family":"{family}","kind":{kind},"targets":{{"nodes":["{node}"]}},
            "at":{{"time":{at}000000000}},"lasts":3000000000}}"#
        )
    };
    let cut = r#"{"partition":{"shape":"one","at_heal":"deliver"}}"#;
    let survivable = |first: &str, later: u64| {
        let family = if first == cut { "partition" } else { "packet" };
        let faults =
            [fault(1, first, family, "n1", 2), fault(2, "\"power\"", "power", "n2", later)];
        let schedule = format!(r#"{{"tribunal_schedule":1,"faults":[{}]}}"#, faults.join(","));
        let schedule = serde_json::from_str(&schedule).unwrap();
        let plan = Plan { nodes: 3, schedule, ..plan("none") };
        let faults = dry_run(options(plan), usize::MAX).record.faults;
        faults.iter().map(|fault| fault.survivable).collect::<Vec<_>>()
    };
    assert_eq!(survivable(cut, 10), [true, true]);
    assert_eq!(survivable(cut, 3), [false, false], "n3 is isolated while both faults are in force");
    let late = r#"{"packet":{"fault":{"delay":50000000}}}"#;
    assert_eq!(survivable(late, 3), [true, true], "a delay leaves the link connected");
    let lost = r#"{"packet":{"fault":{"loss-ppm":900000}}}"#;
    assert_eq!(survivable(lost, 3), [false, false], "90 % loss counts as a cut");
}

/// Like [`silent`], but reports that the faulty links had no traffic.
fn idle_links(command: &Command) -> Option<(Nanos, DriverEvent)> {
    match command {
        Command::Heal { id, .. } => {
            let injection = Injection::Installed("no packets were sent meanwhile".into());
            let event = DriverEvent::Healed { id: *id, injection, effective: Some(false) };
            Some((Nanos::from_millis(5), event))
        }
        command => silent(command),
    }
}

#[test]
fn faults_without_an_effect_fail_their_gate() {
    let (run, _, _) = drive(Run::new(options(plan("partition"))), idle_links, None);
    let summary = run.summary();
    let gate = summary.gates.iter().find(|gate| gate.name == "partition faults installed");
    let gate = gate.expect("a gate for the family");
    assert_eq!(gate.passed, Some(false), "{gate:?}");
    assert!(gate.figure.contains("met nothing"), "{gate:?}");
    assert_eq!(summary.effective.families, []);
}

/// Like [`silent`], but reports for each fault that its installation is indeterminate.
fn indeterminate(command: &Command) -> Option<(Nanos, DriverEvent)> {
    match silent(command)? {
        (soon, DriverEvent::Fault { id, readings, effective, .. }) => {
            let injection = Injection::Indeterminate("n1: no answer\nits last lines".into());
            Some((soon, DriverEvent::Fault { id, injection, readings, effective }))
        }
        other => Some(other),
    }
}

#[test]
fn indeterminate_faults_point_to_the_cluster() {
    let (run, _, _) = drive(Run::new(options(plan("kill"))), indeterminate, None);
    let gates = run.summary().gates;
    let gate = gates.iter().find(|gate| gate.name == "kill faults installed").unwrap();
    assert_eq!(gate.passed, Some(false));
    assert!(gate.figure.ends_with("(n1: no answer)"), "{gate:?}");
    assert!(gate.remedy.contains("tribunal doctor"), "{gate:?}");
}

#[test]
fn faults_after_a_skipped_fault_are_skipped() {
    let mut plan = plan("kill");
    plan.schedule.faults.truncate(1);
    let mut follower = plan.schedule.faults[0].clone();
    follower.id = FaultId(2);
    let delay = Nanos::from_secs(1);
    follower.at = At::After { fault: plan.schedule.faults[0].id, delay };
    let first = plan.schedule.faults[0].id;
    plan.schedule.faults.push(follower);
    let mut options = options(plan);
    options.unsupported.insert(first, "not here".into());
    let (_, entries, _) = drive(Run::new(options), silent, None);
    let reason = entries.iter().rev().find_map(|entry| match entry {
        Entry::Fault(fault) if fault.planned.id == FaultId(2) => fault.injection.clone(),
        _ => None,
    });
    assert_eq!(reason, Some(Injection::Skipped(format!("fault {first} was not installed"))));
}

#[test]
fn joining_and_leaving_nodes_are_excluded_in_time() {
    let mut plan = plan("membership");
    plan.time_limit = Nanos::from_secs(30);
    plan.schedule = generate(
        &"membership".parse().unwrap(),
        plan.seed,
        plan.time_limit,
        &GenerateOptions::default(),
    );
    let dry_run = dry_run(options(plan), usize::MAX);
    let summary = &dry_run.summary;
    assert!(summary.gates.iter().all(|gate| gate.passed == Some(true)), "{:?}", summary.gates);
    let [joins, leaves, ..] = &dry_run.record.faults[..] else { panic!("two faults at least") };
    let load = summary.phases[1].began;
    assert_eq!((joins.planned.describe(), joins.installed), ("join".into(), Some(load)));
    assert!(joins.healed.is_some() && joins.is_effective());
    assert_eq!((leaves.planned.describe(), leaves.healed), ("leave".into(), None));
    let departed = leaves.resolved.as_ref().unwrap().nodes[0];
    let heal = summary.phases[2].began;
    let calls = dry_run.record.history.calls();
    let asked =
        |from: Nanos| calls.iter().any(|it| it.node == Some(departed) && it.invoked_at >= from);
    assert!(asked(load) && !asked(heal), "{departed}");
}

#[test]
fn a_fault_begins_as_soon_as_its_mark_is_reached() {
    let mut plan = plan("kill");
    let (mark, at) = (CoverageMark::Compacted, Nanos::from_secs(3));
    plan.schedule.faults.truncate(1);
    plan.schedule.faults[0].at = At::Mark { mark };
    let begun = |mark| {
        let reached = DriverEvent::Note { node: NodeId(1), note: Note::Mark(mark) };
        let (_, entries, _) = drive(Run::new(options(plan.clone())), silent, Some((at, reached)));
        entries.iter().find_map(|entry| match entry {
            Entry::Fault(fault) => fault.begun,
            _ => None,
        })
    };
    assert_eq!((begun(mark), begun(CoverageMark::ElectionWon)), (Some(at), None));
}

#[test]
fn operations_count_for_a_fault_until_the_load_ends() {
    let invoked = |lasts| {
        let mut plan = plan("kill");
        plan.schedule.faults.truncate(1);
        plan.schedule.faults[0].lasts = lasts;
        let gates = dry_run(options(plan), usize::MAX).summary.gates;
        let gate = gates.into_iter().find(|gate| gate.name == "operations under kill").unwrap();
        gate.figure.split(' ').next().unwrap().parse::<u64>().unwrap()
    };
    let (endless, short) = (invoked(None), invoked(Some(Nanos::from_secs(2))));
    assert!(endless > 2 * short, "{endless} and {short}");
}

#[test]
fn a_fault_that_waits_for_roles_at_the_end_is_not_refused() {
    let mut plan = plan("kill");
    plan.schedule.faults.truncate(1);
    plan.schedule.faults[0].at = At::Time(plan.time_limit - Nanos::from_millis(1));
    let (run, _, _) = drive(Run::new(options(plan)), silent, None);
    let gates = run.summary().gates;
    let gate = gates.into_iter().find(|gate| gate.name == "kill faults installed").unwrap();
    assert_eq!((gate.passed, gate.remedy.as_str()), (Some(false), "raise --time-limit"));
}
