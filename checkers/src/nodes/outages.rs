//! Times in which nodes did not run or could not reach each other.

use std::collections::BTreeMap;

use tribunal_history::{
    FaultRecord, Group, Injection, Link, Nanos, NodeEvent, NodeId, NodeState, Note, Record, Role,
};

/// Time after an outage in which nodes may still suspect each other: they must connect again, and
/// the next heartbeat must arrive.
const RECONNECT_TIME: Nanos = Nanos::from_secs(2);

/// Time from `from` until just before `until`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Span {
    pub(crate) from: Nanos,
    pub(crate) until: Nanos,
}

impl Span {
    pub(crate) fn contains(self, at: Nanos) -> bool {
        (self.from..self.until).contains(&at)
    }

    pub(crate) fn overlap(self, other: Span) -> Option<Span> {
        let (from, until) = (self.from.max(other.from), self.until.min(other.until));
        (from < until).then_some(Span { from, until })
    }

    fn with_reconnect_time(self) -> Span {
        Span { until: self.until + RECONNECT_TIME, ..self }
    }
}

/// Parts of `span` that none of the `excluded` spans covers.
pub(crate) fn outside(span: Span, mut excluded: Vec<Span>) -> Vec<Span> {
    excluded.sort_unstable();
    let (mut left, mut from) = (Vec::new(), span.from);
    for Span { from: begin, until } in excluded {
        let until_here = begin.min(span.until);
        if from < until_here {
            left.push(Span { from, until: until_here });
        }
        from = from.max(until);
    }
    if from < span.until {
        left.push(Span { from, until: span.until });
    }
    left
}

/// Total length of spans that do not overlap.
pub(crate) fn length(spans: &[Span]) -> Nanos {
    spans.iter().fold(Nanos::ZERO, |sum, span| sum + span.until.since(span.from))
}

/// Times at which the timers of a leader may have begun again, in order: elections, and both ends
/// of faults that left no majority.
pub(crate) fn timer_restarts(record: &Record) -> Vec<Nanos> {
    let elections = record.node_events.iter().filter_map(|event| match event {
        NodeEvent::Note { time, note: Note::Role { role: Role::Leader, .. }, .. } => Some(*time),
        _ => None,
    });
    let without_majority = record.faults.iter().filter(|fault| !fault.survivable);
    let outages_of_majority = without_majority.flat_map(|fault| [fault.begun, fault.healed]);
    let mut restarts: Vec<Nanos> = elections.chain(outages_of_majority.flatten()).collect();
    restarts.sort_unstable();
    restarts
}

/// Outages of nodes, and the faults of a run.
pub(crate) struct Outages<'a> {
    /// Time of the last recorded event.
    pub(crate) end: Nanos,
    /// Times from each exit of a node until it ran again.
    crashes: BTreeMap<NodeId, Vec<Span>>,
    /// Times in which each node was down, paused, slowed or starting.
    stops: BTreeMap<NodeId, Vec<Span>>,
    faults: Vec<(Span, &'a FaultRecord)>,
    groups: &'a [Group],
}

