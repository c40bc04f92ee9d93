//! Opens the pages of a batch and of a campaign in a real browser, and uses the campaign's filter.
//!
//! Without a browser the test prints SKIPPED, or fails if `TRIBUNAL_REQUIRE_BROWSER=1`.
//! `TRIBUNAL_PICTURES=FOLDER` saves a picture of each page.

use std::path::{Path, PathBuf};

use serde_json::json;
use tribunal_history::{Nanos, RunLine};
use tribunal_reports::{Batch, BatchRun, Gap, Part, Passed, render_batch_html};

use crate::chromium::Browser;
use crate::examples::{kept, line};
use crate::synthetic;

/// Widths of a phone, a laptop and a large screen, in CSS pixels.
const WIDTHS: [u32; 3] = [420, 1_280, 2_560];
const SCHEMES: [&str; 2] = ["light", "dark"];
const PAGE_CHECKS: &str = include_str!("chromium/look.js");

/// Simulated runs with three kinds of violation: a stale read, a lost write, and two leaders.
fn violations(nemesis: &str) -> [RunLine; 3] {
    let (stale, invariant) = (synthetic::invalid(3, 40), synthetic::invariant());
    let mut lost = line(&stale, 58, nemesis);
    lost.points[0].kind = "accounted/lost-write".into();
    lost.sentence = "An acknowledged write was lost: key 4 lacks 4207".into();
    lost.words = vec![
        "A added 4207 at n2 and was acknowledged.".into(),
        "The final read B lacks it.".into(),
    ];
    lost.counterexample_operations = Some(2);
    let lines = [line(&stale, 11, nemesis), lost, line(&invariant, 140, nemesis)];
    lines.map(|line| RunLine {
        cluster: "sim".into(),
        system: "raft".into(),
        bugs: Vec::new(),
        ..line
    })
}

/// `count` runs like this one, with other seeds.
fn repeated(first: &RunLine, count: u64) -> impl Iterator<Item = BatchRun> {
    (0..count).map(|number| {
        let seed = tribunal_history::Seed(first.seed.0 + 17 * number);
        let run_id = if number == 0 { first.run_id.clone() } else { format!("run-{seed}") };
        kept(RunLine { seed, run_id, ..first.clone() })
    })
}

fn batch_of(runs: Vec<BatchRun>, of: u64) -> Batch {
    let count = of - runs.len() as u64;
    let passed = Passed {
        runs: count,
        operations: 1_900 * count,
        faults: 3 * count,
        took: Nanos::from_secs(12),
    };
    Batch {
        title: format!("register × partition,kill, seeds 1–{of}"),
        runs,
        passed,
        ..Batch::default()
    }
}

/// 400 runs with three bugs, one of which has a shrunk example.
fn three_bugs() -> Batch {
    let [stale, lost, leaders] = violations("partition,kill");
    let shrunk = RunLine {
        run_id: "2026-11-20T02-15-01Z-11".into(),
        shrunk_from: Some(stale.run_id.clone()),
        repeat: "tribunal run --plan /srv/store/runs/2026-11-20T02-15-01Z-11/plan.json".into(),
        ok: 6,
        fail: 0,
        info: 0,
        faults_installed: 1,
        ..stale.clone()
    };
    let runs = repeated(&stale, 14).chain(repeated(&lost, 3)).chain(repeated(&leaders, 1));
    let mut batch = batch_of(runs.collect(), 400);
    batch.runs.push(kept(shrunk));
    batch
}

/// Batch of one combination of [`campaign`].
fn combination(system: &str, workload: &str, nemesis: &str) -> Batch {
    let named = |line: RunLine| RunLine {
        system: system.into(),
        workload: workload.into(),
        cluster: "sim".into(),
        ..line
    };
    let runs = match (system, workload, nemesis) {
        ("raft", "register", "partition,kill") => {
            repeated(&named(violations(nemesis)[0].clone()), 7).collect()
        }
        ("multi-paxos", "queue", "power") => {
            repeated(&named(violations(nemesis)[1].clone()), 2).collect()
        }
        ("raft", "queue", "pause,clock") => {
            vec![kept(named(line(&synthetic::harness_error(), 9, nemesis)))]
        }
        ("multi-paxos", "register", "power") => {
            let missed_thresholds = vec!["recovery < 5s: 6.20 s".into()];
            let valid = named(line(&synthetic::valid(3, 40), 33, nemesis));
            repeated(&RunLine { missed_thresholds, exit: 5, ..valid }, 4).collect()
        }
        ("zab", "queue", "power") => {
            let gap = Some(Gap { words: "no run was made".into(), is_failure: false });
            return Batch { gap, ..Batch::default() };
        }
        _ => Vec::new(),
    };
    batch_of(runs, 200)
}

