//! Counts of the kinds of line in a run, which outlast the run's folder.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{
    Digest, FaultFamily, GateKind, Nanos, NodeEvent, NodeId, NodeState, Record, RunState, Trial,
    Verdict,
};

use super::kind::{LINE_CHARS_MAX, Line, beginning};
use crate::faults::view::{Fate, fault_views};

/// Maximum number of kinds in a run.
const KINDS_MAX: usize = 1_000;
const VERSION: u32 = 1;

/// Lines of one kind on one node.
#[derive(Debug)]
pub(super) struct Occurrences {
    pub(super) count: u64,
    pub(super) first: Option<Nanos>,
    pub(super) example: String,
}

/// Counter of a run's lines by kind and node.
#[derive(Debug, Default)]
pub struct KindCounter {
    pub(super) kinds: BTreeMap<String, BTreeMap<NodeId, Occurrences>>,
    pub(super) lines: u64,
    /// Whether some lines are not counted, because a log was cut or has too many kinds.
    pub is_partial: bool,
}

/// Circumstances that decide how many lines to expect of a run or a node.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Exposure {
    pub(super) nodes: u64,
    pub(super) restarts: u64,
    pub(super) faults: u64,
    pub(super) operations: u64,
    pub(super) lasted: Nanos,
}

/// Number of lines of each kind in a run, with the facts that decide which runs are alike.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Profile {
    tribunal_log_profile: u32,
    /// Name of the run.
    pub run_id: String,
    /// Name of the system.
    pub system: String,
    /// Whether the run served its clients to its end, and no checker found or doubted anything.
    pub passed: bool,
    /// Anomalies of the run, including those that its claim allows.
    pub anomalies: BTreeSet<String>,
    /// Digest of the system's folder, options, bugs, workload, cluster and number of nodes.
    pub(super) setup: Digest,
    /// Whether its time was virtual; `None` in the profiles of earlier releases.
    #[serde(default)]
    pub(super) is_virtual: Option<bool>,
    pub(super) faults: BTreeSet<String>,
    pub(super) exposure: Exposure,
    pub(super) partial: bool,
    pub(super) kinds: BTreeMap<String, u64>,
}

impl Profile {
    /// Reads a stored profile; `None` if it is damaged or of another version.
    pub fn parse(text: &str) -> Option<Profile> {
        let profile: Profile = serde_json::from_str(text).ok()?;
        let is_usable = profile.tribunal_log_profile == VERSION && profile.kinds.len() <= KINDS_MAX;
        is_usable.then_some(profile)
    }

    pub(super) fn count(&self, kind: &str) -> u64 {
        self.kinds.get(kind).copied().unwrap_or(0)
    }
}

impl KindCounter {
    /// Counts a line. O(log kinds).
    pub fn add(&mut self, line: &Line) {
        self.lines += 1;
        if self.kinds.len() == KINDS_MAX && !self.kinds.contains_key(&line.kind) {
            self.is_partial = true;
            return;
        }
        let nodes = self.kinds.entry(line.kind.clone()).or_default();
        let none = Occurrences { count: 0, first: None, example: String::new() };
        let seen = nodes.entry(line.node).or_insert(none);
        if seen.count == 0 || line.time < seen.first {
            seen.first = line.time;
            beginning(&line.text, LINE_CHARS_MAX).clone_into(&mut seen.example);
        }
        seen.count += 1;
    }

    /// Profile of the run whose lines were counted.
    pub fn profile(&self, trial: &Trial, record: &Record) -> Profile {
        let plan = &trial.plan;
        let setup = serde_json::json!([
            plan.system_digest,
            plan.options,
            plan.bugs,
            plan.workload,
            plan.cluster,
            plan.nodes
        ]);
        let faults = fault_names(trial, record);
        let total = |nodes: &BTreeMap<NodeId, Occurrences>| nodes.values().map(|it| it.count).sum();
        Profile {
            tribunal_log_profile: VERSION,
            run_id: trial.run_id.clone(),
            system: plan.system.clone(),
            passed: has_passed(trial),
            anomalies: trial.violations().map(|it| it.anomaly.clone()).collect(),
            setup: Digest::of(setup.to_string().as_bytes()),
            is_virtual: Some(plan.cluster == "virtual"),
            exposure: Exposure {
                nodes: plan.nodes.into(),
                restarts: NodeId::all(plan.nodes).map(|node| restarts(record, node)).sum(),
                faults: faults.len() as u64,
                operations: record.history.len() as u64 / 2
                    + crate::figures::dropped::operations(&record.history),
                lasted: trial.phases.iter().filter_map(|it| it.ended).max().unwrap_or_default(),
            },
            faults: faults.into_iter().collect(),
            partial: self.is_partial,
            kinds: self.kinds.iter().map(|(kind, nodes)| (kind.clone(), total(nodes))).collect(),
        }
    }
}

/// Gates about faults do not count: the runs of hunts and of shrinking are too short for them.
fn has_passed(trial: &Trial) -> bool {
    use GateKind::{FinalReads, Recovery, Successes, Writes};
    let mut failed = trial.gates.iter().filter(|it| it.has_failed());
    trial.state == RunState::Finished
        && trial.violations().next().is_none()
        && !trial.findings.is_empty()
        && trial.findings.iter().all(|it| it.verdict == Verdict::Valid)
        && !failed.any(|it| matches!(it.kind(), Successes | Recovery | Writes | FinalReads))
}

/// Name of each installed fault. A whole cluster that starts again logs other lines than one node.
fn fault_names(trial: &Trial, record: &Record) -> Vec<String> {
    let installed = fault_views(trial, record).into_iter().filter(|it| it.fate == Fate::Installed);
    let names = installed.map(|fault| {
        let hit = fault.record.resolved.as_ref().map_or(0, |it| it.nodes.len());
        let is_crash = matches!(fault.family, FaultFamily::Kill | FaultFamily::Power);
        let is_total = is_crash && hit > 1 && hit == usize::from(trial.plan.nodes);
        fault.label + if is_total { ":all" } else { "" }
    });
    names.collect()
}

pub(super) fn restarts(record: &Record, of: NodeId) -> u64 {
    let (mut count, mut is_down) = (0, false);
    for event in &record.node_events {
        if let NodeEvent::State { node, state, .. } = event
            && *node == of
        {
            count += u64::from(is_down && *state != NodeState::Down);
            is_down = *state == NodeState::Down;
        }
    }
    count
}
