//! Router of a message network.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tribunal_history::sorted::{SortedMap, SortedSet};
use tribunal_history::{Link, LinkEnd, Message, MessageFate, Nanos, NodeId, Seed};

use super::envelope::Envelope;
use super::link::{MessageCounters, MessageLink};
use super::message_log::MessageLog;
use super::{Body, MessageNetwork, MessageService};
use crate::tasks;
use crate::{ClusterError, LinkState};

/// Maximum number of messages that wait for one receiver. Further ones are lost.
const INBOX_MAX: usize = 16_384;

/// Maximum number of delayed messages. Further ones are lost.
const DELAYED_MAX: usize = 65_536;

/// Error code for a request to a node that is not running. The request certainly had no effect.
const NODE_NOT_FOUND: u64 = 1;

/// Carries all messages between nodes, clients and services.
pub(crate) struct Router {
    /// Names of the nodes in messages, in order.
    names: Vec<String>,
    origin: Instant,
    state: Mutex<State>,
}

struct State {
    /// Registered receivers by name, each with the number of its registration.
    inboxes: SortedMap<String, (u64, mpsc::Sender<Vec<u8>>)>,
    /// Messages from other nodes to a node that has started but does not know its name yet, by this
    /// name. The router delivers them after the node's `init_ok`.
    early: SortedMap<String, Vec<Transfer>>,
    registrations: u64,
    /// Names of all clients that have connected.
    clients: SortedSet<String>,
    services: SortedMap<&'static str, Box<dyn MessageService>>,
    links: SortedMap<Link, MessageLink>,
    log: MessageLog,
    /// Delayed messages by their numbers, which ascend in the order of sending.
    delayed: BTreeMap<u64, Transfer>,
    /// Number of messages that were delayed so far.
    delays: u64,
    /// Whether a node has sent a message to another.
    have_nodes_talked: bool,
}

/// A message in transit.
struct Transfer {
    message: Message,
    link: Link,
    dest: String,
    line: Vec<u8>,
    /// Name of the client and id of its request, if the message is a client's request.
    request: Option<(String, serde_json::Value)>,
    /// Whether the message is exempt from all faults.
    is_exempt: bool,
}

