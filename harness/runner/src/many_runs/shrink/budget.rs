//! Time for shrinking, which an interrupt ends early.

use std::sync::atomic::AtomicU32;
use std::time::{Duration, Instant};

use tribunal_history::Nanos;

use crate::failure::Failure;
use crate::many_runs::parallel::{Deadline, Limits, MARGIN};
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;

pub(super) struct Budget {
    interrupt_counter: InterruptCounter,
    begun: Instant,
    limit: Duration,
}

impl Budget {
    /// # Errors
    /// If signals cannot be handled.
    pub(super) fn begin(context: &Context, limit: Duration) -> Result<Budget, Failure> {
        Ok(Budget { interrupt_counter: context.count_interrupts()?, begun: Instant::now(), limit })
    }

    /// Share of the time that has passed; 1 or more if no further candidate may start.
    pub(super) fn spent(&self) -> f64 {
        match self.is_interrupted() || self.limit.is_zero() {
            true => f64::INFINITY,
            false => self.begun.elapsed().div_duration_f64(self.limit),
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.spent() >= 1.0
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.interrupt_counter.is_interrupted()
    }

    /// Whether even the runs in progress must end.
    pub(super) fn has_ended(&self) -> bool {
        self.is_interrupted() || self.begun.elapsed() >= self.limit + MARGIN
    }

    /// Surroundings for a run that ends as soon as [`Budget::has_ended`].
    ///
    /// # Errors
    /// If a thread cannot start.
    pub(super) fn timed(&self, context: &Context) -> Result<Context, Failure> {
        Ok(Deadline::start(context, Limits::sparing_until_margin(self.begun + self.limit))?.1)
    }

    pub(super) fn interrupts(&self) -> &AtomicU32 {
        self.interrupt_counter.interrupts()
    }

    pub(super) fn took(&self) -> Nanos {
        self.begun.elapsed().into()
    }

    /// Reason why candidates were left untried.
    pub(super) fn why_over(&self) -> &'static str {
        if self.is_interrupted() { "interrupted" } else { "the time limit was reached" }
    }
}
