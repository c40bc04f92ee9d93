//! Conformance tests that every cluster must pass.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tribunal_cluster::own_faults::SystemFaults;
use tribunal_cluster::private_network::{Dialler, connect};
use tribunal_cluster::{Cause, HostState, NodeContext};
use tribunal_history::{
    ClockKind, DiskFault, FaultAim, FaultId, FaultKind, Link, LinkFault, LinkHeal, Nanos, NodeId,
    NodeState, PacketFault,
};

use crate::rig::{ClusterKind, Rig, STEP_TIMEOUT, chatter};

const HOLD: LinkFault = LinkFault::Hold { at_heal: LinkHeal::Deliver };
const HOLD_AND_RESET: LinkFault = LinkFault::Hold { at_heal: LinkHeal::Reset };

fn link(from: u16, to: u16) -> Link {
    Link::between(NodeId(from), NodeId(to))
}

/// Asserts that node `at` receives nothing from node `from` while another link delivers 40 more
/// messages.
async fn receives_nothing(rig: &Rig, at: u16, from: u16, (other_at, other_from): (u16, u16)) {
    // Messages that were already in transit may still arrive.
    rig.receives(other_at, other_from, 10).await;
    // On a busy machine, the receiver may print them later than another node prints its own.
    let third = (1..).find(|node| ![at, from].contains(node)).unwrap();
    rig.receives(at, third, 10).await;
    let before = rig.received(at, from);
    rig.receives(other_at, other_from, 40).await;
    assert_eq!(rig.received(at, from), before, "n{at} received messages from n{from}");
}

pub(crate) async fn a_kill_ends_only_its_node(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let text = rig.install(1, FaultKind::Kill, &[1]).await;
    assert!(text.text().contains("SIGKILL to "), "{text:?}");
    assert_eq!(rig.states[&NodeId(1)], NodeState::Down);
    receives_nothing(&rig, 2, 1, (2, 3)).await;
    rig.receives(3, 2, 10).await;
    // The node is already down, so the second fault has no effect and no error.
    rig.install(2, FaultKind::Kill, &[1]).await;
    assert_eq!(rig.effective, Some(false));
    rig.heal(2).await;
    let text = rig.heal(1).await;
    assert!(text.contains("started as "), "{text}");
    assert_eq!(rig.states[&NodeId(1)], NodeState::Running);
    rig.all_exchange().await;
    rig.end().await;
}

pub(crate) async fn a_kill_from_outside_is_not_a_crash_of_the_node(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.kill_from_outside(cluster_kind, NodeId(2)).await;
    let (node, state, cause, detail) = rig.next_change().await;
    assert_eq!((node, state, cause), (NodeId(2), NodeState::Down, Cause::Harness), "{detail}");
    assert!(detail.contains("ended with signal SIGKILL"), "{detail}");
    rig.end().await;
}

pub(crate) async fn an_absent_node_joins_when_its_fault_is_healed(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting_without(cluster_kind, &[NodeId(3)]).await;
    let text = rig.install(1, FaultKind::Kill, &[3]).await;
    assert!(text.text().contains("n3 has not been started yet"), "{text:?}");
    rig.receives(1, 2, 10).await;
    assert_eq!(rig.received(1, 3), None);
    // Healing another fault does not start the node.
    rig.install(2, FaultKind::Kill, &[3]).await;
    rig.heal(2).await;
    assert!(!rig.states.contains_key(&NodeId(3)));
    let text = rig.heal(1).await;
    assert!(text.contains("started as "), "{text}");
    rig.all_exchange().await;
    rig.end().await;
}

pub(crate) async fn a_directed_cut_stops_one_direction_of_a_connection(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let (connection, _) = rig.receives(2, 1, 10).await;
    let text = rig.install_on(1, HOLD, &[link(1, 2)]).await;
    assert!(text.text().starts_with("1 link: n1→n2; "), "{text:?}");
    receives_nothing(&rig, 2, 1, (1, 2)).await;
    rig.receives(3, 1, 10).await;
    let text = rig.heal(1).await;
    assert_eq!(rig.effective, Some(true), "{text}");
    let (after, _) = rig.receives(2, 1, 10).await;
    assert_eq!(after, connection, "the connection survives the cut");
    // A cut of an idle link is reported as ineffective.
    rig.install(2, FaultKind::Kill, &[1]).await;
    rig.install_on(3, HOLD, &[link(1, 2)]).await;
    let text = rig.heal(3).await;
    assert_eq!(rig.effective, Some(false), "{text}");
    rig.end().await;
}

