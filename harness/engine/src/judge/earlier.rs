//! Search for violations before the faults that would excuse them.
//!
//! A checker shows one counterexample, and not always the earliest. If the claim allows that one,
//! the checker also judges the record up to each fault that ends a level of the claim.

use tribunal_checkers::{Budget, Checker};
use tribunal_history::collect::{CollectVec, PushAll};
use tribunal_history::sorted::Sort;
use tribunal_history::{
    Claim, EventKind, Finding, Function, History, Nanos, Promise, Record, ValueId, Verdict,
};

use super::allowance::{Allowance, allowed_by, as_of, permits};
use super::lasting::{
    LINEARIZABLE, is_of_nodes, is_settled, keeps_its_name, lasting_anomalies, names_all,
};
use super::obligations::Sorted;
use super::window::in_whole_run;

/// One checker's search in the prefixes of a finished record.
pub(super) struct EarlierSearch<'a> {
    pub record: &'a Record,
    pub claim: &'a Claim,
    pub is_planted: bool,
    pub promise: Option<Promise>,
    pub checker: &'a dyn Checker,
    pub budget: &'a Budget<'a>,
}

/// Result for one prefix.
pub(super) enum Earlier {
    /// It has no violation, or the checker judges only whole records.
    Nothing,
    /// The claim forbids this violation, and no later event can explain it.
    Violation(Finding),
    /// The checker's budget ended.
    Exhausted(Finding),
    /// The checker's answer may depend on the place of the cut.
    Unproven,
}

impl EarlierSearch<'_> {
    /// Adds to the checker's findings what its expected violations hide. Takes at most one check
    /// for each level of the claim.
    pub(super) fn amend(&self, sorted: &mut Sorted) {
        let is_invalid = |it: &Finding| it.verdict == Verdict::Invalid;
        if sorted.expected.is_empty() || sorted.findings.iter().any(is_invalid) {
            return;
        }
        let mut unproven = None;
        for end in self.weakenings() {
            match self.before(end) {
                Earlier::Nothing => {}
                Earlier::Unproven => unproven = Some(end),
                Earlier::Exhausted(finding) => return sorted.findings.push(finding),
                Earlier::Violation(finding) => {
                    sorted.expected.retain(|it| !replaces(&finding, &it.finding));
                    return sorted.findings.push(finding);
                }
            }
        }
        sorted.expected[0].finding.details.push_all(unproven.map(|end| {
            let start = Finding::NOT_JUDGED;
            format!("{start}whether the stronger claim held until the fault at {end}")
        }));
    }

    /// Judges the record before `end`, by the faults that had begun until then.
    pub(super) fn before(&self, end: Nanos) -> Earlier {
        let (name, forbidden) = (self.checker.name(), self.forbidden_before(end));
        let is_ours = self.promise.is_some() || is_of_nodes(name);
        let may_last = lasting_anomalies(self.checker, true);
        if !is_ours || !may_last.iter().any(|it| forbidden.contains(it)) {
            return Earlier::Nothing;
        }
        let prefix = self.record.before(end);
        if prefix.history.is_empty() && !is_of_nodes(name) {
            return Earlier::Nothing;
        }
        // A later event can rename an anomaly: a lost write becomes a stale read.
        let is_name_enough = forbidden == self.checker.anomalies() || names_all(name);
        let lasts = |anomaly| {
            lasting_anomalies(self.checker, false).contains(anomaly)
                || may_last.contains(anomaly) && has_unique_values(&self.record.history)
        };
        let mut result = Earlier::Nothing;
        for mut found in self.checker.check(&prefix, self.budget) {
            let anomaly = forbidden.iter().find(|it| **it == found.anomaly);
            let is_proven = anomaly
                .is_some_and(|it| (is_name_enough || keeps_its_name(name, it)) && lasts(it))
                && is_settled(&found, &prefix.faults, end)
                // The claim may allow it under another name of the checker.
                && allowed_by(self.claim, &prefix, (self.promise, &found), self.is_planted, None)
                    .is_none();
            found.summary = format!("before {end}, {}", found.summary);
            match found.verdict {
                Verdict::Valid => {}
                Verdict::Invalid if is_proven => {
                    return Earlier::Violation(in_whole_run(found, &self.record.history));
                }
                Verdict::Invalid if anomaly.is_none() && names_all(name) => {}
                Verdict::Unknown if self.is_exhausted(&found) => return Earlier::Exhausted(found),
                Verdict::Invalid | Verdict::Unknown => result = Earlier::Unproven,
            }
        }
        result
    }

    /// Whether this *unknown* has another cause than too few operations, or no final reads.
    fn is_exhausted(&self, unknown: &Finding) -> bool {
        unknown.checker == LINEARIZABLE
            || unknown.cost.states >= self.budget.states
            || unknown.is_defect()
            || (self.budget.stop)()
    }

    /// Beginnings of the faults after which the claim allows a further anomaly of the checker.
    fn weakenings(&self) -> Vec<Nanos> {
        let mut times: Vec<Nanos> =
            self.record.faults.iter().filter_map(|it| it.begun).collect_vec();
        times.sort_ascending();
        // Faults only add up, so a level that has ended never applies again.
        let end_of = |level: usize| {
            let covers = |time: &Nanos| {
                let (claim, faults, _) = as_of(self.claim, self.record, Some(*time));
                claim.rungs[level].covers(&faults)
            };
            times.get(times.partition_point(covers)).copied()
        };
        let mut ends: Vec<Nanos> = (0..self.claim.rungs.len()).filter_map(end_of).collect_vec();
        ends.sort_ascending();
        ends.dedup();
        ends.retain(|end| {
            let afterwards = self.forbidden_before(*end + Nanos(1));
            self.forbidden_before(*end).iter().any(|it| !afterwards.contains(it))
        });
        ends
    }

    /// Anomalies of the checker that the claim forbids just before this time.
    fn forbidden_before(&self, end: Nanos) -> Vec<&'static str> {
        let (claim, faults, _) = as_of(self.claim, self.record, Some(end.since(Nanos(1))));
        let Allowance::Listed(levels) = Allowance::of(&claim, self.promise, &faults) else {
            return Vec::new();
        };
        let (name, mut anomalies) = (self.checker.name(), self.checker.anomalies());
        anomalies
            .retain(|it| !levels.iter().any(|level| permits(level, self.is_planted, name, it)));
        anomalies
    }
}

/// Whether a result shows the `earlier` violation instead of this other finding.
pub(super) fn replaces(earlier: &Finding, other: &Finding) -> bool {
    earlier.checker == other.checker
        && (earlier.anomaly == other.anomaly || !names_all(&other.checker))
}

/// Whether the history is one of registers, none of which gets a value twice, or nil.
fn has_unique_values(history: &History) -> bool {
    let mut written = Vec::new();
    for event in history.events().iter().filter(|event| event.kind == EventKind::Invoke) {
        let value = match event.function {
            Function::Write | Function::Put => event.value,
            Function::Cas => history.values().pair(event.value).map_or(ValueId::NIL, |it| it.1),
            function if function.is_read() => continue,
            _ => return false,
        };
        written.push((event.key, value));
    }
    written.sort_ascending();
    written.windows(2).all(|pair| pair[0] != pair[1]) && written.iter().all(|it| !it.1.is_nil())
}
