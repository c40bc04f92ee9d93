//! Evidence of a power cut.

use tribunal_disk::{Cut, Discarded, MissingSync};
use tribunal_history::Nanos;

use crate::live::quantity;

/// Number of files that the evidence of a power cut names for each node.
const FILES_MAX: usize = 10;

/// Says what a cut lost, which unsynced changes survived, and where a sync is missing.
pub(super) fn cut_text(cut: &Cut) -> String {
    let mut text = discarded_text(&cut.discarded);
    if cut.survivor_count > 0 {
        let count = quantity(cut.survivor_count as u64, "unsynced change");
        let which = if cut.survivor_count > cut.survivors.len() { ", at last" } else { "" };
        text += &format!("; {count} survived{which}: {}", cut.survivors.join(", "));
    }
    if let Some(MissingSync { lost, kept }) = &cut.missing_sync {
        text += &format!("; no sync between the {lost} (lost) and the {kept} (kept)");
    }
    text
}

fn discarded_text(all: &[Discarded]) -> String {
    if all.is_empty() {
        return "nothing discarded".into();
    }
    let line = |it: &Discarded| {
        let change = match it.change.as_deref() {
            Some(zeros @ Discarded::ZEROS_AT_END) => format!(", {zeros}"),
            Some(change) => format!(", {change} undone"),
            None => String::new(),
        };
        let synced = it.last_sync.map_or_else(
            || "not synced since the boot".into(),
            |before| format!("last synced {} before", Nanos::from(before)),
        );
        format!("{} ({}{change}, {synced})", it.file, quantity(it.bytes, "byte"))
    };
    let mut lines: Vec<String> = all.iter().take(FILES_MAX).map(line).collect();
    lines.extend((all.len() > FILES_MAX).then(|| format!("{} more", all.len() - FILES_MAX)));
    let bytes = quantity(all.iter().map(|it| it.bytes).sum(), "byte");
    format!("{bytes} discarded: {}", lines.join(", "))
}
