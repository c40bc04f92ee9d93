//! Callers of syncs, renames and sends, and the functions in which a fault has crashed a node.
//!
//! All syncs of a program end in the same few functions. So the place of a crash is the innermost
//! of those functions through which the fewest calls of the run came, with its caller.

use std::collections::{BTreeMap, VecDeque};

use nix::unistd::Pid;

use crate::code::{Position, is_system_library};
use crate::ids::Time;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::calls::name_of;
use crate::supervisor::clock_page::PAGE;
use crate::trace::mix;
use crate::{CrashPlace, StackAtCall};

/// Number of callers that count, from the innermost.
const DEPTH_MAX: usize = 32;
/// Numbers of different stacks, of calls and of crashes that a run keeps.
const STACKS_MAX: usize = 10_000;
const CALLS_MAX: usize = 200_000;
const CRASHES_MAX: usize = 20;
/// Number of characters that are kept of a function's name.
const NAME_MAX: usize = 120;

/// Call instruction: the position of its file, and its address in that.
type Frame = (usize, u64);

#[derive(Default)]
pub(super) struct Stacks {
    /// Stacks by their digests, each with the number of its calls.
    known: BTreeMap<u64, (Vec<Frame>, u64)>,
    /// Latest crashes, without their functions.
    crashes: VecDeque<(CrashPlace, u64)>,
}

/// Sync, rename or send after which its thread has not run.
#[derive(Clone, Copy)]
pub(in crate::supervisor) struct LastEvent {
    time: Time,
    number: i64,
    stack: u64,
    has_effect: bool,
}

impl World {
    /// Notes the callers of a call that has begun, or has taken effect.
    pub(in crate::supervisor) fn note_stack(
        &mut self,
        call: &Call,
        has_effect: bool,
    ) -> Option<()> {
        let (node, time) = (call.host.node()?, self.now);
        self.process(call.process).code.program?;
        let stack = match self.thread(call.thread).last_event {
            Some(earlier) => earlier.stack,
            None => self.count_stack(call)?,
        };
        let event = LastEvent { time, number: call.number, stack, has_effect };
        self.thread(call.thread).last_event = Some(event);
        let calls = &mut self.code.sights.stacks;
        if self.code.view.is_some() && calls.len() < CALLS_MAX {
            calls.push(StackAtCall { time: self.origin.history_time(time), node, stack });
        }
        Some(())
    }

    /// Returns the digest of the stack; `None` if not even one caller is known.
    fn count_stack(&mut self, call: &Call) -> Option<u64> {
        let frames = Some(self.unwind(call)).filter(|it| it.len() > 1)?;
        let files = &self.code.files.0;
        let digest = frames.iter().fold(0, |sum, it| mix(mix(sum, files[it.0].name), it.1));
        let known = &mut self.code.stacks.known;
        if known.len() < STACKS_MAX || known.contains_key(&digest) {
            known.entry(digest).or_insert((frames, 0)).1 += 1;
        }
        Some(digest)
    }

    fn unwind(&mut self, call: &Call) -> Vec<Frame> {
        let it = self.thread(call.thread).registers;
        let mut next = Some(Position { instruction: it.rip, stack: it.rsp, frame: it.rbp });
        let (mut frames, mut page) = (Vec::new(), (u64::MAX, [0; PAGE as usize]));
        let mut read = |at: u64| {
            let start = at - at % PAGE;
            if page.0 != start {
                call.memory.fill(start, &mut page.1).ok()?;
                page.0 = start;
            }
            page.1[(at - start) as usize..].first_chunk().copied().map(u64::from_le_bytes)
        };
        while let Some(position) = next.filter(|_| frames.len() < DEPTH_MAX) {
            // The address after a call may belong to the next function.
            let at = position.instruction.checked_sub(1);
            let Some((file, address)) = at.and_then(|at| self.frame_at(call.process, at)) else {
                break;
            };
            frames.push((file, address));
            let rule = self.code.files.0[file].frames().rule(address);
            next = rule.and_then(|it| it.caller(position, &mut read));
        }
        frames
    }

    fn frame_at(&mut self, process: Pid, at: u64) -> Option<Frame> {
        let find = |world: &mut World| {
            let mappings = world.process(process).code.mappings.clone();
            let position = mappings.iter().position(|it| (it.start..it.end).contains(&at))?;
            Some((mappings, position))
        };
        let (mappings, position) = find(self).or_else(|| {
            // The program may have loaded a library.
            self.read_mappings(process);
            find(self)
        })?;
        let mapping = &mappings[position];
        let file = self.code.files.find(process, mapping.file.as_ref()?)?;
        Some((
            file,
            self.code.files.0[file].binary.address_of(at - mapping.start + mapping.offset)?,
        ))
    }

    /// Notes the latest event at which a thread stands, before a fault kills these processes.
    pub(in crate::supervisor) fn note_crash(&mut self, processes: &[Pid]) -> Option<()> {
        let threads = processes.iter().flat_map(|it| &self.processes[it].threads);
        let events =
            threads.filter_map(|id| Some((&self.threads[id], self.threads[id].last_event?)));
        let (thread, event) = events.max_by_key(|(_, event)| event.time)?;
        let place = CrashPlace {
            node: thread.host.node()?,
            time: self.origin.history_time(self.now),
            call: name_of(event.number),
            has_effect: event.has_effect,
            functions: Vec::new(),
        };
        let crashes = &mut self.code.stacks.crashes;
        crashes.drain(..(crashes.len() + 1).saturating_sub(CRASHES_MAX));
        crashes.push_back((place, event.stack));
        Some(())
    }

    /// Gives each crash two functions. The first is the innermost of those through which the fewest
    /// calls came, because all syncs of a program end in the same few functions.
    pub(super) fn name_crash_places(&mut self) {
        let Stacks { known, crashes } = std::mem::take(&mut self.code.stacks);
        if crashes.is_empty() {
            return;
        }
        let (mut names, mut calls) = (BTreeMap::new(), BTreeMap::<String, u64>::new());
        for (frames, count) in known.values() {
            let mut own = Vec::new();
            for frame in frames {
                own.extend(
                    names.entry(*frame).or_insert_with(|| self.name_of_frame(*frame)).clone(),
                );
            }
            own.sort();
            own.dedup();
            own.into_iter().for_each(|name| *calls.entry(name).or_default() += count);
        }
        for (mut place, stack) in crashes {
            let frames = known.get(&stack).into_iter().flat_map(|it| &it.0);
            let mut own: Vec<&String> = frames.flat_map(|it| &names[it]).collect();
            own.dedup();
            let Some(rarest) = (0..own.len()).min_by_key(|at| calls[own[*at]]) else { continue };
            place.functions = own[rarest..].iter().take(2).map(|it| (*it).clone()).collect();
            self.ending.crash_places.push(place);
        }
    }

    /// `None` for a function of a runtime. One without a name gets its file and its address.
    fn name_of_frame(&mut self, (file, address): Frame) -> Option<String> {
        let file = &mut self.code.files.0[file];
        (!is_system_library(&file.path)).then_some(())?;
        let name = match file.functions().around(address).map(|it| it.scope()) {
            Some(scope) => scope?.name,
            None => format!("{}+{address:#x}", file.path.file_name()?.display()),
        };
        Some(name.chars().take(NAME_MAX).collect())
    }
}
