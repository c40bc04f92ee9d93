//! Ledger of the objects that a run creates outside its folder.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use serde::{Deserialize, Serialize};
use tribunal_history::NodeId;

use crate::{ClusterError, Controller, Identity, RunOwner};

/// Name of the ledger file in the run's folder.
pub const LEDGER_FILE: &str = "ledger.jsonl";

/// Format version that this code writes and reads.
const VERSION: u32 = 1;

/// Maximum number of bytes read from a ledger. A line has about 100 bytes, and each start of a node
/// adds up to three lines.
const LEDGER_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Maximum length of the first line that [`Ledger::has_begun`] searches for. The line contains a
/// path of at most 4 KiB.
const HEADER_BYTES_MAX: u64 = 64 * 1024;

/// Ledger of a live run. It gets a line for each object outside the run's folder, synced to disk
/// *before* the object is created. The file stays locked while this value exists, which shows other
/// processes that the run is live.
#[derive(Debug)]
pub struct Ledger {
    mark: RunOwner,
    file: Mutex<File>,
}

/// Line of a ledger after the header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LedgerEntry {
    /// A node's process is about to start.
    Starting {
        /// Node that is about to start.
        node: NodeId,
        /// Number of earlier starts of the node.
        incarnation: u32,
    },
    /// A node's process has started.
    Process {
        /// Node that has started.
        node: NodeId,
        /// Number of earlier starts of the node.
        incarnation: u32,
        /// Process that has started.
        process: Identity,
    },
    /// A process ended and was reaped.
    Ended {
        /// Process that ended.
        process: Identity,
    },
    /// An object other than a process is about to be created. It is labelled with the run's
    /// [`RunOwner`].
    Object {
        /// Kind of the object: `container` or `network`.
        kind: String,
        /// Name of the object.
        name: String,
    },
    /// All objects entered before this line were removed.
    ObjectsGone,
}

/// Content of a ledger file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerContent {
    /// Run that the ledger belongs to.
    pub mark: RunOwner,
    /// Entries in the order of the file.
    pub entries: Vec<LedgerEntry>,
    /// Whether an unfinished last line was dropped.
    pub is_cut: bool,
}

#[derive(Serialize, Deserialize)]
struct Header {
    tribunal_ledger: u32,
    #[serde(flatten)]
    mark: RunOwner,
}

impl Ledger {
    /// Creates and locks the ledger of a run. The folder must exist.
    ///
    /// # Errors
    /// If the folder already contains a ledger, its path is not UTF-8, or the file cannot be
    /// written or locked.
    pub fn create(folder: &Path, run_id: &str) -> Result<Ledger, ClusterError> {
        Ledger::create_for(Controller::this()?, folder, run_id)
    }

    /// As [`Ledger::create`], in the name of `controller`.
    #[doc(hidden)]
    pub fn create_for(
        controller: Controller,
        folder: &Path,
        run_id: &str,
    ) -> Result<Ledger, ClusterError> {
        let folder = folder.canonicalize().map_err(file_error("find", folder))?;
        if folder.to_str().is_none() {
            // Nodes and containers get the ledger's path as JSON.
            return Err(ClusterError::Environment {
                what: format!("the path {} is not UTF-8", folder.display()),
                remedy: "choose another folder with --store".into(),
            });
        }
        let path = folder.join(LEDGER_FILE);
        let mark = RunOwner { run_id: run_id.to_owned(), ledger: path.clone(), controller };
        // The standard library opens files close-on-exec, so the lock ends with this process even
        // if its nodes still run.
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .open(&path)
            .map_err(file_error("create", &path))?;
        file.lock().map_err(file_error("lock", &path))?;
        let ledger = Ledger { mark, file: Mutex::new(file) };
        ledger.write(&Header { tribunal_ledger: VERSION, mark: ledger.mark.clone() }, true)?;
        File::open(&folder)
            .and_then(|folder| folder.sync_all())
            .map_err(file_error("sync", &folder))?;
        Ok(ledger)
    }

    /// [`RunOwner`] that each process of the run has in its environment.
    pub fn mark(&self) -> &RunOwner {
        &self.mark
    }

    /// Path of the ledger file.
    pub fn path(&self) -> &Path {
        &self.mark.ledger
    }

    /// Appends an entry and syncs it to disk. An `Ended` entry is not synced: if it is lost,
    /// `clean` finds that the process has ended.
    ///
    /// # Errors
    /// If the entry cannot be written.
    pub fn enter(&self, entry: &LedgerEntry) -> Result<(), ClusterError> {
        self.write(entry, !matches!(entry, LedgerEntry::Ended { .. }))
    }

    fn write(&self, line: &impl Serialize, sync: bool) -> Result<(), ClusterError> {
        let mut text = serde_json::to_string(line).expect("invariant: an entry is JSON");
        text.push('\n');
        // Ignore a poisoned lock: a panic during a write leaves at most one incomplete line.
        let mut file = self.file.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        file.write_all(text.as_bytes())
            .and_then(|()| if sync { file.sync_data() } else { Ok(()) })
            .map_err(file_error("write", self.path()))
    }

