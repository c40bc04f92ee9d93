//! Reports of `sync` and `syncfs` to the file system. A thread of its own makes them, because the
//! file system may hold one while the rest of the node goes on.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::thread::{self, Thread};

use nix::errno::Errno;

use crate::gap::GapKind;
use crate::refusal::field;
use crate::shared::page::Page;
use crate::sys;

/// Name whose lookup in the root of the mount makes everything durable.
const NAME: &str = ".tribunal-sync";

#[derive(Default)]
struct Counters {
    requested: AtomicU64,
    durable: AtomicU64,
}

pub(super) struct Syncs {
    counters: Arc<Counters>,
    reporter: Thread,
}

impl Syncs {
    pub(super) fn start(page: &'static Page) -> io::Result<Self> {
        let counters = Arc::<Counters>::default();
        let shared = Arc::clone(&counters);
        Ok(Self { counters, reporter: super::spawn(Box::new(move || report(&shared, page)))? })
    }

    /// Asks for a report, and returns its number.
    pub(super) fn request(&self) -> u64 {
        let number = self.counters.requested.fetch_add(1, SeqCst) + 1;
        self.reporter.unpark();
        number
    }

    /// Number of the latest request whose data is durable.
    pub(super) fn durable(&self) -> u64 {
        self.counters.durable.load(SeqCst)
    }
}

fn report(counters: &Counters, page: &Page) {
    loop {
        let requested = counters.requested.load(SeqCst);
        if requested == counters.durable.load(SeqCst) {
            thread::park();
            continue;
        }
        let is_complete = write_mapped_files().unwrap_or(false);
        if !matches!(nix::sys::stat::lstat(NAME), Ok(_) | Err(Errno::ENOENT)) {
            // The power is being cut, so no sync may return any more.
            return;
        }
        if !is_complete {
            page.count_gap(GapKind::MappedFile);
        }
        counters.durable.store(requested, SeqCst);
        super::wake();
    }
}

/// Writes stores through `mmap` to the file system, because `sync` may not wait for them on FUSE.
/// The kernel has written those of earlier mappings. Returns whether it reached every file.
fn write_mapped_files() -> io::Result<bool> {
    let (root, tracer) = (std::env::current_dir()?, std::process::id().to_string());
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
        let paths = maps.split(|it| *it == b'\n').filter_map(shared_file);
        files.extend(paths.filter_map(|it| Some(it.strip_prefix(&root).ok()?.to_owned())));
    }
    for path in files {
        is_complete &= File::open(path).is_ok_and(|file| sys::write_back(&file).is_ok());
    }
    Ok(is_complete)
}

/// Path in a line of `/proc/PID/maps`, if the mapping is shared and the file has a name.
fn shared_file(line: &[u8]) -> Option<&Path> {
    let mut fields = line.splitn(6, |it| *it == b' ');
    let (access, path) = (fields.nth(1)?, fields.nth(3)?.trim_ascii_start());
    (access.ends_with(b"s") && !path.ends_with(b" (deleted)"))
        .then(|| OsStr::from_bytes(path).as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_named_shared_mappings_are_written() {
        assert_eq!(shared_file(b"1-2 rw-s 0 00:2a 7    /a b/c"), Some("/a b/c".as_ref()));
        assert_eq!(shared_file(b"1-2 rw-p 0 00:2a 7    /a"), None);
        assert_eq!(shared_file(b"1-2 rw-s 0 00:2a 7    /a (deleted)"), None);
    }
}
