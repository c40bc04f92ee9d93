//! Stores the output of a node up to a limit.

use std::collections::VecDeque;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::secrets::SecretFilter;
use crate::ClusterError;
use crate::ledger::file_error;

/// Maximum number of bytes stored for one output stream of a node, over all its starts.
const LOG_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Shortest time between two lines of [`ArrivalTimes`].
const TIMES_INTERVAL: Duration = Duration::from_millis(1);
/// Maximum number of lines of [`ArrivalTimes`]. A full log with lines of 32 bytes has as many.
const TIMES_MAX: u32 = 1 << 19;

const CUT_NOTICE: &[u8] = b"\n[tribunal: output is cut here, because the log is full]\n";

/// Number of last lines that are kept for messages.
const TAIL_LINES_MAX: usize = 10;
/// Maximum length of a line that is kept for messages, in characters. The rest of the line is
/// dropped.
const LINE_CHARS_MAX: usize = 500;

/// A log file with a maximum size. A notice marks the place where it was cut.
struct BoundedLog {
    file: File,
    /// Number of bytes that the file can still store.
    left: u64,
    /// Number of bytes that the file has.
    written: u64,
    times: Option<ArrivalTimes>,
}

/// File that says when the parts of a log arrived. Each line has a position in the log, in bytes,
/// and the nanoseconds since the run began. Nodes write no times that the run could rely on.
struct ArrivalTimes {
    file: File,
    origin: Instant,
    last: Option<Duration>,
    /// Number of lines that the file can still store.
    left: u32,
}

impl ArrivalTimes {
    fn add(&mut self, position: u64) {
        let now = self.origin.elapsed();
        if self.left > 0 && self.last.is_none_or(|last| now >= last + TIMES_INTERVAL) {
            (self.last, self.left) = (Some(now), self.left - 1);
            let _ = self.file.write_all(format!("{position} {}\n", now.as_nanos()).as_bytes());
        }
    }
}

impl BoundedLog {
    /// Creates the file, or truncates an existing one.
    fn create(path: &Path, bytes_max: u64) -> Result<BoundedLog, ClusterError> {
        let file = OpenOptions::new().create(true).write(true).truncate(true).open(path);
        let file = file.map_err(file_error("create", path))?;
        Ok(BoundedLog { file, left: bytes_max, written: 0, times: None })
    }

    /// Appends `bytes`. Ignores errors, because a full disk then loses only log lines.
    fn append(&mut self, bytes: &[u8]) {
        if self.left == 0 {
            return;
        }
        let kept = usize::try_from(self.left).unwrap_or(usize::MAX).min(bytes.len());
        if let Some(times) = self.times.as_mut().filter(|_| kept > 0) {
            times.add(self.written);
        }
        self.left -= kept as u64;
        self.written += kept as u64;
        let _ = self.file.write_all(&bytes[..kept]);
        if kept < bytes.len() {
            self.left = 0;
        }
        if self.left == 0 {
            let _ = self.file.write_all(CUT_NOTICE);
        }
    }
}

/// Last lines of a stream, and whether a line began with the awaited text.
struct LastLines {
    current: String,
    tail: VecDeque<String>,
    awaited: Option<String>,
    seen: watch::Sender<bool>,
}

impl LastLines {
    /// Creates an empty list. `awaited` is the beginning of the line to wait for.
    fn new(awaited: Option<String>) -> LastLines {
        let (current, tail) = (String::new(), VecDeque::new());
        LastLines { current, tail, awaited, seen: watch::Sender::new(false) }
    }

    /// Becomes true when the awaited line has arrived.
    fn seen(&self) -> watch::Receiver<bool> {
        self.seen.subscribe()
    }

    /// Last lines, including an unfinished one.
    fn tail(&self) -> String {
        let unfinished = (!self.current.is_empty()).then_some(&self.current);
        let lines: Vec<&str> = self.tail.iter().chain(unfinished).map(String::as_str).collect();
        lines[lines.len().saturating_sub(TAIL_LINES_MAX)..].join("\n")
    }

    fn take_in(&mut self, bytes: &[u8]) {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            let text = String::from_utf8_lossy(part.strip_suffix(b"\n").unwrap_or(part));
            let room = LINE_CHARS_MAX.saturating_sub(self.current.chars().count());
            self.current.extend(text.chars().take(room));
            if part.ends_with(b"\n") {
                self.finish_line();
            }
        }
    }

    fn finish_line(&mut self) {
        let line = std::mem::take(&mut self.current);
        if self.awaited.as_ref().is_some_and(|awaited| line.starts_with(awaited)) {
            self.seen.send_replace(true);
        }
        if self.tail.len() == TAIL_LINES_MAX {
            self.tail.pop_front();
        }
        self.tail.push_back(line);
    }
}

/// Stores one output stream of one incarnation of a node: in a log file, and as its last lines.
#[derive(Clone)]
pub struct LogCapture {
    /// `None` if only the last lines are kept.
    log: Option<Arc<Mutex<BoundedLog>>>,
    lines: Arc<Mutex<LastLines>>,
    /// Replaces secrets; `None` if the node has no secrets.
    filter: Option<Arc<Mutex<SecretFilter>>>,
}

