//! Model of a set: add, remove, contains, read all.

mod kinds;
pub(crate) mod reductions;

use std::collections::BTreeSet;
use std::fmt;
use std::marker::PhantomData;

use tribunal_history::anomalies::{ELEMENT_FROM_NOWHERE, LOST_ELEMENT, REMOVED_ELEMENT};
use tribunal_history::{Call, Function, ValueId, Values};

use super::Data;
use super::text::{self, answer, show, title, truth};
use crate::excerpt::set_excerpt;
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::{grow_only_set, set_elements};
use crate::linearizability::normal::Applied;
use crate::linearizability::notation::Decoded;
use crate::structures::persistent::PersistentMap;
use crate::{Interval, Kind, Malformed, Model, Notation, Reductions, WhyNot};

/// Maximum number of elements of a state that are printed.
const SHOWN_MAX: usize = 12;

/// A set, empty at first.
///
/// Adding an element that is in the set, or removing one that is not, changes nothing. The output
/// may report this.
pub struct Set<V>(PhantomData<fn() -> V>);

/// Input of a set operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetInput<V> {
    /// Adds this element.
    Add(V),
    /// Removes this element.
    Remove(V),
    /// Returns whether this element is in the set.
    Contains(V),
    /// Returns all elements.
    Read,
}

/// Output of a set operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetOutput<V: Ord> {
    /// The add or remove succeeded, without information on the previous state.
    Done,
    /// For an add, whether the element is new; for a remove, whether it was in the set; for a
    /// contains, whether it is in the set.
    Answer(bool),
    /// All elements of the set.
    Elements(BTreeSet<V>),
}

/// Elements in a set.
pub type SetState<V> = PersistentMap<V, ()>;

impl<V> Set<V> {
    /// Returns the model of a set.
    pub const fn new() -> Set<V> {
        Set(PhantomData)
    }
}

impl<V> Default for Set<V> {
    fn default() -> Self {
        Set::new()
    }
}

impl<V> Clone for Set<V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for Set<V> {}

impl<V> fmt::Debug for Set<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Set")
    }
}

impl<V> SetInput<V> {
    /// Element that the operation adds, removes or asks about; `None` for a read.
    pub const fn element(&self) -> Option<&V> {
        match self {
            SetInput::Add(element) | SetInput::Remove(element) | SetInput::Contains(element) => {
                Some(element)
            }
            SetInput::Read => None,
        }
    }
}

/// Reasons why a set operation is not legal.
impl WhyNot {
    /// The output reports the element as missing, but it is in the set.
    pub(crate) const THERE: WhyNot = WhyNot("found the element missing, but it is there");
    /// The output reports the element as present, but it is not in the set.
    pub(crate) const NOT_THERE: WhyNot = WhyNot("found the element, but it is not there");
    /// The output does not fit the input.
    pub(crate) const WRONG_KIND: WhyNot = WhyNot("has a result of the wrong kind");
}

impl<V: Data> Model for Set<V> {
    type State = SetState<V>;
    type Input = SetInput<V>;
    type Output = SetOutput<V>;

    fn init(&self) -> SetState<V> {
        SetState::new()
    }

    fn step(
        &self,
        state: &SetState<V>,
        input: &SetInput<V>,
        output: Option<&SetOutput<V>>,
    ) -> Result<SetState<V>, WhyNot> {
        check(state, input, output)?;
        Ok(match input {
            SetInput::Add(element) => state.with(element.clone(), ()),
            SetInput::Remove(element) => state.without(element),
            SetInput::Contains(_) | SetInput::Read => state.clone(),
        })
    }

    fn advance(
        &self,
        state: &mut SetState<V>,
        input: &SetInput<V>,
        output: Option<&SetOutput<V>>,
    ) -> Result<(), WhyNot> {
        check(state, input, output)?;
        match input {
            SetInput::Add(element) => drop(state.insert(element.clone(), ())),
            SetInput::Remove(element) => state.remove(element),
            SetInput::Contains(_) | SetInput::Read => {}
        }
        Ok(())
    }

