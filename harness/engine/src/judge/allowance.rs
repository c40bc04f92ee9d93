//! Decides whether a claim allows a violation.
//!
//! `docs/design/run-rules.md` states the rule for users, under *Expected violations*.

use tribunal_history::{
    Claim, ClaimLevel, FaultFamily, FaultProfile, Finding, Nanos, Promise, Record, TestFile,
};

/// Subject of a promise. A level never stands in for one about another subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

/// Violations of one promise that a claim allows under some faults. The order of its levels does
/// not matter.
#[derive(Debug)]
pub(super) enum Allowance<'a> {
    /// The claim does not cover the faults.
    Outside,
    /// Only anomalies that these levels list are allowed.
    Listed(Levels<'a>),
    /// The system does not make this promise, and no weaker one in its place. It makes only that of
    /// this level.
    NotPromised(&'a ClaimLevel),
}

/// Levels that decide about the anomalies of one promise.
#[derive(Debug)]
pub(super) struct Levels<'a>(Vec<&'a ClaimLevel>);

impl<'a> Levels<'a> {
    /// A level that allows an anomaly. Every level must hold, so all others with the same promise
    /// must allow it too.
    pub(super) fn allowing(&self, allows: impl Fn(&ClaimLevel) -> bool) -> Option<&'a ClaimLevel> {
        let all_allow = |promise| self.0.iter().all(|it| it.promise != promise || allows(it));
        self.0.iter().copied().find(|level| all_allow(level.promise))
    }
}

impl<'a> Allowance<'a> {
    /// Allowance for the checker of `promise`; `None` stands for findings about the nodes, such as
    /// crashes and invariants.
    pub(super) fn of(claim: &'a Claim, promise: Option<Promise>, faults: &FaultProfile) -> Self {
        let Some(first) = claim.rung(faults) else { return Allowance::Outside };
        let covering = claim.rungs.iter().filter(|level| level.covers(faults));
        let (own, mut others): (Vec<_>, Vec<_>) =
            covering.partition(|level| Some(level.promise) == promise);
        if !own.is_empty() {
            return Allowance::Listed(Levels(own));
        }
        if let Some(promise) = promise {
            others.retain(|level| !is_stronger(level.promise, promise));
            let has_weaker = others.iter().any(|it| Aspect::of(it.promise) != Aspect::Time);
            if promise.limit().is_some() || !has_weaker {
                return Allowance::NotPromised(first);
            }
        }
        let is_strictest = |level: &&ClaimLevel| !others.iter().any(|it| overrules(it, level));
        let mut strictest: Vec<_> = others.iter().copied().filter(is_strictest).collect();
        strictest.sort_by_key(|level| Aspect::of(level.promise));
        Allowance::Listed(Levels(strictest))
    }
}

/// Whether `one` ranks above `other`. Where neither implies the other, a promise about order ranks
/// above convergence, and `nothing-invented` is the least that a system can promise about its data.
fn is_stronger(one: Promise, other: Promise) -> bool {
    let ranks_above = match other {
        Promise::NothingInvented => Aspect::of(one) != Aspect::Time,
        Promise::Convergent => Aspect::of(one) == Aspect::Order && one != Promise::NothingInvented,
        _ => false,
    };
    one != other && (one.implies(other) || ranks_above)
}

/// Whether the exceptions of `other` do not count where `one` holds too: `one` makes a stronger
/// promise about the same subject, or an unrelated one under fewer faults.
fn overrules(one: &ClaimLevel, other: &ClaimLevel) -> bool {
    let within = |a: &ClaimLevel, b: &ClaimLevel| a.faults.iter().all(|it| b.faults.contains(it));
    let is_narrower = within(one, other) && !within(other, one);
    Aspect::of(one.promise) == Aspect::of(other.promise)
        && one.promise != other.promise
        && (is_stronger(one.promise, other.promise)
            || is_narrower && !is_stronger(other.promise, one.promise))
}

/// Whether a level allows an anomaly. With `planted` bugs it allows only what the system has by
/// design.
pub(super) fn permits(level: &ClaimLevel, planted: bool, checker: &str, anomaly: &str) -> bool {
    match planted {
        true => level.by_design.iter().any(|it| it == anomaly),
        false => level.permits(checker, anomaly),
    }
}

/// The claim, the faults and the names by which levels list them at this time; for `None`, at the
/// end of the record.
pub(super) fn as_of<'a>(
    claim: &Claim,
    record: &'a Record,
    time: Option<Nanos>,
) -> (Claim, FaultProfile, Vec<&'a str>) {
    let had_begun =
        |begun: Option<Nanos>| time.is_none_or(|at| begun.is_some_and(|begun| begun <= at));
    let begun = || record.faults.iter().filter(|fault| had_begun(fault.begun));
    let own = record.test().effective_names(begun());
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
    let permits = |level: &ClaimLevel| permits(level, planted, &finding.checker, &finding.anomaly);
    let allowed = match Allowance::of(&claim, promise, &faults) {
        Allowance::Outside => return None,
        Allowance::Listed(levels) => {
            // A level may allow an exception to its own promise, so the sentence names both.
            let level = levels.allowing(permits)?;
            let strict = if record.test().is_strict(level) { ", without late writes" } else { "" };
            format!(
                "the claim allows this; apart from it, the system promises only that {}{strict}",
                level.promise.meaning()
            )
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
