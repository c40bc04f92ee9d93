//! Anomaly classes of conflicts on a set.

use tribunal_history::ValueId;
use tribunal_history::anomalies::{ELEMENT_FROM_NOWHERE, LOST_ELEMENT, REMOVED_ELEMENT};

use super::{Set, SetInput, SetOutput, saw};
use crate::models::Data;
use crate::models::text::{Class, show};
use crate::{Interval, Kind, Notation, Speaker};

/// Maximum size of a conflict that is classified.
const CONFLICT_MAX: usize = 64;

/// Classifies a conflict. Each class has a condition under which no order is legal, whatever else
/// happened.
pub(super) fn classify<V: Data>(conflict: &[Interval<Set<V>>], all: &[Interval<Set<V>>]) -> Class {
    if conflict.len() > CONFLICT_MAX {
        return Class::PLAIN;
    }
    let mut found = Class::PLAIN;
    for element in elements(conflict) {
        let sees =
            |operation: &Interval<Set<V>>, there| found_element(operation, element) == Some(there);
        let changes = |input: SetInput<V>| all.iter().filter(move |o| o.input == input);
        for observer in conflict {
            let before = |other: &&Interval<Set<V>>| other.begin < observer.end;
            let add = || changes(SetInput::Add(element.clone())).filter(before);
            let remove = || changes(SetInput::Remove(element.clone())).filter(before);
            // The observer found the element, but no add can have put it in.
            if sees(observer, true) && add().next().is_none() {
                return Class {
                    class: ELEMENT_FROM_NOWHERE,
                    headline: "returned an element that no operation had added",
                };
            }
            // The observer did not find the element, which was there before, and no remove can have
            // taken it out.
            let was_there = conflict.iter().any(|earlier| {
                let there = sees(earlier, true) || earlier.input == SetInput::Add(element.clone());
                there && earlier.precedes(observer)
            });
            if sees(observer, false) && was_there && remove().next().is_none() {
                found = Class { class: LOST_ELEMENT, headline: "lost an element" };
            }
            // The observer found the element after it was removed, and no add can have put it in
            // again.
            let gone = remove().any(|remove| {
                remove.precedes(observer)
                    && add().all(|add| add.precedes(remove))
                    && !remove.is_pending()
            });
            if sees(observer, true) && gone {
                found = Class {
                    class: REMOVED_ELEMENT,
                    headline: "returned an element that had been removed",
                };
            }
        }
    }
    found
}

/// One operation that found an element, all of whose adds answered that it was there already.
///
/// Such adds change nothing, so the conflict lacks them. Its reader would then blame the wrong
/// answer.
pub(super) struct OnlyRefusedAdds {
    element: ValueId,
    /// Index of the call of the first add.
    add: usize,
}

impl OnlyRefusedAdds {
    pub(super) fn of(
        conflict: &[Interval<Set<ValueId>>],
        all: &[Interval<Set<ValueId>>],
    ) -> Option<OnlyRefusedAdds> {
        let [observer] = conflict else { return None };
        if classify(conflict, all).class != Class::PLAIN.class {
            return None;
        }
        elements(conflict).into_iter().find_map(|&element| {
            let adds = all
                .iter()
                .filter(|it| it.input == SetInput::Add(element) && it.begin < observer.end);
            let add = adds.clone().next().filter(|it| it.call != observer.call)?.call;
            let are_refused =
                adds.into_iter().all(|it| it.output == Some(SetOutput::Answer(false)));
            (are_refused && found_element(observer, &element) == Some(true))
                .then_some(OnlyRefusedAdds { element, add })
        })
    }
}

impl Kind<Set<ValueId>> for OnlyRefusedAdds {
    fn class(&self) -> &'static str {
        Class::PLAIN.class
    }

    fn headline(&self) -> &'static str {
        Class::PLAIN.headline
    }

    fn argument(&self, speaker: &Speaker<'_, Set<ValueId>>) -> Option<Vec<String>> {
        let (name, element) = (speaker.name(0)?, show(self.element, speaker.values()));
        let add = speaker.model().describe_op(&speaker.calls()[self.add], speaker.values());
        Some(vec![
            format!("{name} says that {element} is there;"),
            format!("every add of {element} until then said that it was there already: “{add}”;"),
            format!("so no operation put {element} into the set: a contradiction"),
        ])
    }
}

/// Whether the operation found the element in the set; `None` if its output does not show this.
fn found_element<V: Data>(operation: &Interval<Set<V>>, element: &V) -> Option<bool> {
    if let Some(SetOutput::Elements(seen)) = &operation.output {
        return Some(seen.contains(element));
    }
    let (of, there) = saw(&operation.input, operation.output.as_ref())?;
    (of == element).then_some(there)
}

/// Elements that the operations of a conflict change or return.
pub(super) fn elements<V: Data>(conflict: &[Interval<Set<V>>]) -> Vec<&V> {
    let mut elements: Vec<&V> = Vec::new();
    for operation in conflict {
        elements.extend(operation.input.element());
        if let Some(SetOutput::Elements(seen)) = &operation.output {
            elements.extend(seen);
        }
    }
    elements.sort_unstable();
    elements.dedup();
    elements
}
