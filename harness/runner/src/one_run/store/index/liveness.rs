//! Evidence that the process of an unfinished run or batch still works.

use std::fs::{File, TryLockError};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::time::{Duration, SystemTime};

use serde::Deserialize;
use tribunal_cluster::{LEDGER_FILE, RunOwner};
use tribunal_history::Nanos;

use super::open_folder::OpenFolder;

/// Time without a write after which a run without a ledger counts as killed.
const QUIET_MAX: Duration = Duration::from_secs(120);
/// Maximum length of the line that is read from a ledger or a history, in bytes.
const LINE_BYTES_MAX: u64 = 16 << 10;

/// Whether another process has the exclusive lock of a file.
pub(super) fn is_locked(file: &File) -> bool {
    let result = file.try_lock_shared();
    // Unlock explicitly, because a child process may have inherited the descriptor.
    let _ = file.unlock();
    matches!(result, Err(TryLockError::WouldBlock))
}

/// Whether a run that has recorded no end is still running.
///
/// A run with nodes locks its ledger, which also names the controller; the controller outlives the
/// lock while it checks the history. Simulations and runs without nodes have no ledger, so for them
/// only recent writes are evidence.
pub(super) fn is_running(run: &OpenFolder, now: SystemTime) -> bool {
    if let Ok(ledger) = run.file(LEDGER_FILE) {
        if is_locked(&ledger) {
            return true;
        }
        let header =
            BufReader::new(ledger.take(LINE_BYTES_MAX)).lines().next().and_then(Result::ok);
        if let Some(owner) = header.and_then(|it| serde_json::from_str::<RunOwner>(&it).ok()) {
            return owner.controller.is_running();
        }
    }
    let is_recent = |name: &str| {
        let written = run.file(name).and_then(|file| file.metadata()?.modified());
        let age = |time| now.duration_since(time).unwrap_or_else(|ahead| ahead.duration());
        written.is_ok_and(|time| age(time) < QUIET_MAX)
    };
    is_recent("run.json") || tribunal_engine::HISTORY_FILES.into_iter().any(is_recent)
}

/// Time of the last complete event in a run's history; `None` if that is compressed.
pub(super) fn progress(run: &OpenFolder) -> Option<Nanos> {
    #[derive(Deserialize)]
    struct Event {
        time: Nanos,
    }
    let mut history = run.file("history.jsonl").ok()?;
    let start = history.metadata().ok()?.len().saturating_sub(LINE_BYTES_MAX);
    history.seek(SeekFrom::Start(start)).ok()?;
    let mut tail = Vec::new();
    history.take(LINE_BYTES_MAX).read_to_end(&mut tail).ok()?;
    let mut lines = tail.rsplit(|byte| *byte == b'\n');
    lines.find_map(|line| serde_json::from_slice::<Event>(line).ok()).map(|event| event.time)
}

#[cfg(test)]
mod tests {
    use tribunal_cluster::Ledger;

    use super::*;
    use crate::one_run::environment;
    use crate::one_run::store::index::Links;

    fn run(folder: &tempfile::TempDir) -> OpenFolder {
        std::fs::write(folder.path().join("run.json"), "{}").unwrap();
        OpenFolder::open(folder.path(), Links::Refuse).unwrap()
    }

    #[test]
    fn a_run_without_a_ledger_is_killed_after_a_quiet_time() {
        let folder = tempfile::tempdir().unwrap();
        let (run, now) = (run(&folder), environment::now());
        assert!(is_running(&run, now));
        assert!(!is_running(&run, now + 2 * QUIET_MAX));
        assert!(!is_running(&run, now - 2 * QUIET_MAX), "a time in the future is no evidence");
    }

    #[test]
    fn a_run_with_a_ledger_lasts_as_long_as_its_controller() {
        let folder = tempfile::tempdir().unwrap();
        let (run, now) = (run(&folder), environment::now());
        let ledger = Ledger::create(folder.path(), "a").unwrap();
        let mut owner = ledger.mark().clone();
        drop(ledger);
        assert!(is_running(&run, now + 2 * QUIET_MAX));
        owner.controller.process.start_time += 1;
        let path = folder.path().join(LEDGER_FILE);
        std::fs::write(&path, serde_json::to_vec(&owner).unwrap()).unwrap();
        assert!(!is_running(&run, now));
        // A controller in another container is known only by its lock.
        let locked = File::open(&path).unwrap();
        locked.lock().unwrap();
        assert!(is_running(&run, now));
    }

    #[test]
    fn progress_ignores_an_incomplete_last_line() {
        let folder = tempfile::tempdir().unwrap();
        let run = run(&folder);
        assert_eq!(progress(&run), None);
        let history = "{\"time\":5}\n{\"time\":7}\n{\"time\":9";
        std::fs::write(folder.path().join("history.jsonl"), history).unwrap();
        assert_eq!(progress(&run), Some(Nanos(7)));
    }
}
