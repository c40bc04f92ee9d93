//! The checker `versioned-store`: one revision counts the writes of a whole store.

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::properties::VERSIONED_STORE;
use tribunal_history::{Call, Finding, Function, Record, ValueId};

use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::KeyResult;
use super::key_totals::{Account, check, check_from};
use super::revision_text::violation;
use super::store_order::{LegalStart, StoreHistory};
use super::unknown_reason::UnknownReason;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks that a store is linearizable whose writes to all keys share one revision counter.
///
/// Operations: `write` or `put`, which returns `[value revision]` with the revision it made; `read`
/// or `get`, which returns the same for the last write of the key, or nil; `cas` of `[revision
/// new]`, which returns the same as a write, or the revision of the key if it expected another one.
/// Every write makes a revision greater than all earlier ones of any key. Revisions may skip
/// numbers, because other clients may write other keys. This is how etcd's `mod_revision` counts.
///
/// *Exact*: revisions give the order of all writes, and place each read between two writes. A
/// history is legal if this order agrees with real time: an operation that ended before another one
/// began comes first.
///
/// The verdict is unknown if no operation ended `ok`; if a legal order exists only for a store that
/// was not empty at first; or if it exists only if a cas of unknown outcome found a revision that
/// no other operation reports. O(n log n); memory proportional to operations.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoreRevisions {
    is_empty: bool,
}

impl StoreRevisions {
    /// Checker for a store that may have contained data before the history began.
    pub const fn new() -> StoreRevisions {
        StoreRevisions { is_empty: false }
    }

    /// Checker for a store that was empty at first, so that a value which no operation in the
    /// history wrote is a violation.
    pub const fn from_nothing() -> StoreRevisions {
        StoreRevisions { is_empty: true }
    }
}

impl Checker for StoreRevisions {
    fn name(&self) -> &'static str {
        StoreRevisions::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![
            "one revision twice",
            "two values",
            VALUE_FROM_NOWHERE,
            "lost update",
            "impossible answer",
            STALE_READ,
        ]
    }
}

impl Begins for StoreRevisions {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

/// Upper bound of the memory for each operation.
const CALL_BYTES: u64 = 256;

/// Information that the outcome of an operation gives about its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Observation {
    /// The operation wrote this value and made this revision. `met` is the revision that a cas
    /// found.
    Made { value: ValueId, revision: u64, met: Option<u64> },
    /// The key was at this revision, or 0 before its first write. `value` is `None` if the result
    /// does not contain it.
    Saw { value: Option<ValueId>, revision: u64 },
    /// The operation may have written this value; a cas only if it found the revision `met`.
    MayMake { value: ValueId, met: Option<u64> },
    /// No state allows the result, such as that of a cas that was refused although it found the
    /// revision it expected.
    ImpossibleResult,
    /// No information.
    Nothing,
}

impl Observation {
    pub(crate) const fn revision(&self) -> Option<u64> {
        match self {
            Observation::Made { revision, .. } | Observation::Saw { revision, .. } => {
                Some(*revision)
            }
            Observation::MayMake { .. } | Observation::ImpossibleResult | Observation::Nothing => {
                None
            }
        }
    }
}

impl Account for StoreRevisions {
    const NAME: &'static str = VERSIONED_STORE;
    const OBJECT: &'static str = "the store";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "all keys change in the order of the store's revisions, and no read is stale"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let observations = key_calls
            .calls
            .iter()
            .map(|call| observation(key_calls, call))
            .collect::<Result<Vec<_>, _>>()?;
        let ended = key_calls.calls.iter().filter(|call| is_ok(call)).count() as u64;
        let written =
            observations.iter().filter(|it| matches!(it, Observation::Made { .. })).count() as u64;
        let figures = vec![("operations that ended ok", ended), ("revisions made", written)];
        let bytes = key_calls.calls.len() as u64 * CALL_BYTES;
        if bytes > key_calls.budget.bytes {
            return Err(UnknownReason::Bytes(key_calls.budget.bytes));
        }
        let legal_start = StoreHistory::new(key_calls.calls, &observations, self.is_empty)
            .and_then(|history| history.judge());
        let label = |position: usize| key_calls.label(&key_calls.calls[position]);
        let result = match legal_start {
            Err(conflict) => {
                KeyResult::invalid(violation(key_calls, &observations, &conflict), figures)
            }
            Ok(_) if ended == 0 => KeyResult::unknown("no operation ended ok", figures),
            Ok(LegalStart::Empty) => KeyResult::valid(figures),
            Ok(LegalStart::NotEmpty(reader)) => {
                let reason = format!(
                    "{} may have seen a value from before the history began; if the store was empty, \
                     set the initial value nil",
                    label(reader)
                );
                KeyResult::unknown(reason, figures)
            }
            Ok(LegalStart::EmptyIfCas(cas)) => {
                let reason = format!(
                    "{} has an unknown outcome, and no other operation reports the revision it expects",
                    label(cas)
                );
                KeyResult::unknown(reason, figures)
            }
        };
        Ok(result.with(Vec::new(), bytes))
    }
}

/// Returns the information that the outcome of a call gives about its key.
///
/// # Errors
/// If the call is not an operation on a versioned store.
fn observation(key_calls: KeyCalls<'_>, call: &Call) -> Result<Observation, UnknownReason> {
    if is_fail(call) {
        return Ok(Observation::Nothing);
    }
    let values = key_calls.values();
    let revision = |id: ValueId| key_calls.int(id).and_then(|number| u64::try_from(number).ok());
    let version = |id: ValueId| {
        let (value, at) = values.pair(id)?;
        Some((value, revision(at)?))
    };
    let reads = call.function.is_read();
    let (value, met) = match call.function {
        Function::Read | Function::Get => (ValueId::NIL, None),
        Function::Write | Function::Put => (call.argument, None),
        Function::Cas => {
            let pair = values.pair(call.argument);
            let pair = pair.and_then(|(at, new)| Some((new, revision(at)?)));
            let wanted = "a pair [expected-revision new]";
            let (new, at) = pair.ok_or_else(|| key_calls.bad_argument(call, wanted))?;
            (new, Some(at))
        }
        _ => return Err(key_calls.unsupported(call, "versioned store").into()),
    };
    let Some(result) = call.result() else {
        return Ok(if reads { Observation::Nothing } else { Observation::MayMake { value, met } });
    };
    if reads {
        if result.is_nil() {
            return Ok(Observation::Saw { value: Some(ValueId::NIL), revision: 0 });
        }
        let (value, revision) =
            version(result).ok_or_else(|| key_calls.bad_result(call, "a pair [value revision]"))?;
        let is_impossible = revision == 0 && !value.is_nil();
        return Ok(if is_impossible {
            Observation::ImpossibleResult
        } else {
            Observation::Saw { value: Some(value), revision }
        });
    }
    match (version(result), met.and_then(|_| revision(result))) {
        (Some((seen, revision)), _) => {
            let fits = seen == value && revision > met.unwrap_or(0);
            Ok(if fits {
                Observation::Made { value, revision, met }
            } else {
                Observation::ImpossibleResult
            })
        }
        (None, Some(revision)) if Some(revision) == met => Ok(Observation::ImpossibleResult),
        (None, Some(revision)) => Ok(Observation::Saw { value: None, revision }),
        (None, None) => {
            let wanted = match met {
                Some(_) => "a pair [value revision], or the revision that was there",
                None => "a pair [value revision]",
            };
            Err(key_calls.bad_result(call, wanted).into())
        }
    }
}
