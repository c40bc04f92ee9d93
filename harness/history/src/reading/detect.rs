//! Detection of a file's format by its first bytes.

use std::fmt;

use super::ReadError;

/// A format of history files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// One JSON object per line, as written by Tribunal, Jepsen and elle-cli.
    JsonLines,
    /// One JSON array of objects.
    JsonArray,
    /// EDN maps, one after another or in one vector or list.
    Edn,
    /// Log lines that contain an operation, as Jepsen prints them. Porcupine's test data has this
    /// format.
    Log,
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Format::JsonLines => "JSON lines",
            Format::JsonArray => "a JSON array",
            Format::Edn => "EDN",
            Format::Log => "a log of operations",
        })
    }
}

/// First bytes of unsupported files that users may confuse with a history, with advice for each.
const UNSUPPORTED: [(&[u8], &str); 8] = [
    (b"JEPSEN", "this is Jepsen's binary test.jepsen; use the history.edn in the same folder"),
    (b"PK\x03\x04", "this is a zip archive; extract the history first"),
    (b"BZh", "this is compressed with bzip2, which is not supported; decompress it first"),
    (b"\xfd7zXZ", "this is compressed with xz, which is not supported; decompress it first"),
    (
        b"\x04\x22\x4d\x18",
        "this is compressed with lz4, which is not supported; decompress it first",
    ),
    (b"//", "it begins with a comment, which JSON does not have; remove it"),
    (b"```", "it begins with the fence of a code block; remove the lines with ```"),
    (b"<", "this looks like HTML or XML"),
];

/// Reason for refusing a file with zero bytes.
pub(super) const ZERO_BYTES: &str = "it contains zero bytes, so it is not text";

/// Returns the format of a file that begins with `ahead`; `None` if the file is empty.
///
/// # Errors
/// If no supported format begins with these bytes.
pub(super) fn detect(ahead: &[u8]) -> Result<Option<Format>, ReadError> {
    for (begins, reason) in UNSUPPORTED {
        if ahead.starts_with(begins) {
            return Err(ReadError::Unknown(reason));
        }
    }
    let last = ahead.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    if ahead[..last].contains(&0) {
        return Err(ReadError::Unknown(ZERO_BYTES));
    }
    let (first, rest) = match significant(ahead) {
        (Some(first), rest) => (first, rest),
        (None, _) => return Ok(None),
    };
    let (second, after) = significant(rest);
    Ok(Some(match (first, second) {
        (b'{', _) => {
            if is_json_object(second) {
                Format::JsonLines
            } else {
                Format::Edn
            }
        }
        (b'[', Some(b'{')) if is_json_object(significant(after).0) => Format::JsonArray,
        (b'[', Some(b'[')) => is_json_tuple(after).map_or(Format::Log, |is_json| match is_json {
            true => Format::JsonArray,
            false => Format::Edn,
        }),
        (b'[', Some(b'0'..=b'9' | b'"')) => {
            is_json_tuple(rest).map_or(Format::Log, |is_json| match is_json {
                true => Format::JsonLines,
                false => Format::Edn,
            })
        }
        (b'[', Some(b'{' | b'#' | b';' | b'(' | b':' | b']') | None) | (b'(' | b';' | b'#', _) => {
            Format::Edn
        }
        _ => Format::Log,
    }))
}

/// Searches for an entry `[process type f value]` after its opening bracket. Returns true if the
/// entry is JSON, false if it is EDN, and `None` if there is no such entry.
fn is_json_tuple(rest: &[u8]) -> Option<bool> {
    let is_space = |byte: &u8| byte.is_ascii_whitespace() || *byte == b',';
    let rest = rest.trim_ascii_start();
    let (process, after) = rest.split_at(rest.iter().position(is_space)?);
    let is_process = process.first() == Some(&b'"') || process.iter().all(u8::is_ascii_digit);
    let after = &after[after.iter().position(|byte| !is_space(byte))?..];
    let kind: &[u8] = match after.first()? {
        b':' | b'"' => &after[1..],
        _ => return None,
    };
    let kinds: [&[u8]; 4] = [b"invoke", b"ok", b"fail", b"info"];
    let is_entry = is_process && kinds.iter().any(|name| kind.starts_with(name));
    is_entry.then_some(after[0] == b'"')
}

