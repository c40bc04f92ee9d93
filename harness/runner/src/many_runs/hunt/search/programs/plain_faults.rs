//! Faults whose kinds and targets the search chooses itself. Each is `None` if the run may not have
//! it.

use tribunal_history::{
    Action, FaultId, FaultSpec, LinkHeal, MachinePart, Nanos, NodeId, PartitionShape, PlannedKind,
    Targets, Trigger,
};
use tribunal_nemesis::SequenceBuilder;

use crate::many_runs::hunt::search::sequences::Sequences;
use crate::many_runs::hunt::search::{Candidate, one_of};

/// Time for which a crashed node stays down.
const CRASH: Nanos = Nanos::from_millis(20);
/// Time after which a file system has committed its journal by itself.
const COMMIT_WAIT: Nanos = Nanos::from_secs(6);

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

/// Adds a kill of one node or all that waits for the call of a sync, and a power cut after their
/// next start. That start reads data which the cut can still take. Returns the cut, and the time
/// for which the nodes stay down before it.
pub(super) fn leave_unsynced(
    candidate: &mut Candidate,
    (after, delay): (Option<FaultId>, Nanos),
    kill: FaultSpec,
    source: &mut Sequences<'_>,
) -> (Option<FaultId>, Nanos) {
    let down = one_of(source.random, &[CRASH, COMMIT_WAIT]);
    let mut cut = plain(PlannedKind::Power, kill.targets.clone(), CRASH);
    let is_placed = kill.place.is_some();
    let kill = candidate.steps.follow(after, delay, FaultSpec { lasts: Some(down), ..kill });
    cut.place = is_placed.then_some(SequenceBuilder::SAME_NODES);
    let started = cut.on.insert(Trigger::new(Action::Starts, ""));
    started.skip = if is_placed { 0 } else { source.harmed_nodes().len().saturating_sub(1) as u32 };
    started.delay = source.time(-8, -2);
    (kill.and_then(|_| candidate.steps.follow(kill, down, cut)), down)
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
