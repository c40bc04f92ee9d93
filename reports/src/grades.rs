//! Maelstrom's grades of a run: messages for each operation, stable latencies and availability.
//! See `docs/maelstrom.md`.

mod availability;
pub(crate) mod figures;
mod integers;
mod stability;
pub(crate) mod traffic;
pub(crate) mod value_page;
mod value_paths;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;
use tribunal_history::{
    Call, Check, Function, GateKind, History, Message, Nanos, Phase, Record, Trial,
};

use self::availability::Availability;
use self::figures::{GradeFigures, ratio, share};
use self::stability::Stability;
use self::traffic::Traffic;
use self::value_paths::ValuePaths;
use crate::first_violation;
use crate::text::{clean, thousands};

/// Maximum number of names in a ranking.
const RANKED_MAX: usize = 4;

/// A grade that a threshold can limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Grade {
    /// Messages between servers for each operation.
    MessagesPerOperation,
    /// This percentile of the stable latencies, in milliseconds.
    Stable(u8),
    /// Share of the operations that ended `ok`.
    Availability,
}

/// Grades of a run, and the facts that explain them.
#[derive(Debug)]
pub struct Grades {
    availability: Availability,
    stability: Stability,
    traffic: Option<Traffic>,
    paths: ValuePaths,
    /// Value of the violation.
    blamed: Option<usize>,
}

impl Grades {
    /// Grades a run. `traffic` is the content of its `traffic.json`, if it has one.
    /// O(operations · faults + values in all reads).
    pub fn new(trial: &Trial, record: &Record, traffic: Option<&Json>) -> Grades {
        let load = trial.phases.iter().find(|span| span.phase == Phase::Load);
        let ended = load.and_then(|span| span.ended).unwrap_or(Nanos::MAX);
        let mut calls = graded_calls(record.history.calls(), ended);
        if traffic.is_some() {
            // In Maelstrom, a commit is a part of its poll.
            let name = |call: &Call| record.history.function_name(call.function);
            calls.retain(|call| name(call) != "commit" || call.result().is_none());
        }
        let is_set = traffic.is_some() && ["broadcast", "g-set"].contains(&&*trial.plan.workload);
        let stability =
            Stability::new(if is_set { &calls } else { &[] }, record.history.values(), ended);
        let blamed = blamed_value(trial, &record.history);
        let until = record.history.events().last().map_or(Nanos::MAX, |event| event.time);
        Grades {
            availability: Availability::new(trial, record, &calls),
            traffic: traffic.and_then(Traffic::new),
            paths: ValuePaths::new(trial.plan.nodes, &stability, blamed, until),
            blamed,
            stability,
        }
    }

    /// Whether the run has values for [`Grades::follow`].
    pub fn has_values(&self) -> bool {
        !self.paths.paths.is_empty()
    }

    /// Follows the values in the next message of the run's log. `content` is its `src`, `dest` and
    /// body, if the log has them. O(length of the body).
    pub fn follow(&mut self, message: &Message, content: Option<[&str; 3]>) {
        self.paths.follow(message, content);
    }

    /// Exact value of a grade as numerator and denominator; `None` if the run lacks it.
    pub fn fraction(&self, grade: Grade) -> Option<(u64, u64)> {
        let (ok, operations) = self.availability.all;
        let fraction = match grade {
            Grade::MessagesPerOperation => (self.traffic.as_ref()?.servers.sent, operations),
            Grade::Stable(percent) => (self.stability.percentile(percent)?.latency?, 1),
            Grade::Availability => (ok, operations),
        };
        (fraction.1 > 0).then_some(fraction)
    }

    /// A grade with its unit; `None` if the run lacks it.
    pub fn text(&self, grade: Grade) -> Option<String> {
        let fraction = self.fraction(grade)?;
        let [part, whole] = [fraction.0, fraction.1].map(thousands);
        Some(match grade {
            Grade::MessagesPerOperation => ratio(fraction),
            Grade::Stable(_) => format!("{part} ms"),
            Grade::Availability => format!("{} ({part} of {whole})", share(fraction)),
        })
    }

    /// Sentences about what made a grade as bad as it is, one on each line.
    pub fn explanation(&self, grade: Grade) -> String {
        let sentences = match (grade, &self.traffic) {
            (Grade::MessagesPerOperation, None) => Vec::new(),
            (Grade::MessagesPerOperation, Some(it)) => it.explanation(self.availability.all.1),
            (Grade::Availability, _) => self.availability.explanation(),
            (Grade::Stable(percent), _) => {
                let mut sentences = self.slowness(&format!("The value at p{percent}"), percent);
                sentences.retain(|_| percent < 100);
                [sentences, self.slowness("The slowest value", 100)].concat()
            }
        };
        sentences.join("\n")
    }

    fn slowness(&self, name: &str, percent: u8) -> Vec<String> {
        let Some(element) = self.stability.percentile(percent) else { return Vec::new() };
        let first = format!("{name}, {}, {}.", element.value, element.fate());
        [vec![first], self.paths.story(element.value)].concat()
    }

    /// Rows for [`Trial::health`], from which all reports show the grades.
    pub fn rows(&self) -> Vec<Check> {
        let mut rows = GradeFigures::of(self).to_rows();
        if let Some(lost @ 1..) = self.traffic.as_ref().map(|it| it.overflowed) {
            let kind = GateKind::Other("messages lost to full queues".into());
            let remedy = "nodes got more messages than they read; send fewer, or lower --rate";
            rows.push(kind.check(false, thousands(lost), remedy));
        }
        rows
    }
}

/// The operations of the load, and one later one at each node. Maelstrom waits and then reads once,
/// so the reads by which Tribunal waits for agreement must not change a grade. The last that ended
/// `ok` counts if there is one, because the run abandons its other reads once the nodes agree.
fn graded_calls(mut calls: Vec<Call>, load_ended: Nanos) -> Vec<Call> {
    let later = calls.split_off(calls.partition_point(|it| it.invoked_at < load_ended));
    let mut best = BTreeMap::new();
    for (position, call) in later.iter().enumerate() {
        let kept = best.entry(call.node).or_insert(position);
        if call.result().is_some() || later[*kept].result().is_none() {
            *kept = position;
        }
    }
    calls.extend(BTreeSet::from_iter(best.into_values()).into_iter().map(|at| later[at]));
    calls
}

/// Value of the add in the counterexample of a run, if it has one.
fn blamed_value(trial: &Trial, history: &History) -> Option<usize> {
    let operations = first_violation(trial)?.witness.as_ref()?.operations.iter();
    let mut events = operations.filter_map(|it| history.numbered(it.index));
    let add = events.find(|event| event.function == Function::Add)?;
    stability::number(history.values(), add.value)
}

/// The names with the largest counts, such as `gossip 900 (75%), ack 300 (25%)`.
fn ranking(mut counts: Vec<(String, u64)>) -> String {
    counts.sort_by(|a, b| b.1.cmp(&a.1).then(a.0.cmp(&b.0)));
    let total = counts.iter().map(|it| it.1 as f64).sum::<f64>().max(1.0);
    let mut parts = Vec::new();
    for (name, count) in counts.iter().take(RANKED_MAX) {
        let percent = *count as f64 * 100.0 / total;
        parts.push(format!("{} {} ({percent:.0}%)", clean(name, 60), thousands(*count)));
    }
    if counts.len() > RANKED_MAX {
        parts.push(format!("and {} more", counts.len() - RANKED_MAX));
    }
    parts.join(", ")
}
