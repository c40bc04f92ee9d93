//! The checker `bounded-staleness`: measures the age of the values that reads return.

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::BOUNDED_STALENESS;
use tribunal_history::{Finding, Nanos, Record, TimeBase, Verdict};

use super::argument_builder::ArgumentBuilder;
use super::blocks::{Blocks, NoBlocks};
use super::ladder::judge_linearizability;
use super::meter::Meter;
use super::per_key::BYTES_PER_ACCESS;
use super::phrase::{plural, with_thousands};
use super::read_sources::{ReadSources, Source};
use super::trace::Trace;
use super::verdict;
use super::zones::{INITIAL, ZoneConflict, Zones};
use crate::checker::plain_finding;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker that measures how stale reads were.
///
/// The measure is the smallest Δ for which the history is Δ-atomic (Golab, Li and Shah 2011), that
/// is, linearizable if every read may have begun Δ earlier. Where the versions of a key are known,
/// the checker also measures the smallest k for which no read was more than k versions behind.
///
/// Without a limit the finding is *valid* and contains the measurement. With a limit it is
/// *invalid* if Δ is larger. A key that no Δ explains is *invalid* in both cases. Δ is as accurate
/// as the recorder's clock, because it is computed from the times of events. Whether a key is
/// linearizable depends only on the order of events. O(n log n), and 64 times that for keys that
/// are not linearizable. See `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct BoundedStaleness {
    limit: Option<Nanos>,
}

impl BoundedStaleness {
    /// Checker without a limit: only a key that no staleness explains is *invalid*.
    pub const fn measured() -> BoundedStaleness {
        BoundedStaleness { limit: None }
    }

    /// Checker for which no read may be staler than `limit`.
    pub const fn within(limit: Nanos) -> BoundedStaleness {
        BoundedStaleness { limit: Some(limit) }
    }
}

impl Checker for BoundedStaleness {
    fn name(&self) -> &'static str {
        BOUNDED_STALENESS
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![
            "too stale",
            VALUE_FROM_NOWHERE,
            "value read before it was written",
            "writes in an impossible order",
            "lost update",
            "causality cycle",
        ]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for BoundedStaleness {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let mut meter = Meter::new(budget, &full_trace);
        let mut survey = Survey::default();
        for part in full_trace.by_key() {
            let bytes = part.len() * BYTES_PER_ACCESS;
            if let Err(what) =
                meter.spend(part.len() as u64).and_then(|()| meter.record_bytes(bytes))
            {
                return vec![verdict::exhausted(self.name(), what, &meter)];
            }
            let read_sources = ReadSources::of(&part);
            let staleness = staleness(&part, &read_sources, budget);
            survey.add_versions(&part, &read_sources);
            survey.add(part.clone(), read_sources, staleness);
        }
        vec![self.finding(&survey, record.history.clock(), &meter)]
    }
}

/// Staleness of the reads of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Staleness {
    /// Smallest Δ, and the conflict that excludes a smaller one.
    Delta(Nanos, Option<ZoneConflict>),
    /// Conflict that no staleness explains.
    Unbounded(ZoneConflict),
    /// The key has no blocks: two cas operations replaced the same value, or a cas read a value
    /// that depends on its own write.
    Torn(NoBlocks),
    /// This access read a value that no operation wrote.
    Nowhere(usize),
    /// The staleness cannot be measured, for this reason.
    Unknown(String),
}

/// Measures how stale the reads of one key were. `read_sources` contains the sources of the reads
/// in `full_trace`.
pub(crate) fn staleness(
    full_trace: &Trace<'_>,
    read_sources: &ReadSources<'_>,
    budget: &Budget<'_>,
) -> Staleness {
    if let Some(reader) = read_sources.nowhere {
        return Staleness::Nowhere(reader as usize);
    }
    if let Some(doubt) = read_sources.doubt() {
        return match judge_linearizability(full_trace, budget) {
            Verdict::Valid => Staleness::Delta(Nanos::ZERO, None),
            Verdict::Invalid | Verdict::Unknown => Staleness::Unknown(doubt),
        };
    }
    let blocks = match Blocks::of(read_sources) {
        Ok(blocks) => blocks,
        Err(torn) => return Staleness::Torn(torn),
    };
    let zones = Zones::of(read_sources, &blocks);
    let Some(conflict) = zones.conflict_by_order() else {
        return Staleness::Delta(Nanos::ZERO, None);
    };
    if let Some(conflict) = zones.conflict_by_time(u64::MAX) {
        return Staleness::Unbounded(conflict);
    }
    // Conflict at the largest lateness that is known to be too small.
    let mut shown = conflict;
    let last =
        read_sources.trace.calls.iter().map(|call| call.invoked_at.0).max().unwrap_or_default();
    let (mut low, mut high) = (0, last);
    while low < high {
        let middle = low + (high - low) / 2;
        match zones.conflict_by_time(middle) {
            Some(conflict) => (low, shown) = (middle + 1, conflict),
            None => high = middle,
        }
    }
    Staleness::Delta(Nanos(low), Some(shown))
}

