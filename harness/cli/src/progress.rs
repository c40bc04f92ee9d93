//! Progress of a run: a bar on a terminal, otherwise a line every ten seconds. Both say what is
//! already known about the verdict.

use std::cell::Cell;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use tokio::sync::watch;
use tribunal_cluster::quantity;
use tribunal_engine::{OnlineViolation, Progress};
use tribunal_history::{Nanos, Phase, Plan};
use tribunal_reports::length as batch_length;

use crate::output;

/// Interval between progress lines if standard error is not a terminal.
const PROGRESS_INTERVAL: Nanos = Nanos::from_secs(10);

/// Times of the load at which the first lines are printed, before the interval applies.
const EARLY_LINES: [Nanos; 2] = [Nanos::from_secs(2), Nanos::from_secs(5)];

/// Position of a run in its batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchPosition {
    /// Number of the run, counted from 1.
    pub number: u64,
    /// Number of runs in the batch.
    pub of: u64,
    /// Number of failed runs so far.
    pub failed: u64,
}

/// Shows the progress of a run until the sender is dropped. A run of a batch only moves the batch's
/// bar, because the batch prints a line for each finished run.
pub(crate) async fn follow(
    mut progress: watch::Receiver<Progress>,
    plan: Plan,
    position: Option<BatchPosition>,
) {
    if let Some(position) = position {
        if output::stderr_is_terminal() {
            follow_in_batch(&mut progress, &plan, position).await;
        }
    } else if output::stderr_is_terminal() {
        follow_with_bar(&mut progress, &plan).await;
    } else {
        follow_with_lines(&mut progress, &plan).await;
    }
}

async fn follow_with_bar(progress: &mut watch::Receiver<Progress>, plan: &Plan) {
    let bar = ProgressBar::with_draw_target(
        Some(plan.time_limit.as_millis()),
        ProgressDrawTarget::stderr_with_hz(10),
    );
    if let Ok(style) = ProgressStyle::with_template("  {prefix:11} {bar:24} {msg}") {
        bar.set_style(style);
    }
    let (mut rate, mut reported) = (Rate::default(), false);
    while progress.changed().await.is_ok() {
        let now = progress.borrow_and_update().clone();
        let Some(phase) = now.phase else { continue };
        bar.set_prefix(phase.as_str());
        if let Some(began) = now.load_began {
            bar.set_position((now.now - began).as_millis().min(plan.time_limit.as_millis()));
        }
        if let Some(violation) =
            now.violation.as_ref().filter(|_| !std::mem::replace(&mut reported, true))
        {
            bar.suspend(|| output::progress(violation_line(violation)));
        }
        let known = known_so_far(&now).map(|known| format!("\n  {:11} {known}", "so far"));
        bar.set_message(describe(&now, plan, rate.of(&now)) + &known.unwrap_or_default());
    }
    bar.finish_and_clear();
}

/// Shows the bar of a batch, on which each run has a part of equal length. The part of this run
/// begins where that of the previous run ends.
async fn follow_in_batch(
    progress: &mut watch::Receiver<Progress>,
    plan: &Plan,
    position: BatchPosition,
) {
    let each = plan.time_limit.as_millis().max(1);
    let length = each.saturating_mul(position.of);
    let bar = ProgressBar::with_draw_target(Some(length), ProgressDrawTarget::stderr_with_hz(10));
    if let Ok(style) = ProgressStyle::with_template("  {prefix} {bar:24} {msg}") {
        bar.set_style(style);
    }
    bar.set_prefix(format!(
        "run {} / {}  {} failed",
        position.number, position.of, position.failed
    ));
    let before = each.saturating_mul(position.number - 1);
    bar.set_position(before);
    let mut rate = Rate::default();
    while progress.changed().await.is_ok() {
        let now = progress.borrow_and_update().clone();
        let Some(phase) = now.phase else { continue };
        if let Some(began) = now.load_began {
            bar.set_position(before + (now.now - began).as_millis().min(each));
        }
        let words = describe(&now, plan, rate.of(&now));
        bar.set_message(format!("seed {}   {}   {words}", plan.seed, phase.as_str()));
    }
    bar.finish_and_clear();
}