/// Returns true if the first JSON object continues after the end of its line, as in the output of
/// `jq`. Returns false if the object is merely cut off at the end of the line, so that the next
/// object begins there.
pub(super) fn spans_lines(ahead: &[u8]) -> bool {
    let (mut depth, mut is_text, mut is_escaped) = (0_u32, false, false);
    for (at, byte) in ahead.iter().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if is_text => is_escaped = true,
            b'"' => is_text = !is_text,
            b'\n' if is_text => return false,
            _ if is_text => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth <= 1 => return false,
            b'}' | b']' => depth -= 1,
            b'\n' if depth > 0 => {
                let next = ahead[at..].trim_ascii_start().first();
                return next.is_some_and(|next| depth > 1 || *next != b'{');
            }
            _ => {}
        }
    }
    false
}

/// Returns true if `first`, the first character after an opening brace, begins a JSON name. In an
/// EDN map, a keyword follows the brace.
const fn is_json_object(first: Option<u8>) -> bool {
    matches!(first, Some(b'"'))
}

/// First byte after white space and comments, and the bytes after it.
fn significant(mut bytes: &[u8]) -> (Option<u8>, &[u8]) {
    loop {
        bytes = bytes.trim_ascii_start();
        match bytes.split_first() {
            None => return (None, bytes),
            Some((b';', rest)) => match rest.iter().position(|byte| *byte == b'\n') {
                Some(end) => bytes = &rest[end..],
                // The comment fills the whole buffer. Only EDN has such comments, so the rest does
                // not matter.
                None => return (Some(b';'), &[]),
            },
            Some((first, rest)) => return (Some(*first), rest),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_on_several_lines_differ_from_cut_objects() {
        for (begins, expected) in [
            ("{\"a\":1}\n{\"b\"", false),
            ("{\n  \"a\": 1\n}", true),
            ("{\"a\": 1,\n  \"b\": 2}", true),
            ("{\"a\": [\n{\"b\"", true),
            ("{\"a\": 1,\n{\"b\"", false),
            ("{\"a}\\\"\n{\"b\"", false),
            ("{\"a\": 1\n", false),
        ] {
            assert_eq!(spans_lines(begins.as_bytes()), expected, "{begins}");
        }
    }

    #[test]
    fn formats_are_detected_by_their_first_bytes() {
        for (begins, format) in [
            ("{\"tribunal_history\":1}", Format::JsonLines),
            (" {\n \"type\"", Format::JsonLines),
            ("[{\"type\":", Format::JsonArray),
            ("[\n  {\n    \"type\":", Format::JsonArray),
            ("{:type :invoke", Format::Edn),
            ("#jepsen.history.Op{:index 0", Format::Edn),
            ("; a comment\n[{:type", Format::Edn),
            ("({:type", Format::Edn),
            ("[#jepsen.history.Op{", Format::Edn),
            ("[]", Format::Edn),
            ("{}", Format::Edn),
            ("INFO  jepsen.util - 0\t:invoke\t:read\tnil", Format::Log),
            ("0\t:invoke\t:read\tnil", Format::Log),
            ("[main] INFO", Format::Log),
            ("[12:00:01 jepsen] INFO", Format::Log),
            ("[0 :invoke :write 1]", Format::Edn),
            ("[[0, :invoke, :write, 1]", Format::Edn),
            ("[:nemesis :info :start nil]", Format::Edn),
            ("[0, \"invoke\", \"write\", 1]", Format::JsonLines),
            ("[\n [\"nemesis\",\"info\"", Format::JsonArray),
        ] {
            assert_eq!(detect(begins.as_bytes()).unwrap(), Some(format), "{begins}");
        }
        assert_eq!(detect(b" \n").unwrap(), None);
        assert!(detect(b"JEPSEN\0\0\0\x01").is_err());
        assert!(detect(b"a\0b").is_err());
    }
}
