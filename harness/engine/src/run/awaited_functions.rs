//! Wait after the last heal until every function works again.
//!
//! The recovery and the final reads use only one function, so a system that refuses another one
//! forever would pass them.
//!
//! The load therefore goes on until each kind of operation that has ever succeeded has done so
//! since the last heal. The changes on one node, the sends to one partition and the changes of an
//! old key are kinds of their own. The wait also ends in these cases:
//!
//! - The recovery limit passes while other operations succeed. The gate of the kind fails. The kind
//!   counts as stuck only if chance cannot explain its failures.
//! - Nothing succeeds, not even an added read. The recovery then waits for the system, and the kind
//!   stays untested.
//! - The load no longer draws the kind, which stays untested too.

mod kind;
mod old_key;

use std::collections::BTreeMap;

use tribunal_cluster::Command;
use tribunal_history::{ErrorClass, Function, Nanos, NodeId, Operation, Outcome, Value};

use super::{Outstanding, Run};
use kind::Part;
pub(super) use kind::{Kind, Outcomes};
use old_key::OldKey;

/// Number of other operations after which the load is taken to have dropped a function.
const OTHERS_MAX: u64 = 100;
/// The same for a function that is rare, or has failed since the heal. A failure may make it rare.
const OTHERS_OF_RARE_MAX: u64 = 1_000;
/// Number of changes in a row that show that no node refuses any by design, as followers may.
const FIRST_CHANGES_MIN: u64 = 20;
/// Longest wait for a system or a node that answers nothing at all. The recovery then waits for it.
const SILENCE_MAX: Nanos = Nanos::from_secs(2);

/// State by which the run decides which functions it must still try after the last heal.
#[derive(Default)]
pub(super) struct AwaitedFunctions {
    kinds: BTreeMap<Kind, Outcomes>,
    /// Number of operations that have ended.
    count: u64,
    /// That number at the last `ok`.
    last_ok: u64,
    /// For each node, the latest invocation of an operation that ended `ok`.
    answered: BTreeMap<NodeId, Nanos>,
    /// For each node, the number of changes that it accepted before the first fault, since one last
    /// failed on any node.
    first_changes: BTreeMap<NodeId, u64>,
    /// Whether a change failed before the first fault.
    has_first_failure: bool,
    old_key: OldKey,
    /// Beginning of the wait; `None` unless it has begun.
    pub(super) since: Option<Nanos>,
    /// Thread that sends a probe during the wait. The generator knows nothing of that operation.
    pub(super) probing: Option<u32>,
    /// Kinds that still failed when the wait had lasted for the whole recovery limit.
    given_up: Vec<Kind>,
    /// Invocation of the last failure since the heal of an awaited kind that was stuck.
    pub(super) last_stuck: Option<Nanos>,
}

impl AwaitedFunctions {
    /// Whether chance cannot explain that the last changes before the first fault all succeeded.
    pub(super) fn are_first_changes_enough(&self) -> bool {
        self.first_changes.values().sum::<u64>() >= FIRST_CHANGES_MIN
    }

    /// Whether this node accepted changes before the first fault, while no node refused any.
    fn is_first_writer(&self, node: NodeId) -> bool {
        self.first_changes.contains_key(&node)
            && (self.are_first_changes_enough() || !self.has_first_failure)
    }

    /// Whether several nodes accepted changes before the first fault and none refused any, while
    /// the changes were too few to reach each node.
    fn may_all_be_first_writers(&self) -> bool {
        self.first_changes.len() > 1 && !self.has_first_failure && !self.are_first_changes_enough()
    }

    /// Kinds for which the run has waited in vain. A failure of the whole system explains those of
    /// its parts, which are left out.
    pub(super) fn in_vain(&self) -> impl Iterator<Item = (Kind, &Outcomes)> {
        let fails = |kind: &Kind| self.given_up.contains(kind) && self.kinds[kind].failures > 0;
        let failing = self.given_up.iter().filter(move |kind| fails(kind));
        let own = failing.filter(move |kind| kind.part.is_none() || !fails(&kind.with_part(None)));
        own.map(|kind| (*kind, &self.kinds[kind]))
    }
}

/// Whether an operation is a cas that found the value which it expected.
fn has_swapped(operation: &Operation, outcome: &Outcome) -> bool {
    let Outcome::Ok(result) = outcome else { return false };
    let firsts = operation.value.as_pair().zip(result.as_pair());
    operation.function == Function::Cas && firsts.is_some_and(|(asked, found)| asked.0 == found.0)
}

