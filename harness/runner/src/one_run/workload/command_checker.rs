//! Checker of a load of test commands. It reads only their exit statuses.

mod outages;

use std::collections::BTreeMap;

use tribunal_checkers::{Budget, Checker, own_finding};
use tribunal_history::anomalies::FAILED_COMMAND;
use tribunal_history::properties::COMMANDS;
use tribunal_history::{Call, Finding, History, Record, Verdict};
use tribunal_reports::clean;
use tribunal_systems::ReportedViolation;

use super::judges::TEXT_CHARS_MAX;

/// Checker that reports the first violation of each command, and says what it has not checked.
#[derive(Clone)]
pub(super) struct CommandChecker {
    /// Names of the commands that are no part of this run.
    pub(super) omitted: Vec<String>,
}

/// Runs of one command.
#[derive(Default)]
struct Tally {
    runs: usize,
    passed: usize,
    violations: Vec<(Call, ReportedViolation)>,
}

impl Checker for CommandChecker {
    fn name(&self) -> &'static str {
        COMMANDS
    }

    fn check(&self, record: &Record, _budget: &Budget) -> Vec<Finding> {
        let history = &record.history;
        let tallies = tallies(history);
        let first = |(name, tally): (&&str, &Tally)| tally.findings(name, history).next();
        let mut findings: Vec<_> = tallies.iter().filter_map(first).map(|it| it.0).collect();
        findings.extend(outages::without_faults(record));
        findings.sort_by_key(|finding| finding.at);
        let counts = tallies.iter().map(|(name, Tally { runs, passed, .. })| match passed {
            0 => format!("; {name} never passed"),
            _ => format!("; {name} passed {passed} of {runs}"),
        });
        // They come first, because reports cut a long summary.
        let omitted = (!self.omitted.is_empty())
            .then(|| format!("; did not run {} (choose with --workload)", self.omitted.join(", ")));
        let counts = omitted.into_iter().chain(counts);
        let summary =
            format!("no history was checked, only exit statuses{}", String::from_iter(counts));
        let has_evidence = !tallies.is_empty() && tallies.values().all(|it| it.passed > 0);
        let verdict = if has_evidence { Verdict::Valid } else { Verdict::Unknown };
        findings.push(own_finding(COMMANDS, verdict, "", summary));
        findings
    }
}

/// Each failed run of the command with this checker's name, as a finding and with its last lines.
pub(crate) fn failed_runs(history: &History, checker: &str) -> Vec<(Finding, Vec<String>)> {
    let tallies = tallies(history);
    let own = tallies.iter().filter(|(name, _)| checker_of(name) == checker);
    own.flat_map(|(name, tally)| tally.findings(name, history)).collect()
}

/// Whether a run of the command with this checker's name has passed.
pub(crate) fn has_passed(history: &History, checker: &str) -> bool {
    tallies(history).iter().any(|(name, tally)| checker_of(name) == checker && tally.passed > 0)
}

fn checker_of(command: &str) -> String {
    format!("command {command}")
}

fn tallies(history: &History) -> BTreeMap<&str, Tally> {
    let mut tallies = BTreeMap::<&str, Tally>::new();
    let mut calls = history.calls();
    calls.sort_by_key(|call| call.completed_at);
    for call in calls {
        let tally = tallies.entry(history.function_name(call.function)).or_default();
        tally.runs += 1;
        match call.result().map(|it| ReportedViolation::of(&history.value(it))) {
            Some(Some(violation)) => tally.violations.push((call, violation)),
            Some(None) => tally.passed += 1,
            None => {}
        }
    }
    tallies
}

impl Tally {
    /// The violations in the order of their ends, each with the lines of its command.
    fn findings(
        &self,
        name: &str,
        history: &History,
    ) -> impl Iterator<Item = (Finding, Vec<String>)> {
        self.violations.iter().map(move |(call, reported)| {
            let node = call.node.map(|node| format!(" on {node}")).unwrap_or_default();
            let status = reported.status;
            let summary = format!("command '{name}'{node} ended with exit status {status}");
            let mut details: Vec<_> =
                reported.lines.iter().map(|line| clean(line, TEXT_CHARS_MAX)).collect();
            let seed = history.value(call.argument);
            let share = format!("{} of {} runs", self.violations.len(), self.runs);
            details.push(match self.passed {
                0 => "[it never passed; try it with --nemesis none]".to_owned(),
                _ => format!("[TRIBUNAL_SEED was {seed}; violations in {share}]"),
            });
            let finding = own_finding(&checker_of(name), Verdict::Invalid, FAILED_COMMAND, summary);
            (Finding { at: call.completed_at, details, ..finding }, reported.lines.clone())
        })
    }
}
