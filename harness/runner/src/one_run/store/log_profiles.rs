//! Profiles of the logs of earlier runs, in `log-profiles/<system>-<passed|failed>/<run>.json`.
//!
//! Each run renames a file of its own into place, and readers skip a file that has gone. So runs
//! that end together need no lock.

use std::fs;
use std::path::{Path, PathBuf};

use tribunal_history::Digest;
use tribunal_reports::logs::Profile;

use crate::input::read_text;
use crate::one_run::store::batch_folder::replace;

const FOLDER: &str = "log-profiles";
/// Number of passing runs of a system whose profiles stay, and that of failing runs.
const KEPT_MAX: usize = 100;
/// Maximum size of a profile that is read. It allows for kinds that are all escapes.
const BYTES_MAX: u64 = 2 << 20;
/// Maximum number of entries that are read from a folder.
const ENTRIES_MAX: usize = 10_000;

fn folder(store: &Path, system: &str, has_passed: bool) -> PathBuf {
    let outcome = if has_passed { "passed" } else { "failed" };
    store.join(FOLDER).join(format!("{}-{outcome}", Digest::of(system.as_bytes())))
}

/// Entries of one type, the newest run first. Links are left out, as they can leave the store.
fn entries(folder: &Path, has_type: fn(&fs::FileType) -> bool) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().take(ENTRIES_MAX).flatten();
    let entries = entries.filter(|it| it.file_type().is_ok_and(|it| has_type(&it)));
    let mut paths: Vec<PathBuf> = entries.map(|it| it.path()).collect();
    paths.sort_by(|a, b| b.cmp(a));
    paths
}

fn profiles_in(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let files = entries(folder, fs::FileType::is_file).into_iter();
    files.filter(|it| it.extension().is_some_and(|it| it == "json"))
}

/// Stores the profile of a run that passed or has a violation, and removes the oldest ones.
pub(crate) fn write(store: &Path, profile: &Profile) -> std::io::Result<()> {
    if !profile.passed && profile.anomalies.is_empty() {
        return Ok(());
    }
    let folder = folder(store, &profile.system, profile.passed);
    fs::create_dir_all(&folder)?;
    replace(&folder, &format!("{}.json", profile.run_id), &serde_json::to_vec(profile)?)?;
    for old in profiles_in(&folder).skip(KEPT_MAX) {
        // Another run may have removed it.
        let _ = fs::remove_file(old);
    }
    Ok(())
}

/// Readable profiles of a system.
pub(crate) fn read(store: &Path, system: &str) -> Vec<Profile> {
    let folders = [true, false].map(|has_passed| folder(store, system, has_passed));
    let files = folders.iter().flat_map(|it| profiles_in(it).take(KEPT_MAX));
    files.filter_map(|it| Profile::parse(&read_text(&it, BYTES_MAX).ok()?)).collect()
}

/// Files of all systems, including those that a killed run did not finish.
pub(super) fn files(store: &Path) -> Vec<PathBuf> {
    let folders = entries(&store.join(FOLDER), fs::FileType::is_dir);
    let files = folders.iter().flat_map(|it| entries(it, fs::FileType::is_file));
    files.filter(|it| it.extension().is_some_and(|it| it == "json" || it == "new")).collect()
}
