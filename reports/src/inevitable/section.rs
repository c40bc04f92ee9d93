//! Section of a run's page about the moment at which its failure became inevitable.

use super::plot::plot;
use super::{Inevitability, Moment, SpanEvent, SpanEventKind};
use crate::faults::view::FaultView;
use crate::text::clean;

/// Largest number of moments, and of events. Only an edited file has more.
const ROWS_MAX: usize = 2_500;
const TEXT_MAX: usize = 400;

pub(crate) struct InevitableSection {
    pub(crate) lines: Vec<String>,
    pub(crate) svg: String,
    pub(crate) moments: Vec<String>,
    pub(crate) events: Vec<EventRow>,
    pub(crate) left_out: u64,
    pub(crate) has_jump: bool,
}

pub(crate) struct EventRow {
    pub(crate) time: String,
    pub(crate) kind: &'static str,
    pub(crate) place: String,
    pub(crate) text: String,
    pub(crate) is_inside: bool,
}

impl InevitableSection {
    pub(crate) fn new(result: &Inevitability, faults: &[FaultView<'_>]) -> InevitableSection {
        let moments = &result.moments[..result.moments.len().min(ROWS_MAX)];
        let row = |event: &SpanEvent| EventRow {
            time: format!("{:.6} s", event.at.as_secs_f64()),
            kind: match event.kind {
                SpanEventKind::Fault => "fault",
                SpanEventKind::Line => "log line",
                SpanEventKind::Message => "message",
                SpanEventKind::Sync => "sync",
            },
            place: clean(&event.place, 60),
            text: clean(&event.text, TEXT_MAX),
            is_inside: result.jump.is_some_and(|(from, to)| (from.at..=to.at).contains(&event.at)),
        };
        let mut events: Vec<_> =
            result.events.iter().take(ROWS_MAX).map(|it| (it.kind, row(it))).collect();
        events.sort_by_key(|(kind, row)| (!row.is_inside, *kind != SpanEventKind::Fault));
        InevitableSection {
            lines: result.lines(),
            svg: plot(result, moments, faults),
            moments: moments.iter().map(Moment::describe).collect(),
            events: events.into_iter().map(|it| it.1).collect(),
            left_out: result.events_left_out,
            has_jump: result.jump.is_some(),
        }
    }
}
