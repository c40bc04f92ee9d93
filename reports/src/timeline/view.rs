//! Views of the interactive timeline, as the targets of links.

use tribunal_history::{Nanos, TimeBase};

use crate::url::view_value;

/// Time in the unit of the timeline: microseconds, or the number of a line or an event.
pub(crate) fn tick(clock: TimeBase, time: Nanos) -> u64 {
    if clock.is_time() { time.0 / 1_000 } else { time.0 }
}

/// View of an interval with a margin, whose tables show the moment `at`.
pub(crate) fn interval(clock: TimeBase, (from, to): (Nanos, Nanos), at: Nanos) -> String {
    let [from, to, at] = [from, to, at].map(|time| tick(clock, time));
    let margin = (to.saturating_sub(from) / 4).max(if clock.is_time() { 5_000 } else { 2 });
    format!("from={}&to={}&at={at}", from.saturating_sub(margin), to.saturating_add(margin))
}

/// View that sets one filter, such as `function=read`.
pub(crate) fn filter(name: &str, value: &str) -> String {
    format!("{name}={}", view_value(value))
}
