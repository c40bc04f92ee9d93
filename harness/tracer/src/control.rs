//! Controller's side of the shared file.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use crate::VirtualTime;
use crate::gap::{Gap, GapKind};
use crate::shared::clock::{Clock, SECOND, TRUE_RATE, host_now};
use crate::shared::files::{self, FileElsewhere};
use crate::shared::{self, Settings};
use crate::sys::{Mapping, PAGE};

/// Largest offset and strobe: 100 years. Their sum with the date fits in 64 bits.
const OFFSET_MAX: i64 = 36_525 * 86_400 * SECOND;

/// Kinds of calls that tracers intercept in a run. With none, programs are not traced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// Clock readings and deadlines.
    pub clocks: bool,
    /// Relative timeouts, which only faults of the monotonic clock change. Needs `clocks`.
    pub timeouts: bool,
    /// Syncs that the kernel does not pass to a FUSE file system, and files outside it.
    pub syncs: bool,
    /// Sends, for [`Control::hold_send`].
    pub sends: bool,
}

impl Needs {
    /// The fields, in their order.
    pub const fn flags(self) -> [bool; 4] {
        [self.clocks, self.timeouts, self.syncs, self.sends]
    }

    /// Inverse of [`Needs::flags`].
    pub const fn from_flags([clocks, timeouts, syncs, sends]: [bool; 4]) -> Self {
        Self { clocks, timeouts, syncs, sends }
    }
}

/// Clocks and counters of one node, for all its processes and restarts.
///
/// No method waits for the node. A node that overwrites or truncates the shared file can falsify
/// its own clocks and counters, and nothing else.
#[derive(Debug)]
pub struct Control {
    file: File,
    /// Used only as a futex, because an access to a truncated file raises SIGBUS.
    mapping: Mapping,
    settings: Mutex<Settings>,
    file_times: AtomicU64,
    time: OnceLock<Arc<VirtualTime>>,
}

