//! Messages for the diagram of a report.

use tribunal_engine::RunFolder;
use tribunal_history::{Exchanges, Messages, Nanos, Record, Trial};
use tribunal_reports::LostMessageSearch;

use crate::one_run::context::Context;

/// Largest number of messages in a diagram.
pub(crate) const MESSAGES_MAX: usize = 400;
/// File with the sends and syncs of a virtual run. Archives leave it out, because they could not
/// find their further secrets in shortened messages.
pub(super) const EXCHANGES_FILE: &str = "exchanges.json";

/// Time at which the diagram ends: that of the first violation, or of the last event.
pub(crate) fn end_of_diagram(trial: &Trial, record: &Record) -> Nanos {
    let last = record.history.events().last().map_or(Nanos::ZERO, |event| event.time);
    trial.violations().filter_map(|it| it.at).min().unwrap_or(last)
}

/// Stores and returns the messages for the diagram of a live run, if the harness carried them.
pub(super) fn routed_messages(
    context: &Context,
    folder: &RunFolder,
    (trial, record): (&Trial, &Record),
) -> Option<Messages> {
    let until = end_of_diagram(trial, record);
    let search = LostMessageSearch::new(trial, &record.history);
    let around = search.and_then(|search| {
        folder.routed_messages_around(until, LostMessageSearch::DRAWN_MAX, &|it| search.rank(it))
    });
    let messages = around.or_else(|| folder.routed_messages(until, MESSAGES_MAX))?;
    if let Err(error) = folder.replace_json("messages.json", &messages) {
        context.say(format!("warning: {error}"));
    }
    Some(messages)
}

/// Stores what the second run of a virtual one has seen.
pub(super) fn keep_exchanges(context: &Context, folder: &RunFolder, exchanges: &Exchanges) {
    if let Err(error) = folder.replace_json(EXCHANGES_FILE, exchanges) {
        context.say(format!("warning: {error}"));
    }
}
