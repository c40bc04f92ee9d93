//! Opens the pages of a store in a real browser, at three widths, in light and dark colours.
//!
//! Without a browser the test prints SKIPPED, or fails if `TRIBUNAL_REQUIRE_BROWSER=1`.
//! `TRIBUNAL_PICTURES=FOLDER` saves a picture of each page.

use std::path::PathBuf;

use tribunal_reports::store_pages::{
    ComparedRun, Query, RunFiles, Site, Status, render_batches, render_comparison, render_run,
    render_runs, render_trends,
};

use crate::chromium::Browser;
use crate::example_store;
use crate::synthetic;

/// Widths of a phone, a laptop and a large screen, in CSS pixels.
const WIDTHS: [u32; 3] = [420, 1_280, 2_560];
const SCHEMES: [&str; 2] = ["light", "dark"];
const PAGE_CHECKS: &str = include_str!("chromium/look.js");

fn pages() -> [(&'static str, String); 5] {
    let catalog = example_store::nightly();
    let all = Query::default();
    let newest = |status| catalog.runs.iter().rev().find(|run| run.status() == status);
    let valid = catalog.runs.iter().find(|run| run.status() == Status::Valid).expect("a run");
    let invalid = newest(Status::Invalid).expect("a run");
    let trials = [synthetic::valid(20, 50).0, synthetic::invalid(20, 50).0];
    let compared = [
        ComparedRun { run: valid, trial: Some(&trials[0]) },
        ComparedRun { run: invalid, trial: Some(&trials[1]) },
    ];
    let sizes = vec![("history.jsonl".into(), 1_204_118), ("report-register.html".into(), 88_410)];
    let files = RunFiles { trial: Some(trials[1].clone()), sizes };
    let mut recent = catalog.clone();
    recent.runs.retain(|run| run.night() > "2026-11-19");
    recent.batches.retain(|batch| batch.id.as_str() > "2026-11-20");
    [
        ("serve-runs", render_runs(&recent, &all, Site::Served)),
        ("serve-batches", render_batches(&recent, &all, Site::Served)),
        ("serve-trends", render_trends(&catalog, &all, Site::Served)),
        ("serve-run", render_run(&catalog, invalid, &files)),
        ("comparison", render_comparison(&catalog, compared)),
    ]
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_every_page_of_a_store_is_readable() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let pictures = std::env::var_os("TRIBUNAL_PICTURES").map(PathBuf::from);
    let mut complaints = Vec::new();
    for (name, page) in pages() {
        let file = browser.folder().join(format!("{name}.html"));
        std::fs::write(&file, page).expect("a page");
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
}
