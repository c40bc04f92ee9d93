//! Kinds of line, clues and merged rows.

#[path = "../../../fuzz/mutator.rs"]
mod mutator;

use serde_json::{Value, json};
use tribunal_history::{Nanos, NodeEvent, NodeId, NodeState, Record, Trial};
use tribunal_reports::logs::{
    Clues, Filter, KindCounter, Line, LogReport, Merger, Profile, render_run_html,
};

use crate::chromium::Browser;
use crate::synthetic;

const STORED: &str = include_str!("../../../fixtures/later-formats/log-profile.json");

struct Run {
    trial: Trial,
    record: Record,
    lines: Vec<Line>,
}

impl Run {
    fn new(name: u64, passes: bool) -> Run {
        let (mut trial, mut record) =
            if passes { synthetic::valid(20, 5) } else { synthetic::invalid(20, 5) };
        trial.run_id = name.to_string();
        record.node_events.clear();
        Run { trial, record, lines: Vec::new() }
    }

    fn log(mut self, node: u16, millis: u64, text: &str) -> Run {
        let time = Some(Nanos::from_millis(millis));
        self.lines.extend(text.lines().filter_map(|it| Line::new(NodeId(node), time, it)));
        self
    }

    fn restart(mut self, node: u16, millis: u64, text: &str) -> Run {
        for state in [NodeState::Down, NodeState::Running] {
            let (time, node, detail) = (Nanos::from_millis(millis), NodeId(node), String::new());
            let event = NodeEvent::State { time, node, state, asked: true, detail };
            self.record.node_events.push(event);
        }
        self.log(node, millis, text)
    }

    fn counter(&self) -> KindCounter {
        let mut counter = KindCounter::default();
        self.lines.iter().for_each(|it| counter.add(it));
        counter
    }

    fn profile(&self) -> Profile {
        self.counter().profile(&self.trial, &self.record)
    }

    fn report(&self, others: &[Profile], filter: Filter) -> LogReport {
        let mut merger = Merger::new(&self.trial, &self.record, filter);
        self.lines.iter().for_each(|it| merger.add(it));
        let run = (&self.trial, &self.record);
        let clues = Clues::new(run, &self.counter(), others, Some(NodeId(2)));
        LogReport { run_id: self.trial.run_id.clone(), clues, merged: merger.finish() }
    }

    fn clues(&self, others: &[Profile], list: &str) -> Value {
        let report = json!(self.report(others, all()));
        let clues = report[list]["clues"].as_array().unwrap().iter();
        clues.map(|it| json!([it["change"], it["kind"]])).collect()
    }

    fn rows(&self, filter: Filter) -> Value {
        let report = json!(self.report(&[], filter));
        let rows = report["rows"].as_array().unwrap().iter().filter(|it| it["source"] == "log");
        rows.map(|it| json!([it["text"], it["count"]])).collect()
    }
}

fn all() -> Filter {
    Filter { rows_max: 2_500, ..Filter::default() }
}

