//! Facts of a result that are stored as names and texts.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{
    Check, DetailKind, ExitRecord, Finding, GateKind, Nanos, NodeId, Setting, ShrinkSummary, Trial,
};

const INSTALLED: &str = " faults installed";
const NOTICED: &str = " outlasts times.notice";
const WORKS_AGAIN: &str = " ok after the last heal";
const ASSERTION: &str = "assertion ";
const OPTION: &str = "option ";
const THRESHOLD: &str = "threshold: ";
/// Names of the settings that hold a [`ShrinkSummary`], in their stored order.
const SHRINK_SETTINGS: [&str; 5] = ["shrunk by", "shrunk from", "shrunk faults", "needs", "fails"];
/// Number of words of a finding that are searched for names of nodes.
const WORDS_MAX: usize = 200;

impl GateKind {
    /// Kinds whose names have no variable part.
    const FIXED: [GateKind; 33] = [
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
        GateKind::ClientsInTime,
        GateKind::TrafficCarried,
        GateKind::SendersKnown,
        GateKind::Conclusive,
        GateKind::JudgedInParts,
        GateKind::FitsInMemory,
        GateKind::Exercised,
        GateKind::DataReached,
        GateKind::DataMet,
        GateKind::RepeatsExactly,
        GateKind::WorldGaps,
        GateKind::Holds,
        GateKind::Assertions,
        GateKind::AssertionNote,
        GateKind::Separated,
        GateKind::Remark,
        GateKind::ProcessorUse,
        GateKind::CrashPlaces,
        GateKind::Complaint,
        GateKind::OwnError,
        GateKind::ErrorRemedy,
        GateKind::CrashesUnseen,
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
        } else if let Some(message) = name.strip_prefix(ASSERTION) {
            GateKind::Assertion(message.to_owned())
        } else if let Some(fault) = name.strip_suffix(NOTICED) {
            GateKind::Noticed(fault.to_owned())
        } else if let Some(operation) = name.strip_suffix(WORKS_AGAIN) {
            GateKind::WorksAgain(operation.to_owned())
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
            GateKind::ClientsInTime => ["clients keep their time limits", ""],
            GateKind::TrafficCarried => ["links carry the nodes' traffic", ""],
            GateKind::SendersKnown => ["senders of connections known", ""],
            GateKind::Conclusive => ["conclusive runs", ""],
            GateKind::JudgedInParts => [Check::DROPPED, ""],
            GateKind::FitsInMemory => [Check::FITS_IN_MEMORY, ""],
            GateKind::Exercised => [Check::EXERCISED, ""],
            GateKind::DataMet => ["a fault met a node with data", ""],
            GateKind::DataReached => ["faults reach the data", ""],
            GateKind::RepeatsExactly => ["repeats exactly", ""],
            GateKind::WorldGaps => ["gaps of the virtual world", ""],
            GateKind::Holds => ["held threads", ""],
            GateKind::Assertions => ["assertions", ""],
            GateKind::AssertionNote => ["note on assertions", ""],
            GateKind::Separated => ["partitions separate the nodes", ""],
            GateKind::Remark => ["remark", ""],
            GateKind::ProcessorUse => ["real processor time", ""],
            GateKind::CrashPlaces => ["places of crashes", ""],
            GateKind::Complaint => ["complaint of a node", ""],
            GateKind::OwnError => ["error of the harness itself", ""],
            GateKind::ErrorRemedy => ["remedy for the error", ""],
            GateKind::CrashesUnseen => ["crashes are not seen", ""],
            GateKind::WorksAgain(operation) => [operation, WORKS_AGAIN],
            GateKind::Noticed(fault) => [fault, NOTICED],
            GateKind::Assertion(message) => [ASSERTION, message],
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
    /// Name of [`GateKind::FitsInMemory`], which `tribunal-engine` has released.
    #[doc(hidden)]
    pub const FITS_IN_MEMORY: &str = "history fits into memory";

    /// Kind of this gate.
    #[doc(hidden)]
    pub fn kind(&self) -> GateKind {
        GateKind::named(&self.name)
    }
}

impl DetailKind {
    /// Start of the lines of this kind.
    pub const fn prefix(self) -> &'static str {
        match self {
            DetailKind::NotJudged => Finding::NOT_JUDGED,
            DetailKind::AppliedTwice => "applied twice: ",
        }
    }

