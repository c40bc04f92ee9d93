//! Checks and load that a claim requires of a run.

mod prefix_judge;
mod prefix_monitor;
#[cfg(test)]
mod prefix_tests;

use tribunal_checkers::{Budget, Checker, IsolationLevel, Monitor};
use tribunal_history::collect::{CollectVec, PushAll};
use tribunal_history::{
    Check, Claim, ClaimLevel, ExpectedViolation, FaultFamily, FaultProfile, Finding, Nanos, Object,
    Promise, Record, TestFile, Verdict,
};
use tribunal_workloads::Workload;

use super::allowance::{Allowance, allowed_by};
use super::earlier::{Earlier, EarlierSearch, replaces};
use super::gates::{claim_gate, claim_gate_after_stall, stall_gate};
use super::lasting::names_all;
use super::stall::{Stall, has_pause};
use super::window::in_whole_run;
use prefix_judge::PrefixJudge;
use prefix_monitor::PrefixMonitor;

/// Checks that a claim requires of a workload under some faults. Everything that depends on the
/// levels of a claim asks here: checkers, monitors, expected violations and the shape of the load.
pub struct Obligations {
    claim: Claim,
    faults: FaultProfile,
    is_planted: bool,
    test: TestFile,
    /// Each checker with its promise; `None` for checkers of the nodes.
    checkers: Vec<(Option<Promise>, Box<dyn Checker>)>,
}

/// Findings, with the violations that the claim allows set apart.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Sorted {
    /// Findings that count for the verdict, in order of the checkers.
    pub findings: Vec<Finding>,
    /// Violations that the claim allows.
    pub expected: Vec<ExpectedViolation>,
}

/// Shape that the load needs so that the checkers can judge it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Load {
    /// Whether reads may be stale even without faults, and a checker takes the last ones as final.
    /// The run then uses one key, because it waits for the copies of only one key to agree.
    pub has_one_key: bool,
    /// Whether polls of a log may be stale, so that the last ones must wait for every message.
    pub has_stale_polls: bool,
    /// Whether a level promises that copies agree in the end.
    pub has_agreement: bool,
}

impl Obligations {
    /// Obligations of a run with these faults, in which reports of nodes were at most
    /// `report_delay` late. A promise for which the workload has no checker is left out
    /// ([`Workload::can_judge`]).
    pub fn new(
        claim: Claim,
        workload: &Workload,
        faults: FaultProfile,
        report_delay: Nanos,
    ) -> Obligations {
        let promises = promises(&claim, workload, &faults);
        // Every run checks this promise, with a checker of the nodes.
        let of_leaders = promises.iter().copied().find(|it| *it == Promise::OnePerEpoch);
        let others = promises.into_iter().filter(|promise| Some(*promise) != of_leaders);
        let of_promise = |promise| Some((Some(promise), workload.checker(promise, report_delay)?));
        let [no_crash, one_leader] = Workload::node_checkers();
        let of_nodes = [(None, no_crash), (of_leaders, one_leader)];
        let checkers = others.filter_map(of_promise).chain(of_nodes).collect_vec();
        Obligations { claim, faults, is_planted: false, test: TestFile::default(), checkers }
    }

    /// Says whether bugs were planted. The claim then allows only what the system has by design.
    #[must_use]
    pub const fn planted(mut self, is_planted: bool) -> Obligations {
        self.is_planted = is_planted;
        self
    }

    /// Sets [`Record::test`] of the record that is judged during the run.
    #[must_use]
    pub fn with_test(mut self, test: TestFile) -> Obligations {
        self.test = test;
        self
    }

    /// Adds checkers of the nodes, which belong to no promise.
    #[must_use]
    pub fn with_checkers(mut self, more: impl IntoIterator<Item = Box<dyn Checker>>) -> Self {
        self.checkers.push_all(more.into_iter().map(|checker| (None, checker)));
        self
    }

    /// Lets `checker` judge a promise instead of the workload's checker, if the promise is judged.
    #[must_use]
    pub fn with_checker_of(mut self, promise: Promise, checker: Box<dyn Checker>) -> Self {
        if let Some((_, usual)) = self.checkers.iter_mut().find(|it| it.0 == Some(promise)) {
            *usual = checker;
        }
        self
    }

    /// Lets `model` judge linearizability instead of the workload's checker; with `None` nothing
    /// does. If the claim never promises linearizability, the model is a further checker.
    #[must_use]
    pub fn with_model(mut self, mut model: Option<Box<dyn Checker>>) -> Self {
        self.checkers.retain_mut(|(promise, checker)| {
            *promise != Some(Promise::Linearizable)
                || model.take().map(|it| *checker = it).is_some()
        });
        let is_promised = self.claim.rungs.iter().any(|it| it.promise == Promise::Linearizable);
        self.with_checkers(model.filter(|_| !is_promised))
    }

