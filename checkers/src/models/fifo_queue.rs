//! FIFO queue: the element that was put in first is taken first.

use tribunal_history::{Function, ValueId, Values};

use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::container::fifo;
use crate::models::container::chain::PersistentQueue;
use crate::models::container::{
    Container, ContainerInput, ContainerOutput, Discipline, Ordered, Vocabulary, ordered_step,
};
use crate::{Interval, WhyNot};

/// A queue with `enqueue`, `dequeue` and `peek` (the oldest element, or nil) and `drain` (all
/// elements, oldest first).
pub type FifoQueue = Container<Fifo>;

/// Discipline of a queue: first in, first out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fifo;

impl Discipline for Fifo {
    type Element = ValueId;
    type Contents = PersistentQueue<ValueId>;
    const VOCABULARY: Vocabulary = Vocabulary {
        noun: "queue",
        put: Function::Enqueue,
        take: Function::Dequeue,
        drains: true,
        elements: "a value other than nil",
    };
    const ALGORITHM: Algorithm<FifoQueue> = Algorithm {
        name: "order of queued values",
        attempt: |_: &FifoQueue, operations: &[Interval<FifoQueue>]| {
            fifo::drains::attempt(operations)
        },
    };

    fn element(id: ValueId, _: &Values) -> Option<ValueId> {
        Some(id)
    }

    fn show(element: ValueId, values: &Values) -> String {
        values.show(element)
    }

    fn empty() -> PersistentQueue<ValueId> {
        PersistentQueue::new()
    }

    fn list(contents: &PersistentQueue<ValueId>) -> Vec<ValueId> {
        contents.to_vec()
    }

    fn step(
        contents: &PersistentQueue<ValueId>,
        input: &ContainerInput<ValueId>,
        output: Option<&ContainerOutput<ValueId>>,
    ) -> Result<PersistentQueue<ValueId>, WhyNot> {
        ordered_step::<Fifo>(contents, input, output)
    }
}

impl Ordered for Fifo {
    fn next(contents: &PersistentQueue<ValueId>) -> Option<ValueId> {
        contents.first()
    }

    fn without_next(contents: &PersistentQueue<ValueId>) -> PersistentQueue<ValueId> {
        contents.without_first()
    }

    fn with(contents: &PersistentQueue<ValueId>, element: ValueId) -> PersistentQueue<ValueId> {
        contents.with(element)
    }
}
