//! Reads and changes of the content of files.

use std::ops::Range;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};

use super::durability::LOG_BYTES_MAX;
use super::file_log::Edit;
use super::page_log::{PageLog, RECORD_BYTES, Step, Write, WriteKind};
use super::pages::{self, PAGE};
use super::{Ino, Stamp, Volume, backing};
use crate::failure::{Failure, Result, refuse};

/// Largest size of a file, as on ext4.
pub(crate) const FILE_BYTES_MAX: u64 = (1 << 44) - PAGE;
/// Largest number of pages with data that a truncation or hole keeps for a power cut.
const FREED_PAGES_MAX: usize = (LOG_BYTES_MAX / 4 / PAGE) as usize;

fn check_size(size: u64) -> Result<()> {
    if size > FILE_BYTES_MAX { refuse(Errno::EFBIG) } else { Ok(()) }
}

impl Volume {
    pub(crate) fn read(&mut self, ino: Ino, offset: u64, length: u64) -> Result<Vec<u8>> {
        let end = self.inode(ino)?.size.min(offset + length);
        Ok(backing::read(self.backing.file(ino)?, offset, end)?)
    }

    /// Finds the next data or hole.
    pub(crate) fn seek(&mut self, ino: Ino, offset: i64, whence: Whence) -> Result<u64> {
        match lseek(self.backing.file(ino)?, offset, whence) {
            Err(errno @ Errno::ENXIO) => refuse(errno),
            found => Ok(found? as u64),
        }
    }

    pub(crate) fn write(&mut self, ino: Ino, offset: u64, data: &[u8]) -> Result<()> {
        if data.is_empty() {
            return Ok(());
        }
        let range = offset..offset + data.len() as u64;
        check_size(range.end)?;
        let pages = pages::touched(&range);
        let new_pages = self.inode(ino)?.metadata.written.missing(pages.clone());
        self.check_space(new_pages)?;
        pages.clone().try_for_each(|page| self.page_log(ino, page).map(drop))?;
        self.backing.file(ino)?.write_all_at(data, offset)?;
        self.written_pages += new_pages;
        let stamp = self.begin_change(ino, &range)?;
        let inode = self.inode(ino)?;
        let old_size = inode.size;
        inode.size = old_size.max(range.end);
        if new_pages > 0 {
            inode.metadata.written.insert(pages);
        }
        for part in pages::parts(range) {
            let bytes = data[(part.start - offset) as usize..(part.end - offset) as usize].to_vec();
            let kind = if part.end > old_size { WriteKind::Append } else { WriteKind::Overwrite };
            let log = self.log_write(ino, stamp, kind, part.start, bytes)?;
            if log.has_block && kind == WriteKind::Append {
                self.edit(ino, stamp, Edit::Append(part.end))?;
            }
        }
        if offset > old_size {
            self.order_end(ino, stamp, old_size)?;
        }
        self.limit_logs();
        Ok(())
    }

    /// Writes with `O_DIRECT`. Beyond the end, ext4 first sends the block in which the file ends.
    pub(crate) fn write_direct(&mut self, ino: Ino, offset: u64, data: &[u8]) -> Result<()> {
        let inode = self.inode(ino)?;
        let end = inode.size;
        if offset > end && inode.log.pages.get(&(end / PAGE)).is_some_and(|log| log.has_block) {
            self.send(ino, &(end..end.next_multiple_of(PAGE)))?;
        }
        self.write(ino, offset, data)?;
        self.send(ino, &(offset..offset + data.len() as u64))
    }

    /// Carries out `truncate`.
    pub(crate) fn resize(&mut self, ino: Ino, size: u64) -> Result<()> {
        check_size(size)?;
        let inode = self.inode(ino)?;
        inode.log.is_rewritten |= size == 0;
        let old_size = inode.size;
        if size <= old_size {
            inode.metadata.reserved = 0;
        }
        let freed = if size > old_size { 0..0 } else { size..FILE_BYTES_MAX };
        let is_kept = self.keep_pages(ino, &freed)?;
        self.set_size(ino, size)?;
        let stamp = self.begin_change(ino, &freed)?;
        self.free(ino, stamp, freed, || Step::Free)?;
        self.order_end(ino, stamp, size.min(old_size))?;
        self.edit(ino, stamp, Edit::Truncate(size))?;
        self.end_freeing(is_kept);
        Ok(())
    }

    /// Preallocates a range. It reserves no space on the host.
    pub(crate) fn allocate(&mut self, ino: Ino, range: Range<u64>, keeps_size: bool) -> Result<()> {
        check_size(range.end)?;
        let stamp = self.touch(ino)?;
        if !keeps_size {
            let old_size = self.inode(ino)?.size;
            if range.end > old_size {
                self.set_size(ino, range.end)?;
                self.order_end(ino, stamp, old_size)?;
            }
            self.edit(ino, stamp, Edit::Allocate(range.end))?;
        }
        let inode = self.inode(ino)?;
        inode.metadata.reserved = inode.metadata.reserved.max(range.end);
        inode.log.allocated.insert(pages::touched(&range));
        inode.log.reshaped = stamp;
        self.limit_logs();
        Ok(())
    }

    /// Replaces a range by zeros, and keeps the size.
    pub(crate) fn punch_hole(&mut self, ino: Ino, mut range: Range<u64>) -> Result<()> {
        let size = self.inode(ino)?.size;
        if range.start >= size {
            return self.touch(ino).map(drop);
        }
        if range.end > size {
            range.end = size.next_multiple_of(PAGE);
        }
        self.clear(ino, range, || Step::Free)
    }

