//! `runs.jsonl`: one line per run of a store, which remains after the removal of the run's folder.
//! All passed simulations of a batch share one line.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tribunal_history::{Check, Nanos, RunLine};

use super::StoreError;

/// File name of the log within the store.
pub const RUN_LOG: &str = "runs.jsonl";
/// File that is locked while the log is written.
const LOCK: &str = ".runs.lock";
/// Limit of lines in the log.
const LINES_MAX: usize = 10_000;
/// Limit of bytes in the log.
const BYTES_MAX: usize = 8 << 20;
/// Limit of bytes to read; another program could have written a larger file.
const READ_MAX: u64 = 64 << 20;
/// Timeout for the lock. Another process normally has the lock for milliseconds only.
const LOCK_WAIT: Duration = Duration::from_secs(10);

/// Summary line for the passed simulations of a batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PassedLine {
    /// Version of this format.
    pub tribunal_passed: u32,
    /// Id of the batch.
    pub batch: String,
    /// Number of passed runs.
    pub runs: u64,
    /// Number of completed operations in the passed runs.
    pub operations: u64,
    /// Number of faults in the passed runs that were definitely in force.
    pub faults: u64,
    /// Duration of the batch, including failed runs.
    pub took: Nanos,
    /// Required checks that no run of the batch performed.
    #[serde(default)]
    pub missed: Vec<Check>,
}

impl PassedLine {
    /// Version of the format that this code reads and writes.
    pub const VERSION: u32 = 1;
}

/// Log of a store's runs: the newest lines, at most 10,000 and 8 MiB.
#[derive(Clone, Debug)]
pub struct RunLog {
    store: PathBuf,
}

impl RunLog {
    /// Log of this store.
    pub fn of(store: &Path) -> RunLog {
        RunLog { store: store.to_path_buf() }
    }

    /// Appends a line and syncs it to disk. Returns the number of old lines that were removed to
    /// make room.
    ///
    /// # Errors
    /// If the log cannot be read, locked within ten seconds, or written.
    pub fn append(&self, line: &RunLine) -> Result<usize, StoreError> {
        self.append_json(line)
    }

    /// Appends the summary line of a batch, like [`RunLog::append`].
    ///
    /// # Errors
    /// Same as [`RunLog::append`].
    pub fn append_passed(&self, line: &PassedLine) -> Result<usize, StoreError> {
        self.append_json(line)
    }

    fn append_json(&self, line: &impl Serialize) -> Result<usize, StoreError> {
        let failed = |source| StoreError::write(RUN_LOG, source);
        let mut new = serde_json::to_string(line).expect("invariant: a line is plain data");
        new.push('\n');
        let _lock = self.lock().map_err(failed)?;
        let mut text = self.text()?;
        // Terminate a line that a crash left incomplete.
        if !text.is_empty() && !text.ends_with('\n') {
            new.insert(0, '\n');
        }
        let lines = text.lines().count();
        if lines < LINES_MAX && text.len() + new.len() <= BYTES_MAX {
            let path = self.store.join(RUN_LOG);
            let mut file =
                OpenOptions::new().create(true).append(true).open(path).map_err(failed)?;
            file.write_all(new.as_bytes()).and_then(|()| file.sync_data()).map_err(failed)?;
            return Ok(0);
        }
        text.push_str(&new);
        let (kept, cut) = newest(&text, LINES_MAX / 4 * 3, BYTES_MAX / 4 * 3);
        self.replace(kept).map_err(failed)?;
        Ok(cut)
    }

    /// Reads all valid lines, oldest first, with a warning about invalid ones.
    ///
    /// # Errors
    /// If the log exists but cannot be read.
    pub fn read(&self) -> Result<(Vec<RunLine>, Vec<String>), StoreError> {
        let (mut lines, mut bad) = (Vec::new(), 0);
        for text in self.text()?.lines().filter(|text| !text.is_empty()) {
            match serde_json::from_slice::<RunLine>(text.as_bytes()) {
                Ok(line) if line.tribunal_run == RunLine::VERSION => lines.push(line),
                Ok(_) | Err(_) => bad += u64::from(passed_line(text).is_none()),
            }
        }
        let path = self.store.join(RUN_LOG);
        let warning = format!("{}: ignored {bad} invalid lines", path.display());
        Ok((lines, if bad > 0 { vec![warning] } else { Vec::new() }))
    }

    /// Reads the summary lines of batches, oldest first.
    ///
    /// # Errors
    /// If the log exists but cannot be read.
    pub fn read_passed(&self) -> Result<Vec<PassedLine>, StoreError> {
        Ok(self.text()?.lines().filter_map(passed_line).collect::<Vec<_>>())
    }

    /// Returns true if the store has a log.
    pub fn exists(&self) -> bool {
        self.store.join(RUN_LOG).is_file()
    }

    fn text(&self) -> Result<String, StoreError> {
        let path = self.store.join(RUN_LOG);
        let mut bytes = Vec::new();
        match File::open(&path).and_then(|file| file.take(READ_MAX).read_to_end(&mut bytes)) {
            Ok(_) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(String::new()),
            Err(source) => Err(StoreError::read(&path, source)),
        }
    }

    fn replace(&self, text: &str) -> std::io::Result<()> {
        let temporary = self.store.join(format!(".{RUN_LOG}.new"));
        let written = File::create(&temporary)
            .and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_data()))
            .and_then(|()| std::fs::rename(&temporary, self.store.join(RUN_LOG)));
        if written.is_err() {
            let _ = std::fs::remove_file(&temporary);
        }
        written
    }

    /// Locks the log; dropping the file releases the lock.
    fn lock(&self) -> std::io::Result<File> {
        std::fs::create_dir_all(&self.store)?;
        let file = File::create(self.store.join(LOCK))?;
        let deadline = Instant::now() + LOCK_WAIT;
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(file),
                Err(TryLockError::Error(error)) => return Err(error),
                Err(TryLockError::WouldBlock) if Instant::now() >= deadline => {
                    let reason = "another process has held its lock for ten seconds";
                    return Err(std::io::Error::other(reason));
                }
                Err(TryLockError::WouldBlock) => {
                    std::thread::park_timeout(Duration::from_millis(10));
                }
            }
        }
    }
}

