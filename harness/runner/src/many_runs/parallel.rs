//! Many runs side by side.
//!
//! A live run mostly waits, so one machine has room for several. `jobs` says how many runs a test
//! allows, `governor` how many the machine bears now, and [`Pool`] performs them. The `driver` asks
//! a command for its runs, and gives it their results. Simulations need only a thread each, which
//! `ordered` gives them. A `deadline` ends runs of both kinds.

mod deadline;
mod driver;
mod governor;
mod jobs;
mod ordered;
mod probe;
mod run_observer;

pub(crate) use deadline::{Deadline, Limits, MARGIN};
pub(crate) use driver::{Order, Proposal, Series, drive};
pub(crate) use jobs::{jobs, refuse_jobs};
pub(crate) use ordered::Work;

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use tribunal_history::{Check, Status, View};

use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::{FinishedRun, attempt};
use crate::one_run::settings::Settings;
use governor::Governor;
use jobs::Width;
use probe::Probe;
use run_observer::RunObserver;

/// Longest time in [`Pool::wait`].
const WAIT_MAX: Duration = Duration::from_millis(100);
/// Stack of a run's thread: that of a main thread.
const STACK_BYTES: usize = 8 << 20;
/// Number of the attempt that has the machine to itself, and is therefore the last.
const LONE_ATTEMPT: u32 = 3;

pub(crate) type Outcome = Result<FinishedRun, Failure>;

/// Answer of a command to the run that it has counted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flow {
    GoOn,
    /// All other runs are needless.
    Stop,
}

/// Runs in progress, each with a tag of the caller. Dropping the pool cancels them.
pub(crate) struct Pool<T> {
    context: Context,
    settings: Settings,
    width: Width,
    /// Advice for the user, until a second run shows that it matters.
    hint: Option<String>,
    /// `None` if the width is fixed.
    control: Option<(Probe, Governor)>,
    interrupts: Arc<InterruptCounter>,
    /// The oldest first.
    active: Vec<Active<T>>,
    /// Runs to repeat, because the others may have kept them from a verdict.
    postponed: Vec<Job<T>>,
    ends: (Sender<End>, Receiver<End>),
    started: u64,
    /// Whether a run has reached its load. A system that cannot start should say so only once.
    has_loaded: bool,
}

type End = (u64, thread::Result<Outcome>);

struct Job<T> {
    tag: T,
    prepared: PreparedTest,
    attempt: u32,
}

struct Active<T> {
    id: u64,
    job: Job<T>,
    observer: Arc<RunObserver>,
    was_crowded: bool,
}

/// Run that has ended.
pub(crate) struct Ended<T> {
    pub(crate) tag: T,
    pub(crate) result: Outcome,
}

impl<T> Pool<T> {
    /// Pool for runs like `first`. `jobs` is the value of `--jobs`, and `settings` are those of
    /// [`attempt`].
    ///
    /// # Errors
    /// If that is out of range, or the observer cannot listen for interrupts.
    pub(crate) fn new(
        jobs: Option<i64>,
        first: &PreparedTest,
        settings: &Settings,
    ) -> Result<Pool<T>, Failure> {
        let width = Width::of(jobs, first)?;
        let context = first.context.clone();
        let probe = width.adapts.then(|| Probe::start(&context.store)).transpose();
        Ok(Pool {
            control: probe.map_err(|it| no_thread(&it))?.map(|it| (it, Governor::new(width.most))),
            interrupts: Arc::new(context.count_interrupts()?),
            hint: jobs::hint(first).filter(|_| jobs != Some(1)),
            context,
            settings: settings.clone(),
            width,
            active: Vec::new(),
            postponed: Vec::new(),
            ends: channel(),
            started: 0,
            has_loaded: false,
        })
    }

    /// Largest number of runs at a time.
    pub(crate) const fn width(&self) -> usize {
        self.width.most
    }

    /// Whether [`Pool::wait`] has no run left to return.
    pub(crate) fn is_idle(&self) -> bool {
        self.running().next().is_none()
    }

    /// Tags of the runs that [`Pool::wait`] has yet to return.
    pub(crate) fn running(&self) -> impl Iterator<Item = &T> {
        let wanted = self.active.iter().filter(|it| !it.observer.is_cancelled());
        wanted.map(|it| &it.job).chain(&self.postponed).map(|job| &job.tag)
    }

    /// Whether another run may start now. An idle pool waits for cancelled runs until one may.
    pub(crate) fn has_room(&mut self) -> bool {
        while self.is_idle() && !self.admits() {
            self.wait();
        }
        self.is_idle() || self.postponed.is_empty() && self.admits()
    }

    /// Starts a run. It is repeated if a crowded machine leaves it without a verdict.
    pub(crate) fn start(&mut self, tag: T, prepared: PreparedTest) {
        if let Some(hint) = self.hint.take_if(|_| self.started > 0) {
            self.context.say(hint);
        }
        self.launch(Job { tag, prepared, attempt: 1 });
    }

