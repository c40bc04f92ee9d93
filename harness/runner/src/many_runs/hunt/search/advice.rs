//! Advice on what a folder lacks. Its commands and thresholds decide what a hunt can find.

use tribunal_history::Seed;

use super::Search;

/// Number of runs with a disk after which it is worth saying that no node has changed its files.
const RUNS_MIN: u32 = 10;

impl Search {
    /// Notes on the reach of the runs so far.
    pub(crate) fn advice(&self) -> Vec<String> {
        let (sites, mut notes) = (&self.memory.sites, Vec::from_iter(self.memory.code.lack()));
        let Some(folder) = self.usual.system.folder() else { return notes };
        let (crashed, all) = sites.crashed();
        if all > 0 && self.menu.offers(&self.usual, |it| ["kill", "power"].contains(&&*it.name)) {
            notes.push(format!(
                "{crashed} of {all} sites (syncs, renames, sends and log lines) have had a crash"
            ));
        }
        let declared = self.usual.system.fault_names(&self.usual.plan).own;
        let is_claimed = self.menu.offers(&self.usual, |it| it.is_command);
        match declared.iter().find(|it| super::menu::is_command(it)) {
            None => notes.push(
                "no maintenance is declared; add commands such as a compaction as [[fault]]".into(),
            ),
            Some(first) if self.given.nemesis.is_none() && !is_claimed => {
                let name = &first.name;
                notes.push(format!("no maintenance is claimed; add '{name}' to a claim's faults"));
            }
            Some(_) => {}
        }
        if folder.draw_options(Seed(0)).is_empty() {
            notes.push("no threshold varies; give small values under [ranges]".into());
        } else if self.memory.runs_with_disks >= RUNS_MIN && !sites.has_changed_files() {
            notes.push(
                "no node ever replaced a file, so probably none took a snapshot; \
                 give smaller thresholds under [ranges]"
                    .into(),
            );
        }
        notes
    }
}
