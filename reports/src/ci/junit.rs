//! JUnit XML, so that a dashboard shows *which* property failed.
//!
//! A violation or a missed threshold is a `failure`; any other problem that leaves a run without a
//! verdict is an `error`.
//! A problem that `--fail-on` accepts is `skipped`: the file then agrees with the exit code, and a
//! test that proved nothing still does not look green.

use std::collections::BTreeMap;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use tribunal_history::known::{is_known, is_of_comparison, status_apart};
use tribunal_history::{
    Check, ExpectedViolation, Finding, GateKind, Nanos, Point, Record, RunLine, RunState, Seed,
    Status, Trial, Verdict,
};

use crate::batches::batch::{Batch, Gap, cell, cell_of};
use crate::batches::shown_status::ShownStatus;
use crate::faults::view::fault_views;
use crate::figures::run_line::{finding, gate, harness, slug};
use crate::known::{self, LISTED_MAX, ListedFinding, Novelty};
use crate::released::{is_grade, is_of_headline, missed};
use crate::run::status::RunStatus;
use crate::run::summary::{Summary, are_gates_meant, worst};
use crate::text::clean;
use crate::{Screen, Style, next_step};

/// Maximum number of test cases for one run.
const CASES_MAX: usize = 64;
/// Maximum number of suites in one file.
pub(crate) const SUITES_MAX: usize = 2_000;
/// Maximum number of lines that explain one failure.
const LINES_MAX: usize = 80;
/// Maximum length of a line that explains a failure, in characters.
const LINE_MAX: usize = 300;
/// Type of the failure for a missed threshold.
const THRESHOLD_KIND: &str = "threshold";
/// Reason for skipping a violation that an entry covers.
const KNOWN: &str = "known finding";
/// Characters that XML 1.0 forbids and `quick_junit` does not remove.
const NOT_XML: [char; 2] = ['\u{fffe}', '\u{ffff}'];

/// Renders a run as a JUnit file: a suite with a test case for each property, gate and health
/// check. The size is bounded, the XML is well-formed whatever the system under test wrote, and the
/// same run always gives the same file.
pub fn junit(trial: &Trial, record: &Record) -> String {
    file("tribunal", vec![run_suite(trial, record)])
}

/// Like [`junit`], for a run whose result `--fail-on` accepts. Only missed thresholds fail.
pub fn accepted_junit(trial: &Trial, record: &Record) -> String {
    file("tribunal", vec![accepted(run_suite(trial, record))])
}

fn run_suite(trial: &Trial, record: &Record) -> TestSuite {
    let plan = &trial.plan;
    let names = [&plan.workload, &plan.nemesis, &plan.cluster, &plan.system].map(String::as_str);
    let name = suite_name(&cell_of(names, plan.bugs.names()), plan.seed, &trial.run_id);
    let mut suite = TestSuite::new(name);
    let class = class_name(&trial.plan.workload, &trial.plan.nemesis);
    let ended = trial.phases.iter().filter_map(|span| span.ended).max();
    set_times(&mut suite, &trial.started, ended);
    let seed = trial.plan.seed.to_string();
    let version = trial.environment.facts.iter().find(|(name, _)| name == "tribunal");
    for (name, value) in [
        ("run", trial.run_id.as_str()),
        ("seed", &seed),
        ("system", &trial.plan.system),
        ("bugs", &trial.plan.bugs.names().join(",")),
        ("tribunal", version.map_or("", |(_, version)| version)),
    ] {
        property(&mut suite, name, value);
    }
    for expected in trial.expected.iter().take(CASES_MAX) {
        let ExpectedViolation { finding, reason } = expected;
        property(&mut suite, "expected violation", &format!("{}: {reason}", finding.summary));
    }
    known::sentences(trial).for_each(|it| property(&mut suite, "finding", &it));
    let summary = Summary::new(trial, record, &fault_views(trial, record));
    let worst_finding = worst(trial).filter(|_| summary.run_status == RunStatus::Invalid);
    let is_doubted = summary.run_status == RunStatus::Unknown;
    // The case that decides the verdict tells what the terminal does.
    let told = |point: Point, details: Vec<String>| {
        let blocks = Screen::file(Style::PLAIN, false).brief(&summary).concat();
        let next = format!("  next     {}", next_step(trial).text);
        let lines = blocks.lines().map(str::to_owned).chain([next, String::new()]).chain(details);
        case(&class, &Point { words: summary.line(trial), ..point }, &lines.collect::<Vec<_>>())
    };
    let mut cases: Vec<TestCase> = trial
        .findings
        .iter()
        .map(|it| {
            let is_worst = worst_finding.is_some_and(|worst| std::ptr::eq(worst, it));
            let details = explanation(trial, it);
            let case = match is_worst {
                true => told(finding(it), details),
                false if it.verdict == Verdict::Invalid && is_doubted => {
                    let point = finding(it);
                    let words = format!("{}; that proves no bug here", point.words);
                    case(&class, &Point { words, ..point }, &details)
                }
                false => case(&class, &finding(it), &details),
            };
            if is_known(it) { skipped(case, KNOWN) } else { case }
        })
        .collect();
    let gates = trial.gates.iter().filter(|_| are_gates_meant(trial));
    cases.extend(gates.map(|check| case(&class, &gate(check), &repeat(trial))));
    let rows = trial.health.iter().filter(|it| !is_grade(it) && !is_of_headline(it));
    let rows = rows.filter(|it| !is_of_comparison(&it.name));
    cases.extend(rows.map(|check| health(&class, check)));
    cases.extend(harness(trial).map(|point| match summary.run_status {
        RunStatus::HarnessError => told(point, repeat(trial)),
        _ => case(&class, &point, &repeat(trial)),
    }));
    let is_known = trial.findings.iter().any(is_known) && trial.state == RunState::Finished;
    if !cases.iter().any(fails) && !is_known && RunStatus::of(trial) != RunStatus::Valid {
        cases.push(undecided(&class, &summary.sentence, &repeat(trial)));
    }
    for check in &trial.thresholds {
        let point = threshold(&check.name, &check.figure, check.passed == Some(true));
        cases.push(case(&class, &point, &repeat(trial)));
    }
    add_bounded(&mut suite, cases);
    suite
}

