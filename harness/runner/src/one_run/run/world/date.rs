//! Date of a world, at which the certificates of its test must be valid.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use tribunal_world::{WorldOptions, read_certificates, validities};

use super::named_files;
use crate::one_run::plan::PreparedTest;

/// Number of entries that are examined in one folder, and of words that are tried as paths.
const ENTRIES_MAX: usize = 1_000;
const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;
/// Time for which a certificate whose dates are encrypted is taken to stay valid.
const ASSUMED_LIFE: u64 = 30 * DAY;
/// Least distance of a world's date from the real one, by which it tells their stamps on files
/// apart.
const DISTANCE_MIN: u64 = 2 * HOUR;

/// Seconds since 1970 at which the world begins; `None` if the usual date will do.
pub(super) fn of(prepared: &PreparedTest) -> Option<u32> {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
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
            spans.push(now..=now + ASSUMED_LIFE);
        }
    }
    choose(&spans, now)
}

/// Paths that the test names in any way, and what lies one level below them and its folder's
/// entries.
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

/// First date at which most certificates are as valid, or as invalid, as they are today. A date
/// before the present comes last, because the machine's files would then be from the future.
fn choose(spans: &[RangeInclusive<u64>], now: u64) -> Option<u32> {
    let (usual, earliest) = (u64::from(WorldOptions::USUAL_DATE), now + DISTANCE_MIN);
    let dates = [usual, earliest.next_multiple_of(DAY), earliest, now.saturating_sub(DISTANCE_MIN)];
    let differing =
        |date: &u64| spans.iter().filter(|it| it.contains(date) != it.contains(&now)).count();
    dates.into_iter().min_by_key(differing).filter(|it| *it != usual)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIDNIGHT: u64 = 20_000 * DAY;
    const NOW: u64 = MIDNIGHT - 9 * HOUR;

    fn date(span: RangeInclusive<u64>) -> Option<u64> {
        choose(&[NOW - 900 * DAY..=NOW + 9_000 * DAY, span], NOW).map(u64::from)
    }

    #[test]
    fn the_date_is_one_at_which_the_certificates_are_valid() {
        assert_eq!(date(NOW - DAY..=NOW + 30 * DAY), Some(MIDNIGHT));
        assert_eq!(date(NOW - HOUR..=NOW + 3 * HOUR), Some(NOW + DISTANCE_MIN));
        assert_eq!(date(NOW - DAY..=NOW + HOUR), Some(NOW - DISTANCE_MIN));
    }

    #[test]
    fn a_certificate_of_the_future_stays_invalid() {
        assert_eq!(date(NOW + 9 * DAY..=NOW + 9_000 * DAY), Some(MIDNIGHT));
    }

    #[test]
    fn lasting_and_expired_certificates_keep_the_usual_date() {
        assert_eq!([date(NOW..=NOW + 9_000 * DAY), date(NOW - 9 * DAY..=NOW - DAY)], [None; 2]);
    }
}
