//! Channel between the controller and a hub or init: JSON messages with file descriptors, on a Unix
//! socket that keeps the boundaries of messages.

use std::fs::File;
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::socket::{
    AddressFamily, ControlMessage, MsgFlags, SockFlag, SockType, getsockopt, recv, sendmsg,
    socketpair, sockopt,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::unsafe_calls;

/// Ends of a new channel: the controller's, and the standard input of the other process.
pub fn pair() -> io::Result<(UnixStream, OwnedFd)> {
    let (ours, theirs) =
        socketpair(AddressFamily::Unix, SockType::SeqPacket, None, SockFlag::SOCK_CLOEXEC)?;
    Ok((ours.into(), theirs))
}

/// Takes the channel from standard input, so that no program inherits it.
pub(crate) fn from_standard_input() -> io::Result<OwnedFd> {
    let channel = io::stdin().as_fd().try_clone_to_owned()?;
    if getsockopt(&channel, sockopt::SockType) != Ok(SockType::SeqPacket) {
        return Err(io::Error::other("standard input is no channel to a controller"));
    }
    nix::unistd::dup2_stdin(File::open("/dev/null")?)?;
    Ok(channel)
}

/// Sends a message. The socket's buffer limits its size, usually to 200 kB.
pub fn send(
    channel: &dyn AsFd,
    message: &impl Serialize,
    files: &[BorrowedFd<'_>],
) -> io::Result<()> {
    send_bytes(channel, &serde_json::to_vec(message)?, files)
}

pub(crate) fn send_bytes(
    channel: &dyn AsFd,
    bytes: &[u8],
    files: &[BorrowedFd<'_>],
) -> io::Result<()> {
    let numbers: Vec<_> = files.iter().map(AsRawFd::as_raw_fd).collect();
    let (parts, rights) = ([IoSlice::new(bytes)], [ControlMessage::ScmRights(&numbers)]);
    sendmsg::<()>(channel.as_fd().as_raw_fd(), &parts, &rights, MsgFlags::MSG_NOSIGNAL, None)?;
    Ok(())
}

/// Receives a message. The end of the channel is the error `UnexpectedEof`.
pub fn receive<T: DeserializeOwned>(channel: &dyn AsFd) -> io::Result<(T, Vec<OwnedFd>)> {
    let (bytes, files) = receive_bytes(channel.as_fd())?;
    Ok((serde_json::from_slice(&bytes)?, files))
}

pub(crate) fn receive_bytes(channel: BorrowedFd<'_>) -> io::Result<(Vec<u8>, Vec<OwnedFd>)> {
    loop {
        let length = recv(channel.as_raw_fd(), &mut [], MsgFlags::MSG_PEEK | MsgFlags::MSG_TRUNC);
        let mut bytes = vec![0; length.unwrap_or(0)];
        match length.and_then(|_| unsafe_calls::receive(channel, &mut bytes)) {
            // A peer that ends with unread messages causes one reset. Its own messages follow.
            Err(Errno::EINTR | Errno::ECONNRESET) => {}
            Ok(_) if bytes.is_empty() => return Err(io::ErrorKind::UnexpectedEof.into()),
            files => return Ok((bytes, files?)),
        }
    }
}

/// The file descriptors of a message that must have `N`.
pub(crate) fn exactly<const N: usize>(files: Vec<OwnedFd>) -> io::Result<[OwnedFd; N]> {
    files.try_into().map_err(|_| io::ErrorKind::InvalidData.into())
}

/// File that is readable when a child has changed its state. Call it after starting the children,
/// which would inherit the blocked signal.
pub fn child_signals() -> io::Result<SignalFd> {
    let signals = SigSet::from(Signal::SIGCHLD);
    signals.thread_block()?;
    // A child may have ended already.
    nix::sys::signal::raise(Signal::SIGCHLD)?;
    Ok(SignalFd::with_flags(&signals, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)?)
}

/// Waits until some of the files are readable or closed, and returns which.
pub(crate) fn readable<const N: usize>(files: [BorrowedFd<'_>; N]) -> io::Result<[bool; N]> {
    let mut files = files.map(|file| PollFd::new(file, PollFlags::POLLIN));
    match poll(&mut files, PollTimeout::NONE) {
        Ok(_) | Err(Errno::EINTR) => Ok(files.map(|file| file.any() == Some(true))),
        Err(errno) => Err(errno.into()),
    }
}
