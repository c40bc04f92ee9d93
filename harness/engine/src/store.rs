//! Folder of a run. Files are written so that a crash leaves a readable prefix.
//!
//! `docs/design/run-files.md` describes each file. Replacing a file is atomic.

mod disturbances;
mod history_file;
mod logs;
mod long_history;
mod removal;
mod routed_messages;
mod run_log;
mod sampled_roles;
mod test_file;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
use tribunal_history::reading::PartJudge;
use tribunal_history::{
    FaultRecord, History, HistoryError, Messages, NodeEvent, Record, Trial, jsonl,
};

pub use history_file::HISTORY_FILES;
pub(crate) use history_file::LineFile;
pub use logs::{log_excerpts, log_matches, timed_log_lines};
pub use removal::{
    BATCH_LOCK, StoredItem, batch_remains, bytes_in, remove, remove_run, run_remains,
};
pub use run_log::{PassedLine, RUN_LOG, RunLog};

/// Error when reading or writing stored runs.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A file or folder could not be written.
    #[error("cannot write {what}: {source}")]
    Write {
        /// File or folder.
        what: String,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// A file or folder could not be read.
    #[error("cannot read {what}: {source}")]
    Read {
        /// File or folder.
        what: String,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// A file has invalid content.
    #[error("{what}: {reason}")]
    Format {
        /// File, with the line number if there is one.
        what: String,
        /// Description of the invalid content.
        reason: String,
    },
    /// An event does not fit the history; caused by a defect of the harness.
    #[error("the record refused an event: {0}")]
    Event(HistoryError),
    /// No run has this name.
    #[error("there is no run '{name}' in {store}")]
    NoRun {
        /// Requested name.
        name: String,
        /// Path of the store.
        store: String,
    },
}

impl StoreError {
    /// Error for a failed write.
    pub fn write(what: impl Into<String>, source: std::io::Error) -> StoreError {
        StoreError::Write { what: what.into(), source }
    }

    /// Returns true if the file or folder already exists.
    pub fn is_taken(&self) -> bool {
        let StoreError::Write { source, .. } = self else { return false };
        source.kind() == std::io::ErrorKind::AlreadyExists
    }

    /// Returns true if a file did not fit into the memory that was allowed for it.
    pub fn lacks_memory(&self) -> bool {
        let StoreError::Read { source, .. } = self else { return false };
        source.kind() == std::io::ErrorKind::OutOfMemory
    }

    fn read(what: &Path, source: std::io::Error) -> StoreError {
        StoreError::Read { what: what.display().to_string(), source }
    }
}

/// Folder of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunFolder {
    path: PathBuf,
}

impl RunFolder {
    /// Creates the folder of a new run and points the link `latest` to it.
    ///
    /// # Errors
    /// If the folder exists or the store cannot be written.
    pub fn create(store: &Path, run_id: &str) -> Result<RunFolder, StoreError> {
        let folder = RunFolder::create_aside(store, run_id)?;
        point_latest(store, run_id)?;
        Ok(folder)
    }

    /// As [`RunFolder::create`], but leaves the link `latest` alone.
    ///
    /// # Errors
    /// If the folder exists or the store cannot be written.
    #[doc(hidden)]
    pub fn create_aside(store: &Path, run_id: &str) -> Result<RunFolder, StoreError> {
        let runs = store.join("runs");
        fs::create_dir_all(&runs)
            .map_err(|source| StoreError::write(runs.display().to_string(), source))?;
        let path = runs.join(run_id);
        fs::create_dir(&path)
            .map_err(|source| StoreError::write(path.display().to_string(), source))?;
        let path = path.canonicalize().map_err(|source| StoreError::read(&path, source))?;
        Ok(RunFolder { path })
    }

    /// Folder at this path, which need not belong to a store.
    #[doc(hidden)]
    pub const fn at(path: PathBuf) -> RunFolder {
        RunFolder { path }
    }

