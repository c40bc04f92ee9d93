//! Events of the nodes for the timeline: states, roles, log lines and messages, in order of time.

use serde_json::{Value, json};
use tribunal_history::{Nanos, NodeEvent, NodeId, Note, Record};

use crate::text::{clean, thousands};
use crate::timeline::view::tick;

/// Maximum number of events.
const EVENTS_MAX: usize = 10_000;
/// Maximum length of an event's text, in characters.
const TEXT_MAX: usize = 300;

/// A line of a node's log, with the time at which it arrived.
pub(crate) type LogLine = (Nanos, NodeId, String);

/// Rows of time, nodes, source and text. If not all events fit, those nearest to `around` are kept.
pub(super) fn rows(
    record: &Record,
    log_lines: &[LogLine],
    around: Nanos,
    cuts: &mut Vec<String>,
) -> Value {
    let mut events: Vec<(Nanos, String, &str, String)> = Vec::new();
    for event in &record.node_events {
        events.extend(match event {
            NodeEvent::State { time, node, state, detail, .. } => {
                let detail = if detail.is_empty() { String::new() } else { format!(": {detail}") };
                Some((*time, node.to_string(), "state", format!("{state}{detail}")))
            }
            NodeEvent::Note { time, node, note: Note::Role { role, term } } => {
                Some((*time, node.to_string(), "role", format!("{role} in term {term}")))
            }
            NodeEvent::Note { time, node, note: Note::Mark(mark) } => {
                Some((*time, node.to_string(), "mark", mark.to_string()))
            }
            NodeEvent::Note { .. } => None,
        });
    }
    events.extend(
        log_lines.iter().map(|(time, node, text)| (*time, node.to_string(), "log", text.clone())),
    );
    for message in record.messages.iter().flat_map(|it| &it.messages) {
        let [from, to] =
            [message.from, message.to].map(|end| end.map_or("client".into(), |it| it.to_string()));
        let text = format!("{}, {}", message.label, message.fate.as_str());
        events.push((message.sent, format!("{from} → {to}"), "message", text));
    }
    events.sort_by_key(|event| event.0);
    let rest = events.len().saturating_sub(EVENTS_MAX);
    if rest > 0 {
        cuts.push(format!("{} more events of nodes on the timeline", thousands(rest as u64)));
    }
    let middle = events.partition_point(|event| event.0 <= around);
    let kept = events.iter().skip(middle.saturating_sub(EVENTS_MAX / 2).min(rest)).take(EVENTS_MAX);
    let clock = record.history.clock();
    kept.map(|(time, nodes, source, text)| {
        json!([tick(clock, *time), nodes, source, clean(text, TEXT_MAX)])
    })
    .collect()
}