    fn is_pure(&self, input: &SetInput<V>, output: Option<&SetOutput<V>>) -> bool {
        match input {
            SetInput::Contains(_) | SetInput::Read => true,
            // `false` means that the element was already in the set, or already missing.
            SetInput::Add(_) | SetInput::Remove(_) => output == Some(&SetOutput::Answer(false)),
        }
    }

    /// A history contains finitely many elements, so there are finitely many sets.
    fn is_finite(&self, _input: &SetInput<V>) -> bool {
        true
    }

    fn state_bytes(&self, state: &SetState<V>) -> usize {
        state.bytes()
    }

    /// Each element is a part, unless an operation reads all elements.
    fn parts(&self, operations: &[Interval<Self>]) -> Vec<Vec<usize>> {
        reductions::parts(operations)
    }

    fn normalise(&self, operations: &mut Vec<Interval<Self>>) -> Applied {
        reductions::normalise(self, operations)
    }

    fn algorithms(&self) -> Vec<Algorithm<Self>> {
        vec![
            Algorithm { name: "elements one by one", attempt: set_elements::attempt },
            Algorithm { name: "reads in order of size", attempt: grow_only_set::attempt },
        ]
    }

    fn is_reduction(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> bool {
        reductions::is_reduction(self, conflict, all)
    }

    fn reductions(&self) -> Reductions<Self> {
        reductions::reductions()
    }
}

/// Checks that the operation is legal in this state with this output.
fn check<V: Data>(
    state: &SetState<V>,
    input: &SetInput<V>,
    output: Option<&SetOutput<V>>,
) -> Result<(), WhyNot> {
    if !output_fits(input, output) {
        return Err(WhyNot::WRONG_KIND);
    }
    if let Some((element, there)) = saw(input, output)
        && state.contains(element) != there
    {
        return Err(if there { WhyNot::NOT_THERE } else { WhyNot::THERE });
    }
    match output {
        Some(SetOutput::Elements(seen))
            if seen.len() != state.len() || !seen.iter().all(|one| state.contains(one)) =>
        {
            Err(WhyNot::OBSERVED)
        }
        _ => Ok(()),
    }
}

/// Whether the output fits the input, or is unknown.
pub(crate) const fn output_fits<V: Ord>(
    input: &SetInput<V>,
    output: Option<&SetOutput<V>>,
) -> bool {
    matches!(
        (input, output),
        (_, None)
            | (SetInput::Add(_) | SetInput::Remove(_), Some(SetOutput::Done))
            | (
                SetInput::Add(_) | SetInput::Remove(_) | SetInput::Contains(_),
                Some(SetOutput::Answer(_))
            )
            | (SetInput::Read, Some(SetOutput::Elements(_)))
    )
}

/// Element of an add, remove or contains, and whether it was in the set just before the operation.
/// `None` if the output does not show this.
pub(crate) const fn saw<'a, V: Ord>(
    input: &'a SetInput<V>,
    output: Option<&SetOutput<V>>,
) -> Option<(&'a V, bool)> {
    match (input, output) {
        (SetInput::Add(element), Some(SetOutput::Answer(new))) => Some((element, !*new)),
        (
            SetInput::Remove(element) | SetInput::Contains(element),
            Some(SetOutput::Answer(there)),
        ) => Some((element, *there)),
        _ => None,
    }
}

