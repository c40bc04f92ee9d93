//! Exploration of atomic commitment: one transaction writes on every shard.

use tribunal_explore::{Bounds, Ended, Limits, Replayed, Setup, replay, search};
use tribunal_nodes::commit::Termination;

const UNLIMITED: Limits = Limits { states: 3_000_000, depth: None };

fn setup(system: &str, bounds: &str) -> Setup {
    let bounds = Bounds::DEFAULT.with("commands=1").unwrap().with(bounds).unwrap();
    Setup { system: system.into(), bounds, ..Setup::new() }
}

fn assert_half_commit(setup: Setup) {
    let search = search(setup, UNLIMITED, |_| None).unwrap();
    let Ended::Found(trail) = search.ended else { panic!("{:?}", search.ended) };
    assert_eq!(trail.broken.property, "atomicity", "{}", trail.broken);
    assert_eq!(replay(&trail), Ok(Replayed::Same));
}

#[test]
fn two_phases_never_commit_a_half() {
    for (nodes, bounds) in [(2, "prompt=0"), (3, "prompt=1")] {
        let setup = Setup { nodes, ..setup("two-phase-commit", bounds) };
        let search = search(setup, UNLIMITED, |_| None).unwrap();
        assert_eq!(search.ended, Ended::Exhausted, "{nodes} nodes");
        assert!(search.states > 10_000, "{nodes} nodes, {} states", search.states);
    }
}

#[test]
fn planted_bugs_of_two_phases_commit_a_half() {
    for bug in ["2pc.unilateral_abort", "2pc.forget_early"] {
        assert_half_commit(setup("two-phase-commit", "prompt=1").with_bug(bug).unwrap());
    }
}

#[test]
fn three_phases_with_timeouts_alone_commit_a_half() {
    let termination = Some(Termination::Timeouts);
    assert_half_commit(Setup { termination, ..setup("three-phase-commit", "prompt=1") });
}
