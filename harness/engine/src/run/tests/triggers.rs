//! Faults that wait for events, take their places from others, and overlap.

use tribunal_cluster::{Cause, Command, DriverEvent};
use tribunal_history::{
    Action, At, Check, Direction, FaultAim, FaultId, FaultRecord, Injection, Link, LinkHeal, Nanos,
    NodeId, NodeState, Observation, PartitionShape, Place, Plan, PlannedFault, PlannedKind, Roles,
    Schedule, Targets, TestFile, Trigger,
};
use tribunal_nemesis::family_of;

use super::scripted_cluster::{drive_observed, drive_timed, silent};
use crate::example_run::{options, plan};
use crate::{Fitting, Run, hit_nodes};

use PlannedKind::{Kill, Pause};

const fn secs(count: u64) -> Nanos {
    Nanos::from_secs(count)
}

const fn cut(shape: PartitionShape) -> PlannedKind {
    PlannedKind::Partition { shape, at_heal: LinkHeal::Deliver }
}

fn aim(on: Option<(Action, &str)>, place: Option<Place>) -> FaultAim {
    let mut aim = FaultAim::default();
    (aim.on, aim.place) = (on.map(|(action, what)| Trigger::new(action, what)), place);
    aim
}

/// Live run of three nodes whose faults are all planned at 2 s, for 10 s.
fn prepared(faults: &[(PlannedKind, FaultAim)]) -> Run {
    let (mut test, mut all) = (TestFile::default(), Vec::new());
    for ((kind, aim), id) in faults.iter().cloned().zip((1..).map(FaultId)) {
        let (at, lasts) = (At::Time(secs(2)), Some(secs(10)));
        all.push(PlannedFault {
            id,
            family: family_of(&kind),
            kind,
            targets: Targets::One,
            at,
            lasts,
        });
        test.faults.insert(id, aim);
    }
    let plan = Plan { nodes: 3, schedule: Schedule::new(all), ..plan("none") };
    Run::with_test(options(plan), &test).fitted(Fitting::default())
}

/// Each observation has its second and its node. The peer is n1.
fn run(
    faults: &[(PlannedKind, FaultAim)],
    seen: &[(u64, u16, Action, &str)],
) -> (Vec<FaultRecord>, Vec<Check>) {
    let mut all = Vec::new();
    for &(at, node, action, what) in seen {
        let mut observation = Observation::new(NodeId(node), action, what);
        observation.peer = Some(NodeId(1));
        all.push((secs(at), observation));
    }
    let (run, ..) = drive_observed(prepared(faults), &mut |_, it| silent(it), None, &all);
    (run.faults.entries.iter().map(|it| it.record.clone()).collect(), run.summary().gates)
}

fn hit(fault: &FaultRecord) -> Vec<u16> {
    hit_nodes(fault.resolved.as_ref().unwrap(), 3).iter().map(|node| node.0).collect()
}

