//! Tokens, the common output of the EDN and JSON lexers.

use super::direct::Layout;
use super::edn;
use super::json::JsonState;
use super::source::{ReadFailure, Source};

/// A token. The text of [`Token::Text`] is in the buffer passed to [`Lexer::next`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// The end of the input.
    End,
    /// The start of a list, vector, set, map, array or object; `closes` is its closing bracket.
    Open { closes: u8, is_map: bool },
    /// A closing bracket.
    Close(u8),
    /// `nil` or `null`.
    Nil,
    /// A 64-bit integer.
    Int(i64),
    /// Any other value, represented as text.
    Text(TextKind),
    /// EDN's `#_`: the next form is to be ignored.
    Discard,
    /// EDN's tag before a form. Readers ignore the tag.
    Tag,
    /// The tag of an object that Clojure prints as `[class address content]`.
    Object,
}

/// Syntax that a text token had in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TextKind {
    /// A string.
    String,
    /// A keyword, without its colon.
    Keyword,
    /// A symbol, a character, a boolean, or a number that is not a 64-bit integer.
    Other,
    /// Syntax without a usable value. The text is the error message, for use if the value is
    /// needed.
    Invalid,
}

/// Lexer of a format.
#[derive(Clone, Debug)]
pub(super) enum Lexer {
    Edn,
    Json(JsonState),
}

impl Lexer {
    /// Reads the next token. Skips comments, white space and separators.
    pub(super) fn next(
        &mut self,
        source: &mut Source<'_>,
        text: &mut String,
    ) -> Result<Token, ReadFailure> {
        let token = match self {
            Lexer::Edn => edn::next(source, text)?,
            Lexer::Json(state) => state.next(source, text)?,
        };
        source.check_length("an entry")?;
        Ok(token)
    }

    /// Layout of the next entries for the direct reader; `None` if it cannot continue here.
    pub(super) fn layout(&self) -> Option<Layout> {
        match self {
            Lexer::Edn => Some(Layout::Edn),
            Lexer::Json(state) => state.layout(),
        }
    }

    /// Forgets all open lists except the outermost one, if there is one.
    pub(super) fn reset(&mut self, is_in_list: bool) {
        if let Lexer::Json(state) = self {
            state.reset(is_in_list);
        }
    }

    /// Returns true if each entry has its own line.
    pub(super) const fn has_lines(&self) -> bool {
        matches!(self, Lexer::Json(state) if state.has_lines())
    }

    /// Returns true if map keys are always strings, so that integers as keys are written as text.
    pub(super) const fn has_only_text_keys(&self) -> bool {
        matches!(self, Lexer::Json(_))
    }
}