    /// Reads the ledger of a live or a finished run.
    ///
    /// # Errors
    /// If the file cannot be read, or is damaged before its last line.
    pub fn read(path: &Path) -> Result<LedgerContent, ClusterError> {
        let mut text = String::new();
        File::open(path)
            .and_then(|file| file.take(LEDGER_BYTES_MAX).read_to_string(&mut text))
            .map_err(file_error("read", path))?;
        let is_cut = !text.ends_with('\n');
        let whole = text.rfind('\n').map_or("", |end| &text[..end]);
        let mut lines = whole.lines();
        let damaged = |reason: String| file_error("read", path)(std::io::Error::other(reason));
        let header: Header = serde_json::from_str(lines.next().unwrap_or_default())
            .map_err(|error| damaged(format!("line 1: {error}")))?;
        if header.tribunal_ledger != VERSION {
            let found = header.tribunal_ledger;
            return Err(damaged(format!("its format is version {found}, not {VERSION}")));
        }
        let entries = lines
            .enumerate()
            .map(|(index, line)| {
                serde_json::from_str(line)
                    .map_err(|error| damaged(format!("line {}: {error}", index + 2)))
            })
            .collect::<Result<Vec<_>, _>>()?;
        Ok(LedgerContent { mark: header.mark, entries, is_cut })
    }

    /// Whether the ledger has its first line. Before a run writes this line, it creates nothing
    /// outside its folder.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub(crate) fn has_begun(path: &Path) -> Result<bool, ClusterError> {
        let mut start = Vec::new();
        File::open(path)
            .and_then(|file| file.take(HEADER_BYTES_MAX).read_to_end(&mut start))
            .map_err(file_error("read", path))?;
        // A first line longer than the maximum is damage, which [`Ledger::read`] reports.
        Ok(start.contains(&b'\n') || start.len() as u64 == HEADER_BYTES_MAX)
    }

    /// Whether the ledger lists containers or networks that were not entered as removed.
    ///
    /// # Errors
    /// If the ledger cannot be read.
    pub fn names_objects(path: &Path) -> Result<bool, ClusterError> {
        if !Ledger::has_begun(path)? {
            return Ok(false);
        }
        let entries = Ledger::read(path)?.entries;
        let last = entries.iter().rev().find_map(|entry| match entry {
            LedgerEntry::Object { .. } => Some(true),
            LedgerEntry::ObjectsGone => Some(false),
            LedgerEntry::Starting { .. }
            | LedgerEntry::Process { .. }
            | LedgerEntry::Ended { .. } => None,
        });
        Ok(last.unwrap_or(false))
    }

    /// Whether the run of this ledger is live, that is, whether the ledger is locked.
    ///
    /// # Errors
    /// If the file cannot be opened or locked. The run may then still be live.
    pub fn is_live(path: &Path) -> Result<bool, ClusterError> {
        let file = File::open(path).map_err(file_error("open", path))?;
        // The exclusive lock of a live run prevents this shared lock. A shared lock needs no write
        // permission and does not disturb other readers.
        match file.try_lock_shared() {
            Ok(()) => {
                // Ignore an error: closing the file releases the lock too, only later.
                let _ = file.unlock();
                Ok(false)
            }
            Err(TryLockError::WouldBlock) => Ok(true),
            Err(TryLockError::Error(error)) => Err(file_error("lock", path)(error)),
        }
    }
}

impl Drop for Ledger {
    /// Unlocks explicitly. A process that is just being started inherits the descriptor, so closing
    /// the file alone would keep the lock until that process calls `exec`.
    fn drop(&mut self) {
        let file = self.file.get_mut().unwrap_or_else(std::sync::PoisonError::into_inner);
        // Ignore an error: closing the file releases the lock too, only later.
        let _ = file.unlock();
    }
}

impl LedgerContent {
    /// Processes that were started and not entered as ended, in order of start.
    pub fn processes(&self) -> Vec<(NodeId, Identity)> {
        let ended: BTreeSet<Identity> = self
            .entries
            .iter()
            .filter_map(|entry| match entry {
                LedgerEntry::Ended { process } => Some(*process),
                LedgerEntry::Starting { .. }
                | LedgerEntry::Process { .. }
                | LedgerEntry::Object { .. }
                | LedgerEntry::ObjectsGone => None,
            })
            .collect();
        self.entries
            .iter()
            .filter_map(|entry| match entry {
                LedgerEntry::Process { node, process, .. } => Some((*node, *process)),
                LedgerEntry::Starting { .. }
                | LedgerEntry::Ended { .. }
                | LedgerEntry::Object { .. }
                | LedgerEntry::ObjectsGone => None,
            })
            .filter(|(_, process)| !ended.contains(process))
            .collect()
    }
}

/// Lock on the ledger of a dead run. It prevents two processes from cleaning the run at once.
pub(crate) struct LedgerLock {
    file: File,
}

impl Drop for LedgerLock {
    /// Unlocks explicitly, for the same reason as the drop of a [`Ledger`].
    fn drop(&mut self) {
        let _ = self.file.unlock();
    }
}

