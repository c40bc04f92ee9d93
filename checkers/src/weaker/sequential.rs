//! The checker `sequential-consistency`: one order of all operations that keeps the order of each
//! process.

use tribunal_history::properties::SEQUENTIAL_CONSISTENCY;
use tribunal_history::{Finding, Record, Verdict};

use super::argument_builder::ArgumentBuilder;
use super::causal::{Causal, CausalConsistency, causal};
use super::interleave::{Interleaving, interleave, is_legal};
use super::meter::Meter;
use super::phrase::{plural, with_thousands};
use super::proof::{Contradiction, Proof, Proven};
use super::read_sources::ReadSources;
use super::reduce::reduce;
use super::relation::Relation;
use super::saturate::{Rules, Saturated, saturate};
use super::trace::Trace;
use super::verdict;
use crate::checker::plain_finding;
use crate::linearizability::engine::Exhausted;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for sequential consistency (Lamport 1979).
///
/// One order of all operations keeps the order of each process, and each read returns the last
/// write to its key. Real time does not count.
///
/// Unlike linearizability, this model cannot be judged key by key, and without the order of writes
/// the problem is NP-complete (Gibbons and Korach 1997). The checker works in stages: it checks
/// causal convergence, which sequential consistency implies; it infers the order of operations
/// until nothing new follows; then it searches within the budget. A *valid* verdict rests on an
/// order that separate code has checked. See `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct SequentialConsistency;

const CLAIM: &str = "sequentially consistent";

impl Checker for SequentialConsistency {
    fn name(&self) -> &'static str {
        SEQUENTIAL_CONSISTENCY
    }

    fn anomalies(&self) -> Vec<&'static str> {
        [CausalConsistency::convergent().anomalies(), vec!["no common order"]].concat()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for SequentialConsistency {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => return vec![verdict::malformed(self.name(), &malformed, &calls)],
        };
        let read_sources = ReadSources::of(&full_trace);
        let mut meter = Meter::new(budget, &full_trace);
        let outcome = sequential(&full_trace, &read_sources, &mut meter);
        vec![outcome.finding(self.name(), CLAIM, (&full_trace, &read_sources), &mut meter)]
    }
}

/// Stage that decided a history or one of its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Check of the patterns of causal convergence.
    Causal,
    /// Inference of the order of operations, with the number of rounds of a successful one.
    Inference(u32),
    /// Check of the blocks of a key.
    Blocks,
    /// Search for an order.
    Search,
}

/// Result of the check for sequential consistency.
pub(crate) enum Sequential<'a> {
    /// A legal order exists, and a second check confirmed it.
    Order(Stage),
    /// The second check refuted the result: a defect of this program.
    Refuted,
    /// This contradiction excludes every order.
    Contradiction(Stage, Relation<'a>, Contradiction),
    /// The search tried every order, and none is legal.
    Impossible,
    /// The budget ended before the check did. The number is that of the operations in the longest
    /// order that the search reached.
    Exhausted(Stage, Exhausted, usize),
}

/// Judges whether a history with one or more keys is sequentially consistent. `read_sources`
/// contains the sources of the reads in `full_trace`.
pub(crate) fn sequential<'a>(
    full_trace: &Trace<'a>,
    read_sources: &'a ReadSources<'a>,
    meter: &mut Meter<'_>,
) -> Sequential<'a> {
    match causal(read_sources, true, meter) {
        Causal::Holds => {}
        Causal::Contradiction(relation, contradiction) => {
            return Sequential::Contradiction(Stage::Causal, relation, contradiction);
        }
        Causal::Exhausted(what) => return Sequential::Exhausted(Stage::Causal, what, 0),
    }
    if read_sources.doubt.is_some() {
        let relation = Relation { trace: full_trace, pairs: Vec::new() };
        return search_for_order(&relation, meter);
    }
    match saturate(read_sources, Rules::AllSessions, meter) {
        Saturated::Contradiction(relation, contradiction) => {
            Sequential::Contradiction(Stage::Inference(0), relation, contradiction)
        }
        Saturated::Exhausted(what) => Sequential::Exhausted(Stage::Inference(0), what, 0),
        Saturated::Closed(closed) if is_legal(&read_sources.trace, &closed.order) => {
            Sequential::Order(Stage::Inference(closed.rounds))
        }
        Saturated::Closed(closed) => search_for_order(&closed.relation, meter),
    }
}

