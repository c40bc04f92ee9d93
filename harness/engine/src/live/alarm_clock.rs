//! Timer for a loop that waits for the same or a later time again and again.

use std::pin::Pin;
use std::time::Instant;

use tokio::time::{Sleep, sleep_until};
use tribunal_history::Nanos;

/// Latest time of an alarm. A year exceeds any run; adding a larger time could overflow.
const TIME_MAX: Nanos = Nanos::from_secs(365 * 86_400);

/// Timer that stays registered between waits. A new timer for each wait would take the runtime's
/// lock twice for each event; moving this one to a later time takes no lock.
pub(super) struct AlarmClock {
    origin: Instant,
    time: Nanos,
    sleep: Pin<Box<Sleep>>,
}

impl AlarmClock {
    /// Creates a timer whose times count from `origin`.
    pub(super) fn new(origin: Instant) -> AlarmClock {
        let sleep = Box::pin(sleep_until(instant(origin, Nanos::MAX)));
        AlarmClock { origin, time: Nanos::MAX, sleep }
    }

    /// Waits until `time`; forever if it is `None`. Cancel safe.
    pub(super) async fn until(&mut self, time: Option<Nanos>) {
        let Some(time) = time else { return std::future::pending().await };
        if time != self.time {
            self.time = time;
            self.sleep.as_mut().reset(instant(self.origin, time));
        }
        self.sleep.as_mut().await;
    }
}

/// Converts a time of the run into an instant of the runtime.
pub(super) fn instant(origin: Instant, time: Nanos) -> tokio::time::Instant {
    (origin + time.min(TIME_MAX).to_duration()).into()
}
