//! End of a budget. It interrupts runs as a user would.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::no_thread;
use crate::failure::Failure;
use crate::observer::interrupts::Interrupt;
use crate::observer::{Activity, Observer};
use crate::one_run::context::Context;

/// Time after the end of a budget in which runs may still end by themselves.
pub(crate) const MARGIN: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(50);

/// Times at which all runs are ended.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// A run heals its faults, and is judged as far as it came.
    interrupt: Instant,
    /// A run only removes its nodes.
    cancel: Instant,
}

impl Limits {
    /// For runs of which a part is worth judging.
    pub(crate) fn interrupting_at(end: Instant) -> Limits {
        Limits { interrupt: end, cancel: end + MARGIN }
    }

    /// For runs that are of use only if they are whole.
    pub(crate) fn sparing_until_margin(end: Instant) -> Limits {
        Limits { interrupt: end + MARGIN, cancel: end + MARGIN }
    }

    /// Number of interrupts that each run must have got by now.
    fn due(self, now: Instant) -> u32 {
        u32::from(now >= self.interrupt) + u32::from(now >= self.cancel)
    }
}

/// Observer between the runs and that of the caller.
pub(crate) struct Deadline {
    observer: Arc<dyn Observer>,
    state: Mutex<State>,
}

struct State {
    limits: Limits,
    /// Work in progress, with the number of interrupts that it has got from here.
    work: Vec<(Interrupt, u32)>,
}

impl Deadline {
    /// Returns the deadline, and the surroundings for the work that it ends.
    ///
    /// # Errors
    /// If its thread cannot start.
    pub(crate) fn start(
        context: &Context,
        limits: Limits,
    ) -> Result<(Arc<Deadline>, Context), Failure> {
        let state = Mutex::new(State { limits, work: Vec::new() });
        let deadline = Arc::new(Deadline { observer: Arc::clone(&context.observer), state });
        let watched = Arc::downgrade(&deadline);
        let watch = move || {
            while watched.upgrade().inspect(|it| it.tick(Instant::now())).is_some() {
                thread::park_timeout(TICK);
            }
        };
        thread::Builder::new().spawn(watch).map_err(|error| no_thread(&error))?;
        Ok((Arc::clone(&deadline), Context { observer: deadline, ..context.clone() }))
    }

    pub(crate) fn set(&self, limits: Limits) {
        self.state().limits = limits;
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.state().limits.due(Instant::now()) > 0
    }

    fn tick(&self, now: Instant) {
        let mut state = self.state();
        let due = state.limits.due(now);
        state.work.retain(|(work, _)| !work.is_over());
        for (work, sent) in &mut state.work {
            while *sent < due {
                work.send();
                *sent += 1;
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Observer for Deadline {
    fn message(&self, text: &str) {
        self.observer.message(text);
    }

    fn failure(&self, failure: &Failure) {
        self.observer.failure(failure);
    }

    fn activity(&self, activity: Activity<'_>) {
        self.observer.activity(activity);
    }

    fn interruptible(&self, interrupt: Interrupt) -> std::io::Result<()> {
        self.observer.interruptible(interrupt.clone())?;
        self.state().work.push((interrupt, 0));
        // Work that begins too late must see that before its first step.
        self.tick(Instant::now());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;

    #[test]
    fn work_is_interrupted_at_the_end_and_after_the_margin() {
        let end = Instant::now() + Duration::from_secs(3_600);
        let context = Context::new("unused".as_ref());
        let (deadline, timed) = Deadline::start(&context, Limits::interrupting_at(end)).unwrap();
        let counter = timed.count_interrupts().unwrap();
        let interrupts_at = |time| {
            deadline.tick(time);
            counter.interrupts().load(Ordering::Relaxed)
        };
        let times = [end - TICK, end, end + MARGIN - TICK, end + MARGIN, end + 2 * MARGIN];
        assert_eq!(times.map(interrupts_at), [0, 1, 1, 2, 2]);
    }

    #[test]
    fn work_that_begins_after_the_end_is_interrupted_at_once() {
        let limits = Limits::interrupting_at(Instant::now());
        let (_, timed) = Deadline::start(&Context::new("unused".as_ref()), limits).unwrap();
        assert!(timed.count_interrupts().unwrap().is_interrupted());
    }
}
