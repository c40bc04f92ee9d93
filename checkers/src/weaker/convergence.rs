//! The checker `convergence`: in the end all processes read the same value, and it is one of the
//! last written.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::anomalies::{COPIES_DIFFER_IN_THE_END, LOST_WRITE, VALUE_FROM_NOWHERE};
use tribunal_history::properties::CONVERGENCE;
use tribunal_history::{
    Call, DetailKind, FaultRecord, Finding, Function, Injection, Nanos, Record, ValueId, Verdict,
};

use super::argument_builder::ArgumentBuilder;
use super::meter::Meter;
use super::phrase::{listed, plural, seconds, with_thousands};
use super::trace::{Trace, by_number};
use super::verdict;
use crate::accounting::final_reads::{DISPUTE, Ending, FinalReads, REMEDY, positions};
use crate::accounting::key_calls::is_fail;
use crate::checker::plain_finding;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for eventual convergence (Vogels 2009; Viotti and Vukolić 2016, §3.2, made finite).
///
/// The final reads of a key must agree. They must return the value of a last writer, so that no
/// acknowledged write is lost unless another write followed it. No read at all may return a value
/// that was not written.
///
/// A *last writer* of a key is a write after whose end no acknowledged write began. A *final read*
/// begins after every acknowledged write to the key has ended, and is marked as final. In a history
/// without marks, it is the last read of its node or process, if it began after these writes, after
/// every heal, and after an additional time if the copies may settle.
///
/// The verdict is *unknown* if fewer than two processes have a final read of a key that was
/// written, or if a violation needs an unmarked read that may not be final, because its client
/// crashed later or a write of unknown outcome had not ended. Values may repeat. O(n log n). See
/// `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Convergence {
    settle: Nanos,
    rule: FinalReads,
    /// `None` if both halves of the guarantee are judged.
    only: Option<Half>,
}

/// Half of the guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Half {
    /// The copies agree.
    Agreement,
    /// Their values are those of last writers.
    LastWriter,
}

impl Convergence {
    /// Checker that requires agreement as soon as the last write has ended and the last fault is
    /// healed.
    pub const fn at_once() -> Convergence {
        Convergence::after(Nanos::ZERO)
    }

    /// Checker that requires agreement after an additional time of `settle`.
    pub const fn after(settle: Nanos) -> Convergence {
        Convergence { settle, rule: FinalReads::Guessed, only: None }
    }

    /// The checker with another rule for final reads.
    pub(crate) const fn with(self, rule: FinalReads) -> Convergence {
        Convergence { rule, ..self }
    }
}

impl Checker for Convergence {
    fn name(&self) -> &'static str {
        CONVERGENCE
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }

    fn check_for(&self, _: &[&str], record: &Record, budget: &Budget<'_>) -> Option<Vec<Finding>> {
        let check = |half| Convergence { only: Some(half), ..*self }.check(record, budget);
        Some([Half::Agreement, Half::LastWriter].into_iter().flat_map(check).collect())
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![COPIES_DIFFER_IN_THE_END, LOST_WRITE, "old value in the end", VALUE_FROM_NOWHERE]
    }
}

