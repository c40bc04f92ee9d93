//! The checker `sequential-per-key`: for each key, one order that keeps the order of each process.

use tribunal_history::properties::SEQUENTIAL_PER_KEY;
use tribunal_history::{Cost, Finding, Record, Verdict};

use super::blocks::Blocks;
use super::meter::Meter;
use super::phrase::{plural, with_thousands};
use super::read_sources::ReadSources;
use super::sequential::{Sequential, SequentialConsistency, Stage, sequential};
use super::trace::Trace;
use super::verdict;
use crate::checker::plain_finding;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for sequential consistency of each key, also called coherence (Cantin, Lipasti and Smith
/// 2005) or per-record timeline consistency.
///
/// Each key has an order that keeps the order of each process, and in which each read returns the
/// last write. The orders of different keys are independent.
///
/// O(n log n) for a key whose values identify their writers; otherwise the search of
/// [`crate::SequentialConsistency`]. See `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct PerKeySequential;

const CLAIM: &str = "sequentially consistent";

/// Approximate number of bytes for each access of a key while its blocks are computed.
pub(crate) const BYTES_PER_ACCESS: usize = 96;

impl Checker for PerKeySequential {
    fn name(&self) -> &'static str {
        SEQUENTIAL_PER_KEY
    }

    fn anomalies(&self) -> Vec<&'static str> {
        SequentialConsistency.anomalies()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for PerKeySequential {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let mut tally = Tally::default();
        for part in full_trace.by_key() {
            let read_sources = ReadSources::of(&part);
            let mut meter = Meter::new(budget, &part);
            let outcome = coherent(&part, &read_sources, &mut meter);
            let worst = outcome.verdict();
            let finding = tally.is_worst_so_far(worst).then(|| {
                let mut finding =
                    outcome.finding(self.name(), CLAIM, (&part, &read_sources), &mut meter);
                finding.subject = part.key_name(0);
                finding
            });
            tally.add(worst, meter.cost(), finding);
        }
        vec![tally.finding(self.name())]
    }
}

/// Judges whether one key is sequentially consistent. `read_sources` contains the sources of the
/// reads in `full_trace`.
pub(crate) fn coherent<'a>(
    full_trace: &Trace<'a>,
    read_sources: &'a ReadSources<'a>,
    meter: &mut Meter<'_>,
) -> Sequential<'a> {
    let bytes = full_trace.len() * BYTES_PER_ACCESS;
    if let Err(what) = meter.spend(full_trace.len() as u64).and_then(|()| meter.record_bytes(bytes))
    {
        return Sequential::Exhausted(Stage::Blocks, what, 0);
    }
    if read_sources.doubt.is_none()
        && read_sources.nowhere.is_none()
        && Blocks::of(read_sources).is_ok_and(|blocks| blocks.respect_sessions(read_sources))
    {
        return Sequential::Order(Stage::Blocks);
    }
    match sequential(full_trace, read_sources, meter) {
        // Without ambiguous sources both methods are exact, so this disagreement is a defect.
        Sequential::Order(_) if read_sources.doubt.is_none() => Sequential::Refuted,
        outcome => outcome,
    }
}

/// Results of the keys judged so far.
#[derive(Default)]
struct Tally {
    cost: Cost,
    invalid: u64,
    unknown: u64,
    /// First finding with the worst verdict; `None` if all keys are valid.
    worst: Option<Finding>,
}

impl Tally {
    /// Whether this verdict is worse than the verdicts of all earlier keys.
    fn is_worst_so_far(&self, verdict: Verdict) -> bool {
        verdict > self.worst.as_ref().map_or(Verdict::Valid, |finding| finding.verdict)
    }

    fn add(&mut self, verdict: Verdict, cost: Cost, finding: Option<Finding>) {
        self.cost.keys += 1;
        self.cost.operations += cost.operations;
        self.cost.states += cost.states;
        self.cost.bytes = self.cost.bytes.max(cost.bytes);
        self.invalid += u64::from(verdict == Verdict::Invalid);
        self.unknown += u64::from(verdict == Verdict::Unknown);
        self.worst = finding.or_else(|| self.worst.take());
    }

    fn finding(self, checker: &str) -> Finding {
        let total = self.cost.keys;
        let Some(first) = self.worst else {
            let found = verdict::nothing_found(self.cost);
            let summary = format!("each key is {CLAIM}: {found}");
            let mut finding = plain_finding(checker, Verdict::Valid, summary, self.cost);
            let how = "decided key by key: by the blocks of writes and their readers, or by \
                search where values repeat";
            finding.details.push(how.to_owned());
            return finding;
        };
        let summary = if first.verdict == Verdict::Unknown {
            let (count, total) = (with_thousands(self.unknown), plural(total, "key"));
            format!("{count} of {total} could not be judged: {}: {}", first.subject, first.summary)
        } else if total == 1 {
            format!("{} is {}", first.subject, first.summary)
        } else {
            let verb = if self.invalid == 1 { "is" } else { "are" };
            let count = with_thousands(self.invalid);
            let total = plural(total, "key");
            format!("{count} of {total} {verb} not {CLAIM}: {}: {}", first.subject, first.summary)
        };
        Finding { summary, cost: self.cost, ..first }
    }
}
