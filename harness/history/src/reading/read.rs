//! Reads a history in any supported format.

use std::io::{self, Read};

use super::assemble::{Assembler, Invocations};
use super::detect::{ZERO_BYTES, detect, spans_lines};
use super::encoding::decode;
use super::json::JsonState;
use super::lexer::Lexer;
use super::log::read_log;
use super::plume::{is_plume, read_plume};
use super::source::{ReadFailure, Source};
use super::stream::{Readers, read_forms};
use super::unpack::{explain, unpack};
use super::{
    Answers, Format, KeysInValues, Notes, PartJudge, ReadError, ReadOptions, Written,
    fill_in_elements, split_keys,
};
use crate::{FaultRecord, History};

/// A history with the reader's observations.
#[derive(Debug)]
pub struct Parsed {
    /// The history.
    pub history: History,
    /// Warnings: an unfinished end that was cut, or entries that lenient reading ignored.
    pub warnings: Vec<String>,
    /// Counters of fields that were filled in and entries that were ignored.
    pub notes: Notes,
    /// Line of each event, from 1.
    pub lines: Vec<u32>,
    /// True if the end of the file is missing.
    pub is_cut: bool,
    /// Faults that the nemesis of another tool's history reports, in order of their start. Empty
    /// for Tribunal's histories, whose faults are in `faults.jsonl`.
    pub faults: Vec<FaultRecord>,
    /// True if the file begins with Tribunal's header `tribunal_history`, even after formatting by
    /// `jq`.
    pub is_ours: bool,
}

/// Reads a history and detects its format. An unfinished end is cut with a warning. Of the meanings
/// that the values of another tool's history may have, it takes the likelier one.
///
/// # Errors
/// If the file cannot be read, has no supported format, is damaged, or contains an invalid entry.
/// The error names the line. With [`ReadOptions::lenient`] an invalid entry is a warning instead.
pub fn read(from: impl Read, options: &ReadOptions) -> Result<Parsed, ReadError> {
    read_as(None, Readers::Both, from, options)
}

/// Reads a history as [`read`] does, but leaves its values as the file has them: keys are split off
/// only with [`ReadOptions::keyed`], and no answer replaces an argument. Also accepts transactions
/// without invocations; see [`Notes::has_only_completions`]. Calls `stop` before each buffer.
///
/// # Errors
/// As [`read`]. If `stop` returns true, [`ReadError::Io`] of the kind [`io::ErrorKind::TimedOut`].
pub fn read_literally(
    mut from: impl Read,
    options: &ReadOptions,
    stop: &dyn Fn() -> bool,
) -> Result<Parsed, ReadError> {
    assemble((&mut from, stop), options, Way { invocations: Invocations::Optional, ..Way::USUAL })
}

/// As [`read_literally`], and shows the history to `judge` whenever it has grown enough. The result
/// lacks the operations that the judge dropped, and the rest of the file if it stopped the reading.
///
/// # Errors
/// As [`read_literally`].
pub fn read_in_parts(
    mut from: impl Read,
    options: &ReadOptions,
    stop: &dyn Fn() -> bool,
    judge: &mut dyn PartJudge,
) -> Result<Parsed, ReadError> {
    let way = Way { invocations: Invocations::Optional, judge: Some(judge), ..Way::USUAL };
    assemble((&mut from, stop), options, way)
}

/// As [`read_literally`], for a model or checker of the user: values are any JSON, and no function
/// has a meaning. Tribunal's own files say in their header whether that is so.
///
/// # Errors
/// As [`read_literally`].
pub fn read_own_object(
    mut from: impl Read,
    options: &ReadOptions,
    stop: &dyn Fn() -> bool,
) -> Result<Parsed, ReadError> {
    assemble((&mut from, stop), options, Way { has_own_object: true, ..Way::USUAL })
}

/// Reads a history that is known to be in JSON lines, as those of runs are.
pub(crate) fn read_ours(
    from: impl Read,
    judge: Option<&mut dyn PartJudge>,
) -> Result<Parsed, ReadError> {
    // A night's history is longer than the usual limit.
    let options = ReadOptions { unpacked_bytes_max: u64::MAX, ..ReadOptions::default() };
    read_by(from, &options, Way { format: Some(Format::JsonLines), judge, ..Way::USUAL })
}

/// Reads a history in this format, or in the detected one.
pub(super) fn read_as(
    format: Option<Format>,
    readers: Readers,
    from: impl Read,
    options: &ReadOptions,
) -> Result<Parsed, ReadError> {
    read_by(from, options, Way { format, readers, ..Way::USUAL })
}

/// As [`read_literally`], with these readers.
#[cfg(test)]
pub(super) fn read_literally_by(
    readers: Readers,
    mut from: &[u8],
    options: &ReadOptions,
) -> Result<Parsed, ReadError> {
    let way = Way { readers, invocations: Invocations::Optional, ..Way::USUAL };
    assemble((&mut from, &|| false), options, way)
}

