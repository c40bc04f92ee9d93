//! Released variants of functions, and the facts that released types carry as text.
//!
//! A [`Trial`] can get no further field, so grades are among its health rows, each with one number.

mod names;
pub(crate) mod unsynced;

use tribunal_history::{Check, DetailKind, GateKind, Nanos, NodeId, Record, RunLine, Trial};

use crate::grades::figures::{GradeFigures, PERCENTILES};
use crate::grades::traffic::Counts;
use crate::render_graded_html;

/// Whether a count of a hunt is about a violation that the claim allows.
pub(crate) fn names_expected(text: &str) -> bool {
    text.ends_with(" (expected)")
}

/// Beginning of the line in a finding's details that says which operation was repeated.
pub const APPLIED_TWICE: &str = DetailKind::AppliedTwice.prefix();

/// Beginning of the names of the rows with grades.
const GRADE: &str = "grade ";
/// Number of words by which crashes are told apart. A line may be cut after some more.
const PATTERN_WORDS_MAX: usize = 20;
/// Grade with the value of a violation. The remedy of its row tells the value's way.
const BLAMED: &str = "blamed-value";

/// Renders a run as one offline HTML page: [`render_graded_html`] without log lines and grades.
pub fn render_html(trial: &Trial, record: &Record) -> String {
    render_graded_html(trial, record, &[], None)
}

/// As [`render_html`]. The timeline also shows these lines of the nodes' logs, each at its time.
pub fn render_html_with_logs(
    trial: &Trial,
    record: &Record,
    log_lines: &[(Nanos, NodeId, String)],
) -> String {
    render_graded_html(trial, record, log_lines, None)
}

/// Entry of [`RunLine::missed_thresholds`].
pub(crate) fn missed_entry(threshold: &str, figure: &str) -> String {
    format!("{threshold}: {figure}")
}

/// Thresholds that a run missed, each as the threshold and the measured figure.
pub(crate) fn missed(line: &RunLine) -> impl Iterator<Item = (&str, &str)> {
    line.missed_thresholds.iter().map(|it| it.split_once(": ").unwrap_or((it, "")))
}

/// Label of an operation without the remark that a proof has added, and whether that remark says
/// that the operation stands for several.
pub(crate) fn without_remark(label: &str) -> (&str, bool) {
    match label.rsplit_once(" (") {
        Some((plain, "and others like it)")) => (plain, true),
        Some((plain, remark)) if remark.ends_with(" matter)") => (plain, false),
        _ => (label, false),
    }
}

/// Families of faults that the figure of the claim's failed gate names.
pub(crate) fn families_outside(figure: &str) -> Option<&str> {
    figure.strip_prefix("outside the claim: ")
}

/// Whether the label of a message in a virtual world has only its size.
pub(crate) fn is_unreadable(label: &str) -> bool {
    label.split_once(' ').is_some_and(|(size, unit)| {
        size.parse::<u64>().is_ok() && ["byte", "bytes"].contains(&unit)
    })
}

/// Whether a health row only carries a fact for the first lines of a result, and checks nothing.
pub(crate) fn is_of_headline(row: &Check) -> bool {
    matches!(row.kind(), GateKind::Complaint | GateKind::OwnError | GateKind::ErrorRemedy)
}

/// Words of a crash's sentence before its complaint.
pub(crate) const LOGGED: &str = ", and logged";

/// Complaint in the sentence of a crashed run, without the words that differ between runs with the
/// same crash. Empty for other runs.
pub(crate) fn crash_pattern(line: &RunLine) -> String {
    let complaint = line.sentence.split_once(LOGGED).map_or("", |it| it.1);
    let complaint = complaint.rsplit_once(" (with ").map_or(complaint, |it| it.0);
    let words = complaint.split(' ').filter(|it| !it.contains(|sign: char| sign.is_ascii_digit()));
    words.take(PATTERN_WORDS_MAX).collect::<Vec<_>>().join(" ")
}