impl Outages<'_> {
    pub(crate) fn of(record: &Record) -> Outages<'_> {
        let end = end(record);
        let (mut crashes, mut stops) = (BTreeMap::new(), BTreeMap::new());
        let mut last: BTreeMap<NodeId, OpenSpans> = BTreeMap::new();
        for event in &record.node_events {
            let NodeEvent::State { time, node, state, .. } = event else { continue };
            // If the first recorded state of a node is *running*, the node was stopped until then.
            // Otherwise it had been running from the beginning.
            let open = last.entry(*node).or_insert(OpenSpans {
                stopped: (*state == NodeState::Running).then_some(Nanos::ZERO),
                crashed: None,
            });
            match state {
                NodeState::Running => open.close(*node, *time, (&mut crashes, &mut stops)),
                NodeState::Down => {
                    open.stopped.get_or_insert(*time);
                    open.crashed.get_or_insert(*time);
                }
                NodeState::Paused | NodeState::Starting => {
                    open.stopped.get_or_insert(*time);
                }
            }
        }
        for (node, mut open) in last {
            open.close(node, end, (&mut crashes, &mut stops));
        }
        let was_in_force = |fault: &&FaultRecord| {
            fault.begun.is_some() && !matches!(fault.injection, Some(Injection::Skipped(_)))
        };
        let in_force = |fault| (in_force(fault, end), fault);
        let faults: Vec<_> = record.faults.iter().filter(was_in_force).map(in_force).collect();
        // A slow node has many short pauses, which are no events.
        let is_slow = |fault: &FaultRecord| record.test().aim(fault.planned.id).speed.is_some();
        for (span, fault) in faults.iter().filter(|(_, fault)| is_slow(fault)) {
            for node in fault.resolved.iter().flat_map(|it| &it.nodes) {
                stops.entry(*node).or_default().push(*span);
            }
        }
        Outages { end, crashes, stops, faults, groups: &record.test().groups }
    }

    /// Times from each exit of the node until it ran again.
    pub(crate) fn crashes(&self, node: NodeId) -> &[Span] {
        self.crashes.get(&node).map_or(&[], Vec::as_slice)
    }

    /// Times in which the node was down, paused, slowed or starting.
    pub(crate) fn stops(&self, node: NodeId) -> &[Span] {
        self.stops.get(&node).map_or(&[], Vec::as_slice)
    }

    /// Times in which one of the two nodes did not run or a link between them was cut, each
    /// extended by [`RECONNECT_TIME`].
    pub(crate) fn between(&self, one: NodeId, other: NodeId) -> Vec<Span> {
        let links = [Link::between(one, other), Link::between(other, one)];
        let severs = |fault: &FaultRecord| {
            let mut severed = fault.resolved.iter().flat_map(|resolved| resolved.severed());
            severed.any(|link| links.contains(link))
        };
        let cuts = self.faults.iter().filter(|(_, fault)| severs(fault)).map(|(span, _)| *span);
        let stops = self.stops(one).iter().chain(self.stops(other)).copied();
        stops.chain(cuts).map(Span::with_reconnect_time).collect()
    }

    /// Times in which the node may be unable to serve clients: it did not run, a fault affected it
    /// or its links, or faults left no majority of nodes connected. Without a node, the times of
    /// all faults.
    pub(crate) fn impaired(&self, node: Option<NodeId>) -> Vec<Span> {
        let affects = |fault: &FaultRecord| match (node, &fault.resolved) {
            (Some(node), Some(resolved)) => {
                let mut links = resolved.links.iter();
                resolved.nodes.contains(&node) || links.any(|link| link.touches(node))
            }
            _ => true,
        };
        // Such as a slow disk of the only database, which stops no node.
        let affects_group = |fault: &FaultRecord| {
            let hit = fault.resolved.as_ref().map_or(&[][..], |it| &it.nodes);
            let rest = |group: &Group| group.nodes.iter().filter(|it| !hit.contains(it)).count();
            self.groups.iter().any(|group| rest(group) < group.quorum())
        };
        let hinders =
            |fault: &FaultRecord| !fault.survivable || affects(fault) || affects_group(fault);
        let faults = self.faults.iter().filter(|(_, fault)| hinders(fault)).map(|(span, _)| *span);
        let without_spare = self.groups.iter().filter(|it| it.nodes.len() == it.quorum());
        let needed = without_spare.flat_map(|group| &group.nodes).chain(&node);
        faults.chain(needed.flat_map(|node| self.stops(*node)).copied()).collect()
    }

    /// Times in which any fault was in force, each extended by [`RECONNECT_TIME`].
    pub(crate) fn faults(&self) -> Vec<Span> {
        self.faults.iter().map(|(span, _)| span.with_reconnect_time()).collect()
    }
}

/// Beginnings of the current outage of a node; `None` if the node is not stopped, or not crashed.
struct OpenSpans {
    stopped: Option<Nanos>,
    crashed: Option<Nanos>,
}

type SpansOfNodes = BTreeMap<NodeId, Vec<Span>>;

impl OpenSpans {
    fn close(
        &mut self,
        node: NodeId,
        until: Nanos,
        (crashes, stops): (&mut SpansOfNodes, &mut SpansOfNodes),
    ) {
        for (from, spans) in [(self.crashed.take(), crashes), (self.stopped.take(), stops)] {
            spans.entry(node).or_default().extend(from.map(|from| Span { from, until }));
        }
    }
}

/// Time in which a fault was in force, until `end` if it was never healed.
fn in_force(fault: &FaultRecord, end: Nanos) -> Span {
    Span { from: fault.begun.unwrap_or_default(), until: fault.healed.unwrap_or(end) }
}

/// Time of the last recorded event.
fn end(record: &Record) -> Nanos {
    let nodes = record.node_events.iter().map(|event| match event {
        NodeEvent::State { time, .. } | NodeEvent::Note { time, .. } => *time,
    });
    let operations = record.history.events().iter().map(|event| event.time);
    let heals = record.faults.iter().filter_map(|fault| fault.healed);
    nodes.chain(operations).chain(heals).max().unwrap_or_default()
}
