//! Functions that the nodes' programs enter. Each has a probe until its first entry.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use nix::unistd::Pid;

use super::Entered;
use crate::ids::Time;
use crate::supervisor::World;
use crate::{Entry, ProbedProgram, Probes};

#[derive(Default)]
pub(super) struct Reach {
    request: Probes,
    /// By the positions of their files.
    programs: BTreeMap<usize, Program>,
    /// Programs that nodes ran when the load began.
    servers: BTreeSet<usize>,
    /// Times of the recounts that are left, the next one last.
    next_recounts: Vec<Time>,
    /// Number of those that have begun.
    recounts: usize,
}

struct Program {
    /// Addresses of the functions that no process has entered since the last recount.
    waiting: BTreeSet<u64>,
    seen: ProbedProgram,
}

impl Reach {
    pub(super) fn new(request: Probes) -> Reach {
        Reach { request, ..Reach::default() }
    }
}

impl World {
    /// Gives a process a probe at each function that is waiting.
    pub(super) fn add_probes(&mut self, id: Pid) -> Option<()> {
        let process = &mut self.processes.get_mut(&id)?.code;
        let (reach, position) = self.code.reach.as_mut().zip(process.program)?;
        let file = &mut self.code.files.0[position];
        process.recounts_seen = reach.recounts;
        let program = reach.programs.entry(position).or_insert_with(|| {
            let reached = reach.request.reached.get(&file.path).filter(|_| reach.recounts == 0);
            let all = file.functions().own().map(|it| it.address);
            let waiting = all.filter(|it| reached.is_none_or(|all| !all.contains(it))).collect();
            let seen = ProbedProgram { name: name_of(id, &file.path), ..ProbedProgram::default() };
            Program { waiting, seen }
        });
        let waiting = Vec::from_iter(program.waiting.iter().copied());
        if !waiting.is_empty() {
            self.code.sights.has_probes = true;
            self.code.sights.is_refused |= self.write_probes(id, &waiting).is_none();
        }
        Some(())
    }

    pub(super) fn note_entry(&mut self, entered: &Entered) -> Option<()> {
        let Entered { node, program: position, address, .. } = *entered;
        let program = self.code.reach.as_mut()?.programs.get_mut(&position)?;
        program.waiting.remove(&address).then_some(())?;
        program.seen.entries.push(Entry {
            address,
            time: self.origin.history_time(self.now),
            node,
        });
        (!self.is_held_function(position, address)).then_some(())?;
        // Otherwise each later child of a server would stop there again.
        for other in self.processes.values().filter(|it| it.code.program == Some(position)) {
            let place =
                other.threads.last().zip(other.code.place(&self.code.files.0[position], address));
            place.and_then(|(id, at)| self.remove_probe(*id, &Entered { at, ..*entered }));
        }
        Some(())
    }

    /// Recounts happen only during the load.
    pub(in crate::supervisor) fn plan_recounts(&mut self, is_load: bool) {
        let Some(reach) = &mut self.code.reach else { return };
        let times = reach.request.recounts.iter().rev().filter(|_| is_load);
        reach.next_recounts = times.map(|it| self.now + it.0 as Time).collect();
    }

    /// Gives the process of a thread that is about to run the probes of the latest recount.
    #[inline]
    pub(in crate::supervisor) fn renew_probes(&mut self, id: Pid) {
        let Some(reach) = &mut self.code.reach else { return };
        if reach.next_recounts.pop_if(|it| *it <= self.now).is_some() {
            reach.recounts += 1;
            for (position, program) in &mut reach.programs {
                let functions = self.code.files.0[*position].functions();
                program.waiting = functions.own().map(|it| it.address).collect();
            }
        }
        let (recounts, process) = (reach.recounts, self.thread(id).process);
        if recounts > 0 && self.process(process).code.recounts_seen < recounts {
            self.add_probes(process);
        }
    }

    /// Notes the programs that run now as the servers. Others only prepare or help them.
    pub(in crate::supervisor) fn note_servers(&mut self) {
        if let Some(reach) = &mut self.code.reach {
            reach.servers.extend(self.processes.values().filter_map(|it| it.code.program));
        }
    }

    pub(super) fn list_entries(&mut self) {
        let Some(mut reach) = self.code.reach.take() else { return };
        for position in reach.servers {
            let Some(Program { waiting, mut seen }) = reach.programs.remove(&position) else {
                continue;
            };
            seen.unprobed
                .extend(waiting.into_iter().filter(|it| !self.has_had_probe(position, *it)));
            self.code.sights.programs.insert(self.code.files.0[position].path.clone(), seen);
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
