//! Anomaly classes of a log, and the number of cases of each.

use tribunal_history::ValueId;

use super::index::NONE;

/// Anomaly classes of a log, the most severe first. The last three are counted, but are no
/// violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    LostWrite,
    InconsistentOffsets,
    Duplicate,
    AbortedRead,
    Nowhere,
    InternalNonmonotonicPoll,
    InternalPollSkip,
    NonmonotonicPoll,
    PollSkip,
    InternalNonmonotonicSend,
    NonmonotonicSend,
    InternalSendSkip,
    RebalancedNonmonotonicPoll,
    RebalancedPollSkip,
}

impl Class {
    /// Number of all classes.
    pub(crate) const COUNT: usize = 14;
    /// Number of classes that are violations. They come first in [`Class::ALL`].
    pub(crate) const VIOLATIONS: usize = 11;

    pub(crate) const ALL: [Class; Class::COUNT] = [
        Class::LostWrite,
        Class::InconsistentOffsets,
        Class::Duplicate,
        Class::AbortedRead,
        Class::Nowhere,
        Class::InternalNonmonotonicPoll,
        Class::InternalPollSkip,
        Class::NonmonotonicPoll,
        Class::PollSkip,
        Class::InternalNonmonotonicSend,
        Class::NonmonotonicSend,
        Class::InternalSendSkip,
        Class::RebalancedNonmonotonicPoll,
        Class::RebalancedPollSkip,
    ];

    /// Name in findings.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Class::LostWrite => "lost write",
            Class::InconsistentOffsets => "inconsistent offsets",
            Class::Duplicate => "duplicate",
            Class::AbortedRead => "aborted read",
            Class::Nowhere => "value from nowhere",
            Class::InternalNonmonotonicPoll => "internal nonmonotonic poll",
            Class::InternalPollSkip => "internal poll skip",
            Class::NonmonotonicPoll => "nonmonotonic poll",
            Class::PollSkip => "poll skip",
            Class::InternalNonmonotonicSend => "internal nonmonotonic send",
            Class::NonmonotonicSend => "nonmonotonic send",
            Class::InternalSendSkip => "internal send skip (no violation)",
            Class::RebalancedNonmonotonicPoll => "nonmonotonic poll after subscribe (no violation)",
            Class::RebalancedPollSkip => "poll skip after subscribe (no violation)",
        }
    }
}

/// Name with its article, such as `an aborted read`.
pub(crate) fn with_article(name: &str) -> String {
    if name == Class::InconsistentOffsets.name() {
        return name.to_owned();
    }
    let article = if name.starts_with(['a', 'i']) { "an" } else { "a" };
    format!("{article} {name}")
}

/// One case of an anomaly. Calls are indices into `KeyCalls::calls`.
#[derive(Clone, Copy)]
pub(crate) struct Example {
    pub partition: u32,
    /// Call that revealed the anomaly.
    pub culprit: u32,
    /// Calls that the culprit contradicts; [`NONE`] if there are fewer than two.
    pub others: [u32; 2],
    pub offsets: [i64; 2],
    pub values: [ValueId; 2],
}

impl Example {
    /// Case without other calls, offsets and values.
    pub(crate) const fn new(partition: u32, culprit: u32) -> Example {
        let (others, values) = ([NONE; 2], [ValueId::NIL; 2]);
        Example { partition, culprit, others, offsets: [0; 2], values }
    }
}

/// Number of cases of each class, and the case that was revealed first.
#[derive(Default)]
pub(crate) struct Tallies {
    counts: [u64; Class::COUNT],
    first: [Option<(u32, Example)>; Class::COUNT],
}

impl Tallies {
    /// Counts a case that was revealed at the event `shown`.
    pub(crate) fn enter(&mut self, class: Class, shown: u32, example: Example) {
        let place = class as usize;
        self.counts[place] += 1;
        if self.first[place].as_ref().is_none_or(|(before, _)| shown < *before) {
            self.first[place] = Some((shown, example));
        }
    }

    pub(crate) const fn count(&self, class: Class) -> u64 {
        self.counts[class as usize]
    }

    /// Most severe violation, and its first case.
    pub(crate) fn gravest(&self) -> Option<(Class, &Example)> {
        Class::ALL[..Class::VIOLATIONS].iter().find_map(|class| {
            let (_, example) = self.first[*class as usize].as_ref()?;
            Some((*class, example))
        })
    }
}
