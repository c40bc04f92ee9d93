//! Operations of other tools' nemeses, and the faults that their names describe.

use std::fmt;

use super::times::TimeField;
use crate::released::fault::UNKNOWN_KIND;
use crate::{
    ClockKind, DiskFault, FaultFamily, LinkHeal, Nanos, NodeId, PacketFault, PartitionShape,
    PlannedKind,
};

/// An operation of the nemesis.
#[derive(Debug)]
pub(super) struct NemesisAction {
    /// Name of the operation in lower case.
    pub(super) function: String,
    pub(super) value: String,
    pub(super) moment: Option<TimeField>,
    pub(super) line: u64,
    /// Number of events before the operation.
    pub(super) events: usize,
}

impl fmt::Display for NemesisAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.function)?;
        if matches!(&self.value[..], "" | "nil") { Ok(()) } else { write!(f, " {}", self.value) }
    }
}

/// Words in the operations of nemeses, with their fault families. The first word that occurs
/// counts: `slow-disk` is a fault of the disk.
const FAMILY_WORDS: [(&str, FaultFamily); 29] = [
    ("partition", FaultFamily::Partition),
    ("isolate", FaultFamily::Partition),
    ("cut off", FaultFamily::Partition),
    ("network-healed", FaultFamily::Partition),
    ("fully connected", FaultFamily::Partition),
    ("kill", FaultFamily::Kill),
    ("crash", FaultFamily::Kill),
    ("pause", FaultFamily::Pause),
    ("hammer", FaultFamily::Pause),
    ("sigstop", FaultFamily::Pause),
    ("clock", FaultFamily::Clock),
    ("skew", FaultFamily::Clock),
    ("strobe", FaultFamily::Clock),
    ("packet", FaultFamily::Packet),
    ("netem", FaultFamily::Packet),
    ("unfsynced", FaultFamily::Power),
    ("power", FaultFamily::Power),
    ("truncate", FaultFamily::DiskLoss),
    ("wipe", FaultFamily::DiskLoss),
    ("bitflip", FaultFamily::Disk),
    ("corrupt", FaultFamily::Disk),
    ("disk", FaultFamily::Disk),
    ("fsync", FaultFamily::Disk),
    ("slow", FaultFamily::Packet),
    ("fast", FaultFamily::Packet),
    ("flaky", FaultFamily::Packet),
    ("delay", FaultFamily::Packet),
    ("latency", FaultFamily::Packet),
    ("jitter", FaultFamily::Packet),
];

/// Returns the fault family that a lower-case text names; `None` if it names no family.
pub(super) fn family(words: &str) -> Option<FaultFamily> {
    // Alone, these are operations of Jepsen's nemesis for clocks.
    if matches!(words, "bump" | "reset") {
        return Some(FaultFamily::Clock);
    }
    FAMILY_WORDS.iter().find(|(word, _)| words.contains(word)).map(|(_, family)| *family)
}

/// Returns the kind of fault that is closest to an operation. A partition of unknown shape counts
/// as halves, and every packet fault as a delay of 50 ms, the default of Jepsen's own nemesis. So
/// reports show the operation's own words in place of the kind.
pub(super) fn kind(family: FaultFamily, action: &NemesisAction) -> PlannedKind {
    let mentions = |word| action.value.contains(word) || action.function.contains(word);
    let millis = |name| number(&action.value, name).unwrap_or(0);
    let by_ns = |name| millis(name).saturating_mul(1_000_000);
    match family {
        FaultFamily::Kill => PlannedKind::Kill,
        FaultFamily::Pause => PlannedKind::Pause,
        FaultFamily::Power => PlannedKind::Power,
        FaultFamily::Clock if mentions("strobe") => PlannedKind::ClockStrobe {
            by_ns: by_ns("delta"),
            period: Nanos::from_millis(millis("period").unsigned_abs()),
        },
        FaultFamily::Clock => PlannedKind::ClockJump { clock: ClockKind::Wall, by_ns: by_ns("") },
        FaultFamily::Packet => {
            let delay = Nanos::from_millis(50);
            let fault = PacketFault { delay, ..PacketFault::CLEAR };
            PlannedKind::Packet { direction: None, fault }
        }
        FaultFamily::Disk => PlannedKind::Disk(DiskFault::BitRot { bits: 1 }),
        FaultFamily::DiskLoss if mentions("wipe") => PlannedKind::Disk(DiskFault::Wipe),
        FaultFamily::DiskLoss => PlannedKind::Disk(DiskFault::LostWrite { skip: 0 }),
        FaultFamily::Client | FaultFamily::Membership => UNKNOWN_KIND,
        FaultFamily::Partition => {
            let shape = if mentions("ring") {
                PartitionShape::MajoritiesRing
            } else if mentions("bridge") {
                PartitionShape::Bridge
            } else if mentions("one") || mentions("single") || mentions("node") {
                PartitionShape::One
            } else {
                PartitionShape::Halves
            };
            PlannedKind::Partition { shape, at_heal: LinkHeal::Deliver }
        }
    }
}

/// Words and numbers of a text.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '-';
    text.split(move |letter| !is_part(letter)).filter(|word| !word.is_empty())
}

/// First integer after the word `name`, or first integer of the text if `name` is empty.
fn number(text: &str, name: &str) -> Option<i64> {
    let after = words(text).skip_while(|word| !name.is_empty() && *word != name);
    after.filter_map(|word| word.parse().ok()).next()
}

/// Nodes that a text names in Tribunal's form (`n1`), without duplicates.
pub(super) fn nodes(text: &str) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = words(text).filter_map(|word| word.parse().ok()).collect();
    nodes.sort();
    nodes.dedup();
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(function: &str, value: &str) -> String {
        let (function, value) = (function.to_owned(), value.to_owned());
        let action = NemesisAction { function, value, moment: None, line: 1, events: 0 };
        kind(family(&action.function).expect("it is known"), &action).describe()
    }

    #[test]
    fn nemesis_operations_map_to_planned_faults() {
        for (function, value, words) in [
            ("start-partition", "[\"isolated\" [[\"n1\" [\"n2\"]]]]", "partition halves"),
            ("start-partition", "majorities-ring", "partition majorities-ring"),
            ("bump-clock", "[[\"n1\" -1500]]", "wall clock -1.50 s"),
            (
                "strobe-clock",
                "[[\"n2\" [[\"delta\" 20] [\"period\" 5]]]]",
                "wall clock +20.0 ms every 5.00 ms",
            ),
            ("kill", "all", "kill"),
            ("truncate-file", "", "write lost"),
        ] {
            assert_eq!(described(function, value), words, "{function} {value}");
        }
    }

    #[test]
    fn nodes_in_a_value_are_found() {
        let named = nodes("[[\"n2\" [\"n1\" \"n3\"]] [\"n1\" [\"n2\"]] \"node-4\" 5]");
        assert_eq!(named, [NodeId(1), NodeId(2), NodeId(3)]);
    }
}
