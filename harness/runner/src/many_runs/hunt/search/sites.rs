//! *Sites*: the syncs, renames, sends and lines of a program at which a hunt crashes it.
//!
//! A few sites make nearly all of these events, so a crash at a random one repeats a known case.
//! The hunt therefore lists the sites, and remembers for each a run that can be repeated up to it.
//!
//! In a native program, calls differ by their file and their callers. In other programs they differ
//! by their file, the line before them, and their position after that line. No site gets a second
//! crash before all have had one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_engine::{Moment, Timeline};
use tribunal_history::{Action, Digest, FaultFamily, FaultRecord, Nanos, NodeId, Trigger};
use tribunal_world::StackAtCall;

use super::Candidate;

/// Largest number of sites. Further ones are not listed.
const SITES_MAX: usize = 2_000;
/// Largest number of runs that are kept to be repeated.
const RUNS_MAX: usize = 200;
/// Time after a line in which the node's calls belong to it.
const BURST: Nanos = Nanos::from_millis(100);
/// Number of calls of one kind in a burst that are sites of their own.
const POSITIONS: u64 = 3;
/// Time by which the timeline may have an event later than the supervisor.
const REPORT_DELAY: Nanos = Nanos::from_micros(1);
/// Time in which a line adds nothing to the one before it, unless a call comes between them.
const SAME_STATE: Nanos = Nanos::from_millis(20);
/// Distance from an unusual call up to which a site is part of a change of files.
const NEAR: Nanos = Nanos::from_millis(30);
/// A file is synced seldom if it has less than one in this many of all syncs.
const SELDOM: u32 = 20;
/// Time by which a crash may follow the event for which it has waited.
const CRASH_DELAY: Nanos = Nanos::from_millis(2);
/// Shortest time without an event in which a wait can safely begin. Timers are up to 2 ms late.
const GAP_MIN: Nanos = Nanos::from_millis(10);
/// Largest number of events that a wait lets pass.
const SKIP_MAX: u32 = 1_000;

/// Moment at which a run passed a site, and the wait that ends there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Visit {
    pub(super) node: NodeId,
    /// Times of the event and of the beginning of the wait, since the load began.
    pub(super) time: Nanos,
    pub(super) from: Nanos,
    pub(super) trigger: Trigger,
    /// For a sync, the beginning and the event of a wait that ends at its call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) call: Option<(Nanos, Trigger)>,
    /// Whether the node renames a file at about this time, or syncs one that it seldom syncs.
    changes_files: bool,
}

/// Sites of one run.
#[derive(Debug, Default)]
pub(super) struct SeenSites {
    visits: BTreeMap<u64, Visit>,
    crashed: Vec<u64>,
    /// Whether a node has changed its files at another time than that of a start.
    has_changed_files: bool,
}

/// Latest line of a node, and the number of its calls of each kind since then.
#[derive(Default)]
struct Burst {
    line: Option<(Digest, Nanos)>,
    calls: BTreeMap<usize, u64>,
    site: Option<u64>,
}

impl Burst {
    /// Takes the node's next event, and returns its site.
    fn site_of(
        &mut self,
        timeline: &Timeline,
        stacks: &[StackAtCall],
        moment: Moment,
    ) -> Option<u64> {
        let kind = &timeline.kinds[moment.kind];
        let line_within = |span| self.line.filter(|(_, time)| moment.time.since(*time) <= span);
        let site = match kind.action {
            Action::Prints => {
                let is_same = line_within(SAME_STATE).is_some() && self.calls.is_empty();
                self.line = Some((kind.digest, moment.time));
                self.calls.clear();
                if is_same { self.site? } else { kind.digest.0 }
            }
            Action::Syncs | Action::Renames | Action::Sends => {
                let line = line_within(BURST);
                let count = self.calls.entry(moment.kind).or_default();
                *count += 1;
                let most = if kind.action == Action::Sends { 1 } else { POSITIONS };
                match (stack_of(moment, stacks), line.filter(|_| *count <= most)) {
                    (Some(stack), _) => kind.digest.with(stack).0,
                    (None, Some((line, _))) => kind.digest.with(line.0).with(*count).0,
                    (None, None) => kind.digest.0,
                }
            }
            _ => return None,
        };
        self.site = Some(site);
        Some(site)
    }
}

/// Callers of the call that made an event; `None` unless its program is native.
fn stack_of(event: Moment, stacks: &[StackAtCall]) -> Option<u64> {
    let before = stacks[..stacks.partition_point(|it| it.time <= event.time)].iter().rev();
    let mut near = before.take_while(|it| event.time.since(it.time) <= REPORT_DELAY);
    near.find(|it| it.node == event.node).map(|it| it.stack)
}

