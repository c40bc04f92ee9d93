//! Classes of violations, and what they say about a run whichever checker reports them.
//!
//! A finding names its class in [`Finding::anomaly`](crate::Finding::anomaly).

mod names;

pub use names::*;

/// Facts about one class of violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Anomaly {
    /// Name in findings.
    pub name: &'static str,
    /// Events of a record by which the extent of a violation is measured.
    pub sign: Sign,
    /// Whether a violation can hide damage to the data.
    pub concerns_data: bool,
    /// Whether a violation is about the state at the end of a run.
    pub is_about_the_end: bool,
    /// Whether a violation is a value that no operation wrote.
    pub is_invention: bool,
}

/// Events that show a violation again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sign {
    /// Reads that lack acknowledged elements, or that are stale where the property forbids it.
    MissingChange,
    /// Answers that lack a change which was acknowledged before they began.
    StaleAnswer,
    /// Elements that were put in once and came out more often.
    Duplicate,
    /// Ids that had been given before.
    ReusedId,
    /// Grants of a lock whose token is not above an earlier one.
    OldToken,
    /// Reads of a bank with another total than the first read.
    WrongTotal,
    /// Exits that the harness did not cause.
    Exit,
    /// Operations of nodes that did not serve after the last heal.
    Unserved,
}

const fn ordinary(name: &'static str) -> Anomaly {
    Anomaly {
        name,
        sign: Sign::MissingChange,
        concerns_data: true,
        is_about_the_end: false,
        is_invention: false,
    }
}

/// Rows of the built-in anomalies that differ from an ordinary one.
pub const ANOMALIES: &[Anomaly] = &[
    Anomaly { sign: Sign::StaleAnswer, ..ordinary(STALE_READ) },
    Anomaly { sign: Sign::Duplicate, ..ordinary(TAKEN_TWICE) },
    Anomaly { sign: Sign::ReusedId, ..ordinary(DUPLICATE_ID) },
    Anomaly { sign: Sign::OldToken, ..ordinary(TOKEN_WENT_BACK) },
    Anomaly { sign: Sign::OldToken, ..ordinary(TOKEN_GIVEN_TWICE) },
    Anomaly { sign: Sign::WrongTotal, ..ordinary(WRONG_TOTAL) },
    Anomaly { sign: Sign::Exit, ..ordinary(UNASKED_EXIT) },
    Anomaly { sign: Sign::Unserved, concerns_data: false, ..ordinary(PROGRESS) },
    Anomaly { concerns_data: false, ..ordinary(FAILED_ASSERTION) },
    Anomaly { concerns_data: false, ..ordinary(FAILED_CHECK) },
    Anomaly { concerns_data: false, ..ordinary(FAILED_COMMAND) },
    Anomaly { concerns_data: false, ..ordinary(UNAVAILABLE) },
    Anomaly { is_about_the_end: true, ..ordinary(COPIES_DIFFER_IN_THE_END) },
    Anomaly { is_about_the_end: true, ..ordinary(DIFFERENT_LEADERS_IN_THE_END) },
    Anomaly { is_about_the_end: true, ..ordinary(WRONG_FINAL_COUNT) },
    Anomaly { is_invention: true, ..ordinary(VALUE_FROM_NOWHERE) },
    Anomaly { is_invention: true, ..ordinary(ELEMENT_FROM_NOWHERE) },
    Anomaly { is_invention: true, ..ordinary(UNEXPECTED_ELEMENT) },
];

impl Anomaly {
    /// Row with this name, or else an ordinary row without a name.
    pub fn of(name: &str) -> Anomaly {
        match ANOMALIES.iter().find(|row| row.name == name) {
            Some(row) => *row,
            // Each checker has its own word for what came twice, and so may a user's.
            None if name.starts_with("duplicate") => {
                Anomaly { sign: Sign::Duplicate, ..ordinary("") }
            }
            None => ordinary(""),
        }
    }
}
