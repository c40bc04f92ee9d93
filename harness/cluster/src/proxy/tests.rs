use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout};
use tribunal_history::{LinkFault, LinkHeal, Nanos, PacketFault, Seed};

use super::queue::HELD_MAX;
use super::{LinkCounters, LinkGate, Proxy, ProxyOptions};
use crate::LinkState;

mod packets;

const TEST_TIMEOUT: Duration = Duration::from_secs(20);
const DELIVER: LinkFault = LinkFault::Hold { at_heal: LinkHeal::Deliver };
const RESET: LinkFault = LinkFault::Hold { at_heal: LinkHeal::Reset };

/// A proxy in front of a listener that belongs to the test.
struct Rig {
    proxy: Proxy,
    upstream: TcpListener,
    ahead: Arc<LinkGate>,
    back: Arc<LinkGate>,
}

impl Rig {
    async fn new() -> Rig {
        Rig::with_limit(100).await
    }

    async fn with_limit(connections_max: usize) -> Rig {
        let listen = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let upstream = TcpListener::bind((listen, 0)).await.unwrap();
        let (ahead, back) = (Arc::new(LinkGate::new(Seed(1))), Arc::new(LinkGate::new(Seed(2))));
        let options = ProxyOptions {
            listen,
            upstream: upstream.local_addr().unwrap(),
            ahead: Arc::clone(&ahead),
            back: Arc::clone(&back),
            connections_max,
        };
        Rig { proxy: Proxy::open(options).await.unwrap(), upstream, ahead, back }
    }

    async fn dial(&self) -> TcpStream {
        TcpStream::connect(self.proxy.address()).await.unwrap()
    }

    async fn accept(&self) -> TcpStream {
        timeout(TEST_TIMEOUT, self.upstream.accept()).await.expect("forwarded in time").unwrap().0
    }

    async fn pair(&self) -> (TcpStream, TcpStream) {
        let near = self.dial().await;
        (near, self.accept().await)
    }
}

/// State of a link with a delay and a jitter, in milliseconds.
fn late(delay: u64, jitter: u64) -> LinkState {
    let (delay, jitter) = (Nanos::from_millis(delay), Nanos::from_millis(jitter));
    LinkState::under(LinkFault::Packet(PacketFault { delay, jitter, ..PacketFault::CLEAR }))
}

/// State of a link with a bandwidth, in bytes per second.
fn narrow(bandwidth: u64) -> LinkState {
    LinkState::under(LinkFault::Packet(PacketFault { bandwidth, ..PacketFault::CLEAR }))
}

async fn send(stream: &mut TcpStream, text: &str) {
    stream.write_all(text.as_bytes()).await.unwrap();
}

async fn receive(stream: &mut TcpStream, text: &str) {
    let mut buffer = vec![0; text.len()];
    timeout(TEST_TIMEOUT, stream.read_exact(&mut buffer)).await.expect("received in time").unwrap();
    assert_eq!(String::from_utf8_lossy(&buffer), text);
}

/// Waits for the end of the connection; returns whether it was reset.
async fn ends_by_reset(stream: &mut TcpStream) -> bool {
    let mut buffer = [0; 1024];
    loop {
        match timeout(TEST_TIMEOUT, stream.read(&mut buffer)).await.expect("ended in time") {
            Ok(0) => return false,
            Ok(_) => {}
            Err(error) => return error.kind() == ErrorKind::ConnectionReset,
        }
    }
}

async fn wait_for_counters(gate: &LinkGate, what: &str, condition: impl Fn(LinkCounters) -> bool) {
    let deadline = Instant::now() + TEST_TIMEOUT;
    while !condition(gate.counters()) {
        assert!(Instant::now() < deadline, "timed out: {what}: {:?}", gate.counters());
        sleep(Duration::from_millis(1)).await;
    }
}

