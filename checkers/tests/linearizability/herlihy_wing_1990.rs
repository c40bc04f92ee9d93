//! Figures on registers, and statements of §3, from Herlihy and Wing, *Linearizability: A
//! Correctness Condition for Concurrent Objects*, ACM TOPLAS 12(3), 1990.

use tribunal_checkers::Linearizable;
use tribunal_history::Verdict::{Invalid, Valid};
use tribunal_history::{Seed, Verdict};

use crate::rig;
use crate::rig::{judge, picture};

fn verdict(picture: &str) -> Verdict {
    judge(&Linearizable::register(), &picture::history(picture)).verdict
}

/// Figure 2 (a): C's write of 0 can take effect after A has read 1, and so explains B's read of 0.
///
/// Registers are initially nil here, but 0 in the paper, so the history begins with a write of 0.
#[test]
fn figure_2_a_is_linearizable() {
    let history = "
        a  |-write x 0-| |-read x 1-|
        b   |----write x 1----|            |-read x 0-|
        c                       |-write x 0-|
    ";
    assert_eq!(verdict(history), Valid);
}

/// Figure 2 (b): after A has read 1, no operation can make B read 0.
#[test]
fn figure_2_b_is_not_linearizable() {
    let history = "
        a  |-write x 0-|  |-read x 1-|                |-write x 3-|
        b   |----write x 1-----|       |-read x 0-|
    ";
    assert_eq!(verdict(history), Invalid);
}

/// §1: "each operation appears to take effect instantaneously at some point between its invocation
/// and its response", so overlapping operations may take effect in either order.
#[test]
fn overlapping_operations_may_have_either_order() {
    for seen in [1, 2] {
        let history = format!(
            "
            a  |-----write x 1-----|
            b    |-----write x 2-----|
            c                            |-read x {seen}-|
            "
        );
        assert_eq!(verdict(&history), Valid, "{seen}");
    }
}

/// §2.3, condition L2: the order of the operations keeps their precedence in real time.
#[test]
fn real_time_order_is_kept() {
    let history = "
        a  |-write x 1-|
        b                 |-write x 2-|
        c                                |-read x 1-|
    ";
    assert_eq!(verdict(history), Invalid);
}

/// §2.3: a pending invocation may have taken effect (H is extended with its response).
#[test]
fn a_pending_operation_may_have_taken_effect() {
    let history = "
        a  |-write x 1-?
        b                 |-read x 1-|
    ";
    assert_eq!(verdict(history), Valid);
}

/// §2.3: a pending invocation may not have taken effect (complete(H) leaves it out).
#[test]
fn a_pending_operation_may_be_left_out() {
    let history = "
        a  |-write x 1-?
        b                 |-read x nil-|
    ";
    assert_eq!(verdict(history), Valid);
}

/// A pending invocation takes effect at most once.
#[test]
fn a_pending_operation_takes_effect_once() {
    let history = "
        a  |-write x 1-?
        b                 |-read x 1-| |-write x 2-| |-read x 1-|
    ";
    assert_eq!(verdict(history), Invalid);
}

/// §3.1, Theorem 1 (locality): a history is linearizable if and only if it is linearizable for each
/// object.
#[test]
fn linearizability_is_local() {
    let good = "
        a  |-write x 1-|  |-read x 1-|
    ";
    let bad = "
        b  |-write y 1-|  |-read y nil-|
    ";
    assert_eq!(verdict(&format!("{good}{}", good.replace('x', "z").replace(" a", " c"))), Valid);
    assert_eq!(verdict(&format!("{good}{bad}")), Invalid);
}

/// §3.1 contrasts the two models: for each object alone, this history is sequentially consistent,
/// but it is not linearizable.
#[test]
fn sequential_consistency_is_not_enough() {
    let history = "
        a  |-write x 1-|              |-read y nil-|
        b               |-write y 1-|                |-read x nil-|
    ";
    assert_eq!(verdict(history), Invalid);
}

/// §3.2, Theorem 2 (nonblocking): a pending total operation never makes a linearizable history
/// illegal.
#[test]
fn a_pending_operation_never_spoils_a_history() {
    let mut tried = 0;
    for number in 0..2_000 {
        let mut random = Seed(4).child_at("nonblocking", number).random();
        let mut history = rig::random_history(&mut random, rig::Shape::SMALL);
        if judge(&Linearizable::register(), &history).verdict != Valid {
            continue;
        }
        let operation = tribunal_history::Operation::new(
            tribunal_history::Function::Write,
            0,
            tribunal_history::Value::Int(random.between(1, 3) as i64),
        );
        let process = tribunal_history::ProcessId(999);
        history.invoke(tribunal_history::Nanos::MAX, process, None, &operation).unwrap();
        assert_eq!(judge(&Linearizable::register(), &history).verdict, Valid);
        tried += 1;
    }
    assert!(tried > 500, "{tried} histories");
}
