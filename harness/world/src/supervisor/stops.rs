//! Stops of traced threads, and real calls that a stopped thread makes for the supervisor.

use std::time::Duration;

use libc::user_regs_struct as Registers;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::unistd::Pid;

use super::World;
use super::call::Call;
use super::clock_page::SYSCALL;
use super::proc_files::Activity;
use super::turn::NO_CALL;
use crate::sys::{own_signals, tracing};

/// Real time for which the kernel may keep a thread in one call.
pub(super) const KERNEL_WAIT_MAX: Duration = Duration::from_secs(60);
/// Real time after which the kernel has surely reported an ordinary exit.
const ZOMBIE_WAIT: Duration = Duration::from_secs(2);
/// Bytes below the stack pointer that a program may use.
const RED_ZONE: u64 = 128;

/// Reason why a thread no longer runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The filter has stopped a call.
    Call,
    /// A call begins or ends, and the supervisor has asked to see that.
    CallEdge,
    Signal(i32),
    Child {
        is_vfork: bool,
    },
    Exec,
    /// The thread is new, or the supervisor has interrupted it.
    Interrupt,
    /// A signal such as SIGTSTP has stopped its process.
    JobControl,
    Exiting,
    /// The thread is gone, with this raw status.
    Ended(i32),
    /// The thread waits in the kernel for the other end of a FIFO.
    Fifo,
    /// The thread has met the hold with this position at the entry of a function.
    Held(usize),
    /// The world has failed while the thread ran.
    Lost,
}

impl Stop {
    pub(super) fn of(status: i32) -> Stop {
        if !libc::WIFSTOPPED(status) {
            return Stop::Ended(status);
        }
        match (status >> 16, libc::WSTOPSIG(status)) {
            (0, signal) if signal == libc::SIGTRAP | 0x80 => Stop::CallEdge,
            (0, signal) => Stop::Signal(signal),
            (libc::PTRACE_EVENT_SECCOMP, _) => Stop::Call,
            (libc::PTRACE_EVENT_EXEC, _) => Stop::Exec,
            (libc::PTRACE_EVENT_EXIT, _) => Stop::Exiting,
            (libc::PTRACE_EVENT_STOP, libc::SIGTRAP) => Stop::Interrupt,
            (libc::PTRACE_EVENT_STOP, _) => Stop::JobControl,
            (event, _) => Stop::Child { is_vfork: event == libc::PTRACE_EVENT_VFORK },
        }
    }
}

/// Next stop of a thread; `None` if there is none before the next tick.
pub(super) fn next_stop(id: Pid, flags: i32) -> Option<Stop> {
    match tracing::wait(Some(id), flags) {
        Ok(found) => found.map(|(_, status)| Stop::of(status)),
        Err(Errno::EINTR) => None,
        Err(_) => Some(Stop::Ended(libc::SIGKILL)),
    }
}

/// Address of `size` unused bytes on a thread's stack.
pub(super) fn scratch(registers: &Registers, size: usize) -> u64 {
    registers.rsp.wrapping_sub(RED_ZONE + size as u64) & !15
}

fn with_args(mut registers: Registers, args: &[u64]) -> Registers {
    let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = &mut registers;
    for (register, value) in [rdi, rsi, rdx, r10, r8, r9].into_iter().zip(args) {
        *register = *value;
    }
    registers
}

/// Result of the call at whose end a thread is stopped.
pub(super) fn result_of(id: Pid) -> Result<i64, Errno> {
    match tracing::call_registers(id)?.rax as i64 {
        // The kernel's own codes for a restart.
        -516..=-512 => Err(Errno::EINTR),
        error @ -4095..0 => Err(Errno::from_raw(-error as i32)),
        result => Ok(result),
    }
}

impl World {
    /// Waits for a thread that executes only the kernel's code.
    pub(super) fn await_stop(&mut self, id: Pid) -> Stop {
        let since = own_signals::real_time();
        let mut is_zombie = false;
        loop {
            if let Some(stop) = next_stop(id, 0) {
                return stop;
            }
            // A main thread that has ended is not reported while other threads are stopped.
            if is_zombie {
                self.fail_killed(&self.describe(id));
                return Stop::Lost;
            }
            let waited = own_signals::real_time() - since;
            if waited >= KERNEL_WAIT_MAX {
                return self.fail_in_kernel(id);
            }
            is_zombie = waited >= ZOMBIE_WAIT && Activity::of(id).is_some_and(|it| it.is_zombie);
        }
    }

    /// Lets a thread run to the next beginning or end of a call.
    pub(super) fn run_to_edge(&mut self, id: Pid) -> Result<(), Errno> {
        loop {
            ptrace::syscall(id, None)?;
            match self.await_stop(id) {
                Stop::CallEdge => return Ok(()),
                Stop::Call | Stop::Interrupt | Stop::JobControl => {}
                stop => {
                    self.fail(format!("{} was lost in a system call: {stop:?}", self.describe(id)));
                    return Err(Errno::ESRCH);
                }
            }
        }
    }

    /// Lets the thread of `call` make a real call, which must not wait.
    pub(super) fn execute(&mut self, call: &Call, number: i64, args: &[u64]) -> Result<i64, Errno> {
        let thread = self.thread(call.thread);
        let registers = thread.registers;
        if std::mem::replace(&mut thread.has_executed, true) {
            let rip = registers.rip - SYSCALL.len() as u64;
            return self.inject(call.thread, Registers { rip, ..registers }, number, args);
        }
        if (number, args) != (call.number, &call.args) {
            let registers = Registers { orig_rax: number as u64, ..with_args(registers, args) };
            tracing::set_call_registers(call.thread, &registers)?;
        }
        self.run_to_edge(call.thread)?;
        result_of(call.thread)
    }

    /// Executes the call itself, for a handler that needs its result.
    pub(super) fn execute_unchanged(&mut self, call: &Call) -> Result<i64, Errno> {
        self.execute(call, call.number, &call.args)
    }

    /// Lets a thread that is in no call execute the `syscall` instruction at `from.rip`. The caller
    /// restores the registers.
    pub(super) fn inject(
        &mut self,
        id: Pid,
        from: Registers,
        number: i64,
        args: &[u64],
    ) -> Result<i64, Errno> {
        let registers = with_args(from, args);
        let registers = Registers { rax: number as u64, orig_rax: NO_CALL, ..registers };
        tracing::set_call_registers(id, &registers)?;
        let mask = tracing::swap_signal_mask(id, u64::MAX);
        self.run_to_edge(id)?;
        self.run_to_edge(id)?;
        tracing::swap_signal_mask(id, mask);
        result_of(id)
    }
}
