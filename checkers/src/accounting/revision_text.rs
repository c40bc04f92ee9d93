//! Texts of the violations that the checker `versioned-store` reports.

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};

use super::key_calls::KeyCalls;
use super::key_result::KeyViolation;
use super::proof::Proof;
use super::store_order::OrderConflict;
use super::store_revisions::Observation;

/// Builds the violation for a conflict.
pub(crate) fn violation(
    key_calls: KeyCalls<'_>,
    observations: &[Observation],
    conflict: &OrderConflict,
) -> KeyViolation {
    let (culprit, others) = match *conflict {
        OrderConflict::Twice(one, other)
        | OrderConflict::Values(one, other)
        | OrderConflict::Missed { cas: one, other, .. } => (one.max(other), vec![one, other]),
        OrderConflict::ImpossibleResult(one) => (one, Vec::new()),
        OrderConflict::Unmade { witness, later, .. } => {
            (witness, later.into_iter().collect::<Vec<_>>())
        }
        OrderConflict::Back { newer, older, replaced } => {
            (older, [newer].into_iter().chain(replaced).collect::<Vec<_>>())
        }
    };
    let key = key_calls.calls[culprit].key;
    let subject = if key.is_nil() { String::new() } else { format!("key {}", key_calls.show(key)) };
    let named = if key.is_nil() { "the key".to_owned() } else { subject.clone() };
    let text =
        ConflictText { proof: Proof::new(key_calls, culprit, others), observations, key: named };
    let (anomaly, headline) = text.headline(conflict);
    let (reason, argument) = text.argument(conflict);
    KeyViolation {
        anomaly,
        subject,
        headline,
        at: key_calls.calls[culprit].completed_at,
        witness: text.proof.witness(reason, argument),
    }
}

/// Proof and observations that the text refers to.
struct ConflictText<'a> {
    proof: Proof<'a>,
    observations: &'a [Observation],
    /// Name of the culprit's key.
    key: String,
}

impl ConflictText<'_> {
    /// Anomaly class, and a description of what the store did.
    fn headline(&self, conflict: &OrderConflict) -> (&'static str, String) {
        let key = &self.key;
        match *conflict {
            OrderConflict::Twice(one, other) => {
                let revision = self.shared(one, other);
                ("one revision twice", format!("gave revision {revision} to two writes"))
            }
            OrderConflict::Values(one, other) => {
                let revision = self.shared(one, other);
                ("two values", format!("showed two values of {key} at revision {revision}"))
            }
            OrderConflict::Missed { .. } => (
                "lost update",
                format!("let a cas of {key} replace a newer revision than it expected"),
            ),
            OrderConflict::ImpossibleResult(_) => {
                ("impossible answer", format!("gave an impossible answer for {key}"))
            }
            OrderConflict::Unmade { .. } => (
                VALUE_FROM_NOWHERE,
                format!("showed a revision of {key} that no write can have made"),
            ),
            OrderConflict::Back { .. } => {
                (STALE_READ, format!("returned to an older state of {key}"))
            }
        }
    }

    /// Reason why the culprit is impossible, and the lines of the argument.
    fn argument(&self, conflict: &OrderConflict) -> (&'static str, Vec<String>) {
        let (name, at) = (|position| self.proof.name(position), |position| self.revision(position));
        match *conflict {
            OrderConflict::Twice(one, other) => {
                let (a, b, revision) = (name(one), name(other), self.shared(one, other));
                let line = format!(
                    "{a} and {b} give revision {revision} to two different writes, but each write \
                     makes a revision of its own"
                );
                ("the revision was given before", vec![line])
            }
            OrderConflict::Values(one, other) => {
                let (a, b, revision) = (name(one), name(other), self.shared(one, other));
                let line = format!("{a} and {b} report different values at revision {revision}");
                ("another value has this revision", vec![line])
            }
            OrderConflict::Missed { cas, other, between } => {
                let lines = vec![
                    format!("{} reports revision {between} of the key", name(other)),
                    format!("{} made revision {}, but had found an older one", name(cas), at(cas)),
                ];
                ("the key was at another revision", lines)
            }
            OrderConflict::ImpossibleResult(one) => {
                let line = format!("no state allows the result of {}", name(one));
                ("no state allows this answer", vec![line])
            }
            OrderConflict::Unmade { witness, revision, later } => {
                let later = later.filter(|later| *later != witness).map(|later| {
                    let later = name(later);
                    format!(
                        "revision {revision} was made after the history began, as {later} shows"
                    )
                });
                let seen = name(witness);
                let unmade =
                    format!("no write can have made revision {revision} before {seen} saw it");
                (
                    "no write can have made this revision",
                    later.into_iter().chain([unmade]).collect::<Vec<_>>(),
                )
            }
            OrderConflict::Back { newer, older, replaced } => (
                "the store had already reached a newer revision",
                self.went_back(newer, older, replaced),
            ),
        }
    }

    fn went_back(&self, newer: usize, older: usize, replaced: Option<usize>) -> Vec<String> {
        let (name, at) = (|position| self.proof.name(position), |position| self.revision(position));
        let mut lines = vec![format!(
            "{} shows that the store had reached revision {}, and ended before {} began",
            name(newer),
            at(newer),
            name(older)
        )];
        if let Some(replaced) = replaced {
            lines.push(format!(
                "revision {} of {} had been replaced by then, as {} shows",
                at(older),
                self.key,
                name(replaced)
            ));
        }
        let verb = if matches!(self.observations[older], Observation::Made { .. }) {
            "made"
        } else {
            "saw"
        };
        lines.push(format!("yet {} {verb} revision {}", name(older), at(older)));
        lines
    }

    /// Revision that an operation made or saw; 0 if there is none.
    fn revision(&self, position: usize) -> u64 {
        self.observations[position].revision().unwrap_or(0)
    }

    /// Revision that both operations mention.
    fn shared(&self, one: usize, other: usize) -> u64 {
        let all = |position: usize| match self.observations[position] {
            Observation::Made { revision, met, .. } => [Some(revision), met],
            _ => [self.observations[position].revision(), None],
        };
        let both = all(one).into_iter().flatten().find(|it| all(other).contains(&Some(*it)));
        both.unwrap_or(0)
    }
}
