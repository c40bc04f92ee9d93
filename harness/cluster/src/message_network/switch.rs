//! The way of each message from its sender to its receiver. The caller gives the time.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tokio::sync::mpsc::error::TrySendError;
use tribunal_history::{Action, Link, LinkEnd, Message, MessageFate, Nanos, NodeId, Seed};

use super::envelope::Envelope;
use super::inboxes::{INBOX_MAX, Inboxes};
use super::link::MessageLink;
use super::message_log::MessageLog;
use super::transfer::{DelayQueue, Request, Transfer, is_client};
use super::{Body, MessageLatency, MessageNetwork, MessageService, json_text, parse_json};
use crate::LinkState;
use crate::observations::Observations;

/// Error code for a request to a node that is not running. The request certainly had no effect.
const NODE_NOT_FOUND: u64 = 1;

/// State of a message network.
pub(super) struct Switch {
    /// Names of the nodes in messages, in order.
    pub(super) names: Vec<String>,
    pub(super) nodes: BTreeMap<String, NodeId>,
    services: BTreeMap<&'static str, Box<dyn MessageService>>,
    latency: MessageLatency,
    pub(super) inboxes: Inboxes,
    pub(super) links: BTreeMap<Link, MessageLink>,
    pub(super) delayed: DelayQueue,
    pub(super) log: MessageLog,
    /// Whether a node has sent a message to another.
    pub(super) have_nodes_talked: bool,
    pub(super) listener: Option<Observations>,
    is_closed: bool,
}

impl Switch {
    pub(super) fn new(
        (network, latency): (MessageNetwork, MessageLatency),
        nodes: u16,
        seed: Seed,
        log: MessageLog,
    ) -> Switch {
        let ends: Vec<LinkEnd> =
            NodeId::all(nodes).map(LinkEnd::Node).chain([LinkEnd::Harness]).collect();
        let pairs = ends.iter().flat_map(|from| ends.iter().map(|to| (*from, *to)));
        let link = |(from, to)| {
            let link = Link { from, to };
            (link, MessageLink::new(seed.child(&link.to_string())))
        };
        let services = (network.services)(seed.child("services"));
        let names: Vec<String> = NodeId::all(nodes).map(network.name).collect();
        Switch {
            inboxes: Inboxes::new(&names),
            nodes: names.iter().cloned().zip(NodeId::all(nodes)).collect(),
            names,
            services: services.into_iter().map(|service| (service.name(), service)).collect(),
            latency,
            links: pairs.map(link).collect(),
            delayed: DelayQueue::default(),
            log,
            have_nodes_talked: false,
            listener: None,
            is_closed: false,
        }
    }

    /// Routes a message that a node printed.
    ///
    /// # Errors
    /// If it names a sender or receiver that does not exist.
    pub(super) fn send_from_node(
        &mut self,
        now: Nanos,
        node: NodeId,
        envelope: &Envelope<'_>,
    ) -> Result<(), String> {
        let (own, src) = (&self.names[node.slot()], &*envelope.src);
        // Some programs pass a request on to their leader under the name of its first sender.
        let exists = src == own
            || self.nodes.contains_key(src)
            || self.services.contains_key(src)
            || self.inboxes.clients.contains(src);
        if !exists {
            let label = envelope.label();
            return Err(format!("src must be {own}, the node's own id, not {src}: {label}"));
        }
        self.send(now, LinkEnd::Node(node), envelope)?;
        // So far the only request of a client was `init`, and any answer but an error accepts it.
        let has_name = || is_client(&envelope.dest) && envelope.kind() != "error";
        if !self.inboxes.early.is_empty() && has_name() {
            let early = self.inboxes.early.remove(&self.names[node.slot()]).unwrap_or_default();
            early.into_iter().for_each(|transfer| self.deliver(now, transfer));
        }
        Ok(())
    }

