//! Tracer's view of the shared file.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::SeqCst;

use super::clock::{Clock, MONOTONIC_IDS, Skew, WALL_IDS};
use super::files::{self, Entry};
use super::{FILE_NAME, FORMAT, FORMAT_ID, GAPS, GENERATION, HELD, LATEST, NEEDS, READINGS};
use super::{FILES, SENDS, SHIFTS, START, Settings, TRANSLATED, slot};
use crate::Needs;
use crate::gap::GapKind;
use crate::sys::{Mapping, PAGE};

pub(crate) struct Page {
    pub(crate) path: PathBuf,
    pub(crate) file: File,
    pub(crate) needs: Needs,
    mapping: Mapping,
}

/// Clock id of the kernel, which follows `clock` at the distance `shift`.
#[derive(Clone, Copy)]
pub(crate) struct Source {
    pub(crate) clock: Clock,
    shift: i64,
}

impl Source {
    pub(crate) fn host_now(self) -> i64 {
        self.clock.host_now().saturating_add(self.shift)
    }

    pub(crate) fn node_now(self, skew: &Skew) -> i64 {
        skew.node_time(self.clock.host_now()).saturating_add(self.shift)
    }

    /// Translates a deadline. The result is positive, because 0 would disarm a timer.
    pub(crate) fn host_deadline(self, skew: &Skew, deadline: i64) -> i64 {
        let host = skew.host_deadline(deadline.saturating_sub(self.shift), self.clock.host_now());
        host.saturating_add(self.shift).max(1)
    }
}

impl Page {
    pub(crate) fn open(folder: &Path) -> io::Result<Self> {
        let path = std::path::absolute(folder.join(FILE_NAME))?;
        let file = File::options().read(true).write(true).open(&path)?;
        let mapping = Mapping::new(&file)?;
        let word = |at: usize| mapping.words()[at].load(SeqCst);
        if file.metadata()?.len() < PAGE as u64 || word(FORMAT) != FORMAT_ID {
            return Err(io::Error::other("it is damaged, or from another version"));
        }
        let needs = Needs::from_flags(std::array::from_fn(|it| word(NEEDS + it) != 0));
        Ok(Self { path, file, needs, mapping })
    }

    fn word(&self, at: usize) -> i64 {
        self.mapping.words()[at].load(SeqCst) as i64
    }

    fn increment(&self, at: usize) {
        self.mapping.words()[at].fetch_add(1, SeqCst);
    }

    pub(crate) fn generation(&self) -> u32 {
        self.word(GENERATION) as u32
    }

    /// Waits for a change after `generation`. May return early.
    pub(crate) fn wait(&self, generation: u32) {
        self.mapping.wait(generation);
    }

    pub(crate) fn settings(&self) -> Settings {
        loop {
            let generation = self.generation();
            let settings = Settings::from_words(&|at| self.word(slot(generation) + at));
            if generation == self.generation() {
                return settings;
            }
        }
    }

    pub(crate) fn skew(&self, clock: Clock) -> Skew {
        self.settings().skews[clock as usize]
    }

    /// `None` for clocks that stay true, such as those of processor time.
    pub(crate) fn source(&self, id: i32) -> Option<Source> {
        let bit = 1_u32.checked_shl(id as u32).filter(|it| it & (WALL_IDS | MONOTONIC_IDS) != 0)?;
        let clock = if bit & WALL_IDS != 0 { Clock::Wall } else { Clock::Monotonic };
        Some(Source { clock, shift: self.word(SHIFTS + id as usize) })
    }

    /// Reads a clock for the node, as the stub does.
    pub(crate) fn serve(&self, Source { clock, shift }: Source) -> i64 {
        let mut time = self.skew(clock).node_time(clock.host_now());
        if clock == Clock::Monotonic {
            time = self.raise_monotonic(time);
        }
        self.increment(READINGS + clock as usize);
        time.saturating_add(shift).max(0)
    }

    /// Makes the monotonic clock show at least `time` from now on. Returns its lower bound.
    pub(crate) fn raise_monotonic(&self, time: i64) -> i64 {
        time.max(self.mapping.words()[LATEST].fetch_max(time as u64, SeqCst) as i64)
    }

    /// Node's monotonic time at the end of a `duration` that begins at the host's time `now`.
    pub(crate) fn monotonic_after(&self, skew: &Skew, now: i64, duration: i64) -> i64 {
        skew.node_time(now).max(self.word(LATEST)).saturating_add(duration)
    }

    pub(crate) fn set_readings(&self, clock: Clock, count: u64) {
        self.mapping.words()[READINGS + clock as usize].store(count, SeqCst);
    }

    pub(crate) fn count_translation(&self) {
        self.increment(TRANSLATED);
    }

    pub(crate) fn count_gap(&self, kind: GapKind) {
        self.increment(GAPS + kind as usize);
    }

    /// Number of this start of the node, from 0.
    pub(crate) fn start(&self) -> u64 {
        self.word(START) as u64
    }

    /// Whether the node has written a file outside its data directory.
    pub(crate) fn has_files(&self) -> bool {
        self.word(FILES) != 0
    }

    pub(crate) fn files(&self) -> Vec<Entry> {
        files::read(&self.file, self.word(FILES) as u64)
    }

    /// Reserves the index of a new entry.
    pub(crate) fn add_file(&self) -> usize {
        files::index_after(self.mapping.words()[FILES].fetch_add(1, SeqCst))
    }

    /// Counts a send among those of all tracers of the node. Returns whether it is the one to hold.
    pub(crate) fn count_send(&self, settings: &Settings) -> bool {
        let (words, start) = (self.mapping.words(), u64::from(settings.hold) << 32);
        let last = start + u64::from(settings.send);
        let next = |old: u64| (old < last).then(|| old.max(start) + 1);
        let is_last =
            words[SENDS].try_update(SeqCst, SeqCst, next).ok().and_then(next) == Some(last);
        if is_last {
            words[HELD].fetch_max(settings.hold.into(), SeqCst);
        }
        is_last
    }

    /// Whether the current hold still waits for its send.
    pub(crate) fn awaits_send(&self, settings: &Settings) -> bool {
        self.needs.sends && settings.send != 0 && self.word(HELD) != i64::from(settings.hold)
    }
}
