//! Digests of what went into a world, and of what came out.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};
use tribunal_cluster::LEDGER_FILE;
use tribunal_engine::RunFolder;
use tribunal_history::{Digest, Hold};
use tribunal_world::Ending;

use crate::one_run::store::bundle::described;
use crate::one_run::store::compare::difference;
use crate::one_run::store::programs::digest_of;

/// Endings of the record's files, of logs, and of the times of their lines.
const OUTPUT_ENDINGS: [&str; 4] = [".jsonl", ".jsonl.gz", ".log", ".times"];
/// Number of levels of a run's folder that have such files: `nodes/n1/stderr.log` is on the last.
const DEPTH_MAX: usize = 3;
/// Largest number of entries that are read of one folder.
const ENTRIES_MAX: usize = 10_000;
/// Largest number of files whose differences are described.
const DESCRIBED_MAX: usize = 3;
/// Size above which a file is not searched for the line that differs.
const SEARCHED_BYTES_MAX: u64 = 128 << 20;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Fingerprint {
    pub(super) calls: u64,
    /// Digest of all system calls.
    pub(super) trace: Digest,
    /// Record and logs, by their paths in the run's folder.
    pub(super) files: BTreeMap<String, Digest>,
    /// SHA-256 of each program and library, by its path.
    pub(super) programs: BTreeMap<String, String>,
    pub(super) surroundings: BTreeMap<String, String>,
    /// Holds at functions that have met a thread, each as one that waits only in that moment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) met_holds: Vec<Hold>,
}

impl Fingerprint {
    /// Leaves out the program `tribunal`, which the bundle identifies.
    pub(super) fn of(ending: &Ending, folder: &RunFolder, tribunal: &Path) -> Fingerprint {
        let tribunal = tribunal.canonicalize().ok();
        let programs = ending.programs.iter().filter(|it| it.canonicalize().ok() != tribunal);
        let programs = programs.filter_map(|it| Some((it.display().to_string(), digest_of(it)?)));
        let mut files = BTreeMap::new();
        add_outputs(folder, Path::new(""), &mut files);
        Fingerprint {
            calls: ending.calls,
            trace: Digest(ending.digest),
            files,
            programs: programs.collect(),
            surroundings: super::surroundings::current(),
            met_holds: ending.functions.met.clone(),
        }
    }

    /// Describes the programs, libraries and surroundings that a later run had in another form.
    pub(super) fn changes(&self, later: &Fingerprint) -> Vec<String> {
        let mut changes = Vec::new();
        for (path, before) in &self.programs {
            // A link or `PATH` may lead to another file of this name now.
            let is_successor = |(other, _): &(&String, &String)| {
                Path::new(other).file_name() == Path::new(path).file_name()
                    && !self.programs.contains_key(*other)
            };
            let successor = later.programs.iter().find(is_successor).map(|(_, digest)| digest);
            let used = later.programs.get(path).or(successor).cloned();
            match used.or_else(|| digest_of(path.as_ref())) {
                Some(now) if now == *before => {}
                Some(now) => {
                    changes
                        .push(format!("{path} has changed: SHA-256 {before:.16}, now {now:.16}"));
                }
                None => changes.push(format!("{path} is gone: SHA-256 {before:.16}")),
            }
        }
        for name in unequal(&self.surroundings, &later.surroundings) {
            let before = self.surroundings.get(name).map_or("not set", String::as_str);
            changes.push(format!("{name} has changed: it was {before}"));
        }
        changes
    }

    /// Describes the first files that differ. `folders` are those of this run and the later one.
    pub(super) fn differing_files(
        &self,
        later: &Fingerprint,
        folders: [&RunFolder; 2],
    ) -> Vec<String> {
        let describe = |name: &&String| {
            let [recorded, now] = folders.map(|folder| {
                let size = folder.path().join(name).metadata().ok()?.len();
                // Only the later run's names are certain to lead to no file outside the folder.
                let is_text = later.files.contains_key(*name) && !name.ends_with(".gz");
                (is_text && size <= SEARCHED_BYTES_MAX).then(|| folder.read_bytes(name).ok())?
            });
            let found = recorded.zip(now).and_then(|(recorded, now)| difference(&recorded, &now));
            found.map_or_else(|| format!("{name} differs"), |it| it.describe(name))
        };
        let names = unequal(&self.files, &later.files);
        let mut texts: Vec<String> = names.iter().take(DESCRIBED_MAX).map(describe).collect();
        if names.len() > DESCRIBED_MAX {
            texts.push(format!("{} files differ in all", names.len()));
        }
        texts
    }
}

/// Keys whose values differ, or that only one map has.
fn unequal<'a, T: PartialEq>(
    one: &'a BTreeMap<String, T>,
    other: &'a BTreeMap<String, T>,
) -> BTreeSet<&'a String> {
    one.keys().chain(other.keys()).filter(|key| one.get(*key) != other.get(*key)).collect()
}

fn add_outputs(folder: &RunFolder, inner: &Path, files: &mut BTreeMap<String, Digest>) {
    let entries = folder.path().join(inner).read_dir().into_iter().flatten().flatten();
    for entry in entries.take(ENTRIES_MAX) {
        let (Ok(kind), path) = (entry.file_type(), inner.join(entry.file_name())) else { continue };
        let name = path.display().to_string();
        let is_output = name != LEDGER_FILE && OUTPUT_ENDINGS.iter().any(|it| name.ends_with(it));
        if kind.is_dir() && path.iter().count() < DEPTH_MAX {
            add_outputs(folder, &path, files);
        } else if kind.is_file() && is_output {
            files.extend(described(folder, &name).map(|file| (name, file.digest)));
        }
    }
}
