//! Decides what one violation means for its run.

use tribunal_history::anomalies::JOB_NEVER_ENDS;
use tribunal_history::properties::{FAILURE_DETECTOR, NO_CRASH, NOTHING_INVENTED, RECOVERY};
use tribunal_history::{
    Claim, FaultFamily, Finding, Nanos, Phase, Promise, Record, RunState, Trial,
};

use super::allowance::{allowed_by, as_of};
use super::behind::SetAside;
use super::disturbances::Disturbances;

/// Shortest hold after which a program may rightly take its thread for stuck, and give up.
const STUCK_MIN: Nanos = Nanos::from_secs(1);

/// Facts about a run that its record lacks, and on which the meaning of a violation depends.
#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    pub(super) disturbances: Disturbances,
    /// Beginning of the final reads; `None` if the run did not complete them.
    pub(super) final_reads: Option<Nanos>,
    /// Whether the run ended before it had waited for late writes.
    pub(super) is_cut_short: bool,
    /// Violations of the one checker behind which a search looks, as if the claim allowed them.
    pub(super) set_aside: Vec<SetAside>,
}

impl Circumstances {
    /// Circumstances of a run that has ended.
    pub fn new(trial: &Trial, disturbances: Disturbances) -> Circumstances {
        let final_reads = trial.phases.iter().find(|span| span.phase == Phase::FinalReads);
        let is_cut_short = trial.state != RunState::Finished;
        let final_reads = final_reads.filter(|_| !is_cut_short);
        Circumstances {
            disturbances,
            is_cut_short,
            set_aside: Vec::new(),
            final_reads: final_reads.map(|span| span.began),
        }
    }
}

/// Meaning of one violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    /// The claim allows it, for this reason.
    Allowed(String),
    /// The claim does not allow it, but the system may not be at fault.
    Doubted(Doubt),
    /// It proves a bug.
    Proven,
}

/// Possible cause of a violation for which the system does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Doubt {
    UncoveredFault,
    /// A call that clocks, disks or a virtual world could not follow.
    Gap,
    /// A stall of the machine, and neither of the others.
    Stall,
}

impl Doubt {
    pub(super) const fn cause(self) -> &'static str {
        match self {
            Doubt::UncoveredFault => "a fault outside the claim",
            Doubt::Gap => "a call that was not followed",
            Doubt::Stall => "a stall of this machine",
        }
    }
}

/// A run, with everything that can excuse its violations.
#[derive(Clone, Copy)]
pub(super) struct Excuses<'a> {
    pub record: &'a Record,
    pub claim: &'a Claim,
    pub is_planted: bool,
    pub circumstances: &'a Circumstances,
}

impl Excuses<'_> {
    /// Standing of a violation of `promise` that the record proves up to the time `until`; for
    /// `None`, as a whole. Nothing later excuses it.
    pub(super) fn standing(
        &self,
        promise: Option<Promise>,
        violation: &Finding,
        until: Option<Nanos>,
    ) -> Standing {
        if self.circumstances.sets_aside(&violation.anomaly, violation.at) {
            return Standing::Allowed(String::new());
        }
        match allowed_by(self.claim, self.record, (promise, violation), self.is_planted, None) {
            Some(reason) => Standing::Allowed(reason),
            None => self.of_forbidden(promise, violation, until),
        }
    }

    /// As [`Excuses::standing`], for a violation that the claim does not allow.
    pub(super) fn of_forbidden(
        &self,
        promise: Option<Promise>,
        violation: &Finding,
        until: Option<Nanos>,
    ) -> Standing {
        if self.is_planted {
            return Standing::Proven;
        }
        let (claim, mut faults, _) = as_of(self.claim, self.record, until);
        if claim.rung(&faults).is_none() {
            return Standing::Doubted(Doubt::UncoveredFault);
        }
        let Disturbances { stalls, clock_gap, data_gap, has_inexact_calls, has_holds } =
            &self.circumstances.disturbances;
        let came_first =
            |since: Option<Nanos>| since.is_some_and(|it| until.is_none_or(|end| it <= end));
        // Wrong clocks and stalls change when things happen. They create no data.
        let depends_on_time = violation.checker != NOTHING_INVENTED;
        if came_first(*data_gap)
            || came_first(*clock_gap) && depends_on_time
            || *has_inexact_calls && is_lack_of_progress(promise, violation)
        {
            return Standing::Doubted(Doubt::Gap);
        }
        let mut earlier = stalls.iter().filter(|it| came_first(Some(it.began)));
        if *has_holds && earlier.any(|it| hold_explains(it.longest, promise, violation)) {
            return Standing::Doubted(Doubt::Stall);
        }
        faults.hits_leader |= *has_holds;
        // Nobody knows whether the nodes stalled too, so what a pause allows is not expected.
        faults.insert(FaultFamily::Pause);
        let pause_excuses = || match claim.rung(&faults) {
            None => depends_on_time,
            Some(_) => {
                let pause = Some(FaultFamily::Pause);
                allowed_by(self.claim, self.record, (promise, violation), false, pause).is_some()
            }
        };
        match came_first(stalls.first().map(|it| it.began)) && pause_excuses() {
            true => Standing::Doubted(Doubt::Stall),
            false => Standing::Proven,
        }
    }
}

/// Whether each long hold puts a later violation of this promise in doubt. Checkers of promises
/// about time leave out the pauses of the record, which has no holds.
pub const fn is_doubted_after_hold(promise: Promise) -> bool {
    use Promise::{Convergent, EndsWithin, ListedWithin, NonBlocking, OneAtATime};
    matches!(promise, Convergent | EndsWithin(_) | ListedWithin(_) | NonBlocking | OneAtATime)
}

/// Whether a hold of this length may cause the violation even if the claim covers pauses.
fn hold_explains(length: Nanos, promise: Option<Promise>, violation: &Finding) -> bool {
    promise.is_some_and(is_doubted_after_hold)
        || violation.checker == FAILURE_DETECTOR
        || length >= STUCK_MIN
            && (is_lack_of_progress(promise, violation) || violation.anomaly == JOB_NEVER_ENDS)
}

/// Whether a program that hangs or gives up is enough to cause this violation.
fn is_lack_of_progress(promise: Option<Promise>, violation: &Finding) -> bool {
    use Promise::{AtLeastOnce, Convergent, EndsWithin, ListedWithin, NonBlocking, NothingLost};
    // Where reads may be stale, a change that is still on its way looks like a lost one.
    let is_eventual = matches!(promise, Some(AtLeastOnce | Convergent | NothingLost));
    let has_deadline = matches!(promise, Some(EndsWithin(_) | ListedWithin(_) | NonBlocking));
    is_eventual || has_deadline || [RECOVERY, NO_CRASH].contains(&violation.checker.as_str())
}