/// Measurements of all keys.
#[derive(Default)]
struct Survey<'a> {
    /// Key with the greatest staleness, its Δ, and the conflict that proves it.
    worst: Option<(Trace<'a>, ReadSources<'a>, Nanos, Option<ZoneConflict>)>,
    /// First key that no staleness explains.
    broken: Option<(Trace<'a>, ReadSources<'a>, Staleness)>,
    /// Reason why the first of the unmeasured keys could not be measured.
    unmeasured_reason: Option<String>,
    /// Number of keys that could not be measured.
    unmeasured: u64,
    /// Number of keys for which the order of versions is known.
    versioned: u64,
    /// Greatest number of versions by which a read of these keys was behind.
    behind: u32,
    /// Name of the key of this read.
    behind_at: String,
}

impl<'a> Survey<'a> {
    fn add(&mut self, part: Trace<'a>, read_sources: ReadSources<'a>, staleness: Staleness) {
        match staleness {
            Staleness::Delta(delta, conflict) => {
                if self.worst.as_ref().is_none_or(|(_, _, worst, _)| delta > *worst) {
                    self.worst = Some((part, read_sources, delta, conflict));
                }
            }
            Staleness::Unknown(doubt) => {
                self.unmeasured += 1;
                self.unmeasured_reason.get_or_insert(doubt);
            }
            other => {
                self.broken.get_or_insert((part, read_sources, other));
            }
        }
    }

    /// Measures how many versions reads were behind, if all writes of the key form one chain of cas
    /// operations.
    fn add_versions(&mut self, part: &Trace<'_>, read_sources: &ReadSources<'_>) {
        if let Some(behind) = versions_behind(read_sources) {
            self.versioned += 1;
            if behind > self.behind || self.behind_at.is_empty() {
                (self.behind, self.behind_at) = (behind, part.key_name(0));
            }
        }
    }
}

/// Maximum number of versions by which a read of the key was behind the writes completed before it
/// began; `None` if the order of the versions is unknown. O(n log n).
pub(crate) fn versions_behind(read_sources: &ReadSources<'_>) -> Option<u32> {
    let trace = &read_sources.trace;
    if read_sources.doubt.is_some() || read_sources.nowhere.is_some() {
        return None;
    }
    let blocks = Blocks::of(read_sources).ok()?;
    let mut writes: Vec<usize> =
        (0..trace.len()).filter(|access| trace.accesses[*access].writes.is_some()).collect();
    let block = |access: usize| blocks.block[access];
    let chain = block(*writes.first()?);
    if writes.iter().any(|write| block(*write) != chain) {
        return None;
    }
    // The initial value is version 0, even if a blind write began the chain.
    let version = |access: usize| match read_sources.sources[access] {
        Source::Initial if trace.accesses[access].writes.is_none() => 0,
        _ => blocks.rank[access] / 2 + u32::from(chain != 0),
    };
    writes.sort_by_key(|write| trace.call(*write).completed);
    let ends: Vec<u32> = writes.iter().map(|write| trace.call(*write).completed).collect();
    let mut newest = Vec::with_capacity(writes.len());
    for write in &writes {
        newest.push(version(*write).max(newest.last().copied().unwrap_or_default()));
    }
    let reads = (0..trace.len()).filter(|access| trace.accesses[*access].reads.is_some());
    reads
        .filter(|read| trace.accesses[*read].writes.is_none())
        .map(|read| {
            let before = ends.partition_point(|end| *end < trace.call(read).invoked);
            let written = before.checked_sub(1).map_or(0, |place| newest[place]);
            written.saturating_sub(version(read))
        })
        .max()
        .or(Some(0))
}

