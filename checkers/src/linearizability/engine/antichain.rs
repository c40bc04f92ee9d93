//! Configurations that the just-in-time search need not visit again.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::Exhausted;
use super::configuration::{Configuration, Layout};
use super::crash_counts::CrashCounts;
use super::index::Index;
use super::meter::{Meter, bytes};

/// Entry that marks the end of a chain.
const END: u32 = u32::MAX;

/// Number of words in an entry before its marks.
const HEADER: usize = 1;

/// The visited configurations, without those that another one dominates.
///
/// Configurations with the same event, state and placed mutators form a *chain*. Within a chain, A
/// *dominates* B if A can imitate every continuation of B (**J4**; [`Layout`] defines the terms):
///
/// - A has placed every pure item that B has placed: an item that is not placed can only block A
///   later.
/// - A has absorbed every blind item that B has absorbed, and every blind item that only one of
///   them has placed. An absorbed item may still be placed, or skipped at its end.
/// - A has used no more crashed operations of any counted class.
pub(super) struct Antichain {
    layout: Layout,
    index: Index,
    /// For each chain: its first entry, its event and state, and the words of its mutators.
    chains: Vec<u64>,
    /// For each entry: the next entry in the low half of a word and the crashed operations used in
    /// the high half, then the remaining words of marks.
    entries: Vec<u64>,
    /// For each entry, whether a later one dominates it.
    replaced: Vec<bool>,
}

impl Antichain {
    pub(super) const fn new(layout: Layout) -> Antichain {
        Antichain {
            layout,
            index: Index::new(),
            chains: Vec::new(),
            entries: Vec::new(),
            replaced: Vec::new(),
        }
    }

    pub(super) fn clear(&mut self, meter: &mut Meter<'_>) {
        self.index.clear(meter);
        self.chains.clear();
        self.entries.clear();
        self.replaced.clear();
    }

    pub(super) const fn bytes(&self) -> usize {
        self.index.bytes() + bytes(&self.chains) + bytes(&self.entries) + bytes(&self.replaced)
    }

    /// Whether a later entry dominates this one.
    pub(super) fn is_replaced(&self, entry: u32) -> bool {
        self.replaced[entry as usize]
    }

    /// Adds a configuration and returns its entry; `None` if a visited configuration dominates it.
    pub(super) fn admit(
        &mut self,
        new: &Configuration,
        crash_counts: &CrashCounts,
        meter: &mut Meter<'_>,
    ) -> Result<Option<u32>, Exhausted> {
        let (key, rest) = new.marks.split_at(self.layout.mutators);
        let at = u64::from(new.head.event) << 32 | u64::from(new.head.state);
        let hash = FixedState::with_seed(0x616e_7469).hash_one((at, key)) as u32;
        let stride = 2 + self.layout.mutators;
        let is = |chain: u32| {
            let chain = &self.chains[chain as usize * stride..][..stride];
            chain[1] == at && chain[2..] == *key
        };
        let Some(chain) = self.index.find(hash, is) else {
            let chain = (self.chains.len() / stride) as u32;
            self.index.insert(hash, chain, meter)?;
            let entry = self.add(new.head.counted, END, rest, meter)?;
            meter.extend(&mut self.chains, &[u64::from(entry), at])?;
            meter.extend(&mut self.chains, key)?;
            return Ok(Some(entry));
        };
        let chain = chain as usize * stride;
        if !self.remove_dominated(chain, new.head.counted, rest, crash_counts, meter) {
            return Ok(None);
        }
        let first = self.chains[chain] as u32;
        let entry = self.add(new.head.counted, first, rest, meter)?;
        self.chains[chain] = u64::from(entry);
        Ok(Some(entry))
    }

    /// Removes from a chain the entries that the new configuration dominates. Returns false if an
    /// entry dominates the new one.
    fn remove_dominated(
        &mut self,
        chain: usize,
        counted: u32,
        marks: &[u64],
        crash_counts: &CrashCounts,
        meter: &mut Meter<'_>,
    ) -> bool {
        let (mut entry, mut before, mut compared) = (self.chains[chain] as u32, END, 0);
        while entry != END {
            compared += 1;
            let (next, old_counted, old_marks) = self.entry(entry);
            if self.dominates(old_marks, marks) && crash_counts.is_at_most(old_counted, counted) {
                meter.work(compared);
                return false;
            }
            if self.dominates(marks, old_marks) && crash_counts.is_at_most(counted, old_counted) {
                self.replaced[entry as usize] = true;
                match before {
                    END => self.chains[chain] = u64::from(next),
                    before => self.link(before, next),
                }
            } else {
                before = entry;
            }
            entry = next;
        }
        meter.work(compared);
        true
    }

    /// Whether a configuration dominates another one by the items that it has placed and absorbed.
    /// The crashed operations used are compared separately.
    fn dominates(&self, marks: &[u64], others: &[u64]) -> bool {
        let Layout { pure, blind, .. } = self.layout;
        let (mine, other) = (marks.split_at(pure), others.split_at(pure));
        if mine.0.iter().zip(other.0).any(|(mine, other)| other & !mine != 0) {
            return false;
        }
        let (placed, absorbed) = mine.1.split_at(blind);
        let (other_placed, other_absorbed) = other.1.split_at(blind);
        (0..blind).all(|word| {
            let differ = placed[word] ^ other_placed[word];
            (other_absorbed[word] | differ) & !absorbed[word] == 0
        })
    }

