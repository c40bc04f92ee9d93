//! Timerfds, and POSIX timers with absolute deadlines.
//!
//! A timerfd follows changes of the clock only while the process that armed it keeps that
//! descriptor. It cannot follow with unread ticks, with `TFD_TIMER_CANCEL_ON_SET`, if it is
//! periodic under a strobe, or without `pidfd_getfd`, as in Docker. Skipped ticks need
//! `CONFIG_CHECKPOINT_RESTORE`.

use std::io::ErrorKind;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::unistd::Pid;

use super::buffers::Translation;
use super::tracee::{Tracee, fdinfo, nanoseconds, timespec};
use crate::gap::GapKind;
use crate::refusal::field;
use crate::shared::clock::{Clock, Skew};
use crate::shared::page::{Page, Source};
use crate::sys;

/// Largest number of armed timers, and of POSIX timers, that a tracer follows.
pub(super) const TIMERS_MAX: usize = 4096;
/// Allowed error in nanoseconds when a timer is recognised by its expiry.
const TOLERANCE: i64 = 100_000;

#[derive(Clone, Copy, PartialEq)]
struct TimerId {
    process: Pid,
    /// Descriptor of a timerfd, or id of a POSIX timer.
    number: i32,
    is_posix: bool,
}

impl TimerId {
    fn gap(self) -> GapKind {
        if self.is_posix { GapKind::PosixTimer } else { GapKind::Timerfd }
    }
}

pub(super) struct Timer {
    id: TimerId,
    source: Source,
    deadline: i64,
    interval: i64,
    /// Whether the program asked to be notified of jumps, which only the kernel can do.
    reports_jumps: bool,
    skew: Skew,
    host_deadline: i64,
    /// `None` for an absolute deadline.
    relative: Option<Relative>,
}

/// Times of the host between which the kernel began to count the duration of a timer.
#[derive(Clone, Copy)]
struct Relative {
    before: i64,
    after: i64,
}

/// Place where a call tells the interval and the remaining time of a timerfd under a drift.
pub(super) struct Remainder {
    address: u64,
    interval: i64,
    skew: Skew,
}

impl Remainder {
    /// Turns the kernel's answer into durations of the node.
    pub(super) fn translate(&self, tracee: &Tracee) -> Option<()> {
        let (step, left) = (tracee.read_time(self.address)?, tracee.read_time(self.address + 16)?);
        // Rounding twice would change the interval.
        let is_ours = step == self.skew.host_duration(self.interval);
        let interval = if is_ours { self.interval } else { self.skew.node_duration(step) };
        let times = [interval, self.skew.node_duration(left)].map(timespec);
        tracee.write(self.address, times.as_flattened())
    }
}

#[derive(Default)]
pub(super) struct Timers {
    armed: Vec<Timer>,
    /// Clock id of each POSIX timer.
    clocks: Vec<(TimerId, i32)>,
}

impl Timers {
    /// Records the clock of a timer at the exit of `timer_create`.
    pub(super) fn created(&mut self, tracee: &Tracee, process: Pid) {
        let [clock, _, address, ..] = tracee.arguments();
        // An aligned word does not reach into the next page.
        let number = tracee.read(address & !7).map(|word| (word >> (address % 8 * 8)) as i32);
        if let Some(number) = number.filter(|_| self.clocks.len() < TIMERS_MAX) {
            self.clocks.push((TimerId { process, number, is_posix: true }, clock as i32));
        }
    }

    /// Clock id of a POSIX timer.
    pub(super) fn clock(&self, process: Pid, number: i32) -> Option<i32> {
        let id = TimerId { process, number, is_posix: true };
        self.clocks.iter().find(|it| it.0 == id).map(|it| it.1)
    }

    /// Answer that the call which a thread enters will give in durations of the host.
    pub(super) fn remainder(&self, tracee: &Tracee, process: Pid) -> Option<Remainder> {
        let address = match tracee.call() {
            libc::SYS_timerfd_gettime => tracee.arguments()[1],
            libc::SYS_timerfd_settime => tracee.arguments()[3],
            _ => return None,
        };
        let id = TimerId { process, number: tracee.arguments()[0] as i32, is_posix: false };
        let &Timer { interval, skew, .. } = self.armed.iter().find(|it| it.id == id)?;
        (address != 0 && skew.drift != 0).then_some(Remainder { address, interval, skew })
    }

