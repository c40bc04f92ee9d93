//! Final reads, by which an eventually consistent object is judged.
//!
//! A history that marks its final reads needs no rule. In others, the last read of each node, or of
//! each process if the calls have no nodes, is taken as final. That is a guess if the read is
//! *disputed*: its client went on to an operation of unknown outcome, so it may have read on under
//! another number; or a change of unknown outcome or a fault had not ended when it began.

use std::collections::BTreeMap;

use tribunal_history::{
    Call, Completion, ErrorClass, EventKind, Function, History, Nanos, NodeId, ProcessId, Record,
    Verdict,
};

use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::KeyResult;
use super::unknown_reason::UnknownReason;
use crate::start::Start;
use crate::weaker::last_heal;

/// End of the reason for *unknown* if the verdict depends on disputed reads.
pub(crate) const DISPUTE: &str = "but only if a read is final after which its client crashed, or \
    before which a change or fault had not ended";

/// Remedy for a dispute, for models that have the option.
pub(crate) const REMEDY: &str = "--option final-reads=last takes such reads as final, and \
    --option final-reads=undisputed does not";

/// The same two for a run, which reads early and repeats its reads while the copies converge.
const SILENCE: &str = "but later reads of its node timed out, so it may have caught up; raise \
    --operation-timeout and --recovery-limit";

/// Rule for the final reads of a history without marks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum FinalReads {
    /// Both [`FinalReads::Last`] and [`FinalReads::Undisputed`]; a violation must occur in both.
    #[default]
    Guessed,
    /// The last read of each node or process.
    Last,
    /// As `Last`, without the disputed reads.
    Undisputed,
    /// As `Last`, after the last heal. A run reads from every node at that time.
    OfRun,
}

/// A read that is taken as final.
#[derive(Clone, Copy)]
pub(crate) struct FinalRead {
    /// Number that the caller gave the read.
    pub position: usize,
    /// Whether a violation in this read proves nothing, because the read may not be final.
    pub is_disputed: bool,
}

/// Holder of a copy, as far as the history tells.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Observer {
    Node(NodeId),
    Process(ProcessId),
}

/// The operation of unknown outcome with which a process ended. Events are numbered as in calls.
#[derive(Clone, Copy)]
struct Crash {
    node: Option<NodeId>,
    invoked: u32,
    /// Event at which the client gave up; the invocation if the history has no such event.
    ended: u32,
}

/// Facts about the end of a history, which decide which reads are final.
pub(crate) struct Ending<'a> {
    history: &'a History,
    rule: FinalReads,
    /// Number of events that the initial state puts before the history.
    shift: u32,
    /// Time from which no fault was in force.
    healed: Nanos,
    crashes: BTreeMap<ProcessId, Crash>,
    /// Invocation of the last operation of unknown outcome on each node.
    last_attempts: BTreeMap<NodeId, u32>,
    /// The same for the operations that timed out.
    last_timeouts: BTreeMap<NodeId, u32>,
}

impl<'a> Ending<'a> {
    /// O(events · log crashes).
    pub(crate) fn new(record: &'a Record, start: &Start, rule: FinalReads) -> Ending<'a> {
        let history = &record.history;
        let shift = 2 * start.steps.len() as u32;
        let (mut crashes, mut last_timeouts) = (BTreeMap::new(), BTreeMap::new());
        for (position, event) in history.events().iter().enumerate() {
            let (at, process) = ((position as u32).saturating_add(shift), event.process);
            let crashed = || history.is_retired(process) || history.outstanding(process).is_some();
            if event.kind == EventKind::Invoke && crashed() {
                crashes.insert(process, Crash { node: event.node, invoked: at, ended: at });
            } else if event.kind == EventKind::Info
                && let Some(crash) = crashes.get_mut(&process)
            {
                crash.ended = at;
                let is_timeout = history.error(event) == Some(ErrorClass::Timeout.as_str());
                last_timeouts.extend(crash.node.filter(|_| is_timeout).zip(Some(crash.invoked)));
            }
        }
        let mut last_attempts = BTreeMap::new();
        for crash in crashes.values() {
            let Some(node) = crash.node else { continue };
            let last = last_attempts.entry(node).or_insert(crash.invoked);
            *last = crash.invoked.max(*last);
        }
        let healed = last_heal(&record.faults).map_or(Nanos::MAX, Option::unwrap_or_default);
        Ending { history, rule, shift, healed, crashes, last_attempts, last_timeouts }
    }

    /// Whether the history marks its final reads.
    pub(crate) fn is_marked(&self) -> bool {
        self.history.has_final_marks()
    }

    /// Whether the marks of the history, if it has any, allow that this read is final.
    pub(crate) fn admits(&self, read: &Call) -> bool {
        let invoked = read.invoked.checked_sub(self.shift);
        !self.is_marked() || invoked.is_some_and(|at| self.history.is_marked_final(at))
    }

    /// Line for the details of a finding that reports the guess; `None` if nothing is guessed.
    pub(crate) fn guess(&self) -> Option<&'static str> {
        (self.rule == FinalReads::Guessed && !self.is_marked()).then_some(
            "final reads are not marked: taken as final is the last read of each node or process; \
             the alternative leaves out those before a crash or the end of a change or fault",
        )
    }

