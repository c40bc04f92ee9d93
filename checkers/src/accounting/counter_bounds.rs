//! The checker `counter`: every read lies within the bounds that the adds allow.

use std::collections::BTreeMap;

use tribunal_history::properties::COUNTER;
use tribunal_history::{Call, Finding, Function, Record};

use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check, check_from};
use super::proof::Proof;
use super::replay::counter::{BoundedRead, Bounds};
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks that each read of a counter is between the least and the greatest possible value.
///
/// Operations: `add` of an integer, `read` of the sum (nil counts as 0). An add is *certain* for a
/// read if it ended `ok` before the read was invoked; it is *possible* if it did not fail and was
/// invoked before the read ended. The least value is the sum of the certain positive adds and the
/// possible negative ones; the greatest is the sum of the possible positive adds and the certain
/// negative ones. Failed adds never count.
///
/// This condition is necessary for linearizability, but not sufficient: the checker does not test
/// whether some subset of the adds has exactly the sum that was read, nor whether the reads agree
/// with each other. Adds that no read follows do not make the verdict unknown; the details count
/// them as not judged.
///
/// O(n log n); memory proportional to operations. Source: Jepsen's `checker/counter`, which does
/// not support negative adds.
#[derive(Clone, Copy, Debug, Default)]
pub struct CounterBounds;

impl Checker for CounterBounds {
    fn name(&self) -> &'static str {
        CounterBounds::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["counter out of bounds"]
    }
}

impl Begins for CounterBounds {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

/// A read outside its bounds.
struct Outside {
    read: usize,
    seen: i64,
    low: i128,
    high: i128,
}

impl Account for CounterBounds {
    const NAME: &'static str = COUNTER;
    const OBJECT: &'static str = "the counter";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "every read lies within the bounds that the adds allow"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["whether reads are exact sums and agree, which counter-linearizable judges"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        // Sums of the certain and of the possible adds, each as `[positive, negative]`. They fit in
        // 128 bits: there are fewer than 2^32 adds of 64 bits each.
        let (mut certain, mut possible) = ([0_i128; 2], [0_i128; 2]);
        // For each read in progress, the sums and the number of the adds that were certain when the
        // read was invoked.
        let mut certain_before: BTreeMap<usize, ([i128; 2], u32)> = BTreeMap::new();
        let mut evidence = Bounds::default();
        let (mut reads, mut bad) = (0_u64, 0_u64);
        let mut first: Option<Outside> = None;
        for point in key_calls.points() {
            let read = point.call as usize;
            let call = &key_calls.calls[read];
            let begins = call.invoked == point.event;
            if call.function == Function::Add {
                let delta = delta(key_calls, call)?;
                let side = usize::from(delta < 0);
                if begins {
                    possible[side] += i128::from(delta);
                } else {
                    evidence.acknowledged.push(point.call);
                    certain[side] += i128::from(delta);
                }
                continue;
            }
            if call.function != Function::Read {
                return Err(key_calls.unsupported(call, "counter").into());
            }
            if begins && is_ok(call) {
                certain_before.insert(read, (certain, evidence.acknowledged.len() as u32));
            } else if let Some(([positive, negative], count)) = certain_before.remove(&read) {
                let seen = sum_read(key_calls, call)?;
                evidence.reads.push(BoundedRead { read: point.call, certain: count });
                let (low, high) = (positive + possible[1], negative + possible[0]);
                reads += 1;
                if i128::from(seen) < low || i128::from(seen) > high {
                    bad += 1;
                    first.get_or_insert(Outside { read, seen, low, high });
                }
            }
        }
        let adds = key_calls.calls.len() as u64
            - key_calls.calls.iter().filter(|c| is_read(c)).count() as u64;
        let figures = vec![("adds", adds), ("reads", reads), ("reads out of bounds", bad)];
        let result = match first {
            Some(outside) => KeyResult::invalid(violation(key_calls, &outside, bad)?, figures),
            None => {
                evidence.replay(key_calls.calls, key_calls.values())?;
                KeyResult::valid(figures)
            }
        };
        let last_end = evidence.reads.last().map(|it| key_calls.calls[it.read as usize].completed);
        let added = evidence.acknowledged.iter().map(|add| &key_calls.calls[*add as usize]);
        let unread = added.filter(|add| Some(add.invoked) > last_end).count() as u64;
        let result = result.with(Vec::new(), key_calls.calls.len() as u64 * 64);
        Ok(result.without(unread, "acknowledged and never read add"))
    }
}

const fn is_read(call: &Call) -> bool {
    matches!(call.function, Function::Read)
}

/// Integer that an `add` adds.
pub(crate) fn delta(key_calls: KeyCalls<'_>, call: &Call) -> Result<i64, UnknownReason> {
    key_calls.int(call.argument).ok_or_else(|| key_calls.bad_argument(call, "an integer").into())
}

/// Value that a `read` with the outcome `ok` returned; nil is 0.
pub(crate) fn sum_read(key_calls: KeyCalls<'_>, call: &Call) -> Result<i64, UnknownReason> {
    match call.result() {
        Some(id) if id.is_nil() => Ok(0),
        Some(id) => {
            key_calls.int(id).ok_or_else(|| key_calls.bad_result(call, "an integer").into())
        }
        None => Ok(0),
    }
}

fn count_phrase(adds: u64) -> String {
    let verb = if adds == 1 { "counts" } else { "count" };
    format!("{} {verb}", plural(adds, "add"))
}

fn violation(
    key_calls: KeyCalls<'_>,
    outside: &Outside,
    bad: u64,
) -> Result<KeyViolation, UnknownReason> {
    let Outside { read, seen, low, high } = *outside;
    let reader = &key_calls.calls[read];
    let below = i128::from(seen) < low;
    let mut counted = Vec::new();
    for (position, call) in key_calls.calls.iter().enumerate() {
        if call.function != Function::Add || call.invoked > reader.completed {
            continue;
        }
        let certain = is_ok(call) && call.completed < reader.invoked;
        // The violated bound is the sum of all certain adds and of the possible adds of one sign.
        if certain || (delta(key_calls, call)? < 0) == below {
            counted.push(position);
        }
    }
    let many = counted.len() as u64;
    // Latest adds first, because a proof shows only a limited number of calls.
    let proof = Proof::new(key_calls, read, counted.into_iter().rev());
    let name = proof.name(read);
    let limit = if below { low } else { high };
    let (low_sign, high_sign) =
        if below { ("positive", "negative") } else { ("negative", "positive") };
    let than = if below { "less" } else { "more" };
    let argument = vec![
        format!("{low_sign} adds count that ended ok before {name} began"),
        format!("{high_sign} adds count that began before {name} ended and did not fail"),
        format!("{} and sum to {limit}: {than} is impossible", count_phrase(many)),
        format!("{name} saw {seen}"),
    ];
    let word = if below { "least" } else { "greatest" };
    Ok(KeyViolation {
        anomaly: "counter out of bounds",
        subject: String::new(),
        headline: format!(
            "gave {} out of bounds: {seen} was read, and the {word} possible value was {limit}",
            plural(bad, "value")
        ),
        at: reader.completed_at,
        witness: proof.witness(format!("the {word} possible value is {limit}"), argument),
    })
}
