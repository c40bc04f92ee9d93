//! Versions that an absence may have seen, ranked by their distance from its snapshot.

use tribunal_history::ValueId;

use super::solver::Layout;
use super::timeline::Timeline;
use crate::isolation::groups::NONE;
use crate::isolation::reads::INITIAL;
use crate::isolation::transactions::{Ending, Step};

/// Order of snapshots and commits that need not be a schedule, with the lifetime of each version.
pub(super) struct Candidates<'a> {
    timeline: &'a Timeline<'a>,
    layout: Layout,
    /// For each version, the places of its commit and of the next one to its key.
    lives: Vec<(u32, u32)>,
    /// For each key, the place of its first commit.
    first_commits: Vec<u32>,
}

impl<'a> Candidates<'a> {
    pub(super) fn of(timeline: &'a Timeline<'a>, layout: Layout) -> Candidates<'a> {
        let rows = &timeline.looks.derived.rows;
        let place = |version: &u32| layout.places[timeline.commit_of(*version) as usize];
        let mut versions: Vec<u32> = (0..rows.versions.len() as u32).collect();
        versions.sort_by_key(place);
        let mut lives = vec![(0, 0); versions.len()];
        let mut first_commits = vec![NONE; rows.of_key.len()];
        for version in versions.into_iter().rev() {
            let next = &mut first_commits[rows.version(version).key as usize];
            lives[version as usize] = (place(&version), *next);
            if timeline.exists(version, &layout.flags) {
                *next = place(&version);
            }
        }
        Candidates { timeline, layout, lives, first_commits }
    }

    /// Values that explain an absence with several candidates, the likeliest first.
    pub(super) fn of_absence(&self, absence: usize) -> Vec<ValueId> {
        let (timeline, looks) = (self.timeline, self.timeline.looks);
        let (rows, predicate) = (&looks.derived.rows, looks.derived.absences[absence].predicate);
        let Step { txn, key, ending, .. } = looks.derived.step_of(absence);
        let look = looks.all[looks.of_absence[absence] as usize];
        let snapshot = self.layout.places[timeline.begin(txn) as usize];
        let own = rows.written_by(txn, key);
        let rank = |&version: &u32| {
            let (start, end) = match version {
                INITIAL => (0, self.first_commits[key as usize]),
                _ if Some(version) == own => (0, NONE),
                _ => self.lives[version as usize],
            };
            let distance = start.saturating_sub(snapshot).max(snapshot.saturating_sub(end));
            let exists = version == INITIAL || timeline.exists(version, &self.layout.flags);
            (!looks.fits(look, version), distance, !exists, Some(version) != own)
        };
        let explains =
            |it: &u32| rows.hides(*it, predicate) && (Some(*it) != own || ending == Ending::Info);
        let mut versions = vec![INITIAL];
        versions.extend(rows.of_key.get(key).iter().copied().filter(explains));
        versions.sort_by_cached_key(rank);
        versions.into_iter().map(|version| rows.value(version)).collect()
    }
}
