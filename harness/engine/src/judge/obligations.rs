//! Checks and load that a claim requires of a run.
//!
//! Each promise has its own checker. A checker is left out only if an earlier level implies its
//! promise and allows nothing.

mod prefix_judge;
mod prefix_monitor;
#[cfg(test)]
mod prefix_tests;

use tribunal_checkers::{Budget, Checker, IsolationLevel, Monitor, StrictlyLinearizable};
use tribunal_history::properties::{LOG, NOTHING_INVENTED};
use tribunal_history::{
    Claim, ClaimLevel, FaultProfile, Finding, Nanos, Object, Promise, Record, TestFile, Verdict,
};
use tribunal_workloads::Workload;

use super::allowance::Allowance;
use super::search::{Search, allows_only_staleness};
use super::sorted::{Judged, Sorted};
use super::standing::{Circumstances, Excuses};
use super::window::in_whole_run;
use prefix_judge::PrefixJudge;
use prefix_monitor::PrefixMonitor;

/// Checks that a claim requires of a workload under some faults. Everything that depends on the
/// levels of a claim asks here: checkers, monitors, expected violations and the shape of the load.
pub struct Obligations {
    pub(super) claim: Claim,
    pub(super) faults: FaultProfile,
    pub(super) is_planted: bool,
    test: TestFile,
    /// Each checker with its promise; `None` for checkers of the nodes.
    checkers: Vec<(Option<Promise>, Box<dyn Checker>)>,
    /// Checker that finds only invented values, if the object has one.
    inventions: Option<Box<dyn Checker>>,
}

/// Shape that the load needs so that the checkers can judge it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Load {
    /// Whether reads may be stale even without faults, and a checker takes the last ones as final.
    /// A run then waits for the copies of one key to agree, unless it compares those of every key.
    pub has_one_key: bool,
    /// Whether polls of a log may be stale, so that the last ones must wait for every message.
    pub has_stale_polls: bool,
    /// Whether a level promises that copies agree in the end.
    pub has_agreement: bool,
    /// Whether the verdict depends on telling lost writes from stale reads. Some writes must then
    /// stay the last of their keys, and the final reads must wait for them.
    #[doc(hidden)]
    pub proves_losses: bool,
    /// Whether a level promises only that changes arrive in the end, so the final reads must wait.
    #[doc(hidden)]
    pub awaits_changes: bool,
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
        let checkers: Vec<_> = others.filter_map(of_promise).chain(of_nodes).collect();
        let inventions = workload
            .checker(Promise::NothingInvented, report_delay)
            .filter(|it| it.name() == NOTHING_INVENTED && workload.model.is_none());
        Obligations {
            claim,
            faults,
            is_planted: false,
            test: TestFile::default(),
            checkers,
            inventions,
        }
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
        self.checkers.extend(more.into_iter().map(|checker| (None, checker)));
        self
    }

    /// Lets the promise `linearizable`, if it is judged, also exclude late writes.
    #[doc(hidden)]
    #[must_use]
    pub fn strict(mut self, object: Object) -> Obligations {
        let promise = Some(Promise::Linearizable);
        if let Some(at) = self.checkers.iter().position(|it| it.0 == promise)
            && let Some(checker) = StrictlyLinearizable::of_late_writes(object)
        {
            let may_be_stale = !self.is_binding(promise, &*self.checkers[at].1);
            self.checkers
                .insert(at + 1, (promise, Box::new(checker.with_stale_reads(may_be_stale))));
        }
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
            awaits_changes: has_copies && claim.rungs.iter().any(|it| is_at_end(it.promise)),
            proves_losses: matches!(workload.object, Object::Register | Object::Map | Object::Log)
                && allows_only_staleness(claim),
        }
    }

    /// The checkers: those of the promises, strongest first, then those of the nodes.
    pub fn into_checkers(self) -> Vec<Box<dyn Checker>> {
        self.checkers.into_iter().map(|(_, checker)| checker).collect()
    }

    /// Monitors of the checkers whose every violation is a bug. An expected violation must not end
    /// the load.
    pub fn monitors(&self) -> Vec<Box<dyn Monitor>> {
        let binding = self.checkers.iter().filter(|(promise, it)| self.is_binding(*promise, &**it));
        binding.filter_map(|(_, checker)| checker.monitor()).collect()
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
            Allowance::Listed(levels) => levels.allowing(allows_any).is_none(),
            Allowance::NotPromised(_) => false,
        }
    }

    /// Runs the checkers.
    pub fn check(&self, record: &Record, budget: &Budget<'_>) -> Sorted {
        self.check_run(record, &Circumstances::default(), budget)
    }

    /// Runs the checkers on the record of a run whose circumstances are known.
    #[doc(hidden)]
    pub fn check_run(
        &self,
        record: &Record,
        circumstances: &Circumstances,
        budget: &Budget<'_>,
    ) -> Sorted {
        let mut sorted = Sorted::default();
        for search in self.searches(self.excuses(record, circumstances), budget) {
            let mut judged = search.judge(search.checker.check(record, budget));
            // The search behind another checker's violation may have found the same invention.
            judged
                .retain(|(it, _)| it.checker != NOTHING_INVENTED || !sorted.findings.contains(it));
            sorted.add(judged);
        }
        sorted
    }

    /// Runs the checkers on a record that still grows. The search behind their findings waits for
    /// its end.
    pub(super) fn check_part(&self, record: &Record, budget: &Budget<'_>) -> Sorted {
        let (mut sorted, circumstances) = (Sorted::default(), Circumstances::default());
        for search in self.searches(self.excuses(record, &circumstances), budget) {
            let found = search.checker.check(record, budget).into_iter();
            sorted.add(found.map(|it| search.judged(in_whole_run(it, &record.history))));
        }
        sorted
    }

    /// Judges a finding that comes from observing the nodes, such as a violated invariant or an
    /// overdue message.
    pub(super) fn observed(
        &self,
        finding: Finding,
        record: &Record,
        circumstances: &Circumstances,
    ) -> Judged {
        let of_log = self.checkers.iter().find(|it| finding.checker == LOG && it.1.name() == LOG);
        let (promise, excuses) = (of_log.and_then(|it| it.0), self.excuses(record, circumstances));
        let standing = || excuses.standing(promise, &finding, finding.at);
        let standing = (finding.verdict == Verdict::Invalid).then(standing);
        (finding, standing)
    }

    pub(super) fn searches<'a>(
        &'a self,
        excuses: Excuses<'a>,
        budget: &'a Budget<'a>,
    ) -> impl Iterator<Item = Search<'a>> {
        self.checkers.iter().map(move |(promise, checker)| Search {
            excuses,
            promise: *promise,
            checker: &**checker,
            inventions: self.inventions.as_deref(),
            budget,
        })
    }

    pub(super) const fn excuses<'a>(
        &'a self,
        record: &'a Record,
        circumstances: &'a Circumstances,
    ) -> Excuses<'a> {
        Excuses { record, claim: &self.claim, is_planted: self.is_planted, circumstances }
    }

    /// Names of the checkers.
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.checkers.iter().map(|(_, checker)| checker.name())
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
