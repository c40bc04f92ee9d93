//! Shortcuts: calls that a thread makes without a stop, which would cost two switches between
//! processes.
//!
//! Nothing else happens while a thread runs, so the answers to some calls are known before it makes
//! them. The supervisor `offers` these in shared memory. `patches` lead a program's calls to code
//! that takes an offer and logs the call. At the next stop, the ordinary handlers repeat the log.
//! The calls then enter the trace, and their time passes. If a handler gives another result than
//! the thread has got, the world fails with a harness error.
//!
//! No call is offered after which a crash point, a hold or an observed event could follow. Offers
//! end with the turn, whose length the seed has drawn before. All calls between two stops have the
//! time of the first.
//!
//! Notifications of seccomp cost about half as much as a stop, but a notified thread cannot execute
//! calls for the supervisor, and their fast form needs Linux 6.6. A handler of SIGSYS would need no
//! patches, but under `ptrace` each signal is a stop.

pub(crate) mod layout;
mod offers;
mod patches;
mod waiters;

use std::fs::File;
use std::os::unix::fs::FileExt;

use libc::user_regs_struct as Registers;
use nix::sys::ptrace;
use nix::unistd::Pid;
use tribunal_tracer::parts::START;

pub(super) use offers::RecentFiles;
pub(super) use patches::Patches;
pub(super) use waiters::Waiters;

use super::World;
use super::call::{Call, Outcome};
use super::calls::name_of;
use super::clock_page::SYSCALL;
use super::files::Kind;
use super::memory::Memory;
use super::spins::ARITHMETIC_FLAGS;
use crate::ids::Time;
use crate::sys::shortcut::{self, TRIBUNAL_WORLD_SHORTCUT};
use layout::{AFTER_CALL, AREA, CODE, CODE_SIZE, LOG_END, SAVED, entry, service};

const OVERFLOW_BIT: u32 = 11;

/// State of the offers to the running thread.
#[derive(Default)]
pub(super) struct Shortcuts {
    /// Number of calls that it may make, and the time that each takes.
    budget: u64,
    cost: Time,
    /// Number of calls that have been repeated, and the offset of the next.
    repeated: u64,
    next: u64,
    /// Whether the kernel is about to execute a call that could make offers false.
    pub(super) must_wait: bool,
}

impl Shortcuts {
    pub(super) const fn are_offered(&self) -> bool {
        self.budget > 0
    }
}

/// Adds the code and its memory to the file that every process maps.
pub(super) fn install(file: &File) -> std::io::Result<()> {
    shortcut::map(file)?;
    let services = (0..layout::NUMBERS as i64).map(|number| service::of(number) as u8);
    shortcut::write(layout::SERVICES, &Vec::from_iter(services));
    file.write_all_at(&TRIBUNAL_WORLD_SHORTCUT, CODE - START)
}

/// Whether an instruction belongs to the shortcut's code.
pub(super) fn is_in_code(address: u64) -> bool {
    (CODE..CODE + CODE_SIZE as u64).contains(&address)
}

/// Words of the area; zeros outside it.
#[inline]
fn words<const N: usize>(offset: u64) -> [u64; N] {
    let mut bytes = [[0; 8]; N];
    shortcut::read(offset, bytes.as_flattened_mut());
    bytes.map(u64::from_le_bytes)
}

#[inline]
fn set_words<const N: usize>(offset: u64, words: [u64; N]) {
    shortcut::write(offset, words.map(u64::to_le_bytes).as_flattened());
}

/// Offset of the log's next entry.
pub(super) fn log_end() -> u64 {
    words::<1>(LOG_END)[0].wrapping_sub(AREA)
}

