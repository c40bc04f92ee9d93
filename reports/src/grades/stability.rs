//! Stable latency of each value of a set, by the rules of Jepsen's `set-full`.
//!
//! The checker of that name judges all reads, and gives only text. Grades leave repeated final
//! reads out, and their explanations need each value.

use tribunal_history::percentile::jepsen_percentile;
use tribunal_history::{Call, Function, Nanos, NodeId, Value, ValueId, Values};

use crate::text::{seconds, thousands};

/// Limit of the values. Workloads number them in order, so a table can have a place for each.
const VALUES_MAX: usize = 1 << 24;

/// A value that a client tried to add.
#[derive(Clone, Debug)]
pub(super) struct Element {
    pub(super) value: usize,
    /// Node that got the value from the client, and the time.
    pub(super) origin: (NodeId, Nanos),
    /// Stable latency in whole milliseconds; `None` if the last read lacks the value.
    pub(super) latency: Option<u64>,
    /// One bit for each node whose final read lacks the value, although it was known by then.
    pub(super) lacking: u64,
    /// End of the add or of the first read with the value, whichever is earlier.
    known: Nanos,
    /// Number of reads at the end that all have the value.
    streak: usize,
}

/// All values of a set.
#[derive(Debug)]
pub(super) struct Stability {
    /// The values by ascending latency, after those that have none.
    pub(super) elements: Vec<Element>,
}

impl Element {
    /// A value that no read has shown yet.
    pub(super) const fn new(value: usize, origin: (NodeId, Nanos), known: Nanos) -> Element {
        Element { value, origin, latency: None, lacking: 0, known, streak: 0 }
    }

    /// Text such as `was given to n1 at 2.000 s and was stable after 300 ms`.
    pub(super) fn fate(&self) -> String {
        let end = match self.latency {
            _ if self.lacking != 0 => "is missing from a final read".to_owned(),
            Some(latency) => format!("was stable after {} ms", thousands(latency)),
            None => "never became stable".to_owned(),
        };
        format!("was given to {} at {} and {end}", self.origin.0, seconds(self.origin.1))
    }
}

/// A value as a position in a table.
pub(super) fn number(values: &Values, id: ValueId) -> Option<usize> {
    let Value::Int(value) = values.get(id) else { return None };
    usize::try_from(value).ok().filter(|it| *it < VALUES_MAX)
}

impl Stability {
    /// Measures adds and reads, which are in the order of invocation.
    pub(super) fn new(calls: &[Call], values: &Values, load_ended: Nanos) -> Stability {
        let (mut elements, mut places, mut reads) = (Vec::new(), Vec::new(), Vec::new());
        for call in calls {
            let Some(node) = call.node else { continue };
            let known = call.result().and(call.completed_at).unwrap_or(Nanos::MAX);
            if let (Function::Add, Some(value)) = (call.function, number(values, call.argument)) {
                places.resize(places.len().max(value + 1), u32::MAX);
                places[value] = elements.len() as u32;
                elements.push(Element::new(value, (node, call.invoked_at), known));
            } else if let (Function::Read, Some(result)) = (call.function, call.result()) {
                reads.push((node, call.invoked_at, known, values.list(result).unwrap_or_default()));
            }
        }
        reads.reverse();
        for (later, (node, began, ended, shown)) in reads.iter().enumerate() {
            // The node's bit if this is its final read, otherwise 0.
            let bit = u64::from(*began >= load_ended).checked_shl(node.slot() as u32).unwrap_or(0);
            if bit != 0 {
                elements.iter_mut().filter(|it| it.known < *began).for_each(|it| it.lacking |= bit);
            }
            for place in shown.iter().filter_map(|id| places.get(number(values, *id)?)) {
                let Some(element) = elements.get_mut(*place as usize) else { continue };
                element.known = element.known.min(*ended);
                element.streak += usize::from(element.streak == later);
                element.lacking &= !bit;
            }
        }
        for element in elements.iter_mut().filter(|it| it.streak > 0) {
            let stable = reads.get(element.streak).map_or(Nanos::ZERO, |it| it.1 + Nanos(1));
            element.latency = Some(stable.since(element.known).as_millis());
        }
        elements.sort_by_key(|it| (it.latency, it.value));
        Stability { elements }
    }

    /// The stable values by ascending latency.
    pub(super) fn stable(&self) -> &[Element] {
        &self.elements[self.elements.partition_point(|it| it.latency.is_none())..]
    }

    /// The stable value with this percentile of the latencies.
    pub(super) fn percentile(&self, percent: u8) -> Option<&Element> {
        jepsen_percentile(self.stable(), percent)
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Completion, ProcessId};

    use super::*;
    use crate::grades::graded_calls;

    #[test]
    fn latency_ends_at_the_last_stale_graded_read() {
        let (mut values, mut calls) = (Values::new(), Vec::new());
        for (function, node, began, ended, numbers) in [
            (Function::Add, 1, 0, 10, &[0][..]),
            (Function::Add, 1, 11, 90, &[1]),
            (Function::Read, 1, 20, 25, &[0, 1]),
            (Function::Read, 2, 40, 45, &[]),
            (Function::Read, 2, 70, 75, &[0]),
            (Function::Add, 1, 80, 81, &[2]),
            (Function::Add, 1, 82, 83, &[3]),
            (Function::Read, 2, 200, 201, &[0]),
            (Function::Read, 1, 300, 301, &[0, 1, 2, 3]),
            (Function::Read, 2, 302, 303, &[0, 1, 2]),
        ] {
            let ids: Vec<_> = numbers.iter().map(|it| values.intern_int(*it)).collect();
            calls.push(Call {
                invoked: 0,
                completed: 0,
                process: ProcessId(0),
                node: Some(NodeId(node)),
                function,
                key: ValueId::NIL,
                argument: if function == Function::Add { ids[0] } else { ValueId::NIL },
                completion: Completion::Ok(values.intern_list(&ids)),
                invoked_at: Nanos::from_millis(began),
                completed_at: Some(Nanos::from_millis(ended)),
            });
        }
        let abandoned = Call { completion: Completion::Info, ..calls[9] };
        calls.push(abandoned);
        let ended = Nanos::from_millis(100);
        let set = Stability::new(&graded_calls(calls, ended), &values, ended);
        let all: Vec<_> =
            set.elements.iter().map(|it| (it.value, it.latency, it.lacking)).collect();
        assert_eq!(all, [(3, None, 0b10), (2, Some(0), 0), (0, Some(30), 0), (1, Some(45), 0)]);
        assert_eq!([0, 50, 95, 100].map(|it| set.percentile(it).unwrap().value), [2, 0, 1, 1]);
    }
}
