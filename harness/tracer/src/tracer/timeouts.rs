//! Calls that block for a duration, which passes by the node's monotonic clock.

use nix::sys::ptrace;

use super::buffers::Translation;
use super::filter::FUTEX_COMMAND;
use super::tracee::{
    RESTART_UNLESS_HANDLED, RESTART_WITH_OLD_DEADLINE, Tracee, nanoseconds, timespec,
};
use crate::gap::GapKind;
use crate::shared::clock::{Clock, Skew};
use crate::shared::page::Page;

const SYS_IO_PGETEVENTS: i64 = 333;
const MILLISECOND: i64 = 1_000_000;

/// Form in which a call takes its timeout.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Form {
    Milliseconds,
    Timeval,
    Timespec,
}

/// Calls whose timeout is always relative, with the index and the form of that argument.
pub(super) const CALLS: [(i64, usize, Form); 12] = [
    (libc::SYS_poll, 2, Form::Milliseconds),
    (libc::SYS_epoll_wait, 3, Form::Milliseconds),
    (libc::SYS_epoll_pwait, 3, Form::Milliseconds),
    (libc::SYS_select, 4, Form::Timeval),
    (libc::SYS_pselect6, 4, Form::Timespec),
    (libc::SYS_ppoll, 2, Form::Timespec),
    (libc::SYS_epoll_pwait2, 3, Form::Timespec),
    (libc::SYS_nanosleep, 0, Form::Timespec),
    (libc::SYS_rt_sigtimedwait, 2, Form::Timespec),
    (libc::SYS_semtimedop, 3, Form::Timespec),
    (libc::SYS_io_getevents, 4, Form::Timespec),
    (SYS_IO_PGETEVENTS, 4, Form::Timespec),
];

impl Form {
    /// Reads a duration. `None` if it is invalid or out of reach.
    pub(super) fn read(self, tracee: &Tracee, argument: u64) -> Option<i64> {
        match self {
            Self::Milliseconds => Some(i64::from(argument as i32) * MILLISECOND),
            Self::Timespec => tracee.read_time(argument),
            Self::Timeval => {
                // `select` takes more than a second of microseconds.
                let micros = i64::try_from(tracee.read(argument.wrapping_add(8))?).ok()?;
                let whole = nanoseconds([tracee.read(argument)?, 0])?;
                Some(whole.saturating_add(micros.saturating_mul(1000)))
            }
        }
    }

    /// Structure for a duration, rounded up.
    fn words(self, duration: i64) -> [u64; 2] {
        let unit = if self == Self::Timeval { 1000 } else { 1 };
        let [seconds, fraction] = timespec(duration.saturating_add(unit - 1));
        [seconds, fraction / unit as u64]
    }

    fn translation(self, argument: usize, duration: i64) -> Translation {
        if self != Self::Milliseconds {
            return Translation::Pointer { argument, words: self.words(duration).into() };
        }
        let value = (duration as u64).div_ceil(MILLISECOND as u64).min(i32::MAX as u64);
        Translation::Number { argument, value }
    }
}

/// Index and form of the argument, if the call has a relative timeout on a clock of the node.
pub(super) fn timeout_argument(tracee: &Tracee, page: &Page) -> Option<(usize, Form)> {
    let [first, second, ..] = tracee.arguments();
    match tracee.call() {
        libc::SYS_futex if second as u32 & FUTEX_COMMAND == libc::FUTEX_WAIT as u32 => {
            Some((3, Form::Timespec))
        }
        libc::SYS_clock_nanosleep if second as i32 & libc::TIMER_ABSTIME == 0 => {
            page.source(first as i32).map(|_| (2, Form::Timespec))
        }
        call => CALLS.iter().find(|it| it.0 == call).map(|it| (it.1, it.2)),
    }
}

