//! Start of the tracer process, as `strace -D` does it.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::net::UnixStream;

use nix::errno::Errno;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::SigSet;
use nix::sys::{prctl, wait};
use nix::unistd::{self, Pid};

use super::{Tracer, filter};
use crate::refusal::field;
use crate::shared::page::Page;
use crate::stub::vdso::Vdso;
use crate::{Refusal, TRACER_NAME, sys};

/// Puts this process under a new tracer.
pub(crate) fn attach(page: Page) -> Result<(), Refusal> {
    let (program, needs) = (Pid::this(), page.needs);
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    if field(&status, "Pid:") != Some(&program.to_string()) {
        let what = "/proc does not show the node's pid namespace";
        return Err(Refusal::new(what, "mount /proc in the container or sandbox"));
    }
    if field(&status, "Threads:") != Some("1") {
        return Err(Refusal::new(
            "the launcher has several threads",
            "remove libraries that start threads from LD_PRELOAD",
        ));
    }
    if field(&status, "TracerPid:") != Some("0") {
        return Err(Refusal::of_attach(Errno::EPERM));
    }
    let Some(vdso) = Vdso::find().or_else(|| (!needs.clocks).then(Vdso::default)) else {
        return Err(Refusal::new("the kernel has no usable vDSO", "boot Linux without `vdso=0`"));
    };
    let mut filter = filter::build(needs, page.start() > 0 && page.has_files());
    match start(program, page, vdso).map_err(Refusal::of_start)? {
        0 => {}
        error => return Err(Refusal::of_attach(Errno::from_raw(error))),
    }
    let installed = prctl::set_no_new_privs().and_then(|()| sys::install_filter(&mut filter));
    installed.map_err(|error| {
        let remedy = "use Linux 4.17 or later, and allow seccomp in the container or service";
        Refusal::new(format!("cannot install a seccomp filter: {error}"), remedy)
    })
}

/// Forks the tracer. Returns the error number of its attempt to attach.
fn start(program: Pid, page: Page, vdso: Vdso) -> io::Result<i32> {
    let (ours, theirs) = UnixStream::pair()?;
    // Such a process would adopt a detached tracer, and its `wait` would never end.
    let adopts = program.as_raw() == 1 || prctl::get_child_subreaper().unwrap_or(false);
    let Some(child) = sys::fork(adopts)? else {
        drop(ours);
        let _ = SigSet::all().thread_block();
        let _ = std::ffi::CString::new(TRACER_NAME).map(|name| prctl::set_name(&name));
        if adopts || sys::fork(false) == Ok(None) {
            // A panic must not unwind into the launcher's code, whose descriptors are closed.
            let _ = std::panic::catch_unwind(|| trace(program, page, vdso, theirs));
        }
        sys::exit();
    };
    drop(theirs);
    if !adopts {
        let _ = wait::waitpid(child, None);
    }
    sys::allow_tracer(receive(&ours)?);
    send(&ours, 0)?;
    receive(&ours)
}

fn trace(program: Pid, page: Page, vdso: Vdso, launcher: UnixStream) -> io::Result<()> {
    sys::reset_child_signal();
    close_descriptors([page.file.as_raw_fd(), launcher.as_raw_fd()])?;
    let tracer = Tracer::new(page, vdso)?;
    send(&launcher, Pid::this().as_raw())?;
    receive(&launcher)?;
    let options = Options::PTRACE_O_TRACESYSGOOD
        | Options::PTRACE_O_TRACEEXEC
        | Options::PTRACE_O_TRACEFORK
        | Options::PTRACE_O_TRACEVFORK
        | Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_EXITKILL;
    send(&launcher, ptrace::seize(program, options).err().map_or(0, |it| it as i32))?;
    drop(launcher);
    tracer.run();
    Ok(())
}

/// Closes all but standard error and `kept`, so that the program's pipes close with the program.
fn close_descriptors(kept: [RawFd; 2]) -> io::Result<()> {
    let names = fs::read_dir("/proc/self/fd")?;
    let open: Vec<RawFd> =
        names.filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok()).collect();
    for fd in open.into_iter().filter(|fd| *fd > 2 && !kept.contains(fd)) {
        let _ = unistd::close(fd);
    }
    let null = File::open("/dev/null")?;
    Ok(unistd::dup2_stdin(&null).and(unistd::dup2_stdout(&null))?)
}

fn send(mut stream: &UnixStream, number: i32) -> io::Result<()> {
    stream.write_all(&number.to_le_bytes())
}

fn receive(mut stream: &UnixStream) -> io::Result<i32> {
    let mut bytes = [0; 4];
    stream.read_exact(&mut bytes).map_err(|_| io::Error::other("it ended early"))?;
    Ok(i32::from_le_bytes(bytes))
}
