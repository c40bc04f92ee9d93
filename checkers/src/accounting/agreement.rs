//! The checkers `agreement` and `validity`: a key has one decision, and a client proposed it.

use tribunal_history::anomalies::{LOST_WRITE, VALUE_FROM_NOWHERE};
use tribunal_history::properties::{AGREEMENT, VALIDITY};
use tribunal_history::{Call, Completion, Finding, Function, Record, ValueId};

use super::index::Index;
use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check};
use super::proof::Proof;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::{Budget, Checker};

/// Checks that each key has one decision, which a client proposed and which never changes.
///
/// Operations: `cas` of `[nil v]`, which proposes `v` and returns `[nil v]` if `v` was decided, or
/// `[d v]` if the decision is `d`; `read`, which returns the decision, or nil if there is none. A
/// violation is
///
/// - *value from nowhere*: an operation returned a decision that no client had proposed before it
///   ended, not counting proposals that failed;
/// - *two values decided*: two operations returned different decisions;
/// - *lost write*: a read returned nil, but another operation had returned a decision before the
///   read was invoked.
///
/// A history without these violations has a legal order: the decision is made just before the first
/// completion that shows it. By then the decided value had been proposed, and every read that
/// returned nil had been invoked. If two clients propose equal values, both may get `[nil v]`.
///
/// O(n log n); memory proportional to the proposed values. The properties are those of Lamport,
/// *Paxos Made Simple* (2001), §2.1.
#[derive(Clone, Copy, Debug, Default)]
pub struct Agreement;

/// Checks only that a client proposed each decision: the anomaly *value from nowhere* of
/// [`Agreement`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Validity;

impl Checker for Agreement {
    fn name(&self) -> &'static str {
        Agreement::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![VALUE_FROM_NOWHERE, "two values decided", LOST_WRITE]
    }
}

impl Checker for Validity {
    fn name(&self) -> &'static str {
        Validity::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![VALUE_FROM_NOWHERE]
    }
}

impl Account for Agreement {
    const NAME: &'static str = AGREEMENT;
    const OBJECT: &'static str = "the decision";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "every key has one decision, which a client proposed"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        judge(key_calls, |_| true)
    }
}

impl Account for Validity {
    const NAME: &'static str = VALIDITY;
    const OBJECT: &'static str = "the decision";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "a client proposed every decision"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["whether a decision stays the same"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        judge(key_calls, |violation| matches!(violation, Violation::FromNowhere(_)))
    }
}

/// Violation in the answer of a call.
#[derive(Clone, Copy)]
enum Violation {
    /// The call returned a decision that no client had proposed.
    FromNowhere(ValueId),
    /// The call returned the second decision, but the call at `first` had returned the first one.
    TwoValues { first: usize, decisions: [ValueId; 2] },
    /// The call returned nil after the call at `first` had returned a decision.
    Lost { first: usize, decision: ValueId },
}

/// Judges the answers in order of completion, and reports the first violation for which `is_sought`
/// returns true.
fn judge(
    key_calls: KeyCalls<'_>,
    is_sought: fn(&Violation) -> bool,
) -> Result<KeyResult, UnknownReason> {
    let mut index = Index::new(key_calls.budget.bytes);
    // Whether a client has proposed the value, by its number in `index`.
    let mut proposed: Vec<bool> = Vec::new();
    let mut is_proposed = |id, proposes: bool| -> Result<bool, UnknownReason> {
        let number = index.number(id)?;
        if number == proposed.len() {
            proposed.push(false);
        }
        proposed[number] |= proposes;
        Ok(proposed[number])
    };
    // First call that returned a decision, and the decision.
    let mut decided: Option<(usize, ValueId)> = None;
    let mut found: Option<(usize, Violation)> = None;
    let (mut proposals, mut reads, mut violations) = (0_u64, 0_u64, 0_u64);
    for point in key_calls.points() {
        let position = point.call as usize;
        let call = &key_calls.calls[position];
        if call.invoked == point.event {
            match proposal(key_calls, call)? {
                Some(value) => {
                    proposals += 1;
                    is_proposed(value, true)?;
                }
                None => reads += 1,
            }
            continue;
        }
        if !is_ok(call) {
            continue;
        }
        let violation = match (answer(key_calls, call)?, decided) {
            (None, Some((first, decision))) => (key_calls.calls[first].completed < call.invoked)
                .then_some(Violation::Lost { first, decision }),
            (None, None) => None,
            (Some(value), _) if !is_proposed(value, false)? => Some(Violation::FromNowhere(value)),
            (Some(value), Some((first, decision))) => (value != decision)
                .then_some(Violation::TwoValues { first, decisions: [decision, value] }),
            (Some(value), None) => {
                decided = Some((position, value));
                None
            }
        };
        if let Some(violation) = violation.filter(is_sought) {
            violations += 1;
            found.get_or_insert((position, violation));
        }
    }
    let figures = vec![
        ("proposals", proposals),
        ("reads", reads),
        ("decided", u64::from(decided.is_some())),
        ("wrong answers", violations),
    ];
    let result = match found {
        Some((position, violation)) => {
            KeyResult::invalid(describe(key_calls, position, violation, violations), figures)
        }
        None => KeyResult::valid(figures),
    };
    Ok(result.with(Vec::new(), index.bytes()))
}

