//! Lexer for EDN (github.com/edn-format/edn) and the extensions that Clojure prints.
//!
//! Supported extensions: ratios, numbers in other bases, `##Inf`, regular expressions, metadata
//! (skipped), namespaced maps (the namespace is ignored) and printed objects. Tags are ignored. A
//! token without a usable value is not an error here, because it may be in a field that no reader
//! needs.

use super::lexer::{TextKind, Token};
use super::number::{self, Number};
use super::source::{ReadFailure, Source};
use super::text;

/// Reason for refusing a printed object as a value.
pub(super) const PRINTED_OBJECT: &str =
    "a printed object cannot be compared: its address differs in every print";

/// Reads the next token.
pub(super) fn next(source: &mut Source<'_>, text: &mut String) -> Result<Token, ReadFailure> {
    skip_blanks(source)?;
    source.mark();
    let Some(first) = source.peek()? else { return Ok(Token::End) };
    let open = |closes, is_map| Ok(Token::Open { closes, is_map });
    match first {
        b'{' | b'[' | b'(' | b'}' | b']' | b')' | b'"' | b'\\' | b'^' => source.bump(),
        _ => {}
    }
    match first {
        b'{' => open(b'}', true),
        b'[' => open(b']', false),
        b'(' => open(b')', false),
        b'}' | b']' | b')' => Ok(Token::Close(first)),
        b'"' => text::quoted(source, text, true).map(Token::Text),
        b'\\' => character(source, text).map(Token::Text),
        b'^' => Ok(Token::Discard),
        b'#' => dispatch(source, text),
        b':' => word(source, text).map(|kind| Token::Text(keyword(text, kind))),
        _ => match word(source, text)? {
            TextKind::Invalid => Ok(Token::Text(TextKind::Invalid)),
            _ => Ok(number_or_symbol(text)),
        },
    }
}

/// Skips white space, commas and comments.
fn skip_blanks(source: &mut Source<'_>) -> Result<(), ReadFailure> {
    loop {
        source.take_while(None, is_space)?;
        if source.peek()? != Some(b';') {
            return Ok(());
        }
        source.take_while(None, |byte| byte != b'\n')?;
    }
}

/// Space of texts that were pasted from a page. It looks like the end of a word, but is none.
pub(super) const NO_BREAK_SPACE: char = '\u{a0}';

const fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b',' | b'\t' | b'\n' | b'\r' | 0x0b | 0x0c)
}

/// Returns true for the delimiters of words.
pub(super) const fn ends_word(byte: u8) -> bool {
    is_space(byte)
        || matches!(byte, b'(' | b')' | b'[' | b']' | b'{' | b'}' | b'"' | b';' | b'\\' | b'^')
}

/// Reads a word up to the next delimiter.
fn word(source: &mut Source<'_>, text: &mut String) -> Result<TextKind, ReadFailure> {
    let mut bytes = std::mem::take(text).into_bytes();
    bytes.clear();
    source.take_while(Some(&mut bytes), |byte| !ends_word(byte))?;
    let kind = text::utf8(bytes, text, TextKind::Other);
    Ok(match kind != TextKind::Invalid && text.contains(NO_BREAK_SPACE) {
        true => text::invalid(text, "a word has a no-break space; replace it by a space"),
        false => kind,
    })
}

/// Removes the colons of a keyword.
fn keyword(text: &mut String, kind: TextKind) -> TextKind {
    let colons = text.len() - text.trim_start_matches(':').len();
    match kind {
        TextKind::Invalid => TextKind::Invalid,
        _ if colons == text.len() => text::invalid(text, "a colon without a name"),
        _ => {
            text.drain(..colons);
            TextKind::Keyword
        }
    }
}

/// Interprets a word as a number, a symbol, `nil` or a boolean.
fn number_or_symbol(text: &mut String) -> Token {
    let mut letters = text.bytes();
    let first = match letters.next() {
        Some(b'+' | b'-') => letters.next(),
        other => other,
    };
    if !first.is_some_and(|byte| byte.is_ascii_digit()) {
        return if text == "nil" { Token::Nil } else { Token::Text(TextKind::Other) };
    }
    let number = match number::parse_edn(text) {
        Some(Number::Int(number)) => return Token::Int(number),
        Some(Number::Other(number)) => number.into_owned(),
        None => {
            let reason = format!("'{}' is not a number", short(text));
            return Token::Text(text::invalid(text, &reason));
        }
    };
    *text = number;
    Token::Text(TextKind::Other)
}

