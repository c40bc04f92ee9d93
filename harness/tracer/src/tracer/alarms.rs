//! Relative timers that no other process can set again, and which therefore run at the host's rate.
//! A late end is always allowed, so only one that is early by the node's clock is a gap.

use nix::unistd::Pid;

use super::timeouts::Form;
use super::timers::TIMERS_MAX;
use super::tracee::Tracee;
use crate::gap::GapKind;
use crate::shared::clock::{Clock, SECOND, Skew};
use crate::shared::page::Page;

struct Alarm {
    process: Pid,
    /// Id of a POSIX timer; `None` for the timer of `alarm` and `setitimer`.
    number: Option<i32>,
    /// Times of the host.
    expiry: i64,
    interval: i64,
    /// Offset of the node's clock when the period began.
    offset: i64,
}

#[derive(Default)]
pub(super) struct Alarms {
    armed: Vec<Alarm>,
    /// Earliest time of the host at which a timeout of a socket can end. The calls that wait for
    /// it are not seen.
    socket_expiry: Option<i64>,
    /// Whether the clock was slow since a socket got a timeout.
    has_slowed_socket: bool,
    has_socket_gap: bool,
    /// Skew at the last check.
    skew: Skew,
}

impl Alarms {
    /// Handles the entry of `alarm`, `setitimer`, `timer_settime` or `timer_delete`.
    pub(super) fn set(&mut self, tracee: &Tracee, process: Pid, page: &Page) {
        let [first, second, third, ..] = tracee.arguments();
        let read = |form: Form, at: u64| {
            Some((form.read(tracee, at)?, form.read(tracee, at.wrapping_add(16))?))
        };
        let (number, times) = match tracee.call() {
            libc::SYS_alarm => (None, Some((0, i64::from(first as u32) * SECOND))),
            libc::SYS_setitimer => (None, read(Form::Timeval, second)),
            libc::SYS_timer_settime if second as i32 & libc::TIMER_ABSTIME == 0 => {
                (Some(first as i32), read(Form::Timespec, third))
            }
            _ => (Some(first as i32), Some((0, 0))),
        };
        self.armed.retain(|it| (it.process, it.number) != (process, number));
        match times {
            None => tracee.require_stub_if_slow(page),
            Some((_, 0)) => {}
            Some(_) if self.armed.len() == TIMERS_MAX => page.count_gap(GapKind::Limit),
            Some((interval, duration)) => {
                let now = Clock::Monotonic.host_now();
                let offset = page.skew(Clock::Monotonic).offset_at(now);
                let expiry = now.saturating_add(duration);
                self.armed.push(Alarm { process, number, expiry, interval, offset });
            }
        }
    }

    /// Handles the entry of a `setsockopt` or `recvmmsg` with a timeout.
    pub(super) fn set_for_socket(&mut self, tracee: &Tracee) {
        let duration = match tracee.call() {
            libc::SYS_recvmmsg => Form::Timespec.read(tracee, tracee.arguments()[4]),
            _ => Form::Timeval.read(tracee, tracee.arguments()[3]),
        };
        if duration != Some(0) {
            let expiry = Clock::Monotonic.host_now().saturating_add(duration.unwrap_or(0));
            self.socket_expiry = Some(self.socket_expiry.map_or(expiry, |it| it.min(expiry)));
        }
    }

    /// Counts the timers that have ended early since the last check.
    pub(super) fn check(&mut self, page: &Page) {
        let (new, now) = (page.skew(Clock::Monotonic), Clock::Monotonic.host_now());
        let old = std::mem::replace(&mut self.skew, new);
        self.armed.retain_mut(|alarm| {
            if alarm.expiry > now {
                return true;
            }
            let skew = if alarm.expiry < new.base { old } else { new };
            let offset = skew.offset_at(alarm.expiry);
            if offset < std::mem::replace(&mut alarm.offset, offset) {
                page.count_gap(GapKind::Alarm);
            }
            let Some(late) = (now - alarm.expiry).checked_rem(alarm.interval) else { return false };
            alarm.expiry = (now - late).saturating_add(alarm.interval);
            true
        });
        if let Some(expiry) = self.socket_expiry.filter(|_| !self.has_socket_gap) {
            self.has_slowed_socket |= old.drift.min(new.drift) < 0;
            if self.has_slowed_socket && expiry <= now {
                self.has_socket_gap = true;
                page.count_gap(GapKind::SocketTimeout);
            }
        }
    }

    /// Forgets the timers that end with an exit or an `exec` of `process`.
    pub(super) fn forget(&mut self, process: Pid, is_exec: bool) {
        self.armed.retain(|it| it.process != process || is_exec && it.number.is_none());
    }
}
