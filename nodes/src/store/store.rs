use crate::erased::AnyRecord;
use crate::{Disk, WriteOp};

use super::frame::{Frame, Header, Kind};
use super::recovery::{self, Opened};
use super::{StoreError, checkpoint, names};

/// Default size in bytes at which the next segment is started.
pub const SEGMENT_BYTES: u64 = 4 << 20;

/// Largest buffer that is kept for the next write, in bytes.
const KEPT_BUFFER_BYTES_MAX: usize = 1 << 20;

/// Disk on which no store could be opened, as the attempt left it, and the reason.
pub type Unopened<D> = Box<(D, StoreError)>;

/// Log and checkpoints of one node, as bytes.
///
/// A [`Store::write`] with several operations is not atomic: a crash may keep only the first
/// operations.
#[derive(Debug)]
pub struct Store<D: Disk> {
    pub(super) disk: D,
    pub(super) generation: u64,
    /// Segment to which records are appended.
    pub(super) segment: Segment,
    /// Sequence number of the next record.
    pub(super) next: u64,
    /// Sequence number of the last durable record.
    pub(super) synced: u64,
    pub(super) segment_bytes: u64,
    stopped: bool,
    /// Memory for the bytes of the next write; empty between writes.
    buffer: Vec<u8>,
}

/// Segment to which records are appended.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) name: String,
    pub(super) header: Header,
    /// [`Header::salt`] of `header`.
    pub(super) salt: u32,
    pub(super) len: u64,
}

impl<D: Disk> Store<D> {
    /// Opens the store on `disk`, or creates an empty one, and returns its durable content. Removes
    /// the remains of an interrupted checkpoint and a torn tail.
    ///
    /// # Errors
    /// If the disk fails or durable data is damaged.
    pub fn open(disk: D) -> Result<(Store<D>, Opened<Vec<u8>>), StoreError> {
        Store::open_with(disk, SEGMENT_BYTES)
    }

    /// As [`Store::open`], with another segment size.
    ///
    /// # Errors
    /// As [`Store::open`].
    pub fn open_with(
        disk: D,
        segment_bytes: u64,
    ) -> Result<(Store<D>, Opened<Vec<u8>>), StoreError> {
        Store::open_or_return(disk, segment_bytes).map_err(|unopened| unopened.1)
    }

    /// As [`Store::open_with`], but returns the disk with an error.
    ///
    /// # Errors
    /// As [`Store::open_with`].
    #[expect(clippy::type_complexity, reason = "the result of `open_with`, with another error")]
    pub fn open_or_return(
        mut disk: D,
        segment_bytes: u64,
    ) -> Result<(Store<D>, Opened<Vec<u8>>), Unopened<D>> {
        let found = match recovery::recover(&mut disk) {
            Ok(found) => found,
            Err(error) => return Err(Box::new((disk, error))),
        };
        let next = found.next;
        let store = Store {
            disk,
            generation: found.generation,
            segment: found.segment,
            next,
            synced: next - 1,
            segment_bytes,
            stopped: false,
            buffer: Vec::new(),
        };
        Ok((store, found.opened))
    }

    /// Writes operations in order, after all earlier ones. Records become durable with the next
    /// [`Store::sync`]. If a checkpoint is among the operations, it and everything before it are
    /// durable on return.
    ///
    /// # Errors
    /// If the disk fails or a record is too long. The store then stops. Opening the disk again
    /// shows which operations were written.
    pub fn write(&mut self, ops: &[WriteOp<Vec<u8>>]) -> Result<(), StoreError> {
        self.write_with(ops, |bytes, out| out.extend_from_slice(bytes))
    }

    /// As [`Store::write`], for the records of an erased core.
    #[doc(hidden)]
    pub fn write_records(&mut self, ops: &[WriteOp<Box<dyn AnyRecord>>]) -> Result<(), StoreError> {
        self.write_with(ops, |record, out| record.encode(out))
    }

    /// As [`Store::write`], for records whose bytes `payload` appends to a buffer.
    pub(super) fn write_with<R>(
        &mut self,
        ops: &[WriteOp<R>],
        payload: impl Fn(&R, &mut Vec<u8>),
    ) -> Result<(), StoreError> {
        let mut buffer = std::mem::take(&mut self.buffer);
        self.guarded(|store| store.write_all(ops, payload, &mut buffer))?;
        if buffer.capacity() <= KEPT_BUFFER_BYTES_MAX {
            self.buffer = buffer;
        }
        Ok(())
    }

    /// Makes everything written so far durable.
    ///
    /// # Errors
    /// If the disk fails. The store then stops, because a second sync could succeed although the
    /// first one lost data.
    pub fn sync(&mut self) -> Result<(), StoreError> {
        self.guarded(Store::sync_segment)
    }

