//! `exec`: each new program gets the world's vDSO and seeded random bytes.

use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use libc::user_regs_struct as Registers;
use nix::errno::Errno;
use nix::sys::ptrace::{self, AddressType};
use nix::unistd::Pid;
use tribunal_tracer::parts::START;

use super::World;
use super::call::{Call, Handled, Outcome};
use super::clock_page::{SYSCALL, VDSO};
use super::memory::Memory;
use super::random_device;
use super::shortcuts::layout::{AREA, SIZE};
use super::stops::{Stop, result_of, scratch};
use super::threads::Thread;
use crate::HostId;
use crate::sys::tracing;
use crate::sys::traps::ARCH_SET_CPUID;

/// Number of programs and libraries that a report lists.
const PROGRAMS_MAX: usize = 4096;
/// Code segment of 64-bit programs.
const LONG_MODE: u64 = 0x33;

/// The kernel's copy of an auxiliary vector, with the world's vDSO in place of the real one.
pub(super) fn with_own_vdso(mut vector: Vec<u8>) -> Vec<u8> {
    for entry in vector.as_chunks_mut::<{ 2 * size_of::<u64>() }>().0 {
        let (kind, value) = entry.split_at_mut(size_of::<u64>());
        if *kind == libc::AT_SYSINFO_EHDR.to_le_bytes() {
            value.copy_from_slice(&VDSO.to_le_bytes());
        }
    }
    vector
}

impl World {
    /// Handles `PR_GET_AUXV`. It returns the size of the whole vector, which may not fit.
    pub(super) fn get_auxiliary_vector(&mut self, call: &Call) -> Handled {
        let size = self.execute_unchanged(call)?;
        let [_, at, room, ..] = call.args;
        let vector = call.memory.bytes(at, room.min(size as u64) as usize)?;
        call.memory.write_bytes(at, &with_own_vdso(vector))?;
        Ok(Outcome::Return(size))
    }

    pub(super) fn exec(&mut self, call: &Call) -> Handled {
        self.run_exec(call)?;
        let id = call.process;
        let Thread { is_controller: was_controller, affinity, .. } = *self.thread(call.thread);
        self.finish_call(call, Some(0));
        // The only thread has the id of its process now.
        for thread in self.process(id).threads.clone() {
            self.remove_thread(thread);
        }
        self.forget_program(id);
        self.wake_changed_futexes(call.host);
        let is_controller = id == self.first && self.has_controller;
        let prepared = self
            .add_thread(id, id, (is_controller, affinity))
            .and_then(|()| self.equip_program(id));
        match prepared {
            Ok(()) => self.thread(id).may_have_signal = true,
            Err(Errno::ENOEXEC) => self.fail(format!("{} is a 32-bit program", self.describe(id))),
            Err(errno) => self.fail(format!("cannot give {} a clock: {errno}", self.describe(id))),
        }
        if let Some(program) = self.note_program(&format!("/proc/{id}/exe")) {
            self.view_program(id, &program);
        }
        if was_controller && call.host != HostId::CONTROLLER && self.ending.failure.is_none() {
            let delay = self.timing.start_delay(&mut self.scheduler.random);
            self.thread(id).is_ready = false;
            self.set_alarm(id, Some(self.now + delay));
        }
        Ok(Outcome::Replaced)
    }

    /// Executes the call to its end. The kernel first waits until the other threads are reaped.
    fn run_exec(&mut self, call: &Call) -> Result<(), Errno> {
        self.thread(call.thread).has_executed = true;
        ptrace::syscall(call.thread, None)?;
        while self.may_go_on() {
            let Ok(Some((id, status))) = tracing::wait(None, 0) else { continue };
            match Stop::of(status) {
                Stop::Exec => return self.run_to_edge(id),
                Stop::CallEdge if id == call.thread => return result_of(id).map(drop),
                Stop::Ended(_) if id == call.thread => break,
                Stop::CallEdge => self.return_from_kernel(id),
                _ => tracing::resume(id, 0),
            }
        }
        Err(Errno::ESRCH)
    }

    fn equip_program(&mut self, id: Pid) -> Result<(), Errno> {
        let start = ptrace::getregs(id)?;
        if start.cs != LONG_MODE {
            return Err(Errno::ENOEXEC);
        }
        let entry = start.rip as AddressType;
        let code = ptrace::read(id, entry)?;
        ptrace::write(id, entry, u16::from_le_bytes(SYSCALL).into())?;
        self.map_clock(id, start)?;
        if !self.ending.shows_random_numbers {
            let trapped = self.inject(id, start, libc::SYS_arch_prctl, &[ARCH_SET_CPUID, 0]);
            self.ending.shows_random_numbers = trapped.is_err();
        }
        if id == self.first && self.has_controller {
            // It keeps its capabilities, and its children lose them at their `exec`.
            let clear = [libc::PR_CAP_AMBIENT, libc::PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0];
            self.inject(id, start, libc::SYS_prctl, &clear.map(|it| it as u64))?;
        }
        ptrace::write(id, entry, code)?;
        ptrace::setregs(id, start)?;
        self.rewrite_auxiliary_vector(id, start.rsp)
    }

    fn map_clock(&mut self, id: Pid, start: Registers) -> Result<(), Errno> {
        let path = [self.page.path.as_os_str().as_bytes(), b"\0"].concat();
        let at = scratch(&start, path.len());
        Memory(id).write_bytes(at, &path)?;
        let mut inject = |number, args: &[u64]| self.inject(id, start, number, args);
        let fd = inject(libc::SYS_open, &[at, libc::O_RDWR as u64])? as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
        let parts = [(START, AREA + SIZE, libc::PROT_WRITE), (VDSO, AREA, libc::PROT_EXEC)];
        for (address, end, access) in parts {
            let access = (access | libc::PROT_READ) as u64;
            inject(libc::SYS_mmap, &[address, end - address, access, flags, fd, address - START])?;
        }
        inject(libc::SYS_close, &[fd]).map(drop)
    }

    /// The stack has the number of arguments, the arguments, the environment and the vector.
    fn rewrite_auxiliary_vector(&mut self, id: Pid, stack: u64) -> Result<(), Errno> {
        let memory = Memory(id);
        let [arguments] = memory.words(stack)?;
        let mut at = stack + 8 * (arguments + 2);
        while memory.words(at)? != [0] {
            at += 8;
        }
        for at in (at + 8..).step_by(16) {
            match memory.words(at)? {
                [libc::AT_NULL, _] => break,
                [libc::AT_SYSINFO_EHDR, _] => memory.write_words(at + 8, &[VDSO])?,
                [libc::AT_RANDOM, to] => memory.write_bytes(to, &self.random_bytes(id, 16))?,
                _ => {}
            }
        }
        Ok(())
    }

    /// `mmap` of code.
    pub(super) fn map_code(&mut self, call: &Call) -> Handled {
        if call.int(3) & libc::MAP_ANONYMOUS != 0 {
            return Ok(Outcome::Pass);
        }
        let link = format!("/proc/{}/fd/{}", call.thread, call.int(4));
        match self.note_program(&link) {
            Some(path) if self.ending.shows_random_numbers && random_device::is_in(&path) => {
                self.map_random_device(call, &link)
            }
            _ => Ok(Outcome::Pass),
        }
    }

    /// Returns the path to which the link leads.
    fn note_program(&mut self, link: &str) -> Option<PathBuf> {
        let path = std::fs::read_link(link).ok()?;
        if self.ending.programs.len() < PROGRAMS_MAX {
            self.ending.programs.insert(path.clone());
        }
        Some(path)
    }
}
