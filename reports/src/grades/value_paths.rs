//! Follows the values of a set through the messages: who told whom, and what was lost.
//!
//! The harness does not know what messages mean. A message *carries* a value if its body has that
//! number and its sender had been told the value.

use tribunal_history::{Message, MessageFate, Nanos, NodeId};

use super::integers::for_each_integer;
use super::stability::{Element, Stability};
use crate::text::{clean, counted, listed, seconds, thousands};

/// Maximum product of the numbers of followed values and of servers.
const RECEIPTS_MAX: usize = 32_000;
/// Maximum number of nodes.
const NODES_MAX: u16 = 64;
/// Maximum number of services.
const SERVICES_MAX: usize = 4;
/// Maximum number of types of messages. Others have no name.
const TYPES_MAX: usize = 64;
/// Maximum number of servers that a sentence lists.
const LISTED_MAX: usize = 10;

/// A message that carried a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Carrier {
    /// Position of the sender in [`ValuePaths::servers`].
    pub(super) from: usize,
    /// Position of the type in [`ValuePaths::types`].
    pub(super) kind: usize,
    pub(super) sent: Nanos,
    pub(super) ended: Nanos,
}

/// Messages with one value to one server.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Receipt {
    /// The first that arrived. At the value's origin it is the client's, and has the node itself
    /// as its sender.
    pub(super) told: Option<Carrier>,
    pub(super) hops: u64,
    pub(super) sent: u64,
    /// Number of those that were lost before one arrived, and the first of them.
    pub(super) lost: u64,
    pub(super) first_lost: Option<Carrier>,
}

/// A value, with a receipt for each server.
#[derive(Debug)]
pub(super) struct ValuePath {
    pub(super) element: Element,
    pub(super) receipts: Vec<Receipt>,
}

/// Paths of the values that matter most.
#[derive(Debug, Default)]
pub(super) struct ValuePaths {
    /// The value of a violation, then missing values, then the others from the slowest.
    pub(super) paths: Vec<ValuePath>,
    /// Names of the nodes, and then of the services that they used.
    pub(super) servers: Vec<String>,
    pub(super) nodes: usize,
    pub(super) types: Vec<String>,
    /// Time from which the log has no bodies.
    pub(super) blind_from: Option<Nanos>,
    /// End of the last operation.
    until: Nanos,
    /// Position in `paths` of each value.
    places: Vec<u32>,
}

impl ValuePaths {
    pub(super) fn new(
        nodes: u16,
        stability: &Stability,
        blamed: Option<usize>,
        until: Nanos,
    ) -> ValuePaths {
        let nodes = NodeId::all(nodes.min(NODES_MAX));
        let servers: Vec<_> = nodes.map(|node| node.to_string()).collect();
        let mut all = ValuePaths { nodes: servers.len(), servers, until, ..ValuePaths::default() };
        let (elements, room) = (&stability.elements, RECEIPTS_MAX / (all.nodes + SERVICES_MAX));
        let mut chosen: Vec<_> = elements.iter().filter(|it| Some(it.value) == blamed).collect();
        chosen.extend(elements.iter().filter(|it| it.lacking != 0).take(room / 2));
        // Explanations name the values at these percentiles.
        chosen.extend([100, 99, 95, 50].iter().filter_map(|it| stability.percentile(*it)));
        for element in chosen.into_iter().chain(elements.iter().rev()) {
            let (from, sent) = (element.origin.0.slot(), element.origin.1);
            if all.paths.len() < room && all.path(element.value).is_none() && from < all.nodes {
                let mut receipts = vec![Receipt::default(); all.nodes + SERVICES_MAX];
                receipts[from].told = Some(Carrier { from, kind: TYPES_MAX, sent, ended: sent });
                all.places.resize(all.places.len().max(element.value + 1), u32::MAX);
                all.places[element.value] = all.paths.len() as u32;
                all.paths.push(ValuePath { element: element.clone(), receipts });
            }
        }
        all
    }

    pub(super) fn path(&self, value: usize) -> Option<&ValuePath> {
        self.paths.get(*self.places.get(value)? as usize)
    }

    /// Position of an end of a message; `None` for a client.
    fn server(&mut self, node: Option<NodeId>, name: &str) -> Option<usize> {
        match node {
            Some(node) => Some(node.slot()).filter(|slot| *slot < self.nodes),
            None if name.starts_with('c') => None,
            None => position(&mut self.servers, name, self.nodes + SERVICES_MAX),
        }
    }

    /// Adds a message. Messages come in the order in which they ended.
    pub(super) fn follow(&mut self, message: &Message, content: Option<[&str; 3]>) {
        let (sent, ended) = (message.sent, message.ended.unwrap_or(message.sent));
        let Some([src, dest, body]) = content else {
            self.blind_from.get_or_insert(ended);
            return;
        };
        let ends = (self.server(message.from, src), self.server(message.to, dest));
        let (Some(from), Some(to)) = ends else { return };
        // The label begins with the type, after the name of a service.
        let kind = message.label.split(' ').find(|word| !word.ends_with(':')).unwrap_or_default();
        let kind = position(&mut self.types, kind, TYPES_MAX).unwrap_or(TYPES_MAX);
        let carrier = Carrier { from, kind, sent, ended };
        let (places, paths) = (&self.places[..], &mut self.paths[..]);
        for_each_integer(body.as_bytes(), |value| {
            let Some(place) = places.get(value) else { return };
            let Some(ValuePath { receipts, .. }) = paths.get_mut(*place as usize) else { return };
            let hops = match &receipts[from] {
                Receipt { told: Some(told), hops, .. } if told.ended.0 <= sent.0 => hops + 1,
                _ => return,
            };
            let receipt = &mut receipts[to];
            receipt.sent += 1;
            match message.fate {
                _ if receipt.told.is_some() => {}
                MessageFate::UnderWay => {}
                // No read saw its effect, and the tear-down may have stopped its receiver.
                _ if ended > self.until => {}
                fate if fate.came() => (receipt.told, receipt.hops) = (Some(carrier), hops),
                _ => {
                    receipt.lost += 1;
                    receipt.first_lost.get_or_insert(carrier);
                }
            }
        });
    }

