//! The steps of judging a key that need the types of the model, as a trait object.

use std::any::Any;

use tribunal_history::{Call, Completion, Nanos, Values, Witness};

use super::verdicts::KeyVerdict;
use super::{Ground, Judge};
use crate::linearizability::decide::{Decided, Proof, decide_spaced, decide_spaced_with};
use crate::linearizability::engine::Aim;
use crate::linearizability::interval::moment;
use crate::linearizability::notation::Shrunk;
use crate::linearizability::operations::Typed;
use crate::linearizability::witness::evidence::Evidence;
use crate::linearizability::witness::shrink::{Conflict, conflict};
use crate::{Budget, Confirmation, Interval, Malformed, NEVER, Notation, confirm_within};

/// Operations of a `Proof::Core`, as a `Vec<Interval<N>>`.
pub(super) type Core = Box<dyn Any + Send + Sync>;

/// A [`Notation`] as [`Judge`] uses it. `members` are positions among the calls of the judge.
pub(super) trait KeyModel: Sync {
    fn describe(&self, call: &Call, values: &Values) -> String;

    /// Whether the model is a user's, whose reads and writes need not be those of a register.
    fn is_own(&self) -> bool;

    /// Decides a key. The positions in the result count the members that did not fail.
    fn decide(
        &self,
        judge: &Judge<'_>,
        members: &[usize],
        budget: &Budget<'_>,
    ) -> Result<(Decided, Core), Malformed>;

    /// Moment at which a proof is complete. Of several keys, the earliest violation is explained.
    fn end_of(&self, calls: &[Call], ground: &Ground) -> u64;

    /// Counterexample of a key in violation; `None` if trying every order refutes it.
    fn counterexample(
        &self,
        judge: &Judge<'_>,
        bad: &KeyVerdict,
        ground: &Ground,
    ) -> Result<Option<Explained>, Malformed>;
}

/// Counterexample with what a finding says about it.
pub(super) struct Explained {
    pub witness: Witness,
    /// End of the operation that blocks the order.
    pub at: Option<Nanos>,
    pub class: &'static str,
    pub headline: &'static str,
    pub is_minimal: bool,
    pub confirmation: Confirmation,
    /// Number of states that shrinking explored.
    pub states: u64,
    pub notes: Vec<String>,
}

impl<N: Notation> KeyModel for N {
    fn is_own(&self) -> bool {
        (self as &dyn Any).is::<crate::own::StateSets>()
    }

    fn describe(&self, call: &Call, values: &Values) -> String {
        self.describe_op(call, values)
    }

    fn decide(
        &self,
        judge: &Judge<'_>,
        members: &[usize],
        budget: &Budget<'_>,
    ) -> Result<(Decided, Core), Malformed> {
        let operations = decode(self, judge, members)?;
        let mut core: Box<Vec<Interval<N>>> = Box::default();
        let decided = match judge.engine {
            None => decide_spaced(self, &operations, budget, Aim::Verdict, &mut core),
            Some(engine) => decide_spaced_with(&Typed::new(self, &operations), budget, engine),
        };
        Ok((decided, core))
    }

    fn end_of(&self, calls: &[Call], (proof, core): &Ground) -> u64 {
        let core: &Vec<Interval<N>> = core.downcast_ref().expect("invariant: this model decided");
        match proof {
            Proof::Until(until) | Proof::Part(_, until) => *until,
            Proof::Core => {
                let completed = core.iter().filter(|it| !it.is_pending());
                completed.map(|it| moment(calls[it.call].completed)).max().unwrap_or(NEVER)
            }
        }
    }

    fn counterexample(
        &self,
        judge: &Judge<'_>,
        bad: &KeyVerdict,
        (proof, core): &Ground,
    ) -> Result<Option<Explained>, Malformed> {
        let all = decode(self, judge, &bad.members)?;
        let core: &Vec<Interval<N>> = core.downcast_ref().expect("invariant: this model decided");
        let usual = || conflict(self, &all, (proof, core), bad.cost.states, judge.budget);
        let (late, conflict, notes) = match self.shrunk(&all, judge.budget) {
            Some(Shrunk { model, operations, is_minimal: minimal, states, notes }) => {
                (Some(model), Conflict { operations, minimal, states }, notes)
            }
            None => (None, usual(), Vec::new()),
        };
        let model = late.as_ref().unwrap_or(self);
        let confirmation = confirm_within(model, &conflict.operations, judge.budget);
        if confirmation == Confirmation::Refuted {
            return Ok(None);
        }
        let kind = self.classify(&conflict.operations, &all);
        let (class, headline) = (kind.class(), kind.headline());
        let evidence = Evidence {
            model,
            calls: judge.calls,
            values: judge.values,
            clock: judge.clock,
            conflict: &conflict.operations,
            kind: &*kind,
            shrunk_from: (bad.members.len() - judge.start.steps.len()) as u64,
        };
        let (witness, impossible) = evidence.witness(judge.budget);
        let at = impossible.and_then(|position| evidence.call(position).completed_at);
        let (is_minimal, states) = (conflict.minimal, conflict.states);
        Ok(Some(Explained {
            witness,
            at,
            class,
            headline,
            is_minimal,
            confirmation,
            states,
            notes,
        }))
    }
}

/// Converts the calls of one key to intervals. Calls that ended `fail` are left out, because they
/// had no effect (rule **N1**).
fn decode<N: Notation>(
    model: &N,
    judge: &Judge<'_>,
    members: &[usize],
) -> Result<Vec<Interval<N>>, Malformed> {
    let mut intervals = Vec::with_capacity(members.len());
    for index in members {
        let call = &judge.calls[*index];
        if call.completion == Completion::Fail {
            continue;
        }
        let (input, output) = model.decode(call, judge.values)?;
        let end = if output.is_some() { moment(call.completed) } else { NEVER };
        let begin = moment(call.invoked);
        intervals.push(Interval { input, output, begin, end, call: *index });
    }
    Ok(intervals)
}
