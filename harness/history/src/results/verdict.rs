//! Verdicts: valid, unknown or invalid.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Verdict of a checker. The variants are ordered so that `max` merges verdicts: one violation
/// outweighs all unknown results, and one unknown result outweighs all valid ones.
///
/// A failure of the harness is not a verdict but an error of the run.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// No violation: the promise allows the history.
    #[default]
    Valid,
    /// The checker could not decide whether the promise holds.
    Unknown,
    /// A violation was found.
    Invalid,
}

impl Verdict {
    /// Verdict in capitals, for headlines.
    pub const fn headline(self) -> &'static str {
        match self {
            Verdict::Valid => "VALID",
            Verdict::Unknown => "UNKNOWN",
            Verdict::Invalid => "INVALID",
        }
    }

    /// Symbol next to the verdict, so that its meaning does not depend on colour alone.
    pub const fn mark(self) -> &'static str {
        match self {
            Verdict::Valid => "✓",
            Verdict::Unknown => "?",
            Verdict::Invalid => "✗",
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Verdict::Valid => "valid",
            Verdict::Unknown => "unknown",
            Verdict::Invalid => "invalid",
        })
    }
}

impl FromIterator<Verdict> for Verdict {
    fn from_iter<I: IntoIterator<Item = Verdict>>(verdicts: I) -> Verdict {
        verdicts.into_iter().max().unwrap_or_default()
    }
}
