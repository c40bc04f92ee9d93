//! Notes: events that a protocol core reports.

use std::fmt;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Role of a node in its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Follows a leader, or waits for one.
    Follower,
    /// Requests votes.
    Candidate,
    /// Leads the term.
    Leader,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Follower => "follower",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        })
    }
}

/// An event that a protocol core reports. A note may concern state that is not durable, so no
/// invariant relies on notes alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Note {
    /// The node has a new role or term.
    Role {
        /// The role.
        role: Role,
        /// Term in which the node has the role.
        term: u64,
    },
    /// An entry was appended to the log.
    Appended {
        /// Index of the entry, from 1.
        index: u64,
        /// Term of the entry.
        term: u64,
        /// Digest of the entry and all entries before it.
        digest: u64,
    },
    /// All entries up to this index are committed.
    Committed {
        /// Index of the last committed entry.
        index: u64,
    },
    /// An entry was applied to the state machine.
    Applied {
        /// Index of the entry.
        index: u64,
        /// Session of the command; 0 if there is none.
        session: u64,
        /// Sequence number of the command in the session.
        sequence: u64,
    },
    /// The protocol reached a coverage mark.
    Mark(CoverageMark),
}

/// A protocol event that a good batch of runs should reach at least once. A mark that was never
/// reached shows a gap in the tests.
///
/// Each protocol defines its own marks. A name consists of lower-case letters, digits and dashes.
/// The mark contains the name itself, not a pointer, so that [`Note`] is `Copy`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CoverageMark {
    name: [u8; CoverageMark::BYTES_MAX],
}

impl CoverageMark {
    /// Maximum length of a name in bytes.
    pub const BYTES_MAX: usize = 31;

    /// Creates the mark with this name.
    ///
    /// # Panics
    /// If the name is not valid (see [`CoverageMark::read`]). Intended for constants, where the
    /// panic is a compile error.
    pub const fn new(name: &str) -> CoverageMark {
        match CoverageMark::read(name) {
            Some(mark) => mark,
            None => panic!("a mark's name has 1 to 31 lower-case letters, digits and dashes"),
        }
    }

    /// Creates the mark with this name; `None` unless it has 1 to [`CoverageMark::BYTES_MAX`]
    /// lower-case letters, digits and dashes.
    pub const fn read(name: &str) -> Option<CoverageMark> {
        let (name, mut kept, mut at) = (name.as_bytes(), [0; CoverageMark::BYTES_MAX], 0);
        if name.is_empty() || name.len() > CoverageMark::BYTES_MAX {
            return None;
        }
        while at < name.len() {
            if !matches!(name[at], b'a'..=b'z' | b'0'..=b'9' | b'-') {
                return None;
            }
            kept[at] = name[at];
            at += 1;
        }
        Some(CoverageMark { name: kept })
    }

    /// Name of the mark.
    pub fn name(&self) -> &str {
        let end = self.name.iter().position(|byte| *byte == 0).unwrap_or(CoverageMark::BYTES_MAX);
        std::str::from_utf8(&self.name[..end]).unwrap_or_default()
    }
}

macro_rules! shared_marks {
    ($($(#[$doc:meta])* $constant:ident $name:literal $text:literal),* $(,)?) => {
        /// Marks that several protocols share. The constants are named like the enum variants that
        /// they replaced after the first release.
        #[expect(non_upper_case_globals, reason = "programs use these names")]
        impl CoverageMark {
            $($(#[$doc])* pub const $constant: CoverageMark = CoverageMark::new($name);)*

            /// All shared marks. Raft can reach each of them.
            pub const ALL: &[CoverageMark] = &[$(CoverageMark::$constant),*];

            /// Description of a shared mark; the name for any other mark.
            pub fn as_str(&self) -> &str {
                match *self {
                    $(CoverageMark::$constant => $text,)*
                    _ => self.name(),
                }
            }
        }
    };
}

shared_marks! {
    /// A node won an election.
    ElectionWon "election-won" "an election was won",
    /// A candidate gave up because of a leader or a higher term.
    ElectionLost "election-lost" "an election was lost",
    /// A refused pre-vote kept a node from starting an election.
    PreVoteRefused "pre-vote-refused" "a pre-vote was refused",
    /// A leader stepped down because it had no contact with a majority.
    QuorumLost "quorum-lost" "a leader stepped down without a majority",
    /// A leader stepped down with uncommitted entries.
    SteppedDownUncommitted "stepped-down-uncommitted"
        "a leader stepped down with uncommitted entries",
    /// A follower removed log entries that conflicted with the leader's log.
    LogTruncated "log-truncated" "a log was truncated",
    /// A leader went back in a follower's log to find the last matching entry.
    LogBackedOff "log-backed-off" "a leader backed off on a follower's log",
    /// A checkpoint replaced a part of the log.
    Compacted "compacted" "a log was compacted",
    /// A leader began to send a snapshot.
    SnapshotSent "snapshot-sent" "a snapshot was sent",
    /// A follower installed a snapshot.
    SnapshotInstalled "snapshot-installed" "a snapshot was installed",
    /// A repeated command was answered from its session without being applied again.
    DuplicateAnswered "duplicate-answered" "a repeated command was answered from its session",
    /// A session was dropped because the session table was full.
    SessionDropped "session-dropped" "a session was dropped",
    /// A request was forwarded to the leader.
    Forwarded "forwarded" "a request was forwarded",
    /// A round of heartbeats confirmed the leader before a read.
    ReadConfirmed "read-confirmed" "a read was confirmed by a majority",
    /// Recovery removed a partially written record at the end of the log.
    TornTailRepaired "torn-tail-repaired" "a torn tail was repaired",
}

impl fmt::Display for CoverageMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.as_str().replace('-', " "))
    }
}

impl fmt::Debug for CoverageMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Mark({})", self.name())
    }
}

impl Serialize for CoverageMark {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for CoverageMark {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let refuse = || D::Error::custom(format!("'{name}' is not a valid coverage mark"));
        CoverageMark::read(&name).ok_or_else(refuse)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_serialized_as_its_name() {
        assert_eq!(size_of::<Note>(), 32);
        let note = Note::Mark(CoverageMark::SteppedDownUncommitted);
        let text = serde_json::to_string(&note).unwrap();
        assert_eq!(text, r#"{"mark":"stepped-down-uncommitted"}"#);
        assert_eq!(serde_json::from_str::<Note>(&text).unwrap(), note);
    }

    #[test]
    fn long_or_upper_case_names_are_refused() {
        let long = "x".repeat(CoverageMark::BYTES_MAX);
        assert_eq!(
            CoverageMark::read(&long).map(|mark| mark.name().len()),
            Some(CoverageMark::BYTES_MAX)
        );
        for bad in ["", "Two Words", "ä", &format!("{long}x")] {
            assert!(CoverageMark::read(bad).is_none(), "{bad}");
            assert!(serde_json::from_str::<CoverageMark>(&format!("\"{bad}\"")).is_err(), "{bad}");
        }
    }

    #[test]
    fn marks_without_a_description_are_shown_by_name() {
        assert_eq!(CoverageMark::new("gap-filled").to_string(), "gap filled");
        assert_eq!(CoverageMark::Compacted.to_string(), "a log was compacted");
    }
}
