//! The loop that starts the live and virtual runs of a command, and gives it their results.

use std::collections::BTreeMap;

use super::{Ended, Flow, Outcome, Pool};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::FinishedRun;

/// Runs of one command.
pub(crate) trait Series {
    /// Whatever the command must remember about a run until it is counted.
    type Tag;

    /// Proposes a run; `None` if none is wanted before another has been counted. A run that cannot
    /// be prepared is counted as that error.
    fn next(&mut self, uncounted: &[&Self::Tag]) -> Option<Proposal<Self::Tag>>;

    /// Counts a run.
    ///
    /// # Errors
    /// If the command cannot go on.
    fn ended(&mut self, tag: Self::Tag, outcome: Outcome) -> Result<Flow, Failure>;

    /// Whether this run will end the series when it is counted, so that later ones are needless.
    fn is_last(&self, _run: &FinishedRun) -> bool {
        false
    }

    /// Gets a run that ended, but came after the end of the series. Returns whether it keeps it.
    fn keeps_surplus(&mut self, _tag: Self::Tag, _run: &FinishedRun) -> bool {
        false
    }
}

pub(crate) type Proposal<T> = (T, Result<PreparedTest, Failure>);

/// Order in which runs are counted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    /// A run is proposed when the machine has room for it, and counted when it ends.
    AsEnded,
    /// All runs that the series wants are proposed before the next one is counted. So nothing
    /// depends on the number of jobs, and the series must limit its uncounted runs.
    AsProposed,
}

/// Totals of a series.
pub(crate) struct Driven {
    pub(crate) result: Result<(), Failure>,
    /// Number of runs that were in progress at the end.
    pub(crate) cancelled: u64,
    pub(crate) most_at_once: u64,
}

enum Stage {
    Waiting(Box<PreparedTest>),
    Running,
    Ended(Box<Outcome>),
}

struct Driver<'a, S: Series> {
    pool: Pool<u64>,
    series: &'a mut S,
    order: Order,
    /// By the numbers of their proposals.
    uncounted: BTreeMap<u64, (S::Tag, Stage)>,
    proposed: u64,
    /// Number of the earliest run that is known to end the series.
    last: u64,
    most_at_once: u64,
}

/// Performs runs until the series wants no more, or ends. After an interrupt none starts, and those
/// in progress are still counted.
pub(crate) fn drive<S: Series>(
    pool: Pool<u64>,
    series: &mut S,
    order: Order,
    stop: &InterruptCounter,
) -> Driven {
    let uncounted = BTreeMap::new();
    let mut driver =
        Driver { pool, series, order, uncounted, proposed: 0, last: u64::MAX, most_at_once: 0 };
    let result = driver.run(stop);
    let Driver { pool, series, uncounted, most_at_once, .. } = driver;
    let cancelled = pool.running().count() as u64;
    let context = pool.context.clone();
    // A run that is still ending could make itself the store's `latest`.
    drop(pool);
    for (tag, stage) in uncounted.into_values() {
        if let Stage::Ended(outcome) = stage
            && let Ok(run) = *outcome
            && !series.keeps_surplus(tag, &run)
        {
            run.discard(&context);
        }
    }
    Driven { result, cancelled, most_at_once }
}

impl<S: Series> Driver<'_, S> {
    fn run(&mut self, stop: &InterruptCounter) -> Result<(), Failure> {
        loop {
            let is_open = !stop.is_interrupted();
            if is_open && self.propose() {
                continue;
            }
            if let Some((tag, outcome)) = self.take_countable() {
                match self.series.ended(tag, outcome)? {
                    Flow::GoOn => continue,
                    Flow::Stop => return Ok(()),
                }
            }
            if is_open && self.start() {
                continue;
            }
            if self.pool.is_idle() {
                return Ok(());
            }
            self.wait();
        }
    }

    /// Returns whether the series has proposed a run.
    fn propose(&mut self) -> bool {
        let are_all_running = self.uncounted.values().all(|it| matches!(it.1, Stage::Running));
        if self.order == Order::AsEnded && !(are_all_running && self.pool.has_room()) {
            return false;
        }
        let tags: Vec<_> = self.uncounted.values().map(|it| &it.0).collect();
        let Some((tag, prepared)) = self.series.next(&tags) else { return false };
        let stage = match prepared {
            Ok(prepared) => Stage::Waiting(Box::new(prepared)),
            Err(failure) => Stage::Ended(Box::new(Err(failure))),
        };
        self.uncounted.insert(self.proposed, (tag, stage));
        self.proposed += 1;
        true
    }

    fn take_countable(&mut self) -> Option<(S::Tag, Outcome)> {
        let has_ended = |stage: &Stage| matches!(stage, Stage::Ended(_));
        let mut runs = self.uncounted.iter();
        let (&number, _) = match self.order {
            Order::AsEnded => runs.find(|(_, it)| has_ended(&it.1))?,
            Order::AsProposed => runs.next().filter(|(_, it)| has_ended(&it.1))?,
        };
        let (tag, Stage::Ended(outcome)) = self.uncounted.remove(&number)? else { return None };
        Some((tag, *outcome))
    }

    /// Returns whether the oldest waiting run has started.
    fn start(&mut self) -> bool {
        let mut needed = self.uncounted.range_mut(..=self.last);
        let Some((&number, (_, stage))) = needed.find(|(_, it)| matches!(it.1, Stage::Waiting(_)))
        else {
            return false;
        };
        if !self.pool.has_room() {
            return false;
        }
        if let Stage::Waiting(prepared) = std::mem::replace(stage, Stage::Running) {
            self.pool.start(number, *prepared);
        }
        self.most_at_once = self.most_at_once.max(self.pool.running().count() as u64);
        true
    }

    fn wait(&mut self) {
        let Some(Ended { tag: number, result }) = self.pool.wait() else { return };
        if result.as_ref().is_ok_and(|run| self.series.is_last(run)) {
            self.last = number;
            self.pool.cancel(|other| *other > number);
        }
        if let Some((_, stage)) = self.uncounted.get_mut(&number) {
            *stage = Stage::Ended(Box::new(result));
        }
    }
}
