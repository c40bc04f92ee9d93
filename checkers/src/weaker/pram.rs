//! The checker `pram`: every process sees the writes of each other process in their order.
//!
//! For each process p, the checker infers pairs until no new ones follow. It begins with session
//! order, and with each write before p's reads of its value. If a write w′ precedes a read of p
//! that saw another write w to the same key, then w′ precedes w. A cycle is a violation, and so is
//! a write that precedes a read of nil from its key.
//!
//! *Complete.* The reads r₁, r₂, … of p are ordered. Place all operations that precede r₁, in any
//! order that respects the pairs, and then r₁. Continue with the other operations that precede r₂,
//! then r₂, and so on. Every write to the key of rᵢ that precedes rᵢ is the write that rᵢ saw, or
//! precedes that write. So rᵢ returns the last write. ∎ This is the argument for the pattern
//! `CyclicHB` of Bouajjani and others (2017).

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::PRAM;
use tribunal_history::{Finding, Record, Verdict};

use super::meter::Meter;
use super::proof::{Contradiction, Proof};
use super::read_sources::{ReadSources, Source};
use super::relation::Relation;
use super::saturate::{Rules, Saturated, saturate};
use super::sequential::settle_doubt;
use super::trace::Trace;
use super::verdict;
use crate::checker::plain_finding;
use crate::linearizability::engine::Exhausted;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for pipelined RAM (PRAM), also called FIFO consistency (Lipton and Sandberg 1988).
///
/// For each process there is an order of its own operations and all writes of other processes. This
/// order respects session order, and each read of the process returns the last write.
///
/// The result is exact where each value read has one writer. The checker judges one process at a
/// time by saturation (the read-map case of Wei et al., TPDS 2016, is polynomial); O(n · k) for
/// each round and process. See `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pram;

const CLAIM: &str = "PRAM consistent";

impl Checker for Pram {
    fn name(&self) -> &'static str {
        PRAM
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![VALUE_FROM_NOWHERE, "write not seen", "causality cycle", "writes in two orders"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for Pram {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let read_sources = ReadSources::of(&full_trace);
        let mut meter = Meter::new(budget, &full_trace);
        let mut finding = match pipelined(&read_sources, &mut meter) {
            Pipelined::Holds => verdict::holds(self.name(), CLAIM, &read_sources, &meter),
            Pipelined::Exhausted(what) => verdict::exhausted(self.name(), what, &meter),
            Pipelined::Disagreement(session) => {
                let process = read_sources.trace.sessions[session as usize];
                let summary = format!(
                    "two ways to judge process {process} disagree; this is a defect of the checker"
                );
                let finding = plain_finding(self.name(), Verdict::Unknown, summary, meter.cost());
                Finding { anomaly: Finding::DEFECT.to_owned(), ..finding }
            }
            Pipelined::Contradiction(relation, contradiction, session) => {
                let (read_sources, relation) = (&read_sources, &relation);
                let proof = Proof { read_sources, relation, contradiction: &contradiction };
                let mut finding = verdict::violated(self.name(), CLAIM, proof.describe(), &meter);
                let process = read_sources.trace.sessions[session as usize];
                finding.details.push(format!("as seen by process {process}"));
                finding
            }
        };
        settle_doubt(&mut finding, CLAIM, (&full_trace, &read_sources), &mut meter);
        let how = "decided for each process from its own operations and the writes of all";
        finding.details.push(how.to_owned());
        vec![finding]
    }
}

/// Result of the check for PRAM consistency.
pub(crate) enum Pipelined<'a> {
    /// Every process has a legal order.
    Holds,
    /// The process of this session has no legal order.
    Contradiction(Relation<'a>, Contradiction, u32),
    /// The part of the history that concerns this session has no legal order, but the whole history
    /// has one: a defect of this program.
    Disagreement(u32),
    /// The budget ended before the check did.
    Exhausted(Exhausted),
}

/// Judges process by process, and ends at the first that has no legal order.
pub(crate) fn pipelined<'a>(
    read_sources: &'a ReadSources<'a>,
    meter: &mut Meter<'_>,
) -> Pipelined<'a> {
    if let Some(reader) = read_sources.nowhere {
        let session = read_sources.trace.accesses[reader as usize].session;
        let relation = Relation::causal(read_sources, |_| true);
        return Pipelined::Contradiction(relation, Contradiction::Nowhere(reader), session);
    }
    for session in 0..read_sources.trace.sessions.len() {
        let mut members = read_sources.trace.session(session);
        // A single access always has an order: the earlier writes of its source's session, the
        // source, the access, and then all other writes.
        let is_lone = members.len() == 1;
        if is_lone || members.all(|access| read_sources.sources[access] == Source::Nothing) {
            continue;
        }
        let rules = Rules::OneSession(session as u32);
        let own = ReadSources::of(&visible_to(read_sources, session));
        match saturate(&own, rules, meter) {
            Saturated::Closed(_) => continue,
            Saturated::Exhausted(what) => return Pipelined::Exhausted(what),
            Saturated::Contradiction(..) => {}
        }
        // Judge the whole history again, so that the proof refers to all its operations.
        match saturate(read_sources, rules, meter) {
            Saturated::Contradiction(relation, contradiction) => {
                return Pipelined::Contradiction(relation, contradiction, session as u32);
            }
            Saturated::Closed(_) => return Pipelined::Disagreement(session as u32),
            Saturated::Exhausted(what) => return Pipelined::Exhausted(what),
        }
    }
    Pipelined::Holds
}

/// Part of the history that determines the order of a session: its own accesses, and the writes of
/// others to keys that it reads. Writes to other keys and reads by other sessions do not restrict
/// this order, because the session order of the rest does not depend on them.
fn visible_to<'a>(read_sources: &ReadSources<'a>, session: usize) -> Trace<'a> {
    let trace = &read_sources.trace;
    let mut is_read = vec![false; trace.keys.len()];
    for access in trace.session(session) {
        is_read[trace.accesses[access].key as usize] = true;
    }
    let mut seen = trace.retain(|access| {
        let member = trace.accesses[access];
        member.session as usize == session
            || member.writes.is_some() && is_read[member.key as usize]
    });
    for access in &mut seen.accesses {
        access.reads = access.reads.filter(|_| access.session as usize == session);
        // These accesses happened, even if those that observed them are left out here.
        access.pending = false;
    }
    // A read with several possible writers must not get a single one because others are left out.
    for (own, access) in seen.session(session).zip(trace.session(session)) {
        if read_sources.sources[access] == Source::Nothing {
            seen.accesses[own].reads = None;
        }
    }
    seen
}
