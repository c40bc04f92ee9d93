//! Reports to the file system about the calls that the kernel does not pass to it, or only in part.
//! A thread of its own makes them, because the file system may hold one while the node goes on.
//!
//! An `msync` syncs whole files if it spans several mappings, or if its process is not dumpable. A
//! `syncfs` of another file system also syncs the data directory, which could lie on the same disk.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc::{self, Sender};

use nix::errno::Errno;
use nix::sys::statfs::{self, statfs};
use nix::unistd::Pid;

use super::elsewhere;
use super::mappings::SharedMapping;
use super::tracee::Tracee;
use crate::gap::GapKind;
use crate::refusal::field;
use crate::shared::page::Page;
use crate::sys::{self, PAGE};

/// Name whose lookup in the root of the mount makes everything durable. With further words, the
/// lookup is a notice.
const NAME: &str = ".tribunal-sync";

/// Event that the file system must know before the thread goes on.
pub(super) enum Report {
    /// End of a `sync`, or of a `syncfs` with the path of its descriptor.
    Sync(Option<String>),
    /// End of a call that sent bytes of a file to the device, without a flush.
    Sent { thread: Pid, descriptor_path: String, inode: u64, range: Range<u64> },
    /// Entry of an `msync`, whose range FUSE drops.
    MsyncBegins { thread: Pid, address: u64, length: u64 },
    /// End of an `msync`. Even one that succeeded may not have used up its range.
    MsyncEnds(Pid),
}

pub(super) struct Syncs {
    /// Device of the data directory.
    pub(super) device: u64,
    /// Queue with at most two reports for each thread, because threads wait for theirs.
    reports: Sender<Report>,
    requested: u64,
    reported: Arc<AtomicU64>,
}

impl Syncs {
    pub(super) fn start(page: &'static Page) -> io::Result<Self> {
        let device = sys::cached_status("/proc/self/cwd")?.id.device;
        let ((reports, queue), reported) = (mpsc::channel::<Report>(), Arc::<AtomicU64>::default());
        let counter = Arc::clone(&reported);
        super::spawn(Box::new(move || {
            // After a failure the power is being cut, so no such call may return any more.
            while queue.recv().is_ok_and(|report| report.deliver(page, device, ".").is_ok()) {
                counter.fetch_add(1, SeqCst);
                super::wake();
            }
        }))?;
        Ok(Self { device, reports, requested: 0, reported })
    }

    /// Asks for a report, and returns its number.
    pub(super) fn request(&mut self, report: Report) -> u64 {
        let _ = self.reports.send(report);
        self.requested += 1;
        self.requested
    }

    /// Number of the latest report that the file system has taken.
    pub(super) fn reported(&self) -> u64 {
        self.reported.load(SeqCst)
    }
}

impl Report {
    /// Report for the `sync_file_range` or `fadvise64` that a thread enters, should it succeed.
    pub(super) fn of_write_out(tracee: &Tracee, device: u64) -> Result<Option<Report>, GapKind> {
        let [fd, offset, length, ..] = tracee.arguments();
        let Some(file) = tracee.file(fd as i32) else {
            // No correct program relies on advice.
            let is_advice = tracee.call() == libc::SYS_fadvise64;
            return if is_advice { Ok(None) } else { Err(GapKind::WriteOut) };
        };
        Ok((file.is_regular && file.id.device == device).then(|| Report::Sent {
            thread: tracee.id,
            descriptor_path: tracee.descriptor_path(fd as i32),
            inode: file.id.inode,
            range: pages(offset, length),
        }))
    }

    /// Tells the file system that has `device`, and is mounted at `root`.
    pub(super) fn deliver(self, page: &Page, device: u64, root: &str) -> nix::Result<()> {
        let notify = |words: &str| notify(root, words);
        let maps = |thread| fs::read(format!("/proc/{thread}/maps")).unwrap_or_default();
        match self {
            Self::Sync(Some(path)) if is_on_no_disk(&path, root) => {}
            Self::Sync(_) => {
                let is_complete = write_mapped_files(root.as_ref()).unwrap_or(false);
                look_up(root, NAME)?;
                if !is_complete {
                    page.count_gap(GapKind::MappedFile);
                }
            }
            Self::Sent { thread, descriptor_path, inode, range: Range { start, end } } => {
                if SharedMapping::all(&maps(thread))
                    .any(|it| (it.device, it.inode) == (device, inode))
                {
                    // The stores that the call began to write must arrive before the notice.
                    let _ = File::open(descriptor_path).map(|file| sys::write_back(&file));
                }
                if !notify(&format!("sent {inode} {start} {end}"))? {
                    page.count_gap(GapKind::WriteOut);
                }
            }
            Self::MsyncBegins { thread, address, length } => {
                let maps = maps(thread);
                match SharedMapping::all(&maps)
                    .find_map(|it| Some((it.file_range(address, length)?, it)))
                {
                    Some((Range { start, end }, file)) if file.device == device => {
                        notify(&format!("range {thread} {} {start} {end}", file.inode))?;
                    }
                    Some((_, file)) => elsewhere::synced(page, file.device, file.inode),
                    None => {}
                }
            }
            Self::MsyncEnds(thread) => _ = notify(&format!("whole {thread}"))?,
        }
        Ok(())
    }
}

