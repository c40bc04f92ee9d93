//! Byte stream with lookahead, which counts lines and columns.

use std::borrow::Cow;
use std::io::{self, Read};
use std::mem::take;

use super::ahead::{Ahead, Block, Division};
use super::direct::{Entries, Layout};

/// Maximum size of an entry, 256 MiB, to limit memory. A set of ten million numbers fits.
pub const FORM_BYTES_MAX: usize = 1 << 28;

/// Size of the buffer, which is also the number of bytes for format detection.
const BUFFER_BYTES: usize = 1 << 16;

/// Size of the buffer until a file fills it. Clearing a whole buffer would take longer than reading
/// a short history.
const FIRST_BUFFER_BYTES: usize = 1 << 13;

/// Position in the file, for error messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FilePosition {
    pub(super) line: u64,
    pub(super) column: u64,
    offset: u64,
}

/// Reason why a token, form or line could not be read.
#[derive(Debug)]
pub(super) enum ReadFailure {
    /// The file cannot be read.
    Io(io::Error),
    /// The input ends within a form.
    Ended,
    /// The input is invalid.
    Bad(Box<SyntaxProblem>),
}

/// A syntax error and its position.
#[derive(Debug)]
pub(super) struct SyntaxProblem {
    pub(super) mark: FilePosition,
    pub(super) reason: Cow<'static, str>,
}

impl ReadFailure {
    fn bad(mark: FilePosition, reason: impl Into<Cow<'static, str>>) -> ReadFailure {
        ReadFailure::Bad(Box::new(SyntaxProblem { mark, reason: reason.into() }))
    }
}

impl From<io::Error> for ReadFailure {
    fn from(error: io::Error) -> ReadFailure {
        ReadFailure::Io(error)
    }
}

/// A byte stream with one buffer of lookahead.
pub(super) struct Source<'a> {
    from: Box<dyn Read + 'a>,
    buffer: Vec<u8>,
    at: usize,
    end: usize,
    /// Offset of the buffer's first byte in the file.
    base: u64,
    line: u64,
    line_began: u64,
    has_ended: bool,
    /// Start of the last token.
    mark: FilePosition,
    /// Start of the current form, whose length is limited by `form_max`.
    form: Option<FilePosition>,
    /// Maximum size in bytes of a form, and of a token.
    form_max: usize,
    /// True if a carriage return alone ends a line, as on old Macs.
    has_returns: bool,
    /// Number of zero bytes at the end of the data so far. They are not returned yet, because a
    /// file may end in zeros if its machine lost power while writing.
    zeros: u64,
    /// Limits for reading ahead; `None` once that was tried.
    pub(super) division: Option<Division>,
    /// Next blocks of the file, which take the place of the buffer in turn.
    ahead: Option<Ahead>,
    /// Entries at the start of the buffer, if another thread has parsed them.
    pub(super) entries: Entries,
}

