//! Reads logs whose lines contain operations: `INFO  jepsen.util - 3 :invoke :cas [1 2]`.
//!
//! An operation consists of process, type and function, then a value and possibly an error, as
//! Jepsen prints them to `jepsen.log` and `history.txt`. Text before the process is ignored. Lines
//! without an operation are counted and skipped.

use std::cell::LazyCell;

use super::ahead::Block;
use super::assemble::Assembler;
use super::direct::{Entries, Extent, Layout};
use super::entry::{Entry, Kind, ProcessField, function};
use super::forms::Forms;
use super::lexer::{Lexer, TextKind, Token};
use super::lines::{LineReader, each_line};
use super::source::{ReadFailure, Source};
use super::{PartJudge, ReadError, short};
use crate::{EventKind, ValueId, Values};

/// Maximum number of bytes to keep of a nemesis value.
const NEMESIS_BYTES_MAX: usize = 400;

/// Names of the logger for operations in current and older versions of Jepsen.
const LOGGERS: [&[u8]; 2] = [b"jepsen.print", b"jepsen.util"];

/// Reads all operations of a log.
pub(super) fn read_log(
    source: &mut Source<'_>,
    assembler: &mut Assembler,
    judge: &mut Option<&mut dyn PartJudge>,
) -> Result<(), ReadError> {
    let mut log = Log { parts: Forms::new(Source::empty(), Lexer::Edn), has_operations: false };
    each_line(source, assembler, judge, &mut log)?;
    if log.has_operations {
        return Ok(());
    }
    Err(ReadError::Unknown("no line contains an operation; give JSON, EDN or a log of Jepsen"))
}

struct Log {
    parts: Forms<'static>,
    has_operations: bool,
}

impl LineReader for Log {
    const LAYOUT: Layout = Layout::Log;

    fn read(&mut self, line: &[u8], number: u64, to: &mut Assembler) -> Result<(), ReadError> {
        let mended = with_plain_spaces(line);
        let Some(found) = find_operation(mended.as_deref().unwrap_or(line)) else {
            to.notes.other_lines += 1;
            return Ok(());
        };
        self.has_operations = true;
        let entry = operation(&mut self.parts, &found, number, to.values())?;
        to.add(&entry)
    }

    fn take(
        &mut self,
        parsed: &mut Entries,
        source: &mut Source<'_>,
        to: &mut Assembler,
    ) -> Result<(), ReadError> {
        let first = source.line();
        let added = parsed.add_to(to, source)?;
        to.notes.other_lines += source.line() - first - added;
        self.has_operations |= added > 0;
        Ok(())
    }
}

/// Parses the operations at the start of a block.
pub(super) fn parse_block(Block { bytes, length, entries }: &mut Block) {
    let (mut parts, mut extent) = (Forms::new(Source::empty(), Lexer::Edn), Extent::default());
    for line in bytes[..*length].split_inclusive(|byte| *byte == b'\n') {
        let length = extent.length + line.len() as u32;
        extent = Extent { length, lines: extent.lines + 1, line_began: length };
        if with_plain_spaces(line).is_some() {
            return;
        }
        let Some(found) = line.strip_suffix(b"\n").and_then(find_operation) else { continue };
        // Ids order the members of sets and maps, and those of a block are not final.
        if found.rest.contains(&b'{') && !is_keyword(found.process) {
            return;
        }
        match operation(&mut parts, &found, u64::from(extent.lines) - 1, &mut entries.values) {
            Ok(entry) if entry.invalid.is_none() => {
                entries.all.push((entry, std::mem::take(&mut extent)));
            }
            _ => return,
        }
    }
}

/// The line with spaces for the no-break spaces before its first string; `None` if it has none.
fn with_plain_spaces(line: &[u8]) -> Option<Vec<u8>> {
    let text = str::from_utf8(line).ok().filter(|it| !it.is_ascii())?;
    let (words, rest) = text.split_at(text.find('"').unwrap_or(text.len()));
    let mended = words.replace(super::edn::NO_BREAK_SPACE, " ");
    (mended != words).then(|| (mended + rest).into_bytes())
}

/// Parts of a log line that contains an operation.
struct OperationLine<'a> {
    process: &'a [u8],
    kind: &'a [u8],
    function: &'a [u8],
    /// Rest of the line: value and error.
    rest: &'a [u8],
    /// Column at which `rest` begins, from 1.
    column: u64,
}

