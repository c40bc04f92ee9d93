//! Settings of a disk.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// Rules for the unsynced changes that a power cut may lose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum CrashModel {
    /// A cut keeps a prefix of the journal, and any version of each page that has a block.
    #[default]
    Ext4,
    /// As `Ext4`, but any sector may have its old content, and appended data may have gaps.
    Scatter,
    /// As `Scatter`, but a sync covers only its own file or directory.
    Posix,
    /// As `Ext4`, but the sync of a file stores no other names than its own.
    Names,
}

impl CrashModel {
    const fn as_str(self) -> &'static str {
        match self {
            CrashModel::Ext4 => "ext4",
            CrashModel::Scatter => "scatter",
            CrashModel::Posix => "posix",
            CrashModel::Names => "names",
        }
    }

    /// Whether the sizes of all files become durable together and in order, as by ext4's journal.
    pub(crate) fn is_journaled(self) -> bool {
        self != CrashModel::Posix
    }

    /// Whether each commit of the journal also stores all names.
    pub(crate) fn commits_names(self) -> bool {
        self != CrashModel::Names
    }

    /// Whether a cut can leave gaps in appended data, and old sectors in a page.
    pub(crate) const fn scatters(self) -> bool {
        matches!(self, CrashModel::Scatter | CrashModel::Posix)
    }
}

impl fmt::Display for CrashModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for CrashModel {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        [CrashModel::Ext4, CrashModel::Names, CrashModel::Scatter, CrashModel::Posix]
            .into_iter()
            .find(|model| model.as_str() == name)
            .ok_or_else(|| {
                format!("{name:?} is no crash model; give ext4, names, scatter or posix")
            })
    }
}

/// Settings of a [`Disk`](crate::Disk).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskOptions {
    /// Rules of power cuts.
    pub model: CrashModel,
    /// Duration of a sync. No sync reaches a device, and an instant one would hide races.
    pub sync_delay: Duration,
    /// Largest amount of data that the node may store. Holes and preallocated space are free.
    pub bytes_max: u64,
}

impl Default for DiskOptions {
    fn default() -> Self {
        DiskOptions {
            model: CrashModel::default(),
            sync_delay: Duration::from_micros(50),
            bytes_max: 2 << 30,
        }
    }
}
