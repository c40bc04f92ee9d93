//! Tests of the supervisors and the cluster, on a host without processes and in paused time.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};
use tribunal_history::{Fault, FaultId, FaultKind, Injection, Link, Nanos, NodeId, NodeState};

use super::*;
use crate::{
    Addresses, BoxFuture, Cause, Cluster, ClusterError, Command, Control, DriverEvent, LinkState,
    NodeContext, NodeSpec, Probe, Unsupported,
};

/// Behaviour of the fake host, and the calls that it received.
#[derive(Default)]
struct Script {
    /// Time at which the host answers again; `None` if it answers now.
    stalled: Option<Instant>,
    /// The host returns an error when asked whether a process runs.
    cannot_see_processes: bool,
    /// Reading the last lines of a process never completes, and an end is not reported as a
    /// SIGKILL.
    last_lines_hang: bool,
    /// Processes never become ready.
    never_ready: bool,
    /// A kill returns an error and has no effect.
    kill_fails: bool,
    /// Installing a link fault panics, which ends the links' supervisor.
    links_panic: bool,
    calls: Vec<String>,
}

type Shared = Arc<Mutex<Script>>;

/// Records a call and waits until the host answers.
async fn record_call(script: &Shared, what: String) {
    script.lock().unwrap().calls.push(what);
    let stalled = script.lock().unwrap().stalled;
    if let Some(until) = stalled {
        sleep_until(until).await;
    }
}

struct FakeHost(Shared);

impl Host for FakeHost {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>> {
        let nowhere = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let script = Arc::clone(&self.0);
        let place = |node| {
            let (peers, ports) = (Vec::new(), Vec::new());
            let addresses =
                Addresses { peer: nowhere, client: nowhere, admin: nowhere, peers, ports };
            let launcher = Box::new(FakeLauncher(Arc::clone(&script), node));
            let (data, parent) = (PathBuf::new(), None);
            (
                node,
                NodePlacement {
                    data,
                    addresses,
                    admin: nowhere,
                    endpoint: nowhere,
                    parent,
                    launcher,
                },
            )
        };
        let places = NodeId::all(nodes).map(place).collect();
        let setup = HostSetup { places, links: Box::new(FakeLinks(Arc::clone(&self.0))) };
        Box::pin(std::future::ready(Ok(setup)))
    }

    fn supports(&self, _: &Fault) -> Result<(), Unsupported> {
        Ok(())
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        self.0.lock().unwrap().calls.push("sweep".into());
        Box::pin(std::future::ready(Vec::new()))
    }
}

struct FakeLauncher(Shared, NodeId);

impl Launcher for FakeLauncher {
    fn launch<'a>(
        &'a mut self,
        _: &'a NodeSpec,
        _: &'a NodeContext,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(async {
            record_call(&self.0, format!("launch {}", self.1)).await;
            let process = FakeProcess {
                script: Arc::clone(&self.0),
                node: self.1,
                end: watch::Sender::new(None),
            };
            Ok(Box::new(process) as Box<dyn NodeProcess>)
        })
    }
}

struct FakeProcess {
    script: Shared,
    node: NodeId,
    end: watch::Sender<Option<End>>,
}

impl NodeProcess for FakeProcess {
    fn name(&self) -> String {
        format!("process of {}", self.node)
    }

