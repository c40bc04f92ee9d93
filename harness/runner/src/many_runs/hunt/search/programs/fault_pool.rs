//! Faults from which the sequences of a live run are made, as the menu's nemeses draw them.

use tribunal_history::{FaultFamily, FaultSpec, Nanos, PlannedKind, Random};

use crate::many_runs::hunt::search::menu::Item;
use crate::many_runs::hunt::search::sequences::{Sequences, is_movable};

/// Time between two faults of a sample schedule.
const INTERVAL: Nanos = Nanos::from_secs(10);

pub(super) struct FaultPool {
    /// Their times and numbers mean nothing yet.
    samples: Vec<FaultSpec>,
    /// Groups that faults may harm, with their named processes.
    pub(super) groups: Vec<(String, u16, Vec<String>)>,
    /// Whether the user named the nemeses. Their faults then keep their kinds and targets.
    pub(super) is_given: bool,
}

impl FaultPool {
    pub(super) fn new(source: &mut Sequences<'_>, is_given: bool) -> FaultPool {
        let mut samples = Vec::new();
        for item in source.items.clone() {
            let count = if is_given || stands_for_family(item, &source.items) { 16 } else { 2 };
            let drawn = source.draw(item, INTERVAL, INTERVAL.times(count as u64));
            // Changes of members need the order and the waits of their nemeses.
            let family = Some(item.info.family).filter(|it| *it != FaultFamily::Membership);
            let is_wanted = |fault: &FaultSpec| is_movable(fault) && Some(fault.family()) == family;
            samples.extend(drawn.into_iter().filter(is_wanted).take(count));
        }
        let groups = source.test.system.fault_names(&source.test.plan).groups;
        FaultPool { samples, groups, is_given }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.samples.is_empty()
    }

    pub(super) fn has(&self, family: FaultFamily) -> bool {
        self.samples.iter().any(|it| it.family() == family)
    }

    /// A claim may cover only clocks that drift.
    pub(super) fn has_clock_jumps(&self) -> bool {
        self.samples.iter().any(|it| matches!(it.kind(), PlannedKind::ClockJump { .. }))
    }

    /// A fault of one of these families, or of any if the pool has none of them.
    ///
    /// # Panics
    /// If the pool is empty.
    pub(super) fn pick(&self, wanted: &[FaultFamily], random: &mut Random) -> FaultSpec {
        let families: Vec<_> = wanted.iter().filter(|it| self.has(**it)).collect();
        let family = random.pick(&families);
        let suits = |sample: &&FaultSpec| family.is_none_or(|it| **it == sample.family());
        let samples: Vec<&FaultSpec> = self.samples.iter().filter(suits).collect();
        (*random.pick(&samples).expect("invariant: the pool has a fault")).clone()
    }
}

/// Whether a nemesis is the first of its family, which draws the family's common faults.
pub(super) fn stands_for_family(item: &Item, items: &[&Item]) -> bool {
    items
        .iter()
        .find(|it| it.info.family == item.info.family)
        .is_some_and(|it| it.name == item.name)
}
