//! Pods that somebody else has created. Each gets its agent in an ephemeral container.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::join_all;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tribunal_cluster::launching::{Spawner, make_folder};
use tribunal_cluster::{BoxFuture, ClusterError, Ledger, Unsupported};
use tribunal_history::{Check, Fault, FaultKind, GateKind, NodeId};

use super::followed_pod::{Access, FollowedPod};
use super::kubectl::{Kubectl, refusal};
use super::pod_node::PodLauncher;
use super::restarts::Restarts;
use super::rights::missing_rights;
use super::selection::{Selection, own_services};
use crate::{Network, Provider, Site};

/// Adds agents to pods that run already.
pub struct ExistingPods {
    access: Access,
    selection: Selection,
    /// Folder and start of the run.
    run: (PathBuf, Instant),
    deletes_pods: bool,
    pods: Vec<Arc<FollowedPod>>,
    services: Vec<Vec<IpAddr>>,
    followers: JoinSet<()>,
}

impl ExistingPods {
    /// `run` has the folder and the start of the run. `deletes_pods` says whether a planned fault
    /// needs that right.
    pub fn new(
        kubectl: Kubectl,
        ledger: Arc<Ledger>,
        agent_image: String,
        selection: Selection,
        run: (PathBuf, Instant),
        deletes_pods: bool,
    ) -> ExistingPods {
        let access = Access { kubectl, ledger, agent_image, container: String::new() };
        let (pods, services, followers) = (Vec::new(), Vec::new(), JoinSet::new());
        ExistingPods { access, selection, run, deletes_pods, pods, services, followers }
    }

    async fn attach(&mut self, nodes: u16) -> Result<Vec<Site>, ClusterError> {
        let kubectl = &self.access.kubectl;
        let (pods, container) = self.selection.find(kubectl, Some(nodes)).await?;
        // An ephemeral container cannot be removed, so find all obstacles before adding one.
        kubectl.require_ephemeral_containers().await?;
        let missing = missing_rights(kubectl, true, self.deletes_pods).await?.join(", ");
        if !missing.is_empty() {
            let what = format!("you may not {missing} in namespace {}", kubectl.namespace());
            return Err(refusal(what, "ask for the Role in `tribunal help kubernetes`"));
        }
        self.services = own_services(&kubectl.json(&["get", "services"], &[]).await?, &pods);
        self.access.container = container;
        let mut agents: Vec<_> = pods.iter().map(|pod| self.access.add_agent(pod)).collect();
        // For the same reason, a wrong image goes to only one pod.
        let mut sessions = vec![Ok(agents.remove(0).await?)];
        sessions.extend(join_all(agents).await);
        let (spawner, mut sites) = (Spawner::with_ledger(Arc::clone(&self.access.ledger))?, vec![]);
        for ((node, pod), session) in NodeId::all(nodes).zip(pods).zip(sessions) {
            let (name, address, session) =
                (format!("pod {}", pod.name()), pod.address()?, session?);
            let pod = Arc::new(FollowedPod::new(self.access.clone(), pod, session.clone()));
            self.pods.push(Arc::clone(&pod));
            let (_, logs) = make_folder(&self.run.0, node, self.run.1)?;
            let launcher =
                PodLauncher { pod, logs, spawner: spawner.clone(), reader: JoinSet::new() };
            let (folder, existing) = (PathBuf::new(), Some(Box::new(launcher) as _));
            sites.push(Site { name, session, address, folder, existing });
        }
        Ok(sites)
    }
}

impl Provider for ExistingPods {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<Vec<Site>, ClusterError>> {
        Box::pin(self.attach(nodes))
    }

    fn services(&self) -> Vec<Vec<IpAddr>> {
        self.services.clone()
    }

    fn replaces_sites(&self) -> bool {
        true
    }

    fn follow(&mut self, network: Network) {
        for (node, pod) in NodeId::all(self.pods.len() as u16).zip(&self.pods) {
            self.followers.spawn(Arc::clone(pod).follow(node, network.clone()));
        }
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        let mut pods = fault.nodes.iter().filter_map(|node| self.pods.get(node.slot()));
        let reason = match fault.kind {
            FaultKind::Kill | FaultKind::Pause => {
                pods.find_map(|it| it.state.borrow().pod.refuses_signals())
            }
            _ => None,
        };
        reason.map_or(Ok(()), |reason| Err(Unsupported(reason.into())))
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async {
            self.followers.shutdown().await;
            for pod in &self.pods {
                let session = pod.state.borrow().session.clone();
                // The faults of an agent end with it, in whatever way it ends.
                let _ = session.close().await;
            }
            Vec::new()
        })
    }

    fn facts(&self) -> Vec<(String, String)> {
        let pods: Vec<_> = self.pods.iter().map(|it| it.state.borrow().pod.clone()).collect();
        let mut facts = self.access.kubectl.facts(&pods);
        for state in self.pods.iter().map(|it| it.state.borrow()) {
            if let Restarts { count: count @ 1.., killed, .. } = state.restarts {
                let count = format!("{count}, of which kills explain {killed}");
                facts.push((format!("restarts in {}", state.pod.name()), count));
            }
            if let count @ 1.. = state.unseen_ends {
                let count = format!("{count}; check that you may watch pods");
                facts.push((format!("unseen exits in deletions of {}", state.pod.name()), count));
            }
        }
        facts
    }

    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        Box::pin(async {
            let restarts = join_all(self.pods.iter().map(|it| it.unexplained_restart())).await;
            let gate = |figure| {
                let remedy = "look for a crash in the pod's log and events, and run again";
                GateKind::Other("every restart explained".into()).check(false, figure, remedy)
            };
            restarts.into_iter().flatten().take(1).map(gate).collect()
        })
    }
}
