//! Describes link faults and their effect.

use std::ops::{Add, Sub};

use tribunal_cluster::{LinkCounters, named_links, quantity};
use tribunal_history::{FaultKind, Link, LinkFault};

use crate::protocol::{ImpairmentCounters, LinkFigures};

/// Counters of all links of a fault, added up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EffectCounters {
    pub cut_packets: u64,
    pub cut_bytes: u64,
    pub harmed: ImpairmentCounters,
    /// Number of connections broken at the heal.
    pub broken: u64,
    /// Counters of the proxies in front of the client ports.
    pub counters: LinkCounters,
}

impl EffectCounters {
    pub(crate) fn with(self, figures: &LinkFigures) -> EffectCounters {
        EffectCounters {
            cut_packets: self.cut_packets + figures.cut_packets,
            cut_bytes: self.cut_bytes + figures.cut_bytes,
            harmed: self.harmed + figures.harmed,
            ..self
        }
    }

    /// Counters that show the effect of a fault of this kind, each with its unit and a description.
    /// The other counters may show other faults on the same links.
    fn relevant_counts(self, kind: FaultKind) -> Vec<(u64, &'static str, String)> {
        let ImpairmentCounters { lost, duplicated, reordered, delayed, overflowed, .. } =
            self.harmed;
        let counters = self.counters;
        let cut =
            (self.cut_packets, "packet", format!("stopped by a cut ({} bytes)", self.cut_bytes));
        let reset = (counters.resets, "connection", "reset".into());
        let refused = (counters.refused, "connection", "refused".into());
        match kind {
            FaultKind::Link(LinkFault::Hold { .. }) => vec![
                cut,
                (counters.held, "byte", "held by the proxy".into()),
                (counters.delayed_connections, "new connection", "held by the proxy".into()),
            ],
            FaultKind::Link(LinkFault::Reset) => vec![cut, reset, refused],
            FaultKind::Link(LinkFault::Refuse) => vec![cut, refused],
            FaultKind::Link(LinkFault::LoseReply) => {
                vec![(counters.replies_lost, "reply", "discarded".into())]
            }
            FaultKind::Link(LinkFault::Packet(_)) => vec![
                (lost, "packet", "lost".into()),
                (duplicated, "packet", "duplicated".into()),
                (reordered, "packet", "sent ahead of others".into()),
                (delayed, "packet", "delayed".into()),
                (overflowed, "packet", "lost because too many waited".into()),
                (counters.delayed, "chunk", "delayed by the proxy".into()),
            ],
            _ => Vec::new(),
        }
    }

    /// Whether a fault of this kind affected any traffic.
    pub fn has_effect(self, kind: FaultKind) -> bool {
        self.relevant_counts(kind).iter().any(|(count, _, _)| *count > 0)
    }
}

impl Sub for EffectCounters {
    type Output = EffectCounters;
    fn sub(self, other: EffectCounters) -> EffectCounters {
        EffectCounters {
            cut_packets: self.cut_packets.saturating_sub(other.cut_packets),
            cut_bytes: self.cut_bytes.saturating_sub(other.cut_bytes),
            harmed: self.harmed - other.harmed,
            // `broken` counts only the latest request, so no earlier value is subtracted.
            broken: self.broken,
            counters: self.counters - other.counters,
        }
    }
}

impl Add for ImpairmentCounters {
    type Output = ImpairmentCounters;
    fn add(self, other: ImpairmentCounters) -> ImpairmentCounters {
        combine(self, other, u64::saturating_add)
    }
}

impl Sub for ImpairmentCounters {
    type Output = ImpairmentCounters;
    fn sub(self, other: ImpairmentCounters) -> ImpairmentCounters {
        combine(self, other, u64::saturating_sub)
    }
}

fn combine(
    one: ImpairmentCounters,
    other: ImpairmentCounters,
    with: fn(u64, u64) -> u64,
) -> ImpairmentCounters {
    ImpairmentCounters {
        seen: with(one.seen, other.seen),
        sent: with(one.sent, other.sent),
        lost: with(one.lost, other.lost),
        duplicated: with(one.duplicated, other.duplicated),
        reordered: with(one.reordered, other.reordered),
        delayed: with(one.delayed, other.delayed),
        overflowed: with(one.overflowed, other.overflowed),
    }
}

