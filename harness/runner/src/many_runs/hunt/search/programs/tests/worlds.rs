use tribunal_history::{At, FaultFamily, Hold, Nanos, NodeId, Seed, Targets};

use super::{faults, folder, runs, search};
use crate::many_runs::hunt::search::Reach;
use crate::many_runs::hunt::search::reach::{Point, WorldReach};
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
