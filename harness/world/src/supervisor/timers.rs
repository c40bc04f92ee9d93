//! Timers behind `alarm`, `setitimer`, `timer_create` and `timerfd_create`.

use std::collections::BTreeMap;

use nix::unistd::Pid;
use tribunal_tracer::Clock;

use super::World;
use super::clocks::Deadline;
use super::files::FileId;
use super::scheduler::Sleeper;
use super::signals::bit;
use crate::ids::{HostId, MILLISECOND, Time};
use crate::sys::tracing;

/// First of the signals that the kernel queues as often as they are sent.
const FIRST_REAL_TIME: i32 = 32;
/// Time between two tries to send one of the others.
const SIGNAL_RETRY: Time = 2 * MILLISECOND;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TimerId(u64);

/// Receiver of a timer's expirations.
#[derive(Clone, Copy)]
pub(super) enum Target {
    Nobody,
    File(FileId),
    Signal { process: Pid, thread: Option<Pid>, signal: i32, info: Option<[u64; 4]> },
}

pub(super) struct Timer {
    host: HostId,
    /// Clock of absolute settings.
    pub(super) clock: Clock,
    pub(super) target: Target,
    next: Option<Deadline>,
    period: Time,
    /// Time of its entry in the agenda.
    alarm: Option<Time>,
    /// Expirations since the last read, or those for which the last signal stands.
    pub(super) expirations: u64,
    /// Whether the wall clock has jumped, if the program wants to know.
    pub(super) saw_jump: Option<bool>,
    /// Whether its signal waits until another of that number has been taken.
    signal_waits: bool,
}

#[derive(Default)]
pub(super) struct Timers {
    all: BTreeMap<TimerId, Timer>,
    created: u64,
}

impl World {
    pub(super) fn timer(&mut self, id: TimerId) -> &mut Timer {
        self.timers.all.get_mut(&id).expect("a timer lives as long as its owner")
    }

    pub(super) fn add_timer(&mut self, host: HostId, clock: Clock, target: Target) -> TimerId {
        self.timers.created += 1;
        let id = TimerId(self.timers.created);
        let (next, period, alarm, expirations, saw_jump, signal_waits) = Default::default();
        let timer =
            Timer { host, clock, target, next, period, alarm, expirations, saw_jump, signal_waits };
        self.timers.all.insert(id, timer);
        id
    }

    pub(super) fn remove_timer(&mut self, id: TimerId) {
        self.set_timer(id, None, 0);
        self.timers.all.remove(&id);
    }

    pub(super) fn set_timer(&mut self, id: TimerId, next: Option<Deadline>, period: Time) {
        let timer = self.timer(id);
        (timer.next, timer.period, timer.expirations) = (next, period, 0);
        timer.signal_waits = false;
        self.plan_timer(id, 0);
    }

    /// Period, and time to the next expiration, which is at least `unit` if there is one.
    pub(super) fn timer_setting(&mut self, id: TimerId, unit: Time) -> [Time; 2] {
        let Timer { host, next, period, .. } = *self.timer(id);
        [period, next.map_or(0, |it| self.time_left(host, it).max(unit))]
    }

    fn plan_timer(&mut self, id: TimerId, pause: Time) {
        let Timer { host, next, alarm, .. } = *self.timer(id);
        if let Some(alarm) = alarm {
            self.scheduler.agenda.remove(&(alarm, Sleeper::Timer(id)));
        }
        let alarm = next.map(|it| self.time_of(host, it).max(self.now + pause));
        self.scheduler.agenda.extend(alarm.map(|it| (it, Sleeper::Timer(id))));
        self.timer(id).alarm = alarm;
    }

    pub(super) fn expire(&mut self, id: TimerId) {
        let Timer { host, next: Some(next), period, target, .. } = *self.timer(id) else { return };
        let late = -self.time_left(host, next).min(0);
        let count = 1 + late.checked_div(period).unwrap_or(0);
        let at = next.at.saturating_add(count.saturating_mul(period));
        let timer = self.timer(id);
        timer.next = (period > 0).then_some(Deadline { at, ..next });
        timer.expirations = timer.expirations.saturating_add(count as u64);
        // The pause bounds the work for a tiny period; no expiration is lost by it.
        self.plan_timer(id, self.timing.slack);
        match target {
            Target::Nobody => {}
            Target::File(file) => self.notify(file, libc::POLLIN),
            Target::Signal { .. } => self.signal_expiry(id, count as u64),
        }
    }

    /// Sends the signal for `count` expirations, unless the timer's last one is still on its way.
    fn signal_expiry(&mut self, id: TimerId, count: u64) {
        let Timer { target, signal_waits, .. } = *self.timer(id);
        let Target::Signal { process, thread, signal, info } = target else { return };
        let receiver = thread.unwrap_or(process);
        if signal_waits || !self.threads.contains_key(&receiver) {
            return;
        }
        if let Some([_, code, number, _]) = info
            && self.signals_of(receiver).pending & bit(signal) != 0
        {
            let mut queue = tracing::queued_signals(receiver, thread.is_none());
            if queue.any(|it| {
                it[..3].iter().map(|it| *it as u32).eq([signal as u32, code as u32, number as u32])
            }) {
                return;
            } else if signal < FIRST_REAL_TIME {
                // The kernel queues such a signal twice only for its own timers.
                self.timer(id).signal_waits = true;
                self.scheduler.agenda.insert((self.now + SIGNAL_RETRY, Sleeper::Signal(id)));
                return;
            }
        }
        self.timer(id).expirations = count;
        self.send_signal_with(process, thread, signal, info);
    }

    pub(super) fn send_waiting_signal(&mut self, id: TimerId) {
        let Some(timer) = self.timers.all.get_mut(&id) else { return };
        if std::mem::take(&mut timer.signal_waits) {
            self.signal_expiry(id, 1);
        }
    }

    /// Plans the timers of a host again after a change of its clocks.
    pub(super) fn follow_clocks(&mut self, host: HostId, has_jumped: bool) {
        let timers = self.timers.all.iter().filter(|(_, it)| it.host == host);
        for id in timers.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.plan_timer(id, 0);
            let timer = self.timer(id);
            if let (true, Some(_), Target::File(file)) = (has_jumped, timer.saw_jump, timer.target)
            {
                timer.saw_jump = Some(true);
                self.notify(file, libc::POLLIN);
            }
        }
    }
}
