//! Look-ahead (**J7**): the last event at which an operation begins that can still make an item
//! legal.
//!
//! A search leaves out a configuration in which an item can no longer become legal before its end.

use super::timeline::{Event, Timeline};
use crate::linearizability::operations::Operations;

/// Largest number of items watched at a time, and of classes compared with each. Further items
/// count as [`ALWAYS`].
const WATCHED_MAX: usize = 128;

/// Value for an item that may become legal at any event before its end.
pub(super) const ALWAYS: u32 = u32::MAX;

/// Result of the look-ahead, as one event for each item.
pub(super) struct Lookahead {
    /// Last event at which an operation begins that may make the item legal
    /// ([`crate::Model::may_enable`]).
    pub enabled: Vec<u32>,
    /// Last event at which an operation begins that may recover the item if it is lost
    /// ([`crate::Model::may_recover`]).
    pub recovered: Vec<u32>,
}

impl Lookahead {
    /// Looks ahead for all items of a timeline. Takes O(n · open operations) time.
    pub(super) fn new(operations: &dyn Operations, timeline: &Timeline) -> Lookahead {
        Lookahead {
            enabled: lookahead(timeline, |maker, wanted| operations.may_enable(maker, wanted)),
            recovered: lookahead(timeline, |maker, wanted| operations.may_recover(maker, wanted)),
        }
    }
}

/// For each item, the last event before its end at which an operation begins for which `can_help`
/// returns true. If there is none, the event at which the item itself begins; [`ALWAYS`] if a
/// crashed operation can help. Operations that are open when the item begins are ignored here,
/// because [`super::space::Space::doomed_end`] examines them.
fn lookahead(timeline: &Timeline, can_help: impl Fn(usize, usize) -> bool) -> Vec<u32> {
    let item = |item: u32| timeline.items[item as usize].position as usize;
    let member = |class: u32| timeline.classes[class as usize].members[0] as usize;
    let mut lookahead = vec![ALWAYS; timeline.items.len()];
    let mut crashed: Vec<u32> = Vec::new();
    let mut watched: Vec<u32> = Vec::new();
    for (at, event) in timeline.events.iter().enumerate() {
        match *event {
            Event::Begin(new) => {
                let slot = timeline.items[new as usize].slot;
                if !timeline.is_pure(slot) {
                    for wanted in &watched {
                        if can_help(item(new), item(*wanted)) {
                            lookahead[*wanted as usize] = at as u32;
                        }
                    }
                }
                if !timeline.is_blind(slot)
                    && watched.len().max(crashed.len()) < WATCHED_MAX
                    && !crashed.iter().any(|class| can_help(member(*class), item(new)))
                {
                    lookahead[new as usize] = at as u32;
                    watched.push(new);
                }
            }
            Event::End(old) => watched.retain(|item| *item != old),
            Event::Crash(class) => {
                if crashed.len() < WATCHED_MAX && !crashed.contains(&class) {
                    crashed.push(class);
                }
                watched.retain(|wanted| {
                    let is_helped = can_help(member(class), item(*wanted));
                    if is_helped {
                        lookahead[*wanted as usize] = ALWAYS;
                    }
                    !is_helped
                });
            }
        }
    }
    lookahead
}