pub(crate) async fn a_heal_that_resets_breaks_the_connection(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let (connection, _) = rig.receives(2, 1, 10).await;
    rig.install_on(1, HOLD_AND_RESET, &[link(1, 2)]).await;
    receives_nothing(&rig, 2, 1, (1, 2)).await;
    rig.heal(1).await;
    let (after, _) = rig.receives(2, 1, 10).await;
    assert!(after > connection, "connection {after}, and it was {connection} before");
    rig.end().await;
}

pub(crate) async fn a_reset_also_happens_under_another_cut(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let (connection, _) = rig.receives(2, 1, 10).await;
    rig.install_on(1, HOLD_AND_RESET, &[link(1, 2)]).await;
    rig.install_on(2, HOLD, &[link(1, 2)]).await;
    rig.heal(1).await;
    receives_nothing(&rig, 2, 1, (1, 2)).await;
    rig.heal(2).await;
    let (after, _) = rig.receives(2, 1, 10).await;
    assert!(after > connection, "connection {after}, and it was {connection} before");
    rig.end().await;
}

pub(crate) async fn a_cut_survives_the_restart_of_its_node(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    rig.install_on(1, HOLD, &[link(1, 2)]).await;
    rig.install(2, FaultKind::Kill, &[2]).await;
    rig.heal(2).await;
    rig.receives(2, 3, 60).await;
    assert_eq!(rig.received(2, 1), None, "the cut is still there");
    rig.heal(1).await;
    rig.all_exchange().await;
    rig.end().await;
}

pub(crate) async fn a_pause_freezes_only_its_node(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let (connection, _) = rig.receives(2, 1, 10).await;
    rig.install(1, FaultKind::Pause, &[1]).await;
    assert_eq!(rig.states[&NodeId(1)], NodeState::Paused);
    receives_nothing(&rig, 2, 1, (2, 3)).await;
    rig.heal(1).await;
    let (after, _) = rig.receives(2, 1, 10).await;
    assert_eq!(after, connection, "a pause keeps connections");
    // A kill ends a paused node. The node runs again only when both faults are healed.
    rig.install(2, FaultKind::Pause, &[1]).await;
    rig.install(3, FaultKind::Kill, &[1]).await;
    assert_eq!(rig.states[&NodeId(1)], NodeState::Down);
    rig.heal(2).await;
    assert_eq!(rig.states[&NodeId(1)], NodeState::Down);
    rig.heal(3).await;
    rig.all_exchange().await;
    rig.end().await;
}

pub(crate) async fn a_slow_node_stays_alive(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    let mut aim = FaultAim::default();
    aim.speed = Some(20);
    rig.cluster.aim(FaultId(1), &aim);
    rig.install(1, FaultKind::Pause, &[1]).await;
    rig.all_exchange().await;
    assert_eq!(rig.states[&NodeId(1)], NodeState::Running);
    // Its turns must not end a pause.
    rig.install(2, FaultKind::Pause, &[1]).await;
    receives_nothing(&rig, 2, 1, (2, 3)).await;
    rig.heal(2).await;
    let text = rig.heal(1).await;
    assert!(text.contains("stood still") && !text.contains("in 0 short stops"), "{text}");
    rig.all_exchange().await;
    rig.end().await;
}

pub(crate) async fn a_fault_of_one_port_spares_the_others(cluster_kind: ClusterKind) {
    let (sender, addresses) = tokio::sync::watch::channel(None);
    let spec = move |context: &NodeContext| {
        if context.node == NodeId(2) {
            sender.send_replace(Some(context.addresses.clone()));
        }
        chatter(context)
    };
    let mut rig = Rig::of(cluster_kind, Box::new(spec), false, &[]).await;
    let (of_n2, mut system) = (addresses.borrow().clone().unwrap(), SystemFaults::default());
    let ports = vec![("peer".into(), of_n2.peer.port()), ("idle".into(), of_n2.client.port())];
    system.ports = vec![Vec::new(), ports];
    rig.cluster.define_faults(system);
    for (id, port) in [(1, "peer"), (2, "idle")] {
        let mut aim = FaultAim::default();
        aim.port = Some(port.into());
        rig.cluster.aim(FaultId(id), &aim);
    }
    let (connection, _) = rig.receives(2, 1, 10).await;
    // The last fault has no port, so it cuts the whole link again.
    for (id, fault, is_cut) in [(1, HOLD, true), (2, HOLD_AND_RESET, false), (3, HOLD, true)] {
        rig.install_on(id, fault, &[link(1, 2)]).await;
        if is_cut {
            receives_nothing(&rig, 2, 1, (1, 2)).await;
        } else {
            rig.receives(2, 1, 20).await;
        }
        let text = rig.heal(id).await;
        assert_eq!(rig.effective, Some(is_cut), "{text}");
        assert_eq!(rig.receives(2, 1, 10).await.0, connection);
    }
    rig.end().await;
}

