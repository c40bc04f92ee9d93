//! Bytes of programs as text without secrets.

use std::collections::BTreeMap;

use tribunal_cluster::Secrets;

/// Largest length of a label, in characters.
const LABEL_CHARS_MAX: usize = 300;
/// Length from which printable bytes among others count as a word, and the possible beginning of a
/// secret is hidden.
const WORD_MIN: usize = 4;
/// Number of bytes of a message that its label is made from.
pub(crate) const EXAMINED_MAX: usize = 4096;

/// Mask for the parts of streams. A secret may begin in one part and end in another.
pub(crate) struct StreamMask<K> {
    pub(crate) secrets: Secrets,
    /// Ends of streams that may be the beginning of a secret.
    held: BTreeMap<K, Vec<u8>>,
}

impl<K: Ord> StreamMask<K> {
    pub(crate) const fn new(secrets: Secrets) -> StreamMask<K> {
        StreamMask { secrets, held: BTreeMap::new() }
    }

    /// Masks the next part of a stream, and returns its first [`EXAMINED_MAX`] bytes.
    pub(crate) fn part(&mut self, stream: K, bytes: &[u8]) -> Vec<u8> {
        let beginning = |bytes: &[u8]| bytes[..bytes.len().min(EXAMINED_MAX)].to_vec();
        if self.secrets.is_empty() {
            return beginning(bytes);
        }
        let before = self.held.remove(&stream).unwrap_or_default();
        let joined = [&before, bytes].concat();
        let (mut masked, open) = self.secrets.mask_bytes(&joined, false);
        // Many harmless parts end in the first letter of a secret.
        masked.extend(if open.len() < WORD_MIN { open } else { Secrets::MASK.as_bytes() });
        if !open.is_empty() {
            self.held.insert(stream, open.to_vec());
        }
        beginning(masked.strip_prefix(&before[..]).unwrap_or(&masked))
    }
}

/// Describes a message of `length` bytes by its masked beginning.
pub(crate) fn label(bytes: &[u8], length: usize) -> String {
    let text = without_headers(String::from_utf8_lossy(bytes).into_owned());
    let is_binary =
        |it: char| it == char::REPLACEMENT_CHARACTER || it.is_control() && !"\r\n\t".contains(it);
    let spaced = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    if !text.contains(is_binary) && !text.trim().is_empty() {
        return shortened(&spaced(&text));
    }
    let words = text.split(|it: char| is_binary(it) || !it.is_ascii()).map(spaced);
    let size = format!("{length} {}", if length == 1 { "byte" } else { "bytes" });
    let parts: Vec<_> = [size].into_iter().chain(words.filter(|it| it.len() >= WORD_MIN)).collect();
    shortened(&parts.join(" · "))
}

/// The headers of HTTP would fill the label, and may hold credentials.
fn without_headers(text: String) -> String {
    let first = text.lines().next().unwrap_or_default();
    let request = first.rsplit_once(" HTTP/1.").map(|it| it.0);
    let Some(first) = request.or(first.starts_with("HTTP/1.").then_some(first)) else {
        return text;
    };
    format!("{first} {}", text.split_once("\r\n\r\n").map_or("", |it| it.1))
}

pub(crate) fn shortened(text: &str) -> String {
    match text.char_indices().nth(LABEL_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(parts: &[&str]) -> Vec<String> {
        let mut mask = StreamMask::new(Secrets::new(&["hunter2-XYZ".into()]));
        parts.iter().map(|it| String::from_utf8(mask.part((), it.as_bytes())).unwrap()).collect()
    }

    #[test]
    fn a_split_secret_shows_at_most_three_bytes() {
        let text = "a hunter2-XYZ b";
        let halves = (0..text.len()).map(|at| vec![&text[..at], &text[at..]]);
        for parts in halves.chain([text.split_inclusive("").collect()]) {
            let rest = masked(&parts).concat().replace(Secrets::MASK, "");
            assert!(["a  b", "a h b", "a hu b", "a hun b"].contains(&&*rest), "{parts:?}: {rest}");
        }
    }

    #[test]
    fn harmless_parts_keep_their_bytes() {
        assert_eq!(masked(&["oh", "u", "m", "h"]), ["oh", "u", "m", "h"]);
    }

    #[test]
    fn a_label_has_the_readable_part_of_a_message() {
        assert_eq!(label(b"$1\r\n4\r\n", 7), "$1 4");
        assert_eq!(label(b"PUT /a HTTP/1.1\r\nCookie: b\r\n\r\n7", 31), "PUT /a 7");
        assert_eq!(label(b"\0\x02ab\xffkey-7\x1b", 11), "11 bytes · key-7");
        assert_eq!(label(&[b'a'; 999], 999).chars().count(), LABEL_CHARS_MAX + 1);
    }
}
