//! Control over the links of a message network.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::time::Instant;
use tribunal_history::{Fault, FaultId, FaultKind, Link, LinkFault};

use super::link::MessageCounters;
use super::{ClientPort, OpenNetwork, Router};
use crate::live::{Links, named_links, quantity};
use crate::{BoxFuture, LinkState};

/// Changes the links of a router.
pub(crate) struct RoutedLinks {
    router: Arc<Router>,
    clients: ClientPort,
    /// Counters of each active fault's links when the fault was installed.
    before: BTreeMap<FaultId, MessageCounters>,
}

impl RoutedLinks {
    pub(crate) fn new(OpenNetwork { router, clients }: OpenNetwork) -> RoutedLinks {
        RoutedLinks { router, clients, before: BTreeMap::new() }
    }
}

/// Describes the effect of a fault on messages. Counts of zero are left out.
fn during(delta: MessageCounters) -> String {
    let lost = delta.cut + delta.replies_lost + delta.lost;
    let figures = [(lost, "lost"), (delta.delayed, "delayed"), (delta.repeated, "delivered twice")];
    let parts: Vec<_> = figures
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, how)| format!("{} {how}", quantity(*count, "message")))
        .collect();
    if parts.is_empty() { "no message was affected".into() } else { parts.join(", ") }
}

/// Whether a fault affected a message. Effects of other kinds of faults on its links do not count.
fn has_effect(kind: FaultKind, delta: MessageCounters) -> bool {
    match kind {
        FaultKind::Link(LinkFault::Packet(_)) => delta.lost + delta.delayed + delta.repeated > 0,
        FaultKind::Link(LinkFault::LoseReply) => delta.replies_lost > 0,
        _ => delta.cut > 0,
    }
}

impl Links for RoutedLinks {
    fn install<'a>(
        &'a mut self,
        fault: &'a Fault,
        changes: &'a [(Link, LinkState)],
        _by: Instant,
    ) -> BoxFuture<'a, Result<String, String>> {
        self.router.set(changes);
        self.before.insert(fault.id, self.router.counters(&fault.links));
        Box::pin(std::future::ready(Ok(named_links(&fault.links))))
    }

    fn heal<'a>(
        &'a mut self,
        fault: &'a Fault,
        changes: &'a [(Link, LinkState)],
        _by: Instant,
    ) -> BoxFuture<'a, Result<(String, bool), String>> {
        let now = self.router.counters(&fault.links);
        self.router.set(changes);
        let delta = now - self.before.remove(&fault.id).unwrap_or_default();
        let text = format!("{}; {}", named_links(&fault.links), during(delta));
        Box::pin(std::future::ready(Ok((text, has_effect(fault.kind, delta)))))
    }

    fn clear(&mut self, _by: Instant) -> BoxFuture<'_, Result<(), String>> {
        self.before.clear();
        self.router.clear();
        Box::pin(std::future::ready(Ok(())))
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.clients.close();
            self.router.close();
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn effects_are_counted_in_messages() {
        let delta = MessageCounters { cut: 1, delayed: 3, ..MessageCounters::default() };
        assert_eq!(during(delta), "1 message lost, 3 messages delayed");
        assert_eq!(during(MessageCounters::default()), "no message was affected");
    }

    #[test]
    fn a_packet_fault_within_a_cut_has_no_effect() {
        let delta = MessageCounters { cut: 5, ..MessageCounters::default() };
        let packet = LinkFault::Packet(tribunal_history::PacketFault::CLEAR);
        let cut = LinkFault::Hold { at_heal: tribunal_history::LinkHeal::Deliver };
        assert!(has_effect(FaultKind::Link(cut), delta));
        assert!(!has_effect(FaultKind::Link(packet), delta));
    }
}
