//! Workloads and faults of a claim, and the *targeted runs* that try those which a hunt lacks.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{FaultAim, TestFile};
use tribunal_reports::hunt::NotReached;

use super::{Candidate, Search, sizes};
use crate::many_runs::evidence::{Evidence, Topic};

/// Largest number of targeted runs for one topic in a hunt. Some faults cannot affect a system.
const ATTEMPTS_MAX: u32 = 3;
/// Largest number of kinds of faults in a targeted run.
const FAULTS_MAX: usize = 3;

/// A workload with faults that one level of its claim covers.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(super) workload: &'static str,
    pub(super) level: usize,
    pub(super) faults: Vec<String>,
    /// Size of the cluster, if the usual one cannot have these faults.
    pub(super) nodes: Option<u16>,
    /// Whether an earlier run was meant to reach the same.
    pub(super) is_retry: bool,
}

impl Target {
    fn workload_topic(&self) -> Topic {
        Topic::Workload(self.workload.to_owned())
    }

    fn topics(&self) -> impl Iterator<Item = Topic> {
        self.faults.iter().cloned().map(Topic::Fault).chain([self.workload_topic()])
    }
}

/// Everything that a hunt should test.
#[derive(Default)]
pub(crate) struct Scope {
    claimed: BTreeSet<Topic>,
    /// Each level of each workload, with all faults that the hunt can inject there.
    levels: Vec<Target>,
    /// Number of targeted runs so far, for each topic of these levels.
    attempts: BTreeMap<Topic, u32>,
}

impl Scope {
    pub(crate) fn of(search: &Search) -> Scope {
        let mut scope = Scope::default();
        for workload in search.workloads.iter().map(|it| it.name) {
            scope.claimed.insert(Topic::Workload(workload.to_owned()));
            let mut candidate = Candidate::default();
            candidate.set("workload", &workload);
            // A workload may contradict a fixed setting.
            let Ok(test) = search.without_faults(&candidate) else { continue };
            let folder = test.system.folder();
            let larger = sizes::instead_of_one(&search.given, &search.usual).and_then(|nodes| {
                candidate.set("nodes", &nodes);
                search.without_faults(&candidate).ok()
            });
            let own = folder.iter().flat_map(|it| it.test_file(&test.plan).claimed);
            // Gates know kinds of faults only by their family.
            let own = own.flat_map(|it| it.1).filter(|it| TestFile::is_own_name(it));
            scope.claimed.extend(own.map(Topic::Fault));
            for (level, stated) in test.claim().rungs.iter().enumerate() {
                let families = stated
                    .faults
                    .iter()
                    .filter(|it| folder.is_none() || **it != FaultAim::OWN_FAMILY);
                scope.claimed.extend(families.map(|it| Topic::Fault(it.to_string())));
                let possible = |test| -> BTreeSet<String> {
                    let items = search.menu.within(test, Some(stated));
                    items.iter().map(|item| item.fault().to_owned()).collect()
                };
                let target = |faults: BTreeSet<String>, nodes| Target {
                    workload,
                    level,
                    faults: Vec::from_iter(faults),
                    nodes,
                    is_retry: false,
                };
                let usual = possible(&test);
                let further =
                    larger.iter().map(|it| target(&possible(it) - &usual, Some(it.plan.nodes)));
                scope.levels.extend(further.filter(|it| !it.faults.is_empty()));
                scope.levels.push(target(usual, None));
            }
        }
        scope.attempts = scope.levels.iter().flat_map(Target::topics).map(|it| (it, 0)).collect();
        scope
    }

    /// Whether a targeted run can have this topic.
    pub(crate) fn is_possible(&self, topic: &Topic) -> bool {
        self.attempts.contains_key(topic)
    }

    pub(crate) fn not_reached(&self, evidence: &Evidence) -> NotReached {
        let mut lists = NotReached::default();
        for topic in self.claimed.iter().filter(|topic| !evidence.has_reached(topic)) {
            match topic.clone() {
                Topic::Workload(name) => lists.workloads.push(name),
                Topic::Fault(name) if self.is_possible(topic) => lists.faults.push(name),
                Topic::Fault(name) => lists.excluded_faults.push(name),
            }
        }
        lists
    }

    /// Plans up to `count` runs for the topics that the hunt has not reached. Those with the fewest
    /// attempts come first, and among these the `urgent` ones. Topics of `running` targets wait.
    pub(crate) fn next_targets(
        &mut self,
        evidence: &Evidence,
        urgent: &BTreeSet<Topic>,
        running: &[&Target],
        count: u64,
    ) -> Vec<Target> {
        let open = self.attempts.iter().filter(|(_, attempts)| **attempts < ATTEMPTS_MAX);
        let mut open: Vec<Topic> = open.map(|(topic, _)| topic.clone()).collect();
        open.retain(|topic| !evidence.has_reached(topic));
        open.retain(|topic| running.iter().flat_map(|it| it.topics()).all(|it| it != *topic));
        open.sort_by_key(|topic| (self.attempts[topic], !urgent.contains(topic)));
        let mut targets = Vec::new();
        while (targets.len() as u64) < count
            && let Some(first) = open.first()
        {
            let is_new = |it: &&Topic| self.attempts[*it] == 0 && !urgent.contains(it);
            let new: Vec<&Topic> = open.iter().filter(is_new).collect();
            // A topic that failed before gets a run of its own, so that no other can spoil it.
            let target = match new.contains(&first) {
                true => self.target(first, &new, evidence),
                false => Target { is_retry: true, ..self.target(first, &[first], evidence) },
            };
            for topic in target.topics() {
                open.retain(|it| *it != topic);
                *self.attempts.entry(topic).or_default() += 1;
            }
            targets.push(target);
        }
        targets
    }

    /// Run with the possible topic `first`, and with as many of the `wanted` ones as fit.
    fn target(&self, first: &Topic, wanted: &[&Topic], evidence: &Evidence) -> Target {
        let levels = self.levels.iter().filter(|level| level.topics().any(|it| it == *first));
        // Of equal workloads this takes the last, because the other live runs begin with the first.
        let best = levels.max_by_key(|level| {
            let count = level.topics().filter(|it| wanted.contains(&it)).count();
            (count, evidence.has_reached(&level.workload_topic()), std::cmp::Reverse(level.level))
        });
        let mut target = best.expect("invariant: a possible topic is in a level").clone();
        // Both lists are sorted by name, so `first` stays.
        target.faults.retain(|name| wanted.contains(&&Topic::Fault(name.clone())));
        target.faults.truncate(FAULTS_MAX);
        target
    }
}
