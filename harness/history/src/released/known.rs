//! Stored form of the comparison with the known findings. The released types cannot get a field, so
//! a trial has it in health rows, and a log line in points. No other code knows that.

use crate::{Check, Finding, Point, RunLine, Status, Trial, Verdict};

const KNOWN: &str = "known finding";
const NEW: &str = "new finding";
const APART: &str = "exit code apart from known findings";
const UNSEARCHED: &str = "known findings may hide others";
const WORSE: &str = "worse than a known finding";
const KNOWN_DETAIL: &str = "this is a known finding";

/// A finding that a run had. Runs have none unless a file of known findings was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sighting {
    /// Title of the entry, or of the signature if there is no entry.
    pub title: String,
    /// Note of the entry; `None` for a new finding.
    pub note: Option<String>,
}

impl Sighting {
    fn read(kind: &str, title: &str, note: &str) -> Option<Sighting> {
        let note = || (kind == KNOWN).then(|| note.to_owned());
        [KNOWN, NEW].contains(&kind).then(|| Sighting { title: title.to_owned(), note: note() })
    }

    fn parts(self) -> (String, String, String) {
        let kind = if self.note.is_some() { KNOWN } else { NEW };
        (kind.to_owned(), self.title, self.note.unwrap_or_default())
    }

    /// Sightings of a run.
    pub fn of_trial(trial: &Trial) -> impl Iterator<Item = Sighting> {
        trial.health.iter().filter_map(|it| Sighting::read(&it.name, &it.figure, &it.remedy))
    }

    /// Sightings of the run with this log line.
    pub fn of_line(line: &RunLine) -> impl Iterator<Item = Sighting> {
        line.points.iter().filter_map(|it| Sighting::read(&it.kind, &it.name, &it.words))
    }

    /// Form for [`Trial::health`].
    pub fn into_row(self) -> Check {
        let (name, figure, remedy) = self.parts();
        Check { name, passed: None, figure, remedy, shared: false }
    }

    /// Form for [`RunLine::points`].
    pub fn into_point(self) -> Point {
        let (kind, name, words) = self.parts();
        Point { name, verdict: Verdict::Valid, kind, words }
    }
}

/// Whether an entry covers this violation.
pub fn is_known(finding: &Finding) -> bool {
    finding.details.iter().any(|line| line == KNOWN_DETAIL)
}

/// Records that an entry covers this violation.
pub fn mark_known(finding: &mut Finding) {
    finding.details.push(KNOWN_DETAIL.to_owned());
}

/// Details of a finding without that record.
pub fn unmarked_details(finding: &Finding) -> Vec<&str> {
    finding.details.iter().map(String::as_str).filter(|line| *line != KNOWN_DETAIL).collect()
}

/// Removes these records from all violations of a run.
pub fn unmark_known(trial: &mut Trial) {
    trial.findings.iter_mut().for_each(|it| it.details.retain(|line| line != KNOWN_DETAIL));
}

/// Status of a run apart from its violations; `None` unless it has some, and all are known.
pub fn status_apart(line: &RunLine) -> Option<Status> {
    let point = line.points.iter().find(|point| point.kind == APART)?;
    point.words.parse().ok().map(Status::of_code)
}

/// Records the result of [`status_apart`].
pub fn set_status_apart(line: &mut RunLine, status: Status) {
    line.points.push(point(APART, status.code().to_string()));
}

/// Whether the search behind the known violations of a run was incomplete.
pub fn is_unsearched(line: &RunLine) -> bool {
    line.points.iter().any(|point| point.kind == UNSEARCHED)
}

/// Records the result of [`is_unsearched`].
pub fn mark_unsearched(line: &mut RunLine) {
    line.points.push(point(UNSEARCHED, String::new()));
}

fn point(kind: &str, words: String) -> Point {
    Point { name: kind.into(), verdict: Verdict::Valid, kind: kind.into(), words }
}

/// Records that the first violation is new only by the damage or the course of its run.
pub fn mark_worse_than_known(trial: &mut Trial) {
    let (figure, remedy) = Default::default();
    trial.health.push(Check { name: WORSE.into(), passed: None, figure, remedy, shared: false });
}

/// See [`mark_worse_than_known`].
pub fn is_worse_than_known(trial: &Trial) -> bool {
    trial.health.iter().any(|row| row.name == WORSE)
}

/// Whether a point of this kind, or a row of this name, is one of this module, and no check.
pub fn is_of_comparison(kind: &str) -> bool {
    [KNOWN, NEW, APART, UNSEARCHED, WORSE].contains(&kind)
}
