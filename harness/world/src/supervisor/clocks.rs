//! Clocks of the hosts, as functions of virtual time.

use nix::errno::Errno;
use tribunal_tracer::Clock;
use tribunal_tracer::parts::{MONOTONIC_IDS, Skew, WALL_IDS};

use super::World;
use crate::ids::{HostId, SECOND, Time};

/// Time for which the machines have run when the world begins.
const UPTIME: Time = 1_000 * SECOND;

/// Clock that a `clockid_t` follows. Clocks of processor time follow none.
pub(super) fn clock_of(id: i32) -> Result<Clock, Errno> {
    match 1_u32.checked_shl(id as u32) {
        Some(bit) if bit & WALL_IDS != 0 => Ok(Clock::Wall),
        Some(bit) if bit & MONOTONIC_IDS != 0 => Ok(Clock::Monotonic),
        _ => Err(Errno::EINVAL),
    }
}

/// Reading of a host's clock at which a wait ends.
#[derive(Clone, Copy)]
pub(super) struct Deadline {
    pub(super) clock: Clock,
    pub(super) at: i64,
}

#[derive(Clone, Default)]
struct HostClock {
    /// `None` before the first fault.
    skew: Option<Skew>,
    readings: u64,
    /// Latest reading of a monotonic clock. Between calls even a slow one has the true rate.
    floor: i64,
}

/// Both clocks of each host.
pub(super) struct Clocks {
    hosts: Vec<[HostClock; 2]>,
    date: i64,
}

impl Clocks {
    pub(super) fn new(date: u32) -> Clocks {
        Clocks { hosts: Vec::new(), date: i64::from(date) * SECOND }
    }

    /// Reading of a true clock when the world begins.
    pub(super) const fn origin(&self, clock: Clock) -> i64 {
        match clock {
            Clock::Wall => self.date,
            Clock::Monotonic => UPTIME,
        }
    }

    fn get(&self, host: HostId, clock: Clock) -> &HostClock {
        const TRUE: HostClock = HostClock { skew: None, readings: 0, floor: 0 };
        self.hosts.get(usize::from(host.0)).map_or(&TRUE, |it| &it[clock as usize])
    }

    fn get_mut(&mut self, host: HostId, clock: Clock) -> &mut HostClock {
        let index = usize::from(host.0);
        if self.hosts.len() <= index {
            self.hosts.resize_with(index + 1, Default::default);
        }
        &mut self.hosts[index][clock as usize]
    }
}

impl World {
    pub(super) fn true_time(&self, clock: Clock) -> i64 {
        self.clocks.origin(clock) + self.now
    }

    pub(super) fn node_time(&self, host: HostId, clock: Clock) -> i64 {
        let (state, time) = (self.clocks.get(host, clock), self.true_time(clock));
        state.skew.as_ref().map_or(time, |it| it.node_time(time).max(state.floor))
    }

    /// Reads a clock for a program.
    pub(super) fn read_clock(&mut self, host: HostId, clock: Clock) -> i64 {
        self.clocks.get_mut(host, clock).readings += 1;
        self.node_time(host, clock)
    }

    pub(super) fn readings(&self, host: HostId, clock: Clock) -> u64 {
        self.clocks.get(host, clock).readings
    }

    pub(super) fn skew(&self, host: HostId, clock: Clock) -> Skew {
        self.clocks.get(host, clock).skew.unwrap_or_default()
    }

    /// Changes a clock, and with it the ends of all waits on its host.
    pub(super) fn set_skew(&mut self, host: HostId, clock: Clock, skew: Skew) {
        let before = self.node_time(host, clock);
        self.clocks.get_mut(host, clock).skew = Some(skew);
        let waiting = self.threads.iter().filter(|(_, it)| it.host == host && it.call.is_some());
        for thread in waiting.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.wake(thread);
        }
        self.follow_clocks(host, clock == Clock::Wall && before != self.node_time(host, clock));
    }

    pub(super) fn deadline_after(&self, host: HostId, span: Time) -> Deadline {
        let clock = Clock::Monotonic;
        Deadline { clock, at: self.node_time(host, clock).saturating_add(span) }
    }

    /// Time until a deadline on its own clock; negative if it has passed.
    pub(super) fn time_left(&self, host: HostId, deadline: Deadline) -> Time {
        deadline.at.saturating_sub(self.node_time(host, deadline.clock))
    }

    /// Virtual time at which a deadline comes, unless its clock is changed.
    pub(super) fn time_of(&self, host: HostId, Deadline { clock, at }: Deadline) -> Time {
        let skew = self.clocks.get(host, clock).skew.as_ref();
        let true_time = skew.map_or(at, |it| it.host_deadline(at, self.true_time(clock)));
        true_time.saturating_sub(self.clocks.origin(clock)).max(self.now)
    }

    /// Shows the clocks of a host to the thread that runs next.
    pub(super) fn show_clocks(&self, host: HostId, cost: Time) {
        self.page.show([Clock::Wall, Clock::Monotonic].map(|it| self.node_time(host, it)), cost);
    }

    /// Counts the readings since [`World::show_clocks`], and returns the time that they and the
    /// calls without a stop took.
    pub(super) fn count_readings(&mut self, host: HostId, cost: Time, of_calls: Time) -> Time {
        let [wall, monotonic] = self.page.readings();
        let spent = (wall + monotonic) as Time * cost + of_calls;
        let latest = self.node_time(host, Clock::Monotonic) + spent;
        self.clocks.get_mut(host, Clock::Wall).readings += wall;
        let state = self.clocks.get_mut(host, Clock::Monotonic);
        (state.readings, state.floor) = (state.readings + monotonic, latest);
        spent
    }
}
