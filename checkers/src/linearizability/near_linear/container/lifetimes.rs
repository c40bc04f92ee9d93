//! Lifetime of each unique element: the operations that put it, returned it and took it.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::element_conflict::{ElementConflict, SEVERAL_AT_ONCE};
use super::slots::{FOREVER, Slots};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::models::container::{Container, ContainerInput, ContainerOutput, Discipline, Outcome};

/// Marks a missing operation.
pub(crate) const NONE: u32 = u32::MAX;

/// Operations and slots of one element. Operations are given by position. A *window* contains the
/// slots in which an operation may take effect, from the first to the last. Two facts of every
/// legal order make it smaller: the put took effect before an answer with the element ended, and no
/// answer took effect before the put began.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lifetime {
    /// The put.
    pub put: u32,
    /// First slot in which the put may take effect.
    pub put_first: u32,
    /// Last slot in which the put may take effect.
    pub put_last: u32,
    /// Operation that shows that the element was put by `put_last`.
    pub put_proof: u32,
    /// The take; [`NONE`] if no completed take removed the element.
    pub take: u32,
    /// First end of an operation that returned the element; [`FOREVER`] if there is none.
    pub seen_by: u32,
    /// Operation that ended at `seen_by`; [`NONE`] if there is none.
    pub first_observer: u32,
    /// Slot until which the element was certainly present: the last beginning of its put or of an
    /// operation that returned the element; [`FOREVER`] if no completed take removed the element.
    pub until: u32,
    /// Operation that began at `until`; [`NONE`] if no completed take removed the element.
    pub last_observer: u32,
    /// Last slot of the take; [`FOREVER`] if there is none.
    pub take_last: u32,
}

/// An operation that returned an element without removing it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peek {
    /// Number of the element.
    pub lifetime: u32,
    /// Position of the operation.
    pub operation: u32,
}

/// The operations of a container, grouped by element.
#[derive(Clone)]
pub(crate) struct Lifetimes<E> {
    /// Slots of all operations.
    pub slots: Slots,
    /// One lifetime for each element, in no particular order.
    pub lifetimes: Vec<Lifetime>,
    /// The elements, in the order of `lifetimes`.
    pub elements: Vec<E>,
    /// Completed peeks that returned an element.
    pub peeks: Vec<Peek>,
    /// Completed operations that found the container empty.
    pub empties: Vec<u32>,
    /// Crashed takes.
    pub crashed_takes: Vec<u32>,
}

impl<E: Copy> Lifetimes<E> {
    /// Groups `operations` by element. Takes expected O(n) time, plus the time of [`Slots::new`].
    ///
    /// Crashed puts of elements that no answer contains are left out, which keeps the verdict (rule
    /// N3 of the normal form). Crashed peeks are left out too.
    ///
    /// # Errors
    /// If elements are not unique, if a drain returned several elements at once, or if the
    /// operations on one element contradict each other.
    pub(crate) fn new<D: Discipline<Element = E>>(
        operations: &[Interval<Container<D>>],
    ) -> Result<Lifetimes<E>, Outcome<D>> {
        let mut reader = Reader::new(operations);
        reader.read_puts()?;
        for (position, operation) in (0..).zip(operations) {
            reader.read_answer(position, operation)?;
        }
        let Reader { slots, mut lifetimes, elements, mut peeks, empties, crashed_takes, .. } =
            reader;
        peeks.sort_unstable_by_key(|peek| slots.first[peek.operation as usize]);
        for lifetime in &mut lifetimes {
            if lifetime.seen_by < lifetime.put_last {
                (lifetime.put_last, lifetime.put_proof) =
                    (lifetime.seen_by, lifetime.first_observer);
            }
            if lifetime.take == NONE {
                (lifetime.until, lifetime.last_observer) = (FOREVER, NONE);
            } else if lifetime.until < lifetime.put_first {
                (lifetime.until, lifetime.last_observer) = (lifetime.put_first, lifetime.put);
            }
        }
        Ok(Lifetimes { slots, lifetimes, elements, peeks, empties, crashed_takes })
    }

