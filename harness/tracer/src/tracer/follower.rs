//! Duties of a tracer towards the disk and the controller, for a supervisor that traces the node
//! itself.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use nix::unistd::Pid;

use super::elsewhere;
use super::mappings::SharedMapping;
use super::reads::Reads;
use super::syncs::Report;
use super::tracee::Tracee;
use crate::shared::clock::{Clock, Skew};
use crate::shared::page::Page;
use crate::sys;

/// Tracer's side of the file of a [`Control`](crate::Control). The caller must be the tracer of the
/// threads that it names, and they must be stopped.
pub struct Follower {
    page: Page,
    reads: Reads,
    /// Path and device of the data directory, at its latest mount.
    root: String,
    device: u64,
    /// Whether an earlier start wrote files elsewhere.
    sees_readers: bool,
}

impl Follower {
    /// Opens the shared file in `folder`.
    ///
    /// # Errors
    /// If the folder has no such file.
    pub fn open(folder: &Path) -> io::Result<Self> {
        let (reads, root, device, sees_readers) = Default::default();
        Ok(Self { page: Page::open(folder)?, reads, root, device, sees_readers })
    }

    /// Error that a clock must have now.
    pub fn skew(&self, clock: Clock) -> Skew {
        self.page.skew(clock)
    }

    /// Tells the number of readings of a clock so far.
    pub fn set_readings(&self, clock: Clock, count: u64) {
        self.page.set_readings(clock, count);
    }

    /// Counts a send, and returns whether its thread must be held.
    pub fn count_send(&self) -> bool {
        self.page.needs.sends && {
            let settings = self.page.settings();
            self.page.awaits_send(&settings) && self.page.count_send(&settings)
        }
    }

    /// Whether a crash point counts the sends.
    pub fn awaits_send(&self) -> bool {
        self.page.needs.sends && self.page.awaits_send(&self.page.settings())
    }

    /// Whether the thread of that send must still be held.
    pub fn holds_send(&self) -> bool {
        let settings = self.page.settings();
        settings.send != 0 && !self.page.awaits_send(&settings)
    }

    /// Begins a start of the node, whose disk is mounted at `root`.
    ///
    /// # Errors
    /// If that folder is missing.
    pub fn begin_start(&mut self, root: &Path) -> io::Result<()> {
        (self.root, self.reads) = (root.display().to_string(), Reads::default());
        self.device = sys::cached_status(&self.root)?.id.device;
        self.sees_readers = self.page.has_files();
        Ok(())
    }

    /// Device of the disk in this start.
    pub const fn device(&self) -> u64 {
        self.device
    }

    /// Whether [`Follower::follow`] needs to see a call that opens, removes, truncates or advises.
    pub fn needs(&self, number: i64, arguments: [u64; 6]) -> bool {
        let opens = |flags: u64| self.sees_readers || flags as i32 & libc::O_ACCMODE != 0;
        match number {
            libc::SYS_open => opens(arguments[1]),
            libc::SYS_openat => opens(arguments[2]),
            libc::SYS_unlink | libc::SYS_unlinkat | libc::SYS_ftruncate => self.page.has_files(),
            libc::SYS_fadvise64 => arguments[3] as i32 == libc::POSIX_FADV_DONTNEED,
            _ => true,
        }
    }

    /// Makes the records and reports that a call needs, before and after `execute` makes it.
    ///
    /// # Errors
    /// That of `execute`.
    pub fn follow(
        &mut self,
        (thread, number, arguments): (Pid, i64, [u64; 6]),
        execute: &mut dyn FnMut() -> nix::Result<i64>,
    ) -> nix::Result<i64> {
        let Some(mut tracee) = Tracee::load(thread) else { return execute() };
        // The supervisor may have used the thread for other calls. These registers are a copy.
        tracee.registers.orig_rax = number as u64;
        arguments.iter().enumerate().for_each(|(index, it)| tracee.set_argument(index, *it));
        // This call may empty a file that was read before.
        self.catch_up(&[]);
        let [first, second, third, fourth, ..] = arguments;
        match number {
            libc::SYS_open | libc::SYS_openat | libc::SYS_openat2 | libc::SYS_creat => {
                tracee.registers.rax = execute()? as u64;
                elsewhere::opened(&tracee, &self.page, self.device, &mut self.reads);
                Ok(tracee.result())
            }
            libc::SYS_unlink | libc::SYS_unlinkat => {
                let removable = elsewhere::removable(&tracee, &self.page);
                execute().inspect(|_| elsewhere::removed(&tracee, &self.page, &removable))
            }
            libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_ftruncate => {
                execute().inspect(|_| self.note_file(&tracee))
            }
            libc::SYS_msync if third as i32 & libc::MS_SYNC != 0 => {
                self.deliver(Report::MsyncBegins { thread, address: first, length: second });
                let result = execute();
                self.deliver(Report::MsyncEnds(thread));
                result
            }
            libc::SYS_sync_file_range if fourth as u32 & libc::SYNC_FILE_RANGE_WRITE == 0 => {
                execute()
            }
            libc::SYS_sync_file_range | libc::SYS_fadvise64 => {
                execute().inspect(|_| match Report::of_write_out(&tracee, self.device) {
                    Ok(report) => _ = report.map(|it| self.deliver(it)),
                    Err(kind) => self.page.count_gap(kind),
                })
            }
            _ => execute(),
        }
    }

    /// Records the sync or truncation of a file outside the data directory.
    fn note_file(&self, tracee: &Tracee) {
        let [fd, length, ..] = tracee.arguments();
        let file = self.page.has_files().then(|| tracee.file(fd as i32)).flatten();
        let Some(file) = file.filter(|it| it.links > 0 && it.id.device != self.device) else {
            return;
        };
        if tracee.call() != libc::SYS_ftruncate {
            elsewhere::synced(&self.page, file.id.device, file.id.inode);
        } else if length == 0 {
            elsewhere::emptied(&self.page, file.id);
        }
    }

    /// Makes everything durable, as `sync` does. Returns false while the disk holds its syncs.
    pub fn sync_all(&self) -> bool {
        self.deliver(Report::Sync(None))
    }

    /// Sends the disk what these processes have stored in mapped files. It stays unsynced.
    pub fn write_mapped_files(&self, processes: &[Pid]) {
        let maps: Vec<u8> = processes.iter().map(|it| maps_of(*it)).collect::<Vec<_>>().concat();
        let own = SharedMapping::all(&maps).filter(|it| it.is_writable && it.device == self.device);
        for path in own.filter_map(|it| it.path).collect::<BTreeSet<_>>() {
            // After a failure, the kernel writes them later.
            let _ = fs::File::open(path).map(|file| sys::write_back(&file));
        }
    }

    fn deliver(&self, report: Report) -> bool {
        report.deliver(&self.page, self.device, &self.root).is_ok()
    }

    /// Records the files of earlier starts that were read, or that these processes have mapped.
    pub fn catch_up(&mut self, processes: &[Pid]) {
        while let Some(file) = self.reads.take() {
            elsewhere::read(&self.page, file);
        }
        for process in processes.iter().filter(|_| self.reads.watched().next().is_some()) {
            let maps = maps_of(*process);
            for SharedMapping { device, inode, .. } in SharedMapping::all(&maps) {
                let same =
                    self.reads.watched().filter(|it| (it.device, it.inode) == (device, inode));
                same.for_each(|file| elsewhere::read(&self.page, file));
            }
        }
    }
}

fn maps_of(process: Pid) -> Vec<u8> {
    fs::read(format!("/proc/{process}/maps")).unwrap_or_default()
}