    /// Number of unsynced records.
    pub const fn unsynced_records(&self) -> u64 {
        self.next - 1 - self.synced
    }

    /// Number of checkpoints made so far.
    pub const fn generation(&self) -> u64 {
        self.generation
    }

    /// Disk of the store.
    pub const fn disk(&self) -> &D {
        &self.disk
    }

    /// Disk of the store, for changes to its behaviour. The files must not be changed.
    pub const fn disk_mut(&mut self) -> &mut D {
        &mut self.disk
    }

    /// Returns the disk in its current state, without a sync.
    pub fn into_disk(self) -> D {
        self.disk
    }

    fn guarded(
        &mut self,
        act: impl FnOnce(&mut Self) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        if self.stopped {
            return Err(StoreError::Stopped);
        }
        let done = act(self);
        self.stopped = done.is_err();
        done
    }

    /// Writes the operations through `batch`, which is empty before and after a success.
    fn write_all<R>(
        &mut self,
        ops: &[WriteOp<R>],
        payload: impl Fn(&R, &mut Vec<u8>),
        batch: &mut Vec<u8>,
    ) -> Result<(), StoreError> {
        for op in ops {
            match op {
                WriteOp::Record(record) => {
                    if batch.is_empty() && self.segment.len >= self.segment_bytes {
                        self.start_next_segment()?;
                    }
                    let numbers = (self.next, self.synced);
                    Frame::encode(self.segment.salt, numbers, batch, |out| payload(record, out))?;
                    self.next += 1;
                }
                WriteOp::Checkpoint { snapshot, tail } => {
                    self.append(batch)?;
                    let numbers = (self.generation + 1, self.next);
                    checkpoint::encode(numbers, (snapshot, tail), &payload, batch)?;
                    self.checkpoint(batch)?;
                    batch.clear();
                }
            }
        }
        self.append(batch)
    }

    fn append(&mut self, batch: &mut Vec<u8>) -> Result<(), StoreError> {
        if !batch.is_empty() {
            self.disk.append(&self.segment.name, batch)?;
            self.segment.len += batch.len() as u64;
            batch.clear();
        }
        Ok(())
    }

    fn sync_segment(&mut self) -> Result<(), StoreError> {
        if self.unsynced_records() > 0 {
            self.disk.sync(&self.segment.name)?;
            self.synced = self.next - 1;
        }
        Ok(())
    }

    /// Starts the next segment. Syncs the current one first, because only the last segment may be
    /// incomplete.
    fn start_next_segment(&mut self) -> Result<(), StoreError> {
        self.sync_segment()?;
        let number = self.segment.header.number + 1;
        self.segment = Segment::create(&mut self.disk, self.generation, number, self.next)?;
        self.disk.sync_dir()?;
        Ok(())
    }

    /// Writes the checkpoint `file` of the next generation. The new log is durable before the
    /// checkpoint gets its name, so a checkpoint without a log is always damage. The replaced files
    /// are removed only after the checkpoint's name is durable.
    fn checkpoint(&mut self, file: &[u8]) -> Result<(), StoreError> {
        let generation = self.generation + 1;
        let segment = Segment::create(&mut self.disk, generation, 0, self.next)?;
        self.disk.append(names::CHECKPOINT_TMP, file)?;
        self.disk.sync(names::CHECKPOINT_TMP)?;
        self.disk.sync_dir()?;
        self.disk.rename(names::CHECKPOINT_TMP, &names::checkpoint(generation))?;
        self.disk.sync_dir()?;
        let replaced = std::mem::replace(&mut self.generation, generation);
        let last = std::mem::replace(&mut self.segment, segment).header.number;
        self.synced = self.next - 1;
        for number in 0..=last {
            self.disk.remove(&names::segment(replaced, number))?;
        }
        if replaced > 0 {
            self.disk.remove(&names::checkpoint(replaced))?;
        }
        Ok(())
    }
}

impl Segment {
    /// Creates an empty segment and syncs it. Its name becomes durable with the next sync of the
    /// directory.
    pub(super) fn create<D: Disk>(
        disk: &mut D,
        generation: u64,
        number: u64,
        first: u64,
    ) -> Result<Segment, StoreError> {
        let header = Header { kind: Kind::Log, generation, number, first };
        let name = names::segment(generation, number);
        let bytes = header.encode();
        disk.append(&name, &bytes)?;
        disk.sync(&name)?;
        Ok(Segment { name, header, salt: header.salt(), len: bytes.len() as u64 })
    }
}
