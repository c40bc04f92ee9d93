//! Tests of the wait for the cluster to serve.

use tribunal_cluster::Cause;
use tribunal_history::{
    At, Check, CoverageMark, FaultFamily, FaultId, NodeRole, NodeState, Object, Phase,
    PlannedFault, PlannedKind, Role, Targets,
};
use tribunal_systems::MemoryAdapter;

use super::*;

/// Answer of a cluster to the query for roles with this number, counted from 1.
type Answers = fn(u32) -> DriverEvent;

/// Cluster whose nodes start at once and tell roles.
struct ElectingCluster {
    answers: Answers,
    queries: Arc<Mutex<u32>>,
    driver_events: Option<DriverEvents>,
}

impl Cluster for ElectingCluster {
    fn set_up<'a>(
        &'a mut self,
        _: u16,
        _: Box<SpecFn>,
        driver_events: DriverEvents,
    ) -> BoxFuture<'a, Result<(), ClusterError>> {
        self.driver_events = Some(driver_events);
        Box::pin(std::future::ready(Ok(())))
    }

    fn supports(&self, _: &Fault) -> Result<(), Unsupported> {
        Ok(())
    }

    fn start(&mut self, command: Command) {
        let event = match command {
            Command::StartNode { node, .. } => {
                let (state, cause) = (NodeState::Running, Cause::Asked);
                DriverEvent::Node { node, state, cause, detail: String::new() }
            }
            Command::Observe { .. } => {
                let mut queries = self.queries.lock().unwrap();
                *queries += 1;
                (self.answers)(*queries)
            }
            _ => return,
        };
        self.driver_events.as_ref().unwrap().send(event).unwrap();
    }

    fn endpoint(&self, _: NodeId) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, 0))
    }

    fn has_role_source(&self) -> bool {
        true
    }

    fn heal_all(&mut self) -> BoxFuture<'_, Result<HostState, ClusterError>> {
        Box::pin(std::future::ready(Ok(HostState::Healed)))
    }

    fn collect<'a>(&'a mut self, _: &'a Path) -> BoxFuture<'a, Result<(), ClusterError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn tear_down(&mut self) -> BoxFuture<'_, Result<(), ClusterError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

pub(super) fn roles(roles: [Option<Role>; 3]) -> DriverEvent {
    let node = |(node, role)| NodeRole { node, role, term: 1, up: true };
    DriverEvent::Roles(Roles { nodes: NodeId::all(3).zip(roles).map(node).collect() })
}

/// Performs a run on a cluster that gives these answers. Also returns the number of queries.
pub(super) async fn drive_with(
    run: RunOptions,
    answers: Answers,
    access: Access,
) -> (RunOutput, u32) {
    let store = tempfile::tempdir().unwrap();
    let queries = Arc::default();
    let cluster = ElectingCluster { answers, queries: Arc::clone(&queries), driver_events: None };
    let spec = Box::new(|_: &tribunal_cluster::NodeContext| unreachable!("no node is started"));
    let (_interrupt, interrupts) = mpsc::unbounded_channel();
    #[expect(clippy::disallowed_methods, reason = "the live driver runs by the host's clock")]
    let origin = Instant::now();
    let output = crate::drive(LiveOptions {
        run,
        cluster: Some(ClusterWithSpec { cluster: Box::new(cluster), spec }),
        access,
        folder: RunFolder::create(store.path(), "run").unwrap(),
        origin,
        progress: watch::Sender::default(),
        interrupts,
        monitors: Vec::new(),
        stop_on_violation: false,
    });
    let output = output.await.unwrap();
    (output, *queries.lock().unwrap())
}

/// Performs a short run. Returns its output, the row of the wait and the number of queries for
/// roles. Asserts that the load began and the harness had no error.
async fn run(answers: Answers, prepare_clients: bool) -> (RunOutput, Check, u32) {
    let mut run = run_options();
    (run.plan.time_limit, run.plan.rate) = (Nanos::from_millis(20), 1_000);
    run.set_up.prepare_clients = prepare_clients;
    let access = Access::Adapter(Arc::new(MemoryAdapter::new(Object::Register)));
    let (output, queries) = drive_with(run, answers, access).await;
    assert_eq!((&output.summary.harness_error, &output.harness_errors), (&None, &Vec::new()));
    assert!(output.summary.phases.iter().any(|span| span.phase == Phase::Load));
    let row = output.health.iter().find(|row| row.name == "served before the load");
    let row = row.unwrap().clone();
    (output, row, queries)
}

#[tokio::test]
async fn the_load_waits_until_every_node_leads_or_follows() {
    let (leader, follower) = (Some(Role::Leader), Some(Role::Follower));
    let unstarted = Run::new(options(plan("none")));
    assert!(!unstarted.is_settled(&Roles::unknown(3)));
    for last in [None, Some(Role::Candidate)] {
        let DriverEvent::Roles(roles) = roles([leader, follower, last]) else { unreachable!() };
        assert!(!unstarted.is_settled(&roles));
    }
    let answers: Answers = |query| {
        let first = if query < 3 { Role::Follower } else { Role::Leader };
        roles([first, Role::Follower, Role::Follower].map(Some))
    };
    for prepare_clients in [false, true] {
        let (_, row, queries) = run(answers, prepare_clients).await;
        assert!(row.passed == Some(true) && queries >= 3, "{row:?} after {queries} queries");
    }
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_a_cluster_that_never_serves_gets_its_load_and_a_warning() {
    let (_, row, _) = run(|_| roles([None; 3]), false).await;
    assert!(row.passed == Some(false) && row.figure.starts_with("not within "), "{row:?}");
}

#[tokio::test]
async fn a_crash_during_the_wait_is_recorded_as_a_crash() {
    let crash: Answers = |_| {
        let (node, state, cause) = (NodeId(2), NodeState::Down, Cause::Unasked);
        DriverEvent::Node { node, state, cause, detail: "exit status 101".into() }
    };
    let (output, row, _) = run(crash, false).await;
    assert!(row.passed == Some(false) && row.figure.contains("n2 stopped"), "{row:?}");
    assert!(output.summary.exits.iter().any(|exit| exit.node == NodeId(2) && !exit.asked));
    assert!(!output.record.node_events.is_empty());
}

#[test]
fn the_wait_ends_before_the_deadline_of_the_clients() {
    let deadline = |now, by| ServiceWait::deadline(Nanos::from_secs(now), Nanos::from_secs(by));
    assert_eq!((deadline(1, 46), deadline(43, 46)), (Nanos::from_secs(6), Nanos::from_secs(45)));
}

#[test]
fn a_plan_with_a_fault_at_a_mark_does_not_wait() {
    let mut plan = run_options().plan;
    assert!(matches!(ServiceWait::of(&plan), ServiceWait::Planned));
    plan.schedule.faults.push(PlannedFault {
        id: FaultId(1),
        family: FaultFamily::Kill,
        kind: PlannedKind::Kill,
        targets: Targets::One,
        at: At::Mark { mark: CoverageMark::new("elected") },
        lasts: None,
    });
    assert!(matches!(ServiceWait::of(&plan), ServiceWait::Skipped));
}
