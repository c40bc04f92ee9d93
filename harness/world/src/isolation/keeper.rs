//! Process that creates the namespaces of a world, and ties its life to the channel.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::set_name;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::Pid;
use tribunal_cluster::launching::end_of;
use tribunal_namespace::isolating::{Refusal, Step, child_signals, fork, reap, receive, send};

use super::{END_MARGIN, Interrupt, Report, entry, processor};
use crate::WorldOptions;
use crate::sys::inheritance;

/// Real time after its limit for which a stopped world waits for the user of a debugger.
const STANDSTILL_MAX: Duration = Duration::from_secs(24 * 3_600);

/// Runs the world that [`RunningWorld`](crate::RunningWorld) asks for. The process must have no
/// other threads, and no files of its own.
///
/// # Errors
/// If it has inherited no channel. All other errors go to the channel.
pub fn run_world() -> io::Result<()> {
    let channel = inheritance::take_channel()?;
    let _ = set_name(c"tribunal-keeper");
    let report = keep(&channel).map_or_else(|it| Report::Refused(it.explain()), Report::Failed);
    // The outside reads this only if the supervisor has sent no result, and may have ended.
    let _ = send(&channel, &report, &[]);
    Ok(())
}

/// Runs the supervisor, and describes its end.
fn keep(channel: &OwnedFd) -> Result<String, Refusal> {
    let broken = Step::Other("run the supervisor of a virtual world").failed::<io::Error>();
    let _claim = processor::pin().map_err(Step::Other("choose a processor").failed())?;
    unshare(CloneFlags::CLONE_NEWUSER).map_err(Step::Namespace("user").failed())?;
    send(channel, &Report::Ready, &[]).map_err(&broken)?;
    let (options, _) = receive::<WorldOptions>(channel).map_err(&broken)?;
    unshare(CloneFlags::CLONE_NEWPID).map_err(Step::Namespace("pid").failed())?;
    // The kernel would drop an interrupt that comes before the supervisor waits for one.
    SigSet::from(Signal::SIGINT).thread_set_mask().map_err(|errno| broken(errno.into()))?;
    let supervisor = fork(&mut || entry::run(&options, channel)).map_err(&broken)?;
    let margin = if options.looking.until.is_some() { STANDSTILL_MAX } else { END_MARGIN };
    let limit = options.real_limit.saturating_add(margin);
    match watch(channel, supervisor, limit) {
        Ok(status) => Ok(format!("its supervisor ended with {}", end_of(status).words)),
        Err(error) => {
            let _ = kill(supervisor, Signal::SIGKILL);
            reap(supervisor.as_raw(), 0);
            Ok(format!("its supervisor was killed: {error}"))
        }
    }
}

/// Passes interrupts on until the supervisor ends. After an error, it still runs.
fn watch(channel: &OwnedFd, supervisor: Pid, limit: Duration) -> io::Result<ExitStatus> {
    let (children, began) = (child_signals()?, Instant::now());
    while let Some(left) = limit.checked_sub(began.elapsed()) {
        let mut files =
            [channel.as_fd(), children.as_fd()].map(|it| PollFd::new(it, PollFlags::POLLIN));
        match poll(&mut files, PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX)) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(errno.into()),
        }
        if children.read_signal()?.is_some()
            && let Some((_, status)) = reap(supervisor.as_raw(), libc::WNOHANG)
        {
            return Ok(ExitStatus::from_raw(status));
        }
        if files[0].any() == Some(true) {
            receive::<Interrupt>(channel).map_err(|_| io::Error::other("the run was cancelled"))?;
            kill(supervisor, Signal::SIGINT)?;
        }
    }
    Err(io::Error::other("it did not end in time"))
}
