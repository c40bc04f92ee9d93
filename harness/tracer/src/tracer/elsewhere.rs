//! Record of the files that a node writes outside its data directory.

use std::fs;

use super::tracee::{Tracee, fdinfo};
use crate::refusal::field;
use crate::shared::files::Entry;
use crate::shared::page::Page;

/// Records a file at the exit of the call that opened it. `data` is the data directory's device.
pub(super) fn opened(tracee: &Tracee, page: &Page, data: u64) -> Option<()> {
    let fd = tracee.result() as i32;
    let status = tracee.file(fd).filter(|it| it.is_regular && it.id.device != data)?;
    let (flags, entries, start) = (flags(tracee, fd)?, page.files(), page.start());
    let (access, known) =
        (flags & libc::O_ACCMODE, entries.iter().position(|it| it.id == status.id));
    if status.links == 0 || known.is_none() && access == libc::O_RDONLY {
        return None;
    }
    let path = fs::read_link(tracee.descriptor_path(fd)).ok()?.to_string_lossy().into_owned();
    if is_never_data(&path) {
        // It may have been recorded under a temporary name.
        return known.map(|index| Entry::default().write(&page.file, index));
    }
    let index = known.or_else(|| entries.iter().position(|it| it.file.path == path));
    let mut entry = index.map(|it| entries[it].clone()).unwrap_or_default();
    if known.is_none() || status.size == 0 {
        (entry.id, entry.start) = (status.id, start);
    }
    // Many programs open their logs with `O_RDWR | O_APPEND`.
    let reads = access != libc::O_WRONLY && flags & (libc::O_APPEND | libc::O_PATH) == 0;
    entry.file.is_read_by_later_start |= reads && entry.start < start;
    entry.file.is_synced |= flags & libc::O_DSYNC != 0;
    entry.file.path = path;
    if index.is_none_or(|it| entries[it] != entry) {
        entry.write(&page.file, index.unwrap_or_else(|| page.add_file()));
    }
    Some(())
}

/// Records a sync, if the node has opened that file for writing.
pub(super) fn synced(page: &Page, device: u64, inode: u64) {
    let entries = page.files().into_iter().enumerate();
    // Removed files may have had the same number.
    let same = entries.filter(|(_, it)| (it.id.device, it.id.inode) == (device, inode));
    if let Some((index, mut entry)) = same.max_by_key(|(_, it)| it.id.birth)
        && !std::mem::replace(&mut entry.file.is_synced, true)
    {
        entry.write(&page.file, index);
    }
}

fn flags(tracee: &Tracee, fd: i32) -> Option<i32> {
    match tracee.call() {
        libc::SYS_open => Some(tracee.arguments()[1] as i32),
        libc::SYS_openat => Some(tracee.arguments()[2] as i32),
        _ => i32::from_str_radix(field(&fdinfo(tracee.id, fd).ok()?, "flags:")?, 8).ok(),
    }
}

/// Whether a program can do without the file, although it may sync it and read it again.
fn is_never_data(path: &str) -> bool {
    ["/dev/", "/proc/", "/sys/"].iter().any(|it| path.starts_with(it))
        || ["/__pycache__/", "/hsperfdata_"].iter().any(|it| path.contains(it))
        || [".pyc", ".pid", ".lock"].iter().any(|it| path.ends_with(it))
}
