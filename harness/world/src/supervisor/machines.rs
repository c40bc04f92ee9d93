//! Namespaces, clock faults and disks of the nodes.
//!
//! Each node has the `LocalMachine` of a live run, which follows virtual time here. The supervisor
//! takes the place of its tracer.

mod daemons;
mod disk_calls;
mod machine_thread;
mod namespaces;
mod observations;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use nix::mount::{MntFlags, umount2};
use nix::unistd::Pid;
use tribunal_cluster::MachineOptions;
use tribunal_cluster::launching::{
    Answer, LocalMachine, MachinePlace, MachineState, Order, data_folder,
};
use tribunal_disk::{Deferrals, Disk};
use tribunal_history::{NodeId, Seed};
use tribunal_tracer::{Clock, Follower, VirtualTime};

use super::World;
use super::clocks::Clocks;
use crate::ids::{SECOND, Time};
use crate::isolation::folders::bind;
use crate::isolation::hosts::Spaces;
use crate::layout::{MACHINES, data_of};
use crate::{GapKind, HostId, Member};
use disk_calls::Unfinished;
use machine_thread::MachineThread;
use observations::Observer;

const CLOCKS: [Clock; 2] = [Clock::Wall, Clock::Monotonic];
/// Interval at which stores to mapped files go to the disks. The kernel would write them after 30
/// real seconds, at a virtual time that differs between runs.
const WRITE_BACK_INTERVAL: Time = SECOND / 2;

/// State of the machines that the nodes seem to have.
pub(super) struct Machines {
    time: Arc<VirtualTime>,
    /// Empty if the run has no faults of clocks or disks.
    by_host: BTreeMap<HostId, Machine>,
    observer: Option<Observer>,
    /// Time of the latest bytes from each host to each other.
    last_bytes: BTreeMap<(HostId, HostId), Time>,
    next_write_back: Time,
    daemon_ends: BTreeMap<Member, daemons::DaemonEnd>,
    /// Namespaces of the hosts, in their order.
    pub(super) spaces: Vec<Spaces>,
}

impl Machines {
    pub(super) fn new(spaces: Vec<Spaces>, clocks: &Clocks) -> Machines {
        let time = Arc::new(VirtualTime::new(|clock| clocks.origin(clock)));
        Machines {
            time,
            by_host: BTreeMap::new(),
            observer: None,
            last_bytes: BTreeMap::new(),
            next_write_back: 0,
            daemon_ends: BTreeMap::new(),
            spaces,
        }
    }

    pub(super) fn reseed_disks(&self, seed: Seed) -> io::Result<()> {
        self.by_host.iter().try_for_each(|(host, machine)| {
            let seed = seed.child_at("disk", host.0.into());
            machine.thread.run(move |it| it.disk().into_iter().for_each(|disk| disk.reseed(seed)))
        })
    }

    /// Host whose mounted disk is this device.
    pub(super) fn host_of_disk(&self, device: u64) -> Option<HostId> {
        let mut mounted = self.by_host.iter().filter(|(_, machine)| machine.is_mounted);
        mounted.find(|(_, machine)| machine.follower.device() == device).map(|(host, _)| *host)
    }
}

struct Machine {
    node: NodeId,
    thread: MachineThread,
    folder: PathBuf,
    follower: Follower,
    /// `None` without a disk.
    deferrals: Option<Deferrals>,
    is_mounted: bool,
    /// Calls that wait for the disk, by their threads.
    unfinished: BTreeMap<Pid, Unfinished>,
    /// Thread that has reached the crash point of a send.
    held_sender: Option<Pid>,
}

impl Machine {
    fn open(options: MachineOptions, node: NodeId, time: Arc<VirtualTime>) -> io::Result<Machine> {
        let thread = MachineThread::start(move || {
            let machine = LocalMachine::open(&options, MACHINES.as_ref(), node);
            machine.inspect(|it| it.follow(&time)).map_err(io::Error::other)
        })?;
        let (folder, deferrals) =
            thread.run(|it| (it.folder().to_owned(), it.disk().map(Disk::deferrals)))?;
        if deferrals.is_some() {
            // While the node is down, commands find the files behind its disk at the same path.
            bind(&data_folder(MACHINES.as_ref(), node), &data_of(node))?;
        }
        Ok(Machine {
            node,
            thread,
            follower: Follower::open(&folder)?,
            folder,
            deferrals,
            is_mounted: false,
            unfinished: BTreeMap::new(),
            held_sender: None,
        })
    }

