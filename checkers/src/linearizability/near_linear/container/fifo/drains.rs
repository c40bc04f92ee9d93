//! Judges queues with drains: a drain counts as a series of takes.

use crate::Interval;
use crate::linearizability::algorithm::Attempt;
use crate::linearizability::interval::NEVER;
use crate::models::container::{Container, ContainerInput, ContainerOutput, Discipline, Outcome};

/// Judges a queue whose drains may have returned several elements at once. Takes O(n log n) time.
///
/// A drain is replaced by one take for each of its elements and one take that found nothing, right
/// after the drain's beginning. If these takes have a legal order in which no other operation comes
/// between them, the drain has one too. If not, the history stays undecided, because the drain may
/// have taken effect later.
pub(crate) fn attempt<D: Discipline>(operations: &[Interval<Container<D>>]) -> Outcome<D> {
    let outcome = super::attempt(operations);
    match outcome {
        Attempt::Inapplicable(_) => {
            Split::new(operations).and_then(|split| split.order()).map_or(outcome, Attempt::Legal)
        }
        _ => outcome,
    }
}

/// The operations, with takes in place of drains.
struct Split<D: Discipline> {
    parts: Vec<Interval<Container<D>>>,
    /// Position of the original operation of each part.
    wholes: Vec<usize>,
}

impl<D: Discipline> Split<D> {
    /// `None` if there is no drain to split, or if the outcome of a drain is unknown.
    fn new(operations: &[Interval<Container<D>>]) -> Option<Split<D>> {
        let drained = |operation: &Interval<Container<D>>| match &operation.output {
            Some(ContainerOutput::All(elements)) => elements.len() as u64,
            _ => 0,
        };
        let most = operations.iter().map(drained).max().filter(|most| *most > 0)?;
        // Leave room for the takes of a drain between any two moments.
        let room = 2 * (most + 2);
        let later =
            |moment: u64| if moment == NEVER { Some(NEVER) } else { moment.checked_mul(room) };
        let mut split = Split { parts: Vec::new(), wholes: Vec::new() };
        for (position, operation) in operations.iter().enumerate() {
            let (begin, end) = (later(operation.begin)?, later(operation.end)?);
            match (&operation.input, &operation.output) {
                (ContainerInput::Drain, Some(ContainerOutput::All(elements))) => {
                    let answers = elements.iter().copied().map(Some).chain([None]);
                    for (number, answer) in (0..).zip(answers) {
                        let begin = begin + 2 * number;
                        split.push(
                            position,
                            Interval {
                                input: ContainerInput::Take,
                                output: Some(ContainerOutput::Got(answer)),
                                begin,
                                end: begin + 1,
                                call: operation.call,
                            },
                        );
                    }
                }
                (ContainerInput::Drain, _) => return None,
                _ => split.push(position, Interval { begin, end, ..operation.clone() }),
            }
        }
        Some(split)
    }

    fn push(&mut self, whole: usize, part: Interval<Container<D>>) {
        self.parts.push(part);
        self.wholes.push(whole);
    }

    /// A legal order of the original operations; `None` if the parts have no order, or if an
    /// operation comes between the takes of a drain.
    fn order(&self) -> Option<Vec<usize>> {
        let Attempt::Legal(order) = super::attempt(&self.parts) else { return None };
        let mut wholes: Vec<usize> = order.into_iter().map(|part| self.wholes[part]).collect();
        wholes.dedup();
        let mut known = vec![false; self.wholes.last().map_or(0, |last| last + 1)];
        let is_whole = wholes.iter().all(|whole| !std::mem::replace(&mut known[*whole], true));
        is_whole.then_some(wholes)
    }
}
