//! Schedules for clusters that change their members.

use std::collections::BTreeSet;

use tribunal_history::{At, Nanos, NodeId, PlannedFault, PlannedKind, Seed, Targets};
use tribunal_nemesis::{ChangingMembers, GenerateOptions, NEMESES, generate, validate};

const MEMBERS: ChangingMembers = ChangingMembers { first: 5, joiners: 2 };

fn faults(nemesis: &str, seed: u64) -> Vec<PlannedFault> {
    let options = GenerateOptions { members: Some(MEMBERS), ..GenerateOptions::default() };
    let schedule = generate(&nemesis.parse().unwrap(), Seed(seed), Nanos::from_secs(30), &options);
    validate(&schedule, 7).unwrap();
    schedule.faults
}

#[test]
fn each_new_node_starts_late_and_only_once() {
    let added = faults("membership:add", 1);
    assert!(added.iter().all(|fault| fault.is_absence_from_start() && fault.lasts.is_some()));
    let targets: Vec<Targets> = added.into_iter().map(|fault| fault.targets).collect();
    assert_eq!(targets, [6, 7].map(|node| Targets::Nodes(vec![NodeId(node)])));
}

#[test]
fn removals_leave_a_majority() {
    let removed = faults("membership:remove", 1);
    assert_eq!(removed.len(), 3);
    assert!(removed.iter().all(|fault| fault.kind == PlannedKind::Leave && fault.lasts.is_none()));
}

#[test]
fn a_replacement_removes_a_first_member_after_the_new_start() {
    for seed in 0..50 {
        let all = faults("membership:replace", seed);
        let [first, second, old, older] = &all[..] else { panic!("{all:?}") };
        for (new, old) in [(first, old), (second, older)] {
            assert!(matches!(old.at, At::Time(at) if Some(at) >= new.lasts), "{all:?}");
            assert!(matches!(old.targets, Targets::Turn(0..5)), "{all:?}");
        }
        assert_ne!(old.targets, older.targets);
    }
}

#[test]
fn the_family_draws_every_kind_of_change() {
    let all = (0..20).flat_map(|seed| faults("membership", seed));
    let kinds: BTreeSet<_> = all.map(|fault| (fault.describe(), fault.lasts.is_some())).collect();
    let removal = "remove from members";
    let expected = [("hand over", true), ("join", true), (removal, false), (removal, true)];
    assert_eq!(kinds, expected.map(|(name, ends)| (name.to_owned(), ends)).into());
}

#[test]
fn variants_name_the_option_that_they_need() {
    let missing = |name: &str, members| {
        NEMESES.iter().find(|nemesis| nemesis.name == name).unwrap().missing_option(members)
    };
    let without_joiners = Some(ChangingMembers { joiners: 0, ..MEMBERS });
    assert_eq!(missing("membership", None), None);
    assert_eq!(missing("membership:rejoin", without_joiners), None);
    assert!(missing("membership:rejoin", None).unwrap().contains("membership=single"));
    assert!(missing("membership:add", without_joiners).unwrap().contains("joiners=1"));
}
