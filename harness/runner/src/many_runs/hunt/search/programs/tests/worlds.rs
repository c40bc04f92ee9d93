use std::collections::BTreeSet;

use tribunal_engine::Timeline;
use tribunal_history::{
    Action, At, FaultFamily, FaultSpec, Hold, Nanos, NodeId, Observation, PlannedKind, Seed,
    Targets,
};
use tribunal_world::{CodeSights, Entry, ProbedProgram};

use super::super::workload_in_turn;
use super::{faults, folder, runs, search};
use crate::many_runs::hunt::search::candidate::LOAD;
use crate::many_runs::hunt::search::memory::KnownEvent;
use crate::many_runs::hunt::search::reach::{Point, WorldReach};
use crate::many_runs::hunt::search::sites::SeenSites;
use crate::many_runs::hunt::search::{Reach, Search};
use crate::one_run::plan::{CRASH_MODEL, PreparedTest};
use crate::one_run::settings::Settings;

fn in_world(name: &str) -> Settings {
    Settings { cluster: Some("virtual".into()), ..folder(name) }
}

#[test]
fn holds_are_long_only_where_pauses_change_no_claim() {
    let longest = |given: &Settings| {
        let runs = runs(&search(given), 24);
        runs.iter().flat_map(|run| &run.test().timing.holds).map(|it| it.duration).max().unwrap()
    };
    assert!(longest(&in_world("etcd")) > Hold::BRIEF_MAX);
    let named = Settings { nemesis: Some("kill".into()), ..in_world("etcd") };
    let leased = Settings { options: vec!["mode=default".into()], ..in_world("consul") };
    assert!(longest(&named).max(longest(&leased)) <= Hold::BRIEF_MAX);
    let convergent = Settings { workload: Some("g-set".into()), ..in_world("etcd-lock") };
    assert!(longest(&convergent) <= Hold::BRIEF_MAX);
}

#[test]
fn the_holds_of_one_second_are_too_short_to_excuse_a_crash() {
    let (runs, second) = (runs(&search(&in_world("etcd")), 60), Nanos::from_secs(1));
    for holds in runs.iter().map(|run| &run.test().timing.holds) {
        for first in holds {
            let near = holds.iter().filter(|it| (first.at..first.at + second).contains(&it.at));
            assert!(Nanos(near.map(|it| it.duration.0).sum()) < second, "{holds:?}");
        }
    }
}

#[test]
fn a_named_nemesis_keeps_its_targets_in_worlds() {
    let runs =
        runs(&search(&Settings { nemesis: Some("kill:all".into()), ..in_world("etcd") }), 16);
    assert!(faults(&runs).count() > 16);
    assert!(faults(&runs).all(|it| it.family == FaultFamily::Kill && it.targets == Targets::All));
}

#[test]
fn a_branch_keeps_all_that_decides_the_run_before_it() {
    let mut search = search(&in_world("etcd"));
    let (kept, parent) = search.propose(0).unwrap();
    let point = Point { thing: 1, time: Nanos::from_secs(3), node: NodeId(1), peer: None };
    let world = Some(WorldReach { load_began: Nanos::from_secs(2), ..WorldReach::default() });
    // No fault began, but the first ones waited for their events.
    search.learn(kept, Reach { points: vec![point], world, ..Reach::default() });
    let early: Vec<_> =
        parent.faults().filter(|it| matches!(it.at, At::Time(at) if at < point.time)).collect();
    let mut changed = 0;
    for seed in 0..12 {
        let varied = search.vary(0, &mut Seed(seed).random()).unwrap().unwrap();
        let child = search.prepared(&varied).unwrap();
        let (before, timing) = (&parent.test().timing, &child.test().timing);
        assert_eq!((child.plan.seed, &timing.equipment), (parent.plan.seed, &before.equipment));
        assert_eq!(timing.branches[0].at, Nanos::from_secs(5) + Nanos(1));
        assert!(timing.holds.starts_with(&before.holds));
        assert!(!early.is_empty() && early.iter().all(|it| child.faults().any(|own| own == *it)));
        changed += u32::from(child.plan.schedule != parent.plan.schedule);
    }
    assert!(changed >= 4, "{changed}");
}

#[test]
fn about_half_of_the_runs_repeat_commands_beside_other_faults() {
    let runs = runs(&search(&in_world("etcd")), 100);
    let has_both = |run: &&PreparedTest| {
        let commands = run.faults().filter(|it| it.own_name().is_some()).count();
        commands >= 3 && commands < run.faults().count()
    };
    let count = runs.iter().filter(has_both).count();
    assert!((35..=75).contains(&count), "{count}");
}

