//! Reads files that the user names, with limits on time and size.

mod pipes;

pub use pipes::Pipes;

use std::fs::File;
use std::io;
use std::io::{Cursor, Read};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel, sync_channel};
use std::time::{Duration, Instant};

use tribunal_history::Status;
use tribunal_history::reading::decode_text;

use crate::failure::Failure;

/// Time limit for another program to open a named pipe for writing.
const WRITER_TIMEOUT: Duration = Duration::from_secs(10);

/// Number of bytes that the thread of a [`Guarded`] reader reads at once, and number of such chunks
/// that may wait.
const CHUNK_BYTES: usize = 1 << 16;
const CHUNKS_MAX: usize = 16;

/// Time limit that has begun to run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeLimit {
    pub began: Instant,
    pub length: Duration,
}

impl TimeLimit {
    /// Whether the time has run out.
    pub(crate) fn is_over(self) -> bool {
        self.left().is_zero()
    }

    fn left(self) -> Duration {
        self.length.saturating_sub(self.began.elapsed())
    }

    /// Reader of a pipe or terminal that fails with `TimedOut` when the time runs out, also while
    /// the writer is silent.
    pub(crate) fn guard(self, mut from: impl Read + Send + 'static) -> Box<dyn Read> {
        let (send, chunks) = sync_channel(CHUNKS_MAX);
        let failed = send.clone();
        // Nothing interrupts a blocked read, so another thread does it.
        let pump = move || {
            loop {
                let mut chunk = vec![0; CHUNK_BYTES];
                let read = match from.read(&mut chunk) {
                    Ok(0) => return,
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                    read => read,
                };
                let is_failed = read.is_err();
                chunk.truncate(*read.as_ref().unwrap_or(&0));
                if send.send(read.map(|_| chunk)).is_err() || is_failed {
                    return;
                }
            }
        };
        if let Err(error) = std::thread::Builder::new().name("read".into()).spawn(pump) {
            // The receiver exists and its queue is empty, so sending cannot fail.
            let _ = failed.send(Err(error));
        }
        Box::new(Guarded { chunks, chunk: Cursor::default(), limit: self })
    }
}

/// Reader of the chunks that another thread reads.
struct Guarded {
    chunks: Receiver<io::Result<Vec<u8>>>,
    chunk: Cursor<Vec<u8>>,
    limit: TimeLimit,
}

impl Read for Guarded {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.chunk.position() == self.chunk.get_ref().len() as u64 {
            match self.chunks.recv_timeout(self.limit.left()) {
                Ok(chunk) => self.chunk = Cursor::new(chunk?),
                Err(RecvTimeoutError::Timeout) => return Err(io::ErrorKind::TimedOut.into()),
                Err(RecvTimeoutError::Disconnected) => return Ok(0),
            }
        }
        self.chunk.read(into)
    }
}

/// Opens a file as [`open`] does. Neither opening nor reading waits beyond the limit.
///
/// # Errors
/// As [`open`].
pub(crate) fn open_until(path: &Path, limit: TimeLimit) -> Result<Box<dyn Read>, Failure> {
    let file = open_within(path, WRITER_TIMEOUT.min(limit.left()))?;
    let is_regular = file.metadata().is_ok_and(|it| it.is_file());
    Ok(if is_regular { Box::new(file) } else { limit.guard(file) })
}

/// Opens a file that the user named. Pipes, `/dev/stdin` and process substitution work. A named
/// pipe must get a writer within 10 s.
///
/// # Errors
/// If the file does not exist, is a folder, is not readable, or is a pipe without a writer. The
/// message begins with the path.
pub(crate) fn open(path: &Path) -> Result<File, Failure> {
    open_within(path, WRITER_TIMEOUT)
}

/// Reads a text file of at most `limit` bytes, in UTF-8 or UTF-16.
///
/// # Errors
/// If the file is missing, is too long, cannot be read, or is not text. The message begins with
/// the path.
pub fn read_text(path: &Path, limit: u64) -> Result<String, Failure> {
    let file = open(path)?;
    let mut bytes = Vec::new();
    let read = file.take(limit.saturating_add(1)).read_to_end(&mut bytes);
    read.map_err(|error| unusable(path, &error.to_string(), "give a file that can be read"))?;
    if bytes.is_empty() {
        let reason = "it is empty; a pipe can be read only once";
        return Err(unusable(path, reason, "save the text in a file, and give that"));
    }
    if bytes.len() as u64 > limit {
        let reason = format!("it is longer than {}", size(limit));
        return Err(unusable(path, &reason, "check the path"));
    }
    let text = decode_text(&bytes)
        .map_err(|error| unusable(path, &error.to_string(), "check the path"))?;
    Ok(text.into_owned())
}

