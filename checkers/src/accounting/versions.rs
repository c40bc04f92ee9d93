//! Versions of one key, and whether their order is known.

use tribunal_history::ValueId;

use super::key_calls::KeyCalls;

/// Version that cannot be compared with other versions of its key.
pub(crate) const NONE: u32 = u32::MAX;

/// A write of one key.
#[derive(Clone, Copy)]
pub(crate) struct Write {
    pub value: ValueId,
    /// Index into `KeyCalls::calls`.
    pub call: u32,
    pub failed: bool,
}

/// Version of a key in the result of a read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SeenVersion {
    /// The version with this number; 0 is the initial value.
    Version(u32),
    /// The order of the key's versions is unknown.
    Unordered,
    /// No write can have stored the value before the read ended.
    Nowhere,
}

/// All writes of one key: first those that did not fail, in order of invocation, then the failed
/// ones.
#[derive(Default)]
pub(crate) struct Key {
    pub writes: Vec<Write>,
    /// Number of writes that did not fail.
    possible: usize,
    unordered: bool,
}

impl Key {
    /// Sorts the writes and checks that their order is certain: each ended `ok` before the next was
    /// invoked, and all values differ. O(n log n).
    pub(crate) fn sort_writes(&mut self, key_calls: KeyCalls<'_>) {
        self.writes.sort_by_key(|write| write.failed);
        self.possible = self.writes.partition_point(|write| !write.failed);
        let possible = &self.writes[..self.possible];
        let end = |write: &Write| key_calls.calls[write.call as usize].completed;
        let begin = |write: &Write| key_calls.calls[write.call as usize].invoked;
        let overlap = possible.windows(2).any(|two| end(&two[0]) > begin(&two[1]));
        let written = possible.iter().map(|write| write.value);
        let mut values: Vec<ValueId> = written.chain([key_calls.first]).collect();
        values.sort_unstable();
        self.unordered = overlap || values.windows(2).any(|two| two[0] == two[1]);
    }

    /// Version that a read saw which returned `value` and ended at the event `ended`. `place` is
    /// the position in `writes` of the first write of `value`.
    pub(crate) fn version(
        &self,
        key_calls: KeyCalls<'_>,
        value: ValueId,
        place: Option<u32>,
        ended: u32,
    ) -> SeenVersion {
        if value == key_calls.first {
            return if self.unordered { SeenVersion::Unordered } else { SeenVersion::Version(0) };
        }
        match place {
            Some(place) if (place as usize) < self.possible => {
                let write = &self.writes[place as usize];
                if key_calls.calls[write.call as usize].invoked > ended {
                    SeenVersion::Nowhere
                } else if self.unordered {
                    SeenVersion::Unordered
                } else {
                    SeenVersion::Version(place + 1)
                }
            }
            _ => SeenVersion::Nowhere,
        }
    }

    /// Number of the last version.
    pub(crate) const fn last(&self) -> u32 {
        self.possible as u32
    }

    pub(crate) const fn is_unordered(&self) -> bool {
        self.unordered
    }
}
