//! Anomaly classes of a log, their cases, and the number of cases of each class.

use tribunal_history::ValueId;
use tribunal_history::anomalies::{GROUP_SKIP, LOST_WRITE, VALUE_FROM_NOWHERE};

use super::walk::Span;

/// Anomaly classes of a log, the most severe first. The last four are counted, but are no
/// violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    LostWrite,
    InconsistentOffsets,
    Duplicate,
    AbortedRead,
    Nowhere,
    PrecommittedRead,
    Cycle,
    RealTimeCycle,
    InternalNonmonotonicPoll,
    InternalPollSkip,
    NonmonotonicPoll,
    PollSkip,
    InternalNonmonotonicSend,
    NonmonotonicSend,
    CommittedAhead,
    GroupSkip,
    InternalSendSkip,
    RebalancedNonmonotonicPoll,
    RebalancedPollSkip,
    CommittedBehind,
}

/// Names in findings, in the order of [`Class`].
const NAMES: [&str; 20] = [
    LOST_WRITE,
    "inconsistent offsets",
    "duplicate",
    "aborted read",
    VALUE_FROM_NOWHERE,
    "precommitted read",
    "G1c",
    "G1c-realtime",
    "internal nonmonotonic poll",
    "internal poll skip",
    "nonmonotonic poll",
    "poll skip",
    "internal nonmonotonic send",
    "nonmonotonic send",
    "committed offset ahead",
    GROUP_SKIP,
    "internal send skip (no violation)",
    "nonmonotonic poll after subscribe (no violation)",
    "poll skip after subscribe (no violation)",
    "committed offset behind (no violation)",
];

impl Class {
    /// Names of the classes that are violations.
    pub(super) const VIOLATIONS: &[&str] = NAMES.split_at(Class::InternalSendSkip as usize).0;

    pub(super) const fn name(self) -> &'static str {
        NAMES[self as usize]
    }
}

/// Set of classes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Classes([bool; NAMES.len()]);

impl Classes {
    pub(super) fn named(names: &[&str]) -> Classes {
        Classes(NAMES.map(|name| names.contains(&name)))
    }
}

/// A call that shows a value at an offset.
#[derive(Clone, Copy)]
pub(super) struct Sighting {
    pub call: u32,
    pub offset: i64,
    pub value: ValueId,
}

/// A call that polled a message, and the call that sent it.
#[derive(Clone, Copy)]
pub(super) struct Dependency {
    pub reader: u32,
    pub writer: u32,
    pub value: ValueId,
}

/// Facts that prove an anomaly. Sends are indices into `Steps::sends`.
#[derive(Clone)]
pub(super) enum Case {
    /// No poll returned a send, whose offset lies in a span.
    Passed { send: u32, offset: i64, span: Span },
    /// No poll returned a send, and no offset is free below that of a later send of its process.
    NoRoom { send: u32, later: Sighting },
    /// Two sends have one offset, two values have one offset, or one value has two.
    Clash(Sighting, Sighting),
    /// No send explains a polled value. `call` sent it, but failed or began too late.
    Unsent { value: ValueId, call: Option<u32> },
    /// Each reader is the writer of the dependency before it.
    Chain(Vec<Dependency>),
    /// The process went from the offset `from` in the call `before` to the offset `to`.
    Step { before: u32, from: i64, to: i64 },
    /// A poll from an offset, or from the start, began at `to`.
    Asked { from: Option<i64>, to: i64 },
    /// `offset` is listed as committed. `commit` has the offset and the call of the highest commit.
    Ahead { offset: i64, commit: Option<(i64, u32)>, skipped: Sighting },
    /// A member polled the offset `to`, and its group never got an earlier message.
    Undelivered { skipped: Sighting, to: i64 },
    /// No node served an acknowledged send, although a run waited for it.
    Unserved { send: u32 },
    /// No node listed the acknowledged commit of this call, although a run waited for it.
    Unlisted { commit: u32 },
}

/// One case of an anomaly.
#[derive(Clone)]
pub(super) struct Example {
    pub class: Class,
    pub partition: u32,
    /// Call that revealed the anomaly.
    pub culprit: u32,
    pub case: Case,
}

/// Number of cases of each class, and its case with the first culprit.
#[derive(Clone, Default)]
pub(super) struct Tallies {
    counts: [u64; NAMES.len()],
    first: [Option<Example>; NAMES.len()],
}

impl Tallies {
    pub(super) fn enter(&mut self, class: Class, partition: u32, culprit: u32, case: Case) {
        self.add(class);
        let first = &mut self.first[class as usize];
        if first.as_ref().is_none_or(|first| culprit < first.culprit) {
            *first = Some(Example { class, partition, culprit, case });
        }
    }

    /// Counts a case that needs no example.
    pub(super) const fn add(&mut self, class: Class) {
        self.counts[class as usize] += 1;
    }

    pub(super) const fn count(&self, class: Class) -> u64 {
        self.counts[class as usize]
    }

    /// Name and count of each class that has a case.
    pub(super) fn figures(&self) -> impl Iterator<Item = (&'static str, u64)> {
        NAMES.into_iter().zip(self.counts).filter(|(_, count)| *count > 0)
    }

    /// First case of the most severe violation among these classes.
    pub(super) fn gravest_of(&self, classes: Classes) -> Option<&Example> {
        self.first.iter().flatten().find(|example| classes.0[example.class as usize])
    }

    /// First case of the most severe violation.
    pub(super) fn gravest(&self) -> Option<&Example> {
        self.first[..Class::VIOLATIONS.len()].iter().flatten().next()
    }
}
