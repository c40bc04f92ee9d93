//! Folders of Jepsen's and Maelstrom's runs: one history among results, logs and plots.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::targets::{Target, is_ours};
use crate::one_run::context::Context;
use crate::text::without_controls;

/// File in which Jepsen stores its own verdict.
pub(super) const RESULTS_FILE: &str = "results.edn";
/// Files that contain the history, the most exact first.
const HISTORY_FILES: [&str; 3] = ["history.edn", "history.txt", "jepsen.log"];
/// Files that show that Jepsen wrote a folder.
const OWN_FILES: [&str; 4] = [RESULTS_FILE, "test.jepsen", "test.fressian", "jepsen.log"];
/// Endings of plots and pages.
const PICTURE_ENDINGS: [&str; 3] = ["png", "svg", "html"];
/// Endings of files in subfolders that may be histories of their own.
const HISTORY_ENDINGS: [&str; 3] = ["edn", "json", "jsonl"];
/// Subfolder with the part of the history for each key.
const KEYS_FOLDER: &str = "independent";

/// File with the history of the run in this folder; `None` if there is none.
pub(super) fn history_in(folder: &Path) -> Option<PathBuf> {
    let is_own = || OWN_FILES.iter().any(|name| folder.join(name).exists());
    let found = HISTORY_FILES.iter().map(|name| folder.join(name)).find(|file| file.is_file());
    found.filter(|file| file.ends_with(HISTORY_FILES[0]) || is_own())
}

/// Removes the targets that Jepsen wrote besides a history that is a target itself, as `DIR/*`
/// names them: results, plots, the same history in other forms, and subfolders with their logs. A
/// note counts them.
pub(super) fn without_byproducts(context: &Context, targets: Vec<Target>) -> Vec<Target> {
    let path = |target: &Target| match target {
        Target::File(path) => Some(path.clone()),
        Target::Run(name) => Some(PathBuf::from(name)),
        Target::Input | Target::Nothing { .. } => None,
    };
    let is_of_run = |file: &PathBuf| {
        let is_named = HISTORY_FILES.iter().any(|name| file.ends_with(name));
        file.parent().filter(|_| is_named).is_some_and(|folder| {
            OWN_FILES.iter().any(|name| folder.join(name).exists())
                && history_in(folder).as_ref() == Some(file)
        })
    };
    let histories: BTreeMap<PathBuf, PathBuf> = targets
        .iter()
        .filter_map(path)
        .filter(is_of_run)
        .filter_map(|file| Some((file.parent()?.to_path_buf(), file)))
        .collect();
    let is_byproduct = |path: PathBuf| {
        let mut folders = path.ancestors().skip(1);
        let own = folders.next().and_then(|folder| histories.get(folder));
        // Every relative path is below the empty one.
        let is_run = |it: &Path| !it.as_os_str().is_empty() && histories.contains_key(it);
        let has_ending = |endings: [&str; 3]| {
            path.extension().is_some_and(|it| endings.iter().any(|own| it == *own))
        };
        let is_known = OWN_FILES.iter().chain(&HISTORY_FILES).any(|name| path.ends_with(name))
            || has_ending(PICTURE_ENDINGS)
            || (path.is_dir() && !is_ours(&path));
        let may_be_history =
            has_ending(HISTORY_ENDINGS) && !path.iter().any(|part| part == KEYS_FOLDER);
        own.is_some_and(|history| *history != path && is_known)
            || (folders.any(is_run) && !may_be_history && !is_ours(&path))
    };
    let (skipped, kept): (Vec<_>, _) =
        targets.into_iter().partition(|target| path(target).is_some_and(is_byproduct));
    if let Some(first) = skipped.first() {
        let (first, more) = (without_controls(&first.name(), false), skipped.len() - 1);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        context.say(format!("note: skipped {first}{more}: Jepsen's files besides a history"));
    }
    kept
}
