//! The rule for excuses: things that can cause a violation without a bug of the system.
//!
//! An excuse concerns one node or all, has a beginning and an end, and can cause certain classes of
//! violation. It explains a violation only if all of these fit, so it never reaches back in time.
//! `docs/design/run-rules.md` lists the excuses for users.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use tribunal_history::anomalies::{FAILED_CHECK, FAILED_COMMAND, JOB_NEVER_ENDS, UNAVAILABLE};
use tribunal_history::properties::{FAILURE_DETECTOR, NO_CRASH, NOTHING_INVENTED, RECOVERY};
use tribunal_history::{FaultRecord, Finding, Nanos, NodeId, Promise};

/// Time by which a line of a log may have arrived later than recorded.
const LINE_TIME_ERROR: Nanos = Nanos::from_millis(1);

/// Possible cause of violations, with its place and its time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excuse {
    /// Its kind.
    pub cause: ExcuseCause,
    /// Node that it concerns; `None` for all nodes.
    pub node: Option<NodeId>,
    /// Its beginning.
    pub from: Nanos,
    /// Last time at which it can cause a violation; `None` for the end of the run.
    pub until: Option<Nanos>,
    /// Classes of the violations that it can cause.
    pub classes: Vec<ViolationClass>,
}

/// Kind of an [`Excuse`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExcuseCause {
    /// The machine did not run the driver, so the nodes may have paused too.
    Stall,
    /// The plan of a virtual run held a thread.
    Hold,
    /// A call that clocks, disks or a virtual world could not follow.
    Gap,
    /// A fault of the schedule.
    Fault,
    /// The machine of a node was lost.
    Loss,
    /// The program of a client ignored its time limit, so it may not have asked the system at all.
    HungClient,
}

/// Violations that the same things can cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ViolationClass {
    /// A node exits, or logs a fatal line.
    Crash,
    /// A node does not start on its files.
    FailedStart,
    /// The system does not recover, or a change never arrives.
    NoProgress,
    /// A job never ends.
    EndlessJob,
    /// Something happens later than promised.
    MissedDeadline,
    /// A lease or a failure detector is wrong about who is alive.
    WrongTimeout,
    /// A value that nobody wrote.
    Invention,
    /// A test command or a check reports a violation.
    FailedCommand,
    /// Any other wrong answer.
    WrongAnswer,
}

/// Violation, as far as it matters for an [`Excuse`].
#[derive(Clone, Debug)]
pub struct Incident {
    /// Its class.
    pub class: ViolationClass,
    /// Its node; `None` if it is one of the whole system.
    pub node: Option<NodeId>,
    /// Earliest and latest time at which it may have happened.
    pub during: RangeInclusive<Nanos>,
}

impl Excuse {
    /// Excuse for all nodes and for the rest of the run.
    pub fn lasting(cause: ExcuseCause, from: Nanos, classes: &[ViolationClass]) -> Excuse {
        Excuse { cause, node: None, from, until: None, classes: classes.to_vec() }
    }

    /// Whether it may have caused the incident.
    pub fn explains(&self, incident: &Incident) -> bool {
        self.classes.contains(&incident.class)
            && self.node.is_none_or(|own| incident.node.is_none_or(|node| node == own))
            && self.from <= *incident.during.end()
            && self.until.is_none_or(|until| *incident.during.start() <= until)
    }

    /// Excuse of a node whose disk the fault has harmed; `None` for other faults and nodes.
    /// `served_again` is the time at which a wiped node had overcome the wipe, if that is known.
    pub fn of_disk_fault(
        fault: &FaultRecord,
        node: NodeId,
        served_again: Option<Nanos>,
    ) -> Option<Excuse> {
        use ViolationClass::{Crash, FailedStart};
        let from = fault.begun.filter(|_| fault.harms_disk_of(node))?;
        let (until, classes) = match fault.damages_files_of(node) {
            // Only a wipe is ever overcome. A node may read damaged bytes at any later time.
            true => (served_again, vec![Crash, FailedStart]),
            false => (fault.healed, vec![Crash]),
        };
        Some(Excuse { cause: ExcuseCause::Fault, node: Some(node), from, until, classes })
    }
}

impl Incident {
    /// Incident of the whole system, at some time up to `until`; for `None`, at any time.
    pub(super) fn by(class: ViolationClass, until: Option<Nanos>) -> Incident {
        Incident { class, node: None, during: Nanos::ZERO..=until.unwrap_or(Nanos::MAX) }
    }

