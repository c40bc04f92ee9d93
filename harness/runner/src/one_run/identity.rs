//! The rule for whether two violations are the same failure.
//!
//! Known findings, hunts, shrinking, regression tests, replays and archives all ask this module.
//! `run::violations` gives each violation its [`Signature`]. `docs/known-findings.md` states the
//! rule for users.

pub(crate) mod pattern;
#[cfg(test)]
mod tests;

use tribunal_history::anomalies::{Anomaly, LOST_WRITE, PROGRESS, Sign, UNASKED_EXIT};
use tribunal_history::known::Signature;
use tribunal_history::properties::{LINEARIZABLE, NO_CRASH};

use crate::released::exit_text::quotes;

/// Place of a missing recovery after which no node serves. Every other outage is a milder one.
pub(crate) const ALL_NODES: &str = "all nodes";

/// Failure to look for in other runs. Its message is a pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Identity(Signature);

/// Facts about a run that limit how exactly it can show a failure again.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Conditions {
    /// Whether the machine decides its timing, and not the seed.
    pub(crate) is_in_real_time: bool,
    /// Whether it performs recorded operations, and so has no final reads.
    pub(crate) is_scripted: bool,
}

impl Identity {
    /// Identity of a violation that a run had.
    pub(crate) fn of(seen: &Signature) -> Identity {
        let message = seen.message.as_deref().map(pattern::pattern);
        Identity(Signature { message, ..seen.clone() })
    }

    /// Identity that a file states. Its message and its place may be missing, and then fit any.
    pub(crate) const fn stated(signature: Signature) -> Identity {
        Identity(signature)
    }

    pub(crate) const fn signature(&self) -> &Signature {
        &self.0
    }

    /// Whether a violation is this failure, or a milder form of it.
    pub(crate) fn covers(&self, seen: &Signature) -> bool {
        if self.0.place.as_deref() == Some(ALL_NODES) && self.0.anomaly == PROGRESS {
            return Identity(Signature { place: None, ..self.0.clone() }).covers(seen);
        }
        self.is_alike(seen, Conditions::default()) && is_no_worse(seen, &self.0)
    }

    /// Whether a violation is this failure again. It may be worse: a shorter load leaves a loss to
    /// the final reads, which a longer one had overwritten.
    pub(crate) fn is_repeated_by(&self, seen: &Signature, conditions: Conditions) -> bool {
        self.is_alike(seen, conditions) && (conditions.is_scripted || is_no_worse(&self.0, seen))
    }

    /// Whether a violation that this identity covers may well be another bug.
    pub(crate) fn is_too_vague_for(&self, seen: &Signature) -> bool {
        self.0.place.is_none() && (seen.needs_place || !self.has_words_of(seen))
    }

    /// Whether both agree in everything but the state in which they leave the data.
    fn is_alike(&self, seen: &Signature, conditions: Conditions) -> bool {
        let Signature { property, message, place, .. } = &self.0;
        let mut messages = seen.message.iter().chain(&seen.released_message);
        let has_message = |wanted: &String| messages.any(|it| pattern::matches(wanted, it));
        let has_place =
            |wanted: &String| seen.place.as_ref().is_some_and(|it| pattern::matches(wanted, it));
        *property == seen.property
            && self.has_anomaly(&seen.anomaly, conditions)
            && message.as_ref().is_none_or(has_message)
            && place.as_ref().is_none_or(has_place)
    }

    fn has_anomaly(&self, seen: &str, conditions: Conditions) -> bool {
        let Signature { property, anomaly, .. } = &self.0;
        let class = |name: &str| {
            let row = Anomaly::of(name);
            (row.is_invention, row.sign == Sign::Duplicate)
        };
        match property.as_str() {
            _ if anomaly == seen => true,
            // A crash leaves only its fatal line if the harness was about to end the node anyway.
            NO_CRASH => anomaly == UNASKED_EXIT,
            // This checker names only its first counterexample, and real timing decides which
            // operation that has. No timing turns a late value into an invented or doubled one, and
            // only the proof of a loss tells it from a copy that stays behind.
            LINEARIZABLE if conditions.is_in_real_time => {
                anomaly != LOST_WRITE && class(anomaly) == class(seen)
            }
            _ => false,
        }
    }

    /// False if the pattern fits only what release 0.1.3 took for the message of this crash, and
    /// that was some line of its stack trace.
    fn has_words_of(&self, seen: &Signature) -> bool {
        let (Some(wanted), Some(message)) = (&self.0.message, &seen.message) else { return true };
        pattern::matches(wanted, message)
            || seen.released_message.as_ref().is_some_and(|it| quotes(it, message))
    }
}

/// Whether `one` leaves the data in no worse a state than `other`. A bug that lasts is ended by
/// chance in some runs, for example by the next restart.
fn is_no_worse(one: &Signature, other: &Signature) -> bool {
    (other.lasts() || !one.lasts()) && one.damage.iter().all(|it| other.damage.contains(it))
}
