//! Namespaces that outlast the kill of a node, but not a power cut: `/dev/shm` and System V IPC.

use std::fs::{self, File};
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::{Path, PathBuf};

use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::prctl::set_name;
use nix::unistd::{chroot, fchdir};

use super::{isolation, shared_memory};
use crate::channel;
use crate::protocol::Report;
use crate::refusal::Step;

/// Creates the namespaces, and keeps them until the controller sends a request or ends.
pub(super) fn keep(folder: &Path, named: &[PathBuf], channel: &OwnedFd) -> io::Result<()> {
    let _ = set_name(c"tribunal-boot");
    unshare(CloneFlags::CLONE_NEWNS).map_err(Step::Namespace("mnt").failed())?;
    unshare(CloneFlags::CLONE_NEWIPC).map_err(Step::Namespace("ipc").failed())?;
    isolation::stop_propagation()?;
    shared_memory::mount_own(folder, named)?;
    // `/proc` may belong to another pid namespace than this process.
    let pid = fs::read_link("/proc/self")?.to_string_lossy().parse().map_err(io::Error::other)?;
    channel::send(channel, &Report::Booted(pid), &[])?;
    while channel::readable([channel.as_fd()])? == [false] {}
    Ok(())
}

/// Enters the namespaces of a keeper.
pub(super) fn enter(keeper: u32) -> io::Result<()> {
    let enter = || -> io::Result<()> {
        let open = |name| File::open(format!("/proc/{keeper}/{name}"));
        let (ipc, mounts, root) = (open("ns/ipc")?, open("ns/mnt")?, open("root")?);
        setns(ipc, CloneFlags::CLONE_NEWIPC)?;
        setns(mounts, CloneFlags::CLONE_NEWNS)?;
        // That has reset the root directory, which a login may have changed.
        fchdir(root)?;
        Ok(chroot(".")?)
    };
    enter().map_err(|it| io::Error::other(format!("cannot reach its shared memory: {it}")))
}