    /// Finds a run by path, id, unique prefix of its id, or `latest`.
    ///
    /// # Errors
    /// If no run matches, or several ids have this prefix.
    pub fn find(store: &Path, name: &str) -> Result<RunFolder, StoreError> {
        let direct = Path::new(name);
        if direct.join("run.json").is_file() {
            return Ok(RunFolder { path: direct.to_path_buf() });
        }
        let missing =
            || StoreError::NoRun { name: name.into(), store: store.display().to_string() };
        if name == "latest" {
            let path = store.join("latest").canonicalize().map_err(|_| missing())?;
            return Ok(RunFolder { path });
        }
        let ids = run_ids(store)?;
        if ids.iter().any(|id| id == name) {
            // An exact id takes precedence, because it can be a prefix of another id: two runs that
            // start in the same second with the same seed have ids such as `X` and `X-2`.
            return Ok(RunFolder { path: store.join("runs").join(name) });
        }
        let mut found: Vec<_> = ids.into_iter().filter(|id| id.starts_with(name)).collect();
        match (found.pop(), found.pop()) {
            (Some(id), None) => Ok(RunFolder { path: store.join("runs").join(id) }),
            (Some(a), Some(b)) => Err(StoreError::Format {
                what: name.into(),
                reason: format!(
                    "several run ids begin with this, for instance {b} and {a}; give the whole id"
                ),
            }),
            (None, _) => Err(missing()),
        }
    }

    /// Finds the folder of a run that has a history but possibly no `run.json`.
    pub fn find_history(store: &Path, name: &str) -> Option<RunFolder> {
        let places = [PathBuf::from(name), store.join("runs").join(name), store.join(name)];
        let mut folders = places.into_iter().map(|path| RunFolder { path });
        folders.find(|folder| folder.path.join(folder.history_name()).is_file())
    }

    /// Points the store's link `latest` to this run, which must belong to the store.
    ///
    /// # Errors
    /// If the link cannot be written.
    pub fn make_latest(&self, store: &Path) -> Result<(), StoreError> {
        point_latest(store, &self.id())
    }

    /// Path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Id of the run, which is the name of the folder.
    pub fn id(&self) -> String {
        self.path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default()
    }