    /// Shape that this claim requires of the load of this workload.
    pub fn load(claim: &Claim, workload: &Workload) -> Load {
        let is_eventual = |promise| matches!(promise, Promise::Convergent | Promise::NothingLost);
        let is_at_end = |promise| is_eventual(promise) || promise == Promise::AtLeastOnce;
        let unharmed = promises(claim, workload, &FaultProfile::default());
        let is_never_exact = unharmed.into_iter().any(is_at_end);
        let has_copies =
            matches!(workload.object, Object::Register | Object::Set | Object::Counter);
        let has_agreement = claim.rungs.iter().any(|level| is_eventual(level.promise));
        Load {
            has_one_key: is_never_exact && has_copies,
            has_stale_polls: has_agreement && workload.object == Object::Log,
            has_agreement,
        }
    }

    /// The checkers: those of the promises, strongest first, then those of the nodes.
    pub fn into_checkers(self) -> Vec<Box<dyn Checker>> {
        self.checkers.into_iter().map(|(_, checker)| checker).collect_vec()
    }

    /// Monitors of the checkers whose every violation is a bug. An expected violation must not end
    /// the load.
    pub fn monitors(&self) -> Vec<Box<dyn Monitor>> {
        let binding = self.checkers.iter().filter(|(promise, it)| self.is_binding(*promise, &**it));
        binding.filter_map(|(_, checker)| checker.monitor()).collect_vec()
    }

    /// Monitor that runs the checkers on the record so far, at growing intervals. It reports only
    /// violations that the claim forbids and that no later event can explain.
    ///
    /// `has_unique_values` says that the workload writes no value twice. With `is_live`, a thread
    /// of its own judges, so an alarm comes some events later. Otherwise the caller's thread
    /// judges, and equal records give equal alarms.
    pub fn into_prefix_monitor(self, has_unique_values: bool, is_live: bool) -> Box<dyn Monitor> {
        Box::new(PrefixMonitor::new(PrefixJudge::new(self, has_unique_values), is_live))
    }

    fn is_binding(&self, promise: Option<Promise>, checker: &dyn Checker) -> bool {
        let anomalies = checker.anomalies();
        let allows_any = |level: &ClaimLevel| match anomalies.is_empty() {
            true => !level.allows.is_empty() || !level.by_design.is_empty(),
            false => anomalies.iter().any(|anomaly| level.permits(checker.name(), anomaly)),
        };
        match Allowance::of(&self.claim, promise, &self.faults) {
            Allowance::Outside => !self.claim.rungs.iter().any(allows_any),
            Allowance::Listed(levels) => !levels.into_iter().any(allows_any),
            Allowance::NotPromised(_) => false,
        }
    }

    /// Runs the checkers.
    pub fn check(&self, record: &Record, budget: &Budget<'_>) -> Sorted {
        let mut all = Sorted::default();
        for (promise, checker) in &self.checkers {
            let found = checker.check(record, budget).into_iter();
            let found = found.map(|finding| (*promise, in_whole_run(finding, &record.history)));
            let mut sorted = Sorted::new(found, &self.claim, record, self.is_planted);
            self.search(*promise, &**checker, record, budget).amend(&mut sorted);
            for expected in &mut sorted.expected {
                expected
                    .finding
                    .details
                    .push_all(self.hidden_anomalies(*promise, &**checker, record));
            }
            all.findings.append(&mut sorted.findings);
            all.expected.append(&mut sorted.expected);
        }
        all
    }

