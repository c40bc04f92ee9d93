//! Judges sets from which no element is removed: do the reads show one growing set?
//!
//! Each read must contain all elements of every smaller read. So the sizes order the reads, and
//! the reads order the additions. The algorithm then places every operation at the earliest moment
//! that these constraints allow.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::models::Data;
use crate::models::set::reductions::projected;
use crate::models::set::{Set, SetInput, SetOutput, output_fits, saw};

type Operation<V> = Interval<Set<V>>;

/// Marks a missing operation or class.
const NONE: u32 = u32::MAX;

/// Judges a set from which no element is removed and to which each element is added once. Takes O(n
/// log n + m log m) time, where m is the total size of all reads.
///
/// In every legal order the set only grows, so the reads are ordered by size, and each contains the
/// elements of the one before it. This determines for every element which reads come before its
/// addition and which after. An operation that found the element missing (such as `contains`) comes
/// before the addition, and one that found it present comes after. These constraints and real time
/// are sufficient: each operation takes effect at its beginning, or together with the latest
/// operation that must precede it. If an operation had ended before that moment, the constraints
/// contain a cycle. ∎
///
/// An element that no read shows is added after all reads. If its addition crashed and no operation
/// found the element, the addition is left out.
///
/// A cycle needs at most two elements, because between an older and a newer one there is a read
/// that shows only the older. So a conflict has at most five operations: the two ends of the cycle,
/// the additions of the two elements, and this read.
pub(crate) fn attempt<V: Data>(_: &Set<V>, operations: &[Operation<V>]) -> Attempt<Set<V>> {
    let elements = match Elements::of(operations) {
        Ok(elements) => elements,
        Err(obstacle) => return Attempt::Inapplicable(obstacle),
    };
    let mut chain = Chain::of(operations);
    if let Err(conflict) = chain.find_classes(operations, &elements) {
        return Attempt::Impossible(conflict);
    }
    Schedule::new(operations, &elements, &chain).run()
}

/// Numbers of the elements, and for each element the operation that adds it.
struct Elements<'a, V> {
    numbers: HashMap<&'a V, u32, FixedState>,
    adds: Vec<u32>,
}

impl<'a, V: Data> Elements<'a, V> {
    fn of(operations: &'a [Operation<V>]) -> Result<Self, Obstacle> {
        let numbers = HashMap::with_hasher(FixedState::with_seed(0x6772_6f77));
        let mut found = Elements { numbers, adds: Vec::new() };
        for (position, operation) in operations.iter().enumerate() {
            let obstacle = |why: &str| Err(Obstacle::new(why, Some(position)));
            if !output_fits(&operation.input, operation.output.as_ref()) {
                return obstacle("an answer does not fit its operation");
            }
            let seen = saw(&operation.input, operation.output.as_ref());
            match (&operation.input, seen) {
                (SetInput::Remove(_), Some((_, false))) | (SetInput::Contains(_), _) => {}
                (SetInput::Remove(_), _) => return obstacle("elements are removed"),
                (SetInput::Add(element), None | Some((_, false))) => {
                    let number = found.number(element);
                    if std::mem::replace(&mut found.adds[number as usize], position as u32) != NONE
                    {
                        return obstacle("an element is added more than once");
                    }
                }
                (SetInput::Add(_) | SetInput::Read, _) => {}
            }
            if let Some(element) = operation.input.element() {
                found.number(element);
            }
        }
        Ok(found)
    }

    fn number(&mut self, element: &'a V) -> u32 {
        let next = self.adds.len() as u32;
        let number = *self.numbers.entry(element).or_insert(next);
        if number == next {
            self.adds.push(NONE);
        }
        number
    }

    fn find(&self, element: &V) -> Option<u32> {
        self.numbers.get(element).copied().filter(|number| self.adds[*number as usize] != NONE)
    }
}

/// The completed reads in order of size. Reads of equal size form a *class*; they must contain the
/// same elements.
struct Chain {
    /// Completed reads, grouped by class.
    reads: Vec<u32>,
    /// Start of each class in `reads`, followed by the number of reads.
    starts: Vec<u32>,
    /// For each element, the first class that contains it.
    first: Vec<u32>,
}

impl Chain {
    fn of<V: Data>(operations: &[Operation<V>]) -> Chain {
        let mut reads: Vec<u32> = (0..operations.len() as u32)
            .filter(|at| shown(&operations[*at as usize]).is_some())
            .collect();
        let size = |at: &u32| shown(&operations[*at as usize]).map_or(0, |shown| shown.len());
        reads.sort_by_key(size);
        let mut starts: Vec<u32> = Vec::new();
        for (index, at) in reads.iter().enumerate() {
            if index == 0 || size(at) != size(&reads[index - 1]) {
                starts.push(index as u32);
            }
        }
        starts.push(reads.len() as u32);
        Chain { reads, starts, first: Vec::new() }
    }

