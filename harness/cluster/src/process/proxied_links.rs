//! Choice of the links that pass through a proxy.

use tribunal_history::{Link, LinkEnd, PlannedFault, PlannedKind, Targets};

/// Links of a process cluster that pass through a proxy. The others are direct connections, which
/// cost the controller nothing and cannot have faults.
///
/// Targets are chosen during the run, so the choice is between kinds of links, not single links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProxiedLinks {
    /// Links between two nodes.
    pub peers: bool,
    /// Links between clients and nodes.
    pub clients: bool,
}

impl ProxiedLinks {
    /// Every link has a proxy.
    pub const ALL: ProxiedLinks = ProxiedLinks { peers: true, clients: true };
    /// No link has a proxy.
    pub const NONE: ProxiedLinks = ProxiedLinks { peers: false, clients: false };

    /// Links that one of these faults can affect, whichever targets it gets.
    pub fn needed_by(faults: &[PlannedFault]) -> ProxiedLinks {
        let mut needed = ProxiedLinks::NONE;
        for fault in faults {
            match fault.kind {
                PlannedKind::Partition { .. } | PlannedKind::Packet { .. } => needed.peers = true,
                PlannedKind::ClientCut { .. }
                | PlannedKind::ClientPacket { .. }
                | PlannedKind::LoseReply => needed.clients = true,
                _ => {}
            }
            // A schedule may name links of the other kind.
            if let Targets::Links(links) = &fault.targets {
                needed.clients |= links.iter().any(|link| is_of_clients(*link));
                needed.peers |= links.iter().any(|link| !is_of_clients(*link));
            }
        }
        needed
    }

    /// Whether `link` has a proxy.
    pub(super) fn contains(self, link: Link) -> bool {
        if is_of_clients(link) { self.clients } else { self.peers }
    }
}

fn is_of_clients(link: Link) -> bool {
    link.from == LinkEnd::Harness || link.to == LinkEnd::Harness
}

#[cfg(test)]
mod tests {
    use tribunal_history::{
        At, FaultFamily, FaultId, LinkHeal, Nanos, NodeId, PacketFault, PartitionShape,
    };

    use super::*;

    fn needed(faults: &[(PlannedKind, Targets)]) -> (bool, bool) {
        let planned = |(kind, targets): &(PlannedKind, Targets)| PlannedFault {
            id: FaultId(1),
            family: FaultFamily::Partition,
            kind: *kind,
            targets: targets.clone(),
            at: At::Time(Nanos::ZERO),
            lasts: None,
        };
        let needed = ProxiedLinks::needed_by(&faults.iter().map(planned).collect::<Vec<_>>());
        (needed.peers, needed.clients)
    }

    #[test]
    fn only_links_that_a_fault_can_affect_need_a_proxy() {
        let (at_heal, direction, fault) = (LinkHeal::Reset, None, PacketFault::CLEAR);
        let partition = PlannedKind::Partition { shape: PartitionShape::MajoritiesRing, at_heal };
        for (kind, links) in [
            (PlannedKind::Kill, (false, false)),
            (PlannedKind::Pause, (false, false)),
            (partition, (true, false)),
            (PlannedKind::Packet { direction, fault }, (true, false)),
            (PlannedKind::ClientCut { at_heal }, (false, true)),
            (PlannedKind::ClientPacket { direction, fault }, (false, true)),
            (PlannedKind::LoseReply, (false, true)),
        ] {
            assert_eq!(needed(&[(kind, Targets::One)]), links, "{kind:?}");
        }
        assert_eq!(needed(&[]), (false, false));
        let both = [(partition, Targets::One), (PlannedKind::LoseReply, Targets::All)];
        assert_eq!(needed(&both), (true, true));
        let replies = Targets::Links(vec![Link::replies(NodeId(1))]);
        assert_eq!(needed(&[(partition, replies)]), (true, true));
        let peers = Targets::Links(vec![Link::between(NodeId(1), NodeId(2))]);
        assert_eq!(needed(&[(PlannedKind::ClientCut { at_heal }, peers)]), (true, true));
    }
}