    /// The final ones among `reads`, which ended `ok` and began after the last change, ascending.
    /// `open` has the changes of unknown outcome, and copies may take `settle` to receive a change.
    pub(crate) fn select(
        &self,
        reads: &[(usize, &Call)],
        open: &[&Call],
        settle: Nanos,
    ) -> Vec<FinalRead> {
        if self.is_marked() {
            let marked = reads.iter().filter(|(_, read)| self.admits(read));
            return marked
                .map(|&(position, _)| FinalRead { position, is_disputed: false })
                .collect::<Vec<_>>();
        }
        let mut lasts: BTreeMap<Observer, (usize, &Call)> = BTreeMap::new();
        for &(position, read) in reads {
            let observer = read.node.map_or(Observer::Process(read.process), Observer::Node);
            let last = lasts.entry(observer).or_insert((position, read));
            if last.1.invoked < read.invoked {
                *last = (position, read);
            }
        }
        let given_up = open.iter().filter_map(|change| self.crashes.get(&change.process));
        let given_up = given_up.map(|crash| crash.ended).max().unwrap_or_default();
        let ends = open.iter().map(|change| change.completed_at.unwrap_or(change.invoked_at));
        let settled = ends.max().filter(|_| settle > Nanos::ZERO).map(|end| end + settle);
        let calm = self.healed.max(settled.unwrap_or_default());
        let mut finals = Vec::new();
        for (position, read) in lasts.into_values() {
            let last_attempt = read.node.and_then(|node| self.last_attempts.get(&node));
            let is_disputed = self.crashes.contains_key(&read.process)
                || last_attempt.is_some_and(|attempt| *attempt > read.invoked)
                || read.invoked < given_up
                || read.invoked_at < calm;
            let (is_final, is_disputed) = match self.rule {
                FinalReads::Guessed => (true, is_disputed),
                FinalReads::Last => (true, false),
                FinalReads::Undisputed => (!is_disputed, false),
                FinalReads::OfRun => (read.invoked_at >= self.healed, false),
            };
            finals.extend(is_final.then_some(FinalRead { position, is_disputed }));
        }
        finals.sort_by_key(|read| read.position);
        finals
    }

    /// Judges an object that `add` changes. `judge` gets the positions of final reads, and `remedy`
    /// tells how to settle a dispute. An add of unknown outcome is over at its invocation.
    pub(super) fn judge(
        &self,
        key_calls: KeyCalls<'_>,
        judge: &dyn Fn(&[usize]) -> Result<KeyResult, UnknownReason>,
        remedy: &str,
    ) -> Result<KeyResult, UnknownReason> {
        let calls = key_calls.calls;
        let adds = || calls.iter().filter(|call| call.function == Function::Add && !is_fail(call));
        let quiet = adds().map(|add| if is_ok(add) { add.completed } else { add.invoked }).max();
        let open: Vec<&Call> = adds().filter(|add| add.completion == Completion::Info).collect();
        let reads = || {
            calls.iter().enumerate().filter(|(_, it)| it.function == Function::Read && is_ok(it))
        };
        let late: Vec<_> = reads().filter(|(_, read)| Some(read.invoked) > quiet).collect();
        let mut finals = self.select(&late, &open, Nanos::ZERO);
        let mut doubt = format!("{DISPUTE}; {remedy}");
        if self.rule == FinalReads::OfRun && !self.is_marked() {
            for last in &mut finals {
                let read = &calls[last.position];
                let timeout = read.node.and_then(|node| self.last_timeouts.get(&node));
                last.is_disputed = timeout > Some(&read.invoked);
            }
            doubt = SILENCE.to_owned();
        }
        let mut result = judge(&positions(&finals, true))?;
        if let Some(violation) = &result.violation
            && finals.iter().any(|read| read.is_disputed)
        {
            let undisputed = judge(&positions(&finals, false))?;
            result = if undisputed.verdict == Verdict::Invalid {
                undisputed
            } else {
                let reason = format!("it {}, {doubt}", violation.headline);
                KeyResult::unknown(reason, result.figures)
            };
        }
        result.lines.extend(self.guess().map(str::to_owned));
        Ok(result.without((reads().count() - finals.len()) as u64, "earlier read"))
    }
}

/// Positions of the final reads, with or without the disputed ones.
pub(crate) fn positions(finals: &[FinalRead], with_disputed: bool) -> Vec<usize> {
    let reads = finals.iter().filter(|read| with_disputed || !read.is_disputed);
    reads.map(|read| read.position).collect()
}
