//! Abstract Unix sockets. Each host has its own, but the clients reach those of the nodes, and any
//! host reaches one whose name says whose it is.

use std::collections::BTreeMap;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sched::{CloneFlags, setns};
use nix::sys::socket::{AddressFamily, SockFlag, getsockopt, socket, sockopt};

use super::NAMES_MAX;
use crate::HostId;
use crate::supervisor::World;
use crate::supervisor::call::Call;

/// Hosts that have bound each name.
#[derive(Default)]
pub(super) struct Binders(BTreeMap<Vec<u8>, Vec<HostId>>);

impl World {
    /// Notes an abstract name. Returns it with its host, if the call now reaches another's socket.
    pub(super) fn use_abstract_name(
        &mut self,
        call: &Call,
        name: Vec<u8>,
        is_bind: bool,
    ) -> Option<(String, HostId)> {
        let all = &mut self.names.abstract_sockets.0;
        let binders = all.get(&name).map_or(&[][..], Vec::as_slice);
        if binders.contains(&call.host) {
            return None;
        } else if is_bind {
            if all.len() < NAMES_MAX {
                all.entry(name).or_default().push(call.host);
            }
            return None;
        }
        let text = format!("@{}", String::from_utf8_lossy(&name).replace('\0', "@"));
        let is_open = |binder: &&HostId| {
            [call.host, **binder].contains(&HostId::CONTROLLER)
                || text.contains(&binder.to_string())
        };
        let binder = *binders.iter().find(is_open)?;
        if binder != HostId::CONTROLLER && call.host != HostId::CONTROLLER {
            self.shared_gap(call.host, "an abstract Unix socket of another node");
        }
        if self.move_socket(call, binder).is_err() {
            self.shared_gap(call.host, &format!("{text}, which could not be shared"));
        }
        Some((text, binder))
    }

    /// Replaces the socket of a call by a new one in the network of another host, because the
    /// kernel looks for an abstract name only there.
    fn move_socket(&mut self, call: &Call, to: HostId) -> Result<(), Errno> {
        let (old, fd) = (self.copy_descriptor(call, call.int(0))?, call.args[0]);
        setns(&self.machines.spaces[usize::from(to.0)].network, CloneFlags::CLONE_NEWNET)?;
        let kind = getsockopt(&old, sockopt::SockType)?;
        let new = socket(AddressFamily::Unix, kind, SockFlag::empty(), None)?;
        fcntl(&new, FcntlArg::F_SETFL(OFlag::from_bits_retain(fcntl(&old, FcntlArg::F_GETFL)?)))?;
        let closes = self.execute(call, libc::SYS_fcntl, &[fd, libc::F_GETFD as u64])? != 0;
        let given = self.give_descriptor(call, &new)?;
        let flags = if closes { libc::O_CLOEXEC as u64 } else { 0 };
        self.execute(call, libc::SYS_dup3, &[given, fd, flags])?;
        self.set_descriptor(call.process, call.int(0), None);
        self.execute(call, libc::SYS_close, &[given]).map(drop)
    }
}