async fn follow_with_lines(progress: &mut watch::Receiver<Progress>, plan: &Plan) {
    let (mut last_phase, mut next) = (None, PROGRESS_INTERVAL);
    let (mut rate, mut reported) = (Rate::default(), false);
    while progress.changed().await.is_ok() {
        let now = progress.borrow_and_update().clone();
        let per_second = rate.of(&now);
        if let Some(violation) =
            now.violation.as_ref().filter(|_| !std::mem::replace(&mut reported, true))
        {
            output::progress(violation_line(violation));
        }
        let Some(phase) = now.phase else { continue };
        let is_due = now.now >= next;
        if last_phase == Some(phase) && !is_due {
            continue;
        }
        (last_phase, next) = (Some(phase), next_line(&now));
        output::progress(format!("  {:11} {}", phase.as_str(), describe(&now, plan, per_second)));
        if let Some(known) = known_so_far(&now).filter(|_| is_due) {
            output::progress(format!("  {:11} {known}", "so far"));
        }
    }
}

/// Time of the next progress line, unless the phase changes before.
fn next_line(now: &Progress) -> Nanos {
    let began = now.load_began.unwrap_or_default();
    let passed = now.now.since(began);
    let early = EARLY_LINES.into_iter().find(|at| *at > passed && now.phase == Some(Phase::Load));
    began + early.unwrap_or(PROGRESS_INTERVAL.times(passed.0 / PROGRESS_INTERVAL.0 + 1))
}

