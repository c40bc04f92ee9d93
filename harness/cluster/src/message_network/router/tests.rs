//! Tests of the router, through the lines that nodes and clients send and get.

use serde_json::json;
use tribunal_history::{LinkFault, PacketFault};

use super::*;
use crate::message_network::message_log::{BODIES_BYTES_MAX, FILE_BYTES_MAX};
use crate::{Body, MESSAGE_FILE, MessageService, TRAFFIC_FILE};

struct Echo;

impl MessageService for Echo {
    fn name(&self) -> &'static str {
        "echo"
    }

    fn answer(&mut self, sender: &str, request: &Body) -> Body {
        let answer = json!({ "type": "echoed", "to": sender, "what": request["what"] });
        answer.as_object().cloned().unwrap()
    }
}

const NETWORK: MessageNetwork = MessageNetwork {
    name: |node| format!("n{}", node.slot()),
    services: |_seed| vec![Box::new(Echo)],
};

#[expect(clippy::disallowed_methods, reason = "messages are late by the host's clock")]
fn router(folder: &Path) -> Arc<Router> {
    Router::new((NETWORK, MessageLatency::default()), 2, (Seed(1), Instant::now()), folder).unwrap()
}

/// Inbox of a node that has answered `init`.
fn named_node(router: &Router, name: &str) -> mpsc::Receiver<Vec<u8>> {
    let (_, inbox) = router.register(name);
    router.state().inboxes.early.remove(name);
    inbox
}

fn ask(router: &Router, dest: &str, id: u32) {
    let line = json!({ "src": "c1", "dest": dest, "body": { "type": "read", "msg_id": id } });
    router.send_from_client(&Envelope::parse(&line.to_string()).unwrap()).unwrap();
}

fn received(inbox: &mut mpsc::Receiver<Vec<u8>>) -> Option<Body> {
    let message: Body = serde_json::from_slice(&inbox.try_recv().ok()?).unwrap();
    message["body"].as_object().cloned()
}

#[tokio::test]
async fn messages_reach_nodes_clients_and_services() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let mut node = named_node(&router, "n1");
    let (_, mut client) = router.register("c1");
    ask(&router, "n1", 4);
    assert_eq!(received(&mut node).unwrap()["msg_id"], 4);
    let reply = br#"{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":4}}"#;
    router.send_from_node(NodeId(2), reply).unwrap();
    assert_eq!(received(&mut client).unwrap()["type"], "read_ok");
    let asked = br#"{"src":"n1","dest":"echo","body":{"type":"x","msg_id":9,"what":[1]}}"#;
    router.send_from_node(NodeId(2), asked).unwrap();
    let answer = received(&mut node).unwrap();
    assert_eq!((&answer["in_reply_to"], &answer["what"]), (&json!(9), &json!([1])));
    router.close();
    let log = std::fs::read_to_string(folder.path().join(MESSAGE_FILE)).unwrap();
    assert_eq!(log.lines().count(), 4, "{log}");
}

#[tokio::test]
async fn a_request_to_a_node_without_a_process_fails_for_certain() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let (_, mut client) = router.register("c1");
    let (number, _gone) = router.register("n0");
    router.remove("n0", number);
    ask(&router, "n0", 4);
    let error = received(&mut client).unwrap();
    assert_eq!((&error["code"], &error["in_reply_to"]), (&json!(1), &json!(4)));
}

#[tokio::test]
async fn a_node_hears_others_only_after_it_knows_its_name() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let (_, mut node) = router.register("n1");
    let gossip = br#"{"src":"n0","dest":"n1","body":{"type":"gossip"}}"#;
    router.send_from_node(NodeId(1), gossip).unwrap();
    let (_, mut client) = router.register("c1");
    ask(&router, "n1", 4);
    assert_eq!(received(&mut node), None);
    assert_eq!(received(&mut client).unwrap()["code"], 1);
    let named = br#"{"src":"n1","dest":"c1","body":{"type":"init_ok","in_reply_to":1}}"#;
    router.send_from_node(NodeId(2), named).unwrap();
    assert_eq!(received(&mut node).unwrap()["type"], "gossip");
}

#[tokio::test]
async fn a_node_can_pass_on_the_request_of_a_client() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let (_, mut client) = router.register("c3");
    let asked = br#"{"src":"c3","dest":"echo","body":{"type":"x","msg_id":9,"what":1}}"#;
    router.send_from_node(NodeId(1), asked).unwrap();
    assert_eq!(received(&mut client).unwrap()["to"], "c3");
}

