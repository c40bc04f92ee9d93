//! Passes to the run what the cluster and the clients see the nodes do.

use tribunal_cluster::observations::Seen;
use tribunal_cluster::{DriverEvent, Interpreter};
use tribunal_history::{Action, Check, Nanos, NodeId, Observation, with_thousands};

use super::Driver;

/// Largest number of observations between two looks at the clients and the clock.
const AT_ONCE_MAX: usize = 64;
/// Longest wait for a fault in which the driver blocks its thread. The runtime's timers count
/// whole milliseconds, in which a node gets far beyond the event.
const BLOCKING_MAX: Nanos = Nanos::from_micros(100);

impl Driver {
    pub(super) fn observe(&mut self, seen: &Seen) {
        if self.run.observe(self.now(), &seen.observation()) {
            self.handle_event(DriverEvent::Woke);
            self.await_near_wake();
        }
    }

    #[expect(clippy::disallowed_methods, reason = "the wait is for a time, and very short")]
    fn await_near_wake(&mut self) {
        let now = self.now();
        if let Some(wake) = self.wake.take_if(|wake| *wake <= now + BLOCKING_MAX) {
            std::thread::sleep(wake.to_duration().saturating_sub(now.to_duration()));
            self.drain();
            self.handle_event(DriverEvent::Woke);
        }
    }

    pub(super) fn observe_waiting(&mut self) {
        for _ in 0..AT_ONCE_MAX {
            let Ok(seen) = self.seen.try_recv() else { return };
            self.observe(&seen);
        }
    }

    /// Takes the masked text of a client's error, as a further answer of the node.
    pub(super) fn observe_error(&mut self, node: NodeId, text: &str) {
        if self.run.observes(Action::Answers) {
            let text = format!("error {text}");
            if self.run.observe(self.now(), &Observation::new(node, Action::Answers, &text)) {
                // Commands of the current event are still to be executed.
                let _ = self.driver_events.send(DriverEvent::Woke);
            }
        }
    }

    /// Warning for the health of the run, if a fault may have missed its event.
    pub(super) fn dropped_observations(&self) -> Option<Check> {
        let dropped = self.observations.dropped();
        (dropped > 0).then(|| Check {
            name: "events of nodes seen".into(),
            passed: Some(false),
            figure: format!("all but {}", with_thousands(dropped)),
            remedy: "let the nodes print less, or lower --rate".into(),
            shared: false,
        })
    }
}
