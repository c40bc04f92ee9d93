//! Keeps the standard sorts and B-trees out of the library, because each use adds over 10 kB of
//! code. Clippy cannot ban them without banning them in the tests too.

use std::fs;
use std::path::{Path, PathBuf};

/// Banned texts, each with its replacement.
const BANNED: [(&str, &str); 5] = [
    (".sort();", "Sort::sort_ascending"),
    (".sort_by", "Sort::sort_on"),
    (".sort_unstable", "Sort"),
    ("BTreeMap", "SortedMap"),
    ("BTreeSet", "SortedSet"),
];

/// Files with a B-tree of the public interface.
const EXEMPT: [&str; 4] = [
    "linearizability/near_linear/grow_only_set.rs",
    "models/set.rs",
    "registry.rs",
    "registry/settings.rs",
];

/// Files and folders that only tests use.
const TESTS: [&str; 4] = ["tests", "tests.rs", "oracle.rs", "timed_history.rs"];

#[test]
fn the_library_avoids_standard_sorts_and_btrees() {
    let mut paths: Vec<PathBuf> = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
    while let Some(path) = paths.pop() {
        if EXEMPT.iter().chain(&TESTS).any(|name| path.ends_with(name)) {
            continue;
        }
        if path.is_dir() {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let text = fs::read_to_string(&path).unwrap();
        let code = text.lines().map(str::trim).take_while(|line| *line != "mod tests {");
        for line in code.filter(|line| !line.starts_with("//")) {
            for (banned, instead) in BANNED {
                assert!(!line.contains(banned), "{}: use {instead} in `{line}`", path.display());
            }
        }
    }
}
