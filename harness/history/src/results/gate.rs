//! Kinds of gates and health rows.

use crate::Check;

/// Requirement of a gate, or subject of a health row. Faults are named by their family, or by the
/// name of an own fault.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum GateKind {
    /// Every function of the workload succeeded.
    Successes,
    /// A fault of this name had an effect.
    Installed(String),
    /// Operations ran under a fault of this name.
    OperationsUnder(String),
    /// Another node took the lead.
    Failover,
    /// Every fault was healed.
    Healed,
    /// Every node served after the last heal.
    Recovery,
    /// A write succeeded after the last heal.
    Writes,
    /// A repetition confirmed that the system does not recover.
    Repeated,
    /// The nodes agreed on their roles before the final reads.
    RolesAgree,
    /// Every key was read at the end.
    FinalReads,
    /// The claim covers the faults.
    Claim,
    /// No stall of the machine can have caused the violations.
    NoStall,
    /// Clocks and disks followed all calls of the nodes.
    CallsFollowed,
    /// No program of a client has hung before a missed deadline.
    ClientsInTime,
    /// The links of the cluster carried all traffic of the nodes.
    TrafficCarried,
    /// The cluster could tell which node opened each connection.
    SendersKnown,
    /// Enough runs of a batch or a hunt have a verdict.
    Conclusive,
    /// The run dropped operations from memory, so its record is read and judged in parts.
    JudgedInParts,
    /// The history stayed within its limits of memory.
    FitsInMemory,
    /// Behaviour that the faults of a live run exercised.
    Exercised,
    /// A batch as a whole meets the threshold with this text.
    Threshold(String),
    /// A gate of this name, which no rule treats specially.
    Other(String),
    /// The nodes that got power cuts or disk faults keep their data where these act.
    DataReached,
    /// Drawn power cuts and disk faults met a group that has data.
    DataMet,
    /// A second run in a virtual world had the same calls, history and logs.
    RepeatsExactly,
    /// Things that a virtual world refused, or did not control.
    WorldGaps,
    /// Threads that the holds of a virtual run kept waiting.
    Holds,
    /// Coverage of the assertions inside the system.
    Assertions,
    /// Assertions that were not read, or not reported.
    AssertionNote,
    /// Result of the assertion with this message.
    Assertion(String),
    /// Partitions closed all paths between their nodes.
    Separated,
    /// Sentence about something that the run left out or replaced.
    Remark,
    /// Programs for which a virtual world has needed the real processor.
    ProcessorUse,
    /// Functions in which kills and power cuts met the native programs of a virtual run.
    CrashPlaces,
    /// An operation of this kind, which is no plain write, succeeded after the last heal.
    WorksAgain(String),
    /// A fault of this name lasted longer than the system needs to notice it.
    Noticed(String),
    /// Lines in which a node says why it crashed or did not start. The remedy names their file.
    Complaint,
    /// The error of the run is Tribunal's own, and none of the system's folder.
    OwnError,
    /// Remedy for the error of the run, from the place that knows its cause.
    ErrorRemedy,
    /// Others have started the nodes, so the run sees neither their exits nor their logs.
    CrashesUnseen,
}

impl GateKind {
    /// Gate of this kind.
    pub fn check(
        &self,
        passed: bool,
        figure: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Check {
        Check {
            name: self.to_string(),
            passed: Some(passed),
            figure: figure.into(),
            remedy: remedy.into(),
            shared: self.is_shared(),
        }
    }

    /// Row of this kind that only shows a figure.
    pub fn row(&self, figure: impl Into<String>) -> Check {
        Check { passed: None, ..self.check(true, figure, "") }
    }

    /// Whether one run can pass the gate for its whole batch.
    pub const fn is_shared(&self) -> bool {
        use GateKind::{Failover, Installed, Noticed, OperationsUnder, Successes};
        matches!(self, Successes | Installed(_) | OperationsUnder(_) | Noticed(_) | Failover)
    }

    /// Whether the gate fails only if every violation may have another cause than the system.
    pub const fn doubts_violations(&self) -> bool {
        use GateKind::{CallsFollowed, Claim, ClientsInTime, NoStall, Repeated};
        matches!(self, Claim | NoStall | Repeated | CallsFollowed | ClientsInTime)
    }

    /// Whether the system must pass the gate within the recovery limit.
    pub const fn is_of_recovery(&self) -> bool {
        use GateKind::{FinalReads, Recovery, RolesAgree, WorksAgain, Writes};
        matches!(self, Recovery | Writes | WorksAgain(_) | RolesAgree | FinalReads)
    }
}

impl Check {
    /// Whether the check has a result, and did not pass.
    #[doc(hidden)]
    pub fn has_failed(&self) -> bool {
        self.passed == Some(false)
    }
}
