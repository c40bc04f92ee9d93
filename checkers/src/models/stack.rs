//! Stack: the element that was put on last is taken first.

use tribunal_history::{Function, ValueId, Values};

use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::container::lifo;
use crate::models::container::chain::PersistentStack;
use crate::models::container::{
    Container, ContainerInput, ContainerOutput, Discipline, Ordered, Vocabulary, ordered_step,
};
use crate::{Interval, WhyNot};

/// A stack with `push`, `pop` and `peek` (the newest element, or nil).
pub type Stack = Container<Lifo>;

/// Discipline of a stack: last in, first out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lifo;

impl Discipline for Lifo {
    type Element = ValueId;
    type Contents = PersistentStack<ValueId>;
    const VOCABULARY: Vocabulary = Vocabulary {
        noun: "stack",
        put: Function::Push,
        take: Function::Pop,
        drains: false,
        elements: "a value other than nil",
    };
    const ALGORITHM: Algorithm<Stack> = Algorithm {
        name: "permissive gaps",
        attempt: |_: &Stack, operations: &[Interval<Stack>]| lifo::attempt(operations),
    };

    fn element(id: ValueId, _: &Values) -> Option<ValueId> {
        Some(id)
    }

    fn show(element: ValueId, values: &Values) -> String {
        values.show(element)
    }

    fn empty() -> PersistentStack<ValueId> {
        PersistentStack::new()
    }

    fn list(contents: &PersistentStack<ValueId>) -> Vec<ValueId> {
        contents.iter().collect()
    }

    fn step(
        contents: &PersistentStack<ValueId>,
        input: &ContainerInput<ValueId>,
        output: Option<&ContainerOutput<ValueId>>,
    ) -> Result<PersistentStack<ValueId>, WhyNot> {
        ordered_step::<Lifo>(contents, input, output)
    }
}

impl Ordered for Lifo {
    fn next(contents: &PersistentStack<ValueId>) -> Option<ValueId> {
        contents.top()
    }

    fn without_next(contents: &PersistentStack<ValueId>) -> PersistentStack<ValueId> {
        contents.without_top()
    }

    fn with(contents: &PersistentStack<ValueId>, element: ValueId) -> PersistentStack<ValueId> {
        contents.with(element)
    }
}
