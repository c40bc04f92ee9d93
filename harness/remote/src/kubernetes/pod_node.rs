//! Node in a pod that runs already.
//!
//! A kill, a deletion or a crash ends an incarnation. Other restarts of the container do not.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tribunal_cluster::commands::{CommandHost, NodeCommand};
use tribunal_cluster::launching::Spawner;
use tribunal_cluster::private_network::{Dialler, connect};
use tribunal_cluster::{
    BoxFuture, ClusterError, End, Launcher, Ledger, LogCapture, Logs, NodeContext, NodeProcess,
    NodeSpec,
};

use super::followed_pod::{FollowedPod, Phase, State};
use super::pod_log::read_log;

const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// Time limit for the first connection to a node.
const FIRST_PROBE_TIMEOUT: Duration = Duration::from_secs(15);

/// Lets the node run that the kubelet starts.
pub(super) struct PodLauncher {
    pub(super) pod: Arc<FollowedPod>,
    pub(super) logs: Logs,
    pub(super) spawner: Spawner,
    /// Task that reads the log.
    pub(super) reader: JoinSet<()>,
}

impl Launcher for PodLauncher {
    fn launch<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(async move {
            let failed = |reason| ClusterError::Start { node: context.node, reason };
            let pod = Arc::clone(&self.pod);
            pod.release().await;
            pod.until(&|it| it.phase == Phase::Attached).await.map_err(failed)?;
            pod.state.send_modify(|it| it.restarts.note_launch());
            let (deletions, address) = (pod.state.borrow().deletions, context.addresses.client);
            pod.port.get_or_init(|| address.port());
            let node = PodNode { pod: Arc::clone(&pod), address, deletions, is_killed: false };
            if self.reader.is_empty() {
                let log = self.logs.stderr().without_secrets(&spec.secrets);
                let read = read_log(pod, self.spawner.clone(), context.clone(), log);
                self.reader.spawn(read);
                let closed = |_| {
                    failed(format!("{} does not listen on {address}; check [ports]", node.name()))
                };
                timeout(FIRST_PROBE_TIMEOUT, node.ready()).await.map_err(closed)?;
            }
            Ok(Box::new(node) as _)
        })
    }

    fn lost(&self) -> Option<BoxFuture<'static, String>> {
        let pod = Arc::clone(&self.pod);
        Some(Box::pin(async move { pod.until(&|_| false).await.err().unwrap_or_default() }))
    }

    fn commands(&self) -> Option<Arc<dyn CommandHost>> {
        Some(Arc::clone(&self.pod) as _)
    }

    fn logs(&self) -> Option<&Logs> {
        Some(&self.logs)
    }

    fn node_stays(&self) -> bool {
        true
    }
}

fn exit(code: i32, words: String) -> End {
    End { code: Some(code), is_killed: false, words }
}

/// The commands of a folder run outside. So a pod gets only the two of the fault `delete-pod`.
impl CommandHost for FollowedPod {
    fn ledger(&self) -> &Arc<Ledger> {
        &self.access.ledger
    }

    fn run<'a>(
        &'a self,
        command: &'a NodeCommand,
        _context: &'a NodeContext,
        _output: [LogCapture; 2],
    ) -> BoxFuture<'a, Result<End, String>> {
        Box::pin(async move {
            let name = &self.name;
            self.until(&|it| it.phase == Phase::Attached).await?;
            match command.program.to_str() {
                Some("delete") => {
                    let refusal = self.state.borrow().pod.refuses_deletion(&self.access.container);
                    if let Some(reason) = refusal {
                        return Ok(exit(1, format!("a refusal: {reason}")));
                    }
                    self.state.send_modify(|it| it.phase = Phase::Doomed);
                    self.until(&|it| it.phase != Phase::Doomed).await?;
                    Ok(exit(0, format!("the deletion of pod {name}")))
                }
                Some("wait") => {
                    let outage = self.state.borrow().outage;
                    Ok(exit(0, format!("a new pod {name}, which had all faults after {outage}")))
                }
                _ => Err("no programs run in pods that run already".into()),
            }
        })
    }
}

struct PodNode {
    pod: Arc<FollowedPod>,
    /// Port for clients at the node's first address, which leads to its current pod.
    address: SocketAddr,
    /// Number of deletions before this incarnation.
    deletions: u32,
    is_killed: bool,
}

impl PodNode {
    fn end(&self, state: &State) -> Option<End> {
        if self.is_killed {
            return Some(End { code: None, is_killed: true, words: "SIGKILL".into() });
        }
        let when = if state.restarts.is_crash_earlier { " (before this start)" } else { "" };
        let crash = state.restarts.crash.map(|it| exit(it, format!("exit status {it}{when}")));
        (state.deletions > self.deletions).then(|| exit(0, "its deletion".into())).or(crash)
    }
}

impl NodeProcess for PodNode {
    fn name(&self) -> String {
        format!("pod {}", self.pod.name)
    }

    fn ready(&self) -> BoxFuture<'static, ()> {
        let address = self.address;
        Box::pin(async move {
            while connect(Dialler::Controller, address).await.is_err() {
                sleep(PROBE_INTERVAL).await;
            }
        })
    }

    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>> {
        Box::pin(async {
            // `Launcher::lost` reports a loss.
            let _ = self.pod.until(&|it| self.end(it).is_some()).await;
            let end = self.end(&self.pod.state.borrow());
            match end {
                Some(end) => Ok(end),
                None => std::future::pending().await,
            }
        })
    }

    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>> {
        Box::pin(std::future::ready(Ok(self.end(&self.pod.state.borrow()))))
    }

    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>> {
        Box::pin(async {
            let count = self.pod.hold(true).await?;
            self.is_killed = true;
            Ok(format!("SIGKILL in {} (processes: {count})", self.name()))
        })
    }

    fn set_stopped(
        &mut self,
        stopped: bool,
        _by: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>> {
        Box::pin(async move {
            if stopped {
                let count = self.pod.hold(false).await?;
                return Ok(Some(format!("{} is stopped (processes: {count})", self.name())));
            }
            self.pod.release().await;
            Ok(Some(format!("{} continues", self.name())))
        })
    }

    fn lines_so_far(&self) -> String {
        String::new()
    }

    fn last_lines(&mut self) -> BoxFuture<'_, String> {
        Box::pin(std::future::ready(String::new()))
    }
}
