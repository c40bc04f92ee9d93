//! Interface of an interpreter: events in, commands out.

use tribunal_history::Nanos;

use crate::{Command, DriverEvent};

/// A pure state machine that controls a run. It does no I/O and does not know whether time is real.
pub trait Interpreter: Send {
    /// Processes one event and appends the resulting commands to `out`. At equal times, a driver
    /// delivers pending completions before [`DriverEvent::Woke`].
    fn handle(&mut self, now: Nanos, event: DriverEvent, out: &mut Vec<Command>);
}
