//! Disk operations of the store.

use std::io;

use tribunal_history::Random;
use tribunal_nodes::{Disk, DiskError, DiskOperation};

use super::failpoint::InjectedFault;
use super::file::{SimFile, Skip};
use super::names::FileId;
use super::{CrashPoint, FaultKind, SimDisk};

/// Linux error numbers, so that errors have the same text as on a real disk.
const EIO: i32 = 5;
const ENOSPC: i32 = 28;
const EROFS: i32 = 30;

const DIRECTORY: &str = "the directory";

#[cold]
fn disk_error(operation: DiskOperation, file: &str, number: i32) -> DiskError {
    DiskError { operation, file: file.to_owned(), source: io::Error::from_raw_os_error(number) }
}

#[cold]
fn not_found(operation: DiskOperation, file: &str) -> DiskError {
    DiskError { operation, file: file.to_owned(), source: io::ErrorKind::NotFound.into() }
}

/// Error of every operation after the machine has crashed.
#[cold]
fn crash_error(operation: DiskOperation, file: &str) -> DiskError {
    let source = io::Error::other("the machine has crashed");
    DiskError { operation, file: file.to_owned(), source }
}

impl SimDisk {
    /// Counts an operation; fails if the machine has crashed. Every operation calls this first.
    fn begin_operation(&mut self, operation: DiskOperation, file: &str) -> Result<(), DiskError> {
        self.counts.operations += 1;
        self.ordinal += 1;
        if self.is_crashed() { Err(crash_error(operation, file)) } else { Ok(()) }
    }

    /// Counts a write or sync. Returns true if the machine crashes during this operation.
    fn begin_write_or_sync(
        &mut self,
        point: CrashPoint,
        operation: DiskOperation,
        file: &str,
    ) -> Result<bool, DiskError> {
        match point {
            CrashPoint::Write => self.counts.writes += 1,
            CrashPoint::Sync => self.counts.syncs += 1,
        }
        self.begin_operation(operation, file)?;
        let left = &mut self.crash_at[point as usize];
        if *left > 0 {
            *left -= 1;
            self.crashed = (*left == 0).then_some(point);
        }
        if self.read_only && !self.is_crashed() {
            return Err(disk_error(operation, file, EROFS));
        }
        Ok(self.is_crashed())
    }

    fn file(&mut self, operation: DiskOperation, name: &str) -> Result<FileId, DiskError> {
        self.names.find(name).ok_or_else(|| not_found(operation, name))
    }

    fn file_mut(&mut self, file: FileId) -> &mut SimFile {
        self.files.get_mut(&file).expect("invariant: every name leads to a file")
    }

    /// Changes names or a length. An injected error prevents the whole change.
    fn change(
        &mut self,
        operation: DiskOperation,
        name: &str,
        act: impl FnOnce(&mut SimDisk) -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        let dies = self.begin_write_or_sync(CrashPoint::Write, operation, name)?;
        if self.injected(operation, Some(name)).is_some() {
            self.log(FaultKind::WriteError, 0);
            return Err(disk_error(operation, name, EIO));
        }
        act(self)?;
        if dies { Err(crash_error(operation, name)) } else { Ok(()) }
    }

    /// Number of bytes that an append accepts, and the error number if the append fails.
    fn accepted(&mut self, name: &str, len: u64) -> (u64, Option<i32>) {
        let room = self.capacity.map_or(len, |capacity| capacity.saturating_sub(self.used));
        let triggered = self.injected(DiskOperation::Append, Some(name));
        let (accepted, error) = match triggered {
            Some((_, mut random)) => (random.below(len.max(1)).min(room), Some(EIO)),
            None if room < len => (room, Some(ENOSPC)),
            None => return (len, None),
        };
        let kind = if error == Some(EIO) { FaultKind::WriteError } else { FaultKind::NoSpace };
        self.log(kind, len - accepted);
        (accepted, error)
    }

    fn flush(&mut self, file: FileId, skip: Skip) {
        let bytes = self.file_mut(file).flush(skip) as u64;
        self.counts.synced_bytes += bytes;
    }

    fn faulty_sync(
        &mut self,
        name: &str,
        file: FileId,
        injected: InjectedFault,
        random: &mut Random,
    ) -> Result<(), DiskError> {
        let dirty = self.file_mut(file).dirty_blocks();
        let blocks = dirty.len() as u64;
        let mut random_block = || dirty.start + random.below(blocks.max(1)) as usize;
        match injected {
            InjectedFault::SyncError { failure, again } => {
                let file = self.file_mut(file);
                file.fail_sync(failure);
                file.report_again = again;
                self.must_count_used = true;
                self.log(FaultKind::SyncError, blocks);
                return Err(disk_error(DiskOperation::Sync, name, EIO));
            }
            InjectedFault::LyingSync => {
                let file = self.file_mut(file);
                file.claimed = file.cache.len();
                self.log(FaultKind::LyingSync, blocks);
            }
            InjectedFault::LostWrite => {
                let block = random_block();
                self.flush(file, Skip::Block(block));
                self.log(FaultKind::LostWrite, 1);
            }
            InjectedFault::MisdirectedWrite => {
                let block = random_block();
                self.misdirect(file, block, random);
            }
            InjectedFault::ReadError | InjectedFault::StaleRead | InjectedFault::WriteError => {
                unreachable!("`injected` returns only faults of syncs here")
            }
        }
        Ok(())
    }

