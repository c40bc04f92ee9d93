//! A test as a value.

mod choice;
mod hunt;
mod results;

pub use choice::{ClusterChoice, SystemChoice, WorkloadChoice};
pub use hunt::Hunt;
pub use results::{Run, Runs};

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use humantime::format_duration;
use tribunal_history::{Schedule, Status};

use crate::failure::{Failure, usage};
use crate::many_runs::batch::run_batch;
use crate::many_runs::regression::{Retested, run_regression};
use crate::many_runs::replay::{ReplaySettings, replay};
use crate::many_runs::shrink::shrink;
use crate::observer::Observer;
use crate::one_run::clusters;
use crate::one_run::context::Context;
use crate::one_run::known::KnownFindings;
use crate::one_run::plan::{PreparedTest, prepare};
use crate::one_run::run::run;
use crate::one_run::settings::Settings;

/// A system, a workload, faults and a cluster, with the defaults of `tribunal run`. It reads no
/// project file. A wrong setting is reported when the test runs.
///
/// The methods that run it block, also in an asynchronous test. Tests may run in parallel.
#[derive(Clone)]
#[must_use]
pub struct Test {
    context: Context,
    /// Keys and values of the settings, in the order of the calls.
    given: Vec<(String, String)>,
    schedule: Option<Schedule>,
}

impl Test {
    /// Test of [`Servers`](crate::Servers), [`SimulatedNodes`](crate::SimulatedNodes), a built-in
    /// system such as `"etcd"`, or a folder such as `"./mine"`.
    pub fn new(system: impl Into<SystemChoice>) -> Test {
        let SystemChoice { name, own } = system.into();
        let mut context = Context::new(&default_store());
        context.own.system = own;
        Test { context, given: Vec::new(), schedule: None }.set("system", name)
    }

    /// Sets the operations: an [`OwnWorkload`](crate::OwnWorkload), or a name such as `"register"`.
    pub fn workload(mut self, workload: impl Into<WorkloadChoice>) -> Test {
        let WorkloadChoice { name, own } = workload.into();
        self.context.own.workload = own;
        self.set("workload", name)
    }

    /// Sets where the nodes run: `"process"`, `"docker"`, `"sim"`, or a
    /// [`ClusterKind`](crate::ClusterKind). The default is `"process"`, if the system runs there.
    pub fn cluster(mut self, cluster: impl Into<ClusterChoice>) -> Test {
        let ClusterChoice { name, own } = cluster.into();
        self.context.own.cluster = own;
        self.set("cluster", name)
    }

    /// Sets the faults, such as `"partition,kill"` or `"none"`; see `tribunal list nemeses`.
    pub fn nemesis(self, names: &str) -> Test {
        self.set("nemesis", names)
    }

    /// Sets each fault, instead of drawing them for a nemesis.
    pub fn schedule(self, schedule: Schedule) -> Test {
        Test { schedule: Some(schedule), ..self }
    }

    /// Sets the number of nodes.
    pub fn nodes(self, count: u16) -> Test {
        self.set("nodes", count)
    }

    /// Sets the number of clients.
    pub fn concurrency(self, count: u32) -> Test {
        self.set("concurrency", count)
    }

    /// Sets the operations per second of all clients together.
    pub fn rate(self, rate: u64) -> Test {
        self.set("rate", rate)
    }

    /// Sets the duration of the load.
    pub fn time_limit(self, time: Duration) -> Test {
        self.set("time-limit", format_duration(time))
    }

    /// Sets the seed of the run, or of the first of many runs. The default is random.
    pub fn seed(self, seed: u64) -> Test {
        self.set("seed", seed)
    }

    /// Sets what the flag of `tribunal run` with this name sets, as `set("swarm", true)`,
    /// `set("option", "keys=4")` or `set("threshold", "p99 < 200ms")`.
    pub fn set(mut self, key: &str, value: impl fmt::Display) -> Test {
        self.given.push((key.to_owned(), value.to_string()));
        self
    }

    /// Sets the folder of recorded runs. The default is `tribunal` in cargo's `target`, or `store`
    /// if this program is not there.
    pub fn store(mut self, folder: impl Into<PathBuf>) -> Test {
        self.context.store = folder.into();
        Arc::make_mut(&mut self.context.known).store.clone_from(&self.context.store);
        self
    }

    /// Reads a file such as `known-findings.toml`. A run whose violations all have an entry keeps
    /// its verdict, and gets the status that it has apart from them.
    ///
    /// # Errors
    /// If the file cannot be read or has an error.
    pub fn known_findings(mut self, file: impl AsRef<Path>) -> Result<Test, Failure> {
        self.context.known = Arc::new(KnownFindings::read(file.as_ref(), &self.context.store)?);
        Ok(self)
    }

    /// Sets the path of the executable `tribunal` of this version. Only containers and live runs of
    /// Tribunal's own nodes need it.
    pub fn program(mut self, path: impl Into<PathBuf>) -> Test {
        let path = path.into();
        self.context.program = Some(std::path::absolute(&path).unwrap_or(path));
        self
    }

    /// Sets the receiver of progress, which can also interrupt the test.
    pub fn observer(mut self, observer: impl Observer + 'static) -> Test {
        self.context.observer = Arc::new(observer);
        self
    }

