//! A user's model as a [`Model`]. An operation may have several next states, so a state of the
//! search is the set of all states that are possible after an order.

use std::sync::{Arc, Mutex, PoisonError};

use tribunal_history::{Call, Value, Values};

use super::answers::{Answers, Question, Trouble, bytes};
use super::shrink::{Visits, shrink};
use crate::linearizability::notation::Shrunk;
use crate::models::text::{shorten, show, title};
use crate::{Budget, Decoded, Interval, Malformed, Model, Notation, WhyNot};

/// Maximum number of states that are possible after one order.
pub(super) const STATES_MAX: usize = 1_000;
/// Number of states that a text names.
const LISTED_MAX: usize = 3;

#[derive(Clone)]
pub(crate) struct StateSets {
    pub(super) answers: Arc<Answers>,
    /// Possible states before the first operation, sorted.
    pub start: Arc<[Value]>,
    /// Receives the steps of a search.
    pub(super) visits: Option<Arc<Mutex<Visits>>>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub function: Arc<str>,
    pub value: Value,
    pub is_read: bool,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Reply {
    pub result: Value,
    /// End of the operation, by which [`Visits`] knows it; 0 in all other searches.
    pub end: u64,
}

impl StateSets {
    pub(super) fn new(answers: Arc<Answers>) -> StateSets {
        StateSets { start: Arc::new([answers.model.init()]), answers, visits: None }
    }
}

fn question(state: &Value, request: &Request, reply: Option<&Reply>) -> Question {
    let result = reply.map(|reply| reply.result.clone());
    Question { state: state.clone(), request: request.clone(), result }
}

impl Model for StateSets {
    type State = Arc<[Value]>;
    type Input = Request;
    type Output = Reply;

    fn init(&self) -> Arc<[Value]> {
        Arc::clone(&self.start)
    }

    fn step(
        &self,
        states: &Arc<[Value]>,
        request: &Request,
        reply: Option<&Reply>,
    ) -> Result<Arc<[Value]>, WhyNot> {
        if self.is_pure(request, reply) {
            return Ok(Arc::clone(states));
        }
        let mut all = Vec::new();
        for state in states.iter() {
            let next = self.answers.to(&question(state, request, reply));
            if let Some((visits, reply)) = self.visits.as_ref().zip(reply) {
                let mut visits = visits.lock().unwrap_or_else(PoisonError::into_inner);
                visits.add(reply.end, state, &next.states);
            }
            all.extend_from_slice(&next.states);
        }
        all.sort();
        all.dedup();
        if all.len() > STATES_MAX {
            let why = format!("the model leaves more than {STATES_MAX} states possible at a time");
            self.answers.give_up(Trouble::Limit(why));
            all.clear();
        }
        if all.is_empty() { Err(WhyNot("cannot have this result")) } else { Ok(all.into()) }
    }

    /// A read with a result is not pure, because it may exclude some of the possible states.
    fn is_pure(&self, request: &Request, reply: Option<&Reply>) -> bool {
        request.is_read && reply.is_none()
    }

    fn state_bytes(&self, states: &Arc<[Value]>) -> usize {
        size_of::<Self::State>() + states.iter().map(bytes).sum::<usize>()
    }
}

impl Notation for StateSets {
    fn noun(&self) -> &'static str {
        "object"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Self>, Malformed> {
        let function: Arc<str> = call.function.name_in(values).into();
        let is_read = self.answers.model.is_read(&function);
        let reply = call.result().map(|result| Reply { result: values.get(result), end: 0 });
        Ok((Request { function, value: values.get(call.argument), is_read }, reply))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        label(call, values)
    }

    fn describe_state(&self, states: &Arc<[Value]>, _values: &Values) -> String {
        listed(states)
    }

    fn explain(
        &self,
        why: WhyNot,
        states: &Arc<[Value]>,
        (request, reply): (&Request, Option<&Reply>),
        _values: &Values,
    ) -> String {
        let mut all = states.iter().map(|it| self.answers.to(&question(it, request, reply)));
        let first = all.next().filter(|it| !it.why.is_empty());
        let shared = first.filter(|first| all.all(|other| other.why == first.why));
        shared.map_or(why.0.to_owned(), |it| it.why.clone())
    }

    fn remark(&self, call: &Call, operation: &Interval<Self>) -> &'static str {
        let is_weakened = call.result().is_some() && operation.is_pending();
        if is_weakened { " (its result does not matter)" } else { "" }
    }

    fn shrunk(&self, all: &[Interval<Self>], budget: &Budget<'_>) -> Option<Shrunk<Self>> {
        shrink(self, all, budget)
    }
}

/// Text of an operation, such as `hold 7 {by: 2} → true`.
pub(super) fn label(call: &Call, values: &Values) -> String {
    let mut label = title(call, values);
    if !call.argument.is_nil() {
        label += &format!(" {}", show(call.argument, values));
    }
    if let Some(result) = call.result() {
        label += &format!(" → {}", show(result, values));
    }
    label
}

pub(super) fn listed(states: &[Value]) -> String {
    let named = states.iter().take(LISTED_MAX).map(|state| shorten(&state.to_string()));
    match states.len() {
        0 => "no state".to_owned(),
        1..=LISTED_MAX => named.collect::<Vec<_>>().join(" or "),
        count => format!("any of {count} possible ones"),
    }
}
