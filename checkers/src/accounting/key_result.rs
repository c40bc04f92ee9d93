//! Result of the check of one key.

use tribunal_history::{Nanos, UnsupportedOperation, Verdict, Witness};

/// A violation and its proof.
pub(crate) struct KeyViolation {
    /// Anomaly class.
    pub anomaly: &'static str,
    /// Subject of the violation, such as `element 5`.
    pub subject: String,
    /// Text that follows the name of the object, such as `lost element 5`.
    pub headline: String,
    /// Completion time of the operation that revealed the violation.
    pub at: Option<Nanos>,
    /// Operations that prove the violation.
    pub witness: Witness,
}

/// Named counts. A checker gives every key that it can judge the same names in the same order, so
/// that counts can be added.
pub(crate) type Figures = Vec<(&'static str, u64)>;

/// Result of the check of one key.
pub(crate) struct KeyResult {
    pub verdict: Verdict,
    /// The violation, if the verdict is *invalid*.
    pub violation: Option<KeyViolation>,
    /// Reason for the verdict *unknown*; otherwise empty.
    pub reason: String,
    /// Operation that the checker does not support; `None` unless such an operation is the reason
    /// for the verdict *unknown*.
    pub misfit: Option<UnsupportedOperation>,
    /// Whether the verdict is *unknown* because the replay of the evidence failed.
    pub is_defect: bool,
    /// Whether the verdict is *unknown* only unless another key is judged.
    pub is_untested: bool,
    /// Parts of the history that the model does not judge: their numbers, with singular nouns.
    pub unjudged: Vec<(u64, &'static str)>,
    pub figures: Figures,
    /// Further detail lines about this key.
    pub lines: Vec<String>,
    /// Peak memory of the check in bytes.
    pub bytes: u64,
}

impl KeyResult {
    /// Result of a key without violations.
    pub(crate) fn valid(figures: Figures) -> KeyResult {
        KeyResult {
            verdict: Verdict::Valid,
            violation: None,
            reason: String::new(),
            misfit: None,
            is_defect: false,
            is_untested: false,
            unjudged: Vec::new(),
            figures,
            lines: Vec::new(),
            bytes: 0,
        }
    }

    /// Result of a key that cannot be judged, with the reason.
    pub(crate) fn unknown(reason: impl Into<String>, figures: Figures) -> KeyResult {
        let valid = KeyResult::valid(figures);
        KeyResult { verdict: Verdict::Unknown, reason: reason.into(), ..valid }
    }

    /// Result of a key that is legal, but could not have shown a violation.
    pub(crate) fn untested(reason: &str, figures: Figures) -> KeyResult {
        KeyResult { is_untested: true, ..KeyResult::unknown(reason, figures) }
    }

    /// Result of a key with a violation.
    pub(crate) fn invalid(violation: KeyViolation, figures: Figures) -> KeyResult {
        let valid = KeyResult::valid(figures);
        KeyResult { verdict: Verdict::Invalid, violation: Some(violation), ..valid }
    }

    /// Notes that the model did not judge `count` of `noun`, such as `earlier read`.
    pub(crate) fn without(mut self, count: u64, noun: &'static str) -> KeyResult {
        self.unjudged.extend((count > 0).then_some((count, noun)));
        self
    }

    /// Adds detail lines and the memory that the check used.
    pub(crate) fn with(mut self, lines: Vec<String>, bytes: u64) -> KeyResult {
        self.lines = lines;
        self.bytes = bytes;
        self
    }
}
