//! Threads that do not come to their next call: they compute, spin, or wait in the kernel.
//!
//! Only real time shows these. A thread must not notice our looks, or the run would not repeat.

use std::fs;
use std::os::unix::fs::FileTypeExt;
use std::time::Duration;

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::World;
use super::calls::name_of;
use super::clock_page::SYSCALL;
use super::memory::Memory;
use super::proc_files::{Activity, path_at};
use super::stops::{KERNEL_WAIT_MAX, Stop, next_stop, scratch};
use super::threads::Absence;
use super::turn::NO_CALL;
use crate::GapKind;
use crate::ids::MILLISECOND;
use crate::sys::own_signals::{TICK, real_time};
use crate::sys::tracing;

/// Processor time without a call after which a thread is interrupted wherever it is.
const COMPUTING_MAX: Duration = Duration::from_secs(5);
/// Largest number of instructions in a cycle that is recognised.
const CYCLE_MAX: usize = 300;
/// Number of times that a cycle must repeat. A counter in memory shows only in the flags.
const LAPS: usize = 16;
const ARITHMETIC_FLAGS: u64 = 0x8d5;
/// Instruction that would show the flag of single steps to the program.
const PUSHF: u8 = 0x9c;

/// General registers with the flags, floating-point registers, and top of the stack.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State([u64; 18], ([u32; 64], [u32; 32]), Option<[u64; 64]>);

impl World {
    /// Waits for the thread that runs its own code.
    pub(super) fn await_running(&mut self, id: Pid) -> Stop {
        let (mut patience, mut began, mut awake_at) = (2 * TICK, None, real_time());
        let mut used = Duration::ZERO;
        for look in 0_u64.. {
            match next_stop(id, 0) {
                Some(Stop::Interrupt) if used.is_zero() || !self.takes_processor(id, used) => {
                    self.resume_watched(id, 0);
                }
                Some(Stop::CallEdge) if self.passes_edge(id) => {}
                Some(stop) => return stop,
                None if !self.may_go_on() => break,
                // After a kill from outside, our last resume may have taken the thread past its
                // stop at the exit. The kernel reports a main thread only after all the others.
                None if Activity::of(id).is_some_and(|it| it.is_zombie) => return Stop::Exiting,
                // The controller may wait for the outside, and does not spin.
                None if look == 0 || self.thread(id).is_controller => {}
                None => {
                    let Some(activity) = Activity::of(id) else { continue };
                    used = activity.used - *began.get_or_insert(activity.used);
                    if !activity.is_asleep {
                        awake_at = real_time();
                    } else if opens_fifo(id) {
                        return Stop::Fifo;
                    } else if real_time() > awake_at + KERNEL_WAIT_MAX {
                        return self.fail_in_kernel(id);
                    }
                    if used >= patience && activity.is_running {
                        patience *= 2;
                        let _ = ptrace::interrupt(id);
                    }
                }
            }
        }
        Stop::Lost
    }

    /// Decides whether the turn of an interrupted thread ends.
    fn takes_processor(&mut self, id: Pid, used: Duration) -> bool {
        if self.step_to_fixed_place(id).is_some() {
            return true;
        }
        let thread = self.thread(id);
        thread.is_looping |= used >= COMPUTING_MAX;
        let (host, is_looping) = (thread.host, thread.is_looping);
        if is_looping {
            let what = format!("a loop without system calls in {}", self.describe(id));
            self.gap(host, GapKind::Unrepeatable, what);
        }
        is_looping
    }

    /// Steps a spinning thread to the least state of its cycle, which does not depend on the moment
    /// of the interrupt. `None` if its state does not repeat.
    fn step_to_fixed_place(&mut self, id: Pid) -> Option<()> {
        let mut cycle = vec![self.step(id)?];
        loop {
            match self.step(id)? {
                state if state == cycle[0] => break,
                _ if cycle.len() == CYCLE_MAX => return None,
                state => cycle.push(state),
            }
        }
        let least = (0..cycle.len()).min_by_key(|it| &cycle[*it])?;
        let mut expected = cycle.iter().cycle().skip(1).take(LAPS * cycle.len() + least);
        expected.try_for_each(|state| (self.step(id)? == *state).then_some(()))
    }