fn has_no_bytes(stream: &TcpStream) -> bool {
    stream.try_read(&mut [0; 1]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

#[tokio::test]
async fn bytes_and_closes_pass_in_both_directions() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    send(&mut near, "question").await;
    receive(&mut far, "question").await;
    send(&mut far, "answer").await;
    receive(&mut near, "answer").await;
    drop(far);
    assert!(!ends_by_reset(&mut near).await, "an ordinary close is not a reset");
    drop(near);
    wait_for_counters(&rig.ahead, "closed", |now| now.open == 0).await;
    let counters = rig.ahead.counters();
    assert_eq!((counters.connections, counters.passed, counters.waiting), (1, 8, 0));
    assert_eq!(rig.back.counters().passed, 6);
}

#[tokio::test]
async fn a_cut_holds_one_direction_of_a_connection_until_its_heal() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    send(&mut near, "before").await;
    receive(&mut far, "before").await;
    rig.ahead.set(LinkState::under(DELIVER));
    send(&mut near, "held").await;
    wait_for_counters(&rig.ahead, "bytes wait", |now| now.waiting == 4).await;
    // The other direction still works. During these exchanges, nothing passes in the direction that
    // is cut.
    for _ in 0..10 {
        send(&mut far, "back").await;
        receive(&mut near, "back").await;
    }
    assert!(has_no_bytes(&far));
    rig.ahead.set(LinkState::default());
    receive(&mut far, "held").await;
    send(&mut near, "after").await;
    receive(&mut far, "after").await;
    assert_eq!(rig.ahead.counters().held, 4);
    assert_eq!(rig.ahead.counters().connections, 1);
}

#[tokio::test]
async fn a_close_waits_for_the_heal_too() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    rig.ahead.set(LinkState::under(DELIVER));
    send(&mut near, "last bytes").await;
    near.shutdown().await.unwrap();
    wait_for_counters(&rig.ahead, "bytes wait", |now| now.waiting == 10).await;
    send(&mut far, "still open").await;
    receive(&mut near, "still open").await;
    assert!(has_no_bytes(&far));
    rig.ahead.set(LinkState::default());
    receive(&mut far, "last bytes").await;
    assert!(!ends_by_reset(&mut far).await);
}

#[tokio::test]
async fn held_bytes_are_bounded_and_never_lost() {
    let rig = Rig::new().await;
    let (near, mut far) = rig.pair().await;
    rig.ahead.set(LinkState::under(DELIVER));
    let total = 8 * 1024 * 1024;
    let (_reader, mut writer) = near.into_split();
    let writing = tokio::spawn(async move {
        let bytes: Vec<u8> = (0..total).map(|index| (index % 251) as u8).collect();
        writer.write_all(&bytes).await.unwrap();
    });
    wait_for_counters(&rig.ahead, "the bound is reached", |now| now.waiting == HELD_MAX as u64)
        .await;
    assert!(!writing.is_finished(), "the sender is blocked");
    rig.ahead.set(LinkState::default());
    let mut received = Vec::new();
    timeout(TEST_TIMEOUT, far.read_to_end(&mut received)).await.unwrap().unwrap();
    assert_eq!(received.len(), total);
    assert!(received.iter().enumerate().all(|(index, byte)| *byte == (index % 251) as u8));
    writing.await.unwrap();
}

#[tokio::test]
async fn new_connections_wait_until_the_hold_is_healed() {
    let rig = Rig::new().await;
    rig.ahead.set(LinkState::under(DELIVER));
    let (mut near, gave_up) = (rig.dial().await, rig.dial().await);
    send(&mut near, "early").await;
    wait_for_counters(&rig.ahead, "both wait", |now| {
        now.delayed_connections == 2 && now.waiting == 5
    })
    .await;
    drop(gave_up);
    wait_for_counters(&rig.ahead, "one gave up", |now| now.open == 1).await;
    rig.ahead.set(LinkState::default());
    let mut far = rig.accept().await;
    receive(&mut far, "early").await;
    // The closed connection is not forwarded: the next accepted connection is the new one.
    let (mut near, mut far) = rig.pair().await;
    send(&mut near, "new").await;
    receive(&mut far, "new").await;
}

#[tokio::test]
async fn a_hold_resets_at_its_heal_even_if_another_hold_remains() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    rig.ahead.set(LinkState::under(RESET));
    send(&mut near, "lost").await;
    wait_for_counters(&rig.ahead, "bytes wait", |now| now.waiting == 4).await;
    rig.ahead.set(LinkState::under(DELIVER));
    assert!(ends_by_reset(&mut near).await && ends_by_reset(&mut far).await);
    assert_eq!(rig.ahead.counters().passed, 0);
}

