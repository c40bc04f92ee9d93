//! The checker `unique-ids`: no id is generated twice.

use tribunal_history::anomalies::DUPLICATE_ID;
use tribunal_history::properties::UNIQUE_IDS;
use tribunal_history::{Finding, Function, Record};

use super::index::Index;
use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check, check_from};
use super::listed::{listed, times};
use super::proof::Proof;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks that a generator never returns an id twice.
///
/// Operations: `generate`, which returns an id of any type except nil. Two operations that ended
/// `ok` with equal ids are a violation. The verdict is unknown if no operation ended `ok`.
///
/// O(n); memory proportional to distinct ids. Source: Jepsen's `checker/unique-ids`.
#[derive(Clone, Copy, Debug, Default)]
pub struct UniqueIds;

impl Checker for UniqueIds {
    fn name(&self) -> &'static str {
        UniqueIds::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![DUPLICATE_ID]
    }
}

impl Begins for UniqueIds {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for UniqueIds {
    const NAME: &'static str = UNIQUE_IDS;
    const OBJECT: &'static str = "the generator";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "no id was given twice"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut index = Index::new(key_calls.budget.bytes);
        // For each id, the first call that returned the id, and the number of such calls.
        let mut given: Vec<(u32, u32)> = Vec::new();
        let mut first: Option<(usize, usize)> = None;
        for (position, call) in key_calls.calls.iter().enumerate() {
            if call.function != Function::Generate {
                return Err(key_calls.unsupported(call, "generator of ids").into());
            }
            let Some(id) = call.result() else { continue };
            if id.is_nil() {
                return Err(key_calls.bad_result(call, "an id").into());
            }
            let number = index.number(id)?;
            if number == given.len() {
                given.push((position as u32, 0));
            }
            given[number].1 += 1;
            if given[number].1 == 2 && first.is_none() {
                first = Some((number, position));
            }
        }
        let repeated = given.iter().filter(|(_, count)| *count > 1).count() as u64;
        let acknowledged = key_calls.calls.iter().filter(|call| is_ok(call)).count() as u64;
        let figures = vec![
            ("attempted", key_calls.calls.len() as u64),
            ("acknowledged", acknowledged),
            ("given more than once", repeated),
        ];
        let result = match first {
            Some((number, again)) => {
                let (one, id) = (given[number].0 as usize, key_calls.show(index.id(number)));
                KeyResult::invalid(violation(key_calls, (one, again), &id, repeated), figures)
            }
            None if acknowledged == 0 => KeyResult::unknown("no id was generated", figures),
            None => KeyResult::valid(figures),
        };
        let which = given.iter().enumerate().filter(|(_, (_, count))| *count > 1);
        let names = which.map(|(number, (_, count))| {
            format!("{} ({})", key_calls.show(index.id(number)), times(u64::from(*count)))
        });
        let mut lines: Vec<String> =
            listed("given more than once", names, repeated).into_iter().collect();
        lines.extend(range(key_calls, &index));
        Ok(result.with(lines, index.bytes()))
    }
}

/// Text with the lowest and highest id, if all ids are integers.
fn range(key_calls: KeyCalls<'_>, index: &Index) -> Option<String> {
    let numbers: Option<Vec<i64>> =
        (0..index.len()).map(|number| key_calls.int(index.id(number))).collect();
    let numbers = numbers?;
    let (low, high) = (numbers.iter().min()?, numbers.iter().max()?);
    Some(format!("ids from {low} to {high}"))
}

fn violation(
    key_calls: KeyCalls<'_>,
    (one, again): (usize, usize),
    id: &str,
    repeated: u64,
) -> KeyViolation {
    let proof = Proof::new(key_calls, again, [one]);
    let argument = vec![
        "ids are given once".to_owned(),
        format!("{} and {} were both given {id}", proof.name(one), proof.name(again)),
    ];
    KeyViolation {
        anomaly: DUPLICATE_ID,
        subject: format!("id {id}"),
        headline: format!("gave {} more than once, first {id}", plural(repeated, "id")),
        at: key_calls.calls[again].completed_at,
        witness: proof.witness(format!("{id} had been given before"), argument),
    }
}
