//! The checkers `causal-consistency` and `causal-convergence`.
//!
//! The checker sorts the accesses topologically by session order and reads-from, and computes a
//! vector clock for each. A read is compared only with the last write to its key that each session
//! has in the read's causal past, because the session's earlier writes precede that one. This takes
//! O(n · k) time for k sessions, as in AWDIT (Møldrup and Pavlogiannis 2025).

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::{CAUSAL_CONSISTENCY, CAUSAL_CONVERGENCE};
use tribunal_history::{Finding, Record};

use super::clocks::Clocks;
use super::meter::Meter;
use super::proof::{Contradiction, Proof};
use super::read_sources::{ReadSources, Source};
use super::relation::{Relation, Why};
use super::saturate::NewPairs;
use super::sequential::settle_doubt;
use super::trace::Trace;
use super::verdict;
use super::writes::Writes;
use crate::linearizability::engine::Exhausted;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Number of accesses between two checks of the memory limit.
const MEMORY_CHECK_INTERVAL: usize = 4_096;

/// Anomalies of the four patterns that violate causal consistency.
const CAUSAL_ANOMALIES: [&str; 4] =
    ["causality cycle", VALUE_FROM_NOWHERE, "write not seen", "overwritten value seen"];

/// Checker for causal consistency: the operations that causally precede a read explain its value.
///
/// *Causal consistency* (CC): causality consists of session order and reads-from. A read returns a
/// written value that no write in the read's causal past has replaced. It returns the initial value
/// only if that past has no write to the key. *Causal convergence* (CCv) also requires one order of
/// the writes to each key, in which each read returned the last write of its causal past. Copies
/// that received the same writes then agree.
///
/// The checker searches for the bad patterns of Bouajjani, Enea, Guerraoui and Hamza (POPL 2017,
/// §3). The result is exact where each value read has one writer. Otherwise a violation found is
/// still a violation, and without one the verdict is *unknown*. O(n · k) for k sessions. See
/// `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug)]
pub struct CausalConsistency {
    convergent: bool,
}

impl CausalConsistency {
    /// Checker for causal consistency (CC).
    pub const fn causal() -> CausalConsistency {
        CausalConsistency { convergent: false }
    }

    /// Checker for causal convergence (CCv).
    pub const fn convergent() -> CausalConsistency {
        CausalConsistency { convergent: true }
    }
}

impl Checker for CausalConsistency {
    fn name(&self) -> &'static str {
        if self.convergent { CAUSAL_CONVERGENCE } else { CAUSAL_CONSISTENCY }
    }

    fn anomalies(&self) -> Vec<&'static str> {
        let orders = self.convergent.then_some("writes in two orders");
        CAUSAL_ANOMALIES.into_iter().chain(orders).collect()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for CausalConsistency {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let read_sources = ReadSources::of(&full_trace);
        let mut meter = Meter::new(budget, &full_trace);
        let causal = causal(&read_sources, self.convergent, &mut meter);
        let claim = if self.convergent { "causally convergent" } else { "causally consistent" };
        let mut finding = match &causal {
            Causal::Holds => verdict::holds(self.name(), claim, &read_sources, &meter),
            Causal::Exhausted(what) => verdict::exhausted(self.name(), *what, &meter),
            Causal::Contradiction(relation, contradiction) => {
                let proof = Proof { read_sources: &read_sources, relation, contradiction };
                verdict::violated(self.name(), claim, proof.describe(), &meter)
            }
        };
        settle_doubt(&mut finding, claim, (&full_trace, &read_sources), &mut meter);
        finding.details.push(self.how().to_owned());
        vec![finding]
    }
}

impl CausalConsistency {
    const fn how(&self) -> &'static str {
        if self.convergent {
            "decided by the patterns of Bouajjani et al. 2017: CyclicCO, ThinAirRead, \
             WriteCOInitRead, WriteCORead, CyclicCF"
        } else {
            "decided by the patterns of Bouajjani et al. 2017: CyclicCO, ThinAirRead, \
             WriteCOInitRead, WriteCORead"
        }
    }
}