fn search_for_order<'a>(relation: &Relation<'_>, meter: &mut Meter<'_>) -> Sequential<'a> {
    match interleave(relation, meter) {
        Interleaving::Order(order) if is_legal(relation.trace, &order) => {
            Sequential::Order(Stage::Search)
        }
        Interleaving::Order(_) => Sequential::Refuted,
        Interleaving::Impossible => Sequential::Impossible,
        Interleaving::Exhausted(what, reached) => {
            Sequential::Exhausted(Stage::Search, what, reached)
        }
    }
}

/// Changes the *unknown* verdict of `finding` to *valid* if the history is sequentially consistent,
/// which implies the weaker model. This helps where the source of a read is ambiguous.
pub(crate) fn settle_doubt(
    finding: &mut Finding,
    claim: &str,
    (full_trace, read_sources): (&Trace<'_>, &ReadSources<'_>),
    meter: &mut Meter<'_>,
) {
    if finding.verdict != Verdict::Unknown || read_sources.doubt.is_none() {
        return;
    }
    let outcome = sequential(full_trace, read_sources, meter);
    finding.cost = meter.cost();
    match outcome {
        Sequential::Order(_) => {
            let summary = format!("{claim}: {}", verdict::nothing_found(meter.cost()));
            (finding.verdict, finding.summary) = (Verdict::Valid, summary);
            finding.details = vec![format!(
                "{}; but the history is sequentially consistent, which implies it",
                read_sources.doubt().unwrap_or_default()
            )];
        }
        Sequential::Contradiction(..) | Sequential::Impossible => {
            let line = "the history is not sequentially consistent, which would imply it";
            finding.details.push(line.to_owned());
        }
        Sequential::Refuted | Sequential::Exhausted(..) => {
            let line = "whether it is sequentially consistent, which would imply it, is not known";
            finding.details.push(line.to_owned());
        }
    }
}

