//! The checker `converges`: in the end all nodes have the same copy, and it lacks nothing.

mod elements;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::anomalies::{
    COPIES_DIFFER_IN_THE_END, LOST_ELEMENT, LOST_WRITE, VALUE_FROM_NOWHERE, WRONG_FINAL_COUNT,
};
use tribunal_history::properties::CONVERGES;
use tribunal_history::{Call, Finding, Function, Nanos, NodeId, Object, Record, ValueId, Verdict};

use crate::accounting::key_calls::{KeyCalls, is_fail, is_ok};
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::{Account, Failed, check};
use crate::accounting::pn_counter::Adds;
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::nodes::outages::Outages;
use crate::{Budget, Checker};

/// Time after the last change and the last fault from which copies must be equal.
const SETTLE_TIME: Nanos = Nanos::from_secs(5);

/// Checks one counter, set, register or list of members of which each node has a copy.
///
/// A node's *final read* is its last one, if that began after the last change and the last fault.
/// The final reads must be equal; if they differ within [`SETTLE_TIME`], the verdict is unknown.
/// Their value must be a possible sum, have the right elements, or be that of a last write.
///
/// A valid finding has the time from which all reads returned this value. O(n log n) plus the
/// elements in all reads.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Converges(pub Object);

/// Final reads of a record.
struct Finals {
    object: Object,
    /// Time at which the last change or fault ended.
    quiet: Nanos,
    /// Position of each node's final read.
    reads: Vec<usize>,
    /// Whether every node that runs in the end and has answered a client has a final read.
    are_complete: bool,
}

impl Checker for Converges {
    fn name(&self) -> &'static str {
        Finals::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        // Positions must be those of the calls that `judge` gets.
        let mut calls = record.history.calls();
        calls.retain(|call| !is_fail(call));
        let finals = Finals::of(self.0, record, &calls);
        let mut findings = check(&finals, record, budget);
        if let Some(finding) = findings.first_mut().filter(|it| it.verdict == Verdict::Valid) {
            let agreed = finals.agreed_at(&calls);
            let (nodes, after) = (finals.reads.len(), agreed.since(finals.quiet));
            finding.summary =
                format!("all {nodes} nodes agreed {after} after the last change or fault");
            if let Some(spread) =
                elements::spreading(&record.history, &calls).filter(|_| self.0 == Object::OrSet)
            {
                finding.summary.push_str(&format!("; {spread}"));
            }
            finding.at = Some(agreed);
        }
        findings
    }

    fn anomalies(&self) -> Vec<&'static str> {
        let own: &[&str] = match self.0 {
            Object::PnCounter => &[WRONG_FINAL_COUNT],
            Object::OrSet => &[VALUE_FROM_NOWHERE, LOST_ELEMENT, "lost removal"],
            Object::LwwRegister => &[VALUE_FROM_NOWHERE, LOST_WRITE],
            _ => &[],
        };
        [&[COPIES_DIFFER_IN_THE_END], own].concat()
    }
}

impl Finals {
    fn of(object: Object, record: &Record, calls: &[Call]) -> Finals {
        let changes = calls.iter().filter(|call| call.function != Function::Read);
        let ends = changes
            .map(|call| call.completed_at.filter(|_| is_ok(call)).unwrap_or(call.invoked_at));
        let faults = record.faults.iter().flat_map(|fault| [fault.begun, fault.healed]).flatten();
        let quiet = ends.chain(faults).max().unwrap_or_default();
        let mut last: BTreeMap<Option<NodeId>, Option<usize>> = BTreeMap::new();
        for (position, call) in calls.iter().enumerate().filter(|(_, call)| is_ok(call)) {
            let is_final = call.function == Function::Read && call.invoked_at >= quiet;
            last.insert(call.node, is_final.then_some(position));
        }
        let outages = Outages::of(record);
        let has_left =
            |node| outages.crashes(node).last().is_some_and(|it| it.until == outages.end);
        let are_complete =
            last.iter().all(|(node, read)| read.is_some() || node.is_some_and(has_left));
        Finals { object, quiet, reads: last.into_values().flatten().collect(), are_complete }
    }

    /// Time from which each node returned only the final value.
    fn agreed_at(&self, calls: &[Call]) -> Nanos {
        let value = self.reads.first().and_then(|read| calls[*read].result());
        let mut since: BTreeMap<Option<NodeId>, Option<Nanos>> = BTreeMap::new();
        let is_late_read =
            |it: &&Call| it.function == Function::Read && is_ok(it) && it.invoked_at >= self.quiet;
        for read in calls.iter().filter(is_late_read) {
            let since = since.entry(read.node).or_default();
            *since = since.or(read.completed_at).filter(|_| read.result() == value);
        }
        since.into_values().flatten().max().unwrap_or(self.quiet)
    }

    fn different_copies(&self, key_calls: KeyCalls<'_>, one: usize, other: usize) -> KeyViolation {
        let mut proof = Proof::new(key_calls, one.max(other), [one.min(other)]);
        if let Some((element, _)) =
            only_in(key_calls, one, other).or_else(|| only_in(key_calls, other, one))
        {
            proof = proof.about(element);
        }
        let node = |read: usize| {
            key_calls.calls[read].node.map_or("a node".to_owned(), |it| it.to_string())
        };
        let after = key_calls.calls[one.min(other)].invoked_at.since(self.quiet);
        let headline = format!(
            "still differs on {} and {} {after} after the last change or fault",
            node(one),
            node(other)
        );
        let difference = [(one, other), (other, one)].into_iter().find_map(|(has, lacks)| {
            let (first, more) = only_in(key_calls, has, lacks)?;
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            Some(format!(" (only {} has {}{more})", proof.name(has), key_calls.show(first)))
        });
        let argument = vec![
            format!("nothing has changed and no fault was in force since {}", self.quiet),
            format!(
                "{} and {} are the last reads of their nodes, and differ{}",
                proof.name(one),
                proof.name(other),
                difference.unwrap_or_default()
            ),
        ];
        proof.violation((COPIES_DIFFER_IN_THE_END, "the copies".to_owned()), headline, argument)
    }
}