/// Wait for a duration. When the clock changes, the thread repeats the call for the rest.
pub(super) struct Timeout {
    /// Number of the call and the stack pointer, by which its repetition is recognised.
    place: (i64, u64),
    argument: usize,
    form: Form,
    /// End by the node's clock.
    deadline: i64,
    /// Time of the host before which the kernel does not end the wait.
    host_deadline: i64,
    skew: Skew,
    is_translated: bool,
}

impl Timeout {
    /// Begins a wait, or continues the `interrupted` one. `None` if the call does not wait.
    pub(super) fn enter(
        tracee: &Tracee,
        page: &Page,
        (argument, form): (usize, Form),
        interrupted: Option<Self>,
    ) -> Option<(Self, Option<Translation>)> {
        let place = (tracee.call(), tracee.registers.rsp);
        let duration = form.read(tracee, tracee.arguments()[argument])?;
        let (skew, now) = (page.skew(Clock::Monotonic), Clock::Monotonic.host_now());
        let deadline = match interrupted.filter(|it| it.place == place) {
            Some(earlier) => earlier.deadline,
            None if duration > 0 => page.monotonic_after(&skew, now, duration),
            None => return None,
        };
        let host_deadline = skew.host_deadline(deadline, now).max(now);
        let is_translated = host_deadline - now != duration;
        let translation = is_translated.then(|| form.translation(argument, host_deadline - now));
        let timeout = Self { place, argument, form, deadline, host_deadline, skew, is_translated };
        Some((timeout, translation))
    }

    pub(super) fn is_outdated(&self, skews: &[Skew; 2]) -> bool {
        skews[Clock::Monotonic as usize] != self.skew
    }

    /// Returns the wait if the kernel will repeat the call, unless a signal handler runs.
    pub(super) fn exit(self, tracee: &mut Tracee, page: &Page) -> Option<Self> {
        let (skew, now) = (page.skew(Clock::Monotonic), Clock::Monotonic.host_now());
        let (result, eintr) = (tracee.result(), -i64::from(libc::EINTR));
        let is_interrupted =
            [eintr, RESTART_UNLESS_HANDLED, RESTART_WITH_OLD_DEADLINE].contains(&result);
        let mut left = self.deadline.saturating_sub(skew.node_time(now)).max(0);
        if !is_interrupted && now >= self.host_deadline && left > 0 {
            // The clock slowed down just before the timeout. The call cannot be repeated, because
            // `select` has cleared its sets, so the clock keeps its old rate up to the deadline.
            page.raise_monotonic(self.deadline);
            left = 0;
        }
        if self.is_translated || skew != self.skew {
            self.tell_remainder(tracee, left);
        }
        if skew != self.skew && left > 0 && has_too_few_events(tracee) {
            page.count_gap(GapKind::Timeout);
        }
        if result == eintr {
            // The kernel looks for the result below only while the thread has something pending.
            let _ = ptrace::interrupt(tracee.id);
        }
        is_interrupted.then(|| {
            tracee.registers.rax = RESTART_UNLESS_HANDLED as u64;
            tracee.store();
            self
        })
    }

    /// Writes the remaining time wherever the kernel does so.
    fn tell_remainder(&self, tracee: &Tracee, left: i64) {
        let argument = match tracee.call() {
            libc::SYS_select | libc::SYS_pselect6 | libc::SYS_ppoll => self.argument,
            _ if tracee.result() != RESTART_WITH_OLD_DEADLINE => return,
            libc::SYS_nanosleep | libc::SYS_clock_nanosleep => self.argument + 1,
            _ => return,
        };
        tracee.write_if_writable(tracee.arguments()[argument], self.form.words(left));
    }
}

/// Whether `io_getevents` returns fewer events than it waited for, as it does when interrupted.
fn has_too_few_events(tracee: &Tracee) -> bool {
    [libc::SYS_io_getevents, SYS_IO_PGETEVENTS].contains(&tracee.call())
        && (1..tracee.arguments()[1] as i64).contains(&tracee.result())
}
