//! Assertions inside the system under test: what a run saw of them, and their coverage.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::anomalies::FAILED_ASSERTION;
use crate::{Check, Digest, GateKind, Nanos, NodeId};

/// File of a run with its list of [`Assertion`]s.
pub const ASSERTIONS_FILE: &str = "assertions.json";
/// Largest number of assertions whose coverage is counted.
pub const ASSERTIONS_MAX: usize = 5_000;
/// Largest number of characters that stay of a message.
const MESSAGE_MAX: usize = 160;
/// Largest number of assertions that get a row.
const ROWS_MAX: usize = 50;
/// Largest number of messages in one list of a summary.
const NAMED_MAX: usize = 3;

/// Demand that an assertion makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AssertionKind {
    /// It is true at least once.
    Sometimes,
    /// It is evaluated at least once.
    Reachable,
    /// It is evaluated, and never false.
    Always,
    /// It is never false.
    AlwaysOrUnreachable,
    /// It is never evaluated.
    Unreachable,
}

impl AssertionKind {
    /// Whether a false evaluation is a violation. Each evaluation of `unreachable` is false.
    pub const fn can_fail(self) -> bool {
        !matches!(self, AssertionKind::Sometimes | AssertionKind::Reachable)
    }

    const fn must_be_reached(self) -> bool {
        !matches!(self, AssertionKind::AlwaysOrUnreachable | AssertionKind::Unreachable)
    }
}

impl fmt::Display for AssertionKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// One evaluation of an assertion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evaluation {
    /// Time at which the controller read it.
    pub time: Nanos,
    /// Node at which its program ran; `None` for a client, or a command that ran outside.
    pub node: Option<NodeId>,
    /// Its program, such as `n2` or `a client`.
    pub writer: String,
    /// File, line and function; may be empty.
    pub place: String,
    /// Beginning of the details of a violation, as JSON.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub details: String,
}

/// All lines of a run that have one message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assertion {
    /// The message, which is also its identity.
    pub message: String,
    /// Its demand.
    pub kind: AssertionKind,
    /// First true evaluation.
    pub first_true: Option<Evaluation>,
    /// First false evaluation.
    pub first_false: Option<Evaluation>,
}

impl Assertion {
    /// Name of the checker in its findings. Hunts, shrinking and known findings go by that name.
    pub fn checker(&self) -> String {
        checker_of(&self.message)
    }

    /// The evaluation that violated it.
    pub fn failure(&self) -> Option<&Evaluation> {
        self.first_false.as_ref().filter(|_| self.kind.can_fail())
    }
}

/// Numbers of runs in which an assertion was true, and in which it was violated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Counts {
    kind: AssertionKind,
    true_in: u64,
    failed_in: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Failed,
    Unmet,
    Met,
}

impl Counts {
    const fn state(self) -> State {
        match self {
            Counts { failed_in: 1.., .. } => State::Failed,
            Counts { true_in: 0, kind, .. } if kind.must_be_reached() => State::Unmet,
            _ => State::Met,
        }
    }

    fn figure(self, runs: u64) -> String {
        let (words, count) = match (self.state(), self.kind, self.true_in) {
            (State::Failed, ..) => ("failed", self.failed_in),
            (_, AssertionKind::Sometimes, 0) => ("never true", 0),
            (_, _, 0) => ("never reached", 0),
            (_, AssertionKind::Reachable, count) => ("reached", count),
            (_, _, count) => ("true", count),
        };
        let share = (runs > 1 && count > 0).then(|| format!(" in {count} of {runs} runs"));
        format!("{}: {words}{}", self.kind, share.unwrap_or_default())
    }
}

/// Results of the assertions of one or more runs. It decides no verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssertionCoverage {
    runs: u64,
    messages: BTreeMap<String, Counts>,
}

impl AssertionCoverage {
    /// Coverage of one run.
    pub fn of(assertions: &[Assertion]) -> AssertionCoverage {
        let entry = |it: &Assertion| {
            let (true_in, failed_in) = (it.first_true.is_some(), it.failure().is_some());
            let (true_in, failed_in) = (true_in.into(), failed_in.into());
            (it.message.clone(), Counts { kind: it.kind, true_in, failed_in })
        };
        AssertionCoverage { runs: 1, messages: assertions.iter().map(entry).collect() }
    }

    /// Whether no run had an assertion.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Adds further runs.
    pub fn absorb(&mut self, other: AssertionCoverage) {
        self.runs = self.runs.saturating_add(other.runs);
        for (message, theirs) in other.messages {
            if let Some(ours) = self.messages.get_mut(&message) {
                ours.true_in = ours.true_in.saturating_add(theirs.true_in);
                ours.failed_in = ours.failed_in.saturating_add(theirs.failed_in);
            } else if self.messages.len() < ASSERTIONS_MAX {
                self.messages.insert(message, theirs);
            }
        }
    }

    /// Row with a figure such as `3 of 4 met; not met: 'a snapshot is sent'`.
    pub fn summary(&self) -> Option<Check> {
        let with = |state| self.messages.iter().filter(move |(_, it)| it.state() == state);
        let mut figure = format!("{} of {} met", with(State::Met).count(), self.messages.len());
        for (label, state) in [("failed", State::Failed), ("not met", State::Unmet)] {
            let named: Vec<_> = with(state).take(NAMED_MAX).map(|it| it.0.as_str()).collect();
            if !named.is_empty() {
                figure += &format!("; {label}: '{}'", named.join("', '"));
            }
            if let rest @ 1.. = with(state).count() - named.len() {
                figure += &format!(" and {rest} more");
            }
        }
        (!self.is_empty()).then(|| GateKind::Assertions.row(figure))
    }

    /// Rows for at most 50 assertions: the failed ones, the unmet ones, then the rare ones.
    pub fn rows(&self) -> Vec<Check> {
        let mut all: Vec<_> = self.messages.iter().collect();
        all.sort_by_key(|(_, it)| (it.state(), !it.kind.must_be_reached(), it.true_in, it.kind));
        let row = |(message, counts): (&String, &Counts)| Check {
            passed: (counts.state() == State::Met).then_some(true),
            ..GateKind::Assertion(format!("'{message}'")).row(counts.figure(self.runs))
        };
        all.into_iter().take(ROWS_MAX).map(row).collect()
    }
}

/// Beginning of a text, on one line.
pub fn shortened(text: &str, most: usize) -> String {
    let plain = text.chars().take(most).map(|it| if it.is_control() { ' ' } else { it });
    plain.chain(text.chars().nth(most).map(|_| '…')).collect()
}

/// Printable form of a message. A digest keeps apart those that it had to change.
pub fn identity(message: &str) -> String {
    match shortened(message, MESSAGE_MAX) {
        same if same == message => same,
        changed => format!("{changed} #{:016x}", Digest::of(message.as_bytes()).0),
    }
}

pub(crate) fn checker_of(message: &str) -> String {
    format!("assertion '{message}'")
}

/// Message of the assertion that an entry of `allows` names, as the user has written it.
pub fn allowed_message(entry: &str) -> Option<&str> {
    entry.strip_prefix("assertion '")?.strip_suffix(FAILED_ASSERTION)?.strip_suffix("': ")
}
