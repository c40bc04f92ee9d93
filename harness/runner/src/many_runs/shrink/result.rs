//! Stores and describes the small run.

use tribunal_history::{
    Finding, GateKind, Plan, RunLine, ShrinkSummary, Status, Verdict, WorldTiming,
};
use tribunal_reports::rate_words;

use super::needs::{Needed, needs_among, schedule_lines};
use super::oracle::{Count, Effort};
use super::regression_file::{REGRESSION_FILE, write_around};
use super::schedule::Around;
use super::size;
use crate::failure::Failure;
use crate::many_runs::evidence::pooled_rate;
use crate::one_run::clusters::abilities;
use crate::one_run::context::Context;
use crate::one_run::plan::with_absolute_paths;
use crate::one_run::run::{FinishedRun, run_log};
use crate::one_run::settings::Settings;

/// Largest number of other kinds of failure that the result lists.
const OTHERS_MAX: usize = 5;

/// Result of shrinking: a new run.
#[non_exhaustive]
pub struct Shrunk {
    /// The small run.
    pub run: FinishedRun,
    /// Its line in the store's log.
    pub line: RunLine,
    /// Whether the system's claim allows its failure.
    pub is_expected: bool,
    /// Its faults in words, such as `a pause of the leader for 7 s`.
    pub needs: String,
    /// Number of the `tried` runs that failed in the same way.
    pub failed: u64,
    /// Number of fresh live runs of the small plan, or of seeds with which it was simulated.
    pub tried: u64,
    /// Numbers of faults before and after.
    pub faults: (usize, usize),
    /// The result as text.
    pub lines: Vec<String>,
}

/// Shrinking that has ended.
pub(super) struct Reduced {
    pub(super) run: FinishedRun,
    pub(super) before: Plan,
    pub(super) effort: Effort,
    /// Fresh live runs, or simulations with other seeds.
    pub(super) fresh: Count,
    /// `None` if all of the run is needed.
    pub(super) needed: Option<Needed>,
    /// Reason why steps were left untried.
    pub(super) stopped: Option<&'static str>,
    pub(super) world: Option<InWorld>,
}

/// Further results of shrinking in virtual worlds.
pub(super) struct InWorld {
    /// Plan of the fresh runs.
    pub(super) around: Around,
    /// Operations and timing of the original.
    pub(super) operations: usize,
    pub(super) timing: WorldTiming,
    /// Whether a repetition of the small run did not fail.
    pub(super) has_passed: bool,
}

