//! Describes the effect of link faults.

use tribunal_history::{FaultKind, LinkFault, Nanos};

use crate::LinkCounters;
use crate::live::quantity;

/// Describes the traffic on links at the time of a cut.
pub(super) fn at_install(now: LinkCounters) -> String {
    format!("{} open, {} waiting", quantity(now.open, "connection"), quantity(now.waiting, "byte"))
}

/// Describes the effect of a fault on its links while it was in force. Counts of zero are left out.
pub(super) fn during(delta: LinkCounters, waiting: u64) -> String {
    let figures = [
        (delta.held, "byte", "had to wait"),
        (waiting, "byte", "waiting at the heal"),
        (delta.delayed_connections, "new connection", "had to wait"),
        (delta.resets, "connection", "reset"),
        (delta.refused, "connection", "refused"),
        (delta.replies_lost, "reply", "discarded"),
        (delta.passed, "byte", "passed"),
        (delta.over_limit, "connection", "over the harness's own limit"),
    ];
    let mut parts: Vec<_> = figures
        .iter()
        .filter(|(count, _, _)| *count > 0)
        .map(|(count, what, how)| format!("{} {how}", quantity(*count, what)))
        .collect();
    parts.splice(..0, delays(delta));
    if parts.is_empty() { "nothing was sent meanwhile".into() } else { parts.join(", ") }
}

/// Describes delays: `1240 chunks delayed, 52.0 ms on average, 61.0 ms at most`.
fn delays(delta: LinkCounters) -> Option<String> {
    let chunks = quantity(delta.delayed, "chunk");
    let average = Nanos(delta.delay_sum.checked_div(delta.delayed)?);
    let most = Nanos(delta.delay_max);
    Some(format!("{chunks} delayed, {average} on average, {most} at most"))
}

/// Whether a link fault affected any traffic: a cut stopped bytes or connections, a packet fault
/// delayed bytes, or bytes were waiting at the heal. Bytes that a cut held do not count for a
/// packet fault.
pub(super) fn has_effect(kind: FaultKind, delta: LinkCounters, waiting: u64) -> bool {
    match kind {
        FaultKind::Link(LinkFault::Packet(_)) => {
            delta.delayed > 0 || waiting > 0 && delta.held == 0
        }
        _ => delta.stopped() > 0 || waiting > 0,
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::PacketFault;

    use super::*;

    #[test]
    fn packet_faults_count_delays_and_cuts_count_stopped_bytes() {
        let delta = LinkCounters {
            delayed: 3,
            delay_sum: 156_000_000,
            delay_max: 61_000_000,
            passed: 90,
            ..LinkCounters::default()
        };
        let text = "3 chunks delayed, 52.0 ms on average, 61.0 ms at most, 90 bytes passed";
        assert_eq!(during(delta, 0), text);
        let packet = FaultKind::Link(LinkFault::Packet(PacketFault::CLEAR));
        let cut = FaultKind::Link(LinkFault::Reset);
        assert!(
            has_effect(packet, delta, 0) && !has_effect(cut, delta, 0) && has_effect(cut, delta, 1)
        );
        let reset = LinkCounters { resets: 1, ..LinkCounters::default() };
        assert!(!has_effect(packet, reset, 0) && has_effect(cut, reset, 0));
        let held = LinkCounters { held: 9, ..LinkCounters::default() };
        assert!(has_effect(packet, reset, 9) && !has_effect(packet, held, 9));
        assert!(!has_effect(cut, LinkCounters { refused: 1, ..LinkCounters::default() }, 0));
    }

    #[test]
    fn counters_are_described_with_their_nouns() {
        let delta = LinkCounters { held: 1, replies_lost: 2, ..LinkCounters::default() };
        assert_eq!(during(delta, 0), "1 byte had to wait, 2 replies discarded");
        assert_eq!(during(LinkCounters::default(), 0), "nothing was sent meanwhile");
    }
}
