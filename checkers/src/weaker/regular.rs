//! The checker `regular`: a read returns no value that was certainly replaced before the read
//! began.

use std::collections::BTreeMap;

use tribunal_history::{Finding, Record, ValueId, Verdict};

use super::argument_builder::ArgumentBuilder;
use super::meter::Meter;
use super::per_key::BYTES_PER_ACCESS;
use super::phrase::{plural, with_thousands};
use super::trace::{Access, Trace};
use super::verdict;
use crate::checker::plain_finding;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for weak regularity of registers with several writers (MWRegWeak; Shao, Welch, Pierce
/// and Lee 2011, after Lamport 1986).
///
/// Each read returns the value of a write that began before the read ended. No other write may both
/// begin after the end of that write and end before the beginning of the read. A read may return
/// the initial value if no write had ended when the read began.
///
/// Real time counts, but reads need not agree on an order. Linearizability implies this model,
/// which is independent of the models of session order. Values may repeat. O(n log n). See
/// `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Regular;

impl Checker for Regular {
    fn name(&self) -> &'static str {
        "regular"
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["value from nowhere", "stale read"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for Regular {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let mut meter = Meter::new(budget, &full_trace);
        let mut bad: Option<(Trace<'_>, Irregular)> = None;
        let mut count = 0;
        for part in full_trace.by_key() {
            let bytes = part.len() * BYTES_PER_ACCESS;
            if let Err(what) =
                meter.spend(part.len() as u64).and_then(|()| meter.record_bytes(bytes))
            {
                return vec![verdict::exhausted(self.name(), what, &meter)];
            }
            if let Some(irregular) = irregular(&part) {
                count += 1;
                bad.get_or_insert((part, irregular));
            }
        }
        vec![match bad {
            Some((part, irregular)) => {
                irregular_finding(self.name(), &part, irregular, (count, &meter))
            }
            None => {
                let cost = meter.cost();
                let summary = format!("each key is regular: {}", verdict::nothing_found(cost));
                let mut finding = plain_finding(self.name(), Verdict::Valid, summary, cost);
                finding.details.push("decided read by read against the intervals of writes".into());
                finding
            }
        }]
    }
}

/// Read of a value that regularity does not allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Irregular {
    /// Position of the read.
    pub read: usize,
    /// Among the writes of this value that began before the read ended, the one that ended last.
    pub source: Option<usize>,
    /// Among the writes that ended before the read began, the one that began last.
    pub newer: Option<usize>,
}

/// Event positions of the invocation and the completion of an access; the second is `u32::MAX` if
/// the outcome is unknown.
fn interval(trace: &Trace<'_>, access: usize) -> (u32, u32) {
    let call = trace.call(access);
    (call.invoked, call.completed)
}

/// Longest chain of cas operations of unknown outcome that is found to be impossible.
const CAS_CHAIN_MAX: usize = 8;

/// First read of a key, by completion, that is not regular. O(n log n).
pub(crate) fn irregular(trace: &Trace<'_>) -> Option<Irregular> {
    // A cas of unknown outcome wrote nothing if it cannot have read its expected value.
    let mut is_impossible = vec![false; trace.len()];
    let has_pending_cas = trace.accesses.iter().any(|it| it.pending && it.reads.is_some());
    for _ in 0..if has_pending_cas { CAS_CHAIN_MAX } else { 0 } {
        let found = irregular_reads(trace, &is_impossible, true);
        if found.is_empty() {
            break;
        }
        found.iter().for_each(|cas| is_impossible[cas.read] = true);
    }
    irregular_reads(trace, &is_impossible, false).first().copied()
}

/// Reads that are not regular, by completion: those of unknown outcome if `pending`, otherwise the
/// others. Ignores the accesses that `is_impossible` marks.
fn irregular_reads(trace: &Trace<'_>, is_impossible: &[bool], pending: bool) -> Vec<Irregular> {
    let writes = |access: &Access| access.writes.is_some();
    // Completed writes sorted by end, with the latest-begun write of each prefix in `latest`.
    let mut ended: Vec<usize> = (0..trace.len())
        .filter(|access| writes(&trace.accesses[*access]) && !trace.accesses[*access].pending)
        .collect();
    ended.sort_unstable_by_key(|access| interval(trace, *access).1);
    let ends: Vec<u32> = ended.iter().map(|access| interval(trace, *access).1).collect();
    let latest = prefix_maxima(&ended, |access| interval(trace, access).0);
    // Writes of each value sorted by beginning, with the latest-ending write of each prefix.
    let mut sources: BTreeMap<ValueId, Vec<usize>> = BTreeMap::new();
    for (index, access) in trace.accesses.iter().enumerate() {
        if let Some(value) = access.writes.filter(|_| !is_impossible[index]) {
            sources.entry(value).or_default().push(index);
        }
    }
    let sources: BTreeMap<ValueId, (Vec<u32>, Vec<usize>)> = sources
        .into_iter()
        .map(|(value, mut members)| {
            members.sort_unstable_by_key(|access| interval(trace, *access).0);
            let begins = members.iter().map(|access| interval(trace, *access).0).collect();
            (value, (begins, prefix_maxima(&members, |access| interval(trace, access).1)))
        })
        .collect();
    let mut reads: Vec<usize> = (0..trace.len())
        .filter(|access| {
            let member = trace.accesses[*access];
            member.reads.is_some() && member.pending == pending && !is_impossible[*access]
        })
        .collect();
    reads.sort_unstable_by_key(|access| interval(trace, *access).1);
    let irregular = |read: usize| {
        let (begin, end) = interval(trace, read);
        let value = trace.accesses[read].reads?;
        let before = ends.partition_point(|ended| *ended < begin);
        let newer = before.checked_sub(1).map(|place| latest[place]);
        let source = sources.get(&value).and_then(|(begins, last)| {
            let begun = begins.partition_point(|begun| *begun < end);
            Some(last[begun.checked_sub(1)?])
        });
        let fits = match (source, newer) {
            (Some(source), Some(newer)) => interval(trace, source).1 >= interval(trace, newer).0,
            (Some(_), None) => true,
            (None, _) => false,
        };
        let initial = value.is_nil() && newer.is_none();
        (!fits && !initial).then_some(Irregular { read, source, newer })
    };
    reads.into_iter().filter_map(irregular).collect()
}

/// For each prefix of `members`, the member with the greatest value of `of`.
fn prefix_maxima(members: &[usize], of: impl Fn(usize) -> u32) -> Vec<usize> {
    let mut best: Vec<usize> = Vec::with_capacity(members.len());
    for member in members {
        let last = best.last().copied().filter(|last| of(*last) >= of(*member));
        best.push(last.unwrap_or(*member));
    }
    best
}

fn irregular_finding(
    checker: &str,
    part: &Trace<'_>,
    irregular: Irregular,
    (count, meter): (u64, &Meter<'_>),
) -> Finding {
    let Irregular { read, source, newer } = irregular;
    let call = |access: usize| part.accesses[access].call as usize;
    let mut argument = ArgumentBuilder::of(part);
    argument.blame(call(read));
    let is_nil = part.accesses[read].reads.is_some_and(ValueId::is_nil);
    let (anomaly, headline, line, calls) = match (source, newer) {
        (Some(source), Some(newer)) => {
            argument.add_line("@ had ended when @ began;", &[call(source), call(newer)]);
            argument.add_line("@ had ended when @ began;", &[call(newer), call(read)]);
            let line = "yet @ saw what @ wrote, and no newer write has this value: a contradiction";
            ("stale read", "was read with a replaced value", line, vec![call(read), call(source)])
        }
        (None, Some(newer)) if is_nil => {
            argument.add_line("@ had ended when @ began;", &[call(newer), call(read)]);
            let line = "yet @ saw the key as it was before any write: a contradiction";
            ("stale read", "was read as if never written", line, vec![call(read)])
        }
        _ => {
            let line = "@ saw a value that no write begun before it ended wrote: a contradiction";
            let headline = "was read with a value that no operation had written";
            ("value from nowhere", headline, line, vec![call(read)])
        }
    };
    let key = part.key_name(0);
    let keys = meter.cost().keys;
    let summary = if keys == 1 {
        format!("{key} is not regular: it {headline}")
    } else {
        let verb = if count == 1 { "is" } else { "are" };
        let total = plural(keys, "key");
        format!("{} of {total} {verb} not regular: {key} {headline}", with_thousands(count))
    };
    let mut finding = plain_finding(checker, Verdict::Invalid, summary, meter.cost());
    finding.anomaly = anomaly.to_owned();
    finding.subject = key;
    finding.at = part.call(read).completed_at;
    finding.witness = Some(argument.witness((line, &calls), &part.initial(), part.len()));
    finding
}
