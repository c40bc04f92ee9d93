//! Oracle that runs candidates on a live cluster, or in virtual worlds.

use tribunal_history::known::Sighting;
use tribunal_history::{RunPlan, Status, Trial, Verdict, View};

use super::{Answer, Effort, FailedRun, Oracle, Stopped};
use crate::failure::Failure;
use crate::many_runs::parallel::{Ended, Pool};
use crate::observer::BatchPosition;
use crate::one_run::context::Context;
use crate::one_run::known::KnownFindings;
use crate::one_run::plan::{PreparedTest, Purpose, prepare_from};
use crate::one_run::run::{FailureKind, FinishedRun, JudgedRun, Violation, failure_kinds};
use crate::one_run::settings::Settings;

/// Number of harness errors in a row that ends shrinking.
const ERRORS_MAX: u32 = 3;

/// Runs candidates side by side, and removes their folders.
pub(in crate::many_runs::shrink) struct LiveRuns<'a> {
    context: &'a Context,
    settings: Settings,
    /// Each run has its ticket and its candidate.
    pool: Pool<(u64, RunPlan)>,
    /// Tickets of candidates that the system cannot run, which therefore do not fail.
    refused: Vec<u64>,
    /// Number of harness errors since the last run with a result.
    errors: u32,
    effort: Effort,
    /// Error that ended the runs.
    fatal: Option<Failure>,
    /// The last failed run of each candidate. One of them becomes the result.
    examples: Vec<(RunPlan, FinishedRun)>,
    is_virtual: bool,
    failed: u64,
}

/// Times and targets of a live run, if it fails in this way.
pub(in crate::many_runs::shrink) fn failure_in(
    run: JudgedRun<'_>,
    target: &Violation,
    known: &KnownFindings,
) -> Option<FailedRun> {
    let again = run.repetition_of(target, known)?;
    // A violation under faults outside the claim proves nothing.
    let counts = target.is_expected || run.trial.verdict == Verdict::Invalid;
    counts.then(|| FailedRun::of(&again.finding, run.record, &run.trial.phases))
}

impl<'a> LiveRuns<'a> {
    /// Lets the loads go on if another violation of the original would end them before the target.
    pub(in crate::many_runs::shrink) fn go_past_others_of(&mut self, original: &Trial) {
        let target = &self.effort.target;
        // Its course may be all that sets the target apart from a known finding.
        let is_compared = Sighting::of_trial(original).next().is_some();
        self.settings.stop_on_violation &= !(is_compared && target.signature.lasts());
        // Another failed assertion would end the load before the target shows.
        let is_other = |it: &FailureKind| it.is_assertion() && *it != target.kind();
        self.settings.stop_on_violation &=
            self.is_virtual || !failure_kinds(original).iter().any(is_other);
    }

