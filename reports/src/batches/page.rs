//! Page of many runs: the matrix of a campaign, the failures, then a grid of all runs.

use std::collections::BTreeMap;

use askama::Template;
use tribunal_history::Check;

use crate::batches::batch::{Batch, BatchRun, cell};
use crate::batches::cap_picture::CapPicture;
use crate::batches::figures::{FIGURES, Figure, figures};
use crate::batches::groups::Group;
use crate::batches::matrix::Matrix;
use crate::batches::parts::PARTS_MAX;
use crate::batches::shown_status::{ShownStatus, reason};
use crate::policy::policy;
use crate::run::status::RunStatus;
use crate::text::{clean, counted, thousands};
use crate::url::href;

pub(crate) const STYLE: &str =
    concat!(include_str!("../../assets/page.css"), include_str!("../../assets/batch.css"));
pub(crate) const SCRIPT: &str =
    concat!(include_str!("../../assets/page.js"), include_str!("../../assets/batch.js"));

/// Maximum number of kinds of failures that the page describes.
const GROUPS_MAX: usize = 40;
/// Maximum number of seeds for one kind of failure.
const SEEDS_MAX: usize = 12;
/// Maximum number of cells (see [`cell`]), and of rows of coverage, that the page shows.
const CELLS_MAX: usize = 200;
/// Maximum number of runs that a cell shows as marks.
const CHIPS_MAX: usize = 400;
/// Maximum number of rows in the table of all runs.
const ROWS_MAX: usize = 2_000;

/// Seed of a failed run, with the link to its report if that was kept.
struct SeedLink {
    seed: String,
    href: Option<String>,
}

