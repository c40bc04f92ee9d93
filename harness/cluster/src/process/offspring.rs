//! Processes that stem from one of the programs of a node.

use std::io;

use nix::sys::signal::Signal;

use super::trees::{SCANS_MAX, send};
use crate::procfs::{self, Stat, Variable};
use crate::{Identity, NodeOutage};

/// Environment variable with the position of a program in its node. It identifies daemons.
pub(super) const PROGRAM_VARIABLE: &str = "TRIBUNAL_PROCESS";

/// The processes of one program that have got a signal.
pub struct Offspring {
    members: Vec<Identity>,
}

impl Offspring {
    /// Sends a signal to the program at `position`, which was started as `first`, and to all that
    /// it started. `of_node` lists the processes of the node. Tracers are spared: they deliver
    /// signals, and end with their programs.
    ///
    /// # Errors
    /// If a process cannot be signalled, or new ones appear in every scan.
    pub fn signal(
        (position, first): (usize, u32),
        of_node: &dyn Fn() -> Vec<u32>,
        signal: Signal,
    ) -> io::Result<Offspring> {
        // A killed parent would no longer lead to its children, so all are stopped before a kill.
        let at_once = if signal == Signal::SIGKILL { Signal::SIGSTOP } else { signal };
        let mark = Variable::Value(position.to_string());
        let mut members: Vec<Identity> = Vec::new();
        for _ in 0..SCANS_MAX {
            let before = members.len();
            for pid in of_node() {
                let is_member = |pid| members.iter().any(|it| it.pid == pid);
                let Some(stat) = Stat::read(pid).filter(|_| !is_member(pid)) else { continue };
                let belongs = pid == first
                    || is_member(stat.parent)
                    || procfs::variable(pid, PROGRAM_VARIABLE) == mark;
                if belongs && !stat.has_ended() && !procfs::is_tracer(pid) {
                    let process = Identity { pid, start_time: stat.start_time };
                    send(process, at_once)?;
                    members.push(process);
                }
            }
            if members.len() == before {
                let all = Offspring { members };
                return all.send(signal).map(|()| all);
            }
        }
        Err(io::Error::other("it keeps starting processes"))
    }

    /// Sends another signal to the same processes.
    fn send(&self, signal: Signal) -> io::Result<()> {
        self.members.iter().try_for_each(|process| send(*process, signal))
    }

    /// Whether the process with this id is one of them.
    pub fn contains(&self, pid: u32) -> bool {
        self.members.iter().any(|process| process.pid == pid)
    }

    /// Number of the processes, if the kernel shows the effect of this signal.
    pub fn confirmed(&self, signal: Signal) -> Option<u64> {
        let living = self.members.iter().filter(|process| process.is_running());
        let mut states = living.filter_map(|process| Stat::read(process.pid));
        let is_done = match signal {
            // A parent in `vfork` never shows as stopped.
            Signal::SIGSTOP => states.any(Stat::is_stopped),
            Signal::SIGCONT => states.all(|stat| stat.state != 'T'),
            _ => states.next().is_none(),
        };
        is_done.then_some(self.members.len() as u64)
    }
}

/// Signal that gives a running or paused program this outage.
pub const fn signal_for(outage: NodeOutage) -> Signal {
    match outage {
        NodeOutage::Free => Signal::SIGCONT,
        NodeOutage::Paused => Signal::SIGSTOP,
        NodeOutage::Killed | NodeOutage::PowerCut => Signal::SIGKILL,
    }
}
