//! Summary of the futexes' queues, from which the shortcut knows how many threads a call wakes.

use nix::unistd::Pid;

use super::layout::{ADDRESS_BITS, FUTEX_FACTOR, FUTEX_HASH_BITS, FUTEXES};
use super::set_words;
use crate::supervisor::calls::FutexKey;

/// For each hash, the number of waiting threads and the exclusive or of their keys.
pub(in crate::supervisor) struct Waiters(Vec<(u32, u64)>);

impl Default for Waiters {
    fn default() -> Waiters {
        Waiters(vec![(0, 0); 1 << FUTEX_HASH_BITS])
    }
}

/// Upper bits of the keys of a process; `None` if its id has too many.
pub(super) fn salt(process: Pid) -> Option<u64> {
    let id = process.as_raw() as u64;
    (id >> (u64::BITS - ADDRESS_BITS) == 0).then_some(id << ADDRESS_BITS)
}

impl Waiters {
    /// Notes that one thread has joined a queue, or left it.
    pub(in crate::supervisor) fn note(&mut self, futex: FutexKey, has_joined: bool) {
        let FutexKey::Private(process, address) = futex else { return };
        let Some(key) = salt(process).map(|salt| salt | address) else { return };
        let hash = key.wrapping_mul(FUTEX_FACTOR) >> (u64::BITS - FUTEX_HASH_BITS);
        let (count, keys) = &mut self.0[hash as usize];
        (*count, *keys) = (if has_joined { *count + 1 } else { *count - 1 }, *keys ^ key);
        set_words(FUTEXES + 8 * hash, [if *count > 1 { u64::MAX } else { *keys }]);
    }
}
