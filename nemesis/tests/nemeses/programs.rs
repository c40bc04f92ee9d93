//! Schedules for unmodified programs.

use tribunal_history::{DiskFault, Nanos, PlannedFault, PlannedKind, Seed, Targets};
use tribunal_nemesis::{
    FaultTimes, GenerateOptions, NEMESES, generate, generate_for_programs, is_of_both_clocks,
    validate,
};

const LOAD: Nanos = Nanos::from_secs(120);

fn faults(spec: &str, seed: u64) -> Vec<PlannedFault> {
    let (spec, options) = (spec.parse().unwrap(), GenerateOptions::default());
    let (schedule, nemeses) =
        generate_for_programs(&spec, Seed(seed), LOAD, &options, FaultTimes::default());
    assert_eq!((validate(&schedule, 3), nemeses.len()), (Ok(()), schedule.faults.len()));
    schedule.faults
}

#[test]
fn only_clocks_power_and_disks_are_drawn_differently() {
    for nemesis in NEMESES {
        let (spec, drawn) = (nemesis.name.parse().unwrap(), faults(nemesis.name, 1));
        let usual = generate(&spec, Seed(1), LOAD, &GenerateOptions::default()).faults;
        let may_differ = ["clock", "power", "disk", "disk-loss"].contains(&nemesis.family.as_str());
        assert!(may_differ || drawn == usual, "{}", nemesis.name);
    }
}

#[test]
fn both_clocks_of_the_leader_jump_first() {
    for seed in 0..50 {
        let all = faults("clock", seed);
        assert!(is_of_both_clocks(&all[0], &all[1]) && !is_of_both_clocks(&all[1], &all[2]));
        assert_eq!(all[0].targets, Targets::Leader);
        assert!(matches!(all[0].kind, PlannedKind::ClockJump { by_ns: 4_000_000_000.., .. }));
    }
}

#[test]
fn all_damage_of_a_run_goes_to_one_node() {
    for seed in 0..50 {
        let mut all = faults("disk,disk:rot,disk:truncate", seed);
        all.retain(|it| matches!(it.kind, PlannedKind::Disk(DiskFault::BitRot { .. })));
        assert!(all.len() > 10 && matches!(all[0].targets, Targets::Turn(_)));
        assert!(all.iter().all(|it| it.targets == all[0].targets));
    }
}