    fn classes(&self) -> usize {
        self.starts.len() - 1
    }

    fn class(&self, class: usize) -> &[u32] {
        &self.reads[self.starts[class] as usize..self.starts[class + 1] as usize]
    }

    /// Finds the first class of each element. Fails with a conflict if a read lacks an element of a
    /// smaller read, or contains an element that no operation adds.
    fn find_classes<V: Data>(
        &mut self,
        operations: &[Operation<V>],
        elements: &Elements<'_, V>,
    ) -> Result<(), Vec<Operation<V>>> {
        self.first = vec![NONE; elements.adds.len()];
        let mut stamps = vec![0_u32; elements.adds.len()];
        let mut previous: Option<u32> = None;
        let (mut stamp, mut size) = (1, 0);
        for class in 0..self.classes() {
            let range = self.starts[class] as usize..self.starts[class + 1] as usize;
            for index in range {
                let at = self.reads[index];
                let shows = shown(&operations[at as usize]).into_iter().flatten();
                let (mut kept, mut len) = (0, 0);
                for element in shows {
                    let Some(number) = elements.find(element) else {
                        let only = |other: &V| other == element;
                        return Err(vec![projected(&operations[at as usize], only)]);
                    };
                    kept += usize::from(stamps[number as usize] == stamp);
                    stamps[number as usize] = stamp + 1;
                    let first = &mut self.first[number as usize];
                    *first = (class as u32).min(*first);
                    len += 1;
                }
                if let Some(previous) = previous
                    && kept < size
                {
                    return Err(diverging(operations, elements, previous, at));
                }
                (previous, stamp, size) = (Some(at), stamp + 1, len);
            }
        }
        Ok(())
    }
}

/// Elements that a completed read returned.
const fn shown<V: Data>(operation: &Operation<V>) -> Option<&std::collections::BTreeSet<V>> {
    match &operation.output {
        Some(SetOutput::Elements(shown)) => Some(shown),
        _ => None,
    }
}

/// Conflict of two reads, each with an element that the other one lacks.
fn diverging<V: Data>(
    operations: &[Operation<V>],
    elements: &Elements<'_, V>,
    one: u32,
    other: u32,
) -> Vec<Operation<V>> {
    let pair = (shown(&operations[one as usize]), shown(&operations[other as usize]));
    let (Some(left), Some(right)) = pair else { return Vec::new() };
    let only: Vec<&V> =
        left.difference(right).take(1).chain(right.difference(left).take(1)).collect();
    conflict(operations, elements, &only, &[one, other])
}

/// Conflict of these operations and the additions of the elements in `only`; its reads contain no
/// other elements.
fn conflict<V: Data>(
    operations: &[Operation<V>],
    elements: &Elements<'_, V>,
    only: &[&V],
    members: &[u32],
) -> Vec<Operation<V>> {
    let adds = only.iter().filter_map(|element| elements.find(element));
    let adds = adds.map(|number| elements.adds[number as usize]);
    let mut positions: Vec<u32> = members.iter().copied().chain(adds).collect();
    positions.sort_unstable();
    positions.dedup();
    positions
        .into_iter()
        .map(|at| projected(&operations[at as usize], |element| only.contains(&element)))
        .collect()
}

/// Earliest moment at which an operation can take effect, and the operation that began at that
/// moment.
type Moment = (u64, u32);

/// Places every operation at the earliest moment that the constraints allow.
struct Schedule<'a, V: Data> {
    operations: &'a [Operation<V>],
    elements: &'a Elements<'a, V>,
    chain: &'a Chain,
    /// For each element, the last beginning of an operation that found it missing.
    missing: Vec<Moment>,
    /// For each element, whether an operation other than a read found it present.
    found: Vec<bool>,
    /// Moment of each element's addition; `None` if the addition is left out.
    added: Vec<Option<Moment>>,
    /// Moment, rank within the moment, and position of each operation placed.
    points: Vec<(u64, u32, u32)>,
    /// First operation found that had ended before its moment, and the operation that began at that
    /// moment.
    late: Option<(u32, u32)>,
}

impl<'a, V: Data> Schedule<'a, V> {
    fn new(
        operations: &'a [Operation<V>],
        elements: &'a Elements<'a, V>,
        chain: &'a Chain,
    ) -> Self {
        Schedule {
            operations,
            elements,
            chain,
            missing: vec![(0, NONE); elements.adds.len()],
            found: vec![false; elements.adds.len()],
            added: vec![None; elements.adds.len()],
            points: Vec::with_capacity(operations.len()),
            late: None,
        }
    }