#[test]
fn some_runs_with_small_thresholds_keep_a_node_away_for_long() {
    let runs = runs(&search(&in_world("etcd")), 100);
    let has_absence = |run: &&PreparedTest| {
        let is_long = |it: &FaultSpec| it.lasts >= Some(Nanos::from_secs(6));
        let is_away = |it: &FaultSpec| ["partition", "kill"].contains(&it.name());
        let catch_up: u64 = run.plan.options["catch-up"].parse().unwrap();
        catch_up < 100 && run.faults().any(|it| is_away(&it) && is_long(&it))
    };
    assert!(runs.iter().filter(has_absence).count() >= 8);
    let sizes: BTreeSet<_> = runs.iter().map(|it| it.plan.nodes).collect();
    assert_eq!(sizes, [1, 3, 5].into());
}

/// Runs with this kind of load.
fn with_load(search: &Search, load: &str) -> Vec<PreparedTest> {
    let all = (0..150).map(|number| search.propose(number).unwrap());
    all.filter(|(it, _)| it.flags[LOAD] == load).map(|(_, test)| test).collect()
}

#[test]
fn nodes_take_turns_at_absences_and_crash_at_their_return() {
    let runs = with_load(&search(&in_world("etcd")), "absence");
    let absent = |run: &PreparedTest| {
        let long = run.faults().filter(|it| it.lasts >= Some(Nanos::from_secs(6)));
        let named = long.filter(|it| matches!(it.at, At::Time(_)) && it.targets.are_named());
        BTreeSet::from_iter(named.map(|it| format!("{:?}", it.targets))).len()
    };
    assert!(runs.iter().filter(|run| absent(run) >= 3).count() > runs.len() / 2);
    for run in &runs {
        assert!(run.faults().filter_map(|it| it.start()).all(|it| it < run.plan.time_limit));
    }
    let mut all = runs.iter().flat_map(PreparedTest::faults);
    assert!(all.any(|it| it.on.as_ref().is_some_and(|on| on.event == Action::Renames)));
}

#[test]
fn an_absence_keeps_a_given_time_limit() {
    let given = Settings { time_limit: Some("20s".into()), ..in_world("etcd") };
    let runs = with_load(&search(&given), "absence");
    assert!(faults(&runs).any(|it| it.lasts >= Some(Nanos::from_secs(6))));
    for run in runs {
        assert_eq!(run.plan.time_limit, Nanos::from_secs(20));
        assert!(run.faults().filter_map(|it| it.start()).all(|it| it < run.plan.time_limit));
    }
}

#[test]
fn messages_lag_by_seconds_only_where_no_promise_is_about_time() {
    let longest = |given: &Settings| {
        let runs = with_load(&search(given), "lags");
        let delays = faults(&runs).filter_map(|it| match it.kind {
            PlannedKind::Packet { direction: Some(_), fault } => Some(fault.delay),
            _ => None,
        });
        delays.max().unwrap_or_default()
    };
    assert!((Nanos::from_secs(2)..=Nanos::from_secs(5)).contains(&longest(&in_world("etcd"))));
    let convergent = Settings { workload: Some("g-set".into()), ..in_world("etcd-lock") };
    assert!(longest(&convergent) < Nanos::from_secs(1));
}

#[test]
fn a_storage_run_kills_before_a_sync_of_the_log_then_cuts() {
    let mut search = search(&in_world("etcd"));
    let event = |(shape, times): (&str, u64)| KnownEvent {
        action: Action::Syncs,
        shape: shape.into(),
        runs: 1,
        times,
        variants: 1,
    };
    let events = [("log", 500), ("snapshot", 2)].map(event).into();
    search.learn(search.propose(0).unwrap().0, Reach { events, ..Reach::default() });
    let run = search.propose_storage(0, search.storage_turn(11).unwrap()).unwrap().1;
    let first = run.faults().take(2).map(|it| {
        let on = it.on.clone().unwrap();
        (it.family(), on.event, on.what)
    });
    let kill = (FaultFamily::Kill, Action::BeforeSync, "log".into());
    assert_eq!(Vec::from_iter(first), [kill, (FaultFamily::Power, Action::Starts, String::new())]);
}

#[test]
fn the_crash_model_varies_unless_the_user_gave_one() {
    let count = |given: &Settings| {
        let runs = runs(&search(given), 40);
        let models = runs.iter().filter_map(|it| it.plan.options.get(CRASH_MODEL));
        models.filter(|it| *it == "names").count()
    };
    assert!((3..=20).contains(&count(&in_world("etcd"))));
    let options = vec!["crash-model=ext4".into()];
    assert_eq!(count(&Settings { options, ..in_world("etcd") }), 0);
}

#[test]
fn workloads_with_the_same_functions_share_their_turns() {
    let workloads = search(&in_world("etcd")).workloads;
    let turns: Vec<_> = (0..15).map(|it| workload_in_turn(&workloads, "register", it)).collect();
    let count = |name| turns.iter().filter(|it| **it == name).count();
    assert_eq!(turns[0], "register");
    assert_eq!(["register", "watch", "list-append", "monotonic"].map(count), [5, 5, 1, 1]);
}

