//! Tests that every answer is checked, and that parts are combined correctly.

use super::*;
use crate::linearizability::algorithm::{Algorithm, Attempt};
use crate::{WhyNot, confirm_within};

/// A register: input 0 reads it, any other input writes that number. Its algorithm returns the
/// answer that the test chooses.
struct Liar(fn(&[Interval<Liar>]) -> Attempt<Liar>);

impl Model for Liar {
    type State = u32;
    type Input = u32;
    type Output = u32;

    fn init(&self) -> u32 {
        0
    }

    fn step(&self, state: &u32, input: &u32, output: Option<&u32>) -> Result<u32, WhyNot> {
        match (input, output) {
            (0, Some(seen)) if seen != state => Err(WhyNot::OBSERVED),
            (0, _) => Ok(*state),
            (new, _) => Ok(*new),
        }
    }

    fn is_pure(&self, input: &u32, _: Option<&u32>) -> bool {
        *input == 0
    }

    fn algorithms(&self) -> Vec<Algorithm<Liar>> {
        vec![Algorithm { name: "liar", attempt: |model, operations| (model.0)(operations) }]
    }
}

fn operation(call: usize, input: u32, output: u32) -> Interval<Liar> {
    let begin = 4 * call as u64 + 1;
    Interval { input, output: Some(output), begin, end: begin + 2, call }
}

/// Decides a write of 1 followed by a read of `seen`, with `says` as the algorithm.
fn ruling_on(seen: u32, says: fn(&[Interval<Liar>]) -> Attempt<Liar>) -> Ruling<Liar> {
    let operations = [operation(0, 1, 1), operation(1, 0, seen)];
    decide(&Liar(says), &operations, &Budget::DEFAULT).ruling
}

fn is_defect(ruling: &Ruling<Liar>) -> bool {
    matches!(ruling, Ruling::Unknown(Doubt::Certificate("liar")))
}

#[test]
fn a_correct_answer_is_accepted() {
    assert!(matches!(ruling_on(1, |_| Attempt::Legal(vec![0, 1])), Ruling::Legal(_)));
    let conflict = |operations: &[Interval<Liar>]| Attempt::Impossible(operations.to_vec());
    assert!(matches!(ruling_on(2, conflict), Ruling::Impossible(Ground::Core(_))));
}

#[test]
fn an_illegal_order_is_a_defect() {
    assert!(
        is_defect(&ruling_on(2, |_| Attempt::Legal(vec![0, 1]))),
        "the read returned another value"
    );
    assert!(
        is_defect(&ruling_on(1, |_| Attempt::Legal(vec![1, 0]))),
        "the order contradicts real time"
    );
    assert!(is_defect(&ruling_on(1, |_| Attempt::Legal(vec![0]))), "an operation is missing");
    assert!(
        is_defect(&ruling_on(1, |_| Attempt::Legal(vec![0, 1, 1]))),
        "an operation appears twice"
    );
}

#[test]
fn a_conflict_that_has_an_order_is_a_defect() {
    let conflict = |operations: &[Interval<Liar>]| Attempt::Impossible(operations.to_vec());
    assert!(is_defect(&ruling_on(1, conflict)));
}

#[test]
fn a_conflict_of_foreign_operations_is_a_defect() {
    assert!(is_defect(&ruling_on(1, |_| Attempt::Impossible(vec![operation(1, 0, 2)]))));
}

/// The conflict lacks the write of 1; without it, a read of 1 is illegal, but the whole history is
/// legal.
#[test]
fn a_conflict_without_a_needed_write_is_a_defect() {
    let read = |operations: &[Interval<Liar>]| Attempt::Impossible(vec![operations[1].clone()]);
    assert!(is_defect(&ruling_on(1, read)));
}

/// A model that declares every operation an independent part, although the operations affect each
/// other.
struct DependentParts;

impl Model for DependentParts {
    type State = u32;
    type Input = u32;
    type Output = u32;

    fn init(&self) -> u32 {
        0
    }

    fn step(&self, state: &u32, input: &u32, output: Option<&u32>) -> Result<u32, WhyNot> {
        Liar(|_| Attempt::Undecided).step(state, input, output)
    }

    fn parts(&self, operations: &[Interval<DependentParts>]) -> Vec<Vec<usize>> {
        (0..operations.len()).map(|position| vec![position]).collect()
    }
}

fn dependent(call: usize, input: u32, output: Option<u32>) -> Interval<DependentParts> {
    let begin = 4 * call as u64 + 1;
    let end = if output.is_some() { begin + 2 } else { NEVER };
    Interval { input, output, begin, end, call }
}

#[test]
fn dependent_parts_are_a_defect() {
    // Each operation is legal alone, but a read of 0 after a write of 1 is not.
    let operations = [dependent(0, 1, Some(1)), dependent(1, 0, Some(0))];
    let ruling = decide(&DependentParts, &operations, &Budget::DEFAULT).ruling;
    assert!(matches!(ruling, Ruling::Unknown(Doubt::Certificate(_))));
}

#[test]
fn a_conflict_is_confirmed_within_the_budget() {
    let mut conflict: Vec<_> = (0..12).map(|call| dependent(call, call as u32 + 1, None)).collect();
    conflict.push(dependent(12, 0, Some(99)));
    let confirmed = |budget: &Budget<'_>| confirm_within(&DependentParts, &conflict, budget);
    assert_eq!(confirmed(&Budget::DEFAULT), Confirmation::Confirmed);
    assert_eq!(confirmed(&Budget { bytes: 1_000, ..Budget::DEFAULT }), Confirmation::TooLarge);
    let stop = || true;
    assert_eq!(confirmed(&Budget { stop: &stop, ..Budget::DEFAULT }), Confirmation::TooLarge);
}

#[test]
fn equal_crashed_operations_are_not_permuted() {
    // There are 2^60 subsets of the crashed writes, but only 61 different numbers of writes.
    let mut conflict: Vec<_> = (0..60).map(|call| dependent(call, 7, None)).collect();
    conflict.push(dependent(60, 0, Some(99)));
    let confirmation = confirm_within(&DependentParts, &conflict, &Budget::DEFAULT);
    assert_eq!(confirmation, Confirmation::Confirmed);
}

#[test]
#[should_panic(expected = "calls ascend")]
fn calls_that_do_not_ascend_are_refused() {
    decide(
        &DependentParts,
        &[dependent(1, 1, Some(1)), dependent(0, 0, Some(1))],
        &Budget::DEFAULT,
    );
}
