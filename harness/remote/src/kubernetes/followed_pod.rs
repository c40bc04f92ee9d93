//! The pod of one node and its replacements, each with an agent.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};
use tribunal_cluster::{BoxFuture, ClusterError, Ledger};
use tribunal_history::{Nanos, NodeId};

use super::inside::POD_COMMAND;
use super::kubectl::Kubectl;
use super::owner::run_name;
use super::pod::{POLL_INTERVAL, Pod, START_TIMEOUT, Wait, agent_security, text};
use super::restarts::Restarts;
use crate::channel::Stream;
use crate::protocol::{Service, receive};
use crate::{Network, Session};

/// Time limit for the cluster to say why an agent is lost.
const EXPLANATION_TIMEOUT: Duration = Duration::from_secs(3);

/// Means by which a run reaches its pods.
#[derive(Clone)]
pub(super) struct Access {
    pub(super) kubectl: Kubectl,
    pub(super) ledger: Arc<Ledger>,
    pub(super) agent_image: String,
    /// Name of the system's container.
    pub(super) container: String,
}

impl Access {
    /// Adds an ephemeral container, and starts an agent in it. The container has no target,
    /// because it would end with that.
    pub(super) fn add_agent<'a>(
        &'a self,
        pod: &'a Pod,
    ) -> BoxFuture<'a, Result<Session, ClusterError>> {
        Box::pin(async move {
            pod.require_isolation()?;
            let (name, mut wait) = (run_name(self.ledger.mark()), Wait::begin());
            let more: &[_] =
                if pod.refuses_signals().is_none() { &["KILL", "SYS_PTRACE"] } else { &[] };
            // With the id, the cluster refuses the patch for another pod of this name.
            let patch = json!({"metadata": {"uid": pod.uid()}, "spec": {"ephemeralContainers": [{
                "name": name, "image": self.agent_image, "securityContext": agent_security(more),
                "command": ["tribunal", POD_COMMAND, "wait"],
                "terminationMessagePolicy": "FallbackToLogsOnError",
            }]}});
            let args = [
                "patch",
                "pod",
                pod.name(),
                "--subresource=ephemeralcontainers",
                "--patch-file=/dev/stdin",
            ];
            self.kubectl.call(&args, patch.to_string().as_bytes()).await?;
            loop {
                sleep(POLL_INTERVAL).await;
                let now = self.kubectl.pod(pod.name()).await?;
                if now.uid() != pod.uid() {
                    return Err(pod.refusal("was deleted or evicted", "run again"));
                }
                if now.runs(&name) {
                    return self.kubectl.agent(now, &name, &["tribunal".into()]).await;
                }
                wait.check(&self.kubectl, &now, &[&name]).await?;
            }
        })
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Phase {
    /// The pod has an agent with all faults.
    Attached,
    /// A fault asks for the deletion of the pod.
    Doomed,
    /// The cluster has accepted the deletion.
    Deleted,
    /// The run cannot go on, for this reason.
    Lost(String),
}

pub(super) struct State {
    pub(super) phase: Phase,
    pub(super) pod: Pod,
    pub(super) session: Session,
    pub(super) deletions: u32,
    /// Number of deletions in which the cluster did not show how the container ended.
    pub(super) unseen_ends: u32,
    /// Time from the latest deletion until the new pod had all faults.
    pub(super) outage: Nanos,
    pub(super) restarts: Restarts,
}

/// The pod of one node.
pub(super) struct FollowedPod {
    pub(super) access: Access,
    pub(super) name: String,
    /// Port for clients, from the first launch on.
    pub(super) port: OnceLock<u16>,
    pub(super) state: watch::Sender<State>,
    /// Stream that keeps the system's processes stopped, during a kill or a pause.
    hold: Mutex<Option<Stream>>,
}

impl FollowedPod {
    pub(super) fn new(access: Access, pod: Pod, session: Session) -> FollowedPod {
        let (name, phase, outage) = (pod.name().into(), Phase::Attached, Nanos::ZERO);
        let restarts = Restarts::since(&pod, &access.container);
        let state = State { phase, pod, session, deletions: 0, unseen_ends: 0, outage, restarts };
        let (port, state) = (OnceLock::new(), watch::Sender::new(state));
        FollowedPod { access, name, port, state, hold: Mutex::default() }
    }

    /// Waits for a state. Cancel safe.
    ///
    /// # Errors
    /// Returns the reason if the pod is lost.
    pub(super) async fn until(
        &self,
        holds: &(dyn Fn(&State) -> bool + Sync),
    ) -> Result<(), String> {
        let mut states = self.state.subscribe();
        let state = states.wait_for(|it| matches!(it.phase, Phase::Lost(_)) || holds(it)).await;
        match &state.expect("invariant: this value has the sender").phase {
            Phase::Lost(reason) => Err(reason.clone()),
            _ => Ok(()),
        }
    }

