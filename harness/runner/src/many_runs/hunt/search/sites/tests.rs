use tribunal_history::{
    At, Fault, FaultId, FaultKind, Observation, PlannedFault, PlannedKind, Targets,
};

use super::*;

const NODE: NodeId = NodeId(1);

const fn ms(count: u64) -> Nanos {
    Nanos::from_millis(count)
}

/// A log that is synced every 50 ms for 10 s, and a snapshot at 5.01 s.
fn events() -> Vec<(u64, Action, &'static str)> {
    let mut events: Vec<_> = (1..200).map(|it| (50 * it, Action::Syncs, "log")).collect();
    events.extend([
        (5_010, Action::Prints, "saving"),
        (5_011, Action::Syncs, "snapshot"),
        (5_012, Action::Syncs, "snapshot"),
        (5_013, Action::Renames, "snapshot"),
    ]);
    events.sort_by_key(|it| it.0);
    events
}

fn timeline(events: &[(u64, Action, &str)]) -> Timeline {
    let mut timeline = Timeline::default();
    for &(time, action, shape) in events {
        timeline.add(ms(time), &Observation::new(NODE, action, shape), shape);
    }
    timeline
}

fn seen(events: &[(u64, Action, &str)], faults: &[FaultRecord]) -> SeenSites {
    SeenSites::of((&timeline(events), &[]), faults, &[NODE], (Nanos::ZERO, ms(10_000)))
}

fn run(seed: u64) -> Candidate {
    Candidate { seed, load: ms(10_000), ..Candidate::default() }
}

fn kill_at(time: u64) -> FaultRecord {
    let (id, family, kind) = (FaultId(1), FaultFamily::Kill, PlannedKind::Kill);
    let (targets, at) = (Targets::One, At::Time(ms(time)));
    let mut kill =
        FaultRecord::planned(PlannedFault { id, family, kind, targets, at, lasts: None });
    kill.resolved = Some(Fault { id, kind: FaultKind::Kill, links: Vec::new(), nodes: vec![NODE] });
    kill.begun = Some(ms(time));
    kill
}

#[test]
fn syncs_of_one_file_differ_by_their_callers() {
    let events: Vec<_> = (1..100).map(|it| (50 * it, Action::Syncs, "log")).collect();
    let call = |node, time| StackAtCall { time: ms(time), node, stack: u64::from(time == 700) };
    let times_of_sites = |node| {
        let stacks: Vec<_> = events.iter().map(|it| call(node, it.0)).collect();
        let seen = SeenSites::of((&timeline(&events), &stacks), &[], &[NODE], (ms(0), ms(10_000)));
        Vec::from_iter(seen.visits.into_values().map(|it| it.time))
    };
    assert!(matches!(&times_of_sites(NODE)[..], all @ [_, _] if all.contains(&ms(700))));
    assert_eq!(times_of_sites(NodeId(2)).len(), 1);
}

#[test]
fn each_wait_ends_at_the_event_of_its_site() {
    let (events, visits) = (events(), seen(&events(), &[]).visits);
    // The usual sync, the four events of the snapshot, and the log's next two syncs.
    assert_eq!(visits.len(), 7);
    for Visit { time, from, trigger, .. } in visits.into_values() {
        let mut awaited = events.iter().filter(|(at, action, shape)| {
            ms(*at) >= from && *action == trigger.event && trigger.is_in(shape)
        });
        assert_eq!(awaited.nth(trigger.skip as usize).map(|it| ms(it.0)), Some(time));
    }
}

#[test]
fn a_sync_can_also_be_awaited_at_its_call() {
    let calls = [(100, "log"), (200, "log"), (201, "other")];
    let mut events = Vec::from(calls.map(|(time, file)| (time, Action::BeforeSync, file)));
    events.push((205, Action::Syncs, "log"));
    let Visit { call, .. } = seen(&events, &[]).visits.pop_first().unwrap().1;
    assert_eq!(call, Some((ms(105), Trigger::new(Action::BeforeSync, "log"))));
}

#[test]
fn each_site_has_one_turn_and_the_rarest_come_first() {
    let (mut sites, mut usual) = (Sites::default(), events());
    usual.retain(|it| it.2 == "log");
    sites.learn(&run(1), 10, seen(&usual, &[]));
    let mut times = Vec::new();
    for _ in 0..7 {
        sites.learn(&run(2), 10, seen(&events(), &[]));
        times.push(sites.take(false).unwrap().1.time);
    }
    let of_snapshot = [5_010, 5_011, 5_012, 5_013, 5_050, 5_100].map(ms);
    times[..6].sort();
    assert_eq!(times[..6], of_snapshot);
    assert!(!of_snapshot.contains(&times[6]));
}

#[test]
fn changes_of_files_can_come_before_other_rare_sites() {
    let mut events = events();
    events.push((9_990, Action::Prints, "elected"));
    let mut sites = Sites::default();
    sites.learn(&run(1), 10, seen(&events, &[]));
    let mut first: Vec<_> = (0..4).map(|_| sites.take(true).unwrap().1.time).collect();
    first.sort();
    assert_eq!(first, [5_010, 5_011, 5_012, 5_013].map(ms));
    assert!(sites.has_changed_files());
}

#[test]
fn the_syncs_of_a_start_are_no_sign_of_a_snapshot() {
    for (ready, has_changed) in [(5_005, true), (5_020, false)] {
        let mut events = events();
        events.push((ready, Action::Starts, ""));
        events.sort_by_key(|it| it.0);
        assert_eq!(seen(&events, &[kill_at(5_001)]).has_changed_files, has_changed);
    }
}

#[test]
fn a_site_is_reached_by_the_cheapest_run_that_passed_it() {
    let mut sites = Sites::default();
    for (seed, cost) in [(1, 30), (2, 10), (3, 20)] {
        sites.learn(&run(seed), cost, seen(&events(), &[]));
    }
    assert_eq!((sites.runs.len(), sites.take(false).unwrap().0.seed), (1, 2));
}

#[test]
fn only_a_crash_right_at_a_site_counts_for_it() {
    for (time, crashed) in [(5_013, 1), (5_030, 0)] {
        let mut sites = Sites::default();
        sites.learn(&run(1), 10, seen(&events(), &[kill_at(time)]));
        assert_eq!(sites.crashed(), (crashed, 7));
    }
}

#[test]
fn the_numbers_of_sites_and_of_runs_are_bounded() {
    let (mut sites, visit) = (Sites::default(), seen(&events(), &[]).visits.pop_first().unwrap().1);
    for run_number in 0..300 {
        let visits = (0..10).map(|it| (10 * run_number + it, visit.clone())).collect();
        sites.learn(&run(run_number), 10, SeenSites { visits, ..SeenSites::default() });
    }
    assert_eq!(sites.known.len(), SITES_MAX);
    assert!(sites.runs.len() <= RUNS_MAX);
}