/// First element of the list that the read `has` returned and `lacks` did not, and the number of
/// further ones. Long lists are printed only in part, which may hide their difference.
fn only_in(key_calls: KeyCalls<'_>, has: usize, lacks: usize) -> Option<(ValueId, usize)> {
    let values = key_calls.values();
    let list = |read: usize| values.list(key_calls.calls[read].result()?);
    let others: BTreeSet<_> = list(lacks)?.iter().collect();
    let mut own = list(has)?.iter().filter(|element| !others.contains(element));
    Some((*own.next()?, own.count()))
}

impl Account for Finals {
    const NAME: &'static str = CONVERGES;
    const OBJECT: &'static str = "the object";
    const PER_KEY: bool = false;
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "all nodes agree in the end"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        match self.object {
            Object::OrSet => vec!["earlier reads, and removals of elements that were added twice"],
            Object::Members => vec!["earlier reads, and whether the listed members are alive"],
            _ => vec!["earlier reads"],
        }
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let calls = key_calls.calls;
        let fits = |call: &&Call| {
            self.object.functions().contains(&call.function) && call.key == calls[0].key
        };
        if let Some(call) = calls.iter().find(|call| !fits(call)) {
            return Err(key_calls.unsupported(call, "single replicated object").into());
        }
        let unknown = |reason| Ok(KeyResult::unknown(reason, Vec::new()));
        let Some(&read) = self.reads.first() else { return unknown("no read was final") };
        if let Some(&other) =
            self.reads.iter().find(|it| calls[**it].result() != calls[read].result())
        {
            if calls[read.min(other)].invoked_at.since(self.quiet) < SETTLE_TIME {
                return unknown(
                    "the copies still differed when the run ended; raise --recovery-limit",
                );
            }
            return Ok(KeyResult::invalid(
                self.different_copies(key_calls, read, other),
                Vec::new(),
            ));
        }
        if !self.are_complete {
            return unknown("a node has no final read");
        }
        let violation = match self.object {
            Object::PnCounter => {
                let result = Adds::new(key_calls)?.judge(&self.reads)?;
                let is_early = |it: &usize| calls[*it].invoked_at.since(self.quiet) < SETTLE_TIME;
                let may_grow = self.reads.iter().any(is_early) && may_lack_adds(key_calls, read);
                return match result.verdict == Verdict::Invalid && may_grow {
                    true => unknown(
                        "adds were still missing when the run ended; raise --recovery-limit",
                    ),
                    false => Ok(result),
                };
            }
            Object::OrSet => elements::wrong_element(key_calls, read)?,
            Object::LwwRegister => lost_write(key_calls, read),
            _ => None,
        };
        Ok(violation
            .map_or_else(|| KeyResult::valid(Vec::new()), |it| KeyResult::invalid(it, Vec::new())))
    }
}

/// Whether a read of a counter is within the sums of some of the adds. Equal sums do not show that
/// two copies have the same adds.
fn may_lack_adds(key_calls: KeyCalls<'_>, read: usize) -> bool {
    let adds = key_calls.calls.iter().filter(|call| call.function == Function::Add);
    let amounts = adds.filter_map(|call| key_calls.int(call.argument)).map(i128::from);
    let (low, high) = amounts.fold((0, 0), |(low, high), it| (low + it.min(0), high + it.max(0)));
    let sum = key_calls.calls[read].result().and_then(|sum| key_calls.int(sum)).unwrap_or(0);
    (low..=high).contains(&sum.into())
}

/// Violation if the final value is not that of a write after whose end no acknowledged one began.
fn lost_write(key_calls: KeyCalls<'_>, read: usize) -> Option<KeyViolation> {
    let (calls, value) = (key_calls.calls, key_calls.calls[read].result()?);
    let is_write = |call: &Call| call.function == Function::Write;
    let last = calls.iter().rposition(|call| is_write(call) && is_ok(call));
    let wrote = |call: &Call| is_write(call) && call.argument == value;
    let may_be_last = |call: &Call| last.is_none_or(|last| call.completed > calls[last].invoked);
    if calls.iter().any(|call| wrote(call) && may_be_last(call)) || last.is_none() && value.is_nil()
    {
        return None;
    }
    let (winner, shown) = (calls.iter().rposition(wrote), key_calls.show(value));
    let proof = Proof::new(key_calls, read, winner.into_iter().chain(last));
    let ends = format!("{} and all other final reads return {shown}", proof.name(read));
    let Some(last) = last.filter(|_| winner.is_some() || value.is_nil()) else {
        let headline = format!("ends with {shown}, which nobody wrote");
        return Some(proof.violation(
            (VALUE_FROM_NOWHERE, "the register".to_owned()),
            headline,
            vec![ends],
        ));
    };
    let headline = format!(
        "lost the write of {}: all nodes end with the older {shown}",
        key_calls.show(calls[last].argument)
    );
    let argument = vec![
        format!("{} began after the register had {shown}, and was acknowledged", proof.name(last)),
        ends,
    ];
    Some(proof.violation((LOST_WRITE, "the register".to_owned()), headline, argument))
}
