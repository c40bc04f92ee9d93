//! Model of a number with the operations fetch-and-add and read.

use std::collections::BTreeMap;

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::{Call, Function, Values};

use super::text::{Class, answer, bad_argument, bad_result, no_function, number, show, title};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::sums;
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, WhyNot};

/// A number, 0 at first, that never overflows. A fetch-and-add returns the value before the
/// addition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FetchAndAdd;

/// Input of an operation on the number.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum FetchAndAddInput {
    /// Returns the value and adds this number to it.
    FetchAdd(i64),
    /// Returns the value.
    Read,
}

/// Output of an operation on the number.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum FetchAndAddOutput {
    /// Value when the operation took effect.
    Was(i64),
    /// Value when the operation took effect, if a counterexample leaves out earlier additions: the
    /// model then accepts any lower state, and raises it to this value.
    Reached(i64),
}

impl WhyNot {
    /// The number was already higher than the value that the operation returned.
    const ALREADY_HIGHER: WhyNot = WhyNot("came too late");
}

impl Interval<FetchAndAdd> {
    /// Value that a completed operation returned.
    pub(crate) fn was(&self) -> Option<i64> {
        match self.output {
            Some(FetchAndAddOutput::Was(was) | FetchAndAddOutput::Reached(was)) => Some(was),
            None => None,
        }
    }

    /// Number that the operation adds; 0 for a read.
    pub(crate) const fn adds(&self) -> i64 {
        match self.input {
            FetchAndAddInput::FetchAdd(more) => more,
            FetchAndAddInput::Read => 0,
        }
    }
}

impl Model for FetchAndAdd {
    type State = i128;
    type Input = FetchAndAddInput;
    type Output = FetchAndAddOutput;

    fn init(&self) -> i128 {
        0
    }

    fn step(
        &self,
        state: &i128,
        input: &FetchAndAddInput,
        output: Option<&FetchAndAddOutput>,
    ) -> Result<i128, WhyNot> {
        let was = match output {
            None => *state,
            Some(FetchAndAddOutput::Was(was)) if i128::from(*was) == *state => *state,
            Some(FetchAndAddOutput::Was(_)) => return Err(WhyNot::OBSERVED),
            Some(FetchAndAddOutput::Reached(was)) if i128::from(*was) >= *state => (*was).into(),
            Some(FetchAndAddOutput::Reached(_)) => return Err(WhyNot::ALREADY_HIGHER),
        };
        Ok(match input {
            // An overflow would take 2⁶⁴ operations.
            FetchAndAddInput::FetchAdd(more) => was.saturating_add((*more).into()),
            FetchAndAddInput::Read => was,
        })
    }

    fn is_pure(&self, input: &FetchAndAddInput, output: Option<&FetchAndAddOutput>) -> bool {
        let exact = !matches!(output, Some(FetchAndAddOutput::Reached(_)));
        exact && matches!(input, FetchAndAddInput::Read | FetchAndAddInput::FetchAdd(0))
    }

    fn algorithms(&self) -> Vec<Algorithm<FetchAndAdd>> {
        vec![Algorithm { name: "order of the sums", attempt: sums::attempt }]
    }

    fn is_reduction(
        &self,
        conflict: &[Interval<FetchAndAdd>],
        all: &[Interval<FetchAndAdd>],
    ) -> bool {
        omits_additions(conflict, all)
            || is_unreached(conflict, all)
            || crate::linearizability::certificate::is_plain_reduction(self, conflict, all)
    }
}

/// Whether each operation of `conflict` has an original of its own in `all`, and `same` is true for
/// each pair.
fn are_forms(
    conflict: &[Interval<FetchAndAdd>],
    all: &[Interval<FetchAndAdd>],
    same: impl Fn(&Interval<FetchAndAdd>, &Interval<FetchAndAdd>) -> bool,
) -> bool {
    let forms: BTreeMap<usize, _> = conflict.iter().map(|form| (form.call, form)).collect();
    let is_form = |original: &&Interval<FetchAndAdd>| {
        forms.get(&original.call).is_some_and(|form| same(form, original))
    };
    forms.len() == conflict.len() && all.iter().filter(is_form).count() == conflict.len()
}

/// Whether the conflict only leaves out earlier additions, and no operation of `all` subtracts.
///
/// *Claim*: then the conflict has a legal order if `all` has one. *Proof.* Restrict the order to
/// the conflict. By induction, the number is at most what it was in the full order. An operation
/// that returned v finds at most v, and leaves v plus its addition, as before. An operation of
/// unknown outcome adds the same to a number that is no higher. The operations left out added 0 or
/// more. ∎ O(n log conflict).
fn omits_additions(conflict: &[Interval<FetchAndAdd>], all: &[Interval<FetchAndAdd>]) -> bool {
    let is_form = |form: &Interval<FetchAndAdd>, original: &Interval<FetchAndAdd>| {
        let forgets = form.begin == original.begin
            && form.end == original.end
            && form.input == original.input
            && matches!(form.output, Some(FetchAndAddOutput::Reached(_)))
            && form.was() == original.was();
        let weaker = form.is_pending() && form.is_weaker_form_of(original);
        forgets || weaker
    };
    all.iter().all(|operation| operation.adds() >= 0) && are_forms(conflict, all, is_form)
}