impl Sequential<'_> {
    pub(crate) const fn verdict(&self) -> Verdict {
        match self {
            Sequential::Order(_) => Verdict::Valid,
            Sequential::Contradiction(..) | Sequential::Impossible => Verdict::Invalid,
            Sequential::Refuted | Sequential::Exhausted(..) => Verdict::Unknown,
        }
    }

    /// Finding of `checker` for this result.
    pub(crate) fn finding(
        &self,
        checker: &str,
        claim: &str,
        (full_trace, read_sources): (&Trace<'_>, &ReadSources<'_>),
        meter: &mut Meter<'_>,
    ) -> Finding {
        let mut finding = match self {
            Sequential::Order(_) => {
                let summary = format!("{claim}: {}", verdict::nothing_found(meter.cost()));
                plain_finding(checker, Verdict::Valid, summary, meter.cost())
            }
            Sequential::Refuted => {
                let summary = "the order found does not hold when checked again; this is a defect \
                    of the checker";
                let found = plain_finding(checker, Verdict::Unknown, summary.into(), meter.cost());
                Finding { anomaly: Finding::DEFECT.to_owned(), ..found }
            }
            Sequential::Contradiction(_, relation, contradiction) => {
                let proof = Proof { read_sources, relation, contradiction };
                verdict::violated(checker, claim, proof.describe(), meter)
            }
            Sequential::Impossible => {
                let proven = proof_by_search(full_trace, meter);
                verdict::violated(checker, claim, proven, meter)
            }
            Sequential::Exhausted(_, what, _) => verdict::exhausted(checker, *what, meter),
        };
        finding.details = self.details(full_trace, read_sources);
        finding
    }

    /// Stage that decided, and the reason why a faster stage did not.
    fn details(&self, full_trace: &Trace<'_>, read_sources: &ReadSources<'_>) -> Vec<String> {
        let mut details = Vec::new();
        match self {
            Sequential::Contradiction(Stage::Causal, ..) => details.push(
                "decided by causal convergence, which sequential consistency implies".to_owned(),
            ),
            Sequential::Exhausted(Stage::Causal, ..) => {
                details.push("the budget ended while causal convergence was judged".to_owned());
            }
            Sequential::Contradiction(..) => details.push(
                "causally convergent; decided by inferring the order of operations".to_owned(),
            ),
            Sequential::Order(Stage::Inference(rounds)) => details.push(format!(
                "decided by inferring the order of operations, in {}; the order was checked \
                 again",
                plural(u64::from(*rounds), "round")
            )),
            Sequential::Exhausted(Stage::Inference(_), ..) => details
                .push("the budget ended while the order of operations was inferred".to_owned()),
            Sequential::Order(Stage::Search) => {
                details.push("decided by search; the order was checked again".to_owned());
            }
            Sequential::Impossible => {
                details.push("decided by search: every order was tried".to_owned());
            }
            Sequential::Refuted
            | Sequential::Order(_)
            | Sequential::Exhausted(Stage::Blocks, ..) => {}
            Sequential::Exhausted(Stage::Search, _, reached) => details.push(format!(
                "the search put {} of {} in order at best",
                with_thousands(*reached as u64),
                plural(full_trace.len() as u64, "operation")
            )),
        }
        let inferred = matches!(
            self,
            Sequential::Order(Stage::Search)
                | Sequential::Impossible
                | Sequential::Exhausted(Stage::Search, ..)
        );
        if let Some(doubt) = read_sources.doubt().filter(|_| inferred) {
            details.push(format!("{doubt}, so the order of operations cannot be inferred"));
        } else if inferred {
            details.push("inference left writes of a key without an order".to_owned());
        }
        details
    }
}

/// Counterexample for a contradiction that only the search found: a few operations without a legal
/// order.
fn proof_by_search(full_trace: &Trace<'_>, meter: &mut Meter<'_>) -> Proven {
    let small = reduce(full_trace, meter);
    let mut argument = ArgumentBuilder::of(full_trace);
    for pair in (0..small.len()).filter_map(|access| Some((small.previous(access)?, access))) {
        let process = small.sessions[small.accesses[pair.0].session as usize];
        let calls = [pair.0, pair.1].map(|access| small.accesses[access].call as usize);
        argument.add_line(&format!("@ came before @ in process {process};"), &calls);
    }
    let last =
        small.accesses.iter().max_by_key(|access| full_trace.calls[access.call as usize].invoked);
    let at = last.and_then(|access| full_trace.calls[access.call as usize].completed_at);
    let all: Vec<usize> = small.accesses.iter().map(|access| access.call as usize).collect();
    if let Some(last) = last {
        argument.blame(last.call as usize);
    }
    let line = "every order of these operations that keeps this was tried, and in each some read \
        does not see the last write to its key: a contradiction";
    let witness = argument.witness((line, &all), &full_trace.initial(), full_trace.len());
    Proven {
        anomaly: "no common order",
        subject: subject(&small),
        headline: format!("{} have no common order", plural(small.len() as u64, "operation")),
        at,
        witness,
    }
}

/// Name of the key, if there is only one.
fn subject(trace: &Trace<'_>) -> String {
    let key = trace.accesses.first().map(|access| access.key);
    let only = trace.accesses.iter().all(|access| Some(access.key) == key);
    key.filter(|_| only).map(|key| trace.key_name(key)).unwrap_or_default()
}
