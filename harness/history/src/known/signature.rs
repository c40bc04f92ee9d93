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

/// Harm to the data of a run, which the name of its violation may not tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Damage {
    /// Acknowledged elements are gone.
    Missing,
    /// Elements came out more often than they were put in.
    Duplicated,
    /// A final read lacks an acknowledged change.
    Outdated,
}

impl Damage {
    /// Name in files and outputs.
    pub const fn name(self) -> &'static str {
        match self {
            Damage::Missing => "missing",
            Damage::Duplicated => "duplicated",
            Damage::Outdated => "outdated",
        }
    }
}

/// Identity of a failure: the facts about a violation that are the same whenever its bug shows.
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
    /// Damage in the whole run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damage: Vec<Damage>,
    /// Names of the faults that began before it, in order of the alphabet.
    pub after: Vec<String>,
    /// Message of a crash, or of a command that names no failing test.
    pub message: Option<String>,
    /// First own frame of a crash, failing test of a command, or what has not recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// Whether unrelated bugs have the same facts, apart from the place.
    #[serde(skip)]
    pub needs_place: bool,
    /// Message that release 0.1.3 gave this crash. Its entries have that.
    #[serde(skip)]
    pub released_message: Option<String>,
}

impl Signature {
    /// Whether the last reads still showed the violation.
    pub fn lasts(&self) -> bool {
        self.course == Some(Persistence::Lasting)
    }

    /// The part of the title after the anomaly; empty if there is none.
    pub fn details(&self) -> String {
        let mut text = String::new();
        if let Some(course) = self.course {
            text += &format!(", {}", course.name());
        }
        if !self.damage.is_empty() {
            let names: Vec<_> = self.damage.iter().map(|it| it.name()).collect();
            text += &format!(", with {} data", names.join(" and "));
        }
        if let Some(message) = &self.message {
            text += &format!(" “{message}”");
        }
        if let Some(place) = &self.place {
            text += &format!(" in {place}");
        }
        text
    }
}

/// Title without the faults, such as `etcd, linearizable: stale read, passing`.
impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.system, self.property)?;
        if !self.anomaly.is_empty() {
            write!(f, ": {}", self.anomaly)?;
        }
        f.write_str(&self.details())
    }
}
