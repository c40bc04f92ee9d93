//! Processes that nodes started, and the node to which each belongs.
//!
//! Some servers start further processes, and some of these lead their own process group or outlive
//! their parent. Faults must reach all of them, and a connection belongs to the node whose process
//! opened it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use nix::sys::signal::Signal;
use tribunal_history::NodeId;

use crate::pidfd::PidFd;
use crate::procfs::{self, Stat, Variable};
use crate::{Identity, RUN_VARIABLE};

/// Environment variable with the name of the node, in every process of a node. Together with
/// [`RUN_VARIABLE`], it identifies processes whose parent has ended.
pub(super) const NODE_VARIABLE: &str = "TRIBUNAL_NODE";

/// Maximum number of scans for processes that a node started while its other processes were being
/// signalled.
pub(super) const SCANS_MAX: u32 = 20;

/// Number of noted sockets above which all are forgotten.
const SOCKETS_MAX: usize = 1 << 16;

/// Owner of a process or a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessOwner {
    /// The process belongs to this node.
    Node(NodeId),
    /// The process is the controller, or the controller started it as a client.
    Harness,
}

/// Processes of all nodes of a run.
pub(super) struct ProcessTrees {
    /// Value of [`RUN_VARIABLE`] in the processes of this run. Ids of runs in different stores can
    /// be equal.
    mark: String,
    /// All living processes of nodes that were seen so far. A process stays with its node after its
    /// parent has ended.
    members: Mutex<BTreeMap<Identity, NodeId>>,
    /// Living processes that do not belong to a node. They are stored, because reading the
    /// environment of every process in every search would take longer than the rest of the search.
    strangers: Mutex<BTreeSet<Identity>>,
    /// Processes of clients that were found to have a connection open.
    clients: Mutex<BTreeSet<Identity>>,
    /// Owners of the sockets that earlier searches have seen, by inode.
    sockets: Mutex<BTreeMap<u64, ProcessOwner>>,
    /// Folders in `/proc` of the processes that are older than the controller, which scans skip.
    older: BTreeSet<(u32, u64)>,
}

impl ProcessTrees {
    pub(super) fn new(mark: String) -> ProcessTrees {
        let (members, strangers, clients) = (Mutex::default(), Mutex::default(), Mutex::default());
        let start = |pid| Stat::read(pid).map(|stat| stat.start_time);
        let own = start(std::process::id());
        let is_older = |(pid, inode): &(u32, u64)| {
            // The kernel lists the inode 1 if it cannot make one.
            *inode > 1 && start(*pid).is_some_and(|it| Some(it) < own)
        };
        let older = procfs::folders().filter(is_older).collect();
        ProcessTrees { mark, members, strangers, clients, sockets: Mutex::default(), older }
    }

