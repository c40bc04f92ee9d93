//! The choice of what survives a power cut.
//!
//! A cut that keeps a part draws candidates: all changes up to some point, a single change, all but
//! one, or a random mix. It takes the kind of state that its node has had least often.

use std::collections::BTreeMap;

use tribunal_history::Random;

use super::Survival;
use super::changes::{ALL_KEPT, Item, Unsynced};
use crate::volume::{Ino, Stamp, Volume};

/// Largest number of states among which a cut chooses.
const CANDIDATES_MAX: usize = 48;
/// Largest product of these states and the unsynced changes.
const WORK_MAX: usize = 200_000;
/// Largest number of kinds of state that a disk remembers.
const STATES_MAX: usize = 4096;
/// Number of a file's last changes, which get half of the attention.
const RECENT: usize = 4;

/// Relation of a state to one change, the pivot.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// All changes up to the pivot survive.
    Prefix,
    /// The same, but the pivot's page is torn.
    Torn,
    /// The pivot survives, and as little else as possible.
    Only,
    /// The pivot is lost, and as little else as possible.
    AllBut,
    /// The journal survives up to the pivot, and each page has a version of its own.
    Mixed,
}

const SHAPES: [Shape; 5] = [Shape::Prefix, Shape::Torn, Shape::Only, Shape::AllBut, Shape::Mixed];

/// Earlier cuts of a disk that met unsynced changes.
#[derive(Default)]
pub(crate) struct PastCuts {
    /// Number of cuts that kept a part, for each kind of state.
    states: BTreeMap<String, u32>,
    /// Whether the last cut lost all; `None` before the first.
    lost_all: Option<bool>,
}

impl PastCuts {
    /// Chooses to lose all, or else the kind of state that the disk has had least often.
    pub(super) fn choose(&mut self, unsynced: &Unsynced, random: &mut Random) -> Survival {
        let least = Survival::least(unsynced.volume);
        let items = unsynced.items(&least);
        if items.is_empty() {
            return least;
        }
        // Only the first cut can lose the files of the first start.
        let lost_all = self.lost_all.replace(true);
        if random.chance(if lost_all.is_none() { 7 } else { 4 }, 8) {
            return least;
        }
        let mut files: BTreeMap<Ino, Vec<&Item>> = BTreeMap::new();
        items.iter().for_each(|item| files.entry(item.ino).or_default().push(item));
        let files: Vec<Vec<&Item>> = files.into_values().collect();
        let candidates = (0..(WORK_MAX / items.len()).clamp(1, CANDIDATES_MAX)).filter_map(|_| {
            let survival = draw(unsynced.volume, &items, draw_pivot(&files, random)?, random);
            let cut = unsynced.describe(&survival);
            // A kill keeps all too, so that state is never new.
            let count =
                self.states.get(&cut.state).unwrap_or(&0) + u32::from(cut.state == ALL_KEPT);
            (cut.survivor_count > 0).then_some((count, cut.state, survival))
        });
        match candidates.min_by_key(|(count, ..)| *count) {
            Some((count, state, survival)) if count == 0 || lost_all != Some(false) => {
                if self.states.len() == STATES_MAX {
                    self.states.clear();
                }
                *self.states.entry(state).or_default() += 1;
                self.lost_all = Some(false);
                survival
            }
            _ => least,
        }
    }
}

/// Draws a file first, so that the many lines of a text log do not crowd out the data.
fn draw_pivot<'a, 'b>(files: &[Vec<&'a Item<'b>>], random: &mut Random) -> Option<&'a Item<'b>> {
    let items = random.pick(files)?;
    let first = if random.chance(1, 2) { items.len().saturating_sub(RECENT) } else { 0 };
    random.pick(&items[first..]).copied()
}

fn draw(volume: &Volume, items: &[Item], pivot: &Item, random: &mut Random) -> Survival {
    let (ino, stamp) = (pivot.ino, pivot.stamp);
    let mut survival = Survival::least(volume);
    let has_block = pivot.page().is_some_and(|page| {
        let log = &volume.inodes[&ino].log.pages[&page];
        log.version(volume.progress).has_block
    });
    let shape = SHAPES[random.below(SHAPES.len() as u64) as usize];
    let (committed, written_back) = match (shape, pivot.page()) {
        (Shape::Prefix | Shape::Torn, page) => {
            let rest = items.iter().filter(|it| it.stamp == stamp && it.page() > page);
            survival.pages.extend(rest.filter_map(|it| Some(((ino, it.page()?), stamp - 1))));
            // A new block becomes part of its file only after all of it is written.
            if let Some(page) = page.filter(|_| shape == Shape::Torn && has_block) {
                survival.torn.insert((ino, page), u8::MAX << random.between(1, 7));
            }
            (stamp, stamp)
        }
        (Shape::Only, page) => {
            survival.pages.extend(page.map(|page| ((ino, page), stamp)));
            (if has_block && random.chance(1, 2) { 0 } else { stamp }, 0)
        }
        (Shape::AllBut, Some(page)) => {
            survival.pages.insert((ino, page), stamp - 1);
            (volume.now, Stamp::MAX)
        }
        (Shape::AllBut, None) => (stamp - 1, Stamp::MAX),
        (Shape::Mixed, _) => {
            mix(&mut survival, volume, random);
            (stamp, 0)
        }
    };
    survival.committed = survival.committed.max(committed);
    (survival.named, survival.written_back) = (committed, written_back);
    if !volume.options.model.scatters() {
        survival.fill_appends(volume);
    }
    survival
}

/// Draws a version of each page. If the model scatters, a quarter of the sectors stay old.
fn mix(survival: &mut Survival, volume: &Volume, random: &mut Random) {
    for (ino, file) in volume.logs() {
        for (&page, log) in &file.pages {
            let index = random.between(0, log.writes().count() as u64) as usize;
            survival.pages.extend(log.writes().nth(index).map(|it| ((ino, page), it.1)));
            if volume.options.model.scatters() {
                survival.torn.insert((ino, page), (random.bits() & random.bits()) as u8);
            }
        }
    }
}
