//! The instruction `cpuid` in the supervisor.
//!
//! A switch between a thread that traps `cpuid` and one that does not writes a register of the
//! processor. In a virtual machine that makes each stopped call 40 % slower, so the supervisor
//! traps the instruction like its programs.

use libc::{SYS_arch_prctl, syscall};

const ARCH_GET_CPUID: u64 = 0x1011;
pub(crate) const ARCH_SET_CPUID: u64 = 0x1012;

/// Lets the instruction run again: without the trap, or without this handler if it was no trap.
extern "C" fn allow(_: i32) {
    // SAFETY: these calls take numbers, and are safe in a handler.
    unsafe {
        if syscall(SYS_arch_prctl, ARCH_GET_CPUID, 0_u64) == 0 {
            syscall(SYS_arch_prctl, ARCH_SET_CPUID, 1_u64);
        } else {
            libc::signal(libc::SIGSEGV, libc::SIG_DFL);
        }
    }
}

/// Traps `cpuid` in this thread and its later ones, until one of them executes it.
pub(crate) fn trap() {
    // SAFETY: the handler touches no memory.
    unsafe {
        libc::signal(libc::SIGSEGV, allow as extern "C" fn(i32) as libc::sighandler_t);
        syscall(SYS_arch_prctl, ARCH_SET_CPUID, 0_u64);
    }
}

/// Registers `eax` to `edx` after the instruction.
#[allow(unused_unsafe, reason = "older compilers need the block")]
pub(crate) fn ask(leaf: u32, part: u32) -> [u32; 4] {
    // SAFETY: every x86-64 processor has the instruction.
    let answer = unsafe { std::arch::x86_64::__cpuid_count(leaf, part) };
    trap();
    [answer.eax, answer.ebx, answer.ecx, answer.edx]
}
