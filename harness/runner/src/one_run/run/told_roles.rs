//! Adds sampled roles to a record for its reports. Samples are late, so no checker gets them.

use std::borrow::Cow;
use std::collections::BTreeSet;

use tribunal_engine::RunFolder;
use tribunal_history::{NodeEvent, Note, Record, Role, Trial};

use super::FinishedRun;

/// The record with the roles in its folder. Copies the record if there are any.
pub(super) fn with_roles<'a>(folder: &RunFolder, record: &'a Record) -> Cow<'a, Record> {
    let (mut record, roles) = (Cow::Borrowed(record), folder.sampled_roles());
    if !roles.is_empty() {
        let events = &mut record.to_mut().node_events;
        events.extend(roles);
        events.sort_by_cached_key(
            |(NodeEvent::Note { time, .. } | NodeEvent::State { time, .. })| *time,
        );
    }
    record
}

/// Record for the terminal and for Markdown, which need roles only for a violation.
pub fn told_record<'a>(
    folder: Option<&RunFolder>,
    trial: &Trial,
    record: &'a Record,
) -> Cow<'a, Record> {
    match folder.filter(|_| trial.violations().next().is_some()) {
        Some(folder) => with_roles(folder, record),
        None => Cow::Borrowed(record),
    }
}

impl FinishedRun {
    /// Whether a node of another project's system has taken the lead from another since the first
    /// fault began.
    pub(crate) fn has_failover(&self) -> bool {
        let first = self.record.faults.iter().filter_map(|fault| fault.begun).min();
        let mut leaders_before = BTreeSet::new();
        self.folder.sampled_roles().into_iter().any(|event| {
            let NodeEvent::Note { time, node, note: Note::Role { role: Role::Leader, .. } } = event
            else {
                return false;
            };
            if first.is_none_or(|first| time < first) {
                leaders_before.insert(node);
            }
            !leaders_before.is_empty() && !leaders_before.contains(&node)
        })
    }

    /// Record of this run for the terminal and for Markdown.
    #[doc(hidden)]
    pub fn told_record(&self) -> Cow<'_, Record> {
        let folder = self.report.parent().and_then(|it| RunFolder::find(it, it.to_str()?).ok());
        told_record(folder.as_ref(), &self.trial, &self.record)
    }
}