    /// Crash of a node at this time; for `None`, at an unknown one.
    pub fn crash(node: NodeId, time: Option<Nanos>) -> Incident {
        let during = time.map_or(Nanos::ZERO..=Nanos::MAX, |time| time..=time);
        Incident { class: ViolationClass::Crash, node: Some(node), during }
    }

    /// Fatal line in the log of a node, with its recorded time if it has one.
    pub(crate) fn fatal_line(node: NodeId, time: Option<Nanos>) -> Incident {
        let during = time.map_or(Nanos::ZERO..=Nanos::MAX, |time| time..=time + LINE_TIME_ERROR);
        Incident { during, ..Incident::crash(node, None) }
    }

    /// Start of a node that failed within this time.
    pub fn failed_start(node: NodeId, during: RangeInclusive<Nanos>) -> Incident {
        Incident { class: ViolationClass::FailedStart, node: Some(node), during }
    }

    /// Whether one of these faults has harmed the disk of its node in a way that explains it.
    /// Wipes count until the end of the run.
    pub fn follows_from_disk(&self, faults: &[FaultRecord]) -> bool {
        let excuses = faults.iter().map(|fault| Excuse::of_disk_fault(fault, self.node?, None));
        excuses.flatten().any(|excuse| excuse.explains(self))
    }
}

impl ViolationClass {
    /// Classes that a program can cause if it hangs or gives up, apart from its own crash.
    pub const OF_HANGS: &[Self] = &[Self::NoProgress, Self::EndlessJob, Self::MissedDeadline];

    /// Every class.
    pub const ALL: &[Self] = &[
        Self::Crash,
        Self::FailedStart,
        Self::NoProgress,
        Self::EndlessJob,
        Self::MissedDeadline,
        Self::WrongTimeout,
        Self::Invention,
        Self::FailedCommand,
        Self::WrongAnswer,
    ];

    /// Class of a violation of this promise.
    pub(super) fn of(promise: Option<Promise>, violation: &Finding) -> ViolationClass {
        match (violation.checker.as_str(), promise.and_then(ViolationClass::of_promise)) {
            (NOTHING_INVENTED, _) => ViolationClass::Invention,
            (_, Some(class)) => class,
            (NO_CRASH, _) => ViolationClass::Crash,
            (RECOVERY, _) => ViolationClass::NoProgress,
            (FAILURE_DETECTOR, _) => ViolationClass::WrongTimeout,
            _ if violation.anomaly == UNAVAILABLE => ViolationClass::MissedDeadline,
            _ if violation.anomaly == JOB_NEVER_ENDS => ViolationClass::EndlessJob,
            _ if [FAILED_COMMAND, FAILED_CHECK].contains(&violation.anomaly.as_str()) => {
                ViolationClass::FailedCommand
            }
            _ => ViolationClass::WrongAnswer,
        }
    }

    /// Class of all violations of a promise about time or progress; `None` for other promises.
    pub(super) const fn of_promise(promise: Promise) -> Option<ViolationClass> {
        use Promise::{Convergent, EndsWithin, ListedWithin, NonBlocking};
        match promise {
            // Where reads may be stale, a change that is still on its way looks like a lost one.
            Promise::AtLeastOnce | Promise::NothingLost => Some(ViolationClass::NoProgress),
            Convergent | EndsWithin(_) | ListedWithin(_) | NonBlocking => {
                Some(ViolationClass::MissedDeadline)
            }
            Promise::OneAtATime => Some(ViolationClass::WrongTimeout),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excuse_explains_only_its_classes_on_its_node_in_its_time() {
        let excuse = Excuse {
            node: Some(NodeId(2)),
            until: Some(Nanos(20)),
            ..Excuse::lasting(ExcuseCause::Gap, Nanos(10), &[ViolationClass::Crash])
        };
        let explains = |node, time| excuse.explains(&Incident::crash(NodeId(node), time));
        let times = [9, 10, 20, 21].map(|time| explains(2, Some(Nanos(time))));
        assert_eq!(times, [false, true, true, false]);
        assert!(explains(2, None), "an unknown time may be within it");
        assert!(!explains(1, Some(Nanos(15))));
        assert!(!excuse.explains(&Incident::failed_start(NodeId(2), Nanos(0)..=Nanos(15))));
    }

    #[test]
    fn an_excuse_for_all_nodes_does_not_reach_back() {
        let excuse = Excuse::lasting(ExcuseCause::Gap, Nanos(10), ViolationClass::OF_HANGS);
        let explains = |until| excuse.explains(&Incident::by(ViolationClass::NoProgress, until));
        assert_eq!([Some(Nanos(9)), Some(Nanos(10)), None].map(explains), [false, true, true]);
    }
}
