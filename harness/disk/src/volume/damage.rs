//! Damage to the files of a node that is down, and its repair.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::fcntl::OFlag;
use tribunal_history::Random;

use super::Stored;
use super::backing::{open_below, read};
use super::pages::{PAGE, is_zero};

const FLIPS_MAX: u32 = 1024;
/// Largest number of pages that one damage reads in search of bytes other than zero.
const DRAWS_MAX: u32 = 50_000;
/// Largest number of pages with data that a truncation removes. They stay in memory.
const TRUNCATED_PAGES_MAX: usize = 4096;
/// Size of the largest file to truncate, because the removed part must be read.
const TRUNCATED_FILE_BYTES_MAX: u64 = 1 << 30;

/// Last parts of the names of files that hold no data.
const SPARED: &[&str] =
    &["pid", "lock", "conf", "cfg", "config", "ini", "opts", "properties", "toml", "yaml", "yml"];
/// Parts of the names of files that hold messages, if they are text and never synced.
const LOGS: &[&str] = &["log", "logfile", "out", "err", "stdout", "stderr"];

/// Kind of damage to stored data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Flipped bits, each in another byte.
    Flip {
        /// Number of bits; at most 1,024 flip.
        bits: u32,
    },
    /// Loss of the end of one file.
    Truncate,
}

/// Data that undoes one flip or truncation.
#[derive(Clone)]
pub(super) enum Repair {
    Flip { offset: u64, old: u8, new: u8 },
    Truncation { size: u64, old_size: u64, parts: Vec<(u64, Vec<u8>)> },
}

impl Repair {
    /// Whether the repair is still right after a change of these bytes.
    pub(super) fn survives(&self, changed: &Range<u64>) -> bool {
        matches!(self, Repair::Flip { offset, .. } if !changed.contains(offset))
    }

    /// Repairs the file. Returns false if it no longer has the damage.
    fn apply(&self, file: &File) -> io::Result<bool> {
        let length = file.metadata()?.len();
        match *self {
            Repair::Flip { offset, old, new }
                if read(file, offset, length.min(offset + 1))? == [new] =>
            {
                file.write_all_at(&[old], offset)?;
            }
            Repair::Truncation { size, old_size, ref parts } if size == length => {
                file.set_len(old_size)?;
                for (offset, bytes) in parts {
                    file.write_all_at(bytes, *offset)?;
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}

/// Bytes of a file that the node wrote.
struct Extent {
    path: PathBuf,
    bytes: Range<u64>,
    /// Sum of the lengths of the extents up to and including this one.
    total: u64,
}

impl Stored {
    /// Damages synced files, or else others. Returns a line for each flip or truncation.
    pub(crate) fn damage(
        &mut self,
        damage: Damage,
        random: &mut Random,
    ) -> io::Result<Vec<String>> {
        let root = File::open(&self.path)?;
        let (count, size_max) = match damage {
            Damage::Flip { bits } => (bits.min(FLIPS_MAX) as usize, u64::MAX),
            Damage::Truncate => (1, TRUNCATED_FILE_BYTES_MAX),
        };
        let mut lines = Vec::new();
        for was_synced in [true, false] {
            let extents = self.extents(&root, was_synced, size_max)?;
            let total = extents.last().map_or(0, |last| last.total);
            // Few draws find every byte of a small file.
            for _ in 0..u64::from(DRAWS_MAX).min(total.saturating_mul(16)) {
                if lines.len() == count {
                    break;
                }
                let drawn = random.below(total);
                let extent = &extents[extents.partition_point(|it| it.total <= drawn)];
                let page = (extent.bytes.end - (extent.total - drawn)) / PAGE;
                lines.extend(self.damage_page(&root, &extent.path, page, damage, random)?);
            }
            if !lines.is_empty() {
                break;
            }
        }
        Ok(lines)
    }

    /// Undoes the damage that is still there. Returns true if that was all of it.
    pub(crate) fn repair(&mut self) -> io::Result<bool> {
        let root = File::open(&self.path)?;
        let mut repaired = 0;
        for (path, stored) in self.files.iter_mut() {
            while let Some(repair) = stored.metadata.repairs.pop() {
                if let Ok(file) = open_below(&root, path, OFlag::O_RDWR) {
                    repaired += usize::from(stored.is(&file.metadata()?) && repair.apply(&file)?);
                }
            }
        }
        Ok(repaired == std::mem::take(&mut self.damages))
    }

    fn extents(&self, root: &File, was_synced: bool, size_max: u64) -> io::Result<Vec<Extent>> {
        let (mut extents, mut total) = (Vec::new(), 0);
        for (path, stored) in &self.files {
            let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
            let is_spared = name.rsplit('.').next().is_some_and(|it| SPARED.contains(&it));
            let metadata = &stored.metadata;
            if is_spared || metadata.was_synced != was_synced || metadata.written.count() == 0 {
                continue;
            }
            let Ok(file) = open_below(root, path, OFlag::O_RDWR) else { continue };
            let host = file.metadata()?;
            if !stored.is(&host) || host.len() > size_max {
                continue;
            }
            let is_text = |byte: &u8| !byte.is_ascii_control() || b"\n\r\t\x1b".contains(byte);
            let is_log = !was_synced && name.rsplit('.').any(|it| LOGS.contains(&it));
            if is_log && read(&file, 0, host.len().min(PAGE))?.iter().all(is_text) {
                continue;
            }
            for run in metadata.written.runs().filter(|run| run.start * PAGE < host.len()) {
                let bytes = run.start * PAGE..host.len().min(run.end * PAGE);
                total += bytes.end - bytes.start;
                extents.push(Extent { path: path.clone(), bytes, total });
            }
        }
        Ok(extents)
    }

    /// Damages the file at a byte of this page, unless the page has only zeros.
    fn damage_page(
        &mut self,
        root: &File,
        path: &Path,
        page: u64,
        damage: Damage,
        random: &mut Random,
    ) -> io::Result<Option<String>> {
        let Some(stored) = self.files.get_mut(path) else { return Ok(None) };
        let file = open_below(root, path, OFlag::O_RDWR)?;
        let (start, old_size) = (page * PAGE, file.metadata()?.len());
        let bytes = read(&file, start, old_size.min(start + PAGE))?;
        if is_zero(&bytes) {
            return Ok(None);
        }
        let used: Vec<(u64, u8)> = (start..).zip(bytes).filter(|(_, byte)| *byte != 0).collect();
        let Some(&(offset, old)) = random.pick(&used) else { return Ok(None) };
        let (repairs, path) = (&mut stored.metadata.repairs, path.display());
        let line = if damage == Damage::Truncate {
            let (mut size, mut parts) = (old_size, Vec::new());
            while size > offset && parts.len() < TRUNCATED_PAGES_MAX {
                let end = size;
                size = offset.max(end.saturating_sub(PAGE));
                parts.extend(Some((size, read(&file, size, end)?)).filter(|it| !is_zero(&it.1)));
            }
            file.set_len(size)?;
            repairs.push(Repair::Truncation { size, old_size, parts });
            format!("truncated {path} from {old_size} to {size} bytes")
        } else {
            if repairs
                .iter()
                .any(|it| matches!(it, Repair::Flip { offset: at, .. } if *at == offset))
            {
                return Ok(None);
            }
            let bit = random.below(8);
            let new = old ^ (1 << bit);
            file.write_all_at(&[new], offset)?;
            repairs.push(Repair::Flip { offset, old, new });
            format!("flipped bit {bit} at offset {offset} of {path}")
        };
        self.damages += 1;
        Ok(Some(line))
    }
}