#[tokio::test]
async fn cuts_lose_messages_that_were_sent_before() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let mut node = named_node(&router, "n0");
    let link = Link { from: LinkEnd::Harness, to: LinkEnd::Node(NodeId(1)) };
    let delay = PacketFault { delay: Nanos::from_millis(5), ..PacketFault::CLEAR };
    router.set(&[(link, LinkState::under(LinkFault::Packet(delay)))]);
    ask(&router, "n0", 1);
    router.set(&[(link, LinkState::under(LinkFault::Reset))]);
    ask(&router, "n0", 2);
    while router.state().delayed.next_due().is_some() {
        tokio::task::yield_now().await;
    }
    assert_eq!(received(&mut node), None);
    router.clear();
    ask(&router, "n0", 3);
    assert_eq!(received(&mut node).unwrap()["msg_id"], 3);
    assert_eq!(router.counters(&[link]).cut, 1);
}

#[tokio::test]
async fn wrong_names_are_explained() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let error = |line: &str| router.send_from_node(NodeId(1), line.as_bytes()).unwrap_err();
    let strange = error(r#"{"src":"n0","dest":"n7","body":{"type":"gossip"}}"#);
    assert_eq!(strange, "there is no n7; nodes are n0, n1, services are echo: gossip");
    router.send_from_node(NodeId(1), br#"{"src":"n1","dest":"n0"}"#).unwrap();
    for strange in ["n2", "c9"] {
        let line = format!(r#"{{"src":"{strange}","dest":"n0","body":{{"type":"gossip"}}}}"#);
        let expected = format!("src must be n0, the node's own id, not {strange}: gossip");
        assert_eq!(error(&line), expected);
    }
}

/// Router with a latency of 100 ms, and the inbox of its node n1.
#[expect(clippy::disallowed_methods, reason = "the test's clock is paused")]
fn slow_router(folder: &Path) -> (Arc<Router>, mpsc::Receiver<Vec<u8>>) {
    let latency = MessageLatency::default().with("latency", "100").unwrap();
    let router = Router::new((NETWORK, latency), 2, (Seed(1), Instant::now()), folder).unwrap();
    let (_, node) = router.register("n1");
    let named = br#"{"src":"n1","dest":"c1","body":{"type":"init_ok"}}"#;
    router.send_from_node(NodeId(2), named).unwrap();
    (router, node)
}

#[tokio::test(start_paused = true)]
async fn latency_delays_only_servers_and_keeps_their_order() {
    let folder = tempfile::tempdir().unwrap();
    let (router, mut node) = slow_router(folder.path());
    let asked = br#"{"src":"n1","dest":"echo","body":{"what":1}}"#;
    router.send_from_node(NodeId(2), asked).unwrap();
    let body = r#"{"z": 1.50, "a":340282366920938463463374607431768211455}"#;
    for _ in 0..3 {
        let line = format!(r#"{{"body":{body},"dest":"n1","src":"n0","id":77}}"#);
        router.send_from_node(NodeId(1), line.as_bytes()).unwrap();
    }
    ask(&router, "n1", 4);
    assert_eq!(received(&mut node).unwrap()["msg_id"], 4);
    for id in 2..5 {
        let line = String::from_utf8(node.recv().await.unwrap()).unwrap();
        assert_eq!(line.trim(), format!(r#"{{"id":{id},"src":"n0","dest":"n1","body":{body}}}"#));
        assert!((100..103).contains(&router.now().as_millis()));
    }
    node.recv().await.unwrap();
    assert!((200..206).contains(&router.now().as_millis()));
    let link = Link { from: LinkEnd::Node(NodeId(1)), to: LinkEnd::Node(NodeId(2)) };
    assert_eq!(router.counters(&[link]).delayed, 0, "latency is no fault");
}

#[tokio::test]
async fn a_full_log_drops_bodies_and_then_lines_but_counts_everything() {
    let folder = tempfile::tempdir().unwrap();
    let router = router(folder.path());
    let _node = named_node(&router, "n1");
    for bytes in [0, BODIES_BYTES_MAX, FILE_BYTES_MAX - 1, FILE_BYTES_MAX] {
        router.state().log.bytes = bytes;
        ask(&router, "n1", 4);
    }
    router.close();
    let read = |name| std::fs::read_to_string(folder.path().join(name)).unwrap();
    let parse = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
    let bodies: Vec<_> = read(MESSAGE_FILE).lines().map(|it| parse(it)["body"].clone()).collect();
    assert_eq!(bodies, [json!({ "type": "read", "msg_id": 4 }), json!(null)]);
    assert_eq!(parse(&read(TRAFFIC_FILE))["clients"], json!({ "sent": 4, "received": 4 }));
}
