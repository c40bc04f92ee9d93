//! Known findings without which the reader's run would stop before the new one.

use std::path::Path;

use tribunal_history::Trial;
use tribunal_history::known::Sighting;
use tribunal_reports::BugReport;

use super::mask::Mask;
use super::staging::Staging;
use crate::failure::Failure;
use crate::one_run::known::KnownFindings;

/// Under its usual name, the file would also apply to the reader's other commands.
const FILE: &str = "known.toml";

/// Packs the entries that a run with a new finding has met, and adds them to the command.
pub(super) fn write(
    file: Option<&Path>,
    trial: &Trial,
    mask: &Mask,
    staging: &mut Staging,
    report: &mut BugReport,
) -> Result<(), Failure> {
    if Sighting::of_trial(trial).all(|it| it.note.is_some()) {
        return Ok(());
    }
    let known = file.and_then(|it| KnownFindings::read(it, &staging.path).ok()).unwrap_or_default();
    let mut tables = Vec::new();
    for seen in Sighting::of_trial(trial).filter(|it| it.note.is_some()) {
        let title = &seen.title;
        match known.entries.iter().find(|entry| entry.sighting() == seen) {
            Some(entry) => tables.push(mask.text(&entry.table())),
            None => report.supply.push(format!(
                "a known finding for \"{title}\"; without it, the command may show only that"
            )),
        }
    }
    if tables.is_empty() {
        return Ok(());
    }
    report.command.extend([" --known-findings ", FILE]);
    report.plan.push(format!("The command looks past the other findings that {FILE} lists."));
    staging.write(FILE, tables.join("\n").as_bytes())
}
