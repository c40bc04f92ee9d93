//! Wait between the start of the nodes and the load, until the cluster serves.
//!
//! For the run, the wait is a part of preparing the clients. It always ends with clients that are
//! ready: a cluster that does not serve gets its load too, so that gates and checkers judge it.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tribunal_cluster::{Command, DriverEvent};
use tribunal_history::{At, Check, Nanos, NodeId, NodeState, Plan};
use tribunal_systems::{ClientSecurity, Security, node_serves};

use super::{Access, Driver};

/// Time limit for the cluster to serve.
const SERVICE_TIMEOUT: Nanos = Nanos::from_secs(5);
/// Time between the end of the wait and the deadline for the clients, at which the run would fail.
const DEADLINE_MARGIN: Nanos = Nanos::from_secs(1);
/// Time limit for one probe of a node.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Delay after a probe that the node did not serve.
const PROBE_INTERVAL: Duration = Duration::from_millis(20);

/// State of the wait.
#[derive(Debug)]
pub(super) enum ServiceWait {
    /// The run does not wait.
    Skipped,
    /// The nodes are starting.
    Planned,
    /// The system prepares its clients, with this deadline.
    AfterClients { by: Nanos },
    /// The driver waits. `probes` is `None` if it asks for roles instead; dropping it ends them.
    Waiting { since: Nanos, until: Nanos, probes: Option<JoinSet<()>> },
    /// The wait has ended, with this row for the health table.
    Ended(Check),
}

/// Reason why the wait ends.
#[derive(Clone, Copy, Debug)]
enum WaitEnd {
    Serves,
    TimedOut,
    /// This node no longer runs. During the load that is a finding, not a failed set-up.
    Lost(NodeId),
}

impl ServiceWait {
    /// Plans the wait of a run with nodes. A script and a fault at a coverage mark may aim at the
    /// first election, so the load of such a plan begins at once.
    pub(super) fn of(plan: &Plan) -> ServiceWait {
        let has_mark = plan.schedule.faults.iter().any(|it| matches!(it.at, At::Mark { .. }));
        if plan.script.is_some() || has_mark { ServiceWait::Skipped } else { ServiceWait::Planned }
    }

    /// End of a wait that begins `now`, if the clients must be ready at `by`.
    pub(super) fn deadline(now: Nanos, by: Nanos) -> Nanos {
        (now + SERVICE_TIMEOUT).min(by.since(DEADLINE_MARGIN))
    }

    /// Ends the wait and its probes.
    fn end(&mut self, now: Nanos, end: WaitEnd) {
        let ServiceWait::Waiting { since, .. } = self else { return };
        let waited = now.since(*since);
        let figure = match end {
            WaitEnd::Serves => format!("after {waited}"),
            WaitEnd::TimedOut => format!("not within {waited}; the load began nevertheless"),
            WaitEnd::Lost(node) => format!("no: {node} stopped after {waited}"),
        };
        *self = ServiceWait::Ended(Check {
            name: "served before the load".into(),
            passed: Some(matches!(end, WaitEnd::Serves)),
            figure,
            remedy: "see the logs of the nodes; a client with `roles` must report a leader".into(),
            shared: false,
        });
    }

    /// Row of the health table; `None` unless a wait has ended.
    pub(super) fn row(&self) -> Option<Check> {
        if let ServiceWait::Ended(row) = self { Some(row.clone()) } else { None }
    }
}

impl Driver {
    /// Passes an event of the cluster or of a client to the run, unless it concerns the wait for
    /// the cluster to serve.
    pub(super) fn receive(&mut self, event: DriverEvent) {
        match (&self.service, &event) {
            (&ServiceWait::AfterClients { by }, DriverEvent::ClientsReady(Ok(()))) => {
                return self.await_service(by);
            }
            (ServiceWait::Waiting { .. }, DriverEvent::ClientsReady(Ok(()))) => {
                return self.begin_load(WaitEnd::Serves);
            }
            (ServiceWait::Waiting { .. }, DriverEvent::Roles(roles))
                if self.run.is_settled(roles) =>
            {
                self.handle_event(event);
                return self.begin_load(WaitEnd::Serves);
            }
            (ServiceWait::Waiting { .. }, &DriverEvent::Node { node, state, .. })
                if state != NodeState::Running =>
            {
                self.begin_load(WaitEnd::Lost(node));
            }
            _ => {}
        }
        self.handle_event(event);
    }

    /// Begins the wait for the cluster to serve. Tribunal's own nodes are probed. Clients of other
    /// systems may change data with any call, so these systems are only asked for their roles.
    pub(super) fn await_service(&mut self, by: Nanos) {
        let probes = match &self.access {
            Access::Client(_, ClientSecurity { security, .. }) => {
                let running = self.run.roles().nodes.iter().filter(|node| node.up);
                let nodes: Vec<_> = running.map(|running| self.endpoint(running.node)).collect();
                let served = until_all_serve(nodes, security.clone());
                let driver_events = self.driver_events.clone();
                let mut probes = JoinSet::new();
                probes.spawn(async move {
                    served.await;
                    let _ = driver_events.send(DriverEvent::ClientsReady(Ok(())));
                });
                Some(probes)
            }
            _ if self.cluster.as_ref().is_some_and(|cluster| cluster.has_role_source()) => None,
            _ => {
                self.service = ServiceWait::Skipped;
                return self.handle_event(DriverEvent::ClientsReady(Ok(())));
            }
        };
        let since = self.now();
        let until = ServiceWait::deadline(since, by);
        self.service = ServiceWait::Waiting { since, until, probes };
        self.check_service(since);
    }

    /// Ends a wait whose time is over, or asks for the roles again.
    pub(super) fn check_service(&mut self, now: Nanos) {
        match self.service {
            ServiceWait::Waiting { until, .. } if now >= until => {
                // Only now, because a group of followers may be a shard before its first election.
                let serves = self.run.is_settled_across_groups();
                self.begin_load(if serves { WaitEnd::Serves } else { WaitEnd::TimedOut });
            }
            ServiceWait::Waiting { until, probes: None, .. } => {
                self.command_cluster(Command::Observe { by: until });
            }
            _ => {}
        }
    }

    fn begin_load(&mut self, end: WaitEnd) {
        self.service.end(self.now(), end);
        self.handle_event(DriverEvent::ClientsReady(Ok(())));
    }
}

/// Returns when each node has served a probe. Asks one node after the other, so that probes do not
/// compete for locks. The caller sets the time limit.
async fn until_all_serve(nodes: Vec<SocketAddr>, security: Security) {
    for node in nodes {
        while timeout(PROBE_TIMEOUT, node_serves(node, &security)).await != Ok(true) {
            sleep(PROBE_INTERVAL).await;
        }
    }
}