/// Renders many runs as a JUnit file: a suite for each, failed runs first. If runs are missing, the
/// first suite reports this. The size is bounded.
pub fn batch_junit(batch: &Batch) -> String {
    file(&batch.title, batch_suites(batch, true, &|_| true))
}

/// Like [`batch_junit`], for a command that ends with `exit`. `counts` selects the runs that count
/// as failed; the problems of the others are skipped. Unless `exit` is *valid*, a test case fails.
pub fn batch_junit_for_exit(
    batch: &Batch,
    exit: Status,
    counts: &dyn Fn(&RunLine) -> bool,
) -> String {
    listing_junit(batch, exit, counts, &[])
}

/// Like [`batch_junit_for_exit`], with a suite that lists these findings.
pub fn listing_junit(
    batch: &Batch,
    exit: Status,
    counts: &dyn Fn(&RunLine) -> bool,
    findings: &[ListedFinding],
) -> String {
    let mut suites = batch_suites(batch, RunStatus::from(exit) != RunStatus::Valid, counts);
    suites.extend((!findings.is_empty()).then(|| findings_suite(batch, exit, findings)));
    if exit != Status::Valid && suites.iter().all(|suite| suite.failures + suite.errors == 0) {
        let mut suite = TestSuite::new(batch_suite_name("batch", batch));
        let words = format!("the command ended with exit code {}; see its output", exit.code());
        suite.add_test_case(undecided("batch", &words, &[]));
        suites.insert(0, suite);
    }
    file(&batch.title, suites)
}

/// A new finding fails if the command does, a known one is skipped, and one that was not seen
/// passes. The name of a case has no state, so that dashboards can follow it over the nights.
fn findings_suite(batch: &Batch, exit: Status, findings: &[ListedFinding]) -> TestSuite {
    let mut suite = TestSuite::new(batch_suite_name("findings", batch));
    for finding in findings.iter().take(LISTED_MAX) {
        let mut status = match finding.state {
            Novelty::New if exit == Status::Invalid => {
                TestCaseStatus::non_success(NonSuccessKind::Failure)
            }
            Novelty::New | Novelty::Known => TestCaseStatus::skipped(),
            Novelty::NoLongerSeen => TestCaseStatus::success(),
        };
        status.set_type(finding.state.words()).set_message(finding.sentence());
        let mut case = TestCase::new(clean(&finding.title, LINE_MAX), status);
        case.set_classname("findings").set_system_out(finding.sentence());
        suite.add_test_case(case);
    }
    suite
}

