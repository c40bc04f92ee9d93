//! Tests of link faults in a cluster, in which the test opens the nodes' sockets.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tribunal_history::{
    Fault, FaultId, FaultKind, Injection, Link, LinkFault, LinkHeal, Nanos, NodeId, PacketFault,
};

use super::rig::{READY_SCRIPT, Rig, TEST_TIMEOUT, eventually};
use crate::{Cluster, Command, ProcessOptions, ProxiedLinks, SystemPorts};

async fn connect(listener: &TcpListener, through: SocketAddr) -> (TcpStream, TcpStream) {
    let near = TcpStream::connect(through).await.unwrap();
    (near, timeout(TEST_TIMEOUT, listener.accept()).await.unwrap().unwrap().0)
}

async fn receive(stream: &mut TcpStream, text: &[u8]) {
    let mut buffer = vec![0; text.len()];
    timeout(TEST_TIMEOUT, stream.read_exact(&mut buffer)).await.unwrap().unwrap();
    assert_eq!(buffer, text);
}

impl Rig {
    async fn cut(&mut self, id: u32, links: Vec<Link>) -> Injection {
        self.install_link_fault(id, links, LinkFault::Hold { at_heal: LinkHeal::Deliver }).await
    }

    async fn install_link_fault(
        &mut self,
        id: u32,
        links: Vec<Link>,
        fault: LinkFault,
    ) -> Injection {
        let kind = FaultKind::Link(fault);
        let fault = Fault { id: FaultId(id), kind, links, nodes: vec![] };
        let by = self.within(Duration::from_secs(1));
        self.cluster.start(Command::Install { fault, by });
        self.injection().await
    }
}

#[tokio::test]
async fn a_link_flows_only_after_its_last_fault_is_healed() {
    let mut rig = Rig::new(2, READY_SCRIPT, false).await;
    rig.start(1).await;
    let first = rig.newest_context().addresses;
    rig.start(2).await;
    let second = rig.newest_context().addresses;
    let listener = TcpListener::bind(second.peer).await.unwrap();
    let back = TcpListener::bind(first.peer).await.unwrap();
    let (mut near, mut far) = connect(&listener, first.peers[0].1).await;
    let (mut other, mut other_far) = connect(&back, second.peers[0].1).await;

    let link = Link::between(NodeId(1), NodeId(2));
    let text = rig.cut(1, vec![link]).await;
    assert_eq!(text.text(), "1 link: n1→n2; 1 connection open, 0 bytes waiting");
    assert!(rig.cut(2, vec![link]).await.is_installed());
    near.write_all(b"held").await.unwrap();
    eventually("held", || rig.cluster.host().link_counters(link).unwrap().waiting == 4).await;
    other.write_all(b"flows").await.unwrap();
    receive(&mut other_far, b"flows").await;
    rig.heal(1).await;
    assert_eq!(
        rig.cluster.host().link_counters(link).unwrap().passed,
        0,
        "the other fault still holds the bytes"
    );
    let text = rig.heal(2).await;
    assert!(text.text().contains("4 bytes had to wait, 4 bytes waiting at the heal"), "{text:?}");
    receive(&mut far, b"held").await;
    rig.cluster.tear_down().await.unwrap();
}

