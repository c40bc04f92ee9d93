//! Clusters that change their members while faults occur.

use tribunal_history::{Nanos, NodeEvent, NodeId, Note, PlannedKind, Role, Verdict};
use tribunal_nodes::{Config, Membership};
use tribunal_sampling::sample;

use crate::rig::{Outcome, Trial, assert_clean, run};

const MODES: [fn(&mut Config); 2] = [
    |config| config.membership = Membership::Single,
    |config| config.membership = Membership::Joint,
];

/// Time and node of every election that was won.
fn elections(outcome: &Outcome) -> Vec<(Nanos, NodeId)> {
    let won = |event: &NodeEvent| match event {
        NodeEvent::Note { time, node, note: Note::Role { role: Role::Leader, .. } } => {
            Some((*time, *node))
        }
        _ => None,
    };
    outcome.simulated.record.node_events.iter().filter_map(won).collect()
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_members_change_under_other_faults() {
    for config in MODES {
        for nemesis in [
            "membership",
            "membership:rejoin,partition,kill",
            "membership:rejoin,isolate-leader",
            "membership:remove,power",
            "membership:replace,pause",
        ] {
            let mut effective = 0;
            for seed in 0..sample(6) {
                let trial = Trial { nemesis, config, ..Trial::new(seed) };
                let Outcome { simulated, verdict, findings, .. } = run(&trial);
                assert_eq!((&simulated.problem, &simulated.violation), (&None, &None), "{trial:?}");
                assert_eq!(verdict, Verdict::Valid, "{trial:?}: {findings:?}");
                let faults = simulated.record.faults.iter();
                let removals = faults.filter(|fault| fault.planned.kind == PlannedKind::Leave);
                effective += removals.filter(|fault| fault.effective == Some(true)).count();
            }
            assert!(effective >= sample(5), "{nemesis}: only {effective} removals had an effect");
        }
    }
}

#[test]
fn a_node_that_starts_with_an_empty_disk_can_become_leader() {
    for config in MODES {
        let nemesis = "membership:add,membership:handover";
        let trial = Trial { nemesis, config, ..Trial::new(1) };
        let outcome = run(&trial);
        assert_clean(&trial, &outcome);
        assert!(elections(&outcome).iter().any(|(_, node)| *node == NodeId(5)), "{trial:?}");
    }
}

#[test]
fn a_handover_needs_no_election_timeout() {
    let trial = Trial { nemesis: "membership:handover", config: MODES[0], ..Trial::new(1) };
    let outcome = run(&trial);
    assert_clean(&trial, &outcome);
    let elections = elections(&outcome);
    let handovers = outcome.simulated.record.faults.iter().filter(|fault| fault.is_effective());
    let mut count = 0;
    for fault in handovers {
        let (begun, old) = (fault.begun.unwrap(), fault.resolved.as_ref().unwrap().nodes[0]);
        let (time, new) = elections.iter().find(|(time, _)| *time > begun).unwrap();
        assert!(*new != old && *time - begun < Nanos::from_millis(100), "{fault:?}");
        count += 1;
    }
    assert!(count >= 5, "{count}");
}
