//! Reads entries in EDN and JSON, one after another or in one list.

use super::assemble::Assembler;
use super::direct;
use super::entry::{entry, tuple};
use super::forms::Forms;
use super::lexer::{Lexer, Token};
use super::source::{ReadFailure, Source};
use super::unpack::explain;
use super::{PartJudge, ReadError};

/// Position in relation to the list of entries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StreamPosition {
    /// Before the first entry.
    Start,
    /// Between entries that are not in a list.
    Bare,
    /// In a list with this closing bracket.
    List(u8),
    /// After the list.
    After,
}

/// Result of reading the next entry.
enum Step {
    Read,
    Over,
}

/// State while reading a file.
struct Progress {
    place: StreamPosition,
    /// True until the first entry is read. Only the first entry can be Tribunal's header.
    is_first: bool,
}

/// Readers that may read an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Readers {
    /// The direct reader, and the general one for the entries that it leaves.
    Both,
    /// As `Both`, with other limits for reading ahead.
    #[cfg(test)]
    Divided(super::ahead::Division),
    /// Only the general reader, which is the oracle of the direct one.
    #[cfg(test)]
    General,
}

impl Readers {
    const fn has_direct(self) -> bool {
        match self {
            #[cfg(test)]
            Readers::General => false,
            _ => true,
        }
    }
}

/// Reads all entries of a source.
pub(super) fn read_forms<'a>(
    source: &mut Source<'a>,
    lexer: Lexer,
    readers: Readers,
    assembler: &mut Assembler,
    judge: &mut Option<&mut dyn PartJudge>,
) -> Result<(), ReadError> {
    let mut forms = Forms::new(std::mem::replace(source, Source::empty()), lexer);
    let mut progress = Progress { place: StreamPosition::Start, is_first: true };
    let mut members = Vec::new();
    let result = loop {
        let is_between = !progress.is_first && progress.place != StreamPosition::After;
        forms.has_own_object = assembler.history.has_own_object();
        let is_direct = is_between && readers.has_direct() && !forms.has_own_object;
        if let Some(layout) = forms.lexer.layout().filter(|_| is_direct) {
            forms.source.read_ahead(layout, assembler.has_plain_steps);
            direct::read_entries(&mut forms.source, layout, &mut members, assembler)?;
        }
        if !assembler.goes_on(judge) {
            break Ok(());
        }
        let stepped = match forms.source.next_block() {
            Ok(true) => continue,
            Ok(false) => step(&mut forms, &mut progress, assembler),
            Err(failure) => Err(failure),
        };
        match stepped {
            Ok(Ok(Step::Read)) => {}
            Ok(Ok(Step::Over)) => break Ok(()),
            Ok(Err(refused)) => break Err(refused),
            Err(failure) => {
                let is_over = recover(&mut forms, failure, assembler)?;
                if is_over {
                    break Ok(());
                }
                find_next_entry(&mut forms, progress.place)?;
            }
        }
    };
    *source = forms.source;
    result
}

/// Reads the next entry, or the start or end of the list.
fn step(
    forms: &mut Forms<'_>,
    progress: &mut Progress,
    assembler: &mut Assembler,
) -> Result<Result<Step, ReadError>, ReadFailure> {
    forms.source.end_form();
    let mut token = forms.token()?;
    let mut tuple_of = None;
    while let Token::Open { is_map: false, closes } = token
        && progress.place != StreamPosition::After
    {
        let mark = forms.source.marked();
        let first = forms.token()?;
        if matches!(first, Token::Int(_) | Token::Text(_)) {
            forms.source.restore_mark(mark);
            tuple_of = Some((first, closes));
            break;
        } else if progress.place == StreamPosition::Start {
            progress.place = StreamPosition::List(closes);
            token = first;
        } else {
            forms.source.restore_mark(mark);
            break;
        }
    }
    match (token, progress.place) {
        (Token::End, StreamPosition::List(_)) => return Err(ReadFailure::Ended),
        (Token::End, _) => return Ok(Ok(Step::Over)),
        (_, StreamPosition::After) => {
            return Err(forms.source.bad("unexpected data after the end of the history"));
        }
        (Token::Open { is_map: true, .. }, _) => {}
        (Token::Open { .. }, _) if tuple_of.is_some() => {}
        (Token::Close(byte), StreamPosition::List(closes)) if byte == closes => {
            progress.place = StreamPosition::After;
            return Ok(Ok(Step::Read));
        }
        (Token::Close(_), _) => return Err(forms.source.bad("unexpected closing bracket")),
        _ => return Err(forms.source.bad("expected an entry in braces")),
    }
    forms.source.begin_form();
    let entry = match tuple_of {
        Some(begun) => tuple(forms, assembler.values(), begun)?,
        None => entry(forms, assembler.values())?,
    };
    forms.source.end_form();
    if progress.place == StreamPosition::Start {
        progress.place = StreamPosition::Bare;
    }
    if std::mem::replace(&mut progress.is_first, false)
        && let Some(version) = entry.version.filter(|_| matches!(forms.lexer, Lexer::Json(_)))
    {
        return Ok(match u64::try_from(version) {
            Ok(crate::jsonl::VERSION) => {
                assembler.mark_as_ours();
                assembler.history.test.own.object = entry.has_own_object;
                Ok(Step::Read)
            }
            other => Err(ReadError::Version(other.unwrap_or(0))),
        });
    }
    if forms.lexer.has_lines() {
        end_of_line(forms)?;
    }
    Ok(assembler.add(&entry).map(|()| Step::Read))
}