impl LogCapture {
    /// Creates a capture that stores only the last lines, in memory.
    pub fn without_file() -> LogCapture {
        LogCapture { log: None, lines: Arc::new(Mutex::new(LastLines::new(None))), filter: None }
    }

    /// Replaces these secrets in everything that is stored from now on.
    #[must_use]
    pub fn without_secrets(self, secrets: &[String]) -> LogCapture {
        if secrets.is_empty() {
            return self;
        }
        LogCapture { filter: Some(Arc::new(Mutex::new(SecretFilter::new(secrets)))), ..self }
    }

    /// Stores `bytes` that the node printed.
    pub fn take_in(&self, bytes: &[u8]) {
        match &self.filter {
            Some(filter) => {
                let mut filter = filter.lock().unwrap_or_else(PoisonError::into_inner);
                self.store(&filter.take_in(bytes));
            }
            None => self.store(bytes),
        }
    }

    /// Stores the rest of a stream that has ended.
    pub fn finish(&self) {
        if let Some(filter) = &self.filter {
            self.store(&filter.lock().unwrap_or_else(PoisonError::into_inner).finish());
        }
    }

    fn store(&self, bytes: &[u8]) {
        if let Some(log) = &self.log {
            log.lock().unwrap_or_else(PoisonError::into_inner).append(bytes);
        }
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).take_in(bytes);
    }

    /// Completes when the awaited line has arrived. It may never complete.
    pub fn awaited(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut seen = self.lines.lock().unwrap_or_else(PoisonError::into_inner).seen();
        async move {
            if seen.wait_for(|seen| *seen).await.is_err() {
                // The stream is no longer read, so the line cannot arrive.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Last lines, including an unfinished one.
    pub fn tail(&self) -> String {
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).tail()
    }
}

/// Log files of one node, for all its starts.
#[derive(Clone)]
pub struct Logs {
    stdout: Arc<Mutex<BoundedLog>>,
    stderr: Arc<Mutex<BoundedLog>>,
}

impl Logs {
    /// Creates `stdout.log` and `stderr.log` in a node's folder, which must exist. Each file stores
    /// at most 16 MiB of output, and a notice marks the place where it was cut.
    ///
    /// # Errors
    /// If the files cannot be created.
    pub fn create(folder: &Path) -> Result<Logs, ClusterError> {
        let log = |name: &str| {
            BoundedLog::create(&folder.join(name), LOG_BYTES_MAX).map(Mutex::new).map(Arc::new)
        };
        Ok(Logs { stdout: log("stdout.log")?, stderr: log("stderr.log")? })
    }

    /// As [`Logs::create`]. Also records in `stdout.times` and `stderr.times` when the output
    /// arrives, counted from `origin`.
    ///
    /// # Errors
    /// If the files cannot be created.
    pub fn with_times(folder: &Path, origin: Instant) -> Result<Logs, ClusterError> {
        let logs = Logs::create(folder)?;
        for (log, name) in [(&logs.stdout, "stdout.times"), (&logs.stderr, "stderr.times")] {
            let path = folder.join(name);
            let file = File::create(&path).map_err(file_error("create", &path))?;
            let times = ArrivalTimes { file, origin, last: None, left: TIMES_MAX };
            log.lock().unwrap_or_else(PoisonError::into_inner).times = Some(times);
        }
        Ok(logs)
    }

    /// Capture for the standard output of one incarnation. It waits for a line that begins with
    /// `awaited`.
    pub fn stdout(&self, awaited: Option<String>) -> LogCapture {
        let lines = Arc::new(Mutex::new(LastLines::new(awaited)));
        LogCapture { log: Some(Arc::clone(&self.stdout)), lines, filter: None }
    }

    /// Capture for the standard error of one incarnation.
    pub fn stderr(&self) -> LogCapture {
        let lines = Arc::new(Mutex::new(LastLines::new(None)));
        LogCapture { log: Some(Arc::clone(&self.stderr)), lines, filter: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_log_ends_with_one_notice() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let mut log = BoundedLog::create(&path, 10).unwrap();
        for _ in 0..5 {
            log.append(b"1234");
        }
        let text = std::fs::read_to_string(&path).unwrap();
        assert_eq!(text, format!("1234123412{}", String::from_utf8_lossy(CUT_NOTICE)));
    }

    #[test]
    fn partial_lines_are_joined_and_long_ones_are_cut() {
        let mut lines = LastLines::new(Some("ready".into()));
        let seen = lines.seen();
        lines.take_in(b"not ready\nrea");
        assert!(!*seen.borrow());
        lines.take_in(b"dy at 7\n");
        assert!(*seen.borrow());
        lines.take_in(&vec![b'x'; 100_000]);
        assert_eq!(lines.tail().len(), "not ready\nready at 7\n".len() + LINE_CHARS_MAX);
        for number in 0..100 {
            lines.take_in(format!("\n{number}").as_bytes());
        }
        assert_eq!(lines.tail().lines().count(), TAIL_LINES_MAX);
        assert!(lines.tail().ends_with("\n99"));
    }
}
