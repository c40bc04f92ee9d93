//! Page of many runs: first the failures, then a grid of all runs.

use std::collections::BTreeMap;

use askama::Template;
use tribunal_history::Check;

use crate::batch::{Batch, BatchRun, cell};
use crate::batch_figures::{FIGURES, Figure, figures};
use crate::batch_parts::{PARTS_MAX, Part, TITLES};
use crate::cap_picture::CapPicture;
use crate::policy::policy;
use crate::run_status::RunStatus;
use crate::text::{clean, thousands};

const STYLE: &str =
    concat!(include_str!("../assets/page.css"), include_str!("../assets/batch.css"));
const SCRIPT: &str = include_str!("../assets/page.js");

/// Maximum number of kinds of failures that the page describes.
const GROUPS_MAX: usize = 40;
/// Maximum number of seeds, and of links, for one kind of failure.
const SEEDS_MAX: usize = 12;
/// Maximum number of cells (see [`cell`]), and of rows of coverage, that the page shows.
const CELLS_MAX: usize = 200;
/// Maximum number of runs that a cell shows as marks.
const CHIPS_MAX: usize = 400;
/// Maximum number of rows in the table of all runs.
const ROWS_MAX: usize = 2_000;

struct Link {
    seed: String,
    href: String,
}

struct GroupView {
    run_status: RunStatus,
    cell: String,
    kind: String,
    sentence: String,
    share: String,
    seeds: String,
    is_one: bool,
    words: String,
    seed: String,
    repeat: String,
    links: Vec<Link>,
}

struct Chip {
    mark: &'static str,
    class: &'static str,
    title: String,
    href: Option<String>,
}

struct CellView {
    name: String,
    runs: usize,
    failed: usize,
    chips: Vec<Chip>,
    more: usize,
}

struct CoverageView {
    name: String,
    mark: &'static str,
    class: &'static str,
    figure: String,
    remedy: String,
}

struct RowView {
    seed: String,
    mark: &'static str,
    word: &'static str,
    class: &'static str,
    cell: String,
    figures: Vec<String>,
    what: String,
    href: Option<String>,
}

struct PartView {
    name: String,
    mark: &'static str,
    word: &'static str,
    class: &'static str,
    figures: [String; 7],
    what: String,
}

