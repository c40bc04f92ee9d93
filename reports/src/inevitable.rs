//! When a failure became inevitable: the shares of a run's continuations that fail.

mod plot;
pub(crate) mod section;

use serde::{Deserialize, Serialize};
use tribunal_history::Nanos;

use crate::text::{clean, seconds};
use crate::{rate_interval, rate_words};

/// Content of a run's `inevitable.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inevitability {
    /// Checker and anomaly that count as the same failure.
    pub failure: String,
    /// Time of the violation, if it has one.
    pub violation: Option<Nanos>,
    /// Moments from which the run was continued, in order of time.
    pub moments: Vec<Moment>,
    /// Moments between which the share jumps; `None` if the runs show no jump.
    pub jump: Option<(Moment, Moment)>,
    /// Events of the recorded run in and around the jump, in order of time.
    pub events: Vec<SpanEvent>,
    /// Number of further such events.
    pub events_left_out: u64,
}

/// Results of the continuations from one time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment {
    /// Time of the history.
    pub at: Nanos,
    /// Number of continuations.
    pub runs: u64,
    /// Number of those with the same failure.
    pub same: u64,
    /// Number of those with only other failures.
    pub other: u64,
    /// Number of those without a verdict.
    pub undecided: u64,
}

/// Log line, message, sync or fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpanEvent {
    /// Time of the history.
    pub at: Nanos,
    /// Kind of the event.
    pub kind: SpanEventKind,
    /// Its nodes, such as `n1 → n2`.
    pub place: String,
    /// Its description, which may come from the system.
    pub text: String,
}

/// Kind of a [`SpanEvent`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SpanEventKind {
    /// A fault began or ended.
    Fault,
    /// A node printed a line.
    Line,
    /// A node or a client sent bytes.
    Message,
    /// A node began a sync.
    Sync,
}

impl Moment {
    /// Share of the runs with the same failure, from 0 to 1.
    pub fn share(&self) -> f64 {
        self.same.min(self.runs) as f64 / self.runs.max(1) as f64
    }

    /// Ends of its 95 % interval.
    pub fn interval(&self) -> (f64, f64) {
        rate_interval(self.same.min(self.runs), self.runs)
    }

    /// Text such as `from 2.500 s, 7 of 20 fail: 35 % (95 %: 18 to 57 %)`.
    pub fn describe(&self) -> String {
        let Moment { at, runs, same, other, undecided } = *self;
        let rate = rate_words(same.min(runs), runs);
        let mut parts = vec![format!("from {}, {same} of {runs} fail: {rate}", seconds(at))];
        parts.extend((other > 0).then(|| format!("{other} with another failure")));
        parts.extend((undecided > 0).then(|| format!("{undecided} without a verdict")));
        parts.join("; ")
    }
}

impl Inevitability {
    /// Name of the file in a run's folder.
    pub const FILE: &str = "inevitable.json";

    /// Whether every continuation failed, even from the start.
    pub fn is_from_start(&self) -> bool {
        !self.moments.is_empty() && self.moments.iter().all(|it| it.same == it.runs)
    }

    /// The result in a sentence, and then its figures.
    pub fn lines(&self) -> Vec<String> {
        let failure = format!("The failure ({})", clean(&self.failure, 120));
        let Some((before, after)) = self.jump else {
            let heading = match self.is_from_start() {
                true => format!("{failure} came with every timing, even from the start."),
                false => format!("{failure} shows no jump in these runs; raise --times."),
            };
            let all = self.share_of("from all moments", |_| true);
            return [heading, all].into_iter().chain(self.last_escape(Nanos::ZERO)).collect();
        };
        let escape = self.last_escape(after.at);
        let what = if escape.is_none() { "inevitable" } else { "more likely" };
        let (from, to) = (seconds(before.at), seconds(after.at));
        let heading = format!("{failure} became {what} between {from} and {to}.");
        // The two moments were picked among many, so their own shares exaggerate the jump.
        let earlier = self.share_of(&format!("from {from} or earlier"), |at| at <= before.at);
        let later = self.share_of(&format!("from {to} or later"), |at| at >= after.at);
        [heading, earlier, later].into_iter().chain(escape).collect()
    }

    fn last_escape(&self, since: Nanos) -> Option<String> {
        let escape = self.moments.iter().rfind(|it| it.at >= since && it.same < it.runs)?;
        Some(format!("a run from {} still lacked it", seconds(escape.at)))
    }

    fn share_of(&self, start: &str, is_meant: impl Fn(Nanos) -> bool) -> String {
        let moments = self.moments.iter().filter(|it| is_meant(it.at));
        let (same, runs) = moments.fold((0_u64, 0_u64), |(same, runs), it| {
            (same.saturating_add(it.same.min(it.runs)), runs.saturating_add(it.runs))
        });
        format!("{start}, {same} of {runs} fail: {}", rate_words(same, runs))
    }
}
