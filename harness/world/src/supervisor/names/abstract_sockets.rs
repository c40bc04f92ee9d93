//! Abstract Unix sockets. Each host has its own, but the clients reach those of the nodes, and any
//! host reaches one whose name says whose it is.

use std::collections::BTreeMap;
use std::io::IoSlice;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sched::{CloneFlags, setns};
use nix::sys::socket::{
    AddressFamily, ControlMessage, MsgFlags, SockFlag, getsockopt, sendmsg, socket, sockopt,
};

use super::NAMES_MAX;
use crate::HostId;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::stops::scratch;

/// Words of a `msghdr`, and of the control message with one descriptor that follows it.
const HEADER_WORDS: usize = 7;
const CONTROL_WORDS: usize = 3;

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

    /// Replaces the socket of a call by a new one in the network of another host, because the kernel
    /// looks for an abstract name only there.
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

    /// Passes a file to the caller through a pair of sockets, and returns its descriptor there.
    fn give_descriptor(&mut self, call: &Call, file: &OwnedFd) -> Result<u64, Errno> {
        const WORDS: usize = HEADER_WORDS + CONTROL_WORDS;
        let at = scratch(&self.thread(call.thread).registers, 8 * WORDS);
        // Go's stacks are small, so this memory may belong to another goroutine.
        let saved: [u64; WORDS] = call.memory.words(at)?;
        let kind = [libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0, at];
        self.execute(call, libc::SYS_socketpair, &kind)?;
        let (sender, receiver) = (call.memory.int(at)?, call.memory.int(at + 4)?);
        let (copy, rights) = (self.copy_descriptor(call, sender)?, [file.as_raw_fd()]);
        let (data, control) = ([IoSlice::new(&[0])], [ControlMessage::ScmRights(&rights)]);
        sendmsg::<()>(copy.as_raw_fd(), &data, &control, MsgFlags::empty(), None)?;
        let control_at = at + 8 * HEADER_WORDS as u64;
        call.memory.write_words(at, &[0, 0, 0, 0, control_at, 8 * CONTROL_WORDS as u64, 0])?;
        self.execute(call, libc::SYS_recvmsg, &[receiver as u64, at, 0])?;
        let given = call.memory.int(control_at + size_of::<libc::cmsghdr>() as u64)?;
        call.memory.write_words(at, &saved)?;
        for end in [sender, receiver] {
            self.execute(call, libc::SYS_close, &[end as u64])?;
        }
        Ok(given as u64)
    }
}
