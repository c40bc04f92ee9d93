//! Faults that agents and proxies can install.

use tribunal_cluster::Unsupported;
use tribunal_history::{Fault, FaultKind, LinkEnd, LinkFault, LinkHeal};

use crate::protocol::Abilities;

/// Abilities that all agents have. For each missing ability, keeps the first reason.
pub fn common_abilities<'a>(all: impl Iterator<Item = &'a Abilities>) -> Abilities {
    all.fold(Abilities::default(), |sum, one| Abilities {
        no_cuts: sum.no_cuts.or_else(|| one.no_cuts.clone()),
        no_packets: sum.no_packets.or_else(|| one.no_packets.clone()),
        no_breaks: sum.no_breaks.or_else(|| one.no_breaks.clone()),
    })
}

/// Checks whether agents with these abilities can install a fault. `host` names their host.
///
/// # Errors
/// Returns the reason if they cannot.
pub fn check_agents(fault: &Fault, abilities: &Abilities, host: &str) -> Result<(), Unsupported> {
    let FaultKind::Link(kind) = fault.kind else { return Ok(()) };
    let refuse = |what: &str, why: &str| Err(Unsupported(format!("{what}: {why}")));
    let lacks = |what: &str, why: &str| refuse(&format!("{host} {what}"), why);
    let is_client =
        fault.links.iter().any(|link| link.from == LinkEnd::Harness || link.to == LinkEnd::Harness);
    let Abilities { no_cuts, no_packets, no_breaks } = abilities;
    match kind {
        LinkFault::Hold { at_heal } => match (no_cuts, at_heal, no_breaks) {
            (Some(why), _, _) => lacks("cannot cut links", why),
            (None, LinkHeal::Reset, Some(why)) => {
                lacks("cannot reset connections at the heal", why)
            }
            _ => Ok(()),
        },
        // The proxy in front of the node's client port applies these faults.
        LinkFault::LoseReply => Ok(()),
        LinkFault::Reset | LinkFault::Refuse if is_client => Ok(()),
        LinkFault::Reset | LinkFault::Refuse => match no_cuts {
            Some(why) => lacks("cannot cut links", why),
            None => Ok(()),
        },
        LinkFault::Packet(fault) if is_client => match !fault.needs_packets() {
            true => Ok(()),
            false => refuse(
                "packets of clients cannot be lost, duplicated or reordered",
                "their connections end at a proxy; use links between nodes",
            ),
        },
        LinkFault::Packet(_) => match no_packets {
            Some(why) => lacks("does not support packet faults", why),
            None => Ok(()),
        },
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{FaultId, Link, NodeId, PacketFault};

    use super::*;

    fn refusal(kind: LinkFault, link: Link, abilities: &Abilities) -> Option<String> {
        let kind = FaultKind::Link(kind);
        let fault = Fault { id: FaultId(1), kind, links: vec![link], nodes: vec![] };
        check_agents(&fault, abilities, "the engine's kernel").err().map(|lack| lack.to_string())
    }

    #[test]
    fn only_faults_that_need_a_missing_ability_are_refused() {
        let (peers, replies) = (Link::between(NodeId(1), NodeId(2)), Link::replies(NodeId(1)));
        let hold = |at_heal| LinkFault::Hold { at_heal };
        let lossy = LinkFault::Packet(PacketFault { loss_ppm: 1, ..PacketFault::CLEAR });
        let late = LinkFault::Packet(PacketFault { bandwidth: 1, ..PacketFault::CLEAR });
        let all = Abilities::default();
        let kinds = [hold(LinkHeal::Deliver), hold(LinkHeal::Reset), LinkFault::Reset, lossy];
        for kind in kinds {
            assert_eq!(refusal(kind, peers, &all), None, "{kind:?}");
        }
        assert_eq!(refusal(late, replies, &all), None, "the proxy applies it");
        assert!(refusal(lossy, replies, &all).is_some());
        let lack = |reason: &str| Some(reason.to_owned());
        let no_cuts = Abilities { no_cuts: lack("no nf_tables"), ..Abilities::default() };
        let text = refusal(hold(LinkHeal::Deliver), peers, &no_cuts).unwrap();
        assert_eq!(text, "the engine's kernel cannot cut links: no nf_tables");
        assert_eq!(refusal(LinkFault::LoseReply, replies, &no_cuts), None);
        assert_eq!(refusal(lossy, peers, &no_cuts), None);
        let no_packets = Abilities { no_packets: lack("no tun"), ..Abilities::default() };
        assert!(refusal(lossy, peers, &no_packets).unwrap().ends_with("packet faults: no tun"));
        assert_eq!(refusal(hold(LinkHeal::Reset), peers, &no_packets), None);
        let no_breaks = Abilities { no_breaks: lack("no diag"), ..Abilities::default() };
        assert!(refusal(hold(LinkHeal::Reset), peers, &no_breaks).unwrap().contains("no diag"));
        assert_eq!(refusal(hold(LinkHeal::Deliver), peers, &no_breaks), None);
    }
}