impl LedgerLock {
    /// Takes the lock; returns `None` if another process holds it.
    pub(crate) fn try_take(path: &Path) -> Result<Option<LedgerLock>, ClusterError> {
        // NFS gives an exclusive lock only on a file that is open for writing.
        let file = OpenOptions::new().read(true).write(true).open(path);
        let file = file.map_err(file_error("open", path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(LedgerLock { file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(file_error("lock", path)(error)),
        }
    }
}

/// Returns a function that converts an I/O error into a [`ClusterError::File`].
pub(crate) fn file_error(
    action: &'static str,
    path: impl Into<PathBuf>,
) -> impl FnOnce(std::io::Error) -> ClusterError {
    let path = path.into();
    move |source| ClusterError::File { action, path, source }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(pid: u32) -> LedgerEntry {
        let process = Identity { pid, start_time: 5 };
        LedgerEntry::Process { node: NodeId(1), incarnation: 0, process }
    }

    #[test]
    fn entries_are_read_back_and_the_lock_shows_a_live_run() {
        let folder = tempfile::tempdir().unwrap();
        let ledger = Ledger::create(folder.path(), "a run").unwrap();
        let path = ledger.path().to_owned();
        assert!(path.is_absolute());
        ledger.enter(&LedgerEntry::Starting { node: NodeId(1), incarnation: 0 }).unwrap();
        ledger.enter(&entry(7)).unwrap();
        ledger.enter(&entry(8)).unwrap();
        let process = Identity { pid: 7, start_time: 5 };
        ledger.enter(&LedgerEntry::Ended { process }).unwrap();
        assert!(Ledger::is_live(&path).unwrap());
        assert!(
            Ledger::create(folder.path(), "another").is_err(),
            "an existing ledger is not replaced"
        );

        let content = Ledger::read(&path).unwrap();
        assert_eq!(content.mark, *ledger.mark());
        assert_eq!(content.entries.len(), 4);
        let left = Identity { pid: 8, start_time: 5 };
        assert_eq!(content.processes(), vec![(NodeId(1), left)]);
        drop(ledger);
        assert!(!Ledger::is_live(&path).unwrap());
    }

    #[test]
    fn an_exclusive_lock_is_taken_on_a_file_open_for_writing() {
        let folder = tempfile::tempdir().unwrap();
        drop(Ledger::create(folder.path(), "a run").unwrap());
        let path = folder.path().join(LEDGER_FILE);
        let before = std::fs::read(&path).unwrap();
        let lock = LedgerLock::try_take(&path).unwrap().unwrap();
        // The kernel rejects even an empty write to a descriptor that is open for reading only.
        assert!((&lock.file).write(b"").is_ok());
        assert!(LedgerLock::try_take(&path).unwrap().is_none(), "the lock is held");
        assert!(Ledger::is_live(&path).unwrap());
        drop(lock);
        assert_eq!(std::fs::read(&path).unwrap(), before);
    }

    #[test]
    fn an_unreadable_ledger_does_not_count_as_dead() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(LEDGER_FILE);
        std::os::unix::fs::symlink(&path, &path).unwrap();
        assert!(Ledger::is_live(&path).is_err() && LedgerLock::try_take(&path).is_err());
        // The shared lock of a reader does not make a dead run look live.
        let folder = tempfile::tempdir().unwrap();
        drop(Ledger::create(folder.path(), "a run").unwrap());
        let path = folder.path().join(LEDGER_FILE);
        let other = File::open(&path).unwrap();
        other.lock_shared().unwrap();
        assert!(!Ledger::is_live(&path).unwrap());
    }

    #[test]
    fn objects_are_listed_until_they_are_entered_as_removed() {
        let folder = tempfile::tempdir().unwrap();
        let ledger = Ledger::create(folder.path(), "a run").unwrap();
        let names = || Ledger::names_objects(ledger.path()).unwrap();
        let made = LedgerEntry::Object { kind: "network".into(), name: "n".into() };
        assert!(!names());
        for (entry, there) in [
            (&made, true),
            (&LedgerEntry::ObjectsGone, false),
            (&entry(7), false),
            (&made, true),
            (&entry(8), true),
            (&LedgerEntry::ObjectsGone, false),
        ] {
            ledger.enter(entry).unwrap();
            assert_eq!(names(), there, "after {entry:?}");
        }
    }

    #[test]
    fn a_torn_last_line_is_dropped_and_earlier_damage_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let ledger = Ledger::create(folder.path(), "a run").unwrap();
        ledger.enter(&entry(7)).unwrap();
        let path = ledger.path().to_owned();
        let whole = std::fs::read_to_string(&path).unwrap();
        for length in 0..whole.len() {
            std::fs::write(&path, &whole[..length]).unwrap();
            match Ledger::read(&path) {
                Ok(content) => assert!(content.entries.is_empty()),
                Err(error) => assert!(error.to_string().contains("line 1"), "{error}"),
            }
        }
        std::fs::write(&path, whole.replace("process", "\"")).unwrap();
        assert!(Ledger::read(&path).is_err());
    }
}