    /// Routes a message.
    ///
    /// # Errors
    /// If it names a receiver that does not exist.
    pub(super) fn send(
        &mut self,
        now: Nanos,
        from: LinkEnd,
        envelope: &Envelope<'_>,
    ) -> Result<(), String> {
        if self.is_closed {
            return Ok(());
        }
        let mut transfer = self.transfer(now, from, envelope)?;
        self.log.traffic.count_sent(&transfer, &envelope.kind());
        let to = transfer.link.to;
        self.have_nodes_talked |= from != to && ![from, to].contains(&LinkEnd::Harness);
        if let (Some(listener), LinkEnd::Node(from), LinkEnd::Node(to)) = (&self.listener, from, to)
            && from != to
        {
            listener.add(from, Action::Sends, envelope.kind().as_bytes(), Some(to));
        }
        let link = self.links.get_mut(&transfer.link).expect("invariant: all ends have links");
        if !transfer.involves_client() {
            transfer.latency = self.latency.draw(&mut link.latencies);
        }
        let is_reply = envelope.field("in_reply_to").is_some();
        let [delay, delay_of_copy] = match transfer.is_exempt {
            true => [Some(Nanos::ZERO), None],
            false => link.send(now, transfer.line.len() as u64, is_reply),
        };
        if let Some(delay) = delay_of_copy {
            let mut copy = transfer.clone();
            (copy.message.fate, copy.request) = (MessageFate::Repeated, None);
            self.deliver_after(now, delay, copy);
        }
        match delay {
            Some(delay) => self.deliver_after(now, delay, transfer),
            None => self.log.add(&mut transfer, MessageFate::Lost, None),
        }
        Ok(())
    }

    /// Finds the receiver of a message, and gives the message its id.
    fn transfer(
        &self,
        sent: Nanos,
        from: LinkEnd,
        envelope: &Envelope<'_>,
    ) -> Result<Transfer, String> {
        let (src, dest, mut label) = (&*envelope.src, &*envelope.dest, envelope.label());
        let receiver = self.nodes.get(dest).copied();
        let sender = match from {
            LinkEnd::Node(node) => Some(node),
            LinkEnd::Harness => None,
        };
        let service = [(receiver, dest), (sender, src)].into_iter().find_map(|(node, name)| {
            (node.is_none() && self.services.contains_key(name)).then_some(name)
        });
        let request = if service == Some(dest) {
            let body = parse_json(envelope.body.as_bytes());
            let body = body.map_err(|error| format!("{dest} cannot read {label}: {error}"))?;
            Some(Request::ToService(body))
        } else if receiver.is_none() && !is_client(dest) {
            let services = self.services.keys().copied().collect::<Vec<_>>().join(", ");
            let nodes = self.names.join(", ");
            return Err(format!(
                "there is no {dest}; nodes are {nodes}, services are {services}: {label}"
            ));
        } else {
            let id = envelope.field("msg_id").filter(|_| sender.is_none() && service.is_none());
            id.map(|id| Request::OfClient(id.to_owned()))
        };
        if let Some(service) = service {
            label = format!("{service}: {label}");
        }
        // Faults must not stop the messages by which a node learns its name, because every start
        // needs them.
        let is_introduction =
            sender.and(receiver).is_none() && ["init", "init_ok"].contains(&&*envelope.kind());
        let (ended, term, fate) = (None, None, MessageFate::Came);
        Ok(Transfer {
            message: Message { from: sender, to: receiver, sent, ended, label, term, fate },
            link: Link { from, to: receiver.map_or(LinkEnd::Harness, LinkEnd::Node) },
            src: src.to_owned(),
            dest: dest.to_owned(),
            line: Envelope::line(self.log.traffic.next_id(), src, dest, envelope.body),
            body_bytes: envelope.body.len(),
            request,
            latency: Nanos::ZERO,
            is_exempt: is_introduction || service.is_some(),
        })
    }

    /// Delivers a message after its latency and the `delay` of faults.
    fn deliver_after(&mut self, now: Nanos, delay: Nanos, mut transfer: Transfer) {
        match delay + transfer.latency {
            Nanos::ZERO => self.deliver(now, transfer),
            _ if self.delayed.is_full() => self.log.add_overflowed(&mut transfer),
            delay => self.delayed.push(now + delay, transfer),
        }
    }

