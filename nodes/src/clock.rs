//! Model of a node's faulty clocks.
//!
//! The runtime and the simulator both use this model. Each clock of a node is a piecewise linear
//! function of the true time, in nanoseconds since the node's process started (runtime) or since
//! the run began (simulator). The model itself reads no clock.

use serde::{Deserialize, Serialize};
use tribunal_history::{ClockKind, Nanos};

/// Lowest rate that a drift can set, in parts per million relative to the true rate.
pub const DRIFT_PPM_MIN: i32 = -900_000;
/// Highest rate that a drift can set, in parts per million relative to the true rate.
pub const DRIFT_PPM_MAX: i32 = 9_000_000;
/// Longest jump forward or back, in nanoseconds: ten years of 365 days.
pub const JUMP_NS_MAX: i64 = 315_360_000_000_000_000;

const MILLION: i128 = 1_000_000;
/// Rate of a frozen clock, relative to the true rate.
const FROZEN_PPM: i32 = -1_000_000;

/// Wall clock and monotonic clock of a node, each with its own offset and rate.
///
/// Queries need not be in order of time; a query for a time before the latest change of a clock
/// returns the reading at that change. Fractions of a nanosecond are rounded down.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ClockModel {
    wall_start: Nanos,
    wall: Track,
    monotonic: Track,
}

/// A fault of one clock, injected while a node runs or in force when it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClockFault {
    /// The clock jumps.
    Jump {
        /// Clock that jumps.
        clock: ClockKind,
        /// Length of the jump in nanoseconds; negative values set the clock back.
        by_ns: i64,
    },
    /// The clock runs too fast or too slow.
    Drift {
        /// Clock that drifts.
        clock: ClockKind,
        /// Deviation from the true rate in parts per million.
        ppm: i32,
    },
    /// The clock stops.
    Freeze {
        /// Clock that stops.
        clock: ClockKind,
    },
}

/// Differences between a node's clocks and the true time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockOffsets {
    /// Offset of the wall clock in nanoseconds; negative if it is behind.
    pub wall_ns: i64,
    /// Offset of the monotonic clock in nanoseconds; negative if it is behind.
    pub monotonic_ns: i64,
}

/// Reason why a clock fault was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClockRefused {
    /// A jump would set the monotonic clock back.
    #[error("the monotonic clock cannot go back; use a positive jump")]
    MonotonicBack,
    /// The jump is longer than [`JUMP_NS_MAX`] nanoseconds.
    #[error("a jump of {0} ns is out of range; give at most ten years")]
    JumpTooFar(i64),
    /// The rate is outside [`DRIFT_PPM_MIN`]..=[`DRIFT_PPM_MAX`].
    #[error("a drift of {0} ppm is out of range; give {DRIFT_PPM_MIN} to {DRIFT_PPM_MAX}")]
    DriftTooFar(i32),
}

impl ClockModel {
    /// Clocks without faults. At the true time 0 the monotonic clock shows 0 and the wall clock
    /// shows `wall_start`.
    pub const fn new(wall_start: Nanos) -> ClockModel {
        ClockModel { wall_start, wall: Track::TRUE, monotonic: Track::TRUE }
    }

    /// Reading of the monotonic clock at the true time `now`. Never decreases as `now` grows.
    #[inline]
    pub fn monotonic(&self, now: Nanos) -> Nanos {
        clamp_to_nanos(self.monotonic.shown(now))
    }

    /// Reading of the wall clock at the true time `now`.
    #[inline]
    pub fn wall(&self, now: Nanos) -> Nanos {
        clamp_to_nanos(i128::from(self.wall_start.0) + self.wall.shown(now))
    }

    /// Earliest true time at which the monotonic clock shows at least `deadline`, if no further
    /// clock fault follows. Never before the latest change of the clock; [`Nanos::MAX`] if the
    /// clock is frozen or the time overflows.
    #[inline]
    pub fn when(&self, deadline: Nanos) -> Nanos {
        let track = &self.monotonic;
        let need = i128::from(deadline.0) - i128::from(track.since.0) - track.offset;
        if need <= 0 {
            return track.since;
        }
        if track.ppm == FROZEN_PPM {
            return Nanos::MAX;
        }
        if track.ppm == 0 {
            return clamp_to_nanos(i128::from(track.since.0) + need);
        }
        // shown(since + d) >= deadline  ⇔  floor(d · rate) >= need  ⇔  d >= need / rate.
        let rate = MILLION + i128::from(track.ppm);
        let wait = (need * MILLION + rate - 1) / rate;
        clamp_to_nanos(i128::from(track.since.0) + wait)
    }

