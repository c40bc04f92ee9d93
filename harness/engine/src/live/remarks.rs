//! Remarks of clients on their way to the history. The run sees them only as observations,
//! because no outcome may depend on them.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tribunal_cluster::{DriverEvent, Entry};
use tribunal_history::{Check, NodeId, OpId, Outcome, ProcessId, Value};
use tribunal_systems::Remark;

use super::Driver;

/// Limit of characters of an error in the history.
const ERROR_CHARS_MAX: usize = 300;

type Posted = (OpId, ProcessId, Remark);

/// Remark in the form in which the history stores it.
#[derive(Default)]
pub(super) struct Details {
    pub(super) error_text: Option<String>,
    pub(super) answered_by: Option<NodeId>,
    pub(super) is_given_up: bool,
    pub(super) partial_result: Option<Value>,
}

/// Remarks whose outcomes wait in the driver's inbox: at most one for each client.
#[derive(Clone, Default)]
pub(super) struct Mailbox(Arc<Mutex<Vec<Posted>>>);

impl Mailbox {
    fn posted(&self) -> MutexGuard<'_, Vec<Posted>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores a remark. Call it before sending the outcome.
    pub(super) fn post(&self, id: OpId, process: ProcessId, remark: Remark) {
        if remark != Remark::default() {
            self.posted().push((id, process, remark));
        }
    }
}

/// The driver's side of the remarks.
#[derive(Default)]
pub(super) struct Remarks {
    pub(super) mailbox: Mailbox,
    /// Remark of the event that the driver is handling.
    current: Option<Posted>,
    /// First name that a client gave and no node has.
    stranger: Option<String>,
}

impl Remarks {
    /// Fetches the remark that belongs to an event.
    pub(super) fn fetch(&mut self, event: &DriverEvent) {
        self.current = None;
        if let DriverEvent::Completed { id, .. } = event {
            let mut posted = self.mailbox.posted();
            self.current =
                posted.iter().position(|it| it.0 == *id).map(|at| posted.swap_remove(at));
        }
    }

    /// Warning for the health of the run, if a client named an unknown node.
    pub(super) fn row(&self) -> Option<Check> {
        Some(Check {
            name: "answered_by names a node".into(),
            passed: Some(false),
            figure: self.stranger.clone()?,
            remedy: "let the client give a node's name, such as n1, or its endpoint".into(),
            shared: false,
        })
    }
}

impl Driver {
    /// Details of `entry`, if it is a completion with a remark.
    pub(super) fn remark_on(&mut self, entry: &Entry) -> Option<Details> {
        let Entry::Complete { process, outcome, .. } = entry else { return None };
        let (_, _, remark) = self.remarks.current.take_if(|it| it.1 == *process)?;
        let node = remark.answered_by.and_then(|name| {
            let node = named(&name, self.nodes, &|node| self.endpoint(node));
            if node.is_none() && self.remarks.stranger.is_none() {
                self.remarks.stranger = Some(self.storable(&name));
            }
            node
        });
        let text = remark.error_text.filter(|_| !matches!(outcome, Outcome::Ok(_)));
        Some(Details {
            error_text: text.map(|it| self.storable(&it)).filter(|it| !it.is_empty()),
            answered_by: node,
            is_given_up: remark.is_given_up,
            partial_result: remark.partial_result.map(|it| self.masking.result(it)),
        })
    }

    /// Masks first, because a part of a secret is not recognised.
    fn storable(&self, text: &str) -> String {
        let masked = self.masking.text(text);
        let mut characters = masked.trim().chars();
        let mut kept: String = characters.by_ref().take(ERROR_CHARS_MAX).collect();
        kept.extend(characters.next().map(|_| '…'));
        kept
    }
}

/// Node with this name or endpoint, or the only one with this IP address.
fn named(name: &str, nodes: u16, endpoint: &dyn Fn(NodeId) -> SocketAddr) -> Option<NodeId> {
    let only = |fits: &dyn Fn(SocketAddr) -> bool| {
        let mut found = NodeId::all(nodes).filter(|node| fits(endpoint(*node)));
        found.next().filter(|_| found.next().is_none())
    };
    match (name.parse::<SocketAddr>(), name.parse::<IpAddr>()) {
        (Ok(address), _) => {
            only(&|it| it == address).or_else(|| only(&|it| it.ip() == address.ip()))
        }
        (_, Ok(ip)) => only(&|it| it.ip() == ip),
        _ => name.parse().ok().filter(|node: &NodeId| node.0 <= nodes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_found_by_its_name_or_an_unambiguous_address() {
        let endpoint = |node: NodeId| SocketAddr::from(([127, 0, 0, node.0.min(2) as u8], node.0));
        let find = |name| named(name, 3, &endpoint).map(|node| node.0);
        assert_eq!(
            ["n2", "127.0.0.2:3", "127.0.0.1", "127.0.0.1:9"].map(find),
            [2, 3, 1, 1].map(Some)
        );
        assert_eq!(["n4", "n0", "", "127.0.0.2", "127.0.0.2:9"].map(find), [None; 5]);
    }
}