#[tokio::test]
async fn delayed_chunks_are_counted_in_the_evidence() {
    let mut rig = Rig::new(2, READY_SCRIPT, false).await;
    rig.start(1).await;
    let first = rig.newest_context().addresses;
    rig.start(2).await;
    let second = rig.newest_context().addresses;
    let listener = TcpListener::bind(second.peer).await.unwrap();
    let (mut near, mut far) = connect(&listener, first.peers[0].1).await;
    let link = Link::between(NodeId(1), NodeId(2));
    let delay = Nanos::from_millis(40);
    let late = PacketFault { delay, ..PacketFault::CLEAR };

    assert!(rig.install_link_fault(1, vec![link], LinkFault::Packet(late)).await.is_installed());
    near.write_all(b"late").await.unwrap();
    receive(&mut far, b"late").await;
    let text = rig.heal(1).await;
    assert!(text.text().contains("1 chunk delayed, "), "{text:?}");
    assert!(text.text().ends_with(" at most, 4 bytes passed"), "{text:?}");
    assert_eq!(rig.effective, Some(true));

    assert!(rig.install_link_fault(2, vec![link], LinkFault::Packet(late)).await.is_installed());
    assert!(rig.heal(2).await.text().ends_with("nothing was sent meanwhile"));
    assert_eq!(rig.effective, Some(false));

    let lossy = LinkFault::Packet(PacketFault { loss_ppm: 1, ..late });
    let refused = rig.install_link_fault(3, vec![link], lossy).await;
    assert!(matches!(&refused, Injection::Skipped(why) if why.contains("--cluster namespace")));
    rig.cluster.tear_down().await.unwrap();
}

#[tokio::test]
async fn requests_and_replies_of_clients_are_cut_separately() {
    let mut rig = Rig::new(1, READY_SCRIPT, false).await;
    rig.start(1).await;
    let listener = TcpListener::bind(rig.newest_context().addresses.client).await.unwrap();
    let (mut near, mut far) = connect(&listener, rig.cluster.endpoint(NodeId(1))).await;
    assert!(rig.cut(1, vec![Link::replies(NodeId(1))]).await.is_installed());
    near.write_all(b"request").await.unwrap();
    receive(&mut far, b"request").await;
    far.write_all(b"reply").await.unwrap();
    let replies = Link::replies(NodeId(1));
    eventually("held", || rig.cluster.host().link_counters(replies).unwrap().waiting == 5).await;
    rig.cluster.heal_all().await.unwrap();
    receive(&mut near, b"reply").await;
    assert!(rig.cluster.host().link_counters(Link::requests(NodeId(2))).is_none());
    let nowhere = TcpStream::connect(rig.cluster.endpoint(NodeId(2))).await;
    assert!(nowhere.is_err(), "there is no n2");
    rig.cluster.tear_down().await.unwrap();
}

#[tokio::test]
async fn links_without_a_proxy_are_direct_and_refuse_faults() {
    for (peers, clients) in [(false, false), (true, false), (false, true)] {
        let proxied = ProxiedLinks { peers, clients };
        let mut rig = Rig::with(2, READY_SCRIPT, |options| options.proxied = proxied).await;
        rig.start(1).await;
        let first = rig.newest_context().addresses;
        rig.start(2).await;
        let second = rig.newest_context().addresses;
        assert_eq!(first.peers[0].1 != second.peer, peers);
        assert_eq!(rig.cluster.endpoint(NodeId(1)) != first.client, clients);
        let between = rig.cut(1, vec![Link::between(NodeId(1), NodeId(2))]).await;
        assert_eq!(between.is_installed(), peers, "{between:?}");
        let replies = rig.cut(2, vec![Link::replies(NodeId(1))]).await;
        assert_eq!(replies.is_installed(), clients, "{replies:?}");
        rig.cluster.tear_down().await.unwrap();
    }
}

#[tokio::test]
async fn named_ports_have_proxies_for_all_links_or_for_none() {
    for peers in [false, true] {
        // A port that was free a moment ago.
        let number = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().port();
        let ports = SystemPorts { numbers: vec![("http".into(), number)], client: "http".into() };
        let change = |options: &mut ProcessOptions| {
            options.ports = Some(ports);
            options.proxied = ProxiedLinks { peers, clients: false };
        };
        let mut rig = Rig::with(2, READY_SCRIPT, change).await;
        rig.start(1).await;
        let port = rig.newest_context().addresses.ports[0].nodes[0];
        assert_eq!(port.address != port.listen, peers);
        assert_eq!(rig.cluster.endpoint(NodeId(1)), port.address);
        assert_eq!(rig.cut(1, vec![Link::replies(NodeId(1))]).await.is_installed(), peers);
        rig.cluster.tear_down().await.unwrap();
    }
}
