//! Tells the crashes of two runs apart, as known findings do. The checker has one name for all.

use tribunal_engine::RunFolder;
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Record, Trial};

use super::crashes::crashes;
use crate::known::{KnownFindings, message};

/// Message of a crash without its numbers.
pub(crate) struct CrashMessage(String);

impl CrashMessage {
    /// Message of the run's first forbidden crash; `None` for a violation of another checker. A
    /// message that no known finding has comes before the others.
    pub(crate) fn of(
        checker: &str,
        (trial, record): (&Trial, &Record),
        folder: &RunFolder,
        known: &KnownFindings,
    ) -> Option<CrashMessage> {
        (checker == NO_CRASH).then_some(())?;
        let is_known = |text: &String| {
            let entries = known.of_system(&trial.plan.system);
            entries.filter_map(|it| it.message.as_ref()).any(|it| message::matches(it, text))
        };
        let first = messages(trial, record, Some(folder)).min_by_key(is_known)?;
        Some(CrashMessage(message::pattern(&first)))
    }

    pub(crate) fn is_in(&self, trial: &Trial, record: &Record, folder: Option<&RunFolder>) -> bool {
        messages(trial, record, folder).any(|it| message::matches(&self.0, &it))
    }
}

fn messages(
    trial: &Trial,
    record: &Record,
    folder: Option<&RunFolder>,
) -> impl Iterator<Item = String> {
    crashes(trial, record, folder).into_iter().filter_map(|it| it.signature.message)
}
