//! Interrupts by the user: Ctrl-C, SIGTERM and SIGHUP.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc;
use tribunal_runner::Interrupt;

/// Signals within this time of a counted one are the same interrupt. `timeout` signals a program
/// and then its process group, and a second interrupt would end a run without judging it.
const SAME_INTERRUPT: Duration = Duration::from_millis(250);

/// Reports each Ctrl-C, SIGTERM or SIGHUP to the receiver. Signals that this process was started to
/// ignore, as by `nohup`, stay ignored. This function must be called inside a Tokio runtime, and
/// listens until that ends.
pub(crate) fn listen() -> mpsc::UnboundedReceiver<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let (interrupts, receiver) = mpsc::unbounded_channel();
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
    let last_counted = Arc::new(Mutex::new(None::<Instant>));
    for kind in kinds.into_iter().filter(|kind| !is_ignored(&status, kind.as_raw_value())) {
        let interrupts = interrupts.clone();
        let Ok(mut signals) = signal(kind) else { continue };
        let last_counted = Arc::clone(&last_counted);
        tokio::spawn(async move {
            while signals.recv().await.is_some() {
                let mut last = last_counted.lock().unwrap_or_else(PoisonError::into_inner);
                if last.is_some_and(|last| last.elapsed() < SAME_INTERRUPT) {
                    continue;
                }
                *last = Some(Instant::now());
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

/// Passes every signal after the return to `interrupt`. The first call replaces the default
/// handlers, which end the program.
///
/// # Errors
/// If a thread or its runtime cannot be started.
pub(crate) fn forward_to(interrupt: Interrupt) -> std::io::Result<()> {
    /// Receivers of signals; `None` before the first call. Static, as signals go to the process.
    static RECEIVERS: Mutex<Option<Vec<Interrupt>>> = Mutex::new(None);
    let lock = || RECEIVERS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut receivers = lock();
    if receivers.is_none() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let mut signals = {
            let _inside = runtime.enter();
            listen()
        };
        std::thread::Builder::new().name("signals".into()).spawn(move || {
            while runtime.block_on(signals.recv()).is_some() {
                lock().iter().flatten().for_each(Interrupt::send);
            }
        })?;
    }
    let receivers = receivers.get_or_insert_default();
    receivers.retain(|it| !it.is_over());
    receivers.push(interrupt);
    Ok(())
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
