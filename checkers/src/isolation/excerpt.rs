//! The few transactions of a known violation, as a history of their own. They usually violate
//! other levels too, which then need no search of a long history.

use super::Isolation;
use super::decide::{Analysis, Meter};
use super::groups::NONE;
use super::level::IsolationLevel;
use super::proof::{Edge, Proof, Reason, Verifier};
use super::reads::INITIAL;
use super::shares::STEPS_MIN;
use super::transactions::{Datatype, Step, Transactions};

pub(super) struct Excerpt<'a> {
    whole: &'a Analysis<'a>,
    part: Analysis<'a>,
    /// Number that each transaction and each step has in the whole history.
    txns: Vec<u32>,
    steps: Vec<u32>,
}

/// All edges of a proof.
fn edges(proof: &mut Proof) -> impl Iterator<Item = &mut Edge> {
    let refuted = proof.choices.iter_mut().filter_map(|it| it.refutes.as_mut());
    refuted.flat_map(|(_, cycle)| cycle).chain(&mut proof.cycle)
}

impl<'a> Excerpt<'a> {
    /// Transactions of the proof that refutes `asked`, without their reads of other ones. `None`
    /// unless the history is long and of plain registers. Also if the level forbids lost updates:
    /// in an excerpt, a part of one could look like another anomaly.
    pub(super) fn of(
        whole: &'a Analysis<'a>,
        (asked, proof): (IsolationLevel, &Proof),
        meter: &Meter<'_>,
    ) -> Option<Excerpt<'a>> {
        let Analysis { all, reads, .. } = whole;
        let is_plain = all.datatype == Datatype::Register && !all.has_predicates;
        if !is_plain || all.steps.len() < STEPS_MIN || !asked.base.has_visibility() {
            return None;
        }
        let txns = distinct(edges(&mut proof.clone()).map(|edge| edge.from));
        let is_inside = |step: &u32| match reads.source[*step as usize] {
            NONE => all.step(*step).is_write,
            INITIAL => true,
            write => txns.binary_search(&all.txn(write)).is_ok(),
        };
        let steps: Vec<u32> =
            txns.iter().flat_map(|it| all.steps_of(*it)).filter(is_inside).collect();
        let keys = distinct(steps.iter().map(|step| all.step(*step).key));
        let place = |among: &[u32], number: u32| among.partition_point(|it| *it < number) as u32;
        let renumbered =
            |it: Step| Step { txn: place(&txns, it.txn), key: place(&keys, it.key), ..it };
        let mut part = Transactions::of_steps(
            (all.history, all.values),
            txns.iter().map(|txn| *all.call(*txn)).collect(),
            keys.iter().map(|key| all.keys[*key as usize]).collect(),
            steps.iter().map(|step| renumbered(all.step(*step))).collect(),
        );
        (part.initial, part.has_predicates) = (all.initial, false);
        let checker = Isolation::rw_register(asked);
        let part = Analysis::of_transactions(&checker, part, &meter.limits().meter()).ok()?;
        Some(Excerpt { whole, part, txns, steps })
    }

    /// Proof that the whole history lacks the level, if the excerpt has one.
    pub(super) fn refute(&self, level: IsolationLevel, meter: &Meter<'_>) -> Option<Proof> {
        let mut proof = self.part.execution(level, meter).ok()?.err()?;
        // The initial value keeps its number.
        let restore = |it: &mut u32| *it = self.steps.get(*it as usize).copied().unwrap_or(*it);
        proof.choices.iter_mut().flat_map(|it| [&mut it.first, &mut it.second]).for_each(restore);
        for Edge { from, to, reason } in edges(&mut proof) {
            (*from, *to) = (self.txns[*from as usize], self.txns[*to as usize]);
            if let Reason::Wr { write: one, read: other }
            | Reason::Ww { earlier: one, later: other, .. }
            | Reason::Rw { read: one, later: other, .. } = reason
            {
                restore(one);
                restore(other);
            }
        }
        Verifier { analysis: self.whole, level, proof: &proof }.accepts().then_some(proof)
    }
}

fn distinct(numbers: impl Iterator<Item = u32>) -> Vec<u32> {
    numbers.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}
