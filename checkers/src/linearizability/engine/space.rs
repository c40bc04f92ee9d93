//! The rules of the just-in-time search: which steps lead from a configuration to the next.
//!
//! # Terms
//!
//! An *item* is an operation with an end. A *class* consists of crashed operations with equal
//! inputs and equal known answers. An operation is *pure* if it changes no state. It is *blind* if
//! it is legal in every state and always leaves the same state, as a write does. Any other
//! operation is a *mutator*. The model gives these hints, and a wrong hint gives a wrong verdict.
//! `checkers/tests/linearizability/hints.rs` compares the hints of every model with its `step`.
//!
//! A *configuration* consists of the events passed, a state, the open items placed, and the number
//! of operations used of each class. A *step* places an item, uses a crashed operation, or passes
//! an event. A *continuation* is a legal sequence of steps to the end of the history. A
//! configuration is *good* if it has one, and its *distance* is the length of the shortest.
//!
//! A rule that leaves out steps is exact if every good configuration keeps a step to a good one at
//! a smaller distance. A rule that leaves out configurations is exact if each good one has a
//! substitute at the same or a smaller distance. The search then reaches the end if and only if a
//! legal order exists. The proofs use only distances, so the rules can be combined.
//!
//! # Rules
//!
//! **J0, just in time** (Lowe 2017, §4). The search places operations only at the end of an item
//! that is not placed yet, and only a sequence that ends with this item. *Proof.* In a legal order,
//! delay each operation to the next such end at which it, or an operation after it, is needed. The
//! order stays the same, and no operation moves past its end. ∎
//!
//! **J1, pure at once.** A pure item is placed as soon as it is legal. *Proof.* Move it to the
//! front of a continuation. It is legal there and changes no state, and the rest is one step
//! shorter. ∎
//!
//! **J2, absorption.** When a blind operation x is placed, every other open blind item that is not
//! placed becomes *absorbed*. At its end, an absorbed item may be skipped as if it had been placed.
//! Until then it may still be placed. *Proof.* The item may stand just before x: it is open then,
//! it is legal in every state, and x leaves the same state after it. ∎ The order that the search
//! returns puts it before the last blind operation that absorbed it.
//!
//! **J2a.** If no pure item was placed since the blind operation x, no other blind operation y is
//! placed directly after x. *Proof.* Place y without x. It leaves the same state, and absorbs x if
//! x is an item. So every continuation after x and y is also one after y alone, which takes a step
//! less. ∎ This step also replaces the one that is left out in the configurations that this one
//! dominates (J4).
//!
//! **J3, classes.** The operations of a class are used in the order of their beginnings, so the
//! search only counts them. *Proof.* An order stays legal if two of them are exchanged so that the
//! earlier one comes first. ∎ A crashed operation that does not change the current state is used
//! only if it is blind, because it may then absorb items.
//!
//! **J3a.** A crashed operation c is not used if an open item x with the same input is legal and
//! leaves the same state as c. *Proof.* In a continuation that begins with c, put x in its place.
//! Put c where x was: c has no end to keep, and is legal wherever x is. If x was skipped or not
//! reached, leave c out. The continuation is not longer. ∎ Equal inputs alone are not enough,
//! because a crashed acquire of a fenced lock may have got a lower token than x.
//!
//! **J4, dominance.** A configuration B is left out if the search has one, A, that dominates it, as
//! `antichain.rs` defines. *Proof.* A imitates B step by step. It can use every crashed operation
//! that B uses, and place every item that B places, except that it skips a pure item which it has
//! placed already. If B has placed a blind item and A has not, A has absorbed it and skips it at
//! its end. If B places a blind item later, A places it then. ∎
//!
//! **J5, refinement.** Some classes are not counted at first. `refinement.rs` has the rule and its
//! proof.
//!
//! **J6, equal items.** Of open items with equal input and answer, only the one that ends first is
//! placed. For blind items, equal inputs are enough. *Proof.* If a continuation places one with a
//! later end now, exchange the two. Both are open now, and the one with the later end can stand
//! where the other stood. If the other was skipped or stayed open, so can this one. ∎
//!
//! **J7, look-ahead.** A configuration is left out if an open item is *doomed*: it is illegal and
//! no operation is left for which `may_enable` holds, or `is_lost` holds and no operation is left
//! for which `may_recover` holds. An operation is *left* if it is open and not placed, begins
//! before the item ends, or crashed earlier. *Proof.* The item can become legal only if some
//! operation leads from a state in which it is illegal, or lost, to one in which it is not. ∎ For
//! example, a read of a text is lost while this text does not begin with the current one. Only a
//! write can recover it.
//!
//! **J8, a stretch.** If the search is stuck, the operations near that point are searched alone.
//! `nearby.rs` has the rule and its proof.