    fn ready(&self) -> BoxFuture<'static, ()> {
        if self.script.lock().unwrap().never_ready {
            return Box::pin(std::future::pending());
        }
        Box::pin(std::future::ready(()))
    }

    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>> {
        let mut end = self.end.subscribe();
        Box::pin(async move {
            let end = end.wait_for(Option::is_some).await.map_err(io::Error::other)?;
            Ok(end.clone().unwrap())
        })
    }

    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>> {
        Box::pin(async {
            record_call(&self.script, format!("look at {}", self.node)).await;
            match self.script.lock().unwrap().cannot_see_processes {
                true => Err(io::Error::other("blind")),
                false => Ok(self.end.borrow().clone()),
            }
        })
    }

    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>> {
        Box::pin(async {
            record_call(&self.script, format!("kill {}", self.node)).await;
            if self.script.lock().unwrap().kill_fails {
                return Err(io::Error::other("refused"));
            }
            let is_killed = !self.script.lock().unwrap().last_lines_hang;
            let end = End { code: None, is_killed, words: "an end".into() };
            self.end.send_replace(Some(end));
            Ok("killed".into())
        })
    }

    fn set_stopped(
        &mut self,
        stopped: bool,
        _: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>> {
        let verb = if stopped { "stop" } else { "continue" };
        Box::pin(async move {
            record_call(&self.script, format!("{verb} {}", self.node)).await;
            Ok(Some(verb.into()))
        })
    }

    fn lines_so_far(&self) -> String {
        String::new()
    }

    fn last_lines(&mut self) -> BoxFuture<'_, String> {
        Box::pin(async {
            if self.script.lock().unwrap().last_lines_hang {
                std::future::pending::<()>().await;
            }
            String::new()
        })
    }
}

struct FakeLinks(Shared);

impl FakeLinks {
    fn panic_if_scripted(&self) {
        let breaks = self.0.lock().unwrap().links_panic;
        assert!(!breaks, "the test ends the links' supervisor here");
    }
}

impl Links for FakeLinks {
    fn install<'a>(
        &'a mut self,
        _: &'a Fault,
        _: &'a [(Link, LinkState)],
        _: Instant,
    ) -> BoxFuture<'a, Result<String, String>> {
        self.panic_if_scripted();
        Box::pin(std::future::ready(Ok(String::new())))
    }

    fn heal<'a>(
        &'a mut self,
        _: &'a Fault,
        _: &'a [(Link, LinkState)],
        _: Instant,
    ) -> BoxFuture<'a, Result<(String, bool), String>> {
        Box::pin(std::future::ready(Ok((String::new(), true))))
    }

    fn clear(&mut self, _: Instant) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(std::future::ready(()))
    }
}

/// A cluster on a [`FakeHost`], its start time, and its events.
struct Rig {
    cluster: LiveCluster<FakeHost>,
    script: Shared,
    origin: Instant,
    driver_events: mpsc::UnboundedReceiver<DriverEvent>,
}

impl Rig {
    /// Creates a cluster of `nodes` nodes and starts the first `running` of them.
    async fn new(nodes: u16, running: u16) -> Rig {
        let (origin, script) = (Instant::now(), Shared::default());
        let options = LiveOptions {
            folder: PathBuf::new(),
            run_id: "a run".into(),
            token: String::new(),
            lossy: false,
            all_notes: false,
            origin,
        };
        let mut cluster = LiveCluster::on(FakeHost(Arc::clone(&script)), options);
        let (sender, driver_events) = mpsc::unbounded_channel();
        let spec = |_: &NodeContext| NodeSpec {
            program: Path::new("node").to_owned(),
            args: Vec::new(),
            env: Vec::new(),
            files: Vec::new(),
            ready: Probe::ClientPort,
            host_exits: Vec::new(),
            control: Control::AdminChannel(None),
            companions: Vec::new(),
            has_children: false,
            secrets: Vec::new(),
        };
        cluster.set_up(nodes, Box::new(spec), sender).await.unwrap();
        let mut rig = Rig { cluster, script, origin, driver_events };
        for node in NodeId::all(running) {
            let (state, cause) = rig.start(node).await;
            assert_eq!((state, cause), (NodeState::Running, Cause::Asked));
        }
        rig
    }

    fn stall(&self) {
        self.script.lock().unwrap().stalled = Some(Instant::now() + Duration::from_secs(3600));
    }

    fn resume(&self) {
        self.script.lock().unwrap().stalled = None;
    }

    /// Calls that the host received since this function was last called.
    fn calls(&self) -> Vec<String> {
        std::mem::take(&mut self.script.lock().unwrap().calls)
    }

    /// Deadline five seconds from now, as a time of the run.
    fn soon(&self) -> Nanos {
        (self.origin.elapsed() + Duration::from_secs(5)).into()
    }