    fn run(mut self) -> Attempt<Set<V>> {
        if let Some(conflict) = self.record_observations() {
            return Attempt::Impossible(conflict);
        }
        let mut by_class: Vec<Vec<u32>> = vec![Vec::new(); self.chain.classes() + 1];
        for number in 0..self.elements.adds.len() as u32 {
            let class = self.chain.first[number as usize];
            let class = if class == NONE { self.chain.classes() } else { class as usize };
            by_class[class].push(number);
        }
        let mut base: Moment = (0, NONE);
        for (class, numbers) in by_class.iter().enumerate() {
            let mut latest = base;
            for number in numbers {
                latest = latest.max(self.add(*number, class, base));
            }
            if class < self.chain.classes() {
                for at in self.chain.class(class) {
                    let moment = self.place(*at, latest, 4 * class as u32 + 2);
                    base = base.max(moment);
                }
            }
        }
        self.place_observers();
        match self.late {
            Some((late, cause)) => Attempt::Impossible(self.contradiction(late, cause)),
            None => {
                self.points.sort_unstable();
                Attempt::Legal(self.points.iter().map(|(.., at)| *at as usize).collect::<Vec<_>>())
            }
        }
    }

    /// Records which operations found an element present or missing, apart from reads of the whole
    /// set. Returns a conflict if an element was found that no operation adds.
    fn record_observations(&mut self) -> Option<Vec<Operation<V>>> {
        for (position, operation) in self.operations.iter().enumerate() {
            let Some((element, there, false)) = self.observation(operation) else { continue };
            let number = self.elements.numbers[element] as usize;
            if there && self.elements.adds[number] == NONE {
                return Some(vec![operation.clone()]);
            }
            if there {
                self.found[number] = true;
            } else {
                let observation = (operation.begin, position as u32);
                self.missing[number] = observation.max(self.missing[number]);
            }
        }
        None
    }

    /// Element that an operation refers to, whether it was present, and whether the operation adds
    /// it.
    fn observation<'b>(&self, operation: &'b Operation<V>) -> Option<(&'b V, bool, bool)> {
        let (element, there) = saw(&operation.input, operation.output.as_ref())?;
        let is_add = matches!(operation.input, SetInput::Add(_)) && !there;
        Some((element, there, is_add))
    }

    /// Places the addition of an element after `base`. A crashed addition that no operation needs
    /// is left out.
    fn add(&mut self, number: u32, class: usize, base: Moment) -> Moment {
        let add = self.elements.adds[number as usize];
        let needed = self.found[number as usize] || class < self.chain.classes();
        if add == NONE || self.operations[add as usize].is_pending() && !needed {
            return base;
        }
        let after = base.max(self.missing[number as usize]);
        let moment = self.place(add, after, 4 * class as u32 + 1);
        self.added[number as usize] = Some(moment);
        moment
    }

    /// Places an operation at its beginning or at `after`, whichever is later.
    fn place(&mut self, at: u32, after: Moment, rank: u32) -> Moment {
        let operation = &self.operations[at as usize];
        let moment = after.max((operation.begin, at));
        if operation.end < moment.0 && self.late.is_none() {
            self.late = Some((at, moment.1));
        }
        self.points.push((moment.0, rank, at));
        moment
    }

    fn place_observers(&mut self) {
        let operations = self.operations;
        for (position, operation) in operations.iter().enumerate() {
            let Some((element, there, false)) = self.observation(operation) else { continue };
            let number = self.elements.numbers[element] as usize;
            let class = (self.chain.first[number] as usize).min(self.chain.classes()) as u32;
            let after = self.added[number].filter(|_| there).unwrap_or((0, NONE));
            self.place(position as u32, after, 4 * class + if there { 3 } else { 0 });
        }
    }

    /// Conflict of an operation `late` that ended before `cause` began, but must come after it. Of
    /// the reads between the two, one is enough: the smallest one with the element of `cause`,
    /// which lacks the element of `late`.
    fn contradiction(&self, late: u32, cause: u32) -> Vec<Operation<V>> {
        let operation = |at: u32| &self.operations[at as usize];
        let mut members = vec![late, cause];
        let mut only: Vec<&V> = Vec::new();
        match (operation(late).input.element(), operation(cause).input.element()) {
            (None, None) => {
                if let (Some(more), Some(less)) = (shown(operation(late)), shown(operation(cause)))
                {
                    only.extend(more.difference(less).next());
                }
            }
            (Some(element), None) | (None, Some(element)) => only.push(element),
            (Some(one), Some(other)) if one == other => only.push(one),
            (Some(newer), Some(older)) => {
                only.extend([newer, older]);
                let class = self.elements.find(older).map(|at| self.chain.first[at as usize]);
                let read = class.filter(|class| *class != NONE);
                members.extend(read.map(|class| self.chain.class(class as usize)[0]));
            }
        }
        conflict(self.operations, self.elements, &only, &members)
    }
}