impl Reduced {
    /// Adds the result to the run's folder and to the store's log.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(super) fn store(mut self, context: &Context, original: String) -> Result<Shrunk, Failure> {
        let (needs, rate) = (needs_among(&self.run, self.needed.as_ref()), self.rate());
        let mut lines = self.effort_lines();
        lines.extend(schedule_lines(&self.run));
        lines.extend([format!("  needs: {needs}"), format!("  fails: {rate}")]);
        let faults = (self.before.schedule.faults.len(), self.run.trial.plan.schedule.faults.len());
        let stopped = self.stop_remark();
        self.show_target_first(context);
        self.restate(ShrinkSummary {
            original,
            target: Some(self.effort.target.kind().to_string()),
            faults: Some(format!("{} → {}{stopped}", faults.0, faults.1)),
            needs: Some(needs.clone()),
            rate: Some(rate),
        });
        let Reduced { run, effort, mut fresh, world, .. } = self;
        if abilities(&run.trial.plan.cluster).repeats_exactly {
            fresh.add(true);
        }
        let Count { failed, tried } = fresh;
        let folder = &run.folder;
        if run.unsaved.is_none() {
            run.write_again().and_then(|()| folder.make_latest(&context.store)).map_err(
                |error| Failure::new(Status::Harness, error.to_string(), "free disk space"),
            )?;
            let path = folder.path().join(REGRESSION_FILE);
            // One lucky try among all those of the search may have chosen a virtual plan.
            let rate = match world {
                Some(_) => pooled_rate(effort.runs.saturating_sub(tried), (failed, tried)),
                None => (failed, tried),
            };
            let command = write_around(
                context,
                &run,
                Some(&effort.target),
                world.map(|it| it.around),
                rate,
                &path,
            )?;
            lines.push(format!("  test:  {command}"));
        }
        // Log a command with `--plan`, because the seed alone would give a different run.
        let repeating = Settings { plan: Some(folder.id()), ..Settings::default() };
        let repeating = with_absolute_paths(&repeating, &context.store).unwrap_or(repeating);
        let line = run_log::append_run(context, &repeating, &run);
        let is_expected = effort.target.is_expected;
        Ok(Shrunk { run, line, is_expected, needs, failed, tried, faults, lines })
    }

    /// Reports explain the first finding, and the small run may have another bug before the target.
    fn show_target_first(&mut self, context: &Context) {
        let again = self.run.judged().repetition_of(&self.effort.target, &context.known);
        let Some(again) = again else { return };
        let findings = &mut self.run.trial.findings;
        let is_own = |it: &Finding| it.verdict == Verdict::Invalid && again.is_part_of(it);
        if let Some(position) = findings.iter().position(is_own) {
            // The finding of a command or of the crashes quotes only the first of them.
            if findings[position].at != again.finding.at && again.finding.at.is_some() {
                findings[position] = again.finding;
            }
            let first = findings.iter().position(|it| it.verdict == Verdict::Invalid);
            findings.swap(position, first.unwrap_or(position));
        }
    }

    fn rate(&self) -> String {
        let Count { failed, tried } = self.fresh;
        if let Some(world) = &self.world {
            return self.rate_in(world);
        }
        match (abilities(&self.run.trial.plan.cluster).repeats_exactly, tried) {
            (true, 0) => "always with its seed".to_owned(),
            (true, _) => format!("always with its seed, and with {failed} of {tried} other seeds"),
            (false, 0) => "at least once; no time was left to measure how often".to_owned(),
            (false, _) => {
                format!("in {failed} of {tried} fresh runs: {}", rate_words(failed, tried))
            }
        }
    }

    fn rate_in(&self, world: &InWorld) -> String {
        let repeats = self.run.trial.health_row(GateKind::RepeatsExactly).and_then(|it| it.passed);
        let own = match repeats {
            _ if world.has_passed => "once, but not when it was repeated",
            Some(true) => "always with these programs",
            Some(false) => "twice, but it does not repeat exactly",
            None => "at least once, but no second run has checked that it repeats",
        };
        let (Count { failed, tried }, plan) = (self.fresh, &world.around.plan);
        if tried == 0 {
            return format!("{own}; no time was left to try other seeds");
        }
        let (faults, Plan { concurrency, time_limit, .. }) = (plan.faults.len(), &plan.settings);
        format!(
            "{own}; with {failed} of {tried} new seeds at faults {faults}, clients {concurrency}, \
             load {time_limit}"
        )
    }

    /// Sizes that only a virtual run has for certain.
    fn change_in(&self, world: &InWorld) -> String {
        let (record, timing) = (&self.run.record, &self.run.record.test().timing);
        let figures = [
            ("operations", world.operations, record.history.calls().len()),
            ("holds", world.timing.holds.len(), timing.holds.len()),
            ("branches", world.timing.branches.len(), timing.branches.len()),
        ];
        let shown = figures.into_iter().filter(|(_, before, after)| before + after > 0);
        shown.map(|(name, before, after)| format!("   {name} {before} → {after}")).collect()
    }

    fn stop_remark(&self) -> String {
        self.stopped.map(|why| format!("; {why}, so a smaller run may exist")).unwrap_or_default()
    }

    fn effort_lines(&self) -> Vec<String> {
        let Effort { budget, target, runs, others } = &self.effort;
        let noun =
            if abilities(&self.before.cluster).repeats_exactly { "candidates" } else { "runs" };
        let more = self.world.as_ref().map(|it| self.change_in(it)).unwrap_or_default();
        let mut lines = vec![
            format!("shrunk {}", target.kind()),
            format!("  {}{more}", size::change(&self.before, &self.run.trial.plan)),
            format!("  {runs} {noun} in {}{}", budget.took(), self.stop_remark()),
        ];
        for (other, count) in others.iter().take(OTHERS_MAX) {
            lines.push(format!("  {count} of them failed in another way: {other}"));
        }
        lines
    }

    /// Updates the settings that shrinking may have changed, and adds its results.
    fn restate(&mut self, summary: ShrinkSummary) {
        let (plan, settings) = (&self.run.trial.plan, &mut self.run.trial.settings);
        settings.retain(|it| it.option().is_none_or(|option| plan.options.contains_key(option)));
        let mut changed = vec![
            ("nodes", plan.nodes.to_string()),
            ("seed", plan.seed.to_string()),
            ("time-limit", plan.time_limit.to_string()),
        ];
        if plan.script.is_none() {
            changed.push(("concurrency", plan.concurrency.to_string()));
            changed.push(("nemesis", plan.nemesis.clone()));
            changed.extend(plan.options.get("keys").map(|keys| ("option keys", keys.clone())));
        }
        if plan.rate != self.before.rate {
            changed.push(("rate", plan.rate.to_string()));
        }
        self.run.trial.set_shrunk(summary, changed);
    }
}