fn passed_line(text: &str) -> Option<PassedLine> {
    let line: PassedLine = serde_json::from_slice(text.as_bytes()).ok()?;
    (line.tribunal_passed == PassedLine::VERSION).then_some(line)
}

/// Newest lines within both limits, and the number of older lines.
fn newest(text: &str, lines: usize, bytes: usize) -> (&str, usize) {
    let mut start = text.len();
    for line in text.split_inclusive('\n').rev().take(lines) {
        if text.len() - start + line.len() > bytes {
            break;
        }
        start -= line.len();
    }
    (&text[start..], text[..start].lines().count())
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Nanos, RunState, Seed, Verdict};

    use super::*;

    fn line(seed: u64) -> RunLine {
        RunLine {
            tribunal_run: RunLine::VERSION,
            run_id: format!("run-{seed}"),
            batch: None,
            started: "2026-11-20T02:14:07Z".into(),
            version: "0.1.0".into(),
            system: "raft".into(),
            workload: "register".into(),
            nemesis: "kill".into(),
            cluster: "process".into(),
            nodes: 5,
            concurrency: 10,
            rate: 200,
            time_limit: Nanos::from_secs(20),
            bugs: Vec::new(),
            seed: Seed(seed),
            verdict: Verdict::Valid,
            state: RunState::Finished,
            exit: 0,
            duration: Nanos::from_secs(24),
            ok: 1,
            fail: 2,
            info: 3,
            faults_planned: 4,
            faults_installed: 4,
            sentence: "No violation found".into(),
            points: Vec::new(),
            words: Vec::new(),
            repeat: String::new(),
            report: None,
            figures: None,
            missed_thresholds: Vec::new(),
            shrunk_from: None,
            counterexample_operations: None,
        }
    }

    #[test]
    fn an_incomplete_line_does_not_affect_other_lines() {
        let store = tempfile::tempdir().unwrap();
        let log = RunLog::of(&store.path().join("store"));
        assert!(!log.exists());
        assert_eq!(log.read().unwrap(), (Vec::new(), Vec::new()));
        assert_eq!(log.append(&line(1)).unwrap(), 0);
        let path = store.path().join("store").join(RUN_LOG);
        let mut file = OpenOptions::new().append(true).open(path).unwrap();
        file.write_all(b"{\"tribunal_run\":1,\"run_").unwrap();
        log.append(&line(2)).unwrap();
        let (lines, warnings) = log.read().unwrap();
        assert_eq!(lines, [line(1), line(2)]);
        assert!(warnings[0].contains("ignored 1 invalid lines"), "{warnings:?}");
    }

    #[test]
    fn summary_lines_are_separate_from_lines_of_runs() {
        let store = tempfile::tempdir().unwrap();
        let log = RunLog::of(store.path());
        let passed = PassedLine {
            tribunal_passed: PassedLine::VERSION,
            batch: "2026-11-20T02-14-07Z-1-x500".into(),
            runs: 499,
            operations: 70_000,
            faults: 900,
            took: Nanos::from_secs(9),
            missed: Vec::new(),
        };
        log.append(&line(1)).unwrap();
        log.append_passed(&passed).unwrap();
        assert_eq!(log.read().unwrap(), (vec![line(1)], Vec::new()));
        assert_eq!(log.read_passed().unwrap(), [passed]);
    }

    #[test]
    fn concurrent_appends_lose_no_lines() {
        let store = tempfile::tempdir().unwrap();
        let log = RunLog::of(store.path());
        std::thread::scope(|scope| {
            for thread in 0..4 {
                let log = &log;
                scope.spawn(move || {
                    for seed in 0..20 {
                        log.append(&line(thread * 100 + seed)).unwrap();
                    }
                });
            }
        });
        let (lines, warnings) = log.read().unwrap();
        let seeds: std::collections::BTreeSet<_> = lines.iter().map(|line| line.seed).collect();
        assert_eq!((lines.len(), seeds.len()), (80, 80));
        assert!(warnings.is_empty());
    }

    #[test]
    fn a_full_log_keeps_the_newest_lines() {
        let store = tempfile::tempdir().unwrap();
        let text: String = (0..LINES_MAX as u64)
            .map(|seed| serde_json::to_string(&line(seed)).unwrap() + "\n")
            .collect();
        std::fs::write(store.path().join(RUN_LOG), text).unwrap();
        let log = RunLog::of(store.path());
        let cut = log.append(&line(77_777)).unwrap();
        let (lines, _) = log.read().unwrap();
        assert_eq!(lines.len() + cut, LINES_MAX + 1);
        assert_eq!(lines.last().unwrap().seed, Seed(77_777));
        assert_eq!(lines[0].seed, Seed(cut as u64));
        assert_eq!(log.append(&line(5)).unwrap(), 0);
    }

    #[test]
    fn newest_respects_both_limits() {
        assert_eq!(newest("a\nbb\nccc\n", 2, 100), ("bb\nccc\n", 1));
        assert_eq!(newest("a\nbb\nccc\n", 9, 4), ("ccc\n", 2));
        assert_eq!(newest("a\n", 9, 1), ("", 1));
        assert_eq!(newest("", 9, 9), ("", 0));
    }
}
