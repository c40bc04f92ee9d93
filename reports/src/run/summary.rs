//! Texts that describe one run. The page, the terminal output and the Markdown all contain them.

use std::collections::BTreeSet;

use tribunal_history::anomalies::{COPIES_DIFFER_IN_THE_END, TAKEN_TWICE, UNASKED_EXIT};
use tribunal_history::known::{is_known, is_of_comparison};
use tribunal_history::properties::{
    COMMANDS, CONVERGES, FAILURE_DETECTOR, ISOLATION, LINEARIZABLE,
};
use tribunal_history::{
    Check, DetailKind, ExpectedViolation, FaultFamily, Finding, GateKind, Plan, Record, RunState,
    Trial, Verdict,
};

use crate::faults::view::{Fate, FaultView};
use crate::figures::partitions::Partitions;
use crate::grades::figures::GradeFigures;
use crate::released::{is_grade, limits_grade};
use crate::run::assertions;
use crate::run::logs::last_lines;
use crate::run::rows::{
    ROWS_MAX, Row, SENTENCE_MAX, bounded_rows, gate, gate_text, health, properties, threshold,
};
use crate::run::status::RunStatus;
use crate::text::{capitalised, clean, counted, listed};
use crate::violation::cause::Cause;
use crate::violation::decisive_pair::decisive_pair;
use crate::violation::text_counterexample::TextCounterexample;

/// Largest number of remarks, and largest length of one.
const REMARKS_MAX: usize = 5;
const REMARK_CHARS_MAX: usize = 400;
/// Number of characters that are shown of the end of a long error.
const ERROR_END: usize = 160;
/// Maximum number of further violations below the sentence. The table of properties has the rest.
const OTHER_VIOLATIONS_MAX: usize = 3;
/// Checkers whose summaries contain measurements. Reports show these summaries for a pass as well.
const MEASURING_CHECKERS: [&str; 3] = [FAILURE_DETECTOR, CONVERGES, COMMANDS];

/// Words that carry the meaning of an anomaly's name.
const TELLING_WORDS: [&str; 6] = ["lost", "empty", "refused", "twice", "two", "order"];
/// Anomalies, with the other words in which checkers state them.
const PARAPHRASES: [(&str, &str); 3] = [
    (UNASKED_EXIT, "unexpectedly"),
    (TAKEN_TWICE, "more often"),
    (COPIES_DIFFER_IN_THE_END, "differ"),
];

/// Texts that describe a run.
pub(crate) struct Summary {
    pub(crate) run_status: RunStatus,
    /// Title such as `register × partition,kill`.
    pub(crate) title: String,
    /// One sentence without full stop.
    pub(crate) sentence: String,
    /// Further sentences, in order.
    pub(crate) paragraph: Vec<String>,
    /// Facts about the violation that the sentence names.
    pub(crate) cause: Option<Cause>,
    /// The counterexample of a violation, if there is one.
    pub(crate) text_counterexample: Option<TextCounterexample>,
    /// Details of failed assertions, and last lines of a program that crashed.
    pub(crate) last_lines: Vec<String>,
    pub(crate) properties: Vec<Row>,
    pub(crate) coverage: Vec<Row>,
    pub(crate) health: Vec<Row>,
    pub(crate) assertions: Vec<Row>,
    pub(crate) thresholds: Vec<Row>,
    pub(crate) grades: Vec<Row>,
    pub(crate) partitions: Partitions,
    /// Number of operations invoked.
    pub(crate) operations: u64,
    /// Text about rows that did not fit.
    pub(crate) cuts: Vec<String>,
}

