//! One file of assertions, which is read while its programs write it.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::Path;

use super::line::{KEY, LINE_BYTES_MAX, LineEnd};
use super::{Tally, Writer};

/// Largest number of bytes that are read of a file, and that it keeps on the disk.
pub(super) const FILE_BYTES_MAX: u64 = 64 << 20;
/// Largest number of lines that are read of a file. Short lines cost more time than their bytes.
pub(super) const LINES_MAX: u64 = 250_000;
/// Largest number of new bytes in one read.
const PART_BYTES: u64 = 128 << 10;
/// Number of bytes before the position that show whether a program has begun the file again.
const TAIL_BYTES: usize = 4 << 10;

/// Mode of a new file. The SDK for C++ changes it.
const MODE: u32 = 0o666;
/// Size of the buffer of the C library, or a divisor of it.
const BUFFER_BYTES: u64 = 4 << 10;

pub(super) struct FollowedFile {
    file: File,
    writer: Writer,
    position: u64,
    /// Last bytes before the position.
    tail: Vec<u8>,
    /// Beginning of the line whose end has not arrived; of a skipped one, the last bytes.
    line: Vec<u8>,
    /// Whether the rest of a line that is too long is skipped.
    is_skipping: bool,
    bytes_read: u64,
    lines_read: u64,
    /// Whether Tribunal has killed its program.
    pub(super) is_killed: bool,
    /// Whether a program has opened it.
    pub(super) was_opened: bool,
    /// Whether a program has opened it for writing, and closed it again.
    pub(super) was_closed: bool,
    /// Whether a program has written or emptied it.
    pub(super) was_changed: bool,
    /// Whether its program is that of a node, and has not ended.
    pub(super) is_of_running_node: bool,
}

impl FollowedFile {
    /// Creates an empty file that every user can write, in place of an earlier one.
    pub(super) fn create(path: &Path, writer: Writer) -> io::Result<FollowedFile> {
        // If one stays, the next call fails.
        let _ = fs::remove_file(path);
        let file = File::create_new(path)?;
        file.set_permissions(Permissions::from_mode(MODE))?;
        let (position, tail, line, is_skipping, bytes_read, lines_read) = Default::default();
        Ok(FollowedFile {
            file,
            writer,
            position,
            tail,
            line,
            is_skipping,
            bytes_read,
            lines_read,
            is_killed: false,
            was_opened: false,
            was_closed: false,
            was_changed: false,
            is_of_running_node: false,
        })
    }

    /// Reads the next bytes. Returns true if there are more.
    pub(super) fn read_part(&mut self, tally: &mut Tally) -> bool {
        self.try_read_part(tally).unwrap_or_else(|error| {
            tally.doubt(&self.writer, &format!("cannot be read: {error}"));
            false
        })
    }

    /// Reads the rest, including a last line without an end.
    pub(super) fn finish(mut self, tally: &mut Tally) -> Writer {
        while self.read_part(tally) {}
        self.doubt_silence(tally);
        self.end_line(if self.is_killed { LineEnd::Killed } else { LineEnd::Torn }, tally);
        if self.file.metadata().is_ok_and(|it| it.nlink() == 0) {
            tally.doubt(&self.writer, "was removed or replaced; append to it instead");
        }
        self.writer
    }

    /// Notes a flaw if a program has opened the file, and its lines may not have arrived.
    fn doubt_silence(&self, tally: &mut Tally) {
        let has_other_mode = self.file.metadata().is_ok_and(|it| it.mode() & 0o777 != MODE);
        let is_empty = self.bytes_read == 0;
        let ends_with_buffer = !self.line.is_empty() && self.position.is_multiple_of(BUFFER_BYTES);
        if has_other_mode && (is_empty || ends_with_buffer) {
            let what = "was opened by an SDK that keeps its lines in a buffer; use the SDK for C++ \
                        0.5.1 or newer";
            tally.doubt(&self.writer, what);
        } else if is_empty && self.was_changed && self.was_closed && self.is_of_running_node {
            let what = "was emptied and closed without a line, as by the SDK for C++ if its user does \
                        not own the file; run Tribunal as that user, or in a container start the \
                        node as its `user` and Tribunal as root";
            tally.doubt(&self.writer, what);
        } else if is_empty && self.was_opened && self.is_of_running_node {
            tally.warn(&self.writer, "was opened, but no line has arrived");
        }
    }

    fn try_read_part(&mut self, tally: &mut Tally) -> io::Result<bool> {
        let length = self.file.metadata()?.len();
        if self.is_exhausted() {
            // Cutting an empty file would announce another change, and so on without end.
            return if length > 0 { self.file.set_len(0).map(|()| false) } else { Ok(false) };
        }
        if length > FILE_BYTES_MAX {
            self.doubt_rest(tally);
            self.file.set_len(FILE_BYTES_MAX)?;
        }
        let wanted = length.saturating_sub(self.position).min(PART_BYTES) as usize;
        let mut bytes = vec![0; self.tail.len() + wanted];
        let count = self.file.read_at(&mut bytes, self.position - self.tail.len() as u64)?;
        let Some(new) = bytes[..count].strip_prefix(&self.tail[..]) else {
            tally.warn(
                &self.writer,
                "was overwritten, as by a second program with an SDK; lines may be lost",
            );
            self.end_line(LineEnd::Torn, tally);
            (self.position, self.tail, self.is_skipping) = (0, Vec::new(), false);
            // At once, before the next program empties it. An empty tail always matches.
            return self.try_read_part(tally);
        };
        self.position += new.len() as u64;
        self.bytes_read += new.len() as u64;
        self.take_in(new, tally);
        self.tail = bytes[count.saturating_sub(TAIL_BYTES)..count].to_vec();
        if self.is_exhausted() {
            self.doubt_rest(tally);
        }
        Ok(!new.is_empty() && self.position < length)
    }

    const fn is_exhausted(&self) -> bool {
        self.bytes_read >= FILE_BYTES_MAX || self.lines_read >= LINES_MAX
    }

    fn doubt_rest(&self, tally: &mut Tally) {
        let limit = format!("{} MiB or {LINES_MAX} lines", FILE_BYTES_MAX >> 20);
        let remedy = "write only the first true and the first false result of each assertion";
        tally.doubt(&self.writer, &format!("has reached its limit of {limit}; {remedy}"));
    }

    fn take_in(&mut self, bytes: &[u8], tally: &mut Tally) {
        // A program that does not append leaves zeros after another one has emptied the file.
        for (index, part) in bytes.split(|byte| matches!(byte, b'\n' | 0)).enumerate() {
            if index > 0 {
                self.end_line(LineEnd::Whole, tally);
                self.is_skipping = false;
            }
            self.line.extend_from_slice(part);
            if self.line.len() > LINE_BYTES_MAX {
                let rest = self.line[LINE_BYTES_MAX + 1 - KEY.len()..].to_vec();
                self.line.truncate(LINE_BYTES_MAX);
                self.end_line(LineEnd::TooLong, tally);
                (self.line, self.is_skipping) = (rest, true);
            }
            if self.is_skipping {
                if String::from_utf8_lossy(&self.line).contains(KEY) {
                    tally.doubt(&self.writer, "has an assertion within a line that is too long");
                }
                // The key may lie in two reads.
                self.line.drain(..self.line.len().saturating_sub(KEY.len()));
            }
        }
    }

    fn end_line(&mut self, end: LineEnd, tally: &mut Tally) {
        let line = std::mem::take(&mut self.line);
        if !self.is_skipping {
            self.lines_read += tally.add_line(&self.writer, &line, end);
        }
    }
}
