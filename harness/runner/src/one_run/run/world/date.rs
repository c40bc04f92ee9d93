//! Date of a world, at which the certificates of its test must be valid.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use tribunal_world::{WorldOptions, read_certificates, validities};

use super::named_files;
use crate::one_run::plan::PreparedTest;

/// Number of entries that are examined in one folder, and of words that are tried as paths.
const ENTRIES_MAX: usize = 1_000;
const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;
/// Time for which a certificate whose dates are encrypted is taken to be valid after its writing.
const ASSUMED_LIFE: u64 = 30 * DAY;
/// Least distance of a world's date from the real one, by which it tells their stamps on files apart.
const DISTANCE_MIN: u64 = 2 * HOUR;

/// Seconds since 1970 at which the world begins; `None` if the usual date will do.
pub(super) fn of(prepared: &PreparedTest) -> Option<u32> {
    let texts = named_files::texts(prepared);
    let mut spans = Vec::from_iter(texts.iter().flat_map(|text| validities(text.as_bytes())));
    for path in candidates(prepared, &texts) {
        let Some(bytes) = read_certificates(&path) else { continue };
        spans.extend(validities(&bytes));
        if path
            .extension()
            .is_some_and(|it| it == "p12" || it == "pfx" || it == "jks" || it == "keystore")
            && validities(&bytes).is_empty()
        {
            let written = path.metadata().map_or(0, |it| it.mtime().unsigned_abs());
            spans.push(written..=written + ASSUMED_LIFE);
        }
    }
    choose(spans, UNIX_EPOCH.elapsed().unwrap_or_default().as_secs())
}

/// Paths that the test names in any way, and what lies one level below them and its folder's entries.
fn candidates(prepared: &PreparedTest, texts: &[String]) -> BTreeSet<PathBuf> {
    let entries = |path: &PathBuf| {
        let entries = path.read_dir().into_iter().flatten().flatten().take(ENTRIES_MAX);
        entries.map(|it| it.path()).collect::<Vec<_>>()
    };
    let mut all = named_files::files(prepared);
    let here = prepared.system.folder().map(|it| it.path()).filter(|it| it.parent().is_some());
    all.extend(here.iter().flat_map(|it| entries(&it.to_path_buf())));
    let words = texts
        .iter()
        .flat_map(|it| it.split(|it: char| it.is_whitespace() || "\"'=,:;".contains(it)));
    let path_of = |word: &str| match word.strip_prefix("{here}/") {
        Some(rest) => here.map(|it| it.join(rest)),
        None => Some(PathBuf::from(word)).filter(|it| it.is_absolute() && it.iter().count() > 2),
    };
    all.extend(words.filter_map(path_of).filter(|it| Path::exists(it)).take(ENTRIES_MAX));
    all.iter().flat_map(entries).chain(all.iter().cloned()).collect()
}

/// The usual date if all certificates are valid then. Otherwise the hour after the newest begins.
fn choose(mut spans: Vec<RangeInclusive<u64>>, now: u64) -> Option<u32> {
    // The others are wrong on every cluster, perhaps on purpose.
    spans.retain(|it| it.contains(&now));
    let usual = u64::from(WorldOptions::USUAL_DATE);
    if spans.iter().all(|it| it.contains(&usual) && it.contains(&(usual + DAY))) {
        return None;
    }
    let date = (spans.iter().map(|it| *it.start()).max()? / HOUR + 1) * HOUR;
    let mut later = (date..).step_by(HOUR as usize);
    later.find(|it| it.abs_diff(now) >= DISTANCE_MIN)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_800_000_000;

    fn date(days: u64, now: u64) -> Option<u64> {
        let authority = START - 900 * DAY..=START + 9_000 * DAY;
        choose(vec![authority, START + 60..=START + days * DAY], now).map(u64::from)
    }

    #[test]
    fn the_date_follows_the_newest_certificate() {
        assert_eq!([date(30, START + DAY), date(30, START + 9 * DAY)], [Some(START + HOUR); 2]);
    }

    #[test]
    fn the_date_avoids_the_present() {
        assert_eq!(date(1, START + 90), Some(START + 3 * HOUR));
    }

    #[test]
    fn lasting_and_expired_certificates_keep_the_usual_date() {
        assert_eq!([date(3_650, START + DAY), date(30, START + 31 * DAY)], [None; 2]);
    }
}