#[test]
fn kinds_mask_numbers_ids_addresses_and_times() {
    for (line, kind) in [
        ("19:M 01 Jan 2027 23:01:49.510 # to 127.0.0.1:6379 lost", "*:M * # to * lost"),
        ("\u{feff}\u{1b}[31mWARN\u{1b}[0m  took 1.5µs\r", "WARN took *"),
        (r#"{"ts":"2027-01-01T23:02:28.1Z","id":"deadbeef"}"#, r#"{"ts":"*","id":"*"}"#),
        ("MsgAppResp from yrzKKRBuQx to [1, 2, 3]", "MsgAppResp from * to [*]"),
        ("open /home/a/store/runs/7/nodes/n1/data/wal", "open */data/wal"),
        ("节点3已停止", "节点*已停止"),
    ] {
        assert_eq!(json!(Run::new(0, true).log(1, 0, line).profile())["kinds"], json!({kind: 1}));
    }
}

#[test]
fn one_doubled_and_one_missing_line_are_the_only_clues() {
    let usual = |restarts: u64, passes| {
        let start = "starting\nloaded term 3";
        let run = (1..=5).fold(Run::new(restarts, passes), |run, node| {
            run.log(node, 0, start).log(node, 5, &"tick 7\n".repeat(400 + restarts as usize))
        });
        (0..restarts).fold(run, |run, _| run.restart(1, 10, start).log(3, 10, "peer 1 is gone"))
    };
    let passing = [1, 2, 6].map(|restarts| usual(restarts, true).profile());
    let failing = usual(3, false).restart(2, 20, "starting\nstarting").log(3, 20, "peer 2 is gone");
    let expected = json!([["less-often", "loaded term *"], ["more-often", "starting"]]);
    assert_eq!(failing.clues(&passing, "against_runs"), expected);
    assert_eq!(failing.clues(&[], "against_peers"), expected);
    assert_eq!(usual(20, false).clues(&passing, "against_runs"), json!([]));
}

#[test]
fn passing_runs_with_the_same_faults_are_preferred() {
    let mut calm = Run::new(1, true).log(1, 0, "up");
    calm.record.faults.clear();
    let mut foreign = Run::new(2, true).log(1, 0, "gap").profile();
    foreign.system = "another".into();
    let alike = Run::new(3, true).log(1, 0, "up\nrecovering\nsynced").profile();
    let others = [calm.profile(), foreign, alike];
    let failing = Run::new(4, false).log(1, 0, "up\nrecovering\ngap");
    let expected = json!([["new", "gap"], ["missing", "synced"]]);
    assert_eq!(failing.clues(&others, "against_runs"), expected);
    for (count, words) in [(0, "No passing run"), (2, "other faults"), (3, "1 passing run that")] {
        assert!(failing.report(&others[..count], all()).clues_text(5).contains(words), "{words}");
    }
}

#[test]
fn a_line_that_other_failing_runs_share_ranks_first() {
    let others = [Run::new(1, true).profile(), Run::new(2, false).log(1, 0, "shared").profile()];
    let clues = Run::new(3, false).log(1, 0, "chance\nshared").clues(&others, "against_runs");
    assert_eq!(clues, json!([["new", "shared"], ["new", "chance"]]));
}

#[test]
fn a_burst_of_new_lines_does_not_crowd_out_a_later_one() {
    let run = Run::new(2, false).log(1, 0, "a\nb").log(1, 900, "c");
    let clues = run.clues(&[Run::new(1, true).profile()], "against_runs");
    assert_eq!(clues, json!([["new", "a"], ["new", "c"], ["new", "b"]]));
}

#[test]
fn repeats_fold_until_a_restart_and_filters_see_them_all() {
    let run = (1..=9).fold(Run::new(1, true), |run, at| run.log(1, at, &format!("Try {at}")));
    let run = run.restart(2, 8, "up");
    let folded = [("Try 1", 1), ("Try 2", 1), ("Try 3", 5), ("Try 8", 1), ("up", 1), ("Try 9", 1)];
    assert_eq!(run.rows(all()), json!(folded));
    assert_eq!(run.rows(Filter { is_unfolded: true, ..all() }).as_array().unwrap().len(), 10);
    assert_eq!(run.rows(Filter { nodes: vec![NodeId(2)], ..all() }), json!([["up", 1]]));
    let (from, to) = (Some(Nanos::from_millis(5)), Some(Nanos::from_millis(5)));
    for filter in [
        Filter { texts: vec!["tRY 5".into()], ..all() },
        Filter { from, to, ..all() },
        Filter { from, rows_max: 1, ..all() },
    ] {
        assert_eq!(run.rows(filter), json!([["Try 5", 1]]));
    }
}

#[test]
fn hostile_logs_give_a_bounded_profile_and_page() {
    let run = (0..2_600_u32).fold(Run::new(1, false), |run, number| {
        let word: String = number.to_string().bytes().map(|it| char::from(it + 55)).collect();
        run.log(2, 0, &format!("{word}<img>\u{1b}[2J{}", "&".repeat(300)))
    });
    assert!(json!(run.profile()).to_string().len() < 256 << 10);
    let report = run.report(&[], all());
    let page = render_run_html(&run.trial, &run.record, &[], None, Some(&report), None);
    assert!(page.len() < 2 << 20 && !page.contains("<img>") && page.contains("may be too low"));
    assert!(!(report.rows_text() + &report.clues_text(5)).contains('\u{1b}'));
}

#[test]
fn mutated_profiles_are_compared_or_skipped() {
    let mut run = Run::new(1, false).log(1, 0, "up");
    run.trial.plan.system = "probe".into();
    mutator::mutate_text(&[STORED], 300, |text| {
        let Some(profile) = Profile::parse(text) else { return false };
        !run.report(&[profile.clone(), profile], all()).clues_text(5).is_empty()
    });
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_page_filters_logs_and_follows_clues() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let run = Run::new(1, false).log(1, 1_000, "One").log(2, 2_000, "Two").log(3, 3_000, "Three");
    let (report, file) = (run.report(&[], all()), browser.folder().join("page.html"));
    let page = render_run_html(&run.trial, &run.record, &[], None, Some(&report), None);
    std::fs::write(&file, page).unwrap();
    for (width, scheme) in [(420, "light"), (1_280, "dark")] {
        browser.open(&file, width, scheme);
        browser.evaluate("timelineReady");
        assert_eq!(browser.evaluate(include_str!("chromium/look.js")), json!([]));
    }
    browser.evaluate(
        r#"const one = (selector) => document.querySelector(selector);
        function shown(name, value) {
          one('#merged button').click();
          one(`#merged [name=${name}]`).value = value;
          one('#merged').dispatchEvent(new Event('input'));
          const cells = document.querySelectorAll('[data-source="log"]:not([hidden]) .code');
          return Array.from(cells, (cell) => cell.textContent).join();
        }"#,
    );
    for (action, seen) in [
        ("shown('node', 'n3')", "Three"),
        ("shown('from', 2)", "Two,Three"),
        ("shown('to', 2.5)", "One,Two"),
        ("shown('text', 'oNE')", "One"),
        ("one('#clues a').click(); one('#merged .on:not([hidden]) .code').textContent", "Two"),
    ] {
        assert_eq!(browser.evaluate(action), seen, "{action}");
    }
    assert!(browser.complaints(&file).is_empty());
}

#[test]
fn a_virtual_run_is_not_compared_with_live_ones() {
    let profile = |name, cluster: &str| {
        let mut run = Run::new(name, true).log(1, 0, "starting");
        run.trial.plan.cluster = cluster.into();
        run.profile()
    };
    let mut failing = Run::new(9, false).log(1, 0, "starting\ntimed out");
    failing.trial.plan.cluster = "virtual".into();
    for (cluster, is_compared) in [("virtual", true), ("namespace", false)] {
        let report = json!(failing.report(&[1, 2, 3].map(|it| profile(it, cluster)), all()));
        assert_eq!(report["against_runs"].to_string().contains("timed out"), is_compared);
    }
}