    /// Handles the entry of a call that sets or deletes a timer. `None` unless it has a deadline.
    pub(super) fn enter(
        &mut self,
        tracee: &Tracee,
        process: Pid,
        page: &Page,
    ) -> Option<(Timer, Option<Translation>)> {
        let [number, flags, address, ..] = tracee.arguments();
        let is_posix = tracee.call() != libc::SYS_timerfd_settime;
        let (id, flags) = (TimerId { process, number: number as i32, is_posix }, flags as i32);
        self.armed.retain(|it| it.id != id);
        if tracee.call() == libc::SYS_timer_delete {
            self.clocks.retain(|it| it.0 != id);
            return None;
        }
        if flags & libc::TIMER_ABSTIME == 0 {
            return (page.needs.timeouts && !is_posix)
                .then(|| Timer::relative(id, tracee, page))?;
        }
        tracee.require_stub(page)?;
        let interval = tracee.read_time(address)?;
        let deadline = tracee.read_time(address + 16).filter(|it| *it != 0)?;
        let clock = if is_posix {
            self.clock(process, id.number)
        } else {
            fdinfo(tracee.id, id.number).ok().and_then(|it| field(&it, "clockid:")?.parse().ok())
        };
        if clock.is_none() {
            tracee.count_gap(page, id.gap());
        }
        let source = page.source(clock?)?;
        let skew = page.skew(source.clock);
        let host_deadline = source.host_deadline(&skew, deadline);
        let reports_jumps =
            source.clock == Clock::Wall && flags & libc::TFD_TIMER_CANCEL_ON_SET != 0;
        let timer = Timer {
            id,
            source,
            deadline,
            interval,
            reports_jumps,
            skew,
            host_deadline,
            relative: None,
        };
        let differs = host_deadline != deadline || skew.drift != 0;
        let translation = differs.then(|| timer.translation());
        Some((timer, translation))
    }

    /// Follows a timer that the kernel has accepted.
    pub(super) fn add(&mut self, mut timer: Timer, page: &Page) {
        timer.note_armed();
        self.armed.retain(|it| it.id != timer.id && it.is_pending());
        if self.armed.len() == TIMERS_MAX {
            page.count_gap(GapKind::Limit);
        } else if timer.follow(page) {
            self.armed.push(timer);
        }
    }

    /// Moves all timers after a change of a clock.
    pub(super) fn follow(&mut self, page: &Page) {
        self.armed.retain_mut(|it| it.follow(page));
    }

    /// Forgets the timers that end with an exit or an `exec` of `process`.
    pub(super) fn forget(&mut self, process: Pid, is_exec: bool) {
        self.armed.retain(|it| it.id.process != process || is_exec && !it.id.is_posix);
        self.clocks.retain(|it| it.0.process != process);
    }
}

impl Timer {
    /// Timerfd for a duration, which passes by the monotonic clock whatever the timer's clock is.
    fn relative(id: TimerId, tracee: &Tracee, page: &Page) -> Option<(Self, Option<Translation>)> {
        tracee.require_stub_if_slow(page);
        let address = tracee.arguments()[2];
        let interval = tracee.read_time(address)?;
        let duration = tracee.read_time(address + 16).filter(|it| *it != 0)?;
        let source = page.source(libc::CLOCK_MONOTONIC)?;
        let (skew, now) = (page.skew(source.clock), source.host_now());
        let deadline = page.monotonic_after(&skew, now, duration);
        let host_deadline = source.host_deadline(&skew, deadline);
        let (relative, reports_jumps) = (Some(Relative { before: now, after: now }), false);
        let timer =
            Self { id, source, deadline, interval, reports_jumps, skew, host_deadline, relative };
        let differs = host_deadline - now != duration || skew.drift != 0;
        let translation = differs.then(|| timer.translation());
        Some((timer, translation))
    }

    fn note_armed(&mut self) {
        self.relative = self.relative.map(|it| Relative { after: self.source.host_now(), ..it });
    }

    fn translation(&self) -> Translation {
        Translation::Pointer { argument: 2, words: self.itimerspec().into() }
    }

    fn itimerspec(&self) -> [u64; 4] {
        let interval = timespec(self.skew.host_duration(self.interval));
        let value = timespec((self.host_deadline - self.relative.map_or(0, |it| it.before)).max(1));
        [interval[0], interval[1], value[0], value[1]]
    }

    fn is_pending(&self) -> bool {
        self.interval != 0 || self.host_deadline > self.source.host_now()
    }

