use std::collections::BTreeMap;

use super::{Disk, DiskError, DiskOperation};

/// Disk that keeps unsynced changes in the memory of the process, so that SIGKILL loses them as a
/// power cut would. It wraps another disk, called *the disk below*.
///
/// Appended bytes and truncations reach the disk below when their file is synced. Created, renamed
/// and removed names reach it in order when the directory is synced; a new file is then created
/// with its synced content. So the disk below always contains what remains after a power cut that
/// loses every unsynced change.
///
/// Partly written data (torn writes) is not modelled. If the process is killed during a sync of the
/// directory, the disk below has only the first changes of names.
///
/// Memory is needed only for unsynced changes. A store syncs each batch; a new checkpoint stays in
/// memory until the directory is synced.
#[derive(Debug)]
pub struct LossyDisk<D: Disk> {
    below: D,
    is_write_through: bool,
    files: BTreeMap<u64, BufferedFile>,
    names: BTreeMap<String, u64>,
    journal: Vec<NameChange>,
    next_file: u64,
}

/// One file: its state on the disk below and its unsynced changes.
#[derive(Debug, Default)]
struct BufferedFile {
    /// Name on the disk below; `None` if the file does not exist there.
    below: Option<String>,
    /// Length of the file on the disk below.
    below_len: u64,
    /// Length of the prefix on the disk below that is still part of the file; shorter than
    /// `below_len` after an unsynced truncation.
    keep: u64,
    /// Content of the file after its prefix on the disk below.
    tail: Vec<u8>,
    /// Synced content of a file that does not exist on the disk below yet, because its name is not
    /// durable.
    synced: Vec<u8>,
    /// Length of the common prefix of `tail` and `synced`.
    agreed: usize,
}

#[derive(Debug)]
enum NameChange {
    Create { file: u64, name: String },
    Rename { file: u64, from: String, to: String },
    Remove { name: String },
}

impl<D: Disk> LossyDisk<D> {
    /// Wraps `below`, and keeps unsynced changes in memory from now on.
    ///
    /// # Errors
    /// If the files on `below` cannot be listed.
    pub fn new(mut below: D) -> Result<LossyDisk<D>, DiskError> {
        let mut files = BTreeMap::new();
        let mut names = BTreeMap::new();
        let mut next_file = 0;
        for name in below.list()? {
            let len = below.len(&name)?.unwrap_or(0);
            let buffered = BufferedFile {
                below: Some(name.clone()),
                below_len: len,
                keep: len,
                ..BufferedFile::default()
            };
            files.insert(next_file, buffered);
            names.insert(name, next_file);
            next_file += 1;
        }
        Ok(LossyDisk {
            below,
            is_write_through: false,
            files,
            names,
            journal: Vec::new(),
            next_file,
        })
    }

    /// Number of bytes that a kill of the process would lose.
    pub fn unsynced(&self) -> u64 {
        self.names
            .values()
            .filter_map(|file| self.files.get(file))
            .map(|buffered| buffered.tail.len() as u64)
            .sum()
    }

    /// Writes all unsynced changes to the disk below, and passes every later operation on to it at
    /// once. From then on, written data survives the process, as on an ordinary disk. Returns the
    /// number of bytes written.
    ///
    /// # Errors
    /// If the disk below fails. The changes are then partly written.
    pub fn write_through(&mut self) -> Result<u64, DiskError> {
        if self.is_write_through {
            return Ok(0);
        }
        let bytes = self.unsynced();
        self.files.values_mut().for_each(BufferedFile::sync_in_memory);
        self.apply_journal()?;
        self.forget_unnamed();
        for buffered in self.files.values_mut() {
            buffered.flush(&mut self.below)?;
        }
        self.is_write_through = true;
        self.files.clear();
        self.names.clear();
        Ok(bytes)
    }

    /// Returns the disk below in the state after a power cut.
    pub fn into_below(self) -> D {
        self.below
    }

    fn buffered(
        &mut self,
        operation: DiskOperation,
        name: &str,
    ) -> Result<&mut BufferedFile, DiskError> {
        self.names
            .get(name)
            .and_then(|file| self.files.get_mut(file))
            .ok_or_else(|| DiskError::missing(operation, name))
    }

    fn buffered_or_new(&mut self, name: &str) -> &mut BufferedFile {
        let file = *self.names.entry(name.to_owned()).or_insert_with(|| {
            let file = self.next_file;
            self.next_file += 1;
            self.journal.push(NameChange::Create { file, name: name.to_owned() });
            file
        });
        self.files.entry(file).or_default()
    }

    /// Drops files without a name. Must be called only when no change of names is pending.
    fn forget_unnamed(&mut self) {
        let names = &self.names;
        self.files.retain(|file, _| names.values().any(|named| named == file));
    }

    /// Applies the pending changes of names to the disk below. A new file gets its synced content.
    fn apply_journal(&mut self) -> Result<(), DiskError> {
        std::mem::take(&mut self.journal).into_iter().try_for_each(|change| self.apply(change))
    }

