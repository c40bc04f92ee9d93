//! Served page of one run: its facts and files. It also exists while the run has no report, and
//! after the removal of its folder.

use askama::Template;
use tribunal_history::Trial;

use super::catalog::{Activity, Catalog, ListedRun, Subject};
use super::filter::Filter;
use super::frame::{Frame, Link, rendered};
use super::query::Query;
use super::run_facts::{Group, explanation, groups};
use super::site::Site;
use super::status::Status;
use crate::text::{clean, thousands};

/// Maximum number of files on the page.
const FILES_MAX: usize = 100;

/// Contents of a run's folder.
#[derive(Clone, Debug, Default)]
pub struct RunFiles {
    /// Contents of `run.json`, if it is readable.
    pub trial: Option<Trial>,
    /// Names of the files that the server sends, with their sizes in bytes.
    pub sizes: Vec<(String, u64)>,
}

#[derive(Template)]
#[template(path = "store/run.html")]
struct Page {
    frame: Frame,
    status: Status,
    path: String,
    subject: String,
    sentence: String,
    report: Option<String>,
    /// Reason why there is no report.
    no_report: &'static str,
    links: Vec<Link>,
    explanation: String,
    repeat: String,
    groups: [Group; 4],
    files: Vec<(Link, String)>,
}

/// Renders the page of a run of the catalog. O(runs).
pub fn render_run(catalog: &Catalog, run: &ListedRun, files: &RunFiles) -> String {
    let site = Site::Served;
    let frame = Frame::new(&clean(&run.line.run_id, 80), catalog, site, &Filter::default());
    let file = |(name, bytes): &(String, u64)| {
        let href = site.file(&format!("{}/{name}", run.path()));
        (Link { text: clean(name, 200), href }, thousands(*bytes))
    };
    rendered(&Page {
        frame: Frame { reloads: run.activity == Activity::Running, ..frame },
        status: run.status(),
        path: clean(&run.path(), 300),
        subject: Subject::of(&run.line).name(),
        sentence: run.sentence(),
        report: site.report(run),
        no_report: match (run.activity, run.has_folder) {
            (Activity::Running, _) => "The run writes its report when it ends.",
            (_, true) => "The folder has no report; tribunal report writes it.",
            (_, false) => "The run's folder was removed, so only its summary is left.",
        },
        links: links(catalog, run),
        explanation: explanation(run),
        repeat: clean(&run.line.repeat, 2_000),
        groups: groups(run, files.trial.as_ref()),
        files: files.sizes.iter().take(FILES_MAX).map(file).collect(),
    })
}

/// Links to comparisons and to related runs.
fn links(catalog: &Catalog, run: &ListedRun) -> Vec<Link> {
    let site = Site::Served;
    let compare = |text: &str, runs: &[&ListedRun]| Link {
        text: text.into(),
        href: Query { runs: runs.iter().map(|it| it.path()).collect(), ..Query::default() }
            .address(&site.page("compare")),
    };
    let earlier = || catalog.runs.iter().rev().skip_while(|it| !std::ptr::eq(*it, run)).skip(1);
    let subject = Subject::of(&run.line);
    let mut links = Vec::new();
    let is_like = |it: &&ListedRun| {
        it.status() == Status::Valid && Subject::of(&it.line) == subject && it.path() != run.path()
    };
    if let Some(valid) = earlier().find(is_like) {
        links.push(compare("Compare with the last valid run of its kind", &[valid, run]));
    }
    let origin = run.line.shrunk_from.as_ref().map(|id| format!("{}runs/{id}", run.place));
    if let Some(origin) = origin.and_then(|path| catalog.run(&path)) {
        links.push(compare("Compare with the run that it was shrunk from", &[origin, run]));
    }
    links.push(compare("Compare with another run", &[run]));
    if let Some(batch) = run.line.batch.clone() {
        let own = Query::of(Filter { batch, search: run.place.clone(), ..Filter::default() });
        links.push(Link { text: "Its batch".into(), href: own.address(&site.page("batches")) });
    }
    links
}
