//! Guess about the initial value of the objects in another tool's history.

use tribunal_checkers::{Budget, Named, Settings};
use tribunal_engine::{KeyEvents, counterexample_key};
use tribunal_history::anomalies::GARBAGE_READ;
use tribunal_history::{DetailKind, Finding, Record, Verdict};

use super::guess::Alternative;
use super::settings::initial_argument;

/// Largest number of keys whose initial values a message lists.
const STARTS_SHOWN_MAX: usize = 3;

/// Initial values from which a history would not have the violation in `found`; `None` if the
/// history shows no such values.
pub(super) fn other_start(
    (named, settings): (&Named, &Settings),
    record: &Record,
    found: &[Finding],
    budget: &Budget<'_>,
) -> Option<Alternative> {
    // The search costs as much as the check, and only such a read can show an initial value.
    if named.name == "rw-register" && !found.iter().any(|it| it.anomaly == GARBAGE_READ) {
        return None;
    }
    if let Some((start, verdict)) = named.possible_start(record, settings, budget) {
        let start = initial_argument(&start);
        let (assumed, flag) =
            (format!("every key began with {start}"), format!("--initial {start}"));
        return Some(Alternative::new(assumed, flag, verdict));
    }
    let history = &record.history;
    // With one key, its own value is that of every key.
    history.events().windows(2).find(|pair| pair[0].key != pair[1].key)?;
    // If no value helps the key of the counterexample, the other keys need not be searched again.
    let record_of_key = |it| KeyEvents::new(&counterexample_key(it, history)?, history).record();
    if let Some(key) = found.iter().find_map(record_of_key) {
        named.possible_start(&key, settings, budget)?;
    }
    let (starts, verdict) = named.possible_own_starts(record, settings, budget)?;
    let shown = starts.iter().take(STARTS_SHOWN_MAX);
    let shown: Vec<_> = shown.map(|(key, start)| format!("{start} in key {key}")).collect();
    let more = match starts.len().saturating_sub(STARTS_SHOWN_MAX) {
        0 => String::new(),
        more => format!(", and of {more} more keys"),
    };
    let assumed = format!("keys had initial values ({}{more})", shown.join(", "));
    Some(Alternative::new(assumed, "--initial-from-history", verdict))
}

/// Replaces each violation by the verdict from the initial values of `start`.
pub(super) fn accepted(found: Vec<Finding>, start: &Alternative) -> Vec<Finding> {
    let legal = if start.verdict == Verdict::Valid { "legal" } else { "could not be judged" };
    let accepted = |mut finding: Finding| {
        if finding.verdict != Verdict::Invalid {
            return finding;
        }
        finding.details.retain(|line| DetailKind::NotJudged.text(line).is_some());
        Finding {
            verdict: start.verdict,
            anomaly: String::new(),
            subject: String::new(),
            summary: format!("{legal}, given that {}", start.assumed),
            at: None,
            witness: None,
            ..finding
        }
    };
    found.into_iter().map(accepted).collect()
}
