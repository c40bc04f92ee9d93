//! Folders in which `replay` repeats a virtual run. They stay only if the command is killed.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use tribunal_cluster::CleanReport;

use crate::failure::Failure;
use crate::one_run::environment;

const PREFIX: &str = "replay-";
const DIGITS: usize = 16;

pub(crate) fn new_place(store: &Path) -> Result<PathBuf, Failure> {
    Ok(store.join(format!("{PREFIX}{:0DIGITS$x}", environment::random_bits()?)))
}

/// Creates a folder, which counts as in use until the result is dropped.
pub(crate) fn create(place: &Path) -> io::Result<File> {
    let folder = fs::create_dir(place).and_then(|()| File::open(place))?;
    // On a file system without locks, no folder counts as abandoned.
    let _ = folder.try_lock_shared();
    Ok(folder)
}

/// Removes the folders of killed commands, and adds them to the report.
pub fn remove_abandoned_repetitions(store: &Path, report: &mut CleanReport) {
    let entries = fs::read_dir(store).into_iter().flatten().flatten();
    let mut folders: Vec<_> = entries.map(|it| it.path()).filter(|it| is_abandoned(it)).collect();
    folders.sort();
    for folder in folders {
        let name = format!("folder {}", folder.display());
        match fs::remove_dir_all(&folder) {
            Ok(()) => report.removed.push(name),
            Err(error) => report.left.push(format!("{name}: {error}")),
        }
    }
}

fn is_abandoned(folder: &Path) -> bool {
    let digits = folder.file_name().and_then(|it| it.to_str()?.strip_prefix(PREFIX));
    digits.is_some_and(|it| it.len() == DIGITS && it.bytes().all(|it| it.is_ascii_hexdigit()))
        // The owner writes this file after it has taken the lock.
        && folder.join("plan.json").exists()
        && File::open(folder).is_ok_and(|it| it.try_lock().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_folders_of_ended_replays_are_removed() {
        let store = tempfile::tempdir().unwrap();
        let [ended, running, beginning] = [(); 3].map(|()| new_place(store.path()).unwrap());
        let users = store.path().join("replay-notes");
        let _lock = create(&running).unwrap();
        for folder in [&ended, &beginning, &users] {
            fs::create_dir(folder).unwrap();
        }
        for folder in [&ended, &running, &users] {
            fs::write(folder.join("plan.json"), "{}").unwrap();
        }
        let mut report = CleanReport::default();
        remove_abandoned_repetitions(store.path(), &mut report);
        assert_eq!(report.removed, [format!("folder {}", ended.display())]);
        assert!(!ended.exists() && [running, beginning, users].iter().all(|it| it.exists()));
    }
}
