//! Linearizability by a model of which only the answers are known.
//!
//! `answers` caches and checks them, `state_sets` makes a [`crate::Model`] of them for the usual
//! search, and `shrink` finds the counterexample.

mod answers;
mod shrink;
mod state_sets;
mod successes;

use std::sync::Arc;

use tribunal_history::anomalies::NOT_LINEARIZABLE;
use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{
    Call, Cost, Finding, History, Record, Value, Verdict, Witness, WitnessRole,
};

use crate::checker::plain_finding;
use crate::linearizability::witness::shown_call::{SHOWN_MAX, entry, introduction};
use crate::{Budget, Checker, Linearizable};
use answers::{Answers, Trouble};
pub(crate) use state_sets::StateSets;
use state_sets::label;
use successes::lack_of_successes;

/// Behaviour of one key of an object, with values as states. Equal questions must get equal
/// answers.
pub trait OwnModel: Send + Sync {
    /// State before the first operation.
    fn init(&self) -> Value;

    /// Every state in which an operation with this result can leave `state`. Without a result:
    /// every state in which it can leave `state` with any result.
    ///
    /// # Errors
    /// If the model cannot answer. The history then gets no verdict.
    fn step(
        &self,
        state: &Value,
        function: &str,
        value: &Value,
        result: Option<&Value>,
    ) -> Result<Next, String>;

    /// Whether the function changes no state, so that its calls without an outcome can be ignored.
    fn is_read(&self, _function: &str) -> bool {
        false
    }
}

/// Answer of [`OwnModel::step`].
#[derive(Clone, Debug)]
pub struct Next {
    states: Vec<Value>,
    why: String,
}

impl Next {
    /// The operation leads to one of these states.
    pub const fn states(states: Vec<Value>) -> Next {
        Next { states, why: String::new() }
    }

    /// The operation cannot happen. `why` follows its name in a report, as `must return 7`.
    pub const fn refused(why: String) -> Next {
        Next { states: Vec::new(), why }
    }

    /// The operation leads to `state` and returns `wanted`, so it cannot have another `result`.
    pub fn returning(state: Value, wanted: &Value, result: Option<&Value>) -> Next {
        match result.is_none_or(|result| result == wanted) {
            true => Next::states(vec![state]),
            false => Next::refused(format!("must return {wanted}")),
        }
    }
}

/// The checker `linearizable` with an [`OwnModel`]. If the model fails or contradicts itself, the
/// finding is *unknown* with the anomaly [`Finding::BROKEN`].
#[derive(Clone)]
pub struct OwnLinearizable {
    model: Arc<dyn OwnModel>,
    needs_successes: bool,
}

impl OwnLinearizable {
    /// Judges each key by this model.
    pub fn new(model: Arc<dyn OwnModel>) -> OwnLinearizable {
        OwnLinearizable { model, needs_successes: false }
    }

    /// The same checker, for which a legal history is *unknown* if no change or no read succeeded.
    #[doc(hidden)]
    #[must_use]
    pub fn needing_successes(self) -> OwnLinearizable {
        OwnLinearizable { needs_successes: true, ..self }
    }
}

impl Checker for OwnLinearizable {
    fn name(&self) -> &'static str {
        LINEARIZABLE
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![NOT_LINEARIZABLE]
    }

    fn check(&self, record: &Record, budget: &Budget) -> Vec<Finding> {
        let answers = Arc::new(Answers::new(Arc::clone(&self.model)));
        let stop = || answers.trouble().is_some() || (budget.stop)();
        let model = StateSets::new(Arc::clone(&answers));
        let mut found = Linearizable::new(model).check(record, &Budget { stop: &stop, ..*budget });
        if self.needs_successes
            && found.iter().all(|it| it.verdict == Verdict::Valid)
            && let Some(lack) = lack_of_successes(&record.history, &answers)
        {
            found
                .iter_mut()
                .for_each(|it| (it.verdict, it.summary) = (Verdict::Unknown, lack.clone()));
        }
        answers.ask_again(found.iter().any(|it| it.verdict == Verdict::Invalid), &stop);
        let (anomaly, why) = match answers.trouble() {
            None => return found,
            Some(Trouble::Limit(why)) => ("", why),
            Some(Trouble::Broken(why)) => (Finding::BROKEN, why),
        };
        vec![own_finding(LINEARIZABLE, Verdict::Unknown, anomaly, why.clone())]
    }
}

/// Finding of a user's checker, without a counterexample.
pub fn own_finding(checker: &str, verdict: Verdict, anomaly: &str, summary: String) -> Finding {
    let plain = plain_finding(checker, verdict, summary, Cost::default());
    Finding { anomaly: anomaly.to_owned(), ..plain }
}

/// Counterexample that shows the first 40 of these calls, which are in order of invocation.
pub fn own_witness(history: &History, calls: &[Call], argument: &str) -> Witness {
    let (mut operations, mut words) = (Vec::new(), vec!["Let:".to_owned()]);
    for (place, call) in calls.iter().take(SHOWN_MAX).enumerate() {
        let label = label(call, history.values());
        words.push(introduction(&Witness::name(place), &label, "", call, history.clock()));
        operations.push(entry(call, label, WitnessRole::Waiting));
    }
    words.extend(["Then:".to_owned(), format!("  {argument}")]);
    Witness {
        operations,
        core: calls.len() as u64,
        clock: history.clock(),
        order: Vec::new(),
        refused: Vec::new(),
        initial: String::new(),
        shrunk_from: 0,
        words,
    }
}
