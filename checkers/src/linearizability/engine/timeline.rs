//! A history prepared for the search: beginnings and ends in order of time.

use super::configuration::{BITS, Layout};
use super::input_numbers::InputNumbers;
use crate::linearizability::operations::{Operations, Span};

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
    /// Whether the operations are legal in every state and overwrite it (`Model::is_blind`).
    pub is_blind: bool,
    /// Whether repetitions reach only finitely many states (`Model::is_finite`). A search need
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
    pub(super) fn new(operations: &dyn Operations, spans: &[Span]) -> Timeline {
        let mut order: Vec<usize> = (0..spans.len()).collect();
        order.sort_by_key(|&at| spans[at].begin);
        let mut items = Vec::with_capacity(spans.len());
        let mut kinds = Vec::with_capacity(spans.len());
        let mut begins = Vec::with_capacity(spans.len());
        let mut ends = Vec::with_capacity(spans.len());
        let mut classes = Classes::new(operations);
        for position in order {
            let (operation, is_pure) = (spans[position], operations.is_pure(position));
            if operation.is_pending() {
                // A crashed operation that changes no state can be left out.
                if !is_pure {
                    begins.push((operation.begin, Event::Crash(classes.add(position))));
                }
                continue;
            }
            let (kind, input_number) = match is_pure {
                true => (Kind::Pure, u32::MAX),
                false if operations.is_blind(position) => {
                    (Kind::Blind, classes.inputs.of(position))
                }
                false => (Kind::Mutator, classes.inputs.of(position)),
            };
            begins.push((operation.begin, Event::Begin(items.len() as u32)));
            ends.push((operation.end, items.len() as u32));
            items.push(Item { position: position as u32, slot: 0, input_number, end: 0 });
            kinds.push(kind);
        }
        ends.sort_unstable();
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
struct Classes<'a> {
    operations: &'a dyn Operations,
    inputs: InputNumbers<'a>,
    numbers: InputNumbers<'a>,
    classes: Vec<Class>,
}

impl<'a> Classes<'a> {
    fn new(operations: &'a dyn Operations) -> Classes<'a> {
        Classes {
            operations,
            inputs: InputNumbers::new(operations),
            numbers: InputNumbers::with_outputs(operations),
            classes: Vec::new(),
        }
    }

    fn add(&mut self, position: usize) -> u32 {
        let (input_number, class) = (self.inputs.of(position), self.numbers.of(position));
        if class as usize == self.classes.len() {
            self.classes.push(Class {
                members: Vec::new(),
                input_number: (!self.operations.has_output(position)).then_some(input_number),
                is_blind: self.operations.is_blind(position),
                is_finite: self.operations.is_finite(position),
            });
        }
        self.classes[class as usize].members.push(position as u32);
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
