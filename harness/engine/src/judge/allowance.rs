//! Decides whether a claim allows a violation.

use tribunal_history::collect::CollectVec;
use tribunal_history::{
    Claim, ClaimLevel, FaultFamily, FaultProfile, Finding, Nanos, Promise, Record, TestFile,
};

/// Subject of a promise. A level never stands in for one about another subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Aspect {
    /// Order and contents of the operations.
    Order,
    /// Agreement of the copies in the end.
    Convergence,
    /// Time that something takes.
    Time,
}

impl Aspect {
    fn of(promise: Promise) -> Aspect {
        match promise {
            Promise::Convergent => Aspect::Convergence,
            _ if promise.is_about_time() || promise.limit().is_some() => Aspect::Time,
            _ => Aspect::Order,
        }
    }
}

/// Violations of one promise that a claim allows under some faults.
#[derive(Debug)]
pub(super) enum Allowance<'a> {
    /// The claim does not cover the faults.
    Outside,
    /// Only anomalies that one of these levels lists are allowed.
    Listed(Vec<&'a ClaimLevel>),
    /// The system does not make this promise, and no weaker one in its place. It makes only that of
    /// this level.
    NotPromised(&'a ClaimLevel),
}

impl<'a> Allowance<'a> {
    /// Allowance for the checker of `promise`; `None` stands for findings about the nodes, such as
    /// crashes and invariants.
    pub(super) fn of(claim: &'a Claim, promise: Option<Promise>, faults: &FaultProfile) -> Self {
        let Some(first) = claim.rung(faults) else { return Allowance::Outside };
        let is_own = |level: &ClaimLevel| Some(level.promise) == promise;
        let from = claim.rungs.iter().position(is_own).unwrap_or(0);
        let covering = || claim.rungs[from..].iter().filter(|level| level.covers(faults));
        if let Some(own) = covering().find(|level| is_own(level)) {
            return Allowance::Listed(vec![own]);
        }
        let first_of = |aspect| covering().find(|level| Aspect::of(level.promise) == aspect);
        let of_data = [Aspect::Order, Aspect::Convergence].map(first_of);
        let has_weaker = of_data.iter().any(Option::is_some);
        match promise {
            Some(promise) if promise.limit().is_some() || !has_weaker => {
                Allowance::NotPromised(first)
            }
            _ => Allowance::Listed(
                of_data.into_iter().chain([first_of(Aspect::Time)]).flatten().collect_vec(),
            ),
        }
    }
}

/// Whether a level allows an anomaly. With `planted` bugs it allows only what the system has by
/// design.
pub(super) fn permits(level: &ClaimLevel, planted: bool, checker: &str, anomaly: &str) -> bool {
    match planted {
        true => level.by_design.iter().any(|it| it == anomaly),
        false => level.permits(checker, anomaly),
    }
}

/// The claim, the faults and the names of the system's own faults at this time; for `None`, at the
/// end of the record.
pub(super) fn as_of<'a>(
    claim: &Claim,
    record: &'a Record,
    time: Option<Nanos>,
) -> (Claim, FaultProfile, Vec<&'a str>) {
    let had_begun =
        |begun: Option<Nanos>| time.is_none_or(|at| begun.is_some_and(|begun| begun <= at));
    let begun = || record.faults.iter().filter(|fault| had_begun(fault.begun));
    let own = record.test().effective_own_faults(&mut begun());
    (record.test().claim_under(claim.clone(), &own), FaultProfile::recorded(begun()), own)
}

/// Reason why the claim allows a violation of `promise`, under the faults that began before it.
/// `None` if the violation is a bug. `unrecorded` is a further kind of fault that the nodes may
/// have had.
pub(super) fn allowed_by(
    claim: &Claim,
    record: &Record,
    (promise, finding): (Option<Promise>, &Finding),
    planted: bool,
    unrecorded: Option<FaultFamily>,
) -> Option<String> {
    let (claim, mut faults, own) = as_of(claim, record, finding.at);
    if let Some(family) = unrecorded {
        faults.insert(family);
    }
    let permits = |level: &&ClaimLevel| permits(level, planted, &finding.checker, &finding.anomaly);
    let allowed = match Allowance::of(&claim, promise, &faults) {
        Allowance::Outside => return None,
        Allowance::Listed(levels) => {
            // A level may allow an exception to its own promise, so the sentence names both.
            let promise = levels.into_iter().find(permits)?.promise.meaning();
            format!("the claim allows this; apart from it, the system promises only that {promise}")
        }
        Allowance::NotPromised(level) => {
            format!("the system promises only that {}", level.promise.meaning())
        }
    };
    let names = TestFile::fault_names(&faults.families, &own);
    Some(match names.is_empty() {
        true => allowed,
        false => format!("after faults of the kind {names}, {allowed}"),
    })
}
