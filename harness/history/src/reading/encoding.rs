//! Text encodings: UTF-8 and UTF-16, with or without a byte-order mark.
//!
//! PowerShell and some editors write UTF-16. [`decode_text`] decodes a small file in memory,
//! [`decode`] a stream.

use std::borrow::Cow;
use std::io::{self, Cursor, Read};

use super::ReadError;
use super::unpack::explain;

/// The byte-order mark of UTF-8.
const UTF8_MARK: [u8; 3] = [0xef, 0xbb, 0xbf];

/// Number of bytes that show the encoding of a file without a byte-order mark.
pub(super) const SAMPLE_BYTES: usize = 4;

/// Characters that web pages and word processors put in place of plain ones, with their names.
const LOOK_ALIKES: [(&str, &str); 3] = [
    ("\u{a0}\u{2007}\u{202f}", "a no-break space"),
    ("\u{200b}\u{2060}\u{feff}", "an invisible character"),
    ("“”„‘’", "a curly quote"),
];

/// Adds to the `message` of a parser that the line with this position has such a character.
#[doc(hidden)]
pub fn with_look_alike(message: &str, text: &str, at: usize) -> String {
    let start = text.get(..at).and_then(|before| before.rfind('\n')).map_or(0, |it| it + 1);
    let line = text[start..].lines().next().unwrap_or_default();
    let named = line.chars().zip(1..).find_map(|(character, column)| {
        let (_, name) = LOOK_ALIKES.iter().find(|(all, _)| all.contains(character))?;
        Some(format!("; column {column} has {name} (U+{:04X})", u32::from(character)))
    });
    format!("{message}{}", named.unwrap_or_default())
}

/// Reason for refusing bytes as text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// A byte that is invalid in UTF-8 at this position.
    #[error("byte {byte} of line {line} is not UTF-8 text; save the file as UTF-8")]
    Utf8 {
        /// Line, from 1.
        line: u64,
        /// Position of the byte in the line, from 1.
        byte: u64,
    },
    /// An unpaired UTF-16 surrogate, or half a code unit at the end.
    #[error("character {character} of line {line} is not UTF-16 text; save the file as UTF-8")]
    Utf16 {
        /// Line, from 1.
        line: u64,
        /// Position of the UTF-16 code unit in the line, from 1.
        character: u64,
    },
    /// UTF-32, which is not supported.
    #[error("this is UTF-32, which is not supported; save the file as UTF-8")]
    Utf32,
}

/// The encoding of a text file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encoding {
    Utf8,
    Utf16 { is_big_endian: bool },
    Utf32,
}