    /// Copies the lifetimes for which `keeps` returns true, without crashed takes. Takes O(n) time.
    pub(crate) fn keeping(&self, keeps: impl Fn(&Lifetime) -> bool) -> Lifetimes<E> {
        let mut numbers = vec![NONE; self.lifetimes.len()];
        let (mut lifetimes, mut elements) = (Vec::new(), Vec::new());
        for (number, lifetime) in
            self.lifetimes.iter().enumerate().filter(|(_, lifetime)| keeps(lifetime))
        {
            numbers[number] = lifetimes.len() as u32;
            lifetimes.push(*lifetime);
            elements.push(self.elements[number]);
        }
        let peeks = self
            .peeks
            .iter()
            .map(|peek| Peek { lifetime: numbers[peek.lifetime as usize], ..*peek });
        let peeks: Vec<_> = peeks.filter(|peek| peek.lifetime != NONE).collect();
        let slots = self.slots.clone();
        Lifetimes {
            slots,
            lifetimes,
            elements,
            peeks,
            empties: self.empties.clone(),
            crashed_takes: Vec::new(),
        }
    }

    /// Copy in which elements without a completed take are certainly present only until they were
    /// last seen. Takes O(n) time.
    pub(crate) fn released(&self) -> Lifetimes<E> {
        let mut released = self.clone();
        for lifetime in released.lifetimes.iter_mut().filter(|lifetime| lifetime.take == NONE) {
            (lifetime.until, lifetime.last_observer) = (lifetime.put_first, lifetime.put);
        }
        for Peek { lifetime, operation } in &self.peeks {
            let (lifetime, first) = (
                &mut released.lifetimes[*lifetime as usize],
                self.slots.first[*operation as usize],
            );
            if lifetime.take == NONE && first >= lifetime.until {
                (lifetime.until, lifetime.last_observer) = (first, *operation);
            }
        }
        released
    }

    /// Groups the peeks by element. Returns the start of each element's range, and the list of
    /// peeks, which ascend by beginning within a range.
    pub(crate) fn peeks_by_element(&self) -> (Vec<u32>, Vec<u32>) {
        let mut starts = vec![0_u32; self.lifetimes.len() + 1];
        for peek in &self.peeks {
            starts[peek.lifetime as usize + 1] += 1;
        }
        for index in 1..starts.len() {
            starts[index] += starts[index - 1];
        }
        let mut next = starts.clone();
        let mut list = vec![NONE; self.peeks.len()];
        for peek in &self.peeks {
            let place = &mut next[peek.lifetime as usize];
            list[*place as usize] = peek.operation;
            *place += 1;
        }
        (starts, list)
    }
}

/// For each element with crashed puts: the first of them, and their number.
type Crashed<E> = HashMap<E, (u32, u32), FixedState>;

struct Reader<'a, D: Discipline> {
    operations: &'a [Interval<Container<D>>],
    slots: Slots,
    numbers: HashMap<D::Element, u32, FixedState>,
    crashed: Crashed<D::Element>,
    lifetimes: Vec<Lifetime>,
    elements: Vec<D::Element>,
    peeks: Vec<Peek>,
    empties: Vec<u32>,
    crashed_takes: Vec<u32>,
}

impl<'a, D: Discipline> Reader<'a, D> {
    fn new(operations: &'a [Interval<Container<D>>]) -> Self {
        let hasher = FixedState::with_seed(0x6c69_7665);
        Reader {
            operations,
            slots: Slots::new(operations),
            numbers: HashMap::with_capacity_and_hasher(operations.len() / 2, hasher),
            crashed: HashMap::with_hasher(FixedState::with_seed(0x6c69_7665)),
            lifetimes: Vec::with_capacity(operations.len() / 2),
            elements: Vec::with_capacity(operations.len() / 2),
            peeks: Vec::new(),
            empties: Vec::new(),
            crashed_takes: Vec::new(),
        }
    }

