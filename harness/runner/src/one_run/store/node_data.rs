//! Limits for the data that the nodes leave in a run's folder. No command reads that data.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tribunal_engine::bytes_in;
use tribunal_history::{Check, NodeId, Status};
use tribunal_reports::clean;

use crate::failure::{Failure, usage};
use crate::one_run::settings::Settings;
use crate::one_run::settings::keys::default_of;

/// File that stands beside the logs of a node instead of its data.
const NOTE_FILE: &str = "data-removed.txt";
/// Units of sizes with their bytes, the largest first.
const UNITS: [(&str, u64); 7] = [
    ("GiB", 1 << 30),
    ("GB", 1_000_000_000),
    ("MiB", 1 << 20),
    ("MB", 1_000_000),
    ("KiB", 1 << 10),
    ("kB", 1_000),
    ("B", 1),
];

/// Largest number of bytes that all nodes of a run may leave together.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DataLimits {
    /// `None` if no data may stay, because of a password.
    passed: Option<u64>,
    failed: Option<u64>,
}

impl DataLimits {
    /// Limits of these settings.
    ///
    /// # Errors
    /// If one is not a size.
    pub(crate) fn of(settings: &Settings) -> Result<DataLimits, Failure> {
        let limit = |flag: &str, given: &Option<String>| {
            let text = &given.clone().unwrap_or_else(|| default_of(flag));
            parse_size(text).ok_or_else(|| {
                let help = "give a whole number with a unit, as 500MiB or 2GiB, or 0, or all";
                usage(format!("--{flag} '{}' is not a size", clean(text, 60)), help)
            })
        };
        let passed = limit("keep-data", &settings.keep_data)?;
        let failed = limit("keep-failed-data", &settings.keep_failed_data)?;
        let failed = if settings.keep_failed_data.is_some() { failed } else { failed.max(passed) };
        Ok(DataLimits { passed: Some(passed), failed: Some(failed) })
    }

    /// Keeps only data that the user has asked for. Redis writes its password into its
    /// configuration, and etcd into its log.
    pub(crate) fn for_password(self, settings: &Settings) -> DataLimits {
        let passed = self.passed.filter(|_| settings.keep_data.is_some());
        let failed = self.failed.filter(|_| settings.keep_failed_data.is_some()).or(passed);
        DataLimits { passed, failed }
    }

    /// Removes the data of all nodes if it exceeds the limit for a run with this status, and
    /// returns a row that says so. `run` is the canonical path of a run whose nodes have ended.
    pub(crate) fn apply(self, run: &Path, nodes: u16, status: Status) -> Option<Check> {
        let (limit, flag) = match status {
            Status::Valid => (self.passed, "--keep-data"),
            _ => (self.failed, "--keep-failed-data"),
        };
        let folders = NodeId::all(nodes).map(|node| run.join(format!("nodes/{node}/data")));
        // A node may have replaced any of these folders by a link.
        let is_own =
            |path: &PathBuf| path.is_dir() && path.canonicalize().is_ok_and(|it| it == *path);
        let folders: Vec<PathBuf> = folders.filter(is_own).collect();
        let bytes = folders.iter().map(|it| bytes_in(it)).fold(0, u64::saturating_add);
        if bytes <= limit.unwrap_or(0) {
            return None;
        }
        let size = format!("{} MiB", bytes.div_ceil(1 << 20));
        let removed = match limit {
            Some(limit) => format!("{size} removed: more than {flag} {}", exact_size(limit)),
            None => format!("{size} removed: it may contain the password"),
        };
        let (passed, figure, remedy) = match remove(run, &folders, &removed) {
            Ok(()) => (None, removed, format!("{flag} all keeps it")),
            Err(error) => {
                let remedy = format!("{error}; remove nodes/*/data in the run's folder yourself");
                (Some(false), format!("{size} cannot be removed"), remedy)
            }
        };
        Some(Check { name: "node data".into(), passed, figure, remedy, shared: false })
    }
}

