//! Transactions with predicate reads, inserts and deletes.
//!
//! A predicate read reads one version of every key in its range (Adya, *Weak Consistency*, §3.1.2).
//! For a row in its result, that version is known. For any other key it is an *absence*: the
//! initial state, a delete, or a value against the predicate. A level holds if some choice for each
//! absence gives plain transactions that have it. Most absences have one candidate. For the others,
//! the times of the transactions suggest one, and a search tries the rest only if that one fails.

mod derive;
mod predicate;
mod unsure_deletes;

use tribunal_history::{Call, DetailKind, Finding, History, Value, ValueId};

use super::Isolation;
use super::decide::{Analysis, Meter, Obstacle, STEP_BYTES};
use super::finding::{self, Judged};
use super::level::Base;
use super::transactions::Datatype;
use crate::count::plural;
use crate::models::text::bad_argument;
use derive::Derived;

/// Names of the steps that plain transactions lack.
const STEPS: [&str; 4] = ["rp", "insert", "overwrite", "delete"];

/// Largest number of absences whose versions the search fixes at a time.
const DEPTH_MAX: usize = 256;

/// For each absence, the number of its candidate; `None` leaves the read out.
type Choices = Vec<Option<usize>>;

/// Whether a transaction has a step that only this module reads. O(1) for most other histories.
pub(super) fn are_used(checker: &Isolation, history: &History, calls: &[Call]) -> bool {
    let values = history.values();
    let names: Vec<ValueId> = STEPS.iter().filter_map(|it| values.find(&Value::text(it))).collect();
    let is_named = |step: &ValueId| {
        values.list(*step).and_then(<[_]>::first).is_some_and(|name| names.contains(name))
    };
    let mut steps = calls.iter().filter_map(|call| values.list(call.argument)).flatten();
    checker.datatype == Datatype::Register && !names.is_empty() && steps.any(is_named)
}

/// As [`finding::judge`], for these calls.
pub(super) fn judge(
    checker: &Isolation,
    (history, calls): (&History, Vec<Call>),
    initial: ValueId,
    meter: &Meter<'_>,
    judged: &mut Judged,
) -> Result<(), Obstacle> {
    if !initial.is_nil() {
        let wanted =
            "no predicate reads, inserts or deletes, because every key begins with a value";
        return Err(Obstacle::Malformed(bad_argument(&calls[0], history.values(), wanted)));
    }
    let derived = Derived::of(history, calls, meter)?;
    let states = meter.states_max.get();
    let mut search = Search { checker, derived: &derived, meter, states, cases: 0, refuted: None };
    let mut choices: Choices = vec![None; derived.absences.len()];
    search.judge(&choices, judged)?;
    // These levels allow phantoms.
    if !checker.level.base.implies(Base::ReadAtomic) && checker.level.base != Base::ConsistentView {
        judged.allows_phantoms = true;
        return Ok(());
    }
    for (choice, absence) in choices.iter_mut().zip(&derived.absences) {
        *choice = (absence.candidates.len() <= 1).then_some(0);
    }
    search.judge(&choices, judged)?;
    if !choices.contains(&None) {
        return Ok(());
    }
    if let Some(first) = judged.findings.first_mut() {
        let what = "further anomalies of reads that may have missed a key for several reasons";
        first.details.push(DetailKind::NotJudged.line(what));
        return Ok(());
    }
    if let Some(choices) = search.complete(&mut choices, 0)? {
        return search.judge(&choices, judged);
    }
    search.judge(search.refuted.as_ref().unwrap_or(&choices), judged)?;
    let open = match derived.has_unsure_deletes() {
        true => "deletes with unknown outcome, and reads that did not find a key,",
        false => "the reads that did not find a key",
    };
    let line = format!(
        "{open} may have seen other versions of it; each of {} has a violation, and this is one of \
         them",
        plural(search.cases, "case")
    );
    for finding in &mut judged.findings {
        finding.details.push(line.clone());
        finding.witness.iter_mut().for_each(|witness| witness.words.push(line.clone()));
        // The cases that are not shown may need later transactions.
        finding.at = derived.calls.iter().filter_map(|call| call.completed_at).max();
    }
    Ok(())
}

/// Search for the versions that the absences saw.
struct Search<'a> {
    checker: &'a Isolation,
    derived: &'a Derived<'a>,
    meter: &'a Meter<'a>,
    /// States for each key.
    states: u64,
    /// Number of refuted cases, and the one to show.
    cases: u64,
    refuted: Option<Choices>,
}

impl Search<'_> {
    /// Calls `work` with the plain transactions of these choices. Their memory is free afterwards.
    fn analysed<T>(
        &self,
        choices: &Choices,
        work: impl FnOnce(&Analysis<'_>) -> Result<T, Obstacle>,
    ) -> Result<T, Obstacle> {
        let (meter, bytes) = (self.meter, self.meter.bytes.get());
        let all = self.derived.transactions(choices);
        meter.reserve(all.steps.len() as u64 * STEP_BYTES)?;
        meter.states_max.set(self.states);
        let result = work(&Analysis::of_transactions(self.checker, all, meter)?);
        meter.bytes.set(bytes);
        result
    }

    /// Adds the violations under these choices whose names are new.
    fn judge(&self, choices: &Choices, judged: &mut Judged) -> Result<(), Obstacle> {
        let mut new = Judged::default();
        let result =
            self.analysed(choices, |it| finding::judge(it, self.checker, self.meter, &mut new));
        let is_new = |it: &Finding| judged.findings.iter().all(|old| old.anomaly != it.anomaly);
        new.findings.retain(is_new);
        judged.findings.append(&mut new.findings);
        (judged.committed, judged.cost) = (new.committed, new.cost);
        result
    }

    fn holds(&self, choices: &Choices) -> Result<bool, Obstacle> {
        let level = self.checker.level;
        self.analysed(choices, |analysis| {
            // A check counts as much as a search through all its steps for every key.
            let all = &analysis.all;
            self.meter
                .visit((all.steps.len() as u64).saturating_mul(all.keys.len() as u64) / 64)?;
            let is_refuted = analysis.reads.anomalies.forbidden_by(level.base).next().is_some();
            Ok(!is_refuted && analysis.execution(level, self.meter)?.is_ok())
        })
    }

    /// Choices for all absences that include `fixed` and have the level, which `fixed` alone has.
    fn complete(&mut self, fixed: &mut Choices, depth: usize) -> Result<Option<Choices>, Obstacle> {
        let with_first = |count: usize| {
            let mut choices = fixed.clone();
            choices[..count].iter_mut().for_each(|choice| *choice = choice.or(Some(0)));
            choices
        };
        let (mut good, mut bad) = (0, fixed.len());
        if self.holds(&with_first(bad))? {
            return Ok(Some(with_first(bad)));
        }
        if depth == DEPTH_MAX {
            return Err(Obstacle::States(self.meter.states.get()));
        }
        while good + 1 < bad {
            let middle = good.midpoint(bad);
            *(if self.holds(&with_first(middle))? { &mut good } else { &mut bad }) = middle;
        }
        // The suggestion for this absence is the first that fails, so it is tried last.
        for candidate in (1..self.derived.absences[good].candidates.len()).chain([0]) {
            fixed[good] = Some(candidate);
            if !self.holds(fixed)? {
                self.cases += 1;
                if self.refuted.is_none() || candidate == 0 && depth == 0 {
                    self.refuted = Some(fixed.clone());
                }
            } else if let Some(choices) = self.complete(fixed, depth + 1)? {
                return Ok(Some(choices));
            }
        }
        fixed[good] = None;
        Ok(None)
    }
}
