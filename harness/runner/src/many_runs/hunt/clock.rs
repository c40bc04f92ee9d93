//! Clock of a hunt: it shows the progress.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::observer::interrupts::Interrupt;
use crate::observer::{Activity, Observer};
use crate::one_run::context::Context;

const TICK: Duration = Duration::from_millis(50);

/// Observer between the runs and that of the caller. It hides the activity of single runs.
pub(super) struct Clock {
    observer: Arc<dyn Observer>,
    pub(super) began: Instant,
    budget: Duration,
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    words: String,
    /// Share of `--runs` that is done.
    share: f64,
}

impl Clock {
    /// Starts a clock. Also returns the surroundings for the runs whose activity it hides.
    pub(super) fn new(context: &Context, budget: Duration) -> (Arc<Clock>, Context) {
        let observer = Arc::clone(&context.observer);
        let progress = Mutex::default();
        let clock = Arc::new(Clock { observer, began: Instant::now(), budget, progress });
        (Arc::clone(&clock), Context { observer: clock, ..context.clone() })
    }

    /// Time since the start, in whole milliseconds.
    pub(super) fn seconds(&self) -> f64 {
        self.began.elapsed().as_millis() as f64 / 1e3
    }

    /// Sets the text of the progress, and the share of the runs that is done.
    pub(super) fn show(&self, words: String, share: f64) {
        *self.progress() = Progress { words, share };
    }

    /// Ticks while this thread does the work.
    pub(super) fn run(&self, work: &mut dyn FnMut()) {
        std::thread::scope(|scope| {
            let (_working, ended) = channel::<()>();
            scope.spawn(move || {
                while ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                    self.tick();
                }
            });
            work();
        });
        self.observer.activity(Activity::Ended);
    }

    fn tick(&self) {
        let progress = self.progress();
        let passed = self.began.elapsed();
        let share = passed.div_duration_f64(self.budget).max(progress.share).min(1.0);
        let words = &progress.words;
        self.observer.activity(Activity::Hunting { passed: passed.into(), share, words });
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Observer for Clock {
    fn message(&self, text: &str) {
        self.observer.message(text);
    }

    fn failure(&self, failure: &Failure) {
        self.observer.failure(failure);
    }

    fn interruptible(&self, interrupt: Interrupt) -> std::io::Result<()> {
        self.observer.interruptible(interrupt)
    }
}
