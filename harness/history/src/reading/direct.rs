//! Direct reader: reads ordinary entries of JSON and EDN straight from the buffer.
//!
//! It reports no errors. If an entry is wrong, has rare syntax or continues after the buffer, the
//! direct reader consumes nothing of it, and the general reader reads it. Both intern values in the
//! same order. So the values that an abandoned attempt has interned are the first ones that the
//! general reader interns, and all ids are the same as without the attempt.
//!
//! The general reader is several times slower. It gets the first entry, entries of the form
//! `[process type f value]`, lines of logs, deeply nested lists, strings with line ends or rare
//! escapes, EDN's comments, characters and metadata, and JSON's `NaN` and `Infinity`. The example
//! `reading_speed` measures the reading of each layout.

use super::ahead::Block;
use super::assemble::Assembler;
use super::entry::{Entry, Kind, ProcessField, function};
use super::scanner::{Lead, Scanner};
use super::source::Source;
use super::times::TimeField;
use super::{ReadError, log, number, plume, short};
use crate::operations::values::Renumbering;
use crate::{EventKind, Function, NodeId, ValueId, Values};

#[cfg(test)]
mod tests;

/// Syntax of the entries, and of the text between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Layout {
    /// EDN maps.
    Edn,
    /// JSON objects, each alone on its line.
    JsonLines,
    /// JSON objects with white space between them.
    JsonObjects,
    /// JSON objects, each after a comma.
    JsonArray,
    /// Lines of a log.
    Log,
    /// Lines of Plume.
    Plume,
}

/// Adds entries until the next one needs the general reader, or a part is full. `members` is reused
/// memory.
///
/// # Errors
/// If the assembler refuses an entry.
pub(super) fn read_entries(
    source: &mut Source<'_>,
    layout: Layout,
    members: &mut Vec<ValueId>,
    assembler: &mut Assembler,
) -> Result<(), ReadError> {
    if source.is_at_entries() && source.entries.layout == Some(layout) {
        let mut parsed = std::mem::take(&mut source.entries);
        let added = parsed.add_to(assembler, source);
        source.entries = parsed;
        if added.is_err() || assembler.is_part_full() {
            return added.map(drop);
        }
    }
    match layout {
        Layout::Edn => entries::<false>(source, layout, members, assembler),
        _ => entries::<true>(source, layout, members, assembler),
    }
}

fn entries<const JSON: bool>(
    source: &mut Source<'_>,
    layout: Layout,
    members: &mut Vec<ValueId>,
    assembler: &mut Assembler,
) -> Result<(), ReadError> {
    loop {
        let mut scanner = Scanner::<JSON>::new(source.buffered(), members);
        scanner.has_plain_steps = assembler.has_plain_steps;
        let mut entry = Entry::new(source.line());
        if read_entry(&mut scanner, layout, &mut entry, assembler.values()).is_none() {
            return Ok(());
        }
        let Scanner { at, lines, line_began, .. } = scanner;
        source.consume_entry(at, lines, line_began);
        assembler.add(&entry)?;
        if assembler.is_part_full() {
            return Ok(());
        }
    }
}

/// Entries at the start of a block, with a table of values of their own.
#[derive(Default)]
pub(super) struct Entries {
    /// Layout that was assumed; `None` if there are no entries to add.
    layout: Option<Layout>,
    /// Each entry, whose line counts from the end of the one before, and the text up to its end.
    pub(super) all: Vec<(Entry, Extent)>,
    /// Steps of Plume, each with the length of its line.
    pub(super) steps: Vec<(plume::Step, u32)>,
    pub(super) values: Values,
    ids: Renumbering,
}

/// Arguments of [`Source::consume_entry`].
#[derive(Clone, Copy, Default)]
pub(super) struct Extent {
    pub(super) length: u32,
    pub(super) lines: u32,
    pub(super) line_began: u32,
}

impl Entries {
    /// Adds the entries, or those up to the end of a part. Returns their number.
    pub(super) fn add_to(
        &mut self,
        assembler: &mut Assembler,
        source: &mut Source<'_>,
    ) -> Result<u64, ReadError> {
        let (Entries { layout, all, values, ids, .. }, mut count) = (self, 0);
        *layout = None;
        assembler.values().absorb(values, ids);
        for (entry, Extent { length, lines, line_began }) in all {
            entry.line += source.line();
            entry.renumber(ids);
            source.consume_entry(*length as usize, u64::from(*lines), *line_began as usize);
            assembler.add(entry)?;
            count += 1;
            if assembler.is_part_full() {
                break;
            }
        }
        Ok(count)
    }
}

