//! Descriptors that a process or a thread inherits.

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{env, fs, io, thread};

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::SigSet;
use nix::sys::socket::{SockType, getsockopt, sockopt};

/// Environment variable with the number of the channel's descriptor.
const CHANNEL_VARIABLE: &str = "TRIBUNAL_CHANNEL";

/// Makes the command's process inherit `channel`.
pub(crate) fn pass_channel(command: &mut Command, channel: OwnedFd) {
    command.env(CHANNEL_VARIABLE, channel.as_raw_fd().to_string());
    let keep = move || Ok(fcntl(&channel, FcntlArg::F_SETFD(FdFlag::empty())).map(drop)?);
    // SAFETY: the closure makes one plain system call and allocates nothing.
    unsafe { command.pre_exec(keep) };
}

/// Takes that channel, and closes the other descriptors that this process has inherited, apart
/// from the standard ones. Call it before the process opens a file.
pub(crate) fn take_channel() -> io::Result<OwnedFd> {
    let missing = || io::Error::other("this command needs a channel to a controller");
    let number = env::var(CHANNEL_VARIABLE).ok().and_then(|text| text.parse().ok());
    let open = further_descriptors()?;
    let number = number.filter(|it| open.contains(it)).ok_or_else(missing)?;
    // SAFETY: these descriptors are open and inherited, so they have no owner.
    let mut all: Vec<_> = open.into_iter().map(|it| unsafe { OwnedFd::from_raw_fd(it) }).collect();
    all.retain(|it| it.as_raw_fd() == number);
    let channel =
        all.pop().filter(|it| getsockopt(it, sockopt::SockType) == Ok(SockType::SeqPacket));
    // No program inherits the copy.
    channel.ok_or_else(missing)?.try_clone()
}

/// Starts a thread that takes no signals, and has only the standard descriptors in a table of its
/// own. `work` learns whether that has succeeded. No descriptor may pass to or from the thread.
pub(crate) fn spawn_apart(
    name: &str,
    work: impl FnOnce(io::Result<()>) + Send + 'static,
) -> io::Result<thread::JoinHandle<()>> {
    let separate = || {
        SigSet::all().thread_block()?;
        unshare(CloneFlags::CLONE_FILES)?;
        for number in further_descriptors()? {
            // SAFETY: this closes a copy. Its owner is in another thread, and keeps the original.
            unsafe { libc::close(number) };
        }
        Ok(())
    };
    thread::Builder::new().name(name.into()).spawn(move || work(separate()))
}

/// Open descriptors of this thread above the standard ones.
fn further_descriptors() -> io::Result<Vec<RawFd>> {
    let entries = fs::read_dir("/proc/thread-self/fd")?.flatten();
    let mut all: Vec<RawFd> =
        entries.filter_map(|it| it.file_name().to_str()?.parse().ok()).collect();
    // SAFETY: the call takes only numbers. It fails for the descriptor of the listing itself.
    all.retain(|number| *number > 2 && unsafe { libc::fcntl(*number, libc::F_GETFD) } >= 0);
    Ok(all)
}