pub(crate) async fn a_wipe_empties_only_its_node(cluster_kind: ClusterKind) {
    // Each restart adds a file, which the next wipe counts.
    let spec = |context: &NodeContext| {
        let mut spec = chatter(context);
        spec.files.push((format!("start-{}", context.incarnation), Vec::new()));
        spec
    };
    let mut rig = Rig::of(cluster_kind, Box::new(spec), false, &[]).await;
    let mut system = SystemFaults::default();
    system.processes = vec![vec![None]; 3];
    rig.cluster.define_faults(system);
    for (kills, node, files) in
        [(2, 1, "2 data files"), (1, 1, "1 data file"), (0, 2, "3 data files")]
    {
        for _ in 0..kills {
            rig.install(1, FaultKind::Kill, &[1, 2]).await;
            rig.heal(1).await;
        }
        let text = rig.install(2, FaultKind::Disk(DiskFault::Wipe), &[node]).await;
        let files = if cluster_kind == ClusterKind::Docker { "all data" } else { files };
        assert!(text.text().ends_with(&format!("{files} of n{node} deleted")), "{text:?}");
        assert_eq!((rig.states[&NodeId(node)], rig.effective), (NodeState::Down, Some(true)));
        rig.heal(2).await;
    }
    rig.all_exchange().await;
    rig.end().await;
}

/// Client connection. The node sends all data back.
struct Client(TcpStream);

impl Client {
    async fn of(rig: &Rig, node: u16) -> Client {
        let endpoint = rig.cluster.endpoint(NodeId(node));
        Client(connect(Dialler::Client, endpoint).await.unwrap())
    }

    async fn send(&mut self, text: &str) {
        self.0.write_all(text.as_bytes()).await.unwrap();
    }

    async fn receive(&mut self, text: &str) {
        let mut buffer = vec![0; text.len()];
        timeout(STEP_TIMEOUT, self.0.read_exact(&mut buffer)).await.unwrap().unwrap();
        assert_eq!(buffer, text.as_bytes());
    }

    fn is_silent(&self) -> bool {
        let mut buffer = [0; 1];
        self.0
            .try_read(&mut buffer)
            .is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    }
}

pub(crate) async fn requests_and_replies_can_be_cut_separately(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let mut client = Client::of(&rig, 1).await;
    let mut other = Client::of(&rig, 2).await;
    client.send("before").await;
    client.receive("before").await;
    for (id, link) in [Link::requests(NodeId(1)), Link::replies(NodeId(1))].into_iter().enumerate()
    {
        rig.install_on(id as u32, HOLD, &[link]).await;
        client.send("during").await;
        other.send("elsewhere").await;
        other.receive("elsewhere").await;
        rig.receives(2, 1, 20).await;
        assert!(client.is_silent(), "{link}");
        let text = rig.heal(id as u32).await;
        assert_eq!(rig.effective, Some(true), "{text}");
        client.receive("during").await;
    }
    rig.end().await;
}

pub(crate) async fn lost_replies_follow_delivered_requests(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    let mut client = Client::of(&rig, 1).await;
    client.send("before").await;
    client.receive("before").await;
    rig.install_on(1, LinkFault::LoseReply, &[Link::replies(NodeId(1))]).await;
    client.send("during").await;
    let mut buffer = [0; 16];
    let end = timeout(STEP_TIMEOUT, client.0.read(&mut buffer)).await.unwrap();
    assert!(matches!(end, Ok(0) | Err(_)), "{end:?}");
    let text = rig.heal(1).await;
    assert!(text.contains("1 reply discarded"), "{text}");
    let mut client = Client::of(&rig, 1).await;
    client.send("after").await;
    client.receive("after").await;
    rig.end().await;
}

