//! Measures how busy the machine is.

use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel, sync_channel};
use std::time::{Duration, Instant};

use nix::sched::sched_getaffinity;
use nix::unistd::Pid;

use super::governor::Sample;
use crate::one_run::environment::free_memory_bytes;

/// Time between two wake-ups, whose delays a sample has.
const NAP: Duration = Duration::from_millis(20);
/// Time that a sample covers.
const PERIOD: Duration = Duration::from_millis(500);
/// Largest number of samples that wait for the pool. Further ones are dropped.
const SAMPLES_MAX: usize = 64;

/// Thread that wakes often, as a node does for its heartbeats. Its delays also show what the
/// kernel's counters hide: the quota of a container, and a host that has other guests.
pub(super) struct Probe {
    samples: Receiver<Sample>,
    /// The thread ends when this is dropped.
    _alive: Sender<()>,
}

impl Probe {
    pub(super) fn start(store: &Path) -> std::io::Result<Probe> {
        let ((alive, ended), (sender, samples)) = (channel(), sync_channel(SAMPLES_MAX));
        let store = store.to_path_buf();
        std::thread::Builder::new().name("probe".into()).spawn(move || {
            while let Some(sample) = measure(&ended, &store) {
                let _ = sender.try_send(sample);
            }
        })?;
        Ok(Probe { samples, _alive: alive })
    }

    /// Samples since the last call.
    pub(super) fn samples(&self) -> impl Iterator<Item = Sample> {
        self.samples.try_iter()
    }
}

fn measure(ended: &Receiver<()>, store: &Path) -> Option<Sample> {
    let (began, before, mut delays) = (Instant::now(), own_ticks(), Vec::new());
    while delays.is_empty() || began.elapsed() < PERIOD {
        let slept = Instant::now();
        ended.recv_timeout(NAP).err().filter(|it| *it == RecvTimeoutError::Timeout)?;
        delays.push(slept.elapsed().saturating_sub(NAP));
    }
    let after = own_ticks();
    let (busy, all) = (after.0.saturating_sub(before.0), after.1.saturating_sub(before.1));
    Some(Sample {
        mean_delay: delays.iter().sum::<Duration>() / delays.len() as u32,
        longest_delay: delays.into_iter().max()?,
        busy: busy as f64 / all.max(1) as f64,
        free_memory: free_memory_bytes().unwrap_or(u64::MAX),
        free_disk: tribunal_cluster::room(store).unwrap_or(u64::MAX),
    })
}

/// Busy time and whole time of the processors that this process may use.
fn own_ticks() -> (u64, u64) {
    let allowed = sched_getaffinity(Pid::from_raw(0)).ok();
    let stat = std::fs::read_to_string("/proc/stat").unwrap_or_default();
    ticks(&stat, &|number| allowed.is_none_or(|set| set.is_set(number) == Ok(true)))
}

fn ticks(stat: &str, is_allowed: &dyn Fn(usize) -> bool) -> (u64, u64) {
    let of_line = |line: &str| {
        let (number, rest) = line.strip_prefix("cpu")?.split_once(' ')?;
        number.parse().ok().filter(|it| is_allowed(*it))?;
        // The columns after these repeat the time of guests.
        let times: Vec<u64> = rest.split(' ').take(8).filter_map(|it| it.parse().ok()).collect();
        let (all, idle): (u64, u64) = (times.iter().sum(), times.get(3..5)?.iter().sum());
        Some((all - idle, all))
    };
    stat.lines().filter_map(of_line).fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_allowed_processors_count() {
        let stat = "cpu  9 9 9 9 9 9 9 9 0 0\ncpu0 10 1 2 80 5 0 1 1 7 0\n\
                    cpu1 100 0 0 0 0 0 0 0 0 0\nintr 4 4\n";
        assert_eq!(ticks(stat, &|number| number == 0), (15, 100));
        assert_eq!(ticks(stat, &|_| true), (115, 200));
        assert_eq!(ticks("", &|_| true), (0, 0));
    }
}
