//! The end of a live run: roles settle, clients connect again, and every node is read.

use std::collections::BTreeSet;

use tribunal_cluster::{Command, DriverEvent};
use tribunal_history::{
    At, Check, ErrorClass, GateKind, Group, Nanos, NodeId, NodeRole, Object, Outcome, Plan,
    ProcessId, Role, Roles, Value,
};

use super::scripted_cluster::{drive_timed, silent};
use crate::example_run::{options, plan};
use crate::{Fitting, Run, RunOptions};

const LOAD_END: Nanos = Nanos::from_millis(5_005);
const LIMIT: Nanos = Nanos::from_secs(30);

/// System of four nodes, with one fault from the third second to the end of the load.
struct Case {
    /// Roles from a second on, a letter for each node: leader, follower, candidate, or `-`.
    roles: &'static [(u64, &'static str)],
    /// Number of nodes in the first of two groups.
    split: Option<u16>,
    /// Outcome of an operation at a time and a node.
    answer: fn(Nanos, NodeId) -> Outcome,
    object: Object,
    is_own_system: bool,
}

const PLAIN: Case = Case {
    roles: &[],
    split: None,
    answer: |_, _| Outcome::Ok(Value::Nil),
    object: Object::Register,
    is_own_system: false,
};

struct Call {
    at: Nanos,
    process: ProcessId,
    node: NodeId,
    key: Value,
}

struct Ended {
    run: Run,
    at: Nanos,
    calls: Vec<Call>,
    closed_clients: usize,
}

impl Case {
    fn sample(&self, now: Nanos) -> Roles {
        let current = self.roles.iter().rfind(|(from, _)| Nanos::from_secs(*from) <= now);
        let told = |(node, letter)| {
            let role =
                "LFC".find(letter).map(|at| [Role::Leader, Role::Follower, Role::Candidate][at]);
            NodeRole { node, role, term: 0, up: true }
        };
        Roles {
            nodes: NodeId::all(4)
                .zip(current.map_or("----", |it| it.1).chars())
                .map(told)
                .collect(),
        }
    }

    fn run(&self) -> Ended {
        let mut plan = Plan { nodes: 4, time_limit: Nanos::from_secs(5), ..plan("isolate-leader") };
        plan.schedule.faults.truncate(1);
        let fault = &mut plan.schedule.faults[0];
        (fault.at, fault.lasts) = (At::Time(Nanos::from_secs(2)), Some(Nanos::from_millis(2_900)));
        let mut fitting = Fitting { is_own_system: self.is_own_system, ..Fitting::default() };
        if let Some(count) = self.split {
            let (first, second) = NodeId::all(4).partition(|node| node.0 <= count);
            fitting.test.groups = vec![Group::new("a", first), Group::new("b", second)];
        }
        let options = RunOptions { object: self.object, ..options(plan) };
        let mut run = Run::with_test(options, &fitting.test).fitted(fitting);
        if !self.roles.is_empty() {
            run.sample_roles();
        }
        let (mut calls, mut closed_clients) = (Vec::new(), 0);
        let mut cluster = |at, command: &Command| {
            closed_clients += usize::from(matches!(command, Command::Abandon(_)));
            let event = match command {
                Command::Invoke { id, process, node, operation, .. } => {
                    calls.push(Call {
                        at,
                        process: *process,
                        node: *node,
                        key: operation.key.clone(),
                    });
                    DriverEvent::Completed { id: *id, outcome: (self.answer)(at, *node) }
                }
                Command::Observe { .. } => DriverEvent::Roles(self.sample(at)),
                _ => return silent(command),
            };
            Some((Nanos::from_millis(2), event))
        };
        let (run, _, at) = drive_timed(run, &mut cluster, None);
        Ended { run, at, calls, closed_clients }
    }
}

impl Ended {
    fn gate(&self, kind: &GateKind) -> Check {
        self.run.summary().gates.into_iter().find(|gate| gate.kind() == *kind).unwrap()
    }

    fn has_recovered(&self) -> bool {
        !self.run.summary().gates.iter().any(|it| it.kind().is_of_recovery() && it.has_failed())
    }

    fn failovers(&self) -> u64 {
        self.run.live.as_ref().unwrap().roles.failovers
    }

    fn reads_every_copy_from(&self, from: Nanos) -> bool {
        let keys: BTreeSet<_> = self.calls.iter().map(|call| &call.key).collect();
        let later = self.calls.iter().filter(|call| call.at >= from);
        later.map(|call| (call.node, &call.key)).collect::<BTreeSet<_>>().len() == keys.len() * 4
    }

    /// End of the load, which goes on after [`LOAD_END`] until an old key has been changed.
    fn healed_at(&self) -> Nanos {
        self.run.phases.healed_at.unwrap()
    }

    fn has_new_clients_from(&self, from: Nanos) -> bool {
        let (old, new): (Vec<_>, Vec<_>) = self.calls.iter().partition(|call| call.at < from);
        !new.is_empty() && new.iter().all(|new| old.iter().all(|old| old.process != new.process))
    }
}

