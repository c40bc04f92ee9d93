//! A history prepared for the search: beginnings and ends in order of time.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::configuration::{BITS, Layout};
use crate::linearizability::interval::order_by_moment;
use crate::structures::sort::Sort;
use crate::{Interval, Model};

/// Largest number of operations in a search: a step of the trail stores an operation's number in 30
/// bits, beside two flags.
pub(super) const OPERATIONS_MAX: usize = 1 << 30;

/// Event at one position of the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// The item with this number begins.
    Begin(u32),
    /// The item with this number ends, so it must have taken effect.
    End(u32),
    /// A crashed operation of the class with this number begins. It may take effect at any later
    /// event, or never.
    Crash(u32),
}

/// An operation with an end, which takes effect exactly once. Items are numbered in the order in
/// which they begin.
#[derive(Clone, Copy, Debug)]
pub(super) struct Item {
    /// Position among the operations.
    pub position: u32,
    /// Slot in the marks of a configuration while the item is open; see [`Layout`].
    pub slot: u32,
    /// Number of the input; equal inputs have equal numbers. `u32::MAX` for pure items.
    pub input_number: u32,
    /// Position of the event at which the item ends.
    pub end: u32,
}

/// Crashed operations with equal inputs and equal known answers. They are interchangeable, so a
/// search only counts them.
pub(super) struct Class {
    /// Positions among the operations, in the order in which the members began.
    pub members: Vec<u32>,
    /// As [`Item::input_number`]; `None` if the answer is known, because rule **J3a** then does not
    /// apply.
    pub input_number: Option<u32>,
    /// Whether the operations are legal in every state and overwrite it ([`Model::is_blind`]).
    pub is_blind: bool,
    /// Whether repetitions reach only finitely many states ([`Model::is_finite`]). A search need
    /// not count the operations at first.
    pub is_finite: bool,
}

/// The events of a history, and its operations.
pub(super) struct Timeline {
    /// Events in order of time. At one moment, beginnings come before ends, because operations that
    /// touch overlap.
    pub events: Vec<Event>,
    /// Operations with an end.
    pub items: Vec<Item>,
    /// Crashed operations that may change the state.
    pub classes: Vec<Class>,
    /// Layout of the marks of the open items.
    pub layout: Layout,
}

/// Effect that an operation can have on the state.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Mutator,
    Pure,
    Blind,
}

impl Timeline {
    /// Prepares the operations. Takes O(n log n) time.
    pub(super) fn new<M: Model>(model: &M, operations: &[Interval<M>]) -> Timeline {
        let order = order_by_moment(operations.iter().map(|operation| operation.begin));
        let (mut items, mut kinds) = (Vec::with_capacity(operations.len()), Vec::new());
        let (mut begins, mut ends) = (Vec::new(), Vec::new());
        let mut classes = Classes::new(model);
        for position in order {
            let (operation, position) = (&operations[position], position as u32);
            let is_pure = model.is_pure(&operation.input, operation.output.as_ref());
            if operation.is_pending() {
                // A crashed operation that changes no state can be left out.
                if !is_pure {
                    begins.push((operation.begin, Event::Crash(classes.add(operation, position))));
                }
                continue;
            }
            let (kind, input_number) = match is_pure {
                true => (Kind::Pure, u32::MAX),
                false if model.is_blind(&operation.input) => {
                    (Kind::Blind, classes.input_number(&operation.input))
                }
                false => (Kind::Mutator, classes.input_number(&operation.input)),
            };
            begins.push((operation.begin, Event::Begin(items.len() as u32)));
            ends.push((operation.end, items.len() as u32));
            items.push(Item { position, slot: 0, input_number, end: 0 });
            kinds.push(kind);
        }
        ends.sort_ascending();
        let events = merge(&begins, &ends);
        let classes = classes.classes;
        let layout = assign_slots(&events, &mut items, &kinds);
        Timeline { events, items, classes, layout }
    }

    /// Number of bytes that the timeline and the two lists of [`super::lookahead::Lookahead`]
    /// occupy.
    pub(super) fn bytes(&self) -> usize {
        let members: usize = self.classes.iter().map(|class| class.members.capacity()).sum();
        size_of_val(&*self.events)
            + size_of_val(&*self.items)
            + size_of_val(&*self.classes)
            + (members + 2 * self.items.len()) * size_of::<u32>()
    }

