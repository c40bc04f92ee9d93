//! Faults of the clocks and disks of unmodified programs.

use tribunal_cluster::{Cause, Command, DriverEvent};
use tribunal_history::{Check, Nanos, NodeId, NodeState, Plan, Seed, Targets};
use tribunal_nemesis::{generate_for_programs, is_of_both_clocks};

use super::primary_and_backups::Model;
use super::scripted_cluster::drive_timed;
use crate::example_run::{options, plan};
use crate::{Fitting, Run};

fn drawn(nemesis: &str, seconds: u64) -> Plan {
    let (spec, time_limit) = (nemesis.parse().unwrap(), Nanos::from_secs(seconds));
    let (schedule, _) =
        generate_for_programs(&spec, Seed(1), time_limit, &Default::default(), Default::default());
    Plan { nodes: 3, rate: 50, time_limit, schedule, ..plan(nemesis) }
}

#[test]
fn a_fault_of_both_clocks_hits_the_same_nodes() {
    let run = Run::new(options(drawn("clock", 120))).fitted(Fitting::default());
    // Without roles, each fault against the leader draws a node.
    let mut model = Model { hides_roles: true, ..Model::default() };
    let (run, ..) = drive_timed(run, &mut |now, command| model.react(now, command), None);
    let pairs = run.faults.entries.windows(2).map(|it| [&it[0].record, &it[1].record]);
    let pairs: Vec<_> = pairs.filter(|[a, b]| is_of_both_clocks(&a.planned, &b.planned)).collect();
    assert!(pairs.len() > 10);
    for pair in pairs {
        let [first, second] = pair.map(|it| &it.resolved.as_ref().unwrap().nodes);
        assert_eq!(first, second);
    }
}

/// Whether a run passes the recovery gate if `down` stop after a disk fault of `harmed`.
fn recovers(harmed: &[NodeId], down: &[NodeId]) -> bool {
    let mut plan = drawn("disk:write-error", 10);
    plan.schedule.faults.truncate(1);
    plan.schedule.faults[0].targets = Targets::Nodes(harmed.to_vec());
    let mut model = Model { stuck: down.to_vec(), ..Model::default() };
    let (mut unreported, mut is_healed) = (down.to_vec(), false);
    let mut cluster = |now, command: &Command| {
        is_healed |= matches!(command, Command::Heal { .. });
        model.react(now, command).or_else(|| {
            let node = unreported.pop_if(|_| is_healed)?;
            let (state, cause, detail) = (NodeState::Down, Cause::Asked, String::new());
            Some((Nanos::from_millis(1), DriverEvent::Node { node, state, cause, detail }))
        })
    };
    let run = Run::new(options(plan)).fitted(Fitting::default());
    let gates = drive_timed(run, &mut cluster, None).0.summary().gates;
    gates.iter().any(|gate| gate.name == Check::RECOVERY && gate.passed == Some(true))
}

#[test]
fn only_a_harmed_minority_may_stay_down() {
    let (n2, n3) = (NodeId(2), NodeId(3));
    assert!(recovers(&[n2], &[n2]));
    assert!(!recovers(&[n2], &[n3]));
    assert!(!recovers(&[n2, n3], &[n2, n3]));
}
