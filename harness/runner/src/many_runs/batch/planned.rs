//! Batch before its first run: the check of its settings, and its folder.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::time::Instant;

use tribunal_history::{Nanos, Plan};
use tribunal_reports::Batch;
use tribunal_reports::store_pages::Subject;

use super::RunningBatch;
use super::kept_folders::KeptFolders;
use super::series::Series;
use super::simulated::runs_in_parallel;
use super::tallies::Tallies;
use crate::failure::Failure;
use crate::many_runs::parallel;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::{PreparedTest, batch_flags};
use crate::one_run::run;
use crate::one_run::settings::Settings;
use crate::one_run::store::batch_folder;

/// Batch that has not begun. Its settings are valid.
pub(super) struct PlannedBatch<'a> {
    context: &'a Context,
    settings: &'a Settings,
    pub(super) series: Series,
    kept_folders: KeptFolders,
    /// Plan of the first run.
    pub(super) first: PreparedTest,
    runs_in_parallel: bool,
}

impl<'a> PlannedBatch<'a> {
    /// Checks the settings of a batch and determines the plan of its first run.
    ///
    /// # Errors
    /// If a setting is invalid.
    pub(super) fn new(
        context: &'a Context,
        settings: &'a Settings,
    ) -> Result<PlannedBatch<'a>, Failure> {
        let series = Series::new(settings, &context.store)?;
        let kept_folders = KeptFolders::new(&settings.batch)?;
        let first = series.prepare(0, context)?;
        let runs_in_parallel = runs_in_parallel(settings, &first);
        if !runs_in_parallel {
            series.require_sequential()?;
        }
        Ok(PlannedBatch { context, settings, series, kept_folders, first, runs_in_parallel })
    }

    /// Number of simulations to run in parallel.
    ///
    /// # Errors
    /// If `--jobs` is out of range or has no effect.
    pub(super) fn jobs(&self) -> Result<u64, Failure> {
        if !self.runs_in_parallel {
            parallel::refuse_jobs(self.settings, &self.first)?;
        }
        parallel::jobs(self.settings.batch.jobs)
    }

    /// Makes the folder of a new batch.
    ///
    /// # Errors
    /// If the folder cannot be made.
    pub(super) fn begin(self) -> Result<RunningBatch<'a>, Failure> {
        let started = environment::wall_clock().replace(':', "-");
        let name = format!("{started}-{}-x{}", self.first.plan.seed, self.series.count);
        let (id, folder, lock) = batch_folder::create(&self.context.store, &name)?;
        let mut batch = self.running(id, folder, lock);
        // Write `batch.json` now, so that `tribunal clean` recognizes the folder of a batch even if
        // this process is killed.
        batch.write_so_far();
        Ok(batch)
    }

    /// Continues the batch of an earlier process.
    ///
    /// # Errors
    /// If the batch's checkpoint or the store's log is damaged.
    pub(super) fn resume(self, id: String) -> Result<RunningBatch<'a>, Failure> {
        let folder = self.context.store.join("batches").join(&id);
        let lock = batch_folder::lock(&folder);
        let mut batch = self.running(id, folder, lock);
        batch.is_continuable = true;
        batch.restore()?;
        let (done, count) = (batch.done, batch.series.count);
        batch.context.say(format!("continues after {done} of {count} runs"));
        Ok(batch)
    }

    fn running(self, id: String, folder: PathBuf, lock: Option<File>) -> RunningBatch<'a> {
        let PlannedBatch { context, settings, series, kept_folders, first, runs_in_parallel } =
            self;
        let is_drawn = settings.swarm && settings.nemesis.is_none();
        let tested = subject(&first.plan, is_drawn);
        let subject = match is_drawn {
            true => format!("{} × swarm", first.plan.workload),
            false => run::workload_and_nemesis(&first.plan),
        };
        let title = format!("{subject}, {}", series.describe(&first));
        context.say(format!("batch {id}   {title}   {}", first.plan.cluster));
        RunningBatch {
            tested,
            context,
            settings,
            series,
            kept_folders,
            id,
            folder,
            _lock: lock,
            batch: Batch { title, notes: batch_flags::thresholds_note(&first), ..Batch::default() },
            status: None,
            failed: 0,
            next: None,
            unsaved: None,
            runs_in_parallel,
            tallies: Tallies::default(),
            marks: first.system.marks(),
            started: Instant::now(),
            is_continuable: false,
            done: 0,
            is_over: false,
            earlier_time: Nanos::default(),
            recorded: BTreeMap::new(),
            lost: 0,
            waiting: Vec::new(),
            last_gates: Vec::new(),
        }
    }
}

/// Subject of a batch that begins with this plan. `is_drawn` says that each run draws its nemesis.
pub(crate) fn subject(plan: &Plan, is_drawn: bool) -> Subject {
    Subject {
        system: plan.system.clone(),
        workload: plan.workload.clone(),
        nemesis: if is_drawn { "swarm".into() } else { plan.nemesis.clone() },
        cluster: plan.cluster.clone(),
        bugs: plan.bugs.names().to_vec(),
    }
}