#[test]
fn events_start_and_end_a_fault_on_their_node() {
    let mut aim = aim(Some((Action::Prints, "saved snapshot 7")), Some(Place::Node));
    aim.on.iter_mut().for_each(|on| (on.skip, on.delay) = (1, Nanos::from_millis(250)));
    aim.until = Some(Trigger::new(Action::Renames, "snap"));
    let long = format!(r#"{{"msg":"{}","then":"saved 12 snapshot"}}"#, "word ".repeat(900));
    let seen = [
        (1, 1, Action::Prints, "saved snapshot before the planned time"),
        (3, 1, Action::Prints, "saved snapshots"),
        (4, 1, Action::Renames, "saved/snapshot.snap"),
        (5, 2, Action::Prints, "saved snapshot"),
        (6, 3, Action::Prints, &long),
        (8, 1, Action::Renames, "0001.snap"),
    ];
    let fault = &run(&[(Kill, aim)], &seen).0[0];
    assert_eq!((fault.begun, hit(fault)), (Some(Nanos::from_millis(6_250)), vec![3]));
    assert_eq!(fault.healed.unwrap().as_millis(), 8_005);
}

#[test]
fn a_message_gives_its_peer_and_its_link() {
    let at = |place| aim(Some((Action::Sends, "vote")), Some(place));
    let outbound = cut(PartitionShape::OneWay(Direction::Outbound));
    let seen = [(3, 2, Action::Sends, "pre-vote yes"), (4, 3, Action::Sends, "vote yes")];
    let (faults, _) = run(&[(Pause, at(Place::Peer)), (outbound, at(Place::Link))], &seen);
    assert_eq!(hit(&faults[0]), [1]);
    assert_eq!(faults[1].resolved.as_ref().unwrap().links, [Link::between(NodeId(3), NodeId(1))]);
}

#[test]
fn a_place_waits_for_the_earlier_fault() {
    let faults = [
        (cut(PartitionShape::One), aim(Some((Action::Syncs, "")), Some(Place::Node))),
        (Kill, aim(None, Some(Place::SameAs(FaultId(1))))),
        (Pause, aim(None, Some(Place::OtherThan(FaultId(1))))),
    ];
    for node in 1..=3 {
        let (faults, _) = run(&faults, &[(5, node, Action::Syncs, "wal")]);
        assert_eq!(
            faults.iter().map(|it| hit(it) == [node]).collect::<Vec<_>>(),
            [true, true, false]
        );
        assert!(faults.iter().all(|it| it.begun > Some(secs(5)) && !it.survivable));
    }
}

#[test]
fn only_faults_that_may_overlap_take_the_majority() {
    for (overlaps, installed) in [(false, 1), (true, 3)] {
        let mut aim = FaultAim::default();
        aim.overlaps = overlaps;
        let (faults, _) = run(&vec![(Kill, aim); 3], &[]);
        let nodes: std::collections::BTreeSet<_> =
            faults.iter().filter(|it| it.is_installed()).flat_map(hit).collect();
        assert_eq!((nodes.len(), faults[0].survivable), (installed, !overlaps));
    }
}

#[test]
fn a_gate_names_an_event_that_never_came() {
    let never = aim(Some((Action::Prints, "never")), None);
    let (_, gates) = run(&[(Kill, never.clone()), (Pause, never), (Pause, aim(None, None))], &[]);
    let gate = |name| gates.iter().find(|gate| gate.name == name).unwrap();
    let kill = gate("kill faults installed");
    assert!(kill.passed == Some(false) && kill.remedy.contains("`on`"), "{kill:?}");
    assert_eq!(gate("pause faults installed").figure, "1 / 2, 1 waited in vain for an event");
}

#[test]
fn roles_are_sampled_often_only_while_a_fault_waits() {
    let (mut run, mut samples) =
        (prepared(&[(Kill, aim(Some((Action::Becomes, "")), None))]), [0; 99]);
    run.sample_roles();
    let mut cluster = |now: Nanos, command: &Command| {
        let Command::Observe { .. } = command else { return silent(command) };
        samples[now.as_millis() as usize / 1_000] += 1;
        Some((Nanos::ZERO, DriverEvent::Roles(Roles::unknown(3))))
    };
    drive_timed(run, &mut cluster, None);
    assert_eq!((samples[0], samples[3]), (3, 40));
}

#[test]
fn a_start_that_another_fault_has_delayed_is_a_heal() {
    for (other_at, is_healed) in [(6, true), (3, false)] {
        let on = |what| aim(Some((Action::Prints, what)), Some(Place::Node));
        let line = |at, what| (secs(at), Observation::new(NodeId(2), Action::Prints, what));
        let mut seen = [line(4, "kill"), line(other_at, "cut")];
        seen.sort_by_key(|it| it.0);
        let mut cluster = |_, command: &Command| match *command {
            Command::Heal { id: id @ FaultId(1), .. } => {
                let injection = Injection::Indeterminate("not ready".into());
                Some((secs(1), DriverEvent::Healed { id, injection, effective: None }))
            }
            _ => silent(command),
        };
        let (state, cause) = (NodeState::Running, Cause::Asked);
        let ready = DriverEvent::Node { node: NodeId(2), state, cause, detail: String::new() };
        let run = prepared(&[(Kill, on("kill")), (cut(PartitionShape::One), on("cut"))]);
        let (run, ..) = drive_observed(run, &mut cluster, Some((secs(17), ready)), &seen);
        assert_eq!(run.faults.entries[0].record.healed.is_some(), is_healed);
    }
}
