//! Data of the interactive timeline, which `assets/timeline/run_data.js` decodes.
//!
//! The format is base64 of zlib of: the length of a header, the header as JSON, and the columns of
//! the operations. Lengths and columns are LEB128 numbers. Columns compress far better than rows:
//! an operation takes about eight bytes in the page.

mod columns;
mod node_events;

use std::io::Write as _;

use base64::Engine as _;
use flate2::Compression;
use flate2::write::ZlibEncoder;
use serde_json::{Value, json};
use tribunal_history::{Call, FaultId, Nanos, Record, Trial, Witness};

pub(crate) use self::columns::value_text;
use self::columns::{Columns, push_number};
pub(crate) use self::node_events::LogLine;
use crate::figures::dropped;
use crate::text::{clean, thousands};
use crate::timeline::node_lanes::Span;
use crate::timeline::strip_data::StripData;
use crate::timeline::view::tick;
use crate::violation::cause::first_violation;

/// Maximum number of operations in a page.
const OPERATIONS_MAX: usize = 1_500_000;
/// Maximum size of the compressed data; base64 makes 12 MiB of it.
const BYTES_MAX: usize = 9 << 20;
/// Maximum number of faults, of violations, and of intervals of one kind on one node.
const INTERVALS_MAX: usize = 2_000;

/// Everything that the timeline shows.
pub(crate) struct TimelineData<'a> {
    pub(crate) trial: &'a Trial,
    pub(crate) record: &'a Record,
    pub(crate) strips: &'a StripData<'a>,
    /// Faults that matter for the violation.
    pub(crate) relevant: &'a [FaultId],
    pub(crate) log_lines: &'a [LogLine],
}

