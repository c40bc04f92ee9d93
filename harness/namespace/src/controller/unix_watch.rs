//! Notices nodes that connect to each other's Unix sockets, which no rule of a network stops.
//!
//! Linux lists both ends of such a connection in the network of the caller, and the accepted end
//! has the path of the listener.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tribunal_cluster::{Bypass, BypassPath};
use tribunal_history::NodeId;

/// Time between two looks. A look at three nodes takes about a tenth of a millisecond.
const INTERVAL: Duration = Duration::from_millis(10);
/// Largest number of paths that are kept for each node, of listeners and of connections.
const PATHS_MAX: usize = 1_000;
/// Flag of a listener, and state of a connection, as `/proc/net/unix` writes them.
const LISTENS: &str = "00010000";
const CONNECTED: &str = "03";

/// Watches the Unix sockets in the networks of the nodes.
pub(super) struct UnixWatch(Mutex<Vec<Seen>>);

/// Paths that the network of one node has shown so far.
struct Seen {
    node: NodeId,
    /// File that lists its sockets.
    table: PathBuf,
    bound: BTreeSet<String>,
    connected: BTreeSet<String>,
}

impl UnixWatch {
    /// Starts a thread that ends with the watch. Each network must have a lasting process.
    pub(super) fn start(networks: &[OwnedFd]) -> io::Result<Arc<UnixWatch>> {
        let mut all = Vec::new();
        for (node, network) in NodeId::all(networks.len() as u16).zip(networks) {
            let Some(table) = table_of(network)? else { continue };
            all.push(Seen { node, table, bound: BTreeSet::new(), connected: BTreeSet::new() });
        }
        let watch = Arc::new(UnixWatch(Mutex::new(all)));
        let weak = Arc::downgrade(&watch);
        std::thread::Builder::new().name("unix watch".into()).spawn(move || {
            while weak.upgrade().map(|watch| watch.look()).is_some() {
                std::thread::park_timeout(INTERVAL);
            }
        })?;
        Ok(watch)
    }

    fn look(&self) {
        for seen in self.0.lock().unwrap_or_else(PoisonError::into_inner).iter_mut() {
            seen.add(&String::from_utf8_lossy(&fs::read(&seen.table).unwrap_or_default()));
        }
    }

    /// The bypasses so far.
    pub(super) fn bypasses(&self) -> Vec<Bypass> {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut found = Vec::new();
        for caller in all.iter() {
            // Nodes can have one path on different disks.
            for path in caller.connected.difference(&caller.bound) {
                let called = all.iter().filter(|it| it.bound.contains(path));
                found.extend(called.map(|called| Bypass {
                    path: BypassPath::Unix(path.clone()),
                    from: Some(caller.node),
                    to: Some(called.node),
                }));
            }
        }
        found.truncate(Bypass::KEPT_MAX);
        found
    }
}

impl Seen {
    fn add(&mut self, table: &str) {
        for line in table.lines() {
            let words: Vec<_> = line.split_whitespace().collect();
            let [_, _, _, flags, _, state, _, path @ ..] = &words[..] else { continue };
            let paths = match (*flags, *state) {
                (LISTENS, _) => &mut self.bound,
                (_, CONNECTED) => &mut self.connected,
                _ => continue,
            };
            if !path.is_empty() && paths.len() < PATHS_MAX {
                paths.insert(path.join(" "));
            }
        }
    }
}

/// List of the Unix sockets of a network; `None` if we may not look at a process in it.
fn table_of(network: &OwnedFd) -> io::Result<Option<PathBuf>> {
    let inode = File::from(network.try_clone()?).metadata()?.ino();
    let mut processes = fs::read_dir("/proc")?.flatten().map(|entry| entry.path());
    let is_inside =
        |it: &PathBuf| fs::metadata(it.join("ns/net")).is_ok_and(|own| own.ino() == inode);
    Ok(processes.find(is_inside).map(|process| process.join("net/unix")))
}
