//! Start of the first process. All others inherit its filter and its limits.

use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sys::ptrace::{self, Options};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{SigSet, Signal, raise};
use nix::sys::stat::{Mode, umask};
use nix::unistd::Pid;
use tribunal_tracer::parts::install_filter;

use super::{Setup, calls};
use crate::sys::capabilities::{CAP_SYS_ADMIN, CAP_SYS_CHROOT, CAP_SYS_PTRACE, pass_on};
use crate::sys::tracing;

/// Number of descriptors that a process may open, if the machine allows as many.
pub(super) const DESCRIPTORS_MAX: u64 = 16_384;

/// Starts the process, which will stop before its `exec`.
pub(super) fn start(setup: &Setup) -> io::Result<Pid> {
    let (_, descriptors) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, descriptors, descriptors)?;
    let (mut is_traced, writer) = io::pipe()?;
    let mut writer = Some(writer);
    let first = tracing::fork(|| {
        writer = None;
        let _ = is_traced.read(&mut [0]);
        let Err(error) = execute(setup);
        eprintln!("error: cannot start {}: {error}", setup.program.display());
    })?;
    let options = Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_TRACESYSGOOD
        | Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACEFORK
        | Options::PTRACE_O_TRACEVFORK
        | Options::PTRACE_O_TRACEEXEC
        | Options::PTRACE_O_TRACEEXIT
        | Options::PTRACE_O_EXITKILL;
    if let Err(errno) = ptrace::seize(first, options) {
        tracing::signal(first, None, libc::SIGKILL, None);
        return Err(io::Error::other(format!("this machine refuses ptrace: {errno}")));
    }
    drop(writer);
    Ok(first)
}

fn execute(setup: &Setup) -> io::Result<std::convert::Infallible> {
    // The limit of the stack decides where libraries are mapped.
    for (resource, wanted) in [
        (Resource::RLIMIT_NOFILE, DESCRIPTORS_MAX),
        (Resource::RLIMIT_STACK, 8 << 20),
        (Resource::RLIMIT_CORE, 0),
    ] {
        let (_, hard) = getrlimit(resource)?;
        let soft = wanted.min(hard);
        setrlimit(resource, soft, if resource == Resource::RLIMIT_NOFILE { soft } else { hard })?;
    }
    if setup.is_controller {
        // Its children need these to enter the namespaces of their nodes.
        [CAP_SYS_ADMIN, CAP_SYS_CHROOT, CAP_SYS_PTRACE].into_iter().try_for_each(pass_on)?;
    }
    umask(Mode::from_bits_truncate(0o022));
    SigSet::empty().thread_set_mask()?;
    nix::sys::prctl::set_no_new_privs()?;
    let mut command = Command::new(&setup.program);
    command.args(&setup.args).env_clear().envs(setup.env.iter().cloned());
    tracing::prepare_exec()?;
    raise(Signal::SIGSTOP)?;
    install_filter(&mut calls::filter())?;
    Err(command.exec())
}
