//! Effect of a failed sync: Linux marks the pages clean, so that no later sync writes them
//! (Rebello et al., *Can Applications Recover from fsync Failures?*, USENIX ATC 2020).

use std::collections::BTreeMap;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use tribunal_history::FileSystem;

use super::data::Edit;
use super::pages::{self, PAGE};
use super::{Ino, Volume, backing};
use crate::failure::Result;

/// Largest number of pages of a file that failed syncs leave unwritten. Others become durable.
const UNWRITTEN_PAGES_MAX: usize = 1024;

/// State of a file on the device, where failed syncs made it differ from the cache.
#[derive(Default)]
pub(super) struct Unwritten {
    pages: BTreeMap<u64, Vec<u8>>,
    size: Option<u64>,
}

impl Unwritten {
    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    /// Notes that a later change is durable, and with it the size and the pages that it touched.
    pub(super) fn rewrite(&mut self, bytes: &Range<u64>) {
        self.size = None;
        if !self.is_empty() {
            self.pages.retain(|page, _| !pages::touched(bytes).contains(page));
        }
    }
}

impl Volume {
    pub(crate) fn fail_sync(&mut self, ino: Ino, file_system: FileSystem) -> Result<()> {
        let Some(inode) = self.inodes.get_mut(&ino).filter(|it| !it.undo.is_empty()) else {
            return Ok(());
        };
        let (file, earlier) = (self.backing.file(ino)?, &inode.unwritten);
        let mut failed = Unwritten::default();
        // Changes of the size are the journal's, which does not fail.
        for undo in inode.undo.iter().rev().take_while(|undo| undo.edit == Edit::Write) {
            failed.size = (file_system != FileSystem::Ext4).then_some(undo.old_size);
            for part in undo.parts(PAGE) {
                let page = part.start / PAGE;
                let has_room = failed.pages.len() + earlier.pages.len() < UNWRITTEN_PAGES_MAX;
                if has_room && !failed.pages.contains_key(&page) {
                    let end = inode.size.min((page + 1) * PAGE);
                    failed.pages.insert(page, backing::read(file, page * PAGE, end)?);
                }
                if let Some(content) = failed.pages.get_mut(&page) {
                    let old = undo.old_part(&part);
                    content[(part.start % PAGE) as usize..][..old.len()].copy_from_slice(&old);
                }
            }
        }
        if self.options.model.is_journaled() {
            self.commit(self.now);
        }
        self.flush(ino, self.now);
        let unwritten = &mut self.inode(ino)?.unwritten;
        unwritten.pages.extend(failed.pages);
        unwritten.size = failed.size;
        Ok(())
    }

    /// Gives the unwritten pages their content on the device. Returns the number of changed bytes.
    pub(super) fn lose_unwritten(&mut self, ino: Ino) -> Result<u64> {
        let unwritten = std::mem::take(&mut self.inode(ino)?.unwritten);
        let mut lost = 0;
        for (page, old) in unwritten.pages {
            let new = self.read(ino, page * PAGE, old.len() as u64)?;
            lost += new.iter().zip(&old).filter(|(new, old)| new != old).count() as u64;
            self.backing.file(ino)?.write_all_at(&old[..new.len()], page * PAGE)?;
        }
        if let Some(size) = unwritten.size {
            self.set_size(ino, size)?;
        }
        Ok(lost)
    }
}
