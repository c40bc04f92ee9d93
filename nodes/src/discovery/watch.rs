//! A node's copy of the list of instances, which it keeps current by asking for events.

use std::collections::BTreeMap;

use tribunal_history::{Function, Nanos, NodeId, Operation, Value};

use super::catalog::Instance;
use crate::{Refusal, RequestBody, Response};

/// Time between two requests for events.
const INTERVAL: Nanos = Nanos::from_millis(100);
/// Age up to which a list counts as current. The checker `listings` allows this time.
const CURRENT_AGE_MAX: Nanos = Nanos::from_millis(300);
/// Number of requests whose answers are awaited. Older ones count as lost.
const ASKED_MAX: usize = 16;

/// List of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Watch {
    /// Index of the catalog that the list has; `None` if the whole list must be read.
    index: Option<i64>,
    pub(super) listed: BTreeMap<NodeId, Instance>,
    /// Time at which the newest answered request was made.
    confirmed: Option<Nanos>,
    next_request: Nanos,
    /// Time of each unanswered request by its number, and whether it reads the whole list.
    asked: BTreeMap<u64, (Nanos, bool)>,
    last_request: u64,
}

impl Watch {
    pub(super) fn is_current(&self, now: Nanos) -> bool {
        self.confirmed.is_some_and(|confirmed| now.since(confirmed) <= CURRENT_AGE_MAX)
    }

    /// Next request to the log with its number, which is never 0; `None` if it is not due.
    pub(super) fn request(&mut self, now: Nanos) -> Option<(u64, RequestBody)> {
        if now < self.next_request {
            return None;
        }
        self.next_request = now + INTERVAL;
        self.last_request += 1;
        if self.asked.len() == ASKED_MAX {
            self.asked.pop_first();
        }
        self.asked.insert(self.last_request, (now, self.index.is_none()));
        let operation = match self.index {
            None => Operation::new(Function::Read, Value::Nil, Value::Nil),
            Some(index) => Operation::new(Function::Poll, Value::Nil, Value::Int(index)),
        };
        Some((self.last_request, RequestBody::Read(operation)))
    }

    pub(super) fn on_answer(&mut self, request: u64, response: &Response) {
        let Some((asked, is_whole)) = self.asked.remove(&request) else { return };
        if *response == Response::Refused(Refusal::Rejected) {
            // The catalog no longer has the events, or has lost its data.
            self.index = None;
            return self.asked.clear();
        }
        let Response::Done(Some(result)) = response else { return };
        let Some((Value::Int(index), Value::List(items))) = result.as_pair() else { return };
        // Answers can overtake each other. Those to earlier requests would add nothing.
        self.asked.retain(|other, _| *other > request);
        self.confirmed = Some(asked);
        if self.index >= Some(*index) {
            return;
        }
        if is_whole {
            self.listed = items.iter().filter_map(Instance::of).map(|it| (it.node, it)).collect();
        } else {
            items.iter().for_each(|event| self.apply(event));
        }
        self.index = Some(*index);
    }

    fn apply(&mut self, event: &Value) {
        if let Value::List(parts) = event
            && let [Value::Int(index), Value::Text(change), instance] = &parts[..]
            && let Some(instance) = Instance::of(instance).filter(|_| Some(*index) > self.index)
        {
            match &**change {
                "registered" | "passing" => self.listed.insert(instance.node, instance),
                _ => self.listed.remove(&instance.node),
            };
        }
    }
}
