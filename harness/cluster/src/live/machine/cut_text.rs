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
        let bytes = quantity(it.bytes, "byte");
        let lost = match it.change.as_deref() {
            Some(zeros @ Discarded::ZEROS_AT_END) => format!("{bytes}, {zeros}"),
            Some(change) if it.bytes == 0 => format!("{change} undone"),
            Some(change) => format!("{bytes}, {change} undone"),
            None => bytes,
        };
        let synced = it.last_sync.map_or_else(
            || "not synced since the boot".into(),
            |before| format!("last synced {} before", Nanos::from(before)),
        );
        format!("{} ({lost}, {synced})", it.file)
    };
    let mut lines: Vec<String> = all.iter().take(FILES_MAX).map(line).collect();
    lines.extend((all.len() > FILES_MAX).then(|| format!("{} more", all.len() - FILES_MAX)));
    let bytes = quantity(all.iter().map(|it| it.bytes).sum(), "byte");
    format!("{bytes} discarded: {}", lines.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_lost_only_its_name_shows_no_bytes() {
        let renamed = |bytes| {
            let change = Some("rename from old".into());
            discarded_text(&[Discarded { file: "new".into(), bytes, change, last_sync: None }])
        };
        let only_name = "new (rename from old undone, not synced since the boot)";
        assert!(renamed(0).ends_with(only_name), "{}", renamed(0));
        assert!(renamed(3).contains("new (3 bytes, rename from old undone, "), "{}", renamed(3));
    }
}
