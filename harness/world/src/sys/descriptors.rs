//! Calls on the supervisor's copies of its programs' descriptors.

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};

use nix::Result;
use nix::errno::Errno;
use nix::unistd::Pid;

/// Descriptor that stands for a process.
pub(crate) fn open_process(process: Pid) -> Result<OwnedFd> {
    // SAFETY: the arguments are numbers, and the descriptor is new.
    unsafe {
        let fd = Errno::result(libc::syscall(libc::SYS_pidfd_open, process.as_raw(), 0))?;
        Ok(OwnedFd::from_raw_fd(fd as RawFd))
    }
}

/// Duplicates a descriptor of a process.
pub(crate) fn copy(process: &OwnedFd, fd: RawFd) -> Result<OwnedFd> {
    // SAFETY: the arguments are numbers, and the descriptor is new.
    unsafe {
        let fd = Errno::result(libc::syscall(libc::SYS_pidfd_getfd, process.as_raw_fd(), fd, 0))?;
        Ok(OwnedFd::from_raw_fd(fd as RawFd))
    }
}

/// All events of `poll` that are true now. `nix` rejects `POLLRDHUP`.
pub(crate) fn readiness(file: &OwnedFd) -> i16 {
    let mut entry = libc::pollfd { fd: file.as_raw_fd(), events: i16::MAX, revents: 0 };
    // SAFETY: the kernel writes only `entry`. A signal interrupts it only if no event is true.
    unsafe { libc::poll(&raw mut entry, 1, 0) };
    entry.revents
}

/// Takes at most `most` events of an epoll, with their data, without waiting.
pub(crate) fn take_events(epoll: &OwnedFd, most: usize) -> Vec<(u32, u64)> {
    let mut events = Vec::<libc::epoll_event>::with_capacity(most);
    // SAFETY: the kernel writes at most `most` events, and returns their number.
    unsafe {
        let count = libc::epoll_wait(epoll.as_raw_fd(), events.as_mut_ptr(), most as i32, 0);
        events.set_len(count.max(0) as usize);
    }
    events.iter().map(|it| (it.events, it.u64)).collect()
}