impl Begins for Convergence {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let mut calls = record.history.calls();
        calls.retain(|call| !is_fail(call));
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let mut meter = Meter::new(budget, &full_trace);
        if let Err(what) = meter.spend(full_trace.len() as u64) {
            return vec![verdict::exhausted(self.name(), what, &meter)];
        }
        // The trace has the initial value, so no calls come before those of the history.
        let ending = Ending::new(record, &Start::NOTHING, self.rule);
        let last_heal = match last_heal(&record.faults) {
            _ if ending.is_marked() => None,
            Ok(last_heal) => last_heal,
            Err(fault) => {
                let summary = format!("could not be judged: {fault} was never healed");
                return vec![plain_finding(self.name(), Verdict::Unknown, summary, meter.cost())];
            }
        };
        let parts = full_trace.by_key();
        let mut outcomes: Vec<(&Trace<'_>, Outcome)> =
            parts.iter().map(|part| (part, outcome(part, &ending, last_heal, *self))).collect();
        // A run reads from every node that serves. If that is one, there is nothing to compare.
        let served = calls.iter().filter(|it| it.result().is_some());
        let nodes = served.filter(|it| Some(it.invoked_at) >= last_heal).map(|it| it.node);
        if self.rule == FinalReads::OfRun && nodes.collect::<BTreeSet<_>>().len() == 1 {
            let alone = outcomes.iter_mut().filter(|it| it.1 == Outcome::Unobserved(1));
            alone.for_each(|it| it.1 = Outcome::Agree(1));
        }
        outcomes.sort_by_cached_key(|(_, outcome)| std::cmp::Reverse(outcome.verdict()));
        let mut finding = self.finding(&outcomes, &meter);
        if self.settle > Nanos::ZERO {
            finding.details.push(format!("copies are given {} to settle", self.settle));
        }
        if let Some(last_heal) = last_heal {
            finding.details.push(format!("the last fault was healed at {}", seconds(last_heal)));
        }
        finding.details.extend(ending.guess().map(str::to_owned));
        if finding.verdict != Verdict::Invalid {
            let unjudged = "stale reads and the answers of cas before the final reads";
            finding.details.push(DetailKind::NotJudged.line(unjudged));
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
enum Outcome {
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
    /// This read and perhaps others violate convergence, but only if disputed reads are final.
    Disputed(usize),
    /// Too few processes have a final read. The number is that of the processes with one: 0 or 1.
    Unobserved(u64),
}

impl Outcome {
    const fn verdict(&self) -> Verdict {
        match self {
            Outcome::Unwritten | Outcome::Agree(_) => Verdict::Valid,
            Outcome::Unsure(_) | Outcome::Disputed(_) | Outcome::Unobserved(_) => Verdict::Unknown,
            Outcome::Lost(..) | Outcome::Differ(..) => Verdict::Invalid,
        }
    }
}

/// Writes of one key that may have happened, as positions of accesses.
struct Writes<'a> {
    part: &'a Trace<'a>,
    acknowledged: Vec<usize>,
    pending: Vec<usize>,
    /// Time that copies may take to receive a write.
    settle: Nanos,
}

impl<'a> Writes<'a> {
    fn of(part: &'a Trace<'a>, settle: Nanos) -> Writes<'a> {
        let (mut acknowledged, mut pending) = (Vec::new(), Vec::new());
        // A cas of unknown outcome wrote nothing unless its expected value can have existed.
        let mut waiting: BTreeMap<ValueId, Vec<usize>> = BTreeMap::new();
        let mut existing = vec![ValueId::NIL];
        for (position, access) in part.accesses.iter().enumerate() {
            let Some(value) = access.writes else { continue };
            match (access.pending, access.reads) {
                (true, Some(expected)) => {
                    waiting.entry(expected).or_default().push(position);
                    continue;
                }
                (true, None) => pending.push(position),
                (false, _) => acknowledged.push(position),
            }
            existing.push(value);
        }
        while let Some(value) = existing.pop() {
            for cas in waiting.remove(&value).unwrap_or_default() {
                pending.push(cas);
                existing.extend(part.accesses[cas].writes);
            }
        }
        pending.sort_unstable();
        Writes { part, acknowledged, pending, settle }
    }

    /// First of `reads` whose value none of `writes` began to write in time. Nil needs no write if
    /// `allows_nil`.
    fn unexplained(&self, reads: &[usize], writes: &[usize], allows_nil: bool) -> Option<usize> {
        let part = self.part;
        let mut begins = by_number::<Option<ValueId>, u32>();
        for write in writes.iter().chain(&self.pending) {
            let begin = begins.entry(part.accesses[*write].writes).or_insert(u32::MAX);
            *begin = part.call(*write).invoked.min(*begin);
        }
        reads.iter().copied().find(|read| {
            let value = part.accesses[*read].reads;
            let is_written = begins.get(&value).is_some_and(|it| *it < part.call(*read).completed);
            !(is_written || allows_nil && value == Some(ValueId::NIL))
        })
    }

    /// Judges `finals` as the final reads, which `observers` processes made.
    fn judge(&self, finals: &[usize], observers: u64, only: Option<Half>) -> Outcome {
        let part = self.part;
        let last_begin = self.acknowledged.iter().map(|write| part.call(*write).invoked).max();
        let is_last = |write: &usize| Some(part.call(*write).completed) >= last_begin;
        let lasts: Vec<usize> = self.acknowledged.iter().copied().filter(is_last).collect();
        let value = |read: &usize| part.accesses[*read].reads;
        let written = |write: &usize| part.accesses[*write].writes;
        if let Some(old) = self.unexplained(finals, &lasts, lasts.is_empty()) {
            let last_values: BTreeSet<_> = lasts.iter().map(written).collect();
            match (finals.iter().find(|read| last_values.contains(&value(read))), only) {
                (None, Some(Half::Agreement)) | (Some(_), Some(Half::LastWriter)) => {}
                (None, _) => return Outcome::Lost(old, lasts),
                (Some(current), _) => return Outcome::Differ(*current, old),
            }
        }
        let Some(first) = finals.first() else { return Outcome::Unobserved(0) };
        let other = finals.iter().find(|read| value(read) != value(first));
        let Some(other) = other.filter(|_| only != Some(Half::LastWriter)) else {
            return if observers < 2 { Outcome::Unobserved(1) } else { Outcome::Agree(observers) };
        };
        // Copies that agree can explain different reads only if all values except one come from
        // writes of unknown outcome, which may have taken effect between the reads.
        let unsure: BTreeSet<Option<ValueId>> = self.pending.iter().map(written).collect();
        let seen: BTreeSet<Option<ValueId>> = finals.iter().map(value).collect();
        match self.pending.iter().find(|write| seen.contains(&written(write))) {
            Some(late) if seen.iter().filter(|it| !unsure.contains(it)).count() <= 1 => {
                self.settled_difference(finals).unwrap_or(Outcome::Unsure(*late))
            }
            _ => Outcome::Differ(*first, *other),
        }
    }

    /// Two final reads that differ, although the writes of both values took effect before either
    /// began. O(n log n).
    fn settled_difference(&self, finals: &[usize]) -> Option<Outcome> {
        let (part, open) = (self.part, self.open_until());
        let mut reads = finals.to_vec();
        reads.sort_by_key(|read| std::cmp::Reverse(part.call(*read).invoked));
        let mut seen = BTreeSet::new();
        reads.retain(|read| seen.insert(part.accesses[*read].reads));
        // Of the reads so far, which began later, the one whose write took effect first.
        let mut earliest: Option<(Option<(u32, Nanos)>, usize)> = None;
        for read in reads {
            let (until, call) = (open.get(&part.accesses[read].reads).copied(), part.call(read));
            let is_over = |until: Option<(u32, Nanos)>| {
                until.is_none_or(|(event, time)| event < call.invoked && time <= call.invoked_at)
            };
            match earliest {
                Some((other_until, other)) if is_over(other_until) && is_over(until) => {
                    return Some(Outcome::Differ(read, other));
                }
                Some((other_until, _)) if other_until <= until => {}
                _ => earliest = Some((until, read)),
            }
        }
        None
    }

    /// For each value of a write of unknown outcome, the event and the time until which it may
    /// take effect. A read shows that it has, if nothing else gives that value.
    fn open_until(&self) -> BTreeMap<Option<ValueId>, (u32, Nanos)> {
        let part = self.part;
        let mut sources = BTreeMap::from([(Some(ValueId::NIL), 1_usize)]);
        for write in self.acknowledged.iter().chain(&self.pending) {
            *sources.entry(part.accesses[*write].writes).or_default() += 1;
        }
        let never = |write: &usize| (part.accesses[*write].writes, (u32::MAX, Nanos::MAX));
        let mut open: BTreeMap<_, _> = self.pending.iter().map(never).collect();
        for (position, read) in part.accesses.iter().enumerate().filter(|(_, it)| !it.pending) {
            if let Some(until) = open.get_mut(&read.reads).filter(|_| sources[&read.reads] == 1) {
                let call = part.call(position);
                let seen = (call.completed, call.completed_at.unwrap_or(Nanos::MAX) + self.settle);
                *until = seen.min(*until);
            }
        }
        open
    }
}

/// Judges one key, `settle` after the last write and the last heal. O(n log n).
fn outcome(
    part: &Trace<'_>,
    ending: &Ending<'_>,
    last_heal: Option<Nanos>,
    Convergence { settle, only, .. }: Convergence,
) -> Outcome {
    let writes = Writes::of(part, settle);
    let has_read = |at: &usize| part.accesses[*at].reads.is_some() && !part.accesses[*at].pending;
    let reads: Vec<usize> = (0..part.len()).filter(has_read).collect();
    let is_unwritten = writes.acknowledged.is_empty() && writes.pending.is_empty();
    // A client that does not learn the value answers a cas with a stand-in, such as -1.
    let is_exact = |at: &usize| is_unwritten || part.call(*at).function != Function::Cas;
    let exact: Vec<usize> = reads.iter().copied().filter(is_exact).collect();
    if let Some(read) = writes.unexplained(&exact, &writes.acknowledged, true) {
        return Outcome::Lost(read, Vec::new());
    }
    if is_unwritten {
        return Outcome::Unwritten;
    }
    let acknowledged = || writes.acknowledged.iter().map(|write| part.call(*write));
    let last_end = acknowledged().map(|write| write.completed).max();
    let last_time = acknowledged().filter_map(|write| write.completed_at).max();
    let quiet = last_heal.max(last_time).map(|time| time + settle).filter(|_| !ending.is_marked());
    let is_late = |(_, read): &(usize, &Call)| {
        Some(read.invoked) > last_end && Some(read.invoked_at) >= quiet && ending.admits(read)
    };
    let late: Vec<_> = reads.iter().map(|at| (*at, part.call(*at))).filter(is_late).collect();
    let open: Vec<&Call> = writes.pending.iter().map(|write| part.call(*write)).collect();
    let finals = ending.select(&late, &open, settle);
    // The last read on a node speaks for all processes that read from it.
    let holder = |read: &Call| read.node.ok_or(read.process);
    let holders: BTreeSet<_> = finals.iter().map(|read| holder(part.call(read.position))).collect();
    let observers = late.iter().filter(|(_, read)| holders.contains(&holder(read)));
    let observers = observers.map(|(_, read)| read.process).collect::<BTreeSet<_>>().len() as u64;
    let outcome = writes.judge(&positions(&finals, true), observers, only);
    let (Outcome::Lost(read, _) | Outcome::Differ(_, read)) = outcome else { return outcome };
    let undisputed = writes.judge(&positions(&finals, false), observers, only);
    if undisputed.verdict() == Verdict::Invalid { undisputed } else { Outcome::Disputed(read) }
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
        Outcome::Disputed(read) => {
            let process = part.call(*read).process;
            format!("{key} did not converge for process {process}, {DISPUTE}; {REMEDY}")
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
            finding.anomaly = COPIES_DIFFER_IN_THE_END.to_owned();
            let line = "@ and @ are final reads, and nothing was written in between: they must \
                agree: a contradiction";
            let headline =
                format!("final reads of {key} returned {} and {}", seen(*one), seen(*other));
            (*other, line, vec![call(*one), call(*other)], headline)
        }
        Outcome::Lost(read, lasts) if lasts.is_empty() => {
            finding.anomaly = VALUE_FROM_NOWHERE.to_owned();
            let line = "@ saw a value that no operation had written: a contradiction";
            (
                *read,
                line,
                vec![call(*read)],
                format!("{key} showed a value that no operation had written"),
            )
        }
        Outcome::Lost(read, lasts) => {
            let lost = lasts.len() == 1;
            finding.anomaly = if lost { LOST_WRITE } else { "old value in the end" }.to_owned();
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
    use crate::timed_history::{TimedCall, anomalies, record_on};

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

    fn anomaly(calls: &[TimedCall<'_>], settle: u64) -> String {
        let checker = Convergence::after(Nanos::from_millis(settle)).with(FinalReads::Last);
        let findings = checker.check(&record_on(|it| NodeId(it as u16), calls), &Budget::DEFAULT);
        anomalies(&findings).concat()
    }

    #[test]
    fn a_write_is_lost_only_if_no_final_read_shows_it() {
        for (answer, expected) in [("2", COPIES_DIFFER_IN_THE_END), ("1", LOST_WRITE)] {
            let calls = [
                (1, [0, 10], "write 0 1", "1"),
                (1, [20, 30], "write 0 2", "2"),
                (1, [40, 50], "read 0 null", "1"),
                (2, [40, 50], "read 0 null", answer),
            ];
            assert_eq!(anomaly(&calls, 0), expected);
        }
    }

    #[test]
    fn a_write_that_was_seen_before_cannot_come_between_final_reads() {
        for (earlier, settle, expected) in
            [("2", 0, COPIES_DIFFER_IN_THE_END), ("1", 0, "unknown"), ("2", 25, "unknown")]
        {
            let calls = [
                (1, [0, 10], "write 0 1", "1"),
                (3, [20, 30], "write 0 2", "info"),
                (2, [40, 50], "read 0 null", earlier),
                (1, [60, 70], "read 0 null", "1"),
                (2, [80, 90], "read 0 null", "2"),
            ];
            assert_eq!(anomaly(&calls, settle), expected, "{earlier} {settle}");
        }
    }

    #[test]
    fn a_run_in_which_one_node_serves_needs_no_second_reader() {
        let calls = [(0, [0, 10], "write 0 1", "1"), (0, [20, 30], "read 0 null", "1")];
        let verdict = |rule| {
            let record = record_on(|_| NodeId(1), &calls);
            Convergence::at_once().with(rule).check(&record, &Budget::DEFAULT)[0].verdict
        };
        let verdicts = [FinalReads::OfRun, FinalReads::Last].map(verdict);
        assert_eq!(verdicts, [Verdict::Valid, Verdict::Unknown]);
    }
}
