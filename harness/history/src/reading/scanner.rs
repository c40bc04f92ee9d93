//! Tokens and values of EDN and JSON, read from a slice for the [direct reader](super::direct).
//!
//! Every function returns `None` for input that it does not take, whether the input is wrong, rare,
//! or not complete in the slice. A token counts only if its delimiter is in the slice too.

use std::borrow::Cow;

use super::forms::intern_members;
use super::number::{self, Number};
use super::usual_step::usual_step;
use super::{edn, json};
use crate::{ValueId, Values};

/// Maximum depth of nested lists, which bounds the recursion.
const DEPTH_MAX: usize = 16;

/// Number of digits that always fit into an `i64`.
const DIGITS_MAX: usize = 18;

/// Classes of bytes, as bits of [`CLASSES`].
const ENDS_JSON_WORD: u8 = 1;
const ENDS_EDN_WORD: u8 = 2;
/// A quote, a backslash or a control character.
const ENDS_PLAIN_STRING: u8 = 4;
const NOT_ASCII: u8 = 8;

static CLASSES: [u8; 256] = {
    let (mut classes, mut at) = ([0; 256], 0);
    while at < classes.len() {
        let byte = at as u8;
        classes[at] = (json::ends_word(byte) as u8 * ENDS_JSON_WORD)
            | (edn::ends_word(byte) as u8 * ENDS_EDN_WORD)
            | (matches!(byte, b'"' | b'\\' | ..b' ') as u8 * ENDS_PLAIN_STRING)
            | (!byte.is_ascii() as u8 * NOT_ASCII);
        at += 1;
    }
    classes
};

/// First token of a value. Unlike the lexer's token it fits into two registers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lead {
    Nil,
    Int(i64),
    String,
    Keyword,
    /// A symbol, a boolean, or a number that is not a 64-bit integer.
    Word,
    Vector,
    List,
    Set,
    Map,
}

impl Lead {
    /// Closing bracket, and whether it closes a map; `None` for a value without members.
    const fn brackets(self) -> Option<(u8, bool)> {
        match self {
            Lead::Vector => Some((b']', false)),
            Lead::List => Some((b')', false)),
            Lead::Set => Some((b'}', false)),
            Lead::Map => Some((b'}', true)),
            Lead::Nil | Lead::Int(_) | Lead::String | Lead::Keyword | Lead::Word => None,
        }
    }
}

/// Position in a slice of JSON, or of EDN if `JSON` is false.
pub(super) struct Scanner<'b, const JSON: bool> {
    bytes: &'b [u8],
    /// Number of bytes read.
    pub(super) at: usize,
    /// Number of line feeds read.
    pub(super) lines: u64,
    /// Position after the last line feed.
    pub(super) line_began: usize,
    /// Whether line feeds count as white space.
    pub(super) may_span_lines: bool,
    /// Whether values keep their ids. Sets and maps need that, because ids order their members.
    pub(super) has_final_ids: bool,
    /// Whether transactions get [plain steps](Values::add_step).
    pub(super) has_plain_steps: bool,
    /// Text of the last token; valid UTF-8.
    pub(super) text: Cow<'b, [u8]>,
    /// Members of the open lists.
    members: &'b mut Vec<ValueId>,
}

impl<'b, const JSON: bool> Scanner<'b, JSON> {
    const ENDS_WORD: u8 = if JSON { ENDS_JSON_WORD } else { ENDS_EDN_WORD };

    /// Creates a scanner at the start of `bytes`. `members` is reused memory.
    pub(super) fn new(bytes: &'b [u8], members: &'b mut Vec<ValueId>) -> Self {
        members.clear();
        let text = Cow::Borrowed(&bytes[..0]);
        Scanner {
            bytes,
            at: 0,
            lines: 0,
            line_began: 0,
            may_span_lines: true,
            has_final_ids: true,
            has_plain_steps: false,
            text,
            members,
        }
    }

    /// Text of the last token.
    #[inline]
    pub(super) fn text(&self) -> Option<&str> {
        str::from_utf8(&self.text).ok()
    }

