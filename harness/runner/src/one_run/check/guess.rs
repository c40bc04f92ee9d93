//! Guesses about what a file leaves open, and their effect on the verdict.
//!
//! Every guess has a flag that makes it a fact, and each of its alternatives has one too. If the
//! verdict with an alternative's flag is another one, the guess would decide, so the result is
//! *unknown*.

use serde::Serialize;
use tribunal_history::{Finding, Verdict};

/// Question that a file may leave open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Topic {
    /// Whether values are pairs of key and value.
    Keys,
    /// Whether a write wrote its argument or its answer.
    Written,
    /// The kind of object.
    Model,
    /// The initial value.
    Initial,
}

/// Assumption that neither the file nor a flag states.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Guess {
    pub about: Topic,
    /// The assumption, as a note for the user.
    pub assumed: String,
    /// Flag that states the assumption.
    pub flag: String,
    /// Other assumptions that fit the file and could change its verdict.
    pub alternatives: Vec<Alternative>,
}

/// Assumption in place of a guess.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Alternative {
    /// The assumption, as a clause after *if*.
    pub assumed: String,
    /// Flag that states the assumption; `None` if the file must be corrected first.
    pub flag: Option<String>,
    /// Verdict with this flag; *unknown* without a flag.
    pub verdict: Verdict,
}

impl Alternative {
    /// Alternative that a flag states.
    pub(super) fn new(
        assumed: impl Into<String>,
        flag: impl Into<String>,
        verdict: Verdict,
    ) -> Self {
        Alternative { assumed: assumed.into(), flag: Some(flag.into()), verdict }
    }

    /// Alternative that cannot be judged, because the file would be wrong.
    pub(super) const fn of_mistake(assumed: String) -> Alternative {
        Alternative { assumed, flag: None, verdict: Verdict::Unknown }
    }
}

impl Guess {
    /// Guess without alternatives.
    pub(super) fn new(about: Topic, assumed: impl Into<String>, flag: impl Into<String>) -> Guess {
        Guess { about, assumed: assumed.into(), flag: flag.into(), alternatives: Vec::new() }
    }

    /// Note for the user. `None` for the usual initial value, unless another one fits.
    pub(super) fn note(&self) -> Option<String> {
        let others = self.alternatives.iter().map(|other| {
            let flag = other.flag.as_ref().map_or(String::new(), |flag| format!(" (`{flag}`)"));
            format!(". If {}{flag}, the verdict is {}", other.assumed, other.verdict)
        });
        let is_usual = self.about == Topic::Initial && self.alternatives.is_empty();
        (!is_usual).then(|| std::iter::once(self.assumed.clone()).chain(others).collect())
    }
}

/// Worst verdict of these findings; *unknown* if there are none.
pub(super) fn worst(found: &[Finding]) -> Verdict {
    found.iter().map(|finding| finding.verdict).max().unwrap_or(Verdict::Unknown)
}

/// Reason why a guess would decide, with the flags that settle it; `None` if every alternative has
/// this verdict too.
fn doubt(guesses: &[Guess], verdict: Verdict) -> Option<String> {
    let all = guesses.iter().flat_map(|guess| guess.alternatives.iter().map(move |it| (guess, it)));
    let (guess, other) = all
        .filter(|(_, other)| other.verdict != verdict)
        .min_by_key(|(_, other)| other.verdict == Verdict::Unknown)?;
    let legal = match other.verdict {
        Verdict::Valid => "legal",
        Verdict::Unknown => "undecided",
        Verdict::Invalid => "illegal",
    };
    let (assumed, own) = (&other.assumed, &guess.flag);
    Some(match &other.flag {
        Some(flag) => format!("{legal} if {assumed}: give `{flag}`, or `{own}` if not"),
        None => format!("{legal} if {assumed}: correct the file, or give `{own}` if not"),
    })
}

/// Changes the findings that give the verdict to *unknown* if a guess would decide it.
pub(super) fn doubted(found: Vec<Finding>, guesses: &[Guess]) -> Vec<Finding> {
    let verdict = worst(&found);
    let Some(doubt) = doubt(guesses, verdict).filter(|_| verdict != Verdict::Unknown) else {
        return found;
    };
    let doubted = |finding: Finding| {
        if finding.verdict != verdict {
            return finding;
        }
        Finding {
            verdict: Verdict::Unknown,
            anomaly: String::new(),
            details: std::iter::once(finding.summary).chain(finding.details).collect(),
            summary: doubt.clone(),
            ..finding
        }
    };
    found.into_iter().map(doubted).collect()
}