impl Router {
    pub(crate) fn new(
        network: MessageNetwork,
        nodes: u16,
        (seed, origin): (Seed, Instant),
        folder: &Path,
    ) -> Result<Arc<Router>, ClusterError> {
        let seed = seed.child("messages");
        let ends: Vec<LinkEnd> =
            NodeId::all(nodes).map(LinkEnd::Node).chain([LinkEnd::Harness]).collect();
        let pairs = ends.iter().flat_map(|from| ends.iter().map(|to| (*from, *to)));
        let link = |(from, to)| {
            let link = Link { from, to };
            (link, MessageLink::new(seed.child(&link.to_string())))
        };
        let services = (network.services)(seed.child("services"));
        Ok(Arc::new(Router {
            names: NodeId::all(nodes).map(network.name).collect(),
            origin,
            state: Mutex::new(State {
                inboxes: SortedMap::new(),
                early: SortedMap::new(),
                registrations: 0,
                clients: SortedSet::new(),
                services: services.into_iter().map(|service| (service.name(), service)).collect(),
                links: pairs.map(link).collect(),
                log: MessageLog::create(folder)?,
                delayed: BTreeMap::new(),
                delays: 0,
                have_nodes_talked: false,
            }),
        }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now(&self) -> Nanos {
        self.origin.elapsed().into()
    }

    pub(crate) fn have_nodes_talked(&self) -> bool {
        self.state().have_nodes_talked
    }

    /// Name of a node in messages.
    pub(crate) fn name(&self, node: NodeId) -> &str {
        &self.names[node.slot()]
    }

    fn node(&self, name: &str) -> Option<NodeId> {
        let slot = self.names.iter().position(|known| known == name)?;
        Some(NodeId(slot as u16 + 1))
    }

    /// Registers a receiver. Returns the number of the registration, and its messages as lines.
    pub(super) fn register(&self, name: &str) -> (u64, mpsc::Receiver<Vec<u8>>) {
        let (sender, receiver) = mpsc::channel(INBOX_MAX);
        let mut state = self.state();
        state.registrations += 1;
        let number = state.registrations;
        state.inboxes.insert(name.to_owned(), (number, sender));
        if self.node(name).is_some() {
            state.early.insert(name.to_owned(), Vec::new());
        } else {
            state.clients.insert(name.to_owned());
        }
        (number, receiver)
    }

    /// Removes a registration, unless a later one has replaced it.
    pub(super) fn remove(&self, name: &str, number: u64) {
        let mut state = self.state();
        if state.inboxes.get(name).is_some_and(|(current, _)| *current == number) {
            state.inboxes.remove(name);
            state.early.remove(name);
        }
    }

    /// Routes a line that a node printed.
    ///
    /// # Errors
    /// If the line is not a message, or names a wrong sender or receiver.
    pub(super) fn send_from_node(
        self: &Arc<Self>,
        node: NodeId,
        line: &[u8],
    ) -> Result<(), String> {
        let envelope = Envelope::parse(line)?;
        let own = self.name(node);
        // Some programs pass a client's request on to their leader under the client's name.
        if envelope.src != own && !self.state().clients.contains(&envelope.src) {
            return Err(format!(
                "src must be {own}, the node's own id, not {}: {}",
                envelope.src,
                envelope.label()
            ));
        }
        let knows_its_name = envelope.kind() == "init_ok";
        self.route(LinkEnd::Node(node), envelope)?;
        if knows_its_name {
            let early = self.state().early.remove(own).unwrap_or_default();
            early.into_iter().for_each(|transfer| self.deliver(transfer));
        }
        Ok(())
    }

    /// Routes a message of a client.
    ///
    /// # Errors
    /// If the message names a receiver that does not exist.
    pub(super) fn send_from_client(self: &Arc<Self>, envelope: Envelope) -> Result<(), String> {
        self.route(LinkEnd::Harness, envelope)
    }

    fn route(self: &Arc<Self>, from: LinkEnd, envelope: Envelope) -> Result<(), String> {
        let Envelope { src, dest, body } = &envelope;
        let to = match self.node(dest) {
            Some(node) => LinkEnd::Node(node),
            None if dest.starts_with('c') => LinkEnd::Harness,
            None => return self.serve(from, &envelope),
        };
        let line = Envelope::line(src, dest, body);
        let is_reply = envelope.answers().is_some();
        // Faults must not stop the messages by which a node learns its name, because every start
        // needs them.
        let is_exempt = [from, to].contains(&LinkEnd::Harness)
            && ["init", "init_ok"].contains(&envelope.kind());
        let request = (from == LinkEnd::Harness)
            .then(|| Some((src.clone(), body.get("msg_id")?.clone())))
            .flatten();
        let now = self.now();
        let link = Link { from, to };
        let message = self.describe((from, to), &envelope, now);
        let delays = {
            let mut state = self.state();
            state.have_nodes_talked |= from != to && ![from, to].contains(&LinkEnd::Harness);
            let conditions = state.links.get_mut(&link).filter(|_| !is_exempt);
            conditions.map_or([Some(Nanos::ZERO), None], |link| {
                link.send(now, line.len() as u64, is_reply)
            })
        };
        if delays == [None, None] {
            self.log(Message { fate: MessageFate::Lost, ..message });
            return Ok(());
        }
        let first = Transfer { message, link, dest: dest.clone(), line, request, is_exempt };
        if let Some(delay) = delays[1] {
            let copy = Transfer {
                message: Message { fate: MessageFate::Repeated, ..first.message.clone() },
                link,
                dest: first.dest.clone(),
                line: first.line.clone(),
                request: None,
                is_exempt,
            };
            self.deliver_after(delay, copy);
        }
        if let Some(delay) = delays[0] {
            self.deliver_after(delay, first);
        }
        Ok(())
    }

    fn describe(&self, ends: (LinkEnd, LinkEnd), envelope: &Envelope, sent: Nanos) -> Message {
        let node = |end| match end {
            LinkEnd::Node(node) => Some(node),
            LinkEnd::Harness => None,
        };
        let (from, to) = (node(ends.0), node(ends.1));
        let (label, fate) = (envelope.label(), MessageFate::Came);
        Message { from, to, sent, ended: None, label, term: None, fate }
    }

    fn deliver_after(self: &Arc<Self>, delay: Nanos, transfer: Transfer) {
        if delay == Nanos::ZERO {
            return self.deliver(transfer);
        }
        let number = {
            let mut state = self.state();
            if state.delayed.len() == DELAYED_MAX {
                state.log.add(&Message { fate: MessageFate::Lost, ..transfer.message });
                return;
            }
            state.delays += 1;
            let number = state.delays;
            state.delayed.insert(number, transfer);
            number
        };
        let router = Arc::clone(self);
        tasks::spawn(async move {
            sleep(delay.to_duration()).await;
            // A heal may have delivered the message already.
            let transfer = router.state().delayed.remove(&number);
            if let Some(transfer) = transfer {
                router.deliver(transfer);
            }
        });
    }

    fn deliver(self: &Arc<Self>, transfer: Transfer) {
        let now = self.now();
        let mut state = self.state();
        if matches!(transfer.link.from, LinkEnd::Node(_))
            && let Some(early) = state.early.get_mut(&transfer.dest)
        {
            if early.len() < INBOX_MAX {
                return early.push(transfer);
            }
            state.log.add(&Message { fate: MessageFate::Lost, ..transfer.message });
            return;
        }
        let Transfer { message, link, dest, line, request, is_exempt } = transfer;
        // A message that was under way when the link was cut does not arrive.
        if !is_exempt && state.links.get(&link).is_some_and(MessageLink::is_cut) {
            state.log.add(&Message { ended: Some(now), fate: MessageFate::Lost, ..message });
            return;
        }
        let inbox = state.inboxes.get(&dest).map(|(_, inbox)| inbox.clone());
        let came = inbox.as_ref().is_some_and(|inbox| inbox.try_send(line).is_ok());
        let fate = if came { message.fate } else { MessageFate::Lost };
        state.log.add(&Message { ended: Some(now), fate, ..message });
        if let (None, Some((client, id))) = (inbox, request)
            && let Some((_, inbox)) = state.inboxes.get(&client)
        {
            let text = format!("{dest} is not running");
            let error = serde_json::json!({
                "type": "error", "in_reply_to": id, "code": NODE_NOT_FOUND, "text": text,
            });
            let body = error.as_object().cloned().unwrap_or_default();
            let _ = inbox.try_send(Envelope::line(&dest, &client, &body));
        }
    }

    /// Passes a request to a service, whose answer arrives at once.
    fn serve(self: &Arc<Self>, from: LinkEnd, envelope: &Envelope) -> Result<(), String> {
        let Envelope { src, dest, body } = envelope;
        let mut state = self.state();
        let Some(service) = state.services.get_mut(dest.as_str()) else {
            let services: Vec<_> = state.services.keys().copied().collect();
            return Err(format!(
                "there is no {dest}; nodes are {}, services are {}: {}",
                self.names.join(", "),
                services.join(", "),
                envelope.label()
            ));
        };
        let mut answer: Body = service.answer(src, body);
        if let Some(id) = body.get("msg_id") {
            answer.insert("in_reply_to".into(), id.clone());
        }
        let now = self.now();
        let mut message = self.describe((from, LinkEnd::Harness), envelope, now);
        message.label = format!("{dest}: {}", message.label);
        message.ended = Some(now);
        state.log.add(&message);
        let reply = Envelope { src: dest.clone(), dest: src.clone(), body: answer };
        let mut message = self.describe((LinkEnd::Harness, from), &reply, now);
        (message.label, message.ended) = (format!("{dest}: {}", message.label), Some(now));
        let line = Envelope::line(dest, src, &reply.body);
        let inbox = state.inboxes.get(src);
        if inbox.is_none_or(|(_, inbox)| inbox.try_send(line).is_err()) {
            message.fate = MessageFate::Lost;
        }
        state.log.add(&message);
        Ok(())
    }

    fn log(&self, message: Message) {
        self.state().log.add(&message);
    }

    /// Sets the states of links. If a limit of the bandwidth ends, the link's delayed messages
    /// arrive at once.
    pub(super) fn set(self: &Arc<Self>, changes: &[(Link, LinkState)]) {
        let mut state = self.state();
        let mut freed = SortedSet::new();
        for (link, new) in changes {
            if state.links.get_mut(link).is_some_and(|it| it.set(*new)) {
                freed.insert(*link);
            }
        }
        let due: Vec<_> = state.delayed.extract_if(.., |_, it| freed.contains(&it.link)).collect();
        drop(state);
        due.into_iter().for_each(|(_, transfer)| self.deliver(transfer));
    }

    /// Clears the faults of all links.
    pub(super) fn clear(self: &Arc<Self>) {
        let clear = |link: &Link| (*link, LinkState::default());
        let changes: Vec<_> = self.state().links.keys().map(clear).collect();
        self.set(&changes);
    }

    /// Sum of the counters of `links`.
    pub(super) fn counters(&self, links: &[Link]) -> MessageCounters {
        let state = self.state();
        let found = links.iter().filter_map(|link| state.links.get(link));
        found.map(|link| link.counters).fold(MessageCounters::default(), |sum, one| sum + one)
    }

    /// Ends all registrations, and writes the remaining messages to the log file.
    pub(super) fn close(&self) {
        let mut state = self.state();
        state.inboxes.clear();
        state.log.flush();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tribunal_history::{LinkFault, PacketFault};

    use super::*;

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
        Router::new(NETWORK, 2, (Seed(1), Instant::now()), folder).unwrap()
    }

    fn client_request(dest: &str, id: u32) -> Envelope {
        let body = json!({ "type": "read", "msg_id": id });
        let body = body.as_object().cloned().unwrap();
        Envelope { src: "c1".into(), dest: dest.into(), body }
    }

    fn received(inbox: &mut mpsc::Receiver<Vec<u8>>) -> Option<Body> {
        inbox.try_recv().ok().map(|line| Envelope::parse(&line).unwrap().body)
    }

    #[tokio::test]
    async fn messages_reach_nodes_clients_and_services() {
        let folder = tempfile::tempdir().unwrap();
        let router = router(folder.path());
        let (_, mut node) = router.register("n1");
        let (_, mut client) = router.register("c1");
        router.send_from_client(client_request("n1", 4)).unwrap();
        assert_eq!(received(&mut node).unwrap()["msg_id"], 4);
        let reply = br#"{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":4}}"#;
        router.send_from_node(NodeId(2), reply).unwrap();
        assert_eq!(received(&mut client).unwrap()["type"], "read_ok");
        let asked = br#"{"src":"n1","dest":"echo","body":{"type":"x","msg_id":9,"what":[1]}}"#;
        router.send_from_node(NodeId(2), asked).unwrap();
        let answer = received(&mut node).unwrap();
        assert_eq!((&answer["in_reply_to"], &answer["what"]), (&json!(9), &json!([1])));
        router.close();
        let log = std::fs::read_to_string(folder.path().join(super::super::MESSAGE_FILE)).unwrap();
        assert_eq!(log.lines().count(), 4, "{log}");
    }

    #[tokio::test]
    async fn a_request_to_a_node_without_a_process_fails_for_certain() {
        let folder = tempfile::tempdir().unwrap();
        let router = router(folder.path());
        let (_, mut client) = router.register("c1");
        let (number, _gone) = router.register("n0");
        router.remove("n0", number);
        router.send_from_client(client_request("n0", 4)).unwrap();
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
        assert_eq!(received(&mut node), None);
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
        let (_, mut node) = router.register("n0");
        let link = Link { from: LinkEnd::Harness, to: LinkEnd::Node(NodeId(1)) };
        let delay = PacketFault { delay: Nanos::from_millis(5), ..PacketFault::CLEAR };
        router.set(&[(link, LinkState::under(LinkFault::Packet(delay)))]);
        router.send_from_client(client_request("n0", 1)).unwrap();
        router.set(&[(link, LinkState::under(LinkFault::Reset))]);
        router.send_from_client(client_request("n0", 2)).unwrap();
        while !router.state().delayed.is_empty() {
            tokio::task::yield_now().await;
        }
        assert_eq!(received(&mut node), None);
        router.clear();
        router.send_from_client(client_request("n0", 3)).unwrap();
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
        for strange in ["n1", "c9"] {
            let line = format!(r#"{{"src":"{strange}","dest":"n0","body":{{"type":"gossip"}}}}"#);
            let expected = format!("src must be n0, the node's own id, not {strange}: gossip");
            assert_eq!(error(&line), expected);
        }
    }
}
