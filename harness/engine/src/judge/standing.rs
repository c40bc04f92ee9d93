//! Decides what one violation means for its run.

use tribunal_history::anomalies::UNASKED_EXIT;
use tribunal_history::{
    Claim, FaultFamily, Finding, LogMatch, Nanos, NodeEvent, NodeState, Phase, Promise, Record,
    RunState, Trial,
};

use super::allowance::{allowed_by, as_of};
use super::behind::SetAside;
use super::disturbances::{Disturbances, OF_BRIEF_HOLDS};
use super::excuse::{Excuse, ExcuseCause, Incident, ViolationClass};

/// Facts about a run that its record lacks, and on which the meaning of a violation depends.
#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    pub(super) disturbances: Disturbances,
    /// Beginning of the final reads; `None` if the run did not complete them.
    pub(super) final_reads: Option<Nanos>,
    /// End of the last heal; `None` if the run did not get there.
    pub(super) healed: Option<Nanos>,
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
            healed: trial.phases.iter().find(|it| it.phase == Phase::Recovery).map(|it| it.began),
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
    /// A program of a client that ignored its time limit.
    HungClient,
    /// A stall of the machine, and none of the others.
    Stall,
}

impl Doubt {
    pub(super) const fn cause(self) -> &'static str {
        match self {
            Doubt::UncoveredFault => "a fault outside the claim",
            Doubt::Gap => "a call that was not followed",
            Doubt::HungClient => "a client program that hung",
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
        let class = ViolationClass::of(promise, violation);
        let incidents = self.incidents(class, violation, until);
        let disturbances = &self.circumstances.disturbances;
        let excuses = disturbances.excuses();
        let follows = |cause| {
            let mut of_cause = excuses.iter().filter(|excuse| excuse.cause == cause);
            of_cause.any(|excuse| incidents.iter().any(|incident| excuse.explains(incident)))
        };
        if follows(ExcuseCause::Gap) {
            return Standing::Doubted(Doubt::Gap);
        }
        if self.follows_from_hold((promise, violation), &incidents) {
            return Standing::Doubted(Doubt::Stall);
        }
        if follows(ExcuseCause::HungClient) {
            return Standing::Doubted(Doubt::HungClient);
        }
        faults.hits_leader |= disturbances.has_holds;
        // Nobody knows whether the nodes stalled too, so what a pause allows is not expected.
        faults.insert(FaultFamily::Pause);
        let pause_excuses = || match claim.rung(&faults) {
            // A pause changes when things happen. It creates no data.
            None => class != ViolationClass::Invention,
            Some(_) => {
                let pause = Some(FaultFamily::Pause);
                allowed_by(self.claim, self.record, (promise, violation), false, pause).is_some()
            }
        };
        match follows(ExcuseCause::Stall) && pause_excuses() {
            true => Standing::Doubted(Doubt::Stall),
            false => Standing::Proven,
        }
    }

    /// Incidents that a violation may stand for. Only crashes have a node, and only they and
    /// commands an exact time.
    fn incidents(
        &self,
        class: ViolationClass,
        violation: &Finding,
        until: Option<Nanos>,
    ) -> Vec<Incident> {
        if let (ViolationClass::FailedCommand, Some(ended)) = (class, violation.at) {
            return vec![Incident { class, node: None, during: ended..=ended }];
        }
        let mut crashes: Vec<Incident> = match class {
            ViolationClass::Crash if violation.anomaly == UNASKED_EXIT => {
                let exits = self.record.node_events.iter().filter_map(unasked_exit);
                exits.filter(|exit| Some(*exit.during.start()) == violation.at).collect()
            }
            ViolationClass::Crash => {
                // The finding is about the first line. The search behind it judges the others.
                self.record.log_matches.first().map(|it| self.fatal_line(it)).into_iter().collect()
            }
            _ => Vec::new(),
        };
        crashes.retain(|it| it.node.is_some_and(|node| node.to_string() == violation.subject));
        if crashes.is_empty() { vec![Incident::by(class, until)] } else { crashes }
    }

    fn fatal_line(&self, line: &LogMatch) -> Incident {
        let times = &self.circumstances.disturbances.line_times;
        Incident::fatal_line(line.node, times.get(&(line.file.clone(), line.line)).copied())
    }

    /// Whether an inexact call, a long hold or an unclaimed pause may have caused this crash.
    fn explains_crash(&self, crash: &Incident, excuses: &[Excuse]) -> bool {
        let is_pause_unclaimed = || {
            let (claim, mut faults, _) = as_of(self.claim, self.record, None);
            faults.hits_leader |= self.circumstances.disturbances.has_holds;
            faults.insert(FaultFamily::Pause);
            claim.rung(&faults).is_none()
        };
        excuses.iter().filter(|it| it.explains(crash)).any(|excuse| match excuse.cause {
            ExcuseCause::Hold => self.hold_explains(excuse, crash),
            ExcuseCause::Stall => is_pause_unclaimed(),
            _ => true,
        })
    }

    /// The record without the crashes that a disturbance explains; `None` if it has none.
    pub(super) fn without_explained_crashes(&self) -> Option<Record> {
        let excuses = self.circumstances.disturbances.excuses();
        let is_explained = |crash: Incident| self.explains_crash(&crash, &excuses);
        let explains_exit = |event: &NodeEvent| unasked_exit(event).is_some_and(is_explained);
        let explains_line = |line: &LogMatch| is_explained(self.fatal_line(line));
        let Record { node_events, log_matches, .. } = self.record;
        (node_events.iter().any(explains_exit) || log_matches.iter().any(explains_line)).then(
            || {
                let mut rest = self.record.clone();
                rest.node_events.retain(|event| !explains_exit(event));
                rest.log_matches.retain(|line| !explains_line(line));
                rest
            },
        )
    }
}

pub(super) fn unasked_exit(event: &NodeEvent) -> Option<Incident> {
    let NodeEvent::State { time, node, state: NodeState::Down, asked: false, .. } = event else {
        return None;
    };
    Some(Incident::crash(*node, Some(*time)))
}

/// Whether each long hold puts a later violation of this promise in doubt.
pub fn is_doubted_after_hold(promise: Promise) -> bool {
    ViolationClass::of_promise(promise).is_some_and(|class| OF_BRIEF_HOLDS.contains(&class))
}