/// Reads a character such as `\a` or `\newline` after its backslash.
fn character(source: &mut Source<'_>, text: &mut String) -> Result<TextKind, ReadFailure> {
    let mut bytes = Vec::new();
    // Take the first byte unconditionally: it may be a delimiter, or the start of a multi-byte
    // character.
    match source.peek()? {
        None => return Err(ReadFailure::Ended),
        Some(byte) if byte.is_ascii_whitespace() => {
            return Err(source.bad("a backslash without a character"));
        }
        Some(byte) => bytes.push(byte),
    }
    source.bump();
    source.take_while(Some(&mut bytes), |byte| !ends_word(byte))?;
    if text::utf8(bytes, text, TextKind::Other) == TextKind::Invalid {
        return Ok(TextKind::Invalid);
    }
    let named = match text.as_str() {
        "newline" => Some('\n'),
        "space" => Some(' '),
        "tab" => Some('\t'),
        "return" => Some('\r'),
        "formfeed" => Some('\u{c}'),
        "backspace" => Some('\u{8}'),
        one if one.chars().count() == 1 => one.chars().next(),
        coded => match (coded.strip_prefix('u'), coded.strip_prefix('o')) {
            (Some(digits), _) => u32::from_str_radix(digits, 16).ok().and_then(char::from_u32),
            (_, Some(digits)) => u32::from_str_radix(digits, 8).ok().and_then(char::from_u32),
            _ => None,
        },
    };
    let Some(character) = named else {
        let reason = format!("'\\{}' is not a character", short(text));
        return Ok(text::invalid(text, &reason));
    };
    text.clear();
    text.push(character);
    Ok(TextKind::Other)
}

/// Reads a form that begins with `#`.
fn dispatch(source: &mut Source<'_>, text: &mut String) -> Result<Token, ReadFailure> {
    source.bump();
    match source.peek()? {
        None => Err(ReadFailure::Ended),
        Some(b'{') => {
            source.bump();
            Ok(Token::Open { closes: b'}', is_map: false })
        }
        Some(b'_') => {
            source.bump();
            Ok(Token::Discard)
        }
        Some(b'^') => {
            source.bump();
            Ok(Token::Discard)
        }
        Some(b'"') => {
            source.bump();
            text::pattern(source, text).map(Token::Text)
        }
        // An anonymous function, read as a plain list.
        Some(b'(') => Ok(Token::Tag),
        Some(b'<') => skip_printed_object(source, text).map(Token::Text),
        // A reference to a variable, such as `#'clojure.core/map`.
        Some(b'\'') => word(source, text).map(Token::Text),
        Some(b'#') => {
            let kind = word(source, text)?;
            text.insert(0, '#');
            Ok(Token::Text(kind))
        }
        Some(byte) if ends_word(byte) => Err(source.bad("a # without a tag")),
        Some(_) => {
            word(source, text)?;
            Ok(if text == "object" { Token::Object } else { Token::Tag })
        }
    }
}

/// Skips an object as printed by Clojure before 1.7, such as `#<Atom@1f: {:a 1}>`. The object ends
/// at the first `>` that closes all open `<` and is followed by a delimiter. The `>` of an arrow
/// (`->`) does not count.
fn skip_printed_object(
    source: &mut Source<'_>,
    text: &mut String,
) -> Result<TextKind, ReadFailure> {
    let mut open = 0_u32;
    loop {
        source.take_while(None, |byte| !matches!(byte, b'<' | b'>' | b'-'))?;
        let Some(byte) = source.peek()? else { return Err(ReadFailure::Ended) };
        source.bump();
        if byte == b'-' {
            if source.peek()? == Some(b'>') {
                source.bump();
            }
            continue;
        }
        open = if byte == b'<' { open + 1 } else { open.saturating_sub(1) };
        if open == 0 && source.peek()?.is_none_or(ends_word) {
            return Ok(text::invalid(text, PRINTED_OBJECT));
        }
    }
}

/// Shortens a word for a message.
pub(super) fn short(word: &str) -> String {
    const SHOWN_MAX: usize = 40;
    if word.chars().count() <= SHOWN_MAX {
        return word.escape_debug().to_string();
    }
    let head: String = word.chars().take(SHOWN_MAX).collect();
    format!("{}…", head.escape_debug())
}
