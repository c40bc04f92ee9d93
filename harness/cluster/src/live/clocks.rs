//! Installs and heals clock faults over the admin channel.

use tokio::time::Instant;
use tribunal_history::admin::{Ask, Reply};
use tribunal_history::{ClockKind, FaultKind, NodeId, NodeReading};

use super::admin::Admin;
use super::node_request::NodeOutcome;
use crate::ClockOffset;

/// Installs one clock fault. `wanted` is the combined effect of all active clock faults.
pub(super) async fn install(
    admin: &Admin,
    node: NodeId,
    kind: FaultKind,
    wanted: &[ClockOffset],
    by: Instant,
) -> NodeOutcome {
    let (clock, ask) = match kind {
        FaultKind::ClockJump { clock, by_ns } => (clock, Ask::ClockJump { clock, by_ns }),
        FaultKind::ClockDrift { clock, .. } => {
            let ppm = wanted.iter().find(|off| off.clock == clock).map_or(0, |off| off.ppm);
            (clock, Ask::ClockDrift { clock, ppm })
        }
        FaultKind::Link(_)
        | FaultKind::Kill
        | FaultKind::Pause
        | FaultKind::Leave
        | FaultKind::HandOver
        | FaultKind::Power
        | FaultKind::CrashAt { .. }
        | FaultKind::ClockStrobe { .. }
        | FaultKind::ClockFreeze { .. }
        | FaultKind::Suspend
        | FaultKind::Disk(_) => {
            return NodeOutcome::skipped("nodes do not support this clock fault");
        }
    };
    let drift = match ask {
        Ask::ClockDrift { ppm, .. } => format!(", rate {ppm:+} ppm"),
        _ => String::new(),
    };
    match change(admin, node, clock, ask, by).await {
        Ok(reading) => NodeOutcome {
            readings: vec![reading],
            ..NodeOutcome::done(describe(clock, reading, &drift))
        },
        Err(part) => part,
    }
}

/// Corrects all clocks of a node, then sets the errors in `still` again, because other faults are
/// still in force. The monotonic clock keeps its offset when it is corrected, so only its rate is
/// set again.
pub(super) async fn heal(
    admin: &Admin,
    node: NodeId,
    still: &[ClockOffset],
    by: Instant,
) -> NodeOutcome {
    let reading = match change(admin, node, ClockKind::Wall, Ask::ClockHeal, by).await {
        Ok(reading) => reading,
        Err(part) => return part,
    };
    let mut text = describe(ClockKind::Wall, reading, ", rates reset");
    for off in still {
        let clock = off.clock;
        let jump = (clock == ClockKind::Wall && off.offset_ns != 0)
            .then_some(Ask::ClockJump { clock, by_ns: off.offset_ns });
        let drift = (off.ppm != 0).then_some(Ask::ClockDrift { clock, ppm: off.ppm });
        for ask in [jump, drift].into_iter().flatten() {
            match change(admin, node, clock, ask, by).await {
                Ok(reading) => {
                    let rest = ", set again for a fault still in force";
                    text = format!("{text}; {}", describe(clock, reading, rest));
                }
                Err(part) => return part,
            }
        }
    }
    NodeOutcome::done(text)
}

async fn change(
    admin: &Admin,
    node: NodeId,
    clock: ClockKind,
    ask: Ask,
    by: Instant,
) -> Result<NodeReading, NodeOutcome> {
    match admin.ask(ask, by).await {
        Some(Reply::Clock {
            wall_before_ns,
            wall_after_ns,
            monotonic_before_ns,
            monotonic_after_ns,
        }) => Ok(match clock {
            ClockKind::Wall => {
                NodeReading { node, before_ns: wall_before_ns, after_ns: wall_after_ns }
            }
            ClockKind::Monotonic => {
                NodeReading { node, before_ns: monotonic_before_ns, after_ns: monotonic_after_ns }
            }
        }),
        Some(Reply::Refused { reason }) => {
            Err(NodeOutcome::skipped(format!("{node} refused: {}", limited(&reason))))
        }
        Some(_) => Err(NodeOutcome::unsure(format!("{node} sent a reply to a different request"))),
        None => Err(NodeOutcome::unsure(format!("{node} did not answer on its admin channel"))),
    }
}

/// Limits the length of a reason, because the node chose the text.
fn limited(reason: &str) -> String {
    reason.chars().take(200).collect()
}

pub(super) fn describe(clock: ClockKind, reading: NodeReading, rest: &str) -> String {
    let NodeReading { node, before_ns, after_ns } = reading;
    format!("{node} {clock} clock off by {before_ns:+} ns before, {after_ns:+} ns after{rest}")
}
