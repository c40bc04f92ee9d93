//! Live runs of a hunt. A new one starts whenever the machine has room, with all that the search
//! has learnt until then.

use tribunal_history::{GateKind, Status};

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

/// Run in progress.
pub(super) struct Started {
    turn: Turn,
    candidate: Candidate,
    prepared: PreparedTest,
}

impl RunningHunt<'_> {
    pub(super) fn search_live(
        &mut self,
        mut pool: Pool<Started>,
        mut turns: Turns,
        stop: &InterruptCounter,
    ) -> Result<(), Failure> {
        let mut result = Ok(());
        while result.is_ok() && !self.is_over() {
            if self.goes_on(stop) && turns.taken < self.planned.runs && pool.has_room() {
                let running: Vec<_> = pool.running().filter_map(|it| it.turn.target()).collect();
                let round = turns.next_round(self, &running);
                result = round.into_iter().try_for_each(|turn| self.start(&mut pool, turn));
                let at_once = &mut self.report.runs.most_at_once;
                *at_once = (pool.running().count() as u64).max(*at_once);
            } else if pool.is_idle() {
                break;
            } else if let Some(Ended { tag, result: done }) = pool.wait() {
                let tried = done.map(|done| self.inspect(&tag, done));
                result = self.take(vec![(tag.turn, tried)]);
            }
        }
        self.report.runs.interrupted += pool.running().count() as u64;
        result
    }

    fn start(&mut self, pool: &mut Pool<Started>, turn: Turn) -> Result<(), Failure> {
        let (candidate, mut prepared) = match turn.propose(&self.search) {
            Ok(proposed) => proposed,
            Err(failure) => return self.take(vec![(turn, Err(failure))]),
        };
        // The rest of the run may have a kind of failure that is not known yet.
        prepared.stop_on_violation = !self.planned.keep_going;
        let mut settings = self.planned.fixed.clone();
        // The whole folder of a passed run is removed.
        settings.batch.runs = Some(1);
        let started = Started { turn, candidate, prepared: prepared.clone() };
        pool.start(started, prepared, move |prepared| attempt_with(prepared, QUIET, &settings));
        Ok(())
    }

    fn inspect(&self, started: &Started, done: FinishedRun) -> Tried {
        let Started { turn, candidate, prepared } = started;
        let inspection = Inspection::of(turn, prepared, &done.trial, &done.record);
        let mut summary = summarize(done.trial.clone(), &done.record);
        if prepared.system.nodes().max == 1 || self.planned.fixed.nodes == Some(1) {
            pass_without_majority(&mut summary);
        }
        // A node that crashes at its start also fails the set-up, which must not hide the finding.
        if summary.status != Status::Invalid {
            summary.status = done.status_apart_in_batch();
        }
        let source = Source::Live(Box::new(done));
        Tried { candidate: candidate.clone(), summary, inspection, source }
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