/// Three systems with two workloads under five nemeses, with each kind of result.
fn campaign() -> Batch {
    let gap =
        Some(Gap { words: "1 of 30 combinations are not complete".into(), is_failure: false });
    let mut all = Batch { title: "nightly".into(), gap, ..Batch::default() };
    let rows = ["raft", "multi-paxos", "zab"].map(|it| [(it, "register"), (it, "queue")]);
    for (system, workload) in rows.into_iter().flatten() {
        for nemesis in ["no faults", "partition,kill", "isolate-leader", "pause,clock", "power"] {
            let batch = combination(system, workload, nemesis);
            let part = Part::of(&format!("{system}: {workload} × {nemesis} (sim)"), &batch);
            let command = format!(
                "tribunal run --cluster sim --runs 200 --system {system} --workload {workload}"
            );
            all.parts.push(part.with_source(&command, Some("../a/batches/b/index.html".into())));
            all.passed.runs += batch.passed.runs;
            all.passed.operations += batch.passed.operations;
            all.passed.faults += batch.passed.faults;
            all.passed.took = all.passed.took + batch.passed.took;
            all.runs.extend(batch.runs);
        }
    }
    all
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_batches_are_readable_and_a_matrix_can_be_filtered() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let pictures = std::env::var_os("TRIBUNAL_PICTURES").map(PathBuf::from);
    let mut complaints = Vec::new();
    for (name, batch) in [("three-bugs", three_bugs()), ("campaign", campaign())] {
        let file = browser.folder().join(format!("{name}.html"));
        std::fs::write(&file, render_batch_html(&batch)).expect("a page");
        for (width, scheme) in WIDTHS.into_iter().flat_map(|it| SCHEMES.map(|scheme| (it, scheme)))
        {
            browser.open(&file, width, scheme);
            if let Some(folder) = &pictures {
                let picture = folder.join(format!("{name}-{width}-{scheme}.png"));
                std::fs::write(picture, browser.picture()).expect("the folder of pictures");
            }
            let seen = browser.evaluate(PAGE_CHECKS);
            let seen = seen.as_array().expect("a list").iter().map(|it| it.to_string());
            let all = seen.chain(browser.complaints(&file));
            complaints.extend(all.map(|it| format!("{name}, {width} px, {scheme}: {it}")));
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
    let file = browser.folder().join("campaign.html");
    filter_and_open(&mut browser, &file);
    if let Some(folder) = &pictures {
        let picture = folder.join("campaign-filtered-1280-light.png");
        std::fs::write(picture, browser.picture()).expect("the folder of pictures");
    }
    read_without_script(&mut browser);
}

/// Script that counts the visible cells, rows, column titles and details of a campaign.
const VISIBLE: &str = "['.tile', '.matrix tbody tr', '.matrix thead th', '.combination'].map((selector) => \
    Array.from(document.querySelectorAll(selector)).filter((it) => it.checkVisibility()).length)";

fn filter_and_open(browser: &mut Browser, file: &Path) {
    browser.open(file, 1_280, "light");
    assert_eq!(browser.evaluate(VISIBLE), json!([30, 6, 6, 30]));
    for (words, standing, visible) in [
        ("PAXOS queue", "", [5, 1, 6, 5]),
        ("lost-write", "", [1, 1, 2, 1]),
        ("", "missed", [1, 1, 2, 1]),
        ("power", "valid", [3, 3, 2, 3]),
        ("nothing", "", [0, 0, 0, 0]),
        ("", "failed", [5, 5, 4, 5]),
    ] {
        browser.evaluate(&format!(
            "for (const [id, value] of [['matrix-words', '{words}'], ['matrix-standing', '{standing}']]) {{
                const field = document.getElementById(id);
                field.value = value;
                field.dispatchEvent(new Event('input', {{ bubbles: true }}));
            }}"
        ));
        assert_eq!(browser.evaluate(VISIBLE), json!(visible), "{words}, {standing}");
    }
    let opened = browser.evaluate(
        "document.querySelector('.tile.is-invalid').click();
        Array.from(document.querySelectorAll('.combination[open]'), (it) => it.textContent)",
    );
    let [opened] = opened.as_array().expect("a list").as_slice() else { panic!("{opened}") };
    for words in ["raft: register × partition,kill", "7 of 200 runs: seeds 11, 28", "--system raft"]
    {
        assert!(opened.as_str().is_some_and(|text| text.contains(words)), "{opened}");
    }
    assert_eq!(browser.complaints(file), Vec::<String>::new());
}

/// Without its script, the page has every cell, each cell leads to its details, and the filter,
/// which would do nothing, is hidden.
fn read_without_script(browser: &mut Browser) {
    let page = render_batch_html(&campaign());
    let file = browser.folder().join("no-script.html");
    std::fs::write(&file, page.split_once("<script>").expect("a script").0).expect("a page");
    browser.open(&file, 1_280, "light");
    assert_eq!(browser.evaluate(VISIBLE), json!([30, 6, 6, 30]));
    let state = browser.evaluate(
        "[document.getElementById('matrix-filter').checkVisibility(),
        Array.from(document.querySelectorAll('.tile')).every((it) =>
            document.querySelector(it.hash).dataset.searched === it.dataset.searched)]",
    );
    assert_eq!(state, json!([false, true]));
}