impl Summary {
    pub(crate) fn new(trial: &Trial, record: &Record, faults: &[FaultView<'_>]) -> Summary {
        let run_status = RunStatus::of(trial);
        let worst = worst(trial);
        let shown = match run_status {
            RunStatus::Invalid => worst,
            _ => expected_in_sentence(trial, run_status).map(|it| &it.finding),
        };
        let witness = shown.and_then(|finding| finding.witness.as_ref());
        let run = (trial, &record.history);
        let decisive_pair = witness.and_then(|witness| decisive_pair(run, faults, witness));
        let text_counterexample = witness
            .map(|witness| TextCounterexample::new(run, faults, witness, decisive_pair.as_ref()));
        let cause = shown.map(|finding| {
            let at = finding.at.or(decisive_pair.as_ref().map(|it| it.at));
            Cause::new((trial, record), faults, finding, at)
        });
        let operations = record.history.operations();
        let mut cuts = Vec::new();
        let grades = GradeFigures::from_rows(&trial.health);
        let thresholds = trial.thresholds.iter().map(threshold);
        let mut summary = Summary {
            run_status,
            title: title(trial),
            sentence: String::new(),
            paragraph: Vec::new(),
            properties: bounded_rows(properties(trial), "properties", &mut cuts),
            coverage: bounded_rows(trial.gates.iter().map(gate), "gates", &mut cuts),
            health: bounded_rows(
                trial
                    .health
                    .iter()
                    .filter(|it| !matches!(it.kind(), GateKind::Exercised | GateKind::Remark))
                    .filter(|it| !is_grade(it))
                    .filter(|it| !is_of_comparison(&it.name) && !assertions::shows(it))
                    .map(health),
                "health checks",
                &mut cuts,
            ),
            thresholds: bounded_rows(thresholds, "thresholds", &mut cuts),
            grades: grades.shown(),
            partitions: Partitions::of(trial, record, faults),
            cause,
            last_lines: [assertions::failures(trial), last_lines(trial, record)].concat(),
            assertions: assertions::rows(trial),
            operations,
            text_counterexample,
            cuts,
        };
        match run_status {
            RunStatus::Invalid => {
                summary.describe_invalid(worst, record);
                if let Some((_, story)) = &grades.blamed {
                    summary.add_explanation(story, "");
                }
                summary.add_other_violations(trial, worst);
            }
            RunStatus::Unknown => summary.describe_unknown(trial),
            RunStatus::HarnessError => summary.describe_harness_error(trial),
            RunStatus::Valid => summary.describe_valid(trial, faults),
        }
        summary.paragraph.extend(crate::known::sentences(trial));
        summary.add_exercised(trial);
        summary.paragraph.extend(assertions::sentences(trial));
        let remarks = trial.health.iter().filter(|it| it.kind() == GateKind::Remark);
        let sentence = |it: &tribunal_history::Check| {
            crate::text::capitalised(&clean(&it.figure, REMARK_CHARS_MAX)) + "."
        };
        summary.paragraph.extend(remarks.take(REMARKS_MAX).map(sentence));
        summary.add_reach_of_cuts(trial, record);
        summary.paragraph.extend(super::wipes::sentence(trial, record));
        summary.add_measurements(trial);
        summary.add_not_judged(trial);
        summary.add_expected_violations(trial);
        if trial.state != RunState::Running {
            // A second, smaller count would seem to contradict the story.
            let is_counted = summary.cause.as_ref().is_some_and(|it| it.story.covers_staleness);
            summary.paragraph.extend(summary.partitions.sentence(!is_counted));
        }
        summary.add_missed_thresholds(trial);
        summary.add_conditions(trial);
        summary.paragraph.extend(super::world::sentences(trial));
        summary
    }

    /// Sentences that tell what happened; empty without a violation.
    pub(crate) fn story(&self) -> &[String] {
        self.cause.as_ref().map_or(&[], |cause| &cause.story.sentences)
    }

    fn describe_invalid(&mut self, worst: Option<&Finding>, record: &Record) {
        let (Some(finding), Some(cause)) = (worst, &self.cause) else {
            self.sentence = "A violation was found, but no finding describes it".into();
            return;
        };
        self.sentence = headline(finding, cause, record);
    }

    /// Adds the violations besides the one in the sentence. A violated invariant often names the
    /// node at fault, whereas a counterexample names the node that a client asked.
    fn add_other_violations(&mut self, trial: &Trial, worst: Option<&Finding>) {
        // Expected violations have sentences of their own.
        let unexpected = trial.findings.iter().filter(|it| it.verdict == Verdict::Invalid);
        let others = unexpected.filter(|it| worst.is_none_or(|worst| !std::ptr::eq(*it, worst)));
        for finding in others.take(OTHER_VIOLATIONS_MAX) {
            self.paragraph.push(format!("Also: {}.", clean(&finding.summary, SENTENCE_MAX)));
        }
    }

    fn describe_unknown(&mut self, trial: &Trial) {
        if let Some(violation) = expected_in_sentence(trial, self.run_status) {
            self.sentence = format!("Expected: {}", short_name(&violation.finding));
            self.paragraph.push(
                "This run only repeats the operations and faults that cause this violation, so it \
                 shows nothing else about the system."
                    .into(),
            );
            return;
        }
        let undecided = trial.findings.iter().find(|it| it.verdict == Verdict::Unknown);
        let failed: Vec<&Check> = match super::world::doubting_gap(trial) {
            Some(gate) => vec![gate],
            None => trial.gates.iter().filter(|it| it.passed == Some(false)).collect(),
        };
        self.sentence = match (trial.state, failed.first(), undecided) {
            (RunState::Running, _, _) => "Not known: the run has not come to its end".into(),
            (_, Some(gate), _) => format!("Not known: {}", gate_text(gate)),
            (_, None, Some(finding)) => {
                format!("Not known: {}", clean(&finding.summary, SENTENCE_MAX))
            }
            (_, None, None) if trial.findings.is_empty() => "Not known: nothing was judged".into(),
            (RunState::Interrupted, None, None) => "Not known: the run ended early".into(),
            (_, None, None) => "Not known: neither a checker nor a gate gives a reason".into(),
        };
        let operations = counted(self.operations, "operation", "operations");
        let violation = trial.findings.iter().find(|it| it.verdict == Verdict::Invalid);
        self.paragraph.push(match (trial.state, violation) {
            (RunState::Running, _) => {
                "The run is still in progress, or it was killed; nothing was judged.".into()
            }
            (_, Some(finding)) => format!(
                "A violation was found, but this run does not prove a bug: {}.",
                clean(&finding.summary, SENTENCE_MAX)
            ),
            (_, None) => format!(
                "No violation was found in {operations}, but that is not enough to call it a pass."
            ),
        });
        if let (Some(finding), false) = (undecided, failed.is_empty()) {
            let summary = capitalised(&clean(&finding.summary, SENTENCE_MAX));
            self.paragraph.push(format!("{summary}."));
        }
        for gate in failed.iter().take(ROWS_MAX).filter(|it| !it.remedy.is_empty()) {
            let (name, remedy) = (clean(&gate.name, 80), clean(&gate.remedy, SENTENCE_MAX));
            self.paragraph.push(format!("To fix “{name}”: {remedy}."));
        }
    }

    fn describe_harness_error(&mut self, trial: &Trial) {
        let defect = trial.findings.iter().find(|it| it.is_defect()).map(|it| it.summary.as_str());
        let error = trial.harness_error.as_deref().or(defect).unwrap_or("the cause is unknown");
        self.sentence = "The harness broke: this says nothing about the system".into();
        self.paragraph.push(format!("{}.", capitalised(&both_ends(error))));
    }

    fn describe_valid(&mut self, trial: &Trial, faults: &[FaultView<'_>]) {
        let installed = faults.iter().filter(|it| it.fate == Fate::Installed).count() as u64;
        let under = match installed {
            0 => "without faults".into(),
            some => format!("under {}", counted(some, "fault", "faults")),
        };
        // The record of a long file lacks the operations that were judged and dropped.
        let drops = |checker: &str| [LINEARIZABLE, ISOLATION].contains(&checker);
        let judged = trial.findings.iter().filter(|it| drops(&it.checker));
        let operations = judged.map(|it| it.cost.operations).fold(self.operations, u64::max);
        let operations = counted(operations, "operation", "operations");
        self.sentence = match expected(trial) {
            None => format!("No violation found in {operations} {under}"),
            Some(ExpectedViolation { finding, .. }) => format!(
                "No unexpected violation found in {operations} {under}. Expected: {}",
                short_name(finding)
            ),
        };
    }

    /// Adds what the faults exercised, unless a violation shows that they were enough.
    fn add_exercised(&mut self, trial: &Trial) {
        let row = trial.health_row(GateKind::Exercised);
        if let (Some(row), RunStatus::Valid | RunStatus::Unknown) = (row, self.run_status) {
            self.paragraph.push(format!("Exercised: {}.", clean(&row.figure, SENTENCE_MAX)));
        }
    }

    /// Warns that a pass under cuts of minorities says little about syncs.
    fn add_reach_of_cuts(&mut self, trial: &Trial, record: &Record) {
        let topology = record.test().topology(trial.plan.nodes);
        let installed = record.faults.iter().filter(|it| it.is_installed());
        let cuts = installed.filter(|it| it.planned.family == FaultFamily::Power);
        let cuts: Vec<_> = cuts.flat_map(|it| &it.resolved).collect();
        let is_wide =
            |nodes| topology.quorums().iter().any(|it| it.votes && it.has_quorum_in(nodes));
        let is_narrow = !cuts.is_empty() && !cuts.iter().any(|it| is_wide(&it.nodes));
        let may_be_wide = record.test().terms.minority_of.is_none();
        if is_narrow
            && may_be_wide
            && self.run_status == RunStatus::Valid
            && trial.plan.cluster != "sim"
        {
            let text = "No power cut took a majority, so other copies can hide a missing sync; \
                        --nemesis power:all tests that.";
            self.paragraph.push(text.into());
        }
    }

    /// Adds the measurements of the checkers in [`MEASURING_CHECKERS`].
    fn add_measurements(&mut self, trial: &Trial) {
        let is_measured = |finding: &&Finding| {
            finding.verdict == Verdict::Valid
                && MEASURING_CHECKERS.contains(&finding.checker.as_str())
        };
        for finding in trial.findings.iter().filter(is_measured) {
            let figures = capitalised(&clean(&finding.summary, SENTENCE_MAX));
            self.paragraph.push(format!("{figures}."));
        }
    }

    /// Adds what the checkers did not judge, unless a violation decides the result anyway.
    fn add_not_judged(&mut self, trial: &Trial) {
        if self.run_status == RunStatus::Invalid {
            return;
        }
        let findings = trial.findings.iter().chain(trial.expected.iter().map(|it| &it.finding));
        let lines = findings.flat_map(|it| it.details.iter().map(move |line| (&it.checker, line)));
        let parts: Vec<_> =
            lines.filter_map(|(by, line)| Some((by, DetailKind::NotJudged.text(line)?))).collect();
        for (checker, part) in BTreeSet::from_iter(parts).into_iter().take(ROWS_MAX) {
            let (checker, part) = (clean(checker, 60), clean(part, SENTENCE_MAX));
            self.paragraph.push(format!("Not judged by {checker}: {part}."));
        }
    }

    /// Adds the violations that the system's claim allows under these faults.
    fn add_expected_violations(&mut self, trial: &Trial) {
        for ExpectedViolation { finding, reason } in trial.expected.iter().take(ROWS_MAX) {
            let summary = capitalised(&clean(&finding.summary, SENTENCE_MAX));
            self.paragraph.push(format!("{summary}."));
            self.paragraph.push(format!("This is expected: {}.", clean(reason, SENTENCE_MAX)));
        }
    }

    /// Adds the lines of a grade's explanation, up to those that another one has added.
    fn add_explanation(&mut self, text: &str, indent: &str) {
        for line in text.lines().take(ROWS_MAX) {
            let line = format!("{indent}{}", clean(line, SENTENCE_MAX));
            if self.paragraph.contains(&line) {
                return;
            }
            self.paragraph.push(line);
        }
    }

    fn add_missed_thresholds(&mut self, trial: &Trial) {
        for check in trial.thresholds.iter().take(ROWS_MAX).filter(|it| it.passed == Some(false)) {
            let row = threshold(check);
            self.paragraph.push(format!("The threshold {} was missed: {}.", row.name, row.figure));
            if limits_grade(check) {
                self.add_explanation(&check.remedy, "  ");
            }
        }
    }

    /// Adds facts that matter for every verdict: the result of shrinking, planted bugs, an
    /// interruption, a harness error.
    fn add_conditions(&mut self, trial: &Trial) {
        if let Some(shrunk) = trial.shrink_summary() {
            for (start, text) in [
                ("Faults before and after shrinking:", shrunk.faults),
                ("The violation needs:", shrunk.needs),
                ("This plan fails", shrunk.rate),
            ] {
                let sentence = text.map(|it| format!("{start} {}.", clean(&it, 3 * SENTENCE_MAX)));
                self.paragraph.extend(sentence);
            }
        }
        let bugs: Vec<String> =
            trial.plan.bugs.names().iter().take(8).map(|name| clean(name, 60)).collect();
        if !bugs.is_empty() {
            let (noun, verb) = if bugs.len() == 1 { ("bug", "was") } else { ("bugs", "were") };
            self.paragraph
                .push(format!("The {noun} {} {verb} planted in the nodes.", listed(&bugs)));
        }
        if trial.state == RunState::Interrupted {
            let judged = if trial.findings.is_empty() {
                "nothing was judged"
            } else {
                "the part recorded until then was judged"
            };
            self.paragraph.push(format!("The run was interrupted; {judged}."));
        }
        if let (Some(error), RunStatus::Invalid) = (&trial.harness_error, self.run_status) {
            self.paragraph.push(format!(
                "The harness broke as well ({}); the violation stands.",
                clean(error, SENTENCE_MAX)
            ));
        }
    }
}

/// Error without its middle, if it is too long. It may end with a node's fatal line.
fn both_ends(error: &str) -> String {
    let signs: Vec<char> = clean(error, error.len()).chars().collect();
    if signs.len() <= SENTENCE_MAX + ERROR_END {
        return String::from_iter(signs);
    }
    let end = String::from_iter(&signs[signs.len() - ERROR_END..]);
    format!("{} {end}", clean(error, SENTENCE_MAX))
}

/// Finding that reports show first: one with the worst verdict, if possible with a witness.
pub(crate) fn worst(trial: &Trial) -> Option<&Finding> {
    let verdict = trial.findings.iter().map(|it| it.verdict).max()?;
    let worst = trial.findings.iter().filter(|it| it.verdict == verdict);
    worst.min_by_key(|it| (is_known(it), it.witness.is_none()))
}

/// Expected violation that the sentence of a report describes. A shrunk run exists only to show
/// this violation.
fn expected_in_sentence(trial: &Trial, run_status: RunStatus) -> Option<&ExpectedViolation> {
    let is_shown = match run_status {
        RunStatus::Valid => true,
        RunStatus::Unknown => trial.plan.script.is_some(),
        RunStatus::Invalid | RunStatus::HarnessError => false,
    };
    expected(trial).filter(|_| is_shown)
}

/// Expected violation that reports show first: one with a witness, if possible.
fn expected(trial: &Trial) -> Option<&ExpectedViolation> {
    let with_witness = trial.expected.iter().find(|it| it.finding.witness.is_some());
    with_witness.or_else(|| trial.expected.first())
}

fn title(trial: &Trial) -> String {
    let workload = clean(&trial.plan.workload, 40);
    match clean(&trial.plan.nemesis, 60) {
        _ if trial.plan.script.is_some() => format!("{workload}: {}", ingredients(&trial.plan)),
        none if none.is_empty() || none == "none" => format!("{workload} × no faults"),
        nemesis => format!("{workload} × {nemesis}"),
    }
}

/// Parts that a shrunk run still needs, such as `4 operations and 1 kill fault on 3 nodes`.
fn ingredients(plan: &Plan) -> String {
    let operations = plan.script.as_ref().map_or(0, |script| script.operations.len());
    let mut parts = vec![counted(operations as u64, "operation", "operations")];
    for family in FaultFamily::ALL {
        let count = plan.schedule.faults.iter().filter(|it| it.family == *family).count() as u64;
        if count > 0 {
            parts.push(counted(count, &format!("{family} fault"), &format!("{family} faults")));
        }
    }
    if parts.len() == 1 {
        parts.push("no fault".into());
    }
    format!("{} on {}", listed(&parts), counted(u64::from(plan.nodes), "node", "nodes"))
}

fn headline(finding: &Finding, cause: &Cause, record: &Record) -> String {
    let mut sentence = capitalised(&clean(&finding.summary, SENTENCE_MAX));
    // The checker counts a crash's own fatal lines, which would read as further crashes.
    let lines = record.log_matches.len() as u64;
    let crash = sentence.strip_suffix(&format!(", and {lines} more"));
    if let Some(crash) = crash.filter(|_| finding.anomaly == UNASKED_EXIT) {
        sentence =
            format!("{crash} (the logs have {})", counted(lines, "fatal line", "fatal lines"));
    }
    let anomaly = clean(&finding.anomaly, 60);
    if !says(&sentence.to_lowercase(), &anomaly.to_lowercase()) {
        sentence.push_str(&format!(": {anomaly}"));
    }
    sentence + cause.story.correction + &cause.circumstances
}

/// Whether the name of the anomaly would only repeat the sentence, as `lost element` repeats `lost
/// an element`.
fn says(sentence: &str, anomaly: &str) -> bool {
    let has = |word: &str| sentence.split(|c: char| !c.is_alphanumeric()).any(|it| it == word);
    let mut words = anomaly.split(' ');
    sentence.contains(anomaly)
        || PARAPHRASES.iter().any(|(name, words)| anomaly == *name && sentence.contains(words))
        || words.clone().all(has)
        || words.any(|word| TELLING_WORDS.contains(&word) && has(word))
}

/// Anomaly of a finding, or its checker if it has no anomaly.
fn short_name(finding: &Finding) -> String {
    let name = if finding.anomaly.is_empty() { &finding.checker } else { &finding.anomaly };
    clean(name, 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_error_keeps_its_last_line() {
        let shown = both_ends(&format!("n1 did not start: {}fatal", "é ".repeat(5_000)));
        assert!(shown.starts_with("n1 did") && shown.ends_with("fatal") && shown.len() < 2_000);
        assert_eq!(both_ends("short"), "short");
    }
}
