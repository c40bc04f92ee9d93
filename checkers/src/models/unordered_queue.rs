//! Unordered queue, also called bag: any element can be taken next.

use tribunal_history::{Function, ValueId, Values};

use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::container::matching;
use crate::models::container::multiset::Multiset;
use crate::models::container::{
    Container, ContainerInput, ContainerOutput, Discipline, NOT_EMPTY, OTHER_CONTENTS, OTHER_NEXT,
    Vocabulary,
};
use crate::{Interval, WhyNot};

/// An unordered queue with `enqueue`, `dequeue` and `peek` (any element, or nil) and `drain` (all
/// elements, in any order).
pub type UnorderedQueue = Container<Unordered>;

/// Discipline of an unordered queue: any element can be taken next.
///
/// A take of unknown outcome took an unknown element. It may take effect as late as the first
/// operation that reports no (other) elements, because an additional element makes no earlier
/// operation illegal. So such a take only adds a *debt*, and debts account for elements that are
/// missing later. In this way each operation leads to a single state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unordered;

/// Contents of an unordered queue.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Bag {
    present: Multiset<ValueId>,
    /// Number of crashed takes whose element is not decided yet.
    debts: u32,
}

impl Bag {
    /// Returns the contents after an operation reported `seen` as the only elements. Crashed takes
    /// must have taken all others.
    fn drained(&self, seen: &[ValueId]) -> Result<Bag, WhyNot> {
        let mut rest = self.present.clone();
        for element in seen {
            if rest.count(*element) == 0 {
                return Err(OTHER_CONTENTS);
            }
            rest = rest.without(*element);
        }
        let gone = u32::try_from(rest.len()).unwrap_or(u32::MAX);
        let debts = self.debts.checked_sub(gone);
        let why = if seen.is_empty() { NOT_EMPTY } else { OTHER_CONTENTS };
        debts.map(|debts| Bag { present: Multiset::new(), debts }).ok_or(why)
    }
}

impl Discipline for Unordered {
    type Element = ValueId;
    type Contents = Bag;
    const VOCABULARY: Vocabulary = Vocabulary {
        noun: "unordered queue",
        put: Function::Enqueue,
        take: Function::Dequeue,
        drains: true,
        elements: "a value other than nil",
    };
    const ALGORITHM: Algorithm<UnorderedQueue> = Algorithm {
        name: "matching puts and takes",
        attempt: |_: &UnorderedQueue, operations: &[Interval<UnorderedQueue>]| {
            matching::attempt(operations)
        },
    };

    fn element(id: ValueId, _: &Values) -> Option<ValueId> {
        Some(id)
    }

    fn show(element: ValueId, values: &Values) -> String {
        values.show(element)
    }

    fn empty() -> Bag {
        Bag { present: Multiset::new(), debts: 0 }
    }

    fn list(contents: &Bag) -> Vec<ValueId> {
        contents.present.to_vec()
    }

    fn step(
        contents: &Bag,
        input: &ContainerInput<ValueId>,
        output: Option<&ContainerOutput<ValueId>>,
    ) -> Result<Bag, WhyNot> {
        let Bag { present, debts } = contents;
        match (input, output) {
            (ContainerInput::Put(element), _) => {
                Ok(Bag { present: present.with(*element), debts: *debts })
            }
            (ContainerInput::Take, None) => {
                Ok(Bag { present: present.clone(), debts: debts.saturating_add(1) })
            }
            (ContainerInput::Drain, None) => Ok(Bag { present: Multiset::new(), debts: *debts }),
            (_, Some(ContainerOutput::Got(Some(element)))) if present.count(*element) == 0 => {
                Err(OTHER_NEXT)
            }
            (ContainerInput::Take, Some(ContainerOutput::Got(Some(element)))) => {
                Ok(Bag { present: present.without(*element), debts: *debts })
            }
            (_, Some(ContainerOutput::Got(None))) => contents.drained(&[]),
            (_, Some(ContainerOutput::All(elements))) => contents.drained(elements),
            (_, None | Some(ContainerOutput::Got(_) | ContainerOutput::Done)) => {
                Ok(contents.clone())
            }
        }
    }

    const TAKES_ARE_FINITE: bool = false;

    const EMPTY_IS_PURE: bool = false;
}
