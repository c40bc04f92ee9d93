//! Things that a run has reached. They leave out the names of nodes, times and absolute numbers, so
//! that two runs which did the same reach the same.
//!
//! There are four sorts:
//!
//! - Events: a kind of message, mark, role, line, synced file, answer or result of an assertion.
//! - Orders: two events of a node in a row.
//! - States: the roles of two nodes that talk, whose term and log are ahead, and the kind of state
//!   that a power cut left on a disk.
//! - Faults at events: a family of faults, with the node's event before it or after its heal.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tribunal_engine::{Moment, MomentKind, Timeline, hit_nodes};
use tribunal_history::assertions::Assertion;
use tribunal_history::{
    Action, Digest, FaultFamily, FaultId, LogPosition, MachinePart, Nanos, NodeId, Phase, Record,
    Trial, Verdict,
};

use super::election_lines::ElectionLines;
use super::memory::KnownEvent;
use super::programs::MeasuredTimes;
use super::reached_code::NewEntry;
use super::sites::SeenSites;
use crate::one_run::plan::PreparedTest;

/// Names of the sorts of things, in the order of [`ThingSort`].
pub(super) const SORTS: [&str; 4] = ["events", "orders", "states", "faults at events"];
/// Number of things of one sort that can be told apart. Others share their numbers.
pub(super) const THINGS_OF_SORT: usize = 1 << 16;
/// Entries into functions come after these sorts. A report counts them apart.
pub(super) const THINGS: usize = (SORTS.len() + 1) * THINGS_OF_SORT;
/// Number of a node's events after a heal that count as following the fault.
const AFTER_HEAL: u8 = 3;
/// Largest number of the functions that a run was the first to enter whose names are kept with it.
const NEW_FUNCTIONS_MAX: usize = 12;

#[derive(Clone, Copy)]
enum ThingSort {
    /// An event, with the role of its node and the age of its message.
    Event,
    /// Two events of a node in a row.
    Order,
    /// How a node compares with another when it changes its role or gets a message, or what a
    /// power cut left on its disk.
    State,
    /// A fault, with the event before it or one after it.
    Fault,
    /// The first entry of all runs into a function.
    Entry,
}

/// Moment at which a run first reached a thing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Point {
    pub(super) thing: u32,
    /// Time since the load began.
    pub(super) time: Nanos,
    pub(super) node: NodeId,
    pub(super) peer: Option<NodeId>,
}

impl Point {
    pub(super) const fn is_entry(&self) -> bool {
        self.thing as usize / THINGS_OF_SORT == ThingSort::Entry as usize
    }
}

/// Facts that a search learns from a run.
#[derive(Debug, Default)]
pub(crate) struct Reach {
    pub(super) points: Vec<Point>,
    pub(super) events: Vec<KnownEvent>,
    /// Installed faults with their times since the load began.
    pub(super) began: Vec<(FaultId, Nanos)>,
    /// Number of events in all phases; in a world, of system calls.
    pub(super) cost: u32,
    pub(super) times: MeasuredTimes,
    /// Whether a checker had no verdict.
    pub(super) is_unknown: bool,
    pub(super) world: Option<WorldReach>,
}

/// Facts that only a search in worlds uses.
#[derive(Debug, Default)]
pub(super) struct WorldReach {
    pub(super) load_began: Nanos,
    pub(super) load_ended: Nanos,
    /// First moment of the load at which a node entered a function that no run had entered.
    pub(super) first_entry: Option<Point>,
    /// Names of some of these functions.
    pub(super) new_functions: Vec<String>,
    pub(super) election_lines: ElectionLines,
    pub(super) sites: SeenSites,
    pub(super) equipment: BTreeSet<MachinePart>,
}

/// State of a node according to the observations so far.
#[derive(Clone, Copy, Default)]
struct NodeView {
    group: u64,
    role: u64,
    term: u64,
    log: LogPosition,
    /// Term in which the log last changed its length.
    grew_in: u64,
    /// Number of such terms since the log was last committed to its end.
    terms_in_doubt: u64,
    last_event: u64,
    /// Family of the last fault, and the number of events that still follow it.
    fault: u64,
    following: u8,
}

