//! Facts by which a violation is recognized in another run.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Whether a violation ended before its run did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Persistence {
    /// It ended.
    Passing,
    /// The last reads still showed it.
    Lasting,
}

impl Persistence {
    /// Name in files and outputs.
    pub const fn name(self) -> &'static str {
        match self {
            Persistence::Passing => "passing",
            Persistence::Lasting => "lasting",
        }
    }
}

/// Facts about a violation, without its keys, nodes and times.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    /// Name of the system.
    pub system: String,
    /// Name of the checker.
    pub property: String,
    /// Class of the violation.
    pub anomaly: String,
    /// `None` if the record does not tell.
    pub course: Option<Persistence>,
    /// Names of the faults that began before it, in order of the alphabet.
    pub after: Vec<String>,
    /// Message of a crash.
    pub message: Option<String>,
}

/// Title without the faults, such as `etcd, linearizable: stale read, passing`.
impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.system, self.property)?;
        if !self.anomaly.is_empty() {
            write!(f, ": {}", self.anomaly)?;
        }
        self.course.iter().try_for_each(|course| write!(f, ", {}", course.name()))?;
        self.message.iter().try_for_each(|message| write!(f, " “{message}”"))
    }
}
