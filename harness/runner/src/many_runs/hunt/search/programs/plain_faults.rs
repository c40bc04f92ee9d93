//! Faults whose kinds and targets the search chooses itself. Each is `None` if the run may not have
//! it.

use tribunal_history::{
    FaultSpec, LinkHeal, MachinePart, Nanos, NodeId, PartitionShape, PlannedKind, Targets,
};

use crate::many_runs::hunt::search::Candidate;
use crate::many_runs::hunt::search::sequences::Sequences;

/// Time for which a crashed node stays down.
const CRASH: Nanos = Nanos::from_millis(20);

fn plain(kind: PlannedKind, targets: Targets, lasts: Nanos) -> FaultSpec {
    FaultSpec { lasts: Some(lasts), overlaps: true, ..FaultSpec::new(kind, targets) }
}

/// A brief kill of one node, or a power cut if the run has disks.
pub(super) fn crash(candidate: &Candidate, source: &mut Sequences<'_>) -> Option<FaultSpec> {
    let has_disk = candidate.timing.equipment.contains(&MachinePart::Disk);
    let kinds = [
        source.has_item("kill").then_some(PlannedKind::Kill),
        (has_disk && source.has_item("power")).then_some(PlannedKind::Power),
    ];
    let kind = *source.random.pick(&Vec::from_iter(kinds.into_iter().flatten()))?;
    Some(plain(kind, Targets::One, CRASH))
}

/// A brief power cut, in a run that has disks.
pub(super) fn power_cut(targets: Targets, source: &Sequences<'_>) -> Option<FaultSpec> {
    source.has_item("power").then(|| plain(PlannedKind::Power, targets, CRASH))
}

/// A cut between the clients and all nodes.
pub(super) fn client_cut(lasts: Nanos, source: &Sequences<'_>) -> Option<FaultSpec> {
    let kind = PlannedKind::ClientCut { at_heal: LinkHeal::Reset };
    source.has_item("client-cut").then(|| plain(kind, Targets::All, lasts))
}

/// A cut or a kill, after which a node gets nothing of what it has missed without asking for it.
pub(super) fn absence(
    targets: Targets,
    lasts: Nanos,
    source: &mut Sequences<'_>,
) -> Option<FaultSpec> {
    let cut = PlannedKind::Partition { shape: PartitionShape::One, at_heal: LinkHeal::Reset };
    // A cut costs no start of a program.
    let kinds = [("partition", cut), ("partition", cut), ("kill", PlannedKind::Kill)];
    let kinds = Vec::from_iter(kinds.into_iter().filter(|(name, _)| source.has_item(name)));
    source.random.pick(&kinds).map(|(_, kind)| plain(*kind, targets, lasts))
}

pub(super) fn only(node: NodeId) -> Targets {
    Targets::Nodes(vec![node])
}