    fn search<'a>(
        &'a self,
        promise: Option<Promise>,
        checker: &'a dyn Checker,
        record: &'a Record,
        budget: &'a Budget<'a>,
    ) -> EarlierSearch<'a> {
        let (claim, is_planted) = (&self.claim, self.is_planted);
        EarlierSearch { record, claim, is_planted, promise, checker, budget }
    }

    /// Names of the checkers.
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.checkers.iter().map(|(_, checker)| checker.name())
    }

    /// Line that names the forbidden anomalies which an expected violation of this checker may
    /// hide.
    fn hidden_anomalies(
        &self,
        promise: Option<Promise>,
        checker: &dyn Checker,
        record: &Record,
    ) -> Option<String> {
        let name = checker.name();
        let allowance = match Allowance::of(&self.claim, promise, &self.faults) {
            // A run can be valid although a stall of the machine is outside the claim.
            Allowance::Outside => {
                Allowance::of(&self.claim, promise, &FaultProfile::recorded(&record.faults))
            }
            inside => inside,
        };
        let Allowance::Listed(levels) = allowance else { return None };
        let mut forbidden = checker.anomalies();
        forbidden.retain(|anomaly| !levels.iter().any(|level| level.permits(name, anomaly)));
        (!names_all(name) && !forbidden.is_empty()).then(|| {
            format!(
                "{}whether there are other anomalies behind the expected one ({})",
                Finding::NOT_JUDGED,
                forbidden.join(", ")
            )
        })
    }

    /// Sorts findings that come from observing the nodes, such as violated invariants.
    pub(super) fn sort(&self, observed: Vec<Finding>, record: &Record) -> Sorted {
        Sorted::new(observed.into_iter().map(|it| (None, it)), &self.claim, record, self.is_planted)
    }

    /// Gate: the claim covers the faults. A stall does not count if there is a violation before it,
    /// which then takes the place of its checker's finding.
    pub(super) fn gate(
        &self,
        record: &Record,
        stall: Option<Stall>,
        found: &mut [Finding],
        budget: &Budget<'_>,
    ) -> Check {
        let Some(stall) = stall else { return claim_gate(&self.claim, &self.faults, record) };
        let gate = self.gate_after_stall(record, stall.longest, found);
        for (promise, checker) in self.checkers.iter().filter(|_| gate.passed == Some(false)) {
            let is_own =
                |it: &Finding| it.verdict == Verdict::Invalid && it.checker == checker.name();
            let search = self.search(*promise, &**checker, record, budget);
            if let Some(first) = found.iter().position(is_own)
                && let Earlier::Violation(earlier) = search.before(stall.began)
            {
                let place = found.iter().position(|it| is_own(it) && replaces(&earlier, it));
                found[place.unwrap_or(first)] = earlier;
                return claim_gate(&self.claim, &FaultProfile::recorded(&record.faults), record);
            }
        }
        gate
    }

    fn gate_after_stall(&self, record: &Record, stall: Nanos, found: &[Finding]) -> Check {
        let mut violations = found.iter().filter(|it| it.verdict == Verdict::Invalid).peekable();
        // Nobody knows whether the nodes stalled too, so these are neither bugs nor expected.
        if violations.peek().is_some() && violations.all(|it| self.pause_allows(it, record)) {
            return stall_gate(stall);
        }
        if has_pause(&record.faults) {
            return claim_gate(&self.claim, &self.faults, record);
        }
        let all_hold = found.iter().all(|finding| finding.verdict == Verdict::Valid);
        claim_gate_after_stall((&self.claim, &self.faults), record, stall, all_hold)
    }

    /// Whether the claim would allow this violation after a pause.
    fn pause_allows(&self, violation: &Finding, record: &Record) -> bool {
        let weakest = self.checkers.iter().rfind(|(_, it)| it.name() == violation.checker);
        let found = (weakest.and_then(|(promise, _)| *promise), violation);
        allowed_by(&self.claim, record, found, self.is_planted, Some(FaultFamily::Pause)).is_some()
    }
}

/// Findings of which none is expected, because no claim applies.
impl From<Vec<Finding>> for Sorted {
    fn from(findings: Vec<Finding>) -> Sorted {
        Sorted { findings, expected: Vec::new() }
    }
}

impl Sorted {
    /// The findings, then the expected violations.
    pub fn all(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().chain(self.expected.iter().map(|it| &it.finding))
    }

    /// Sorts findings, each of which comes with the promise that its checker judges.
    pub(super) fn new(
        found: impl Iterator<Item = (Option<Promise>, Finding)>,
        claim: &Claim,
        record: &Record,
        planted: bool,
    ) -> Sorted {
        let mut sorted = Sorted::default();
        for (promise, finding) in found {
            let is_violation = finding.verdict == Verdict::Invalid;
            let reason = || allowed_by(claim, record, (promise, &finding), planted, None);
            match is_violation.then(reason).flatten() {
                Some(reason) => sorted.expected.push(ExpectedViolation { finding, reason }),
                None => sorted.findings.push(finding),
            }
        }
        sorted
    }
}

/// Promises to check. A model of the user's choice may be weaker than linearizability, so it stands
/// for no other promise.
fn promises(claim: &Claim, workload: &Workload, faults: &FaultProfile) -> Vec<Promise> {
    claim.promises_by(faults, |promise, weaker| {
        // The checker of every isolation level finds invented values.
        if matches!(workload.object, Object::MultiList | Object::MultiRegister)
            && weaker == Promise::NothingInvented
            && IsolationLevel::named(promise.as_str()).is_some()
        {
            return true;
        }
        promise.implies(weaker) && !(promise == Promise::Linearizable && workload.has_own_model())
    })
}
