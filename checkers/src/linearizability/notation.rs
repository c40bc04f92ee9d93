//! Interface between models and recorded histories: decodes calls, and describes operations and
//! states.

use tribunal_history::anomalies::NOT_LINEARIZABLE;
use tribunal_history::{Call, Cause, UnsupportedOperation, Values};

use crate::{Budget, Interval, Model, Speaker, Stream, WhyNot};

/// Model that can judge recorded histories: it decodes their calls, and describes operations and
/// states as text.
pub trait Notation: Model + Clone + 'static {
    /// Name of the object in sentences, such as `register`.
    fn noun(&self) -> &'static str;

    /// Input of a recorded call, and its output if the call ended `ok`. Calls that ended `fail` are
    /// never passed to this method.
    ///
    /// # Errors
    ///
    /// If the model has no such operation, or if the argument or the result does not have the form
    /// that the operation requires.
    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Self>, Malformed>;

    /// Text of an operation, such as `write 17 ← 4207`.
    fn describe_op(&self, call: &Call, values: &Values) -> String;

    /// Text of the operation at `_position` of a conflict, if [`Notation::describe_op`] would not
    /// show the part that matters there, such as one element of a long list. `None` by default.
    /// The conflict is sorted by the beginnings of its operations.
    fn describe_in_conflict(
        &self,
        _call: &Call,
        _position: usize,
        _conflict: &[Interval<Self>],
        _values: &Values,
    ) -> Option<String> {
        None
    }

    /// Text of a state.
    fn describe_state(&self, state: &Self::State, values: &Values) -> String;

    /// Explanation why the operation cannot happen in this state, such as `needs 4198, but the
    /// state is 4207`.
    fn explain(
        &self,
        why: WhyNot,
        state: &Self::State,
        _operation: (&Self::Input, Option<&Self::Output>),
        values: &Values,
    ) -> String {
        format!("{}, the state is {}", why.0, self.describe_state(state, values))
    }

    /// Note on the parts of an operation that the contradiction does not need, such as ` (what it
    /// wrote does not matter)`. It ends the line that introduces the operation. Empty by default.
    fn remark(&self, _call: &Call, _operation: &Interval<Self>) -> &'static str {
        ""
    }

    /// Checker that judges the operations on one object during the run; `None` if the model has no
    /// such checker.
    fn stream(&self) -> Option<Box<dyn Stream<Self>>> {
        None
    }

    /// Kind of the contradiction in `_conflict`, given all operations that did not fail. The
    /// default distinguishes no kinds.
    fn classify(
        &self,
        _conflict: &[Interval<Self>],
        _all: &[Interval<Self>],
    ) -> Box<dyn Kind<Self>> {
        Box::new(Plain)
    }

    /// Every [class](Kind::class) that [`Notation::classify`] can give, besides `not linearizable`.
    fn classes(&self) -> &'static [&'static str] {
        &[]
    }

    /// Counterexample among operations without a legal order; `None` for the usual reductions.
    #[doc(hidden)]
    fn shrunk(&self, _all: &[Interval<Self>], _budget: &Budget<'_>) -> Option<Shrunk<Self>> {
        None
    }
}

/// Counterexample that a model has shrunk itself. No other crate can name this type.
pub struct Shrunk<N: Model> {
    /// The model, with the state in which the counterexample begins.
    pub(crate) model: N,
    pub(crate) operations: Vec<Interval<N>>,
    pub(crate) is_minimal: bool,
    pub(crate) states: u64,
    /// Lines about what is left out.
    pub(crate) notes: Vec<String>,
}

/// Kind of a contradiction, which determines how a finding explains it.
pub trait Kind<N: Notation> {
    /// Anomaly class in a few words, such as `stale read`.
    fn class(&self) -> &'static str;

    /// Verb phrase of the headline, which follows the name of the key: `showed an older state`.
    fn headline(&self) -> &'static str;

    /// Lines of the argument that leads to the contradiction. `None` selects the general argument:
    /// how far an order gets, and why it cannot continue.
    fn argument(&self, speaker: &Speaker<'_, N>) -> Option<Vec<String>>;
}

/// Kind of a contradiction without a class of its own.
struct Plain;

impl<N: Notation> Kind<N> for Plain {
    fn class(&self) -> &'static str {
        NOT_LINEARIZABLE
    }

    fn headline(&self) -> &'static str {
        "has no legal order"
    }

    fn argument(&self, _speaker: &Speaker<'_, N>) -> Option<Vec<String>> {
        None
    }
}

/// Indefinite article for the name of a model.
fn article(model: &str) -> &'static str {
    if model.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" }
}

/// Input and output of an operation in the types of a model.
pub type Decoded<M> = (<M as Model>::Input, Option<<M as Model>::Output>);
/// Reason why a recorded call is not an operation of a model.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// The model has no such function.
    #[error("{function} is not an operation of {} {model}", article(model))]
    Function {
        /// Name of the function.
        function: String,
        /// Name of the model.
        model: &'static str,
        /// Position of the operation's invocation in the history.
        event: u32,
    },
    /// The argument does not have the form that the function requires.
    #[error("{function} takes {wanted}, not {found}")]
    Argument {
        /// Name of the function.
        function: String,
        /// Expected argument.
        wanted: &'static str,
        /// Recorded argument.
        found: String,
        /// Position of the operation's invocation in the history.
        event: u32,
    },
    /// The result does not have the form that the function returns.
    #[error("{function} answers {wanted}, not {found}")]
    Result {
        /// Name of the function.
        function: String,
        /// Expected result.
        wanted: &'static str,
        /// Recorded result.
        found: String,
        /// Position of the operation's invocation in the history.
        event: u32,
    },
}

impl Malformed {
    /// Converts this error to the type that findings contain.
    pub fn misfit(&self) -> UnsupportedOperation {
        let cause = match self {
            Malformed::Function { .. } => Cause::Function,
            Malformed::Argument { .. } => Cause::Argument,
            Malformed::Result { .. } => Cause::Answer,
        };
        UnsupportedOperation { event: self.event(), cause, reason: self.to_string() }
    }

    /// Position of the operation's invocation in the history.
    pub const fn event(&self) -> u32 {
        match self {
            Malformed::Function { event, .. }
            | Malformed::Argument { event, .. }
            | Malformed::Result { event, .. } => *event,
        }
    }
}