fn batch_suites(
    batch: &Batch,
    coverage_counts: bool,
    counts: &dyn Fn(&RunLine) -> bool,
) -> Vec<TestSuite> {
    let runs = batch.worst_first();
    let counted = |suite, counts: bool| if counts { suite } else { accepted(suite) };
    let mut suites: Vec<TestSuite> = batch.gap.iter().map(|gap| gap_suite(batch, gap)).collect();
    suites.extend(together_suite(batch).map(|suite| counted(suite, coverage_counts)));
    for run in runs.iter().take(SUITES_MAX) {
        suites.push(counted(line_suite(&run.line), counts(&run.line)));
    }
    make_names_unique(&mut suites);
    let rest = runs.len().saturating_sub(SUITES_MAX);
    if let (Some(last), true) = (suites.last_mut(), rest > 0) {
        last.set_system_out(format!("{rest} more runs are left out of this file"));
    }
    suites
}

/// Marks the problems in a suite as skipped, except missed thresholds, which always count.
fn accepted(mut suite: TestSuite) -> TestSuite {
    (suite.tests, suite.failures, suite.errors, suite.skipped) = (0, 0, 0, 0);
    for case in std::mem::take(&mut suite.test_cases) {
        suite.add_test_case(skipped(case, "accepted by --fail-on"));
    }
    suite
}

fn skipped(mut case: TestCase, reason: &str) -> TestCase {
    if let TestCaseStatus::NonSuccess { ty, message, description, .. } = &case.status
        && ty.as_deref() != Some(THRESHOLD_KIND)
    {
        let why = format!("{reason}: {}", message.as_deref().unwrap_or_default());
        let (ty, description) = (ty.clone(), description.clone());
        case.status = TestCaseStatus::Skipped { message: Some(why.into()), ty, description };
    }
    case
}

/// Suite of the batch as a whole: its valid parts, the number of runs without a summary, and the
/// coverage of all runs.
fn together_suite(batch: &Batch) -> Option<TestSuite> {
    if batch.passed.runs == 0 && batch.coverage.is_empty() && batch.parts.is_empty() {
        return None;
    }
    let mut suite = TestSuite::new(batch_suite_name("together", batch));
    // Any other combination of a campaign appears as failed test cases of its runs, coverage or
    // gap.
    let valid = batch.parts.iter().filter(|part| part.shown_status() == ShownStatus::PASSED);
    for part in valid.take(SUITES_MAX) {
        let name = format!("{}: {} runs", part.name(), part.runs());
        suite.add_test_case(case("together", &passed_point(&name), &[]));
    }
    if batch.passed.runs > 0 && batch.parts.is_empty() {
        let name = format!("{} runs that are only counted", batch.passed.runs);
        suite.add_test_case(case("together", &passed_point(&name), &[]));
    }
    for row in batch.coverage.iter().take(SUITES_MAX) {
        let mut point = passed_point(&row.name);
        if let GateKind::Threshold(limit) = row.kind() {
            point = threshold(&limit, &row.figure, row.passed != Some(false));
        } else if row.passed == Some(false) {
            point.verdict = Verdict::Unknown;
            point.kind = "gate".into();
            let words = [row.figure.as_str(), &row.remedy].into_iter().filter(|it| !it.is_empty());
            point.words = clean(&words.collect::<Vec<_>>().join(": "), 300);
        }
        suite.add_test_case(case("together", &point, &[]));
    }
    (!suite.test_cases.is_empty()).then_some(suite)
}

fn gap_suite(batch: &Batch, gap: &Gap) -> TestSuite {
    let mut suite = TestSuite::new(batch_suite_name("batch", batch));
    let point = Point {
        name: "every run was made".into(),
        verdict: Verdict::Unknown,
        kind: if gap.is_failure { "harness-error" } else { "unknown" }.into(),
        words: gap.describe(),
    };
    suite.add_test_case(case("batch", &point, &[]));
    suite
}

fn line_suite(line: &RunLine) -> TestSuite {
    let mut suite = TestSuite::new(suite_name(&cell(line), line.seed, &line.run_id));
    let class = class_name(&line.workload, &line.nemesis);
    set_times(&mut suite, &line.started, Some(line.duration));
    let seed = line.seed.to_string();
    for (name, value) in [
        ("run", line.run_id.as_str()),
        ("seed", &seed),
        ("system", &line.system),
        ("bugs", &line.bugs.join(",")),
        ("report", line.report.as_deref().unwrap_or("")),
        ("tribunal", &line.version),
    ] {
        property(&mut suite, name, value);
    }
    let mut lines = line.words.clone();
    lines.push(format!("repeat: {}", line.repeat));
    let apart = status_apart(line).map(RunStatus::from);
    let of_point = |point: &Point| {
        let is_known =
            apart.is_some_and(|it| it == RunStatus::Valid || point.verdict == Verdict::Invalid);
        let case = case(&class, point, &lines);
        if is_known { skipped(case, KNOWN) } else { case }
    };
    let points = line.points.iter().filter(|point| !is_of_comparison(&point.kind));
    let mut cases: Vec<TestCase> = points.map(of_point).collect();
    if !cases.iter().any(fails) && apart.unwrap_or(RunStatus::of_line(line)) != RunStatus::Valid {
        cases.push(undecided(&class, &line.sentence, &lines));
    }
    let repeat = &lines[line.words.len()..];
    let missed = missed(line).map(|(name, figure)| threshold(name, figure, false));
    cases.extend(missed.map(|point| case(&class, &point, repeat)));
    if cases.is_empty() {
        cases.push(case(&class, &passed_point("verdict"), &[]));
    }
    add_bounded(&mut suite, cases);
    suite
}

