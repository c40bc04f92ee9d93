//! Stops an exploration at its limits or on a signal, and prints the progress.

use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use tribunal_explore::Stop;
use tribunal_history::with_thousands;
use tribunal_runner::unstable::InterruptCounter;

use crate::output;

/// Interval between progress lines if standard error is not a terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// Limits and progress of one exploration.
pub(super) struct Watcher {
    began: Instant,
    time_limit: Duration,
    /// Memory limit in bytes.
    memory: u64,
    interrupt_counter: InterruptCounter,
    items: &'static str,
    bar: Option<ProgressBar>,
    next_line: Duration,
}

impl Watcher {
    /// Starts the time limit of an exploration. `items` names the items that progress lines count.
    pub(super) fn begin(
        time_limit: Duration,
        memory: u64,
        interrupt_counter: InterruptCounter,
        items: &'static str,
    ) -> Watcher {
        let bar = output::stderr_is_terminal().then(|| {
            let target = ProgressDrawTarget::stderr_with_hz(10);
            let bar = ProgressBar::with_draw_target(Some(time_limit.as_secs().max(1)), target);
            if let Ok(style) = ProgressStyle::with_template("  explore {bar:24} {msg}") {
                bar.set_style(style);
            }
            bar
        });
        let began = Instant::now();
        Watcher {
            began,
            time_limit,
            memory,
            interrupt_counter,
            items,
            bar,
            next_line: PROGRESS_INTERVAL,
        }
    }

    /// Reason to stop after `count` items; `None` to continue.
    pub(super) fn stop_reason(&mut self, count: u64) -> Option<Stop> {
        let passed = self.began.elapsed();
        let resident_bytes = resident_memory();
        self.show_progress(count, passed, resident_bytes);
        if self.interrupt_counter.is_interrupted() {
            Some(Stop::Interrupted)
        } else if passed >= self.time_limit {
            Some(Stop::Time)
        } else if resident_bytes > self.memory {
            Some(Stop::Memory)
        } else {
            None
        }
    }

    fn show_progress(&mut self, count: u64, passed: Duration, resident_bytes: u64) {
        let rate = (count as f64 / passed.as_secs_f64().max(0.001)) as u64;
        let words = || {
            format!(
                "{} {}   {} a second   {} MiB",
                with_thousands(count),
                self.items,
                with_thousands(rate),
                with_thousands(resident_bytes >> 20)
            )
        };
        if let Some(bar) = &self.bar {
            bar.set_position(passed.as_secs());
            bar.set_message(words());
        } else if passed >= self.next_line {
            output::progress(format!("  explore     {}", words()));
            self.next_line = passed + PROGRESS_INTERVAL;
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// Current memory of this process in bytes; 0 if the kernel does not report it.
fn resident_memory() -> u64 {
    memory_status("VmRSS:")
}

/// Peak memory of this process in bytes; 0 if the kernel does not report it.
pub(super) fn peak_memory() -> u64 {
    memory_status("VmHWM:")
}

fn memory_status(name: &str) -> u64 {
    let kilobytes = || {
        let status = std::fs::read_to_string("/proc/self/status").ok()?;
        let line = status.lines().find_map(|line| line.strip_prefix(name))?;
        line.trim().trim_end_matches(" kB").parse::<u64>().ok()
    };
    kilobytes().unwrap_or(0) * 1_024
}