/// Describes the installation: `1 link: n1→n2; packets dropped by nftables from now on`.
pub(crate) fn at_install(links: &[Link], kind: FaultKind, has_rules: bool) -> String {
    let how = match kind {
        FaultKind::Link(LinkFault::Hold { .. }) if !has_rules => {
            "bytes held by the proxy from now on"
        }
        FaultKind::Link(LinkFault::Hold { .. }) => "packets dropped by nftables from now on",
        FaultKind::Link(LinkFault::Reset) => "connections reset from now on",
        FaultKind::Link(LinkFault::Refuse) => "new connections refused from now on",
        FaultKind::Link(LinkFault::LoseReply) => "replies discarded by the proxy from now on",
        _ => "packet faults on outgoing packets from now on",
    };
    format!("{}; {how}", named_links(links))
}

/// Describes the effect of a fault on its links while it was in force. Counts of zero are left out.
pub fn during(links: &[Link], kind: FaultKind, effect: EffectCounters) -> String {
    let mut parts: Vec<String> = effect
        .relevant_counts(kind)
        .iter()
        .filter(|(count, _, _)| *count > 0)
        .map(|(count, noun, how)| format!("{} {how}", quantity(*count, noun)))
        .collect();
    if parts.is_empty() {
        parts.push("nothing was sent meanwhile".into());
        if effect.harmed.seen > 0 && matches!(kind, FaultKind::Link(LinkFault::Packet(_))) {
            parts = vec!["no packet was affected".into()];
        }
    }
    if matches!(kind, FaultKind::Link(LinkFault::Packet(_))) && effect.harmed.seen > 0 {
        parts.push(format!("of {} on their way", quantity(effect.harmed.seen, "packet")));
    }
    if effect.broken > 0 {
        parts.push(format!("{} broken at the heal", quantity(effect.broken, "connection")));
    }
    format!("{}; {}", named_links(links), parts.join(", "))
}

#[cfg(test)]
mod tests {
    use tribunal_history::{LinkHeal, NodeId, PacketFault};

    use super::*;

    const HOLD: FaultKind = FaultKind::Link(LinkFault::Hold { at_heal: LinkHeal::Deliver });
    const PACKET: FaultKind = FaultKind::Link(LinkFault::Packet(PacketFault::CLEAR));

    #[test]
    fn evidence_contains_only_the_counters_of_its_own_fault() {
        let link = Link::between(NodeId(1), NodeId(2));
        let harmed = ImpairmentCounters { seen: 9, lost: 1, ..ImpairmentCounters::default() };
        let figures = LinkFigures { link, cut_packets: 3, cut_bytes: 180, harmed };
        let effect = EffectCounters::default().with(&figures);
        assert!(
            effect.has_effect(HOLD)
                && effect.has_effect(PACKET)
                && !(effect - effect).has_effect(HOLD)
        );
        let text = during(&[link], HOLD, effect);
        assert_eq!(text, "1 link: n1→n2; 3 packets stopped by a cut (180 bytes)");
        let text = during(&[link], PACKET, effect);
        assert_eq!(text, "1 link: n1→n2; 1 packet lost, of 9 packets on their way");
        let text = during(&[link], HOLD, effect - effect);
        assert_eq!(text, "1 link: n1→n2; nothing was sent meanwhile");

        let only_cut = EffectCounters { harmed: ImpairmentCounters::default(), ..effect };
        assert!(only_cut.has_effect(HOLD) && !only_cut.has_effect(PACKET));
        let lose_reply = FaultKind::Link(LinkFault::LoseReply);
        assert!(!effect.has_effect(lose_reply) && !effect.has_effect(FaultKind::Kill));
        let seen = EffectCounters {
            harmed: ImpairmentCounters { seen: 4, ..ImpairmentCounters::default() },
            ..only_cut
        };
        let text = during(&[link], PACKET, seen);
        assert_eq!(text, "1 link: n1→n2; no packet was affected, of 4 packets on their way");
    }
}