    fn step(&mut self, id: Pid) -> Option<State> {
        let (before, mut code) = (ptrace::getregs(id).ok()?, [0; 2]);
        Memory(id).fill(before.rip, &mut code).ok()?;
        if before.orig_rax != NO_CALL || code == SYSCALL || code[0] == PUSHF {
            return None;
        }
        ptrace::step(id, None).ok()?;
        // A fault comes again when the thread goes on.
        (self.await_stop(id) == Stop::Signal(libc::SIGTRAP)).then_some(())?;
        let it = ptrace::getregs(id).ok()?;
        let floats = ptrace::getregset::<ptrace::regset::NT_PRFPREG>(id).ok()?;
        let flags = it.eflags & ARITHMETIC_FLAGS;
        let registers = [
            it.rip, it.rax, it.rbx, it.rcx, it.rdx, it.rsi, it.rdi, it.rbp, it.rsp, it.r8, it.r9,
            it.r10, it.r11, it.r12, it.r13, it.r14, it.r15, flags,
        ];
        Some(State(
            registers,
            (floats.xmm_space, floats.st_space),
            Memory(id).words(scratch(&it, 0)).ok(),
        ))
    }

    /// Lets an interrupted thread rest, longer each time and for about a second at most.
    pub(super) fn rest_in_loop(&mut self, id: Pid) {
        let thread = self.thread(id);
        // One that computes first gets about the speed of a real machine.
        let doublings = if thread.is_looping { 6 + thread.yields / 16 } else { thread.yields };
        let rest = MILLISECOND << doublings.min(10);
        thread.yields = thread.yields.saturating_add(1);
        self.set_alarm(id, Some(self.now + rest));
    }

    pub(super) fn fail_in_kernel(&mut self, id: Pid) -> Stop {
        let call = kernel_call(id).map_or("a fault of memory".to_owned(), |it| name_of(it.0));
        self.fail(format!("the world is stuck: the kernel keeps {} in {call}", self.describe(id)));
        Stop::Lost
    }

    /// Lets others run while a thread opens a FIFO. Both ends must be in the kernel at once, so
    /// the call begins again, and will stop at its end.
    pub(super) fn leave_in_kernel(&mut self, id: Pid) {
        let _ = ptrace::interrupt(id);
        self.await_stop(id);
        tracing::resume(id, 0);
        if self.await_stop(id) != Stop::Call || ptrace::syscall(id, None).is_err() {
            return self.fail(format!("{} was lost while it opened a FIFO", self.describe(id)));
        }
        self.thread(id).absence = Some(Absence::Fifo);
        self.scheduler.in_kernel.push(id);
    }

    /// Waits until each such thread sleeps or has returned.
    pub(super) fn collect_fifo_openers(&mut self) {
        for id in std::mem::take(&mut self.scheduler.in_kernel) {
            while self.threads.contains_key(&id) && self.may_go_on() {
                if Activity::of(id).is_some_and(|it| it.is_asleep) {
                    self.scheduler.in_kernel.push(id);
                    break;
                } else if next_stop(id, 0).is_some() {
                    self.return_from_kernel(id);
                    break;
                }
            }
        }
    }

    pub(super) fn return_from_kernel(&mut self, id: Pid) {
        self.scheduler.in_kernel.retain(|it| *it != id);
        self.end_absence(id);
    }
}

/// Number and arguments of the call in which a thread sleeps.
fn kernel_call(id: Pid) -> Option<(i64, Vec<u64>)> {
    let text = fs::read_to_string(format!("/proc/{id}/syscall")).ok()?;
    let mut words = text.split_whitespace();
    let number = words.next()?.parse().ok().filter(|it| *it >= 0)?;
    Some((number, words.filter_map(|it| u64::from_str_radix(it.get(2..)?, 16).ok()).collect()))
}

fn opens_fifo(id: Pid) -> bool {
    let path = match kernel_call(id).as_ref().map(|(number, args)| (*number, &args[..])) {
        Some((libc::SYS_open | libc::SYS_creat, [path, ..])) => path_at(id, libc::AT_FDCWD, *path),
        Some((libc::SYS_openat | libc::SYS_openat2, [folder, path, ..])) => {
            path_at(id, *folder as i32, *path)
        }
        _ => return false,
    };
    path.is_ok_and(|path| fs::metadata(path).is_ok_and(|it| it.file_type().is_fifo()))
}
