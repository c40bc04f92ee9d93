//! Page with two runs side by side and their differences marked.

use askama::Template;
use tribunal_history::Trial;

use super::catalog::{Activity, Catalog, ListedRun};
use super::filter::Filter;
use super::frame::{Frame, rendered};
use super::query::Query;
use super::run_facts::{Fact, Group, explanation, groups};
use super::site::Site;
use super::status::Status;
use crate::text::{clean, listed};

/// Maximum number of settings that the headline names.
const NAMED_MAX: usize = 6;

/// Run to compare.
#[derive(Clone, Copy, Debug)]
pub struct ComparedRun<'a> {
    /// The run.
    pub run: &'a ListedRun,
    /// Contents of its `run.json`, if the file is readable.
    pub trial: Option<&'a Trial>,
}

struct Side {
    letter: char,
    status: Status,
    id: String,
    sentence: String,
    explanation: String,
    page: Option<String>,
    report: Option<String>,
}

struct Row {
    name: String,
    texts: [String; 2],
    differs: bool,
    /// Change of a figure from A to B, such as `+12 %`.
    change: String,
}

struct Table {
    title: &'static str,
    rows: Vec<Row>,
    differences: usize,
}

#[derive(Template)]
#[template(path = "store/comparison.html")]
struct Page {
    frame: Frame,
    headline: String,
    lead: String,
    swap: String,
    sides: Vec<Side>,
    tables: Vec<Table>,
}

/// Renders two runs of a served catalog side by side.
pub fn render_comparison(catalog: &Catalog, runs: [ComparedRun<'_>; 2]) -> String {
    let site = Site::Served;
    // A fact that only one `run.json` could give is not a difference between the runs.
    let has_trials = runs.iter().all(|it| it.trial.is_some());
    let [a, b] = runs.map(|it| groups(it.run, it.trial.filter(|_| has_trials)));
    let tables: Vec<Table> = a.iter().zip(&b).map(|(a, b)| table(a, b)).collect();
    let side = |(compared, letter): (&ComparedRun<'_>, char)| Side {
        letter,
        status: compared.run.status(),
        id: clean(&compared.run.line.run_id, 80),
        sentence: compared.run.sentence(),
        explanation: explanation(compared.run),
        page: site.run(compared.run),
        report: site.report(compared.run),
    };
    let swapped: Vec<_> = runs.iter().rev().map(|it| it.run.path()).collect();
    let frame = Frame::new("Comparison", catalog, site, &Filter::default());
    let reloads = runs.iter().any(|it| it.run.activity == Activity::Running);
    rendered(&Page {
        frame: Frame { reloads, ..frame },
        headline: headline(runs.map(|it| it.run.status())),
        lead: lead(&tables[0], has_trials),
        swap: Query { runs: swapped, ..Query::default() }.address(&site.page("compare")),
        sides: runs.iter().zip(['A', 'B']).map(side).collect(),
        tables: tables.into_iter().filter(|table| !table.rows.is_empty()).collect(),
    })
}

fn headline(statuses: [Status; 2]) -> String {
    let [a, b] = statuses.map(|status| match status {
        Status::HarnessError => "a harness error",
        status => status.name(),
    });
    if a == b { format!("A is {a}, and so is B") } else { format!("A is {a}, B is {b}") }
}

/// Sentence about the settings that differ.
fn lead(settings: &Table, has_trials: bool) -> String {
    let different = settings.rows.iter().filter(|row| row.differs);
    let mut names: Vec<String> = different.take(NAMED_MAX).map(|row| row.name.clone()).collect();
    if settings.differences > NAMED_MAX {
        names.push(format!("{} more", settings.differences - NAMED_MAX));
    }
    let sentence = match names.as_slice() {
        [] => "The settings are equal.".to_owned(),
        names => format!("The settings differ in {}.", listed(names)),
    };
    match has_trials {
        true => sentence,
        false => format!("{sentence} A run has no folder, so only the summaries are compared."),
    }
}

fn table(a: &Group, b: &Group) -> Table {
    let only_in_b = b.facts.iter().filter(|fact| find(a, &fact.name).is_none());
    let row = |fact: &Fact| {
        let facts = [find(a, &fact.name), find(b, &fact.name)];
        let texts = facts.map(|fact| fact.map_or("–".to_owned(), |fact| fact.text.clone()));
        let differs = texts[0] != texts[1];
        let change = match facts.map(|fact| fact?.figure) {
            [Some(from), Some(to)] if differs => change(from, to),
            _ => String::new(),
        };
        Row { name: fact.name.clone(), texts, differs, change }
    };
    let rows: Vec<Row> = a.facts.iter().chain(only_in_b).map(row).collect();
    Table { title: a.title, differences: rows.iter().filter(|row| row.differs).count(), rows }
}

fn find<'a>(group: &'a Group, name: &str) -> Option<&'a Fact> {
    group.facts.iter().find(|fact| fact.name == name)
}

/// Relative change of a figure; empty if the figure was 0.
fn change(from: u64, to: u64) -> String {
    let ratio = to as f64 / from as f64;
    let percent = (ratio - 1.0) * 100.0;
    match from {
        0 => String::new(),
        _ if ratio >= 3.0 => format!("× {ratio:.1}"),
        _ if percent.abs() < 10.0 => format!("{percent:+.1} %").replace('-', "−"),
        _ => format!("{percent:+.0} %").replace('-', "−"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_relative_to_the_first_figure() {
        let changes = [(200, 100), (100, 150), (1_000, 1_004), (10, 45), (0, 5)];
        let changes = changes.map(|(from, to)| change(from, to));
        assert_eq!(changes, ["−50 %", "+50 %", "+0.4 %", "× 4.5", ""]);
    }
}
