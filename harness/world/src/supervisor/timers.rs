//! Timers behind `alarm`, `setitimer`, `timer_create` and `timerfd_create`.

use std::collections::BTreeMap;

use nix::unistd::Pid;
use tribunal_tracer::Clock;

use super::World;
use super::clocks::Deadline;
use super::files::FileId;
use super::scheduler::Sleeper;
use super::signals::bit;
use crate::ids::{HostId, Time};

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
        let (next, period, alarm, expirations, saw_jump) = Default::default();
        let timer = Timer { host, clock, target, next, period, alarm, expirations, saw_jump };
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
            Target::Signal { process, thread, signal, info } => {
                let receiver = thread.unwrap_or(process);
                let is_pending = info.is_some()
                    && self.threads.contains_key(&receiver)
                    && self.signals_of(receiver).pending & bit(signal) != 0
                    && self.timer(id).expirations > count as u64;
                if self.threads.contains_key(&receiver) && !is_pending {
                    self.timer(id).expirations = count as u64;
                    self.send_signal_with(process, thread, signal, info);
                }
            }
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
