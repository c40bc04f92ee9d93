//! Progress of a test, for whoever shows it.

pub(crate) mod interrupts;

use tribunal_history::{Nanos, Plan};

use crate::failure::Failure;
use crate::observer::interrupts::Interrupt;

/// Receives the progress of a test, and can interrupt it. Any thread may call it. The runner itself
/// prints nothing and handles no signals.
pub trait Observer: Send + Sync {
    /// Receives a line of progress, or a warning. It may contain text of the system under test.
    fn message(&self, text: &str) {
        let _ = text;
    }

    /// Receives an error after which the work continues.
    fn failure(&self, failure: &Failure) {
        self.message(&format!("error: {failure}"));
    }

    /// Receives the state of long work, many times a second.
    fn activity(&self, activity: Activity<'_>) {
        let _ = activity;
    }

    /// Receives the means to end work that begins now. A batch and each of its stored runs give
    /// one, and an interrupt must go to all that are not over.
    ///
    /// # Errors
    /// If the observer cannot listen for interrupts. The work then does not begin.
    fn interruptible(&self, interrupt: Interrupt) -> std::io::Result<()> {
        let _ = interrupt;
        Ok(())
    }
}

/// State of long work.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Activity<'a> {
    /// A run on a live cluster.
    #[non_exhaustive]
    Live {
        /// Plan of the run.
        plan: &'a Plan,
        /// Phase, counts and active faults.
        now: &'a tribunal_engine::Progress,
        /// Position in the batch, if there is one.
        position: Option<BatchPosition>,
    },
    /// A batch of simulations.
    #[non_exhaustive]
    Simulating {
        /// Position of the last finished run.
        position: BatchPosition,
        /// Virtual time of all runs so far.
        lasted: Nanos,
    },
    /// Shrinking.
    #[non_exhaustive]
    Shrinking {
        /// Number of operations in the smallest failing plan so far.
        operations: usize,
        /// Number of its faults.
        faults: usize,
        /// Number of plans that were tried.
        candidates: u64,
    },
    /// The search of a hunt.
    #[non_exhaustive]
    Hunting {
        /// Time since its start.
        passed: Nanos,
        /// Share of its time or its runs that is used, from 0 to 1.
        share: f64,
        /// Runs, things reached and findings, in one line.
        words: &'a str,
    },
    /// The last activity has ended.
    Ended,
}

/// Position of a run in its batch.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct BatchPosition {
    /// Number of the run, counted from 1.
    pub number: u64,
    /// Number of runs in the batch.
    pub of: u64,
    /// Number of failed runs so far.
    pub failed: u64,
}
