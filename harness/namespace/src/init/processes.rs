//! Processes of a node, as its init sees them.

use std::io;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_cluster::launching::{Offspring, ProcessSpec, is_tracer, process_name};

use super::commands::Commands;
use super::members::{self, children, members};
use crate::NodeUser;
use crate::protocol::Ender;
use crate::unsafe_calls::reap;

/// Time for which the failure of a daemon counts as the cause if the node ends. Its workers may
/// outlive it, and their statuses say less.
const FAILURE_MEMORY: Duration = Duration::from_secs(10);

/// Process that has ended, and its raw status.
type Ended = (Ender, i32);

/// All processes of a node.
pub(super) struct Processes {
    pub(super) commands: Commands,
    /// `None` unless the init is a guest.
    pub(super) user: Option<NodeUser>,
    /// Number of programs that the init started, and that no fault has killed.
    programs: usize,
    /// Ids, programs and positions of the started processes that are not reaped yet.
    started: Vec<(u32, String, usize)>,
    /// First recent failure of an adopted process.
    failure: Option<(Instant, Ended)>,
    /// Whether the latest request was to stop.
    is_stopping: bool,
    /// Processes that got the signal of that request.
    signalled: Vec<u32>,
    /// Latest signal to one program, and the processes that got it.
    aimed: Option<(Signal, Offspring)>,
}

impl Processes {
    pub(super) fn new(user: Option<NodeUser>) -> Processes {
        let (started, signalled) = (Vec::new(), Vec::new());
        Processes {
            commands: Commands::default(),
            user,
            programs: 0,
            started,
            failure: None,
            is_stopping: false,
            signalled,
            aimed: None,
        }
    }

    /// Starts a program, and returns the pipes of its standard output and error.
    pub(super) fn start(
        &mut self,
        position: usize,
        spec: &ProcessSpec,
    ) -> io::Result<[OwnedFd; 2]> {
        let program = spec.program.display().to_string();
        let child = super::spawn(spec, self.user.as_ref());
        let child = child.map_err(|error| io::Error::other(format!("{program}: {error}")))?;
        self.started.push((child.id(), spec.name(), position));
        self.programs += 1;
        let (stdout, stderr) = child.stdout.zip(child.stderr).ok_or(io::ErrorKind::BrokenPipe)?;
        Ok([stdout.into(), stderr.into()])
    }

    /// Reaps the children that have ended, and returns the one that ends the node.
    ///
    /// A started process ends the node if it fails. If it exits with 0, a daemon that the init has
    /// adopted may take its place. So the node also ends when it has fewer children than programs.
    pub(super) fn reap_ended(&mut self) -> Option<Ended> {
        self.failure.take_if(|(at, _)| at.elapsed() > FAILURE_MEMORY);
        let mut last = None;
        self.commands.reap_ended();
        for (pid, _) in children() {
            if self.commands.contains(pid) {
                continue;
            }
            let (name, is_tracer) = (process_name(pid), is_tracer(pid));
            let Some((_, status)) = reap(pid.cast_signed(), libc::WNOHANG) else { continue };
            let is_aimed = |(signal, all): &(Signal, Offspring)| {
                *signal == Signal::SIGKILL && all.contains(pid)
            };
            match self.take_started(pid) {
                _ if status == libc::SIGKILL && self.aimed.as_ref().is_some_and(is_aimed) => {}
                Some(program) if status != 0 => return Some((program, status)),
                Some(program) => last = Some((program, status)),
                None if is_tracer => {}
                None => {
                    let daemon = Ender { name, position: None };
                    let has_daemons = self.started.len() < self.programs;
                    if status != 0 && has_daemons && self.failure.is_none() {
                        self.failure = Some((Instant::now(), (daemon.clone(), status)));
                    }
                    last = Some((daemon, status));
                }
            }
        }
        // Zombies count: one may have forked during the scan, and the next call reaps it.
        let is_of_node = |pid| !is_tracer(pid) && !self.commands.contains(pid);
        if children().filter(|(pid, _)| is_of_node(*pid)).count() >= self.programs {
            return None;
        }
        Some(self.failure.take().map(|(_, failure)| failure).or(last).unwrap_or_default())
    }

    fn take_started(&mut self, pid: u32) -> Option<Ender> {
        let at = self.started.iter().position(|(started, ..)| *started == pid)?;
        let (_, name, position) = self.started.remove(at);
        Some(Ender { name, position: Some(position) })
    }

    /// Sends a signal to the processes of one program.
    pub(super) fn signal_program(&mut self, position: usize, signal: Signal) -> io::Result<()> {
        // The first process of a daemon has ended.
        let first = self.started.iter().find(|it| it.2 == position).map_or(0, |it| it.0);
        let all = Offspring::signal((position, first), &members, signal)?;
        if signal == Signal::SIGKILL && children().any(|(pid, _)| all.contains(pid)) {
            self.programs = self.programs.saturating_sub(1);
        }
        self.aimed = Some((signal, all));
        Ok(())
    }

    /// Number of processes that got this signal, once it has had its effect.
    pub(super) fn confirmed(&self) -> Option<u64> {
        let (signal, all) = self.aimed.as_ref()?;
        // The next signal makes the init forget that it has killed them.
        let must_reap =
            *signal == Signal::SIGKILL && members().into_iter().any(|it| all.contains(it));
        all.confirmed(*signal).filter(|_| !must_reap)
    }

    /// Waits for all killed processes. Returns the kill, or a failure that came just before it.
    pub(super) fn reap_killed(&mut self) -> Ended {
        let mut end = (Ender::default(), libc::SIGKILL);
        while let Some((pid, status)) = members::reap_killed() {
            let has_failed = ![0, libc::SIGKILL].contains(&status);
            if let Some(program) = self.take_started(pid).filter(|_| has_failed) {
                end = (program, status);
            }
        }
        end
    }

    /// Stops or continues the processes that have not got the signal yet. Returns the number of
    /// signalled processes if there was no new one, and the init's children have the new state.
    pub(super) fn set_stopped(&mut self, stopped: bool) -> Option<u64> {
        if std::mem::replace(&mut self.is_stopping, stopped) != stopped {
            self.signalled.clear();
        }
        let has_changed = children()
            .all(|(pid, stat)| stat.has_ended() || stat.is_stopped() == stopped || is_tracer(pid));
        let before = self.signalled.len();
        let signal = if stopped { Signal::SIGSTOP } else { Signal::SIGCONT };
        // A process that starts after SIGCONT was never stopped.
        let pids = if stopped || before == 0 { members() } else { Vec::new() };
        for pid in pids {
            let is_spared = stopped && is_tracer(pid);
            if !is_spared && !self.signalled.contains(&pid) {
                // This fails only if the process has ended.
                let _ = kill(Pid::from_raw(pid.cast_signed()), signal);
                self.signalled.push(pid);
            }
        }
        (has_changed && self.signalled.len() == before).then_some(before as u64)
    }
}
