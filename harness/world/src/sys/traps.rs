//! The instructions `cpuid` and `rdtsc` in the supervisor.
//!
//! A switch between a thread that traps one of them and a thread that does not writes a register of
//! the processor. In a virtual machine, each of the two makes a stopped call 20 to 40 % slower. So
//! the supervisor traps them like its programs, until it executes one.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use libc::{SYS_arch_prctl, SYS_prctl, c_long, syscall};

pub(crate) const ARCH_SET_CPUID: u64 = 0x1012;

/// Whether the supervisor's main thread has the traps.
static ARE_SET: AtomicBool = AtomicBool::new(false);

fn set(allows: bool) {
    let mode = if allows { libc::PR_TSC_ENABLE } else { libc::PR_TSC_SIGSEGV };
    // SAFETY: these calls take numbers, and are safe in a handler.
    unsafe {
        syscall(SYS_arch_prctl, ARCH_SET_CPUID, u64::from(allows));
        syscall(SYS_prctl, c_long::from(libc::PR_SET_TSC), c_long::from(mode));
    }
}

/// Lets the instruction run again: without the traps, or without this handler if it met none.
extern "C" fn allow(_: i32) {
    if ARE_SET.swap(false, Relaxed) {
        set(true);
    } else {
        // SAFETY: the call is safe in a handler.
        unsafe { libc::signal(libc::SIGSEGV, libc::SIG_DFL) };
    }
}

/// Sets the traps in this thread, unless it has them.
#[inline]
pub(crate) fn renew() {
    if !ARE_SET.load(Relaxed) {
        // SAFETY: the handler touches only an atomic.
        unsafe { libc::signal(libc::SIGSEGV, allow as extern "C" fn(i32) as libc::sighandler_t) };
        ARE_SET.store(true, Relaxed);
        set(false);
    }
}

/// Removes them until the next [`renew`]. A new thread would inherit them.
pub(crate) fn remove() {
    ARE_SET.store(false, Relaxed);
    set(true);
}

/// Registers `eax` to `edx` after `cpuid`.
#[allow(unused_unsafe, reason = "older compilers need the block")]
pub(crate) fn cpuid(leaf: u32, part: u32) -> [u32; 4] {
    // SAFETY: every x86-64 processor has the instruction.
    let answer = unsafe { std::arch::x86_64::__cpuid_count(leaf, part) };
    [answer.eax, answer.ebx, answer.ecx, answer.edx]
}
