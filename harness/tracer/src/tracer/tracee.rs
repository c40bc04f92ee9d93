//! Registers and memory of a stopped thread. Every access can fail, because SIGKILL ends a stop.

use libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;

use crate::gap::GapKind;
use crate::refusal::field;
use crate::shared::clock::SECOND;
use crate::shared::page::Page;
use crate::stub;
use crate::sys::{self, FileStatus};

/// Result with which the kernel repeats a call, unless a signal handler runs.
pub(super) const RESTART_UNLESS_HANDLED: i64 = -514;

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

    /// Checks that the process has the stub and that its memory is open to us, or counts a gap.
    pub(super) fn require_stub(&self, page: &Page) -> Option<()> {
        if self.read(stub::MARK) == Some(stub::MARK) {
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
        // The name of the thread may not be UTF-8.
        let bytes = std::fs::read(format!("/proc/{}/status", self.id)).ok()?;
        field(&String::from_utf8_lossy(&bytes), name)?.split('\t').nth(column)?.parse().ok()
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