    /// Creates an empty file with this name.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn create_file(&self, name: &str) -> Result<File, StoreError> {
        File::create(self.path.join(name)).map_err(|source| StoreError::write(name, source))
    }

    /// Replaces a file atomically.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn replace(&self, name: &str, content: &[u8]) -> Result<(), StoreError> {
        let temporary = self.path.join(format!(".{name}.new"));
        let written = File::create(&temporary)
            .and_then(|mut file| file.write_all(content))
            .and_then(|()| fs::rename(&temporary, self.path.join(name)));
        if written.is_err() {
            // Remove the incomplete file, which would only take space on a full disk.
            let _ = fs::remove_file(&temporary);
        }
        written.map_err(|source| StoreError::write(name, source))
    }

    /// Replaces a JSON file atomically, with indentation.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn replace_json<T: Serialize>(&self, name: &str, value: &T) -> Result<(), StoreError> {
        let mut text =
            serde_json::to_vec_pretty(value).expect("invariant: stored values are plain data");
        text.push(b'\n');
        self.replace(name, &text)
    }

    /// Replaces a file of JSON lines atomically.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn replace_lines<T: Serialize>(&self, name: &str, lines: &[T]) -> Result<(), StoreError> {
        self.replace(name, &lines_of(lines))
    }

    /// Writes a complete record. The files equal those that a live run writes during the run.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write_record(&self, record: &Record) -> Result<(), StoreError> {
        let [(plain, history), others @ ..] = record_files(record);
        match self.history_name() {
            name if name == plain => self.replace(name, &history)?,
            name => {
                let mut file = LineFile::create(self, name)?;
                let written = file.append(&history).and_then(|()| file.close());
                written.map_err(|source| StoreError::write(name, source))?;
            }
        }
        others.iter().try_for_each(|(name, content)| self.replace(name, content))
    }

    /// Reads a file.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn read_bytes(&self, name: &str) -> Result<Vec<u8>, StoreError> {
        let path = self.path.join(name);
        fs::read(&path).map_err(|source| StoreError::read(&path, source))
    }

    /// Reads a JSON file.
    ///
    /// # Errors
    /// If the file cannot be read or has another format.
    pub fn read_json<T: DeserializeOwned>(&self, name: &str) -> Result<T, StoreError> {
        let path = self.path.join(name);
        let text = fs::read(&path).map_err(|source| StoreError::read(&path, source))?;
        serde_json::from_slice(&text).map_err(|error| StoreError::Format {
            what: path.display().to_string(),
            reason: error.to_string(),
        })
    }

    /// Reads the run's description.
    ///
    /// # Errors
    /// If `run.json` is missing, damaged or of another version.
    pub fn trial(&self) -> Result<Trial, StoreError> {
        let trial: Trial = self.read_json("run.json")?;
        if trial.schema_version == Trial::SCHEMA_VERSION {
            return Ok(trial);
        }
        Err(StoreError::Format {
            what: self.path.join("run.json").display().to_string(),
            reason: format!(
                "it has format version {}, but this program reads only version {}",
                trial.schema_version,
                Trial::SCHEMA_VERSION
            ),
        })
    }

    /// Reads the run's record, with warnings about missing parts.
    ///
    /// # Errors
    /// If a file is damaged before its last line.
    pub fn record(&self) -> Result<(Record, Vec<String>), StoreError> {
        self.record_in_parts(None)
    }

    /// As [`RunFolder::record`], without the operations that `judge` drops.
    fn record_in_parts(
        &self,
        judge: Option<&mut dyn PartJudge>,
    ) -> Result<(Record, Vec<String>), StoreError> {
        let mut warnings = Vec::new();
        let history = match self.history(judge) {
            Ok((history, notes)) => {
                warnings.extend(notes);
                history
            }
            // The run was killed before it created the file.
            Err(StoreError::Read { source, .. })
                if source.kind() == std::io::ErrorKind::NotFound =>
            {
                warnings.push("the run has no history".into());
                History::new()
            }
            Err(error) => return Err(error),
        };
        let mut record = Record { history, ..Record::default() };
        let mut test = self.test_file()?;
        test.own.object |= record.history.has_own_object();
        record.set_test(test);
        record.faults = self.faults(&mut warnings)?;
        record.node_events = self.lines::<NodeEvent>("nodes.jsonl", &mut warnings)?;
        let texts = self.trial().ok().and_then(|trial| trial.fatal_texts);
        record.log_matches = self.fatal_lines(texts.as_deref(), &record.faults);
        record.messages = self.messages(&mut warnings);
        Ok((record, warnings))
    }

    fn faults(&self, warnings: &mut Vec<String>) -> Result<Vec<FaultRecord>, StoreError> {
        // A live run appends each change of a fault, so the last line of a fault is its current
        // state.
        let mut latest = BTreeMap::new();
        for fault in self.lines::<FaultRecord>("faults.jsonl", warnings)? {
            latest.insert(fault.planned.id, fault);
        }
        Ok(latest.into_values().collect::<Vec<_>>())
    }

    /// Logged messages; `None` without a readable `messages.json`.
    fn messages(&self, warnings: &mut Vec<String>) -> Option<Messages> {
        let path = self.path.join("messages.json");
        let bytes = fs::read(&path).ok()?;
        let parsed = serde_json::from_slice(&bytes);
        parsed
            .map_err(|error| {
                warnings.push(format!("{} is ignored: {error}", path.display()));
            })
            .ok()
    }

    /// Reads the history, with warnings about missing parts. A history without events is no error.
    fn history(
        &self,
        judge: Option<&mut dyn PartJudge>,
    ) -> Result<(History, Vec<String>), StoreError> {
        let path = self.path.join(self.history_name());
        let file = File::open(&path).map_err(|source| StoreError::read(&path, source))?;
        let read = match judge {
            Some(judge) => jsonl::read_in_parts(file, judge),
            None => jsonl::read(file),
        };
        match read {
            Ok(parsed) => Ok((parsed.history, parsed.warnings)),
            Err(jsonl::ReadError::Empty { mut warnings }) => {
                warnings.push("the history has no events".into());
                Ok((History::new(), warnings))
            }
            Err(error) => Err(StoreError::Format {
                what: path.display().to_string(),
                reason: error.to_string(),
            }),
        }
    }

    fn lines<T: DeserializeOwned>(
        &self,
        name: &str,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<T>, StoreError> {
        let path = self.path.join(name);
        let content = match fs::read(&path) {
            Ok(content) => content,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(source) => return Err(StoreError::read(&path, source)),
        };
        let mut parsed = Vec::new();
        for (number, line) in content.split_inclusive(|byte| *byte == b'\n').enumerate() {
            match serde_json::from_slice(line) {
                Ok(value) => parsed.push(value),
                Err(_) if !line.ends_with(b"\n") => {
                    warnings.push(format!("{name}: the last line is incomplete and was ignored"));
                }
                Err(error) => {
                    return Err(StoreError::Format {
                        what: format!("{} line {}", path.display(), number + 1),
                        reason: error.to_string(),
                    });
                }
            }
        }
        Ok(parsed)
    }
}

