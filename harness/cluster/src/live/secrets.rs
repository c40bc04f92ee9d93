//! Finds secrets in text from other programs, and replaces them.
//!
//! Programs print a password inside JSON, a URL or a header, often escaped more than once. So each
//! character of a secret matches in any of its usual spellings.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};

/// Minimum length of a secret, in bytes. Shorter values also occur in ordinary text, so they are
/// not replaced.
const LENGTH_MIN: usize = 4;

/// Minimum length of a part of a secret, in bytes: of one of its lines, or of its Base64.
const PART_LENGTH_MIN: usize = 8;

/// Values that must be neither shown nor stored. Cheap to clone.
#[derive(Clone, Default)]
pub struct Secrets(Arc<[Pattern]>);

/// Text to search for.
#[derive(Clone)]
struct Pattern {
    /// Spellings of each character.
    characters: Vec<Vec<String>>,
    /// False for a text that stays although it contains a secret.
    is_secret: bool,
}

/// Result of comparing a pattern with the beginning of some bytes.
#[derive(Default)]
struct Comparison {
    /// Length of the longest match.
    length: Option<usize>,
    /// Whether the bytes end inside a possible match.
    needs_more: bool,
}

impl Secrets {
    /// Text that replaces a secret.
    pub const MASK: &'static str = "[secret]";

    /// Creates the set. Ignores values of less than 4 bytes.
    pub fn new(values: &[String]) -> Secrets {
        let mut texts = Vec::new();
        for value in values.iter().filter(|value| value.len() >= LENGTH_MIN) {
            let whole = [value, value.trim()].into_iter().filter(|it| it.len() >= LENGTH_MIN);
            texts.extend(whole.map(str::to_owned));
            // A logger may put its prefix before each line of a key.
            let parts = value.lines().map(|line| line.trim().to_owned()).chain(in_base64(value));
            texts.extend(parts.filter(|part| part.len() >= PART_LENGTH_MIN));
        }
        texts.sort();
        texts.dedup();
        Secrets(texts.iter().map(|text| Pattern::new(text, true)).collect())
    }

    /// Whether there is nothing to replace.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `text` with [`Secrets::MASK`] instead of each secret. Mask a text before shortening it,
    /// because a part of a secret is not recognised.
    pub fn mask(&self, text: &str) -> String {
        String::from_utf8_lossy(&self.mask_bytes(text.as_bytes(), true).0).into_owned()
    }

    /// Leaves these texts unchanged, although they may contain a secret. For texts that the harness
    /// searches for later, and that are public anyway.
    pub(super) fn except<'a>(&self, texts: impl Iterator<Item = &'a String>) -> Secrets {
        let affected = texts.filter(|text| self.mask(text) != **text);
        let spared = affected.map(|text| Pattern::new(text, false));
        Secrets(self.0.iter().cloned().chain(spared).collect())
    }

    /// The bytes with secrets replaced, and an end that may be the beginning of a secret.
    #[doc(hidden)]
    pub fn mask_bytes<'a>(&self, bytes: &'a [u8], has_ended: bool) -> (Vec<u8>, &'a [u8]) {
        let mut may_begin = [false; 256];
        let firsts = self.0.iter().filter_map(|pattern| pattern.characters.first()).flatten();
        for byte in firsts.filter_map(|spelling| spelling.bytes().next()) {
            may_begin[usize::from(byte)] = true;
        }
        let mut out = Vec::with_capacity(bytes.len());
        let mut rest = bytes;
        while let Some(start) = rest.iter().position(|byte| may_begin[usize::from(*byte)]) {
            out.extend_from_slice(&rest[..start]);
            rest = &rest[start..];
            // The longest match wins, because a secret may contain another one.
            let (mut length, mut is_secret) = (1, false);
            for pattern in self.0.iter() {
                let compared = pattern.compare(rest);
                if compared.needs_more && !has_ended {
                    return (out, rest);
                }
                if let Some(found) = compared.length.filter(|found| *found >= length) {
                    (length, is_secret) = (found, pattern.is_secret);
                }
            }
            out.extend_from_slice(if is_secret { Self::MASK.as_bytes() } else { &rest[..length] });
            rest = &rest[length..];
        }
        out.extend_from_slice(rest);
        (out, &[])
    }
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secrets")
    }
}

