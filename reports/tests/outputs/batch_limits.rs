//! Outputs for many runs with hostile strings, and with more content than they may show.

use tribunal_history::{Random, Record, RunLine, Seed, Trial, Verdict};
use tribunal_reports::{
    Batch, Ending, Part, Style, annotations, batch_junit, batch_markdown, batch_table, junit,
    render_batch_html, run_line,
};

use crate::batch::{batch_of, line, parse, runs};
use crate::{markup, synthetic};

const FRAGMENTS: &[&str] = &[
    "\u{0}",
    "\u{b}",
    "\u{1b}[31m",
    "\u{fffe}",
    "\u{ffff}",
    "\u{85}",
    "]]>",
    "<![CDATA[",
    "<a>",
    "</testsuite>",
    "&",
    "&#0;",
    "\"",
    "'",
    "\r\n",
    "\n::error::x",
    "%0A",
    "javascript:alert(1)",
    "\u{202e}",
    "é",
    "|",
    "```",
    "</details>",
    "::",
    "x",
    " ",
];

fn hostile(random: &mut Random) -> String {
    let count = random.between(0, 6);
    (0..count).map(|_| *random.pick(FRAGMENTS).unwrap()).collect()
}

/// A run in which every string is hostile.
fn poisoned(seed: u64) -> (Trial, Record) {
    let mut random = Seed(seed).random();
    let mut bad = || hostile(&mut random);
    let (mut trial, record) = synthetic::invalid(3, 40);
    for text in [&mut trial.run_id, &mut trial.started, &mut trial.plan.system] {
        *text = bad();
    }
    for text in [&mut trial.plan.workload, &mut trial.plan.nemesis, &mut trial.plan.cluster] {
        *text = bad();
    }
    trial.harness_error = Some(bad());
    for check in trial.gates.iter_mut().chain(&mut trial.health) {
        (check.name, check.figure, check.remedy) = (bad(), bad(), bad());
        check.passed = Some(false);
    }
    for finding in &mut trial.findings {
        (finding.checker, finding.anomaly) = (bad(), bad());
        (finding.subject, finding.summary, finding.details) = (bad(), bad(), vec![bad(), bad()]);
        if let Some(witness) = &mut finding.witness {
            witness.words.iter_mut().for_each(|word| *word = bad());
        }
    }
    trial.commands = vec![(bad(), bad())];
    (trial, record)
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_hostile_strings_leave_every_output_well_formed() {
    for seed in 0..200 {
        let run = poisoned(seed);
        let report = parse(&junit(&run.0, &run.1));
        assert!(report.failures > 0);
        let mut poisoned = line(&run, seed, 1);
        let mut random = Seed(seed).child("line").random();
        poisoned.report = Some(hostile(&mut random));
        poisoned.repeat = hostile(&mut random);
        poisoned.missed_thresholds = vec![hostile(&mut random)];
        let batch = batch_of(vec![poisoned.clone(), line(&run, seed + 1, 1)]);
        let name = format!("{0}: {0} × {0} ({0}){0}", hostile(&mut random));
        let part = Part::of(&name, &batch).with_source(&name, Some(name.clone()));
        let parts = vec![part, Part::of("a: b × c (d)", &batch)];
        let page = render_batch_html(&Batch { parts, ..batch.clone() });
        let is_injected = |tag: &markup::Tag| tag.name == "a" && tag.attributes.is_empty();
        assert!(!markup::tags(&page).iter().any(is_injected));
        parse(&batch_junit(&batch));
        markup::tags(&render_batch_html(&batch));
        let lines = annotations(&batch, |_| true);
        assert!(!lines.is_empty());
        for line in lines {
            assert!(line.starts_with("::error ") && !line.contains(['\n', '\r']), "{line}");
            let (head, _) = line[2..].split_once("::").expect("a message");
            assert!(head.matches([':', ',']).count() == 0, "{line}");
        }
        let table = batch_table(&batch, Style::PLAIN);
        assert!(!table.contains(['\u{1b}', '\r', '\u{0}']), "{table}");
        batch_markdown(&batch);
        let json = serde_json::to_string(&poisoned).expect("JSON");
        assert_eq!(serde_json::from_str::<RunLine>(&json).expect("a line"), poisoned);
    }
}

#[test]
fn links_lead_only_to_files() {
    let run = synthetic::invalid(3, 40);
    for report in ["javascript:alert(1)", "https://evil.example/x", "//evil.example/x", "\"><b>"] {
        let mut batch = batch_of(vec![line(&run, 1, 1)]);
        batch.runs[0].report = Some(report.into());
        let page = render_batch_html(&batch);
        for link in page.split("href=\"").skip(1) {
            let link = link.split('"').next().expect("an end");
            let is_local = ["./", "file:///", "#"].iter().any(|start| link.starts_with(start));
            assert!(is_local, "{link}");
        }
    }
}

#[test]
fn outputs_for_many_runs_are_bounded_and_keep_failures() {
    let [valid, invalid, ..] = runs().map(|(_, run)| run);
    let (good, bad) = (line(&valid, 0, 0), line(&invalid, 0, 1));
    let mut lines: Vec<RunLine> =
        (0..10_000).map(|seed| RunLine { seed: Seed(seed), ..good.clone() }).collect();
    lines.push(RunLine { seed: Seed(77_777), ..bad });
    let batch = batch_of(lines);
    let page = render_batch_html(&batch);
    assert!(page.len() < 4 << 20, "{}", page.len());
    assert!(page.contains("77777") && page.contains("Not shown: 8,001 more runs"));
    let xml = batch_junit(&batch);
    assert!(xml.len() < 8 << 20, "{}", xml.len());
    assert_eq!(parse(&xml).failures, 1);
    let text = batch_markdown(&batch);
    assert!(text.len() < 512 << 10, "{}", text.len());
    let table = batch_table(&batch, Style::PLAIN);
    assert!(table.contains("(10,000 valid runs are not shown)"), "{table}");
    assert!(table.lines().count() < 12, "{table}");
}

#[test]
fn the_size_of_a_run_line_is_bounded() {
    let (mut trial, record) = synthetic::invalid(3, 40);
    let mut finding = trial.findings[0].clone();
    finding.summary = "x".repeat(100_000);
    finding.verdict = Verdict::Invalid;
    trial.findings = vec![finding; 1_000];
    trial.harness_error = Some("y".repeat(1 << 20));
    let line = run_line(&trial, &record, Ending::default());
    let json = serde_json::to_string(&line).expect("JSON");
    assert!(json.len() < 24 << 10, "{}", json.len());
}
