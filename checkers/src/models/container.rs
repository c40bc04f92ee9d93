//! Common parts of queues, stacks, priority queues and bags: elements are put in and taken out.
//!
//! A [`Container`] combines a [`Discipline`], which selects the element that is taken next, with
//! the operations, texts, normal form and reductions that all these objects share.

use std::fmt::Debug;
use std::hash::Hash;

use tribunal_history::anomalies::{OUT_OF_ORDER, TAKEN_TWICE, VALUE_FROM_NOWHERE};
use tribunal_history::{Call, Function, ValueId, Values};

pub(crate) mod anomaly;
pub(crate) mod chain;
pub(crate) mod closure;
pub(crate) mod multiset;
pub(crate) mod normal;
mod reductions;
mod text;

use crate::excerpt::excerpt;
use crate::linearizability::algorithm::{Algorithm, Attempt};
use crate::linearizability::near_linear::container::matching;
use crate::linearizability::normal::Applied;
use crate::linearizability::notation::Decoded;
use crate::models::text::{function_name, shorten};
use crate::{Interval, Kind, Malformed, Model, Notation, Reductions, WhyNot};

/// An object that elements are put into and taken out of, empty at first.
///
/// The discipline selects the element that is taken next. A take, peek or drain of an empty
/// container returns nil or an empty list, and changes nothing. A drain takes all elements
/// atomically. A peek returns the element that would be taken next, and leaves it in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Container<D> {
    discipline: D,
}

/// Input of a container operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ContainerInput<E> {
    /// Puts this element in.
    Put(E),
    /// Takes the next element out.
    Take,
    /// Returns the next element and leaves it in.
    Peek,
    /// Takes all elements out.
    Drain,
}

/// Output of a container operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ContainerOutput<E> {
    /// Result of a put.
    Done,
    /// The next element; `None` if the container was empty.
    Got(Option<E>),
    /// All elements, in the order in which they would have been taken.
    All(Vec<E>),
}

/// Rule that selects the element taken next.
pub trait Discipline: Copy + Debug + Default + Send + Sync + 'static {
    /// Type of the elements.
    type Element: Copy + Ord + Hash + Debug + Send + Sync;
    /// Type of the contents. A search makes many copies, so cloning must be cheap.
    type Contents: Clone + Eq + Hash;
    /// Names of the object and its operations.
    const VOCABULARY: Vocabulary;
    /// Algorithm that judges the object in near-linear time.
    const ALGORITHM: Algorithm<Container<Self>>;

    /// Element that a value other than nil stands for; `None` if the value is not an element.
    fn element(id: ValueId, values: &Values) -> Option<Self::Element>;

    /// Text of an element.
    fn show(element: Self::Element, values: &Values) -> String;

    /// Initial contents.
    fn empty() -> Self::Contents;

    /// Elements in the order in which they would be taken. O(n).
    fn list(contents: &Self::Contents) -> Vec<Self::Element>;

    /// Implements [`Model::step`].
    ///
    /// # Errors
    /// If the operation is not legal for these contents.
    fn step(
        contents: &Self::Contents,
        input: &ContainerInput<Self::Element>,
        output: Option<&ContainerOutput<Self::Element>>,
    ) -> Result<Self::Contents, WhyNot>;

    /// Whether repeating a crashed take reaches only finitely many states.
    const TAKES_ARE_FINITE: bool = true;

    /// Whether an operation that reports an empty container leaves the contents unchanged.
    const EMPTY_IS_PURE: bool = true;
}

/// Names of an object and its operations.
#[derive(Clone, Copy, Debug)]
pub struct Vocabulary {
    /// Name of the object, such as `queue`.
    pub noun: &'static str,
    /// Function that puts an element in.
    pub put: Function,
    /// Function that takes an element out.
    pub take: Function,
    /// Whether the object has a function that takes all elements.
    pub drains: bool,
    /// Description of the elements, such as `a value other than nil`.
    pub elements: &'static str,
}

/// Discipline in which the contents determine the next element.
pub(crate) trait Ordered: Discipline {
    /// Element that is taken next; `None` if there is none.
    fn next(contents: &Self::Contents) -> Option<Self::Element>;

    /// Contents after the next element was taken.
    fn without_next(contents: &Self::Contents) -> Self::Contents;

    /// Contents after `element` was put in.
    fn with(contents: &Self::Contents, element: Self::Element) -> Self::Contents;
}

