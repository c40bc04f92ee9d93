//! State of a traced thread.

use std::num::NonZeroU8;

use libc::user_regs_struct as Registers;
use nix::unistd::Pid;

use super::World;
use super::call::Call;
use super::code::LastEvent;
use super::pace::Pace;
use super::shortcuts::RecentFiles;
use super::spins::Spin;
use super::waiting::Wait;
use crate::ids::{HostId, Member, Time};

pub(super) struct Thread {
    pub(super) process: Pid,
    pub(super) host: HostId,
    /// See [`super::Setup::is_controller`].
    pub(super) is_controller: bool,
    /// Registers at the start of the latest call, up to the stack pointer.
    pub(super) registers: Registers,
    /// Call at which the thread is stopped.
    pub(super) call: Option<Call>,
    /// Whether the kernel has executed a call in its place.
    pub(super) has_executed: bool,
    pub(super) wait: Wait,
    /// Whether the thread wants to run. It may be held or paused nevertheless.
    pub(super) is_ready: bool,
    pub(super) is_queued: bool,
    /// Whether a fault holds the thread.
    pub(super) is_held: bool,
    /// Whether it has not run since a hold met it at the entry of a function.
    pub(super) was_held_at_entry: bool,
    pub(super) absence: Option<Absence>,
    /// Time of its entry in the agenda.
    pub(super) alarm: Option<Time>,
    /// Whether a signal may be pending. Asking the kernel is slow.
    pub(super) may_have_signal: bool,
    pub(super) pace: Pace,
    pub(super) recent_files: RecentFiles,
    pub(super) last_event: Option<LastEvent>,
    /// Loop in which it waits for a change of its memory.
    pub(super) spin: Option<Spin>,
    /// Whether it has ever spun. The supervisor then looks sooner.
    pub(super) has_spun: bool,
    /// Whether it was ever interrupted at an arbitrary place. Patience then gains nothing.
    pub(super) is_looping: bool,
    /// Time for which it stands still when it loses the processor.
    pub(super) stall: Time,
    /// Virtual time that it has used.
    pub(super) busy: Time,
    /// Owner of its next child, if that is not its own.
    pub(super) next_child: Option<Member>,
    /// Answer to its latest request.
    pub(super) answer: Vec<u8>,
    /// Processors that it has chosen among several, as bits.
    pub(super) affinity: Option<NonZeroU8>,
}

impl Thread {
    /// Number of the processor on which it seems to run.
    pub(super) fn processor(&self) -> u8 {
        self.affinity.map_or(0, |it| it.trailing_zeros() as u8)
    }
}

/// Reason why a thread cannot be resumed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Absence {
    /// Its child from `vfork` uses its stack.
    Vfork,
    /// It waits in the kernel for the other end of a FIFO.
    Fifo,
    /// It is a main thread that has ended before the others.
    Ended,
}

impl World {
    /// Thread that is known to exist, such as the caller of a handler.
    pub(super) fn thread(&mut self, id: Pid) -> &mut Thread {
        self.threads.get_mut(&id).expect("the thread has not ended")
    }

    /// Adds a new thread, which is stopped.
    pub(super) fn add_thread(
        &mut self,
        id: Pid,
        process: Pid,
        (is_controller, affinity): (bool, Option<NonZeroU8>),
    ) -> nix::Result<()> {
        let registers = nix::sys::ptrace::getregs(id)?;
        let owner = self.processes.get_mut(&process).ok_or(nix::Error::ESRCH)?;
        owner.threads.push(id);
        let thread = Thread {
            process,
            host: owner.member.host,
            is_controller,
            registers,
            call: None,
            has_executed: false,
            wait: Wait::default(),
            is_ready: false,
            is_queued: false,
            is_held: false,
            was_held_at_entry: false,
            absence: None,
            alarm: None,
            may_have_signal: false,
            pace: Pace::default(),
            recent_files: RecentFiles::default(),
            last_event: None,
            spin: None,
            has_spun: false,
            is_looping: false,
            stall: self.timing.stall(&mut owner.random),
            busy: 0,
            next_child: None,
            answer: Vec::new(),
            affinity,
        };
        self.threads.insert(id, Box::new(thread));
        self.wake(id);
        Ok(())
    }

    /// Forgets a thread that has ended.
    pub(super) fn remove_thread(&mut self, id: Pid) {
        self.end_wait(id);
        if let Some(thread) = self.threads.remove(&id) {
            let process = self.process(thread.process);
            process.threads.retain(|it| *it != id);
            process.busy += thread.busy;
            self.forget_holds(id);
        }
    }

    pub(super) fn set_next_child(&mut self, thread: Pid, member: Member) {
        self.thread(thread).next_child = Some(member);
    }

    /// Name of a thread in messages, such as `etcd on n2`.
    pub(super) fn describe(&self, id: Pid) -> String {
        let Some(thread) = self.threads.get(&id) else { return format!("thread {id}") };
        let name = std::fs::read_to_string(format!("/proc/{}/comm", thread.process));
        format!("{} on {}", name.as_deref().unwrap_or("a program").trim(), thread.host)
    }
}