impl Pattern {
    fn new(text: &str, is_secret: bool) -> Pattern {
        Pattern { characters: text.chars().map(spellings).collect(), is_secret }
    }

    fn compare(&self, bytes: &[u8]) -> Comparison {
        let mut compared = Comparison::default();
        // One spelling can begin with another, so a character can end at several positions.
        let (mut ends, mut next) = (vec![0], Vec::new());
        for spellings in &self.characters {
            for end in ends.drain(..) {
                let rest = &bytes[end..];
                for spelling in spellings.iter().map(String::as_bytes) {
                    if rest.starts_with(spelling) {
                        next.push(end + spelling.len());
                    } else {
                        compared.needs_more |= spelling.starts_with(rest);
                    }
                }
            }
            if next.is_empty() {
                return compared;
            }
            next.sort();
            next.dedup();
            std::mem::swap(&mut ends, &mut next);
        }
        Comparison { length: ends.last().copied(), ..compared }
    }
}

/// Spellings of a character: in string literals, which may be nested three deep, and in URLs, HTML,
/// SQL and shell commands.
fn spellings(character: char) -> Vec<String> {
    let plain = character.to_string();
    if character.is_ascii_alphanumeric() {
        return vec![plain];
    }
    let code = u32::from(character);
    let of_bytes = |spell: fn(u8) -> String| plain.bytes().map(spell).collect::<String>();
    let of_units = |spell: fn(u16) -> String| plain.encode_utf16().map(spell).collect::<String>();
    let escaped = [
        format!("\\{character}"),
        character.escape_default().to_string(),
        character.escape_unicode().to_string(),
        of_units(|unit| format!("\\u{unit:04x}")),
        of_units(|unit| format!("\\u{unit:04X}")),
        format!("\\U{code:08x}"),
        format!("\\x{code:02x}"),
        of_bytes(|byte| format!("\\x{byte:02x}")),
        of_bytes(|byte| format!("\\x{byte:02X}")),
        of_bytes(|byte| format!("\\{byte:03o}")),
    ];
    let mut all = vec![
        of_bytes(|byte| format!("%{byte:02x}")),
        of_bytes(|byte| format!("%{byte:02X}")),
        of_bytes(|byte| format!("%25{byte:02X}")),
        format!("&#{code};"),
        format!("&#x{code:x};"),
        format!("&#x{code:X};"),
    ];
    let special: &[&str] = match character {
        ' ' => &["+"],
        '&' => &["&amp;"],
        '<' => &["&lt;"],
        '>' => &["&gt;"],
        '"' => &["&quot;", "\"\""],
        '\'' => &["&apos;", "''", "'\\''", "'\"'\"'"],
        '\n' => &["\r\n"],
        '\u{8}' => &["\\b"],
        '\u{c}' => &["\\f"],
        _ => &[],
    };
    all.extend(special.iter().map(|it| (*it).to_owned()));
    for mut spelling in escaped {
        for _ in 0..3 {
            let doubled = spelling.replace('\\', "\\\\");
            // An outer literal may escape the quotation mark too.
            let quoted = doubled.replace('"', "\\\"").replace('\'', "\\'");
            all.extend([std::mem::replace(&mut spelling, quoted), doubled]);
        }
    }
    all.push(plain);
    all.sort();
    all.dedup();
    all
}

