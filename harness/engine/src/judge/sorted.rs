//! Findings of a run, sorted by what they mean.

use tribunal_history::{ExpectedViolation, Finding, Verdict};

use super::standing::{Doubt, Standing};

/// Findings, with the violations that the claim allows set apart.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Sorted {
    /// Findings that count for the verdict, in order of the checkers.
    pub findings: Vec<Finding>,
    /// Violations that the claim allows.
    pub expected: Vec<ExpectedViolation>,
    /// Whether a violation proves a bug.
    pub(super) has_proof: bool,
    /// Doubts about violations, each with its position in `findings`.
    doubts: Vec<(usize, Doubt)>,
}

/// A finding with its standing; `None` unless it is a violation.
pub(super) type Judged = (Finding, Option<Standing>);

/// Findings of which none is expected, because no claim applies.
impl From<Vec<Finding>> for Sorted {
    fn from(findings: Vec<Finding>) -> Sorted {
        Sorted { findings, ..Sorted::default() }
    }
}

impl Sorted {
    /// The findings, then the expected violations.
    pub fn all(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().chain(self.expected.iter().map(|it| &it.finding))
    }

    /// Adds findings. Beside a proof, a doubted violation becomes *unknown*, so that every
    /// violation of an invalid run is a bug.
    pub(super) fn add(&mut self, judged: impl IntoIterator<Item = Judged>) {
        for (finding, standing) in judged {
            match standing {
                Some(Standing::Allowed(reason)) => {
                    self.expected.push(ExpectedViolation { finding, reason });
                    continue;
                }
                Some(Standing::Doubted(doubt)) => self.doubts.push((self.findings.len(), doubt)),
                Some(Standing::Proven) => self.has_proof = true,
                None => {}
            }
            self.findings.push(finding);
        }
        if self.has_proof {
            for (position, doubt) in self.doubts.drain(..) {
                make_unknown(&mut self.findings[position], doubt.cause());
            }
        }
    }

    /// Whether this doubt keeps the run from being *invalid*.
    pub(super) fn has_doubt(&self, doubt: Doubt) -> bool {
        self.doubts.iter().any(|(_, it)| *it == doubt)
    }
}

/// Makes a violation *unknown*, because something other than the system may have caused it.
pub(super) fn make_unknown(violation: &mut Finding, cause: &str) {
    (violation.verdict, violation.anomaly) = (Verdict::Unknown, String::new());
    violation.summary = format!("{cause} may explain this: {}", violation.summary);
}
