//! Commands that the init runs beside the node's programs. Their ends do not end the node.

use std::os::fd::{AsFd, OwnedFd};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tribunal_cluster::launching::{ProcessSpec, Stat};

use crate::protocol::{Ender, Report};
use crate::unsafe_calls::reap;
use crate::{NodeUser, channel};

/// Commands that are not reaped yet.
#[derive(Default)]
pub(super) struct Commands(Vec<Command>);

struct Command {
    id: u32,
    pid: u32,
    /// Channel for the reports about this command.
    reports: OwnedFd,
}

impl Command {
    fn kill(&self) {
        // The leader of the group is not reaped, so no other group has this id.
        let _ = killpg(Pid::from_raw(self.pid.cast_signed()), Signal::SIGKILL);
    }
}

impl Commands {
    /// Starts a command. Reports are dropped if its caller has stopped waiting.
    pub(super) fn start(
        &mut self,
        id: u32,
        spec: &ProcessSpec,
        user: Option<&NodeUser>,
        reports: OwnedFd,
    ) {
        match super::spawn(spec, user) {
            Ok(child) => {
                let pid = child.id();
                if let Some((stdout, stderr)) = child.stdout.zip(child.stderr) {
                    let _ = channel::send(
                        &reports,
                        &Report::Started,
                        &[stdout.as_fd(), stderr.as_fd()],
                    );
                }
                self.0.push(Command { id, pid, reports });
            }
            Err(error) => {
                let reason = format!("{}: {error}", spec.program.display());
                let _ = channel::send(&reports, &Report::Ended(Err(reason)), &[]);
            }
        }
    }

    pub(super) fn cancel(&self, id: u32) {
        self.0.iter().filter(|it| it.id == id).for_each(Command::kill);
    }

    pub(super) fn contains(&self, pid: u32) -> bool {
        self.0.iter().any(|it| it.pid == pid)
    }

    /// Reports the commands that have ended, and kills what they left in their process groups.
    pub(super) fn reap_ended(&mut self) {
        self.0.retain(|command| {
            if Stat::read(command.pid).is_some_and(|stat| !stat.has_ended()) {
                return true;
            }
            command.kill();
            let Some((_, status)) = reap(command.pid.cast_signed(), libc::WNOHANG) else {
                return true;
            };
            let _ = channel::send(
                &command.reports,
                &Report::Ended(Ok((Ender::default(), status))),
                &[],
            );
            false
        });
    }
}