    async fn start(&mut self, node: NodeId) -> (NodeState, Cause) {
        let by = self.soon();
        self.cluster.start(Command::StartNode { node, by });
        match self.driver_events.recv().await.unwrap() {
            DriverEvent::Node { state, cause, .. } => (state, cause),
            other => panic!("{other:?}"),
        }
    }

    async fn install(&mut self, fault: Fault) -> (Injection, Option<bool>) {
        let by = self.soon();
        self.cluster.start(Command::Install { fault, by });
        loop {
            if let DriverEvent::Fault { injection, effective, .. } =
                self.driver_events.recv().await.unwrap()
            {
                assert!(self.origin.elapsed() <= by.to_duration(), "reported after the deadline");
                return (injection, effective);
            }
        }
    }

    /// Heals a fault. Returns the result, and the cause of each node's end in the meantime.
    async fn heal(&mut self, id: FaultId) -> (Injection, Vec<Cause>) {
        let by = self.soon();
        self.cluster.start(Command::Heal { id, by });
        let mut ends = Vec::new();
        loop {
            match self.driver_events.recv().await.unwrap() {
                DriverEvent::Healed { injection, .. } => {
                    assert!(
                        self.origin.elapsed() <= by.to_duration(),
                        "reported after the deadline"
                    );
                    return (injection, ends);
                }
                DriverEvent::Node { state: NodeState::Down, cause, .. } => ends.push(cause),
                _ => {}
            }
        }
    }
}

fn fault(id: u32, kind: FaultKind, nodes: &[u16]) -> Fault {
    let nodes = nodes.iter().map(|node| NodeId(*node)).collect();
    Fault { id: FaultId(id), kind, links: Vec::new(), nodes }
}

fn is_unsure(injection: &Injection, words: &str) -> bool {
    matches!(injection, Injection::Indeterminate(reason) if reason.contains(words))
}

#[tokio::test(start_paused = true)]
async fn a_node_in_an_unknown_state_is_not_killed() {
    let mut rig = Rig::new(1, 1).await;
    rig.calls();
    rig.stall();
    let (injection, _) = rig.install(fault(1, FaultKind::Kill, &[1])).await;
    assert!(is_unsure(&injection, "did not report whether it runs"), "{injection:?}");
    rig.resume();
    rig.script.lock().unwrap().cannot_see_processes = true;
    assert!(rig.heal(FaultId(1)).await.0.is_installed());
    let (injection, _) = rig.install(fault(2, FaultKind::Kill, &[1])).await;
    assert!(is_unsure(&injection, "did not report whether it runs: blind"), "{injection:?}");
    assert_eq!(rig.calls(), ["look at n1", "look at n1"]);
}

#[tokio::test(start_paused = true)]
async fn a_start_without_an_answer_is_a_failure_of_the_host() {
    let mut rig = Rig::new(1, 0).await;
    rig.stall();
    assert_eq!(rig.start(NodeId(1)).await, (NodeState::Down, Cause::Harness));
    rig.resume();
    assert_eq!(rig.start(NodeId(1)).await, (NodeState::Running, Cause::Asked));

    assert!(rig.install(fault(1, FaultKind::Kill, &[1])).await.0.is_installed());
    rig.stall();
    let (injection, ends) = rig.heal(FaultId(1)).await;
    assert!(is_unsure(&injection, "did not start it in time"), "{injection:?}");
    assert_eq!(ends.last(), Some(&Cause::Harness), "{ends:?}");
}