/// Removes the folders without following links, and leaves the note for each.
fn remove(run: &Path, folders: &[PathBuf], note: &str) -> io::Result<()> {
    if has_mount_below(&String::from_utf8_lossy(&fs::read("/proc/self/mounts")?), run) {
        return Err(io::Error::other("a file system is mounted in the run's folder"));
    }
    let mut result = Ok(());
    for folder in folders {
        let removed = fs::remove_dir_all(folder);
        // The file must be new, because an existing one could be a link.
        if removed.is_ok()
            && let Ok(mut file) = File::create_new(folder.with_file_name(NOTE_FILE))
        {
            let _ = writeln!(file, "Data of all nodes: {note}.");
        }
        result = result.and(removed);
    }
    result
}

/// Whether the kernel's table of mounts has one below the folder. Its files are not the run's.
fn has_mount_below(mounts: &str, folder: &Path) -> bool {
    let mut prefix = format!("{}/", folder.display());
    for special in ['\\', ' ', '\t', '\n'] {
        prefix = prefix.replace(special, &format!("\\{:03o}", u32::from(special)));
    }
    mounts.lines().filter_map(|line| line.split(' ').nth(1)).any(|it| it.starts_with(&prefix))
}

/// Bytes of `500MiB`, `0` or `all`.
pub(crate) fn parse_size(text: &str) -> Option<u64> {
    match text {
        "all" => Some(u64::MAX),
        "0" => Some(0),
        _ => {
            let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
            let (_, bytes) = UNITS.iter().find(|it| it.0.eq_ignore_ascii_case(unit.trim()))?;
            number.parse::<u64>().ok()?.checked_mul(*bytes)
        }
    }
}

/// A size in the largest unit that divides it.
pub(crate) fn exact_size(bytes: u64) -> String {
    let divides = |it: &(&str, u64)| bytes >= it.1 && bytes.is_multiple_of(it.1);
    let (name, unit) = UNITS.into_iter().find(divides).unwrap_or(("B", 1));
    format!("{} {name}", bytes / unit)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn no_link_is_followed() {
        for link in ["nodes", "nodes/n1", "nodes/n1/data", "nodes/n1/data/inner"] {
            let root = tempfile::tempdir().unwrap();
            let [run, outside] =
                ["run", "outside"].map(|it| root.path().canonicalize().unwrap().join(it));
            let files = ["file", "data/file", "n1/data/file"].map(|it| outside.join(it));
            for path in files.iter().chain([&run.join(link)]) {
                fs::create_dir_all(path.parent().unwrap()).unwrap();
            }
            files.iter().for_each(|file| fs::write(file, "theirs").unwrap());
            symlink(&outside, run.join(link)).unwrap();
            symlink(&files[0], run.join("nodes/n1").join(NOTE_FILE)).unwrap();
            let row = DataLimits { passed: Some(0), failed: Some(0) }.apply(&run, 1, Status::Valid);
            assert_eq!(row.is_some(), link.ends_with("inner"), "{link}");
            assert!(files.iter().all(|file| fs::read(file).unwrap() == b"theirs"), "{link}");
        }
    }

    #[test]
    fn a_mount_in_the_run_is_noticed() {
        let mounts = "/dev/a / ext4 rw 0 0\n/dev/a /my\\040runs/12/nodes/n1/data ext4 rw 0 0\n";
        assert!(has_mount_below(mounts, Path::new("/my runs/12")));
        assert!(!has_mount_below(mounts, Path::new("/my runs/1")));
    }

    #[test]
    fn a_size_needs_a_whole_number_and_a_unit() {
        assert_eq!(["2GiB", "5 mb"].map(parse_size), [Some(2 << 30), Some(5_000_000)]);
        for text in ["", "500", "MiB", "-1MiB", "1.5GiB", "99999999999GiB"] {
            assert_eq!(parse_size(text), None, "{text}");
        }
    }
}
