//! Evidence of many runs: one tally for batches, campaigns, hunts and regression tests, which each
//! judge it by their [`Policy`].
//!
//! Only a *conclusive* run gives evidence: it is *invalid*, or *valid* apart from its shared gates.
//! A run without recovery or final reads gives none, and counts against a pass. No evidence
//! outweighs a violation; see [`FullStatus`](crate::one_run::settings::FullStatus).

mod policy;
mod repetitions;
#[cfg(test)]
mod tests;

pub(crate) use policy::{HuntPolicy, Policy, RequiredFaults};
pub(crate) use repetitions::{REPETITIONS_MAX, pooled_rate, repetitions};

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use tribunal_history::{Check, GateKind, Status};

use crate::one_run::run::SimSummary;

/// Part of a claim that runs can test.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Topic {
    /// A family of faults, or an own fault.
    Fault(String),
    Workload(String),
}

impl Topic {
    /// The workload of a run, and its faults that had an effect.
    pub(crate) fn all_of(run: &SimSummary) -> impl Iterator<Item = Topic> {
        let faults = run.shared_gates.iter().filter_map(|gate| match gate.kind() {
            GateKind::Installed(fault) if gate.passed == Some(true) => Some(Topic::Fault(fault)),
            _ => None,
        });
        faults.chain([Topic::Workload(run.workload.clone())])
    }
}

impl fmt::Display for Topic {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Topic::Fault(name) => write!(formatter, "fault {name}"),
            Topic::Workload(name) => write!(formatter, "workload {name}"),
        }
    }
}

/// Totals of the runs that had a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct TopicCount {
    runs: u64,
    operations: u64,
    /// Number of conclusive runs; for a workload, of those in which all its functions succeeded.
    conclusive: u64,
}

/// Tally of runs. A checkpoint stores only the gates, because [`Policy::Batch`] reads nothing else.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Evidence {
    /// For each shared gate: the numbers of runs that passed it and that have it, and its remedy.
    gates: BTreeMap<GateKind, (u64, u64, String)>,
    #[serde(skip)]
    topics: BTreeMap<Topic, TopicCount>,
    #[serde(skip)]
    runs: u64,
    #[serde(skip)]
    conclusive: u64,
    /// Number of runs for which [`SimSummary::is_stuck`] holds.
    #[serde(skip)]
    stuck: u64,
    /// Number of conclusive runs for each number of faults with an effect.
    #[serde(skip)]
    by_faults: BTreeMap<usize, u64>,
}

const fn is_conclusive(status: Status) -> bool {
    matches!(status, Status::Valid | Status::Threshold | Status::Invalid)
}

/// Shared gates that count, of a run with this status in its batch. A gate that only shows a figure
/// is no evidence. A violation needs none, so its failed gates ask nothing of other runs.
pub(crate) fn counted_gates(gates: &[Check], status: Status) -> Vec<Check> {
    let counts =
        |gate: &&Check| gate.passed.is_some_and(|passed| passed || status != Status::Invalid);
    gates
        .iter()
        .filter(|gate| gate.shared && is_conclusive(status))
        .filter(counts)
        .cloned()
        .collect()
}

impl Evidence {
    /// Counts a run, whatever its result.
    pub(crate) fn add(&mut self, run: &SimSummary) {
        let gates = counted_gates(&run.shared_gates, run.status);
        self.add_gates(&gates);
        self.runs += 1;
        self.stuck += u64::from(run.is_stuck);
        if is_conclusive(run.status) {
            self.conclusive += 1;
            *self.by_faults.entry(run.effective_faults).or_default() += 1;
        } else if run.status != Status::Unknown {
            // An error of the harness says nothing about a workload or a fault.
            return;
        }
        let has_served =
            gates.iter().any(|it| it.kind() == GateKind::Successes && !it.has_failed());
        for topic in Topic::all_of(run) {
            let counts = match topic {
                Topic::Fault(_) => is_conclusive(run.status),
                Topic::Workload(_) => has_served,
            };
            let count = self.topics.entry(topic).or_default();
            count.runs += 1;
            count.operations = count.operations.saturating_add(run.operations);
            count.conclusive += u64::from(counts);
        }
    }

    /// Adds only the [`counted_gates`] of a run.
    pub(crate) fn add_gates(&mut self, gates: &[Check]) {
        for gate in gates {
            let (passed, asked, remedy) = self.gates.entry(gate.kind()).or_default();
            *passed += u64::from(gate.passed == Some(true));
            *asked += 1;
            remedy.clone_from(&gate.remedy);
        }
    }

    /// Number of conclusive runs.
    pub(crate) const fn conclusive(&self) -> u64 {
        self.conclusive
    }

    /// Whether a conclusive run has passed this shared gate.
    pub(crate) fn is_met(&self, gate: &GateKind) -> bool {
        self.gates.get(gate).is_some_and(|(passed, _, _)| *passed > 0)
    }

    /// Whether a conclusive run had this fault, or successes of every kind in this workload.
    pub(crate) fn has_judged(&self, topic: &Topic) -> bool {
        self.topics.get(topic).is_some_and(|count| count.conclusive > 0)
    }

    /// As [`Evidence::has_judged`], and a fault also met operations.
    pub(crate) fn has_reached(&self, topic: &Topic) -> bool {
        let met_operations = |fault: &String| {
            // A live run gives this gate no result if its faults left no majority.
            let gate = self.gates.get(&GateKind::OperationsUnder(fault.clone()));
            gate.is_none_or(|(passed, _, _)| *passed > 0)
        };
        match topic {
            Topic::Fault(fault) => self.has_judged(topic) && met_operations(fault),
            Topic::Workload(_) => self.has_judged(topic),
        }
    }
}
