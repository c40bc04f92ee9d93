//! Opinions of nodes about the servers that they monitor.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, NodeEvent, NodeId, NodeState, Record, Suspicion};

use crate::nodes::outages::Span;

/// Time in which one process monitored a server, with its opinions.
#[derive(Debug)]
pub(super) struct Monitoring {
    pub(super) monitor: NodeId,
    pub(super) server: NodeId,
    pub(super) during: Span,
    /// Each opinion with the time of its report, in order; never empty.
    opinions: Vec<(Nanos, bool)>,
}

impl Monitoring {
    /// Whether the last opinion until this time was a suspicion.
    pub(super) fn suspects_at(&self, at: Nanos) -> bool {
        let known = self.opinions.iter().take_while(|(time, _)| *time <= at);
        known.last().is_some_and(|(_, is_suspected)| *is_suspected)
    }

    /// Times at which the monitor began to suspect the server.
    pub(super) fn suspicions(&self) -> impl Iterator<Item = Nanos> {
        let changes = self.opinions.windows(2).filter(|pair| pair[1].1 && !pair[0].1);
        changes.map(|pair| pair[1].0)
    }
}

/// Opinions by monitoring node and server.
#[derive(Default)]
struct Opinions {
    open: BTreeMap<(NodeId, NodeId), Vec<(Nanos, bool)>>,
    done: Vec<Monitoring>,
}

impl Opinions {
    /// Ends the monitoring by one node, or by all nodes if `monitor` is `None`.
    fn close(&mut self, monitor: Option<NodeId>, until: Nanos) {
        self.open.retain(|&(by, server), opinions| {
            let ends = monitor.is_none_or(|it| it == by);
            if ends && let Some(&(from, _)) = opinions.first() {
                let (during, opinions) = (Span { from, until }, std::mem::take(opinions));
                self.done.push(Monitoring { monitor: by, server, during, opinions });
            }
            !ends
        });
    }
}

/// Every time in which a node monitored a server. Monitoring that was still going on when the
/// record ended lasts until `end`. O(events · log nodes).
///
/// A report that arrives while its node is down may come from the process that ended, or early from
/// the next one. So it counts from the time at which the node runs again.
pub(super) fn monitorings(record: &Record, end: Nanos) -> Vec<Monitoring> {
    let mut opinions = Opinions::default();
    // Opinions that a node has reported since it went down.
    let mut early: BTreeMap<NodeId, BTreeMap<NodeId, bool>> = BTreeMap::new();
    for event in &record.node_events {
        match event {
            NodeEvent::Note { time, node, note } => {
                let Some(suspicion) = Suspicion::read(note) else { continue };
                let Suspicion { node: server, is_suspected } = suspicion;
                match early.get_mut(node) {
                    Some(reported) => {
                        reported.insert(server, is_suspected);
                    }
                    None => {
                        let known = opinions.open.entry((*node, server)).or_default();
                        known.push((*time, is_suspected));
                    }
                }
            }
            NodeEvent::State { time, node, state: NodeState::Down, .. } => {
                opinions.close(Some(*node), *time);
                early.insert(*node, BTreeMap::new());
            }
            NodeEvent::State { time, node, state: NodeState::Running, .. } => {
                for (server, is_suspected) in early.remove(node).unwrap_or_default() {
                    opinions.open.insert((*node, server), vec![(*time, is_suspected)]);
                }
            }
            NodeEvent::State { .. } => {}
        }
    }
    opinions.close(None, end);
    opinions.done
}
