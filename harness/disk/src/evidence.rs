//! Records of what a disk did.

use std::time::Duration;

/// Counts of successful calls, over all starts of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Number of writes. The kernel splits large ones, and some that cross a page.
    pub writes: u64,
    /// Sum of their lengths.
    pub bytes_written: u64,
    /// Number of changes of names, sizes and extended attributes.
    pub changes: u64,
    /// Number of syncs of files, directories or everything.
    pub syncs: u64,
}

/// Kind of call that the disk refused or could not follow, although no fault asked for that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Description for the report.
    pub what: String,
    /// Number of such calls.
    pub count: u64,
    /// True if it could explain a crash or a violation.
    pub is_fatal: bool,
    /// Time of the first such call.
    pub since: std::time::Instant,
}

/// Effect of a power cut.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cut {
    /// Losses of up to 1,000 files, largest first.
    pub discarded: Vec<Discarded>,
    /// The last ten unsynced changes that survived, oldest first.
    pub survivors: Vec<String>,
    /// Number of all such changes.
    pub survivor_count: usize,
    /// The last place at which a change survived an earlier one.
    pub missing_sync: Option<MissingSync>,
    /// Kind of the state, in words without numbers; empty if there were no files to cut.
    pub state: String,
}

/// Two changes with no sync between them that covers the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingSync {
    /// The earlier change, which was lost.
    pub lost: String,
    /// The later change, which survived.
    pub kept: String,
}

impl Discarded {
    /// Value of [`Discarded::change`] if a file keeps its length, but loses its last bytes.
    #[doc(hidden)]
    pub const ZEROS_AT_END: &str = "its end is now zeros";
}

/// Loss of one file or directory in a power cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discarded {
    /// Path in the data directory, as the node last knew it.
    pub file: String,
    /// Number of written bytes that were lost.
    pub bytes: u64,
    /// Earliest undone change other than a write, such as `creation` or `rename from x`.
    pub change: Option<String>,
    /// Time from the file's last sync to the cut; `None` if it had none since the last cut.
    pub last_sync: Option<Duration>,
}
