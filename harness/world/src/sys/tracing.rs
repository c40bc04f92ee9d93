//! Calls that start, resume and signal traced threads. `nix` rejects real-time signals.

use std::mem::offset_of;

use libc::{c_long, syscall, user_regs_struct as Registers};
use nix::Result;
use nix::errno::Errno;
use nix::unistd::{ForkResult, Pid};
use tribunal_tracer::parts::{CODE_SIZE, MONOTONIC_IDS, START, WALL_IDS};

use crate::supervisor::clock_page;

const NONE: c_long = 0;

/// Forks a process that has one thread. The child ends with status 127 if `child` returns.
pub(crate) fn fork(child: impl FnOnce()) -> Result<Pid> {
    // SAFETY: no other thread can hold a lock.
    match unsafe { nix::unistd::fork() }? {
        ForkResult::Parent { child } => Ok(child),
        ForkResult::Child => {
            child();
            // SAFETY: there is no precondition.
            unsafe { libc::_exit(127) }
        }
    }
}

/// Keeps the next program from inheriting ignored signals and descriptors above 2, fixes its
/// addresses, and makes `rdtsc` raise SIGSEGV. The caller must not read a clock afterwards.
pub(crate) fn prepare_exec() -> Result<()> {
    // SAFETY: no handler is installed, no descriptor is closed yet, and the kernel only reads the
    // default action.
    Errno::result(unsafe {
        for signal in 1..=64 {
            syscall(libc::SYS_rt_sigaction, signal, [0_u64; 4].as_ptr(), NONE, 8_usize);
        }
        syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_CLOEXEC);
        Errno::result(libc::personality(libc::ADDR_NO_RANDOMIZE as _))?;
        libc::prctl(libc::PR_SET_TSC, c_long::from(libc::PR_TSC_SIGSEGV))
    })
    .map(drop)
}

/// Takes the next raw status of one thread, or of any.
pub(crate) fn wait(thread: Option<Pid>, flags: i32) -> Result<Option<(Pid, i32)>> {
    let (mut status, thread) = (0, thread.map_or(-1, Pid::as_raw));
    // SAFETY: the kernel writes only `status`.
    let id = unsafe { libc::waitpid(thread, &raw mut status, libc::__WALL | flags) };
    Errno::result(id).map(|id| (id != 0).then_some((Pid::from_raw(id), status)))
}

/// Ends a stop, and delivers `signal` unless it is 0. Does nothing if the thread was killed.
pub(crate) fn resume(thread: Pid, signal: i32) {
    let (thread, signal) = (c_long::from(thread.as_raw()), c_long::from(signal));
    // SAFETY: this request takes no pointers.
    unsafe { syscall(libc::SYS_ptrace, libc::PTRACE_CONT as c_long, thread, NONE, signal) };
}

/// As [`resume`], but the thread also stops at the next beginning or end of any call.
pub(crate) fn resume_to_edge(thread: Pid, signal: i32) {
    let (thread, signal) = (c_long::from(thread.as_raw()), c_long::from(signal));
    // SAFETY: this request takes no pointers.
    unsafe { syscall(libc::SYS_ptrace, libc::PTRACE_SYSCALL as c_long, thread, NONE, signal) };
}

/// Registers of a stopped thread up to the stack pointer; the others are 0. The kernel copies them
/// one by one, and those of segments are slow.
pub(crate) fn call_registers(thread: Pid) -> Result<Registers> {
    // SAFETY: the structure has only numbers.
    let mut registers: Registers = unsafe { std::mem::zeroed() };
    copy_registers(
        libc::PTRACE_GETREGSET as c_long,
        thread,
        &mut registers,
        offset_of!(Registers, ss),
    )?;
    Ok(registers)
}

/// Sets the registers of a stopped thread up to the instruction pointer.
pub(crate) fn set_call_registers(thread: Pid, registers: &Registers) -> Result<()> {
    copy_registers(
        libc::PTRACE_SETREGSET as c_long,
        thread,
        &mut { *registers },
        offset_of!(Registers, cs),
    )
}

fn copy_registers(
    request: c_long,
    thread: Pid,
    registers: &mut Registers,
    size: usize,
) -> Result<()> {
    let mut part = libc::iovec { iov_base: std::ptr::from_mut(registers).cast(), iov_len: size };
    let (thread, set) = (c_long::from(thread.as_raw()), c_long::from(libc::NT_PRSTATUS));
    // SAFETY: the kernel accesses only `part`, and at most `size` bytes of the registers.
    Errno::result(unsafe { syscall(libc::SYS_ptrace, request, thread, set, &raw mut part) })
        .map(drop)
}

