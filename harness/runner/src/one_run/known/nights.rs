//! Lists the findings of some runs, and remembers the first and last night of each.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};

use tribunal_history::RunLine;
use tribunal_history::known::Sighting;
use tribunal_reports::Batch;
use tribunal_reports::known::{ListedFinding, Novelty};

use super::{KnownEntry, KnownFindings};
use crate::input::read_text;

/// Each line has a title with a first and a last day. Appending needs no lock between shards.
const NIGHTS_FILE: &str = "findings.jsonl";
/// Size from which the file is rewritten with one line for each of the latest titles.
const REWRITE_BYTES: u64 = 4 << 20;
const TITLES_MAX: usize = 1_000;
/// Largest number of findings among the notes of a batch, of which outputs show 20.
const NOTES_MAX: usize = 14;

type Nights = BTreeMap<String, (String, String)>;

impl KnownFindings {
    /// Findings of these runs, and the entries for the tested `systems` that none of them had.
    pub(crate) fn list<'a>(
        &self,
        lines: impl IntoIterator<Item = &'a RunLine>,
        systems: &[&str],
    ) -> Vec<ListedFinding> {
        let mut list = Vec::new();
        for line in lines {
            Sighting::of_line(line)
                .for_each(|it| ListedFinding::of(it, &line.started).add_to(&mut list));
        }
        self.complete(&mut list, systems);
        list
    }

    /// As [`KnownFindings::list`], and adds the list to the notes of the batch.
    pub(crate) fn note(&self, batch: &mut Batch, systems: &[&str]) -> Vec<ListedFinding> {
        let lines = batch.runs.iter().map(|run| &run.line);
        let list = self.list(lines.filter(|line| line.shrunk_from.is_none()), systems);
        let more = list.len().saturating_sub(NOTES_MAX);
        let more = (more > 0).then(|| format!("{more} more findings are not listed"));
        batch
            .notes
            .splice(..0, list.iter().take(NOTES_MAX).map(ListedFinding::sentence).chain(more));
        list
    }

    /// Adds the entries for the tested `systems` and the earlier nights, and stores the new nights.
    pub(crate) fn complete(&self, list: &mut Vec<ListedFinding>, systems: &[&str]) {
        let tested = self.entries.iter().filter(|it| systems.contains(&it.system.as_str()));
        tested.for_each(|entry| unseen(entry).add_to(list));
        if self.path.is_none() || list.is_empty() {
            return;
        }
        let (stored, mut changed) = (self.stored_nights(), Nights::new());
        for finding in list {
            let earlier = stored.get(&finding.title);
            finding.widen(earlier.cloned());
            if let Some(nights) = finding.nights.as_ref().filter(|it| Some(*it) != earlier) {
                changed.insert(finding.title.clone(), nights.clone());
            }
        }
        if !changed.is_empty() {
            // No result depends on the nights, and a store that is only merged may be read-only.
            let _ = self.store_nights(stored, changed);
        }
    }

    /// Each entry with its first and last recorded night.
    pub fn with_nights(&self) -> Vec<(&KnownEntry, Option<(String, String)>)> {
        let stored = self.stored_nights();
        let nights = |entry| {
            let mut finding = unseen(entry);
            finding.widen(stored.get(&finding.title).cloned());
            (entry, finding.nights)
        };
        self.entries.iter().map(nights).collect()
    }

    fn stored_nights(&self) -> Nights {
        let text = read_text(&self.store.join(NIGHTS_FILE), 4 * REWRITE_BYTES).unwrap_or_default();
        text.lines().filter_map(|line| serde_json::from_slice(line.as_bytes()).ok()).collect()
    }

    fn store_nights(&self, mut stored: Nights, mut changed: Nights) -> io::Result<()> {
        let mut file =
            File::options().append(true).create(true).open(self.store.join(NIGHTS_FILE))?;
        if file.metadata()?.len() > REWRITE_BYTES {
            stored.append(&mut changed);
            let mut latest = Vec::from_iter(stored);
            latest.sort_by(|(_, a), (_, b)| b.1.cmp(&a.1));
            changed.extend(latest.into_iter().take(TITLES_MAX));
            file.set_len(0)?;
        }
        changed
            .iter()
            .try_for_each(|it| file.write_all((serde_json::to_string(&it)? + "\n").as_bytes()))
    }
}

fn unseen(entry: &KnownEntry) -> ListedFinding {
    let first =
        ListedFinding::of(entry.sighting(), entry.first_seen.as_deref().unwrap_or_default());
    ListedFinding { state: Novelty::NoLongerSeen, runs: 0, ..first }
}
