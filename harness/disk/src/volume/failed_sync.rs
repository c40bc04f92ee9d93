//! Effect of a failed sync: Linux marks the pages clean, so that no later sync writes them
//! (Rebello et al., *Can Applications Recover from fsync Failures?*, USENIX ATC 2020).

use tribunal_history::FileSystem;

use super::file_log::Edit;
use super::pages::{self, PAGE};
use super::{Ino, SyncScope, Volume};
use crate::failure::Result;

impl Volume {
    pub(crate) fn fail_sync(
        &mut self,
        ino: Ino,
        scope: &SyncScope,
        file_system: FileSystem,
    ) -> Result<()> {
        let (stamp, pages) = (self.stamp(), pages::touched(&scope.range));
        let inode = self.inode(ino)?;
        let last = inode.log.pages.range(pages.clone()).rfind(|(_, log)| log.is_dirty());
        let Some(size) = last.map(|(page, _)| inode.size.min((page + 1) * PAGE)) else {
            return Ok(());
        };
        if file_system == FileSystem::Ext4 {
            self.edit(ino, stamp, Edit::Grow(size))?;
        } else {
            // The others raise the size only after they have stored the data.
            let (file, last) = (&mut inode.log, |size: u64| (size - 1) / PAGE);
            let fails = |page| {
                pages.contains(&page) && file.pages.get(&page).is_some_and(|log| log.is_dirty())
            };
            file.edits.retain(|it| !matches!(it.1, Edit::Append(size) if fails(last(size))));
        }
        // The journal does not fail.
        self.commit_for(ino)?;
        self.inode(ino)?.log.pages.range_mut(pages).for_each(|(_, log)| log.fail());
        Ok(())
    }
}
