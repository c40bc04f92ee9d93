//! Transactions of the long-fork workload: one write, or reads of several keys.

use tribunal_history::{Call, Function, ValueId, Values};

use super::key_calls::{KeyCalls, is_ok};
use super::unknown_reason::UnknownReason;
use crate::micro_operation::{Access, Micro};

/// Effect of a transaction.
pub(crate) enum Transaction {
    /// Writes one value to one key.
    Write { key: ValueId, value: ValueId },
    /// Pairs of key and value that the transaction read, sorted by the ids of the keys, each key
    /// once.
    Read(Vec<(ValueId, ValueId)>),
    /// Reads that did not end `ok`, so the values are unknown.
    Unread,
}

const MICROS_FORM: &str = "one write [\"w\" k v], or reads [\"r\" k v] of different keys";

impl Transaction {
    /// Whether the call has the form of [`Transaction::Write`].
    pub(crate) fn is_write(call: &Call, values: &Values) -> bool {
        let micros = Micro::of_registers(call.argument, values).unwrap_or_default();
        matches!(call.function, Function::Write | Function::Txn)
            && matches!(micros[..], [Micro { access: Access::Write, value, .. }] if !value.is_nil())
    }

    /// Reads the micro-operations of a call. O(n log n).
    ///
    /// # Errors
    /// If the micro-operations are neither one write nor reads of different keys.
    pub(crate) fn read(key_calls: KeyCalls<'_>, call: &Call) -> Result<Transaction, UnknownReason> {
        let values = key_calls.values();
        if !matches!(call.function, Function::Read | Function::Write | Function::Txn) {
            return Err(key_calls.unsupported(call, "long-fork transaction").into());
        }
        let malformed = || UnknownReason::from(key_calls.bad_argument(call, MICROS_FORM));
        let mut asked = Micro::of_registers(call.argument, values).ok_or_else(malformed)?;
        match asked[..] {
            [] => return Err(malformed()),
            [Micro { access: Access::Write, key, value }] if !value.is_nil() => {
                return Ok(Transaction::Write { key, value });
            }
            _ if asked.iter().any(|one| one.writes()) => return Err(malformed()),
            _ => {}
        }
        if !is_ok(call) {
            return Ok(Transaction::Unread);
        }
        let malformed = || UnknownReason::from(key_calls.bad_result(call, MICROS_FORM));
        let answered = key_calls.result_list(call, MICROS_FORM)?;
        let seen: Option<Vec<Micro>> =
            answered.iter().map(|one| Micro::of_register(*one, values)).collect();
        let mut seen = seen.ok_or_else(malformed)?;
        seen.sort_by_key(|one| one.key);
        asked.sort_by_key(|one| one.key);
        let same = seen.iter().map(|one| one.key).eq(asked.iter().map(|one| one.key));
        let twice = seen.windows(2).any(|two| two[0].key == two[1].key);
        if !same || twice || seen.iter().any(|one| one.writes()) {
            return Err(malformed());
        }
        Ok(Transaction::Read(seen.into_iter().map(|one| (one.key, one.value)).collect::<Vec<_>>()))
    }
}
