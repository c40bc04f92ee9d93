//! Probes: the first byte of a function is replaced, so that its first entry stops the thread.
//!
//! The byte is `hlt`, which raises SIGSEGV. Unlike `int3` it leaves the thread at the instruction,
//! and no program takes it for a breakpoint of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::mappings::Mapping;
use crate::code::Binary;
use crate::supervisor::World;
use crate::supervisor::clock_page::PAGE;
use crate::supervisor::memory::Memory;
use crate::supervisor::signals::bit;
use crate::sys::tracing;
use crate::{Entry, ProbedProgram, Probes};

const HALT: u8 = 0xf4;

pub(super) struct ProbedPrograms {
    request: Probes,
    /// By the positions of their files.
    programs: BTreeMap<usize, Program>,
    /// Programs that nodes ran when the load began.
    servers: BTreeSet<usize>,
}

struct Program {
    /// Addresses of the functions that no process has entered.
    waiting: BTreeSet<u64>,
    /// First byte of each function that has ever had a probe.
    bytes: BTreeMap<u64, u8>,
    seen: ProbedProgram,
}

impl ProbedPrograms {
    pub(super) const fn new(request: Probes) -> ProbedPrograms {
        ProbedPrograms { request, programs: BTreeMap::new(), servers: BTreeSet::new() }
    }
}

/// Address in a process of the instruction that has this address in its program.
fn place(mappings: &[Mapping], (binary, path): (&Binary, &Path), address: u64) -> Option<u64> {
    let offset = binary.offset_of(address)?;
    let own =
        mappings.iter().filter(|it| it.file.as_ref().is_some_and(|it| it.0.as_os_str() == path));
    own.filter_map(|it| {
        it.start.checked_add(offset.checked_sub(it.offset)?).filter(|at| *at < it.end)
    })
    .next()
}

/// Puts probes at these places of a process, which come in order with their functions.
fn write_probes(id: Pid, places: &[(u64, u64)], bytes: &mut BTreeMap<u64, u8>) -> Option<()> {
    let memory = File::options().read(true).write(true).open(format!("/proc/{id}/mem")).ok()?;
    // The process gets a copy of each page that is written, so pages without a probe are left out.
    for near in places.chunk_by(|one, next| (next.0 / PAGE).wrapping_sub(one.0 / PAGE) <= 1) {
        let (first, last) = (near.iter().map(|it| it.0).min()?, near.iter().map(|it| it.0).max()?);
        let mut code = vec![0; (last - first + 1) as usize];
        Memory(id).fill(first, &mut code).ok()?;
        for (at, function) in near {
            let byte = std::mem::replace(&mut code[(at - first) as usize], HALT);
            bytes.entry(*function).or_insert(byte);
        }
        memory.write_all_at(&code, first).ok()?;
    }
    Some(())
}

impl World {
    /// Gives a process that has begun its program a probe at each function that is waiting.
    pub(super) fn add_probes(&mut self, id: Pid) -> Option<()> {
        let process = &self.processes[&id].code;
        let (probes, position) = self.code.probes.as_mut().zip(process.program)?;
        let file = &mut self.code.files.0[position];
        let program = probes.programs.entry(position).or_insert_with(|| {
            let reached = probes.request.reached.get(&file.path);
            let all = file.functions().own().map(|it| it.address);
            let waiting = all.filter(|it| reached.is_none_or(|all| !all.contains(it))).collect();
            let seen = ProbedProgram { name: name_of(id, &file.path), entries: Vec::new() };
            Program { waiting, seen, bytes: BTreeMap::new() }
        });
        let place =
            |it: &u64| Some((place(&process.mappings, (&file.binary, &file.path), *it)?, *it));
        let places: Vec<_> = program.waiting.iter().filter_map(place).collect();
        if !places.is_empty() {
            self.code.sights.has_probes = true;
            self.code.sights.is_refused |= write_probes(id, &places, &mut program.bytes).is_none();
        }
        Some(())
    }

    /// Handles a SIGSEGV of a running thread. True if a probe has caused it, which is then gone.
    pub(in crate::supervisor) fn passes_probe(&mut self, id: Pid) -> bool {
        self.code.probes.is_some() && self.take_probe(id).is_some()
    }

    fn take_probe(&mut self, id: Pid) -> Option<()> {
        let (process, node) = (self.thread(id).process, self.thread(id).host.node()?);
        let code = &self.processes[&process].code;
        let (position, at) = (code.program?, tracing::call_registers(id).ok()?.rip);
        let file = &self.code.files.0[position];
        let mapping = code.mappings.iter().find(|it| (it.start..it.end).contains(&at))?;
        mapping.file.as_ref().filter(|it| it.0 == file.path)?;
        let address = file.binary.address_of(at - mapping.start + mapping.offset)?;
        let program = self.code.probes.as_mut()?.programs.get_mut(&position)?;
        let byte = *program.bytes.get(&address).filter(|it| **it != HALT)?;
        remove_probe(id, at, byte)?;
        if program.waiting.remove(&address) {
            program.seen.entries.push(Entry {
                address,
                time: self.origin.history_time(self.now),
                node,
            });
            // Otherwise each later child of a server would stop there again.
            for other in self.processes.values().filter(|it| it.code.program == Some(position)) {
                let at = place(&other.code.mappings, (&file.binary, &file.path), address);
                other.threads.last().zip(at).and_then(|(id, at)| remove_probe(*id, at, byte));
            }
        }
        self.undo_forced_signal(id, process);
        Some(())
    }

    /// If the thread has blocked SIGSEGV, the kernel has unblocked it, and removed its handler.
    fn undo_forced_signal(&mut self, id: Pid, process: Pid) -> Option<()> {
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

    /// Notes the programs that run now as the servers. Others only prepare or help them.
    pub(in crate::supervisor) fn note_servers(&mut self) {
        if let Some(probes) = &mut self.code.probes {
            probes.servers.extend(self.processes.values().filter_map(|it| it.code.program));
        }
    }

    pub(super) fn list_entries(&mut self) {
        let Some(mut probes) = self.code.probes.take() else { return };
        for position in probes.servers {
            let path = self.code.files.0[position].path.clone();
            self.code
                .sights
                .programs
                .extend(probes.programs.remove(&position).map(|it| (path, it.seen)));
        }
    }
}

/// Name by which a process has just started its program. The kernel keeps only its beginning.
fn name_of(id: Pid, program: &Path) -> String {
    let given = std::fs::read_to_string(format!("/proc/{id}/comm")).unwrap_or_default();
    let (given, file) =
        (given.trim_end(), program.file_name().unwrap_or_default().to_string_lossy());
    if file.starts_with(given) { file.into_owned() } else { given.to_owned() }
}

/// `None` if there is no probe at this place of the thread's memory.
fn remove_probe(thread: Pid, at: u64, byte: u8) -> Option<()> {
    let mut now = [0];
    Memory(thread).fill(at, &mut now).ok().filter(|()| now == [HALT])?;
    Memory(thread).write_code(at, &[byte])
}