/// Length of the `xsave` area up to the registers of AVX-512.
pub(crate) const EXTENDED_WORDS: usize = 336;

/// Beginning of the `xsave` area of a stopped thread, filled up with zeros.
pub(crate) fn extended_registers(thread: Pid) -> Result<[u64; EXTENDED_WORDS]> {
    const NT_X86_XSTATE: c_long = 0x202;
    let mut words = [0; EXTENDED_WORDS];
    let mut part =
        libc::iovec { iov_base: words.as_mut_ptr().cast(), iov_len: size_of_val(&words) };
    let (request, thread) = (libc::PTRACE_GETREGSET as c_long, c_long::from(thread.as_raw()));
    // SAFETY: the kernel accesses only `part`, and at most as many bytes as `words` has.
    Errno::result(unsafe {
        syscall(libc::SYS_ptrace, request, thread, NT_X86_XSTATE, &raw mut part)
    })?;
    Ok(words)
}

/// Replaces the blocked signals of a stopped thread, and returns the old ones.
pub(crate) fn swap_signal_mask(thread: Pid, mask: u64) -> u64 {
    const GET: c_long = 0x420a;
    const SET: c_long = 0x420b;
    let (thread, mut old) = (c_long::from(thread.as_raw()), 0_u64);
    // SAFETY: the kernel accesses 8 bytes of each mask.
    unsafe {
        syscall(libc::SYS_ptrace, GET, thread, 8_usize, &raw mut old);
        syscall(libc::SYS_ptrace, SET, thread, 8_usize, &raw const mask);
    }
    old
}

/// First words of the `siginfo_t` of each signal that awaits a stopped thread, or its process.
pub(crate) fn queued_signals(thread: Pid, of_process: bool) -> impl Iterator<Item = [u64; 4]> {
    const PEEK: c_long = 0x4209;
    (0..).map_while(move |index: u64| {
        // The second word holds the flags and the number of signals to copy.
        let (request, mut info) = ([index, 1 << 32 | u64::from(of_process)], [0_u64; 16]);
        let (thread, to) = (c_long::from(thread.as_raw()), info.as_mut_ptr());
        // SAFETY: the kernel writes one `siginfo_t`, which is as large as `info`.
        let count = unsafe { syscall(libc::SYS_ptrace, PEEK, thread, request.as_ptr(), to) };
        info.first_chunk().copied().filter(|_| count == 1)
    })
}

/// Sends a signal to a process or one of its threads, with the first words of its `siginfo_t`.
pub(crate) fn signal(process: Pid, thread: Option<Pid>, signal: i32, info: Option<[u64; 4]>) {
    let mut whole = [0_u64; 16];
    whole[..4].copy_from_slice(&info.unwrap_or_default());
    let (process, at) = (process.as_raw(), whole.as_ptr());
    // SAFETY: the kernel only reads `whole`, which is as large as a `siginfo_t`.
    unsafe {
        match (thread.map(Pid::as_raw), info) {
            (None, None) => syscall(libc::SYS_kill, process, signal),
            (Some(id), None) => syscall(libc::SYS_tgkill, process, id, signal),
            (None, Some(_)) => syscall(libc::SYS_rt_sigqueueinfo, process, signal, at),
            (Some(id), Some(_)) => syscall(libc::SYS_rt_tgsigqueueinfo, process, id, signal, at),
        }
    };
}

std::arch::global_asm!(
    include_str!("clock.s"),
    size = const CODE_SIZE,
    page = const START,
    wall_ids = const WALL_IDS,
    monotonic_ids = const MONOTONIC_IDS,
    budget = const clock_page::BUDGET * 8,
    cost = const clock_page::COST * 8,
    times = const clock_page::TIMES * 8,
    readings = const clock_page::READINGS * 8,
    processor = const START + 8 * clock_page::PROCESSOR as u64,
    sched_yield = const libc::SYS_sched_yield,
    clock_gettime = const libc::SYS_clock_gettime,
);

// SAFETY: `clock.s` defines this symbol as constant data of exactly this size.
unsafe extern "C" {
    /// Machine code of the world's vDSO. Only traced programs execute it.
    pub(crate) safe static TRIBUNAL_WORLD_CLOCK: [u8; CODE_SIZE];
}
