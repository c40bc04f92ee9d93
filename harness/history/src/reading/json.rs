//! Lexer for JSON (RFC 8259), which also checks commas and colons.

use std::borrow::Cow;

use super::direct::Layout;
use super::edn::short;
use super::lexer::{TextKind, Token};
use super::number::{self, Number};
use super::source::{ReadFailure, Source};
use super::text;

/// Position of the lexer in JSON's grammar.
#[derive(Clone, Debug)]
pub(super) struct JsonState {
    /// The open objects (`true`) and arrays (`false`).
    open: Vec<bool>,
    next: Next,
    /// True if each entry has its own line.
    has_lines: bool,
}

/// Tokens that may come next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    /// A value, or after `[` also the end of the array.
    Value { or_end: bool },
    /// A name, or after `{` also the end of the object.
    Name { or_end: bool },
    /// The colon after a name.
    Colon,
    /// A comma or the end of the object or array.
    Comma,
}

impl JsonState {
    /// Returns the state at the start of a file. With `has_lines` no entry may contain a line end,
    /// so that a damaged line does not affect others.
    pub(super) const fn new(has_lines: bool) -> JsonState {
        JsonState { open: Vec::new(), next: Next::Value { or_end: false }, has_lines }
    }

    /// Returns true if each entry has its own line.
    pub(super) const fn has_lines(&self) -> bool {
        self.has_lines
    }

    /// Layout of the next entries, if the lexer is between entries and each of them would leave its
    /// state unchanged.
    pub(super) fn layout(&self) -> Option<Layout> {
        match (&self.open[..], self.next, self.has_lines) {
            ([], Next::Value { or_end: false }, true) => Some(Layout::JsonLines),
            ([], Next::Value { or_end: false }, false) => Some(Layout::JsonObjects),
            ([false], Next::Comma, false) => Some(Layout::JsonArray),
            _ => None,
        }
    }

    /// Forgets all open objects and arrays except the outermost array, if there is one.
    pub(super) fn reset(&mut self, is_in_list: bool) {
        self.open.clear();
        if is_in_list {
            self.open.push(false);
        }
        self.next = Next::Value { or_end: is_in_list };
    }

    /// Reads the next token.
    pub(super) fn next(
        &mut self,
        source: &mut Source<'_>,
        text: &mut String,
    ) -> Result<Token, ReadFailure> {
        loop {
            self.skip_blanks(source)?;
            source.mark();
            let Some(first) = source.peek()? else { return Ok(Token::End) };
            match (self.next, first) {
                (Next::Comma, b',') => {
                    source.bump();
                    self.next = match self.open.last() {
                        Some(true) => Next::Name { or_end: false },
                        _ => Next::Value { or_end: false },
                    };
                }
                (Next::Colon, b':') => {
                    source.bump();
                    self.next = Next::Value { or_end: false };
                }
                (Next::Comma | Next::Value { or_end: true } | Next::Name { or_end: true }, _)
                    if matches!(first, b']' | b'}') =>
                {
                    return self.close(source, first);
                }
                (Next::Name { .. }, b'"') => {
                    source.bump();
                    let kind = text::quoted(source, text, false)?;
                    self.next = Next::Colon;
                    return Ok(Token::Text(kind));
                }
                (Next::Value { .. }, _) => return self.value(source, text, first),
                _ => return Err(self.unexpected(source)),
            }
        }
    }

    fn skip_blanks(&self, source: &mut Source<'_>) -> Result<(), ReadFailure> {
        let within = self.has_lines && !self.open.is_empty();
        source.take_while(None, |byte| {
            matches!(byte, b' ' | b'\t' | b'\r') || byte == b'\n' && !within
        })?;
        if within && source.peek()? == Some(b'\n') {
            source.mark();
            return Err(source.bad("the object is not closed on its line"));
        }
        Ok(())
    }

    fn unexpected(&self, source: &Source<'_>) -> ReadFailure {
        source.bad(match self.next {
            Next::Value { .. } => "expected a value",
            Next::Name { .. } => "expected a name in quotes",
            Next::Colon => "expected a colon",
            Next::Comma => "expected a comma or the end",
        })
    }

    fn close(&mut self, source: &mut Source<'_>, byte: u8) -> Result<Token, ReadFailure> {
        let is_object = byte == b'}';
        if self.open.last() != Some(&is_object) {
            return Err(source.bad(format!("unexpected '{}'", char::from(byte))));
        }
        source.bump();
        self.open.pop();
        self.after_value();
        Ok(Token::Close(byte))
    }

    fn after_value(&mut self) {
        self.next = if self.open.is_empty() { Next::Value { or_end: false } } else { Next::Comma };
    }

    fn value(
        &mut self,
        source: &mut Source<'_>,
        text: &mut String,
        first: u8,
    ) -> Result<Token, ReadFailure> {
        match first {
            b'{' | b'[' => {
                let is_map = first == b'{';
                source.bump();
                self.open.push(is_map);
                let or_end = true;
                self.next = if is_map { Next::Name { or_end } } else { Next::Value { or_end } };
                Ok(Token::Open { closes: if is_map { b'}' } else { b']' }, is_map })
            }
            b'"' => {
                source.bump();
                let kind = text::quoted(source, text, false)?;
                self.after_value();
                Ok(Token::Text(kind))
            }
            _ => self.word(source, text),
        }
    }

    /// Reads a number, `null`, `true` or `false`.
    fn word(&mut self, source: &mut Source<'_>, text: &mut String) -> Result<Token, ReadFailure> {
        let mut bytes = std::mem::take(text).into_bytes();
        bytes.clear();
        source.take_while(Some(&mut bytes), |byte| !ends_word(byte))?;
        if text::utf8(bytes, text, TextKind::Other) == TextKind::Invalid {
            return Err(source.bad(text.clone()));
        }
        let token = match text.as_str() {
            "" => return Err(self.unexpected(source)),
            "null" => Token::Nil,
            // JSON has no `NaN` and `Infinity`, but Python and JavaScript programs write them.
            "true" | "false" | "NaN" | "Infinity" | "-Infinity" => Token::Text(TextKind::Other),
            word => match number::parse_json(word) {
                Some(Number::Int(number)) => Token::Int(number),
                Some(Number::Other(number)) => {
                    if let Cow::Owned(number) = number {
                        *text = number;
                    }
                    Token::Text(TextKind::Other)
                }
                None => {
                    return Err(source.bad(format!("'{}' is not a JSON value", short(word))));
                }
            },
        };
        self.after_value();
        Ok(token)
    }
}

/// Returns true for the delimiters of numbers and other words.
pub(super) const fn ends_word(byte: u8) -> bool {
    byte.is_ascii_whitespace() || matches!(byte, b',' | b':' | b'['..=b']' | b'{' | b'}')
}
