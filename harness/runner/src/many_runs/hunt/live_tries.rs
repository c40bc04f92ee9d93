//! Tries the findings of virtual worlds in real time. The result changes no verdict, because a
//! real machine may seldom have the timing that a failure needs.

use tribunal_history::{Status, View};
use tribunal_reports::hunt::LiveTries;

use super::RunningHunt;
use crate::failure::Failure;
use crate::many_runs::parallel::{
    Deadline, Flow, Limits, Order, Outcome, Pool, Proposal, Series, drive,
};
use crate::observer::BatchPosition;
use crate::one_run::plan::{PreparedTest, Purpose, prepare_from};
use crate::one_run::run::{Violation, run_log};
use crate::one_run::settings::Settings;
use crate::one_run::store::find_run;
use crate::one_run::store::stored::StoredRun;

/// Runs that try one finding.
struct Trying<'a> {
    hunt: &'a RunningHunt<'a>,
    test: PreparedTest,
    failure: &'a Violation,
    started: u64,
    tries: &'a mut LiveTries,
}

impl RunningHunt<'_> {
    /// Uses the first run of each new finding. Its many faults have more chances than the few of
    /// the shrunk run.
    pub(super) fn try_findings_live(&mut self) {
        let Some(cluster) = self.planned.live_cluster else { return };
        for (position, failure, run_id) in self.unshrunk.clone() {
            let mut tries = LiveTries::default();
            cluster.clone_into(&mut tries.cluster);
            if let Err(failure) = self.try_live(&run_id, &failure, &mut tries) {
                tries.remark = failure.message;
            }
            self.report.findings[position].live = Some(tries);
        }
    }

    fn try_live(
        &self,
        id: &str,
        failure: &Violation,
        tries: &mut LiveTries,
    ) -> Result<(), Failure> {
        let cluster = &tries.cluster;
        self.context
            .say(format!("trying it in real time, on cluster {cluster}: {}", failure.kind()));
        // Tries get the time that the search has left, and half of the time for shrinking.
        let end = self.clock.began + self.planned.budget + self.planned.shrink_budget / 2;
        let (_, timed) = Deadline::start(self.context, Limits::interrupting_at(end))?;
        let stop = timed.count_interrupts()?;
        let (folder, trial) = find_run(&self.context.store, id)?;
        let Settings { system, maelstrom, .. } = self.planned.fixed.clone();
        let settings =
            Settings { system, maelstrom, stop_on_violation: true, ..Settings::default() };
        let mut plan = StoredRun { folder, trial }.run_plan(None)?;
        plan.settings.cluster.clone_from(cluster);
        let test = prepare_from(&settings, Some(plan), &timed)?;
        let pool = Pool::new(self.planned.live_jobs, &test, &self.planned.fixed)?;
        let mut trying = Trying { hunt: self, test, failure, started: 0, tries };
        drive(pool, &mut trying, Order::AsEnded, &stop).result?;
        if self.interrupts.is_interrupted() {
            "the hunt was interrupted".clone_into(&mut tries.remark);
        } else if stop.is_interrupted() {
            "the time for live runs was over; raise --shrink-budget".clone_into(&mut tries.remark);
        }
        Ok(())
    }
}

impl Series for Trying<'_> {
    type Tag = ();

    fn next(&mut self, _: &[&()]) -> Option<Proposal<()>> {
        let of = self.hunt.planned.live_runs as u64;
        if self.started == of || self.hunt.interrupts.is_interrupted() {
            return None;
        }
        self.started += 1;
        let failed = self.tries.same + self.tries.other;
        let purpose = Purpose::Try(BatchPosition { number: self.started, of, failed });
        Some(((), Ok(PreparedTest { purpose, ..self.test.clone() })))
    }

    /// Keeps only the first run with the same failure, and the first with another.
    fn ended(&mut self, (): (), outcome: Outcome) -> Result<Flow, Failure> {
        let done = outcome?;
        let context = self.hunt.context;
        let is_same = done.judged().repetition_of(self.failure, &context.known).is_some();
        let status = done.result().status(View::APART_IN_BATCH);
        let count = match status {
            Status::Invalid if is_same => &mut self.tries.same,
            Status::Invalid => &mut self.tries.other,
            Status::Valid => &mut self.tries.passed,
            _ => &mut self.tries.undecided,
        };
        *count += 1;
        if status == Status::Invalid && *count == 1 {
            let line = self.hunt.line(&done);
            run_log::append(context, &line);
            self.tries.kept.push(line.run_id);
        } else {
            done.discard(context);
            if let Some(failure) = done.failure {
                self.tries.remark = failure.message;
            }
        }
        Ok(Flow::GoOn)
    }
}