impl Encoding {
    /// Returns the encoding of a file that begins with `head`, and the length of its byte-order
    /// mark.
    ///
    /// Without a mark, text counts as UTF-16 if its first two code units are ASCII. All supported
    /// formats begin with ASCII characters, and UTF-8 text contains no zero bytes.
    pub(super) fn of(head: &[u8]) -> (Encoding, usize) {
        let utf16 = |is_big_endian| Encoding::Utf16 { is_big_endian };
        match head {
            [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => return (Encoding::Utf32, 4),
            [0xff, 0xfe, ..] => return (utf16(false), 2),
            [0xfe, 0xff, ..] => return (utf16(true), 2),
            _ if head.starts_with(&UTF8_MARK) => return (Encoding::Utf8, UTF8_MARK.len()),
            _ => {}
        }
        let head = &head[..head.len().min(SAMPLE_BYTES) & !1];
        let is_ascii = |high: usize, low: usize| {
            let fits = |unit: &[u8]| {
                unit[high] == 0 && matches!(unit[low], b'\t' | b'\n' | b'\r' | b' '..=b'~')
            };
            !head.is_empty() && head.as_chunks::<2>().0.iter().all(|unit| fits(unit))
        };
        if is_ascii(1, 0) {
            (utf16(false), 0)
        } else if is_ascii(0, 1) {
            (utf16(true), 0)
        } else {
            (Encoding::Utf8, 0)
        }
    }
}

/// Decodes a small file in UTF-8 or UTF-16, without its byte-order mark. Borrows the input if it is
/// already UTF-8. O(bytes).
///
/// # Errors
/// If the bytes are invalid in the detected encoding. The message names line and position; the
/// caller adds the name of the file.
///
/// ```
/// use tribunal_history::reading::decode_text;
///
/// assert_eq!(decode_text(b"\xef\xbb\xbf{}").unwrap(), "{}");
/// assert_eq!(decode_text(b"\xff\xfe{\0}\0").unwrap(), "{}");
/// assert!(decode_text(b"caf\xe9").is_err());
/// ```
pub fn decode_text(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    let (encoding, mark) = Encoding::of(bytes);
    let bytes = &bytes[mark..];
    let is_big_endian = match encoding {
        Encoding::Utf32 => return Err(TextError::Utf32),
        Encoding::Utf16 { is_big_endian } => is_big_endian,
        Encoding::Utf8 => {
            return std::str::from_utf8(bytes).map(Cow::Borrowed).map_err(|error| {
                let (line, byte) = line_and_position(&bytes[..error.valid_up_to()], b'\n');
                TextError::Utf8 { line, byte }
            });
        }
    };
    let units = bytes.chunks(2).map(|unit| match *unit {
        [first, second] if is_big_endian => u16::from_be_bytes([first, second]),
        [first, second] => u16::from_le_bytes([first, second]),
        // Half a code unit counts as an unpaired surrogate.
        _ => 0xd800,
    });
    let mut text = String::with_capacity(bytes.len() / 2);
    for character in char::decode_utf16(units) {
        let Ok(character) = character else {
            let before: Vec<u16> = text.encode_utf16().collect();
            let (line, character) = line_and_position(&before, u16::from(b'\n'));
            return Err(TextError::Utf16 { line, character });
        };
        text.push(character);
    }
    Ok(Cow::Owned(text))
}

/// Converts a stream in any supported encoding to UTF-8 without its byte-order mark.
///
/// An unpaired surrogate becomes a byte that is invalid in UTF-8, so that the parser reports the
/// error with its position.
///
/// # Errors
/// If the stream cannot be read, or is UTF-32.
pub(super) fn decode<'a>(mut from: Box<dyn Read + 'a>) -> Result<Box<dyn Read + 'a>, ReadError> {
    let mut head = Vec::with_capacity(SAMPLE_BYTES);
    from.by_ref().take(SAMPLE_BYTES as u64).read_to_end(&mut head).map_err(explain)?;
    let (encoding, mark) = Encoding::of(&head);
    let whole = Cursor::new(head.split_off(mark)).chain(from);
    Ok(match encoding {
        Encoding::Utf8 => Box::new(whole),
        Encoding::Utf16 { is_big_endian } => Box::new(Utf16 {
            from: whole,
            is_big_endian,
            buffer: Vec::new(),
            first_half: None,
            out: Vec::new(),
            at: 0,
        }),
        Encoding::Utf32 => {
            return Err(ReadError::Unknown(
                "this is UTF-32, which is not supported; save the file as UTF-8",
            ));
        }
    })
}

/// Number of UTF-16 bytes to decode at once.
const CHUNK_BYTES: u64 = 1 << 15;

/// Reader that converts UTF-16 to UTF-8.
struct Utf16<R> {
    from: R,
    is_big_endian: bool,
    /// Bytes that were read but not decoded yet.
    buffer: Vec<u8>,
    /// First half of a surrogate pair at the end of the last chunk.
    first_half: Option<u16>,
    /// Decoded bytes; those before `at` were returned already.
    out: Vec<u8>,
    at: usize,
}

