//! Look-ahead (**J7**): the last event at which an operation begins that can still make an item
//! legal.
//!
//! A search leaves out a configuration in which an item can no longer become legal before its end.

use super::timeline::{Event, Timeline};
use crate::{Interval, Model};

/// Largest number of items watched at a time, and of classes compared with each. Further items
/// count as [`ALWAYS`].
const WATCHED_MAX: usize = 128;

/// Value for an item that may become legal at any event before its end.
pub(super) const ALWAYS: u32 = u32::MAX;

/// Result of the look-ahead, as one event for each item.
pub(super) struct Lookahead {
    /// Last event at which an operation begins that may make the item legal
    /// ([`Model::may_enable`]).
    pub enabled: Vec<u32>,
    /// Last event at which an operation begins that may recover the item if it is lost
    /// ([`Model::may_recover`]).
    pub recovered: Vec<u32>,
}

/// Input and answer of an operation.
pub(super) type InputOutput<'a, M> = (&'a <M as Model>::Input, Option<&'a <M as Model>::Output>);

impl Lookahead {
    /// Looks ahead for all items of a timeline. Takes O(n · open operations) time.
    pub(super) fn new<M: Model>(
        model: &M,
        operations: &[Interval<M>],
        timeline: &Timeline,
    ) -> Lookahead {
        let may_enable =
            |maker: InputOutput<'_, M>, wanted: InputOutput<'_, M>| model.may_enable(maker, wanted);
        let may_recover = |maker: InputOutput<'_, M>, wanted: InputOutput<'_, M>| {
            model.may_recover(maker, wanted)
        };
        Lookahead {
            enabled: lookahead(operations, timeline, may_enable),
            recovered: lookahead(operations, timeline, may_recover),
        }
    }
}

/// For each item, the last event before its end at which an operation begins for which `can_help`
/// returns true. If there is none, the event at which the item itself begins; [`ALWAYS`] if a
/// crashed operation can help. Operations that are open when the item begins are ignored here,
/// because [`super::space::Space::doomed_end`] examines them.
fn lookahead<M: Model>(
    operations: &[Interval<M>],
    timeline: &Timeline,
    can_help: impl Fn(InputOutput<'_, M>, InputOutput<'_, M>) -> bool,
) -> Vec<u32> {
    let parts = |position: u32| {
        let Interval { input, output, .. } = &operations[position as usize];
        (input, output.as_ref())
    };
    let item = |item: u32| parts(timeline.items[item as usize].position);
    let member = |class: u32| parts(timeline.classes[class as usize].members[0]);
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
