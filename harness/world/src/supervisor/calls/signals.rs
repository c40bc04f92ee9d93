//! Calls that send signals or wait for them.

use nix::errno::Errno;
use nix::unistd::{Pid, getpgid};

use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::files::Kind;
use crate::supervisor::proc_files::Fields;
use crate::supervisor::signals::SignalState;
use crate::supervisor::waiting::OnSignal;

impl World {
    pub(super) fn kill(&mut self, call: &Call) -> Handled {
        let [first, second] = [0, 1].map(|it| Pid::from_raw(call.int(it)));
        let (id, is_thread, signal) = match call.number {
            libc::SYS_tkill => (first, true, call.int(1)),
            libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo => (second, true, call.int(2)),
            libc::SYS_pidfd_send_signal => {
                let id = Fields::read(call.thread, &format!("fdinfo/{first}")).process("\nPid:");
                let Some(id) = id else { return Ok(Outcome::Pass) };
                (id, false, call.int(1))
            }
            _ => (first, false, call.int(1)),
        };
        if !(1..=64).contains(&signal) {
            return Ok(Outcome::Pass);
        } else if call.number == libc::SYS_kill && id.as_raw() <= 0 {
            return self.kill_group(call, signal);
        } else if id.as_raw() == 1 {
            return Err(Errno::EPERM);
        }
        let Some(process) = self.threads.get(&id).map(|it| it.process) else {
            return Ok(Outcome::Pass);
        };
        if self.is_protected(call, process) {
            return Err(Errno::EPERM);
        }
        self.check_right_to_signal(call, process, signal)?;
        if self.carry_out_signal(process, signal) {
            return DONE;
        }
        self.notice_signal(process, is_thread.then_some(id));
        // The kernel sends it, so that the receiver sees the sender.
        self.execute_unchanged(call).map(Outcome::Return)
    }

    /// Asks the kernel whether the caller may send a signal that the supervisor carries out.
    fn check_right_to_signal(&mut self, call: &Call, to: Pid, signal: i32) -> Result<(), Errno> {
        match signal {
            libc::SIGKILL | libc::SIGSTOP => {
                self.execute(call, libc::SYS_kill, &[to.as_raw() as u64, 0]).map(drop)
            }
            _ => Ok(()),
        }
    }

    /// Whether `process` is the controller, and the caller is not.
    fn is_protected(&self, call: &Call, process: Pid) -> bool {
        self.has_controller && process == self.first && call.process != self.first
    }

    /// Signals a process group, or all other processes of the caller's host.
    fn kill_group(&mut self, call: &Call, signal: i32) -> Handled {
        let group = match call.int(0) {
            -1 => None,
            0 => Some(getpgid(Some(call.process))?),
            group => Some(Pid::from_raw(group.wrapping_neg())),
        };
        let members = self.processes.iter().filter(|(id, process)| match group {
            _ if self.is_protected(call, **id) => false,
            Some(group) => getpgid(Some(**id)) == Ok(group),
            None => process.member.host == call.host && **id != call.process,
        });
        let mut members: Vec<_> = members.map(|(id, _)| *id).collect();
        if members.is_empty() {
            // A group of zombies still exists.
            return self.execute(call, libc::SYS_kill, &[call.args[0], 0]).map(Outcome::Return);
        }
        // The caller comes last, because it may end.
        members.sort_by_key(|id| *id == call.process);
        for id in members {
            if self.check_right_to_signal(call, id, signal).is_ok()
                && !self.carry_out_signal(id, signal)
            {
                self.notice_signal(id, None);
                self.execute(call, libc::SYS_kill, &[id.as_raw() as u64, signal as u64])?;
            }
        }
        DONE
    }

    pub(super) fn suspend(&mut self, call: &Call) -> Handled {
        let mask_at = if call.number == libc::SYS_pause { 0 } else { call.args[0] };
        if call.is_first && call.number == libc::SYS_rt_sigsuspend {
            call.memory.words::<1>(mask_at)?;
        }
        self.thread(call.thread).may_have_signal = true;
        self.wait(call, OnSignal::FailWithMask(mask_at))
    }

    pub(super) fn sigtimedwait(&mut self, call: &Call) -> Handled {
        let [set] = call.memory.words(call.args[0])?;
        self.set_timeout(call, call.memory.timeout(call.args[2])?);
        if SignalState::of(call.thread).pending & set != 0 {
            Ok(Outcome::Pass)
        } else if self.is_due(call) {
            Err(Errno::EAGAIN)
        } else {
            self.wait(call, OnSignal::Fail)
        }
    }

    pub(super) fn signalfd(&mut self, call: &Call) -> Handled {
        let ([set], fd) = (call.memory.words(call.args[1])?, self.execute_unchanged(call)?);
        let file = match self.known_file(call, fd as i32) {
            Some(file) => file,
            None => self.emulate_file(call, fd, Kind::Signals(set))?,
        };
        self.file(file).kind = Kind::Signals(set);
        self.thread(call.thread).may_have_signal = true;
        self.notify(file, libc::POLLIN);
        Ok(Outcome::Return(fd))
    }

    /// `rt_sigaction` of SIGSEGV.
    pub(super) fn set_fault_handler(&mut self, call: &Call) -> Handled {
        let old = self.process(call.process).fault_handler;
        if let Ok(action @ [handler, flags, _, _]) = call.memory.words(call.args[1]) {
            let lasts = handler > libc::SIG_IGN as u64 && flags as i32 & libc::SA_RESETHAND == 0;
            self.process(call.process).fault_handler = lasts.then_some(action);
        }
        self.execute_unchanged(call)?;
        // The kernel may have lost it; see `restore_fault_handler`.
        old.map_or(Ok(()), |it| call.memory.offer_words(call.args[2], &it)).and(DONE)
    }
}
