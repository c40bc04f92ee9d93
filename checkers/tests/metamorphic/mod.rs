//! Changes that must not affect a verdict, or may affect it in one direction only. They test a
//! whole checker, from the history to the finding, on histories that are too long for an oracle
//! that tries every order.
//!
//! *Same* changes keep the verdict. *Looser* changes keep every legal order, so a valid history
//! stays valid. *Stricter* changes are their reverse, so an invalid history stays invalid.

mod changes;
mod objects;
mod plan;

use changes::Change;
use objects::{OBJECTS, Object};
use plan::{Plan, Shape};
use tribunal_checkers::{Checker, find_checker};
use tribunal_history::{Random, Seed, Verdict};

/// Number of histories for each object and change.
const COUNT: u64 = 80;

/// The first shape is too large for an oracle that tries every order. In the second, many
/// operations crash.
const SHAPES: [Shape; 2] = [
    Shape { operations: 30, clients: 4, crash_every: 9, lie_every: 24 },
    Shape { operations: 16, clients: 5, crash_every: 4, lie_every: 8 },
];

fn checker(object: &Object) -> Box<dyn Checker> {
    let named = find_checker(object.checker).unwrap_or_else(|| panic!("{}", object.checker));
    (named.make)()
}

fn verdict(checker: &dyn Checker, plan: &Plan) -> Verdict {
    let finding = crate::rig::judge(checker, &plan.history());
    assert!(!finding.is_defect(), "{finding:#?}");
    finding.verdict
}

/// Number of changed histories; how many were valid and invalid before the change; and how many
/// were *unknown* before or after it.
#[derive(Debug, Default)]
struct Tally {
    changed: u64,
    valid: u64,
    invalid: u64,
    unknown: u64,
}

/// Judges random histories before and after a change, and requires that the change allows both
/// verdicts.
fn compare_verdicts(object: &Object, name: &str, change: Change) -> Tally {
    let (checker, mut tally) = (checker(object), Tally::default());
    for number in 0..COUNT {
        let mut random = Seed(21).child_at(object.name, number).random();
        let plan = plan::random(object, &mut random, SHAPES[number as usize % SHAPES.len()]);
        let mut random = Seed(22).child_at(name, number).random();
        let Some(changed) = change.of(object, &mut random, &plan) else { continue };
        let (before, after) = (verdict(&*checker, &plan), verdict(&*checker, &changed));
        let words = || {
            let (plan, changed) =
                (crate::rig::show(&plan.history()), crate::rig::show(&changed.history()));
            format!("{name} of {} {number}: {before}, then {after}\n{plan}\n{changed}", object.name)
        };
        match (before, after) {
            (Verdict::Unknown, _) | (_, Verdict::Unknown) => tally.unknown += 1,
            _ => assert!(change.allows(before, after), "{}", words()),
        }
        tally.changed += 1;
        tally.valid += u64::from(before == Verdict::Valid);
        tally.invalid += u64::from(before == Verdict::Invalid);
    }
    tally
}

/// Tests the change on every object to which it applies.
fn compare_for_all_objects(name: &str, change: Change) {
    let (mut valid, mut invalid) = (0, 0);
    for object in OBJECTS {
        let tally = compare_verdicts(object, name, change);
        assert!(tally.unknown * 20 <= COUNT, "{name} of {}: {tally:?}", object.name);
        (valid, invalid) = (valid + tally.valid, invalid + tally.invalid);
    }
    assert!(valid > 8 * COUNT / 4 && invalid > 8 * COUNT / 4, "{name}: {valid}, {invalid}");
}

#[test]
fn new_values_keep_the_verdict() {
    compare_for_all_objects("other values", Change::Same(changes::other_values));
}

#[test]
fn new_process_numbers_keep_the_verdict() {
    compare_for_all_objects("other processes", Change::Same(changes::other_processes));
}

#[test]
fn new_times_keep_the_verdict() {
    compare_for_all_objects("other times", Change::Same(changes::other_times));
}

#[test]
fn exchanged_beginnings_and_ends_keep_the_verdict() {
    compare_for_all_objects("swapped", Change::Same(changes::swapped));
}

#[test]
fn failed_operations_keep_the_verdict() {
    compare_for_all_objects("failures", Change::Same(changes::failures));
}

#[test]
fn a_repeated_read_keeps_the_verdict() {
    compare_for_all_objects("read again", Change::Same(changes::read_again));
}

#[test]
fn wider_intervals_keep_a_history_valid() {
    compare_for_all_objects("wider", Change::Looser(changes::wider));
}

#[test]
fn narrower_intervals_keep_a_history_invalid() {
    compare_for_all_objects("narrower", Change::Stricter(changes::narrower));
}

#[test]
fn an_unknown_outcome_keeps_a_history_valid() {
    compare_for_all_objects("crashed", Change::Looser(changes::crashed));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_added_crash_keeps_a_history_valid() {
    compare_for_all_objects("one more", Change::Looser(changes::one_crash_more));
}

#[test]
fn a_removed_crash_keeps_a_history_invalid() {
    compare_for_all_objects("one less", Change::Stricter(changes::one_crash_less));
}

#[test]
fn a_removed_read_keeps_a_history_valid() {
    compare_for_all_objects("without a read", Change::Looser(changes::without_a_read));
}

#[test]
fn a_prefix_of_a_valid_history_is_valid() {
    compare_for_all_objects("cut", Change::Looser(changes::cut));
}

/// Every object must have enough histories with each verdict.
#[test]
fn every_object_has_histories_of_both_verdicts() {
    for object in OBJECTS {
        let tally = compare_verdicts(object, "other times", Change::Same(changes::other_times));
        let least = COUNT / 16;
        assert!(tally.valid >= least && tally.invalid >= least, "{}: {tally:?}", object.name);
    }
}

/// The verdict on several keys is the worst verdict on one of them. It does not depend on the names
/// of the keys, or on the order in which their operations alternate.
#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_keys_are_judged_separately() {
    for object in OBJECTS.iter().filter(|object| object.has_keys) {
        let checker = checker(object);
        for number in 0..COUNT / 2 {
            let mut random = Seed(23).child_at(object.name, number).random();
            let shape = Shape { lie_every: 60, ..SHAPES[number as usize % SHAPES.len()] };
            let plans: Vec<Plan> =
                (0..3).map(|_| plan::random(object, &mut random, shape)).collect();
            let expected: Verdict = plans.iter().map(|plan| verdict(&*checker, plan)).collect();
            for _ in 0..2 {
                let all = together(&mut random, &plans);
                let found = verdict(&*checker, &all);
                assert_eq!(found, expected, "{} {number}\n{}", object.name, {
                    crate::rig::show(&all.history())
                });
            }
        }
    }
}

/// Plan that contains all these plans, each with its own key.
fn together(random: &mut Random, plans: &[Plan]) -> Plan {
    let mut keys: Vec<i64> = (0..plans.len() as i64).collect();
    random.shuffle(&mut keys);
    plan::together(random, plans, &keys)
}