/// Whether the conflict is one operation that returned v ≠ 0, and no other operation that began
/// before its end can have left v: each adds 0, or is known to have left another number.
///
/// *Claim*: then `all` has no legal order. *Proof.* In a legal order, the last operation before
/// this one that added a number other than 0 must have left v. There is none, so the number is
/// still 0. ∎ The conflict by itself has no legal order either. O(n).
fn is_unreached(conflict: &[Interval<FetchAndAdd>], all: &[Interval<FetchAndAdd>]) -> bool {
    let [alone] = conflict else { return false };
    let Some(was) = alone.was().filter(|was| *was != 0) else { return false };
    let leaves = |operation: &Interval<FetchAndAdd>| {
        let left = operation.was().map(|met| i128::from(met) + i128::from(operation.adds()));
        operation.adds() != 0 && left.is_none_or(|left| left == i128::from(was))
    };
    let early = |operation: &&Interval<FetchAndAdd>| {
        operation.begin <= alone.end && operation.call != alone.call
    };
    are_forms(conflict, all, Interval::is_weaker_form_of) && !all.iter().filter(early).any(leaves)
}

impl Notation for FetchAndAdd {
    fn noun(&self) -> &'static str {
        "number"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<FetchAndAdd>, Malformed> {
        let input = match call.function {
            Function::FetchAdd => {
                let more = number(call.argument, values)
                    .ok_or_else(|| bad_argument(call, values, "a whole number"))?;
                FetchAndAddInput::FetchAdd(more)
            }
            Function::Read => FetchAndAddInput::Read,
            _ => return Err(no_function(call, values, self.noun())),
        };
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let was = number(result, values)
            .ok_or_else(|| bad_result(call, values, "a whole number", result))?;
        Ok((input, Some(FetchAndAddOutput::Was(was))))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        let title = match call.function {
            Function::Read => title,
            _ => format!("{title} {}", show(call.argument, values)),
        };
        match answer(call) {
            Some(result) => format!("{title} → {}", show(result, values)),
            None => title,
        }
    }

    fn describe_state(&self, state: &i128, _values: &Values) -> String {
        state.to_string()
    }

    fn explain(
        &self,
        why: WhyNot,
        state: &i128,
        (_, output): (&FetchAndAddInput, Option<&FetchAndAddOutput>),
        _values: &Values,
    ) -> String {
        match output {
            Some(FetchAndAddOutput::Was(was)) => {
                format!("saw {was}, but the state is {state}")
            }
            Some(FetchAndAddOutput::Reached(was)) => {
                format!("saw {was}, but the state is {state} or more already")
            }
            None => why.0.to_owned(),
        }
    }

    fn remark(&self, _call: &Call, operation: &Interval<FetchAndAdd>) -> &'static str {
        match operation.output {
            Some(FetchAndAddOutput::Reached(_)) => " (what was added before does not matter)",
            _ => "",
        }
    }

    fn classes(&self) -> &'static [&'static str] {
        &["lost update", VALUE_FROM_NOWHERE, STALE_READ]
    }

    fn classify(
        &self,
        conflict: &[Interval<FetchAndAdd>],
        all: &[Interval<FetchAndAdd>],
    ) -> Box<dyn Kind<FetchAndAdd>> {
        Box::new(class(conflict, all))
    }
}

/// Class of a conflict.
fn class(conflict: &[Interval<FetchAndAdd>], all: &[Interval<FetchAndAdd>]) -> Class {
    let adders = || conflict.iter().filter(|operation| operation.adds() > 0);
    let range = |operation: &Interval<FetchAndAdd>| {
        let was = i128::from(operation.was()?);
        Some((was, was + i128::from(operation.adds())))
    };
    let overlap = |one: &Interval<FetchAndAdd>, other: &Interval<FetchAndAdd>| {
        let (Some(one), Some(other)) = (range(one), range(other)) else { return false };
        one.0 < other.1 && other.0 < one.1
    };
    let lost = adders()
        .enumerate()
        .any(|(at, one)| adders().skip(at + 1).any(|other| overlap(one, other)));
    if lost {
        return Class { class: "lost update", headline: "lost an update" };
    }
    let negative = conflict.iter().filter_map(Interval::was).any(|was| was < 0);
    // A read returned a value between those before and after a single addition.
    let between = conflict
        .iter()
        .filter(|read| read.adds() == 0)
        .filter_map(range)
        .any(|(met, _)| adders().filter_map(range).any(|(was, left)| was < met && met < left));
    if negative || between || is_unreached(conflict, all) {
        return Class { class: VALUE_FROM_NOWHERE, headline: "had a value that no operation left" };
    }
    let back = conflict.iter().any(|one| {
        conflict.iter().any(|other| {
            let left = range(one).map(|(_, left)| left);
            let met = range(other).map(|(met, _)| met);
            one.precedes(other) && left.zip(met).is_some_and(|(left, met)| met < left)
        })
    });
    if back { Class { class: STALE_READ, headline: "showed an older state" } } else { Class::PLAIN }
}