impl BoundedStaleness {
    fn finding(&self, survey: &Survey<'_>, clock: TimeBase, meter: &Meter<'_>) -> Finding {
        let mut finding = match (&survey.broken, &survey.worst) {
            (Some((part, read_sources, broken)), _) => {
                self.broken((part, read_sources), broken, meter)
            }
            (None, Some((part, _, delta, _)))
                if delta.0 > 0 && !clock.is_time() && survey.unmeasured == 0 =>
            {
                self.untimed(&part.key_name(0), meter)
            }
            (None, Some((part, read_sources, delta, Some(conflict))))
                if clock.is_time() && self.limit.is_some_and(|limit| *delta > limit) =>
            {
                self.too_stale((part, read_sources), *delta, *conflict, meter)
            }
            (None, worst) if survey.unmeasured_reason.is_none() => {
                let summary = match worst {
                    Some((part, _, delta, Some(_))) if delta.0 > 0 => {
                        format!("reads were at most {delta} stale, on {}", part.key_name(0))
                    }
                    Some((part, _, _, Some(_))) => format!(
                        "no read was stale by a measurable time, though {} is not linearizable",
                        part.key_name(0)
                    ),
                    _ => format!("no read was stale: {}", verdict::nothing_found(meter.cost())),
                };
                let mut finding = plain_finding(self.name(), Verdict::Valid, summary, meter.cost());
                if let Some((part, ..)) = worst.as_ref().filter(|worst| worst.2.0 > 0) {
                    finding.subject = part.key_name(0);
                }
                finding
            }
            (None, _) => {
                let doubt = survey.unmeasured_reason.clone().unwrap_or_default();
                let count = with_thousands(survey.unmeasured);
                let total = plural(meter.cost().keys, "key");
                let summary = format!("{count} of {total} could not be judged: {doubt}");
                plain_finding(self.name(), Verdict::Unknown, summary, meter.cost())
            }
        };
        if let Some(limit) = self.limit {
            finding.details.push(format!("the limit is {limit}"));
        }
        if survey.versioned > 0 {
            finding.details.push(format!(
                "at most {} behind, on {}; the order of versions is known of {}",
                plural(u64::from(survey.behind), "version"),
                survey.behind_at,
                plural(survey.versioned, "key")
            ));
        }
        if clock.is_time() {
            finding.details.push(
                "times come from the record's events, and are as accurate as the recorder's clock"
                    .to_owned(),
            );
        }
        finding
    }

    /// Finding for stale reads in a history without times.
    fn untimed(&self, key: &str, meter: &Meter<'_>) -> Finding {
        let verdict = if self.limit.is_some() { Verdict::Unknown } else { Verdict::Valid };
        let summary = "reads were stale, and for how long is not known: the history has no times";
        let mut finding = plain_finding(self.name(), verdict, summary.to_owned(), meter.cost());
        finding.subject = key.to_owned();
        finding
    }

    fn too_stale(
        &self,
        (part, read_sources): (&Trace<'_>, &ReadSources<'_>),
        delta: Nanos,
        conflict: ZoneConflict,
        meter: &Meter<'_>,
    ) -> Finding {
        let key = part.key_name(0);
        let line = format!("so a read was {delta} stale or more: a contradiction");
        let summary = format!("{key} was read {delta} stale, more than the limit");
        Finding {
            anomaly: "too stale".to_owned(),
            ..conflict_finding(self.name(), read_sources, (conflict, &line), (summary, meter))
        }
    }

    fn broken(
        &self,
        (part, read_sources): (&Trace<'_>, &ReadSources<'_>),
        broken: &Staleness,
        meter: &Meter<'_>,
    ) -> Finding {
        let key = part.key_name(0);
        let trace = &read_sources.trace;
        let (anomaly, what, line, calls) = match broken {
            Staleness::Unbounded(conflict) => {
                let line = "no staleness of reads explains this: a contradiction";
                let summary = format!("no staleness explains {key}");
                let anomaly = match conflict {
                    ZoneConflict::Inside(_) => "value read before it was written",
                    ZoneConflict::Between(..) => "writes in an impossible order",
                };
                return Finding {
                    anomaly: anomaly.to_owned(),
                    ..conflict_finding(
                        self.name(),
                        read_sources,
                        (*conflict, line),
                        (summary, meter),
                    )
                };
            }
            Staleness::Torn(NoBlocks::LostUpdate(one, other)) => {
                let line = "@ and @ both replaced the same value, which was written only once: \
                    a contradiction";
                ("lost update", "two cas replaced one value", line, vec![*one, *other])
            }
            Staleness::Torn(NoBlocks::Cycle(cas)) => {
                let line = "@ read a value that depends on its own write: a contradiction";
                (
                    "causality cycle",
                    "a cas read a value that depends on its own write",
                    line,
                    vec![*cas],
                )
            }
            Staleness::Nowhere(reader) => {
                let line = "@ saw a value that no operation wrote: a contradiction";
                (
                    VALUE_FROM_NOWHERE,
                    "a read returned a value that no operation wrote",
                    line,
                    vec![*reader as u32],
                )
            }
            Staleness::Delta(..) | Staleness::Unknown(_) => ("", "", "", Vec::new()),
        };
        let mut argument = ArgumentBuilder::of(trace);
        let call = |access: &u32| trace.accesses[*access as usize].call as usize;
        let calls: Vec<usize> = calls.iter().map(call).collect();
        let last = calls.iter().copied().max_by_key(|call| trace.calls[*call].invoked);
        if let Some(last) = last {
            argument.blame(last);
        }
        let summary = format!("no staleness explains {key}: {what}");
        let mut finding = plain_finding(self.name(), Verdict::Invalid, summary, meter.cost());
        finding.anomaly = anomaly.to_owned();
        finding.subject = key;
        finding.at = last.and_then(|last| trace.calls[last].completed_at);
        finding.witness = Some(argument.witness((line, &calls), &part.initial(), part.len()));
        finding
    }
}

