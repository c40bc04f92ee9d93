//! Replay for queues.

use tribunal_history::{Call, Function, Values};

use super::{Refuted, is_done, list_of, require, require_source};

/// Evidence that a queue delivered the elements that were put into it.
pub(crate) struct Deliveries {
    /// For each delivered element, in order of the calls, the enqueue that put it in.
    pub sources: Vec<u32>,
    /// Whether an acknowledged element may stay undelivered.
    pub loses: bool,
    /// Whether one enqueue may explain several deliveries.
    pub duplicates: bool,
}

impl Deliveries {
    /// O(calls + deliveries).
    pub(crate) fn replay(&self, calls: &[Call], values: &Values) -> Result<(), Refuted> {
        let mut is_delivered = vec![false; calls.len()];
        let mut sources = self.sources.iter();
        for call in calls {
            let result = call.result().filter(|result| !result.is_nil());
            let elements = match call.function {
                Function::Dequeue => result.as_slice(),
                _ if is_done(call, Function::Drain) => list_of(call, values)?,
                _ => &[],
            };
            for element in elements {
                let source = *sources.next().ok_or(Refuted("an element has no source"))?;
                require_source((calls, source), (Function::Enqueue, *element), call)?;
                let again = std::mem::replace(&mut is_delivered[source as usize], true);
                require(self.duplicates || !again, "an element was delivered twice")?;
            }
        }
        let mut enqueues = calls.iter().zip(is_delivered);
        let is_kept = enqueues.all(|(call, came)| came || !is_done(call, Function::Enqueue));
        require(self.loses || is_kept, "an acknowledged element was not delivered")
    }
}