/// Characters that `value` alone determines in the Base64 of a longer text, for each of its three
/// possible positions in a group of bytes.
fn in_base64(value: &str) -> impl Iterator<Item = String> {
    (0..3_usize).flat_map(move |before| {
        let bytes = [&[0; 2][..before], value.as_bytes()].concat();
        let determined = (before * 8).div_ceil(6)..bytes.len() * 8 / 6;
        [STANDARD_NO_PAD, URL_SAFE_NO_PAD].map(|it| it.encode(&bytes)[determined.clone()].into())
    })
}

/// Filter for one stream. A secret may arrive in parts.
#[derive(Debug, Default)]
pub(super) struct SecretFilter {
    secrets: Secrets,
    /// End of the stream so far that may be the beginning of a secret.
    held: Vec<u8>,
}

impl SecretFilter {
    pub(super) const fn new(secrets: Secrets) -> SecretFilter {
        SecretFilter { secrets, held: Vec::new() }
    }

    /// Receives the next bytes of the stream. Returns the bytes that can be stored now, with
    /// secrets replaced.
    pub(super) fn take_in(&mut self, bytes: &[u8]) -> Vec<u8> {
        if self.secrets.is_empty() {
            return bytes.to_vec();
        }
        self.held.extend_from_slice(bytes);
        let (out, held) = self.secrets.mask_bytes(&self.held, false);
        self.held = held.to_vec();
        out
    }

    /// Returns the rest of a stream that has ended, with secrets replaced.
    pub(super) fn finish(&mut self) -> Vec<u8> {
        self.secrets.mask_bytes(&std::mem::take(&mut self.held), true).0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filtered(parts: &[&str]) -> String {
        let secrets = ["hunter2", "hunter2-long", "abc", "a b&c"].map(str::to_owned);
        let mut filter = SecretFilter::new(Secrets::new(&secrets));
        let mut out: Vec<u8> = parts.iter().flat_map(|it| filter.take_in(it.as_bytes())).collect();
        out.extend(filter.finish());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn secrets_are_replaced_wherever_the_stream_is_split() {
        let text = "user=a%20b\\u0026c password=hunter2 next=hunter2-long.\n";
        let expected = "user=[secret] password=[secret] next=[secret].\n";
        for at in 0..text.len() {
            assert_eq!(filtered(&[&text[..at], &text[at..]]), expected, "{at}");
        }
        let single: Vec<&str> = text.split_inclusive("").collect();
        assert_eq!(filtered(&single), expected);
    }

    #[test]
    fn other_text_is_unchanged() {
        assert_eq!(filtered(&["abc hunt", "er hunter"]), "abc hunter hunter");
    }

    #[test]
    fn a_secret_is_found_in_nested_literals() {
        let secret = "p\"a\\s's/\tö😀d";
        let secrets = Secrets::new(&[secret.to_owned()]);
        let quotes: [fn(&str) -> String; 2] =
            [|text| format!("{text:?}"), |text| serde_json::to_string(text).unwrap()];
        for choice in 0..8 {
            let (mut text, mut expected) = (secret.to_owned(), Secrets::MASK.to_owned());
            for depth in 0..3 {
                let quote = quotes[choice >> depth & 1];
                (text, expected) = (quote(&text), quote(&expected));
                assert_eq!(secrets.mask(&text), expected);
            }
        }
    }

    #[test]
    fn a_secret_is_found_at_every_position_of_base64() {
        let secrets = Secrets::new(&["correct horse".to_owned()]);
        for user in ["a", "ab", "abc"] {
            let masked = secrets.mask(&STANDARD_NO_PAD.encode(format!("{user}:correct horse")));
            assert!(masked.contains(Secrets::MASK) && masked.len() < 16, "{masked}");
        }
    }

    #[test]
    fn an_excepted_text_keeps_its_secret() {
        let fatal = ["postgres: PANIC".to_owned()];
        let secrets = Secrets::new(&["postgres".to_owned()]).except(fatal.iter());
        assert_eq!(secrets.mask("postgres: PANIC as postgres"), "postgres: PANIC as [secret]");
    }
}
