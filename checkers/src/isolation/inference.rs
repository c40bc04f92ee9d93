//! Orders of writes that follow from further promises of a system, or that it reported.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::ProcessId;

use super::anomaly::Anomaly;
use super::cycle::shortest_cycle;
use super::decide::{Meter, Obstacle};
use super::graph::Graph;
use super::groups::NONE;
use super::reads::{INITIAL, Reads};
use super::transactions::Transactions;

/// Memory for each fact in bytes, including its edge in the graph.
const FACT_BYTES: u64 = 64;

/// Promises about the order of each key's writes that a system makes in addition to its isolation
/// level. The names are those of Elle's options.
///
/// Without them, a history is valid if any order of the writes satisfies the level.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Inference {
    pub(super) writes_follow_reads: bool,
    pub(super) sequential_keys: bool,
    pub(super) linearizable_keys: bool,
}

impl Inference {
    /// No further promise. The initial value of a key always comes before its writes.
    pub const NONE: Inference =
        Inference { writes_follow_reads: false, sequential_keys: false, linearizable_keys: false };

    /// Names that [`Inference::named`] accepts, as text for messages.
    pub const NAMES: &str = "a list of initial-state, wfr-keys, sequential-keys, linearizable-keys";

    /// Reads a list of names with commas between them; `None` if a name is unknown.
    pub fn named(names: &str) -> Option<Inference> {
        let mut inference = Inference::NONE;
        for name in names.split(',') {
            match name.trim().trim_start_matches(':').trim_end_matches('?') {
                "initial-state" => continue,
                "wfr-keys" => {}
                "sequential-keys" => inference.sequential_keys = true,
                "linearizable-keys" => inference.linearizable_keys = true,
                _ => return None,
            }
            // A key that is sequential or linearizable also orders the steps of one transaction.
            inference.writes_follow_reads = true;
        }
        Some(inference)
    }

    /// Whether a promise orders versions by real time, so that it needs the invocations.
    pub const fn needs_real_time(self) -> bool {
        self.linearizable_keys
    }

    /// Whether a promise orders the versions that each process sees. Real time includes it.
    pub const fn needs_process_order(self) -> bool {
        self.sequential_keys || self.linearizable_keys
    }
}

/// Reason for the order of two versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rule {
    /// The system reported a lower version or commit time for the earlier one.
    Reported,
    /// One transaction read the earlier version and wrote the later one.
    WritesFollowReads,
    /// One transaction read the earlier version and then the later one.
    Rereads,
    /// One process saw the earlier version and then the later one.
    Sequential,
    /// A transaction saw the earlier version and ended before one that saw the later began.
    Linearizable,
}

/// Order of two versions of one key. Each is named by its write, or is [`INITIAL`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fact {
    pub earlier: u32,
    pub later: u32,
    pub rule: Rule,
    /// Steps that read or wrote the earlier and the later version.
    pub steps: (u32, u32),
}

/// Facts about the keys whose facts agree. Adds the anomalies of the other keys to `reads`.
/// O(steps × concurrency).
pub(super) fn facts(
    all: &Transactions<'_>,
    reads: &mut Reads,
    inference: Inference,
    meter: &Meter<'_>,
) -> Result<Vec<Fact>, Obstacle> {
    let mut facts = reported(all, reads);
    if inference != Inference::NONE {
        for key in 0..all.keys.len() as u32 {
            infer(all, reads, inference, key, (&mut facts, meter))?;
        }
    }
    facts.sort_unstable();
    facts.dedup_by_key(|fact| (fact.earlier, fact.later));
    remove_contradictions(all, reads, &mut facts);
    Ok(facts)
}

fn reported(all: &Transactions<'_>, reads: &mut Reads) -> Vec<Fact> {
    let finals = all.reported.iter().filter(|(write, _)| reads.is_final_write(all, *write));
    let mut writes: Vec<_> = finals.map(|&(it, version)| (all.step(it).key, version, it)).collect();
    writes.sort_unstable();
    let mut facts = Vec::new();
    let mut add = |earlier: u32, later: u32| {
        facts.push(Fact { earlier, later, rule: Rule::Reported, steps: (earlier, later) });
    };
    for of_key in writes.chunk_by(|one, other| one.0 == other.0) {
        // Last write with a version of its own, and the writes after it that share theirs.
        let (mut last, mut tied) = (None, Vec::new());
        for same in of_key.chunk_by(|one, other| one.1 == other.1) {
            if let Some(earlier) = last {
                same.iter().for_each(|(.., later)| add(earlier, *later));
            }
            if let [(.., write)] = *same {
                tied.drain(..).for_each(|earlier| add(earlier, write));
                last = Some(write);
                continue;
            }
            tied.extend(same.iter().map(|(.., write)| *write));
            for pair in same.windows(2) {
                reads.anomalies.add(Anomaly::SameVersion { first: pair[0].2, second: pair[1].2 });
            }
        }
    }
    facts
}