impl Notation for Set<ValueId> {
    fn noun(&self) -> &'static str {
        "set"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Self>, Malformed> {
        let input = match call.function {
            Function::Add => SetInput::Add(call.argument),
            Function::Remove => SetInput::Remove(call.argument),
            Function::Contains => SetInput::Contains(call.argument),
            Function::Read => SetInput::Read,
            _ => return Err(text::no_function(call, values, "set")),
        };
        let Some(result) = answer(call) else { return Ok((input, None)) };
        // An add or remove returns its argument, unless it returns true or false.
        let flag = truth(result, values).map(SetOutput::Answer);
        let output = match &input {
            SetInput::Add(element) | SetInput::Remove(element) => {
                flag.filter(|_| result != *element).unwrap_or(SetOutput::Done)
            }
            SetInput::Contains(_) => {
                flag.ok_or_else(|| text::bad_result(call, values, "true or false", result))?
            }
            SetInput::Read => SetOutput::Elements(elements(result, values).ok_or_else(|| {
                text::bad_result(call, values, "a list of different elements", result)
            })?),
        };
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        let asked = match call.function {
            Function::Read => title,
            _ => format!("{title} {}", show(call.argument, values)),
        };
        match self.decode(call, values) {
            Ok((_, Some(SetOutput::Answer(flag)))) => format!("{asked} → {flag}"),
            Ok((SetInput::Read, Some(_))) => {
                let result = answer(call).unwrap_or(ValueId::NIL);
                format!("{asked} → {}", show(result, values))
            }
            _ => asked,
        }
    }

    fn describe_in_conflict(
        &self,
        call: &Call,
        position: usize,
        conflict: &[Interval<Self>],
        values: &Values,
    ) -> Option<String> {
        let result = answer(call).filter(|_| call.function == Function::Read)?;
        // An element that comes into play only after the read is not missing from it.
        let begun = conflict.partition_point(|other| other.begin <= conflict[position].end);
        let about: Vec<ValueId> =
            kinds::elements(&conflict[..begun]).into_iter().copied().collect();
        let list = set_excerpt(values.list(result).unwrap_or_default(), &about, values);
        Some(format!("{} → {list}", title(call, values)))
    }

    fn describe_state(&self, state: &SetState<ValueId>, values: &Values) -> String {
        let mut ids: Vec<ValueId> = state.entries().into_iter().map(|(id, ())| *id).collect();
        ids.sort_unstable();
        let mut shown: Vec<String> =
            ids.iter().take(SHOWN_MAX).map(|id| show(*id, values)).collect();
        if ids.len() > SHOWN_MAX {
            shown.push(format!("and {} more", ids.len() - SHOWN_MAX));
        }
        format!("{{{}}}", shown.join(", "))
    }

    fn explain(
        &self,
        why: WhyNot,
        state: &SetState<ValueId>,
        (input, output): (&SetInput<ValueId>, Option<&SetOutput<ValueId>>),
        values: &Values,
    ) -> String {
        let wrong = match output {
            Some(SetOutput::Elements(seen)) => {
                let held = state.entries().into_iter().map(|(id, ())| id);
                let missing = held.filter(|id| !seen.contains(id)).min().map(|id| (id, false));
                missing.or_else(|| Some((seen.iter().find(|id| !state.contains(id))?, true)))
            }
            _ => saw(input, output),
        };
        let state = self.describe_state(state, values);
        let Some((element, there)) = wrong else {
            return format!("{}, the state is {state}", why.0);
        };
        let found = if there { "there" } else { "missing" };
        format!("says that {} is {found}, but the state is {state}", show(*element, values))
    }

    fn remark(&self, call: &Call, operation: &Interval<Self>) -> &'static str {
        match (&operation.output, answer(call)) {
            (Some(SetOutput::Elements(_)), Some(_)) => " (only some of its elements matter)",
            _ => "",
        }
    }

    fn classes(&self) -> &'static [&'static str] {
        &[ELEMENT_FROM_NOWHERE, LOST_ELEMENT, REMOVED_ELEMENT]
    }

    fn classify(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> Box<dyn Kind<Self>> {
        match kinds::OnlyRefusedAdds::of(conflict, all) {
            Some(kind) => Box::new(kind),
            None => Box::new(kinds::classify(conflict, all)),
        }
    }
}

/// Elements of a list; nil is the empty list. `None` if the value is not a list, or has an element
/// twice.
fn elements(id: ValueId, values: &Values) -> Option<BTreeSet<ValueId>> {
    if id.is_nil() {
        return Some(BTreeSet::new());
    }
    let items = values.list(id)?;
    let elements: BTreeSet<ValueId> = items.iter().copied().collect();
    (elements.len() == items.len()).then_some(elements)
}
