//! Ranks the kinds of line that set a run apart from passing runs, and a node from its peers.
//!
//! A kind weighs more if failing runs with the same anomaly differ likewise, or if its line
//! complains. It weighs less if passing runs differ likewise, if it first appears after the
//! violation, or if it is part of the same burst as a better clue. The weights only order the list.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use tribunal_history::{Nanos, NodeId, Record, Trial};

use super::baseline::{Baseline, FaultMatch};
use super::change::{Change, Sample, difference};
use super::profile::{Exposure, KindCounter, Profile, restarts};
use crate::violation::cause::{first_violation, nodes};

/// Maximum number of clues in each of the two lists.
const CLUES_MAX: usize = 50;
/// Time within which new kinds count as the lines of one event.
const BURST: Nanos = Nanos::from_millis(200);
/// Beginnings of the words with which programs complain.
const COMPLAINTS: [&str; 9] =
    ["warn", "wrn", "err", "fatal", "ftl", "panic", "corrupt", "failed", "failure"];

/// A kind of line whose count stands out.
#[derive(Debug, Serialize)]
pub(super) struct Clue {
    pub(super) change: Change,
    pub(super) kind: String,
    /// The first such line.
    pub(super) example: Option<String>,
    pub(super) first: Option<Nanos>,
    pub(super) count: u64,
    pub(super) nodes: BTreeMap<NodeId, u64>,
    pub(super) expected: Option<u64>,
    /// Count in each passing run, or on each peer.
    pub(super) others: Vec<u64>,
    /// Number of the other failing runs that differ in the same direction.
    pub(super) failing_alike: Option<usize>,
    #[serde(skip)]
    weight: f64,
}

/// Comparison of a run with passing runs.
#[derive(Debug, Serialize)]
pub(super) struct AgainstRuns {
    pub(super) passing: Vec<String>,
    pub(super) failing: usize,
    pub(super) faults: Option<FaultMatch>,
    pub(super) same_setup: bool,
    pub(super) clues: Vec<Clue>,
}

/// Comparison of a node with the other nodes of its group.
#[derive(Debug, Serialize)]
pub(super) struct AgainstPeers {
    pub(super) node: NodeId,
    pub(super) peers: Vec<NodeId>,
    pub(super) clues: Vec<Clue>,
}

/// Kinds of line that stand out, the most unusual first. They decide no verdict.
#[derive(Debug, Serialize)]
pub struct Clues {
    pub(super) lines: u64,
    pub(super) kinds: usize,
    /// Whether the page of the run shows the clues.
    #[serde(skip)]
    pub is_on_page: bool,
    /// Whether the counts of some run lack lines.
    pub(super) partial: bool,
    pub(super) against_runs: AgainstRuns,
    pub(super) against_peers: Option<AgainstPeers>,
}

impl Clues {
    /// Compares a run with `others`, and `node` with its peers; by default the node on which the
    /// violation shows. O(kinds · passing runs · failing runs).
    pub fn new(
        (trial, record): (&Trial, &Record),
        counter: &KindCounter,
        others: &[Profile],
        node: Option<NodeId>,
    ) -> Clues {
        let own = counter.profile(trial, record);
        let violation = first_violation(trial);
        let baseline = Baseline::new(&own, others);
        let ranking = Ranking { counter, own: &own, baseline, at: violation.and_then(|it| it.at) };
        let node = node.or_else(|| Some(nodes((trial, record), violation?).first()?.0));
        Clues {
            lines: counter.lines,
            kinds: counter.kinds.len(),
            is_on_page: true,
            partial: own.partial || ranking.baseline.alike.iter().any(|it| it.partial),
            against_runs: ranking.against_runs(),
            against_peers: node.and_then(|it| ranking.against_peers(it, trial.plan.nodes, record)),
        }
    }
}

struct Ranking<'a> {
    counter: &'a KindCounter,
    own: &'a Profile,
    baseline: Baseline<'a>,
    /// Time of the violation.
    at: Option<Nanos>,
}