    /// Delivers the delayed messages whose time has come.
    pub(super) fn deliver_due(&mut self, now: Nanos) {
        while let Some(transfer) = self.delayed.pop(now) {
            self.deliver(now, transfer);
        }
    }

    fn deliver(&mut self, now: Nanos, mut transfer: Transfer) {
        if transfer.message.from.is_some()
            && let Some(early) = self.inboxes.early.get_mut(&transfer.dest)
        {
            return match early.len() < INBOX_MAX {
                true => early.push(transfer),
                false => self.log.add_overflowed(&mut transfer),
            };
        }
        // A message that was under way when the link was cut does not arrive.
        if !transfer.is_exempt && self.links.get(&transfer.link).is_some_and(MessageLink::is_cut) {
            return self.log.add(&mut transfer, MessageFate::Lost, Some(now));
        }
        let (request, fate) = (transfer.request.take(), transfer.message.fate);
        if let Some(Request::ToService(body)) = &request {
            self.log.add(&mut transfer, fate, Some(now));
            return self.serve(now, &transfer, body);
        }
        // For clients, a node runs only when it knows its name.
        let is_open = transfer.is_exempt || !self.inboxes.early.contains_key(&transfer.dest);
        match self
            .inboxes
            .open
            .get(&transfer.dest)
            .filter(|_| is_open)
            .map(|(_, inbox)| inbox.try_reserve())
        {
            Some(Ok(place)) => {
                self.log.add(&mut transfer, fate, Some(now));
                place.send(transfer.line);
            }
            Some(Err(TrySendError::Full(()))) => self.log.add_overflowed(&mut transfer),
            Some(Err(TrySendError::Closed(()))) | None => {
                self.log.add(&mut transfer, MessageFate::Lost, Some(now));
                if let Some(Request::OfClient(id)) = request {
                    self.refuse(&transfer, &id);
                }
            }
        }
    }

    /// Tells a client that the node of its request `id` is not running. No node sent this answer,
    /// so it is neither counted nor logged.
    fn refuse(&self, Transfer { src, dest, .. }: &Transfer, id: &str) {
        let Some((_, inbox)) = self.inboxes.open.get(src) else { return };
        let text = json!(format!("{dest} is not running"));
        let body = format!(
            r#"{{"type":"error","in_reply_to":{id},"code":{NODE_NOT_FOUND},"text":{text}}}"#
        );
        let _ = inbox.try_send(Envelope::line(self.log.traffic.next_id(), dest, src, &body));
    }

    /// Lets a service answer a request that has arrived.
    fn serve(&mut self, now: Nanos, Transfer { src, dest, .. }: &Transfer, request: &Body) {
        // Two services would answer each other without end.
        if self.services.contains_key(src.as_str()) {
            return;
        }
        let Some(service) = self.services.get_mut(dest.as_str()) else { return };
        let mut answer = service.answer(src, request);
        if let Some(id) = request.get("msg_id") {
            answer.insert("in_reply_to".into(), id.clone());
        }
        let line = Envelope::line(0, dest, src, &json_text(&Value::Object(answer)));
        if let Ok(reply) = Envelope::parse(&String::from_utf8_lossy(&line)) {
            let _ = self.send(now, LinkEnd::Harness, &reply);
        }
    }

    /// Sets the states of links. If a limit of the bandwidth ends, messages no longer wait for it.
    pub(super) fn set(&mut self, now: Nanos, changes: &[(Link, LinkState)]) {
        let mut freed = BTreeSet::new();
        for (link, new) in changes {
            if self.links.get_mut(link).is_some_and(|it| it.set(*new)) {
                freed.insert(*link);
            }
        }
        self.delayed.release(&freed);
        self.deliver_due(now);
    }

    /// Ends all registrations and finishes the log. Later messages are ignored.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.inboxes.open.clear();
        while let Some(mut transfer) = self.delayed.pop(Nanos::MAX) {
            self.log.add(&mut transfer, MessageFate::UnderWay, None);
        }
        self.log.finish();
    }
}