    /// Whether the item with this slot is pure.
    pub(super) const fn is_pure(&self, slot: u32) -> bool {
        let word = slot as usize / BITS;
        word >= self.layout.mutators && word < self.layout.mutators + self.layout.pure
    }

    /// Whether the item with this slot is blind.
    pub(super) const fn is_blind(&self, slot: u32) -> bool {
        slot as usize / BITS >= self.layout.mutators + self.layout.pure
    }
}

/// The classes found so far, and the numbers of inputs and classes.
struct Classes<'a, M: Model> {
    model: &'a M,
    inputs: HashMap<&'a M::Input, u32, FixedState>,
    numbers: HashMap<(u32, Option<&'a M::Output>), u32, FixedState>,
    classes: Vec<Class>,
}

impl<'a, M: Model> Classes<'a, M> {
    fn new(model: &'a M) -> Classes<'a, M> {
        Classes {
            model,
            inputs: HashMap::with_hasher(FixedState::with_seed(0x6173_6b73)),
            numbers: HashMap::with_hasher(FixedState::with_seed(0x636c_6173)),
            classes: Vec::new(),
        }
    }

    fn input_number(&mut self, input: &'a M::Input) -> u32 {
        let next = self.inputs.len() as u32;
        *self.inputs.entry(input).or_insert(next)
    }

    fn add(&mut self, operation: &'a Interval<M>, position: u32) -> u32 {
        let input_number = self.input_number(&operation.input);
        let next = self.classes.len() as u32;
        let class = *self.numbers.entry((input_number, operation.output.as_ref())).or_insert(next);
        if class == next {
            self.classes.push(Class {
                members: Vec::new(),
                input_number: operation.output.is_none().then_some(input_number),
                is_blind: self.model.is_blind(&operation.input),
                is_finite: self.model.is_finite(&operation.input),
            });
        }
        self.classes[class as usize].members.push(position);
        class
    }
}

/// Merges beginnings and ends, each in order of time, into one list.
fn merge(begins: &[(u64, Event)], ends: &[(u64, u32)]) -> Vec<Event> {
    let mut events = Vec::with_capacity(begins.len() + ends.len());
    let mut begins = begins.iter().peekable();
    for (end, item) in ends {
        while let Some((_, event)) = begins.next_if(|(begin, _)| begin <= end) {
            events.push(*event);
        }
        events.push(Event::End(*item));
    }
    // The remaining beginnings belong to crashed operations that began after the last end. They are
    // left out: no item can need them.
    events
}

/// Gives every item a slot for as long as it is open, in the words of its kind, and the position of
/// its end.
fn assign_slots(events: &[Event], items: &mut [Item], kinds: &[Kind]) -> Layout {
    let mut free: [Slots; 3] = Default::default();
    for (at, event) in events.iter().enumerate() {
        match *event {
            Event::Begin(item) => {
                items[item as usize].slot = free[kinds[item as usize] as usize].take();
            }
            Event::End(item) => {
                let ended = &mut items[item as usize];
                ended.end = at as u32;
                free[kinds[item as usize] as usize].give(ended.slot);
            }
            Event::Crash(_) => {}
        }
    }
    let [mutators, pure, blind] = free.map(|slots| slots.taken.len());
    let first = [0, mutators, mutators + pure].map(|words| (words * BITS) as u32);
    for (item, kind) in items.iter_mut().zip(kinds) {
        item.slot += first[*kind as usize];
    }
    Layout { mutators, pure, blind }
}

/// Set of slots in use; hands out the lowest free one.
#[derive(Default)]
struct Slots {
    taken: Vec<u64>,
}

impl Slots {
    fn take(&mut self) -> u32 {
        let word = self.taken.iter().position(|word| *word != u64::MAX).unwrap_or_else(|| {
            self.taken.push(0);
            self.taken.len() - 1
        });
        let bit = self.taken[word].trailing_ones();
        self.taken[word] |= 1 << bit;
        (word * BITS) as u32 + bit
    }

    fn give(&mut self, slot: u32) {
        self.taken[slot as usize / BITS] &= !(1 << (slot as usize % BITS));
    }
}