    fn stride(&self) -> usize {
        HEADER + self.layout.pure + 2 * self.layout.blind
    }

    /// Next entry, crashed operations used, and marks of an entry.
    fn entry(&self, entry: u32) -> (u32, u32, &[u64]) {
        let stride = self.stride();
        let words = &self.entries[entry as usize * stride..][..stride];
        (words[0] as u32, (words[0] >> 32) as u32, &words[HEADER..])
    }

    fn link(&mut self, entry: u32, next: u32) {
        let at = entry as usize * self.stride();
        self.entries[at] = self.entries[at] >> 32 << 32 | u64::from(next);
    }

    fn add(
        &mut self,
        counted: u32,
        next: u32,
        marks: &[u64],
        meter: &mut Meter<'_>,
    ) -> Result<u32, Exhausted> {
        let entry = self.replaced.len() as u32;
        if entry == END {
            return Err(Exhausted::Bytes);
        }
        meter.push(&mut self.replaced, false)?;
        meter.extend(&mut self.entries, &[u64::from(counted) << 32 | u64::from(next)])?;
        meter.extend(&mut self.entries, marks)?;
        Ok(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Budget;
    use crate::linearizability::engine::configuration::Head;

    const LAYOUT: Layout = Layout { mutators: 1, pure: 1, blind: 1 };

    struct Rig {
        antichain: Antichain,
        crash_counts: CrashCounts,
        meter: Meter<'static>,
    }

    impl Rig {
        fn new() -> Rig {
            static BUDGET: Budget<'static> = Budget::DEFAULT;
            let antichain = Antichain::new(LAYOUT);
            Rig { antichain, crash_counts: CrashCounts::new(), meter: Meter::new(&BUDGET) }
        }

        /// `marks` contains one word each of mutators, pure items, blind items placed and blind
        /// items absorbed.
        fn admit(&mut self, marks: [u64; 4], crashed: &[u32]) -> Option<u32> {
            let counted = crashed.iter().fold(CrashCounts::NONE, |set, class| {
                self.crash_counts.with(set, *class, &mut self.meter).unwrap()
            });
            let head = Head { event: 3, state: 7, counted, ..Head::default() };
            let new = Configuration { head, marks: marks.to_vec() };
            self.antichain.admit(&new, &self.crash_counts, &mut self.meter).unwrap()
        }
    }

    #[test]
    fn only_configurations_with_equal_mutators_are_compared() {
        let mut rig = Rig::new();
        assert!(rig.admit([1, 0, 0, 0], &[]).is_some());
        assert!(rig.admit([1, 0, 0, 0], &[]).is_none());
        assert!(rig.admit([3, 0, 0, 0], &[]).is_some());
        assert!(rig.admit([0, 0, 0, 0], &[]).is_some());
    }

    #[test]
    fn more_placed_pure_items_dominate_fewer() {
        let mut rig = Rig::new();
        let first = rig.admit([0, 0b01, 0, 0], &[]).unwrap();
        assert!(rig.admit([0, 0b00, 0, 0], &[]).is_none());
        assert!(rig.admit([0, 0b10, 0, 0], &[]).is_some());
        assert!(!rig.antichain.is_replaced(first));
        assert!(rig.admit([0, 0b11, 0, 0], &[]).is_some());
        assert!(
            rig.antichain.is_replaced(first),
            "the configuration with both items dominates those with one"
        );
        assert!(rig.admit([0, 0b10, 0, 0], &[]).is_none());
    }

    #[test]
    fn an_absorbed_item_dominates_a_placed_and_an_open_one() {
        let mut rig = Rig::new();
        let placed = rig.admit([0, 0, 1, 0], &[]).unwrap();
        let neither = rig.admit([0, 0, 0, 0], &[]).unwrap();
        assert!(!rig.antichain.is_replaced(placed) && !rig.antichain.is_replaced(neither));
        assert!(rig.admit([0, 0, 0, 1], &[]).is_some());
        assert!(rig.antichain.is_replaced(placed) && rig.antichain.is_replaced(neither));
        assert!(rig.admit([0, 0, 1, 0], &[]).is_none());
        assert!(rig.admit([0, 0, 0b10, 1], &[]).is_some(), "another blind item is placed");
    }

    #[test]
    fn fewer_crashed_operations_dominate_more() {
        let mut rig = Rig::new();
        let more = rig.admit([0; 4], &[1, 1, 2]).unwrap();
        assert!(rig.admit([0; 4], &[1, 1, 2, 2]).is_none());
        assert!(rig.admit([0; 4], &[3]).is_some());
        assert!(!rig.antichain.is_replaced(more));
        assert!(rig.admit([0, 1, 0, 0], &[1, 2]).is_some());
        assert!(rig.antichain.is_replaced(more));
    }

    /// Removing an entry changes the link of the entry before it, which shares a word with the
    /// number of crashed operations used.
    #[test]
    fn removing_an_entry_keeps_the_counts_of_its_neighbour() {
        let mut rig = Rig::new();
        let replaced = rig.admit([0; 4], &[1, 1]).unwrap();
        let kept = rig.admit([0; 4], &[3]).unwrap();
        assert!(rig.admit([0, 1, 0, 0], &[1]).is_some());
        assert!(rig.antichain.is_replaced(replaced) && !rig.antichain.is_replaced(kept));
        assert!(rig.admit([0; 4], &[2]).is_some(), "no entry used fewer");
        assert!(rig.admit([0; 4], &[3]).is_none());
        assert!(rig.admit([0; 4], &[1]).is_none());
    }
}
