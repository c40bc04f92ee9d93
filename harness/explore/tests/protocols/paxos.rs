//! Exploration of single-decree Paxos: two clients propose different values for one key.

use tribunal_explore::{Bounds, Ended, Limits, Replayed, Setup, replay, search};

const UNLIMITED: Limits = Limits { states: 3_000_000, depth: None };

fn setup(bounds: &str) -> Setup {
    let bounds = Bounds::DEFAULT.with(bounds).unwrap();
    Setup { system: "paxos".into(), bounds, ..Setup::new() }
}

#[test]
fn small_clusters_always_decide_one_value() {
    for (nodes, bounds) in
        [(2, "commands=2,crashes=1,timeouts=1"), (3, "commands=1,crashes=1,timeouts=0")]
    {
        let search = search(Setup { nodes, ..setup(bounds) }, UNLIMITED, |_| None).unwrap();
        assert_eq!(search.ended, Ended::Exhausted, "{nodes} nodes, {} states", search.states);
        assert!(search.states > 200, "{nodes} nodes, {} states", search.states);
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_vote_kept_in_memory_leads_to_two_decisions() {
    let setup = setup("commands=2,crashes=1,timeouts=0");
    let setup = setup.with_bug("paxos.no_persist_vote").unwrap();
    let search = search(setup, UNLIMITED, |_| None).unwrap();
    let Ended::Found(trail) = search.ended else { panic!("{:?}", search.ended) };
    assert_eq!(trail.broken.property, "state machine safety", "{}", trail.broken);
    assert_eq!(replay(&trail), Ok(Replayed::Same));
}
