//! Registers that a transaction read and wrote.

use std::collections::BTreeMap;

use tribunal_history::{Call, Function, ValueId};

use crate::accounting::index::Index;
use crate::accounting::key_calls::KeyCalls;
use crate::accounting::unknown_reason::UnknownReason;
use crate::micro_operation::{Micro, answer_all};

const STEPS_FORM: &str = "steps [\"r\" k v] and [\"w\" k v]";

/// Registers of a transaction by their numbers in an [`Index`], each with a value.
pub(super) struct Transaction {
    /// Last value that the transaction wrote to each register, sorted by register.
    pub writes: Vec<(u32, ValueId)>,
    /// Values that the transaction wrote and then replaced.
    pub replaced: Vec<(u32, ValueId)>,
    /// Values that the transaction read, except its own latest write to the register, sorted by
    /// register. Empty if the transaction did not end `ok`.
    pub reads: Vec<(u32, ValueId)>,
    /// First read that missed the transaction's own write: the register, the value written and the
    /// value read.
    pub missed: Option<(u32, ValueId, ValueId)>,
}

impl Transaction {
    /// Reads the steps of a call. O(n log n) for n steps.
    ///
    /// # Errors
    /// If the call is no transaction of reads and writes, if its result has other steps than its
    /// argument, or if the index is full.
    pub(super) fn read(
        key_calls: KeyCalls<'_>,
        call: &Call,
        registers: &mut Index,
    ) -> Result<Transaction, UnknownReason> {
        if call.function != Function::Txn {
            return Err(key_calls.unsupported(call, "transaction").into());
        }
        let values = key_calls.values();
        let mut shown = Micro::of_registers(call.argument, values)
            .ok_or_else(|| key_calls.bad_argument(call, STEPS_FORM))?;
        if let Some(result) = call.result() {
            let answered = Micro::of_registers(result, values).filter(|it| answer_all(it, &shown));
            shown = answered.ok_or_else(|| key_calls.bad_result(call, STEPS_FORM))?;
        }
        let mut writes = BTreeMap::new();
        let (mut replaced, mut reads, mut missed) = (Vec::new(), Vec::new(), None);
        for micro @ Micro { key, value, .. } in shown {
            let register = registers.number(key)? as u32;
            if micro.writes() {
                replaced.extend(writes.insert(register, value).map(|earlier| (register, earlier)));
            } else if call.result().is_some() && writes.get(&register) != Some(&value) {
                reads.push((register, value));
                missed = missed.or(writes.get(&register).map(|own| (register, *own, value)));
            }
        }
        reads.sort_unstable();
        reads.dedup();
        Ok(Transaction { writes: writes.into_iter().collect(), replaced, reads, missed })
    }

    /// Approximate memory of the transaction in bytes.
    pub(super) const fn bytes(&self) -> u64 {
        let values = self.writes.capacity() + self.replaced.capacity() + self.reads.capacity();
        (size_of::<Transaction>() + values * size_of::<(u32, ValueId)>()) as u64
    }
}