use super::configuration::{Configuration, slots};
use super::crash_counts::CrashCounts;
use super::lookahead::Lookahead;
use super::meter::Meter;
use super::states::States;
use super::timeline::{Event, Item, Timeline};
use super::trail::{Step, Trail};
use super::window::Window;
use super::{Aim, Exhausted, is_recorded};
use crate::linearizability::operations::{Operations, Span};

/// A step that may come next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Candidate {
    /// Skips the item that ends: it was absorbed, so it took effect before the last blind operation
    /// (**J2**).
    Skip,
    /// Places an open item.
    Place(u32),
    /// Uses a crashed operation of this class.
    Crash(u32),
}

/// The open items that are tried first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Preference {
    /// The item that ends next.
    Target,
    /// The item that began first.
    Oldest,
}

/// The furthest configuration that overuses no class.
pub(super) struct Furthest {
    /// First event that the configuration has not passed.
    pub event: u32,
    settled: u32,
    crashed: u32,
    /// Steps that lead to the configuration; empty unless [`Space::records_order`].
    pub steps: Vec<Step>,
}

/// A history with its rules, budget and tables. All searches of a race share it.
pub(super) struct Space<'a> {
    pub operations: &'a dyn Operations,
    pub spans: Vec<Span>,
    pub timeline: Timeline,
    pub meter: Meter<'a>,
    pub aim: Aim,
    pub crash_counts: CrashCounts,
    /// For each class, whether its crashed operations are counted (**J5**). A class that is not
    /// counted may be used any number of times.
    pub counted: Vec<bool>,
    /// Whether the running search counts all classes, regardless of `counted`.
    pub is_exact: bool,
    /// Whether look-ahead leaves out doomed configurations (**J7**).
    pub looks_ahead: bool,
    lookahead: Lookahead,
    /// Number of events after which a search has succeeded.
    pub goal: u32,
    /// Furthest configuration found so far that overuses no class.
    pub furthest: Option<Furthest>,
    states: Box<dyn States + 'a>,
    /// Buffer for the items that may be placed.
    placeable: Vec<u32>,
}

