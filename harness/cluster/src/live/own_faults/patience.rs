//! Time limit that does not run while other faults are in force.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::commands::CommandEnd;
use crate::{ActiveFaults, BoxFuture};

/// Interval between two looks at the faults in force.
pub(super) const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// A system may rightly refuse a change during a partition, so only the time since the last other
/// fault counts against it. The end of the load heals all faults, which bounds the wait.
pub(super) struct Patience<'a> {
    others: &'a Mutex<ActiveFaults>,
    limit: Duration,
    calm_since: Instant,
}

impl Patience<'_> {
    pub(super) fn new(others: &Mutex<ActiveFaults>, limit: Duration) -> Patience<'_> {
        Patience { others, limit, calm_since: Instant::now() }
    }

    pub(super) fn is_over(&self) -> bool {
        self.calm_time() >= self.limit
    }

    /// Time since the last other fault.
    pub(super) fn calm_time(&self) -> Duration {
        self.calm_since.elapsed()
    }

    /// Lets this time pass.
    pub(super) async fn pause(&mut self, time: Duration) {
        let until = Instant::now() + time;
        while Instant::now() < until {
            self.look();
            sleep(LOOK_INTERVAL).await;
        }
    }

    fn look(&mut self) {
        if self.others.lock().unwrap_or_else(PoisonError::into_inner).active().next().is_some() {
            self.calm_since = Instant::now();
        }
    }

    /// Waits for a command. Also returns whether another fault was in force meanwhile.
    pub(super) async fn watch(
        &mut self,
        mut command: BoxFuture<'_, CommandEnd>,
    ) -> (CommandEnd, bool) {
        let before = self.calm_since;
        loop {
            tokio::select! {
                biased;
                () = self.pause(LOOK_INTERVAL) => {}
                end = &mut command => {
                    // A kill since the last look may have ended the command.
                    self.look();
                    return (end, self.calm_since != before);
                }
            }
        }
    }
}
