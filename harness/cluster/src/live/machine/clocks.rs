//! Installs and heals clock faults through the tracer.

use std::sync::atomic::Ordering;

use tribunal_history::{ClockKind, FaultKind, NodeReading};
use tribunal_tracer::Clock;

use super::LocalMachine;

/// Limit of overlapping drifts, at which a clock still runs.
const PPM_MIN: i32 = -990_000;

fn clock_of(kind: FaultKind) -> Clock {
    if kind.clock() == Some(ClockKind::Monotonic) { Clock::Monotonic } else { Clock::Wall }
}

impl LocalMachine {
    /// Installs `kind`, which is one of the faults `in_force`.
    pub(super) fn skew(&self, kind: FaultKind, in_force: &[FaultKind]) -> NodeReading {
        self.had_clock_fault.store(true, Ordering::Relaxed);
        if self.disk.is_none() && clock_of(kind) == Clock::Wall {
            self.tracer.count_file_time_gap();
        }
        let before_ns = self.tracer.offset_ns(clock_of(kind));
        if let FaultKind::ClockJump { by_ns, .. } = kind {
            self.tracer.jump(clock_of(kind), by_ns);
        }
        self.set_course(in_force);
        NodeReading { node: self.node, before_ns, after_ns: self.tracer.offset_ns(clock_of(kind)) }
    }

    /// Heals `kind`. The monotonic clock keeps its offset, because it must not go back.
    pub(super) fn correct(&self, kind: FaultKind, in_force: &[FaultKind]) {
        self.set_course(in_force);
        if kind.clock() == Some(ClockKind::Wall) {
            let jumps = in_force.iter().map(|kind| match kind {
                FaultKind::ClockJump { clock: ClockKind::Wall, by_ns } => *by_ns,
                _ => 0,
            });
            let wanted = jumps.fold(0, i64::saturating_add);
            let by_ns = wanted.saturating_sub(self.tracer.offset_ns(Clock::Wall));
            self.tracer.jump(Clock::Wall, by_ns);
        }
    }

    /// Number of readings so far of the clock that this fault changes.
    pub(super) fn readings(&self, kind: FaultKind) -> u64 {
        self.tracer.readings(clock_of(kind))
    }

    /// Sets the rates and the strobe.
    fn set_course(&self, in_force: &[FaultKind]) {
        let (mut wall, mut monotonic, mut strobe) = (0_i32, 0_i32, None);
        for kind in in_force {
            match *kind {
                FaultKind::ClockDrift { clock: ClockKind::Wall, ppm } => {
                    wall = wall.saturating_add(ppm);
                }
                FaultKind::ClockDrift { ppm, .. } => monotonic = monotonic.saturating_add(ppm),
                FaultKind::ClockStrobe { by_ns, period } => {
                    strobe = Some((by_ns, period.to_duration()));
                }
                _ => {}
            }
        }
        self.tracer.set_rate(Clock::Wall, wall.max(PPM_MIN));
        self.tracer.set_rate(Clock::Monotonic, monotonic.max(PPM_MIN));
        self.tracer.set_strobe(strobe);
    }
}