/// Reads a history, and gives the values of another tool their likelier meaning.
fn read_by(mut from: impl Read, options: &ReadOptions, way: Way<'_>) -> Result<Parsed, ReadError> {
    let mut parsed = assemble((&mut from, &|| false), options, way)?;
    if parsed.is_ours {
        return Ok(parsed);
    }
    let history = &mut parsed.history;
    parsed.notes.keys = KeysInValues::of(history);
    if parsed.notes.keys == KeysInValues::Shown {
        split_keys(history);
    }
    if !parsed.notes.has_other_answers {
        return Ok(parsed);
    }
    fill_in_elements(history);
    if let Some(answers) = Answers::of(history, true)
        && answers.meaning(history).0 == Written::Answer
    {
        answers.replace_arguments(history);
    }
    Ok(parsed)
}

/// Reader that fails as soon as `stop` returns true.
struct Stoppable<'a> {
    bytes: Box<dyn Read + 'a>,
    stop: &'a dyn Fn() -> bool,
}

impl Read for Stoppable<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if (self.stop)() { Err(io::ErrorKind::TimedOut.into()) } else { self.bytes.read(into) }
    }
}

/// Differences between the functions that read a history.
struct Way<'a> {
    /// Format of the file; `None` to detect it.
    format: Option<Format>,
    readers: Readers,
    invocations: Invocations,
    has_own_object: bool,
    judge: Option<&'a mut dyn PartJudge>,
}

impl<'a> Way<'a> {
    const USUAL: Way<'a> = Way {
        format: None,
        readers: Readers::Both,
        invocations: Invocations::Required,
        has_own_object: false,
        judge: None,
    };
}

/// Builds the history of a file's entries. Not generic, so that the decoders are compiled once.
fn assemble(
    (from, stop): (&mut dyn Read, &dyn Fn() -> bool),
    options: &ReadOptions,
    Way { format, readers, invocations, has_own_object, mut judge }: Way<'_>,
) -> Result<Parsed, ReadError> {
    let (bytes, unpacking) = unpack(from, options.unpacked_bytes_max)?;
    // After unpacking, because a few compressed bytes can take long to read.
    let mut source = Source::new(decode(Box::new(Stoppable { bytes, stop }))?);
    source.limit_forms(options.unpacked_bytes_max);
    let begins = begin(&mut source).map_err(begin_error)?;
    let (format, has_lines) = match format {
        Some(format) => (format, true),
        None => match detect(begins)? {
            Some(format) => (format, !spans_lines(begins)),
            None if source.zeros() > 0 => return Err(ReadError::Unknown(ZERO_BYTES)),
            None => {
                return Err(ReadError::Empty {
                    warnings: unpacking.warning().into_iter().collect(),
                });
            }
        },
    };
    let is_plume = is_plume(begins);
    let mut assembler = Assembler::new(*options, Notes::new(format, unpacking.packing));
    assembler.invocations = invocations;
    assembler.part_end = judge.as_ref().map_or(usize::MAX, |judge| judge.first_length());
    assembler.has_plain_steps =
        !options.keyed && judge.as_ref().is_some_and(|it| it.judges_isolation());
    assembler.history.test.own.object = has_own_object && format != Format::Log;
    #[cfg(test)]
    if let Readers::Divided(division) = readers {
        source.division = Some(division);
    }
    match format {
        Format::JsonLines | Format::JsonArray => {
            let lexer = Lexer::Json(JsonState::new(has_lines && format == Format::JsonLines));
            read_forms(&mut source, lexer, readers, &mut assembler, &mut judge)?;
        }
        Format::Edn => read_forms(&mut source, Lexer::Edn, readers, &mut assembler, &mut judge)?,
        Format::Log if is_plume => read_plume(&mut source, &mut assembler, &mut judge)?,
        Format::Log => read_log(&mut source, &mut assembler, &mut judge)?,
    }
    if source.zeros() > 0 {
        assembler.cut(format!("it ends in {} zero bytes, which were ignored", source.zeros()));
    }
    if let Some(warning) = unpacking.warning() {
        assembler.cut(warning);
    }
    assembler.finish()
}

/// Skips white space at the start of the file and returns the bytes that follow.
fn begin<'s>(source: &'s mut Source<'_>) -> Result<&'s [u8], ReadFailure> {
    let ahead = source.lookahead()?;
    if !ahead.contains(&b'\n') && ahead.contains(&b'\r') {
        source.end_lines_at_returns();
    }
    source.take_while(None, |byte| byte.is_ascii_whitespace())?;
    source.lookahead()
}

/// Converts a failure of [`begin`] to an error for the user.
fn begin_error(failure: ReadFailure) -> ReadError {
    match failure {
        ReadFailure::Io(error) => explain(error),
        ReadFailure::Bad(..) => ReadError::Unknown(ZERO_BYTES),
        ReadFailure::Ended => ReadError::Empty { warnings: Vec::new() },
    }
}