/// The operation returned an element that was not next.
pub(crate) const OTHER_NEXT: WhyNot = WhyNot("got another element than the next");
/// The operation reported an empty container, but the container had elements.
pub(crate) const NOT_EMPTY: WhyNot = WhyNot("found nothing");
/// A drain returned other elements than the container had.
pub(crate) const OTHER_CONTENTS: WhyNot = WhyNot("took other elements than were there");

/// Implements [`Discipline::step`] for an ordered discipline.
pub(crate) fn ordered_step<D: Ordered>(
    contents: &D::Contents,
    input: &ContainerInput<D::Element>,
    output: Option<&ContainerOutput<D::Element>>,
) -> Result<D::Contents, WhyNot> {
    let next = D::next(contents);
    match output {
        Some(ContainerOutput::Got(seen)) if *seen != next => {
            return Err(if seen.is_none() { NOT_EMPTY } else { OTHER_NEXT });
        }
        Some(ContainerOutput::All(seen)) if *seen != D::list(contents) => {
            return Err(if seen.is_empty() { NOT_EMPTY } else { OTHER_CONTENTS });
        }
        _ => {}
    }
    Ok(match input {
        ContainerInput::Put(element) => D::with(contents, *element),
        ContainerInput::Take if next.is_some() => D::without_next(contents),
        ContainerInput::Take | ContainerInput::Peek => contents.clone(),
        ContainerInput::Drain => D::empty(),
    })
}

impl<E: Copy> ContainerOutput<E> {
    /// Whether the output reports an empty container.
    pub const fn is_empty(&self) -> bool {
        match self {
            ContainerOutput::Done => false,
            ContainerOutput::Got(element) => element.is_none(),
            ContainerOutput::All(elements) => elements.is_empty(),
        }
    }

    /// Elements in the output.
    pub(crate) fn elements(&self) -> &[E] {
        match self {
            ContainerOutput::Done => &[],
            ContainerOutput::Got(element) => element.as_slice(),
            ContainerOutput::All(elements) => elements,
        }
    }
}

impl<D: Discipline> Interval<Container<D>> {
    /// Elements that the operation put in or returned.
    pub(crate) fn elements(&self) -> &[D::Element] {
        match (&self.input, &self.output) {
            (ContainerInput::Put(element), _) => std::slice::from_ref(element),
            (_, Some(output)) => output.elements(),
            (_, None) => &[],
        }
    }

    /// Whether the operation changed nothing: a peek, or an operation that found the container
    /// empty. An order stays legal without such an operation.
    pub(crate) fn changes_nothing(&self) -> bool {
        matches!(self.input, ContainerInput::Peek)
            || self.output.as_ref().is_some_and(ContainerOutput::is_empty)
    }

    /// Whether this is a take or drain of unknown outcome, which may have taken any elements or
    /// none.
    pub(crate) const fn takes_unknown(&self) -> bool {
        matches!(self.input, ContainerInput::Take | ContainerInput::Drain) && self.output.is_none()
    }
}

impl<D: Discipline> Container<D> {
    /// Returns an empty container.
    pub fn new() -> Container<D> {
        Container::default()
    }

    fn input(call: &Call, values: &Values) -> Result<ContainerInput<D::Element>, Malformed> {
        let words = D::VOCABULARY;
        let function = call.function;
        if function == words.put {
            return element::<D>(call.argument, values).map(ContainerInput::Put).ok_or_else(|| {
                Malformed::Argument {
                    function: function_name(call, values),
                    wanted: words.elements,
                    found: shorten(&values.show(call.argument)),
                    event: call.invoked,
                }
            });
        }
        match function {
            Function::Peek => Ok(ContainerInput::Peek),
            Function::Drain if words.drains => Ok(ContainerInput::Drain),
            take if take == words.take => Ok(ContainerInput::Take),
            _ => Err(Malformed::Function {
                function: function_name(call, values),
                model: words.noun,
                event: call.invoked,
            }),
        }
    }

    fn output(
        call: &Call,
        input: &ContainerInput<D::Element>,
        result: ValueId,
        values: &Values,
    ) -> Result<ContainerOutput<D::Element>, Malformed> {
        let malformed = |wanted| Malformed::Result {
            function: function_name(call, values),
            wanted,
            found: shorten(&values.show(result)),
            event: call.invoked,
        };
        match input {
            ContainerInput::Put(_) => Ok(ContainerOutput::Done),
            ContainerInput::Take | ContainerInput::Peek if result.is_nil() => {
                Ok(ContainerOutput::Got(None))
            }
            ContainerInput::Take | ContainerInput::Peek => element::<D>(result, values)
                .map(|element| ContainerOutput::Got(Some(element)))
                .ok_or_else(|| malformed(D::VOCABULARY.elements)),
            ContainerInput::Drain if result.is_nil() => Ok(ContainerOutput::All(Vec::new())),
            ContainerInput::Drain => values
                .list(result)
                .and_then(|list| {
                    list.iter().map(|id| element::<D>(*id, values)).collect::<Option<Vec<_>>>()
                })
                .map(ContainerOutput::All)
                .ok_or_else(|| malformed("a list of elements")),
        }
    }
}

