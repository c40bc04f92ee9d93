//! Checker of a load of test commands. It reads only their exit statuses.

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
    /// Names of the `once` commands that are no part of this run.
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
        let (history, mut tallies) = (&record.history, BTreeMap::<&str, Tally>::new());
        for call in history.calls() {
            let tally = tallies.entry(history.function_name(call.function)).or_default();
            tally.runs += 1;
            match call.result().map(|it| ReportedViolation::of(&history.value(it))) {
                Some(Some(violation)) => tally.violations.push((call, violation)),
                Some(None) => tally.passed += 1,
                None => {}
            }
        }
        let mut findings: Vec<_> =
            tallies.iter().filter_map(|(name, tally)| tally.violation(name, history)).collect();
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

impl Tally {
    fn violation(&self, name: &str, history: &History) -> Option<Finding> {
        let (call, reported) = self.violations.iter().min_by_key(|it| it.0.completed_at)?;
        let node = call.node.map(|node| format!(" on {node}")).unwrap_or_default();
        let summary = format!("command '{name}'{node} ended with exit status {}", reported.status);
        let mut details: Vec<_> =
            reported.lines.iter().map(|line| clean(line, TEXT_CHARS_MAX)).collect();
        let (count, seed) = (self.violations.len(), history.value(call.argument));
        details.push(match self.passed {
            0 => "[it never passed; try it with --nemesis none]".to_owned(),
            _ => {
                format!("[TRIBUNAL_SEED was {seed}; violations in {count} of {} runs]", self.runs)
            }
        });
        Some(Finding {
            at: call.completed_at,
            details,
            ..own_finding(&format!("command {name}"), Verdict::Invalid, FAILED_COMMAND, summary)
        })
    }
}
