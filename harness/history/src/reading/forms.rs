//! Builds interned values from tokens.
//!
//! Lists, vectors, sets and arrays become lists. Maps and objects become lists of pairs. All other
//! values except integers and nil become text. Members of sets and maps are sorted by their ids, so
//! that equal sets or maps get equal ids, whatever the order of their members in the file. The
//! parser does not recurse: it keeps open lists on its own stack, at most [`DEPTH_MAX`] deep.

use super::edn::PRINTED_OBJECT;
use super::lexer::{Lexer, TextKind, Token};
use super::source::{ReadFailure, Source, SyntaxProblem};
use super::{number, text};
use crate::{Value, ValueId, Values};

/// Maximum depth of nested lists in a value. Deeper values could not be written to a file and read
/// again.
pub(super) const DEPTH_MAX: usize = 64;

/// Parser that reads values from a source.
pub(super) struct Forms<'a> {
    pub(super) source: Source<'a>,
    pub(super) lexer: Lexer,
    /// Text of the last token.
    pub(super) text: String,
    /// Whether maps, truth values and numbers become those of [`Value::from_json`].
    pub(super) has_own_object: bool,
    /// Members of the open lists.
    members: Vec<ValueId>,
    frames: Vec<Frame>,
    /// Closing brackets of the forms that are being skipped.
    skipped: Vec<u8>,
    /// First invalid part of the last value. The value contains nil in place of each invalid part.
    pub(super) invalid: Option<Box<SyntaxProblem>>,
}

/// Largest number of nested objects that are read by recursion. Deeper ones are skipped like lists.
const OBJECTS_MAX: u32 = 64;

/// An open list or map.
#[derive(Clone, Copy)]
struct Frame {
    closes: u8,
    is_map: bool,
    /// Position of the first member in `members`.
    began: usize,
}