/// Name of a run's suite. The name must be unique: GitLab identifies a test case by its suite,
/// class and name among all files of a job, so it would hide the second of two equal suites.
fn suite_name(cell: &str, seed: Seed, run_id: &str) -> String {
    format!("{cell} seed {seed}, run {}", clean(run_id, 100))
}

/// Name of a suite about the whole batch. Title and id of the batch make the name unique.
fn batch_suite_name(what: &str, batch: &Batch) -> String {
    let id = batch.runs.iter().find_map(|run| run.line.batch.as_deref()).unwrap_or("");
    let id = if id.is_empty() { String::new() } else { format!(" ({})", clean(id, 100)) };
    format!("{what}: {}{id}", clean(&batch.title, 200))
}

/// Numbers suites that still have equal names, for example because a store was given twice.
fn make_names_unique(suites: &mut [TestSuite]) {
    let mut seen = BTreeMap::<String, u64>::new();
    for suite in suites {
        let count = seen.entry(suite.name.replace(NOT_XML, "")).or_default();
        *count += 1;
        if *count > 1 {
            suite.name = format!("{} ({count})", suite.name.as_str()).into();
        }
    }
}

/// Class name such as `register.partition_kill`.
fn class_name(workload: &str, nemesis: &str) -> String {
    let nemesis = slug(&clean(nemesis, 100)).replace('-', "_");
    format!("{}.{nemesis}", slug(&clean(workload, 60)).replace('-', "_"))
}

/// Leaves out a start that no run can have: any text but a time in UTC since 1970.
fn set_times(suite: &mut TestSuite, started: &str, took: Option<Nanos>) {
    suite.timestamp = humantime::parse_rfc3339(started).ok().and_then(|_| started.parse().ok());
    suite.time = took.map(Nanos::to_duration);
}

fn property(suite: &mut TestSuite, name: &str, value: &str) {
    if !value.is_empty() {
        suite.add_property((name, clean(value, LINE_MAX).as_str()));
    }
}

fn case(class: &str, point: &Point, lines: &[String]) -> TestCase {
    let mut case = TestCase::new(&point.name, TestCaseStatus::success());
    case.set_classname(class);
    case.status = TestCaseStatus::non_success(match point.verdict {
        Verdict::Valid => return case,
        Verdict::Unknown => NonSuccessKind::Error,
        Verdict::Invalid => NonSuccessKind::Failure,
    });
    let mut text: Vec<_> =
        lines.iter().take(LINES_MAX).map(|line| clean(line, LINE_MAX * 4)).collect();
    if lines.len() > LINES_MAX {
        text.push(format!("({} more lines are left out)", lines.len() - LINES_MAX));
    }
    case.status.set_type(&point.kind).set_message(&point.words).set_description(text.join("\n"));
    case
}

fn fails(case: &TestCase) -> bool {
    matches!(case.status, TestCaseStatus::NonSuccess { .. })
}

fn passed_point(name: &str) -> Point {
    Point { name: name.into(), verdict: Verdict::Valid, kind: String::new(), words: String::new() }
}

/// Result of a threshold, with its measured figure.
fn threshold(name: &str, figure: &str, is_met: bool) -> Point {
    let name = clean(name, 100);
    Point {
        words: format!("missed {name}: {}", clean(figure, 200)),
        name: format!("threshold: {name}"),
        verdict: if is_met { Verdict::Valid } else { Verdict::Invalid },
        kind: THRESHOLD_KIND.into(),
    }
}