impl Control {
    /// Creates `folder` if needed, and replaces the shared file in it. The clocks start true.
    /// Every user may write the file, so a parent of `folder` should be private.
    ///
    /// # Errors
    /// If the file cannot be created, written or mapped.
    pub fn create(folder: &Path, needs: Needs) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let path = folder.join(shared::FILE_NAME);
        let _ = fs::remove_file(&path);
        let file = File::create_new(path)?;
        file.set_permissions(Permissions::from_mode(0o666))?;
        let mut words = [0; PAGE / 8];
        words[shared::FORMAT] = shared::FORMAT_ID as i64;
        let needs = needs.flags().map(i64::from);
        words[shared::NEEDS..][..needs.len()].copy_from_slice(&needs);
        words[shared::SHIFTS + libc::CLOCK_TAI as usize] = shift(libc::CLOCK_TAI, Clock::Wall);
        for id in [libc::CLOCK_MONOTONIC_RAW, libc::CLOCK_BOOTTIME, libc::CLOCK_BOOTTIME_ALARM] {
            words[shared::SHIFTS + id as usize] = shift(id, Clock::Monotonic);
        }
        let (settings, file_times, time) = Default::default();
        let control = Self { mapping: Mapping::new(&file)?, file, settings, file_times, time };
        control.write(0, &words)?;
        Ok(control)
    }

    /// Takes `time` for the host's from now on. Only the first call counts.
    pub fn follow(&self, time: Arc<VirtualTime>) {
        let _ = self.time.set(time);
    }

    fn now(&self, clock: Clock) -> i64 {
        self.time.get().map_or_else(|| clock.host_now(), |time| time.now(clock))
    }

    /// Node's clock minus the host's, now, without the strobe.
    pub fn offset_ns(&self, clock: Clock) -> i64 {
        self.settings().skews[clock as usize].offset_at(self.now(clock))
    }

    /// Moves a clock, to at most 100 years from the host's. The monotonic clock ignores a negative
    /// jump, and the wall clock shows no time before 1970.
    pub fn jump(&self, clock: Clock, by_ns: i64) {
        let by_ns = if clock == Clock::Monotonic { by_ns.max(0) } else { by_ns };
        self.change(&|settings| {
            let offset = &mut settings.skews[clock as usize].offset;
            *offset = offset.saturating_add(by_ns).clamp(-OFFSET_MAX, OFFSET_MAX);
        });
    }

    /// Makes a clock gain `ppm` millionths from now on; at least -999,999. Its offset stays.
    pub fn set_rate(&self, clock: Clock, ppm: i32) {
        self.change(&|settings| {
            let (skew, now) = (&mut settings.skews[clock as usize], self.now(clock));
            let drift = (i128::from(ppm.max(-999_999)) * TRUE_RATE / 1_000_000) as i64;
            if drift != skew.drift {
                (skew.base, skew.offset, skew.drift) = (now, skew.offset_at(now), drift);
            }
        });
    }

    /// Adds nanoseconds to the wall clock in every second period, first after one period. `None`
    /// or an empty period ends the strobe.
    pub fn set_strobe(&self, strobe: Option<(i64, Duration)>) {
        let (by_ns, period) = strobe.filter(|it| !it.1.is_zero()).unwrap_or_default();
        self.change(&|settings| {
            let skew = &mut settings.skews[Clock::Wall as usize];
            skew.strobe_by = by_ns.clamp(-OFFSET_MAX, OFFSET_MAX);
            skew.strobe_period = period.as_nanos().try_into().unwrap_or(i64::MAX);
            skew.strobe_start = if period.is_zero() { 0 } else { self.now(Clock::Wall) };
        });
    }

    /// Number of readings of a clock so far.
    pub fn readings(&self, clock: Clock) -> u64 {
        let file_times = if clock == Clock::Wall { self.file_times.load(Relaxed) } else { 0 };
        self.read(shared::READINGS + clock as usize).saturating_add(file_times)
    }

    /// Node's wall time since 1970, for the time of a file. It counts as a reading.
    pub fn file_time_ns(&self) -> i64 {
        self.file_times.fetch_add(1, Relaxed);
        self.settings().skews[Clock::Wall as usize].node_time(self.now(Clock::Wall)).max(0)
    }

    /// Files that the node wrote outside the file system of its working directory, by path: the
    /// first 128 and the latest 128. Pid files, lock files and the caches of Python and the JVM are
    /// left out. Empty without [`Needs::syncs`].
    pub fn files_elsewhere(&self) -> Vec<FileElsewhere> {
        files::by_path(files::read(&self.file, self.read(shared::FILES)))
    }

    /// Notes that all processes of the node have ended, so the next ones belong to a later start.
    pub fn end_start(&self) {
        self.increment(shared::START);
    }

    /// Notes a fault of the wall clock that the node's files do not show. In virtual time they do.
    pub fn count_file_time_gap(&self) {
        if self.time.get().is_none() {
            self.increment(shared::GAPS + GapKind::FileTimes as usize);
        }
    }

    /// Number of deadlines translated so far. A wait counts again after each change of its clock.
    pub fn translated(&self) -> u64 {
        self.read(shared::TRANSLATED)
    }

    /// Everything that tracers could not translate or follow so far, in a fixed order.
    pub fn gaps(&self) -> Vec<Gap> {
        let gap = |kind: &GapKind| kind.with_count(self.read(shared::GAPS + *kind as usize));
        GapKind::ALL.iter().map(gap).filter(|it| it.count > 0).collect()
    }

    /// Holds the thread that completes the `count`-th send on a TCP or UDP socket; 0 counts as 1.
    /// Counting begins when the tracers have woken up. Replaces an earlier hold, and does nothing
    /// without [`Needs::sends`].
    pub fn hold_send(&self, count: u32) {
        self.change(&|it| (it.hold, it.send) = (it.hold.wrapping_add(1), count.max(1)));
    }

    /// Whether the current hold has caught a thread.
    pub fn is_send_held(&self) -> bool {
        let settings = *self.settings();
        settings.send != 0 && self.read(shared::HELD) == u64::from(settings.hold)
    }

    /// Ends the hold, and lets its thread continue.
    pub fn release_send(&self) {
        self.change(&|it| (it.hold, it.send) = (it.hold.wrapping_add(1), 0));
    }

    fn settings(&self) -> MutexGuard<'_, Settings> {
        self.settings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Publishes a change. If the write fails, the settings stay as the node sees them.
    fn change(&self, change: &dyn Fn(&mut Settings)) {
        let mut settings = self.settings();
        let next = (self.read(shared::GENERATION) as u32).wrapping_add(1);
        let mut changed = *settings;
        change(&mut changed);
        if self.write(shared::slot(next), &changed.words()).is_ok() {
            self.mapping.increment_and_wake();
            *settings = changed;
        }
    }

    /// Adds 1 to a word that no tracer writes.
    fn increment(&self, at: usize) {
        let _ = self.write(at, &[self.read(at).wrapping_add(1) as i64]);
    }

    fn read(&self, at: usize) -> u64 {
        let mut bytes = [0; 8];
        self.file.read_exact_at(&mut bytes, 8 * at as u64).map_or(0, |()| u64::from_le_bytes(bytes))
    }

    fn write(&self, at: usize, words: &[i64]) -> io::Result<()> {
        let bytes: Vec<_> = words.iter().map(|it| it.to_le_bytes()).collect();
        self.file.write_all_at(bytes.as_flattened(), 8 * at as u64)
    }
}

/// Distance of the host's clock `id` from `clock`: the best of five estimates. None is too low, so
/// no wait ends early.
fn shift(id: i32, clock: Clock) -> i64 {
    let estimate = |_| {
        let before = clock.host_now();
        Some(host_now(id)? - before)
    };
    (0..5).filter_map(estimate).min().unwrap_or(0)
}
