//! Summary of the futexes' queues, from which the shortcut knows how many threads a call wakes.

use nix::unistd::Pid;

use super::layout::{ADDRESS_BITS, FUTEX_FACTOR, FUTEX_HASH_BITS, FUTEXES};
use super::set_words;
use crate::supervisor::calls::FutexKey;

pub(in crate::supervisor) struct Waiters {
    /// For each hash, the number of waiting threads and the exclusive or of their keys.
    by_hash: Vec<(u32, u64)>,
    /// Its addresses differ between runs, so their hashes must not decide whether others stop.
    controller: Option<Pid>,
}

impl Waiters {
    pub(in crate::supervisor) fn new(controller: Option<Pid>) -> Waiters {
        Waiters { by_hash: vec![(0, 0); 1 << FUTEX_HASH_BITS], controller }
    }

    /// Upper bits of the keys of a process; `None` if the summary leaves it out.
    pub(super) fn salt(&self, process: Pid) -> Option<u64> {
        let id = process.as_raw() as u64;
        let fits = id >> (u64::BITS - ADDRESS_BITS) == 0;
        (fits && self.controller != Some(process)).then_some(id << ADDRESS_BITS)
    }

    /// Notes that one thread has joined a queue, or left it.
    pub(in crate::supervisor) fn note(&mut self, futex: FutexKey, has_joined: bool) {
        let FutexKey::Private(process, address) = futex else { return };
        let Some(key) = self.salt(process).map(|salt| salt | address) else { return };
        let hash = key.wrapping_mul(FUTEX_FACTOR) >> (u64::BITS - FUTEX_HASH_BITS);
        let (count, keys) = &mut self.by_hash[hash as usize];
        (*count, *keys) = (if has_joined { *count + 1 } else { *count - 1 }, *keys ^ key);
        set_words(FUTEXES + 8 * hash, [if *count > 1 { u64::MAX } else { *keys }]);
    }
}
