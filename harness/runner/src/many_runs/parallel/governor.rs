//! Decides whether the machine bears another run. It never ends one.
//!
//! A run starts if the processors have room, few other runs are starting, and memory and disk keep
//! a reserve even if each new run takes twice the average. The machine is *crowded* if a sleeping
//! thread wakes late. The limit then falls to three quarters of the current runs, and rises slowly
//! while the machine is calm.

use std::collections::VecDeque;
use std::time::Duration;

/// Delays of a wake-up from which the machine is crowded. Heartbeats are often 100 ms apart.
const MEAN_DELAY_MAX: Duration = Duration::from_millis(10);
const LONGEST_DELAY_MAX: Duration = Duration::from_millis(100);
/// Busy share of the processors up to which a run may start.
const BUSY_MAX: f64 = 0.8;
/// Number of recent samples that must show room.
const RECENT: usize = 3;
/// Number of calm samples after which the limit rises by one.
const CALM_SAMPLES: u32 = 6;
/// Memory and disk space that stay free, in bytes.
const RESERVE: u64 = 1 << 30;
/// Places in the pool for each run that may be starting.
const PLACES_PER_START: usize = 4;

/// State of the machine during half a second.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) mean_delay: Duration,
    pub(super) longest_delay: Duration,
    /// Share of the processors' time that was used, from 0 to 1.
    pub(super) busy: f64,
    pub(super) free_memory: u64,
    pub(super) free_disk: u64,
}

impl Sample {
    /// Whether nodes may have waited for a processor long enough to notice.
    pub(super) fn is_crowded(&self) -> bool {
        self.mean_delay > MEAN_DELAY_MAX || self.longest_delay > LONGEST_DELAY_MAX
    }
}

/// Limit of the runs at a time, which falls quickly on a crowded machine and rises slowly.
pub(super) struct Governor {
    most: usize,
    limit: usize,
    calm: u32,
    recent: VecDeque<Sample>,
    /// Largest amounts of free memory and disk space so far.
    most_free: (u64, u64),
}

impl Governor {
    pub(super) const fn new(most: usize) -> Governor {
        Governor { most, limit: most, calm: 0, recent: VecDeque::new(), most_free: (0, 0) }
    }

    pub(super) fn observe(&mut self, sample: Sample, running: usize) {
        self.calm += 1;
        if sample.is_crowded() {
            (self.limit, self.calm) = (self.limit.min(running * 3 / 4).max(1), 0);
        } else if self.calm == CALM_SAMPLES {
            (self.limit, self.calm) = (self.most.min(self.limit + 1), 0);
        }
        let (memory, disk) = self.most_free;
        self.most_free = (memory.max(sample.free_memory), disk.max(sample.free_disk));
        self.recent.push_front(sample);
        self.recent.truncate(RECENT);
    }

    /// Whether a run may join `running` ones, of which `starting` do not show their cost yet.
    pub(super) fn admits(&self, running: usize, starting: usize) -> bool {
        let Some(now) = self.recent.front() else { return false };
        let settled = running - starting;
        let busy = self.recent.iter().map(|it| it.busy).sum::<f64>() / self.recent.len() as f64;
        // Each new run may take twice what the others have taken on average.
        let fits = |free: u64, most: u64| {
            let of_one = (most - free) / settled.max(1) as u64;
            free >= of_one.saturating_mul(2 * (starting as u64 + 1)).saturating_add(RESERVE)
        };
        running < self.limit
            && starting < (self.most / PLACES_PER_START).clamp(1, settled + 1)
            && busy < BUSY_MAX
            && !self.recent.iter().any(Sample::is_crowded)
            && fits(now.free_memory, self.most_free.0)
            && fits(now.free_disk, self.most_free.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDLE: Sample = Sample {
        mean_delay: Duration::ZERO,
        longest_delay: Duration::ZERO,
        busy: 0.1,
        free_memory: 8 << 30,
        free_disk: 8 << 30,
    };

    fn after(samples: &[Sample]) -> Governor {
        let mut governor = Governor::new(12);
        samples.iter().for_each(|sample| governor.observe(*sample, 8));
        governor
    }

    #[test]
    fn an_idle_machine_gets_a_few_starts_at_a_time() {
        assert!(!after(&[]).admits(1, 0), "nothing is measured yet");
        let governor = after(&[IDLE]);
        assert!(governor.admits(11, 2) && !governor.admits(12, 0) && !governor.admits(8, 3));
        assert!(governor.admits(1, 0) && !governor.admits(1, 1));
    }

    #[test]
    fn a_late_wake_up_lowers_the_limit_until_it_is_calm() {
        let mut samples = vec![Sample { longest_delay: Duration::from_millis(150), ..IDLE }];
        assert!(!after(&samples).admits(1, 0));
        samples.extend([IDLE; 3]);
        assert!(after(&samples).admits(5, 0) && !after(&samples).admits(6, 0));
        samples.extend([IDLE; 3]);
        assert!(after(&samples).admits(6, 0) && !after(&samples).admits(7, 0));
    }

    #[test]
    fn busy_processors_get_no_further_run() {
        assert!(!after(&[Sample { busy: 0.9, ..IDLE }; 3]).admits(1, 0));
    }

    #[test]
    fn a_run_starts_only_if_its_memory_and_files_will_fit() {
        let used = [Sample { free_memory: 4 << 30, ..IDLE }, Sample { free_disk: 4 << 30, ..IDLE }];
        for half in used {
            let governor = after(&[IDLE, half]);
            assert!(governor.admits(4, 0), "each run has taken 1 GiB");
            assert!(!governor.admits(2, 0), "each run has taken 2 GiB");
        }
    }
}
