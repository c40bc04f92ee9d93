//! The checker `watch`: watches and ranges of a store with one revision, as etcd promises them.
//!
//! `operations` reads the calls, `changes` joins all reports of each revision and compares the
//! events of each watch with them, and `states` compares ranges and deletes with the changes.

mod changes;
mod operations;
mod states;

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::WATCH;
use tribunal_history::{Finding, Record};

use super::key_calls::KeyCalls;
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check};
use super::proof::Proof;
use super::replay;
use super::unknown_reason::UnknownReason;
use crate::{Budget, Checker};
use changes::Changes;
use operations::Operations;

/// Memory in bytes for each call, event and row.
const ITEM_BYTES: u64 = 160;

/// Checks that watches are ordered, complete, free of duplicates and resumable, and that ranges
/// show the store at one revision. `docs/checkers/watch.md` has the rules.
///
/// | Function | Argument | Result |
/// |---|---|---|
/// | `put` on a key | a value that no other put gives this key | `[value revision]` |
/// | `delete` on a key | | `[count revision]`, where the count is 0 or 1 |
/// | `read` | nil or `[low high]` | `[revision [[key value revision] …]]` |
/// | `poll` | `from` or `[from low high]` | events: `[[revision key value] …]` |
///
/// A poll returns the first events from its revision on, or `["compacted" revision]` if the store
/// keeps events only from that later revision on.
///
/// O(n log n) for n calls, events and rows, and for each range the keys in it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch;

/// Result that no store with one sequence of changes can give.
struct Breach {
    anomaly: &'static str,
    revision: i64,
    /// Calls that show it. The first is the culprit.
    calls: Vec<usize>,
    /// Lines of the argument, in which `{0}`, `{1}` and `{2}` stand for those calls.
    argument: Vec<String>,
}

/// Reason why the check ends without *valid*.
enum Stop {
    Breach(Breach),
    /// Changes that nobody reported may explain the results, but none were found.
    Undecided,
    Unknown(UnknownReason),
}

fn breach<T>(
    (anomaly, revision): (&'static str, i64),
    calls: &[usize],
    argument: &[&str],
) -> Result<T, Stop> {
    let argument: Vec<_> = argument.iter().map(|line| (*line).to_owned()).collect();
    Err(Stop::Breach(Breach { anomaly, revision, calls: calls.to_vec(), argument }))
}

impl Checker for Watch {
    fn name(&self) -> &'static str {
        Watch::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![
            "missed event",
            "duplicate event",
            "events out of order",
            "stray event",
            VALUE_FROM_NOWHERE,
            "conflicting revisions",
            "stale revision",
            "wrong range",
        ]
    }
}

impl Account for Watch {
    const NAME: &'static str = WATCH;
    const OBJECT: &'static str = "the store";
    const PER_KEY: bool = false;
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "watches are ordered and complete, and ranges show the store at one revision"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["how soon events arrive"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let operations = Operations::of(key_calls)?;
        let (events, ranges) = (operations.events(), operations.ranges());
        let figures = vec![("events", events), ("ranges", ranges)];
        let bytes = (key_calls.calls.len() as u64 + events + operations.rows()) * ITEM_BYTES;
        if bytes > key_calls.budget.bytes {
            return Err(UnknownReason::Bytes(key_calls.budget.bytes));
        }
        let evidence = Changes::of(&operations).and_then(|changes| states::explain(&changes));
        let result = match evidence {
            Err(Stop::Breach(breach)) => KeyResult::invalid(violation(key_calls, breach), figures),
            Err(Stop::Unknown(reason)) => return Err(reason),
            Err(Stop::Undecided) => KeyResult::unknown(
                "operations with unknown outcome may explain the ranges, but no watch shows their \
                 revisions; end the history with a poll of all events",
                figures,
            ),
            Ok(_) if events == 0 => KeyResult::unknown("no watch returned an event", figures),
            Ok(changes) => {
                replay::watch::replay(key_calls.calls, key_calls.values(), &changes)?;
                KeyResult::valid(figures)
            }
        };
        Ok(result.with(Vec::new(), bytes))
    }
}

fn violation(key_calls: KeyCalls<'_>, breach: Breach) -> KeyViolation {
    let Breach { anomaly, revision, calls, mut argument } = breach;
    let proof = Proof::new(key_calls, calls[0], calls.iter().copied());
    for (place, call) in calls.iter().enumerate() {
        let (mark, name) = (format!("{{{place}}}"), proof.name(*call));
        argument.iter_mut().for_each(|line| *line = line.replacen(&mark, &name, 1));
    }
    let headline = format!("breaks its promise at revision {revision}: {anomaly}");
    proof.violation((anomaly, format!("revision {revision}")), headline, argument)
}