/// Parses the entries at the start of a block, which must be shorter than 4 GiB.
pub(super) fn parse_block(block: &mut Block, layout: Layout, has_plain_steps: bool) {
    block.entries.layout = Some(layout);
    block.entries.all.clear();
    block.entries.values.clear();
    match layout {
        Layout::Log => log::parse_block(block),
        Layout::Plume => plume::parse_block(block),
        Layout::Edn => block_entries::<false>(block, layout, has_plain_steps),
        _ => block_entries::<true>(block, layout, has_plain_steps),
    }
}

fn block_entries<const JSON: bool>(block: &mut Block, layout: Layout, has_plain_steps: bool) {
    let Block { bytes, length, entries: Entries { all, values, .. } } = block;
    let mut members = Vec::new();
    let mut scanner = Scanner::<JSON>::new(bytes, &mut members);
    (scanner.has_final_ids, scanner.has_plain_steps) = (false, has_plain_steps);
    while scanner.at < *length {
        let start = scanner.at;
        (scanner.lines, scanner.may_span_lines) = (0, true);
        // Filled in place, because an entry is large.
        all.resize_with(all.len() + 1, || (Entry::new(0), Extent::default()));
        let Some((entry, extent)) = all.last_mut() else { return };
        if read_entry(&mut scanner, layout, entry, values).is_none() || scanner.at > *length {
            all.pop();
            return;
        }
        extent.length = (scanner.at - start) as u32;
        extent.lines = scanner.lines as u32;
        extent.line_began = scanner.line_began.saturating_sub(start) as u32;
    }
}

/// Fields that are read.
#[derive(Clone, Copy)]
enum Field {
    Process,
    Kind,
    Function,
    Value,
    Key,
    Time,
    Index,
    Node,
    Error,
    ErrorText,
    AnsweredBy,
    Ignored,
}

/// Reads the next entry into `entry`, whose line is that of the scanner's start.
#[inline]
fn read_entry<const JSON: bool>(
    scanner: &mut Scanner<'_, JSON>,
    layout: Layout,
    entry: &mut Entry,
    values: &mut Values,
) -> Option<()> {
    if layout == Layout::JsonArray {
        scanner.expect(b',')?;
    }
    if JSON {
        scanner.expect(b'{')?;
    } else if scanner.token()? != Lead::Map {
        return None;
    }
    entry.line += scanner.lines;
    scanner.may_span_lines = layout != Layout::JsonLines;
    let mut seen = 0_u16;
    while scanner.has_member(b'}', seen == 0)? {
        let field = read_name(scanner)?;
        let bit = 1 << field as u16;
        if matches!(field, Field::Ignored) {
            entry.note_ignored(&scanner.text);
        } else if seen & bit != 0 {
            return None;
        }
        seen |= bit;
        read_field(scanner, field, entry, values)?;
    }
    (scanner.may_span_lines || scanner.is_at_line_end()).then_some(())
}

/// Reads the name of a field.
#[inline(always)]
fn read_name<const JSON: bool>(scanner: &mut Scanner<'_, JSON>) -> Option<Field> {
    // A macro, so that each comparison is one with a constant.
    macro_rules! fields {
        ($($name:literal => $field:ident),*) => {{
            // The first letter leaves at most two names to compare.
            let letter = scanner.peek_name()?;
            $(if letter == $name[0] && scanner.takes_name($name) {
                return Some(Field::$field);
            })*
            scanner.name()?;
            match &*scanner.text {
                $($name => Some(Field::$field),)*
                b"error_text" => Some(Field::ErrorText),
                b"answered_by" => Some(Field::AnsweredBy),
                b"final?" | b"seek-to-beginning?" | b"rebalance-log" => None,
                b"tribunal_history" | b"own_object" => None,
                _ => Some(Field::Ignored),
            }
        }};
    }
    fields!(
        b"process" => Process, b"type" => Kind, b"f" => Function, b"value" => Value,
        b"time" => Time, b"index" => Index, b"key" => Key, b"node" => Node, b"error" => Error
    )
}

