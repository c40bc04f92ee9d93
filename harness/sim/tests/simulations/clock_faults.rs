//! Complete runs under clock faults: strobe, freeze, suspend and leap.

use tribunal_history::{FaultFamily, PlannedKind};
use tribunal_sampling::sample;

use crate::rig::{Trial, assert_clean, run};

const NEMESES: &[&str] = &["clock:strobe", "clock:freeze", "clock:suspend", "clock:leap"];

fn trial_under(nemesis: &'static str, seed: u64) -> Trial {
    Trial { nemesis, secs: 40, ..Trial::new(seed) }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_runs_are_clean_under_each_clock_fault() {
    for nemesis in NEMESES {
        for seed in 0..sample(6) {
            let trial = trial_under(nemesis, seed);
            let outcome = run(&trial);
            assert_clean(&trial, &outcome);
            assert_eq!(outcome.summary.effective.families, [FaultFamily::Clock]);
            let faults = &outcome.simulated.record.faults;
            assert!(faults.iter().all(|fault| fault.is_effective()), "{faults:#?}");
        }
    }
}

#[test]
fn runs_are_clean_under_clock_faults_and_crashes() {
    for seed in 0..sample(4) {
        let nemesis = "clock,clock:strobe,clock:freeze,clock:suspend,clock:leap,kill,power";
        let trial = Trial { secs: 100, ..trial_under(nemesis, seed) };
        assert_clean(&trial, &run(&trial));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_strobe_jumps_once_per_period() {
    let mut seen = 0;
    for seed in 0..6 {
        for fault in run(&trial_under("clock:strobe", seed)).simulated.record.faults {
            let PlannedKind::ClockStrobe { period, .. } = fault.planned.kind else { continue };
            let lasted = fault.healed.unwrap().since(fault.installed.unwrap());
            let words = fault.healing.unwrap().text().to_owned();
            let jumps: u64 = words.split(' ').next().unwrap().parse().expect("a number of jumps");
            let nodes = fault.resolved.unwrap().nodes.len() as u64;
            let times = lasted.0 / period.0;
            assert!(jumps >= times * nodes / 2 && jumps <= (times + 2) * nodes, "{words} {times}");
            seen += 1;
        }
    }
    assert!(seen > 10);
}

#[test]
fn equal_seeds_give_equal_clocks() {
    for nemesis in NEMESES {
        let trace = |seed| run(&Trial { secs: 20, ..trial_under(nemesis, seed) }).simulated.trace;
        assert_eq!(trace(3), trace(3), "{nemesis}");
    }
}
