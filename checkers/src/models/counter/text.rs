//! Anomaly classes of conflicts on a counter, and the arguments that explain them.

use tribunal_history::anomalies::{COUNT_TOO_HIGH, COUNT_TOO_LOW, NOT_LINEARIZABLE};
use tribunal_history::{Call, Function};

use super::{Counter, CounterInput, CounterOutput};
use crate::{Interval, Kind, Speaker};

/// Class of a conflict. `reader` is an index into the conflict.
pub(super) enum Anomaly {
    /// `reader` saw less than the lowest possible value.
    TooLow { reader: usize },
    /// `reader` saw more than the highest possible value.
    TooHigh { reader: usize },
    /// No output in the conflict is a bound.
    Other,
}

impl Anomaly {
    /// Classifies a conflict by its outputs: an algorithm writes a bound into an output only if the
    /// counter must have been beyond this bound.
    pub(super) fn of(conflict: &[Interval<Counter>]) -> Anomaly {
        let find = |wanted: fn(&CounterOutput) -> bool| {
            conflict.iter().position(|operation| operation.output.as_ref().is_some_and(wanted))
        };
        if let Some(reader) = find(|output| matches!(output, CounterOutput::AtMost(_))) {
            return Anomaly::TooLow { reader };
        }
        match find(|output| matches!(output, CounterOutput::AtLeast(_))) {
            Some(reader) => Anomaly::TooHigh { reader },
            None => Anomaly::Other,
        }
    }
}

impl Kind<Counter> for Anomaly {
    fn class(&self) -> &'static str {
        match self {
            Anomaly::TooLow { .. } => COUNT_TOO_LOW,
            Anomaly::TooHigh { .. } => COUNT_TOO_HIGH,
            Anomaly::Other => NOT_LINEARIZABLE,
        }
    }

    fn headline(&self) -> &'static str {
        match self {
            Anomaly::TooLow { .. } => "counted less than had been added",
            Anomaly::TooHigh { .. } => "counted more than can have been added",
            Anomaly::Other => "has no legal order",
        }
    }

    fn argument(&self, speaker: &Speaker<'_, Counter>) -> Option<Vec<String>> {
        let (reader, low) = match self {
            Anomaly::TooLow { reader } => (*reader, true),
            Anomaly::TooHigh { reader } => (*reader, false),
            Anomaly::Other => return None,
        };
        argument(speaker, reader, low)
    }
}

/// Argument in lines: a known value of the counter, the adds after it, and the value that `reader`
/// saw.
fn argument(speaker: &Speaker<'_, Counter>, reader: usize, low: bool) -> Option<Vec<String>> {
    let conflict = speaker.core();
    let name = speaker.name(reader)?;
    let mut lines = Vec::new();
    let mut count = 0_i128;
    let reach = conflict.iter().position(|operation| operation.input.reached().is_some());
    if let Some(reach) = reach {
        let value = conflict[reach].input.reached()?;
        count = i128::from(value);
        let before = if conflict[reach].precedes(&conflict[reader]) {
            format!(", and ended {}before {name} began", speaker.gap(reach, reader))
        } else {
            String::new()
        };
        lines.push(format!("{} saw {value}{before};", speaker.name(reach)?));
    } else {
        lines.push("the counter is 0 at first;".to_owned());
    }
    for (position, operation) in conflict.iter().enumerate() {
        let CounterInput::Add(more) = operation.input else { continue };
        count += i128::from(more);
        let add = speaker.name(position)?;
        let call = speaker.call(position);
        let own = !is_sum(call, operation)
            || speaker.model().own_delta(call, speaker.values()) == Some(more);
        let who = if own { add } else { format!("{add} and others like it") };
        // An add that had ended when the read began certainly counts; an add that overlaps the read
        // may count.
        let surely = operation.precedes(&conflict[reader]);
        let when = match (surely, reach.and_then(|reach| speaker.name(reach))) {
            (true, Some(reach)) => {
                format!("{who} began after {reach} had ended, and had ended before {name} began")
            }
            (true, None) => format!("{who} had ended before {name} began"),
            (false, Some(reach)) => format!("{who} may come between {reach} and {name}"),
            (false, None) => format!("{who} may come before {name}"),
        };
        lines.push(format!("{when}: {more:+};"));
    }
    lines.extend(no_other_add(conflict, low, &name));
    let bound = if low { "at least" } else { "at most" };
    lines.push(format!("so the counter was {bound} {count} for {name};"));
    let seen = match conflict[reader].output {
        Some(CounterOutput::AtMost(seen) | CounterOutput::AtLeast(seen)) => seen,
        _ => return None,
    };
    lines.push(format!("yet {name} saw {seen}: a contradiction"));
    Some(lines)
}

/// Line which states that no other add can have lowered the counter before the read or, if `low` is
/// false, raised it. `None` if the conflict has adds, but none in this direction.
fn no_other_add(conflict: &[Interval<Counter>], low: bool, name: &str) -> Option<String> {
    let mut adds = conflict.iter().filter_map(|operation| match operation.input {
        CounterInput::Add(more) => Some(more),
        CounterInput::Read | CounterInput::Reach(_) => None,
    });
    let way = if low { "less" } else { "more" };
    if adds.clone().next().is_none() {
        return Some(format!("no add that makes it {way} can have come before {name};"));
    }
    let against = adds.any(|more| if low { more < 0 } else { more > 0 });
    against.then(|| format!("no other add that makes it {way} can have come before {name};"))
}

impl CounterInput {
    /// Value that a read in a counterexample sets the counter to.
    const fn reached(&self) -> Option<i64> {
        match self {
            CounterInput::Reach(value) => Some(*value),
            CounterInput::Add(_) | CounterInput::Read => None,
        }
    }
}

impl Counter {
    /// Number that the call itself adds.
    fn own_delta(self, call: &Call, values: &tribunal_history::Values) -> Option<i64> {
        match crate::Notation::decode(&self, call, values) {
            Ok((CounterInput::Add(more), _)) => Some(more),
            _ => None,
        }
    }
}

/// Note about the part of an operation that the conflict does not depend on.
pub(super) fn remark(call: &Call, operation: &Interval<Counter>) -> &'static str {
    match (call.function, &operation.input) {
        (Function::Read, CounterInput::Reach(_)) => " (what was before it does not matter)",
        (Function::Add, CounterInput::Add(_)) if is_sum(call, operation) => " (and others like it)",
        _ => "",
    }
}

/// Whether an add in a conflict replaces several adds. It then has another interval than its call.
fn is_sum(call: &Call, operation: &Interval<Counter>) -> bool {
    let begun = crate::linearizability::interval::moment(call.invoked) == operation.begin;
    let ended = operation.is_pending()
        || crate::linearizability::interval::moment(call.completed) == operation.end;
    !begun || !ended
}
