//! Totals over the live runs of one schedule.

use std::collections::BTreeMap;

use serde::Serialize;
use tribunal_history::{Injection, Record, Status, with_thousands};

use super::rate::Rate;
use crate::one_run::run::{FinishedRun, Violation};

/// Largest number of reasons or failures that a table row lists.
const LISTED_MAX: usize = 5;

/// Result of one run, compared with the replayed run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// The run has a failure of the replayed run, with this title.
    Same(String),
    /// The run has only other failures.
    Other(String),
    /// The run has a violation, but something other than the system may have caused it.
    Unconfirmed(String),
    /// The run passed.
    Passed,
    /// The run was inconclusive, for this reason.
    Unknown(String),
    /// The harness failed, with this error.
    Harness(String),
    /// The run was interrupted before it had a result.
    Interrupted,
}

impl Ending {
    /// Classifies a run. `recorded` are the failures of the replayed run.
    pub(super) fn of(done: &FinishedRun, recorded: &[Violation]) -> Ending {
        let run = done.judged();
        let found = run.forbidden();
        let status = done.status();
        let is_same = |new: &&Violation| {
            recorded
                .iter()
                .any(|old| old.identity().is_repeated_by(&new.signature, run.conditions()))
        };
        match (found.first(), found.iter().find(is_same)) {
            (None, _) => {}
            (Some(first), _) if status != Status::Invalid => {
                return Ending::Unconfirmed(first.kind().to_string());
            }
            (_, Some(same)) => return Ending::Same(same.kind().to_string()),
            (Some(first), None) => {
                let alike = recorded.iter().find(|old| old.kind() == first.kind());
                return Ending::Other(match alike {
                    Some(old) => first.title_beside(old),
                    None => first.kind().to_string(),
                });
            }
        }
        match status {
            Status::Valid => Ending::Passed,
            Status::Unknown => Ending::Unknown(unknown_reason(done)),
            Status::Interrupted => Ending::Interrupted,
            _ => Ending::Harness(harness_error(done)),
        }
    }

    /// Description in one line.
    pub(super) fn describe(&self) -> String {
        match self {
            Ending::Same(failing) => format!("the same failure: {failing}"),
            Ending::Other(failing) => format!("another failure: {failing}"),
            Ending::Unconfirmed(failing) => format!("unconfirmed: {failing}"),
            Ending::Passed => "passed".into(),
            Ending::Unknown(why) => format!("unknown: {why}"),
            Ending::Harness(how) => format!("harness error: {how}"),
            Ending::Interrupted => "interrupted".into(),
        }
    }
}

/// Reason why a run was inconclusive: its first failed gate.
fn unknown_reason(done: &FinishedRun) -> String {
    let gate = done.trial.gates.iter().find(|gate| gate.passed == Some(false));
    gate.map_or_else(|| "a checker reached no verdict".into(), |gate| format!("gate {}", gate.name))
}

fn harness_error(done: &FinishedRun) -> String {
    let of_failure = done.failure.as_ref().map(|failure| failure.message.clone());
    let all = of_failure.or_else(|| done.trial.harness_error.clone());
    let all = all.or_else(|| done.unsaved.clone()).unwrap_or_else(|| "unknown reason".into());
    all.lines().next().unwrap_or_default().to_owned()
}

/// Totals over the runs of one schedule.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Tally {
    /// Number of runs with the same failure as the replayed run, for each kind of failure.
    same: BTreeMap<String, u64>,
    /// Number of runs with other failures, for each kind of failure.
    other: BTreeMap<String, u64>,
    passed: u64,
    /// Number of the inconclusive runs that have a violation.
    unconfirmed: u64,
    /// Number of inconclusive runs for each reason.
    unknown: BTreeMap<String, u64>,
    /// Number of runs in which the harness failed, for each error.
    harness: BTreeMap<String, u64>,
    /// Number of planned faults in all runs.
    faults_planned: u64,
    faults_installed: u64,
    /// Number of faults that were not installed, for each reason.
    faults_skipped: BTreeMap<String, u64>,
}

fn count(counts: &BTreeMap<String, u64>) -> u64 {
    counts.values().sum()
}

impl Tally {
    /// Counts a run. Ignores interrupted runs.
    pub(super) fn add(&mut self, ending: &Ending, record: &Record) {
        let (counts, kind) = match ending {
            Ending::Same(failing) => (&mut self.same, failing.clone()),
            Ending::Other(failing) => (&mut self.other, failing.clone()),
            Ending::Unconfirmed(_) => {
                self.unconfirmed += 1;
                (&mut self.unknown, ending.describe())
            }
            Ending::Unknown(why) => (&mut self.unknown, why.clone()),
            Ending::Harness(how) => (&mut self.harness, how.clone()),
            Ending::Passed => {
                self.passed += 1;
                return self.add_faults(record);
            }
            Ending::Interrupted => return,
        };
        *counts.entry(kind).or_default() += 1;
        self.add_faults(record);
    }

    fn add_faults(&mut self, record: &Record) {
        for fault in &record.faults {
            self.faults_planned += 1;
            let reason = match &fault.injection {
                Some(Injection::Installed(_)) => {
                    self.faults_installed += 1;
                    continue;
                }
                Some(Injection::Skipped(reason)) => reason.as_str(),
                Some(Injection::Indeterminate(reason)) => reason.as_str(),
                None => "the run ended before",
            };
            let reason = reason.lines().next().unwrap_or_default().to_owned();
            *self.faults_skipped.entry(reason).or_default() += 1;
        }
    }

    /// Number of runs with a result about the system, which excludes harness errors.
    pub(super) fn runs(&self) -> u64 {
        self.failed() + self.passed + count(&self.unknown)
    }

