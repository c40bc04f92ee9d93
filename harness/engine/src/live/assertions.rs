//! Turns the assertions of the system into findings and coverage.

use tribunal_cluster::assertions::{AssertionResults, Flaw};
use tribunal_history::anomalies::FAILED_ASSERTION;
use tribunal_history::assertions::{
    ASSERTIONS_FILE, Assertion, AssertionCoverage, AssertionKind, Evaluation,
};
use tribunal_history::{Cost, Finding, GateKind, Verdict};

use super::RunOutput;
use crate::store::RunFolder;

impl RunOutput {
    /// Adds no valid finding, because true assertions do not show that a run was judged.
    pub(super) fn add_assertions(&mut self, results: AssertionResults, folder: &RunFolder) {
        let AssertionResults { assertions, doubt, warning, unread_nodes } = results;
        let mut violations: Vec<_> = assertions.iter().filter_map(violation).collect();
        violations.sort_by_key(|it| it.at);
        self.findings.extend(violations);
        self.findings.extend(doubt.map(|it| unknown(words(it))));
        let unread = unread_nodes
            .map(|it| format!("those of nodes are not read, so a false one goes unnoticed: {it}"));
        let notes = unread.into_iter().chain(warning.map(words));
        let coverage = AssertionCoverage::of(&assertions);
        self.health.extend(coverage.summary());
        self.health.extend(notes.map(|it| GateKind::AssertionNote.row(it)));
        self.health.extend(coverage.rows());
        if !assertions.is_empty() {
            let written = folder.replace_json(ASSERTIONS_FILE, &assertions);
            self.harness_errors.extend(written.err().map(|it| it.to_string()));
        }
    }
}

fn words(Flaw { text, has_others }: Flaw) -> String {
    if has_others { format!("{text} (the first of several flaws)") } else { text }
}

fn violation(assertion: &Assertion) -> Option<Finding> {
    let Evaluation { time, node, writer, place, details } = assertion.failure()?;
    let (checker, kind) = (assertion.checker(), assertion.kind);
    let result = if kind == AssertionKind::Unreachable { "reached" } else { "false" };
    let facts =
        [("kind", &format!("{kind}, but {result}")), ("place", place), ("details", details)];
    let facts = facts.into_iter().filter(|(_, text)| !text.is_empty());
    let summary = format!("{checker} failed in {writer} at {time}");
    Some(Finding {
        checker,
        verdict: Verdict::Invalid,
        anomaly: FAILED_ASSERTION.into(),
        subject: node.map(|it| it.to_string()).unwrap_or_default(),
        details: facts.map(|(name, text)| format!("{name}: {text}")).collect(),
        at: Some(*time),
        ..unknown(summary)
    })
}

fn unknown(summary: String) -> Finding {
    Finding {
        checker: GateKind::Assertions.to_string(),
        verdict: Verdict::Unknown,
        anomaly: String::new(),
        subject: String::new(),
        summary,
        details: Vec::new(),
        at: None,
        witness: None,
        misfit: None,
        cost: Cost::default(),
    }
}
