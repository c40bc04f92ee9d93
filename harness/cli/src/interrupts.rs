//! Interrupts by the user: Ctrl-C, SIGTERM and SIGHUP.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use crate::exit::{Exit, Failure};

/// Signals within this time of a counted one are the same interrupt. `timeout` signals a program
/// and then its process group, and a second interrupt would end a run without judging it.
const SAME_INTERRUPT: Duration = Duration::from_millis(250);

/// Counts each Ctrl-C, SIGTERM or SIGHUP in `counter`, and reports it to the receiver. Signals that
/// this process was started to ignore, as by `nohup`, stay ignored. This function must be called
/// inside a Tokio runtime. It counts signals until the runtime ends.
pub(crate) fn count_into(counter: &Arc<AtomicU32>) -> mpsc::UnboundedReceiver<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let (interrupts, receiver) = mpsc::unbounded_channel();
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
    let last_counted = Arc::new(Mutex::new(None::<Instant>));
    for kind in kinds.into_iter().filter(|kind| !is_ignored(&status, kind.as_raw_value())) {
        let interrupts = interrupts.clone();
        let Ok(mut signals) = signal(kind) else { continue };
        let (counter, last_counted) = (Arc::clone(counter), Arc::clone(&last_counted));
        tokio::spawn(async move {
            while signals.recv().await.is_some() {
                let mut last = last_counted.lock().unwrap_or_else(PoisonError::into_inner);
                if last.is_some_and(|last| last.elapsed() < SAME_INTERRUPT) {
                    continue;
                }
                *last = Some(Instant::now());
                counter.fetch_add(1, Ordering::Relaxed);
                // The receiver no longer exists while the checkers judge a run that has ended.
                let _ = interrupts.send(());
            }
        });
    }
    receiver
}

/// Whether a process with this `/proc/<pid>/status` ignores a signal.
fn is_ignored(status: &str, signal: i32) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The lowest bit stands for signal 1.
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}

/// Counts interrupts until the program ends, also between the runs of a batch. The first run
/// replaces the default signal handlers, which end the program, so without this counter an
/// interrupt between two runs would have no effect.
#[derive(Debug)]
pub(crate) struct InterruptCounter {
    counter: Arc<AtomicU32>,
}

impl InterruptCounter {
    /// Starts counting. Every signal after the return is counted.
    ///
    /// # Errors
    /// If a thread or its runtime cannot be started.
    pub(crate) fn begin() -> Result<InterruptCounter, Failure> {
        let counter = Arc::new(AtomicU32::new(0));
        let failed = |error: std::io::Error| {
            let message = format!("cannot listen for signals: {error}");
            Failure::new(Exit::Environment, message, "see `tribunal doctor`")
        };
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
        let mut interrupts = {
            let _inside = runtime.enter();
            count_into(&counter)
        };
        let listen = move || runtime.block_on(async { while interrupts.recv().await.is_some() {} });
        std::thread::Builder::new().name("signals".into()).spawn(listen).map_err(failed)?;
        Ok(InterruptCounter { counter })
    }

    /// Number of interrupts so far.
    pub(crate) fn interrupts(&self) -> &AtomicU32 {
        &self.counter
    }

    /// Whether there was an interrupt.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.counter.load(Ordering::Relaxed) > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignored_signals_are_read_from_the_kernels_mask() {
        let status =
            "SigBlk:\t0000000000000000\nSigIgn:\t0000000000001001\nSigCgt:\t0000000000000002\n";
        assert!(is_ignored(status, 1) && is_ignored(status, 13));
        assert!(!is_ignored(status, 2) && !is_ignored(status, 15));
        assert!(!is_ignored("", 1), "without /proc every signal is handled");
    }
}