impl World {
    /// Ends the offers to a thread that has stopped. Returns the time that its calls have taken,
    /// and whether its signal is only a fault of the shortcut's code.
    pub(super) fn end_shortcuts(&mut self, id: Pid, has_signal: bool) -> (Time, bool) {
        if !self.shortcuts.are_offered() {
            return (0, false);
        }
        let is_undone = has_signal && self.leave_code(id) == Some(true);
        self.repeat_log(id);
        set_words(layout::BUDGET, [0]);
        let Shortcuts { cost, repeated, .. } = std::mem::take(&mut self.shortcuts);
        self.count_calls(id, repeated as u32);
        (repeated as Time * cost, is_undone)
    }

    /// Takes a thread that gets a signal out of the code, so that its handler finds it at the call.
    /// Returns true if the code has caused a fault, in place of which the call will fail.
    fn leave_code(&mut self, id: Pid) -> Option<bool> {
        let registers = ptrace::getregs(id).ok().filter(|it| is_in_code(it.rip))?;
        if registers.rip == CODE + AFTER_CALL {
            let last = log_end().wrapping_sub(entry::SIZE);
            set_words(last.wrapping_add(entry::RESULT), [registers.rax]);
            let rip = words::<1>(last.wrapping_add(entry::SITE))[0] + SYSCALL.len() as u64;
            return ptrace::setregs(id, Registers { rip, ..registers }).ok().map(|()| false);
        }
        let ([rax, rdi, rsi, _, _, rip], [rbx, r12, flags]) = (words(log_end()), words(SAVED));
        let flags = (flags >> 8 & 0xff | (flags & 1) << OVERFLOW_BIT) & ARITHMETIC_FLAGS;
        let eflags = registers.eflags & !ARITHMETIC_FLAGS | flags;
        let process = self.thread(id).process;
        self.process(process).may_lack_fault_handler = true;
        ptrace::setregs(id, Registers { rax, rdi, rsi, rip, rbx, r12, eflags, ..registers })
            .ok()
            .map(|()| true)
    }

    /// Gives the logged calls their effects. No time passes, so the offers are still true.
    pub(super) fn repeat_log(&mut self, id: Pid) {
        let end = log_end();
        while self.shortcuts.next < end && self.shortcuts.repeated < self.shortcuts.budget {
            let at = self.shortcuts.next;
            let [number, fd, buffer, length, flags, site, stack, service, result] = words(at);
            if result as i64 == i64::from(entry::PENDING) {
                return;
            }
            let data = at + entry::SIZE;
            let (buffer, data_length) = match service {
                service::SEND => (AREA + data, length.min(layout::SIZE).next_multiple_of(8)),
                service::RECEIVE => (AREA + offers::received_at(layout::OFFERS_MAX), 0),
                _ => (buffer, 0),
            };
            (self.shortcuts.next, self.shortcuts.repeated) =
                (data + data_length, self.shortcuts.repeated + 1);
            let thread = self.thread(id);
            (thread.registers.rip, thread.registers.rsp) = (site + SYSCALL.len() as u64, stack);
            let call = Call {
                thread: id,
                process: thread.process,
                host: thread.host,
                number: number as i64,
                args: [fd, buffer, length, flags, 0, 0],
                is_first: true,
                memory: Memory(id),
            };
            self.repeat_call(&call, service, result as i64);
        }
    }

    fn repeat_call(&mut self, call: &Call, service: u64, result: i64) {
        match service {
            service::CLOSE => _ = self.handle(call),
            service::WRITE => {
                let file = self.known_file(call, call.int(0));
                if let Some(&Kind::Regular { device, inode }) = file.map(|it| &self.file(it).kind) {
                    self.note_write(call.host, device, inode);
                }
            }
            service::READ | service::POLL => {}
            _ => {
                self.watch_call(call);
                let is_served = self::service::of(call.number) & service != 0;
                let handled = is_served.then(|| self.handle(call));
                if handled.map(|it| it.unwrap_or_else(|errno| Outcome::Return(-(errno as i64))))
                    != Some(Outcome::Return(result))
                {
                    let (name, program) = (name_of(call.number), self.describe(call.thread));
                    self.fail(format!("a shortcut has given {program} a wrong answer to {name}"));
                }
            }
        }
        self.finish_call(call, Some(result));
    }
}
