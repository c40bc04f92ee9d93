//! Files that pass with `SCM_RIGHTS`: emulated sockets between processes, and the supervisor's to
//! one.

use std::io::IoSlice;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{ControlMessage, MsgFlags, sendmsg};
use nix::sys::stat::fstat;

use crate::GapKind;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::stops::scratch;

/// Number of sockets on their way, after which the oldest counts as closed.
const IN_TRANSIT_MAX: usize = 4096;
const HEADER: usize = size_of::<libc::cmsghdr>();
/// Words of a `msghdr`, and of the control message with one descriptor that follows it.
const HEADER_WORDS: usize = 7;
const CONTROL_WORDS: usize = 3;

/// Descriptors in the control messages of a `sendmsg` or `recvmsg` that has succeeded.
fn rights_of(call: &Call) -> Result<Vec<i32>, Errno> {
    const RIGHTS: u128 = (libc::SCM_RIGHTS as u128) << 32 | libc::SOL_SOCKET as u128;
    if !matches!(call.number, libc::SYS_sendmsg | libc::SYS_recvmsg) {
        return Ok(Vec::new());
    }
    let [_, _, _, _, at, size] = call.memory.words(call.args[1])?;
    let bytes = call.memory.bytes(at, size as usize)?;
    let (mut rest, mut rights) = (&bytes[..], Vec::new());
    while let Some(header) = rest.first_chunk().map(|it| u128::from_le_bytes(*it))
        && let Some(data) = rest.get(HEADER..header as usize)
    {
        if header >> 64 == RIGHTS {
            rights.extend(data.as_chunks().0.iter().map(|it| i32::from_le_bytes(*it)));
        }
        rest = rest.get(HEADER + data.len().next_multiple_of(8)..).unwrap_or_default();
    }
    Ok(rights)
}

impl World {
    pub(super) fn send_rights(&mut self, call: &Call) {
        for fd in rights_of(call).unwrap_or_default() {
            let Some(file) = self.known_file(call, fd) else { continue };
            if let Some(inode) = self.socket_of(call, fd).and_then(|_| self.inode_of(call, fd)) {
                self.retain_file(file);
                self.files.in_transit.push((inode, file));
            } else if self.file(file).kind.is_emulated() {
                let what = "an epoll, timerfd or signalfd sent to another process";
                self.gap(call.host, GapKind::Inexact, what);
            }
            if self.files.in_transit.len() > IN_TRANSIT_MAX {
                let (_, oldest) = self.files.in_transit.remove(0);
                self.release_file(oldest);
                self.shared_gap(call.host, "sent sockets that no process has received");
            }
        }
    }

    pub(super) fn receive_rights(&mut self, call: &Call) {
        for fd in rights_of(call).unwrap_or_default() {
            let inode = self.inode_of(call, fd);
            if let Some(index) = self.files.in_transit.iter().position(|it| Some(it.0) == inode) {
                let (_, file) = self.files.in_transit.remove(index);
                self.set_descriptor(call.process, fd, Some(file));
                self.release_file(file);
            }
        }
    }

    /// Passes a file to the caller through a pair of sockets, and returns its descriptor there.
    pub(in crate::supervisor) fn give_descriptor(
        &mut self,
        call: &Call,
        file: &OwnedFd,
    ) -> Result<u64, Errno> {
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
        let given = call.memory.int(control_at + HEADER as u64)?;
        call.memory.write_words(at, &saved)?;
        for end in [sender, receiver] {
            self.execute(call, libc::SYS_close, &[end as u64])?;
        }
        Ok(given as u64)
    }

    /// Inode of a real socket.
    fn inode_of(&mut self, call: &Call, fd: i32) -> Option<u64> {
        let status = fstat(self.copy_descriptor(call, fd).ok()?).ok()?;
        (status.st_mode & libc::S_IFMT == libc::S_IFSOCK).then_some(status.st_ino)
    }
}