impl SeenSites {
    /// Sites that these nodes passed during a load, which began and ended at these times.
    pub(super) fn of(
        (timeline, stacks): (&Timeline, &[StackAtCall]),
        faults: &[FaultRecord],
        nodes: &[NodeId],
        (began, ended): (Nanos, Nanos),
    ) -> SeenSites {
        let mut bursts: BTreeMap<NodeId, Burst> = BTreeMap::new();
        let mut passed: Vec<(usize, u64)> = Vec::new();
        for (position, moment) in timeline.moments.iter().enumerate() {
            if nodes.contains(&moment.node) {
                let site =
                    bursts.entry(moment.node).or_default().site_of(timeline, stacks, *moment);
                let site = site.filter(|_| began < moment.time && moment.time < ended);
                passed.extend(site.map(|site| (position, site)));
            }
        }
        // Any of a site's visits may be the one with the state that a bug needs.
        let lot = |position: usize| Digest::of(&timeline.moments[position].time.0.to_le_bytes()).0;
        let mut chosen: BTreeMap<u64, usize> = BTreeMap::new();
        for &(position, site) in &passed {
            let best = chosen.entry(site).or_insert(position);
            *best = std::cmp::min_by_key(*best, position, |it| lot(*it));
        }
        let unusual = unusual_calls(timeline);
        let visit = |(site, position)| Some((site, visit(timeline, position, began, &unusual)?));
        let last_before = |(node, time): (NodeId, Nanos)| {
            let end = passed.partition_point(|(it, _)| timeline.moments[*it].time <= time);
            let latest = passed[..end].iter().rev().map(|(it, site)| (timeline.moments[*it], site));
            let mut near = latest.take_while(|(it, _)| time.since(it.time) <= CRASH_DELAY);
            near.find(|(it, _)| it.node == node).map(|(_, site)| *site)
        };
        let is_at_start = |(node, time): (NodeId, Nanos)| {
            let down = crashes(faults).filter(|it| it.0 == node && it.1 <= time).map(|it| it.1);
            let is_ready =
                |it: &Moment| (it.node, timeline.kinds[it.kind].action) == (node, Action::Starts);
            down.max().is_some_and(|down| {
                let from = timeline.moments.partition_point(|it| it.time < down);
                !timeline.moments[from..].iter().take_while(|it| it.time < time).any(is_ready)
            })
        };
        let mut in_load = unusual.iter().filter(|(_, time)| (began..ended).contains(time));
        SeenSites {
            has_changed_files: in_load.any(|it| !is_at_start(*it)),
            visits: chosen.into_iter().take(SITES_MAX).filter_map(visit).collect(),
            crashed: crashes(faults).filter_map(last_before).collect(),
        }
    }

    /// Forgets the calls that only a disk shows.
    pub(super) fn without_files(mut self) -> SeenSites {
        self.visits.retain(|_, it| !it.trigger.event.is_of_files());
        self
    }
}

/// Nodes and times of the kills and power cuts.
fn crashes(faults: &[FaultRecord]) -> impl Iterator<Item = (NodeId, Nanos)> {
    let is_crash =
        |it: &&FaultRecord| matches!(it.planned.family, FaultFamily::Kill | FaultFamily::Power);
    let begun = faults.iter().filter(is_crash).filter_map(|it| it.resolved.as_ref().zip(it.begun));
    begun.flat_map(|(fault, time)| fault.nodes.iter().map(move |node| (*node, time)))
}

/// Nodes and times of the renames, and of the syncs of files that are seldom synced; in order.
fn unusual_calls(timeline: &Timeline) -> Vec<(NodeId, Nanos)> {
    let syncs = timeline.kinds.iter().filter(|it| it.action == Action::Syncs);
    let syncs: u32 = syncs.map(|it| it.count).sum();
    let unusual = timeline.moments.iter().filter(|moment| {
        let kind = &timeline.kinds[moment.kind];
        kind.action == Action::Renames
            || kind.action == Action::Syncs && kind.count * SELDOM < syncs
    });
    let mut calls: Vec<_> = unusual.map(|it| (it.node, it.time)).collect();
    calls.sort_unstable();
    calls
}

fn visit(
    timeline: &Timeline,
    position: usize,
    began: Nanos,
    unusual: &[(NodeId, Nanos)],
) -> Option<Visit> {
    let (moment, kinds) = (timeline.moments[position], &timeline.kinds);
    let (from, trigger) = wait_for(timeline, position, began)?;
    let is_call = |it: &Moment| {
        let kind = &kinds[it.kind];
        (it.node, kind.action, &kind.shape) == (moment.node, Action::BeforeSync, &trigger.what)
    };
    let is_sync = trigger.event == Action::Syncs;
    let call = is_sync.then(|| timeline.moments[..position].iter().rposition(is_call)).flatten();
    let call = call.filter(|it| timeline.moments[*it].time > began);
    let next = unusual.partition_point(|it| *it < (moment.node, moment.time.since(NEAR)));
    Some(Visit {
        node: moment.node,
        time: moment.time.since(began),
        from,
        call: call.and_then(|it| wait_for(timeline, it, began)),
        trigger,
        changes_files: unusual.get(next).is_some_and(|it| *it <= (moment.node, moment.time + NEAR)),
    })
}

