//! Anomaly classes of conflicts on a container.

use std::collections::BTreeMap;

use tribunal_history::anomalies::{OUT_OF_ORDER, TAKEN_TWICE, VALUE_FROM_NOWHERE};

use super::{Container, ContainerInput, ContainerOutput, Discipline};
use crate::{Interval, Kind, Speaker};

type Operation<D> = Interval<Container<D>>;

/// Class of a conflict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Anomaly {
    /// An operation returned an element that no operation begun before its end puts in.
    Nowhere,
    /// More operations took an element than put it in.
    Twice,
    /// An operation reported an empty container, although the container must have had an element.
    NotEmpty,
    /// Elements were taken or seen in an order that the discipline does not allow, or an element
    /// that had to be taken earlier was never taken.
    OutOfOrder,
}

/// Classifies `conflict`. The conditions of the first two classes are checked with all operations,
/// and each proves that no order is legal. The other two classes only describe the outputs in the
/// conflict.
pub(crate) fn classify<D: Discipline>(conflict: &[Operation<D>], all: &[Operation<D>]) -> Anomaly {
    // For each element that the conflict returns, the first end of an operation that returned it.
    let mut ends: BTreeMap<D::Element, u64> = BTreeMap::new();
    for operation in conflict {
        for element in operation.output.as_ref().map_or(&[][..], ContainerOutput::elements) {
            let end = ends.entry(*element).or_insert(operation.end);
            *end = operation.end.min(*end);
        }
    }
    // For each of these elements: whether a put of the element began before its first return ended,
    // and the number of puts minus the number of takes.
    let mut balance: BTreeMap<D::Element, (bool, i64)> = BTreeMap::new();
    for operation in all {
        for element in operation.elements() {
            let Some(end) = ends.get(element) else { continue };
            let (in_time, left) = balance.entry(*element).or_insert((false, 0));
            match operation.input {
                ContainerInput::Put(_) => {
                    *in_time |= operation.begin <= *end;
                    *left += 1;
                }
                ContainerInput::Take | ContainerInput::Drain => *left -= 1,
                ContainerInput::Peek => {}
            }
        }
    }
    if balance.values().any(|(in_time, _)| !in_time) {
        Anomaly::Nowhere
    } else if balance.values().any(|(_, left)| *left < 0) {
        Anomaly::Twice
    } else if conflict.iter().any(|o| o.output.as_ref().is_some_and(ContainerOutput::is_empty)) {
        Anomaly::NotEmpty
    } else {
        Anomaly::OutOfOrder
    }
}

impl<D: Discipline> Kind<Container<D>> for Anomaly {
    fn class(&self) -> &'static str {
        match self {
            Anomaly::Nowhere => VALUE_FROM_NOWHERE,
            Anomaly::Twice => TAKEN_TWICE,
            Anomaly::NotEmpty => "empty while not",
            Anomaly::OutOfOrder => OUT_OF_ORDER,
        }
    }

    fn headline(&self) -> &'static str {
        match self {
            Anomaly::Nowhere => "returned a value that no operation had put in",
            Anomaly::Twice => "returned a value more often than it was put in",
            Anomaly::NotEmpty => "reported to be empty, but was not",
            Anomaly::OutOfOrder => "returned values in the wrong order",
        }
    }

    fn argument(&self, _: &Speaker<'_, Container<D>>) -> Option<Vec<String>> {
        None
    }
}