    fn apply(&mut self, change: NameChange) -> Result<(), DiskError> {
        match change {
            NameChange::Create { file, name } => {
                let buffered =
                    self.files.get_mut(&file).expect("invariant: every file of the journal exists");
                self.below.append(&name, &buffered.synced)?;
                self.below.sync(&name)?;
                buffered.created_below(name);
            }
            NameChange::Rename { file, from, to } => {
                self.below.rename(&from, &to)?;
                if let Some(buffered) = self.files.get_mut(&file) {
                    buffered.below = Some(to);
                }
            }
            NameChange::Remove { name } => self.below.remove(&name)?,
        }
        Ok(())
    }
}

impl BufferedFile {
    /// Marks the whole content as synced, for a file that does not exist on the disk below yet.
    fn sync_in_memory(&mut self) {
        if self.below.is_none() {
            self.synced.truncate(self.agreed);
            self.synced.extend_from_slice(&self.tail[self.agreed..]);
            self.agreed = self.tail.len();
        }
    }

    /// Records that the file was created on the disk below as `name` with its synced content.
    fn created_below(&mut self, name: String) {
        self.below = Some(name);
        self.below_len = self.synced.len() as u64;
        self.keep = self.agreed as u64;
        self.tail.drain(..self.agreed);
        self.synced = Vec::new();
        self.agreed = 0;
    }

    /// Writes the unsynced changes of the file to the disk below.
    fn flush(&mut self, below: &mut impl Disk) -> Result<(), DiskError> {
        let Some(name) = &self.below else { return Ok(()) };
        if self.keep < self.below_len {
            below.truncate(name, self.keep)?;
            self.below_len = self.keep;
        }
        if !self.tail.is_empty() {
            below.append(name, &self.tail)?;
            self.below_len += self.tail.len() as u64;
            self.keep = self.below_len;
            self.tail.clear();
        }
        Ok(())
    }

    fn len(&self) -> u64 {
        self.keep + self.tail.len() as u64
    }

    fn truncate(&mut self, len: u64) {
        let kept = self.keep.min(len);
        self.tail.truncate(usize::try_from(len - kept).unwrap_or(usize::MAX));
        self.agreed = self.agreed.min(self.tail.len());
        self.keep = kept;
    }
}

impl<D: Disk> Disk for LossyDisk<D> {
    fn list(&mut self) -> Result<Vec<String>, DiskError> {
        if self.is_write_through {
            self.below.list()
        } else {
            Ok(self.names.keys().cloned().collect::<Vec<_>>())
        }
    }

    fn len(&mut self, file: &str) -> Result<Option<u64>, DiskError> {
        if self.is_write_through {
            return self.below.len(file);
        }
        Ok(self.buffered(DiskOperation::Len, file).ok().map(|buffered| buffered.len()))
    }

    fn read(&mut self, file: &str) -> Result<Vec<u8>, DiskError> {
        if self.is_write_through {
            return self.below.read(file);
        }
        self.buffered(DiskOperation::Read, file)?;
        let buffered = &self.files[&self.names[file]];
        let mut bytes = match &buffered.below {
            Some(name) => self.below.read(name)?,
            None => Vec::new(),
        };
        bytes.truncate(usize::try_from(buffered.keep).unwrap_or(usize::MAX));
        bytes.extend_from_slice(&buffered.tail);
        Ok(bytes)
    }

    fn append(&mut self, file: &str, bytes: &[u8]) -> Result<(), DiskError> {
        if self.is_write_through {
            return self.below.append(file, bytes);
        }
        self.buffered_or_new(file).tail.extend_from_slice(bytes);
        Ok(())
    }

    fn sync(&mut self, file: &str) -> Result<(), DiskError> {
        if self.is_write_through {
            return self.below.sync(file);
        }
        self.buffered(DiskOperation::Sync, file)?;
        let buffered = self.files.get_mut(&self.names[file]).expect("invariant: looked up above");
        match buffered.below.clone() {
            Some(name) => {
                buffered.flush(&mut self.below)?;
                self.below.sync(&name)
            }
            None => {
                buffered.sync_in_memory();
                Ok(())
            }
        }
    }

    fn truncate(&mut self, file: &str, len: u64) -> Result<(), DiskError> {
        if self.is_write_through {
            return self.below.truncate(file, len);
        }
        self.buffered(DiskOperation::Truncate, file)?.truncate(len);
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        if self.is_write_through {
            return self.below.rename(from, to);
        }
        let missing = || DiskError::missing(DiskOperation::Rename, from);
        let file = self.names.remove(from).ok_or_else(missing)?;
        self.names.insert(to.to_owned(), file);
        let (from, to) = (from.to_owned(), to.to_owned());
        self.journal.push(NameChange::Rename { file, from, to });
        Ok(())
    }

    fn remove(&mut self, file: &str) -> Result<(), DiskError> {
        if self.is_write_through {
            return self.below.remove(file);
        }
        let missing = || DiskError::missing(DiskOperation::Remove, file);
        self.names.remove(file).ok_or_else(missing)?;
        self.journal.push(NameChange::Remove { name: file.to_owned() });
        Ok(())
    }

    fn sync_dir(&mut self) -> Result<(), DiskError> {
        if !self.is_write_through {
            self.apply_journal()?;
            self.forget_unnamed();
        }
        self.below.sync_dir()
    }
}