impl<R: Read> Utf16<R> {
    /// Decodes the next chunk. `out` stays empty only at the end of the input.
    fn advance(&mut self) -> io::Result<()> {
        self.out.clear();
        self.at = 0;
        let read = self.from.by_ref().take(CHUNK_BYTES).read_to_end(&mut self.buffer)?;
        let whole = self.buffer.len() & !1;
        let units = self.buffer.as_chunks().0.iter().map(|unit| match self.is_big_endian {
            true => u16::from_be_bytes(*unit),
            false => u16::from_le_bytes(*unit),
        });
        let mut units: Vec<u16> = self.first_half.take().into_iter().chain(units).collect();
        if read > 0 && units.last().is_some_and(|last| (0xd800..0xdc00).contains(last)) {
            self.first_half = units.pop();
        }
        for character in char::decode_utf16(units) {
            match character {
                Ok(character) => {
                    self.out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                }
                Err(_) => self.out.push(0xff),
            }
        }
        self.buffer.drain(..whole);
        if read == 0 && !self.buffer.is_empty() {
            self.buffer.clear();
            self.out.push(0xff);
        }
        Ok(())
    }
}

impl<R: Read> Read for Utf16<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.at == self.out.len() {
            self.advance()?;
        }
        let count = out.len().min(self.out.len() - self.at);
        out[..count].copy_from_slice(&self.out[self.at..self.at + count]);
        self.at += count;
        Ok(count)
    }
}

/// Line and position of the character after `before`, both from 1.
fn line_and_position<T: PartialEq>(before: &[T], line_end: T) -> (u64, u64) {
    let lines = before.iter().filter(|one| **one == line_end).count();
    let last = before.iter().rposition(|one| *one == line_end).map_or(0, |last| last + 1);
    (lines as u64 + 1, (before.len() - last) as u64 + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "{\"name\": \"naïve 😀\"}\r\n";

    /// Encodes the text as UTF-16 with the given byte order.
    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn all_encodings_decode_to_the_same_text() {
        let (little, big) = (u16::to_le_bytes, u16::to_be_bytes);
        let marked = format!("\u{feff}{TEXT}");
        for bytes in [
            TEXT.into(),
            marked.clone().into_bytes(),
            utf16(TEXT, little),
            utf16(TEXT, big),
            utf16(&marked, little),
            utf16(&marked, big),
        ] {
            assert_eq!(decode_text(&bytes).as_deref(), Ok(TEXT), "{bytes:?}");
        }
        assert!(matches!(decode_text(TEXT.as_bytes()), Ok(Cow::Borrowed(_))));
        assert_eq!(decode_text(b"").as_deref(), Ok(""));
    }

    #[test]
    fn a_stream_of_utf_16_is_decoded_across_its_chunks() {
        // Two starts of different length, so that in one case a surrogate pair crosses each chunk's
        // end.
        for start in ["{\n", "{\n "] {
            let text = format!("{start}{}", "😀".repeat(20_000));
            let bytes = utf16(&text, u16::to_be_bytes);
            let mut decoded = String::new();
            decode(Box::new(&bytes[..])).unwrap().read_to_string(&mut decoded).unwrap();
            assert!(decoded == text);
        }
        let mut decoded = Vec::new();
        let half = [&b"{\0\n\0"[..], &0xd83d_u16.to_le_bytes(), b"x\0y"].concat();
        decode(Box::new(&half[..])).unwrap().read_to_end(&mut decoded).unwrap();
        assert_eq!(decoded, b"{\n\xffx\xff");
    }

    #[test]
    fn encoding_errors_name_line_and_position() {
        let message = |bytes: &[u8]| decode_text(bytes).unwrap_err().to_string();
        let latin1 = "byte 4 of line 2 is not UTF-8 text; save the file as UTF-8";
        assert_eq!(message(b"{}\ncaf\xe9"), latin1);
        let mut cut = utf16("\u{feff}{}\nab", u16::to_le_bytes);
        cut.pop();
        let half = "character 2 of line 2 is not UTF-16 text; save the file as UTF-8";
        assert_eq!(message(&cut), half);
        assert!(message(b"\xff\xfe\0\0{\0\0\0").starts_with("this is UTF-32"));
    }
}