impl<'a> Space<'a> {
    pub(super) fn new(
        operations: &'a dyn Operations,
        spans: Vec<Span>,
        timeline: Timeline,
        meter: Meter<'a>,
        aim: Aim,
    ) -> Space<'a> {
        Space {
            operations,
            spans,
            counted: timeline.classes.iter().map(|class| !class.is_finite).collect(),
            goal: timeline.events.len() as u32,
            lookahead: Lookahead::new(operations, &timeline),
            looks_ahead: true,
            timeline,
            meter,
            aim,
            crash_counts: CrashCounts::new(),
            is_exact: false,
            furthest: None,
            states: operations.states(),
            placeable: Vec::new(),
        }
    }

    /// Whether the search keeps the steps of its furthest configuration.
    pub(super) fn records_order(&self) -> bool {
        self.aim == Aim::Order && is_recorded(self.spans.len())
    }

    /// Configuration before the first event.
    pub(super) fn start(&mut self) -> Result<Configuration, Exhausted> {
        let mut start = Configuration::default();
        start.marks.resize(self.timeline.layout.words(), 0);
        start.head.state = self.states.initial(&mut self.meter)?;
        Ok(start)
    }

    /// **J0**, **J1**: moves to the next end of an item that was not placed, or with `every_end` to
    /// the next end of any item. Returns the item, or `None` at the goal. Places the pure items
    /// that begin on the way and are legal.
    pub(super) fn walk(
        &mut self,
        now: &mut Configuration,
        trail: &mut impl Trail,
        every_end: bool,
    ) -> Result<Option<u32>, Exhausted> {
        while now.head.event < self.goal {
            match self.timeline.events[now.head.event as usize] {
                Event::Begin(item) => {
                    let slot = self.timeline.items[item as usize].slot;
                    if self.timeline.is_pure(slot) && self.is_legal(now, item) {
                        now.place(slot);
                        now.head.tip =
                            trail.add(now.head.tip, Step::place(item), &mut self.meter)?;
                    }
                }
                Event::End(item) => {
                    let slot = self.timeline.items[item as usize].slot;
                    if every_end || !now.is_placed(slot) {
                        return Ok(Some(item));
                    }
                    self.pass(now, item);
                    continue;
                }
                Event::Crash(_) => {}
            }
            now.head.event += 1;
        }
        Ok(None)
    }

    /// Moves past the end of an item that was placed.
    #[inline]
    pub(super) fn pass(&self, now: &mut Configuration, item: u32) {
        let slot = self.timeline.items[item as usize].slot;
        now.lift(slot);
        if self.timeline.is_blind(slot) {
            now.unabsorb(slot, self.timeline.layout);
        }
        now.head.is_unobserved = false;
        now.head.event += 1;
    }

    /// Stores a configuration if it is the furthest so far that overuses no class: the one at the
    /// latest end, then with the most items placed or absorbed, then with the fewest crashed
    /// operations.
    pub(super) fn record_progress(&mut self, now: &Configuration, trail: &impl Trail) {
        if now.head.is_overused {
            return;
        }
        let (event, crashed) = (now.head.event, now.head.crashed);
        let settled = now.settled();
        if self.furthest.as_ref().is_some_and(|best| {
            let further = best.event.cmp(&event).then(best.settled.cmp(&settled));
            further.then(crashed.cmp(&best.crashed)).is_ge()
        }) {
            return;
        }
        let steps = match self.records_order() {
            true => self.steps(now, trail),
            false => Vec::new(),
        };
        self.furthest = Some(Furthest { event, settled, crashed, steps });
    }

    /// Steps that lead to a configuration. Absorbed items that are still open are added as skipped.
    fn steps(&self, now: &Configuration, trail: &impl Trail) -> Vec<Step> {
        let mut steps = trail.steps(now.head.tip);
        let layout = self.timeline.layout;
        let mut window = Window::new(&self.timeline);
        window.seek(&self.timeline, now.head.event);
        for word in layout.blind_words() {
            for slot in slots(word, now.marks[word + layout.blind]) {
                steps.push(Step::absorb(window.holder(slot)));
            }
        }
        steps
    }

    /// **J7**: end of an open item that cannot become legal before it ends; `None` if there is no
    /// such item. The item is either illegal in this state, and no operation that may enable it is
    /// open or begins in time; or lost in this state, and no operation that may recover it is open
    /// or begins in time.
    pub(super) fn doomed_end(&mut self, now: &Configuration, window: &Window) -> Option<u32> {
        if !self.looks_ahead {
            return None;
        }
        let layout = self.timeline.layout;
        let mut looked = 0;
        let mut wanted = (0..layout.mutators + layout.pure)
            .flat_map(|word| slots(word, window.open_slots(word) & !now.marks[word]))
            .map(|slot| window.holder(slot));
        let doomed = wanted.find(|item| {
            let lookahead = (&self.lookahead.enabled, &self.lookahead.recovered);
            let enabled = lookahead.0[*item as usize] < now.head.event;
            let recovered = lookahead.1[*item as usize] < now.head.event;
            // Items that end at the goal or later need not be legal.
            if !enabled && !recovered || self.timeline.items[*item as usize].end >= self.goal {
                return false;
            }
            looked += 1;
            let (state, wanted) = (now.head.state, self.position(*item));
            let may_enable = |maker| self.operations.may_enable(maker, wanted);
            let may_recover = |maker| self.operations.may_recover(maker, wanted);
            recovered
                && self.states.is_lost(state, wanted)
                && !self.has_helper(now, window, may_recover)
                || enabled
                    && !self.has_helper(now, window, may_enable)
                    && !self.states.is_legal(state, wanted)
        });
        self.meter.work(looked);
        doomed.map(|item| self.timeline.items[item as usize].end)
    }

    /// Whether `can_help` returns true for an open item that may change the state and was not
    /// placed.
    fn has_helper(
        &self,
        now: &Configuration,
        window: &Window,
        can_help: impl Fn(usize) -> bool,
    ) -> bool {
        let layout = self.timeline.layout;
        (0..layout.mutators).chain(layout.blind_words()).any(|word| {
            slots(word, window.open_slots(word) & !now.marks[word])
                .any(|slot| can_help(self.position(window.holder(slot))))
        })
    }

    /// Candidate to try before all others, if it can be chosen without listing the others.
    ///
    /// If `target` was absorbed, this candidate skips it, unless an open pure item may become legal
    /// after `target`.
    pub(super) fn opening(
        &self,
        now: &Configuration,
        target: u32,
        preference: Preference,
        window: &Window,
    ) -> Option<Candidate> {
        let slot = self.timeline.items[target as usize].slot;
        let is_blind = self.timeline.is_blind(slot);
        let is_redundant = now.head.is_unobserved && is_blind;
        let may_be_placed = !self.timeline.is_pure(slot) && !is_redundant;
        if is_blind && now.is_absorbed(slot, self.timeline.layout) {
            let is_awaited = may_be_placed
                && self.timeline.layout.pure_words().any(|word| {
                    slots(word, window.open_slots(word) & !now.marks[word]).any(|slot| {
                        let wanted = self.position(window.holder(slot));
                        self.operations.may_enable(self.position(target), wanted)
                    })
                });
            return Some(if is_awaited { Candidate::Place(target) } else { Candidate::Skip });
        }
        (may_be_placed && preference == Preference::Target).then_some(Candidate::Place(target))
    }

    /// Adds the other steps that may come next before `target` ends; the best one is last. Crashed
    /// operations are tried after items, and overused classes after the others.
    pub(super) fn candidates(
        &mut self,
        now: &Configuration,
        target: u32,
        preference: Preference,
        window: &Window,
        into: &mut Vec<Candidate>,
    ) -> Result<(), Exhausted> {
        let opening = self.opening(now, target, preference, window);
        self.list_placeable(now, window);
        for is_overused in [true, false] {
            for class in (0..self.timeline.classes.len() as u32).rev() {
                let (begun, used) =
                    (window.begun(class), self.crash_counts.count(now.head.used, class));
                if begun > 0
                    && is_overused == (used >= begun)
                    && self.may_crash(now, class, is_overused)
                {
                    self.meter.push(into, Candidate::Crash(class))?;
                }
            }
        }
        self.meter.work(self.timeline.classes.len() + self.placeable.len());
        let before = into.len();
        for item in self.placeable.iter().rev().map(|item| Candidate::Place(*item)) {
            if Some(item) != opening {
                self.meter.push(into, item)?;
            }
        }
        // Skipping `target` and placing it are different steps, so `target` may still be in the
        // list. Move it to the end, because it is the best of the candidates left.
        let is_target = |candidate: &Candidate| *candidate == Candidate::Place(target);
        if preference == Preference::Target
            && let Some(at) = into[before..].iter().position(is_target)
        {
            into[before + at..].rotate_left(1);
        }
        let slot = self.timeline.items[target as usize].slot;
        if opening == Some(Candidate::Place(target))
            && self.timeline.is_blind(slot)
            && now.is_absorbed(slot, self.timeline.layout)
        {
            self.meter.push(into, Candidate::Skip)?;
        }
        Ok(())
    }

    /// **J6**: lists the open items that may be placed, oldest first. Of items with equal input and
    /// answer, only the one that ends first is listed.
    fn list_placeable(&mut self, now: &Configuration, window: &Window) {
        let (layout, items) = (self.timeline.layout, &self.timeline.items);
        let blind = if now.head.is_unobserved { 0..0 } else { layout.blind_words() };
        let placeable = &mut self.placeable;
        placeable.clear();
        for word in (0..layout.mutators).chain(blind) {
            let open = window.open_slots(word) & !now.marks[word];
            placeable.extend(slots(word, open).map(|slot| window.holder(slot)));
        }
        placeable.sort_by_key(|item| {
            let Item { input_number, end, .. } = items[*item as usize];
            (input_number, end)
        });
        let (mut kept, mut group) = (0, 0);
        for at in 0..placeable.len() {
            let item = &items[placeable[at] as usize];
            if kept > 0 && items[placeable[kept - 1] as usize].input_number != item.input_number {
                group = kept;
            }
            let is_alike = |other: &u32| {
                let other = items[*other as usize].position as usize;
                self.timeline.is_blind(item.slot)
                    || self.operations.have_equal_outputs(other, item.position as usize)
            };
            if !placeable[group..kept].iter().any(is_alike) {
                placeable[kept] = placeable[at];
                kept += 1;
            }
        }
        placeable.truncate(kept);
        placeable.sort_unstable();
    }

    /// **J2**, **J3a**, **J5**: whether the search must try a crashed operation of this class. It
    /// need not if an open item with the same input has the same effect.
    fn may_crash(&self, now: &Configuration, number: u32, is_overused: bool) -> bool {
        let class = &self.timeline.classes[number as usize];
        if is_overused && self.is_counted(number) || now.head.is_unobserved && class.is_blind {
            return false;
        }
        !self.placeable.iter().any(|item| {
            Some(self.timeline.items[*item as usize].input_number) == class.input_number
                && (class.is_blind
                    || self.states.replaces_crashed(now.head.state, self.position(*item)))
        })
    }

    /// Whether an item is legal in the state of this configuration.
    #[inline]
    fn is_legal(&self, now: &Configuration, item: u32) -> bool {
        self.states.is_legal(now.head.state, self.position(item))
    }

    /// Applies a step to a configuration and places the pure items that are legal after it. Returns
    /// false if the step is not legal or has no effect; the configuration is then invalid.
    pub(super) fn apply(
        &mut self,
        now: &mut Configuration,
        candidate: Candidate,
        target: u32,
        window: &Window,
        trail: &mut impl Trail,
    ) -> Result<bool, Exhausted> {
        let before = now.head.state;
        let (step, is_blind) = match candidate {
            Candidate::Skip => {
                now.place(self.timeline.items[target as usize].slot);
                let step = Step::absorb(target);
                now.head.tip = trail.add(now.head.tip, step, &mut self.meter)?;
                return Ok(true);
            }
            Candidate::Place(item) => {
                let Some(state) = self.after(before, self.position(item))? else {
                    return Ok(false);
                };
                now.head.state = state;
                let slot = self.timeline.items[item as usize].slot;
                now.place(slot);
                (Step::place(item), self.timeline.is_blind(slot))
            }
            Candidate::Crash(number) => {
                let class = &self.timeline.classes[number as usize];
                let is_blind = class.is_blind;
                let Some(state) = self.after(before, class.members[0] as usize)? else {
                    return Ok(false);
                };
                if state == before && !is_blind {
                    return Ok(false);
                }
                now.head.state = state;
                self.use_crashed(now, number, window.begun(number))?;
                (Step::crash(number), is_blind)
            }
        };
        now.head.tip = trail.add(now.head.tip, step, &mut self.meter)?;
        if is_blind {
            self.absorb(now, window);
        }
        let is_observed = now.head.state != before && self.place_pure(now, window, trail)?;
        now.head.is_unobserved = is_blind && !is_observed;
        Ok(true)
    }

    #[inline]
    fn position(&self, item: u32) -> usize {
        self.timeline.items[item as usize].position as usize
    }

    /// State after an operation; `None` if the operation is not legal.
    fn after(&mut self, state: u32, position: usize) -> Result<Option<u32>, Exhausted> {
        self.meter.work(1);
        self.states.after(state, position, &mut self.meter)
    }

    fn is_counted(&self, class: u32) -> bool {
        self.is_exact || self.counted[class as usize]
    }

    /// **J3**: counts a crashed operation.
    fn use_crashed(
        &mut self,
        now: &mut Configuration,
        class: u32,
        begun: u32,
    ) -> Result<(), Exhausted> {
        let is_counted = self.is_counted(class);
        let head = &mut now.head;
        let used = self.crash_counts.count(head.used, class);
        head.crashed += 1;
        head.is_overused |= used >= begun;
        if is_counted {
            head.counted = self.crash_counts.with(head.counted, class, &mut self.meter)?;
        }
        // A higher count than the number of members makes no difference.
        if used < self.timeline.classes[class as usize].members.len() as u32 {
            head.used = self.crash_counts.with(head.used, class, &mut self.meter)?;
        }
        Ok(())
    }

    /// **J2**: marks every open blind item that is not placed as absorbed, because it may have
    /// taken effect just before this blind step.
    fn absorb(&self, now: &mut Configuration, window: &Window) {
        let layout = self.timeline.layout;
        for word in layout.blind_words() {
            // This overwrites the old marks, so an item that was absorbed and then placed no longer
            // counts as absorbed.
            now.marks[word + layout.blind] = window.open_slots(word) & !now.marks[word];
        }
    }

    /// **J1**: places the open pure items that are legal; returns whether there were any.
    fn place_pure(
        &mut self,
        now: &mut Configuration,
        window: &Window,
        trail: &mut impl Trail,
    ) -> Result<bool, Exhausted> {
        let mut is_observed = false;
        for word in self.timeline.layout.pure_words() {
            for slot in slots(word, window.open_slots(word) & !now.marks[word]) {
                let item = window.holder(slot);
                if self.is_legal(now, item) {
                    is_observed = true;
                    now.place(slot);
                    now.head.tip = trail.add(now.head.tip, Step::place(item), &mut self.meter)?;
                }
            }
        }
        Ok(is_observed)
    }
}
