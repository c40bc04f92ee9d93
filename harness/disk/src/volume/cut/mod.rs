//! Power cuts. The logs say what the node's calls have made durable. A cut draws what the kernel
//! has stored beyond that, and undoes the rest.

mod changes;
mod choice;
mod survival;

use std::collections::BTreeMap;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use tribunal_history::Random;

use self::changes::Unsynced;
pub(crate) use self::choice::PastCuts;
pub(super) use self::survival::Survival;
use super::file_log::Edit;
use super::page_log::WriteKind;
use super::pages::PAGE;
use super::{Ino, Stamp, Volume, backing};
use crate::failure::Result;
use crate::{Cut, Discarded};

/// Largest number of files that a cut lists.
const DISCARDED_MAX: usize = 1000;

/// Loss of one inode.
#[derive(Default)]
struct Loss {
    bytes: u64,
    change: Option<String>,
}

impl Volume {
    /// Cuts the power, `elapsed` after the boot. Afterwards the volume can only be stored.
    pub(crate) fn cut(
        &mut self,
        elapsed: Duration,
        past: &mut PastCuts,
        random: &mut Random,
    ) -> Result<Cut> {
        let at = elapsed.as_nanos() as Stamp;
        self.age(at);
        let (survival, cut) = self.choose_survival(past, random);
        Ok(Cut { discarded: self.undo(&survival, at)?, ..cut })
    }

    /// Draws what survives, and describes it.
    pub(super) fn choose_survival(
        &self,
        past: &mut PastCuts,
        random: &mut Random,
    ) -> (Survival, Cut) {
        let unsynced = Unsynced::of(self);
        let survival = past.choose(&unsynced, random);
        let cut = unsynced.describe(&survival);
        (survival, cut)
    }

    /// Undoes all that does not survive.
    pub(super) fn undo(&mut self, survival: &Survival, at: Stamp) -> Result<Vec<Discarded>> {
        let before = self.paths();
        let mut losses = BTreeMap::new();
        for ino in Vec::from_iter(self.logs().map(|(ino, _)| ino)) {
            losses.insert(ino, self.undo_file(ino, survival)?);
        }
        self.commit(survival.committed);
        self.commit_names(survival.named);
        while let Some((_, change)) = self.journal.pop_back() {
            for (ino, change) in self.revert(change)? {
                losses.entry(ino).or_default().change = Some(change);
            }
        }
        let after = self.paths();
        let mut discarded: Vec<Discarded> = Vec::new();
        for (ino, Loss { bytes, change }) in losses {
            let path = before.get(&ino).or(after.get(&ino));
            let Some(path) = path.filter(|_| bytes > 0 || change.is_some()) else { continue };
            let age = |stamp| Duration::from_nanos(at.saturating_sub(stamp));
            let (file, last_sync) =
                (path.display().to_string(), self.inode(ino)?.last_sync.map(age));
            let rank = discarded.partition_point(|it| it.bytes >= bytes);
            discarded.insert(rank, Discarded { file, bytes, change, last_sync });
            discarded.truncate(DISCARDED_MAX);
        }
        Ok(discarded)
    }

    fn undo_file(&mut self, ino: Ino, survival: &Survival) -> Result<Loss> {
        let file = std::mem::take(&mut self.inode(ino)?.log);
        let size = survival.size(ino, &file);
        let mut undone = file.edits.iter().filter(|(stamp, _)| *stamp > survival.committed);
        let change = undone.find_map(|(_, edit)| match edit {
            Edit::Truncate(_) | Edit::Allocate(_) => Some("change of size"),
            Edit::Hole => Some("punched hole"),
            Edit::Grow(_) | Edit::Append(_) => None,
        });
        let mut loss = Loss { bytes: 0, change: change.map(str::to_owned) };
        let is_resized = self.inode(ino)?.size != size;
        let has_written_end = !file.pages.is_empty() && self.last_byte(ino, size) > Some(0);
        self.set_size(ino, size)?;
        for (&page, log) in &file.pages {
            let kept = survival.page(ino, page, log, size);
            loss.bytes += log.stale_bytes(kept.version);
            for (index, stamp, write) in log.writes() {
                match kept.lost_bytes(index, stamp, write) {
                    lost if write.kind != WriteKind::Zeroing => loss.bytes += lost,
                    0 => {}
                    _ => _ = loss.change.get_or_insert_with(|| "zeroing".to_owned()),
                }
            }
            if page * PAGE < size {
                self.restore_page(ino, page, &kept.content(), kept.version.has_block)?;
            }
        }
        if is_resized && loss.bytes == 0 {
            loss.change.get_or_insert_with(|| "change of size".to_owned());
        }
        if has_written_end && loss.bytes > 0 && self.last_byte(ino, size) == Some(0) {
            loss.change.get_or_insert_with(|| Discarded::ZEROS_AT_END.to_owned());
        }
        Ok(loss)
    }

    /// Last of the first `size` bytes of a file; `None` if it has none there.
    fn last_byte(&mut self, ino: Ino, size: u64) -> Option<u8> {
        let mut byte = [0];
        self.backing.file(ino).ok()?.read_exact_at(&mut byte, size.checked_sub(1)?).ok()?;
        Some(byte[0])
    }

    fn restore_page(&mut self, ino: Ino, page: u64, content: &[u8], has_block: bool) -> Result<()> {
        let (file, start) = (self.backing.file(ino)?, page * PAGE);
        if has_block || backing::punch_hole(file, start, start + PAGE).is_err() {
            file.write_all_at(content, start)?;
        }
        let written = &mut self.inode(ino)?.metadata.written;
        let before = written.remove_within(start..start + PAGE);
        if has_block {
            written.insert(page..page + 1);
        }
        self.written_pages = self.written_pages + u64::from(has_block) - before;
        Ok(())
    }
}
