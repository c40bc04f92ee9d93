//! Log lines, messages, syncs and faults of the recorded run around the jump.

use std::ops::RangeInclusive;

use tribunal_history::{Exchanges, Nanos, NodeId, Record};
use tribunal_reports::clean;
use tribunal_reports::inevitable::{SpanEvent, SpanEventKind};

use crate::one_run::store::stored::StoredRun;

/// Time before the jump, in which a quiet system has done the things that were at stake.
const BEFORE: Nanos = Nanos::from_secs(1);
/// Time after the jump. A delay is drawn some time before its consequence shows.
const AFTER: Nanos = Nanos::from_millis(50);
/// Largest number of events of each kind inside the jump, and on each side of it.
const INSIDE_MAX: usize = 100;
const BESIDE_MAX: usize = 8;
const TEXT_MAX: usize = 400;

pub(super) fn with_margin(jump: &RangeInclusive<Nanos>) -> RangeInclusive<Nanos> {
    jump.start().since(BEFORE)..=*jump.end() + AFTER
}

/// Events in order of time, and the number of those that are left out.
pub(super) fn events(
    jump: &RangeInclusive<Nanos>,
    (stored, record): (&StoredRun, &Record),
    exchanges: &Exchanges,
) -> (Vec<SpanEvent>, u64) {
    use SpanEventKind::{Fault, Line, Message, Sync};
    let (span, mut all) = (with_margin(jump), Vec::new());
    let mut add = |at: Option<Nanos>, kind, place: String, text: &str| {
        let at = at.filter(|at| span.contains(at));
        all.extend(at.map(|at| SpanEvent { at, kind, place, text: clean(text, TEXT_MAX) }));
    };
    for fault in record.faults.iter().filter(|it| it.is_installed()) {
        let nodes = fault.resolved.iter().flat_map(|it| &it.nodes).map(NodeId::to_string);
        let place = nodes.collect::<Vec<_>>().join(", ");
        let name = format!("fault {} ({})", fault.planned.id, fault.planned.family);
        add(fault.installed, Fault, place.clone(), &format!("{name} is in force"));
        add(fault.healed, Fault, place, &format!("{name} is healed"));
    }
    let nodes = stored.trial.plan.nodes;
    stored.folder.each_log_line(nodes, &mut |node, at, text| add(at, Line, node.to_string(), text));
    let end = |at: Option<Nanos>| {
        at.map(|it| format!(" at {:.6} s", it.as_secs_f64())).unwrap_or_default()
    };
    for message in &exchanges.messages.messages {
        let name = |node: Option<NodeId>| node.map_or_else(|| "client".into(), |it| it.to_string());
        let place = format!("{} → {}", name(message.from), name(message.to));
        let text = format!("{} ({}{})", message.label, message.fate.as_str(), end(message.ended));
        add(Some(message.sent), Message, place, &text);
    }
    for sync in &exchanges.syncs {
        let state = if sync.ended.is_some() { "done" } else { "not done" };
        let result = sync.error.as_deref().unwrap_or(state);
        let text = format!("{} ({result}{})", sync.label, end(sync.ended));
        add(Some(sync.began), Sync, sync.node.to_string(), &text);
    }
    all.sort_by_key(|it| it.at);
    let mut kept = [Fault, Line, Message, Sync].map(|kind| nearest(&all, kind, jump)).concat();
    kept.sort_by_key(|it| it.at);
    let left_out = (all.len() - kept.len()) as u64 + exchanges.messages.left_out;
    (kept, left_out)
}

/// Each kind has its own limits, so that a flood of messages hides no line.
fn nearest(all: &[SpanEvent], kind: SpanEventKind, jump: &RangeInclusive<Nanos>) -> Vec<SpanEvent> {
    let alike: Vec<&SpanEvent> = all.iter().filter(|it| it.kind == kind).collect();
    let first = alike.partition_point(|it| it.at < *jump.start());
    let end = alike.partition_point(|it| it.at <= *jump.end());
    let from = match end - first > INSIDE_MAX {
        true => end - INSIDE_MAX,
        false => first.saturating_sub(BESIDE_MAX),
    };
    alike.into_iter().take(end + BESIDE_MAX).skip(from).cloned().collect()
}
