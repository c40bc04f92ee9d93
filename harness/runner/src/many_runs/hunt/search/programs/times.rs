//! Times that live runs have measured. Lengths of faults and of loads follow from them.

use serde::{Deserialize, Serialize};
use tribunal_engine::Timeline;
use tribunal_history::{Action, FaultFamily, FaultRecord, Nanos, Targets};
use tribunal_systems::{Failover, SystemTimes};

/// Number of the latest measurements of each time that are kept.
const SAMPLES_MAX: usize = 31;
/// Failover of a system that has shown none.
const USUAL_FAILOVER: Nanos = Nanos::from_secs(2);
/// Largest measured time that counts.
const TIME_MAX: Nanos = Nanos::from_secs(120);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MeasuredTimes {
    failovers: Vec<Nanos>,
    restarts: Vec<Nanos>,
    set_ups: Vec<Nanos>,
}

/// Typical times of a system.
#[derive(Clone, Copy)]
pub(super) struct Times {
    pub(super) failover: Nanos,
    /// Time until a killed node is ready again.
    pub(super) restart: Nanos,
    /// Time before the load.
    pub(super) set_up: Nanos,
}

impl Times {
    /// Longest stall. Leases seldom follow the time of a failover, and last for seconds.
    pub(super) fn stall(&self) -> Nanos {
        self.failover.times(2) + Nanos::from_secs(6)
    }

    /// Duration of a load that has several sequences and is worth its set-up. Early rounds are
    /// short, so that a slow system soon meets every style.
    pub(super) fn load(&self, round: usize) -> Nanos {
        let wanted = (self.failover + self.restart).times(10).max(self.set_up.times(3));
        let most = Nanos::from_secs(60).times(round as u64 + 1).max(self.failover.times(10));
        wanted.max(Nanos::from_secs(40)).min(most)
    }
}

impl MeasuredTimes {
    /// Times of one run, whose load began and ended at these times.
    pub(crate) fn of(
        (began, ended): (Nanos, Nanos),
        faults: &[FaultRecord],
        timeline: &Timeline,
    ) -> MeasuredTimes {
        let elections = timeline.moments.iter().filter(|moment| {
            let kind = &timeline.kinds[moment.kind];
            kind.action == Action::Becomes && kind.shape == "leader"
        });
        let elections: Vec<Nanos> = elections.map(|moment| moment.time).collect();
        let mut found = MeasuredTimes { set_ups: vec![began], ..MeasuredTimes::default() };
        for FaultRecord { planned, installed, healed, .. } in faults {
            let (Some(installed), Some(healed)) = (*installed, *healed) else { continue };
            let due = installed + planned.lasts.unwrap_or_default();
            if planned.family == FaultFamily::Kill && due < ended {
                found.restarts.push(healed.since(due));
            }
            let is_outage = matches!(
                planned.family,
                FaultFamily::Partition | FaultFamily::Kill | FaultFamily::Pause
            );
            if is_outage && planned.targets == Targets::Leader {
                let elected = elections.iter().find(|time| (installed..healed).contains(time));
                found.failovers.extend(elected.map(|time| time.since(installed)));
            }
        }
        found
    }

    /// Adds later measurements. Equal times are one measurement, which both have inherited.
    pub(crate) fn absorb(&mut self, later: MeasuredTimes) {
        for (all, new) in [
            (&mut self.failovers, later.failovers),
            (&mut self.restarts, later.restarts),
            (&mut self.set_ups, later.set_ups),
        ] {
            all.retain(|time| !new.contains(time));
            all.extend(new);
            all.drain(..all.len().saturating_sub(SAMPLES_MAX));
        }
    }

    pub(super) fn typical(&self, stated: SystemTimes) -> Times {
        let failover = match stated.failover {
            Failover::After(time) => time,
            _ => typical(&self.failovers).unwrap_or(USUAL_FAILOVER).max(Nanos::from_secs(1)),
        };
        let restart = typical(&self.restarts).max(stated.recovery).unwrap_or_default();
        Times { failover, restart, set_up: typical(&self.set_ups).unwrap_or_default() }
    }
}

/// More than the median, because a fault that ends before the failover measures nothing.
fn typical(samples: &[Nanos]) -> Option<Nanos> {
    let mut sorted = samples.to_vec();
    sorted.sort();
    sorted.get(sorted.len() * 2 / 3).map(|time| TIME_MAX.min(*time))
}
