//! One known finding, and the violations that it covers.

use serde::{Deserialize, Serialize};
use tribunal_history::known::{Damage, Persistence, Sighting, Signature};

use crate::one_run::identity::Identity;

/// A table `[[finding]]`; `docs/known-findings.md` explains the keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct KnownEntry {
    pub(crate) note: String,
    pub(crate) system: String,
    pub(crate) property: String,
    pub(crate) anomaly: String,
    pub(crate) course: Option<Persistence>,
    /// Kinds of damage that the run may have.
    #[serde(default)]
    pub(crate) damage: Vec<Damage>,
    /// Faults that must all have begun.
    #[serde(default)]
    pub(crate) needs: Vec<String>,
    /// Faults of which one must have begun, unless there are none.
    #[serde(default)]
    pub(crate) after: Vec<String>,
    pub(crate) message: Option<String>,
    pub(crate) place: Option<String>,
    /// Whether a run passes although the search behind this violation is incomplete.
    #[serde(default)]
    pub(crate) may_hide_others: bool,
    #[serde(default, deserialize_with = "super::file::day")]
    pub(crate) first_seen: Option<String>,
}

impl KnownEntry {
    pub(crate) fn identity(&self) -> Identity {
        let KnownEntry { system, property, anomaly, course, damage, message, place, .. } =
            self.clone();
        let rest = Signature::default();
        Identity::stated(Signature {
            system,
            property,
            anomaly,
            course,
            damage,
            message,
            place,
            ..rest
        })
    }

    pub(crate) fn covers(&self, seen: &Signature) -> bool {
        self.system == seen.system
            && self.has_its_faults(&seen.after)
            && self.identity().covers(seen)
    }

    pub(crate) fn has_its_faults(&self, begun: &[String]) -> bool {
        self.needs.iter().all(|it| begun.contains(it))
            && (self.after.is_empty() || self.after.iter().any(|it| begun.contains(it)))
    }

    /// The signature in words.
    pub fn title(&self) -> String {
        let mut title = self.identity().signature().to_string();
        for (word, faults, joint) in
            [("needs", &self.needs, " and "), ("after", &self.after, " or ")]
        {
            title.extend((!faults.is_empty()).then(|| format!(", {word} {}", faults.join(joint))));
        }
        title
    }

    /// The user's note.
    pub fn note(&self) -> &str {
        &self.note
    }

    pub(crate) fn sighting(&self) -> Sighting {
        Sighting { title: self.title(), note: Some(self.note.clone()) }
    }
}