impl Run {
    /// Kinds to which an operation belongs: that of the whole system, and then those of its parts.
    fn kinds_of(&self, it: &Outstanding) -> Vec<Kind> {
        let whole = Kind::of(&it.operation, self.generator.is_assigned(it.thread));
        // Failures on the old key say nothing of the other keys.
        if self.phases.functions.old_key.is_changed_by(it) {
            return vec![whole.with_part(Some(Part::OldKey))];
        }
        let node = self.threads.all[it.thread as usize].node;
        let node = whole.only_changes(self.object).then_some(Part::Node(node));
        let partition = match (it.operation.function, &it.operation.key) {
            (Function::Send, Value::Int(number)) => Some(Part::Partition(*number)),
            _ => None,
        };
        let parts = node.into_iter().chain(partition).map(move |it| whole.with_part(Some(it)));
        std::iter::once(whole).chain(parts).collect()
    }

    /// Counts the outcome of an operation on this node.
    pub(super) fn note_function(&mut self, node: NodeId, done: &Outstanding, outcome: &Outcome) {
        if !self.has_foreign_nodes() {
            return;
        }
        let (whole, kinds) = (Kind::of(&done.operation, false), self.kinds_of(done));
        let is_first = || self.faults.entries().iter().all(|it| it.record.begun.is_none());
        if (whole.only_changes(self.object) || has_swapped(&done.operation, outcome)) && is_first()
        {
            let functions = &mut self.phases.functions;
            if let Outcome::Ok(_) = outcome {
                *functions.first_changes.entry(node).or_default() += 1;
            } else {
                functions.first_changes.clear();
                functions.has_first_failure = true;
            }
        }
        if self.generator.is_on_single_key(&done.operation) {
            return;
        }
        if let Outcome::Ok(_) = outcome {
            self.phases.functions.old_key.note_success(whole, done);
        }
        let is_empty = |result| self.generator.is_empty_answer(&done.operation, result);
        let (has_worked, was_empty) = match outcome {
            Outcome::Ok(result) => (!is_empty(result), is_empty(result)),
            Outcome::Fail(ErrorClass::Rejected) => (whole.may_be_refused(self.object), false),
            Outcome::Fail(_) | Outcome::Info(_) => (false, false),
        };
        // A lock whose holder has crashed may block all others forever.
        let is_awaited = whole != Kind::of(&self.probe, false)
            && (whole.is_plain_write() || !self.may_hold_locks());
        let functions = &mut self.phases.functions;
        functions.count += 1;
        if let Outcome::Ok(_) = outcome {
            let answered = functions.answered.entry(node).or_default();
            *answered = done.invoked.max(*answered);
            functions.last_ok = functions.count;
        }
        for kind in kinds {
            // The load may not have drawn this change for the node before its first fault.
            if kind.node().is_some() && functions.kinds.contains_key(&kind.with_part(None)) {
                functions.kinds.entry(kind).or_insert_with(Outcomes::of_presumed_success);
            }
            if has_worked && is_awaited {
                functions
                    .kinds
                    .entry(kind)
                    .or_default()
                    .note_success(done.invoked, functions.count);
            } else if let Some(outcomes) = functions.kinds.get_mut(&kind) {
                outcomes.note_failure(done.invoked, functions.count, was_empty);
            }
        }
    }

    /// Whether this node must accept changes again. Unless all did so side by side, only a leader
    /// or the owner of a key may have to. A node may also protect a disk that has failed.
    fn must_accept_changes(&self, node: NodeId) -> bool {
        let serving = self.topology().serving();
        let functions = &self.phases.functions;
        serving.len() > 1
            && (serving.iter().all(|node| functions.is_first_writer(*node))
                || functions.may_all_be_first_writers())
            && !self.has_ended(node)
            && !self.faults.departed().contains(&node)
            && !self.faults.entries().iter().any(|it| it.record.harms_disk_of(node))
    }

    /// Whether a function may fail only because no client is on the node that serves it.
    pub(super) fn may_miss_leader(&self) -> bool {
        let (working, spare) = self.threads.all.split_at(self.threads.working as usize);
        let has_client = |node| working.iter().any(|it| it.node == node);
        let functions = &self.phases.functions;
        let needs_no_leader =
            functions.are_first_changes_enough() && functions.first_changes.len() > 1;
        !spare.is_empty() && !needs_no_leader && !self.only_leader().is_some_and(has_client)
    }