    /// Starts a process of `node` with `start`. Searches wait until the process is stored as a
    /// process of this node.
    pub(super) fn start<T, E>(
        &self,
        node: NodeId,
        start: impl FnOnce() -> Result<T, E>,
        identity: impl FnOnce(&T) -> Identity,
    ) -> Result<T, E> {
        let mut members = self.lock();
        let started = start()?;
        members.insert(identity(&started), node);
        Ok(started)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Identity, NodeId>> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a signal to all processes of `node`, including those that start meanwhile. Returns the
    /// number of processes. O(processes on the machine).
    ///
    /// # Errors
    /// If a process cannot be signalled, or new ones appear in every scan.
    pub(super) fn signal(&self, node: NodeId, signal: Signal) -> io::Result<usize> {
        let mut signalled = BTreeSet::new();
        for _ in 0..SCANS_MAX {
            let members: Vec<Identity> = {
                let scan = self.scan();
                scan.into_iter()
                    .filter(|(_, owner)| *owner == node)
                    .map(|(it, _)| it)
                    .collect::<Vec<_>>()
            };
            let is_spared = |pid| signal == Signal::SIGSTOP && procfs::is_tracer(pid);
            let is_new = |it: &Identity| !signalled.contains(it) && !is_spared(it.pid);
            let new: Vec<_> = members.into_iter().filter(is_new).collect();
            if new.is_empty() {
                return Ok(signalled.len());
            }
            for process in new {
                send(process, signal)?;
                signalled.insert(process);
            }
        }
        Err(io::Error::other(format!("{node} keeps starting processes")))
    }

    /// Ids of the living processes of `node`.
    pub(super) fn pids(&self, node: NodeId) -> Vec<u32> {
        self.scan().into_iter().filter(|(_, owner)| *owner == node).map(|(it, _)| it.pid).collect()
    }

    /// Adds the processes that nodes have started since the last search.
    pub(super) fn find_new_processes(&self) {
        self.scan();
    }

    /// Node of each socket that the processes seen so far have open, by inode.
    pub(super) fn sockets_of_nodes(&self) -> BTreeMap<u64, NodeId> {
        let members = self.lock().clone();
        let owned = |(process, node): (Identity, NodeId)| {
            sockets_of(process.pid).into_iter().map(move |inode| (inode, node))
        };
        members.into_iter().flat_map(owned).collect()
    }

    /// Finds new processes of nodes, removes ended ones, and returns all living ones.
    fn scan(&self) -> BTreeMap<Identity, NodeId> {
        let mut members = self.lock();
        let processes = processes_except(&self.older);
        members.retain(|process, _| {
            processes.get(&process.pid).is_some_and(|stat| stat.start_time == process.start_time)
        });
        let (mut found, mut others) = (BTreeMap::new(), BTreeSet::new());
        let mut strangers = self.strangers.lock().unwrap_or_else(PoisonError::into_inner);
        for (pid, stat) in &processes {
            let process = Identity { pid: *pid, start_time: stat.start_time };
            let is_stranger = strangers.contains(&process);
            let of_parent = || self.inherited(*pid, &processes, &members, is_stranger);
            match members.get(&process).copied().or_else(of_parent) {
                Some(node) => drop(found.insert(process, node)),
                None => drop(others.insert(process)),
            }
        }
        *strangers = others;
        members.clone_from(&found);
        found
    }

    /// Node that the closest ancestor in `members` belongs to. For a process without such an
    /// ancestor, the node that its environment names; `is_stranger` means that an earlier search
    /// found no node in the environment.
    fn inherited(
        &self,
        pid: u32,
        processes: &BTreeMap<u32, Stat>,
        members: &BTreeMap<Identity, NodeId>,
        is_stranger: bool,
    ) -> Option<NodeId> {
        let me = std::process::id();
        let mut next = processes.get(&pid)?.parent;
        // Limit the number of steps. The processes were not read at a single moment, so their
        // parents may form a cycle.
        for _ in 0..processes.len() {
            // Stop at the controller, because it may have adopted a process whose parent has ended.
            let Some(stat) = processes.get(&next).filter(|_| next != me) else { break };
            let ancestor = Identity { pid: next, start_time: stat.start_time };
            if let Some(node) = members.get(&ancestor) {
                return Some(*node);
            }
            next = stat.parent;
        }
        if is_stranger || procfs::variable(pid, RUN_VARIABLE) != Variable::Value(self.mark.clone())
        {
            return None;
        }
        let Variable::Value(node) = procfs::variable(pid, NODE_VARIABLE) else { return None };
        node.parse().ok()
    }

    /// Owner of the process that has this socket open. `None` if no process of this run has it
    /// open. `is_open` spares the long search for a socket that was closed meanwhile.
    pub(super) fn owner_of_socket(
        &self,
        inode: u64,
        is_open: &dyn Fn() -> bool,
    ) -> Option<ProcessOwner> {
        // Searches follow each other, and each notes all sockets that it sees. Otherwise nodes that
        // dial again after a timeout would make searches faster than a busy machine ends them.
        let mut seen = self.sockets.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(owner) = seen.remove(&inode) {
            return Some(owner);
        }
        if !is_open() {
            return None;
        }
        if seen.len() > SOCKETS_MAX {
            seen.clear();
        }
        let mut look = |process: Identity, owner| {
            let sockets = sockets_of(process.pid);
            if process.is_running() {
                seen.extend(sockets.into_iter().map(|socket| (socket, owner)));
            }
            seen.remove(&inode)
        };
        let of_node = |(process, node)| (process, ProcessOwner::Node(node));
        let mut clients = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        // Most connections come from processes that were seen before. The controller is the last,
        // because it has the sockets of the proxies of all its runs.
        let ours = clients.iter().copied().chain(Identity::of(std::process::id()));
        let members = self.lock().clone().into_iter().map(of_node);
        let known = members
            .chain(ours.map(|process| (process, ProcessOwner::Harness)))
            .find_map(|(process, owner)| look(process, owner));
        if known.is_some() || !is_open() {
            return known;
        }
        if let Some(owner) = self.scan().into_iter().map(of_node).find_map(|it| look(it.0, it.1)) {
            return Some(owner);
        }
        let processes = processes_except(&self.older);
        // The caller is probably a client that has just started.
        let mut own = processes.iter().rev().filter(|(pid, _)| is_descendant(**pid, &processes));
        let (pid, stat) = own.find(|(pid, _)| sockets_of(**pid).contains(&inode))?;
        clients.retain(|process| process.is_running());
        clients.insert(Identity { pid: *pid, start_time: stat.start_time });
        Some(ProcessOwner::Harness)
    }

    /// Whether this process may not see the open files of a process of the run, so that
    /// [`ProcessTrees::owner_of_socket`] misses its connections.
    pub(super) fn has_hidden_sockets(&self) -> bool {
        let processes = processes();
        let own = processes.keys().copied().filter(|pid| is_descendant(*pid, &processes));
        self.scan().into_keys().map(|process| process.pid).chain(own).any(hides_files)
    }

    /// Kills every living process of all nodes, also those that have left their parent.
    pub(super) fn kill_all(&self) {
        for process in self.scan().into_keys() {
            if let Err(error) = send(process, Signal::SIGKILL) {
                tracing::warn!("pid {} cannot be killed: {error}", process.pid);
            }
        }
    }
}

/// Whether this process started `pid`, directly or through others.
fn is_descendant(pid: u32, processes: &BTreeMap<u32, Stat>) -> bool {
    let me = std::process::id();
    let mut next = pid;
    for _ in 0..processes.len() {
        match processes.get(&next) {
            Some(stat) if stat.parent == me => return true,
            Some(stat) => next = stat.parent,
            None => return false,
        }
    }
    false
}

/// All processes of the machine that have not ended.
fn processes() -> BTreeMap<u32, Stat> {
    processes_except(&BTreeSet::new())
}

fn processes_except(folders: &BTreeSet<(u32, u64)>) -> BTreeMap<u32, Stat> {
    let others = procfs::folders().filter(|folder| !folders.contains(folder));
    let stats = others.filter_map(|(pid, _)| Some((pid, Stat::read(pid)?)));
    stats.filter(|(_, stat)| !stat.has_ended()).collect()
}

/// Sends a signal to exactly this process. Succeeds if it has ended.
pub(super) fn send(process: Identity, signal: Signal) -> io::Result<()> {
    // The handle is opened before the check, so it cannot refer to a later process with this id.
    let Ok(handle) = PidFd::open(process.pid) else { return Ok(()) };
    if process.is_running() { handle.signal(signal) } else { Ok(()) }
}

/// Inodes of the sockets that a process has open.
fn sockets_of(pid: u32) -> Vec<u64> {
    let files = std::fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let inode = |file: std::fs::DirEntry| {
        let target = std::fs::read_link(file.path()).ok()?;
        target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
    };
    files.filter_map(inode).collect()
}

fn hides_files(pid: u32) -> bool {
    let is_denied = |error: io::Error| error.kind() == io::ErrorKind::PermissionDenied;
    // Root can list the files of every process, but needs `CAP_SYS_PTRACE` to see what they are.
    std::fs::read_dir(format!("/proc/{pid}/fd")).map_or_else(is_denied, |files| {
        files.flatten().any(|file| std::fs::read_link(file.path()).is_err_and(is_denied))
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::{CommandExt, ExitStatusExt};
    use std::process::{Child, Command, Stdio};

    use super::*;

    #[test]
    fn one_search_answers_for_all_sockets_that_it_saw() {
        let trees = ProcessTrees::new("a run".into());
        let sockets = std::os::unix::net::UnixStream::pair().unwrap();
        let inode = |socket| nix::sys::stat::fstat(socket).unwrap().st_ino;
        let harness = Some(ProcessOwner::Harness);
        assert_eq!(trees.owner_of_socket(inode(&sockets.0), &|| true), harness);
        assert_eq!(trees.owner_of_socket(inode(&sockets.1), &|| panic!("it searches")), harness);
    }

    /// Runs a shell that starts a process in a separate session and then ends. Returns the shell
    /// and the id of the process.
    fn orphan(mark: &str) -> (Child, u32) {
        let script = "setsid sleep 1000 >/dev/null 2>&1 & echo $!";
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).env(RUN_VARIABLE, mark).env(NODE_VARIABLE, "n2");
        shell.stdin(Stdio::null()).stdout(Stdio::piped()).process_group(0);
        let mut shell = shell.spawn().unwrap();
        let mut line = String::new();
        let output = shell.stdout.take().unwrap();
        std::io::BufRead::read_line(&mut std::io::BufReader::new(output), &mut line).unwrap();
        assert!(shell.wait().unwrap().success());
        (shell, line.trim().parse().unwrap())
    }

    /// Waits at most 20 s for the end of a process; returns whether the process has ended.
    fn ends_in_time(pid: u32) -> bool {
        PidFd::open(pid)
            .is_ok_and(|handle| handle.wait(std::time::Duration::from_secs(20)).unwrap())
            || Identity::of(pid).is_none_or(|process| !process.is_running())
    }

    #[test]
    fn a_signal_reaches_orphans_of_the_node_but_no_other_run() {
        let mark = format!("of test {}", std::process::id());
        let (_, own) = orphan(&mark);
        let (_, other) = orphan("of another run");
        let trees = ProcessTrees::new(mark);
        assert_eq!(trees.signal(NodeId(1), Signal::SIGKILL).unwrap(), 0);
        assert_eq!(trees.signal(NodeId(2), Signal::SIGKILL).unwrap(), 1);
        assert!(ends_in_time(own));
        assert!(Identity::of(other).unwrap().is_running());
        send(Identity::of(other).unwrap(), Signal::SIGKILL).unwrap();
        assert!(ends_in_time(other));
    }

    #[test]
    fn a_process_stays_with_its_node_after_its_parent_has_ended() {
        let trees = ProcessTrees::new("not in any environment".into());
        let start = || {
            let mut shell = Command::new("sh");
            shell.args(["-c", "setsid sleep 1000 & wait"]).stdin(Stdio::null()).spawn()
        };
        let identity = |child: &Child| Identity::of(child.id()).unwrap();
        let mut shell = trees.start(NodeId(1), start, identity).unwrap();
        while trees.scan().len() < 2 {
            std::thread::yield_now();
        }
        shell.kill().unwrap();
        assert_eq!(shell.wait().unwrap().signal(), Some(9));
        let left: Vec<_> = trees.scan().into_keys().collect();
        assert_eq!(left.len(), 1);
        assert_eq!(trees.signal(NodeId(1), Signal::SIGKILL).unwrap(), 1);
        assert!(ends_in_time(left[0].pid));
    }

    #[test]
    fn sockets_belong_to_the_process_that_has_them_open() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (caller, called) = (stream.local_addr().unwrap(), stream.peer_addr().unwrap());
        let inode = super::super::sockets::inode(caller, called).unwrap();
        let trees = ProcessTrees::new("a run".into());
        assert_eq!(trees.owner_of_socket(inode, &|| true), Some(ProcessOwner::Harness));
        drop(stream);
        assert_eq!(trees.owner_of_socket(inode, &|| true), None);
    }
}
