//! Progress of a run: a bar on a terminal, otherwise a line every ten seconds. Both say what is
//! already known about the verdict.

use std::time::Duration;

use tribunal_cluster::quantity;
use tribunal_engine::{OnlineViolation, Progress};
use tribunal_history::{Nanos, Phase, Plan};
use tribunal_runner::BatchPosition;

use super::{Bar, PROGRESS_INTERVAL};
use crate::output;

/// Times of the load at which the first lines are printed, before the interval applies.
const EARLY_LINES: [Nanos; 2] = [Nanos::from_secs(2), Nanos::from_secs(5)];

/// Progress of a live run.
pub(super) struct LiveProgress {
    bar: Bar,
    rate: Rate,
    is_violation_reported: bool,
    /// Phase of the last line, and the time of the next one.
    line: (Option<Phase>, Nanos),
}

impl LiveProgress {
    /// Starts the bar. That of a batch has a part of equal length for each run.
    pub(super) fn new(plan: &Plan, position: Option<BatchPosition>) -> LiveProgress {
        let length = plan.time_limit.as_millis().saturating_mul(position.map_or(1, |it| it.of));
        LiveProgress {
            bar: Bar::new(length, "  {prefix:11} {bar:24} {msg}"),
            rate: Rate::default(),
            is_violation_reported: false,
            line: (None, PROGRESS_INTERVAL),
        }
    }

    /// A run of a batch only moves the bar, because the batch prints a line for each finished run.
    pub(super) fn show(&mut self, plan: &Plan, now: &Progress, position: Option<BatchPosition>) {
        let words = describe(now, plan, self.rate.of(now));
        if let (Some(violation), None) = (&now.violation, position)
            && !std::mem::replace(&mut self.is_violation_reported, true)
        {
            output::progress(violation_line(violation));
        }
        let Some(phase) = now.phase else { return };
        let each = plan.time_limit.as_millis();
        let passed = now.load_began.map_or(0, |began| (now.now - began).as_millis().min(each));
        match position {
            Some(BatchPosition { number, of, failed, .. }) => {
                self.bar.set_prefix(format!("run {number} / {of}  {failed} failed"));
                self.bar.set_position(each.saturating_mul(number - 1) + passed);
                self.bar.set_message(format!("seed {}   {}   {words}", plan.seed, phase.as_str()));
            }
            None if output::stderr_is_terminal() => {
                let known = known_so_far(now).map(|known| format!("\n  {:11} {known}", "so far"));
                self.bar.set_prefix(phase.as_str());
                self.bar.set_position(passed);
                self.bar.set_message(words + &known.unwrap_or_default());
            }
            None => self.print_line(now, phase, &words),
        }
    }

    fn print_line(&mut self, now: &Progress, phase: Phase, words: &str) {
        let is_due = now.now >= self.line.1;
        if self.line.0 == Some(phase) && !is_due {
            return;
        }
        self.line = (Some(phase), next_line(now));
        output::progress(format!("  {:11} {words}", phase.as_str()));
        if let Some(known) = known_so_far(now).filter(|_| is_due && now.violation.is_none()) {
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
    // The time of the history, which the result uses too.
    match (now.phase, now.load_began) {
        (Some(Phase::Load), Some(began)) if now.now - began <= plan.time_limit => {
            parts.push(format!("{} / {}", clock(now.now), clock(began + plan.time_limit)));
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
