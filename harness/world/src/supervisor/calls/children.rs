//! Calls that create threads and processes, end them and wait for them.

use nix::errno::Errno;

use super::time::usage;
use crate::GapKind;
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::refusals::Refusal;
use crate::supervisor::threads::Absence;
use crate::supervisor::waiting::OnSignal;

/// Number of threads that one host may have.
const THREADS_MAX: usize = 2048;
/// Number of processes that one host may have, with its zombies.
const PROCESSES_MAX: usize = 512;
/// Flags of `clone` with which a child would escape the supervisor's knowledge.
const REFUSED_FLAGS: i32 = libc::CLONE_UNTRACED
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWNET
    | libc::CLONE_NEWNS;

/// Request of `linux/prctl.h`, since Linux 6.4.
const PR_GET_AUXV: i32 = 0x4155_5856;

impl World {
    pub(super) fn create_child(&mut self, call: &Call) -> Handled {
        let flags = if call.number == libc::SYS_clone { call.int(0) } else { 0 };
        let is_thread = flags & libc::CLONE_THREAD != 0;
        if flags & REFUSED_FLAGS != 0 || is_thread != (flags & libc::CLONE_FILES != 0) {
            self.note_refusal(call.host, Refusal::Final, super::gap_names::clone(flags));
            return Err(Errno::EPERM);
        }
        let (count, most, things) = if is_thread {
            (
                self.threads.values().filter(|it| it.host == call.host).count(),
                THREADS_MAX,
                "threads",
            )
        } else {
            self.reap_orphans(call.host);
            let living = self.processes_of(call.host, None).len();
            (living + self.census(call.host).zombies.len(), PROCESSES_MAX, "processes")
        };
        if count >= most {
            self.gap(call.host, GapKind::Inexact, format!("more than {most} {things}"));
            return Err(Errno::EAGAIN);
        }
        Ok(Outcome::Pass)
    }

    /// It stops only so that time passes in a loop that waits for the parent's end.
    pub(super) fn getppid(&mut self, _: &Call) -> Handled {
        Ok(Outcome::Pass)
    }

    pub(super) fn unshare(&mut self, call: &Call) -> Handled {
        match call.int(0) & !(libc::CLONE_NEWIPC | libc::CLONE_SYSVSEM | libc::CLONE_FS) {
            0 => Ok(Outcome::Pass),
            _ => self.refuse(call, Errno::EPERM),
        }
    }

    pub(super) fn exit_thread(&mut self, call: &Call) -> Handled {
        if self.process(call.process).threads.len() == 1 {
            return Ok(Outcome::Pass);
        } else if call.thread == call.process {
            // The supervisor reaches a process's descriptors through its main thread.
            self.thread(call.thread).absence = Some(Absence::Ended);
            return Ok(Outcome::Wait);
        }
        self.finish_call(call, None);
        self.reap_thread(call.thread);
        self.wake_changed_futexes(call.host);
        if self.thread(call.process).absence == Some(Absence::Ended) {
            self.end_absence(call.process);
        }
        self.signal_orphans(&[call.thread]);
        DONE
    }

    /// The end of a child wakes all threads of its parent.
    pub(super) fn wait_for_child(&mut self, call: &Call) -> Handled {
        let options = if call.number == libc::SYS_wait4 { 2 } else { 3 };
        let args = call.args_with(options, call.args[options] | libc::WNOHANG as u64);
        if args == call.args && args[options + 1] == 0 {
            // Nothing waits, and no usage needs a correction.
            return Ok(Outcome::Pass);
        }
        let result = self.execute(call, call.number, &args)?;
        let has_child = match (call.number, call.args[2]) {
            (libc::SYS_wait4, _) => result != 0,
            (_, 0) => return self.refuse(call, Errno::ENOSYS),
            (_, info_at) => call.memory.int(info_at)? != 0,
        };
        if has_child {
            call.memory.offer_words(call.args[options + 1], &usage(0))?;
        } else if args != call.args {
            self.note_wait_for_stop(call, call.int(options));
            if call.number == libc::SYS_waitid
                && call.args[0] as u32 == libc::P_PIDFD
                && !self.is_blocking(call, call.int(1))
            {
                return Err(Errno::EAGAIN);
            }
            return self.wait(call, OnSignal::Restart);
        }
        Ok(Outcome::Return(result))
    }

    /// The kernel never learns that SIGSTOP has stopped a child, and so cannot report it.
    fn note_wait_for_stop(&mut self, call: &Call, options: i32) {
        let is_own =
            |creator| self.threads.get(&creator).is_some_and(|it| it.process == call.process);
        let mut stopped = self.processes.values().filter(|it| it.is_stopped);
        if options & libc::WUNTRACED != 0 && stopped.any(|it| it.creator.is_some_and(is_own)) {
            self.gap(call.host, GapKind::Inexact, "a wait for a child that SIGSTOP has stopped");
        }
    }

    pub(super) fn seccomp(&mut self, call: &Call) -> Handled {
        self.process(call.process).has_filter = true;
        Ok(Outcome::Pass)
    }

    pub(super) fn prctl(&mut self, call: &Call) -> Handled {
        let orphan_signal = &mut self.process(call.process).orphan_signal;
        match call.int(0) {
            libc::PR_SET_PDEATHSIG if call.args[1] <= 64 => *orphan_signal = call.int(1),
            libc::PR_GET_PDEATHSIG => call.memory.write_int(call.args[1], *orphan_signal)?,
            libc::PR_SET_SECCOMP => return self.seccomp(call),
            PR_GET_AUXV => return self.get_auxiliary_vector(call),
            libc::PR_SET_TSC => return self.refuse(call, Errno::EPERM),
            _ => return Ok(Outcome::Pass),
        }
        DONE
    }
}
