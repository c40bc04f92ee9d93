//! The checker `convergence`: in the end all processes read the same value, and it is one of the
//! last written.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{FaultRecord, Finding, Injection, Nanos, Record, ValueId, Verdict};

use super::argument_builder::ArgumentBuilder;
use super::meter::Meter;
use super::phrase::{listed, plural, seconds, with_thousands};
use super::trace::Trace;
use super::verdict;
use crate::checker::plain_finding;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for eventual convergence (Vogels 2009; Viotti and Vukolić 2016, §3.2, made finite).
///
/// After the last acknowledged write to a key and after the last heal, the last reads of the key by
/// each process must agree, except those that a later read on the same node follows. They must
/// return the value of a last writer, so that no acknowledged write is lost unless another write
/// followed it.
///
/// A *last writer* of a key is a write after whose end no acknowledged write began. A *final read*
/// begins after every acknowledged write to the key and every heal has ended, and after an
/// additional time if the copies may settle. The verdict is *unknown* if fewer than two processes
/// have a final read of a key that was written. Values may repeat. O(n log n). See
/// `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Convergence {
    settle: Nanos,
}

impl Convergence {
    /// Checker that requires agreement as soon as the last write has ended and the last fault is
    /// healed.
    pub const fn at_once() -> Convergence {
        Convergence { settle: Nanos::ZERO }
    }

    /// Checker that requires agreement after an additional time of `settle`.
    pub const fn after(settle: Nanos) -> Convergence {
        Convergence { settle }
    }
}

impl Checker for Convergence {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for Convergence {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let mut meter = Meter::new(budget, &full_trace);
        if let Err(what) = meter.spend(full_trace.len() as u64) {
            return vec![verdict::exhausted(self.name(), what, &meter)];
        }
        let last_heal = match last_heal(&record.faults) {
            Ok(last_heal) => last_heal,
            Err(fault) => {
                let summary = format!("could not be judged: {fault} was never healed");
                return vec![plain_finding(self.name(), Verdict::Unknown, summary, meter.cost())];
            }
        };
        let parts = full_trace.by_key();
        let mut outcomes: Vec<(&Trace<'_>, Outcome)> =
            parts.iter().map(|part| (part, outcome(part, last_heal, self.settle))).collect();
        outcomes.sort_by_key(|(_, outcome)| std::cmp::Reverse(outcome.verdict()));
        let mut finding = self.finding(&outcomes, &meter);
        if self.settle > Nanos::ZERO {
            finding.details.push(format!("copies are given {} to settle", self.settle));
        }
        if let Some(last_heal) = last_heal {
            finding.details.push(format!("the last fault was healed at {}", seconds(last_heal)));
        }
        vec![finding]
    }
}

/// Time at which the last fault was healed, or installed if it needs no heal; `None` without
/// faults.
///
/// # Errors
///
/// If a fault was not healed; the text names it.
pub(crate) fn last_heal(faults: &[FaultRecord]) -> Result<Option<Nanos>, String> {
    let mut last_heal = None;
    for fault in faults {
        // A skipped fault never took effect; a fault of uncertain outcome may have.
        if fault.begun.is_none() || matches!(fault.injection, Some(Injection::Skipped(_))) {
            continue;
        }
        let over = match (fault.healed, fault.planned.lasts) {
            (Some(healed), _) => healed,
            // A fault without a duration, such as a clock jump, needs no heal.
            (None, None) => fault.installed.or(fault.begun).unwrap_or_default(),
            (None, Some(_)) => return Err(format!("the fault that began at {}", began(fault))),
        };
        last_heal = last_heal.max(Some(over));
    }
    Ok(last_heal)
}

fn began(fault: &FaultRecord) -> String {
    fault.begun.map(seconds).unwrap_or_default()
}

/// Convergence of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// No operation wrote the key, and no read returned a value.
    Unwritten,
    /// Final reads agree. The number is that of the processes with a final read.
    Agree(u64),
    /// This read returned a value that none of these last writers left.
    Lost(usize, Vec<usize>),
    /// Two final reads differ.
    Differ(usize, usize),
    /// Final reads differ, but this write of unknown outcome may have taken effect between them.
    Unsure(usize),
    /// Too few processes have a final read. The number is that of the processes with one: 0 or 1.
    Unobserved(u64),
}

impl Outcome {
    const fn verdict(&self) -> Verdict {
        match self {
            Outcome::Unwritten | Outcome::Agree(_) => Verdict::Valid,
            Outcome::Unsure(_) | Outcome::Unobserved(_) => Verdict::Unknown,
            Outcome::Lost(..) | Outcome::Differ(..) => Verdict::Invalid,
        }
    }
}

