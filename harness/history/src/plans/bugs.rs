//! Planted bugs: switches in a node's configuration that break the node on purpose.

use serde::{Deserialize, Serialize};

/// A planted bug as a system's registry describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BugInfo {
    /// Name of the bug, as given to `--bug`.
    pub name: &'static str,
    /// The broken behaviour, in one line.
    pub about: &'static str,
    /// Nemesis that exposes the bug, as given to `--nemesis`.
    pub nemesis: &'static str,
    /// Workload that exposes the bug.
    pub workload: &'static str,
    /// Further options that the bug needs, as given to `--option`.
    pub options: &'static [&'static str],
    /// Further flags of `run` that the bug needs, each with its value if it takes one, such as
    /// `--nodes 3`.
    pub flags: &'static [&'static str],
    /// Real systems that had a bug of this kind.
    pub seen_in: &'static str,
}

/// Error for a bug name that is not in the registry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown bug '{0}'")]
pub struct UnknownBug(pub String);

/// Set of planted bugs, stored as sorted names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BugSet {
    names: Vec<String>,
}

impl BugSet {
    /// Creates the set of the bugs with these names.
    ///
    /// # Errors
    /// Returns the first name that is not in `known`.
    pub fn new<'a>(
        names: impl IntoIterator<Item = &'a str>,
        known: &[BugInfo],
    ) -> Result<BugSet, UnknownBug> {
        let mut set = BugSet::default();
        for name in names {
            if !known.iter().any(|bug| bug.name == name) {
                return Err(UnknownBug(name.to_owned()));
            }
            set.names.push(name.to_owned());
        }
        set.names.sort();
        set.names.dedup();
        Ok(set)
    }

    /// Returns true if the bug with this name is planted.
    pub fn has(&self, name: &str) -> bool {
        self.names.iter().any(|planted| planted == name)
    }

    /// Returns true if no bug is planted.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Names of the planted bugs, sorted.
    pub fn names(&self) -> &[String] {
        &self.names
    }
}