    /// Performs one run, judges it, and stores it with its report.
    ///
    /// # Errors
    /// If a setting is invalid, or the cluster cannot start. A violation is no error.
    pub fn run(&self) -> Result<Run, Failure> {
        let settings = self.settings()?;
        let (done, line) = outside_runtime(|| run(&self.context, &settings))?;
        Run::new(done, line)
    }

    /// Performs `count` runs with consecutive seeds, until one does not pass. Simulations use all
    /// cores. Only runs that did not pass keep their folders.
    ///
    /// # Errors
    /// As [`Test::run`], or if a failed simulation differs when it is repeated.
    pub fn runs(&self, count: u32) -> Result<Runs, Failure> {
        let mut settings = self.settings()?;
        settings.batch.runs = Some(count.into());
        Runs::new(outside_runtime(|| run_batch(&self.context, &settings))?, &self.context.store)
    }

    /// Reduces a failing run of this test to a small one that fails in the same way, and
    /// stores that as a new run. `run` is a [`Run`], its folder or its name. Tries no further
    /// candidate after `time_limit`.
    ///
    /// # Errors
    /// If the run is missing or changed, or does not fail any more.
    pub fn shrink(&self, run: impl AsRef<Path>, time_limit: Duration) -> Result<Run, Failure> {
        let (settings, name) = (self.settings()?, run.as_ref().to_string_lossy());
        let shrunk = outside_runtime(|| shrink(&self.context, &settings, &name, Some(time_limit)))?;
        Run::new(shrunk.run, shrunk.line)
    }

    /// Performs a regression test, such as the `regression.json` in the folder of a shrunk run,
    /// with the parts, options and planted bugs of this test.
    ///
    /// # Errors
    /// With [`Status::Invalid`] if a run has a violation; with another status if the file cannot be
    /// read, or the runs are inconclusive.
    pub fn regression(&self, file: impl AsRef<Path>) -> Result<(), Failure> {
        let name = file.as_ref().to_string_lossy().into_owned();
        let Settings { system, maelstrom, sites, options, bug, .. } = self.settings()?;
        let bug = if bug.is_empty() { vec!["none".to_owned()] } else { bug };
        let plan = Some(name.clone());
        let settings =
            Settings { system, maelstrom, sites, options, bug, plan, ..Settings::default() };
        let retested = outside_runtime(|| run_regression(&self.context, &settings))?;
        let Retested { status, failed, mut sentence, .. } = retested.ok_or_else(|| {
            usage(format!("{name} is not a regression test"), "see `tribunal help shrink`")
        })?;
        if let Some((done, line)) = failed {
            sentence = format!("{sentence}\n{}", Run::new(done, line)?);
        }
        if status == Status::Valid { Ok(()) } else { Err(Failure::new(status, sentence, "")) }
    }

    /// Simulates a stored run again with the nodes and the workload of this test, and requires the
    /// same events.
    ///
    /// # Errors
    /// With the first difference; or if the run is missing, changed, or was not simulated.
    pub fn replay(&self, run: impl AsRef<Path>) -> Result<(), Failure> {
        let settings = ReplaySettings { cluster: Some(clusters::SIM.into()), ..Default::default() };
        let replayed = replay(&self.context, &settings, &run.as_ref().to_string_lossy())?;
        let Some(failure) = replayed.failure else { return Ok(()) };
        let message = format!("{}\n{}", failure.message, replayed.lines[1..].join("\n"));
        Err(Failure { message, ..failure })
    }

    /// Performs the plan of a stored run, or a `plan.json`, with the parts of this test and without
    /// its other settings. After a fix, this shows whether a shrunk failure is gone.
    ///
    /// # Errors
    /// As [`Test::run`], or if the plan cannot be read.
    pub fn run_plan(&self, plan: impl AsRef<Path>) -> Result<Run, Failure> {
        let plan = Some(plan.as_ref().to_string_lossy().into_owned());
        let Settings { system, maelstrom, .. } = self.settings()?;
        let settings = Settings { system, maelstrom, plan, ..Settings::default() };
        let (done, line) = outside_runtime(|| run(&self.context, &settings))?;
        Run::new(done, line)
    }

    /// The plan with its parts, for tests of the simulator itself.
    #[doc(hidden)]
    pub fn prepare(&self) -> Result<PreparedTest, Failure> {
        prepare(&self.settings()?, &self.context)
    }

    fn settings(&self) -> Result<Settings, Failure> {
        choice::require_own_names(&self.context.own)?;
        let faults = self.schedule.clone().map(Into::into);
        let mut settings = Settings { faults, ..Settings::default() };
        for (key, value) in &self.given {
            if ["runs", "open"].contains(&key.as_str()) {
                let help = "use `Test::runs` for many runs, and `Run::report` for the report";
                return Err(usage(format!("a test cannot set {key}"), help));
            }
            settings.set(key, value)?;
        }
        Ok(settings)
    }
}

impl fmt::Debug for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Test").field("settings", &self.given).finish_non_exhaustive()
    }
}

fn default_store() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    // Cargo marks its folder `target` with this file.
    let target = program.ancestors().find(|folder| folder.join("CACHEDIR.TAG").is_file());
    target.map_or_else(|| "store".into(), |target| target.join("tribunal"))
}

/// Calls `work` on a thread without a runtime of tokio, because a live run starts its own.
fn outside_runtime<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    if tokio::runtime::Handle::try_current().is_err() {
        return work();
    }
    let ended = std::thread::scope(|scope| scope.spawn(work).join());
    ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