    /// # Errors
    /// As [`Pool::new`].
    pub(in crate::many_runs::shrink) fn new(
        context: &'a Context,
        settings: Settings,
        original: &PreparedTest,
        effort: Effort,
    ) -> Result<LiveRuns<'a>, Failure> {
        // The whole folder of a passed run is removed, so its data needs no note.
        let keep_data = Some("all".to_owned());
        let is_virtual = original.cluster.is_virtual();
        // A virtual try must begin as the original did.
        let stop_on_violation = !is_virtual || original.stop_on_violation;
        let settings = Settings { stop_on_violation, keep_data, ..settings };
        let pool = Pool::new(settings.batch.jobs, original, &settings)?;
        Ok(LiveRuns {
            context,
            settings,
            pool,
            refused: Vec::new(),
            errors: 0,
            effort,
            fatal: None,
            examples: Vec::new(),
            is_virtual,
            failed: 0,
        })
    }

    /// Returns a failed run of the `best` candidate, and the error that ended the runs. Removes the
    /// folders of all other runs.
    pub(in crate::many_runs::shrink) fn finish(
        mut self,
        best: Option<&RunPlan>,
    ) -> (Option<FinishedRun>, Option<Failure>, Effort) {
        let run = best.and_then(|best| self.take_example(best));
        for (_, other) in self.examples.drain(..) {
            other.discard(self.context);
        }
        (run, self.fatal, self.effort)
    }

    fn take_example(&mut self, candidate: &RunPlan) -> Option<FinishedRun> {
        let position = self.examples.iter().position(|(it, _)| it == candidate)?;
        Some(self.examples.swap_remove(position).1)
    }

    /// # Errors
    /// If the run says nothing about the system.
    fn judge(
        &mut self,
        candidate: &RunPlan,
        done: FinishedRun,
    ) -> Result<Option<FailedRun>, Failure> {
        self.effort.runs += 1;
        let known = &self.context.known;
        if let Some(failed) = failure_in(done.judged(), &self.effort.target, known) {
            self.announce(candidate, "fails");
            self.failed += 1;
            self.keep_examples(&|other| other != candidate);
            self.examples.push((candidate.clone(), done));
            return Ok(Some(failed));
        }
        let other = done.judged().failures(known).into_iter().next();
        done.discard(self.context);
        match (done.result().status(View::APART), other) {
            (Status::Invalid, Some(other)) => {
                let title = other.title_beside(&self.effort.target);
                self.announce(candidate, &format!("fails in another way: {title}"));
                *self.effort.others.entry(title).or_default() += 1;
                // Otherwise that failure could end every load before the wanted one.
                self.settings.stop_on_violation &= self.is_virtual;
            }
            (Status::Valid | Status::Unknown, _) => self.announce(candidate, "does not fail"),
            (status, _) => {
                let error = done.trial.harness_error.or(done.unsaved).unwrap_or_default();
                let help = "`run --plan` keeps the folder and the logs of such a run";
                return Err(done.failure.unwrap_or_else(|| Failure::new(status, error, help)));
            }
        }
        Ok(None)
    }

    fn announce(&self, plan: &RunPlan, result: &str) {
        self.context.say(format!(
            "[{:>3}]  faults {}   clients {}   load {}   {result}",
            self.effort.runs,
            plan.faults.len(),
            plan.settings.concurrency,
            plan.settings.time_limit
        ));
    }
}

impl Oracle for LiveRuns<'_> {
    fn has_room(&mut self) -> bool {
        self.fatal.is_none() && self.refused.is_empty() && self.pool.has_room()
    }

    fn start(&mut self, ticket: u64, candidate: &RunPlan) {
        // Claim, proxies and disks depend on the faults, so each candidate is prepared by itself.
        match prepare_from(&self.settings, Some(candidate.clone()), self.context) {
            Ok(mut prepared) => {
                let position = BatchPosition { number: ticket, of: ticket, failed: self.failed };
                prepared.purpose = Purpose::Try(position);
                self.pool.start((ticket, candidate.clone()), prepared);
            }
            Err(refusal) if refusal.status == Status::Usage => self.refused.push(ticket),
            Err(failure) => self.fatal = Some(failure),
        }
    }

    fn wait(&mut self) -> Result<Option<Answer>, Stopped> {
        if self.fatal.is_some() || self.effort.budget.has_ended() {
            return Err(Stopped);
        }
        if let Some(ticket) = self.refused.pop() {
            return Ok(Some((ticket, None)));
        }
        let Some(Ended { tag: (ticket, candidate), result }) = self.pool.wait() else {
            return Ok(None);
        };
        match result.and_then(|done| self.judge(&candidate, done)) {
            Ok(failed) => {
                self.errors = 0;
                return Ok(Some((ticket, failed)));
            }
            Err(_) if self.effort.budget.is_interrupted() => {}
            Err(failure) if failure.status == Status::Harness && self.errors + 1 < ERRORS_MAX => {
                self.announce(&candidate, &format!("harness error: {}", failure.message));
                self.errors += 1;
                if self.effort.budget.is_over() {
                    return Err(Stopped);
                }
                // The same world would break again.
                if self.is_virtual {
                    return Ok(Some((ticket, None)));
                }
                self.start(ticket, &candidate);
            }
            Err(failure) => self.fatal = Some(failure),
        }
        Ok(None)
    }

    fn cancel(&mut self, ticket: u64) {
        self.refused.retain(|other| *other != ticket);
        self.pool.cancel(|(other, _)| *other == ticket);
    }

    fn keep_examples(&mut self, is_kept: &dyn Fn(&RunPlan) -> bool) {
        for (_, example) in self.examples.extract_if(.., |(candidate, _)| !is_kept(candidate)) {
            example.discard(self.context);
        }
    }

    fn spent(&self) -> f64 {
        self.effort.budget.spent()
    }
}