/// Result of the search for bad patterns.
pub(crate) enum Causal<'a> {
    /// The history contains no bad pattern.
    Holds,
    /// The history contains this bad pattern.
    Contradiction(Relation<'a>, Contradiction),
    /// The budget ended before the search did.
    Exhausted(Exhausted),
}

/// Searches for the bad patterns of causal consistency and, if `convergent`, for the additional
/// pattern of causal convergence.
pub(crate) fn causal<'a>(
    read_sources: &'a ReadSources<'a>,
    convergent: bool,
    meter: &mut Meter<'_>,
) -> Causal<'a> {
    let mut relation = Relation::causal(read_sources, |_| true);
    if let Some(reader) = read_sources.nowhere {
        return Causal::Contradiction(relation, Contradiction::Nowhere(reader));
    }
    let order = match relation.order() {
        Ok(order) => order,
        Err(cycle) => return Causal::Contradiction(relation, Contradiction::Cycle(cycle)),
    };
    let conflicts = match conflicts(read_sources, &relation, &order, meter) {
        Ok(Ok(conflicts)) => conflicts,
        Ok(Err(contradiction)) => return Causal::Contradiction(relation, contradiction),
        Err(what) => return Causal::Exhausted(what),
    };
    if convergent && !conflicts.pairs.is_empty() {
        relation.pairs.extend(conflicts.pairs);
        if let Err(cycle) = relation.order() {
            return Causal::Contradiction(relation, Contradiction::Cycle(cycle));
        }
    }
    Causal::Holds
}

/// Pairs of writes that causal convergence orders, because the earlier write precedes a read of the
/// later one. Pairs that causality orders already are left out. The inner error is a read that
/// contradicts its causal past.
fn conflicts(
    read_sources: &ReadSources<'_>,
    relation: &Relation<'_>,
    order: &[u32],
    meter: &mut Meter<'_>,
) -> Result<Result<NewPairs, Contradiction>, Exhausted> {
    let trace = &read_sources.trace;
    let incoming = relation.incoming();
    let writes = Writes::of(trace);
    let mut clocks = Clocks::new(trace);
    let mut found = NewPairs::default();
    let earlier = read_sources.previous_reads();
    for (visited, access) in order.iter().enumerate() {
        let reader = *access as usize;
        meter.spend(1)?;
        if visited % MEMORY_CHECK_INTERVAL == 0 {
            let lists = relation.bytes() + writes.bytes() + found.bytes();
            meter.record_bytes(clocks.bytes() + lists)?;
        }
        clocks.compute(reader, relation, &incoming);
        let key = trace.accesses[reader].key;
        match read_sources.sources[reader] {
            Source::Nothing => {}
            Source::Initial => {
                let mut before = writes.last_before(trace, &clocks, key, reader, None);
                if let Some(write) = before.next() {
                    return Ok(Err(Contradiction::Unwritten(write as u32, *access)));
                }
            }
            Source::Write(source) => {
                let source = source as usize;
                // The session's previous read of the key was compared with all writes in its causal
                // past. So this read is compared only with the source of the previous read, and
                // with writes that joined the causal past since. If the source of this read
                // precedes the previous read, all writes are compared again, because an earlier one
                // may have replaced the source.
                let since = earlier[reader]
                    .map(|since| since as usize)
                    .filter(|since| !clocks.precedes(source, *since));
                let seen = since.and_then(|since| read_sources.source(since));
                let before = writes.last_before(trace, &clocks, key, reader, since).chain(seen);
                for write in before {
                    // This test comes first because the source is usually newer than `write`, and
                    // causally later.
                    if write == source || clocks.precedes(write, source) {
                        continue;
                    }
                    if clocks.precedes(source, write) {
                        let (old, new) = (source as u32, write as u32);
                        return Ok(Err(Contradiction::Overwritten(old, new, *access)));
                    }
                    found.add(write, source, Why::Overwritten(*access));
                }
            }
        }
    }
    Ok(Ok(found))
}