struct GroupView {
    shown_status: ShownStatus,
    word: &'static str,
    cell: String,
    kind: String,
    sentence: String,
    share: String,
    percent: String,
    seeds: Vec<SeedLink>,
    /// Number of seeds that are not shown.
    more: usize,
    is_one: bool,
    /// Origin and size of the example.
    example: String,
    href: Option<String>,
    words: String,
    commands: Vec<(String, String)>,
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

#[derive(Template)]
#[template(path = "batch.html")]
struct Page {
    policy: String,
    style: &'static str,
    script: &'static str,
    shown_status: ShownStatus,
    title: String,
    sentence: String,
    effort: String,
    notes: Vec<String>,
    cap: Option<CapPicture>,
    matrix: Option<Matrix>,
    groups: Vec<GroupView>,
    coverage: Vec<CoverageView>,
    cells: Vec<CellView>,
    columns: &'static [Figure],
    rows: Vec<RowView>,
    /// Whether some runs are only counted, and have no row.
    has_counted: bool,
    cuts: Vec<String>,
}

/// Renders many runs as one offline HTML page: the matrix of a campaign, each kind of failure with
/// its smallest example, then a mark for each run, with links to the reports that were kept. The
/// page uses no network, and works without its script. The size of the page is bounded; passed runs
/// are left out first. O(runs · log runs).
pub fn render_batch_html(batch: &Batch) -> String {
    let tally = batch.tally();
    let mut cuts = Vec::new();
    let page = Page {
        policy: policy(SCRIPT, STYLE),
        style: STYLE,
        script: SCRIPT,
        shown_status: batch.shown_status(),
        title: clean(&batch.title, 200),
        sentence: batch.headline(),
        effort: tally.effort(),
        notes: batch.remarks().iter().map(|remark| as_sentence(remark)).collect(),
        cap: CapPicture::of(&batch.parts, &mut cuts),
        matrix: matrix(batch, &mut cuts),
        groups: groups(batch, &mut cuts),
        coverage: coverage(batch, &mut cuts),
        cells: cells(batch, &mut cuts),
        columns: &FIGURES,
        rows: rows(batch, &mut cuts),
        has_counted: batch.passed.runs > 0,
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

fn matrix(batch: &Batch, cuts: &mut Vec<String>) -> Option<Matrix> {
    note_omitted(batch.parts.len(), PARTS_MAX, "combinations", cuts);
    Matrix::of(&batch.parts)
}

fn groups(batch: &Batch, cuts: &mut Vec<String>) -> Vec<GroupView> {
    let groups = batch.groups();
    note_omitted(groups.len(), GROUPS_MAX, "kinds of failures", cuts);
    groups.iter().take(GROUPS_MAX).map(group).collect()
}

fn group(group: &Group<'_>) -> GroupView {
    let seed = |run: &&BatchRun| SeedLink { seed: run.line.seed.to_string(), href: link(run) };
    GroupView {
        shown_status: group.shown_status,
        word: group.word(),
        cell: group.cell.clone(),
        kind: group.kind.clone(),
        sentence: group.sentence(),
        share: group.share(),
        percent: group.percent(),
        seeds: group.runs.iter().take(SEEDS_MAX).map(seed).collect(),
        more: group.runs.len().saturating_sub(SEEDS_MAX),
        is_one: group.runs.len() == 1,
        example: example(group),
        href: link(group.example()),
        words: group.words().join("\n"),
        commands: group.commands(),
    }
}

/// Origin and size of a group's example, without a full stop.
fn example(group: &Group<'_>) -> String {
    let (line, size) = (&group.example().line, group.size());
    if group.shrunk.is_some() {
        return format!("Shrunk to {size}");
    }
    let needed =
        line.counterexample_operations.filter(|_| group.shown_status != ShownStatus::Missed);
    let needed = needed.map(|count| {
        format!("; the counterexample has {}", counted(count, "operation", "operations"))
    });
    format!("Seed {}, with {size}{}", line.seed, needed.unwrap_or_default())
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
/// unknown, and for campaigns, which have a matrix of their combinations.
fn cells(batch: &Batch, cuts: &mut Vec<String>) -> Vec<CellView> {
    if batch.passed.runs > 0 || !batch.parts.is_empty() {
        return Vec::new();
    }
    let mut cells: BTreeMap<String, Vec<&BatchRun>> = BTreeMap::new();
    for run in batch.tested() {
        cells.entry(cell(&run.line)).or_default().push(run);
    }
    note_omitted(cells.len(), CELLS_MAX, "cells", cuts);
    let view = |(name, runs): (String, Vec<&BatchRun>)| CellView {
        name,
        runs: runs.len(),
        failed: runs
            .iter()
            .filter(|it| ShownStatus::of_line(&it.line) != ShownStatus::PASSED)
            .count(),
        chips: runs.iter().take(CHIPS_MAX).map(|run| chip(run)).collect(),
        more: runs.len().saturating_sub(CHIPS_MAX),
    };
    cells.into_iter().take(CELLS_MAX).map(view).collect()
}

fn chip(run: &BatchRun) -> Chip {
    let shown_status = ShownStatus::of_line(&run.line);
    Chip {
        mark: shown_status.mark(),
        class: shown_status.class(),
        title: format!("seed {}: {}", run.line.seed, shown_status.word()),
        href: link(run),
    }
}

fn rows(batch: &Batch, cuts: &mut Vec<String>) -> Vec<RowView> {
    let runs = batch.worst_first();
    note_omitted(runs.len(), ROWS_MAX, "runs", cuts);
    runs.into_iter().take(ROWS_MAX).map(row).collect()
}

fn row(run: &BatchRun) -> RowView {
    let line = &run.line;
    let shown_status = ShownStatus::of_line(line);
    RowView {
        seed: line.seed.to_string(),
        mark: shown_status.mark(),
        word: shown_status.word(),
        class: shown_status.class(),
        cell: cell(line),
        figures: figures(line).collect(),
        what: clean(&reason(line), 300),
        href: link(run),
    }
}

/// Link to the run's report; `None` if the report was not kept.
fn link(run: &BatchRun) -> Option<String> {
    run.report.as_deref().map(href)
}

fn note_omitted(count: usize, most: usize, what: &str, cuts: &mut Vec<String>) {
    let rest = count.saturating_sub(most);
    if rest > 0 {
        cuts.push(format!("{} more {what}", thousands(rest as u64)));
    }
}
