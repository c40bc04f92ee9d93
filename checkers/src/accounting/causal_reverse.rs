//! The checker `causal-reverse`: no read shows a write without those that ended before it began.

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::CAUSAL_REVERSE;
use tribunal_history::{Finding, Function, Record};

use super::index::Index;
use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check};
use super::proof::Proof;
use super::replay;
use super::unknown_reason::UnknownReason;
use crate::{Budget, Checker};

/// Checks that writes become visible in the order of real time. A serializable store may break
/// this, and a strictly serializable one may not. Reads may be stale.
///
/// Operations: `write` or `add` of an element, and `read`, which returns the elements that it sees.
///
/// O(n log n + lengths of the reads). Source: Jepsen's `tests.causal-reverse`.
#[derive(Clone, Copy, Debug, Default)]
pub struct CausalReverse;

impl Checker for CausalReverse {
    fn name(&self) -> &'static str {
        CausalReverse::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["causal reverse", VALUE_FROM_NOWHERE]
    }
}

impl Account for CausalReverse {
    const NAME: &'static str = CAUSAL_REVERSE;
    const OBJECT: &'static str = "the table";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "writes became visible in the order of real time"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["stale reads, and the order of concurrent writes"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let (calls, mut index) = (key_calls.calls, Index::new(key_calls.budget.bytes));
        // For each element its first write, and the acknowledged writes with their elements.
        let (mut first_writes, mut acknowledged) = (Vec::new(), Vec::new());
        for (position, call) in calls.iter().enumerate() {
            match call.function {
                Function::Write | Function::Add => {
                    let number = index.number(call.argument)?;
                    first_writes.extend((number == first_writes.len()).then_some(position));
                    acknowledged.extend(is_ok(call).then_some((position, number)));
                }
                Function::Read => {}
                _ => return Err(key_calls.unsupported(call, "table of inserts").into()),
            }
        }
        acknowledged.sort_by_key(|(position, _)| calls[*position].completed);
        let reads =
            calls.iter().enumerate().filter(|(_, it)| it.function == Function::Read && is_ok(it));
        let (mut seen_by, mut newest_writes) = (vec![usize::MAX; first_writes.len()], Vec::new());
        let figures =
            vec![("writes", acknowledged.len() as u64), ("reads", reads.clone().count() as u64)];
        for (read, call) in reads {
            if (key_calls.budget.stop)() {
                return Err(UnknownReason::Stopped);
            }
            let mut newest = None;
            for &element in key_calls.elements(call)? {
                let number = index.number(element)?;
                let write =
                    first_writes.get(number).filter(|it| calls[**it].invoked < call.completed);
                let Some(&write) = write else {
                    let element = key_calls.show(element);
                    return Ok(KeyResult::invalid(
                        from_nowhere(key_calls, read, &element),
                        figures,
                    ));
                };
                (seen_by[number], newest) = (read, newest.max(Some(write)));
            }
            let Some(newest) = newest else { continue };
            let mut due =
                acknowledged.iter().take_while(|it| calls[it.0].completed < calls[newest].invoked);
            if let Some(&(missed, _)) = due.find(|(_, number)| seen_by[*number] != read) {
                return Ok(KeyResult::invalid(
                    reversed(key_calls, read, (missed, newest)),
                    figures,
                ));
            }
            newest_writes.push((read, newest));
        }
        if newest_writes.is_empty() {
            return Ok(KeyResult::untested("no read returned an element", figures));
        }
        replay::causal_reverse::replay(calls, key_calls.values(), &newest_writes)?;
        Ok(KeyResult::valid(figures).with(Vec::new(), index.bytes()))
    }
}

fn from_nowhere(key_calls: KeyCalls<'_>, read: usize, element: &str) -> KeyViolation {
    let proof = Proof::new(key_calls, read, []);
    let argument = vec![
        format!("{} saw {element}", proof.name(read)),
        "but no write of it had begun, or all failed".to_owned(),
    ];
    let headline = format!("shows {element}, which nobody wrote");
    proof.violation((VALUE_FROM_NOWHERE, format!("element {element}")), headline, argument)
}

fn reversed(key_calls: KeyCalls<'_>, read: usize, (missed, seen): (usize, usize)) -> KeyViolation {
    let element = |write: usize| key_calls.calls[write].argument;
    let [earlier, later] = [missed, seen].map(|write| key_calls.show(element(write)));
    let proof = Proof::new(key_calls, read, [missed, seen]).about(element(missed));
    let argument = vec![
        format!("{} ended before {} began", proof.name(missed), proof.name(seen)),
        format!("{} saw {later}, but not {earlier}", proof.name(read)),
    ];
    let headline = format!("shows {later} without {earlier}, which was written before");
    proof.violation(("causal reverse", format!("element {earlier}")), headline, argument)
}
