//! The checker `regular`: a read returns no value that was certainly replaced before the read
//! began.

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::properties::REGULAR;
use tribunal_history::{Finding, Record, ValueId, Verdict};

use super::argument_builder::ArgumentBuilder;
use super::meter::Meter;
use super::per_key::BYTES_PER_ACCESS;
use super::phrase::{plural, with_thousands};
use super::trace::{Access, Trace, by_number};
use super::verdict;
use crate::checker::plain_finding;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for weak regularity of registers with several writers (MWRegWeak; Shao, Welch, Pierce
/// and Lee 2011, after Lamport 1986).
///
/// Each read returns the value of a write that began before the read ended. No other write may both
/// begin after the end of that write and end before the beginning of the read. A read may return
/// the initial value if no write had ended when the read began. The write of a cas begins when
/// its read can have happened.
///
/// Real time counts, but reads need not agree on an order. Linearizability implies this model,
/// which is independent of the models of session order. Values may repeat. O(n log n). See
/// `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Regular;

impl Checker for Regular {
    fn name(&self) -> &'static str {
        REGULAR
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![VALUE_FROM_NOWHERE, STALE_READ]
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

/// First read of a key, by completion, that is not regular. O(n log n).
///
/// Goes through the events in order. A cas writes only after it has read, so its value is offered
/// from the moment at which its own read is explained.
pub(crate) fn irregular(trace: &Trace<'_>) -> Option<Irregular> {
    let (begin, end) = (|at| interval(trace, at).0, |at| interval(trace, at).1);
    let completed = (0..trace.len()).filter(|access| !trace.accesses[*access].pending);
    let mut events: Vec<(u32, usize)> = completed.map(|access| (end(access), access)).collect();
    events.extend((0..trace.len()).map(|access| (begin(access), access)));
    events.sort_unstable();
    // For each value, the write that ends last among those offered so far.
    let mut sources = by_number::<ValueId, usize>();
    // For each value, the reads that wait for a further write of it, each with its `newer`.
    let mut waiting = by_number::<ValueId, Vec<(usize, Option<usize>)>>();
    let mut is_explained = vec![false; trace.len()];
    let (mut newer, mut explained) = (None, Vec::new());
    for (event, access) in events {
        let Access { reads, writes, .. } = trace.accesses[access];
        if event != begin(access) {
            if let Some(value) = reads.filter(|_| !is_explained[access]) {
                let own = waiting.get(&value).into_iter().flatten().find(|it| it.0 == access);
                let (source, newer) = (sources.get(&value).copied(), own.and_then(|it| it.1));
                return Some(Irregular { read: access, source, newer });
            }
            if writes.is_some() && newer.is_none_or(|newer| begin(newer) < begin(access)) {
                newer = Some(access);
            }
            continue;
        }
        let is_offered = |value: &ValueId| match (sources.get(value), newer) {
            (Some(source), Some(newer)) => end(*source) >= begin(newer),
            (source, None) => source.is_some() || value.is_nil(),
            (None, Some(_)) => false,
        };
        match reads.filter(|value| !is_offered(value)) {
            Some(value) => waiting.entry(value).or_default().push((access, newer)),
            None => explained.push(access),
        }
        while let Some(access) = explained.pop() {
            is_explained[access] = true;
            let Some(value) = trace.accesses[access].writes else { continue };
            let source = sources.entry(value).or_insert(access);
            if end(*source) < end(access) {
                *source = access;
            }
            explained.extend(waiting.remove(&value).into_iter().flatten().map(|(read, _)| read));
        }
    }
    None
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
            (STALE_READ, "was read with a replaced value", line, vec![call(read), call(source)])
        }
        (None, Some(newer)) if is_nil => {
            argument.add_line("@ had ended when @ began;", &[call(newer), call(read)]);
            let line = "yet @ saw the key as it was before any write: a contradiction";
            (STALE_READ, "was read as if never written", line, vec![call(read)])
        }
        _ => {
            let line = "@ saw a value that no write begun before it ended wrote: a contradiction";
            let headline = "was read with a value that no operation had written";
            (VALUE_FROM_NOWHERE, headline, line, vec![call(read)])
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
