//! Live runs of a hunt. A new one starts whenever the machine has room, with all that the search
//! has learnt until then.

use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{GateKind, Status, View};

use super::RunningHunt;
use super::round::{Inspection, QUIET, Source, Tried};
use super::search::Candidate;
use super::turns::{Turn, Turns};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::parallel::{Ended, Pool};
use crate::plan::PreparedTest;
use crate::run::sim_summary::summarize;
use crate::run::{FinishedRun, SimSummary, attempt_with};

/// Run as the search has proposed it.
pub(super) type Proposed = (Candidate, PreparedTest);

impl RunningHunt<'_> {
    pub(super) fn search_live(
        &mut self,
        mut pool: Pool<(Turn, Proposed)>,
        mut turns: Turns,
        stop: &InterruptCounter,
    ) -> Result<(), Failure> {
        let mut result = Ok(());
        while result.is_ok() && !self.is_over() {
            if self.goes_on(stop) && turns.taken < self.planned.runs && pool.has_room() {
                let running: Vec<_> = pool.running().filter_map(|it| it.0.target()).collect();
                let round = turns.next_round(self, &running);
                result = round.into_iter().try_for_each(|turn| {
                    match turn.propose(&self.search) {
                        Ok(proposed) => self.start(&mut pool, turn, proposed),
                        Err(failure) => self.take(vec![(turn, Err(failure))])?,
                    }
                    Ok(())
                });
            } else if pool.is_idle() {
                break;
            } else if let Some(Ended { tag: (turn, proposed), result: done }) = pool.wait() {
                let tried = done.map(|done| self.inspect(&turn, proposed, done));
                result = self.take(vec![(turn, tried)]);
            }
        }
        self.report.runs.interrupted += pool.running().count() as u64;
        result
    }

    pub(super) fn start<T>(&mut self, pool: &mut Pool<(T, Proposed)>, tag: T, proposed: Proposed) {
        let (candidate, mut prepared) = proposed;
        // The rest of the run may have a kind of failure that is not known yet.
        prepared.stop_on_violation = !self.planned.keep_going;
        let mut settings = self.planned.fixed.clone();
        // The whole folder of a passed run is removed.
        settings.batch.runs = Some(1);
        let started = (tag, (candidate, prepared.clone()));
        pool.start(started, prepared, move |prepared| attempt_with(prepared, QUIET, &settings));
        let at_once = &mut self.report.runs.most_at_once;
        *at_once = (pool.running().count() as u64).max(*at_once);
    }

    pub(super) fn inspect(&self, turn: &Turn, proposed: Proposed, done: FinishedRun) -> Tried {
        let (candidate, prepared) = proposed;
        let mut inspection = Inspection::of(turn, &prepared, &done.trial, &done.record);
        let assertions = done.assertions(self.context);
        inspection.assertions = AssertionCoverage::of(&assertions);
        inspection.reach.iter_mut().for_each(|it| it.add_assertions(&assertions, &done.trial));
        let mut summary = summarize(&done.trial, &done.record);
        if prepared.system.nodes().max == 1 || self.planned.fixed.nodes == Some(1) {
            pass_without_majority(&mut summary);
        }
        // A node that crashes at its start also fails the set-up, which must not hide the finding.
        if summary.status != Status::Invalid {
            summary.status = done.result().status(View::APART_IN_BATCH);
        }
        let source = Source::Live(Box::new(done));
        Tried { candidate, summary, inspection, source }
    }
}

/// A fault that meets operations but leaves no majority gives its gate no result, because another
/// run should show service under it. On a single node none can, so the operations suffice.
fn pass_without_majority(summary: &mut SimSummary) {
    for gate in &mut summary.shared_gates {
        if matches!(gate.kind(), GateKind::OperationsUnder(_)) {
            gate.passed.get_or_insert(true);
        }
    }
}