/// Element that a value stands for. Nil is no element, because it reports an empty container.
fn element<D: Discipline>(id: ValueId, values: &Values) -> Option<D::Element> {
    if id.is_nil() { None } else { D::element(id, values) }
}

impl<D: Discipline> Model for Container<D> {
    type State = D::Contents;
    type Input = ContainerInput<D::Element>;
    type Output = ContainerOutput<D::Element>;

    fn init(&self) -> D::Contents {
        D::empty()
    }

    fn step(
        &self,
        state: &D::Contents,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Result<D::Contents, WhyNot> {
        D::step(state, input, output)
    }

    fn is_pure(&self, input: &Self::Input, output: Option<&Self::Output>) -> bool {
        let empty = output.is_some_and(ContainerOutput::is_empty);
        match input {
            ContainerInput::Put(_) => false,
            ContainerInput::Peek if !empty => true,
            _ => empty && D::EMPTY_IS_PURE,
        }
    }

    /// Takes, peeks and drains never add an element, so they reach only finitely many states.
    fn is_finite(&self, input: &Self::Input) -> bool {
        match input {
            ContainerInput::Put(_) => false,
            ContainerInput::Take => D::TAKES_ARE_FINITE,
            ContainerInput::Peek | ContainerInput::Drain => true,
        }
    }

    /// Estimated memory that a state does not share with other states: one element, the path to
    /// this element, and the state itself.
    fn state_bytes(&self, _: &D::Contents) -> usize {
        const UNSHARED_BYTES: usize = 256;
        size_of::<D::Contents>() + UNSHARED_BYTES
    }

    fn normalise(&self, operations: &mut Vec<Interval<Self>>) -> Applied {
        normal::normalise(operations)
    }

    fn algorithms(&self) -> Vec<Algorithm<Self>> {
        let count = Algorithm {
            name: "matching puts and takes",
            attempt: |_: &Container<D>, operations: &[Interval<Container<D>>]| {
                matching::check_counts(operations)
            },
        };
        vec![D::ALGORITHM, count]
    }

    fn is_reduction(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> bool {
        closure::is_reduction(conflict, all)
    }

    fn reductions(&self) -> Reductions<Self> {
        reductions::reductions()
    }
}

impl<D: Discipline> Notation for Container<D> {
    fn noun(&self) -> &'static str {
        D::VOCABULARY.noun
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Self>, Malformed> {
        let input = Self::input(call, values)?;
        let output = match call.result() {
            Some(result) => Some(Self::output(call, &input, result, values)?),
            None => None,
        };
        Ok((input, output))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        text::describe_op(self, call, values)
    }

    fn describe_in_conflict(
        &self,
        call: &Call,
        position: usize,
        conflict: &[Interval<Self>],
        values: &Values,
    ) -> Option<String> {
        let Some(ContainerOutput::All(all)) = &conflict[position].output else { return None };
        let put = conflict.iter().filter_map(|other| match other.input {
            ContainerInput::Put(element) => Some(element),
            _ => None,
        });
        let extra = text::surplus(all, &put.collect::<Vec<_>>())?;
        let list = values.list(call.result()?).filter(|list| list.len() == all.len())?;
        let list = excerpt(list, &|at| all[at] == extra, values)?;
        Some(format!("{} → {list}", super::text::title(call, values)))
    }

    fn describe_state(&self, state: &D::Contents, values: &Values) -> String {
        text::list::<D>(&D::list(state), values)
    }

    fn explain(
        &self,
        why: WhyNot,
        state: &D::Contents,
        operation: (&Self::Input, Option<&Self::Output>),
        values: &Values,
    ) -> String {
        text::explain::<D>(why, state, operation, values)
    }

    fn classes(&self) -> &'static [&'static str] {
        &[VALUE_FROM_NOWHERE, TAKEN_TWICE, "empty while not", OUT_OF_ORDER]
    }

    fn classify(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> Box<dyn Kind<Self>> {
        Box::new(anomaly::classify(conflict, all))
    }
}

/// Result of an algorithm for containers.
pub(crate) type Outcome<D> = Attempt<Container<D>>;
