//! Reads and changes of the content of files.

use std::ops::Range;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;

use super::durability::UNDO_BYTES_MAX;
use super::pages::{self, PAGE};
use super::{Ino, Stamp, Volume, backing};
use crate::failure::{Failure, Result};

/// Kind of change of a file's content.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Edit {
    Write,
    Resize,
    Hole,
}

/// Record of an undo log.
pub(super) struct Undo {
    pub(super) stamp: Stamp,
    pub(super) edit: Edit,
    /// Offsets of the changed bytes.
    pub(super) range: Range<u64>,
    /// Former content of `range`, up to the former size.
    pub(super) old: Vec<u8>,
    pub(super) old_size: u64,
}

impl Undo {
    pub(super) fn memory(&self) -> u64 {
        (size_of::<Undo>() + self.old.len()) as u64
    }

    /// Former content of a part of `range`, with zeros beyond the former size.
    pub(super) fn old_part(&self, part: &Range<u64>) -> Vec<u8> {
        let index = |offset: u64| ((offset - self.range.start) as usize).min(self.old.len());
        let mut bytes = self.old[index(part.start)..index(part.end)].to_vec();
        bytes.resize((part.end - part.start) as usize, 0);
        bytes
    }

    /// Splits `range` at the multiples of `unit`.
    pub(super) fn parts(&self, unit: u64) -> impl Iterator<Item = Range<u64>> {
        let Range { start, end } = self.range;
        (start / unit..end.div_ceil(unit))
            .map(move |it| start.max(it * unit)..end.min((it + 1) * unit))
    }
}

impl Volume {
    pub(crate) fn read(&mut self, ino: Ino, offset: u64, length: u64) -> Result<Vec<u8>> {
        let end = self.inode(ino)?.size.min(offset + length);
        Ok(backing::read(self.backing.file(ino)?, offset, end)?)
    }

    pub(crate) fn write(&mut self, ino: Ino, offset: u64, data: &[u8]) -> Result<()> {
        if data.is_empty() {
            return Ok(());
        }
        let range = offset..offset + data.len() as u64;
        let (pages, end) = (pages::touched(&range), range.end);
        let new_pages = self.inode(ino)?.metadata.written.missing(pages.clone());
        self.check_space(new_pages)?;
        let undo = self.prepare(ino, Edit::Write, range)?;
        self.backing.file(ino)?.write_all_at(data, offset)?;
        self.written_pages += new_pages;
        let inode = self.inode(ino)?;
        inode.size = inode.size.max(end);
        if new_pages > 0 {
            inode.metadata.written.insert(pages);
        }
        self.log(ino, undo)
    }

    pub(crate) fn resize(&mut self, ino: Ino, size: u64) -> Result<()> {
        let inode = self.inode(ino)?;
        inode.is_rewritten |= size == 0;
        let old_size = inode.size;
        if size == old_size {
            return Ok(());
        }
        let undo = self.prepare(ino, Edit::Resize, size.min(old_size)..old_size)?;
        self.set_size(ino, size)?;
        self.log(ino, undo)
    }

    /// Replaces a range by zeros, and keeps the size.
    pub(crate) fn punch_hole(&mut self, ino: Ino, range: Range<u64>) -> Result<()> {
        let range = range.start..range.end.min(self.inode(ino)?.size);
        if range.is_empty() {
            return Ok(());
        }
        let undo = self.prepare(ino, Edit::Hole, range.clone())?;
        match backing::punch_hole(self.backing.file(ino)?, range.start, range.end) {
            Err(errno @ Errno::EOPNOTSUPP) => {
                return Err(Failure::Unsupported(errno, "holes on this host".into()));
            }
            result => result?,
        }
        self.written_pages -= self.inode(ino)?.metadata.written.remove_within(range);
        self.log(ino, undo)
    }

    /// Notes that a writer closed the file. ext4 then writes a file that was truncated to zero.
    pub(crate) fn close(&mut self, ino: Ino) -> Result<()> {
        if std::mem::take(&mut self.inode(ino)?.is_rewritten) {
            self.order(ino);
        }
        Ok(())
    }

    pub(super) fn set_size(&mut self, ino: Ino, size: u64) -> Result<()> {
        if self.inode(ino)?.size != size {
            self.backing.file(ino)?.set_len(size)?;
            let inode = self.inode(ino)?;
            inode.size = size;
            self.written_pages -= inode.metadata.written.remove_within(size..u64::MAX);
        }
        Ok(())
    }

    fn check_space(&mut self, new_pages: u64) -> Result<()> {
        let limit = self.options.bytes_max;
        if (self.written_pages + new_pages) * PAGE > limit {
            // Removed files take space until their removal is durable.
            self.commit(self.now);
        }
        if (self.written_pages + new_pages) * PAGE > limit {
            return Err(Failure::Limit(format!(
                "the data directory reached its limit of {} MiB; raise it with --option disk-mb=N",
                limit >> 20
            )));
        }
        Ok(())
    }

    /// Saves what a change will replace; `None` if that is too much to keep.
    fn prepare(&mut self, ino: Ino, edit: Edit, range: Range<u64>) -> Result<Option<Undo>> {
        let inode = self.inode(ino)?;
        inode.metadata.repairs.retain(|repair| repair.survives(&range));
        let (old_size, length) = (inode.size, range.end - range.start);
        if length > UNDO_BYTES_MAX / 2 {
            inode.unwritten.rewrite(&range);
            return Ok(None);
        }
        let old = self.read(ino, range.start, length)?;
        Ok(Some(Undo { stamp: self.stamp(), edit, range, old, old_size }))
    }

    fn log(&mut self, ino: Ino, undo: Option<Undo>) -> Result<()> {
        let Some(undo) = undo else {
            self.commit(self.now);
            self.flush(ino, self.now);
            return Ok(());
        };
        let edit = undo.edit;
        self.undo_bytes += undo.memory();
        self.inode(ino)?.undo.push_back(undo);
        if edit != Edit::Write {
            self.order(ino);
        }
        self.limit_undo();
        Ok(())
    }
}
