//! A hunt as text: for a terminal, as Markdown, and as annotations.

use tribunal_history::Status;

use super::finding::what_happened;
use super::{FindingState, HuntFinding, HuntReport, Night, NotReached, ProgramReach, time};
use crate::batches::batch::length;
use crate::batches::markdown::push_coverage;
use crate::ci::annotations::{ERRORS_MAX, error};
use crate::known::{LISTED_MAX, ListedFinding, Novelty};
use crate::run::markdown::{escaped, fenced};
use crate::run::status::RunStatus;
use crate::text::{capitalised, clean, counted, listed, thousands};
use crate::{Screen, Style};

/// Largest number of findings, of remarks, and of rows of a table that an output shows.
pub(super) const ITEMS_MAX: usize = 60;
/// Largest number of anomalies in a headline.
const NAMED_MAX: usize = 3;

impl HuntReport {
    /// Short line about a hunt that is running.
    pub fn progress(&self, night: &Night) -> String {
        let (runs, found) = (counted(night.runs, "run", "runs"), self.failing().count());
        let reached = thousands(night.reached_at(night.runs));
        format!("{runs}  {} {reached} reached  {found} found", night.bars())
    }

    /// Text for a terminal. `link` gives the address of a report from its stored path.
    pub fn terminal(&self, style: Style, link: &dyn Fn(&str) -> String) -> String {
        self.on_screen(Screen::file(style, true), link)
    }

    /// As [`HuntReport::terminal`]. Beside findings, the figures of the search are details.
    pub fn on_screen(&self, screen: Screen, link: &dyn Fn(&str) -> String) -> String {
        let (status, style) = (self.run_status(), screen.style);
        let title = style.paint("strong", &clean(&self.title, 200));
        let mut out = format!("{}  {title}\n\n", style.paint(status.class(), status.word()));
        let is_brief = !screen.is_verbose && self.failing().next().is_some();
        let effort = if is_brief { String::new() } else { format!(": {}", self.effort()) };
        out += &screen.lines("  ", &(self.headline() + &effort));
        out.extend(self.untested().iter().map(|it| screen.painted("unknown", "  ", it)));
        out.extend(self.listed_lines().map(|it| screen.lines("  ", &it)));
        out.push('\n');
        let start = |label: &str| format!("    {:9} ", format!("{label}:"));
        for finding in self.shown_findings() {
            out += &screen.painted(finding.run_status().class(), "  ", &finding.heading());
            let facts =
                if is_brief { finding.first_facts() } else { finding.facts(self.runs.made) };
            out.extend(facts.iter().map(|(label, text)| screen.lines(&start(label), text)));
            let report = finding.example.as_ref().and_then(|line| line.report.as_deref());
            out.extend(report.map(|path| format!("{}{}\n", start("report"), link(path))));
            out += &format!("{}{}\n\n", start("test"), finding.test());
        }
        for line in self.other_runs.iter().take(ITEMS_MAX).filter(|_| !is_brief) {
            let mark = format!("  {} ", RunStatus::of_line(line).mark());
            out += &screen.lines(&mark, &clean(&what_happened(line), 300));
            out.extend(
                line.report.as_deref().map(|it| format!("{}{}\n", start("report"), link(it))),
            );
        }
        out.extend(self.lacks().iter().map(|it| screen.painted("unknown", "  ", it)));
        if !is_brief {
            let bars = self.nights.iter().find(|it| it.id == self.id).map(|it| it.bars() + " ");
            out += &screen.fact("reached", &(bars.unwrap_or_default() + &self.reach()));
        }
        let remarks = if is_brief { self.warnings() } else { self.remarks() };
        out.extend(remarks.iter().map(|remark| screen.lines("  ", &format!("({remark})"))));
        out
    }