/// Removes each read after whose end another one began on the same node. A client that has stopped
/// reading says nothing about the node's copy in the end.
fn drop_superseded(part: &Trace<'_>, finals: &mut BTreeMap<u32, usize>) {
    let mut last_begins = BTreeMap::new();
    for call in finals.values().map(|access| part.call(*access)) {
        let last = last_begins.entry(call.node).or_insert(call.invoked);
        *last = call.invoked.max(*last);
    }
    finals.retain(|_, access| {
        let call = part.call(*access);
        call.node.is_none() || last_begins[&call.node] < call.completed
    });
}

/// Judges one key, `settle` after the last write and the last heal. O(n log n).
pub(crate) fn outcome(part: &Trace<'_>, last_heal: Option<Nanos>, settle: Nanos) -> Outcome {
    let writes = (0..part.len()).filter(|access| part.accesses[*access].writes.is_some());
    let (mut pending, acknowledged): (Vec<usize>, Vec<usize>) =
        writes.partition(|access| part.accesses[*access].pending);
    // A cas of unknown outcome wrote nothing if its expected value never existed.
    let values: BTreeSet<ValueId> = part.accesses.iter().filter_map(|it| it.writes).collect();
    let existed = |value: ValueId| value.is_nil() || values.contains(&value);
    pending.retain(|access| part.accesses[*access].reads.is_none_or(existed));
    let last_end = acknowledged.iter().map(|access| part.call(*access).completed).max();
    let last_begin = acknowledged.iter().map(|access| part.call(*access).invoked).max();
    let last_time = acknowledged.iter().filter_map(|access| part.call(*access).completed_at).max();
    let quiet = last_heal.max(last_time).map(|time| time + settle);
    let is_final = |access: &usize| {
        let (member, call) = (part.accesses[*access], part.call(*access));
        member.reads.is_some()
            && member.writes.is_none()
            && last_end.is_none_or(|end| end < call.invoked)
            && quiet.is_none_or(|quiet| quiet <= call.invoked_at)
    };
    // The map keeps the last final read of each process, because the accesses of a session are in
    // order.
    let mut finals: BTreeMap<u32, usize> = (0..part.len())
        .filter(is_final)
        .map(|access| (part.accesses[access].session, access))
        .collect();
    let count = finals.len() as u64;
    drop_superseded(part, &mut finals);
    if acknowledged.is_empty() && pending.is_empty() {
        let is_read = |access: &usize| part.accesses[*access].reads.is_some_and(|v| !v.is_nil());
        return match (0..part.len()).find(is_read) {
            Some(read) => Outcome::Lost(read, Vec::new()),
            None => Outcome::Unwritten,
        };
    }
    // A last writer is a write after whose end no acknowledged write began.
    let lasts: Vec<usize> = acknowledged
        .into_iter()
        .filter(|access| last_begin.is_none_or(|begin| part.call(*access).completed >= begin))
        .collect();
    let value = |access: usize| part.accesses[access].reads.or(part.accesses[access].writes);
    let written = |access: usize| part.accesses[access].writes;
    // First beginning of a write of each value that may be left.
    let mut left: BTreeMap<Option<ValueId>, u32> = BTreeMap::new();
    for write in lasts.iter().chain(&pending) {
        let begin = left.entry(written(*write)).or_insert(u32::MAX);
        *begin = part.call(*write).invoked.min(*begin);
    }
    let initial = lasts.is_empty();
    let is_left = |access: usize| {
        left.get(&value(access)).is_some_and(|begin| *begin < part.call(access).completed)
            || initial && value(access) == Some(ValueId::NIL)
    };
    if let Some(lost) = finals.values().copied().find(|access| !is_left(*access)) {
        return Outcome::Lost(lost, lasts);
    }
    let Some(first) = finals.values().next().copied() else { return Outcome::Unobserved(0) };
    let Some(other) = finals.values().copied().find(|access| value(*access) != value(first)) else {
        return if count < 2 { Outcome::Unobserved(count) } else { Outcome::Agree(count) };
    };
    // Copies that agree can explain different reads only if all values except one come from writes
    // of unknown outcome, which may have taken effect between the reads.
    let unsure: BTreeSet<Option<ValueId>> = pending.iter().map(|one| written(*one)).collect();
    let seen: BTreeSet<Option<ValueId>> = finals.values().map(|access| value(*access)).collect();
    let late = pending.iter().find(|one| seen.contains(&written(**one)));
    match late {
        Some(late) if seen.difference(&unsure).count() <= 1 => Outcome::Unsure(*late),
        _ => Outcome::Differ(first, other),
    }
}