    /// Writes one block over a random other block. Without another block, the write goes to free
    /// space.
    fn misdirect(&mut self, file: FileId, block: usize, random: &mut Random) {
        let page = self.file_mut(file).whole_page(block);
        let victim = random.pick(&self.victims(file)).copied();
        self.flush(file, Skip::Block(block));
        if let Some((other, at)) = victim {
            let other = self.file_mut(other);
            other.device.overwrite(at, &page);
            let first = at * super::BLOCK_BYTES;
            other
                .flipped
                .retain(|offset, _| *offset < first || *offset >= first + super::BLOCK_BYTES);
            other.changed_below(at);
        }
        self.log(FaultKind::MisdirectedWrite, 1);
    }
}

impl Disk for SimDisk {
    fn list(&mut self) -> Result<Vec<String>, DiskError> {
        self.begin_operation(DiskOperation::List, DIRECTORY)?;
        Ok(self.names.shown().keys().map(ToString::to_string).collect::<Vec<_>>())
    }

    fn len(&mut self, file: &str) -> Result<Option<u64>, DiskError> {
        self.begin_operation(DiskOperation::Len, file)?;
        Ok(self.names.find(file).map(|file| self.file_mut(file).cache.len() as u64))
    }

    fn read(&mut self, file: &str) -> Result<Vec<u8>, DiskError> {
        self.counts.reads += 1;
        self.begin_operation(DiskOperation::Read, file)?;
        let id = self.file(DiskOperation::Read, file)?;
        let bytes = match self.injected(DiskOperation::Read, Some(file)) {
            None => self.file_mut(id).cache.clone(),
            Some((InjectedFault::StaleRead, mut random)) => {
                self.log(FaultKind::StaleRead, 1);
                self.file_mut(id).read_stale(&mut random)
            }
            Some(_) => {
                self.log(FaultKind::ReadError, 0);
                return Err(disk_error(DiskOperation::Read, file, EIO));
            }
        };
        self.counts.read_bytes += bytes.len() as u64;
        Ok(bytes)
    }

    fn append(&mut self, file: &str, bytes: &[u8]) -> Result<(), DiskError> {
        let dies = self.begin_write_or_sync(CrashPoint::Write, DiskOperation::Append, file)?;
        let (accepted, error) = self.accepted(file, bytes.len() as u64);
        self.file_or_new(file).append(&bytes[..accepted as usize]);
        self.used += accepted;
        self.counts.written_bytes += accepted;
        match error {
            Some(number) => Err(disk_error(DiskOperation::Append, file, number)),
            None if dies => Err(crash_error(DiskOperation::Append, file)),
            None => Ok(()),
        }
    }

    fn sync(&mut self, file: &str) -> Result<(), DiskError> {
        let dies = self.begin_write_or_sync(CrashPoint::Sync, DiskOperation::Sync, file)?;
        let id = self.file(DiskOperation::Sync, file)?;
        if dies {
            return Err(crash_error(DiskOperation::Sync, file));
        }
        if std::mem::take(&mut self.file_mut(id).report_again) {
            return Err(disk_error(DiskOperation::Sync, file, EIO));
        }
        match self.injected(DiskOperation::Sync, Some(file)) {
            None => self.flush(id, Skip::None),
            Some((injected, mut random)) => self.faulty_sync(file, id, injected, &mut random)?,
        }
        Ok(())
    }

    fn truncate(&mut self, file: &str, len: u64) -> Result<(), DiskError> {
        self.change(DiskOperation::Truncate, file, |disk| {
            let id = disk.file(DiskOperation::Truncate, file)?;
            let cut = disk.file_mut(id);
            let before = cut.cache.len();
            cut.truncate(usize::try_from(len).unwrap_or(usize::MAX));
            let removed = (before - cut.cache.len()) as u64;
            disk.used -= removed;
            Ok(())
        })
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        self.change(DiskOperation::Rename, from, |disk| {
            let renamed = disk.names.rename(from, to);
            let id = renamed.ok_or_else(|| not_found(DiskOperation::Rename, from))?;
            let file = disk.file_mut(id);
            file.settled = file.device.len();
            Ok(())
        })
    }

    fn remove(&mut self, file: &str) -> Result<(), DiskError> {
        self.change(DiskOperation::Remove, file, |disk| {
            let removed = disk.names.remove(file);
            removed.map(drop).ok_or_else(|| not_found(DiskOperation::Remove, file))
        })
    }

    fn sync_dir(&mut self) -> Result<(), DiskError> {
        let dies = self.begin_write_or_sync(CrashPoint::Sync, DiskOperation::SyncDir, DIRECTORY)?;
        if dies {
            return Err(crash_error(DiskOperation::SyncDir, DIRECTORY));
        }
        let changes = self.names.unsynced() as u64;
        match self.injected(DiskOperation::SyncDir, None) {
            Some((InjectedFault::SyncError { .. }, _)) => {
                self.read_only = true;
                self.log(FaultKind::SyncError, changes);
                return Err(disk_error(DiskOperation::SyncDir, DIRECTORY, EIO));
            }
            Some(_) => {
                self.names.claim();
                self.log(FaultKind::LyingSync, changes);
            }
            None if changes > 0 => self.sync_names(),
            None => {}
        }
        Ok(())
    }
}
