//! Tries the findings of virtual worlds in real time. The result changes no verdict, because a
//! real machine may seldom have the timing that a failure needs.

use tribunal_engine::RunFolder;
use tribunal_history::{Status, View};
use tribunal_reports::hunt::LiveTries;

use super::RunningHunt;
use super::round::QUIET;
use crate::failure::Failure;
use crate::parallel::Pool;
use crate::plan::prepare_from;
use crate::run::{FailureKind, FinishedRun, Strictness, reproduce, run_log, timed_failures};
use crate::settings::Settings;
use crate::store::stored::StoredRun;
use crate::store::{discard, find_run};

impl RunningHunt<'_> {
    /// Uses the first run of each new finding. Its many faults have more chances than the few of
    /// the shrunk run.
    pub(super) fn try_findings_live(&mut self) {
        let Some(cluster) = self.planned.live_cluster else { return };
        let latest = RunFolder::find(&self.context.store, "latest");
        for (position, kind, run_id) in self.unshrunk.clone() {
            let mut tries = LiveTries::default();
            cluster.clone_into(&mut tries.cluster);
            if let Err(failure) = self.try_live(&run_id, &kind, &mut tries) {
                tries.remark = failure.message;
            } else if self.interrupts.is_interrupted() {
                "the hunt was interrupted".clone_into(&mut tries.remark);
            }
            self.report.findings[position].live = Some(tries);
        }
        // Only the shortcut is lost if this fails.
        let _ = latest.map(|latest| latest.make_latest(&self.context.store));
    }

    fn try_live(&self, id: &str, kind: &FailureKind, tries: &mut LiveTries) -> Result<(), Failure> {
        self.context.say(format!("trying it in real time, on cluster {}: {kind}", tries.cluster));
        let (folder, trial) = find_run(&self.context.store, id)?;
        let Settings { system, maelstrom, .. } = self.planned.fixed.clone();
        let settings =
            Settings { system, maelstrom, stop_on_violation: true, ..Settings::default() };
        let mut plan = StoredRun { folder, trial }.run_plan(None)?;
        plan.settings.cluster.clone_from(&tries.cluster);
        let test = prepare_from(&settings, Some(plan), self.context)?;
        let (mut pool, mut started) = (Pool::new(self.planned.live_jobs, &test)?, 0);
        loop {
            let is_wanted = started < self.planned.live_runs && !self.interrupts.is_interrupted();
            if is_wanted && pool.has_room() {
                started += 1;
                let mut settings = self.planned.fixed.clone();
                // The whole folder of a passed run is removed.
                settings.batch.runs = Some(1);
                pool.start((), test.clone(), move |test| reproduce(test, QUIET, &settings));
            } else if pool.is_idle() {
                return Ok(());
            } else if let Some(ended) = pool.wait() {
                self.count_try(&ended.result?, kind, tries);
            }
        }
    }

    /// Keeps only the first run with the same failure, and the first with another.
    fn count_try(&self, done: &FinishedRun, kind: &FailureKind, tries: &mut LiveTries) {
        let is_same = |it: &FailureKind| !it.is_expected && it.is_same(kind, Strictness::Property);
        let is_same = timed_failures(&done.trial).iter().any(|it| is_same(&it.0));
        let status = done.result().status(View::APART_IN_BATCH);
        let count = match status {
            Status::Invalid if is_same => &mut tries.same,
            Status::Invalid => &mut tries.other,
            Status::Valid => &mut tries.passed,
            _ => &mut tries.undecided,
        };
        *count += 1;
        if status == Status::Invalid && *count == 1 {
            let line = self.line(done);
            run_log::append(self.context, &line);
            tries.kept.push(line.run_id);
        } else {
            done.failure.iter().for_each(|failure| tries.remark.clone_from(&failure.message));
            discard(self.context, &done.trial.run_id);
        }
    }
}
