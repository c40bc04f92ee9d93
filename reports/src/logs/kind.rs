//! The *kind* of a log line: its text, with `*` for numbers, ids, addresses and times.
//!
//! A kind depends on its line alone, so kinds that different runs have stored are comparable. A
//! change of these rules needs a new version of the profiles.

use tribunal_history::{Nanos, NodeId};

/// Maximum length of a line, in characters.
pub(super) const LINE_CHARS_MAX: usize = 4_000;
/// Maximum length of a kind, in bytes.
pub(super) const KIND_BYTES_MAX: usize = 240;

const CALENDAR: [&str; 21] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Mon",
    "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "AM", "PM",
];

/// A line of a node's log.
#[derive(Debug)]
pub struct Line {
    pub(super) node: NodeId,
    pub(super) time: Option<Nanos>,
    pub(super) text: String,
    pub(super) kind: String,
}

impl Line {
    /// Line that arrived at `time`, if that is recorded; `None` if it is blank. O(length).
    pub fn new(node: NodeId, time: Option<Nanos>, text: &str) -> Option<Line> {
        let text = without_colours(text.trim_start_matches('\u{feff}').trim_end());
        let kind = kind_of(&text);
        (!kind.is_empty()).then_some(Line { node, time, text, kind })
    }
}

fn without_colours(text: &str) -> String {
    let mut parts = text.split('\u{1b}');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_code = |it: char| it.is_ascii_digit() || it == ';';
        let rest = part.strip_prefix('[').map(|it| it.trim_start_matches(is_code));
        match rest.and_then(|it| it.strip_prefix('m')) {
            Some(rest) => out.push_str(rest),
            None => out.extend(["\u{1b}", part]),
        }
    }
    out
}

/// The first `bytes` of a text, or fewer if they end inside a character.
pub(super) fn beginning(text: &str, bytes: usize) -> &str {
    (0..=bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

pub(super) fn kind_of(text: &str) -> String {
    let mut rest = beginning(text.trim(), LINE_CHARS_MAX);
    let mut kind = String::with_capacity(KIND_BYTES_MAX);
    // End of the last mask, while only separators follow it. A date or a list is one mask.
    let mut mask_end = None;
    while let Some(first) = rest.chars().next().filter(|_| kind.len() < KIND_BYTES_MAX) {
        let word = &rest[..rest.find(|it| !is_in_word(it)).unwrap_or(rest.len())];
        let masked = node_folder(rest).or_else(|| is_variable(word).then_some(word.len()));
        let (token, after) = rest.split_at(masked.unwrap_or(word.len().max(first.len_utf8())));
        match (masked, mask_end) {
            (Some(_), Some(end)) => kind.truncate(end),
            (Some(_), None) => {
                kind.push('*');
                mask_end = Some(kind.len());
            }
            _ if first.is_whitespace() => kind.extend((!kind.ends_with(' ')).then_some(' ')),
            _ => {
                kind.push_str(token);
                mask_end = mask_end.filter(|_| matches!(first, '.' | ':' | ',' | '/' | '+'));
            }
        }
        rest = after;
    }
    beginning(&kind, KIND_BYTES_MAX).to_owned()
}

/// Other scripts may have no blanks, so that one digit would mask a whole sentence.
const fn is_in_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '-' | '_' | 'µ')
}

/// Length of the path to the nodes' folders with which `text` begins. It depends on the store.
fn node_folder(text: &str) -> Option<usize> {
    const NODES: &str = "/nodes/";
    let path = beginning(text.strip_prefix('/')?, KIND_BYTES_MAX).split([' ', '"']).next()?;
    path.find(NODES).filter(|at| path[..*at].contains("/runs/")).map(|at| 1 + at + NODES.len())
}

fn is_variable(word: &str) -> bool {
    let bytes = word.as_bytes();
    // Random letters change their case more often than a name such as `MsgAppResp` does.
    let is_random = || {
        let is_rise = |it: &&[u8]| it[0].is_ascii_lowercase() && it[1].is_ascii_uppercase();
        let capitals = bytes[1..].iter().filter(|it| it.is_ascii_uppercase()).count();
        bytes.windows(2).filter(is_rise).count() >= 2 && 3 * capitals >= bytes.len()
    };
    bytes.iter().any(u8::is_ascii_digit)
        || matches!(bytes.len(), 2 | 3) && CALENDAR.contains(&word)
        || bytes.len() >= 8 && (bytes.iter().all(u8::is_ascii_hexdigit) || is_random())
}