    /// The next run that ends; `None` after a short time, in which the pool may have got room.
    pub(crate) fn wait(&mut self) -> Option<Ended<T>> {
        self.resume();
        let end = self.ends.1.recv_timeout(WAIT_MAX);
        self.watch();
        let (id, result) = end.ok()?;
        let position = self.active.iter().position(|it| it.id == id)?;
        let Active { job, observer, was_crowded, .. } = self.active.remove(position);
        self.active.iter().take(1).for_each(|oldest| oldest.observer.show());
        let result = result.unwrap_or_else(|panic| resume_unwind(panic));
        let is_repeated = was_crowded
            && !self.interrupts.is_interrupted()
            && result.as_ref().is_ok_and(may_have_starved);
        if !observer.is_cancelled() && !is_repeated {
            return Some(Ended { tag: job.tag, result });
        }
        // The ledger of a run that is not cleaned up names what is left to remove.
        if let Some(done) = result.ok().filter(is_cleaned_up) {
            done.discard(&self.context);
        }
        if !observer.is_cancelled() {
            self.context.say("repeating a run that got no verdict while processors were short");
            self.postponed.push(Job { attempt: job.attempt + 1, ..job });
        }
        None
    }

    /// Ends these runs at once, and removes their folders. [`Pool::wait`] never returns them.
    pub(crate) fn cancel(&mut self, mut is_needless: impl FnMut(&T) -> bool) {
        self.postponed.retain(|job| !is_needless(&job.tag));
        let needless = self.active.iter().filter(|it| is_needless(&it.job.tag));
        needless.for_each(|it| it.observer.cancel());
    }

    fn admits(&mut self) -> bool {
        self.watch();
        if self.active.is_empty() {
            return true;
        }
        let starting = self.active.iter().filter(|it| it.observer.is_starting()).count();
        let files = self.active.iter().map(|it| environment::files_needed(&it.job.prepared.plan));
        self.has_loaded
            && self.active.len() < self.width.most
            && self.active.iter().all(|it| it.job.attempt < LONE_ATTEMPT)
            && self.control.as_ref().is_none_or(|it| it.1.admits(self.active.len(), starting))
            // The next run may be larger than these.
            && environment::allow_files(files.clone().sum::<u64>() + 2 * files.max().unwrap_or(0))
    }

    fn watch(&mut self) {
        self.has_loaded |= self.active.iter().any(|it| it.observer.has_loaded());
        let Some((probe, governor)) = &mut self.control else { return };
        for sample in probe.samples() {
            governor.observe(sample, self.active.len());
            if sample.is_crowded() && self.active.len() > 1 {
                self.active.iter_mut().for_each(|it| it.was_crowded = true);
            }
        }
    }

    /// Starts the oldest postponed run if it has room.
    fn resume(&mut self) {
        let Some(attempt) = self.postponed.first().map(|job| job.attempt) else { return };
        if self.active.is_empty() || attempt < LONE_ATTEMPT && self.admits() {
            let job = self.postponed.remove(0);
            self.launch(job);
        }
    }

    fn launch(&mut self, job: Job<T>) {
        self.started += 1;
        let id = self.started;
        let mut prepared = job.prepared.clone();
        let observer = Arc::new(RunObserver::new(&prepared.context, &self.interrupts));
        if self.active.is_empty() {
            observer.show();
        }
        prepared.context.observer = Arc::<RunObserver>::clone(&observer);
        let settings = self.settings.clone();
        let ends = self.ends.0.clone();
        let work = move || {
            // The pool outlives its runs, so both sends succeed.
            let _ =
                ends.send((id, catch_unwind(AssertUnwindSafe(|| attempt(prepared, &settings)))));
        };
        if let Err(error) = thread::Builder::new().stack_size(STACK_BYTES).spawn(work) {
            let _ = self.ends.0.send((id, Ok(Err(no_thread(&error)))));
        }
        self.active.push(Active { id, job, observer, was_crowded: false });
    }
}

impl<T> Drop for Pool<T> {
    fn drop(&mut self) {
        self.cancel(|_| true);
        // Each step of a run's tear-down has a deadline.
        while !self.active.is_empty() {
            self.wait();
        }
    }
}

/// Whether a lack of processors can explain a run's result. A repetition must not replace a
/// violation, a crash or a missing recovery.
fn may_have_starved(done: &FinishedRun) -> bool {
    let lacks_verdict = match done.result().status(View::IN_BATCH) {
        Status::Unknown => true,
        Status::Harness => !done.has_load(),
        _ => false,
    };
    lacks_verdict && !done.is_suspect() && is_cleaned_up(done)
}

fn is_cleaned_up(done: &FinishedRun) -> bool {
    let rows = done.trial.health.iter();
    !rows.filter(|row| row.name == tribunal_engine::CLEANED_UP).any(Check::has_failed)
}

fn no_thread(error: &std::io::Error) -> Failure {
    let help = "lower --jobs, or see `tribunal doctor`";
    Failure::new(Status::Environment, format!("cannot start a thread: {error}"), help)
}