/// Beginning and event of a wait that ends at this moment; `None` if events like it follow each
/// other too closely for a wait to tell them apart.
fn wait_for(timeline: &Timeline, position: usize, began: Nanos) -> Option<(Nanos, Trigger)> {
    let (moment, kinds) = (timeline.moments[position], &timeline.kinds);
    let mut trigger = Trigger::new(kinds[moment.kind].action, &kinds[moment.kind].shape);
    let matches: Vec<bool> =
        kinds.iter().map(|it| it.action == trigger.event && trigger.is_in(&it.shape)).collect();
    let earlier = timeline.moments[..position].iter().rev().take_while(|it| it.time > began);
    let (mut first, mut from) = (moment.time, began);
    for before in earlier.filter(|it| matches[it.kind]) {
        if first.since(before.time) >= GAP_MIN {
            from = before.time + Nanos(GAP_MIN.0 / 2);
            break;
        }
        (first, trigger.skip) = (before.time, trigger.skip + 1);
        (trigger.skip <= SKIP_MAX).then_some(())?;
    }
    Some((from.since(began), trigger))
}

/// Sites of all runs so far.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Sites {
    known: BTreeMap<u64, Site>,
    /// Runs with their costs, by their numbers.
    runs: BTreeMap<u64, (Candidate, u32)>,
    has_changed_files: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Site {
    /// Number of new runs that passed it.
    runs: u32,
    crashes: u32,
    /// Number of runs that this hunt has aimed at it. The last ones of a hunt never start.
    #[serde(skip)]
    tries: u32,
    /// Number of the cheapest run that has passed it since the last try, with that visit.
    visit: Option<(u64, Visit)>,
}

impl Sites {
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Numbers of the sites that have had a crash, and of all.
    pub(super) fn crashed(&self) -> (usize, usize) {
        (self.known.values().filter(|it| it.crashes > 0).count(), self.known.len())
    }

    /// Whether a run can be repeated up to a site that has had no crash.
    pub(super) fn has_untried(&self) -> bool {
        self.known.values().any(|it| it.visit.is_some() && it.crashes.max(it.tries) == 0)
    }

    /// Whether a running node has ever renamed a file, or synced one that it seldom syncs.
    pub(super) const fn has_changed_files(&self) -> bool {
        self.has_changed_files
    }

    pub(super) fn learn(&mut self, candidate: &Candidate, cost: u32, seen: SeenSites) {
        let number = self.runs.last_key_value().map_or(0, |(last, _)| last + 1);
        self.has_changed_files |= seen.has_changed_files;
        for (id, visit) in seen.visits {
            if self.known.len() >= SITES_MAX && !self.known.contains_key(&id) {
                continue;
            }
            let site = self.known.entry(id).or_default();
            // A variation repeats the sites of its parent, which are no more common for that.
            site.runs = site.runs.saturating_add(u32::from(!candidate.is_varied)).max(1);
            let known = site.visit.as_ref().and_then(|(run, _)| self.runs.get(run));
            if candidate.has_schedule() && known.is_none_or(|(_, known)| cost < *known) {
                site.visit = Some((number, visit));
            }
        }
        for id in seen.crashed {
            self.known.entry(id).and_modify(|it| it.crashes = it.crashes.saturating_add(1));
        }
        self.runs.insert(number, (candidate.clone(), cost));
        self.forget_unused_runs();
    }

    /// Beyond the limit, also forgets the most costly run.
    fn forget_unused_runs(&mut self) {
        if self.runs.len() > RUNS_MAX
            && let Some((&costliest, _)) = self.runs.iter().max_by_key(|(_, (_, cost))| *cost)
        {
            for site in self.known.values_mut() {
                site.visit.take_if(|(run, _)| *run == costliest);
            }
        }
        let visits = self.known.values().filter_map(|it| it.visit.as_ref());
        let used: std::collections::BTreeSet<u64> = visits.map(|(run, _)| *run).collect();
        self.runs.retain(|number, _| used.contains(number));
    }

    /// Takes the next site to crash at, with a run that passes it: of those with the fewest
    /// crashes, the one that is the rarest for its cost.
    pub(super) fn take(&mut self, prefers_files: bool) -> Option<(Candidate, Visit)> {
        let ranked = self.known.values_mut().filter_map(|site| {
            let (run, visit) = site.visit.as_ref()?;
            let (candidate, cost) = self.runs.get(run)?;
            let is_second = prefers_files && !visit.changes_files;
            let spent = u64::from(site.runs) * u64::from(*cost);
            Some(((site.crashes.max(site.tries), is_second, spent), site, candidate))
        });
        let (_, site, candidate) = ranked.min_by_key(|(rank, ..)| *rank)?;
        site.tries += 1;
        Some((candidate.clone(), site.visit.take()?.1))
    }

    /// Adds what another shard has learnt. Its runs stay with it, since later ones pass its sites.
    pub(super) fn absorb(&mut self, other: Sites) {
        self.has_changed_files |= other.has_changed_files;
        for (id, theirs) in other.known {
            if self.known.len() < SITES_MAX || self.known.contains_key(&id) {
                let ours = self.known.entry(id).or_default();
                ours.runs = ours.runs.max(theirs.runs);
                ours.crashes = ours.crashes.max(theirs.crashes);
            }
        }
    }
}

#[cfg(test)]
mod tests;