/// Test case for a health check. A failed check does not change the verdict, so the test case
/// contains a warning and stays green.
fn health(class: &str, check: &Check) -> TestCase {
    let mut case = case(class, &passed_point(&format!("health: {}", clean(&check.name, 100))), &[]);
    if check.passed == Some(false) {
        let words = format!("warning: {}; {}", check.figure, check.remedy);
        case.set_system_out(clean(&words, LINE_MAX));
    }
    case
}

/// Test case for a run that has no valid verdict, although no property and no gate failed.
fn undecided(class: &str, sentence: &str, lines: &[String]) -> TestCase {
    let point = Point {
        name: "verdict".into(),
        verdict: Verdict::Unknown,
        kind: "unknown".into(),
        words: sentence.into(),
    };
    case(class, &point, lines)
}

fn explanation(trial: &Trial, finding: &Finding) -> Vec<String> {
    let words = finding.witness.as_ref().map(|witness| witness.words.clone()).unwrap_or_default();
    [words, finding.details.clone(), repeat(trial)].concat()
}

fn repeat(trial: &Trial) -> Vec<String> {
    trial.commands.iter().take(1).map(|(_, command)| format!("repeat: {command}")).collect()
}

fn add_bounded(suite: &mut TestSuite, mut cases: Vec<TestCase>) {
    let rest = cases.len().saturating_sub(CASES_MAX);
    if rest > 0 {
        // Failed cases come first, so that they are kept.
        cases.sort_by_cached_key(|case| !fails(case));
        cases.truncate(CASES_MAX);
        suite.set_system_out(format!("{rest} more test cases are left out"));
    }
    suite.add_test_cases(cases);
}

fn file(name: &str, suites: Vec<TestSuite>) -> String {
    let mut report = Report::new(clean(name, 200));
    report.set_time(suites.iter().filter_map(|suite| suite.time).sum()).add_test_suites(suites);
    let xml = report.to_string().expect("invariant: a report is written to memory");
    // The schema of Jenkins' xUnit plugin refuses this attribute on the root element.
    xml.replacen(&format!(" skipped=\"{}\"", report.skipped), "", 1).replace(NOT_XML, "")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// File with `text` in every field.
    fn file_with(text: &str) -> String {
        let case_of = |verdict| {
            let point = Point { name: text.into(), verdict, kind: text.into(), words: text.into() };
            case(text, &point, &[text.into()]).set_system_out(text).clone()
        };
        let mut suite = TestSuite::new(text);
        set_times(&mut suite, text, None);
        property(&mut suite, "run", text);
        suite.set_system_out(text).add_test_case(case_of(Verdict::Invalid));
        suite = accepted(suite);
        for (verdict, count) in [(Verdict::Invalid, 2), (Verdict::Unknown, 3), (Verdict::Valid, 4)]
        {
            suite.add_test_cases(vec![case_of(verdict); count]);
        }
        file(text, vec![suite])
    }

    #[test]
    fn markup_stays_text_in_every_field() {
        let text = "</testsuite><a skipped=\"1\" d='e'>&amp;]]>é";
        let report = Report::deserialize_from_str(&file_with(text)).unwrap();
        let suite = &report.test_suites[0];
        assert_eq!((suite.tests, suite.skipped, suite.failures, suite.errors), (10, 1, 2, 3));
        let case = &suite.test_cases[1];
        let TestCaseStatus::NonSuccess { message, ty, description, .. } = &case.status else {
            panic!("{case:?}");
        };
        for field in [&suite.name, &suite.properties[0].value, &case.name] {
            assert_eq!(field.as_str(), text);
        }
        let others = [&report.name, &case.system_out, &suite.system_out];
        for field in [message, ty, description, &case.classname].into_iter().chain(others) {
            assert_eq!(field.as_deref(), Some(text));
        }
    }

    #[test]
    fn only_characters_of_xml_are_written() {
        let is_allowed = |it| matches!(it, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..);
        for character in ('\0'..='\u{a0}').chain('\u{fff0}'..='\u{10000}') {
            assert!(file_with(&format!("a{character}b")).chars().all(is_allowed), "{character:?}");
        }
        assert!(file_with("\x1b[31mred\x1b[0m\nline").contains(">red\nline<"));
    }

    #[test]
    fn a_start_that_is_no_time_is_left_out() {
        let file = file_with("2026-11-20T02:14:07Z");
        assert!(file.contains(" timestamp=\"2026-11-20T02:14:07.000+00:00\""), "{file}");
        for text in ["", "yesterday", "2026-13-20T02:14:07Z", "0001-01-01T00:00:00Z", "ééééééééééZ"]
        {
            assert!(!file_with(text).contains("timestamp"), "{text}");
        }
    }
}