fn infer(
    all: &Transactions<'_>,
    reads: &Reads,
    inference: Inference,
    key: u32,
    (to, meter): (&mut Vec<Fact>, &Meter<'_>),
) -> Result<(), Obstacle> {
    let version = |step: u32| match reads.is_final_write(all, step) {
        true => step,
        false => reads.source[step as usize],
    };
    let mut add = |rule, steps: (u32, u32)| {
        let (earlier, later) = (version(steps.0), version(steps.1));
        // A version that was read before its write would have to come before itself.
        let is_strict = all.step(steps.1).is_write;
        if (earlier != later || is_strict) && earlier != INITIAL {
            meter.reserve(FACT_BYTES)?;
            to.push(Fact { earlier, later, rule, steps });
        }
        Ok(())
    };
    let mut last_of_process: BTreeMap<ProcessId, u32> = BTreeMap::new();
    // Last steps of the transactions that no later one has replaced, by their completions.
    let mut ended: BTreeMap<u32, u32> = BTreeMap::new();
    let mut running: BTreeMap<u32, u32> = BTreeMap::new();
    for own in all.by_key.get(key).chunk_by(|one, other| all.txn(*one) == all.txn(*other)) {
        // A write takes effect at the commit, after all reads. A transaction with unknown outcome
        // that was seen has only its write.
        let seen = own.iter().copied().filter(|step| reads.source[*step as usize] != NONE);
        let write = own.iter().copied().find(|step| reads.is_final_write(all, *step));
        let Some(first) = seen.clone().next().or(write) else { continue };
        let last = write.or(seen.clone().next_back()).unwrap_or(first);
        let call = all.call(all.txn(first));
        if let Some(write) = write.filter(|_| inference.writes_follow_reads) {
            seen.clone().try_for_each(|read| add(Rule::WritesFollowReads, (read, write)))?;
        }
        if inference.needs_process_order() {
            seen.clone().zip(seen.skip(1)).try_for_each(|steps| add(Rule::Rereads, steps))?;
        }
        if let Some(before) = last_of_process.insert(call.process, last)
            && inference.sequential_keys
        {
            add(Rule::Sequential, (before, first))?;
        }
        if !inference.linearizable_keys {
            continue;
        }
        while running.first_key_value().is_some_and(|(end, _)| *end < call.invoked)
            && let Some((completed, step)) = running.pop_first()
        {
            let invoked = all.call(all.txn(step)).invoked;
            while ended.first_key_value().is_some_and(|(end, _)| *end < invoked) {
                ended.pop_first();
            }
            ended.insert(completed, step);
        }
        ended.values().try_for_each(|before| add(Rule::Linearizable, (*before, first)))?;
        if call.result().is_some() {
            running.insert(call.completed, last);
        }
    }
    Ok(())
}

/// Reports facts that cannot all be true, and removes the facts about their keys. Cycles through
/// these facts would only repeat the anomaly.
fn remove_contradictions(all: &Transactions<'_>, reads: &mut Reads, facts: &mut Vec<Fact>) {
    if facts.is_empty() {
        return;
    }
    let impossible: Vec<Fact> =
        facts.extract_if(.., |it| it.later == INITIAL || it.later == it.earlier).collect();
    let edges: Vec<(u32, u32)> = facts.iter().map(|fact| (fact.earlier, fact.later)).collect();
    let mut inside: Vec<Fact> = Vec::new();
    if let Err(component) = Graph::new(all.steps.len(), &edges).sorted() {
        inside.extend(facts.iter().filter(|fact| {
            let of_earlier = component[fact.earlier as usize];
            of_earlier != NONE && of_earlier == component[fact.later as usize]
        }));
    }
    let shown = match impossible.first() {
        Some(fact) => vec![*fact],
        None if inside.is_empty() => return,
        None => {
            let weighted: Vec<_> = inside.iter().map(|it| (it.earlier, it.later, 1)).collect();
            let cycle = shortest_cycle(all.steps.len(), &weighted);
            cycle.into_iter().map(|place| inside[place as usize]).collect::<Vec<_>>()
        }
    };
    reads.anomalies.add(Anomaly::CyclicVersions { facts: shown });
    let key = |fact: &Fact| all.step(fact.earlier).key;
    let keys: BTreeSet<u32> = impossible.iter().chain(&inside).map(key).collect();
    facts.retain(|fact| !keys.contains(&key(fact)));
}
