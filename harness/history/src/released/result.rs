//! Facts of a result that are stored as names and texts.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Check, GateKind};

const INSTALLED: &str = " faults installed";
const THRESHOLD: &str = "threshold: ";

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