impl<'a> Forms<'a> {
    /// Creates a parser for a source.
    pub(super) const fn new(source: Source<'a>, lexer: Lexer) -> Forms<'a> {
        Forms {
            source,
            lexer,
            text: String::new(),
            has_own_object: false,
            members: Vec::new(),
            frames: Vec::new(),
            skipped: Vec::new(),
            invalid: None,
        }
    }

    /// Returns the next significant token. Skips forms that `#_` discards, and ignores tags.
    pub(super) fn token(&mut self) -> Result<Token, ReadFailure> {
        self.token_in_objects(0)
    }

    /// As [`Forms::token`], inside this number of printed objects.
    fn token_in_objects(&mut self, objects: u32) -> Result<Token, ReadFailure> {
        let (mut discards, mut is_tagged) = (0_u32, false);
        loop {
            let token = self.lexer.next(&mut self.source, &mut self.text)?;
            match token {
                Token::Discard => discards += 1,
                Token::Object if discards == 0 && objects < OBJECTS_MAX => {
                    return self.object(objects + 1);
                }
                Token::Tag | Token::Object => is_tagged = true,
                Token::End | Token::Close(_) if discards > 0 || is_tagged => {
                    return Err(match token {
                        Token::End => ReadFailure::Ended,
                        _ => self.source.bad("expected a value before this"),
                    });
                }
                _ if discards > 0 => {
                    self.skip(token)?;
                    (discards, is_tagged) = (discards - 1, false);
                }
                _ => return Ok(token),
            }
        }
    }

    /// Reads an object that was printed as `[class address content]`. Its value is the content if
    /// that is text without the address; otherwise the object has no value.
    fn object(&mut self, objects: u32) -> Result<Token, ReadFailure> {
        let mark = self.source.marked();
        let first = self.token_in_objects(objects)?;
        if !matches!(first, Token::Open { closes: b']', .. }) {
            return Ok(first);
        }
        let (mut parts, mut address, mut content) = (0, String::new(), None);
        loop {
            let token = self.token_in_objects(objects)?;
            match token {
                Token::Close(b']') => break,
                Token::Int(number) if parts == 1 => address = format!("@{number:x}"),
                Token::Text(TextKind::String) if parts == 2 => content = Some(self.text.clone()),
                _ => self.skip(token)?,
            }
            parts += 1;
        }
        self.source.restore_mark(mark);
        let content = content.filter(|text| parts == 3 && !text.contains(&address));
        Ok(Token::Text(match content {
            Some(content) if !address.is_empty() => {
                self.text = content;
                TextKind::String
            }
            _ => text::invalid(&mut self.text, PRINTED_OBJECT),
        }))
    }

    /// Skips the form that begins with `first`.
    pub(super) fn skip(&mut self, first: Token) -> Result<(), ReadFailure> {
        self.skipped.clear();
        let mut token = first;
        loop {
            match token {
                Token::End => return Err(ReadFailure::Ended),
                Token::Open { closes, .. } => self.skipped.push(closes),
                Token::Close(byte) if self.skipped.last() == Some(&byte) => {
                    self.skipped.pop();
                }
                Token::Close(byte) => return Err(self.mismatch(byte, self.skipped.last())),
                Token::Nil
                | Token::Int(_)
                | Token::Text(_)
                | Token::Discard
                | Token::Tag
                | Token::Object => {}
            }
            if self.skipped.is_empty() {
                return Ok(());
            }
            token = self.lexer.next(&mut self.source, &mut self.text)?;
        }
    }

    fn mismatch(&self, found: u8, wanted: Option<&u8>) -> ReadFailure {
        let found = char::from(found);
        self.source.bad(match wanted {
            Some(wanted) => format!("found '{found}', expected '{}'", char::from(*wanted)),
            None => format!("unexpected '{found}'"),
        })
    }

    /// Reads the form that begins with `first` and interns it in `values`. Sets [`Forms::invalid`]
    /// if a part of the form is invalid.
    pub(super) fn value(
        &mut self,
        first: Token,
        values: &mut Values,
    ) -> Result<ValueId, ReadFailure> {
        self.members.clear();
        self.frames.clear();
        self.invalid = None;
        let mut token = first;
        loop {
            let value = match token {
                Token::Open { closes, is_map } => {
                    if self.frames.len() == DEPTH_MAX {
                        let reason = format!("lists are nested more than {DEPTH_MAX} deep");
                        return Err(self.source.bad(reason));
                    }
                    self.frames.push(Frame { closes, is_map, began: self.members.len() });
                    token = self.token()?;
                    continue;
                }
                Token::Nil => ValueId::NIL,
                Token::Int(number) => values.intern_int(number),
                Token::Text(TextKind::Invalid) => {
                    let (source, text) = (&self.source, &self.text);
                    self.invalid.get_or_insert_with(|| source.problem_at_mark(text.clone()));
                    ValueId::NIL
                }
                Token::Text(kind) => self.text_value(kind, values),
                Token::Close(byte) => self.close(byte, values)?,
                Token::End | Token::Discard | Token::Tag | Token::Object => {
                    return Err(ReadFailure::Ended);
                }
            };
            if self.frames.is_empty() {
                return Ok(value);
            }
            self.members.push(value);
            token = self.token()?;
        }
    }

    /// Interns the text of the last token. A key of a JSON object that contains an integer, such as
    /// `"7"`, becomes an integer, because JSON allows only strings as keys.
    fn text_value(&self, kind: TextKind, values: &mut Values) -> ValueId {
        if self.has_own_object {
            return match kind {
                TextKind::Other => values.intern(&Value::word(&self.text)),
                _ => values.intern_text(&self.text),
            };
        }
        let is_name = self.lexer.has_only_text_keys()
            && kind == TextKind::String
            && self.frames.last().is_some_and(|frame| {
                frame.is_map && (self.members.len() - frame.began).is_multiple_of(2)
            });
        match number::canonical(&self.text) {
            Some(number) if is_name => values.intern_int(number),
            _ => values.intern_text(&self.text),
        }
    }

    /// Closes the innermost list or map.
    fn close(&mut self, byte: u8, values: &mut Values) -> Result<ValueId, ReadFailure> {
        let Some(frame) = self.frames.last().copied() else {
            return Err(self.mismatch(byte, None));
        };
        if frame.closes != byte {
            return Err(self.mismatch(byte, Some(&frame.closes)));
        }
        self.frames.pop();
        // Sets, and maps with other names than those of JSON, are lists as in every history.
        if self.has_own_object && (frame.is_map || byte != b'}') {
            let all: Vec<_> =
                self.members[frame.began..].iter().map(|id| values.get(*id)).collect();
            let value = if frame.is_map { Value::of_map(&all) } else { Some(Value::array(all)) };
            if let Some(value) = value {
                self.members.truncate(frame.began);
                return Ok(values.intern(&value));
            }
        }
        intern_members(&mut self.members, frame.began, (frame.closes, frame.is_map), values)
            .ok_or_else(|| self.source.bad("the last key of this map has no value"))
    }
}

/// Removes the members from `began` on, and interns them as the list, set or map with this closing
/// bracket. `None` if the last key of a map has no value.
pub(super) fn intern_members(
    members: &mut Vec<ValueId>,
    began: usize,
    (closes, is_map): (u8, bool),
    values: &mut Values,
) -> Option<ValueId> {
    if is_map {
        if !(members.len() - began).is_multiple_of(2) {
            return None;
        }
        members[began..].as_chunks_mut::<2>().0.sort_unstable();
        // The ids of the pairs replace the first half of the members, which were read already.
        let pairs = (members.len() - began) / 2;
        for pair in 0..pairs {
            let at = began + 2 * pair;
            members[began + pair] = values.intern_list(&members[at..at + 2]);
        }
        members.truncate(began + pairs);
    } else if closes == b'}' {
        // The members of a set have no order.
        members[began..].sort_unstable();
    }
    let list = values.intern_list(&members[began..]);
    members.truncate(began);
    Some(list)
}