impl Ranking<'_> {
    fn against_runs(&self) -> AgainstRuns {
        let Baseline { alike, failing, passing, faults } = &self.baseline;
        let all = alike.iter().copied().chain([self.own]);
        let kinds: BTreeSet<&String> = all.flat_map(|it| it.kinds.keys()).collect();
        let clues = kinds.into_iter().filter_map(|kind| {
            let sample = |run: &Profile| (run.count(kind), run.exposure);
            let others: Vec<Sample> = alike.iter().map(|it| sample(it)).collect();
            let mut clue = self.clue(kind, None, sample(self.own), &others)?;
            let agreeing = |runs: &[&Profile]| {
                let differences = runs.iter().filter_map(|it| difference(sample(it), &others));
                differences
                    .filter(|it| it.change.is_increase() == clue.change.is_increase())
                    .count()
            };
            let (failed, passed) = (agreeing(failing), agreeing(passing));
            clue.weight *= (1 + failed) as f64 / (1 + failing.len()) as f64 + 0.5;
            clue.weight *= 1.0 - passed as f64 / (1 + passing.len()) as f64;
            clue.failing_alike = (!failing.is_empty()).then_some(failed);
            Some(clue)
        });
        AgainstRuns {
            passing: alike.iter().map(|it| it.run_id.clone()).collect(),
            failing: failing.len(),
            faults: *faults,
            same_setup: alike.iter().all(|it| it.setup == self.own.setup),
            clues: ranked(clues.collect()),
        }
    }

    fn against_peers(&self, node: NodeId, count: u16, record: &Record) -> Option<AgainstPeers> {
        let group = |node| record.test().group_name(node);
        let is_peer = |it: &NodeId| *it != node && group(*it) == group(node);
        let peers: Vec<NodeId> = NodeId::all(count).filter(is_peer).collect();
        let exposed = |node| {
            (node, Exposure { nodes: 1, restarts: restarts(record, node), ..self.own.exposure })
        };
        let (own, exposures) = (exposed(node), Vec::from_iter(peers.iter().copied().map(exposed)));
        let clues = self.counter.kinds.iter().filter_map(|(kind, nodes)| {
            let sample = |(node, exposure): (NodeId, Exposure)| {
                (nodes.get(&node).map_or(0, |it| it.count), exposure)
            };
            let others: Vec<Sample> = exposures.iter().copied().map(sample).collect();
            let mut clue = self.clue(kind, Some(node), sample(own), &others)?;
            // A leader or a restarted node differs from its peers in passing runs too.
            let runs = self.baseline.alike.iter().map(|it| (it.count(kind), it.exposure));
            let total = (self.own.count(kind), self.own.exposure);
            clue.weight *=
                0.2 + difference(total, &Vec::from_iter(runs)).map_or(0.0, |it| it.weight);
            Some(clue)
        });
        let clues = ranked(clues.collect());
        (!peers.is_empty()).then_some(AgainstPeers { node, peers, clues })
    }

    /// Clue about the lines of one node, or of all.
    fn clue(&self, kind: &str, of: Option<NodeId>, own: Sample, others: &[Sample]) -> Option<Clue> {
        let difference = difference(own, others)?;
        let seen = self.counter.kinds.get(kind).into_iter().flatten();
        let seen = seen.filter(|(node, _)| of.is_none_or(|it| it == **node));
        let earliest = seen.clone().map(|it| it.1).min_by_key(|it| it.first);
        let first = earliest.and_then(|it| it.first);
        let mut weight = difference.weight;
        if first.zip(self.at).is_some_and(|(first, at)| first > at) {
            weight *= 0.6;
        }
        if difference.change.is_increase() && complains(kind) {
            weight *= 1.25;
        }
        Some(Clue {
            change: difference.change,
            kind: kind.to_owned(),
            example: earliest.map(|it| it.example.clone()),
            first,
            count: own.0,
            nodes: seen.map(|(node, it)| (*node, it.count)).collect(),
            expected: difference.expected,
            others: others.iter().map(|it| it.0).collect(),
            failing_alike: None,
            weight,
        })
    }
}

fn complains(kind: &str) -> bool {
    let kind = kind.to_ascii_lowercase();
    let mut words = kind.split(|it: char| !it.is_ascii_alphabetic());
    words.any(|word| COMPLAINTS.iter().any(|it| word.starts_with(it)))
}

fn ranked(mut clues: Vec<Clue>) -> Vec<Clue> {
    clues.sort_by(|a, b| b.weight.total_cmp(&a.weight).then(a.first.cmp(&b.first)));
    // One event often logs a dozen new kinds, which must not crowd out the other events.
    let mut events: Vec<Nanos> = Vec::new();
    for clue in clues.iter_mut().filter(|it| matches!(it.change, Change::New | Change::Rare)) {
        let Some(first) = clue.first else { continue };
        match events.iter().any(|it| it.0.abs_diff(first.0) <= BURST.0) {
            true => clue.weight *= 0.6,
            false => events.push(first),
        }
    }
    clues.sort_by(|a, b| b.weight.total_cmp(&a.weight));
    clues.truncate(CLUES_MAX);
    clues
}