#[test]
fn a_run_is_kept_if_its_load_enters_a_new_function() {
    for (second, kept) in [(1, 0), (3, 1), (9, 0)] {
        let mut search = search(&in_world("etcd"));
        let (load_began, load_ended) = (Nanos::from_secs(2), Nanos::from_secs(8));
        let world = Some(WorldReach { load_began, load_ended, ..WorldReach::default() });
        let mut reach = Reach { world, ..Reach::default() };
        let (candidate, test) = search.propose(0).unwrap();
        let entries = vec![Entry { address: 7, time: Nanos::from_secs(second), node: NodeId(2) }];
        let programs = [(
            "/bin/sh".into(),
            ProbedProgram { name: "sh".into(), entries, unprobed: Vec::new() },
        )]
        .into();
        let view = search.code_view(&candidate, &test).unwrap();
        view.sights.set(CodeSights { programs, ..CodeSights::default() }).unwrap();
        search.learn_code((&candidate, &view), true, Some(&mut reach));
        search.learn(candidate, reach);
        assert_eq!(search.memory.kept(), kept);
        let point = search.memory.choose(0, &mut Seed(1).random()).map(|it| it.1);
        assert!(point.is_none_or(|it| it.is_entry() && it.time == Nanos::from_secs(1)));
    }
}

/// Search that has learnt from one run, in which a node does these things to `saving` from `time`.
fn with_site(actions: &[Action], time: Nanos) -> (Search, PreparedTest) {
    let mut search = search(&in_world("etcd"));
    let (kept, parent) = search.propose(0).unwrap();
    let (mut timeline, node) = (Timeline::default(), NodeId(2));
    for (late, action) in (0..).zip(actions) {
        timeline.add(time + Nanos(late), &Observation::new(node, *action, "saving"), "saving");
    }
    let sites = SeenSites::of((&timeline, &[]), &[], &[node], (Nanos::ZERO, Nanos::MAX));
    let equipment = parent.test().timing.equipment.clone();
    let world = Some(WorldReach { sites, equipment, ..WorldReach::default() });
    search.learn(kept, Reach { world, ..Reach::default() });
    (search, parent)
}

#[test]
fn some_site_runs_kill_before_the_sync_then_cut() {
    let mut search = with_site(&[Action::BeforeSync, Action::Syncs], Nanos::from_secs(3)).0;
    let turn = search.site_turn(10).unwrap();
    let has_both = |number: &u64| {
        let child = search.propose_at_site(*number, &turn).unwrap().1;
        let has = |name, event| {
            child.faults().any(|it| it.name() == name && it.on.is_some_and(|on| on.event == event))
        };
        has("kill", Action::BeforeSync) && has("power", Action::Starts)
    };
    assert!((2..20).contains(&(0..24).filter(has_both).count()));
}

#[test]
fn a_site_run_repeats_its_run_and_crashes_the_node_at_the_site() {
    let time = Nanos::from_secs(3);
    let (mut search, parent) = with_site(&[Action::Prints], time);
    assert!(search.site_turn(9).is_none());
    let turn = search.site_turn(10).unwrap();
    for number in 0..8 {
        let child = search.propose_at_site(number, &turn).unwrap().1;
        assert_eq!(
            (child.plan.seed, &child.plan.options),
            (parent.plan.seed, &parent.plan.options)
        );
        let crash = child.faults().find(|it| it.on.as_ref().is_some_and(|on| on.what == "saving"));
        assert!(crash.is_some_and(|it| ["kill", "power"].contains(&it.name())));
        assert!(child.plan.time_limit > time && child.test().timing.branches.is_empty());
    }
    assert!(search.site_turn(13).is_none());
    assert_eq!(
        search.advice(),
        ["0 of 1 sites (syncs, renames, sends and log lines) have had a crash"]
    );
}

#[test]
fn the_advice_names_what_a_folder_lacks() {
    let advice = search(&in_world("seats")).advice();
    assert!(advice[0].starts_with("no maintenance") && advice[1].starts_with("no threshold"));
    let unclaimed = tempfile::tempdir().unwrap();
    let text = include_str!("../../../../../../../../systems/etcd/system.toml");
    let text = text.replace(r#", "compact", "defragment"]"#, "]");
    std::fs::write(unclaimed.path().join("system.toml"), text).unwrap();
    let system = Some(unclaimed.path().display().to_string());
    let advice = search(&Settings { system, ..in_world("etcd") }).advice();
    assert_eq!(advice, ["no maintenance is claimed; add 'compact' to a claim's faults"]);
    let mut search = search(&in_world("etcd"));
    assert!(search.advice().is_empty());
    search.memory.runs_with_disks = 10;
    assert!(search.advice()[0].contains("none took a snapshot"));
}
