//! Failure detectors of a node for all servers that it monitors.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, NodeId, Note, Suspicion};

use super::SERVER_SUSPECTED;
use super::detector::FailureDetector;
use crate::{Config, Core, Effects};

/// Servers that a node monitors, each with its detector.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct MonitoredServers {
    servers: BTreeMap<NodeId, Monitored>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Monitored {
    detector: FailureDetector,
    /// Whether the last report suspected the server; `None` before the first report.
    is_suspected: Option<bool>,
}

impl MonitoredServers {
    /// Begins to monitor these servers, or continues after a time in which this node could not
    /// receive heartbeats. Each server is trusted as if it had just sent a heartbeat.
    pub(crate) fn resume(&mut self, config: &Config, servers: &[NodeId], now: Nanos) {
        for server in servers {
            let new =
                || Monitored { detector: FailureDetector::new(config, now), is_suspected: None };
            self.servers.entry(*server).or_insert_with(new).detector.resume(now);
        }
    }

    /// Processes a heartbeat, unless its sender is not monitored.
    pub(crate) fn heartbeat(&mut self, server: NodeId, now: Nanos) {
        if let Some(monitored) = self.servers.get_mut(&server) {
            monitored.detector.heartbeat(now);
        }
    }

    /// Whether the server is monitored and not suspected.
    pub(crate) fn trusts(&self, server: NodeId, now: Nanos) -> bool {
        self.servers.get(&server).is_some_and(|monitored| !monitored.detector.suspects(now))
    }

    /// Adds a note for each server that was trusted in the last report and is suspected now, or the
    /// other way round. The first report contains every server.
    pub(crate) fn report<C: Core>(&mut self, now: Nanos, out: &mut Effects<C>) {
        for (node, monitored) in self.servers.iter_mut() {
            let is_suspected = monitored.detector.suspects(now);
            if monitored.is_suspected.replace(is_suspected) == Some(is_suspected) {
                continue;
            }
            if is_suspected {
                out.note(Note::Mark(SERVER_SUSPECTED));
            }
            out.note(Suspicion { node: *node, is_suspected }.note());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::primary_backup::Synchronous;

    #[test]
    fn only_changed_opinions_are_reported() {
        let (servers, config) = ([NodeId(2), NodeId(3)], Config::new(NodeId::all(3).collect()));
        let mut monitored = MonitoredServers::default();
        let reported = |monitored: &mut MonitoredServers, millis| {
            let mut out = Effects::<Synchronous>::new();
            monitored.report(Nanos::from_millis(millis), &mut out);
            let opinions = out.notes.iter().filter_map(Suspicion::read);
            opinions.map(|it| (it.node.0, it.is_suspected)).collect::<Vec<_>>()
        };
        monitored.resume(&config, &servers, Nanos::ZERO);
        assert_eq!(reported(&mut monitored, 0), [(2, false), (3, false)]);
        monitored.heartbeat(NodeId(2), Nanos::from_millis(400));
        assert_eq!(reported(&mut monitored, 500), [(3, true)]);
        assert_eq!(reported(&mut monitored, 600), []);
        assert!(monitored.trusts(NodeId(2), Nanos::from_millis(600)));
        monitored.heartbeat(NodeId(3), Nanos::from_millis(650));
        assert_eq!(reported(&mut monitored, 700), [(3, false)]);
        assert!(!monitored.trusts(NodeId(4), Nanos::from_millis(700)), "n4 is not monitored");
    }
}
