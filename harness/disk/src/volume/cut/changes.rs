//! The changes that a power cut may lose, and the words for those that it kept and lost.

use std::ops::Range;

use super::Survival;
use crate::volume::file_log::Edit;
use crate::volume::page_log::WriteKind;
use crate::volume::pages::PAGE;
use crate::volume::{Change, Entry, Ino, ROOT, Stamp, Volume};
use crate::{Cut, MissingSync};

/// Largest number of surviving changes that a cut describes.
const SURVIVORS_MAX: usize = 10;
pub(super) const ALL_KEPT: &str = "all kept";

/// Effect of a call, or of its part in one page.
pub(super) enum Effect<'a> {
    Name(&'a Change),
    Resize(u64),
    Hole,
    Write { bytes: Range<u64>, kind: WriteKind },
}

/// Change that is not durable.
pub(super) struct Item<'a> {
    pub(super) stamp: Stamp,
    /// The file; the root for all changes of names.
    pub(super) ino: Ino,
    pub(super) effect: Effect<'a>,
    /// Whether the cut keeps any of it.
    is_kept: bool,
    /// Whether the cut loses any of it.
    is_lost: bool,
}

impl Item<'_> {
    pub(super) fn page(&self) -> Option<u64> {
        let Effect::Write { bytes, .. } = &self.effect else { return None };
        Some(bytes.start / PAGE)
    }

    /// Takes in `next` if that continues this write with the same fate.
    fn absorb(&mut self, next: &Item) -> bool {
        let key = |it: &Item| (it.stamp, it.is_kept, it.is_lost);
        match (key(self) == key(next), &mut self.effect, &next.effect) {
            (true, Effect::Write { bytes, .. }, Effect::Write { bytes: more, .. })
                if bytes.end == more.start =>
            {
                bytes.end = more.end;
                true
            }
            _ => false,
        }
    }
}

/// Changes of a volume that are not durable.
pub(super) struct Unsynced<'a> {
    pub(super) volume: &'a Volume,
}

impl<'a> Unsynced<'a> {
    pub(super) fn of(volume: &'a Volume) -> Unsynced<'a> {
        Unsynced { volume }
    }

    /// Lists the changes with their fates, oldest first.
    pub(super) fn items(&self, survival: &Survival) -> Vec<Item<'a>> {
        let model = self.volume.options.model;
        let journaled = |stamp, ino, effect| {
            let is_name = matches!(effect, Effect::Name(_)) && !model.commits_names();
            let is_kept = stamp <= if is_name { survival.named } else { survival.committed };
            Item { stamp, ino, effect, is_kept, is_lost: !is_kept }
        };
        let names = self.volume.journal.iter();
        let mut items: Vec<Item> =
            names.map(|(stamp, change)| journaled(*stamp, ROOT, Effect::Name(change))).collect();
        for (ino, file) in self.volume.logs() {
            items.extend(file.edits.iter().filter_map(|&(stamp, edit)| match edit {
                Edit::Truncate(size) | Edit::Allocate(size) => {
                    Some(journaled(stamp, ino, Effect::Resize(size)))
                }
                Edit::Hole => Some(journaled(stamp, ino, Effect::Hole)),
                Edit::Grow(_) | Edit::Append(_) => None,
            }));
            let size = survival.size(ino, file);
            for (&page, log) in &file.pages {
                let kept = survival.page(ino, page, log, size);
                let writes = log.writes().filter(|it| it.2.kind != WriteKind::Zeroing);
                items.extend(writes.map(|(index, stamp, write)| {
                    let (start, length) = (page * PAGE + write.at as u64, write.bytes.len() as u64);
                    let effect = Effect::Write { bytes: start..start + length, kind: write.kind };
                    let lost = kept.lost_bytes(index, stamp, write);
                    Item { stamp, ino, effect, is_kept: lost < length, is_lost: lost > 0 }
                }));
            }
        }
        items.sort_by_key(|item| item.stamp);
        items
    }

    /// Describes a cut, without its losses by file.
    pub(super) fn describe(&self, survival: &Survival) -> Cut {
        let mut items = self.items(survival);
        items.dedup_by(|next, item| item.absorb(next));
        let kept: Vec<&Item> = items.iter().filter(|item| item.is_kept).collect();
        let latest = &kept[kept.len().saturating_sub(SURVIVORS_MAX)..];
        let pair = overtaking(&items);
        let first_lost = items.iter().find(|item| item.is_lost);
        let state = match (pair, kept.last(), first_lost) {
            (Some((lost, kept)), ..) => {
                format!("{} without the earlier {}", self.kind(kept), self.kind(lost))
            }
            (_, Some(kept), Some(lost)) => {
                format!("{} without the next {}", self.kind(kept), self.kind(lost))
            }
            (_, None, Some(_)) => "all lost".to_owned(),
            (_, Some(_), None) => ALL_KEPT.to_owned(),
            (_, None, None) => "all synced".to_owned(),
        };
        Cut {
            discarded: Vec::new(),
            survivors: latest.iter().map(|item| self.text(item)).collect(),
            survivor_count: kept.len(),
            missing_sync: pair
                .map(|(lost, kept)| MissingSync { lost: self.text(lost), kept: self.text(kept) }),
            state,
        }
    }

    fn text(&self, item: &Item) -> String {
        let file = self.volume.describe(item.ino);
        let name = |entry: &Entry| {
            self.volume.path(entry.directory).join(&entry.name).display().to_string()
        };
        match &item.effect {
            Effect::Name(Change::Added(entry)) => format!("creation of {}", name(entry)),
            Effect::Name(Change::Removed(entry, _)) => format!("removal of {}", name(entry)),
            Effect::Name(Change::Moved { from, to, .. }) => {
                format!("rename of {} to {}", name(from), name(to))
            }
            Effect::Name(Change::Exchanged(first, second)) => {
                format!("exchange of {} and {}", name(first), name(second))
            }
            Effect::Resize(size) => format!("change of {file} to size {size}"),
            Effect::Hole => format!("hole in {file}"),
            Effect::Write { bytes, .. } => {
                format!("{}write to {file} at {}..{}", torn(item), bytes.start, bytes.end)
            }
        }
    }

    /// Describes a change without numbers, so that the same step of a program gets the same words.
    fn kind(&self, item: &Item) -> String {
        let file = self.volume.describe(item.ino);
        let text = match (&item.effect, item.page()) {
            (Effect::Write { kind: WriteKind::Append, .. }, _) => format!("append to {file}"),
            (_, Some(0)) => format!("{}write to the start of {file}", torn(item)),
            (_, Some(_)) => format!("{}write to {file}", torn(item)),
            (_, None) => self.text(item),
        };
        let words = text.split_inclusive(|it: char| !it.is_alphanumeric());
        let masked = words.map(|word| match word.contains(|it: char| it.is_ascii_digit()) {
            true => format!("N{}", word.trim_start_matches(char::is_alphanumeric)),
            false => word.to_owned(),
        });
        masked.collect()
    }
}

fn torn(item: &Item) -> &'static str {
    if item.is_kept && item.is_lost { "torn " } else { "" }
}

/// Finds a lost change and the next one that survived; the latest such pair.
fn overtaking<'a, 'b>(items: &'a [Item<'b>]) -> Option<(&'a Item<'b>, &'a Item<'b>)> {
    let last_kept = items.iter().rfind(|item| item.is_kept)?;
    let lost = items.iter().rfind(|item| item.is_lost && item.stamp < last_kept.stamp)?;
    Some((lost, items.iter().find(|item| item.is_kept && item.stamp > lost.stamp)?))
}
