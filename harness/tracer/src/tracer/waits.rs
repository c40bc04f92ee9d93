//! Calls that block until a deadline.

use super::buffers::Translation;
use super::filter::{FUTEX_COMMAND, FUTEXES_WITH_DEADLINE, SYS_FUTEX_WAIT};
use super::tracee::{RESTART_UNLESS_HANDLED, RESTART_WITH_OLD_DEADLINE, Tracee, timespec};
use crate::shared::clock::Skew;
use crate::shared::page::{Page, Source};

/// Wait for an absolute deadline.
pub(super) struct Wait {
    source: Source,
    deadline: i64,
    /// Skew under which the deadline was translated.
    skew: Skew,
}

impl Wait {
    /// `None` if the call has no valid deadline on a clock of the node.
    pub(super) fn enter(tracee: &Tracee, page: &Page) -> Option<(Self, Option<Translation>)> {
        let (argument, id) = deadline_argument(tracee.call(), tracee.arguments())?;
        let source = page.source(id)?;
        tracee.require_stub(page)?;
        let deadline = tracee.read_time(tracee.arguments()[argument])?;
        let skew = page.skew(source.clock);
        let host = source.host_deadline(&skew, deadline);
        let translation = (host != deadline.max(1))
            .then(|| Translation::Pointer { argument, words: timespec(host).into() });
        Some((Self { source, deadline, skew }, translation))
    }

    pub(super) fn is_outdated(&self, skews: &[Skew; 2]) -> bool {
        skews[self.source.clock as usize] != self.skew
    }

    /// Makes the thread repeat a wait that was interrupted or ended too early.
    pub(super) fn exit(&self, tracee: &mut Tracee, page: &Page) {
        let is_sleep = tracee.call() == libc::SYS_clock_nanosleep;
        let timeout = if is_sleep { 0 } else { -i64::from(libc::ETIMEDOUT) };
        if tracee.result() == RESTART_WITH_OLD_DEADLINE {
            tracee.registers.rax = RESTART_UNLESS_HANDLED as u64;
            tracee.store();
        } else if tracee.result() == timeout && self.is_early(page) {
            // Go back to the `syscall` instruction.
            tracee.registers.rax = tracee.registers.orig_rax;
            tracee.registers.rip -= 2;
            tracee.store();
        }
    }

    fn is_early(&self, page: &Page) -> bool {
        let skew = page.skew(self.source.clock);
        skew != self.skew
            && self.source.host_deadline(&skew, self.deadline) > self.source.host_now()
    }
}

/// Index of the argument with the deadline, and the id of its clock.
fn deadline_argument(call: i64, arguments: [u64; 6]) -> Option<(usize, i32)> {
    let command = arguments[1] as u32 & FUTEX_COMMAND;
    match call {
        libc::SYS_futex if FUTEXES_WITH_DEADLINE.contains(&command) => {
            let is_wall = command as i32 == libc::FUTEX_LOCK_PI
                || arguments[1] as i32 & libc::FUTEX_CLOCK_REALTIME != 0;
            Some((3, if is_wall { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC }))
        }
        libc::SYS_clock_nanosleep => Some((2, arguments[0] as i32)),
        libc::SYS_futex_waitv => Some((3, arguments[4] as i32)),
        SYS_FUTEX_WAIT => Some((4, arguments[5] as i32)),
        libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => Some((4, libc::CLOCK_REALTIME)),
        _ => None,
    }
}
