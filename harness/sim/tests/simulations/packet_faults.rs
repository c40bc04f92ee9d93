//! Complete runs under packet faults: bursts of loss, flipped bits, replayed messages and clogged
//! links.

use tribunal_history::{FaultFamily, FaultRecord};
use tribunal_sampling::sample;
use tribunal_sim::{Conditions, Transport};

use crate::rig::{Trial, assert_clean, run};

const NEMESES: &[(&str, FaultFamily)] = &[
    ("packet:burst-loss", FaultFamily::Packet),
    ("packet:corrupt", FaultFamily::Packet),
    ("packet:replay", FaultFamily::Packet),
    ("client-packet", FaultFamily::Client),
    ("client-packet:corrupt", FaultFamily::Client),
    ("clog", FaultFamily::Partition),
    ("swizzle-clog", FaultFamily::Partition),
];

fn trial_under(nemesis: &'static str, seed: u64, transport: Transport) -> Trial {
    Trial {
        nemesis,
        secs: 40,
        conditions: Conditions::LOCAL.with_transport(transport),
        ..Trial::new(seed)
    }
}

fn healed(fault: &FaultRecord) -> &str {
    fault.healing.as_ref().map_or("", |healing| healing.text())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_runs_are_clean_under_each_packet_fault() {
    for (nemesis, family) in NEMESES {
        let mut texts = String::new();
        for seed in 0..sample(4) {
            for transport in [Transport::Stream, Transport::Datagram] {
                let trial = trial_under(nemesis, seed, transport);
                let outcome = run(&trial);
                assert_clean(&trial, &outcome);
                assert_eq!(outcome.summary.effective.families, [*family], "{nemesis}");
                texts.extend(outcome.simulated.record.faults.iter().map(healed));
            }
        }
        let word = match *nemesis {
            "packet:burst-loss" => "lost",
            "client-packet" => "packets delayed",
            "packet:corrupt" | "client-packet:corrupt" => "damaged packets detected",
            "packet:replay" => "old packets replayed",
            _ => "packets stopped",
        };
        assert!(texts.contains(word), "{nemesis}: {texts}");
    }
}

#[test]
fn replayed_messages_do_no_harm_after_restarts() {
    for seed in 0..sample(4) {
        for transport in [Transport::Stream, Transport::Datagram] {
            let nemesis = "packet:replay,restart-storm,isolate-leader";
            let trial = Trial { secs: 60, ..trial_under(nemesis, seed, transport) };
            assert_clean(&trial, &run(&trial));
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_equal_seeds_give_equal_links() {
    for (nemesis, _) in NEMESES {
        let trial = Trial { secs: 20, ..trial_under(nemesis, 3, Transport::Stream) };
        assert_eq!(run(&trial).simulated.trace, run(&trial).simulated.trace, "{nemesis}");
    }
}