/// Searches a log line for an operation.
fn find_operation(line: &[u8]) -> Option<OperationLine<'_>> {
    let is_logged = |logger: &[u8]| line.windows(logger.len()).any(|window| window == logger);
    let is_from_jepsen = LazyCell::new(|| LOGGERS.into_iter().any(is_logged));
    let mut words = words(line).peekable();
    let mut before: Option<&[u8]> = None;
    while let Some((_, word)) = words.next() {
        let is_known = matches!(word, b":invoke" | b":ok" | b":fail" | b":info");
        if let (Some(process), Some((at, function))) = (before, words.peek())
            && is_process(process)
            && is_keyword(word)
            && is_keyword(function)
            && (is_known || *is_from_jepsen)
        {
            let end = at + function.len();
            let rest = &line[end..];
            return Some(OperationLine {
                process,
                kind: word,
                function,
                rest,
                column: end as u64 + 1,
            });
        }
        before = Some(word);
    }
    None
}

/// The words of a line, each with its position in the line.
fn words(line: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let mut at = 0;
    std::iter::from_fn(move || {
        let began = at + line[at..].iter().position(|byte| !byte.is_ascii_whitespace())?;
        let length = line[began..].iter().position(u8::is_ascii_whitespace);
        at = length.map_or(line.len(), |length| began + length);
        Some((began, &line[began..at]))
    })
}

fn is_keyword(word: &[u8]) -> bool {
    word.len() > 1 && word[0] == b':'
}

fn is_process(word: &[u8]) -> bool {
    is_keyword(word) || (!word.is_empty() && word.iter().all(u8::is_ascii_digit))
}

/// Builds the entry of a line.
fn operation(
    parts: &mut Forms<'_>,
    found: &OperationLine<'_>,
    line: u64,
    values: &mut Values,
) -> Result<Entry, ReadError> {
    let process = text(found.process, line)?;
    let process = match process.strip_prefix(':') {
        // The value of a nemesis entry is only displayed, so invalid UTF-8 is allowed.
        Some(name) => {
            let (process, shown) = (ProcessField::Keyword(short(name)), found.rest.trim_ascii());
            let shown = String::from_utf8_lossy(&shown[..shown.len().min(NEMESIS_BYTES_MAX)]);
            let value = Some(values.intern_text(&shown));
            let function = Some(function(text(found.function, line)?, values));
            return Ok(Entry { process, function, value, ..Entry::new(line) });
        }
        None => ProcessField::Number(process.parse().unwrap_or(i64::MAX)),
    };
    let kind = Kind::of(text(found.kind, line)?);
    let function = Some(function(text(found.function, line)?, values));
    let is_result = !matches!(kind, Kind::Known(EventKind::Invoke));
    let mut entry = Entry { process, kind, function, ..Entry::new(line) };
    entry.value = plain_value(found.rest.trim_ascii());
    if entry.value.is_some() {
        return Ok(entry);
    }
    parts.source.begin(found.rest, line, found.column);
    read_tail(parts, found, is_result, &mut entry, values).map_err(|failure| match failure {
        ReadFailure::Io(error) => ReadError::Io(error),
        ReadFailure::Ended => {
            ReadError::Line { line, column: None, reason: "the value is incomplete".into() }
        }
        ReadFailure::Bad(wrong) => {
            ReadError::Line { line, column: Some(wrong.mark.column), reason: wrong.reason.into() }
        }
    })?;
    Ok(entry)
}

/// Value of `nil` or of a small integer. Most lines end with one, and need no lexer.
fn plain_value(word: &[u8]) -> Option<ValueId> {
    match word {
        b"nil" => Some(ValueId::NIL),
        b"0" | [b'1'..=b'9', ..] => ValueId::small(str::from_utf8(word).ok()?.parse().ok()?),
        _ => None,
    }
}

/// Reads value and error. In a `fail` or `info`, a keyword in place of the value is the error.
fn read_tail(
    parts: &mut Forms<'_>,
    found: &OperationLine<'_>,
    is_result: bool,
    entry: &mut Entry,
    values: &mut Values,
) -> Result<(), ReadFailure> {
    match parts.token()? {
        Token::End => return Ok(()),
        Token::Text(TextKind::Keyword)
            if is_result && !matches!(entry.kind, Kind::Known(EventKind::Ok)) =>
        {
            entry.error = values.intern_text(&parts.text);
        }
        first => {
            let value = parts.value(first, values)?;
            entry.invalid = parts.invalid.take();
            entry.value = entry.invalid.is_none().then_some(value);
        }
    }
    parts.source.take_while(None, |byte| byte.is_ascii_whitespace())?;
    let taken = (parts.source.here().column - found.column) as usize;
    let left = found.rest.get(taken..).unwrap_or_default().trim_ascii_end();
    if left.is_empty() {
        return Ok(());
    }
    if !is_result {
        parts.source.mark();
        return Err(parts.source.bad("unexpected data after the value"));
    }
    let left = String::from_utf8_lossy(left);
    entry.error = values.intern_text(left.trim_start_matches(':'));
    Ok(())
}

fn text(word: &[u8], line: u64) -> Result<&str, ReadError> {
    std::str::from_utf8(word).map_err(|_| ReadError::Line {
        line,
        column: None,
        reason: "this is not UTF-8 text; save the file as UTF-8".into(),
    })
}
