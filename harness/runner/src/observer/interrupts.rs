//! Interrupts of long work.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};

use tokio::sync::mpsc;
use tribunal_history::Status;

use crate::failure::Failure;
use crate::observer::Observer;

/// Ends a piece of work early, as Ctrl-C does in the program.
#[derive(Clone, Debug)]
pub struct Interrupt {
    counter: Weak<AtomicU32>,
    sender: mpsc::UnboundedSender<()>,
}

impl Interrupt {
    /// Interrupts the work. After the first call a run heals its faults and is judged; a second
    /// call ends it without a verdict.
    pub fn send(&self) {
        if let Some(counter) = self.counter.upgrade() {
            counter.fetch_add(1, Ordering::Relaxed);
        }
        // Only a live run has a receiver, and only until its checkers begin.
        let _ = self.sender.send(());
    }

    /// Whether the work has ended.
    pub fn is_over(&self) -> bool {
        self.counter.strong_count() == 0
    }
}

/// Counts the interrupts of a piece of work.
#[derive(Debug)]
pub struct InterruptCounter {
    counter: Arc<AtomicU32>,
}

impl InterruptCounter {
    /// Counts the interrupts that the observer sends from now on.
    ///
    /// # Errors
    /// If the observer cannot listen for them.
    pub fn begin(observer: &dyn Observer) -> Result<InterruptCounter, Failure> {
        Ok(InterruptCounter::with_receiver(observer)?.0)
    }

    /// As [`InterruptCounter::begin`]; the receiver gets each interrupt too.
    pub(crate) fn with_receiver(
        observer: &dyn Observer,
    ) -> Result<(InterruptCounter, mpsc::UnboundedReceiver<()>), Failure> {
        let (counter, (sender, receiver)) = (Arc::default(), mpsc::unbounded_channel());
        let interrupt = Interrupt { counter: Arc::downgrade(&counter), sender };
        observer.interruptible(interrupt).map_err(|error| {
            let message = format!("cannot listen for signals: {error}");
            Failure::new(Status::Environment, message, "see `tribunal doctor`")
        })?;
        Ok((InterruptCounter { counter }, receiver))
    }

    /// Number of interrupts so far.
    pub(crate) fn interrupts(&self) -> &AtomicU32 {
        &self.counter
    }

    /// Whether there was an interrupt.
    pub fn is_interrupted(&self) -> bool {
        self.counter.load(Ordering::Relaxed) > 0
    }
}
