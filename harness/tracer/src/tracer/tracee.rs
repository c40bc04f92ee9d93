//! Registers and memory of a stopped thread. Every access can fail, because SIGKILL ends a stop.

use std::io::IoSlice;

use libc::user_regs_struct;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::uio::{RemoteIoVec, process_vm_writev};
use nix::unistd::Pid;

use crate::gap::GapKind;
use crate::refusal::field;
use crate::shared::clock::{Clock, SECOND};
use crate::shared::page::Page;
use crate::stub;
use crate::sys::{self, FileStatus};

/// Result with which the kernel repeats a call, unless a signal handler runs.
pub(super) const RESTART_UNLESS_HANDLED: i64 = -514;
/// Result with which the kernel would continue a wait with the old translation.
pub(super) const RESTART_WITH_OLD_DEADLINE: i64 = -516;

pub(super) struct Tracee {
    pub(super) id: Pid,
    /// Copy of the registers. [`Tracee::store`] writes it back.
    pub(super) registers: user_regs_struct,
}

impl Tracee {
    pub(super) fn load(id: Pid) -> Option<Self> {
        Some(Self { id, registers: ptrace::getregs(id).ok()? })
    }

    pub(super) fn store(&self) {
        let _ = ptrace::setregs(self.id, self.registers);
    }

    pub(super) fn is_64_bit(&self) -> bool {
        self.registers.cs == 0x33
    }

    pub(super) fn call(&self) -> i64 {
        self.registers.orig_rax as i64
    }

    pub(super) fn result(&self) -> i64 {
        self.registers.rax as i64
    }

    pub(super) fn arguments(&self) -> [u64; 6] {
        let it = &self.registers;
        [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9]
    }

    pub(super) fn set_argument(&mut self, index: usize, value: u64) {
        let it = &mut self.registers;
        *[&mut it.rdi, &mut it.rsi, &mut it.rdx, &mut it.r10, &mut it.r8, &mut it.r9][index] =
            value;
    }

    /// Answers a call at its entry, so that the kernel skips it.
    pub(super) fn answer(&mut self, result: i64) {
        (self.registers.orig_rax, self.registers.rax) = (u64::MAX, result as u64);
        self.store();
    }

    pub(super) fn read(&self, address: u64) -> Option<u64> {
        ptrace::read(self.id, address as _).ok().map(|it| it as u64)
    }

    /// Writes word by word, because Docker may forbid `process_vm_writev`.
    pub(super) fn write(&self, address: u64, words: &[u64]) -> Option<()> {
        for (index, word) in (0..).zip(words) {
            ptrace::write(self.id, address.wrapping_add(8 * index) as _, *word as i64).ok()?;
        }
        Some(())
    }

    /// Writes a time, but spares a constant of the program, which `ptrace` would overwrite.
    pub(super) fn write_if_writable(&self, address: u64, words: [u64; 2]) {
        let bytes = words.map(u64::to_le_bytes);
        let to = RemoteIoVec { base: address as usize, len: size_of_val(&bytes) };
        let written = process_vm_writev(self.id, &[IoSlice::new(bytes.as_flattened())], &[to]);
        if written.is_err_and(|error| error != Errno::EFAULT) {
            self.write(address, &words);
        }
    }

    /// Writes `bytes` and 1 to 8 zeros.
    pub(super) fn write_bytes(&self, address: u64, bytes: &[u8]) -> Option<()> {
        let padded = [bytes, &[0; 8]].concat();
        let words: Vec<_> = padded.as_chunks().0.iter().map(|it| u64::from_le_bytes(*it)).collect();
        self.write(address, &words)
    }

    /// Reads a `timespec`. `None` if the kernel would reject it.
    pub(super) fn read_time(&self, address: u64) -> Option<i64> {
        nanoseconds([self.read(address)?, self.read(address.wrapping_add(8))?])
    }

    /// Whether the process has the stub, and its memory is open to us.
    pub(super) fn has_stub(&self) -> bool {
        self.read(stub::MARK) == Some(stub::MARK)
    }

    /// Counts a gap if a duration that is out of reach may end early.
    pub(super) fn require_stub_if_slow(&self, page: &Page) {
        if page.skew(Clock::Monotonic).drift < 0 {
            self.require_stub(page);
        }
    }

    /// Counts a gap unless [`Tracee::has_stub`].
    pub(super) fn require_stub(&self, page: &Page) -> Option<()> {
        if self.has_stub() {
            return Some(());
        }
        self.count_gap(page, GapKind::Unreachable);
        None
    }

    /// Counts a gap, unless the cause is that the thread was killed.
    pub(super) fn count_gap(&self, page: &Page, kind: GapKind) {
        if Self::load(self.id).is_some() {
            page.count_gap(kind);
        }
    }

    pub(super) fn descriptor_path(&self, fd: i32) -> String {
        format!("/proc/{}/fd/{fd}", self.id)
    }

    /// Status of an open file. `None` also if the process is not dumpable.
    pub(super) fn file(&self, fd: i32) -> Option<FileStatus> {
        sys::cached_status(&self.descriptor_path(fd)).ok()
    }

    /// Reads the number in a column of a line of `/proc/ID/status`.
    pub(super) fn status(&self, name: &str, column: usize) -> Option<u32> {
        self.status_line(name)?.split('\t').nth(column)?.parse().ok()
    }

    /// Whether a handler may run for this signal.
    pub(super) fn handles(&self, signal: i32) -> bool {
        let set = self.status_line("SigCgt:").and_then(|it| u64::from_str_radix(&it, 16).ok());
        set.is_none_or(|it| it >> (signal - 1) & 1 == 1)
    }

    fn status_line(&self, name: &str) -> Option<String> {
        // The name of the thread may not be UTF-8.
        let bytes = std::fs::read(format!("/proc/{}/status", self.id)).ok()?;
        field(&String::from_utf8_lossy(&bytes), name).map(str::to_owned)
    }
}

pub(super) fn fdinfo(thread: Pid, fd: i32) -> std::io::Result<String> {
    std::fs::read_to_string(format!("/proc/{thread}/fdinfo/{fd}"))
}

pub(super) fn nanoseconds([seconds, fraction]: [u64; 2]) -> Option<i64> {
    let whole = i64::try_from(seconds).ok()?.saturating_mul(SECOND);
    (fraction < SECOND as u64).then(|| whole.saturating_add(fraction as i64))
}

pub(super) fn timespec(nanoseconds: i64) -> [u64; 2] {
    [(nanoseconds / SECOND) as u64, (nanoseconds % SECOND) as u64]
}