pub(crate) async fn clock_faults_change_the_time_that_nodes_read(cluster_kind: ClusterKind) {
    let mut rig = Rig::raft(cluster_kind, false).await;
    let by_ns = 5_000_000_000;
    let jump = FaultKind::ClockJump { clock: ClockKind::Wall, by_ns };
    rig.install(1, jump, &[1]).await;
    let [reading] = rig.readings[..] else { panic!("{:?}", rig.readings) };
    assert_eq!((reading.node, reading.before_ns, reading.after_ns), (NodeId(1), 0, by_ns));
    // The clock keeps its offset when the node is killed and restarted.
    rig.install(2, FaultKind::Kill, &[1]).await;
    rig.heal(2).await;
    let drift = FaultKind::ClockDrift { clock: ClockKind::Wall, ppm: 100_000 };
    rig.install(3, drift, &[1]).await;
    assert!(rig.readings[0].before_ns >= by_ns, "{:?}", rig.readings);
    rig.heal(3).await;
    let text = rig.heal(1).await;
    assert!(text.contains("n1 wall clock off by ") && text.contains("+0 ns after"), "{text}");
    rig.end().await;
}

pub(crate) async fn power_cuts_lose_unsynced_data(cluster_kind: ClusterKind) {
    let mut rig = Rig::raft(cluster_kind, true).await;
    let text = rig.install(1, FaultKind::Power, &[2]).await;
    assert!(text.text().contains("bytes unsynced just before"), "{text:?}");
    let text = rig.heal(1).await;
    assert!(text.contains("on its synced image"), "{text}");
    let text = rig.install(2, FaultKind::Kill, &[2]).await;
    assert!(text.text().contains("its disk written through before"), "{text:?}");
    rig.heal(2).await;
    rig.end().await;
}

pub(crate) async fn packets_can_be_delayed(cluster_kind: ClusterKind) {
    if !cluster_kind.has_packet_faults() {
        return;
    }
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    let (connection, _) = rig.receives(2, 1, 10).await;
    let late = PacketFault {
        delay: Nanos::from_millis(100),
        jitter: Nanos::from_millis(20),
        ..PacketFault::default()
    };
    rig.install_on(1, LinkFault::Packet(late), &[link(1, 2)]).await;
    rig.receives(2, 1, 40).await;
    let text = rig.heal(1).await;
    assert_eq!(rig.effective, Some(true), "{text}");
    assert!(text.contains("delayed"), "{text}");
    let (after, _) = rig.receives(2, 1, 20).await;
    assert_eq!(after, connection, "the delay does not break the connection");
    rig.end().await;
}

pub(crate) async fn logs_survive_kills_and_the_tear_down(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.install(1, FaultKind::Kill, &[1]).await;
    rig.heal(1).await;
    let into = tempfile::tempdir().unwrap();
    rig.cluster.tear_down().await.unwrap();
    rig.cluster.collect(into.path()).await.unwrap();
    let collected = std::fs::read_to_string(into.path().join("nodes/n1/stdout.log")).unwrap();
    assert_eq!(collected.matches("ready n1\n").count(), 2, "one for each start");
    rig.end().await;
}

pub(crate) async fn healing_all_faults_is_idempotent(cluster_kind: ClusterKind) {
    let mut rig = Rig::chatting(cluster_kind).await;
    rig.all_exchange().await;
    rig.install_on(1, HOLD, &[link(1, 2), link(2, 1)]).await;
    rig.install(2, FaultKind::Pause, &[3]).await;
    rig.install_on(3, HOLD, &[Link::requests(NodeId(1))]).await;
    for _ in 0..2 {
        assert_eq!(rig.cluster.heal_all().await.unwrap(), HostState::Healed);
    }
    rig.all_exchange().await;
    let mut client = Client::of(&rig, 1).await;
    client.send("after").await;
    client.receive("after").await;
    rig.end().await;
}

pub(crate) async fn clusters_do_not_affect_each_other(cluster_kind: ClusterKind) {
    let (mut one, other) = tokio::join!(Rig::chatting(cluster_kind), Rig::chatting(cluster_kind));
    one.all_exchange().await;
    let all = [link(1, 2), link(2, 1), link(1, 3), link(3, 1), link(2, 3), link(3, 2)];
    one.install_on(1, HOLD, &all).await;
    other.all_exchange().await;
    one.end().await;
    other.all_exchange().await;
    other.end().await;
}