    fn read_puts(&mut self) -> Result<(), Outcome<D>> {
        for (position, operation) in (0..).zip(self.operations) {
            let ContainerInput::Put(element) = operation.input else { continue };
            if operation.is_pending() {
                self.crashed.entry(element).or_insert((position, 0)).1 += 1;
            } else if self.numbers.insert(element, self.lifetimes.len() as u32).is_some() {
                return Err(not_unique(position));
            } else {
                self.begin(element, position);
            }
        }
        Ok(())
    }

    fn begin(&mut self, element: D::Element, put: u32) {
        self.elements.push(element);
        self.lifetimes.push(Lifetime {
            put,
            put_first: self.slots.first[put as usize],
            put_last: self.slots.last[put as usize],
            put_proof: put,
            take: NONE,
            seen_by: FOREVER,
            first_observer: NONE,
            until: 0,
            last_observer: NONE,
            take_last: FOREVER,
        });
    }

    fn read_answer(
        &mut self,
        position: u32,
        operation: &Interval<Container<D>>,
    ) -> Result<(), Outcome<D>> {
        let takes = matches!(operation.input, ContainerInput::Take);
        match (&operation.input, &operation.output) {
            (ContainerInput::Put(_), _) | (ContainerInput::Peek, None) => {}
            (_, Some(output)) if output.is_empty() => self.empties.push(position),
            (_, Some(ContainerOutput::Got(Some(element)))) => {
                let lifetime = self.lifetime_of(*element, position)?;
                if !takes {
                    self.peeks.push(Peek { lifetime, operation: position });
                }
                self.record_answer(lifetime, position, takes)?;
            }
            (ContainerInput::Take, None) => self.crashed_takes.push(position),
            _ => {
                let obstacle = Obstacle::new(SEVERAL_AT_ONCE, Some(position as usize));
                return Err(Attempt::Inapplicable(obstacle));
            }
        }
        Ok(())
    }

    /// Lifetime of an element that `observer` returned.
    fn lifetime_of(&mut self, element: D::Element, observer: u32) -> Result<u32, Outcome<D>> {
        let crashed = self.crashed.get(&element).copied();
        if let Some(lifetime) = self.numbers.get(&element) {
            let put = self.lifetimes[*lifetime as usize].put;
            return match crashed {
                // The element was put by two operations, so it is unclear which put the answer
                // refers to.
                Some((other, _)) if other != put => Err(not_unique(other)),
                _ => Ok(*lifetime),
            };
        }
        let Some((put, count)) = crashed else {
            return Err(ElementConflict::of(vec![element], vec![observer]).outcome(self.operations));
        };
        if count > 1 {
            return Err(not_unique(put));
        }
        let lifetime = self.lifetimes.len() as u32;
        self.numbers.insert(element, lifetime);
        self.begin(element, put);
        Ok(lifetime)
    }

    /// Records that `observer` returned an element.
    fn record_answer(&mut self, number: u32, observer: u32, takes: bool) -> Result<(), Outcome<D>> {
        let (first, last) =
            (self.slots.first[observer as usize], self.slots.last[observer as usize]);
        let lifetime = &mut self.lifetimes[number as usize];
        let contradiction = |needed| {
            let elements = vec![self.elements[number as usize]];
            Err(ElementConflict::of(elements, needed).outcome(self.operations))
        };
        if last < lifetime.put_first {
            return contradiction(vec![observer]);
        }
        if last < lifetime.seen_by {
            (lifetime.seen_by, lifetime.first_observer) = (last, observer);
        }
        if first >= lifetime.until {
            (lifetime.until, lifetime.last_observer) = (first, observer);
        }
        if takes {
            if lifetime.take != NONE {
                return contradiction(vec![lifetime.put, lifetime.take, observer]);
            }
            (lifetime.take, lifetime.take_last) = (observer, last);
        }
        if lifetime.take_last < lifetime.until {
            return contradiction(vec![lifetime.put, lifetime.take, lifetime.last_observer]);
        }
        Ok(())
    }
}

fn not_unique<D: Discipline>(example: u32) -> Outcome<D> {
    let why = format!("values are not unique: several operations {} one", D::VOCABULARY.put);
    Attempt::Inapplicable(Obstacle::new(why, Some(example as usize)))
}