    /// Number of runs that failed in any way.
    pub(super) fn failed(&self) -> u64 {
        count(&self.same) + count(&self.other)
    }

    /// Rate of the failures of the replayed run.
    pub(super) fn rate(&self) -> Rate {
        Rate::of(count(&self.same), self.runs())
    }

    /// Rate of all failures.
    pub(super) fn rate_of_any(&self) -> Rate {
        Rate::of(self.failed(), self.runs())
    }

    /// Status of the command. `original_failed` tells whether the replayed run failed.
    pub(super) fn status(&self, original_failed: bool) -> Status {
        let (same, other) = (count(&self.same), count(&self.other));
        match (original_failed, same, other) {
            (true, 1.., _) => Status::Valid,
            (_, _, 1..) => Status::Invalid,
            _ if self.runs() == 0 && !self.harness.is_empty() => Status::Harness,
            (false, ..) if self.passed > 0 && self.unconfirmed == 0 => Status::Valid,
            _ => Status::Unknown,
        }
    }

    /// Lines of the table.
    pub(super) fn lines(&self, original_failed: bool) -> Vec<String> {
        let row = |name: &str, counts: &BTreeMap<String, u64>| {
            format!("  {name:<18}{:>6}   {}", with_thousands(count(counts)), listed(counts))
        };
        let mut lines = Vec::new();
        if original_failed {
            lines.push(row("the same failure", &self.same));
            lines.push(row("another failure", &self.other));
        } else {
            lines.push(row("failed", &self.other));
        }
        lines.push(format!("  {:<18}{:>6}", "passed", with_thousands(self.passed)));
        lines.push(row("unknown", &self.unknown));
        lines.push(row("harness errors", &self.harness));
        let (installed, planned) =
            (with_thousands(self.faults_installed), with_thousands(self.faults_planned));
        let skipped = listed(&self.faults_skipped);
        let but = if skipped.is_empty() { skipped } else { format!("; not: {skipped}") };
        lines.push(format!("  {:<18}{installed:>6}   of {planned}{but}", "faults installed"));
        lines.push(String::new());
        if original_failed {
            lines.push(format!("  the same failure in {}", self.rate().describe()));
        }
        if !original_failed || !self.other.is_empty() {
            lines.push(format!("  any failure in {}", self.rate_of_any().describe()));
        }
        lines.iter().map(|line| line.trim_end().to_owned()).collect()
    }
}

/// Lists the most frequent entries with their counts.
fn listed(counts: &BTreeMap<String, u64>) -> String {
    let mut all: Vec<_> = counts.iter().collect();
    all.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let mut parts: Vec<String> =
        all.iter().take(LISTED_MAX).map(|(what, count)| format!("{count} × {what}")).collect();
    let rest: u64 = all.iter().skip(LISTED_MAX).map(|(_, count)| **count).sum();
    if rest > 0 {
        parts.push(format!("{rest} × other"));
    }
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failing(anomaly: &str) -> String {
        format!("linearizable: {anomaly}")
    }

    fn tally(endings: &[Ending]) -> Tally {
        let mut tally = Tally::default();
        endings.iter().for_each(|ending| tally.add(ending, &Record::default()));
        tally
    }

    #[test]
    fn the_rate_excludes_harness_errors_and_interrupted_runs() {
        let endings = [
            Ending::Same(failing("stale read")),
            Ending::Other(failing("lost write")),
            Ending::Passed,
            Ending::Unknown("gate x".into()),
            Ending::Harness("no room".into()),
            Ending::Interrupted,
        ];
        let tally = tally(&endings);
        assert_eq!((tally.rate().count, tally.rate().of), (1, 4));
        assert_eq!((tally.rate_of_any().count, tally.failed()), (2, 2));
        let text = tally.lines(true).join("\n");
        assert!(text.contains("the same failure       1   1 × linearizable: stale read"), "{text}");
        assert!(text.contains("harness errors         1   1 × no room"), "{text}");
        assert!(text.contains("any failure in 2 of 4 runs: 50 %"), "{text}");
    }

    #[test]
    fn the_exit_depends_on_whether_the_failure_was_reproduced() {
        let same = Ending::Same(failing("stale read"));
        let other = Ending::Other(failing("lost write"));
        let (harness, unknown) = (Ending::Harness("x".into()), Ending::Unknown("y".into()));
        let status = |endings: &[&Ending], original_failed| {
            let endings: Vec<Ending> = endings.iter().map(|it| (*it).clone()).collect();
            tally(&endings).status(original_failed)
        };
        assert_eq!(status(&[&Ending::Passed, &same, &other], true), Status::Valid);
        assert_eq!(status(&[&Ending::Passed, &other], true), Status::Invalid);
        assert_eq!(status(&[&Ending::Passed, &unknown], true), Status::Unknown);
        assert_eq!(status(&[&harness, &harness], true), Status::Harness);
        assert_eq!(status(&[&harness, &Ending::Passed], true), Status::Unknown);
        assert_eq!(status(&[&Ending::Passed], false), Status::Valid);
        assert_eq!(status(&[&other], false), Status::Invalid);
        assert_eq!(status(&[&unknown], false), Status::Unknown);
        let unconfirmed = Ending::Unconfirmed(failing("stale read"));
        assert_eq!(status(&[&Ending::Passed, &unconfirmed], false), Status::Unknown);
        assert_eq!(status(&[], true), Status::Unknown);
    }

    #[test]
    fn the_most_frequent_reasons_are_listed_first() {
        let all = (0..9_u64).map(|number| (format!("reason {number}"), number + 1));
        let words = listed(&all.collect());
        assert!(words.starts_with("9 × reason 8; 8 × reason 7"), "{words}");
        assert!(words.ends_with("5 × reason 4; 10 × other"), "{words}");
    }
}
