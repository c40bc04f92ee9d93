//! Texts for containers: operations, contents, and reasons why an operation is not legal.

use std::collections::BTreeMap;

use tribunal_history::{Call, Values};

use super::{Container, ContainerInput, ContainerOutput, Discipline, NOT_EMPTY};
use crate::models::text::{function_name, shorten};
use crate::{Notation, WhyNot};

/// Maximum number of elements of a list that are printed.
const LISTED_MAX: usize = 8;

type Answered<'a, E> = (&'a ContainerInput<E>, Option<&'a ContainerOutput<E>>);

/// Text of an operation, such as `enqueue 17 ← 4207` or `dequeue 17 → 4207`.
pub(super) fn describe_op<D: Discipline>(
    model: &Container<D>,
    call: &Call,
    values: &Values,
) -> String {
    let mut title = function_name(call, values);
    if !call.key.is_nil() {
        title = format!("{title} {}", shorten(&values.show(call.key)));
    }
    match model.decode(call, values) {
        Err(_) => format!("{title} {}", shorten(&values.show(call.argument))),
        Ok((ContainerInput::Put(element), _)) => {
            format!("{title} ← {}", show::<D>(element, values))
        }
        Ok((_, Some(ContainerOutput::Got(Some(element))))) => {
            format!("{title} → {}", show::<D>(element, values))
        }
        Ok((_, Some(ContainerOutput::Got(None)))) => format!("{title} → nothing"),
        Ok((_, Some(ContainerOutput::All(elements)))) => {
            format!("{title} → {}", list::<D>(&elements, values))
        }
        Ok((_, Some(ContainerOutput::Done) | None)) => title,
    }
}

/// Text of a list of elements, such as `[1 2 3]`. Elements after the first few are only counted.
pub(super) fn list<D: Discipline>(elements: &[D::Element], values: &Values) -> String {
    if elements.is_empty() {
        return "empty".to_owned();
    }
    let shown: Vec<String> =
        elements.iter().take(LISTED_MAX).map(|element| show::<D>(*element, values)).collect();
    let more = elements.len() - shown.len();
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    format!("[{}{more}]", shown.join(" "))
}

/// Text that explains why an operation is not legal in this state.
pub(super) fn explain<D: Discipline>(
    why: WhyNot,
    state: &D::Contents,
    (_, output): Answered<'_, D::Element>,
    values: &Values,
) -> String {
    let contents = D::list(state);
    let holds = list::<D>(&contents, values);
    let noun = D::VOCABULARY.noun;
    match output {
        Some(output) if why == NOT_EMPTY || output.is_empty() => {
            format!("found nothing, but the {noun} holds {holds}")
        }
        Some(ContainerOutput::Got(Some(element))) if !contents.contains(element) => {
            format!(
                "got {}, which is not there: the {noun} is {holds}",
                show::<D>(*element, values)
            )
        }
        Some(ContainerOutput::Got(Some(element))) => {
            format!("got {}, which is not next: the {noun} is {holds}", show::<D>(*element, values))
        }
        Some(ContainerOutput::All(elements)) => {
            let difference = difference::<D>(elements, &contents, values).unwrap_or_default();
            format!("took {}, but the {noun} is {holds}{difference}", list::<D>(elements, values))
        }
        _ => format!("cannot happen when the {noun} is {holds}"),
    }
}

/// Text about one difference between two lists, if one of them is too long to be shown.
fn difference<D: Discipline>(
    taken: &[D::Element],
    held: &[D::Element],
    values: &Values,
) -> Option<String> {
    let show = |element| show::<D>(element, values);
    Some(match (surplus(held, taken), surplus(taken, held)) {
        _ if taken.len().max(held.len()) <= LISTED_MAX => return None,
        (Some(missing), _) => format!(": {} is missing", show(missing)),
        (_, Some(extra)) => format!(": {} is one too many", show(extra)),
        (None, None) => {
            let (got, next) = taken.iter().zip(held).find(|(got, next)| got != next)?;
            format!(": {} came in place of {}", show(*got), show(*next))
        }
    })
}

/// First element that `list` has more often than `other`. O(n log n).
pub(super) fn surplus<E: Copy + Ord>(list: &[E], other: &[E]) -> Option<E> {
    let mut left: BTreeMap<E, i64> = BTreeMap::new();
    other.iter().for_each(|element| *left.entry(*element).or_default() += 1);
    list.iter().copied().find(|element| {
        let count = left.entry(*element).or_default();
        *count -= 1;
        *count < 0
    })
}

fn show<D: Discipline>(element: D::Element, values: &Values) -> String {
    shorten(&D::show(element, values))
}