#[tokio::test]
async fn a_reset_ends_new_connections_and_those_with_traffic() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    rig.ahead.set(LinkState::under(LinkFault::Reset));
    send(&mut far, "the other way").await;
    receive(&mut near, "the other way").await;
    send(&mut near, "discarded").await;
    assert!(ends_by_reset(&mut near).await && ends_by_reset(&mut far).await);
    assert!(ends_by_reset(&mut rig.dial().await).await);
    assert_eq!((rig.ahead.counters().resets, rig.ahead.counters().refused), (1, 1));
    assert_eq!(rig.ahead.counters().passed, 0);
}

#[tokio::test]
async fn refusing_leaves_existing_connections_alone() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    rig.ahead.set(LinkState::under(LinkFault::Refuse));
    assert!(ends_by_reset(&mut rig.dial().await).await);
    send(&mut near, "goes on").await;
    receive(&mut far, "goes on").await;
}

#[tokio::test]
async fn a_lost_reply_loses_neither_greeting_nor_request() {
    let rig = Rig::new().await;
    rig.back.set(LinkState::under(LinkFault::LoseReply));
    let (mut near, mut far) = rig.pair().await;
    send(&mut far, "hello").await;
    receive(&mut near, "hello").await;
    send(&mut near, "request").await;
    receive(&mut far, "request").await;
    send(&mut far, "reply").await;
    let mut rest = Vec::new();
    let end = timeout(TEST_TIMEOUT, near.read_to_end(&mut rest)).await.expect("ended in time");
    assert_eq!(end.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(rest, b"", "the reply is lost");
    assert!(!ends_by_reset(&mut far).await, "the node sees an ordinary close");
    let counters = rig.back.counters();
    assert_eq!((counters.replies_lost, counters.swallowed, counters.passed), (1, 5, 5));
    rig.back.set(LinkState::default());
    let (mut near, mut far) = rig.pair().await;
    send(&mut near, "again").await;
    receive(&mut far, "again").await;
    send(&mut far, "answered").await;
    receive(&mut near, "answered").await;
}

#[tokio::test]
async fn a_reply_to_a_request_from_before_the_fault_is_lost_too() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    send(&mut near, "request").await;
    receive(&mut far, "request").await;
    rig.back.set(LinkState::under(LinkFault::LoseReply));
    send(&mut far, "reply").await;
    assert!(ends_by_reset(&mut near).await);
    assert_eq!(rig.back.counters().passed, 0);
}

#[tokio::test]
async fn connections_to_a_dead_node_are_reset() {
    let rig = Rig::new().await;
    let address: SocketAddr = rig.proxy.address();
    drop(rig.upstream);
    let mut near = TcpStream::connect(address).await.unwrap();
    assert!(ends_by_reset(&mut near).await);
    assert_eq!(rig.ahead.counters().refused, 1);
}

#[tokio::test]
async fn the_number_of_connections_is_bounded() {
    let rig = Rig::with_limit(2).await;
    let (_first, _second) = (rig.pair().await, rig.pair().await);
    assert!(ends_by_reset(&mut rig.dial().await).await);
    assert_eq!(rig.ahead.counters().over_limit, 1);
}

#[tokio::test]
async fn a_slow_receiver_gets_all_bytes_in_order() {
    let rig = Rig::new().await;
    let (mut near, mut far) = rig.pair().await;
    // More bytes than the sockets' buffers take.
    let block: Vec<u8> = (0..=250).collect();
    let sent = Arc::new(block.repeat(128 * 1024));
    let bytes = Arc::clone(&sent);
    let sender = tokio::spawn(async move { near.write_all(&bytes).await.unwrap() });
    wait_for_counters(&rig.ahead, "full", |now| now.waiting == HELD_MAX as u64).await;
    let mut received = Vec::new();
    timeout(TEST_TIMEOUT, far.read_to_end(&mut received)).await.unwrap().unwrap();
    sender.await.unwrap();
    assert!(received == *sent, "{} of {} bytes, or in another order", received.len(), sent.len());
    let counters = rig.ahead.counters();
    assert_eq!((counters.passed, counters.waiting, counters.held), (sent.len() as u64, 0, 0));
}
