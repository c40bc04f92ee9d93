//! Test cluster of shell scripts, and functions that wait for its events.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tribunal_history::{Fault, FaultId, FaultKind, Injection, Nanos, NodeId, NodeState};

use crate::{
    Cause, Cluster, Command, Control, DriverEvent, Ledger, NodeContext, NodeSpec, Probe,
    ProcessCluster, ProcessOptions,
};

/// Time limit for each step of these tests. Most steps take milliseconds.
pub(super) const TEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Script of a node that is ready at once and runs until it is killed.
pub(super) const READY_SCRIPT: &str = "echo ready; exec sleep 1000";

pub(super) struct Rig {
    pub(super) cluster: ProcessCluster,
    pub(super) driver_events: mpsc::UnboundedReceiver<DriverEvent>,
    pub(super) folder: tempfile::TempDir,
    pub(super) ledger: Arc<Ledger>,
    /// Contexts of all node starts so far.
    pub(super) contexts: Arc<Mutex<Vec<NodeContext>>>,
    origin: Instant,
    /// Field `effective` of the last fault or heal.
    pub(super) effective: Option<bool>,
    /// Node changes that arrived before the result of a fault or heal.
    node_changes: Vec<(NodeState, Cause)>,
}

impl Rig {
    pub(super) async fn new(nodes: u16, script: &'static str, lossy: bool) -> Rig {
        Rig::with(nodes, script, |options| options.lossy = lossy).await
    }

    /// Sets up a cluster whose options `change` adjusts.
    pub(super) async fn with(
        nodes: u16,
        script: &'static str,
        change: impl FnOnce(&mut ProcessOptions),
    ) -> Rig {
        let folder = tempfile::tempdir().unwrap();
        let run_id = folder.path().file_name().unwrap().to_string_lossy().into_owned();
        let ledger = Arc::new(Ledger::create(folder.path(), &run_id).unwrap());
        let origin = Instant::now();
        let mut options = ProcessOptions {
            folder: folder.path().to_owned(),
            ledger: Arc::clone(&ledger),
            token: "secret".into(),
            lossy: false,
            all_notes: false,
            origin,
            seed: tribunal_history::Seed(1),
            ports: None,
            messages: None,
            proxied: crate::ProxiedLinks::ALL,
        };
        change(&mut options);
        let mut cluster = ProcessCluster::new(options);
        let (sender, driver_events) = mpsc::unbounded_channel();
        let contexts = Arc::new(Mutex::new(Vec::new()));
        let keep = Arc::clone(&contexts);
        let spec = move |context: &NodeContext| {
            keep.lock().unwrap().push(context.clone());
            shell(script)
        };
        cluster.set_up(nodes, Box::new(spec), sender).await.unwrap();
        Rig {
            cluster,
            driver_events,
            folder,
            ledger,
            contexts,
            origin,
            effective: None,
            node_changes: Vec::new(),
        }
    }

    /// Deadline `length` from now, as a time of the run.
    pub(super) fn within(&self, length: Duration) -> Nanos {
        Nanos::from(self.origin.elapsed() + length)
    }

    pub(super) async fn report(&mut self) -> DriverEvent {
        timeout(TEST_TIMEOUT, self.driver_events.recv()).await.expect("a report in time").unwrap()
    }

    pub(super) async fn node_report(&mut self) -> (NodeState, Cause, String) {
        match self.report().await {
            DriverEvent::Node { state, cause, detail, .. } => (state, cause, detail),
            other => panic!("unexpected event: {other:?}"),
        }
    }

    pub(super) fn begin_start(&mut self, node: u16, length: Duration) {
        let by = self.within(length);
        self.cluster.start(Command::StartNode { node: NodeId(node), by });
    }

    pub(super) async fn start(&mut self, node: u16) {
        self.begin_start(node, TEST_TIMEOUT);
        let (state, cause, detail) = self.node_report().await;
        assert_eq!((state, cause), (NodeState::Running, Cause::Asked), "{detail}");
    }

    pub(super) async fn install(&mut self, id: u32, kind: FaultKind, node: u16) -> Injection {
        let nodes = vec![NodeId(node)];
        let fault = Fault { id: FaultId(id), kind, links: vec![], nodes };
        let by = self.within(TEST_TIMEOUT);
        self.cluster.start(Command::Install { fault, by });
        self.injection().await
    }

    pub(super) async fn heal(&mut self, id: u32) -> Injection {
        let by = self.within(TEST_TIMEOUT);
        self.cluster.start(Command::Heal { id: FaultId(id), by });
        self.injection().await
    }

    /// Result of the next fault or heal. Node changes that arrive before it are stored in
    /// `node_changes`.
    pub(super) async fn injection(&mut self) -> Injection {
        loop {
            match self.report().await {
                DriverEvent::Fault { injection, effective, .. }
                | DriverEvent::Healed { injection, effective, .. } => {
                    self.effective = effective;
                    return injection;
                }
                DriverEvent::Node { state, cause, .. } => self.node_changes.push((state, cause)),
                DriverEvent::Note { .. } | DriverEvent::NotesDropped { .. } => {}
                other => panic!("unexpected event: {other:?}"),
            }
        }
    }

    /// Node changes since the previous call.
    pub(super) fn states(&mut self) -> Vec<(NodeState, Cause)> {
        while let Ok(event) = self.driver_events.try_recv() {
            if let DriverEvent::Node { state, cause, .. } = event {
                self.node_changes.push((state, cause));
            }
        }
        std::mem::take(&mut self.node_changes)
    }

    /// Context of the latest start.
    pub(super) fn newest_context(&self) -> NodeContext {
        self.contexts.lock().unwrap().last().unwrap().clone()
    }

    /// Process of the latest start, according to the ledger.
    pub(super) fn newest_process(&self) -> crate::Identity {
        Ledger::read(self.ledger.path()).unwrap().processes().last().unwrap().1
    }
}

pub(super) fn shell(script: &str) -> NodeSpec {
    NodeSpec {
        program: "/bin/sh".into(),
        args: vec!["-c".into(), script.into()],
        env: vec![],
        files: vec![("node.conf".into(), b"content".to_vec())],
        ready: Probe::Line("ready".into()),
        host_exits: vec![75],
        control: Control::AdminChannel(None),
        companions: Vec::new(),
        has_children: false,
        secrets: Vec::new(),
    }
}

/// Waits until `condition` returns true.
pub(super) async fn eventually(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + TEST_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out: {what}");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

pub(super) fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}
