//! Steps as they are stored. A long history has millions, and reaching them takes most of a check.

use tribunal_history::ValueId;

use super::{Ending, Origin, Step};

/// Number of bits of the numbers of transactions and keys. A check refuses longer histories.
const NUMBER_BITS: u32 = 29;
const NUMBER_MASK: u32 = (1 << NUMBER_BITS) - 1;

/// [`Step`] in 12 bytes. Its small fields are in the highest bits of two numbers.
#[derive(Clone, Copy)]
pub(in crate::isolation) struct Packed {
    txn_and_origin: u32,
    key_and_kind: u32,
    value: ValueId,
}

impl Packed {
    #[inline(always)]
    pub(super) const fn of(step: Step) -> Packed {
        let kind = (step.ending as u32) << 1 | step.is_write as u32;
        Packed {
            txn_and_origin: (step.origin as u32) << NUMBER_BITS | step.txn,
            key_and_kind: kind << NUMBER_BITS | step.key,
            value: step.value,
        }
    }

    #[inline(always)]
    pub(in crate::isolation) const fn step(self) -> Step {
        let kind = self.key_and_kind >> NUMBER_BITS;
        Step {
            txn: self.txn_and_origin & NUMBER_MASK,
            key: self.key_and_kind & NUMBER_MASK,
            value: self.value,
            is_write: kind & 1 == 1,
            ending: match kind >> 1 {
                0 => Ending::Ok,
                1 => Ending::Info,
                _ => Ending::Fail,
            },
            origin: match self.txn_and_origin >> NUMBER_BITS {
                0 => Origin::Item,
                1 => Origin::Absence,
                2 => Origin::StrayRow,
                _ => Origin::Delete,
            },
        }
    }

    #[inline(always)]
    pub(super) const fn set_key(&mut self, key: u32) {
        self.key_and_kind = self.key_and_kind & !NUMBER_MASK | key;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_step_is_unpacked_unchanged() {
        for origin in [Origin::Item, Origin::Absence, Origin::StrayRow, Origin::Delete] {
            for ending in [Ending::Ok, Ending::Info, Ending::Fail] {
                for (is_write, txn, key) in [(true, 0, NUMBER_MASK), (false, NUMBER_MASK, 0)] {
                    let step = Step { txn, key, value: ValueId::NIL, is_write, ending, origin };
                    assert_eq!(format!("{:?}", Packed::of(step).step()), format!("{step:?}"));
                }
            }
        }
    }
}