#[tokio::test(start_paused = true)]
async fn a_pause_with_an_unknown_outcome_is_still_healed() {
    for at_the_end in [false, true] {
        let mut rig = Rig::new(1, 1).await;
        rig.stall();
        let (injection, _) = rig.install(fault(1, FaultKind::Pause, &[1])).await;
        assert!(is_unsure(&injection, "did not change state in time"), "{injection:?}");
        let (injection, _) = rig.heal(FaultId(1)).await;
        assert!(is_unsure(&injection, "did not change state in time"), "{injection:?}");
        rig.resume();
        rig.calls();
        if at_the_end {
            assert_eq!(rig.cluster.heal_all().await.unwrap(), crate::HostState::Healed);
        } else {
            assert!(rig.install(fault(2, FaultKind::Pause, &[1])).await.0.is_installed());
            assert!(rig.heal(FaultId(2)).await.0.is_installed());
        }
        let calls = rig.calls();
        assert_eq!(calls.last().map(String::as_str), Some("continue n1"), "{calls:?}");
        assert_eq!(calls.len(), if at_the_end { 1 } else { 2 });
    }
}

#[tokio::test(start_paused = true)]
async fn a_kill_with_an_unknown_outcome_is_still_healed() {
    let mut rig = Rig::new(1, 1).await;
    rig.script.lock().unwrap().kill_fails = true;
    let (injection, _) = rig.install(fault(1, FaultKind::Kill, &[1])).await;
    assert!(is_unsure(&injection, "cannot be killed"), "{injection:?}");
    assert!(is_unsure(&rig.heal(FaultId(1)).await.0, "cannot be killed"));
    rig.script.lock().unwrap().kill_fails = false;
    rig.calls();
    assert_eq!(rig.cluster.heal_all().await.unwrap(), crate::HostState::Healed);
    assert_eq!(rig.calls(), ["kill n1", "launch n1"]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_never_became_ready_counts_as_healed_at_once() {
    let mut rig = Rig::new(1, 0).await;
    rig.script.lock().unwrap().never_ready = true;
    rig.cluster.start(Command::StartNode { node: NodeId(1), by: Nanos::from_millis(60_000) });
    assert_eq!(rig.cluster.heal_all().await.unwrap(), crate::HostState::Healed);
    assert!(rig.origin.elapsed() < Duration::from_secs(1));
    rig.cluster.tear_down().await.unwrap();
    assert_eq!(rig.calls(), ["launch n1", "kill n1", "sweep"]);
}

#[tokio::test(start_paused = true)]
async fn a_fault_that_changes_no_node_is_not_effective() {
    // The last of the three nodes is down.
    let mut rig = Rig::new(3, 2).await;
    let (injection, effective) = rig.install(fault(1, FaultKind::Kill, &[1])).await;
    assert!(injection.is_installed() && effective.is_none());
    let (injection, effective) = rig.install(fault(2, FaultKind::Kill, &[1, 3])).await;
    assert!(injection.is_installed(), "n1 stays down: {injection:?}");
    assert_eq!(effective, Some(false), "n1 was down and n3 was skipped");
    let (injection, effective) = rig.install(fault(3, FaultKind::Kill, &[1, 2, 3])).await;
    assert!(injection.is_installed() && effective.is_none(), "n2 was killed: {injection:?}");
}

#[tokio::test(start_paused = true)]
async fn an_ended_links_supervisor_is_reported_at_once() {
    let mut rig = Rig::new(2, 0).await;
    rig.script.lock().unwrap().links_panic = true;
    let links = vec![Link::between(NodeId(1), NodeId(2))];
    let kind = FaultKind::Link(tribunal_history::LinkFault::Refuse);
    let (injection, _) =
        rig.install(Fault { id: FaultId(1), kind, links, nodes: Vec::new() }).await;
    assert!(is_unsure(&injection, "supervisor of the links has ended"), "{injection:?}");
    assert!(
        rig.origin.elapsed() < Duration::from_secs(1),
        "the cluster did not wait for the deadline"
    );
}

#[tokio::test(start_paused = true)]
async fn tear_down_ends_supervisors_in_parallel_and_then_sweeps() {
    let mut rig = Rig::new(7, 7).await;
    rig.script.lock().unwrap().last_lines_hang = true;
    let began = Instant::now();
    rig.cluster.tear_down().await.unwrap();
    assert!(began.elapsed() < Duration::from_secs(25), "{:?}", began.elapsed());
    assert_eq!(rig.calls().last().map(String::as_str), Some("sweep"));
}
