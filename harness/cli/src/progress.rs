//! Progress of long work: a bar on a terminal, otherwise a line every ten seconds.

mod bar;
mod live;

pub(crate) use bar::{Bar, above_bar};

use std::time::{Duration, Instant};

use tribunal_history::Nanos;
use tribunal_reports::length;
use tribunal_runner::{Activity, BatchPosition};

use crate::output;
use live::LiveProgress;

/// Interval between progress lines if standard error is not a terminal.
const PROGRESS_INTERVAL: Nanos = Nanos::from_secs(10);

/// Progress that is shown now.
#[derive(Default)]
pub(crate) struct Display {
    live: Option<LiveProgress>,
    simulations: Option<SimProgress>,
    hunt: Option<HuntProgress>,
    shrinking: Option<Bar>,
}

impl Display {
    pub(crate) fn show(&mut self, activity: Activity<'_>) {
        match activity {
            Activity::Live { plan, now, position, .. } => {
                let live = self.live.get_or_insert_with(|| LiveProgress::new(plan, position));
                live.show(plan, now, position);
            }
            Activity::Simulating { position, lasted, .. } => {
                let simulations =
                    self.simulations.get_or_insert_with(|| SimProgress::new(position.of));
                simulations.show(position, lasted);
            }
            Activity::Shrinking { operations, faults, candidates, .. } => {
                let bar = self.shrinking.get_or_insert_with(|| Bar::new(0, "{spinner} {msg}"));
                bar.set_message(format!(
                    "{operations} operations, {faults} faults after {candidates} candidates"
                ));
                bar.tick();
            }
            Activity::Hunting { passed, share, words, .. } => {
                self.hunt.get_or_insert_with(HuntProgress::new).show(passed, share, words);
            }
            _ => *self = Display::default(),
        }
    }
}

/// Progress of a hunt.
struct HuntProgress {
    bar: Bar,
    /// Time of the next progress line. The lines get rarer, so a night has fewer than fifty.
    due: Nanos,
}

impl HuntProgress {
    const STEPS: u64 = 1_000;

    fn new() -> HuntProgress {
        let bar = Bar::new(HuntProgress::STEPS, "  {elapsed_precise} {bar:14} {wide_msg}");
        HuntProgress { bar, due: PROGRESS_INTERVAL }
    }

    fn show(&mut self, passed: Nanos, share: f64, words: &str) {
        self.bar.set_message(words.to_owned());
        self.bar.set_position((share * HuntProgress::STEPS as f64) as u64);
        if !output::stderr_is_terminal() && passed >= self.due {
            self.due = passed + PROGRESS_INTERVAL.max(Nanos(passed.0 / 5));
            output::progress(format!("  {}  {words}", length(passed)));
        }
    }
}

/// Progress of many simulations.
struct SimProgress {
    bar: Bar,
    begun: Instant,
    /// Time from the start to the last progress line.
    reported: Duration,
}

impl SimProgress {
    fn new(runs: u64) -> SimProgress {
        let bar = Bar::new(runs, "  {prefix} {bar:24} {msg}");
        SimProgress { bar, begun: Instant::now(), reported: Duration::ZERO }
    }

    /// Shows the number of finished and failed runs, and their total duration in virtual time.
    fn show(&mut self, position: BatchPosition, lasted: Nanos) {
        let BatchPosition { number, of, failed, .. } = position;
        let passed = self.begun.elapsed();
        let speed = lasted.0 / Nanos::from(passed).0.max(1);
        let words = format!("{} simulated, {speed} times real time", length(lasted));
        self.bar.set_prefix(format!("run {number} / {of}  {failed} failed"));
        self.bar.set_message(words.clone());
        self.bar.set_position(number);
        if !output::stderr_is_terminal()
            && passed >= self.reported + PROGRESS_INTERVAL.to_duration()
        {
            self.reported = passed;
            output::progress(format!("  {number} / {of} runs, {failed} failed   {words}"));
        }
    }
}
