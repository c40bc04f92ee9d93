//! Namespaces that are new at each start of a node.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::{set_child_subreaper, set_pdeathsig};
use tribunal_cluster::launching::{UtsOwner, show_boot_id};

use super::members;
use crate::protocol::InitPlan;
use crate::refusal::{Refusal, Step};
use crate::unsafe_calls::{fork, reap};

/// Distance between the first process ids of two starts.
const PID_STRIDE: u32 = 307;

/// Number of starts after which process ids repeat. It is a prime, and the ids stay below the
/// usual limit of 32,768.
const PID_RANGES: u32 = 101;

/// Runs `first` as the first process of a new pid namespace, and waits until all its processes
/// have ended. This process can start no others afterwards.
pub(super) fn run_first_process(first: &mut dyn FnMut() -> i32) -> Result<ExitStatus, Refusal> {
    unshare(CloneFlags::CLONE_NEWPID).map_err(Step::Namespace("pid").failed())?;
    run_child(first)
}

/// As [`run_first_process`], without a namespace. If one of the two processes is killed, the other
/// one ends the rest.
pub(super) fn run_subreaper(first: &mut dyn FnMut() -> i32) -> Result<ExitStatus, Refusal> {
    set_child_subreaper(true).map_err(Step::Other("adopt processes").failed())?;
    let status = run_child(&mut || {
        set_child_subreaper(true).and(set_pdeathsig(None)).map_or(1, |()| first())
    });
    while members::reap_killed().is_some() {}
    status
}

fn run_child(child: &mut dyn FnMut() -> i32) -> Result<ExitStatus, Refusal> {
    let reaped =
        fork(child).and_then(|it| reap(it.as_raw(), 0).ok_or_else(io::Error::last_os_error));
    let (_, status) = reaped.map_err(Step::Other("start a process").failed())?;
    Ok(ExitStatus::from_raw(status))
}

/// Gives the first process its other namespaces, and the node's name unless it is a guest.
pub(super) fn isolate(plan: &InitPlan, is_guest: bool) -> Result<(), Refusal> {
    unshare(CloneFlags::CLONE_NEWNS).map_err(Step::Namespace("mnt").failed())?;
    mount_proc().map_err(Step::MountProc.failed())?;
    if plan.boot.is_none() {
        unshare(CloneFlags::CLONE_NEWIPC).map_err(Step::Namespace("ipc").failed())?;
    }
    if !is_guest {
        unshare(CloneFlags::CLONE_NEWUTS).map_err(Step::Namespace("uts").failed())?;
        let named = nix::unistd::sethostname(plan.node.to_string());
        named.map_err(Step::Other("set the host name of a node").failed())?;
    }
    if let Some(boot) = &plan.boot {
        let owner = if is_guest { UtsOwner::Machine } else { UtsOwner::Node };
        let shown = show_boot_id(&boot.id, owner, &boot.folder);
        shown.map_err(Step::Other("set the boot id of a node").failed())?;
    }
    // With the same ids at each start, a stale pid file would name a living process, and nodes
    // would choose the same names in /tmp. The setting is that of this pid namespace, and some
    // kernels lack it.
    let last = (1 + plan.start % PID_RANGES) * PID_STRIDE;
    let _ = std::fs::write("/proc/sys/kernel/ns_last_pid", last.to_string());
    Ok(())
}

/// Most machines share their mounts, so those of a guest would appear outside.
pub(super) fn stop_propagation() -> nix::Result<()> {
    mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_SLAVE, None::<&str>)
}

/// Mounts the `/proc` of the caller's pid namespace, after it has made its mounts private.
pub fn mount_proc() -> nix::Result<()> {
    stop_propagation()?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>)
}

/// Tries a pid namespace with its `/proc` in a child, so that a refusal ends the set-up instead of
/// the start of each node.
pub(crate) fn try_isolation() -> Result<(), Refusal> {
    // The children exit with the number of their error.
    let number = |status: ExitStatus| status.code().unwrap_or(libc::EINTR);
    let mut first = || mount_proc().map_or_else(|errno| errno as i32, |()| 0);
    let mut parent = || match unshare(CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNS) {
        Ok(()) => run_child(&mut first).map_or(libc::EAGAIN, number),
        Err(errno) => errno as i32,
    };
    let (step, number) = match number(run_child(&mut parent)?) {
        0 => return Ok(()),
        denied @ (libc::EPERM | libc::EACCES) => (Step::MountProc, denied),
        other => (Step::Namespace("pid"), other),
    };
    Err(step.failed()(io::Error::from_raw_os_error(number)))
}