/// Whether a file system is in memory, and holds neither the folder `data` nor its parent. Any
/// other could be the one of the data directory on a real machine.
fn is_on_no_disk(path: &str, data: &str) -> bool {
    let kinds = [
        statfs::TMPFS_MAGIC,
        statfs::PROC_SUPER_MAGIC,
        statfs::SYSFS_MAGIC,
        statfs::DEVPTS_SUPER_MAGIC,
        statfs::CGROUP2_SUPER_MAGIC,
    ];
    let device = |path: &str| sys::cached_status(path).ok().map(|it| it.id.device);
    device(path) != device(data)
        && statfs(path).is_ok_and(|it| kinds.contains(&it.filesystem_type()))
        && device(path) != device(&format!("{data}/.."))
}

/// Gives a notice. Returns false if the node has closed its data directory to the tracer.
fn notify(root: &str, words: &str) -> nix::Result<bool> {
    match look_up(root, &format!("{NAME} {words}")) {
        Err(Errno::EACCES) => Ok(false),
        other => other.map(|()| true),
    }
}

fn look_up(root: &str, name: &str) -> nix::Result<()> {
    let path = Path::new(root).join(name);
    match nix::sys::stat::lstat(path.strip_prefix(".").unwrap_or(&path)) {
        Ok(_) | Err(Errno::ENOENT) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Bytes of the pages that a range touches. A length of 0 stands for the rest of the file.
fn pages(offset: u64, length: u64) -> Range<u64> {
    let (page, last) = (PAGE as u64, i64::MAX as u64);
    let end = if length == 0 { last } else { offset.saturating_add(length).min(last) };
    (offset - offset % page).min(last)..end.next_multiple_of(page).min(last)
}

/// Writes stores through `mmap` to the file system, because `sync` may not wait for them on FUSE.
/// The kernel has written those of earlier mappings. Returns whether it reached every file.
fn write_mapped_files(data: &Path) -> io::Result<bool> {
    let (root, tracer) = (std::path::absolute(data)?, std::process::id().to_string());
    let (mut files, mut is_complete) = (BTreeSet::new(), true);
    for process in fs::read_dir("/proc")?.flatten().map(|it| it.path()) {
        let status = fs::read(process.join("status")).unwrap_or_default();
        let status = String::from_utf8_lossy(&status);
        // Other processes of the node have other tracers.
        let Some(traced_by) = field(&status, "TracerPid:").filter(|it| *it != "0") else {
            continue;
        };
        let maps = fs::read(process.join("maps")).unwrap_or_else(|error| {
            is_complete &= traced_by != tracer || error.kind() != io::ErrorKind::PermissionDenied;
            Vec::new()
        });
        let paths = SharedMapping::all(&maps).filter_map(|it| it.path);
        files.extend(paths.filter_map(|it| Some(it.strip_prefix(&root).ok()?.to_owned())));
    }
    for path in files {
        is_complete &= File::open(data.join(path)).is_ok_and(|file| sys::write_back(&file).is_ok());
    }
    Ok(is_complete)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_syncfs_in_memory_does_not_reach_the_data() {
        assert!(is_on_no_disk("/dev/shm", "/proc") && is_on_no_disk("/proc", "/"));
        for (path, data) in [("/", "/proc/sys"), ("/proc", "/proc"), ("/dev", "/dev/shm")] {
            assert!(!is_on_no_disk(path, data), "{path}");
        }
    }

    #[test]
    fn a_write_out_covers_whole_pages() {
        assert_eq!(pages(4095, 2), 0..8192);
        assert_eq!(pages(4096, 4096), 4096..8192);
        assert_eq!(pages(5000, 0), 4096..i64::MAX as u64);
        assert_eq!(pages(1, u64::MAX), 0..i64::MAX as u64);
    }
}
