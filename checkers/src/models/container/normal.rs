//! Normal form of a container's operations: fewer crashed operations, and the same verdict.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::{Container, ContainerInput, ContainerOutput, Discipline};
use crate::linearizability::interval::{Interval, NEVER};
use crate::linearizability::normal::Applied;

type Operation<D> = Interval<Container<D>>;

/// Facts about the operations that returned one element, and those that put it in.
#[derive(Clone, Copy)]
struct Answers {
    /// Earliest end of a completed operation that returned the element.
    first_end: u64,
    /// Latest end of a completed operation that returned the element.
    last_end: u64,
    /// Number of operations that put the element in.
    puts: u32,
}

/// Brings operations into normal form, without changing the verdict. O(n).
///
/// **N2** A crashed peek is dropped, because it changes nothing.
///
/// **N3** *A crashed put p of v is dropped if no completed operation that ended after p began
/// returned v.* Take a legal order with p. No completed operation took p's copy of v, because it
/// would have ended after p began. So a crashed take took it, or none did. Without p and this take
/// the order stays legal: the next of all elements is also the next of the remaining ones, unless
/// it was p's copy, which no completed operation saw. A crashed drain that took the copy stays in
/// its place and takes the other elements.
///
/// **N4** *A crashed put of v must end before the first operation that returned v ends, if no other
/// operation puts v in*: it took effect before that operation did.
pub(crate) fn normalise<D: Discipline>(operations: &mut Vec<Operation<D>>) -> Applied {
    let mut applied = Applied::default();
    let answers = answers(operations);
    let known = |operation: &Operation<D>| match operation.input {
        ContainerInput::Put(element) => answers.get(&element).copied(),
        _ => None,
    };
    operations.retain(|operation| {
        if !operation.is_pending() {
            return true;
        }
        let needless = match operation.input {
            ContainerInput::Peek => &mut applied.pure,
            ContainerInput::Put(_)
                if known(operation).is_none_or(|answers| answers.last_end < operation.begin) =>
            {
                &mut applied.unobserved
            }
            _ => return true,
        };
        *needless += 1;
        false
    });
    for operation in operations.iter_mut().filter(|operation| operation.is_pending()) {
        let bound = known(operation).filter(|answers| answers.puts == 1);
        match bound {
            Some(answers) if answers.first_end > operation.begin => {
                operation.end = answers.first_end - 1;
                applied.bounded += 1;
            }
            _ => {
                applied.kept += 1;
                let why = match operation.input {
                    ContainerInput::Put(_) => {
                        "its element was seen, and other operations put it in too"
                    }
                    _ => "the elements that it took are unknown",
                };
                applied.why_kept.get_or_insert_with(|| (why.to_owned(), operation.call));
            }
        }
    }
    applied
}

/// For each element, the ends of the operations that returned it, and the number of its puts. Empty
/// if there is no crashed put.
fn answers<D: Discipline>(operations: &[Operation<D>]) -> HashMap<D::Element, Answers, FixedState> {
    let mut answers: HashMap<D::Element, Answers, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x616e_7377));
    if !operations.iter().any(|o| o.is_pending() && matches!(o.input, ContainerInput::Put(_))) {
        return answers;
    }
    for operation in operations.iter().filter(|operation| !operation.is_pending()) {
        for element in operation.output.as_ref().map_or(&[][..], ContainerOutput::elements) {
            let known = answers.entry(*element).or_insert(Answers {
                first_end: NEVER,
                last_end: 0,
                puts: 0,
            });
            known.first_end = known.first_end.min(operation.end);
            known.last_end = known.last_end.max(operation.end);
        }
    }
    for operation in operations {
        if let ContainerInput::Put(element) = operation.input
            && let Some(known) = answers.get_mut(&element)
        {
            known.puts += 1;
        }
    }
    answers
}