/// Converts a record to the files of a run folder: names and contents. O(record).
pub fn record_files(record: &Record) -> [(&'static str, Vec<u8>); 3] {
    [
        ("history.jsonl", jsonl::to_bytes(&record.history)),
        ("faults.jsonl", lines_of(&record.faults)),
        ("nodes.jsonl", lines_of(&record.node_events)),
    ]
}

fn lines_of<T: Serialize>(lines: &[T]) -> Vec<u8> {
    let mut text = Vec::new();
    for line in lines {
        serde_json::to_writer(&mut text, line).expect("invariant: stored values are plain data");
        text.push(b'\n');
    }
    text
}

/// Ids of the runs in a store, oldest first; empty if the store does not exist.
///
/// # Errors
/// If the store cannot be read.
pub fn run_ids(store: &Path) -> Result<Vec<String>, StoreError> {
    let runs = store.join("runs");
    let entries = match fs::read_dir(&runs) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(source) => return Err(StoreError::read(&runs, source)),
    };
    let mut ids: Vec<String> = entries
        .filter_map(|entry| entry.ok())
        .filter(|entry| entry.path().join("run.json").is_file())
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    ids.sort();
    Ok(ids)
}

/// Points `latest` to a run. Replaces the link atomically, so that it is valid even if two runs
/// start at once.
fn point_latest(store: &Path, run_id: &str) -> Result<(), StoreError> {
    // A thread that removes a run may point to the same run as the thread that creates it.
    let (process, thread) = (std::process::id(), std::thread::current().id());
    let temporary = store.join(format!(".latest-{run_id}-{process}-{thread:?}"));
    let linked = std::os::unix::fs::symlink(Path::new("runs").join(run_id), &temporary)
        .and_then(|()| fs::rename(&temporary, store.join("latest")));
    linked.map_err(|source| StoreError::write("the link 'latest'", source))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_folder_cannot_be_created_twice() {
        let store = tempfile::tempdir().expect("a temporary folder");
        RunFolder::create(store.path(), "one").expect("a new folder");
        let taken = RunFolder::create(store.path(), "one").expect_err("it is there");
        assert!(taken.is_taken());
        assert!(!StoreError::write("x", std::io::Error::other("full")).is_taken());
    }

    #[test]
    fn a_last_line_that_a_crash_cut_is_ignored_with_a_warning() {
        let store = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(store.path(), "one").unwrap();
        // The cut is within the arrow, which has three bytes.
        let lines = "\"n1→n2\"\n\"n1→".as_bytes();
        folder.replace("lines", &lines[..lines.len() - 1]).unwrap();
        let mut warnings = Vec::new();
        let read: Vec<String> = folder.lines("lines", &mut warnings).unwrap();
        assert_eq!(read, ["n1→n2"]);
        assert_eq!(warnings, ["lines: the last line is incomplete and was ignored"]);
    }

    #[test]
    fn an_exact_id_takes_precedence_over_a_prefix() {
        let store = tempfile::tempdir().unwrap();
        for id in ["2026-7", "2026-7-2", "2027-1"] {
            let folder = RunFolder::create(store.path(), id).unwrap();
            folder.replace("run.json", b"{}").unwrap();
        }
        let find = |name| RunFolder::find(store.path(), name).map(|folder| folder.id());
        assert_eq!(find("2026-7").unwrap(), "2026-7");
        assert_eq!(find("2026-7-2").unwrap(), "2026-7-2");
        assert_eq!(find("2027").unwrap(), "2027-1");
        assert_eq!(find("latest").unwrap(), "2027-1");
        RunFolder::find(store.path(), "2026-7").unwrap().make_latest(store.path()).unwrap();
        assert_eq!(find("latest").unwrap(), "2026-7");
        assert!(find("2026").unwrap_err().to_string().contains("several run ids begin with this"));
        assert!(matches!(find("2028"), Err(StoreError::NoRun { .. })));
    }
}
