//! Numbers of crashed operations that configurations have used, by class.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::Exhausted;
use super::index::Index;
use super::meter::Meter;

/// A table of multisets of classes, each stored once and numbered, because few different ones
/// occur. The empty multiset has the number [`CrashCounts::NONE`].
pub(super) struct CrashCounts {
    /// For each multiset, the index in `pairs` after its last pair.
    ends: Vec<u32>,
    /// Class in the high half, count in the low half; classes ascend within a multiset.
    pairs: Vec<u64>,
    index: Index,
    scratch: Vec<u64>,
}

impl CrashCounts {
    /// Number of the empty multiset.
    pub(super) const NONE: u32 = 0;

    /// A table that contains only [`CrashCounts::NONE`].
    pub(super) fn new() -> CrashCounts {
        CrashCounts { ends: vec![0], pairs: Vec::new(), index: Index::new(), scratch: Vec::new() }
    }

    /// Number of times that a multiset contains the class. Takes O(log classes) time.
    #[inline]
    pub(super) fn count(&self, multiset: u32, class: u32) -> u32 {
        let pairs = self.pairs(multiset);
        match pairs.binary_search_by_key(&class, |pair| (pair >> 32) as u32) {
            Ok(at) => pairs[at] as u32,
            Err(_) => 0,
        }
    }

    /// Whether the multiset `few` contains no class more often than `many`. Takes O(classes in
    /// both) time.
    pub(super) fn is_at_most(&self, few: u32, many: u32) -> bool {
        if few == many || few == CrashCounts::NONE {
            return true;
        }
        let mut many = self.pairs(many).iter();
        self.pairs(few).iter().all(|few| {
            many.find(|many| **many >> 32 >= *few >> 32)
                .is_some_and(|many| many >> 32 == few >> 32 && many >= few)
        })
    }

    /// Number of the multiset with one more `class`. Takes O(classes) time.
    pub(super) fn with(
        &mut self,
        multiset: u32,
        class: u32,
        meter: &mut Meter<'_>,
    ) -> Result<u32, Exhausted> {
        let mut more = std::mem::take(&mut self.scratch);
        more.clear();
        more.extend_from_slice(self.pairs(multiset));
        match more.binary_search_by_key(&class, |pair| (pair >> 32) as u32) {
            Ok(at) => more[at] += 1,
            Err(at) => more.insert(at, u64::from(class) << 32 | 1),
        }
        let number = self.number(&more, meter);
        self.scratch = more;
        number
    }

    fn number(&mut self, pairs: &[u64], meter: &mut Meter<'_>) -> Result<u32, Exhausted> {
        let hash = FixedState::with_seed(0x7573_6573).hash_one(pairs) as u32;
        if let Some(number) = self.index.find(hash, |number| self.pairs(number) == pairs) {
            return Ok(number);
        }
        let number = self.ends.len() as u32;
        if self.pairs.len() + pairs.len() > u32::MAX as usize {
            return Err(Exhausted::Bytes);
        }
        // Reserve first: if memory runs out here, other searches continue with this table, so the
        // lists and the index must stay consistent.
        meter.reserve(&mut self.pairs, pairs.len())?;
        meter.reserve(&mut self.ends, 1)?;
        self.index.insert(hash, number, meter)?;
        self.pairs.extend_from_slice(pairs);
        self.ends.push(self.pairs.len() as u32);
        Ok(number)
    }

    #[inline]
    fn pairs(&self, multiset: u32) -> &[u64] {
        let from = if multiset == 0 { 0 } else { self.ends[multiset as usize - 1] };
        &self.pairs[from as usize..self.ends[multiset as usize] as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Budget;

    #[test]
    fn equal_multisets_have_equal_numbers() {
        let budget = Budget::DEFAULT;
        let (mut meter, mut counts) = (Meter::new(&budget), CrashCounts::new());
        let mut of = |classes: &[u32]| {
            classes
                .iter()
                .fold(CrashCounts::NONE, |set, class| counts.with(set, *class, &mut meter).unwrap())
        };
        let (one, other) = (of(&[3, 1, 3]), of(&[1, 3, 3]));
        let (less, different) = (of(&[3, 1]), of(&[3, 3, 3]));
        assert_eq!(one, other);
        assert_eq!((counts.count(one, 3), counts.count(one, 1), counts.count(one, 2)), (2, 1, 0));
        assert!(counts.is_at_most(less, one) && !counts.is_at_most(one, less));
        assert!(!counts.is_at_most(different, one) && !counts.is_at_most(one, different));
        assert!(
            counts.is_at_most(CrashCounts::NONE, less)
                && !counts.is_at_most(less, CrashCounts::NONE)
        );
    }
}