fn open_within(path: &Path, timeout: Duration) -> Result<File, Failure> {
    let failed = |error: io::Error| {
        let reason = error.to_string();
        unusable(path, &reason, "check the path and its permissions")
    };
    let kind = std::fs::metadata(path).map_err(failed)?.file_type();
    if kind.is_dir() {
        return Err(unusable(path, "it is a folder", "give a file in it"));
    }
    if !kind.is_fifo() {
        return File::open(path).map_err(failed);
    }
    // Opening a named pipe blocks until it has a writer, without a timeout, so open it in another
    // thread.
    let (send, receive) = channel();
    let name = path.to_path_buf();
    std::thread::Builder::new()
        .name("open".into())
        .spawn(move || send.send(File::open(name)))
        .map_err(failed)?;
    match receive.recv_timeout(timeout) {
        Ok(opened) => opened.map_err(failed),
        Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
            let reason = format!("it is a pipe without a writer for {} s", timeout.as_secs());
            Err(unusable(path, &reason, "start the program that writes to it, then try again"))
        }
    }
}

fn unusable(path: &Path, reason: &str, help: &str) -> Failure {
    Failure::new(Status::Usage, format!("{}: {reason}", path.display()), help)
}

fn size(bytes: u64) -> String {
    match bytes {
        0..0x10_0000 => format!("{bytes} bytes"),
        _ => format!("{} MiB", bytes >> 20),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn fifo(folder: &Path) -> std::path::PathBuf {
        let path = folder.join("pipe");
        nix::unistd::mkfifo(&path, nix::sys::stat::Mode::S_IRWXU).unwrap();
        path
    }

    #[test]
    fn a_pipe_without_a_writer_is_refused_in_time() {
        let folder = tempfile::tempdir().unwrap();
        let failure = open_within(&fifo(folder.path()), Duration::from_millis(20)).unwrap_err();
        assert_eq!(failure.status, Status::Usage);
        assert!(failure.message.contains("pipe: it is a pipe without a writer"), "{failure:?}");
    }

    #[test]
    fn a_pipe_with_a_writer_is_read_to_its_end() {
        let folder = tempfile::tempdir().unwrap();
        let path = fifo(folder.path());
        let name = path.clone();
        let writer = std::thread::spawn(move || {
            let mut pipe = File::options().write(true).open(name).unwrap();
            pipe.write_all(b"{}").unwrap();
        });
        assert_eq!(read_text(&path, 100).unwrap(), "{}");
        writer.join().unwrap();
    }

    #[test]
    fn an_endless_file_is_read_up_to_the_limit() {
        let failure = read_text(Path::new("/dev/zero"), 1 << 20).unwrap_err();
        assert_eq!(failure.message, "/dev/zero: it is longer than 1 MiB");
    }

    #[test]
    fn errors_name_folders_and_missing_files() {
        let folder = tempfile::tempdir().unwrap();
        let failure = open(folder.path()).unwrap_err();
        assert!(failure.message.ends_with(": it is a folder"), "{failure:?}");
        let failure = open(&folder.path().join("none")).unwrap_err();
        assert!(failure.message.contains("none: No such file"), "{failure:?}");
        assert_eq!(failure.status, Status::Usage);
    }

    #[test]
    fn utf_8_and_utf_16_are_read_and_other_bytes_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("plan.json");
        for bytes in [&b"{}"[..], b"\xef\xbb\xbf{}", b"\xff\xfe{\0}\0"] {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(read_text(&path, 6).unwrap(), "{}");
        }
        std::fs::write(&path, b"").unwrap();
        assert!(read_text(&path, 6).unwrap_err().message.contains("it is empty"));
        std::fs::write(&path, b"{\xff}").unwrap();
        let failure = read_text(&path, 6).unwrap_err();
        assert!(failure.message.contains("plan.json: "), "{failure:?}");
    }
}