    fn unmount(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.is_mounted) {
            // The kernel would drop the requests that are still queued.
            self.thread.run(|it| it.disk().map(Disk::catch_up))?;
            umount2(&data_of(self.node), MntFlags::MNT_DETACH)?;
        }
        Ok(())
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        // After a failure, the copy of the data leaves its note.
        let _ = self.unmount();
    }
}

impl World {
    /// Gives the disks the time, for the calls at which the next thread does not stop.
    pub(super) fn before_turn(&mut self, _host: HostId) {
        self.machines.time.set(self.now);
        if self.now >= self.machines.next_write_back {
            self.machines.next_write_back =
                (self.now / WRITE_BACK_INTERVAL + 1) * WRITE_BACK_INTERVAL;
            for (host, machine) in self.machines.by_host.iter().filter(|(_, it)| it.is_mounted) {
                machine.follower.write_mapped_files(&self.processes_of(*host, None));
            }
        }
    }

    pub(super) fn open_machines(&mut self, nodes: u16, options: &str) -> io::Result<()> {
        let options = MachineOptions::from_text(options).ok_or(io::ErrorKind::InvalidInput)?;
        crate::sys::traps::remove();
        for node in NodeId::all(nodes) {
            let machine = Machine::open(options.clone(), node, Arc::clone(&self.machines.time))?;
            self.machines.by_host.insert(HostId(node.0), machine);
        }
        Ok(())
    }

    fn machine(&mut self, node: NodeId) -> io::Result<&mut Machine> {
        let machine = self.machines.by_host.get_mut(&HostId(node.0));
        machine.ok_or_else(|| io::Error::other(format!("{node} has no clocks or disk of its own")))
    }

    pub(super) fn mount_disk(&mut self, node: NodeId) -> io::Result<()> {
        let (machine, data) = (self.machine(node)?, data_of(node));
        // A start that was given up has left its mount.
        if !machine.is_mounted {
            crate::sys::traps::remove();
            tribunal_disk::mount(&machine.folder, &data).map_err(io::Error::other)?;
            machine.is_mounted = true;
        }
        machine.follower.begin_start(&data)
    }

    pub(super) fn give_order(&mut self, node: NodeId, order: Order) -> io::Result<Answer> {
        let host = HostId(node.0);
        self.update_machine(host);
        if matches!(order, Order::Settle(true)) {
            self.reboot(host)?;
        }
        let machine = self.machine(node)?;
        if matches!(order, Order::Settle(_)) {
            machine.unmount()?;
        }
        let answer = machine.thread.run(move |it| {
            it.disk().into_iter().for_each(Disk::catch_up);
            it.carry_out(&order)
        })?;
        self.follow_machine(node)?;
        answer.map_err(io::Error::other)
    }

    pub(super) fn machine_state(&mut self, node: NodeId) -> io::Result<MachineState> {
        self.update_machine(HostId(node.0));
        self.machine(node)?.thread.run(MachinePlace::state)
    }

    /// Records what a node has done without a stop.
    pub(super) fn update_machine(&mut self, host: HostId) {
        let readings = CLOCKS.map(|clock| (clock, self.readings(host, clock)));
        let processes = self.processes_of(host, None);
        let Some(machine) = self.machines.by_host.get_mut(&host) else { return };
        readings.into_iter().for_each(|(clock, count)| machine.follower.set_readings(clock, count));
        machine.follower.catch_up(&processes);
        machine.unfinished.retain(|thread, _| self.threads.contains_key(thread));
        if machine.deferrals.as_ref().is_some_and(Deferrals::take_mapped_writes) {
            let what = "stores to a mapped file, which the kernel may write early";
            self.gap(host, GapKind::Unrepeatable, what);
        }
    }

    /// Applies the clocks and holds that an order has changed.
    fn follow_machine(&mut self, node: NodeId) -> io::Result<()> {
        let (machine, host) = (self.machine(node)?, HostId(node.0));
        let skews = CLOCKS.map(|clock| (clock, machine.follower.skew(clock)));
        let held = machine.unfinished.iter().filter(|(_, call)| call.is_held);
        let held: Vec<Pid> = held.map(|(thread, _)| *thread).collect();
        if let Some(sender) = machine.held_sender.take_if(|_| !machine.follower.holds_send()) {
            self.release(sender);
        }
        held.into_iter().for_each(|thread| self.wake(thread));
        for (clock, skew) in skews {
            if skew != self.skew(host, clock) {
                self.set_skew(host, clock, skew);
            }
        }
        Ok(())
    }
}
