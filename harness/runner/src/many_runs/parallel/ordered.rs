//! Work that only needs a processor, such as simulations, on several threads.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::mpsc::channel;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use super::{Flow, STACK_BYTES, no_thread};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;

/// Largest number of pieces that have started but are not counted. Their results stay in memory.
const AHEAD_MAX: u64 = 4_096;

/// Numbered pieces of work.
pub(crate) struct Work<'a, T> {
    pub(crate) numbers: Range<u64>,
    /// Number of threads.
    pub(crate) jobs: u64,
    /// No piece starts after an interrupt.
    pub(crate) stop: &'a InterruptCounter,
    pub(crate) perform: &'a (dyn Fn(u64) -> T + Sync),
    /// Whether this result makes all later pieces needless.
    pub(crate) is_last: &'a (dyn Fn(&T) -> bool + Sync),
}

struct Queue {
    state: Mutex<Numbers>,
    changed: Condvar,
}

struct Numbers {
    unstarted: Range<u64>,
    first_uncounted: u64,
}

impl Queue {
    fn next(&self) -> Option<u64> {
        let must_wait = |it: &mut Numbers| {
            !it.unstarted.is_empty() && it.unstarted.start - it.first_uncounted >= AHEAD_MAX
        };
        let state = self.changed.wait_while(self.state(), must_wait);
        state.unwrap_or_else(PoisonError::into_inner).unstarted.next()
    }

    fn close(&self) {
        self.state().unstarted.end = 0;
        self.changed.notify_all();
    }

    fn count_until(&self, number: u64) {
        self.state().first_uncounted = number;
        self.changed.notify_all();
    }

    fn state(&self) -> MutexGuard<'_, Numbers> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Closes the queue when its owner leaves, also by a panic. Others would wait for it forever.
struct Closing<'a>(&'a Queue);

impl Drop for Closing<'_> {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl<T: Send> Work<'_, T> {
    /// Gives `count` the results in the order of their numbers, so that nothing depends on the
    /// number of jobs.
    ///
    /// # Errors
    /// If a thread cannot start, or `count` fails.
    pub(crate) fn count_in_order(
        &self,
        count: &mut dyn FnMut(u64, T) -> Result<Flow, Failure>,
    ) -> Result<(), Failure> {
        let Range { start, end } = self.numbers;
        let numbers = Numbers { unstarted: start..end, first_uncounted: start };
        let queue = &Queue { state: Mutex::new(numbers), changed: Condvar::new() };
        let (sender, results) = channel();
        thread::scope(|scope| {
            let _closing = Closing(queue);
            for _ in 0..self.jobs.min(end.saturating_sub(start)) {
                let sender = sender.clone();
                let worker = move || {
                    let _closing = Closing(queue);
                    while !self.stop.is_interrupted()
                        && let Some(number) = queue.next()
                    {
                        let result = (self.perform)(number);
                        let is_last = (self.is_last)(&result);
                        if sender.send((number, result)).is_err() || is_last {
                            return;
                        }
                    }
                };
                let builder = thread::Builder::new().stack_size(STACK_BYTES);
                builder.spawn_scoped(scope, worker).map_err(|error| no_thread(&error))?;
            }
            drop(sender);
            let mut early = BTreeMap::new();
            let mut next = start;
            for (number, result) in results {
                early.insert(number, result);
                while let Some(result) = early.remove(&next) {
                    if count(next, result)? == Flow::Stop {
                        return Ok(());
                    }
                    next += 1;
                    queue.count_until(next);
                }
            }
            Ok(())
        })
    }

    /// All results, in the order of their numbers.
    ///
    /// # Errors
    /// If a thread cannot start.
    pub(crate) fn collect(&self) -> Result<Vec<T>, Failure> {
        let mut all = Vec::new();
        self.count_in_order(&mut |_, result| {
            all.push(result);
            Ok(Flow::GoOn)
        })?;
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;
    use crate::one_run::context::Context;

    fn counter() -> InterruptCounter {
        Context::new("unused".as_ref()).count_interrupts().unwrap()
    }

    #[test]
    fn results_come_in_order_also_beyond_the_look_ahead() {
        let numbers = 5..5 + 3 * AHEAD_MAX;
        let stop = &counter();
        let work = Work {
            numbers: numbers.clone(),
            jobs: 8,
            stop,
            perform: &|it| it,
            is_last: &|_| false,
        };
        assert_eq!(work.collect().unwrap(), Vec::from_iter(numbers));
    }

    #[test]
    fn nothing_starts_after_the_last_result() {
        let performed = AtomicU64::new(0);
        let perform = &|number| {
            performed.fetch_add(1, Ordering::Relaxed);
            number
        };
        let work =
            Work { numbers: 0..99, jobs: 1, stop: &counter(), perform, is_last: &|it| *it == 2 };
        assert_eq!(work.collect().unwrap(), [0, 1, 2]);
        assert_eq!(performed.into_inner(), 3);
    }
}