    /// Replaces a range by preallocated space.
    pub(crate) fn zero(&mut self, ino: Ino, range: Range<u64>, keeps_size: bool) -> Result<()> {
        check_size(range.end)?;
        self.send(ino, &(range.start.next_multiple_of(PAGE)..range.end / PAGE * PAGE))?;
        if range.start < self.inode(ino)?.size {
            self.clear(ino, range.clone(), || Step::Zero)?;
        }
        self.allocate(ino, range, keeps_size)
    }

    fn clear(&mut self, ino: Ino, range: Range<u64>, step: fn() -> Step) -> Result<()> {
        let size = self.inode(ino)?.size;
        let is_kept = self.keep_pages(ino, &range)?;
        match backing::punch_hole(self.backing.file(ino)?, range.start, range.end) {
            Err(errno @ Errno::EOPNOTSUPP) => {
                return Err(Failure::Unsupported(errno, "holes on this host".into()));
            }
            result => result?,
        }
        self.written_pages -= self.inode(ino)?.metadata.written.remove_within(range.clone());
        let stamp = self.begin_change(ino, &range)?;
        // No page may be left whose block would raise the size.
        self.edit(ino, stamp, Edit::Grow(range.end.min(size)))?;
        self.free(ino, stamp, range, step)?;
        self.edit(ino, stamp, Edit::Hole)?;
        self.end_freeing(is_kept);
        Ok(())
    }

    /// Notes that the file was closed. ext4 then writes a file that was truncated to zero.
    pub(crate) fn close(&mut self, ino: Ino, was_writable: bool) -> Result<()> {
        let file = &mut self.inode(ino)?.log;
        if file.is_rewritten {
            file.is_rewritten = !was_writable;
            self.send_replacement(ino)?;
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

    fn begin_change(&mut self, ino: Ino, range: &Range<u64>) -> Result<Stamp> {
        self.inode(ino)?.metadata.repairs.retain(|repair| repair.survives(range));
        self.touch(ino)
    }

    /// Finds or begins the log of a page. It must begin before the backing file changes.
    fn page_log(&mut self, ino: Ino, page: u64) -> Result<&mut PageLog> {
        let mut content = Vec::new();
        if !self.inode(ino)?.log.pages.contains_key(&page) {
            content = self.read(ino, page * PAGE, PAGE)?;
            self.log_bytes += RECORD_BYTES + content.len() as u64;
        }
        let inode = self.inode(ino)?;
        // `written` lacks the pages that others wrote.
        let has_block = inode.metadata.written.has(page) || !pages::is_zero(&content);
        Ok(inode.log.pages.entry(page).or_insert_with(|| PageLog::new(content, has_block)))
    }

    fn log_write(
        &mut self,
        ino: Ino,
        stamp: Stamp,
        kind: WriteKind,
        offset: u64,
        bytes: Vec<u8>,
    ) -> Result<&mut PageLog> {
        self.log_bytes += RECORD_BYTES + bytes.len() as u64;
        let (page, at) = (offset / PAGE, (offset % PAGE) as usize);
        let file_size = self.inode(ino)?.size.min((page + 1) * PAGE);
        let log = self.page_log(ino, page)?;
        log.push(stamp, Step::Write(Write { kind, at, bytes, file_size }));
        Ok(log)
    }

    /// Begins a log for each page with data in `range`. Returns false if there are too many.
    fn keep_pages(&mut self, ino: Ino, range: &Range<u64>) -> Result<bool> {
        let file = self.backing.file(ino)?;
        let pages = backing::pages_with_data(file, pages::touched(range), FREED_PAGES_MAX + 1)?;
        let fit = pages.len() <= FREED_PAGES_MAX;
        if fit {
            pages.into_iter().try_for_each(|page| self.page_log(ino, page).map(drop))?;
        }
        Ok(fit)
    }

    /// Logs that the pages within `range` lose their blocks, and those at its edges get zeros.
    fn free(
        &mut self,
        ino: Ino,
        stamp: Stamp,
        range: Range<u64>,
        step: fn() -> Step,
    ) -> Result<()> {
        let file = &mut self.inode(ino)?.log;
        for pages in [&mut file.allocated, &mut file.read_holes, &mut file.awaited] {
            pages.remove_within(range.clone());
        }
        let pages: Vec<u64> = file.pages.range(pages::touched(&range)).map(|it| *it.0).collect();
        for page in pages {
            let part = range.start.max(page * PAGE)..range.end.min((page + 1) * PAGE);
            let log = self.page_log(ino, page)?;
            if part.end - part.start == PAGE {
                log.push(stamp, step());
            } else if log.has_block || log.is_dirty() || log.is_only_stale() {
                let zeros = vec![0; (part.end - part.start) as usize];
                self.log_write(ino, stamp, WriteKind::Zeroing, part.start, zeros)?;
            }
            self.log_bytes += RECORD_BYTES;
            self.uncommitted_pages.insert((ino, page));
        }
        Ok(())
    }

    /// Ties the page in which a file ends or ended to the next commit, as ext4 does,
    /// so that no old bytes appear behind that end.
    fn order_end(&mut self, ino: Ino, stamp: Stamp, end: u64) -> Result<()> {
        let log = self.inode(ino)?.log.pages.get_mut(&(end / PAGE));
        if let Some(log) = log.filter(|log| log.is_dirty() && !end.is_multiple_of(PAGE)) {
            log.push(stamp, Step::Order);
            self.log_bytes += RECORD_BYTES;
            self.uncommitted_pages.insert((ino, end / PAGE));
        }
        Ok(())
    }

    fn end_freeing(&mut self, can_be_undone: bool) {
        if !can_be_undone {
            self.commit(self.now);
        }
        self.limit_logs();
    }
}
