//! Table of the files that a node wrote outside its data directory. It follows the shared page.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;

use crate::sys::{FileId, PAGE};

/// Number of entries. The first half stays, so that temporary files cannot displace early ones.
const ENTRIES_MAX: u64 = 256;
/// Size of an entry. A longer path loses its end.
const ENTRY_BYTES: usize = 1024;
const HEAD_WORDS: usize = 6;

/// Regular file outside the data directory that a node opened for writing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileElsewhere {
    /// Absolute path in the node, when the node last opened the file. It may be gone by now.
    pub path: String,
    /// Whether the node synced it, or opened it with `O_SYNC` or `O_DSYNC`, and did not remove it
    /// in the start that made it.
    pub is_synced: bool,
    /// Whether a later start found content in it, and read it, mapped it or opened it only to read.
    pub is_read_by_later_start: bool,
}

#[derive(Clone, Default, PartialEq)]
pub(crate) struct Entry {
    pub(crate) id: FileId,
    /// Number of the start of the node in which the content began.
    pub(crate) start: u64,
    pub(crate) file: FileElsewhere,
}

impl Entry {
    fn from_bytes(bytes: &[u8; ENTRY_BYTES]) -> Self {
        let word = |at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
        let path = bytes[8 * HEAD_WORDS..].split(|it| *it == 0).next().unwrap_or_default();
        let file = FileElsewhere {
            path: String::from_utf8_lossy(path).into_owned(),
            is_synced: word(4) != 0,
            is_read_by_later_start: word(5) != 0,
        };
        Self {
            id: FileId { device: word(0), inode: word(1), birth: word(2) },
            start: word(3),
            file,
        }
    }

    /// Writes the entry. A failure only leaves the file unnamed.
    pub(crate) fn write(&self, shared: &File, index: usize) {
        let Self { id, start, file } = self;
        let (synced, read) = (file.is_synced.into(), file.is_read_by_later_start.into());
        let head = [id.device, id.inode, id.birth, *start, synced, read];
        let head = head.map(u64::to_le_bytes);
        let mut bytes = [head.as_flattened(), file.path.as_bytes()].concat();
        bytes.resize(ENTRY_BYTES, 0);
        let _ = shared.write_all_at(&bytes, (PAGE + index * ENTRY_BYTES) as u64);
    }
}

/// Index for the entry that is added after `count` others.
pub(crate) fn index_after(count: u64) -> usize {
    let half = ENTRIES_MAX / 2;
    (if count < half { count } else { half + count % half }) as usize
}

/// Reads the table, to which `count` entries were added. One that is not yet written has no path.
pub(crate) fn read(shared: &File, count: u64) -> Vec<Entry> {
    let mut entries = vec![[0; ENTRY_BYTES]; count.min(ENTRIES_MAX) as usize];
    let size = shared.read_at(entries.as_flattened_mut(), PAGE as u64).unwrap_or(0);
    entries[..size / ENTRY_BYTES].iter().map(Entry::from_bytes).collect()
}

/// Files of the entries, one for each path, in the order of the paths.
pub(crate) fn by_path(entries: Vec<Entry>) -> Vec<FileElsewhere> {
    let mut files = BTreeMap::new();
    for Entry { file, .. } in entries.into_iter().filter(|it| !it.file.path.is_empty()) {
        let merged = files.entry(file.path.clone()).or_insert_with(|| file.clone());
        merged.is_synced |= file.is_synced;
        merged.is_read_by_later_start |= file.is_read_by_later_start;
    }
    files.into_values().collect()
}
