//! Paths between nodes that no fault of a link reaches.

use std::fmt;
use std::os::unix::fs::FileTypeExt;

use serde::{Deserialize, Serialize};
use tribunal_history::{Link, LinkEnd, NodeId};

use crate::Ledger;
use crate::commands::shared_here;

/// Largest number of entries of the shared folder among which sockets are looked for.
const ENTRIES_MAX: usize = 10_000;

/// Path that nodes have used, and that a cut leaves open.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Bypass {
    /// Kind of the path.
    pub path: BypassPath,
    /// Node that has dialled or sent; `None` if the cluster cannot tell.
    pub from: Option<NodeId>,
    /// Node that has listened; `None` if the cluster cannot tell.
    pub to: Option<NodeId>,
}

/// Kind of a [`Bypass`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BypassPath {
    /// TCP to the address that a node binds for the port with this name.
    BoundAddress(String),
    /// TCP to a port that has no proxy.
    OtherPort(u16),
    /// UDP to this port.
    Udp(u16),
    /// Unix socket with this name.
    Unix(String),
}

impl Bypass {
    /// Largest number of bypasses that a cluster keeps.
    pub const KEPT_MAX: usize = 100;

    /// Whether it may join the two nodes of this link, in either direction.
    pub fn joins(&self, link: Link) -> bool {
        let (LinkEnd::Node(one), LinkEnd::Node(other)) = (link.from, link.to) else { return false };
        [self.from, self.to].into_iter().flatten().all(|node| node == one || node == other)
    }

    /// Advice that closes the path.
    pub fn remedy(&self) -> String {
        match &self.path {
            BypassPath::BoundAddress(port) => {
                format!("let the nodes announce and dial {{address.{port}}}, not {{listen.{port}}}")
            }
            BypassPath::OtherPort(_) => {
                "name that port in `ports` and dial its {address.…}".to_owned()
            }
            BypassPath::Udp(_) => {
                "the proxies carry no UDP, so let the nodes talk by TCP".to_owned()
            }
            BypassPath::Unix(_) => "no cluster cuts Unix sockets: let the nodes talk by TCP, \
                                    and keep a node's own sockets under {data}"
                .to_owned(),
        }
    }

    /// The sockets in the folder that all nodes of a run share. Only a world sees who uses them.
    pub fn in_shared_folder(ledger: &Ledger) -> Vec<Bypass> {
        let shared = shared_here(ledger);
        let mut folders = vec![shared.clone()];
        let mut entries_left = ENTRIES_MAX;
        let mut found = Vec::new();
        while let Some(folder) = folders.pop() {
            let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
            for entry in entries.take(entries_left) {
                entries_left -= 1;
                let Ok(kind) = entry.file_type() else { continue };
                let path = entry.path();
                if kind.is_socket() {
                    let name = path.strip_prefix(&shared).unwrap_or(&path).display();
                    let path = BypassPath::Unix(format!("{{shared}}/{name}"));
                    found.push(Bypass { path, from: None, to: None });
                } else if kind.is_dir() {
                    folders.push(path);
                }
            }
        }
        found.sort();
        found.truncate(Bypass::KEPT_MAX);
        found
    }
}

impl fmt::Display for Bypass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.from, self.to) {
            (Some(from), Some(to)) => write!(f, "{from} reaches {to}")?,
            (_, Some(to)) => write!(f, "{to} is reached")?,
            (_, None) => f.write_str("any node can reach another")?,
        }
        match &self.path {
            BypassPath::BoundAddress(port) => write!(f, " at its bound address of port '{port}'"),
            BypassPath::OtherPort(port) => write!(f, " on TCP port {port}, which has no proxy"),
            BypassPath::Udp(port) => write!(f, " on UDP port {port}"),
            BypassPath::Unix(name) => write!(f, " through the Unix socket {name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_end_may_be_any_node() {
        let joins = |from: Option<u16>, to: Option<u16>| {
            let bypass =
                Bypass { path: BypassPath::Udp(1), from: from.map(NodeId), to: to.map(NodeId) };
            assert!(!bypass.joins(Link::requests(NodeId(1))));
            bypass.joins(Link::between(NodeId(1), NodeId(2)))
        };
        assert!(joins(Some(2), Some(1)) && joins(None, Some(1)) && joins(None, None));
        assert!(!joins(Some(1), Some(3)) && !joins(None, Some(3)));
    }
}
