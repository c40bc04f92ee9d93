//! Runs a user's command among the processes and files of a world that has stopped.
//!
//! The command keeps the user's terminal, variables and network. It is in the world's pid
//! namespace, so it and its children end with the world.

use std::convert::Infallible;
use std::env;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitStatus};

use nix::sched::{CloneFlags, setns};
use nix::sys::signal::{SigSet, Signal, killpg};
use nix::unistd::{Pid, setpgid};
use tribunal_namespace::isolating::{fork, reap};

use crate::sys::{capabilities, terminal};

/// Name of the hidden subcommand that calls [`run_visit`].
pub const VISIT_COMMAND: &str = "world-visit";
/// Exit code for a command that cannot start, as in a shell.
const NOT_STARTED: u8 = 127;

/// Takes the id of the supervisor and a command, and returns the command's exit code. The process
/// must have no other threads.
pub fn run_visit(args: &[OsString]) -> u8 {
    visit(args).unwrap_or_else(|error| complain("enter the virtual world", &error))
}

fn complain(action: &str, error: &io::Error) -> u8 {
    let _ = writeln!(io::stderr(), "cannot {action}: {error}");
    NOT_STARTED
}

fn visit(args: &[OsString]) -> io::Result<u8> {
    let [supervisor, program, args @ ..] = args else { return Err(ErrorKind::InvalidInput.into()) };
    let open = |name| File::open(format!("/proc/{}/ns/{name}", supervisor.display()));
    let (users, processes, mounts) = (open("user")?, open("pid")?, open("mnt")?);
    // The world cannot end until this process has reaped the command.
    SigSet::all().thread_block()?;
    setns(users, CloneFlags::CLONE_NEWUSER)?;
    setns(processes, CloneFlags::CLONE_NEWPID)?;
    let has_terminal = io::stdout().is_terminal() && terminal::is_ours();
    let child = fork(&mut || {
        let Err(error) = execute(Command::new(program).args(args), &mounts, has_terminal);
        complain(&format!("start {}", program.display()), &error).into()
    })?;
    let status = loop {
        let reaped = reap(child.as_raw(), if has_terminal { libc::WUNTRACED } else { 0 });
        let status = ExitStatus::from_raw(reaped.ok_or_else(io::Error::last_os_error)?.1);
        match status.stopped_signal() {
            // After Ctrl-Z, no shell would take the terminal back.
            Some(libc::SIGTSTP) => killpg(child, Signal::SIGCONT).unwrap_or(()),
            Some(_) => {}
            None => break status,
        }
    };
    if has_terminal {
        terminal::take();
    }
    Ok(status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0)) as u8)
}

fn execute(command: &mut Command, mounts: &File, has_terminal: bool) -> io::Result<Infallible> {
    let working = env::current_dir()?;
    setns(mounts, CloneFlags::CLONE_NEWNS)?;
    env::set_current_dir(working)?;
    // Only machines that restrict `ptrace` to parents need it, and there the debugger complains.
    let _ = capabilities::pass_on(capabilities::CAP_SYS_PTRACE);
    if has_terminal {
        // Ctrl-C then reaches the debugger, and does not end the world.
        setpgid(Pid::from_raw(0), Pid::from_raw(0))?;
        terminal::take();
    }
    SigSet::empty().thread_set_mask()?;
    Err(command.exec())
}
