//! HTML page of one run: collects all data and fills the template.

use askama::Template;
use tribunal_history::{DetailKind, Exchanges, Nanos, NodeId, Record, TimeBase, Trial};

use crate::faults::table::{self as fault_table, FaultRow};
use crate::faults::view::fault_views;
use crate::figures::statistics::Statistics;
use crate::grades::Grades;
use crate::grades::value_page::ValuePage;
use crate::inevitable::Inevitability;
use crate::inevitable::section::InevitableSection;
use crate::logs::LogReport;
use crate::logs::view::LogPage;
use crate::policy::policy;
use crate::run::logs::{self, ExitView, LogView, MatchView};
use crate::run::rows::Row;
use crate::run::summary::Summary;
use crate::text::{clean, counted, seconds, thousands};
use crate::timeline::data::TimelineData;
use crate::timeline::strip_data::StripData;
use crate::timeline::strips::{self, Strips};
use crate::violation::counterexample::{Counterexample, counterexamples};
use crate::violation::space_time::{self, SpaceTime};
use crate::{NextStep, next_step, timeline};

const STYLE: &str = concat!(
    include_str!("../../assets/page.css"),
    include_str!("../../assets/logs.css"),
    include_str!("../../assets/timeline/timeline.css")
);
const SCRIPT: &str = concat!(
    include_str!("../../assets/page.js"),
    include_str!("../../assets/logs.js"),
    include_str!("../../assets/timeline/run_data.js"),
    include_str!("../../assets/timeline/strips.js"),
    include_str!("../../assets/timeline/controls.js"),
);
/// Script that only pages with values to follow have.
const FOLLOW_SCRIPT: &str = include_str!("../../assets/follow.js");

/// Maximum number of rows for settings, for facts and for timings.
const ROWS_MAX: usize = 36;
/// Maximum number of commands.
const COMMANDS_MAX: usize = 8;
/// Maximum length of a value, in characters.
const VALUE_MAX: usize = 600;
/// Maximum number of findings with details.
const FINDINGS_MAX: usize = 8;
/// Maximum number of details for one finding.
const DETAILS_MAX: usize = 6;

/// A name, its value and the origin of the value.
struct Fact {
    name: String,
    value: String,
    origin: String,
}

/// A finding with its details.
struct FindingView {
    mark: &'static str,
    name: String,
    summary: String,
    details: Vec<String>,
}

#[derive(Template)]
#[template(path = "page.html")]
struct Page<'a> {
    policy: String,
    style: &'static str,
    script: String,
    summary: &'a Summary,
    /// Whether the data comes from a run. A history from another source has no cluster, seed or
    /// folder.
    is_run: bool,
    title: String,
    clock: TimeBase,
    about: String,
    operations: String,
    run_id: String,
    started: String,
    system: String,
    repeat: Option<String>,
    next: NextStep,
    findings: Vec<FindingView>,
    counterexamples: Vec<Counterexample>,
    follow: Option<ValuePage>,
    inevitable: Option<InevitableSection>,
    messages: Option<SpaceTime>,
    strips: Strips,
    /// Encoded data of the interactive timeline.
    timeline: Option<String>,
    /// View of the timeline around the violation.
    violation_view: Option<String>,
    faults: Vec<FaultRow<'a>>,
    statistics: Statistics,
    matches: Vec<MatchView>,
    exits: Vec<ExitView>,
    logs: Vec<LogView>,
    log_page: Option<LogPage>,
    commands: Vec<Fact>,
    seed: String,
    deterministic: bool,
    is_virtual: bool,
    environment: Vec<Fact>,
    settings: Vec<Fact>,
    claim: Vec<String>,
    timings: Vec<Fact>,
    cuts: Vec<String>,
}

