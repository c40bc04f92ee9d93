//! Clocks of a node as functions of the host's clocks. All times are in nanoseconds.

use nix::time::ClockId;

pub(crate) const SECOND: i64 = 1_000_000_000;
/// Rate of the host's clock, in the unit of [`Skew::drift`].
pub(crate) const TRUE_RATE: i128 = 1 << 32;

/// Set of the clock ids that follow [`Clock::Wall`].
pub const WALL_IDS: u32 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_REALTIME_COARSE
    | 1 << libc::CLOCK_REALTIME_ALARM
    | 1 << libc::CLOCK_TAI;
/// Set of the clock ids that follow [`Clock::Monotonic`].
pub const MONOTONIC_IDS: u32 = 1 << libc::CLOCK_MONOTONIC
    | 1 << libc::CLOCK_MONOTONIC_COARSE
    | 1 << libc::CLOCK_MONOTONIC_RAW
    | 1 << libc::CLOCK_BOOTTIME
    | 1 << libc::CLOCK_BOOTTIME_ALARM;

/// One of the two clocks of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// `CLOCK_REALTIME` with its variants, and `CLOCK_TAI`.
    Wall = libc::CLOCK_REALTIME as isize,
    /// `CLOCK_MONOTONIC` and `CLOCK_BOOTTIME` with their variants.
    Monotonic = libc::CLOCK_MONOTONIC as isize,
}

impl Clock {
    pub(crate) fn host_now(self) -> i64 {
        host_now(self as i32).unwrap_or(0)
    }
}

pub(crate) fn host_now(id: i32) -> Option<i64> {
    ClockId::from_raw(id).now().ok().map(|it| it.tv_sec() * SECOND + it.tv_nsec())
}

/// Error of one clock. `stub/code.s` computes the same function as [`Skew::node_time`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct Skew {
    /// Host's time at which the node was ahead by `offset`.
    pub base: i64,
    pub offset: i64,
    /// Gain in [`TRUE_RATE`] nanoseconds of the host.
    pub drift: i64,
    /// Further offset in every second period since `strobe_start`.
    pub strobe_by: i64,
    /// 0 without a strobe.
    pub strobe_period: i64,
    pub strobe_start: i64,
}

#[doc(hidden)]
impl Skew {
    /// Offset at a time of the host, without the strobe.
    pub fn offset_at(&self, host: i64) -> i64 {
        let gain = (i128::from(host.saturating_sub(self.base)) * i128::from(self.drift)) >> 32;
        narrow(gain + i128::from(self.offset))
    }

    pub fn node_time(&self, host: i64) -> i64 {
        host.saturating_add(self.offset_at(host)).saturating_add(self.phase(host).0)
    }

    /// Offset of the strobe at a time of the host, and the time of its next change.
    fn phase(&self, host: i64) -> (i64, i64) {
        if self.strobe_period <= 0 {
            return (0, i64::MAX);
        }
        let number = host.saturating_sub(self.strobe_start).max(0) / self.strobe_period;
        let end = (i128::from(number) + 1) * i128::from(self.strobe_period);
        ((number & 1) * self.strobe_by, narrow(end + i128::from(self.strobe_start)))
    }

    /// Time of the host at which a wait for `deadline` ends if it begins at `now`. It is in the
    /// past if the deadline has passed.
    pub fn host_deadline(&self, deadline: i64, now: i64) -> i64 {
        let reached = |strobe: i64| {
            let steady = deadline.saturating_sub(strobe).saturating_sub(self.offset);
            self.base.saturating_add(self.host_duration(steady.saturating_sub(self.base)))
        };
        let (high, low) = (self.strobe_by.max(0), self.strobe_by.min(0));
        let earliest = reached(high);
        let (strobe, change) = self.phase(earliest.max(now));
        if strobe == high { earliest } else { change.min(reached(low)) }
    }

    /// Time that passes on the host while the node's clock advances by `duration`, rounded up.
    pub fn host_duration(&self, duration: i64) -> i64 {
        narrow(-(-i128::from(duration) * TRUE_RATE).div_euclid(self.rate()))
    }

    /// Inverse of [`Skew::host_duration`], also rounded up.
    pub fn node_duration(&self, duration: i64) -> i64 {
        narrow(-(-i128::from(duration) * self.rate()).div_euclid(TRUE_RATE))
    }

    fn rate(&self) -> i128 {
        (TRUE_RATE + i128::from(self.drift)).max(1)
    }
}

fn narrow(value: i128) -> i64 {
    value.clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_ends_when_the_clock_first_shows_its_deadline() {
        for drift in [-3 << 30, -123_456_789, 0, 987_654_321, 5 << 32] {
            for (strobe_by, strobe_period) in [(0, 0), (40, 7), (-40, 7), (3, 20), (-3, 20)] {
                let skew = Skew {
                    base: 90,
                    offset: -13,
                    drift,
                    strobe_by,
                    strobe_period,
                    strobe_start: 95,
                };
                for (now, deadline) in
                    (100..140).flat_map(|now| (40..200).step_by(13).map(move |it| (now, it)))
                {
                    let first = (now..9_999).find(|host| skew.node_time(*host) >= deadline);
                    assert_eq!(Some(skew.host_deadline(deadline, now).max(now)), first, "{skew:?}");
                }
            }
        }
    }

    #[test]
    fn distant_deadlines_stay_distant() {
        for offset in [-SECOND, SECOND] {
            let skew = Skew { base: SECOND, offset, drift: -1 << 31, ..Skew::default() };
            assert_eq!(skew.host_deadline(i64::MAX, SECOND), i64::MAX);
        }
    }
}