/// Describes what the run has shown so far; `None` before the first completed operation. Only the
/// checkers give a verdict, so the words never say *valid*.
fn known_so_far(now: &Progress) -> Option<String> {
    if let Some(violation) = &now.violation {
        return Some(format!("a violation at {}", violation.time));
    }
    if let Some(node) = now.crashed {
        return Some(format!("{node} ended by itself"));
    }
    let completed = Some(now.ok + now.fail + now.info).filter(|count| *count > 0)?;
    let operations = quantity(completed, "operation");
    let faults = (now.recoveries > 0).then(|| quantity(now.recoveries as u64, "fault"));
    let parts = match now.watched {
        _ if now.ok == 0 => vec![Some(format!("no ok in {operations}"))],
        Some(watched) if watched.keys_given_up == 0 => vec![
            Some(format!("no violation found in {operations}")),
            faults.map(|faults| format!("{faults} survived")),
        ],
        watched => vec![
            Some(match watched {
                Some(watched) => {
                    let keys = watched.keys_given_up;
                    format!("no violation found in {operations}; keys not watched: {keys}")
                }
                None => format!("{operations}, to be judged after the run"),
            }),
            faults.map(|faults| format!("served again after {faults}")),
        ],
    };
    Some(parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
}

/// Line for a violation at the time of its detection.
fn violation_line(violation: &OnlineViolation) -> String {
    format!("  violation at {}: {}", violation.time, violation.words)
}

fn describe(now: &Progress, plan: &Plan, per_second: u64) -> String {
    let clock = |time: Nanos| {
        let seconds = time.as_millis() / 1_000;
        format!("{:02}:{:02}", seconds / 60, seconds % 60)
    };
    let mut parts = Vec::new();
    match (now.phase, now.load_began) {
        (Some(Phase::Load), Some(began)) => {
            parts.push(format!("{} / {}", clock(now.now - began), clock(plan.time_limit)));
        }
        _ => parts.push(clock(now.now)),
    }
    parts.push(format!("{per_second} ok/s"));
    parts.push(format!("fail {}  info {}", now.fail, now.info));
    if let Some(leader) = now.leader {
        parts.push(format!("leader {leader}"));
    }
    if !now.faults.is_empty() {
        parts.push(format!("▕ {}", now.faults.join("; ")));
    }
    parts.join("   ")
}

/// Successful operations per second, averaged over about one second.
#[derive(Default)]
struct Rate {
    since: Nanos,
    ok: u64,
    shown: u64,
}

impl Rate {
    fn of(&mut self, now: &Progress) -> u64 {
        let elapsed = now.now - self.since;
        if elapsed >= Nanos::from(Duration::from_secs(1)) {
            self.shown = (now.ok - self.ok).saturating_mul(1_000) / elapsed.as_millis().max(1);
            (self.since, self.ok) = (now.now, now.ok);
        }
        self.shown
    }
}

/// Progress bar for many simulations; if standard error is not a terminal, a line every ten
/// seconds.
pub(crate) struct SimBar {
    bar: ProgressBar,
    of: u64,
    begun: Instant,
    /// Time from the start to the last progress line.
    reported: Cell<Duration>,
}

impl SimBar {
    /// Starts a bar for `of` runs.
    pub(crate) fn new(of: u64) -> SimBar {
        let target = match output::stderr_is_terminal() {
            true => ProgressDrawTarget::stderr_with_hz(10),
            false => ProgressDrawTarget::hidden(),
        };
        let bar = ProgressBar::with_draw_target(Some(of), target);
        if let Ok(style) = ProgressStyle::with_template("  {prefix} {bar:24} {msg}") {
            bar.set_style(style);
        }
        SimBar { bar, of, begun: Instant::now(), reported: Cell::default() }
    }

    /// Shows the number of finished and failed runs, and their total duration in virtual time.
    pub(crate) fn update(&self, ran: u64, failed: u64, lasted: Nanos) {
        let passed = self.begun.elapsed();
        let speed = lasted.0 / u64::try_from(passed.as_nanos()).unwrap_or(u64::MAX).max(1);
        let words = format!("{} simulated, {speed} times real time", batch_length(lasted));
        self.bar.set_prefix(format!("run {ran} / {}  {failed} failed", self.of));
        self.bar.set_message(words.clone());
        self.bar.set_position(ran);
        if !output::stderr_is_terminal()
            && passed >= self.reported.get() + PROGRESS_INTERVAL.to_duration()
        {
            self.reported.set(passed);
            output::progress(format!("  {ran} / {} runs, {failed} failed   {words}", self.of));
        }
    }

    /// Hides the bar while `act` prints.
    pub(crate) fn suspend<T>(&self, act: impl FnOnce() -> T) -> T {
        self.bar.suspend(act)
    }
}

impl Drop for SimBar {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use tribunal_engine::Watched;
    use tribunal_history::NodeId;

    use super::*;

    #[test]
    fn progress_claims_only_what_monitors_have_followed() {
        let watched = Some(Watched::default());
        let good = Progress { ok: 7, fail: 2, recoveries: 2, watched, ..Progress::default() };
        let time = Nanos::from_secs(2);
        let violation = OnlineViolation { checker: "c", time, event: 1, words: String::new() };
        let in_part = Some(Watched { keys_given_up: 1 });
        for (progress, words) in [
            (good.clone(), "no violation found in 9 operations; 2 faults survived"),
            (Progress { recoveries: 0, ..good.clone() }, "no violation found in 9 operations"),
            (
                Progress { watched: in_part, recoveries: 0, ..good.clone() },
                "no violation found in 9 operations; keys not watched: 1",
            ),
            (
                Progress { watched: None, ..good.clone() },
                "9 operations, to be judged after the run; served again after 2 faults",
            ),
            (Progress { ok: 0, ..good.clone() }, "no ok in 2 operations"),
            (Progress { crashed: Some(NodeId(2)), ..good.clone() }, "n2 ended by itself"),
            (Progress { violation: Some(violation), ..good }, &format!("a violation at {time}")),
        ] {
            assert_eq!(known_so_far(&progress).as_deref(), Some(words));
        }
        assert_eq!(known_so_far(&Progress { watched, ..Progress::default() }), None);
    }

    #[test]
    fn lines_come_early_in_the_load_and_then_every_ten_seconds() {
        let (phase, load_began) = (Some(Phase::Load), Some(Nanos::from_secs(1)));
        let mut progress = Progress { phase, load_began, ..Progress::default() };
        progress.now = Nanos::from_secs(1);
        for seconds in [3, 6, 11, 21, 31] {
            progress.now = next_line(&progress);
            assert_eq!(progress.now, Nanos::from_secs(seconds));
        }
    }
}