#[derive(Template)]
#[template(path = "batch.html")]
struct Page {
    policy: String,
    style: &'static str,
    script: &'static str,
    run_status: RunStatus,
    title: String,
    sentence: String,
    effort: String,
    notes: Vec<String>,
    titles: [&'static str; 7],
    cap: Option<CapPicture>,
    parts: Vec<PartView>,
    groups: Vec<GroupView>,
    coverage: Vec<CoverageView>,
    cells: Vec<CellView>,
    columns: &'static [Figure],
    rows: Vec<RowView>,
    cuts: Vec<String>,
}

/// Renders many runs as one offline HTML page: first the failures, then a mark for each run, with
/// links to the reports that were kept. The page uses no network, and works without its script. The
/// size of the page is bounded; passed runs are left out first. O(runs · log runs).
pub fn render_batch_html(batch: &Batch) -> String {
    let tally = batch.tally();
    let mut cuts = Vec::new();
    let page = Page {
        policy: policy(SCRIPT, STYLE),
        style: STYLE,
        script: SCRIPT,
        run_status: batch.run_status(),
        title: clean(&batch.title, 200),
        sentence: tally.sentence(),
        effort: tally.effort(),
        notes: batch.remarks().iter().map(|remark| as_sentence(remark)).collect(),
        titles: TITLES,
        cap: CapPicture::of(&batch.parts, &mut cuts),
        parts: parts(batch, &mut cuts),
        groups: groups(batch, &mut cuts),
        coverage: coverage(batch, &mut cuts),
        cells: cells(batch, &mut cuts),
        columns: &FIGURES,
        rows: rows(batch, &mut cuts),
        cuts,
    };
    let mut out = String::with_capacity(1 << 16);
    page.render_into(&mut out).expect("invariant: every value of the page can be written");
    out
}

/// Adds a full stop, unless the text already ends with a punctuation mark.
fn as_sentence(remark: &str) -> String {
    let end = if remark.ends_with(['.', '?', '!']) { "" } else { "." };
    format!("{remark}{end}")
}

fn parts(batch: &Batch, cuts: &mut Vec<String>) -> Vec<PartView> {
    note_omitted(batch.parts.len(), PARTS_MAX, "combinations", cuts);
    let view = |part: &Part| PartView {
        name: part.name().to_owned(),
        mark: part.run_status().mark(),
        word: part.run_status().word(),
        class: part.run_status().class(),
        figures: part.figures(),
        what: part.what().to_owned(),
    };
    batch.parts.iter().take(PARTS_MAX).map(view).collect()
}

fn groups(batch: &Batch, cuts: &mut Vec<String>) -> Vec<GroupView> {
    let groups = batch.groups();
    note_omitted(groups.len(), GROUPS_MAX, "kinds of failures", cuts);
    groups
        .iter()
        .take(GROUPS_MAX)
        .filter_map(|group| {
            let first = &group.runs.first()?.line;
            let links = group
                .runs
                .iter()
                .filter_map(|run| Some(Link { seed: run.line.seed.to_string(), href: href(run)? }));
            let words: Vec<String> =
                first.words.iter().take(40).map(|line| clean(line, 300)).collect();
            Some(GroupView {
                run_status: group.run_status,
                cell: group.cell.clone(),
                kind: group.kind.clone(),
                sentence: clean(&first.sentence, 300),
                share: group.share(),
                seeds: group.seeds(0, SEEDS_MAX),
                is_one: group.runs.len() == 1,
                words: words.join("\n"),
                seed: first.seed.to_string(),
                repeat: clean(&first.repeat, 2_000),
                links: links.take(SEEDS_MAX).collect(),
            })
        })
        .collect()
}

fn coverage(batch: &Batch, cuts: &mut Vec<String>) -> Vec<CoverageView> {
    note_omitted(batch.coverage.len(), CELLS_MAX, "rows of coverage", cuts);
    let view = |row: &Check| {
        let failed = row.passed == Some(false);
        let run_status = if failed { RunStatus::Unknown } else { RunStatus::Valid };
        CoverageView {
            name: clean(&row.name, 100),
            mark: if row.passed.is_some() { run_status.mark() } else { "" },
            class: if failed { run_status.class() } else { "plain" },
            figure: clean(&row.figure, 600),
            remedy: if failed { clean(&row.remedy, 200) } else { String::new() },
        }
    };
    batch.coverage.iter().take(CELLS_MAX).map(view).collect()
}

/// The cells with a mark for each run. Empty if some runs have no summary, because their cells are
/// unknown, and for campaigns, which have a table of their combinations.
fn cells(batch: &Batch, cuts: &mut Vec<String>) -> Vec<CellView> {
    if batch.passed.runs > 0 || !batch.parts.is_empty() {
        return Vec::new();
    }
    let mut cells: BTreeMap<String, Vec<&BatchRun>> = BTreeMap::new();
    for run in &batch.runs {
        cells.entry(cell(&run.line)).or_default().push(run);
    }
    note_omitted(cells.len(), CELLS_MAX, "cells", cuts);
    let view = |(name, runs): (String, Vec<&BatchRun>)| CellView {
        name,
        runs: runs.len(),
        failed: runs.iter().filter(|it| RunStatus::of_line(&it.line) != RunStatus::Valid).count(),
        chips: runs.iter().take(CHIPS_MAX).map(|run| chip(run)).collect(),
        more: runs.len().saturating_sub(CHIPS_MAX),
    };
    cells.into_iter().take(CELLS_MAX).map(view).collect()
}

fn chip(run: &BatchRun) -> Chip {
    let run_status = RunStatus::of_line(&run.line);
    Chip {
        mark: run_status.mark(),
        class: run_status.class(),
        title: format!("seed {}: {}", run.line.seed, run_status.word()),
        href: href(run),
    }
}

fn rows(batch: &Batch, cuts: &mut Vec<String>) -> Vec<RowView> {
    let runs = batch.worst_first();
    note_omitted(runs.len(), ROWS_MAX, "runs", cuts);
    runs.into_iter().take(ROWS_MAX).map(row).collect()
}

fn row(run: &BatchRun) -> RowView {
    let line = &run.line;
    let run_status = RunStatus::of_line(line);
    let what = if run_status == RunStatus::Valid { "" } else { line.sentence.as_str() };
    RowView {
        seed: line.seed.to_string(),
        mark: run_status.mark(),
        word: run_status.word(),
        class: run_status.class(),
        cell: cell(line),
        figures: figures(line).collect(),
        what: clean(what, 300),
        href: href(run),
    }
}

/// Link to the run's report in the file system. All characters that are not usual in paths are
/// escaped, so that the link cannot name another scheme or host.
fn href(run: &BatchRun) -> Option<String> {
    let path = run.report.as_deref()?;
    let mut out = String::from(if path.starts_with('/') { "file://" } else { "./" });
    for byte in path.bytes().take(4_096) {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'/' | b'-' | b'_' | b'.' | b',' | b'~' => {
                out.push(char::from(byte));
            }
            other => out.push_str(&format!("%{other:02X}")),
        }
    }
    Some(out)
}

fn note_omitted(count: usize, most: usize, what: &str, cuts: &mut Vec<String>) {
    let rest = count.saturating_sub(most);
    if rest > 0 {
        cuts.push(format!("{} more {what}", thousands(rest as u64)));
    }
}