impl TimelineData<'_> {
    /// Encodes the data; `None` without operations and nodes. If not all operations fit, those
    /// around the first violation are kept, and `cuts` says so. O(events · log values).
    pub(crate) fn encode(&self, cuts: &mut Vec<String>) -> Option<String> {
        let calls = self.record.history.calls();
        if calls.is_empty() && self.record.node_events.is_empty() {
            return None;
        }
        let at = first_violation(self.trial).and_then(|it| it.at);
        let middle = at.map_or(0, |at| calls.partition_point(|call| call.invoked_at <= at));
        let events = node_events::rows(self.record, self.log_lines, at.unwrap_or(Nanos::MAX), cuts);
        let whole = self.unbroken(&calls, at.map(|_| middle));
        let mut count = whole.len().min(OPERATIONS_MAX);
        loop {
            let first = middle.saturating_sub(count / 2).clamp(whole.start, whole.end - count);
            let packed = self.pack(&calls, first..first + count, &events);
            if let Some(packed) = packed.filter(|it| it.len() <= BYTES_MAX || count == 0) {
                let (first, total) = self.place_in_run(&calls, first);
                if (count as u64) < total {
                    let rest = total - count as u64;
                    cuts.push(format!(
                        "{} operations; the timeline has {}, from number {}",
                        thousands(rest),
                        thousands(count as u64),
                        thousands(first + 1)
                    ));
                }
                return Some(base64::engine::general_purpose::STANDARD.encode(packed));
            }
            count /= 2;
        }
    }

    /// Calls between which the run has dropped none: those up to `middle`, or else the last ones.
    fn unbroken(&self, calls: &[Call], middle: Option<usize>) -> std::ops::Range<usize> {
        let Some(call) = calls[..middle.unwrap_or(calls.len())].last().or(calls.first()) else {
            return 0..0;
        };
        let events = self.record.history.unbroken_around(call.invoked);
        let place = |position| calls.partition_point(|call| call.invoked < position);
        place(events.start)..place(events.end)
    }

    /// Number of the run's operations before the call at `place`, and that of all.
    fn place_in_run(&self, calls: &[Call], place: usize) -> (u64, u64) {
        let history = &self.record.history;
        let lacking = calls.get(place).map_or(0, |it| history.number_of(it.invoked) - it.invoked);
        (place as u64 + u64::from(lacking / 2), calls.len() as u64 + dropped::operations(history))
    }

    /// Compressed data of some calls; `None` if their values have too much text.
    fn pack(&self, all: &[Call], range: std::ops::Range<usize>, events: &Value) -> Option<Vec<u8>> {
        let (history, calls) = (&self.record.history, &all[range.clone()]);
        let columns = Columns::new(history, calls, self.strips.end)?;
        let time = |time| tick(history.clock(), time);
        let (before, total) = self.place_in_run(all, range.start);
        let interval = match (calls.first(), calls.last()) {
            (Some(first), Some(last)) if (calls.len() as u64) < total => {
                [first.invoked_at, last.invoked_at]
            }
            _ => [Nanos::ZERO, self.strips.end],
        };
        let [from, to] = interval.map(time);
        let mut header = json!({
            "clock": history.clock(),
            "interval": [from, to.max(from.saturating_add(1))],
            "total": total,
            "first": before,
            "count": calls.len(),
            "marked": self.marked(calls),
            "functions": columns.functions,
            "clientNodes": columns.nodes,
            "texts": columns.texts,
            "events": events,
        });
        self.add_strips(&mut header);
        let header = header.to_string();
        let mut length = Vec::new();
        push_number(&mut length, header.len() as u64);
        let mut encoder = ZlibEncoder::new(Vec::new(), Compression::new(4));
        for part in [&length, header.as_bytes(), &columns.bytes] {
            encoder.write_all(part).expect("invariant: writing to memory cannot fail");
        }
        Some(encoder.finish().expect("invariant: writing to memory cannot fail"))
    }

    /// Operations of the first counterexample: position in `calls`, name and text.
    fn marked(&self, calls: &[Call]) -> Vec<Value> {
        let witness = first_violation(self.trial).and_then(|it| it.witness.as_ref());
        let operations = witness.iter().flat_map(|it| it.operations.iter().enumerate());
        let mark = |(name, operation): (usize, &tribunal_history::WitnessOperation)| {
            let invoked = self.record.history.position_of(operation.index)?;
            let position = calls.binary_search_by_key(&invoked, |call| call.invoked).ok()?;
            Some(json!([position, Witness::name(name), clean(&operation.label, 160)]))
        };
        operations.take(crate::violation::counterexample::OPERATIONS_MAX).filter_map(mark).collect()
    }

    fn add_strips(&self, header: &mut Value) {
        let strips = self.strips;
        let time = |time| tick(self.record.history.clock(), time);
        let span = |from, to: Option<Nanos>| [time(from), time(to.unwrap_or(strips.end))];
        let spans = |spans: &[Span]| -> Vec<_> {
            spans.iter().take(INTERVALS_MAX).map(|(from, to)| span(*from, Some(*to))).collect()
        };
        let phases = strips.phases.iter().take(12);
        header["phases"] =
            phases.map(|it| json!([it.phase.as_str(), span(it.began, it.ended)])).collect();
        header["violations"] = strips.findings.iter().take(12).map(|at| time(*at)).collect();
        let faults = strips.faults.iter().filter_map(|fault| {
            let began = fault.began.filter(|began| fault.acts_at(*began))?;
            let id = fault.record.planned.id;
            Some(json!({
                "id": id.to_string(),
                "family": fault.label,
                "what": fault.what,
                "targets": fault.resolved,
                "interval": span(began, fault.ended),
                "matters": self.relevant.contains(&id),
            }))
        });
        header["faults"] = faults.take(INTERVALS_MAX).collect();
        let nodes = strips.nodes.iter().map(|lane| {
            json!({
                "name": lane.name(),
                "leading": spans(&lane.leading),
                "paused": spans(&lane.paused),
                "down": spans(&lane.down),
            })
        });
        header["nodes"] = nodes.collect();
    }
}