impl<'a> Source<'a> {
    /// Creates a stream from a reader.
    pub(super) fn new(from: Box<dyn Read + 'a>) -> Source<'a> {
        Source::with_buffer(from, vec![0; FIRST_BUFFER_BYTES])
    }

    fn with_buffer(from: Box<dyn Read + 'a>, buffer: Vec<u8>) -> Source<'a> {
        Source {
            from,
            buffer,
            at: 0,
            end: 0,
            base: 0,
            line: 1,
            line_began: 0,
            has_ended: false,
            mark: FilePosition { line: 1, column: 1, offset: 0 },
            form: None,
            form_max: FORM_BYTES_MAX,
            has_returns: false,
            zeros: 0,
            division: Some(Division::USUAL),
            ahead: None,
            entries: Entries::default(),
        }
    }

    /// Limits forms to `count` bytes, if that is less than [`FORM_BYTES_MAX`].
    pub(super) fn limit_forms(&mut self, count: u64) {
        self.form_max = usize::try_from(count).unwrap_or(FORM_BYTES_MAX).min(FORM_BYTES_MAX);
    }

    /// Maximum size of a form in bytes.
    pub(super) const fn form_max(&self) -> usize {
        self.form_max
    }

    /// Treats every carriage return from here on as a line end.
    pub(super) fn end_lines_at_returns(&mut self) {
        self.has_returns = true;
        end_lines(&mut self.buffer[self.at..self.end]);
    }

    /// Creates an empty stream. [`Source::begin`] sets its bytes.
    pub(super) fn empty() -> Source<'a> {
        Source { has_ended: true, ..Source::with_buffer(Box::new(io::empty()), Vec::new()) }
    }

    /// Replaces the content with these bytes, which have the given position in a file.
    pub(super) fn begin(&mut self, bytes: &[u8], line: u64, column: u64) {
        self.buffer.clear();
        self.buffer.extend_from_slice(bytes);
        self.at = 0;
        self.end = bytes.len();
        self.base = column - 1;
        self.line = line;
        self.line_began = 0;
        self.form = None;
    }

    /// Line of the next byte, from 1.
    pub(super) const fn line(&self) -> u64 {
        self.line
    }

    const fn offset(&self) -> u64 {
        self.base + self.at as u64
    }

    /// Position of the next byte.
    pub(super) const fn here(&self) -> FilePosition {
        let offset = self.offset();
        // An entry may end with its line feed, which then has the column 0 of the next line.
        FilePosition { line: self.line, column: offset + 1 - self.line_began, offset }
    }

    /// Marks this position as the start of a token.
    pub(super) const fn mark(&mut self) -> FilePosition {
        self.mark = self.here();
        self.mark
    }

    /// Start of the last token.
    pub(super) const fn marked(&self) -> FilePosition {
        self.mark
    }

    /// Sets the mark back to an earlier token, so that errors name its position.
    pub(super) const fn restore_mark(&mut self, mark: FilePosition) {
        self.mark = mark;
    }

    /// Starts a form at the last mark. Its length is limited until [`Source::end_form`].
    pub(super) const fn begin_form(&mut self) {
        self.form = Some(self.mark);
    }

    /// Ends the form, and with it the limit of [`Source::begin_form`].
    pub(super) const fn end_form(&mut self) {
        self.form = None;
    }

    /// Line of the last mark.
    pub(super) const fn mark_line(&self) -> u64 {
        self.mark.line
    }

    /// Returns true between [`Source::begin_form`] and [`Source::end_form`].
    pub(super) const fn is_within_form(&self) -> bool {
        self.form.is_some()
    }

    /// Line on which the current form began; outside of a form, line of the last mark.
    pub(super) fn form_line(&self) -> u64 {
        self.form.unwrap_or(self.mark).line
    }

    /// Creates an error at the last mark.
    pub(super) fn bad(&self, reason: impl Into<Cow<'static, str>>) -> ReadFailure {
        ReadFailure::bad(self.mark, reason)
    }

    /// Creates a problem at the last mark that is an error only if the value is needed.
    pub(super) fn problem_at_mark(
        &self,
        reason: impl Into<Cow<'static, str>>,
    ) -> Box<SyntaxProblem> {
        Box::new(SyntaxProblem { mark: self.mark, reason: reason.into() })
    }

    /// Returns an error if the current form exceeds the size limit.
    pub(super) fn check_length(&self, what: &str) -> Result<(), ReadFailure> {
        let Some(form) = self.form else { return Ok(()) };
        if self.offset() - form.offset <= self.form_max as u64 {
            return Ok(());
        }
        let reason =
            format!("{what} is longer than {} bytes; this is not a history", self.form_max);
        Err(ReadFailure::bad(form, reason))
    }

    /// Returns the next byte without consuming it.
    #[inline]
    pub(super) fn peek(&mut self) -> Result<Option<u8>, ReadFailure> {
        if self.at < self.end {
            return Ok(Some(self.buffer[self.at]));
        }
        Ok(self.chunk()?.first().copied())
    }

    /// Consumes the next byte, which the caller has seen with [`Source::peek`].
    #[inline]
    pub(super) fn bump(&mut self) {
        let byte = self.buffer[self.at];
        self.at += 1;
        if byte == b'\n' {
            self.line += 1;
            self.line_began = self.offset();
        }
    }

    /// Returns the buffered bytes and refills an empty buffer. Returns no bytes only at the end of
    /// the input.
    pub(super) fn chunk(&mut self) -> Result<&[u8], ReadFailure> {
        if self.at == self.end && !self.has_ended {
            self.base += self.end as u64;
            (self.at, self.end) = (0, 0);
            self.fill(1)?;
        }
        Ok(&self.buffer[self.at..self.end])
    }

    /// Lets other threads parse the rest of a long file, whose entries have this layout.
    pub(super) fn read_ahead(&mut self, layout: Layout, has_plain_steps: bool) {
        let offset = self.offset();
        let Some(division) = self.division.take_if(|it| offset >= it.after_bytes) else { return };
        if !self.has_returns && self.form_max >= 2 * division.block_bytes {
            self.ahead = Ahead::start(layout, has_plain_steps, division);
        }
    }

    /// Whether [`Source::entries`] begin at the next byte.
    pub(super) const fn is_at_entries(&self) -> bool {
        self.at == 0 && self.end > 0
    }

    /// Takes the next block and returns true, if the buffer is used up.
    pub(super) fn next_block(&mut self) -> Result<bool, ReadFailure> {
        let is_due = self.ahead.is_some() && self.at == self.end;
        Ok(is_due && !self.chunk()?.is_empty())
    }

    /// Returns the buffered bytes without reading. Returns no bytes if a form among them could
    /// exceed the size limit.
    #[inline]
    pub(super) fn buffered(&self) -> &[u8] {
        if self.end - self.at > self.form_max { &[] } else { &self.buffer[self.at..self.end] }
    }

    /// Consumes `length` of the [`Source::buffered`] bytes, and marks the last one, which closes an
    /// entry. They contain `lines` line feeds, the last one before position `line_began`.
    #[inline]
    pub(super) const fn consume_entry(&mut self, length: usize, lines: u64, line_began: usize) {
        if lines > 0 {
            self.line += lines;
            self.line_began = self.offset() + line_began as u64;
        }
        self.at += length - 1;
        self.mark();
        self.at += 1;
    }

    /// Fills the buffer and returns its unread bytes.
    pub(super) fn lookahead(&mut self) -> Result<&[u8], ReadFailure> {
        self.buffer.copy_within(self.at..self.end, 0);
        self.base += self.at as u64;
        self.end -= self.at;
        self.at = 0;
        self.fill(BUFFER_BYTES)?;
        Ok(&self.buffer[self.at..self.end])
    }

    /// Reads until the buffer contains at least `wanted` bytes, or the input ends.
    fn fill(&mut self, wanted: usize) -> Result<(), ReadFailure> {
        // Bytes that filled the first buffer. They are accepted together with the next ones, so
        // that format detection sees a binary file even if a zero byte lies at this boundary.
        let mut held = 0;
        while self.end < wanted && !self.has_ended {
            if let Some(ahead) = &mut self.ahead {
                assert_eq!(self.end, 0, "invariant: only the start of a file needs a lookahead");
                let (bytes, entries) = (take(&mut self.buffer), take(&mut self.entries));
                let block = ahead.next(&mut self.from, Block { bytes, length: 0, entries })?;
                (self.buffer, self.entries) = (block.bytes, block.entries);
                self.has_ended = block.length == 0;
                self.accept(block.length)?;
                continue;
            }
            let (from, size) = (self.end + held, self.buffer.len());
            match self.from.read(&mut self.buffer[from..]) {
                Ok(count) if from + count == size && size < BUFFER_BYTES => {
                    held = count;
                    self.buffer.resize(BUFFER_BYTES, 0);
                }
                Ok(count) => {
                    self.has_ended = count == 0;
                    self.accept(take(&mut held) + count)?;
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Processes `count` new bytes: converts line ends, and withholds zeros at the end.
    fn accept(&mut self, count: usize) -> Result<(), ReadFailure> {
        let bytes = &mut self.buffer[self.end..self.end + count];
        if self.has_returns {
            end_lines(bytes);
        }
        let zeros = bytes.iter().rev().take_while(|byte| **byte == 0).count();
        if self.zeros > 0 && zeros < count {
            let line = self.line
                + self.buffer[self.at..self.end].iter().filter(|it| **it == b'\n').count() as u64;
            let mark = FilePosition { line, column: 1, offset: self.base + self.end as u64 };
            // Keep the new bytes, so that a lenient reader continues after the zeros.
            self.zeros = zeros as u64;
            self.end += count - zeros;
            return Err(ReadFailure::bad(mark, "zero bytes in the middle of the text"));
        }
        self.zeros += zeros as u64;
        if self.zeros > self.form_max as u64 {
            return Err(self.bad("the rest of the file consists of zero bytes"));
        }
        self.end += count - zeros;
        Ok(())
    }

    /// Number of zero bytes at the end of the input.
    pub(super) const fn zeros(&self) -> u64 {
        self.zeros
    }

    /// Consumes bytes while `wanted` returns true, and appends them to `out` if given. Counts
    /// lines.
    pub(super) fn take_while(
        &mut self,
        out: Option<&mut Vec<u8>>,
        wanted: impl Fn(u8) -> bool,
    ) -> Result<(), ReadFailure> {
        let (mut out, form_max) = (out, self.form_max);
        loop {
            let chunk = self.chunk()?;
            let length = chunk.iter().position(|byte| !wanted(*byte)).unwrap_or(chunk.len());
            let (all, taken) = (length == chunk.len(), &chunk[..length]);
            if length == 0 {
                return Ok(());
            }
            if let Some(out) = out.as_deref_mut() {
                out.extend_from_slice(taken);
                if out.len() > form_max {
                    let reason = format!("a token is longer than {form_max} bytes");
                    return Err(self.bad(reason));
                }
            }
            let last_line_end = taken.iter().rposition(|byte| *byte == b'\n');
            if let Some(last) = last_line_end {
                self.line += taken.iter().filter(|byte| **byte == b'\n').count() as u64;
                self.line_began = self.offset() + last as u64 + 1;
            }
            self.at += length;
            if !all {
                return Ok(());
            }
            self.check_length("an entry")?;
        }
    }

    /// Skips the rest of the line including its end.
    pub(super) fn skip_line(&mut self) -> Result<(), ReadFailure> {
        self.form = None;
        self.take_while(None, |byte| byte != b'\n')?;
        if self.peek()?.is_some() {
            self.bump();
        }
        Ok(())
    }
}

/// Replaces each carriage return with a line feed.
fn end_lines(bytes: &mut [u8]) {
    for byte in bytes.iter_mut().filter(|byte| **byte == b'\r') {
        *byte = b'\n';
    }
}