    /// Moves the timer if its clock has changed. Returns whether to keep following it.
    fn follow(&mut self, page: &Page) -> bool {
        let skew = page.skew(self.source.clock);
        if skew.strobe_period != 0 && self.interval != 0 {
            // No fixed interval matches a strobe.
            page.count_gap(self.id.gap());
        }
        // A duration may end late, so only a slower clock makes a relative timer wrong.
        let is_slower = skew.drift < self.skew.drift;
        if !self.is_pending() {
            if self.relative.is_some() && is_slower && self.host_deadline > skew.base {
                page.count_gap(self.id.gap());
            }
            return false;
        }
        skew == self.skew
            || self.rearm(skew, page).unwrap_or_else(|| {
                // The ticks of a periodic timer would stay behind the clock.
                let is_harmless = self.relative.is_some() && self.interval == 0 && !is_slower;
                if !is_harmless {
                    page.count_gap(self.id.gap());
                }
                is_harmless
            })
    }

    /// Returns whether the timer still existed, or `None` if it could not be moved exactly.
    fn rearm(&mut self, skew: Skew, page: &Page) -> Option<bool> {
        if self.id.is_posix {
            return None;
        }
        // Copy first: a descriptor that is reused later is not armed, and so is left alone.
        let copy = sys::copy_descriptor(self.id.process, self.id.number);
        if matches!(copy, Err(Errno::ESRCH | Errno::EBADF)) {
            return Some(false);
        }
        let before = self.source.host_now();
        let info = match fdinfo(self.id.process, self.id.number) {
            Ok(info) => info,
            Err(error) => return (error.kind() == ErrorKind::NotFound).then_some(false),
        };
        let after = self.source.host_now();
        if field(&info, "settime flags:").is_none_or(|it| (it == "00") != self.relative.is_some()) {
            return Some(false);
        }
        let Some(left) = remaining(&info).filter(|it| *it != 0) else {
            return (self.interval == 0).then_some(false);
        };
        let step = self.skew.host_duration(self.interval);
        let late = after.saturating_add(left).saturating_sub(self.host_deadline);
        let expiries = late.checked_div(step).unwrap_or(0);
        let expiry = self.host_deadline.saturating_add(expiries * step);
        // A duplicate of the descriptor may have set another time. Arming discards unread ticks.
        let delay = self.relative.map_or(0, |it| it.after - it.before);
        let is_ours =
            (before - delay - TOLERANCE..after + TOLERANCE).contains(&expiry.saturating_sub(left));
        if !is_ours || self.reports_jumps || field(&info, "ticks:") != Some("0") {
            return None;
        }
        let copy = copy.ok()?;
        self.deadline = self.deadline.saturating_add(expiries.saturating_mul(self.interval));
        self.skew = skew;
        self.arm_with_ticks(&copy)?;
        page.count_translation();
        // If it expired meanwhile, it may now expire twice.
        let is_in_time = self.source.host_now() < expiry;
        if !is_in_time {
            page.count_gap(self.id.gap());
        }
        Some(is_in_time)
    }

    /// Arms the timer, and gives it the ticks that a jump has skipped.
    fn arm_with_ticks(&mut self, timer: &OwnedFd) -> Option<()> {
        let first = self.deadline;
        let late = self.source.node_now(&self.skew).saturating_sub(first);
        // The kernel counts them itself from an absolute deadline, unless that is before the boot.
        let is_counted =
            self.relative.is_none() && self.source.host_deadline(&self.skew, first) > 1;
        if self.interval == 0 || late < 0 || is_counted {
            return self.arm(timer, first);
        }
        let ticks = late / self.interval + 1;
        self.arm(timer, first.saturating_add(ticks.saturating_mul(self.interval)))?;
        if sys::set_ticks(timer, ticks).is_err() {
            self.arm(timer, first);
            return None;
        }
        // A tick between the two calls may be lost.
        (self.source.host_now() < self.host_deadline).then_some(())
    }

    fn arm(&mut self, timer: &OwnedFd, deadline: i64) -> Option<()> {
        self.deadline = deadline;
        self.host_deadline = self.source.host_deadline(&self.skew, deadline);
        self.relative = self.relative.map(|it| Relative { before: self.source.host_now(), ..it });
        let flags = if self.relative.is_some() { 0 } else { libc::TFD_TIMER_ABSTIME };
        sys::arm_timer(timer, flags, self.itimerspec()).ok()?;
        self.note_armed();
        Some(())
    }
}

fn remaining(fdinfo: &str) -> Option<i64> {
    let (seconds, fraction) = field(fdinfo, "it_value: (")?.strip_suffix(')')?.split_once(", ")?;
    nanoseconds([seconds.parse().ok()?, fraction.parse().ok()?])
}
