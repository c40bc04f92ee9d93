//! Notices nodes that talk to each other without the proxies.
//!
//! Without privileges, nothing reports a connection. So a thread looks at the sockets of the nodes
//! again and again, and finds a path of short connections only after it was used some times.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use tribunal_history::NodeId;

use super::socket_diagnosis::lists::{self, InetSocket};
use super::trees::ProcessTrees;
use crate::{Bypass, BypassPath, NamedPort};

/// The thread rests this many times as long as it has looked, so it takes a tenth of a processor.
const REST_FACTOR: u32 = 9;
const REST_MIN: Duration = Duration::from_millis(1);
/// Longest rest. A look seems long if the machine did not run the thread.
const REST_MAX: Duration = Duration::from_millis(100);
/// Time between two looks for new processes, and at all kinds of sockets.
const WHOLE_INTERVAL: Duration = Duration::from_secs(1);
/// First port that Linux gives to sockets which ask for none.
const FIRST_EPHEMERAL_PORT: u16 = 32_768;

/// Node of each socket, by inode.
type Owners = BTreeMap<u64, NodeId>;

/// Watches the nodes of a system whose named ports are behind proxies.
pub(super) struct BypassWatch {
    ports: Vec<NamedPort>,
    trees: Arc<ProcessTrees>,
    found: Mutex<BTreeSet<Bypass>>,
}

impl BypassWatch {
    /// Starts a thread that ends with the watch.
    pub(super) fn start(
        ports: Vec<NamedPort>,
        trees: Arc<ProcessTrees>,
    ) -> std::io::Result<Arc<BypassWatch>> {
        let watch = Arc::new(BypassWatch { ports, trees, found: Mutex::default() });
        let weak = Arc::downgrade(&watch);
        std::thread::Builder::new().name("bypass watch".into()).spawn(move || keep_watch(&weak))?;
        Ok(watch)
    }

    /// The bypasses so far, after a last look.
    pub(super) fn bypasses(&self) -> Vec<Bypass> {
        self.look_at_all();
        self.found.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
    }

    fn look_at_all(&self) -> Owners {
        self.trees.find_new_processes();
        let owners = self.trees.sockets_of_nodes();
        self.look_at_tcp(&owners);
        self.look_at_udp(&owners);
        self.look_at_unix(&owners);
        owners
    }

    /// Asks the kernel about connections only if a node has a new socket, because that takes long.
    fn look_at_new(&self, known: &Owners) -> Owners {
        let owners = self.trees.sockets_of_nodes();
        if owners.keys().any(|inode| !known.contains_key(inode)) {
            self.look_at_tcp(&owners);
            self.look_at_unix(&owners);
        }
        owners
    }

    fn look_at_tcp(&self, owners: &Owners) {
        let owned = |socket: InetSocket| Some((*owners.get(&socket.inode)?, socket));
        let (listeners, connections): (Vec<_>, Vec<_>) =
            lists::tcp().into_iter().filter_map(owned).partition(|(_, it)| it.remote.is_none());
        for (from, connection) in connections {
            let Some(dialled) = connection.remote.filter(|it| self.is_local(*it)) else { continue };
            let takes_it = |listener: &InetSocket| {
                let ip = listener.local.ip();
                listener.local.port() == dialled.port()
                    && (ip.is_unspecified() || ip == dialled.ip())
            };
            let Some((to, _)) = listeners.iter().find(|(to, it)| *to != from && takes_it(it))
            else {
                continue;
            };
            let binds = |port: &&NamedPort| port.nodes.iter().any(|it| it.listen == dialled);
            let path = match self.ports.iter().find(binds) {
                Some(port) => BypassPath::BoundAddress(port.name.clone()),
                None => BypassPath::OtherPort(dialled.port()),
            };
            self.note(Bypass { path, from: Some(from), to: Some(*to) });
        }
    }

    /// Whether an address is one of this machine, without a proxy.
    fn is_local(&self, address: SocketAddr) -> bool {
        let mut places = self.ports.iter().flat_map(|port| &port.nodes);
        address.ip().is_loopback() && places.all(|it| it.address != address)
    }

    /// The kernel does not say who sent a datagram. A socket that a server has bound on purpose is
    /// for its peers, unlike that of a resolver, because clients use the proxies.
    fn look_at_udp(&self, owners: &Owners) {
        for socket in lists::udp() {
            let Some(to) = owners.get(&socket.inode) else { continue };
            let mut places = self.ports.iter().flat_map(|port| &port.nodes);
            let is_server = socket.local.port() < FIRST_EPHEMERAL_PORT
                || places.any(|it| it.listen.ip() == socket.local.ip());
            if is_server && socket.remote.is_none() && socket.has_received {
                let path = BypassPath::Udp(socket.local.port());
                self.note(Bypass { path, from: None, to: Some(*to) });
            }
        }
    }

    fn look_at_unix(&self, owners: &Owners) {
        for connection in lists::unix() {
            let [from, to] = [connection.caller, connection.called].map(|it| owners.get(&it));
            if from.zip(to).is_some_and(|(from, to)| from != to) {
                let path = BypassPath::Unix(connection.name);
                self.note(Bypass { path, from: from.copied(), to: to.copied() });
            }
        }
    }

    fn note(&self, bypass: Bypass) {
        let mut found = self.found.lock().unwrap_or_else(PoisonError::into_inner);
        if found.len() < Bypass::KEPT_MAX {
            found.insert(bypass);
        }
    }
}

fn keep_watch(watch: &Weak<BypassWatch>) {
    let mut known = Owners::new();
    let mut next_whole = Instant::now();
    while let Some(watch) = watch.upgrade() {
        let began = Instant::now();
        if began >= next_whole {
            known = watch.look_at_all();
            next_whole = began + WHOLE_INTERVAL;
        } else {
            known = watch.look_at_new(&known);
        }
        drop(watch);
        std::thread::park_timeout((began.elapsed() * REST_FACTOR).clamp(REST_MIN, REST_MAX));
    }
}