/// Returns an error if further data follows an object on its line.
fn end_of_line(forms: &mut Forms<'_>) -> Result<(), ReadFailure> {
    forms.source.take_while(None, |byte| matches!(byte, b' ' | b'\t' | b'\r'))?;
    match forms.source.peek()? {
        None | Some(b'\n') => Ok(()),
        Some(_) => {
            forms.source.mark();
            Err(forms.source.bad("unexpected data after the object"))
        }
    }
}

/// Handles a failure. Returns true if the end of the file is missing, false if reading can
/// continue.
fn recover(
    forms: &mut Forms<'_>,
    failure: ReadFailure,
    assembler: &mut Assembler,
) -> Result<bool, ReadError> {
    // An error at the last byte may only mean that the rest of the file is missing.
    let is_cut = match &failure {
        ReadFailure::Io(_) => false,
        ReadFailure::Ended => true,
        ReadFailure::Bad(..) => forms.source.is_within_form() && at_end(forms)?,
    };
    match failure {
        ReadFailure::Io(error) => Err(explain(error)),
        ReadFailure::Ended if !forms.source.is_within_form() => {
            assembler.cut("the end of the list of entries is missing".into());
            Ok(true)
        }
        _ if is_cut && assembler.has_begun() => {
            let line = forms.source.form_line();
            let rest = match forms.source.line() > line + 1 {
                true => ", with all lines after it; if the file is whole, close that entry",
                false => "",
            };
            assembler.cut(format!("line {line} is unfinished and was cut{rest}"));
            Ok(true)
        }
        ReadFailure::Ended => Err(ReadError::Line {
            line: forms.source.form_line(),
            column: None,
            reason: "the file ends within its first entry".into(),
        }),
        ReadFailure::Bad(wrong) => {
            assembler.reject(wrong.mark.line, Some(wrong.mark.column), &wrong.reason)?;
            Ok(false)
        }
    }
}

fn at_end(forms: &mut Forms<'_>) -> Result<bool, ReadError> {
    match forms.source.peek() {
        Ok(next) => Ok(next.is_none()),
        Err(ReadFailure::Io(error)) => Err(explain(error)),
        Err(ReadFailure::Ended | ReadFailure::Bad(..)) => Ok(false),
    }
}

/// Skips to the next line that begins like an entry.
fn find_next_entry(forms: &mut Forms<'_>, place: StreamPosition) -> Result<(), ReadError> {
    let mut search = || {
        loop {
            forms.source.skip_line()?;
            let is_blank = |byte| matches!(byte, b' ' | b'\t' | b'\r' | b',' | b'[' | b'(');
            forms.source.take_while(None, is_blank)?;
            if matches!(forms.source.peek()?, None | Some(b'{' | b'#')) {
                return Ok(());
            }
        }
    };
    match search() {
        Ok(()) => {}
        Err(ReadFailure::Io(error)) => return Err(explain(error)),
        // Only zero bytes in the middle of the text cause such a failure. They belong to the entry
        // that is being skipped, so the search ends after them.
        Err(ReadFailure::Ended | ReadFailure::Bad(..)) => {}
    }
    forms.lexer.reset(matches!(place, StreamPosition::List(_)));
    Ok(())
}
