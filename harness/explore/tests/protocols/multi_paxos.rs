//! Exploration of Multi-Paxos, and of a protocol that uses only the defaults of
//! [`Explored`](tribunal_nodes::Explored).

use tribunal_explore::{Bounds, Ended, Limits, Replayed, Setup, replay, search};

const UNLIMITED: Limits = Limits { states: 3_000_000, depth: None };

fn setup(system: &str, bounds: &str) -> Setup {
    let bounds = Bounds::DEFAULT.with(bounds).unwrap();
    Setup { system: system.into(), bounds, ..Setup::new() }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_election_of_three_nodes_is_exhausted() {
    let search = search(setup("multi-paxos", "terms=1,crashes=1,timeouts=2"), UNLIMITED, |_| None);
    let search = search.unwrap();
    assert_eq!(search.ended, Ended::Exhausted, "{} states", search.states);
    assert!(search.states > 1_000, "{}", search.states);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_unsynced_promise_is_found_and_replayed() {
    let setup = setup("multi-paxos", "terms=1,crashes=1,timeouts=2,commands=0");
    let setup = setup.with_bug("wal.ack_before_fsync").unwrap();
    let search = search(setup, UNLIMITED, |_| None).unwrap();
    let Ended::Found(trail) = search.ended else { panic!("{:?}", search.ended) };
    assert_eq!(replay(&trail), Ok(Replayed::Same));
}

#[test]
fn a_protocol_with_default_hooks_is_explored() {
    let single = Setup { nodes: 1, ..setup("single", "terms=1,crashes=1,timeouts=1") };
    let search = search(single, UNLIMITED, |_| None).unwrap();
    assert_eq!(search.ended, Ended::Exhausted);
}