    /// Applies a clock fault at the true time `now`.
    ///
    /// # Errors
    /// If the fault is out of range or sets the monotonic clock back. The clocks then stay
    /// unchanged.
    pub fn apply(&mut self, now: Nanos, fault: ClockFault) -> Result<(), ClockRefused> {
        match fault {
            ClockFault::Jump { clock: ClockKind::Monotonic, by_ns } if by_ns < 0 => {
                Err(ClockRefused::MonotonicBack)
            }
            ClockFault::Jump { by_ns, .. } if by_ns.unsigned_abs() > JUMP_NS_MAX as u64 => {
                Err(ClockRefused::JumpTooFar(by_ns))
            }
            ClockFault::Drift { ppm, .. } if !(DRIFT_PPM_MIN..=DRIFT_PPM_MAX).contains(&ppm) => {
                Err(ClockRefused::DriftTooFar(ppm))
            }
            ClockFault::Jump { clock, by_ns } => {
                let track = self.track(clock);
                track.rebase(now);
                track.offset += i128::from(by_ns);
                Ok(())
            }
            ClockFault::Drift { clock, ppm } => {
                let track = self.track(clock);
                track.rebase(now);
                track.ppm = ppm;
                Ok(())
            }
            ClockFault::Freeze { clock } => {
                let track = self.track(clock);
                track.rebase(now);
                track.ppm = FROZEN_PPM;
                Ok(())
            }
        }
    }

    /// Ends every clock fault at the true time `now`. Both clocks run at the true rate again. The
    /// wall clock returns to the true time, possibly by a step back; the monotonic clock keeps its
    /// offset, because it must not go back.
    pub fn heal(&mut self, now: Nanos) {
        self.wall.rebase(now);
        self.wall.ppm = 0;
        self.wall.offset = 0;
        self.monotonic.rebase(now);
        self.monotonic.ppm = 0;
    }

    /// Offsets of both clocks at the true time `now`, clamped to the range of `i64`.
    pub fn offsets(&self, now: Nanos) -> ClockOffsets {
        let wall_ns = clamp_to_i64(self.wall.shown(now) - i128::from(now.0));
        let monotonic_ns = clamp_to_i64(self.monotonic.shown(now) - i128::from(now.0));
        ClockOffsets { wall_ns, monotonic_ns }
    }

    fn track(&mut self, clock: ClockKind) -> &mut Track {
        match clock {
            ClockKind::Wall => &mut self.wall,
            ClockKind::Monotonic => &mut self.monotonic,
        }
    }
}

/// State of one clock since its latest change.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Track {
    /// True time of the latest change.
    since: Nanos,
    /// Offset from the true time at the latest change.
    offset: i128,
    /// Deviation from the true rate since then, in parts per million.
    ppm: i32,
}

impl Track {
    const TRUE: Track = Track { since: Nanos::ZERO, offset: 0, ppm: 0 };

    #[inline]
    fn shown(&self, now: Nanos) -> i128 {
        let now = now.max(self.since);
        // Most clocks run at the true rate, and a division of 128 bits is slow.
        if self.ppm == 0 {
            return i128::from(now.0) + self.offset;
        }
        let passed = i128::from(now.0 - self.since.0);
        // Rounding down, not towards zero, keeps the reading from decreasing at any rate.
        let drifted = (passed * i128::from(self.ppm)).div_euclid(MILLION);
        i128::from(now.0) + self.offset + drifted
    }

    /// Starts a new linear piece at `now` without changing the current reading.
    fn rebase(&mut self, now: Nanos) {
        let now = now.max(self.since);
        self.offset = self.shown(now) - i128::from(now.0);
        self.since = now;
    }
}

#[inline]
fn clamp_to_nanos(value: i128) -> Nanos {
    Nanos(u64::try_from(value.max(0)).unwrap_or(u64::MAX))
}

fn clamp_to_i64(value: i128) -> i64 {
    value.clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64
}

#[cfg(test)]
mod tests;