    /// Advice to the reader of a hunt that has findings; `None` otherwise.
    pub fn next_step(&self) -> Option<&'static str> {
        self.failing().next().map(|_| "read the finding's report; after a fix, run its test")
    }

    /// Summary as Markdown. Text of the system under test cannot become markup.
    pub fn markdown(&self) -> String {
        let (status, title) = (self.run_status(), escaped(&clean(&self.title, 200)));
        let mut out = format!("### {} {}: {title}\n\n", status.mark(), status.word());
        out += &format!("**{}**\n\n{}.\n\n", escaped(&self.headline()), self.effort());
        out.extend(self.untested().iter().map(|it| format!("{}.\n\n", escaped(&capitalised(it)))));
        out.extend(self.listed_lines().map(|it| format!("- {}\n\n", escaped(&it))));
        for finding in self.shown_findings() {
            out += &format!(
                "#### {} {}\n\n",
                finding.run_status().mark(),
                escaped(&finding.heading())
            );
            for (label, text) in finding.facts(self.runs.made) {
                out += &format!("- {label}: {}\n", escaped(&text));
            }
            out += &format!("\n{}\n", fenced(&finding.test()));
        }
        push_coverage(&mut out, &self.as_batch());
        out += &format!("Reached {}.\n\n", escaped(&self.reach()));
        out.extend(self.remarks().iter().map(|remark| format!("{}\n\n", escaped(remark))));
        out
    }

    /// Workflow commands for GitHub: an error for each finding, or one for another nonzero exit.
    pub fn annotations(&self) -> Vec<String> {
        let exit = Status::of_code(self.exit);
        let title = format!("{} {}", RunStatus::from(exit).word(), clean(&self.title, 200));
        let of_finding = |finding: &HuntFinding| {
            let mut text = finding.heading();
            text.extend(
                finding.facts(self.runs.made).iter().map(|it| format!("\n{}: {}", it.0, it.1)),
            );
            error(&title, &format!("{text}\ntest: {}", finding.test()))
        };
        let reasons = [vec![self.headline()], self.lacks(), self.remarks()].concat();
        match exit {
            Status::Valid => Vec::new(),
            Status::Invalid => self.failing().take(ERRORS_MAX).map(of_finding).collect::<Vec<_>>(),
            _ => vec![error(&title, &reasons.join("\n"))],
        }
    }

    fn listed_lines(&self) -> impl Iterator<Item = String> {
        self.listed.iter().take(LISTED_MAX).map(ListedFinding::sentence)
    }

    fn has_only_known(&self) -> bool {
        self.listed.iter().any(|it| it.state == Novelty::Known)
            && self.runs.invalid == self.runs.known
            && self.failing().next().is_none()
            && !self.has_unconfirmed()
    }

    fn failing(&self) -> impl Iterator<Item = &HuntFinding> {
        self.findings.iter().filter(|finding| finding.fails())
    }

    /// The findings: first the new ones, then those that fail again.
    pub(super) fn shown_findings(&self) -> Vec<&HuntFinding> {
        let mut all: Vec<_> = self.findings.iter().collect();
        all.sort_by_key(|it| (!it.fails(), it.state != FindingState::New));
        all.truncate(ITEMS_MAX);
        all
    }

    pub(super) fn headline(&self) -> String {
        let runs = counted(self.runs.made, "run", "runs");
        let found = self.failing().count() as u64;
        let has_expected = self.counted.iter().any(|it| crate::released::names_expected(&it.0));
        let violation = if has_expected { "unexpected violation" } else { "violation" };
        let mut sentence = match self.run_status() {
            _ if self.has_only_known() && self.exit == 0 => {
                format!("Only known findings in {runs}")
            }
            _ if self.has_only_known() => {
                format!("Not everything was tested. Only known findings in {runs}")
            }
            RunStatus::Invalid if found == 0 && self.has_unconfirmed() => {
                format!("A violation is unconfirmed after {runs}")
            }
            RunStatus::Invalid if self.runs.made == 0 => {
                counted(found, "earlier finding fails again", "earlier findings fail again")
            }
            RunStatus::Invalid => {
                let mut names: Vec<_> = self.failing().map(HuntFinding::anomaly).collect();
                names.sort();
                names.dedup();
                let names = bounded(names);
                format!("{} in {runs}{names}", counted(found, "finding", "findings"))
            }
            RunStatus::Valid => format!("No {violation} found in {runs}"),
            _ if self.has_unconfirmed() => format!("A violation is unconfirmed after {runs}"),
            _ if self.runs.valid == 0 => format!("Nothing was tested conclusively in {runs}"),
            _ => format!("Not everything was tested. No {violation} found in {runs}"),
        };
        if self.runs.harness > 0 {
            sentence += &format!("; {} ended with an error", thousands(self.runs.harness));
        }
        if self.runs.unknown > 0 {
            sentence += &format!("; {} unknown", counted(self.runs.unknown, "is", "are"));
        }
        sentence
    }

    pub(super) fn effort(&self) -> String {
        let operations = counted(self.operations, "operation", "operations");
        let (faults, took) = (counted(self.faults, "fault", "faults"), length(time(self.seconds)));
        let mut words = match self.runs.made {
            0 => format!("the search completed no run in {took}"),
            _ => format!("{operations} under {faults} in {took}"),
        };
        if self.runs.most_at_once > 1 {
            words += &format!(", up to {} runs at once", self.runs.most_at_once);
        }
        if self.runs.interrupted > 0 {
            let runs = counted(self.runs.interrupted, "further run was", "further runs were");
            words += &format!("; {runs} cut short");
        }
        words
    }

    /// Sentences about what the hunt did not reach. A failed hunt ends early, and needs none.
    pub(super) fn untested(&self) -> Vec<String> {
        let went_on = self.run_status() != RunStatus::Invalid || self.has_only_known();
        let lists = self.not_reached.as_ref().filter(|_| went_on);
        lists.map(NotReached::sentences).unwrap_or_default()
    }

    pub(super) fn reach(&self) -> String {
        let sorts = self.reached.iter().filter(|(_, count)| *count > 0).take(ITEMS_MAX);
        let sorts: Vec<String> = sorts
            .map(|(sort, count)| format!("{} {}", thousands(*count), clean(sort, 60)))
            .collect();
        let sorts = if sorts.is_empty() { "nothing".to_owned() } else { sorts.join(", ") };
        format!("{sorts}; {} kept to vary", counted(self.kept as u64, "run is", "runs are"))
    }

    /// Failed gates with their remedies.
    pub(super) fn lacks(&self) -> Vec<String> {
        let failed = self.coverage.iter().filter(|row| row.passed == Some(false)).take(ITEMS_MAX);
        failed
            .map(|it| clean(&format!("{} ? {}: {}", it.name, it.figure, it.remedy), 600))
            .collect()
    }

    /// Remarks about shards that are missing.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.missing.iter().take(ITEMS_MAX).map(|it| clean(it, 600)).collect()
    }

    pub(super) fn remarks(&self) -> Vec<String> {
        let mut all: Vec<String> = self.missing.iter().chain(&self.notes).cloned().collect();
        all.extend(self.code.iter().map(ProgramReach::sentence));
        all.extend(self.assertions.summary().map(|it| format!("{}: {}", it.name, it.figure)));
        let hidden = self.findings.len().saturating_sub(ITEMS_MAX);
        all.extend((hidden > 0).then(|| format!("{hidden} more findings are in hunt.json")));
        all.extend(
            self.counted.iter().map(|it| format!("{}: {}", it.0, counted(it.1, "run", "runs"))),
        );
        all.truncate(ITEMS_MAX);
        let digest = self.digest.as_ref().filter(|_| self.runs.made > 0);
        all.extend(digest.map(|digest| format!("digest of all traces {digest}")));
        all.iter().map(|remark| clean(remark, 600)).collect()
    }
}

/// End of a headline with the first of these anomalies.
fn bounded(mut names: Vec<String>) -> String {
    if names.len() > NAMED_MAX {
        names.truncate(NAMED_MAX);
        names.push("others".into());
    }
    if names.is_empty() { String::new() } else { format!(": {}", listed(&names)) }
}
