//! Clients of the live driver: their preparation, their tasks, and the operations that they get.

use std::net::SocketAddr;

use tokio::sync::watch;
use tokio::task::JoinHandle;
use tribunal_cluster::DriverEvent;
use tribunal_history::{Finding, Nanos, NodeId, OpId, Operation, ProcessId};
use tribunal_systems::{ClientSecurity, ClientSetUp, UnauthorizedClient};

use super::alarm_clock::instant;
use super::client_task::{ClientHandle, ClientPort};
use super::service_wait::ServiceWait;
use super::{Access, Driver};

impl Driver {
    pub(super) fn prepare_clients(&mut self, by: Nanos) {
        if let ServiceWait::Planned = self.service {
            self.service = ServiceWait::AfterClients { by };
        }
        if !self.prepares_clients {
            return;
        }
        let (driver_events, by) = (self.driver_events.clone(), instant(self.origin, by));
        let Access::Callers(callers) = &self.access else {
            let _ = driver_events.send(DriverEvent::ClientsReady(Ok(())));
            return;
        };
        let serving = self.run.topology().serving().into_iter();
        let nodes: Vec<_> = serving.map(|node| (node, self.endpoint(node))).collect();
        let preparing = callers.prepare(ClientSetUp { nodes, folder: self.folder.clone() });
        tokio::spawn(async move {
            let late = |_| Err("they did not get ready in time".to_owned());
            let ready = tokio::time::timeout_at(by, preparing).await.unwrap_or_else(late);
            let _ = driver_events.send(DriverEvent::ClientsReady(ready));
        });
    }

    pub(super) fn invoke(
        &mut self,
        id: OpId,
        process: ProcessId,
        node: NodeId,
        operation: Operation,
        by: Nanos,
    ) {
        if let Access::Adapter(adapter) = &self.access {
            let outcome = adapter.invoke(process, &operation);
            let _ = self.driver_events.send(DriverEvent::Completed { id, outcome });
            return;
        }
        if !self.clients.contains_key(&process) {
            self.open_client(process, node);
        }
        if let Some(client) = self.clients.get_mut(&process) {
            client.invoke(id, operation, by);
        }
    }

    fn open_client(&mut self, process: ProcessId, node: NodeId) {
        let (endpoint, origin, driver_events) =
            (self.endpoint(node), self.origin, self.driver_events.clone());
        let client = match &self.access {
            Access::Client(make, security) => {
                let security = security.security.clone();
                ClientHandle::spawn(
                    make(),
                    ClientPort { endpoint, security, origin, driver_events },
                )
            }
            Access::Callers(callers) => ClientHandle::spawn_caller(
                callers.caller(process, node, endpoint),
                (process, self.remarks.mailbox.clone()),
                origin,
                driver_events,
            ),
            Access::Adapter(_) => return,
        };
        self.clients.insert(process, client);
    }

    /// Starts the clients that try what they have no right to. They end when `ended` is dropped.
    pub(super) fn start_unauthorized_clients(
        &self,
        ended: &watch::Sender<()>,
    ) -> Vec<JoinHandle<Finding>> {
        let Access::Client(_, ClientSecurity { unauthorized, .. }) = &self.access else {
            return Vec::new();
        };
        let nodes =
            || NodeId::all(self.nodes).map(|node| (node, self.endpoint(node))).collect::<Vec<_>>();
        let start = |client: &UnauthorizedClient| {
            let mut ended = ended.subscribe();
            tokio::spawn(client.clone().run(nodes(), async move { ended.changed().await }))
        };
        unauthorized.iter().map(start).collect()
    }

    pub(super) fn endpoint(&self, node: NodeId) -> SocketAddr {
        let cluster = self.cluster.as_ref().expect("invariant: clients need a cluster");
        cluster.endpoint(node)
    }
}