/// Reads the value of a field, with the same meaning as in [`super::entry`].
#[inline(always)]
fn read_field<const JSON: bool>(
    scanner: &mut Scanner<'_, JSON>,
    field: Field,
    entry: &mut Entry,
    values: &mut Values,
) -> Option<()> {
    // The most frequent names need no token.
    match field {
        Field::Kind if JSON && scanner.takes(b"\"invoke\"") => {
            entry.kind = Kind::Known(EventKind::Invoke)
        }
        Field::Kind if JSON && scanner.takes(b"\"ok\"") => entry.kind = Kind::Known(EventKind::Ok),
        Field::Function if JSON && scanner.takes(b"\"txn\"") => {
            entry.function = Some(Function::Txn)
        }
        _ => return read_token(scanner, field, entry, values),
    }
    Some(())
}

#[inline(always)]
fn read_token<const JSON: bool>(
    scanner: &mut Scanner<'_, JSON>,
    field: Field,
    entry: &mut Entry,
    values: &mut Values,
) -> Option<()> {
    let first = scanner.token()?;
    // The ids of other entries' values are compared, to pair them or to find what was written.
    let has_plain_steps = scanner.has_plain_steps
        && entry.function == Some(Function::Txn)
        && matches!(entry.process, ProcessField::Number(_));
    match (field, first) {
        (Field::Value, Lead::Vector) if has_plain_steps => {
            entry.value = Some(scanner.steps(values)?)
        }
        (Field::Value, _) => entry.value = Some(scanner.value(first, values, 0)?),
        (Field::Key, _) => entry.key = Some(scanner.value(first, values, 0)?),
        (Field::Process, Lead::Int(number)) => entry.process = ProcessField::Number(number),
        (Field::Process, Lead::Keyword) => {
            entry.process = ProcessField::Keyword(short(scanner.text()?));
        }
        (Field::Process, Lead::String) => {
            entry.process = ProcessField::of_string(scanner.text()?);
        }
        (Field::Process, _) => return None,
        (Field::Kind, Lead::String | Lead::Keyword | Lead::Word) => {
            entry.kind = match &*scanner.text {
                b"invoke" => Kind::Known(EventKind::Invoke),
                b"ok" => Kind::Known(EventKind::Ok),
                _ => Kind::of(scanner.text()?),
            };
        }
        (Field::Function, Lead::String | Lead::Keyword | Lead::Word) => {
            entry.function = Some(match Function::from_bytes(&scanner.text) {
                Some(known) => known,
                None => function(scanner.text()?, values),
            });
        }
        (Field::Time, Lead::Int(number)) => entry.time = Some(TimeField::Whole(number)),
        (Field::Time, Lead::String | Lead::Keyword | Lead::Word) => {
            entry.time = TimeField::parse(scanner.text()?)
        }
        (Field::Index, Lead::Int(number)) => entry.index = Some(number),
        (Field::Index, Lead::String | Lead::Keyword | Lead::Word) => {
            entry.index = number::canonical(scanner.text()?)
        }
        (Field::Node, Lead::String | Lead::Keyword | Lead::Word) => {
            entry.node = match *scanner.text {
                [b'n', digit @ b'1'..=b'9'] => Some(NodeId(u16::from(digit - b'0'))),
                [b'n', b'+' | b'0'..=b'9', ..] => scanner.text()?.parse().ok(),
                // Parsing another name would format an error.
                _ => None,
            };
        }
        (Field::AnsweredBy, Lead::String) => entry.answered_by = scanner.text()?.parse().ok(),
        (Field::ErrorText, Lead::String) => entry.error_text = values.intern_text(scanner.text()?),
        (Field::Error, Lead::Nil) => {}
        (Field::Error, Lead::String | Lead::Keyword | Lead::Word) => {
            entry.error = values.intern_text(scanner.text()?)
        }
        (Field::Error, _) => {
            let mut parts = Values::new();
            let error = scanner.value(first, &mut parts, 0)?;
            entry.error = values.intern_text(&parts.show(error));
        }
        _ => scanner.skip(first, 0)?,
    }
    Some(())
}
