//! Layout of the file that controller, tracers and stubs share. Positions count 64-bit words.
//!
//! There is no lock. The controller writes [`Settings`] to the unused one of two slots, then
//! increments the generation. A reader repeats only if the generation changed while it read.

pub(crate) mod clock;
pub(crate) mod files;
pub(crate) mod page;

use clock::Skew;

pub(crate) const FILE_NAME: &str = "control";
/// Value of the word [`FORMAT`].
pub(crate) const FORMAT_ID: u64 = u64::from_le_bytes(*b"tracer03");

/// Number of changes, as a futex. Its lowest bit selects the slot.
pub(crate) const GENERATION: usize = 0;
pub(crate) const FORMAT: usize = 1;
/// Fields of `Needs`, a word each.
pub(crate) const NEEDS: usize = 2;
/// Distance of each clock id from the clock that it follows, such as 37 s for `CLOCK_TAI`.
pub(crate) const SHIFTS: usize = 8;
pub(crate) const SLOTS: usize = 32;
pub(crate) const SLOT_WORDS: usize = 2 * SKEW_WORDS + 2;
pub(crate) const SKEW_WORDS: usize = 6;
/// Counter for each `Clock`.
pub(crate) const READINGS: usize = 64;
/// Highest monotonic reading. A slower rate is published a little after it begins, so the clock
/// would step back without this lower bound.
pub(crate) const LATEST: usize = 66;
pub(crate) const TRANSLATED: usize = 72;
/// Number of a hold in the upper half, and the sends since it began in the lower half.
pub(crate) const SENDS: usize = 73;
/// Number of the latest hold that caught a thread.
pub(crate) const HELD: usize = 74;
/// Number of starts of the node that have ended.
pub(crate) const START: usize = 75;
/// Number of entries that were added to the table of [`files`].
pub(crate) const FILES: usize = 76;
/// Counter for each `GapKind`.
pub(crate) const GAPS: usize = 80;

/// Everything that the controller changes during a run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Settings {
    /// Skew of each `Clock`.
    pub(crate) skews: [Skew; 2],
    /// Number of the current hold. Each arming and each release increments it.
    pub(crate) hold: u32,
    /// Number of the send to hold, from 1. 0 holds none.
    pub(crate) send: u32,
}

impl Settings {
    fn from_words(word: &dyn Fn(usize) -> i64) -> Self {
        let skew = |at| Skew {
            base: word(at),
            offset: word(at + 1),
            drift: word(at + 2),
            strobe_by: word(at + 3),
            strobe_period: word(at + 4),
            strobe_start: word(at + 5),
        };
        let (hold, send) = (word(2 * SKEW_WORDS) as u32, word(2 * SKEW_WORDS + 1) as u32);
        Self { skews: [skew(0), skew(SKEW_WORDS)], hold, send }
    }

    pub(crate) fn words(&self) -> Vec<i64> {
        let skews = self.skews.map(|it| {
            [it.base, it.offset, it.drift, it.strobe_by, it.strobe_period, it.strobe_start]
        });
        [skews.as_flattened(), &[self.hold.into(), self.send.into()]].concat()
    }
}

/// Position of the settings of a generation.
pub(crate) fn slot(generation: u32) -> usize {
    SLOTS + (generation & 1) as usize * SLOT_WORDS
}