    /// Line of this kind for [`Finding::details`].
    pub fn line(self, text: impl fmt::Display) -> String {
        format!("{}{text}", self.prefix())
    }

    /// Text of `line`; `None` unless it is of this kind.
    pub fn text(self, line: &str) -> Option<&str> {
        line.strip_prefix(self.prefix())
    }
}

#[doc(hidden)]
impl ExitRecord {
    /// Start of the status of a loss, which `tribunal-cluster` has released.
    pub const LOST: &str = "lost with its machine: ";

    /// Exit of a node whose machine was lost.
    pub fn loss(node: NodeId, time: Nanos, reason: &str) -> ExitRecord {
        ExitRecord { node, time, asked: false, status: format!("{}{reason}", ExitRecord::LOST) }
    }

    /// Whether the node's machine was lost.
    pub fn is_loss(&self) -> bool {
        self.status.starts_with(ExitRecord::LOST)
    }
}

#[doc(hidden)]
impl Setting {
    /// Name of the setting that holds this option.
    pub fn name_of_option(option: &str) -> String {
        format!("{OPTION}{option}")
    }

    /// Whether a value of `--system` is the path of a folder.
    pub fn is_folder(value: &str) -> bool {
        [".", ".."].contains(&value) || ["./", "../", "/"].iter().any(|it| value.starts_with(it))
    }

    /// Option that this setting holds; `None` for another flag.
    pub fn option(&self) -> Option<&str> {
        self.name.strip_prefix(OPTION)
    }
}

#[doc(hidden)]
impl Trial {
    /// Nodes in the subject and summary of a finding, whose released form has no field for them.
    pub fn named_nodes(&self, finding: &Finding) -> Vec<NodeId> {
        let texts = [&finding.subject, &finding.summary];
        let words = texts.into_iter().flat_map(|it| it.split(|c: char| !c.is_alphanumeric()));
        let named = words.take(WORDS_MAX).filter_map(|word| word.strip_prefix('n')?.parse().ok());
        named.filter(|it| (1..=self.plan.nodes).contains(it)).map(NodeId).collect()
    }

    /// Origin and results of shrinking; `None` unless the run is a shrunk one.
    pub fn shrink_summary(&self) -> Option<ShrinkSummary> {
        let value =
            |name: &str| Some(self.settings.iter().find(|it| it.name == name)?.value.clone());
        let [target, original, faults, needs, rate] = SHRINK_SETTINGS.map(value);
        Some(ShrinkSummary { original: original?, target, faults, needs, rate })
    }

    /// Marks the run as shrunk, and replaces the settings that shrinking has `changed`.
    pub fn set_shrunk(&mut self, summary: ShrinkSummary, changed: Vec<(&'static str, String)>) {
        let ShrinkSummary { original, target, faults, needs, rate } = summary;
        let results =
            SHRINK_SETTINGS.into_iter().zip([target, Some(original), faults, needs, rate]);
        let results = results.filter_map(|(name, value)| Some((name, value?)));
        for (name, value) in changed.into_iter().chain(results) {
            self.settings.retain(|setting| setting.name != name);
            self.settings.push(Setting { name: name.into(), value, origin: "shrink".into() });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_gate_keeps_its_kind() {
        use GateKind::{Installed, Noticed, OperationsUnder, Other, Threshold, WorksAgain};
        let named = [Installed, OperationsUnder, Noticed, WorksAgain, Threshold, Other];
        for kind in GateKind::FIXED.into_iter().chain(named.map(|kind| kind("kill".into()))) {
            assert_eq!(kind.check(true, "", "").kind(), kind);
        }
    }

    #[test]
    fn details_and_losses_keep_their_released_texts() {
        let line = DetailKind::NotJudged.line("phantoms");
        assert_eq!(line, "not judged: phantoms");
        assert_eq!(DetailKind::NotJudged.text(&line), Some("phantoms"));
        assert_eq!(DetailKind::AppliedTwice.text(&line), None);
        let exit = ExitRecord::loss(NodeId(1), Nanos(5), "gone");
        assert_eq!((exit.is_loss(), &*exit.status), (true, "lost with its machine: gone"));
    }
}