/// Value that a call proposes; `None` for a read.
fn proposal(key_calls: KeyCalls<'_>, call: &Call) -> Result<Option<ValueId>, UnknownReason> {
    match call.function {
        Function::Read => Ok(None),
        Function::Cas => match key_calls.values().pair(call.argument) {
            Some((expected, value)) if expected.is_nil() && !value.is_nil() => Ok(Some(value)),
            _ => Err(key_calls.bad_argument(call, "[nil value]").into()),
        },
        _ => Err(key_calls.unsupported(call, "decision").into()),
    }
}

/// Decision that an `ok` call returned; `None` for a read that returned nil.
fn answer(key_calls: KeyCalls<'_>, call: &Call) -> Result<Option<ValueId>, UnknownReason> {
    let Completion::Ok(result) = call.completion else { return Ok(None) };
    let Some(own) = proposal(key_calls, call)? else {
        return Ok(Some(result).filter(|value| !value.is_nil()));
    };
    match key_calls.values().pair(result) {
        Some((seen, new)) if new == own => Ok(Some(if seen.is_nil() { own } else { seen })),
        _ => Err(key_calls.bad_result(call, "[decision proposal]").into()),
    }
}

fn describe(
    key_calls: KeyCalls<'_>,
    position: usize,
    violation: Violation,
    count: u64,
) -> KeyViolation {
    let show = |value| key_calls.show(value);
    let first = match violation {
        Violation::FromNowhere(_) => None,
        Violation::TwoValues { first, .. } | Violation::Lost { first, .. } => Some(first),
    };
    let proof = Proof::new(key_calls, position, first);
    let name = proof.name(position);
    let earlier = first.map(|first| proof.name(first)).unwrap_or_default();
    let (anomaly, fact, argument) = match violation {
        Violation::FromNowhere(value) => {
            let value = show(value);
            let rule = format!("no client had proposed {value} when {name} ended");
            let fact = format!("returned the decision {value}, which was not proposed");
            (VALUE_FROM_NOWHERE, fact, [rule, format!("{name} returned the decision {value}")])
        }
        Violation::TwoValues { decisions, .. } => {
            let [one, other] = decisions.map(show);
            let rule = format!("{earlier} returned the decision {one}, which never changes");
            let fact = format!("returned two decisions, {one} and {other}");
            ("two values decided", fact, [rule, format!("{name} returned the decision {other}")])
        }
        Violation::Lost { decision, .. } => {
            let decision = show(decision);
            let rule =
                format!("{earlier} returned the decision {decision} before {name} was invoked");
            let fact = format!("returned nil after the decision {decision}");
            (LOST_WRITE, fact, [rule, format!("{name} returned no decision")])
        }
    };
    let more = match count {
        1 => String::new(),
        _ => format!(" ({} in all)", plural(count, "wrong answer")),
    };
    KeyViolation {
        anomaly,
        subject: "the decision".to_owned(),
        headline: format!("{fact}{more}"),
        at: key_calls.calls[position].completed_at,
        witness: proof.witness(fact, argument.into()),
    }
}
