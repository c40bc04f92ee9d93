//! Parsed files, kept between two readings of a store so that only changed files are parsed again.

use std::collections::BTreeMap;
use std::io;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::Arc;

use super::open_folder::OpenFolder;

/// Maximum size of a file that is parsed, in bytes.
pub const FILE_BYTES_MAX: u64 = 64 << 20;
/// Maximum size of all files of one cache in one reading, in bytes.
const READING_BYTES_MAX: u64 = 256 << 20;

/// Inode, size and time of the last change. Files of a store are replaced or appended to, so one
/// of them changes with the content.
type Stamp = (u64, u64, i64, i64);

/// Files of one kind. The cache holds only those of the current and the previous reading.
#[derive(Debug)]
pub(super) struct FileCache<T> {
    previous: BTreeMap<PathBuf, (Stamp, Arc<T>)>,
    current: BTreeMap<PathBuf, (Stamp, Arc<T>)>,
    bytes: u64,
}

impl<T> Default for FileCache<T> {
    fn default() -> FileCache<T> {
        FileCache { previous: BTreeMap::new(), current: BTreeMap::new(), bytes: 0 }
    }
}

impl<T> FileCache<T> {
    /// Begins a new reading of the store.
    pub(super) fn begin(&mut self) {
        (self.previous, self.bytes) = (std::mem::take(&mut self.current), 0);
    }

    /// Content of a file.
    ///
    /// # Errors
    /// If the file cannot be read or parsed, or exceeds a limit.
    pub(super) fn get(
        &mut self,
        folder: &OpenFolder,
        name: &str,
        parse: impl FnOnce(&[u8]) -> io::Result<T>,
    ) -> io::Result<Arc<T>> {
        let file = folder.file(name)?;
        let metadata = file.metadata()?;
        let size = metadata.len();
        if size > FILE_BYTES_MAX {
            return Err(io::Error::other(format!("it has more than {} MiB", FILE_BYTES_MAX >> 20)));
        }
        if self.bytes + size > READING_BYTES_MAX {
            let limit = READING_BYTES_MAX >> 20;
            let reason = format!("such files have more than {limit} MiB together; remove old runs");
            return Err(io::Error::other(reason));
        }
        self.bytes += size;
        let stamp = (metadata.ino(), size, metadata.ctime(), metadata.ctime_nsec());
        let path = folder.path().join(name);
        let value = match self.previous.remove(&path) {
            Some((known, value)) if known == stamp => value,
            _ => {
                let mut bytes = Vec::new();
                file.take(size).read_to_end(&mut bytes)?;
                Arc::new(parse(&bytes)?)
            }
        };
        self.current.insert(path, (stamp, Arc::clone(&value)));
        Ok(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::one_run::store::index::Links;

    #[test]
    fn a_file_is_parsed_again_only_after_a_change() {
        let store = tempfile::tempdir().unwrap();
        let folder = OpenFolder::open(store.path(), Links::Refuse).unwrap();
        let (mut cache, path) = (FileCache::default(), store.path().join("log"));
        let mut read = |mark: u8| {
            cache.begin();
            cache.get(&folder, "log", |bytes| Ok((bytes.len(), mark))).map(|it| *it)
        };
        std::fs::write(&path, "a").unwrap();
        assert_eq!((read(1).unwrap(), read(2).unwrap()), ((1, 1), (1, 1)));
        std::fs::write(&path, "ab").unwrap();
        assert_eq!(read(3).unwrap(), (2, 3));
        std::fs::File::create(&path).unwrap().set_len(FILE_BYTES_MAX + 1).unwrap();
        assert!(read(4).unwrap_err().to_string().contains("more than 64 MiB"));
    }
}
