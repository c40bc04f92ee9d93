//! Branches: moments from which the world draws from another seed.
//!
//! There are no snapshots, so each run repeats its beginning. Two plans that agree up to a time
//! must therefore give the same calls up to that time, whatever faults, branches and holds follow.
//! Disks and clocks exist from the start, so a stored plan lists them under `equipment`, and keeps
//! them when their faults are removed. The controller's timers end at whole milliseconds, so that
//! an extra wake-up moves none of them.
//!
//! A branch draws again the costs of calls, the order of threads, latencies, the fates of packets,
//! the random bytes of every process, and what a power cut loses. It keeps delays that have begun,
//! packets under way, the seeds of the load and of targets, ports and boot ids. Its time enters its
//! seed, so equal seeds never give a program the same bytes twice.

use std::collections::BTreeMap;

use tribunal_history::Seed;

use super::World;
use super::timing::Timing;
use crate::ids::Time;

pub(super) struct Branches {
    /// Seed of the plan, for things that must not change under a running program.
    pub(super) first_seed: Seed,
    /// Time of the next branch.
    next: Time,
    waiting: BTreeMap<Time, Seed>,
}

impl Branches {
    pub(super) const fn new(first_seed: Seed) -> Branches {
        Branches { first_seed, next: Time::MAX, waiting: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, at: Time, seed: Seed) {
        // A seed that is used twice must not repeat its bytes, of which programs make their ids.
        self.waiting.insert(at, seed.child_at("branch", at as u64));
        self.next = self.next.min(at);
    }
}

impl World {
    /// Takes the branches that are due. An idle world draws nothing, so none needs an alarm.
    #[inline]
    pub(super) fn follow_branches(&mut self) {
        while self.now >= self.branches.next {
            let Branches { next, waiting, .. } = &mut self.branches;
            let Some((_, seed)) = waiting.pop_first() else { return };
            *next = waiting.first_key_value().map_or(Time::MAX, |(at, _)| *at);
            self.reseed(seed);
        }
    }

    #[cold]
    fn reseed(&mut self, seed: Seed) {
        self.seed = seed;
        self.timing = Timing::draw(seed.child("timing"));
        self.scheduler.random = seed.child("scheduler").random();
        self.scheduler.calls_left = None;
        self.network.reseed(seed.child("network"));
        for (id, process) in &mut self.processes {
            process.random = seed.child_at("running", id.as_raw() as u64).random();
        }
        for (id, thread) in &mut self.threads {
            let mut random = seed.child_at("stall", id.as_raw() as u64).random();
            thread.stall = self.timing.stall(&mut random);
        }
        if let Err(error) = self.machines.reseed_disks(seed) {
            self.fail(error.to_string());
        }
    }
}
