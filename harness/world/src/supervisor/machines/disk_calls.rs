//! Calls of a node whose disk is mounted. The disk answers the kernel at once, and the thread then
//! waits here until its sync has taken effect, or its hold has ended.
//!
//! The seed decides whether a sync takes effect before or after its duration. In the first case it
//! misses what other threads write meanwhile. In the second, a power cut in between finds the data
//! unsynced.

use std::collections::VecDeque;
use std::fs;
use std::os::unix::fs::FileTypeExt;

use nix::errno::Errno;
use tribunal_disk::Deferred;

use super::Machine;
use super::observations::REST;
use crate::HostId;
use crate::ids::Time;
use crate::protocol::COMMAND;
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::proc_files::path_at;

/// Call that the kernel has finished, and the disk has not.
pub(super) struct Unfinished {
    result: Result<i64, Errno>,
    parts: VecDeque<Deferred>,
    /// Whether only an order can end the wait.
    pub(super) is_held: bool,
    /// Whether it takes effect when its handler runs next, and not only at its end.
    acts_early: bool,
}

impl World {
    pub(in crate::supervisor) fn has_disk(&self, host: HostId) -> bool {
        self.machines.by_host.get(&host).is_some_and(|machine| machine.is_mounted)
    }

    /// Lends the caller's machine to `work`, together with the rest of the world.
    fn with_machine(
        &mut self,
        call: &Call,
        work: impl FnOnce(&mut World, &mut Machine) -> Handled,
    ) -> Handled {
        let mut machine = self.machines.by_host.remove(&call.host).ok_or(Errno::EIO)?;
        let handled = work(self, &mut machine);
        self.machines.by_host.insert(call.host, machine);
        handled
    }

    /// Whether the call has begun on a disk, which may have gone since.
    pub(in crate::supervisor) fn waits_for_disk(&self, call: &Call) -> bool {
        let machine = self.machines.by_host.get(&call.host);
        !call.is_first && machine.is_some_and(|it| it.unfinished.contains_key(&call.thread))
    }

    /// Handles a write, a rename, or the sync of one file.
    pub(in crate::supervisor) fn disk_call(&mut self, call: &Call) -> Handled {
        self.with_machine(call, |world, machine| {
            let begun = machine.unfinished.remove(&call.thread).filter(|_| !call.is_first);
            let mut rest = begun.map_or_else(|| world.begin_on_disk(call, machine), Ok)?;
            if !rest.parts.is_empty() {
                let delay: Time = rest.parts.iter().map(|it| it.delay.as_nanos() as Time).sum();
                let is_over = !world.delay(call, world.sync_time(call) + delay);
                if is_over || std::mem::take(&mut rest.acts_early) {
                    world.finish_parts(call, &mut rest, machine);
                } else if call.is_first {
                    // A fault that waits for the call comes before its effect.
                    world.note_stack(call, false);
                    world.after_event();
                    rest.acts_early = world.sync_acts_at_once();
                    if rest.acts_early {
                        world.look_again(call, REST);
                    }
                }
            }
            if rest.parts.is_empty() && !world.delay(call, 0) {
                return rest.result.map(Outcome::Return);
            }
            machine.unfinished.insert(call.thread, rest);
            Ok(Outcome::Wait)
        })
    }

    fn begin_on_disk(&mut self, call: &Call, machine: &mut Machine) -> Result<Unfinished, Errno> {
        let execute = &mut || self.execute(call, call.number, &call.args);
        let (result, parts) =
            machine.deferrals.as_ref().ok_or(Errno::EIO)?.during(|| match call.number {
                libc::SYS_fsync
                | libc::SYS_fdatasync
                | libc::SYS_msync
                | libc::SYS_sync_file_range => {
                    machine.follower.follow((call.thread, call.number, call.args), execute)
                }
                _ => execute(),
            });
        if matches!(call.number, libc::SYS_rename | libc::SYS_renameat | libc::SYS_renameat2) {
            self.note_stack(call, parts.is_empty());
            self.after_event();
        }
        Ok(Unfinished { result, parts: parts.into(), is_held: false, acts_early: false })
    }

    fn finish_parts(&mut self, call: &Call, rest: &mut Unfinished, machine: &Machine) {
        while let Some(&part) = rest.parts.front() {
            match machine.thread.run(move |it| it.disk()?.finish(part)) {
                Ok(Some(finished)) => rest.result = finished.and(rest.result),
                Ok(None) => return rest.is_held = true,
                Err(error) => return self.fail(error.to_string()),
            }
            rest.parts.pop_front();
            self.note_stack(call, true);
            self.after_event();
        }
    }

    /// Makes the caller's whole disk durable, or waits while its syncs are held.
    pub(in crate::supervisor) fn sync_disk(&mut self, call: &Call) -> Handled {
        self.with_machine(call, |world, machine| {
            machine.unfinished.remove(&call.thread);
            if !machine.is_mounted || machine.follower.sync_all() {
                world.note_stack(call, true);
                world.after_event();
                return DONE;
            }
            let parts = VecDeque::new();
            let held = Unfinished { result: Ok(0), parts, is_held: true, acts_early: false };
            machine.unfinished.insert(call.thread, held);
            Ok(Outcome::Wait)
        })
    }

    /// Handles a call that opens, removes or truncates a file, or gives advice about it. A gate
    /// must know of data outside the disk, which no power cut takes.
    pub(in crate::supervisor) fn watch_file(&mut self, call: &Call) -> Handled {
        if !self.must_watch(call) || opens_fifo(call) {
            return Ok(Outcome::Pass);
        }
        self.with_machine(call, |world, machine| {
            let execute = &mut || world.execute(call, call.number, &call.args);
            let followed = machine.follower.follow((call.thread, call.number, call.args), execute);
            followed.map(Outcome::Return)
        })
    }

    fn must_watch(&mut self, call: &Call) -> bool {
        let machine = self.machines.by_host.get_mut(&call.host);
        let Some(machine) = machine.filter(|it| it.is_mounted) else { return false };
        machine.follower.needs(call.number, call.args)
            && self.process(call.process).member.program != COMMAND
    }
}

/// Descriptor of the folder and address of the path, if the call opens a file.
fn opened_path(call: &Call) -> Option<(i32, u64)> {
    match call.number {
        libc::SYS_open | libc::SYS_creat => Some((libc::AT_FDCWD, call.args[0])),
        libc::SYS_openat | libc::SYS_openat2 => Some((call.int(0), call.args[1])),
        _ => None,
    }
}

/// Whether the call may wait in the kernel for the other end.
fn opens_fifo(call: &Call) -> bool {
    let path = opened_path(call).and_then(|(folder, at)| path_at(call.thread, folder, at).ok());
    path.and_then(|it| fs::metadata(it).ok()).is_some_and(|it| it.file_type().is_fifo())
}
