//! Observer of one run of a pool.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::observer::interrupts::{Interrupt, InterruptCounter};
use crate::observer::{Activity, Observer};
use crate::one_run::context::Context;

/// Time of load after which the machine shows what a run costs.
const SETTLING: Duration = Duration::from_secs(1);
/// Longest time for which a run counts as starting. A longer set-up mostly waits.
const STARTING_MAX: Duration = Duration::from_secs(6);

/// Observer between a run and the caller's, which can show only one run's activity at a time.
pub(super) struct RunObserver {
    observer: Arc<dyn Observer>,
    /// Interrupts of the pool, which may come before the run listens.
    earlier: Arc<InterruptCounter>,
    began: Instant,
    state: Mutex<RunState>,
}

#[derive(Default)]
struct RunState {
    is_shown: bool,
    is_cancelled: bool,
    load_began: Option<Instant>,
    work: Vec<Interrupt>,
}

impl RunObserver {
    pub(super) fn new(context: &Context, earlier: &Arc<InterruptCounter>) -> RunObserver {
        let (observer, earlier) = (Arc::clone(&context.observer), Arc::clone(earlier));
        RunObserver { observer, earlier, began: Instant::now(), state: Mutex::default() }
    }

    /// Passes the run's activity on from now.
    pub(super) fn show(&self) {
        self.state().is_shown = true;
    }

    pub(super) fn cancel(&self) {
        let mut state = self.state();
        state.is_cancelled = true;
        state.work.drain(..).for_each(|work| end_unjudged(&work));
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.state().is_cancelled
    }

    pub(super) fn has_loaded(&self) -> bool {
        self.state().load_began.is_some()
    }

    /// Whether the machine does not show the cost of this run yet.
    pub(super) fn is_starting(&self) -> bool {
        match self.state().load_began {
            Some(began) => began.elapsed() < SETTLING,
            None => self.began.elapsed() < STARTING_MAX,
        }
    }

    fn state(&self) -> MutexGuard<'_, RunState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn end_unjudged(work: &Interrupt) {
    work.send();
    work.send();
}

impl Observer for RunObserver {
    fn message(&self, text: &str) {
        if !self.is_cancelled() {
            self.observer.message(text);
        }
    }

    fn failure(&self, failure: &Failure) {
        self.observer.failure(failure);
    }

    fn activity(&self, activity: Activity<'_>) {
        let mut state = self.state();
        if matches!(activity, Activity::Live { now, .. } if now.load_began.is_some()) {
            state.load_began.get_or_insert_with(Instant::now);
        }
        let is_shown = state.is_shown;
        drop(state);
        if is_shown {
            self.observer.activity(activity);
        }
    }

    fn interruptible(&self, interrupt: Interrupt) -> std::io::Result<()> {
        if self.earlier.is_interrupted() {
            interrupt.send();
        }
        self.observer.interruptible(interrupt.clone())?;
        let mut state = self.state();
        match state.is_cancelled {
            true => end_unjudged(&interrupt),
            false => state.work.push(interrupt),
        }
        Ok(())
    }
}