    /// Whether the load still has operations of this kind.
    fn is_drawn(&self, kind: Kind, outcomes: &Outcomes, healed: Nanos) -> bool {
        let is_rare = kind.is_rare() || outcomes.has_failed_since(healed);
        let most = if is_rare { OTHERS_OF_RARE_MAX } else { OTHERS_MAX };
        self.phases.functions.count - outcomes.last < most
            || self.threads.in_progress().flat_map(|it| self.kinds_of(it)).any(|it| it == kind)
    }

    /// Continues the load until each function has succeeded since the last heal, for the recovery
    /// limit at most. Returns whether the run still waits.
    pub(super) fn await_functions(&mut self, now: Nanos, out: &mut Vec<Command>) -> bool {
        let heals = self.faults.entries().iter().filter_map(|entry| entry.record.healed);
        let healed = heals.max().unwrap_or_default();
        let since = self.phases.functions.since.unwrap_or(now);
        if self.await_kinds(now, (healed, since), out) {
            return true;
        }
        let has_given_up = self.phases.functions.since.is_some();
        !has_given_up && self.add_old_key(healed) && self.await_kinds(now, (healed, since), out)
    }

    /// Continues the load while a kind has yet to succeed. Returns whether the run still waits.
    fn await_kinds(
        &mut self,
        now: Nanos,
        (healed, since): (Nanos, Nanos),
        out: &mut Vec<Command>,
    ) -> bool {
        // With one key, the first write after the heal could hide that the copies differ.
        let may_begin = !self.last_answers.are_compared();
        let (functions, limit) = (&self.phases.functions, self.plan.recovery_limit);
        let silence = limit.min(SILENCE_MAX);
        let answers = |node: &NodeId| functions.answered.get(node).is_some_and(|it| *it >= healed);
        let is_awaited = |(kind, outcomes): &(&Kind, &Outcomes)| {
            let has_failed = outcomes.has_failed_since(healed);
            let is_untested = outcomes.worked < healed && (may_begin || has_failed);
            // The failures of a part before the heal may all be those of its own fault.
            let is_stuck = outcomes.is_stuck(**kind) && (kind.part.is_none() || has_failed);
            let is_due =
                |node| (answers(&node) || now < since + silence) && self.must_accept_changes(node);
            (is_untested || is_stuck)
                && self.is_drawn(**kind, outcomes, healed)
                && kind.node().is_none_or(is_due)
        };
        let awaited: Vec<_> = functions.kinds.iter().filter(is_awaited).collect();
        if awaited.is_empty() || self.have_all_ended() || self.interrupted || self.enough {
            self.phases.functions.since = None;
            return false;
        }
        let has_service = awaited.iter().any(|(kind, outcomes)| {
            let failing = outcomes.failed.map_or(healed, |(first, _)| first.max(healed));
            // The rest of the system may have served while a part was under its fault.
            outcomes.was_failing_at(functions.last_ok) && kind.part.is_none()
                // The wait for it began only after the other keys had worked.
                || kind.part == Some(Part::OldKey)
                || functions.answered.values().any(|it| *it > failing)
        });
        let failing = awaited.iter().filter(|it| it.1.has_failed_since(healed));
        let stuck = failing.clone().filter(|(kind, it)| it.is_stuck(**kind));
        let last_stuck = stuck.filter_map(|it| Some(it.1.failed?.1)).max();
        let failing = failing.map(|it| *it.0).collect();
        let silent: Vec<NodeId> = match has_service {
            true => awaited.iter().filter_map(|it| it.0.node()).filter(|it| !answers(it)).collect(),
            false => NodeId::all(self.plan.nodes).collect(),
        };
        self.phases.functions.last_stuck = self.phases.functions.last_stuck.max(last_stuck);
        let time = if has_service { limit } else { silence };
        (self.phases.functions.since, self.phases.deadline) = (Some(since), since + time);
        let waits = now < self.phases.deadline;
        if waits {
            if now >= since + Nanos(silence.0 / 2) {
                self.probe_once(now, &silent, out);
            }
            self.invoke_due(now, out);
        } else if has_service {
            self.phases.functions.given_up = failing;
        }
        waits
    }

    /// Tries whether anything works on one of these nodes, because the load may consist of the
    /// stuck function alone.
    fn probe_once(&mut self, now: Nanos, nodes: &[NodeId], out: &mut Vec<Command>) {
        let is_there = |thread: &u32| nodes.contains(&self.threads.all[*thread as usize].node);
        if self.phases.functions.probing.is_none()
            && self.generator.can_probe()
            && let Some(thread) = self.threads.due(now).into_iter().find(is_there)
        {
            self.phases.functions.probing = Some(thread);
            self.threads.invoke(now, thread, self.probe.clone(), out);
        }
    }
}