    pub(super) fn note_restarts(&self, now: &Pod) {
        self.state.send_modify(|it| it.restarts.note(now, &self.access.container));
    }

    /// Deletes the pod whenever a fault asks for it, until the agent is lost in another way.
    pub(super) async fn follow(self: Arc<Self>, node: NodeId, network: Network) {
        let reason = loop {
            let pod = self.state.borrow().pod.clone();
            let session = self.state.borrow().session.clone();
            let end = tokio::select! {
                end = session.ended() => Some(end),
                _ = self.until(&|it| it.phase == Phase::Doomed) => None,
            };
            network.away(node);
            match end {
                Some(Ok(())) => return,
                Some(Err(reason)) => {
                    let why = timeout(EXPLANATION_TIMEOUT, self.access.kubectl.explain_loss(pod));
                    let why = why.await.ok().flatten().unwrap_or(reason);
                    break format!("pod {} is lost: {why}", self.name);
                }
                None => {}
            }
            if let Err(error) = self.replace(&pod, node, &network).await {
                break error.to_string();
            }
        };
        self.state.send_modify(|it| it.phase = Phase::Lost(reason));
    }

    async fn replace(
        &self,
        old: &Pod,
        node: NodeId,
        network: &Network,
    ) -> Result<(), ClusterError> {
        self.look().await;
        self.access.kubectl.call(&["delete", "pod", &self.name, "--wait=false"], &[]).await?;
        self.state.send_modify(|it| {
            (it.phase, it.deletions) = (Phase::Deleted, it.deletions + 1);
            it.restarts.note_deletion();
        });
        let began = Instant::now();
        let (pod, last) = self.successor(old).await?;
        let address = pod.address()?;
        let (session, ()) = tokio::join!(self.access.add_agent(&pod), self.note_end(&last));
        let session = session?;
        self.state.send_modify(|it| (it.pod, it.session) = (pod, session.clone()));
        let failed =
            |why| old.refusal(&format!("does not get its faults again: {why}"), "run again");
        network.replace(node, session, address).await.map_err(failed)?;
        if let Some(hold) = &mut *self.hold.lock().await {
            (*hold, _) = self.open_hold(false).await.map_err(|it| failed(it.to_string()))?;
        }
        self.state
            .send_modify(|it| (it.phase, it.outage) = (Phase::Attached, began.elapsed().into()));
        Ok(())
    }

    /// Waits for the pod that replaces a deleted one, until it has an address. Also returns the
    /// last state of the deleted one.
    async fn successor(&self, old: &Pod) -> Result<(Pod, Pod), ClusterError> {
        let (began, mut created, mut last) = (Instant::now(), None, old.clone());
        let kubectl = &self.access.kubectl;
        while began.elapsed() < START_TIMEOUT {
            let pod = kubectl.pod(old.name()).await?;
            if pod.uid() == old.uid() {
                self.note_restarts(&pod);
                last = pod;
            } else if !pod.0.is_null() {
                if pod.owner() != old.owner() {
                    return Err(pod.refusal("has another owner now", "run again"));
                }
                if !text(&pod.0, "/status/podIP").is_empty() {
                    return Ok((pod, last));
                }
                created.get_or_insert_with(Wait::begin).check(kubectl, &pod, &[]).await?;
            }
            sleep(POLL_INTERVAL).await;
        }
        let what = format!("was not replaced within {} s", START_TIMEOUT.as_secs());
        Err(old.refusal(&what, "see the events of its StatefulSet"))
    }

    async fn open_hold(&self, kills: bool) -> io::Result<(Stream, u64)> {
        let mut stream = {
            let State { pod, session, .. } = &*self.state.borrow();
            let folder = format!("{}/containers/{}/", pod.uid(), self.access.container);
            session.open(&Service::Hold(folder, kills))
        };
        let count = receive::<Result<u64, String>>(&mut stream).await?;
        Ok((stream, count.map_err(io::Error::other)?))
    }

    /// Kills or stops the system's processes, and stops all new ones until [`Self::release`].
    /// Returns their number.
    pub(super) async fn hold(&self, kills: bool) -> io::Result<u64> {
        // A process can have only one tracer.
        self.release().await;
        let (stream, count) = self.open_hold(kills).await?;
        if count == 0 {
            return Err(io::Error::other("its container has no process"));
        }
        *self.hold.lock().await = Some(stream);
        if kills {
            self.state.send_modify(|it| it.restarts.note_kill(it.pod.uid()));
        }
        Ok(count)
    }

    /// Lets the system's processes run, and waits until they do.
    pub(super) async fn release(&self) {
        if let Some(mut stream) = self.hold.lock().await.take() {
            let _ = stream.shutdown().await;
            let _ = stream.read_u8().await;
        }
    }
}