    /// Sentences about the way of a value: to the node that heard it last, and to those that
    /// never did.
    pub(super) fn story(&self, value: usize) -> Vec<String> {
        let Some(ValuePath { element, receipts }) = self.path(value) else { return Vec::new() };
        let mut sentences = Vec::from_iter(self.longest_way(receipts));
        if let Some(from) = self.blind_from
            && receipts[..self.nodes].iter().any(|it| it.told.is_none())
        {
            let from = seconds(from);
            sentences.push(format!("Its way after {from} is not known: the log has no bodies."));
            return sentences;
        }
        let mut groups = [
            ("Every message with it was lost on the way to", Vec::new()),
            ("No message with it was sent to", Vec::new()),
            ("A message with it arrived, but the last read lacks it, at", Vec::new()),
            ("It came in a form that cannot be followed to", Vec::new()),
            ("When the run ended, it was still on the way to", Vec::new()),
        ];
        for (node, receipt) in receipts[..self.nodes].iter().enumerate() {
            let group = match (receipt.told, (element.lacking >> node) & 1 == 1) {
                (None, true) if receipt.sent == 0 => 1,
                (None, true) if receipt.sent == receipt.lost => 0,
                (None, true) => 4,
                (Some(_), true) => 2,
                (None, false) if element.latency.is_some() => 3,
                _ => continue,
            };
            groups[group].1.push(self.servers[node].clone());
        }
        for (words, mut nodes) in groups.into_iter().filter(|it| !it.1.is_empty()) {
            if nodes.len() > LISTED_MAX {
                let more = nodes.split_off(LISTED_MAX - 1).len();
                nodes.push(format!("{more} more"));
            }
            sentences.push(format!("{words} {}.", listed(&nodes)));
        }
        sentences
    }

    /// Sentence about the chain of messages to the node that heard a value last.
    fn longest_way(&self, receipts: &[Receipt]) -> Option<String> {
        let last = (0..self.nodes).max_by_key(|node| receipts[*node].told.map(|it| it.ended))?;
        let hops = Some(receipts[last].hops).filter(|hops| *hops > 0)?;
        let (mut at, mut way) = (last, vec![self.servers[last].clone()]);
        let (mut in_flight, mut lost) = (Nanos::ZERO, 0);
        for _ in 0..hops {
            let told = receipts[at].told?;
            (in_flight, lost) = (in_flight + told.ended.since(told.sent), lost + receipts[at].lost);
            at = told.from;
            way.insert(0, clean(&self.servers[at], 20));
        }
        let waited = receipts[last].told?.ended.since(receipts[at].told?.ended).since(in_flight);
        let [in_flight, waited] = [in_flight, waited].map(|time| thousands(time.as_millis()));
        let lost = match lost {
            0 => String::new(),
            _ => format!(", after {}", counted(lost, "lost message", "lost messages")),
        };
        let (hops, way) = (counted(hops, "hop", "hops"), way.join(" → "));
        Some(format!(
            "It took {hops} ({way}): {in_flight} ms in the network, {waited} ms at nodes{lost}."
        ))
    }
}

/// Position of a name, which is added if it is new and the list has fewer than `most` names.
fn position(names: &mut Vec<String>, name: &str, most: usize) -> Option<usize> {
    let position = names.iter().position(|known| known == name).unwrap_or(names.len());
    if position == names.len() && position < most {
        names.push(name.to_owned());
    }
    (position < most).then_some(position)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_that_outlasts_the_run_is_not_called_lost() {
        let mut element = Element::new(7, (NodeId(1), Nanos(1)), Nanos(2));
        element.lacking = 0b11110;
        let mut paths =
            ValuePaths::new(5, &Stability { elements: vec![element] }, None, Nanos(100));
        for (to, ended, fate) in [
            (2, Some(Nanos(100)), MessageFate::Lost),
            (3, Some(Nanos(101)), MessageFate::Came),
            (4, Some(Nanos(102)), MessageFate::Lost),
            (5, None, MessageFate::UnderWay),
        ] {
            let (from, to, label) = (Some(NodeId(1)), Some(NodeId(to)), "gossip".to_owned());
            let message = Message { from, to, sent: Nanos(3), ended, label, term: None, fate };
            paths.follow(&message, Some(["", "", r#"{"message":7}"#]));
        }
        let lost = "Every message with it was lost on the way to n2.";
        let late = "When the run ended, it was still on the way to n3, n4 and n5.";
        assert_eq!(paths.story(7), [lost, late]);
    }
}
