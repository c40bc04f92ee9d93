//! Threads that wait in a loop without calls, until another thread changes their memory.
//!
//! Such a thread sleeps. Soon after others have run, the supervisor steps it through one lap. If it
//! leaves the cycle there, it runs on.

use std::ops::Range;

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::World;
use super::clock_page::SYSCALL;
use super::memory::Memory;
use super::signals::bit;
use super::stops::{Stop, scratch};
use super::turn::NO_CALL;
use crate::ids::{MICROSECOND, MILLISECOND, Time};
use crate::sys::tracing;
use crate::trace::mix;

/// Largest number of instructions in a cycle that is recognised. With several processors, the
/// scheduler of Go 1.16 has a long one.
const CYCLE_MAX: usize = 2_000;
/// Number of times that a cycle must repeat. A counter in memory shows only in the flags.
const LAPS: usize = 16;
/// Words of the `xsave` area with the registers of x87 and SSE, and with those of AVX.
const VECTOR_WORDS: [Range<usize>; 2] = [4..52, 72..tracing::EXTENDED_WORDS];
/// Signals that a step can cause.
const SYNCHRONOUS: u64 = bit(libc::SIGTRAP)
    | bit(libc::SIGSEGV)
    | bit(libc::SIGBUS)
    | bit(libc::SIGILL)
    | bit(libc::SIGFPE);
pub(super) const ARITHMETIC_FLAGS: u64 = 0x8d5;
/// First bytes of instructions that must not be stepped. `pushf` would show the flag of single
/// steps to the program, and the signal of `int3`, `int` or `int1` would seem to end the step.
const UNSTEPPED: [u8; 4] = [0x9c, 0xcc, 0xcd, 0xf1];
/// Time from another thread's turn to the next lap, and further time for each of its instructions.
/// They bound the real time of the steps.
const LAP_DELAY: (Time, Time) = (250 * MICROSECOND, 25 * MICROSECOND);
/// Longest such time. More would be a pause.
const LAP_DELAY_MAX: Time = 8 * MILLISECOND;

/// General registers with the flags, digest of the floating-point and vector registers, and top of
/// the stack.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State([u64; 18], u64, Option<[u64; 64]>);

/// Cycle of a spinning thread.
pub(super) struct Spin {
    /// States after each step. The thread stands at the last.
    cycle: Vec<State>,
    /// Number of laps that it still gets although nothing else runs.
    free_laps: usize,
}

impl World {
    /// Steps a spinning thread to the least state of its cycle, which does not depend on the moment
    /// of the interrupt. `None` if its state does not repeat.
    pub(super) fn begin_spin(&mut self, id: Pid) -> Option<()> {
        let mut cycle = vec![self.step(id)?];
        loop {
            match self.step(id)? {
                state if state == cycle[0] => break,
                _ if cycle.len() == CYCLE_MAX => return None,
                state => cycle.push(state),
            }
        }
        let least = (0..cycle.len()).min_by_key(|it| &cycle[*it])?;
        self.follow(id, cycle.iter().cycle().skip(1).take(LAPS * cycle.len() + least))?;
        cycle.rotate_left(least + 1);
        let thread = self.thread(id);
        (thread.spin, thread.has_spun) = (Some(Spin { cycle, free_laps: 0 }), true);
        self.scheduler.spinners.insert(id);
        Some(())
    }

    /// Gives a spinning thread a lap, unless a signal awaits it. False if it must run now.
    pub(super) fn still_spins(&mut self, id: Pid) -> bool {
        let Some(mut spin) = self.thread(id).spin.take() else { return false };
        let signals = self.signals_of(id);
        // One step more, because it may hold a lock in a part of its cycle.
        let lap = spin.cycle.iter().chain(spin.cycle.first());
        if signals.pending & !signals.blocked != 0 || self.follow(id, lap).is_none() {
            self.scheduler.spinners.remove(&id);
            self.set_alarm(id, None);
            return false;
        }
        spin.cycle.rotate_left(1);
        let has_more = spin.free_laps > 0;
        spin.free_laps = spin.free_laps.saturating_sub(1);
        self.thread(id).spin = Some(spin);
        if has_more {
            self.plan_lap(id);
        }
        true
    }

    /// Plans a lap for each spinning thread, after a turn that may have changed its memory.
    #[inline]
    pub(super) fn wake_spinners(&mut self) {
        if self.scheduler.spinners.is_empty() {
            return;
        }
        self.scheduler
            .spinners
            .retain(|id| self.threads.get(id).is_some_and(|it| it.spin.is_some()));
        let spinners = self.scheduler.spinners.clone();
        for id in &spinners {
            // Another spinner may wait for the lock that this one holds.
            let host = self.threads[id].host;
            let has_company = spinners.iter().any(|it| it != id && self.threads[it].host == host);
            if let Some(spin) = self.thread(*id).spin.as_mut().filter(|_| has_company) {
                spin.free_laps = spin.cycle.len();
            }
            self.plan_lap(*id);
        }
    }

    fn plan_lap(&mut self, id: Pid) {
        let thread = self.thread(id);
        if let (Some(spin), None) = (&thread.spin, thread.alarm) {
            let delay = LAP_DELAY.0 + LAP_DELAY.1 * spin.cycle.len() as Time;
            self.set_alarm(id, Some(self.now + delay.min(LAP_DELAY_MAX)));
        }
    }

    /// Steps a thread as long as it passes through these states.
    fn follow<'a>(&mut self, id: Pid, mut states: impl Iterator<Item = &'a State>) -> Option<()> {
        states.try_for_each(|state| (self.step(id)? == *state).then_some(()))
    }

    /// Lets a thread execute one instruction. `None` if that is a call, or faults.
    pub(super) fn step_once(&mut self, id: Pid) -> Option<()> {
        let (before, mut code) = (ptrace::getregs(id).ok()?, [0; 2]);
        Memory(id).fill(before.rip, &mut code).ok()?;
        if before.orig_rax != NO_CALL || code == SYSCALL || UNSTEPPED.contains(&code[0]) {
            return None;
        }
        // The kernel would remove the handler of such a signal if it is blocked.
        let mask = tracing::swap_signal_mask(id, !SYNCHRONOUS);
        let mut step = || ptrace::step(id, None).map(|()| self.await_stop(id));
        // An interrupt that came just after the thread had stopped is reported first.
        let stop = step().and_then(|it| if it == Stop::Interrupt { step() } else { Ok(it) });
        tracing::swap_signal_mask(id, mask);
        // A fault comes again when the thread goes on.
        (stop == Ok(Stop::Signal(libc::SIGTRAP))).then_some(())
    }

    fn step(&mut self, id: Pid) -> Option<State> {
        self.lift_probe(id);
        self.step_once(id)?;
        let it = ptrace::getregs(id).ok()?;
        let extended = tracing::extended_registers(id).ok()?;
        let vectors =
            VECTOR_WORDS.iter().flat_map(|it| &extended[it.clone()]).copied().fold(0, mix);
        let flags = it.eflags & ARITHMETIC_FLAGS;
        let registers = [
            it.rip, it.rax, it.rbx, it.rcx, it.rdx, it.rsi, it.rdi, it.rbp, it.rsp, it.r8, it.r9,
            it.r10, it.r11, it.r12, it.r13, it.r14, it.r15, flags,
        ];
        Some(State(registers, vectors, Memory(id).words(scratch(&it, 0)).ok()))
    }
}
