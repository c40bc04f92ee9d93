//! Grades a run whose messages the harness carried, from the files in its folder.

use tribunal_cluster::{LoggedMessage, TRAFFIC_FILE};
use tribunal_engine::RunFolder;
use tribunal_history::{Record, Trial};
use tribunal_reports::Grades;

/// Grades of the run; `None` if it has no operations or no counts of messages.
pub(super) fn graded(folder: &RunFolder, trial: &Trial, record: &Record) -> Option<Grades> {
    let traffic = folder.read_json(TRAFFIC_FILE).ok().filter(|_| !record.history.is_empty())?;
    let mut grades = Grades::new(trial, record, Some(&traffic));
    if grades.has_values() {
        for logged in LoggedMessage::read(folder.path())? {
            let content = logged.content();
            grades.follow(&logged.message, content);
            if content.is_none() {
                break;
            }
        }
    }
    Some(grades)
}