    /// Skips white space and returns the next byte without consuming it.
    #[inline(always)]
    pub(super) fn peek(&mut self) -> Option<u8> {
        match *self.bytes.get(self.at)? {
            byte @ b'!'.. if JSON || byte != b',' => Some(byte),
            _ => self.skip_space(),
        }
    }

    /// As [`Scanner::peek`], but returns the byte after the quote or colon that begins a name.
    #[inline(always)]
    pub(super) fn peek_name(&mut self) -> Option<u8> {
        self.peek()?;
        self.bytes.get(self.at + 1).copied()
    }

    #[inline]
    fn skip_space(&mut self) -> Option<u8> {
        loop {
            match *self.bytes.get(self.at)? {
                b',' if !JSON => {}
                byte @ b'!'.. => return Some(byte),
                b' ' | b'\t' | b'\r' => {}
                b'\n' if self.may_span_lines => {
                    self.lines += 1;
                    self.line_began = self.at + 1;
                }
                _ => return None,
            }
            self.at += 1;
        }
    }

    /// Consumes white space and this byte.
    #[inline(always)]
    pub(super) fn expect(&mut self, wanted: u8) -> Option<()> {
        (self.peek()? == wanted).then(|| self.at += 1)
    }

    /// Returns true if only white space is left on this line, and the line ends in the slice.
    #[inline]
    pub(super) fn is_at_line_end(&self) -> bool {
        let mut rest = self.bytes[self.at..].iter();
        rest.find(|byte| !matches!(byte, b' ' | b'\t' | b'\r')) == Some(&b'\n')
    }

    /// Consumes the end of a list and returns false, or the separator before its next member and
    /// returns true.
    #[inline(always)]
    pub(super) fn has_member(&mut self, closes: u8, is_first: bool) -> Option<bool> {
        if self.peek()? == closes {
            self.at += 1;
            return Some(false);
        }
        if JSON && !is_first {
            self.expect(b',')?;
        }
        Some(true)
    }

    /// Reads the name of a field: in JSON a string and its colon, in EDN a keyword.
    #[inline(always)]
    pub(super) fn name(&mut self) -> Option<()> {
        if !JSON {
            self.expect(b':')?;
            return self.keyword();
        }
        self.expect(b'"')?;
        self.string()?;
        self.expect(b':')
    }

    /// Consumes this name of a field, if it comes next and is written in the usual way.
    #[inline(always)]
    pub(super) fn takes_name<const N: usize>(&mut self, name: &[u8; N]) -> bool {
        let Some([before, rest @ ..]) = self.bytes.get(self.at..) else { return false };
        let Some((found, [after, colon, ..])) = rest.split_first_chunk() else { return false };
        let is_next = found == name
            && if JSON {
                [*before, *after, *colon] == *b"\"\":"
            } else {
                [*before, *after] == *b": "
            };
        if is_next {
            self.at += N + if JSON { 3 } else { 2 };
        }
        is_next
    }

    /// Reads the first token of a value. Skips one tag before it.
    #[inline(always)]
    pub(super) fn token(&mut self) -> Option<Lead> {
        let mut first = self.peek()?;
        if !JSON && first == b'#' {
            if self.bytes.get(self.at + 1) == Some(&b'{') {
                self.at += 2;
                return Some(Lead::Set);
            }
            first = self.tag()?;
        }
        let open = match first {
            b'0'..=b'9' => return self.integer().or_else(|| self.word()),
            b'"' => {
                self.at += 1;
                return self.string().map(|()| Lead::String);
            }
            b':' if !JSON => {
                self.at += 1;
                return self.keyword().map(|()| Lead::Keyword);
            }
            b'{' => Lead::Map,
            b'[' => Lead::Vector,
            b'(' if !JSON => Lead::List,
            b'n' if self.takes_nil() => return Some(Lead::Nil),
            _ => return self.word(),
        };
        self.at += 1;
        Some(open)
    }

    /// Skips a tag such as `#inst`, and returns the first byte of its value.
    fn tag(&mut self) -> Option<u8> {
        self.at += 1;
        let tag = self.until(ENDS_EDN_WORD)?;
        if !tag.first()?.is_ascii_alphabetic() || tag == b"object" {
            return None;
        }
        self.peek()
    }

