//! Namespaces by which each host has its own devices, temporary folders and System V objects.

use std::os::fd::OwnedFd;

use nix::fcntl::{OFlag, open};
use nix::mount::MsFlags;
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::stat::Mode;
use nix::unistd::fchdir;
use tribunal_namespace::isolating::{IdleNetworks, Refusal, Step, own_namespace};

use super::folders::{bind, set_propagation, temporary};
use crate::HostId;
use crate::layout::temporary_of;
use crate::network::address_of;

/// Namespaces of one host.
pub(crate) struct Spaces {
    pub(crate) mounts: OwnedFd,
    /// It carries no packets. Programs ask it for their devices, and it has the abstract sockets.
    pub(crate) network: OwnedFd,
    pub(crate) ipc: OwnedFd,
}

/// Creates the namespaces of all hosts, in their order, and leaves this process in those of the
/// clients. It must have one thread, and the clients' mounts.
pub(super) fn create(nodes: u16) -> Result<(Vec<Spaces>, IdleNetworks), Refusal> {
    let clients = own_namespace("mnt")?;
    let working = open(".", OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty());
    let (mut all, mut networks) = (Vec::new(), IdleNetworks::new()?);
    for host in (0..=nodes).rev().map(HostId) {
        let network = networks.add(address_of(host))?;
        if host != HostId::CONTROLLER {
            unshare(CloneFlags::CLONE_NEWNS).map_err(Step::Namespace("mnt").failed())?;
            cover_temporary(host).map_err(Step::Other("mount a node's own /tmp").failed())?;
        }
        all.push(Spaces { mounts: own_namespace("mnt")?, network, ipc: new_ipc()? });
        if host != HostId::CONTROLLER {
            let left = setns(&clients, CloneFlags::CLONE_NEWNS);
            left.map_err(Step::Other("enter a namespace").failed())?;
        }
    }
    // `setns` has changed to the root.
    working.and_then(fchdir).map_err(Step::Other("return to the working directory").failed())?;
    all.reverse();
    Ok((all, networks))
}

/// Moves this thread into a new namespace without System V objects.
pub(crate) fn new_ipc() -> Result<OwnedFd, Refusal> {
    unshare(CloneFlags::CLONE_NEWIPC).map_err(Step::Namespace("ipc").failed())?;
    own_namespace("ipc")
}

fn cover_temporary(host: HostId) -> std::io::Result<()> {
    set_propagation("/".as_ref(), MsFlags::MS_SLAVE | MsFlags::MS_REC)?;
    temporary().into_iter().try_for_each(|(folder, real)| bind(&temporary_of(host, folder), &real))
}
