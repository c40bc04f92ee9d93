//! Exploration of primary-backup replication: a view manager, a primary and a backup.

use tribunal_explore::{Bounds, Ended, Limits, Replayed, Search, Setup, replay, search};

const UNLIMITED: Limits = Limits { states: 3_000_000, depth: None };

fn explored(system: &str, bug: Option<&str>, bounds: &str) -> Search {
    let bounds = Bounds::DEFAULT.with(bounds).unwrap();
    let mut setup = Setup { system: system.into(), bounds, ..Setup::new() };
    if let Some(bug) = bug {
        setup = setup.with_bug(bug).unwrap();
    }
    search(setup, UNLIMITED, |_| None).unwrap()
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_small_bounds_are_exhausted_without_a_violation() {
    // The first bounds allow a failover while a change is replicated, the second a crash at any
    // time.
    for bounds in ["commands=1,crashes=0,heartbeats=1", "commands=1,crashes=1,heartbeats=0"] {
        for system in ["primary-backup", "primary-backup-async"] {
            let search = explored(system, None, bounds);
            let Search { ended, states, .. } = search;
            assert_eq!(ended, Ended::Exhausted, "{system}, {bounds}, {states} states");
            assert!(states > 10_000, "{system}, {bounds}, {states} states");
        }
    }
}

#[test]
fn a_primary_that_goes_on_alone_is_found() {
    let bounds = "commands=1,crashes=0,heartbeats=2";
    let search = explored("primary-backup", Some("pb.alone_if_silent"), bounds);
    let Ended::Found(trail) = search.ended else { panic!("{:?}", search.ended) };
    assert_eq!(trail.broken.property, "leader completeness", "{}", trail.broken);
    assert_eq!(trail.steps.len(), 15);
    assert_eq!(replay(&trail), Ok(Replayed::Same));
}
