//! Checks whether a conflict on a counter proves that the whole history has no legal order.

use std::collections::BTreeMap;

use super::{Counter, CounterInput, CounterOutput};
use crate::Interval;
use crate::models::text::last_end;

type Operation = Interval<Counter>;

/// Whether `all` has no legal order if `conflict` has none, for conflicts in which reads only state
/// that the counter was *at most* some value. With `sign` −1 they state *at least*, and all
/// directions are reversed. O(n log conflict).
///
/// An add is an *up* if it increases the counter, and a *down* if it decreases it. The conflict may
/// contain
///
/// 1. adds, unchanged or with unknown end;
/// 2. one add that replaces several *ups*: it adds no more than their sum, and lasts from the first
///    of their beginnings to the last of their ends;
/// 3. one add that replaces several *downs*: it subtracts no less than they do together, begins
///    with the first of them, and has an unknown end;
/// 4. reads of *at most* the value that they saw, or a greater one;
/// 5. one read that sets the counter to the value that it saw: the *reach*.
///
/// Every *down* that began before the conflict's last end is in the conflict by 1 or 3; *ups* may
/// be missing. If there is a reach, there must be no add of 3; an add of 2 must end before the
/// reach begins, or begin after it ends; and a *down* that ended before the reach began may be
/// missing if all reads of 4 begin after the reach ended.
///
/// *Proof.* Take a legal order of `all`, cut at the conflict's last end. Put the add of 2 at the
/// place of the last add that it replaces, and that of 3 at the place of the first. Let the read of
/// 5 set the state to the value that it saw, which the state already is. Leave out everything else.
/// In this order, the state at each read of 4 is at most the original state. Without a reach, the
/// ups before the read add no more than originally, and the downs subtract no less. With a reach
/// before the read, the same holds for the operations between the two, because all adds that 2
/// replaces are on one side of the reach, and missing downs come before it. A reach after the read
/// does not matter. So each read of 4 finds at most the value that it states. ∎
pub(super) fn is_reduction(conflict: &[Operation], all: &[Operation], sign: i128) -> bool {
    let mut kept: BTreeMap<usize, &Operation> =
        conflict.iter().map(|operation| (operation.call, operation)).collect();
    if kept.len() != conflict.len() {
        return false;
    }
    let mut found =
        SpecialOperations { sign, ups: None, downs: None, reach: None, first_read: u64::MAX };
    // Operations of `all` that the conflict lacks, and adds that it replaces.
    let mut missing: Vec<&Operation> = Vec::new();
    for original in all {
        match kept.remove(&original.call) {
            None => missing.push(original),
            Some(form) => match found.record(form, original) {
                Some(true) => {}
                Some(false) => missing.push(original),
                None => return false,
            },
        }
    }
    kept.is_empty() && found.covers(&missing, last_end(conflict))
}

/// Special operations of a conflict, by their number in the list of [`is_reduction`]: `ups` is 2,
/// `downs` is 3, `reach` is 5.
struct SpecialOperations<'a> {
    sign: i128,
    ups: Option<&'a Operation>,
    downs: Option<&'a Operation>,
    reach: Option<&'a Operation>,
    /// Earliest beginning of a read that states a bound.
    first_read: u64,
}

impl<'a> SpecialOperations<'a> {
    /// Records an operation of the conflict. Returns true if it represents `original` alone, false
    /// if it replaces several adds, and `None` if the conflict must not contain it.
    fn record(&mut self, form: &'a Operation, original: &Operation) -> Option<bool> {
        let same = form.begin == original.begin && form.end == original.end;
        let seen = match original.output {
            Some(CounterOutput::Value(seen)) => Some(seen),
            _ => None,
        };
        match (&form.input, &original.input) {
            (CounterInput::Reach(value), CounterInput::Read) => {
                let holds = same && Some(*value) == seen && self.reach.is_none();
                self.reach = Some(form);
                holds.then_some(true)
            }
            (CounterInput::Read, CounterInput::Read) => {
                let holds = match (&form.output, seen) {
                    (None, _) => form.is_pending(),
                    (Some(CounterOutput::AtMost(most)), Some(seen)) => {
                        same && self.sign > 0 && seen <= *most
                    }
                    (Some(CounterOutput::AtLeast(least)), Some(seen)) => {
                        same && self.sign < 0 && seen >= *least
                    }
                    _ => false,
                };
                self.first_read = form.begin.min(self.first_read);
                (holds && form.begin == original.begin).then_some(true)
            }
            (CounterInput::Add(_), CounterInput::Add(_)) if form.is_weaker_form_of(original) => {
                Some(true)
            }
            (CounterInput::Add(sum), CounterInput::Add(_)) => {
                let up = self.sign * i128::from(*sum) > 0;
                let place = if up { &mut self.ups } else { &mut self.downs };
                let holds = place.is_none() && form.is_pending() != up;
                *place = Some(form);
                holds.then_some(false)
            }
            _ => None,
        }
    }

    /// Whether the conflict may lack or replace the adds in `missing`.
    fn covers(&self, missing: &[&Operation], until: u64) -> bool {
        if let (Some(reach), Some(ups)) = (self.reach, self.ups)
            && !(ups.precedes(reach) || reach.precedes(ups))
        {
            return false;
        }
        if self.reach.is_some() && self.downs.is_some() {
            return false;
        }
        let (mut up, mut down) = (0_i128, 0_i128);
        for operation in missing {
            let CounterInput::Add(more) = operation.input else { continue };
            let more = self.sign * i128::from(more);
            if more > 0 {
                let counted = self
                    .ups
                    .is_some_and(|ups| ups.begin <= operation.begin && operation.end <= ups.end);
                up += if counted { more } else { 0 };
            } else if more < 0 && operation.begin < until {
                let past = self
                    .reach
                    .is_some_and(|reach| operation.precedes(reach) && reach.end < self.first_read);
                let counted = self.downs.is_some_and(|downs| downs.begin <= operation.begin);
                if !past && !counted {
                    return false;
                }
                down += if counted { more } else { 0 };
            }
        }
        let sum = |form: Option<&Operation>| match form.map(|form| &form.input) {
            Some(CounterInput::Add(sum)) => self.sign * i128::from(*sum),
            _ => 0,
        };
        sum(self.ups) <= up && sum(self.downs) <= down
    }
}