    /// Consumes valid UTF-8 up to the next byte of a class.
    #[inline(always)]
    fn until(&mut self, class: u8) -> Option<&'b [u8]> {
        let (rest, mut seen) = (self.bytes.get(self.at..)?, 0);
        let length = rest.iter().position(|byte| {
            seen |= CLASSES[usize::from(*byte)];
            seen & class != 0
        })?;
        let taken = &rest[..length];
        self.at += length;
        let fits = |text: &str| class == ENDS_PLAIN_STRING || !text.contains(edn::NO_BREAK_SPACE);
        (seen & NOT_ASCII == 0 || str::from_utf8(taken).is_ok_and(fits)).then_some(taken)
    }

    /// Reads a keyword after its only colon.
    #[inline(always)]
    fn keyword(&mut self) -> Option<()> {
        let name = self.until(ENDS_EDN_WORD)?;
        self.text = Cow::Borrowed(name);
        (*name.first()? != b':').then_some(())
    }

    /// Reads a string after its opening quote.
    #[inline(always)]
    fn string(&mut self) -> Option<()> {
        self.text = Cow::Borrowed(self.until(ENDS_PLAIN_STRING)?);
        if self.bytes[self.at] != b'"' {
            self.escapes()?;
        }
        self.at += 1;
        Some(())
    }

    /// Reads a string from its first escape sequence up to its closing quote.
    #[cold]
    fn escapes(&mut self) -> Option<()> {
        while self.bytes[self.at] == b'\\' {
            let byte = match *self.bytes.get(self.at + 1)? {
                byte @ (b'"' | b'\\' | b'/') => byte,
                b'n' => b'\n',
                b't' => b'\t',
                b'r' => b'\r',
                _ => return None,
            };
            self.at += 2;
            let plain = self.until(ENDS_PLAIN_STRING)?;
            self.text.to_mut().push(byte);
            self.text.to_mut().extend_from_slice(plain);
        }
        (self.bytes[self.at] == b'"').then_some(())
    }

    /// Reads a short decimal integer without sign and leading zeros. Consumes nothing otherwise.
    #[inline(always)]
    fn integer(&mut self) -> Option<Lead> {
        let rest = &self.bytes[self.at..];
        let (mut number, mut length) = (0_i64, 0);
        while let digit @ 0..=9 = rest.get(length)?.wrapping_sub(b'0') {
            number = number.wrapping_mul(10).wrapping_add(i64::from(digit));
            length += 1;
        }
        let is_whole_word = CLASSES[usize::from(rest[length])] & Self::ENDS_WORD != 0;
        if !is_whole_word || length > DIGITS_MAX || (length > 1 && rest[0] == b'0') {
            return None;
        }
        self.at += length;
        Some(Lead::Int(number))
    }

    /// Consumes `nil` or `null` if it is the next word.
    #[inline(always)]
    fn takes_nil(&mut self) -> bool {
        let nil: &[u8] = if JSON { b"null" } else { b"nil" };
        let after = self.bytes[self.at..].strip_prefix(nil).and_then(<[u8]>::first);
        let is_nil = after.is_some_and(|byte| CLASSES[usize::from(*byte)] & Self::ENDS_WORD != 0);
        self.at += if is_nil { nil.len() } else { 0 };
        is_nil
    }

    /// Reads a boolean, a symbol or any number.
    fn word(&mut self) -> Option<Lead> {
        let word = self.until(Self::ENDS_WORD)?;
        let number = match word {
            b"true" | b"false" => Number::Other(str::from_utf8(word).ok()?.into()),
            _ if JSON => number::parse_json(str::from_utf8(word).ok()?)?,
            [b'0'..=b'9', ..] | [b'+' | b'-', b'0'..=b'9', ..] => {
                number::parse_edn(str::from_utf8(word).ok()?)?
            }
            [] | [b'#', ..] => return None,
            _ => Number::Other(str::from_utf8(word).ok()?.into()),
        };
        self.text = match number {
            Number::Int(number) => return Some(Lead::Int(number)),
            Number::Other(Cow::Borrowed(text)) => Cow::Borrowed(text.as_bytes()),
            Number::Other(Cow::Owned(text)) => Cow::Owned(text.into_bytes()),
        };
        Some(Lead::Word)
    }

    /// Reads the value that begins with `first`, inside `depth` lists, and interns it.
    #[inline(always)]
    pub(super) fn value(
        &mut self,
        first: Lead,
        values: &mut Values,
        depth: usize,
    ) -> Option<ValueId> {
        match first {
            Lead::Nil => Some(ValueId::NIL),
            Lead::Int(number) => Some(values.intern_int(number)),
            Lead::String | Lead::Keyword | Lead::Word => Some(values.intern_text(self.text()?)),
            _ if depth >= DEPTH_MAX => None,
            Lead::Vector if depth > 0 => match self.step(values) {
                Some(step) => Some(values.intern_list(&step)),
                None => self.list((b']', false), values, depth + 1),
            },
            _ => self.list(first.brackets()?, values, depth + 1),
        }
    }

    /// Reads the rest of a step in its usual form. Consumes and interns nothing otherwise.
    #[inline(always)]
    fn step(&mut self, values: &mut Values) -> Option<[ValueId; 3]> {
        let (step, length) = usual_step::<JSON>(self.bytes.get(self.at..)?.first_chunk()?, values)?;
        self.at += length;
        Some(step)
    }

    /// Reads the rest of a vector of steps. Those of the usual form become plain steps.
    pub(super) fn steps(&mut self, values: &mut Values) -> Option<ValueId> {
        self.members.clear();
        let mut is_open = self.takes(b"[");
        while is_open || self.has_member(b']', self.members.is_empty())? {
            let first = if is_open { Lead::Vector } else { self.token()? };
            let step = if first == Lead::Vector { self.step(values) } else { None };
            let member = match step {
                Some(step) => values.add_step(step),
                None => self.other_step(first, values)?,
            };
            self.members.push(member);
            is_open = self.takes(if JSON { b",[" } else { b" [" });
        }
        Some(values.add_steps(self.members))
    }

    #[inline(never)]
    fn other_step(&mut self, first: Lead, values: &mut Values) -> Option<ValueId> {
        self.value(first, values, 1)
    }

    /// Consumes these bytes if they come next.
    #[inline(always)]
    pub(super) fn takes<const N: usize>(&mut self, bytes: &[u8; N]) -> bool {
        let is_next = self.bytes[self.at..].first_chunk() == Some(bytes);
        self.at += if is_next { N } else { 0 };
        is_next
    }

    fn list(
        &mut self,
        (closes, is_map): (u8, bool),
        values: &mut Values,
        depth: usize,
    ) -> Option<ValueId> {
        let began = self.members.len();
        while self.has_member(closes, self.members.len() == began)? {
            if JSON && is_map {
                self.expect(b'"')?;
                self.string()?;
                let name = self.text()?;
                let name = match number::canonical(name) {
                    Some(number) => values.intern_int(number),
                    None => values.intern_text(name),
                };
                self.members.push(name);
                self.expect(b':')?;
            }
            let first = self.token()?;
            let member = self.value(first, values, depth)?;
            self.members.push(member);
        }
        let is_unordered = closes == b'}' && !self.has_final_ids;
        if is_unordered && self.members[began..].iter().any(|member| member.is_stored()) {
            return None;
        }
        intern_members(self.members, began, (closes, is_map), values)
    }

    /// Skips the value that begins with `first`, inside `depth` lists.
    pub(super) fn skip(&mut self, first: Lead, depth: usize) -> Option<()> {
        let Some((closes, is_map)) = first.brackets() else { return Some(()) };
        let mut is_first = true;
        while depth < DEPTH_MAX && self.has_member(closes, std::mem::take(&mut is_first))? {
            if JSON && is_map {
                self.name()?;
            }
            let first = self.token()?;
            self.skip(first, depth + 1)?;
        }
        (depth < DEPTH_MAX).then_some(())
    }
}
