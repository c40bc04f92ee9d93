//! Known findings in a hunt: they are counted, and neither end it nor get a regression test.

use tribunal_history::{Status, Verdict};
use tribunal_reports::hunt::HuntFinding;
use tribunal_reports::known::ListedFinding;

use super::RunningHunt;
use super::round::Source;
use crate::failure::Failure;
use crate::one_run::run::SimSummary;

/// Largest number of runs that are kept for known findings.
const KEPT_MAX: usize = 20;
/// Number of listed findings from which new ones are left out.
const LISTED_MAX: usize = 200;

impl RunningHunt<'_> {
    /// Adds the findings of a run to the list. Returns whether the list lacked one.
    pub(super) fn list_findings(&mut self, summary: &SimSummary) -> bool {
        if summary.is_known && summary.verdict == Some(Verdict::Invalid) {
            self.report.status = Status::Invalid.code();
        }
        // Runs without the known violation say nothing about what it hides.
        if self.report.coverage.is_empty() {
            self.report.coverage.extend(summary.unsearched.clone());
        }
        let (list, started) = (&mut self.report.listed, &self.night.started);
        let before = list.len();
        for sighting in
            summary.sightings.iter().filter(|it| it.note.is_some() || before < LISTED_MAX)
        {
            ListedFinding::of(sighting.clone(), started).add_to(list);
        }
        list.len() > before
    }

    /// Counts a run that passes apart from known findings, and keeps it if it `is_first` with one.
    ///
    /// # Errors
    /// If the run cannot be stored.
    pub(super) fn count_known(
        &mut self,
        source: Source,
        summary: &SimSummary,
        is_first: bool,
    ) -> Result<(), Failure> {
        self.report.runs.invalid += 1;
        self.report.runs.known += 1;
        if is_first && self.report.known_runs.len() < KEPT_MAX {
            let (_, line) = self.keep(source, summary)?;
            self.report.known_runs.push(line);
        } else {
            self.discard(source);
        }
        Ok(())
    }

    /// Whether entries cover an earlier finding. Its test rests until they are removed.
    pub(super) fn has_become_known(&self, finding: &HuntFinding) -> bool {
        let is_covered = |it| self.context.known.covering(it).next().is_some();
        !finding.signatures.is_empty() && finding.signatures.iter().all(is_covered)
    }
}
