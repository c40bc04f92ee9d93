//! Tells lost writes from stale reads, by what the nodes show after the recovery.
//!
//! A final read is *outdated* if no legal order of the changes of its key explains it. If every
//! node has read a key, and the last read of each is outdated, a write is lost. If only some nodes
//! are outdated, their staleness is lasting.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use tribunal_checkers::{Budget, Checker};
use tribunal_history::anomalies::{LOST_WRITE, STALE_READ};
use tribunal_history::{Call, Finding, History, Nanos, NodeId, Record, ValueId, Verdict};

use super::excerpt::{Excerpt, only_reads};

/// Age from which an outdated final read is more than the usual delay of a replica.
const LASTING_AGE: Nanos = Nanos::from_secs(1);

/// Result of the final reads, for the keys that every node has read.
#[derive(Default)]
pub(super) struct FinalValues {
    /// Proof of the first lost write.
    pub loss: Option<Finding>,
    /// Keys with a lost write, each with the end of its last change.
    lost: BTreeMap<ValueId, Nanos>,
    /// Keys whose current value some node shows.
    kept: BTreeSet<ValueId>,
    /// Nodes that show an old value of one of those keys.
    behind: BTreeSet<NodeId>,
}

impl FinalValues {
    /// Judges the reads that began at `since` or later.
    pub(super) fn of(
        record: &Record,
        since: Nanos,
        checker: &dyn Checker,
        budget: &Budget<'_>,
    ) -> Self {
        let mut readers: BTreeMap<ValueId, BTreeSet<Option<NodeId>>> = BTreeMap::new();
        for read in final_reads(&record.history, since) {
            readers.entry(read.key).or_default().insert(read.node);
        }
        let nodes: BTreeSet<_> = readers.values().flatten().copied().collect();
        readers.retain(|_, of_key| *of_key == nodes);
        let mut values = FinalValues::default();
        let _ = Excerpt::of(record, |key| readers.contains_key(&key)).each_key(&mut |key| {
            values.add(&record.history, key, since, checker, budget);
            ControlFlow::<()>::Continue(())
        });
        if let Some(loss) = &mut values.loss {
            loss.anomaly = LOST_WRITE.to_owned();
            loss.summary = loss_summary(&loss.subject, values.lost.len());
        }
        values
    }

    fn add(
        &mut self,
        whole: &History,
        key: &Excerpt,
        since: Nanos,
        checker: &dyn Checker,
        budget: &Budget<'_>,
    ) {
        let history = &key.record.history;
        let by_node: BTreeMap<_, Call> =
            final_reads(history, since).into_iter().map(|it| (it.node, it)).collect();
        let mut reads: Vec<Call> = by_node.into_values().collect();
        reads.sort_by_key(|read| read.invoked);
        let Some(last) = reads.last() else { return };
        let verdict = |read| checker.verdict(&key.changes_and(read).record, budget);
        if checker.verdict(&key.record, budget) == Verdict::Valid || verdict(None) != Verdict::Valid
        {
            return;
        }
        // Of the reads with one answer, the last is the most likely to be outdated.
        let by_answer: BTreeMap<_, &Call> = reads.iter().map(|it| (it.result(), it)).collect();
        let verdicts: BTreeMap<_, Verdict> =
            by_answer.into_iter().map(|(answer, read)| (answer, verdict(Some(read)))).collect();
        let is_outdated = |read: &Call| verdicts[&read.result()] == Verdict::Invalid;
        let mut changes = history.calls();
        changes.retain(|it| it.result().is_some() && !only_reads(it, history.values()));
        let Some(changed) = changes.iter().filter_map(|it| it.completed_at).max() else { return };
        let id = whole.events()[key.position(last) as usize].key;
        if reads.iter().all(is_outdated) {
            // The answer may be invented, rather than old.
            let proof = key.changes_and(Some(last)).check(checker, budget);
            if let Some(proof) = proof.filter(|it| [STALE_READ, LOST_WRITE].contains(&&*it.anomaly))
            {
                self.lost.insert(id, changed);
                self.loss.get_or_insert(proof);
            }
        } else if verdicts.values().any(|it| *it == Verdict::Valid) {
            self.kept.insert(id);
            let is_behind = |it: &&Call| is_outdated(it) && it.invoked_at >= changed + LASTING_AGE;
            self.behind.extend(reads.iter().filter(is_behind).filter_map(|it| it.node));
        }
    }

    /// Names a violation a stale read if its write was not lost after all, and says which nodes
    /// stay behind.
    pub(super) fn describe_staleness(&self, shown: &mut Finding, history: &History) {
        if shown.anomaly == LOST_WRITE
            && key_of(shown, history).is_some_and(|it| self.kept.contains(&it))
        {
            name_stale(shown);
        }
        if shown.anomaly == STALE_READ && !self.behind.is_empty() {
            let nodes: Vec<String> = self.behind.iter().map(NodeId::to_string).collect();
            let nodes = nodes.join(", ");
            shown.summary += &format!(
                "; the staleness is lasting: {nodes} still showed old values after the recovery"
            );
        }
    }

    /// Names a stale read a lost write if it missed the write that is lost. Otherwise mentions the
    /// losses beside it.
    pub(super) fn describe_loss(&self, shown: &mut Finding, history: &History) {
        let changed = key_of(shown, history).and_then(|key| self.lost.get(&key));
        if shown.anomaly == STALE_READ && changed.is_some_and(|it| Some(*it) <= shown.at) {
            shown.anomaly = LOST_WRITE.to_owned();
            shown.summary = loss_summary(&shown.subject, self.lost.len());
        } else if shown.anomaly != LOST_WRITE {
            let keys = tribunal_cluster::quantity(self.lost.len() as u64, "key");
            shown.summary += &format!("; {keys} lost an acknowledged write");
        }
    }
}

/// Renames a lost write that may only be late.
pub(super) fn name_stale(shown: &mut Finding) {
    shown.anomaly = STALE_READ.to_owned();
    shown.summary = format!("{} is not linearizable: it showed an older state", shown.subject);
}

fn loss_summary(key: &str, count: usize) -> String {
    let others = if count > 1 { format!(" ({count} keys lost one)") } else { String::new() };
    format!(
        "{key} is not linearizable: it lost an acknowledged write, which no node shows after the \
         recovery{others}"
    )
}

fn final_reads(history: &History, since: Nanos) -> Vec<Call> {
    let mut calls = history.calls();
    calls.retain(|it| it.function.is_read() && it.invoked_at >= since && it.result().is_some());
    calls
}

fn key_of(finding: &Finding, history: &History) -> Option<ValueId> {
    let operation = finding.witness.as_ref()?.operations.last()?;
    Some(history.events().get(operation.index as usize)?.key)
}
