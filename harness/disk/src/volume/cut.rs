//! Power cuts: the choice of what survives, and the reversal of the rest.

use std::collections::BTreeMap;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use tribunal_history::{Random, Seed};

use super::data::{Edit, Undo};
use super::pages::PAGE;
use super::{Change, Ino, Stamp, Volume};
use crate::failure::Result;
use crate::{CrashModel, Discarded};

/// Bytes that a device writes atomically.
pub(super) const SECTOR: u64 = 512;
/// Age at which ext4 commits its journal by default.
const COMMIT_AGE: Stamp = 5_000_000_000;
/// Age at which Linux writes dirty pages by default.
const WRITE_BACK_AGE: Stamp = 30_000_000_000;
/// Largest number of files that a cut lists.
const DISCARDED_MAX: usize = 1000;

/// Loss of one inode.
#[derive(Default)]
struct Loss {
    bytes: u64,
    change: Option<String>,
}

impl Volume {
    /// Cuts the power, `elapsed` after the mount. Afterwards the volume can only be stored.
    pub(crate) fn cut(&mut self, elapsed: Duration, random: &mut Random) -> Result<Vec<Discarded>> {
        let at = elapsed.as_nanos() as Stamp;
        if self.options.model.is_journaled() {
            self.write_back(at.saturating_sub(WRITE_BACK_AGE));
            self.commit(at.saturating_sub(COMMIT_AGE));
        }
        let horizon = self.draw_horizon(random);
        self.commit(horizon);
        let before = self.paths();
        let mut losses = BTreeMap::new();
        for ino in self.dirty() {
            losses.insert(ino, self.cut_file(ino, horizon, random)?);
        }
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

    /// Draws the stamp up to which the journal survives. No later data survives, because ext4
    /// could not have recorded the size.
    fn draw_horizon(&self, random: &mut Random) -> Stamp {
        let quarters_lost = if self.options.model == CrashModel::Ext4 { 3 } else { 2 };
        if random.chance(quarters_lost, 4) {
            return 0;
        }
        // ext4 hardly ever commits between a truncation and the writes that follow it.
        let is_ordered = self.journal.iter().any(|(_, it)| matches!(it, Change::Ordered(_)));
        if self.journal.is_empty() || is_ordered || random.chance(1, 2) {
            return self.now;
        }
        self.journal[random.below(self.journal.len() as u64) as usize].0
    }

    fn cut_file(&mut self, ino: Ino, horizon: Stamp, random: &mut Random) -> Result<Loss> {
        let mut kept = Vec::from(std::mem::take(&mut self.inode(ino)?.undo));
        let candidates = kept.partition_point(|undo| undo.stamp <= horizon);
        let mut lost = kept.split_off(random.between(0, candidates as u64) as usize);
        if kept.len() < candidates {
            kept.extend(tear(&mut lost[0], self.options.model, random));
        }
        let mut loss = Loss::default();
        let mut size = self.inode(ino)?.size;
        for undo in lost.iter().rev() {
            self.backing.file(ino)?.write_all_at(&undo.old, undo.range.start)?;
            size = undo.old_size;
            match undo.edit {
                Edit::Write => loss.bytes += undo.range.end - undo.range.start,
                Edit::Resize => loss.change = Some("change of size".to_owned()),
                Edit::Hole => loss.change = Some("punched hole".to_owned()),
            }
        }
        // Undone truncations have made the backing file longer.
        self.inode(ino)?.size = self.backing.file(ino)?.metadata()?.len();
        self.set_size(ino, size)?;
        if self.options.model != CrashModel::Ext4 {
            loss.bytes += self.scatter(ino, &kept, Seed(random.bits()))?;
        }
        for undo in &kept {
            self.inode(ino)?.unwritten.rewrite(&undo.range);
        }
        loss.bytes += self.lose_unwritten(ino)?;
        Ok(loss)
    }

    /// Undoes the writes to a quarter of the sectors. Returns the number of lost bytes.
    fn scatter(&mut self, ino: Ino, kept: &[Undo], seed: Seed) -> Result<u64> {
        let file = self.backing.file(ino)?;
        let mut lost = 0;
        for undo in kept.iter().rev().take_while(|undo| undo.edit == Edit::Write) {
            for part in undo.parts(SECTOR) {
                if seed.child_at("sector", part.start / SECTOR).random().chance(1, 4) {
                    file.write_all_at(&undo.old_part(&part), part.start)?;
                    lost += part.end - part.start;
                }
            }
        }
        Ok(lost)
    }
}

/// Splits a write at a random boundary, if it has one. Returns the first part, which survives.
fn tear(undo: &mut Undo, model: CrashModel, random: &mut Random) -> Option<Undo> {
    // ext4 raises the size only after it has written whole pages.
    let grows = undo.range.end > undo.old_size;
    let unit = if grows && model == CrashModel::Ext4 { PAGE } else { SECTOR };
    if undo.edit != Edit::Write {
        return None;
    }
    let at = random.between(undo.range.start / unit, (undo.range.end - 1) / unit) * unit;
    let length = at.checked_sub(undo.range.start).filter(|length| *length > 0)?;
    let rest = undo.old.split_off(undo.old.len().min(length as usize));
    let old = std::mem::replace(&mut undo.old, rest);
    let first = Undo { range: undo.range.start..at, old, ..*undo };
    undo.range.start = at;
    undo.old_size = undo.old_size.max(at);
    Some(first)
}
