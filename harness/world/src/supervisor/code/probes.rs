//! Probes: the first byte of a function is replaced, so that its next entry stops the thread.
//!
//! The byte is `hlt`, which raises SIGSEGV. Unlike `int3` it leaves the thread at the instruction,
//! and no program takes it for a breakpoint of its own.

use std::fs::File;
use std::os::unix::fs::FileExt;

use nix::sys::ptrace;
use nix::unistd::Pid;
use tribunal_history::NodeId;

use super::ProcessCode;
use super::mappings::CodeFile;
use crate::supervisor::World;
use crate::supervisor::clock_page::{PAGE, SYSCALL};
use crate::supervisor::memory::Memory;
use crate::supervisor::signals::bit;
use crate::sys::tracing;

const HALT: u8 = 0xf4;
/// Number of a function's first bytes in which a `syscall` rules out a probe. A shortcut replaces
/// the instructions before that.
const PATCHED: u64 = 14;

/// Function at whose first instruction a thread stands.
#[derive(Clone, Copy)]
pub(in crate::supervisor) struct Entered {
    pub(in crate::supervisor) node: NodeId,
    /// Position of the program among the files.
    pub(in crate::supervisor) program: usize,
    /// Address in the program.
    pub(in crate::supervisor) address: u64,
    /// Address in the process.
    pub(super) at: u64,
}

impl ProcessCode {
    /// Address in the process of the instruction that has this address in its program.
    pub(super) fn place(&self, file: &CodeFile, address: u64) -> Option<u64> {
        let (offset, path) = (file.binary.offset_of(address)?, file.path.as_os_str());
        let mappings = self.mappings.iter();
        let mut own =
            mappings.filter(|it| it.file.as_ref().is_some_and(|it| it.0.as_os_str() == path));
        own.find_map(|it| {
            it.start.checked_add(offset.checked_sub(it.offset)?).filter(|at| *at < it.end)
        })
    }
}

impl World {
    /// Puts probes at functions of a process, which come in order. `None` if the kernel refuses.
    pub(in crate::supervisor) fn write_probes(&mut self, id: Pid, addresses: &[u64]) -> Option<()> {
        let process = &self.processes[&id];
        // A main thread that has ended has no memory.
        let (program, thread) = (process.code.program?, *process.threads.last()?);
        let place = |it: &u64| Some((process.code.place(&self.code.files.0[program], *it)?, *it));
        let places: Vec<_> = addresses.iter().filter_map(place).collect();
        let memory = File::options().write(true).open(format!("/proc/{thread}/mem")).ok()?;
        // The process gets a copy of each page that is written, so the others are left out.
        for near in places.chunk_by(|one, next| (next.0 / PAGE).wrapping_sub(one.0 / PAGE) <= 1) {
            let first = near.iter().map(|it| it.0).min()?;
            let length = (near.iter().map(|it| it.0).max()? - first + 1) as usize;
            let mut code = vec![0; length + PATCHED as usize];
            // The last function may end with the memory.
            let mut read = |length| Memory(thread).fill(first, &mut code[..length]);
            read(length + PATCHED as usize).or_else(|_| read(length)).ok()?;
            for (at, address) in near {
                let start = &mut code[(at - first) as usize..][..PATCHED as usize];
                if !start.windows(SYSCALL.len()).any(|it| it == SYSCALL) {
                    let byte = std::mem::replace(&mut start[0], HALT);
                    self.code.first_bytes.entry((program, *address)).or_insert(byte);
                }
            }
            memory.write_all_at(&code[..length], first).ok()?;
        }
        Some(())
    }

    pub(in crate::supervisor) fn has_had_probe(&self, program: usize, address: u64) -> bool {
        self.code.first_bytes.contains_key(&(program, address))
    }

    /// `None` unless the thread stands at the entry of a function that has ever had a probe.
    pub(in crate::supervisor) fn entered(&self, id: Pid) -> Option<Entered> {
        (!self.code.first_bytes.is_empty()).then_some(())?;
        let thread = self.threads.get(&id)?;
        let (code, node) = (&self.processes[&thread.process].code, thread.host.node()?);
        let (program, at) = (code.program?, tracing::call_registers(id).ok()?.rip);
        let file = &self.code.files.0[program];
        let mapping = code.mappings.iter().find(|it| (it.start..it.end).contains(&at))?;
        mapping.file.as_ref().filter(|it| it.0 == file.path)?;
        let address = file.binary.address_of(at - mapping.start + mapping.offset)?;
        self.code.first_bytes.get(&(program, address)).filter(|it| **it != HALT)?;
        Some(Entered { node, program, address, at })
    }

    /// Handles a SIGSEGV of a running thread. Removes the probe that has caused it, if any.
    pub(in crate::supervisor) fn take_probe(&mut self, id: Pid) -> Option<Entered> {
        let entered = self.entered(id)?;
        self.remove_probe(id, &entered)?;
        self.note_entry(&entered);
        self.undo_forced_signal(id);
        Some(entered)
    }

    /// Removes a probe before a spinning thread, unless a hold needs it. The thread would otherwise
    /// seem to leave its cycle.
    pub(in crate::supervisor) fn lift_probe(&mut self, id: Pid) -> Option<()> {
        let entered = self.entered(id).filter(|it| !self.awaits_entry(it))?;
        self.remove_probe(id, &entered)?;
        self.note_entry(&entered)
    }

    /// `None` if there is no probe at this place of the thread's memory.
    pub(in crate::supervisor) fn remove_probe(&self, thread: Pid, entered: &Entered) -> Option<()> {
        let mut now = [0];
        Memory(thread).fill(entered.at, &mut now).ok().filter(|()| now == [HALT])?;
        let byte = self.code.first_bytes.get(&(entered.program, entered.address))?;
        Memory(thread).write_code(entered.at, &[*byte])
    }

    /// If the thread has blocked SIGSEGV, the kernel has unblocked it, and removed its handler.
    fn undo_forced_signal(&mut self, id: Pid) -> Option<()> {
        let process = self.thread(id).process;
        self.process(process).fault_handler?;
        let was_doubtful =
            std::mem::replace(&mut self.process(process).may_lack_fault_handler, true);
        let restored = self.restore_fault_handler(id, ptrace::getregs(id).ok()?);
        self.process(process).may_lack_fault_handler = was_doubtful;
        restored?;
        let mask = tracing::swap_signal_mask(id, 0);
        tracing::swap_signal_mask(id, mask | bit(libc::SIGSEGV));
        Some(())
    }
}

impl Entered {
    /// Gives the function its probe again, in the process of this thread.
    pub(in crate::supervisor) fn put_probe_back(&self, thread: Pid) -> Option<()> {
        Memory(thread).write_code(self.at, &[HALT])
    }
}
