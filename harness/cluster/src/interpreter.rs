//! Interface of an interpreter: events in, commands out.

use tribunal_history::{Action, Nanos, Observation};

use crate::{Command, DriverEvent};

/// A pure state machine that controls a run. It does no I/O and does not know whether time is real.
pub trait Interpreter: Send {
    /// Processes one event and appends the resulting commands to `out`. At equal times, a driver
    /// delivers pending completions before [`DriverEvent::Woke`].
    fn handle(&mut self, now: Nanos, event: DriverEvent, out: &mut Vec<Command>);

    /// Whether the driver should pass such actions to [`Interpreter::observe`]. The answer does not
    /// change during a run.
    fn observes(&self, _action: Action) -> bool {
        false
    }

    /// Takes an action that no [`DriverEvent`] shows. If the result is true, the driver delivers
    /// [`DriverEvent::Woke`] next.
    fn observe(&mut self, _now: Nanos, _seen: &Observation<'_>) -> bool {
        false
    }
}