/// Start or heal of a fault at one node.
struct Change {
    time: Nanos,
    node: NodeId,
    family: FaultFamily,
    is_heal: bool,
}

/// Pass over a run in order of time.
struct Pass {
    nodes: Vec<NodeView>,
    /// One bit for each thing.
    seen: Vec<u64>,
    points: Vec<Point>,
    /// Time and nodes of the things that are added next.
    here: Point,
}

impl Reach {
    /// Reads the timeline that the run of `test` has left; nothing if it has no load.
    pub(crate) fn of(test: &PreparedTest, trial: &Trial, record: &Record) -> Reach {
        let timeline = test.fitting.timeline.as_ref().and_then(|place| place.get());
        let load = trial.phases.iter().find(|span| span.phase == Phase::Load);
        let (Some(timeline), Some(load)) = (timeline, load) else { return Reach::default() };
        let view = |node| {
            let group = test.test().group_name(node).unwrap_or_default();
            NodeView { group: Digest::of(group.as_bytes()).0, ..NodeView::default() }
        };
        let nodes: Vec<_> = NodeId::all(test.plan.nodes).map(view).collect();
        let span = (load.began, load.ended.unwrap_or(Nanos::MAX));
        let times =
            test.system.programs().map(|_| MeasuredTimes::of(span, &record.faults, timeline));
        let world = test.cluster.is_virtual().then(|| {
            let topology = test.test().topology(test.plan.nodes);
            let harmed = NodeId::all(test.plan.nodes).filter(|node| topology.is_harmed(*node));
            let sights = test.code_view.as_ref().and_then(|it| it.sights.get());
            let events = (timeline, sights.map_or(&[][..], |it| &it.stacks));
            let sites = SeenSites::of(events, &record.faults, &Vec::from_iter(harmed), span);
            let equipment = test.test().timing.equipment.clone();
            WorldReach {
                load_began: load.began,
                load_ended: span.1,
                first_entry: None,
                new_functions: Vec::new(),
                election_lines: ElectionLines::of(timeline, span),
                // A fault that waits for a sync would give the run other disks.
                sites: if equipment.contains(&MachinePart::Disk) {
                    sites
                } else {
                    sites.without_files()
                },
                equipment,
            }
        });
        Reach {
            world,
            times: times.unwrap_or_default(),
            is_unknown: trial.findings.iter().any(|it| it.verdict == Verdict::Unknown),
            ..Reach::read(timeline, record, nodes, span)
        }
    }

    /// Adds an event for each result of each assertion. The timeline has only the true ones of
    /// nodes, and leaves the numbers out of their messages.
    pub(crate) fn add_assertions(&mut self, assertions: &[Assertion], trial: &Trial) {
        let Some(load) = trial.phases.iter().find(|span| span.phase == Phase::Load) else { return };
        self.points.splice(..0, assertion_points(assertions, load.began, load.ended));
    }

    /// Adds the earliest of these entries as a point.
    pub(super) fn add_entries(&mut self, entries: &[NewEntry]) {
        let Some(world) = &mut self.world else { return };
        let some = entries.iter().step_by(entries.len().div_ceil(NEW_FUNCTIONS_MAX).max(1));
        world.new_functions = some.filter_map(|it| it.name.clone()).collect();
        world.first_entry =
            entries.iter().map(|it| it.entry).min_by_key(|it| it.time).and_then(|entry| {
                let mut pass = Pass::new(Vec::new());
                (pass.here.time, pass.here.node) = (entry.time.since(world.load_began), entry.node);
                pass.add(ThingSort::Entry, &[entry.address]);
                pass.points.pop()
            });
    }

    /// Takes the system calls of a world as its cost.
    pub(crate) fn set_calls(&mut self, calls: u64) {
        self.cost = calls.try_into().unwrap_or(u32::MAX);
    }

