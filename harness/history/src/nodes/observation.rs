//! Things that a node is seen to do. They start faults and guide a hunt; no checker reads them.

use serde::{Deserialize, Serialize};

use crate::NodeId;

/// Largest length of a [`shape`] in bytes.
const SHAPE_BYTES_MAX: usize = 160;

/// Kind of event at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Action {
    /// The node takes a role: `leader`, `candidate` or `follower`.
    Becomes,
    /// The node is ready after a start, or goes on after a pause.
    Starts,
    /// One of Tribunal's own nodes reports a coverage mark, or another program a true assertion.
    /// The text is the mark or the message.
    Reaches,
    /// An operation at the node ends, such as `write ok` or `read info timeout`. A client's error
    /// text is a further event, `error TEXT`.
    Answers,
    /// The node sends a message, in the clusters `sim`, `process` and `virtual`. The text is its
    /// label, such as `vote yes`, or Maelstrom's `type`. Over TCP it is `connection`, or `data`
    /// after 500 ms of silence.
    Sends,
    /// The node receives a message, in the simulator. The text is the message's label.
    Receives,
    /// The node has synced a file. The text is its path in the data directory, or empty in the
    /// simulator. An unmodified program needs the cluster `namespace` or `virtual`, or `docker`
    /// with `--option disk-faults=on`.
    Syncs,
    /// An unmodified program renames a file, in the same clusters as for `syncs`. The text is
    /// the new path.
    Renames,
    /// A pod, or a live node that Tribunal started, prints a line on standard output or error.
    /// Secrets are masked.
    Prints,
    /// An unmodified program has called a sync, which has had no effect yet. The text and the
    /// clusters are those of `syncs`.
    BeforeSync,
}

impl Action {
    /// The word in schedules and reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            Action::Becomes => "becomes",
            Action::Starts => "starts",
            Action::Reaches => "reaches",
            Action::Answers => "answers",
            Action::Sends => "sends",
            Action::Receives => "receives",
            Action::Syncs => "syncs",
            Action::Renames => "renames",
            Action::Prints => "prints",
            Action::BeforeSync => "before-sync",
        }
    }

    /// Whether an unmodified program shows this only through the disk of power cuts.
    #[doc(hidden)]
    pub const fn is_of_files(self) -> bool {
        matches!(self, Action::BeforeSync | Action::Syncs | Action::Renames)
    }
}

/// Position of a node's replicated log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LogPosition {
    /// Index of the last entry.
    pub last: u64,
    /// Index of the last committed entry.
    pub committed: u64,
}

/// One thing that a node did.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Observation<'a> {
    /// The node.
    pub node: NodeId,
    /// Kind of the observation.
    pub action: Action,
    /// Role, mark, label of the message, file or line; may be empty.
    pub what: &'a str,
    /// Other end of a message.
    pub peer: Option<NodeId>,
    /// Term of the role or of the message.
    pub term: Option<u64>,
    /// Position of the node's log afterwards.
    pub log: Option<LogPosition>,
}

impl<'a> Observation<'a> {
    /// Creates an observation without the optional parts.
    pub const fn new(node: NodeId, action: Action, what: &'a str) -> Observation<'a> {
        Observation { node, action, what, peer: None, term: None, log: None }
    }
}

/// Words of a text that stay equal from run to run: those without a digit.
pub fn stable_words(text: &str) -> impl Iterator<Item = &str> + Clone {
    text.split(|it: char| !it.is_alphanumeric())
        .filter(|word| !word.is_empty() && !word.bytes().any(|byte| byte.is_ascii_digit()))
}

/// Writes into `out` the [`stable_words`] of a text, separated by single spaces, up to 160 bytes.
pub fn shape(text: &str, out: &mut String) {
    out.clear();
    if text.len() < SHAPE_BYTES_MAX && shape_of_ascii(text, out) {
        return;
    }
    out.clear();
    for word in stable_words(text) {
        if out.len() + word.len() >= SHAPE_BYTES_MAX {
            break;
        }
        if !out.is_empty() {
            out.push(' ');
        }
        out.push_str(word);
    }
}

/// As [`shape`], in one pass: a hunt needs it for every message. False if the text is not ASCII.
fn shape_of_ascii(text: &str, out: &mut String) -> bool {
    let (mut start, mut has_digit) = (0, false);
    for at in 0..=text.len() {
        match text.as_bytes().get(at) {
            Some(b'a'..=b'z' | b'A'..=b'Z') => {}
            Some(b'0'..=b'9') => has_digit = true,
            Some(0x80..) => return false,
            _ => {
                if at > start && !has_digit {
                    if !out.is_empty() {
                        out.push(' ');
                    }
                    out.push_str(&text[start..at]);
                }
                (start, has_digit) = (at + 1, false);
            }
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shaped(text: &str) -> String {
        let mut out = "old".to_owned();
        shape(text, &mut out);
        out
    }

    #[test]
    fn a_shape_has_no_times_ids_or_punctuation() {
        let line = "2026-03-01T10:00:01Z [INFO] 8e9e05c5 became leader at term 12";
        assert_eq!(shaped(line), "INFO became leader at term");
        assert_eq!(shaped("wal/0000000000000001.wal"), "wal wal");
        assert_eq!(shaped("größer: 3"), "größer");
    }

    #[test]
    fn a_long_text_is_cut_between_words() {
        let cut = shaped(&"wört ".repeat(100));
        assert!((150..=SHAPE_BYTES_MAX).contains(&cut.len()) && cut.ends_with(" wört"), "{cut}");
        assert_eq!(shaped(&cut), cut);
    }
}