impl Page<'_> {
    /// Ids and names of the sections that the page has.
    fn contents(&self) -> Vec<(&'static str, &'static str)> {
        let sections = [
            ("verdict", "Verdict", true),
            ("counterexample-1", "Counterexample", !self.counterexamples.is_empty()),
            ("when", "Timeline", true),
            ("details", "Details", self.has_details()),
            ("clues", "Clues", self.log_page.as_ref().is_some_and(LogPage::has_clues)),
            ("grades", "Grades", !self.summary.grades.is_empty()),
            ("follow", "Follow a value", self.follow.is_some()),
            ("inevitable", "Inevitable", self.inevitable.is_some()),
            ("messages", "Messages", self.messages.is_some()),
            ("checks", "Checks", true),
            ("faults", "Faults", self.has_faults()),
            ("partitions", "Partitions", !self.summary.partitions.rows.is_empty()),
            ("statistics", "Statistics", true),
            ("logs", "Logs", self.is_run),
            ("reproduce", "Reproduce", self.is_run),
            ("environment", "Environment", self.is_run),
            ("files", "Files", true),
        ];
        sections.into_iter().filter(|it| it.2).map(|(id, name, _)| (id, name)).collect()
    }

    fn has_details(&self) -> bool {
        let summary = self.summary;
        summary.cause.is_some() || !summary.notes.details.is_empty() || self.has_last_lines()
    }

    fn has_last_lines(&self) -> bool {
        !self.summary.last_lines.is_empty() && self.summary.last_lines != self.summary.quote
    }

    /// Headings and rows of the tables of checks, with only the failed rows or only the others.
    fn checks(&self, are_failed: bool) -> Vec<(&'static str, Vec<&Row>)> {
        let tables = [
            ("Property", &self.summary.properties),
            ("Threshold", &self.summary.thresholds),
            ("Gate", &self.summary.gates),
            ("Assertion", &self.summary.assertions),
            ("Harness health", &self.summary.health),
        ];
        let tables = tables.map(|(heading, rows)| {
            (heading, rows.iter().filter(|it| it.is_failed() == are_failed).collect::<Vec<_>>())
        });
        tables.into_iter().filter(|it| !it.1.is_empty()).collect()
    }

    fn has_faults(&self) -> bool {
        self.is_run || !self.faults.is_empty()
    }

    /// Section that shows what a row of the checks counts, with the view if it is the timeline.
    fn target(&self, row: &Row) -> Option<(&'static str, Option<&str>)> {
        let mentions = |words: &[&str]| words.iter().any(|word| row.name.contains(word));
        match row.class {
            _ if row.figure.is_empty() => None,
            "invalid" if !self.counterexamples.is_empty() => Some(("counterexample-1", None)),
            "invalid" => Some(("when", self.violation_view.as_deref())),
            _ if mentions(&["fault"]) && self.has_faults() => Some(("faults", None)),
            _ if mentions(&["ok of every"]) => Some(("statistics", None)),
            _ if mentions(&["operations", "read", "ok ", "recovery", "throughput"]) => {
                Some(("when", Some("")))
            }
            _ => None,
        }
    }
}

/// Renders a run as one offline HTML page with inline style, script and drawings. The page uses no
/// network, and works without its script. It has at most 16 MiB, of which 12 are for the
/// operations. O(events · log values).
///
/// The findings are those in `trial.findings`. The timeline also shows `log_lines`, each at its
/// time, and the page the ways of the values that `grades` followed.
pub fn render_graded_html(
    trial: &Trial,
    record: &Record,
    log_lines: &[(Nanos, NodeId, String)],
    grades: Option<&Grades>,
) -> String {
    render_run_html(trial, record, log_lines, grades, None, None)
}

/// Results of repeating a virtual run.
#[doc(hidden)]
#[derive(Default)]
pub struct Repetitions {
    /// Sends and syncs before the violation.
    pub exchanges: Option<Exchanges>,
    /// Continuations with other seeds.
    pub inevitable: Option<Inevitability>,
}

/// As [`render_graded_html`], with the merged logs, their clues, and the run's repetitions.
pub fn render_run_html(
    trial: &Trial,
    record: &Record,
    log_lines: &[(Nanos, NodeId, String)],
    grades: Option<&Grades>,
    log_report: Option<&LogReport>,
    repetitions: Option<&Repetitions>,
) -> String {
    let faults = fault_views(trial, record);
    let summary = Summary::new(trial, record, &faults);
    let mut cuts = summary.cuts.clone();
    let data = StripData::new(trial, record, &faults);
    let is_run = trial.plan.cluster != "none";
    let (cause, clock) = (summary.cause.as_ref(), record.history.clock());
    let relevant = cause.map_or(&[][..], |cause| &cause.faults);
    let timeline = TimelineData { trial, record, strips: &data, relevant, log_lines };
    let interval = cause.and_then(|cause| cause.interval);
    let follow = grades.and_then(|grades| ValuePage::new(grades, &mut cuts));
    let script = [SCRIPT, if follow.is_some() { FOLLOW_SCRIPT } else { "" }].concat();
    let exchanges = repetitions.and_then(|it| it.exchanges.as_ref());
    let page = Page {
        timeline: timeline.encode(&mut cuts),
        violation_view: interval.map(|it| timeline::view::interval(clock, it, it.1)),
        policy: policy(&script, STYLE),
        style: STYLE,
        script,
        follow,
        inevitable: repetitions
            .and_then(|it| it.inevitable.as_ref())
            .map(|it| InevitableSection::new(it, &faults)),
        is_run,
        title: if is_run { summary.title.clone() } else { clean(&trial.run_id, 80) },
        clock,
        about: about(trial),
        operations: counted(summary.operations, "operation", "operations"),
        run_id: clean(&trial.run_id, 80),
        started: clean(&trial.started, 40),
        system: clean(&trial.plan.system, 60),
        repeat: trial.commands.first().map(|(_, command)| clean(command, 2_000)),
        next: next_step(trial),
        findings: findings(trial, &mut cuts),
        counterexamples: counterexamples((trial, record), &faults, &mut cuts),
        messages: space_time::draw((trial, record), &faults, exchanges, log_lines),
        strips: strips::draw(&data, &summary, &mut cuts),
        faults: fault_table::rows(&faults, relevant, trial, &mut cuts),
        statistics: Statistics::new(&record.history),
        matches: logs::matches(&record.log_matches, &mut cuts),
        exits: logs::exits(trial, &mut cuts),
        logs: logs::logs(&trial.logs, &mut cuts),
        log_page: log_report.and_then(|it| LogPage::new(it, trial.plan.nodes)),
        commands: pairs(&trial.commands, COMMANDS_MAX, "commands", &mut cuts),
        seed: trial.plan.seed.to_string(),
        deterministic: trial.plan.cluster == "sim",
        is_virtual: super::world::is_virtual(trial),
        environment: pairs(
            &trial.environment.facts,
            ROWS_MAX,
            "facts of the environment",
            &mut cuts,
        ),
        settings: settings(trial, &mut cuts),
        claim: claim(trial, record),
        timings: timings(trial, &mut cuts),
        summary: &summary,
        cuts,
    };
    let mut out = String::with_capacity(1 << 18);
    page.render_into(&mut out).expect("invariant: every value of the page can be written");
    out
}

