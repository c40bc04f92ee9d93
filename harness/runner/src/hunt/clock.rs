//! Clock of a hunt: it shows the progress, and interrupts the runs at the end of the budget.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::context::Context;
use crate::failure::Failure;
use crate::observer::interrupts::Interrupt;
use crate::observer::{Activity, Observer};

const TICK: Duration = Duration::from_millis(50);

/// Observer between the runs and that of the caller. It hides the activity of single runs.
pub(super) struct Clock {
    observer: Arc<dyn Observer>,
    began: Instant,
    budget: Duration,
    state: Mutex<ClockState>,
}

#[derive(Default)]
struct ClockState {
    deadline: Duration,
    /// Work that the clock has not interrupted. A second interrupt would leave a run unjudged.
    running: Vec<Interrupt>,
    words: String,
    /// Share of `--runs` that is done.
    share: f64,
}

impl Clock {
    /// Starts a clock. Also returns the surroundings for the work that it interrupts.
    pub(super) fn new(context: &Context, budget: Duration) -> (Arc<Clock>, Context) {
        let state = Mutex::new(ClockState { deadline: budget, ..ClockState::default() });
        let observer = Arc::clone(&context.observer);
        let clock = Arc::new(Clock { observer, began: Instant::now(), budget, state });
        (Arc::clone(&clock), Context { observer: clock, ..context.clone() })
    }

    /// Time since the start, in whole milliseconds.
    pub(super) fn seconds(&self) -> f64 {
        self.began.elapsed().as_millis() as f64 / 1e3
    }

    /// Sets the time since the start from which all work is interrupted.
    pub(super) fn interrupt_after(&self, deadline: Duration) {
        self.state().deadline = deadline;
    }

    pub(super) fn is_late(&self) -> bool {
        self.began.elapsed() >= self.state().deadline
    }

    /// Sets the text of the progress, and the share of the runs that is done.
    pub(super) fn show(&self, words: String, share: f64) {
        let mut state = self.state();
        (state.words, state.share) = (words, share);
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
        let (mut state, passed) = (self.state(), self.began.elapsed());
        if passed >= state.deadline {
            state.running.drain(..).for_each(|work| work.send());
        }
        let share = passed.div_duration_f64(self.budget).max(state.share).min(1.0);
        let (passed, words) = (passed.into(), &state.words);
        self.observer.activity(Activity::Hunting { passed, share, words });
    }

    fn state(&self) -> MutexGuard<'_, ClockState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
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
        self.observer.interruptible(interrupt.clone())?;
        let mut state = self.state();
        state.running.retain(|work| !work.is_over());
        state.running.push(interrupt);
        Ok(())
    }
}
