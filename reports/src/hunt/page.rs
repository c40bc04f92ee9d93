//! Page of a hunt: its findings, and what it has reached.

use askama::Template;
use tribunal_history::{Check, RunLine};

use super::finding::what_happened;
use super::plot::plot;
use super::words::ITEMS_MAX;
use super::{HuntFinding, HuntReport, Night, ProgramReach, time};
use crate::batches::batch::length;
use crate::batches::page::{SCRIPT, STYLE};
use crate::known::{LISTED_MAX, ListedFinding};
use crate::policy::policy;
use crate::run::status::RunStatus;
use crate::text::{capitalised, clean, thousands};
use crate::url::href;

const OWN_STYLE: &str = include_str!("../../assets/hunt.css");

#[derive(Template)]
#[template(path = "hunt.html")]
struct Page {
    policy: String,
    style: String,
    script: &'static str,
    status: RunStatus,
    title: String,
    headline: String,
    sentences: Vec<String>,
    /// Sentences about the search, if findings come first.
    remarks: Vec<String>,
    listed: Vec<[String; 6]>,
    cards: Vec<Card>,
    plot: String,
    reach: String,
    tables: [Table; 6],
}

/// A finding, or a kept run without a verdict.
struct Card {
    status: RunStatus,
    heading: String,
    facts: Vec<(&'static str, String)>,
    href: Option<String>,
    words: String,
    command: (&'static str, String),
}

struct Table {
    title: &'static str,
    aside: &'static str,
    columns: &'static [&'static str],
    rows: Vec<Vec<String>>,
}

fn listed_row(finding: &ListedFinding) -> [String; 6] {
    let ListedFinding { state, title, note, runs, nights } = finding;
    let (first, last) = nights.clone().unwrap_or_default();
    [state.words(), title, &thousands(*runs), &first, &last, note].map(|it| clean(it, 400))
}

impl HuntReport {
    /// Renders one offline HTML page of bounded size. `store` is put before the paths of reports.
    pub fn html(&self, store: &str) -> String {
        let link = |line: &RunLine| Some(href(&format!("{store}{}", line.report.as_ref()?)));
        let of_finding = |finding: &HuntFinding| {
            let words = finding.example.iter().flat_map(|line| &line.words).take(ITEMS_MAX);
            Card {
                status: finding.run_status(),
                heading: capitalised(&finding.heading()),
                facts: finding.facts(self.runs.made),
                href: finding.example.as_ref().and_then(link),
                words: words.map(|line| clean(line, 300)).collect::<Vec<_>>().join("\n"),
                command: ("regression test", finding.test()),
            }
        };
        let others = self.other_runs.iter().map(|line| (line, "Run without a verdict"));
        let known = self.known_runs.iter().map(|line| (line, "Run with a known finding"));
        let others = others.chain(known).take(ITEMS_MAX).map(|(line, heading)| Card {
            status: RunStatus::of_line(line),
            heading: heading.to_owned(),
            facts: vec![("what", clean(&what_happened(line), 300))],
            href: link(line),
            words: String::new(),
            command: ("repeat it", clean(&line.repeat, 2_000)),
        });
        let style = format!("{STYLE}{OWN_STYLE}");
        let (remarks, later) = match self.next_step() {
            Some(_) => (self.warnings(), self.remarks()),
            None => (self.remarks(), Vec::new()),
        };
        let first = [vec![self.effort()], self.untested(), self.lacks(), remarks].concat();
        let page = Page {
            policy: policy(SCRIPT, &style),
            style,
            script: SCRIPT,
            status: self.run_status(),
            title: clean(&self.title, 200),
            headline: self.headline(),
            sentences: first.iter().map(|it| capitalised(it)).collect(),
            remarks: later.iter().map(|it| capitalised(it)).collect(),
            cards: self.shown_findings().into_iter().map(of_finding).chain(others).collect(),
            listed: self.listed.iter().take(LISTED_MAX).map(listed_row).collect(),
            plot: plot(&self.nights),
            reach: self.reach(),
            tables: self.tables(),
        };
        let mut out = String::with_capacity(1 << 16);
        page.render_into(&mut out).expect("invariant: every value of the page can be written");
        out
    }

    fn tables(&self) -> [Table; 6] {
        let night = |it: &Night| {
            let counts = [it.runs, it.new_until(it.runs), it.found.len() as u64].map(thousands);
            [&[clean(&it.id, 100), length(time(it.seconds))][..], &counts].concat()
        };
        let event = |(event, runs): &(String, u64)| vec![clean(event, 200), thousands(*runs)];
        let gate = |row: &Check| {
            let result = match row.passed {
                Some(false) => format!("? {}: {}", row.figure, row.remedy),
                Some(true) => format!("✓ {}", row.figure),
                None => row.figure.clone(),
            };
            vec![clean(&row.name, 200), clean(&result, 600)]
        };
        [
            Table {
                title: "Code that no run entered",
                aside: "the largest parts; each may need an operation, a command or a setting",
                columns: &["Program", "Part", "Functions"],
                rows: self
                    .code
                    .iter()
                    .flat_map(ProgramReach::unentered_rows)
                    .take(ITEMS_MAX)
                    .collect(),
            },
            Table {
                title: "Reached functions",
                aside: "in the largest packages",
                columns: &["Program", "Package", "Functions", "Reached"],
                rows: self
                    .code
                    .iter()
                    .flat_map(ProgramReach::package_rows)
                    .take(ITEMS_MAX)
                    .collect(),
            },
            Table {
                title: "Hunts",
                aside: "the latest, newest first",
                columns: &["Hunt", "Time", "Runs", "Newly reached", "New findings"],
                rows: self.nights.iter().rev().take(ITEMS_MAX).map(night).collect(),
            },
            Table {
                title: "Rarest events",
                aside: "the parts of the system that were tested least",
                columns: &["Event", "Runs"],
                rows: self.rarest_events.iter().take(ITEMS_MAX).map(event).collect(),
            },
            Table {
                title: "Assertions",
                aside: "inside the system, the least tested first",
                columns: &["Assertion", "Result"],
                rows: self.assertions.rows().iter().map(gate).collect(),
            },
            Table {
                title: "Evidence",
                aside: "of all runs together",
                columns: &["Gate", "Result"],
                rows: self.coverage.iter().take(ITEMS_MAX).map(gate).collect(),
            },
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hunt::{CodePart, NotReached};

    #[test]
    fn text_of_the_system_stays_text_in_every_output() {
        let evil = || "<img src=x>\n::error::\x1b[2J".to_owned();
        let (kind, needs, crash_places) = (evil(), evil(), evil());
        let finding = HuntFinding { kind, needs, crash_places, ..HuntFinding::default() };
        let part = || CodePart::new(&evil(), 0, u64::MAX);
        let curve = vec![(u64::MAX, 3), (0, u64::MAX)];
        let report = HuntReport {
            title: evil(),
            exit: 1,
            findings: vec![finding],
            notes: vec![evil()],
            not_reached: Some(NotReached { workloads: vec![evil()], ..NotReached::default() }),
            rarest_events: vec![(evil(), 1)],
            code: vec![ProgramReach::new(part(), vec![part()], vec![part()])],
            nights: vec![Night { started: evil(), runs: u64::MAX, curve, ..Night::default() }],
            ..HuntReport::default()
        };
        assert!(report.html("").contains("img src") && !report.html("").contains("<img"));
        assert!(!report.markdown().replace("\\<", "").contains("<img"));
        assert!(!report.terminal(crate::Style::PLAIN, &str::to_owned).contains('\x1b'));
        assert_eq!(report.annotations().concat().lines().count(), 1);
    }
}