    fn read(
        timeline: &Timeline,
        record: &Record,
        nodes: Vec<NodeView>,
        (from, to): (Nanos, Nanos),
    ) -> Reach {
        let mut changes = changes(record, nodes.len() as u16).into_iter().peekable();
        let mut pass = Pass::new(nodes);
        let here = pass.here;
        let mut times = vec![0; timeline.kinds.len()];
        for moment in timeline.moments.iter().take_while(|moment| moment.time < to) {
            while let Some(change) = changes.next_if(|change| change.time <= moment.time) {
                pass.here = Point { time: change.time.since(from), node: change.node, ..here };
                pass.fault(&change);
            }
            let Moment { time, node, peer, .. } = *moment;
            pass.here = Point { thing: 0, time: time.since(from), node, peer };
            pass.event(moment, &timeline.kinds[moment.kind]);
            times[moment.kind] += u64::from(time > from);
        }
        let crash_states = timeline.crash_states.get().into_iter().flatten();
        for (node, states) in NodeId::all(pass.nodes.len() as u16).zip(crash_states) {
            pass.here = Point { node, ..here };
            for state in states {
                let parts = [pass.nodes[node.slot()].group, Digest::of(state.as_bytes()).0];
                pass.add(ThingSort::State, &parts);
            }
        }
        let events = timeline.kinds.iter().zip(times).filter(|(_, times)| *times > 0);
        let events = events.map(|(kind, times)| KnownEvent {
            action: kind.action,
            shape: kind.shape.clone(),
            runs: 1,
            variants: 0,
            times,
        });
        let began =
            record.faults.iter().filter_map(|it| Some((it.planned.id, it.installed?.since(from))));
        Reach {
            points: pass.points,
            events: events.collect(),
            began: began.collect(),
            cost: timeline.moments.len() as u32,
            ..Reach::default()
        }
    }
}

/// A result after the load counts at its end, where a variation can still add faults.
fn assertion_points(assertions: &[Assertion], from: Nanos, to: Option<Nanos>) -> Vec<Point> {
    let mut pass = Pass::new(Vec::new());
    for Assertion { message, first_true, first_false, .. } in assertions {
        for (result, first) in [(1, first_true), (0, first_false)] {
            let Some(first) = first else { continue };
            pass.here.time = first.time.min(to.unwrap_or(Nanos::MAX)).since(from);
            pass.here.node = first.node.unwrap_or(NodeId(1));
            pass.add(ThingSort::Event, &[Digest::of(message.as_bytes()).0, result]);
        }
    }
    pass.points
}

/// Starts and heals of the faults that had an effect, in order of time.
fn changes(record: &Record, nodes: u16) -> Vec<Change> {
    let mut changes = Vec::new();
    for fault in record.faults.iter().filter(|fault| fault.is_effective()) {
        let family = fault.planned.family;
        for node in fault.resolved.iter().flat_map(|it| hit_nodes(it, nodes)) {
            for (time, is_heal) in [(fault.installed, false), (fault.healed, true)] {
                changes.extend(time.map(|time| Change { time, node, family, is_heal }));
            }
        }
    }
    changes.sort_by_key(|change| change.time);
    changes
}

impl Pass {
    fn new(nodes: Vec<NodeView>) -> Pass {
        let here = Point { thing: 0, time: Nanos::ZERO, node: NodeId(1), peer: None };
        Pass { nodes, seen: vec![0; THINGS / 64], points: Vec::new(), here }
    }

    fn add(&mut self, sort: ThingSort, parts: &[u64]) {
        let (mut digest, mut rest) = (parts.len() as u64, parts);
        // This crate is optimised for size, where an iterator costs a call for each part.
        while let [part, others @ ..] = rest {
            rest = others;
            digest = (digest >> 29 ^ digest ^ *part).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        }
        let thing = sort as usize * THINGS_OF_SORT + (digest >> 48) as usize;
        let (word, bit) = (&mut self.seen[thing / 64], 1 << (thing % 64));
        if *word & bit == 0 {
            *word |= bit;
            self.points.push(Point { thing: thing as u32, ..self.here });
        }
    }