/// *Invalid* finding that rests on a conflict.
fn conflict_finding(
    checker: &str,
    read_sources: &ReadSources<'_>,
    (conflict, line): (ZoneConflict, &str),
    (summary, meter): (String, &Meter<'_>),
) -> Finding {
    let trace = &read_sources.trace;
    let mut argument = ArgumentBuilder::of(trace);
    let shown = |access: usize| {
        let member = trace.accesses[access];
        trace.show(member.writes.or(member.reads).unwrap_or(tribunal_history::ValueId::NIL))
    };
    let mut newest: Option<usize> = None;
    let mut add_step = |(ended, begun): (usize, usize), so: bool| {
        let later = trace.call(begun);
        newest = newest.max_by_invocation(trace, begun);
        let call = |access: usize| trace.accesses[access].call as usize;
        if ended == INITIAL {
            argument.add_line("@ came after the state before any write;", &[call(begun)]);
            return;
        }
        newest = newest.max_by_invocation(trace, ended);
        let end = trace.call(ended).completed_at.unwrap_or_default();
        let gap = trace.clock.gap(end, later.invoked_at);
        let order = match so {
            true => format!(", so {} came before {};", shown(ended), shown(begun)),
            false => ", and must come after it;".to_owned(),
        };
        argument.add_line_with(
            &format!("@ ended {gap}before @ began"),
            &order,
            &[call(ended), call(begun)],
        );
    };
    match conflict {
        ZoneConflict::Inside(before) => add_step(before, false),
        ZoneConflict::Between(one, other) => {
            add_step(one, true);
            add_step(other, true);
        }
    }
    let blamed = newest.map(|access| trace.accesses[access].call as usize);
    if let Some(blamed) = blamed {
        argument.blame(blamed);
    }
    let mut finding = plain_finding(checker, Verdict::Invalid, summary, meter.cost());
    finding.subject = trace.key_name(0);
    finding.at = blamed.and_then(|call| trace.calls[call].completed_at);
    finding.witness = Some(argument.witness((line, &[]), &trace.initial(), trace.len()));
    finding
}

/// Choice of the later of two accesses, by invocation.
trait Newest {
    fn max_by_invocation(self, trace: &Trace<'_>, other: usize) -> Self;
}

impl Newest for Option<usize> {
    fn max_by_invocation(self, trace: &Trace<'_>, other: usize) -> Option<usize> {
        match self {
            Some(one) if trace.call(one).invoked >= trace.call(other).invoked => Some(one),
            _ => Some(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::trace::Subject;
    use super::*;
    use crate::rig::picture;

    fn behind(text: &str) -> Option<u32> {
        let history = picture::history(text);
        let calls = history.calls();
        let first = tribunal_history::ValueId::NIL;
        let subject = Subject { calls: &calls, values: history.values(), first };
        versions_behind(&ReadSources::of(&Trace::of(subject).unwrap()))
    }

    #[test]
    fn stale_versions_are_counted_if_their_order_is_known() {
        let chain = "c0 |--cas x nil 1--| |--cas x 1 2--| |--cas x 2 3--|";
        let late = "c1                                                      |--read x";
        assert_eq!(behind(&format!("{chain}\n{late} 3--|")), Some(0));
        assert_eq!(behind(&format!("{chain}\n{late} 2--|")), Some(1));
        assert_eq!(behind(&format!("{chain}\n{late} 1--|")), Some(2));
        assert_eq!(behind(&format!("{chain}\n{late} nil--|")), Some(3));
        // A blind write begins the chain, after the initial value.
        let written = chain.replace("cas x nil 1", "write x 1");
        assert_eq!(behind(&format!("{written}\n{late} nil--|")), Some(3));
        assert_eq!(behind(&format!("{written}\n{late} 2--|")), Some(1));
        // A read that overlaps a write need not see it.
        assert_eq!(behind(&format!("{chain}\nc1                         |--read x 2--|")), Some(0));
        // The order of two blind writes is unknown.
        assert_eq!(behind("c0 |--write x 1--|\nc1 |--write x 2--|"), None);
        assert_eq!(behind("c0 |--read x nil--|"), None);
    }
}
