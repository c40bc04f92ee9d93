//! Page from which programs read their clocks without a system call. One page serves all hosts,
//! because only one thread runs.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;

use tribunal_tracer::parts::{Mapping, START, vdso_image};

use crate::ids::Time;
use crate::sys::tracing::TRIBUNAL_WORLD_CLOCK;

/// Word with the number of readings that remain until the reader yields.
pub(crate) const BUDGET: usize = 0;
/// Word with the time that a reading takes.
pub(crate) const COST: usize = 1;
/// Words with both clocks at the moment when the thread was resumed.
pub(crate) const TIMES: usize = 2;
/// Words with the number of readings of both clocks since then.
pub(crate) const READINGS: usize = 4;
/// Word with the number of the processor on which the thread seems to run.
pub(crate) const PROCESSOR: usize = 6;

const READINGS_MAX: u64 = 1000;
pub(super) const PAGE: u64 = 4096;
/// Address of the world's vDSO in every process. The page comes before it.
pub(super) const VDSO: u64 = START + PAGE;
pub(super) const SYSCALL: [u8; 2] = [0x0f, 0x05];
/// Address of a [`SYSCALL`] instruction in every process.
pub(super) const SPARE_SYSCALL: u64 = VDSO + PAGE - 8;

pub(super) struct ClockPage {
    pub(super) path: PathBuf,
    mapping: Mapping,
}

impl ClockPage {
    pub(super) fn create(path: &Path) -> io::Result<ClockPage> {
        let file = File::create_new(path)?;
        file.set_permissions(Permissions::from_mode(0o666))?;
        file.write_all_at(&vdso_image(&TRIBUNAL_WORLD_CLOCK), VDSO - START)?;
        file.write_all_at(&SYSCALL, SPARE_SYSCALL - START)?;
        super::shortcuts::install(&file)?;
        Ok(ClockPage { path: path.to_owned(), mapping: Mapping::new(&file)? })
    }

    pub(super) fn show(&self, times: [i64; 2], cost: Time) {
        let words = self.mapping.words();
        words[BUDGET].store(READINGS_MAX, Relaxed);
        words[COST].store(cost as u64, Relaxed);
        for (clock, time) in times.into_iter().enumerate() {
            words[TIMES + clock].store(time as u64, Relaxed);
            words[READINGS + clock].store(0, Relaxed);
        }
    }

    pub(super) fn show_processor(&self, number: u8) {
        self.mapping.words()[PROCESSOR].store(number.into(), Relaxed);
    }

    /// Number of readings of each clock. It is bounded even if a program has overwritten the page.
    pub(super) fn readings(&self) -> [u64; 2] {
        [0, 1].map(|it| self.mapping.words()[READINGS + it].load(Relaxed).min(READINGS_MAX + 1))
    }
}