    fn fault(&mut self, change: &Change) {
        let Some(view) = self.nodes.get_mut(change.node.slot()) else { return };
        view.fault = change.family as u64;
        if change.is_heal {
            view.following = AFTER_HEAL;
        } else {
            let parts = [view.group, view.role, view.last_event, view.fault];
            self.add(ThingSort::Fault, &parts);
        }
    }

    fn event(&mut self, moment: &Moment, kind: &MomentKind) {
        let Some(before) = self.nodes.get(moment.node.slot()).copied() else { return };
        let (mut view, event) = (before, kind.digest.0);
        if kind.action == Action::Answers {
            // Workloads have many functions, which would crowd out the things of the system.
            return self.add(ThingSort::Event, &[event]);
        }
        if kind.action == Action::Becomes {
            (view.role, view.term) = (event, moment.term.unwrap_or(view.term));
        }
        if let Some(log) = moment.log {
            view.grew_in = if log.last == view.log.last { view.grew_in } else { view.term };
            view.terms_in_doubt += u64::from(view.grew_in != before.grew_in);
            view.terms_in_doubt *= u64::from(log.last > log.committed);
            view.log = log;
        }
        let age = moment.term.map_or(0, |term| (view.term + 1).saturating_sub(term).min(3));
        let effect = compared(&view, &before);
        self.add(ThingSort::Event, &[event, view.group, view.role, age, effect]);
        if kind.action != Action::Syncs || !kind.shape.is_empty() {
            self.add(ThingSort::Order, &[view.last_event, event]);
            view.last_event = event;
            if view.following > 0 {
                view.following -= 1;
                self.add(ThingSort::Fault, &[view.fault, event, age]);
            }
        }
        self.nodes[moment.node.slot()] = view;
        if let Some(peer) = moment.peer.and_then(|peer| self.nodes.get(peer.slot())) {
            let parts =
                [event, view.group, view.role, peer.group, peer.role, order(view.term, peer.term)];
            self.add(ThingSort::State, &parts);
        }
        if kind.action == Action::Becomes || view.log.committed != before.log.committed {
            for slot in (0..self.nodes.len()).filter(|slot| *slot != moment.node.slot()) {
                let other = &self.nodes[slot];
                let parts = [
                    kind.action as u64,
                    view.role,
                    other.role,
                    compared(&view, other),
                    u64::from(view.log.last > view.log.committed),
                    u64::from(other.log.last > other.log.committed),
                    order(view.log.committed, other.log.last),
                    order(view.terms_in_doubt, 1),
                    order(other.terms_in_doubt, 1),
                ];
                self.add(ThingSort::State, &parts);
            }
        }
    }
}

/// For the term and each position of the log, which of the two is ahead.
fn compared(one: &NodeView, other: &NodeView) -> u64 {
    order(one.term, other.term)
        | order(one.grew_in, other.grew_in) << 2
        | order(one.log.last, other.log.last) << 4
        | order(one.log.committed, other.log.committed) << 6
}

fn order(one: u64, other: u64) -> u64 {
    u64::from(one > other) | u64::from(one < other) << 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_result_of_a_stored_assertion_is_one_thing() {
        let stored = include_str!("../../../../../../fixtures/later-formats/assertions.json");
        let assertions: Vec<Assertion> = serde_json::from_str(stored).unwrap();
        let points = assertion_points(&assertions, Nanos(10), Some(Nanos(50)));
        let places: Vec<_> = points.iter().map(|it| (it.time.0, it.node.0)).collect();
        assert_eq!(places, [(20, 2), (0, 2), (40, 1)]);
    }

    #[test]
    fn each_kind_of_crash_state_is_one_thing() {
        let (timeline, nodes) = (Timeline::default(), vec![NodeView::default(); 2]);
        let states = [["all lost", "torn"], ["all lost", "all kept"]];
        timeline.crash_states.get_or_init(|| states.map(|it| it.map(String::from).into()).into());
        let reach = Reach::read(&timeline, &Record::default(), nodes, (Nanos::ZERO, Nanos::MAX));
        assert_eq!(reach.points.len(), 3);
    }
}
