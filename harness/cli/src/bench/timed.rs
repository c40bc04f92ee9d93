//! Runs one process within limits, and measures its time and memory.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::libc;
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{Id, WaitPidFlag, waitid};
use nix::unistd::{Pid, getpgid};
use tribunal_runner::unstable::InterruptCounter;

/// Time between two checks of a process's memory, and of interrupts.
const WATCH_INTERVAL: Duration = Duration::from_millis(50);

/// Limits of one process with its process group.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    pub time: Duration,
    /// Resident memory of all processes of the group together.
    pub bytes: u64,
}

/// Reason for the end of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Code(i32),
    Signal(i32),
    TimeLimit,
    MemoryLimit,
    Interrupted,
}

/// Cost of one process.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timed {
    pub end: End,
    /// Time from before the start of the process to its end.
    pub wall: Duration,
    /// User and system time, including that of the children for which the process waited.
    pub cpu: Duration,
    /// Peak resident memory of the largest of these processes.
    pub peak_bytes: u64,
}

/// Runs a command in a process group of its own, without input and output. No process of the group
/// outlives the call.
///
/// # Errors
/// If the process cannot be started.
pub(super) fn run(
    mut command: Command,
    limits: Limits,
    interrupts: &InterruptCounter,
) -> io::Result<Timed> {
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
    // The closure also makes the standard library use `fork`. After `vfork` the kernel would report
    // this program's peak memory for every smaller child.
    // SAFETY: the closure makes one system call, which is safe between fork and exec.
    unsafe { command.pre_exec(|| set_pdeathsig(Signal::SIGKILL).map_err(Into::into)) };
    std::thread::scope(|scope| {
        let (running, started) = mpsc::channel();
        let watcher = std::thread::Builder::new()
            .spawn_scoped(scope, move || watch(&started, limits, interrupts))?;
        let began = Instant::now();
        let leader = Pid::from_raw(command.spawn()?.id().cast_signed());
        let _ = running.send(leader);
        // The leader is reaped last, so that no other process can get its id before the signals.
        let flags = WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT;
        while waitid(Id::Pid(leader), flags) == Err(Errno::EINTR) {}
        let wall = began.elapsed();
        drop(running);
        let stopped = watcher.join().ok().flatten();
        end_group(leader);
        let timed = reap(leader, wall)?;
        Ok(Timed { end: stopped.unwrap_or(timed.end), ..timed })
    })
}

/// Receives the leader of a group, and ends the group at a limit or an interrupt. Returns the
/// reason; `None` if the channel closes first.
fn watch(started: &Receiver<Pid>, limits: Limits, interrupts: &InterruptCounter) -> Option<End> {
    let leader = started.recv().ok()?;
    let began = Instant::now();
    let reason = loop {
        let left = limits.time.saturating_sub(began.elapsed());
        if started.recv_timeout(left.min(WATCH_INTERVAL)) != Err(RecvTimeoutError::Timeout) {
            return None;
        } else if interrupts.is_interrupted() {
            break End::Interrupted;
        } else if began.elapsed() >= limits.time {
            break End::TimeLimit;
        } else if group_bytes(leader) > limits.bytes {
            break End::MemoryLimit;
        }
    };
    end_group(leader);
    Some(reason)
}

fn end_group(leader: Pid) {
    let _ = killpg(leader, Signal::SIGKILL);
    // The leader may have moved to another group.
    let _ = kill(leader, Signal::SIGKILL);
}

/// Resident memory of all processes of a group.
fn group_bytes(leader: Pid) -> u64 {
    let Ok(entries) = std::fs::read_dir("/proc") else { return 0 };
    let bytes = |entry: std::fs::DirEntry| {
        let process = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?);
        getpgid(Some(process)).ok().filter(|group| *group == leader)?;
        let status = std::fs::read_to_string(entry.path().join("status")).ok()?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
        Some(line.trim().trim_end_matches(" kB").parse::<u64>().ok()? * 1024)
    };
    entries.flatten().filter_map(bytes).sum()
}

/// Reaps a child that has ended. Only `wait4` reports the peak memory of a single child.
fn reap(child: Pid, wall: Duration) -> io::Result<Timed> {
    let mut status = 0;
    // SAFETY: `rusage` consists of integers, for which zero is valid.
    let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
    // SAFETY: both pointers refer to local variables of the types that `wait4` writes.
    Errno::result(unsafe { libc::wait4(child.as_raw(), &raw mut status, 0, &raw mut usage) })?;
    let duration = |time: libc::timeval| {
        Duration::from_secs(time.tv_sec.unsigned_abs())
            + Duration::from_micros(time.tv_usec.unsigned_abs())
    };
    let end = match libc::WIFEXITED(status) {
        true => End::Code(libc::WEXITSTATUS(status)),
        false => End::Signal(libc::WTERMSIG(status)),
    };
    let cpu = duration(usage.ru_utime) + duration(usage.ru_stime);
    Ok(Timed { end, wall, cpu, peak_bytes: usage.ru_maxrss.unsigned_abs() * 1024 })
}
