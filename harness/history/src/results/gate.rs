//! Kinds of gates, and their names in stored files.
//!
//! A released [`Check`] has only a name. The name follows from the kind, and only this file reads
//! it back, so no other code decides by its words.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::Check;

const INSTALLED: &str = " faults installed";
const THRESHOLD: &str = "threshold: ";

/// Requirement of a gate. Faults are named by their family, or by the name of an own fault.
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
    /// The links of the cluster carried all traffic of the nodes.
    TrafficCarried,
    /// The cluster could tell which node opened each connection.
    SendersKnown,
    /// Enough runs of a batch or a hunt have a verdict.
    Conclusive,
    /// A batch as a whole meets the threshold with this text.
    Threshold(String),
    /// A gate of this name, which no rule treats specially.
    Other(String),
}

impl GateKind {
    /// Kinds whose names have no variable part.
    const FIXED: [GateKind; 14] = [
        GateKind::Successes,
        GateKind::Failover,
        GateKind::Healed,
        GateKind::Recovery,
        GateKind::Writes,
        GateKind::Repeated,
        GateKind::RolesAgree,
        GateKind::FinalReads,
        GateKind::Claim,
        GateKind::NoStall,
        GateKind::CallsFollowed,
        GateKind::TrafficCarried,
        GateKind::SendersKnown,
        GateKind::Conclusive,
    ];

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

    /// Whether one run can pass the gate for its whole batch.
    pub const fn is_shared(&self) -> bool {
        use GateKind::{Failover, Installed, OperationsUnder, Successes};
        matches!(self, Successes | Installed(_) | OperationsUnder(_) | Failover)
    }

    /// Whether the system must pass the gate within the recovery limit.
    pub const fn is_of_recovery(&self) -> bool {
        matches!(
            self,
            GateKind::Recovery | GateKind::Writes | GateKind::RolesAgree | GateKind::FinalReads
        )
    }

    /// Kind of a stored gate with this name.
    pub fn named(name: &str) -> GateKind {
        if let Some(fixed) = GateKind::FIXED.into_iter().find(|it| it.name_parts()[0] == name) {
            fixed
        } else if let Some(limit) = name.strip_prefix(THRESHOLD) {
            GateKind::Threshold(limit.to_owned())
        } else if let Some(fault) = name.strip_prefix(Check::OPERATIONS_UNDER) {
            GateKind::OperationsUnder(fault.to_owned())
        } else if let Some(fault) = name.strip_suffix(INSTALLED) {
            GateKind::Installed(fault.to_owned())
        } else {
            GateKind::Other(name.to_owned())
        }
    }

    fn name_parts(&self) -> [&str; 2] {
        match self {
            GateKind::Successes => ["ok of every kind", ""],
            GateKind::Installed(fault) => [fault, INSTALLED],
            GateKind::OperationsUnder(fault) => [Check::OPERATIONS_UNDER, fault],
            GateKind::Failover => ["leader replaced", ""],
            GateKind::Healed => ["every fault healed", ""],
            GateKind::Recovery => [Check::RECOVERY, ""],
            GateKind::Writes => ["a write ok after the last heal", ""],
            GateKind::Repeated => ["failure repeated", ""],
            GateKind::RolesAgree => ["roles agree after the last heal", ""],
            GateKind::FinalReads => [Check::FINAL_READS, ""],
            GateKind::Claim => ["faults inside the claim", ""],
            GateKind::NoStall => ["no stall before the violation", ""],
            GateKind::CallsFollowed => [Check::CALLS_FOLLOWED, ""],
            GateKind::TrafficCarried => ["links carry the nodes' traffic", ""],
            GateKind::SendersKnown => ["senders of connections known", ""],
            GateKind::Conclusive => ["conclusive runs", ""],
            GateKind::Threshold(limit) => [THRESHOLD, limit],
            GateKind::Other(name) => [name, ""],
        }
    }
}

/// Writes the name of the gate.
impl fmt::Display for GateKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name_parts().into_iter().try_for_each(|part| formatter.write_str(part))
    }
}

impl Serialize for GateKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for GateKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<GateKind, D::Error> {
        String::deserialize(deserializer).map(|name| GateKind::named(&name))
    }
}

impl Check {
    /// Kind of this gate.
    #[doc(hidden)]
    pub fn kind(&self) -> GateKind {
        GateKind::named(&self.name)
    }

    /// Whether the check has a result, and did not pass.
    #[doc(hidden)]
    pub fn has_failed(&self) -> bool {
        self.passed == Some(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_gate_keeps_its_kind() {
        let named =
            [GateKind::Installed, GateKind::OperationsUnder, GateKind::Threshold, GateKind::Other];
        for kind in GateKind::FIXED.into_iter().chain(named.map(|kind| kind("kill".into()))) {
            assert_eq!(kind.check(true, "", "").kind(), kind);
        }
    }
}
