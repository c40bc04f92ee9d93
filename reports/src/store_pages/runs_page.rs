//! Page with the list of runs, newest first.

use askama::Template;

use super::batches_page::{BatchRow, batch_row};
use super::catalog::{Activity, BatchRuns, Catalog, ListedRun, Subject, readable_time};
use super::filter::Filter;
use super::filter_form::FilterForm;
use super::findings::{FindingRow, findings};
use super::frame::{Frame, Link, Pager, rendered};
use super::query::Query;
use super::site::Site;
use super::status::Status;
use crate::batches::batch::{length, operations};
use crate::text::{clean, counted, thousands};

/// Maximum number of running batches above the list.
const RUNNING_MAX: usize = 20;
/// Maximum number of missed thresholds in a row.
const MISSED_MAX: usize = 4;

struct RunRow {
    path: String,
    status: Status,
    started: String,
    seed: String,
    subject: String,
    conditions: String,
    sentence: String,
    missed: Vec<String>,
    shrunk_from: Option<String>,
    operations: String,
    took: String,
    page: Option<String>,
    report: Option<String>,
}

/// Number of runs with one status.
struct Count {
    status: Status,
    count: String,
    href: Option<String>,
}

#[derive(Template)]
#[template(path = "store/runs.html")]
struct Page {
    frame: Frame,
    form: Option<FilterForm>,
    headline: String,
    counts: Vec<Count>,
    /// Text about the passed simulations, with a link to their batches.
    passed: Option<Link>,
    findings: Vec<FindingRow>,
    /// Running batches.
    batches: Vec<BatchRow>,
    /// Run that is selected for a comparison.
    selected: Option<RunRow>,
    rows: Vec<RunRow>,
    pager: Pager,
    is_store_empty: bool,
}

/// Renders a page of the runs that the query's filter accepts: first those that are running, then
/// the newest. O(runs · log runs).
pub fn render_runs(catalog: &Catalog, query: &Query, site: Site) -> String {
    let filter = &query.filter;
    let mut runs: Vec<&ListedRun> =
        catalog.runs.iter().rev().filter(|it| filter.accepts(it)).collect();
    runs.sort_by_key(|run| run.activity != Activity::Running);
    let pager = Pager::new(runs.len(), query, site, "runs");
    let all = counted(catalog.runs.len() as u64, "run", "runs");
    let batch_runs = BatchRuns::new(catalog);
    let running = catalog.batches.iter().rev().filter(|batch| {
        batch.activity == Activity::Running && filter.accepts_batch(batch, batch_runs.of(batch))
    });
    let selected = query.runs.first().and_then(|path| catalog.run(path));
    rendered(&Page {
        frame: Frame::new("Runs", catalog, site, filter),
        form: FilterForm::new(catalog, query, site, "runs"),
        headline: match filter.is_empty() {
            true => all,
            false => format!("{} of {all}", thousands(runs.len() as u64)),
        },
        counts: counts(&runs, query, site),
        passed: passed(catalog, filter, site),
        findings: findings(&runs, filter, site),
        batches: running
            .take(RUNNING_MAX)
            .map(|it| batch_row(it, batch_runs.of(it), site))
            .collect(),
        selected: selected.map(|run| row(run, site)),
        rows: runs[pager.rows.clone()].iter().map(|run| row(run, site)).collect(),
        pager,
        is_store_empty: catalog.runs.is_empty() && catalog.batches.is_empty(),
    })
}

fn counts(runs: &[&ListedRun], query: &Query, site: Site) -> Vec<Count> {
    let of_status = |status: Status| {
        let count = runs.iter().filter(|run| run.status() == status).count();
        let filter = Filter { verdict: Some(status), ..query.filter.clone() };
        let query = Query { runs: query.runs.clone(), ..Query::of(filter) };
        let href = (site == Site::Served).then(|| query.address(&site.page("runs")));
        (count > 0).then(|| Count { status, count: thousands(count as u64), href })
    };
    Status::ALL.into_iter().filter_map(of_status).collect()
}

fn passed(catalog: &Catalog, filter: &Filter, site: Site) -> Option<Link> {
    let batches = catalog.batches.iter().filter(|batch| filter.accepts_passed(batch));
    let count = batches.fold(0_u64, |sum, batch| sum.saturating_add(batch.passed.runs));
    // A batch with passed simulations may have any status.
    let filter = Filter { verdict: None, ..filter.clone() };
    (count > 0).then(|| Link {
        text: counted(count, "more simulation", "more simulations"),
        href: Query::of(filter).address(&site.page("batches")),
    })
}

fn row(run: &ListedRun, site: Site) -> RunRow {
    let (line, subject) = (&run.line, Subject::of(&run.line));
    let nodes = counted(line.nodes.into(), "node", "nodes");
    let conditions = [clean(&line.cluster, 30), nodes, subject.planted()];
    let logged = |text: String| if run.is_logged { text } else { String::new() };
    RunRow {
        path: clean(&run.path(), 400),
        status: run.status(),
        started: readable_time(&line.started),
        seed: line.seed.to_string(),
        subject: subject.name(),
        conditions: conditions.join(", ").trim_end_matches(", ").to_owned(),
        sentence: run.sentence(),
        missed: line.missed_thresholds.iter().take(MISSED_MAX).map(|it| clean(it, 120)).collect(),
        shrunk_from: line.shrunk_from.as_ref().map(|id| clean(id, 60)),
        operations: logged(thousands(operations(line))),
        took: logged(length(line.duration)),
        page: site.run(run),
        report: site.report(run),
    }
}