impl Convergence {
    /// Finding about all keys; the worst result must come first in `outcomes`.
    fn finding(&self, outcomes: &[(&Trace<'_>, Outcome)], meter: &Meter<'_>) -> Finding {
        let worst = outcomes.first().map_or(Verdict::Valid, |(_, outcome)| outcome.verdict());
        let of_verdict = |wanted: Verdict| {
            outcomes.iter().filter(move |(_, outcome)| outcome.verdict() == wanted)
        };
        let total = plural(outcomes.len() as u64, "key");
        let count = with_thousands(of_verdict(worst).count() as u64);
        let mut finding = plain_finding(self.name(), worst, String::new(), meter.cost());
        match outcomes.first() {
            Some((part, outcome)) if worst == Verdict::Invalid => {
                let headline = add_counterexample(part, outcome, &mut finding);
                finding.summary = format!("{count} of {total} did not converge: {headline}");
            }
            Some((part, outcome)) if worst == Verdict::Unknown => {
                let why = reason_for_unknown(part, outcome);
                finding.summary = format!("{count} of {total} could not be judged: {why}");
                finding.subject = part.key_name(0);
            }
            _ => {
                let agreed = outcomes
                    .iter()
                    .filter(|(_, outcome)| matches!(outcome, Outcome::Agree(_)))
                    .count();
                finding.summary = format!("final reads agree on {}", plural(agreed as u64, "key"));
                if agreed == 0 {
                    finding.verdict = Verdict::Unknown;
                    finding.summary = "could not be judged: no key was written".to_owned();
                }
            }
        }
        let observers = outcomes.iter().filter_map(|(_, outcome)| match outcome {
            Outcome::Agree(count) => Some(*count),
            _ => None,
        });
        if let Some(fewest) = observers.min() {
            let noun = if fewest == 1 { "process" } else { "processes" };
            let fewest = format!("{} {noun}", with_thousands(fewest));
            finding
                .details
                .push(format!("judged by the last reads of {fewest} or more for each key"));
        }
        finding
    }
}

fn reason_for_unknown(part: &Trace<'_>, outcome: &Outcome) -> String {
    let key = part.key_name(0);
    match outcome {
        Outcome::Unsure(late) => {
            let process = part.call(*late).process;
            format!(
                "final reads of {key} differ, but a write of process {process} of unknown outcome \
                 may have come in between"
            )
        }
        Outcome::Unobserved(0) => {
            format!("{key} was read by no process after the last write and heal")
        }
        _ => format!("{key} was read by one process only after the last write and heal"),
    }
}

/// Adds the counterexample to the finding and returns the headline.
fn add_counterexample(part: &Trace<'_>, outcome: &Outcome, finding: &mut Finding) -> String {
    let key = part.key_name(0);
    let call = |access: usize| part.accesses[access].call as usize;
    let mut argument = ArgumentBuilder::of(part);
    let seen = |access: usize| {
        part.accesses[access].reads.map(|value| part.show(value)).unwrap_or_default()
    };
    finding.subject.clone_from(&key);
    let (blamed, line, calls, headline) = match outcome {
        Outcome::Differ(one, other) => {
            finding.anomaly = "copies differ in the end".to_owned();
            let line = "@ and @ are final reads, and nothing was written in between: they must \
                agree: a contradiction";
            let headline =
                format!("final reads of {key} returned {} and {}", seen(*one), seen(*other));
            (*other, line, vec![call(*one), call(*other)], headline)
        }
        Outcome::Lost(read, lasts) if lasts.is_empty() => {
            finding.anomaly = "value from nowhere".to_owned();
            let line = "@ saw a value that no operation wrote: a contradiction";
            (*read, line, vec![call(*read)], format!("{key} holds a value that no operation wrote"))
        }
        Outcome::Lost(read, lasts) => {
            let lost = lasts.len() == 1;
            finding.anomaly = if lost { "lost write" } else { "old value in the end" }.to_owned();
            for last in lasts.iter().take(8) {
                argument.add_line(
                    "@ was acknowledged, and no acknowledged write followed it;",
                    &[call(*last)],
                );
            }
            let line = "@ is a final read, and saw what none of the last writers left: a \
                contradiction";
            let last: Vec<String> = lasts
                .iter()
                .take(3)
                .filter_map(|last| part.accesses[*last].writes)
                .map(|value| part.show(value))
                .collect();
            let headline =
                format!("{key} is {}, but {} was written last", seen(*read), listed(&last));
            (*read, line, vec![call(*read)], headline)
        }
        _ => return String::new(),
    };
    argument.blame(call(blamed));
    finding.at = part.call(blamed).completed_at;
    finding.witness = Some(argument.witness((line, &calls), &part.initial(), part.len()));
    headline
}

#[cfg(test)]
mod tests {
    use tribunal_history::NodeId;

    use super::*;
    use crate::timed_history::record_on;

    #[test]
    fn a_later_read_on_the_same_node_replaces_a_stale_one() {
        let calls = [
            (0, [0, 10], "write 0 1", "1"),
            (1, [20, 30], "read 0 null", "null"),
            (0, [40, 50], "read 0 null", "1"),
            (3, [40, 50], "read 0 null", "1"),
        ];
        let verdict = |record| Convergence::at_once().check(&record, &Budget::DEFAULT)[0].verdict;
        assert_eq!(verdict(record_on(|it| NodeId(it as u16 % 2 + 1), &calls)), Verdict::Valid);
        assert_eq!(verdict(record_on(|it| NodeId(it as u16 + 1), &calls)), Verdict::Invalid);
    }
}