/// Text such as `raft on process · 5 nodes · 20.0 s`.
fn about(trial: &Trial) -> String {
    let plan = &trial.plan;
    if plan.cluster == "none" {
        return "a recorded history".to_owned();
    }
    let has_load = trial.phases.iter().any(|it| it.phase == tribunal_history::Phase::Load);
    let load = if has_load { format!(" · {}", plan.time_limit) } else { String::new() };
    format!(
        "{} on {} · {}{load}",
        clean(&plan.system, 60),
        clean(&plan.cluster, 30),
        counted(u64::from(plan.nodes), "node", "nodes"),
    )
}

fn findings(trial: &Trial, cuts: &mut Vec<String>) -> Vec<FindingView> {
    let notable = trial.findings.iter().filter(|finding| {
        finding.verdict != tribunal_history::Verdict::Valid || !finding.details.is_empty()
    });
    let notable: Vec<_> = notable.collect();
    note_cut(notable.len(), FINDINGS_MAX, "findings", cuts);
    notable
        .into_iter()
        .take(FINDINGS_MAX)
        .map(|finding| FindingView {
            mark: finding.verdict.mark(),
            name: clean(&finding.checker, 60),
            summary: clean(&finding.summary, VALUE_MAX),
            details: finding
                .details
                .iter()
                .take(DETAILS_MAX)
                .map(|line| match DetailKind::AppliedTwice.text(line) {
                    Some(text) => format!("a guess: {}", clean(text, VALUE_MAX)),
                    None => clean(line, VALUE_MAX),
                })
                .collect(),
        })
        .collect()
}

fn pairs(pairs: &[(String, String)], most: usize, what: &str, cuts: &mut Vec<String>) -> Vec<Fact> {
    note_cut(pairs.len(), most, what, cuts);
    let fact = |(name, value): &(String, String)| Fact {
        name: clean(name, 80),
        value: clean(value, 2_000),
        origin: String::new(),
    };
    pairs.iter().take(most).map(fact).collect()
}

fn settings(trial: &Trial, cuts: &mut Vec<String>) -> Vec<Fact> {
    note_cut(trial.settings.len(), ROWS_MAX, "settings", cuts);
    trial
        .settings
        .iter()
        .take(ROWS_MAX)
        .map(|setting| Fact {
            name: clean(&setting.name, 80),
            value: clean(&setting.value, VALUE_MAX),
            origin: clean(&setting.origin, 60),
        })
        .collect()
}

fn timings(trial: &Trial, cuts: &mut Vec<String>) -> Vec<Fact> {
    note_cut(trial.timings.len(), ROWS_MAX, "timings", cuts);
    let phase = |span: &tribunal_history::PhaseSpan| Fact {
        name: span.phase.as_str().to_owned(),
        value: span.ended.map_or("not ended".into(), |end| end.since(span.began).to_string()),
        origin: format!("from {}", seconds(span.began)),
    };
    let timing = |(name, time): &(String, Nanos)| Fact {
        name: clean(name, 80),
        value: time.to_string(),
        origin: String::new(),
    };
    let phases = trial.phases.iter().take(ROWS_MAX).map(phase);
    phases.chain(trial.timings.iter().take(ROWS_MAX).map(timing)).collect()
}

/// Text of each level of the claim, such as `linearizable under partition, kill`.
fn claim(trial: &Trial, record: &Record) -> Vec<String> {
    // The promise of test commands is a stand-in, and their gate names the faults.
    if record.test().own.commands {
        return Vec::new();
    }
    record.test().describe_claim(&trial.claim).iter().take(8).map(|it| clean(it, 2_000)).collect()
}

fn note_cut(count: usize, most: usize, what: &str, cuts: &mut Vec<String>) {
    let rest = count.saturating_sub(most);
    if rest > 0 {
        cuts.push(format!("{} more {what}", thousands(rest as u64)));
    }
}