#[test]
fn final_reads_wait_until_the_old_leader_follows() {
    let settled = Nanos::from_secs(15);
    for (roles, split) in [
        (&[(0, "LFFF"), (4, "LLFF"), (12, "CLFF"), (15, "FLFF")][..], None),
        (&[(0, "LFFF"), (4, "LLFF"), (15, "FLFF")], Some(1)),
        // The promotion ends after the heal.
        (&[(0, "LFFF"), (6, "LLFF"), (15, "FLFF")], None),
        // Two shards, in two groups and in one.
        (&[(0, "LFLF"), (4, "LLLF"), (15, "FLLF")], Some(2)),
        (&[(0, "LFLF"), (4, "LLLF"), (15, "FLLF")], None),
    ] {
        let ended = Case { roles, split, ..PLAIN }.run();
        assert!(ended.reads_every_copy_from(settled), "{roles:?}");
        assert!(ended.has_new_clients_from(settled) && ended.has_recovered(), "{roles:?}");
        assert_eq!((ended.failovers(), ended.at.as_millis() / 1_000), (1, 15), "{roles:?}");
    }
}

#[test]
fn unsettled_roles_fail_their_gate_and_keys_are_still_read() {
    for (roles, figure) in [
        (&[(0, "LFFF"), (4, "LLFF")], "too many leaders: n1, n2"),
        (&[(0, "LFFF"), (4, "FFFF")], "no leader among n1, n2, n3, n4"),
        (&[(0, "LFFF"), (4, "-LCF")], "neither leader nor follower: n1, n3"),
    ] {
        let ended = Case { roles, ..PLAIN }.run();
        let gate = ended.gate(&GateKind::RolesAgree);
        assert_eq!((gate.passed, gate.figure.as_str()), (Some(false), figure));
        assert!(ended.reads_every_copy_from(LOAD_END + LIMIT));
        assert!(!ended.gate(&GateKind::Recovery).has_failed());
    }
}

#[test]
fn healthy_roles_need_no_long_wait_and_show_no_failover() {
    for (roles, split) in [
        (&[(0, "LLLL")][..], None),
        (&[(0, "LFF-")], None),
        (&[(0, "----")], None),
        (&[(0, "LFFF"), (3, "FFFF"), (4, "LFFF")], None),
        // One shard elects late, or again when the fault begins.
        (&[(0, "LFFF"), (1, "LFLF")], Some(2)),
        (&[(0, "LFLF"), (1, "LFFF"), (3, "LFLF")], Some(2)),
    ] {
        let ended = Case { roles, split, ..PLAIN }.run();
        assert!(ended.has_recovered() && ended.at < Nanos::from_secs(8), "{roles:?}");
        assert_eq!(ended.failovers(), 0, "{roles:?}");
    }
}

#[test]
fn only_other_projects_get_new_clients_and_reads_of_all_copies() {
    for is_own_system in [false, true] {
        let ended = Case { is_own_system, ..PLAIN }.run();
        assert_eq!(ended.has_new_clients_from(ended.healed_at()), !is_own_system);
        assert_eq!(ended.closed_clients > 0, !is_own_system);
        assert_eq!(ended.reads_every_copy_from(LOAD_END), !is_own_system);
    }
}

#[test]
fn clients_that_may_hold_locks_stay_connected() {
    let ended = Case { object: Object::Lock, ..PLAIN }.run();
    assert!(!ended.has_new_clients_from(ended.healed_at()) && ended.closed_clients == 0);
    let ended = Case { object: Object::Lock, roles: &[(0, "LFFF"), (4, "FLFF")], ..PLAIN }.run();
    assert!(ended.has_new_clients_from(Nanos::from_secs(6)) && ended.closed_clients == 0);
}

#[test]
fn copies_are_read_until_they_agree_or_the_limit_passes() {
    const CAUGHT_UP: Nanos = Nanos::from_secs(12);
    let answer = |at, node| Outcome::Ok(Value::Int((node == NodeId(3) && at < CAUGHT_UP).into()));
    let late = Case { answer, ..PLAIN }.run();
    assert!(late.reads_every_copy_from(CAUGHT_UP) && late.at < Nanos::from_secs(15));
    let stale = Case { answer: |_, node| Outcome::Ok(Value::Int(node.0.into())), ..PLAIN }.run();
    assert!(stale.has_recovered());
    assert!((LOAD_END + LIMIT..Nanos::from_secs(37)).contains(&stale.at));
}

#[test]
fn a_node_that_stops_answering_does_not_hold_up_the_end() {
    let answer = |at, node| match node == NodeId(3) && at > Nanos::from_secs(6) {
        true => Outcome::Fail(ErrorClass::Rejected),
        false => Outcome::Ok(Value::Int((node == NodeId(3)).into())),
    };
    assert!(Case { answer, ..PLAIN }.run().at < Nanos::from_secs(15));
}
