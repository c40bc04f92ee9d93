//! Outputs for many runs: table, page, Markdown, and the files for continuous integration.

use quick_junit::{NonSuccessKind, Report, TestCaseStatus};
use tribunal_history::known::set_status_apart;
use tribunal_history::{Check, Nanos, Record, RunLine, RunState, Seed, Status, Trial, Verdict};
use tribunal_reports::{
    Batch, BatchRun, Ending, Gap, Part, Passed, Style, annotations, batch_junit, batch_markdown,
    batch_table, junit, render_batch_html, run_line,
};

use crate::synthetic;

pub(crate) fn runs() -> [(&'static str, (Trial, Record)); 5] {
    [
        ("valid", synthetic::valid(20, 200)),
        ("invalid", synthetic::invalid(20, 200)),
        ("unknown", synthetic::unknown()),
        ("harness_error", synthetic::harness_error()),
        ("empty", synthetic::empty()),
    ]
}

pub(crate) fn line(run: &(Trial, Record), seed: u64, exit: u8) -> RunLine {
    let (mut trial, record) = run.clone();
    trial.plan.seed = Seed(seed);
    let ending = Ending {
        exit,
        duration: Nanos::from_millis(31_204),
        batch: Some("2026-11-20T02-14-07Z-1-x6".into()),
        repeat: format!("tribunal run --nemesis partition,kill,pause,clock --seed {seed}"),
        report: (exit != 0).then(|| format!("runs/2026-{seed}/report-register-{seed}.html")),
        version: "0.1.0".into(),
    };
    run_line(&trial, &record, ending)
}

pub(crate) fn batch_of(lines: Vec<RunLine>) -> Batch {
    let run = |line: RunLine| {
        let report = line.report.as_ref().map(|report| format!("../../{report}"));
        BatchRun { line, report }
    };
    Batch {
        title: "register × partition,kill,pause,clock, seeds 1–6".into(),
        runs: lines.into_iter().map(run).collect(),
        gap: None,
        notes: vec!["the folder of seed 9 was removed: --keep-failures 1".into()],
        ..Batch::default()
    }
}

fn batch() -> Batch {
    let [valid, invalid, unknown, harness, _] = runs().map(|(_, run)| run);
    batch_of(vec![
        line(&valid, 1, 0),
        line(&invalid, 2, 1),
        line(&unknown, 3, 2),
        line(&harness, 4, 3),
        line(&valid, 5, 0),
        line(&invalid, 6, 1),
    ])
}

pub(crate) fn parse(xml: &str) -> Report {
    Report::deserialize_from_str(xml).unwrap_or_else(|error| panic!("{error}\n{xml}"))
}

#[test]
fn junit_files_match_their_snapshots() {
    for (name, (trial, record)) in runs() {
        insta::assert_snapshot!(format!("{name}_junit"), junit(&trial, &record));
    }
    insta::assert_snapshot!("batch_junit", batch_junit(&batch()));
}

#[test]
fn batch_outputs_match_their_snapshots() {
    insta::assert_snapshot!("batch_markdown", batch_markdown(&batch()));
    insta::assert_snapshot!("batch_table", batch_table(&batch(), Style::PLAIN));
    insta::assert_snapshot!(
        "batch_annotations",
        annotations(&batch(), |it| it.exit != 2).join("\n")
    );
    let page = render_batch_html(&batch());
    let body = page.split_once("<body>").expect("a body").1;
    insta::assert_snapshot!("batch_page", body.split_once("<script>").expect("a script").0);
}

#[test]
fn a_sentence_that_the_table_cuts_is_repeated_whole() {
    let mut failed = line(&synthetic::invalid(20, 200), 1, 1);
    failed.sentence = format!("{}: lost write under kill #2", "x".repeat(70));
    let table = batch_table(&batch_of(vec![failed.clone()]), Style::PLAIN);
    assert!(table.contains(&format!("\n    {}\n", failed.sentence)), "{table}");
}

#[test]
fn only_a_pass_is_green() {
    for (name, (trial, record)) in runs() {
        let report = parse(&junit(&trial, &record));
        let expected = match name {
            "valid" => (0, false),
            "invalid" => (1, false),
            _ => (0, true),
        };
        assert_eq!((report.failures, report.errors > 0), expected, "{name}");
        assert_eq!(report.skipped, 0, "{name}");
        let batch = batch_of(vec![line(&(trial, record), 1, 1)]);
        let report = parse(&batch_junit(&batch));
        assert_eq!((report.failures, report.errors > 0), expected, "{name}");
    }
}

#[test]
fn a_gap_is_never_green() {
    let [valid, invalid, ..] = runs().map(|(_, run)| run);
    for (is_failure, word) in [(false, "UNKNOWN"), (true, "ERROR")] {
        let words = "1 of 3 runs was made: no room\n::error::left".to_owned();
        let gap = Some(Gap { words, is_failure });
        let batch = Batch { gap: gap.clone(), ..batch_of(vec![line(&valid, 1, 0)]) };
        let report = parse(&batch_junit(&batch));
        assert_eq!(report.errors, 1);
        assert!(report.test_suites[0].name.as_str().starts_with("batch: register ×"));
        let lines = annotations(&batch, |_| true);
        assert!(lines[0].starts_with(&format!("::error title={word} register ×")), "{lines:?}");
        assert_eq!(lines.len(), 1);
        let text = batch_markdown(&batch);
        let (head, rest) =
            text.split_once("Runs are missing: 1 of 3").expect("the gap is reported");
        assert!(head.contains(word) && rest.contains("| Cell |"), "on top: {text}");
        assert!(batch_table(&batch, Style::PLAIN).starts_with(word));
        let page = render_batch_html(&batch);
        assert!(page.contains(word) && page.contains("1 of 3 runs was made"));
        let worse = Batch { gap, ..batch_of(vec![line(&invalid, 1, 1)]) };
        assert!(batch_table(&worse, Style::PLAIN).starts_with("INVALID"));
    }
}

/// 22 runs with the same failure, each under other faults, and two with another failure.
fn many_failures() -> Batch {
    let invalid = runs()[1].1.clone();
    let mut lines: Vec<RunLine> = (1..=22)
        .map(|seed| RunLine { nemesis: format!("kill,{seed}"), ..line(&invalid, seed, 1) })
        .collect();
    lines[16].ok = 5;
    for seed in [30, 31] {
        let mut other = line(&invalid, seed, 1);
        other.points[0].kind = "accounted/lost-write".into();
        lines.push(other);
    }
    batch_of(lines)
}

#[test]
fn failures_of_one_kind_are_one_entry() {
    let batch = many_failures();
    let page = render_batch_html(&batch);
    assert_eq!(page.matches("<div class=\"group ").count(), 2);
    assert!(page.contains("<b>22 of 24 runs</b>, <span class=\"num\">91.7 % (95 %: 74 to 97.7 %)"));
    assert!(page.contains("register × 22 nemeses (process)"));
    let summary = batch_markdown(&batch);
    assert_eq!(summary.matches("#### ").count(), 2);
    assert!(summary.contains("22 of 24 runs: seeds 17, 1, 2, "), "the smallest first: {summary}");
    let table = batch_table(&batch, Style::PLAIN);
    assert_eq!(table.matches("INVALID").count(), 1 + 2, "{table}");
    assert!(table.contains("and in 21 other runs: seeds 2, 3, 4"), "{table}");
    assert_eq!(annotations(&batch, |_| true).len(), 2);
    // JUnit readers need a suite for each run.
    assert_eq!(parse(&batch_junit(&batch)).test_suites.len(), 24);
}

/// Run that was shrunk from `from`, with this number of operations.
fn shrunk(from: &RunLine, ok: u64) -> RunLine {
    RunLine {
        run_id: format!("shrunk-{ok}"),
        shrunk_from: Some(from.run_id.clone()),
        report: Some(format!("runs/shrunk-{ok}/report.html")),
        repeat: format!("tribunal run --plan shrunk-{ok}"),
        batch: None,
        ok,
        fail: 0,
        info: 0,
        faults_installed: 1,
        ..from.clone()
    }
}

#[test]
fn a_shrunk_run_is_the_example_and_not_part_of_the_rate() {
    let [valid, invalid, ..] = runs().map(|(_, run)| run);
    let found = RunLine { cluster: "sim".into(), ..line(&invalid, 2, 1) };
    let passed = RunLine { verdict: Verdict::Valid, exit: 0, points: Vec::new(), ..found.clone() };
    let mut lines = vec![passed, found.clone(), line(&valid, 3, 0)];
    assert_eq!(batch_of(lines.clone()).unshrunk_examples(), [&found]);
    let first = shrunk(&found, 9);
    lines.extend([first.clone(), shrunk(&first, 4)]);
    let batch = batch_of(lines);
    assert!(batch.unshrunk_examples().is_empty());
    let page = render_batch_html(&batch);
    assert!(page.contains("Shrunk to 4 operations and 1 fault. <a href=\"./../../runs/shrunk-4/"));
    for text in [page, batch_markdown(&batch), batch_table(&batch, Style::PLAIN)] {
        assert!(text.contains("1 of 3 runs found a violation"), "{text}");
        assert!(text.contains("1 of 2 runs") && text.contains("shrunk-4"), "{text}");
    }
    assert!(annotations(&batch, |_| true)[0].ends_with("--seed 2"), "it needs no files");
    assert_eq!(parse(&batch_junit(&batch)).failures, 1);
    let alone = batch_of(vec![first]);
    assert!(batch_table(&alone, Style::PLAIN).starts_with("INVALID"), "its origin is gone");
}

#[test]
fn a_rate_counts_only_the_batches_with_the_failure() {
    let found = line(&runs()[1].1, 2, 1);
    let passed = |runs| Passed { runs, ..Passed::default() };
    let own = Batch { passed: passed(9), ..batch_of(vec![found.clone()]) };
    let all = Batch { passed: passed(99), ..own.clone() };
    assert!(batch_markdown(&all).contains("1 of 100 runs: seed 2"));
    let passed_by_batch = [(found.batch.expect("a batch"), 9), ("other".into(), 90)].into();
    let other = Batch { passed: passed(90), ..Batch::default() };
    let parts = vec![Part::of("a", &own), Part::of("b", &other)];
    for batch in [Batch { passed_by_batch, ..all.clone() }, Batch { parts, ..all }] {
        assert!(render_batch_html(&batch).contains("<dd><b>1 of 10 runs</b>"));
    }
}

#[test]
fn a_missed_threshold_is_red_and_leaves_the_verdict() {
    let (mut trial, record) = synthetic::valid(20, 200);
    let check = |name: &str, passed, figure: &str| Check {
        name: name.into(),
        passed: Some(passed),
        figure: figure.into(),
        remedy: String::new(),
        shared: false,
    };
    let met = line(&(trial.clone(), record.clone()), 1, 0);
    trial.thresholds = vec![check("ok > 90%", true, "99.00%"), check("p99 < 2ms", false, "7 ms")];
    let single = parse(&junit(&trial, &record));
    assert_eq!((single.failures, single.errors), (1, 0));
    let cases = &single.test_suites[0].test_cases;
    assert!(cases.iter().any(|case| case.name.as_str() == "threshold: ok > 90%"));
    let missed = line(&(trial, record), 2, 5);
    assert_eq!(missed.missed_thresholds, ["p99 < 2ms: 7 ms"]);
    let batch = batch_of(vec![met, missed]);
    let report = parse(&batch_junit(&batch));
    assert_eq!((report.failures, report.errors), (1, 0));
    let table = batch_table(&batch, Style::PLAIN);
    assert!(table.starts_with("VALID, THRESHOLD MISSED"), "{table}");
    assert!(table.contains("Missed p99 < 2ms: 7 ms"), "{table}");
    for text in [table, batch_markdown(&batch), render_batch_html(&batch)] {
        assert!(text.contains("1 missed a threshold") && text.contains("1 of 2 runs"), "{text}");
    }
    let lines = annotations(&batch, |_| false);
    assert!(
        lines.len() == 1 && lines[0].starts_with("::error title=THRESHOLD MISSED"),
        "{lines:?}"
    );
}

#[test]
fn a_line_has_the_figures_and_the_size_of_the_example() {
    let (mut trial, record) = synthetic::invalid(20, 200);
    trial.settings[0].name = "shrunk from".into();
    let witness = trial.findings[0].witness.as_mut().expect("a counterexample");
    witness.core = 77;
    let line = line(&(trial, record), 1, 1);
    assert_eq!(
        (line.shrunk_from.as_deref(), line.counterexample_operations),
        (Some("raft"), Some(77))
    );
    let figures = line.figures.expect("figures");
    assert!(figures.throughput > Some(100) && figures.p50 < figures.p99, "{figures:?}");
}

#[test]
fn different_harness_errors_are_separate_entries() {
    let broken = runs()[3].1.clone();
    let line =
        |seed, sentence: &str| RunLine { sentence: sentence.into(), ..line(&broken, seed, 3) };
    let batch = batch_of(vec![
        line(1, "n3 was not ready within 10 s"),
        line(2, "n1 was not ready within 12 s"),
        line(3, "no room on the disk"),
    ]);
    assert_eq!(render_batch_html(&batch).matches("<div class=\"group ").count(), 2);
}

#[test]
fn suites_have_unique_names() {
    let (trial, record) = synthetic::valid(5, 50);
    let again = Trial { run_id: "2026-11-20T02-15-00Z-8842170".into(), ..trial.clone() };
    let name = |trial: &Trial| parse(&junit(trial, &record)).test_suites[0].name.clone();
    assert_ne!(name(&trial), name(&again), "two runs of one seed");
    let one = line(&(trial, record), 7, 0);
    let mut batch = batch_of(vec![one.clone(), one]);
    batch.gap = Some(Gap { words: "1 of 3 runs".into(), is_failure: false });
    let names = |batch: &Batch| -> Vec<String> {
        let report = parse(&batch_junit(batch));
        report.test_suites.iter().map(|suite| suite.name.as_str().to_owned()).collect()
    };
    let first_names = names(&batch);
    let different: std::collections::BTreeSet<&String> = first_names.iter().collect();
    assert_eq!(
        (first_names.len(), different.len()),
        (3, 3),
        "one store given twice: {first_names:?}"
    );
    batch.title = "register × kill, seeds 7–9".into();
    assert_ne!(names(&batch)[0], first_names[0], "two batches");
}

#[test]
fn an_exit_code_takes_precedence_over_a_valid_verdict() {
    let (trial, record) = synthetic::valid(20, 200);
    let run = (trial, record);
    for (exit, word) in [(0, "VALID"), (3, "ERROR"), (69, "ERROR"), (70, "ERROR"), (130, "UNKNOWN")]
    {
        let batch = batch_of(vec![line(&run, 1, exit)]);
        assert!(batch_table(&batch, Style::PLAIN).starts_with(word), "{exit}");
        assert_eq!(parse(&batch_junit(&batch)).errors > 0, exit != 0, "{exit}");
    }
}

#[test]
fn an_interrupted_run_is_marked_and_is_not_a_pass() {
    let (mut trial, record) = synthetic::valid(20, 200);
    trial.state = RunState::Interrupted;
    let line = line(&(trial, record), 1, 130);
    assert!(line.sentence.starts_with("interrupted: The run ended early"), "{}", line.sentence);
    assert!(batch_table(&batch_of(vec![line]), Style::PLAIN).starts_with("UNKNOWN"));
}

#[test]
fn a_cell_names_planted_bugs_and_other_systems() {
    let (mut trial, record) = synthetic::invalid(20, 200);
    trial.plan.system = "single".into();
    let cell = "(process), system single, planted: reads-without-quorum";
    let batch = batch_of(vec![line(&(trial.clone(), record.clone()), 2, 1)]);
    let junit = [batch_junit(&batch), junit(&trial, &record)];
    for text in [batch_markdown(&batch), render_batch_html(&batch)].iter().chain(&junit) {
        assert!(text.contains(cell), "{text}");
    }
}

#[test]
fn a_violation_has_its_explanation_and_its_command() {
    let (trial, record) = synthetic::invalid(20, 200);
    let report = parse(&junit(&trial, &record));
    let case = &report.test_suites[0].test_cases[0];
    let TestCaseStatus::NonSuccess { kind, ty, description, .. } = &case.status else {
        panic!("{case:?}")
    };
    assert_eq!(*kind, NonSuccessKind::Failure);
    assert_eq!(ty.as_ref().map(|it| it.as_str()), Some("linearizable/stale-read"));
    let text = description.as_ref().expect("a description").as_str();
    assert!(text.contains("Let:") && text.contains("repeat: tribunal run"), "{text}");
}

#[test]
fn a_known_finding_hides_no_harness_error_in_a_table() {
    let known = |seed, apart| {
        let mut line = line(&synthetic::invalid(20, 1), seed, 1);
        set_status_apart(&mut line, apart);
        line
    };
    for (broken, what) in [
        (known(2, Status::Harness), "error beside a known finding, 1 of "),
        (line(&synthetic::harness_error(), 2, 3), "ERROR, 1 of "),
    ] {
        let runs = [known(1, Status::Valid), broken].map(|line| BatchRun { line, report: None });
        let mut batch = Batch { runs: runs.into(), ..Batch::default() };
        batch.parts = vec![Part::new("night", None, &batch)];
        let table = batch_table(&batch, Style::PLAIN);
        assert!(table.contains("1 ended with an error") && table.contains(what), "{table}");
    }
}

#[test]
fn a_batch_shows_its_own_time_if_it_has_one() {
    let run = |seed| BatchRun { line: line(&synthetic::valid(20, 1), seed, 0), report: None };
    let mut batch = Batch { runs: vec![run(1), run(2)], ..Batch::default() };
    assert!(batch_table(&batch, Style::PLAIN).contains("faults in 62.4 s"));
    batch.passed.took = Nanos::from_millis(33_500);
    assert!(batch_table(&batch, Style::PLAIN).contains("faults in 33.5 s"));
}

#[test]
fn crashes_with_different_messages_get_a_row_each() {
    let crash = |(seed, message): (u64, &str)| {
        let sentence = format!("n1 exited at {seed} s unexpectedly, and logged: {message}");
        RunLine { sentence, ..line(&synthetic::invalid(5, 50), seed, 1) }
    };
    let lines = [(1, "no entry 7"), (2, "nil map"), (3, "no entry 0x1f")].map(crash);
    let table = batch_table(&batch_of(lines.into()), Style::PLAIN);
    assert_eq!(["no entry", "nil map"].map(|it| table.matches(it).count()), [1, 1], "{table}");
}
