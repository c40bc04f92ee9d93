//! Faults from which the sequences of a live run are made, as the menu's nemeses draw them.

use tribunal_history::{FaultAim, FaultFamily, Nanos, PlannedFault, PlannedKind, Random};
use tribunal_nemesis::is_of_both_clocks;

use crate::hunt::search::menu::Item;
use crate::hunt::search::sequences::Sequences;

/// Time between two faults of a sample schedule.
const INTERVAL: Nanos = Nanos::from_secs(10);

/// A fault whose time and number mean nothing yet.
#[derive(Clone)]
pub(super) struct Sample {
    pub(super) fault: PlannedFault,
    pub(super) aim: FaultAim,
    /// The same change of the other clock.
    pub(super) twin: Option<PlannedKind>,
}

pub(super) struct Stock {
    samples: Vec<Sample>,
    /// Groups that faults may harm, with their named processes.
    pub(super) groups: Vec<(String, u16, Vec<String>)>,
    /// Whether the user named the nemeses. Their faults then keep their kinds and targets.
    pub(super) is_given: bool,
}

impl Stock {
    pub(super) fn new(source: &mut Sequences<'_>, is_given: bool) -> Stock {
        let mut samples = Vec::<Sample>::new();
        for item in source.items.clone() {
            let count = if is_given || stands_for_family(item, &source.items) { 16 } else { 2 };
            let most = samples.len() + count;
            for step in source.generate(item, INTERVAL, INTERVAL.times(count as u64)) {
                // Changes of members need the order and the waits of their nemeses.
                let is_wanted = step.is_movable()
                    && step.fault.family != FaultFamily::Membership
                    && step.fault.family == item.info.family;
                let (is_full, fault, aim) = (samples.len() == most, step.fault, step.aim);
                match samples.last_mut() {
                    Some(last) if is_of_both_clocks(&last.fault, &fault) => {
                        last.twin = Some(fault.kind);
                    }
                    _ if is_full => break,
                    _ if is_wanted => {
                        samples.push(Sample { fault, aim: aim.recorded(), twin: None })
                    }
                    _ => {}
                }
            }
        }
        let groups = source.test.system.fault_names(&source.test.plan).groups;
        Stock { samples, groups, is_given }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.samples.is_empty()
    }

    pub(super) fn has(&self, family: FaultFamily) -> bool {
        self.samples.iter().any(|it| it.fault.family == family)
    }

    /// A claim may cover only clocks that drift.
    pub(super) fn has_clock_jumps(&self) -> bool {
        self.samples.iter().any(|it| matches!(it.fault.kind, PlannedKind::ClockJump { .. }))
    }

    /// A fault of one of these families, or of any if the stock has none of them.
    ///
    /// # Panics
    /// If the stock is empty.
    pub(super) fn pick(&self, wanted: &[FaultFamily], random: &mut Random) -> Sample {
        let families: Vec<_> = wanted.iter().filter(|it| self.has(**it)).collect();
        let family = random.pick(&families);
        let suits = |sample: &&Sample| family.is_none_or(|it| **it == sample.fault.family);
        let samples: Vec<&Sample> = self.samples.iter().filter(suits).collect();
        (*random.pick(&samples).expect("invariant: the stock has a fault")).clone()
    }
}

/// Whether a nemesis is the first of its family, which draws the family's common faults.
pub(super) fn stands_for_family(item: &Item, items: &[&Item]) -> bool {
    items
        .iter()
        .find(|it| it.info.family == item.info.family)
        .is_some_and(|it| it.name == item.name)
}