/// Beginning of the summary of `linearizable` if it counts several wrong keys.
pub(crate) fn wrong_keys(summary: &str) -> Option<&str> {
    summary.split_once(": ").map(|it| it.0).filter(|it| it.ends_with("keys are not linearizable"))
}

pub(crate) fn is_grade(row: &Check) -> bool {
    row.name.starts_with(GRADE)
}

/// Whether a threshold limits a grade. Its remedy is then an explanation.
pub(crate) fn limits_grade(threshold: &Check) -> bool {
    ["msgs-per-op", "stable-", "availability"].iter().any(|name| threshold.name.starts_with(name))
}

impl GradeFigures {
    /// Rows for [`Trial::health`]. Sums and ratios are there only for the users' scripts.
    pub(crate) fn to_rows(&self) -> Vec<Check> {
        let row =
            |name: &str, figure: String| GateKind::Other(format!("{GRADE}{name}")).row(figure);
        let mut rows = Vec::new();
        let mut add = |name: &str, part: u64, whole: u64| {
            rows.extend((whole > 0).then(|| row(name, (part as f64 / whole as f64).to_string())));
        };
        for (suffix, (ok, all)) in [("", self.available), ("-partitioned", self.partitioned)] {
            add(&format!("operations{suffix}"), all, 1);
            add(&format!("ok{suffix}"), ok, 1);
            add(&format!("availability{suffix}"), ok, all);
        }
        for ((name, _), latency) in PERCENTILES.into_iter().zip(self.latencies) {
            let Some(latency) = latency else { continue };
            add(&format!("stable-{name}"), latency, 1);
        }
        if let Some((stale, stable)) = self.stale {
            add("stable-count", stable, 1);
            add("stale-count", stale, 1);
        }
        if let Some((servers, clients)) = self.messages {
            let all = servers.and(clients);
            for (class, counts) in [("all", all), ("clients", clients), ("servers", servers)] {
                add(&format!("{class}-sent"), counts.sent, 1);
                add(&format!("{class}-received"), counts.received, 1);
            }
            add("msgs-per-op", servers.sent, self.available.1);
            add("all-msgs-per-op", all.sent, self.available.1);
        }
        if let Some((value, story)) = &self.blamed {
            rows.push(Check { remedy: story.clone(), ..row(BLAMED, value.to_string()) });
        }
        rows
    }

    pub(crate) fn from_rows(rows: &[Check]) -> GradeFigures {
        let row = |name: &str| rows.iter().find(|row| row.name.strip_prefix(GRADE) == Some(name));
        let get = |name: &str| row(name)?.figure.parse::<u64>().ok();
        let pair = |first: &str, second: &str| get(first).zip(get(second));
        let counts = |class: &str| {
            let (sent, received) = pair(&format!("{class}-sent"), &format!("{class}-received"))?;
            Some(Counts { sent, received })
        };
        GradeFigures {
            available: pair("ok", "operations").unwrap_or_default(),
            partitioned: pair("ok-partitioned", "operations-partitioned").unwrap_or_default(),
            latencies: PERCENTILES.map(|(name, _)| get(&format!("stable-{name}"))),
            stale: pair("stale-count", "stable-count"),
            messages: counts("servers").zip(counts("clients")),
            blamed: get(BLAMED).zip(row(BLAMED).map(|row| row.remedy.clone())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_grades_survive_a_round_trip() {
        let file =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../fixtures/later-formats/graded/run.json");
        let trial: Trial = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
        let mut figures = GradeFigures::from_rows(&trial.health);
        assert_eq!(figures.to_rows(), Vec::from_iter(trial.health.into_iter().filter(is_grade)));
        figures.blamed = Some((7, "The value 7 was lost.".into()));
        assert_eq!(GradeFigures::from_rows(&figures.to_rows()).blamed, figures.blamed);
    }
}
