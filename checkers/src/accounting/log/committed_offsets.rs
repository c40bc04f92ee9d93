//! Offsets that consumers commit, and that the log lists as committed.

use tribunal_history::Call;
use tribunal_history::collect::PushAll;
use tribunal_history::sorted::Sort;

use super::class::{Case, Class, Tallies};
use super::slots::Slots;
use super::steps::Steps;
use crate::accounting::key_calls::{is_fail, is_ok};
use crate::accounting::unknown_reason::UnknownReason;

const FORM: &str = "[[partition offset] …]";

/// Offset that a call commits or lists.
#[derive(Clone, Copy)]
pub(super) struct Committed {
    call: u32,
    partition: u32,
    offset: i64,
    is_listed: bool,
}

impl Steps<'_> {
    /// Reads a `commit`, or with `is_listed` a `committed`.
    pub(super) fn read_committed(
        &mut self,
        (number, call): (u32, &Call),
        is_listed: bool,
    ) -> Result<(), UnknownReason> {
        let list = if is_listed { call.result() } else { Some(call.argument) };
        let Some(list) = list.filter(|_| !is_fail(call)) else { return Ok(()) };
        let offsets = self.offsets_in(list).ok_or_else(|| match is_listed {
            true => self.key_calls.bad_result(call, FORM),
            false => self.key_calls.bad_argument(call, FORM),
        })?;
        for (name, offset) in offsets {
            let partition = self.partition(name)?;
            self.committed.push(Committed { call: number, partition, offset, is_listed });
        }
        Ok(())
    }
}

/// Counts the listed offsets from which a consumer would skip a message that nobody has committed,
/// and those that are older than an acknowledged commit. O(n log n).
pub(super) fn judge_committed(steps: &Steps<'_>, slots: &Slots, tallies: &mut Tallies) {
    let mut events = Vec::new();
    for it in &steps.committed {
        let call = steps.call(it.call);
        events.push((call.invoked, false, it));
        events.push_all(is_ok(call).then_some((call.completed, true, it)));
    }
    events.sort_on(|event| event.0);
    // For each partition, the highest commit that has begun and the highest acknowledged offset.
    let mut highest = vec![(None::<(i64, u32)>, i64::MIN); steps.partitions.len()];
    for (_, is_end, &Committed { call, partition, offset, is_listed }) in events {
        let (begun, acknowledged) = &mut highest[partition as usize];
        match (is_listed, is_end) {
            (false, false) => *begun = Some((offset, call)).max(*begun),
            (false, true) => *acknowledged = offset.max(*acknowledged),
            (true, false) if offset < *acknowledged => tallies.add(Class::CommittedBehind),
            (true, false) => {}
            (true, true) => {
                let next = begun.map_or(i64::MIN, |(offset, _)| offset.saturating_add(1));
                if let Some(slot) =
                    slots.first_from(partition, next).filter(|it| it.offset < offset)
                {
                    let case =
                        Case::Ahead { offset, commit: *begun, skipped: slot.sighting(steps) };
                    tallies.enter(Class::CommittedAhead, partition, call, case);
                }
            }
        }
    }
}
