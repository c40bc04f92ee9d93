//! Properties that runs are judged by, and what the harness may assume about their violations.
//!
//! A finding names its property in [`Finding::checker`](crate::Finding::checker). Code that treats
//! some properties differently asks for a column of [`Property`], or else compares with a constant
//! of this module. [`anomalies`](crate::anomalies) does the same for the classes of violations.

mod names;
mod table;

pub use names::*;
pub use table::PROPERTIES;

/// Facts about the checker of one property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Property {
    /// Name in findings.
    pub name: &'static str,
    /// Violations that no later event can explain.
    pub lasting: Lasting,
    /// Anomalies that the checker reports in the whole record under the same name, whatever else it
    /// finds. Another anomaly may end up hidden behind one that the claim allows.
    pub never_hidden: &'static [&'static str],
    /// Whether the checker goes on after its first anomaly, and has a finding for each.
    pub names_all: bool,
    /// `None` if the checker cannot judge parts of a record.
    pub search: Option<SearchMethod>,
    /// Whether the checker measures spans of time. It takes the end of a prefix for the end of
    /// every open span, so its violations last only when those around them have really ended.
    pub measures_time: bool,
    /// Whether every run has this checker, which needs no promise and no operations.
    pub judges_nodes: bool,
    /// Whether a violation can hide damage to the data.
    pub concerns_data: bool,
    /// Whether every stale read breaks the property. Elsewhere most of them are harmless.
    pub forbids_staleness: bool,
    /// Whether the checker relies on complete polls, or on the last read of each process.
    pub needs_last_answers: bool,
}

/// Violations that *last*: if a prefix of a record has one, the same checker finds a violation in
/// the whole record. The rows of `PROPERTIES` give the reasons.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lasting {
    /// No violation is certain before the end.
    Nothing,
    /// Violations of every anomaly but these.
    AllBut(&'static [&'static str]),
    /// The same, but only if no value is written twice.
    WithUniqueValuesAllBut(&'static [&'static str]),
}

/// Way to look behind the first violation of a checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchMethod {
    /// Judge the nodes that did not crash.
    OtherNodes,
    /// Judge each key alone.
    EachKey,
    /// Take answers back in the whole history.
    AllKeys,
}

impl Property {
    /// Row of a user's checker, of which nothing is known. It assumes the worst: a later event may
    /// explain any violation, and any violation may hide damage.
    pub const CAUTIOUS: Property = Property {
        name: "",
        lasting: Lasting::Nothing,
        never_hidden: &[],
        names_all: false,
        search: None,
        measures_time: false,
        judges_nodes: false,
        concerns_data: true,
        forbids_staleness: false,
        needs_last_answers: false,
    };

    /// Row with this name, or else [`Property::CAUTIOUS`]. A user's checker may have taken the name
    /// of a row, so a caller that relies on the row also checks whose checker it is.
    pub fn of(name: &str) -> &'static Property {
        PROPERTIES.iter().find(|row| row.name == name).unwrap_or(&Property::CAUTIOUS)
    }

    /// Whether a violation with this anomaly lasts.
    pub fn lasts(&self, anomaly: &str, has_unique_values: bool) -> bool {
        match self.lasting {
            Lasting::Nothing => false,
            Lasting::AllBut(passing) => !passing.contains(&anomaly),
            Lasting::WithUniqueValuesAllBut(passing) => {
                has_unique_values && !passing.contains(&anomaly)
            }
        }
    }

    /// Whether a violation with this anomaly lasts in a history of whose end nothing is known.
    pub fn outlasts_cut(&self, anomaly: &str) -> bool {
        !self.measures_time && self.lasts(anomaly, false)
    }

    /// Whether the anomaly is one of [`Property::never_hidden`].
    pub fn never_hides(&self, anomaly: &str) -> bool {
        self.never_hidden.contains(&anomaly)
    }
}
