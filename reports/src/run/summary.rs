//! Texts that describe one run. The page, the terminal output and the Markdown all contain them.

use tribunal_history::anomalies::{FAILED_ASSERTION, FAILED_CHECK, FAILED_COMMAND};
use tribunal_history::known::is_of_comparison;
use tribunal_history::{
    ExpectedViolation, FaultFamily, Finding, GateKind, Phase, Plan, Record, RunState, Trial,
    Verdict,
};

use crate::faults::view::FaultView;
use crate::figures::partitions::Partitions;
use crate::grades::figures::GradeFigures;
use crate::released::{is_grade, is_of_headline, wrong_keys};
use crate::run::facts::{self, Fact};
use crate::run::logs::last_lines;
use crate::run::notes::Notes;
use crate::run::rows::{Row, bounded_rows, gate, health, properties, threshold};
use crate::run::status::RunStatus;
use crate::run::{assertions, headline};
use crate::text::{clean, counted, listed};
use crate::violation::cause::{Cause, rank};
use crate::violation::decisive_pair::decisive_pair;
use crate::violation::text_counterexample::TextCounterexample;

/// Number of a program's last lines that are quoted if none of them is a complaint.
const LAST_QUOTED_MAX: usize = 6;

/// Texts that describe a run. Every output begins with the sentence, the quote or the
/// counterexample, the first notes and the facts.
pub(crate) struct Summary {
    pub(crate) run_status: RunStatus,
    /// Title such as `etcd: register × partition,kill`.
    pub(crate) title: String,
    /// One sentence without full stop.
    pub(crate) sentence: String,
    /// Output of a program that explains the sentence.
    pub(crate) quote: Vec<String>,
    pub(crate) facts: Vec<Fact>,
    pub(crate) notes: Notes,
    /// Facts about the violation that the sentence names.
    pub(crate) cause: Option<Cause>,
    /// The counterexample of a violation, if there is one.
    pub(crate) text_counterexample: Option<TextCounterexample>,
    /// Details of failed assertions, and last lines of a program that crashed.
    pub(crate) last_lines: Vec<String>,
    pub(crate) properties: Vec<Row>,
    pub(crate) gates: Vec<Row>,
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
        let shown = match run_status {
            RunStatus::Invalid => worst(trial),
            _ => expected_in_sentence(trial, run_status).map(|it| &it.finding),
        };
        let witness = shown.and_then(|finding| finding.witness.as_ref());
        let run = (trial, &record.history);
        let decisive_pair = witness.and_then(|witness| decisive_pair(run, faults, witness));
        let cause = shown.map(|finding| {
            let at = finding.at.or(decisive_pair.as_ref().map(|it| it.at));
            Cause::new((trial, record), faults, finding, at)
        });
        let is_told = cause.as_ref().is_some_and(|it| it.story.has_whole_proof);
        let text_counterexample = witness.map(|witness| {
            TextCounterexample::new(run, faults, witness, decisive_pair.as_ref(), is_told)
        });
        let operations = record.history.operations();
        let mut cuts = Vec::new();
        let grades = GradeFigures::from_rows(&trial.health);
        let thresholds = trial.thresholds.iter().map(threshold);
        let gates = trial.gates.iter().filter(|_| are_gates_meant(trial)).map(gate);
        // Advice on gates does not help against a violation or an error.
        let gates = gates.map(|row| match run_status {
            RunStatus::Invalid | RunStatus::HarnessError => Row { remark: String::new(), ..row },
            RunStatus::Valid | RunStatus::Unknown => row,
        });
        let checks = trial.health.iter().filter(|it| {
            !matches!(it.kind(), GateKind::Exercised | GateKind::Remark)
                && !(is_grade(it) || is_of_headline(it))
                && !(is_of_comparison(&it.name) || assertions::shows(it))
        });
        let mut summary = Summary {
            run_status,
            title: title(trial),
            sentence: String::new(),
            quote: Vec::new(),
            facts: cause.as_ref().map(|it| it.story.facts.clone()).unwrap_or_default(),
            notes: Notes::new(trial, record, grades.blamed.as_ref().map(|it| it.1.as_str())),
            properties: bounded_rows(properties(trial), "properties", &mut cuts),
            gates: bounded_rows(gates, "gates", &mut cuts),
            health: bounded_rows(checks.map(health), "health checks", &mut cuts),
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
            RunStatus::Invalid => summary.describe_invalid((trial, record), shown),
            RunStatus::Unknown => summary.describe_unknown(trial, record),
            RunStatus::HarnessError => {
                summary.sentence = headline::error(trial);
                summary.quote_node(trial, record);
            }
            RunStatus::Valid => {
                summary.sentence = headline::pass(trial, faults, operations, expected(trial));
                summary.facts.extend(facts::checked(trial));
            }
        }
        summary.add_partitions(trial);
        summary.facts.extend(facts::warnings(trial).chain(facts::settings(trial)));
        summary
    }

    /// Sentences that tell what happened; empty without a violation.
    pub(crate) fn story(&self) -> &[String] {
        self.cause.as_ref().map_or(&[], |cause| &cause.story.sentences)
    }

    /// Facts that the details do not repeat.
    pub(crate) fn other_facts(&self) -> impl Iterator<Item = &Fact> {
        let others =
            self.facts.iter().skip(self.cause.as_ref().map_or(0, |it| it.story.facts.len()));
        others.filter(|it| !["checked", "served", "where"].contains(&it.0))
    }

    /// The sentence for a table of runs, which has no room for the quote and the settings.
    pub(crate) fn line(&self, trial: &Trial) -> String {
        let mut line = self.sentence.clone();
        let has_complaint = trial.health_row(GateKind::Complaint).is_some();
        // The last line of a node that still runs is not about the error.
        let has_reason = self.run_status == RunStatus::HarnessError
            && trial.health_row(GateKind::ErrorRemedy).is_none();
        let quoted = match &self.quote[..] {
            all if has_complaint && self.run_status != RunStatus::Unknown => all,
            [.., last] if has_reason => std::slice::from_ref(last),
            _ => &[],
        };
        if !quoted.is_empty() {
            line += &format!(": {}", Vec::from_iter(quoted.iter().map(|it| it.trim())).join(" / "));
        }
        let options = facts::options(trial);
        if self.run_status == RunStatus::Invalid && !options.is_empty() {
            line += &format!(" (with {})", options.join(" "));
        }
        line
    }

    fn describe_invalid(&mut self, (trial, record): (&Trial, &Record), shown: Option<&Finding>) {
        let (Some(finding), Some(cause)) = (shown, &self.cause) else {
            self.sentence = "A violation was found, but no finding describes it".into();
            return;
        };
        self.sentence = headline::violation((trial, record), finding, &cause.story);
        let keys = wrong_keys(&finding.summary).filter(|_| cause.story.headline.is_some());
        if finding.anomaly == FAILED_ASSERTION {
            self.quote = assertions::failures(trial);
        } else if headline::is_crash(finding) {
            self.quote_node(trial, record);
            // The sentence has a single line.
            if headline::complaint(trial).len() == 1 {
                self.quote.clear();
            }
            self.facts.extend(facts::further_exits(trial, finding));
        } else if finding.witness.is_none() {
            self.quote = last_lines(trial, record);
            let is_of_command = [FAILED_CHECK, FAILED_COMMAND].contains(&finding.anomaly.as_str());
            let log = "commands.log, in the node's folder under nodes/, has the whole output";
            self.facts.extend(is_of_command.then(|| ("log", log.into())));
        }
        self.facts.extend(facts::place(finding, &self.sentence));
        self.facts.extend(keys.map(|it| ("keys", clean(it, 100))));
        self.facts.extend(facts::other_violations(trial, shown));
        self.facts.extend(facts::outage(trial));
    }

    /// Quotes a node's complaint, or else the last lines of what ended.
    fn quote_node(&mut self, trial: &Trial, record: &Record) {
        if let Some(row) = trial.health_row(GateKind::Complaint) {
            self.quote = headline::complaint(trial);
            self.facts.push(("log", format!("{} in the run's folder", clean(&row.remedy, 200))));
        } else {
            self.quote = last_lines(trial, record);
            let ended = trial.exits.iter().find(|it| !it.asked && !it.is_loss());
            let place = ended.filter(|_| !self.quote.is_empty() && trial.plan.cluster != "sim");
            self.facts
                .extend(place.map(|it| ("log", format!("nodes/{} in the run's folder", it.node))));
            // The first line is a heading.
            let surplus = self.quote.len().saturating_sub(1 + LAST_QUOTED_MAX);
            if surplus > 0 {
                self.quote.drain(1..=surplus);
            }
        }
    }

    fn describe_unknown(&mut self, trial: &Trial, record: &Record) {
        if let Some(violation) = expected_in_sentence(trial, self.run_status) {
            self.sentence = format!("Expected: {}", headline::short_name(&violation.finding));
            let limit = "This run only repeats the operations and faults that cause this violation, \
                         so it shows nothing else about the system.";
            self.notes.first.insert(0, limit.into());
            return;
        }
        let (sentence, is_gate_told) = headline::doubt(trial, record);
        self.sentence = sentence;
        if trial.state == RunState::Running {
            self.notes.first.push("It is still in progress, or it was killed.".into());
            return;
        }
        self.facts.extend(facts::doubts(trial, self.operations, is_gate_told));
        self.quote = assertions::failures(trial);
        if trial.exits.iter().any(|it| !it.asked) {
            self.quote_node(trial, record);
        }
    }

    /// A pass says how well the system served during partitions. What it gave up is a detail.
    fn add_partitions(&mut self, trial: &Trial) {
        if trial.state == RunState::Running {
            return;
        }
        // A second, smaller count would seem to contradict the story.
        let is_counted = self.cause.as_ref().is_some_and(|it| it.story.covers_staleness);
        self.notes.details.extend(self.partitions.sentence(!is_counted));
        if self.run_status == RunStatus::Valid {
            self.facts.extend(self.partitions.service().map(|it| ("served", it)));
        }
    }
}

/// Whether the gates say anything. All of them fail if an error has kept the load from beginning.
pub(crate) fn are_gates_meant(trial: &Trial) -> bool {
    trial.state != RunState::HarnessError || trial.phases.iter().any(|it| it.phase == Phase::Load)
}

/// Finding that reports show first: the earliest of those with the worst verdict.
pub(crate) fn worst(trial: &Trial) -> Option<&Finding> {
    let verdict: Verdict = trial.findings.iter().map(|it| it.verdict).max()?;
    trial.findings.iter().filter(|it| it.verdict == verdict).min_by_key(|it| rank(trial, it))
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
    // A history from a file has no system, and need not record its faults.
    let is_file = trial.plan.cluster == "none";
    let system = if is_file { String::new() } else { clean(&trial.plan.system, 60) + ": " };
    let workload = system + &workload;
    match clean(&trial.plan.nemesis, 60) {
        none if is_file && (none.is_empty() || none == "none") => workload,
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
