//! Instructions whose results differ between runs. The kernel turns them into SIGSEGV.

use std::collections::BTreeMap;

use libc::user_regs_struct as Registers;
use nix::sys::ptrace;
use nix::unistd::Pid;
use tribunal_tracer::Clock;

use super::World;
use super::clock_page::SPARE_SYSCALL;
use super::memory::Memory;
use super::signals::{SignalState, bit};
use super::stops::scratch;
use crate::sys::traps;

/// Number of answers of `cpuid` that are kept. The instruction is slow in a virtual machine.
const ANSWERS_MAX: usize = 1024;

/// Processor as programs see it: number 0, without random numbers and transactional memory.
#[derive(Default)]
pub(super) struct Processor(BTreeMap<(u32, u32), [u32; 4]>);

impl Processor {
    fn cpuid(&mut self, leaf: u32, part: u32) -> [u32; 4] {
        const RDRAND: u32 = 1 << 30;
        const HLE_RTM_RDSEED: u32 = 1 << 4 | 1 << 11 | 1 << 18;
        const WAITPKG_RDPID: u32 = 1 << 5 | 1 << 22;
        if self.0.len() == ANSWERS_MAX {
            self.0.clear();
        }
        let [a, b, c, d] = *self.0.entry((leaf, part)).or_insert_with(|| traps::cpuid(leaf, part));
        match (leaf, part) {
            (1, _) => [a, b & 0x00ff_ffff, c & !RDRAND, d],
            (7, 0) => [a, b & !HLE_RTM_RDSEED, c & !WAITPKG_RDPID, d],
            (0xb | 0x1f, _) => [a, b, c, 0],
            (0x8000_001e, _) => [0, b & !0xff, c & !0xff, d],
            _ => [a, b, c, d],
        }
    }
}

impl World {
    /// Handles a SIGSEGV. Returns false if the program must get it.
    pub(super) fn emulate_instruction(&mut self, id: Pid) -> bool {
        let Ok(mut it) = ptrace::getregs(id) else { return false };
        let mut code = [0; 3];
        let _ = Memory(id).fill(it.rip, &mut code);
        let host = self.thread(id).host;
        let cycles = 2 * self.node_time(host, Clock::Monotonic) as u64;
        let (low, high) = (cycles & 0xffff_ffff, cycles >> 32);
        match code {
            // rdtsc
            [0x0f, 0x31, _] => (it.rip, it.rax, it.rdx) = (it.rip + 2, low, high),
            // rdtscp
            [0x0f, 0x01, 0xf9] => (it.rip, it.rax, it.rdx, it.rcx) = (it.rip + 3, low, high, 0),
            [0x0f, 0xa2, _] => {
                let answer = self.processor.cpuid(it.rax as u32, it.rcx as u32);
                [it.rax, it.rbx, it.rcx, it.rdx] = answer.map(u64::from);
                it.rip += 2;
            }
            _ => return self.restore_fault_handler(id, it).is_some(),
        }
        let process = self.thread(id).process;
        self.process(process).may_lack_fault_handler = true;
        ptrace::setregs(id, it).is_ok()
    }

    /// Installs the program's handler of SIGSEGV again, and lets the fault repeat. The kernel
    /// removes the handler if a thread meets one of our instructions while it blocks that signal.
    pub(super) fn restore_fault_handler(&mut self, id: Pid, registers: Registers) -> Option<()> {
        let process = self.thread(id).process;
        let process = self.process(process);
        let is_doubtful = std::mem::take(&mut process.may_lack_fault_handler);
        let action = process.fault_handler.filter(|_| is_doubtful)?;
        if SignalState::of(id).caught & bit(libc::SIGSEGV) != 0 {
            return None;
        }
        let was_sent = ptrace::getsiginfo(id).ok()?.si_code <= 0;
        let at = scratch(&registers, size_of_val(&action));
        // Go's stacks are small, so this memory may belong to another goroutine.
        let saved: [u64; 4] = Memory(id).words(at).ok()?;
        Memory(id).write_words(at, &action).ok()?;
        let from = Registers { rip: SPARE_SYSCALL, ..registers };
        let _ = self.inject(id, from, libc::SYS_rt_sigaction, &[libc::SIGSEGV as u64, at, 0, 8]);
        Memory(id).write_words(at, &saved).ok()?;
        if was_sent {
            self.signal_thread(id, libc::SIGSEGV, None);
        }
        ptrace::setregs(id, registers).ok()
    }
}
