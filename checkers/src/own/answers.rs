//! Answers of a user's model: cached, and checked against each other.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use foldhash::fast::FixedState;
use tribunal_history::Value;

use super::state_sets::{Request, listed};
use super::{Next, OwnModel};
use crate::models::text::shorten;

/// Estimated size at which the cache is emptied.
const CACHE_BYTES_MAX: usize = 128 << 20;
/// Size of an entry besides its values.
const ENTRY_BYTES: usize = 400;
/// Number of questions that are asked again if there is no violation.
const ASKED_AGAIN_MAX: usize = 1_000;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Question {
    pub state: Value,
    pub request: Request,
    pub result: Option<Value>,
}

/// Reason why the result of the search does not count.
pub(super) enum Trouble {
    Broken(String),
    Limit(String),
}

pub(super) struct Answers {
    pub model: Arc<dyn OwnModel>,
    cache: Mutex<Cache>,
    trouble: OnceLock<Trouble>,
}

#[derive(Default)]
struct Cache {
    answers: HashMap<Question, Arc<Next>, FixedState>,
    /// The keys of `answers`, oldest first.
    asked: Vec<Question>,
    bytes: usize,
}

impl Answers {
    pub(super) fn new(model: Arc<dyn OwnModel>) -> Answers {
        Answers { model, cache: Mutex::default(), trouble: OnceLock::new() }
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn trouble(&self) -> Option<&Trouble> {
        self.trouble.get()
    }

    pub(super) fn give_up(&self, trouble: Trouble) {
        self.trouble.get_or_init(|| trouble);
    }

    /// Answer to a question. After trouble every new operation is refused, which ends the search.
    pub(super) fn to(&self, question: &Question) -> Arc<Next> {
        if let Some(known) = self.cache().answers.get(question) {
            return Arc::clone(known);
        }
        let next = Arc::new(self.ask(question));
        if next.states.iter().any(|state| *state != question.state) {
            self.check_change(question);
        }
        let Question { state, request, result } = question;
        let values = next.states.iter().chain(result).chain([state, &request.value]);
        let size = ENTRY_BYTES + next.why.len() + values.map(bytes).sum::<usize>();
        let mut cache = self.cache();
        if cache.bytes + size > CACHE_BYTES_MAX {
            *cache = Cache::default();
        }
        cache.bytes += size;
        match cache.answers.insert(question.clone(), Arc::clone(&next)) {
            Some(of_other_thread) => self.compare(question, &of_other_thread, &next),
            None => cache.asked.push(question.clone()),
        }
        next
    }

    /// Repeats some or all of the cached questions. The reverse order reveals a model whose answers
    /// depend on earlier questions.
    pub(super) fn ask_again(&self, are_all: bool, stop: &dyn Fn() -> bool) {
        let Cache { answers, asked, .. } = std::mem::take(&mut *self.cache());
        let stride = if are_all { 1 } else { asked.len().div_ceil(ASKED_AGAIN_MAX).max(1) };
        for question in asked.iter().rev().step_by(stride).take_while(|_| !stop()) {
            self.compare(question, &answers[question], &self.ask(question));
        }
    }

    fn ask(&self, Question { state, request, result }: &Question) -> Next {
        if self.trouble().is_none() {
            match self.model.step(state, &request.function, &request.value, result.as_ref()) {
                Ok(mut next) => {
                    next.states.sort();
                    next.states.dedup();
                    return next;
                }
                Err(why) => self.give_up(Trouble::Broken(why)),
            }
        }
        Next::states(Vec::new())
    }

    /// Finds the two mistakes by which an operation without an outcome would lose its effect.
    fn check_change(&self, question: &Question) {
        let unknown = Question { result: None, ..question.clone() };
        if question.request.is_read {
            self.blame(question, "changes the state, but calls this function a read");
        } else if question.result.is_some() && self.to(&unknown).states.is_empty() {
            self.blame(question, "gives a next state, but none if the result is unknown");
        }
    }

    fn compare(&self, question: &Question, first: &Next, second: &Next) {
        if first.states != second.states {
            let (first, second) = (listed(&first.states), listed(&second.states));
            self.blame(question, &format!("answers differently: first {first}, then {second}"));
        }
    }

    fn blame(&self, Question { state, request, result }: &Question, what: &str) {
        let short = |value: &Value| shorten(&value.to_string());
        let result = result.as_ref().map_or("unknown".to_owned(), short);
        let (function, value, state) = (&request.function, short(&request.value), short(state));
        let question = format!("{function} {value} → {result} in the state {state}");
        self.give_up(Trouble::Broken(format!("for {question}, the model {what}")));
    }
}

/// Estimated memory of a value.
pub(super) fn bytes(value: &Value) -> usize {
    size_of::<Value>()
        + match value {
            Value::Nil | Value::Int(_) => 0,
            Value::Text(text) => 24 + text.len(),
            Value::List(members) => 24 + members.iter().map(bytes).sum::<usize>(),
        }
}
