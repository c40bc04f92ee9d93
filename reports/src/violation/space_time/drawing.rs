//! Lines, arrows and texts of the message diagram.

use std::collections::BTreeMap;

use tribunal_history::{Message, MessageFate, Nanos, WitnessOperation};

use super::{
    AxisUnit, BYTES_LENGTHS, COLUMN_WIDTH, Change, Cut, LABEL_CHARS_MAX, LABELLED_HEIGHT, Remark,
    STOPPED_HEIGHT, TEXT_MARGIN, TOP, TimelinePoint, column, is_stopped_at_unknown_time, row,
};
use crate::drawing::svg::{Anchor, Svg, line_to, move_to};
use crate::text::{clean, shortened};
use crate::timeline::node_lanes::NodeLane;

const ARROW_SIZE: f64 = 5.0;

/// Weight of a message in the diagram.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Emphasis {
    /// It has no readable part, and gets no text.
    Mute,
    Plain,
    /// It is the request or the answer of an operation of the counterexample.
    Own,
    /// It had the missing value, and was lost.
    Lost,
    /// Without it, the simulated violation goes away.
    Needed,
}

/// Diagram whose events have their places already.
pub(super) struct Drawing<'a> {
    pub svg: Svg,
    pub clock: AxisUnit,
    pub timeline: &'a [(Nanos, TimelinePoint)],
    pub heights: &'a BTreeMap<TimelinePoint, f64>,
    pub bottom: f64,
    /// Left edge of the column of texts.
    pub texts: f64,
    /// Maximum lengths of a label in the drawing and in its tooltip.
    pub lengths: [usize; 2],
}

/// Shortens a message or a log line, whose substance usually comes last.
fn without_middle(text: &str, most: usize) -> String {
    let count = text.chars().count();
    if count <= most {
        return text.to_owned();
    }
    let (first, last) = (text.chars().take(most / 4), text.chars().skip(count - most * 3 / 4));
    first.chain(['…']).chain(last).collect()
}

impl Drawing<'_> {
    fn y(&self, point: TimelinePoint) -> f64 {
        self.heights.get(&point).copied().unwrap_or(self.bottom)
    }

    /// Vertical position of a time: that of the last event up to this time.
    fn y_at(&self, at: Nanos) -> f64 {
        let before = self.timeline.partition_point(|(time, _)| *time <= at);
        match before.checked_sub(1) {
            Some(last) => self.y(self.timeline[last].1),
            None => TOP,
        }
    }

    /// Writes times at the left edge, with a minimum distance between them.
    pub(super) fn time(&mut self) {
        let mut last = f64::NEG_INFINITY;
        for (at, point) in self.timeline {
            let y = self.heights.get(point).copied().unwrap_or(TOP);
            if *point != TimelinePoint::Violated && y - last >= 3.0 * LABELLED_HEIGHT {
                self.svg.text((4.0, y + 3.5), Anchor::Start, "tick", &self.clock.precise(*at));
                last = y;
            }
        }
    }

    pub(super) fn lines(&mut self, lanes: &[NodeLane], (from, until): (Nanos, Nanos)) {
        let x = column(None);
        self.svg.text((x, 18.0), Anchor::Middle, "lane-name", "clients");
        self.svg.line((x, TOP - 16.0), (x, self.bottom), "node-up");
        for lane in lanes {
            let x = column(Some(lane.node));
            self.svg.text((x, 18.0), Anchor::Middle, "lane-name", &lane.node.to_string());
            self.svg.line((x, TOP - 16.0), (x, self.bottom), "node-up");
            for (spans, class) in [
                (&lane.leading, "node-leads"),
                (&lane.paused, "node-paused"),
                (&lane.down, "node-down"),
            ] {
                for (began, ended) in spans.iter().filter(|it| it.0 <= until && it.1 >= from) {
                    let top = if *began <= from { TOP - 16.0 } else { self.y_at(*began) };
                    let bottom = if *ended >= until { self.bottom } else { self.y_at(*ended) };
                    match class {
                        "node-leads" => self.svg.line((x, top), (x, bottom), class),
                        _ => self.svg.rect((x - 4.0, top), (8.0, bottom - top), class, ""),
                    }
                }
            }
        }
    }

    /// Draws a line across the whole diagram, with the description of the violation above it.
    pub(super) fn violation(&mut self, width: f64, words: &str) {
        let y = self.y(TimelinePoint::Violated);
        self.svg.line((0.0, y), (width, y), "finding-line violation");
        self.svg.text((self.texts, y - 6.0), Anchor::Start, "finding-label", words);
    }

    /// Writes a text in the column of texts, with a dotted line to the place that it describes.
    fn label(&mut self, (x, y): (f64, f64), class: &str, words: &str) {
        self.svg.line((x, y), (self.texts - 4.0, y), "leader");
        self.svg.text((self.texts, y + 3.5), Anchor::Start, class, words);
    }

    pub(super) fn state_change(&mut self, number: usize, change: &Change) {
        let (x, y) = (column(Some(change.node)), self.y(TimelinePoint::Change(number)));
        let words = format!("{} {}", change.node, change.words);
        self.label((x, y), "finding-label", &words);
    }

    /// Draws a sync as a bar beside its node's line, and a log line as a dot on it.
    pub(super) fn remark(&mut self, number: usize, remark: &Remark) {
        let (x, y) = (column(Some(remark.node)), self.y(TimelinePoint::Remark(number)));
        match self.heights.get(&TimelinePoint::SyncEnded(number)) {
            Some(end) => self.svg.rect((x + 4.0, y), (4.0, end - y), "sync", &remark.words),
            None => self.svg.circle((x, y), 2.5, "dot"),
        }
        let words = format!("{} {}", remark.node, without_middle(&remark.words, self.lengths[0]));
        self.label((x, y), "message-label remark", &words);
    }

    /// Draws a partition as a band behind the lines of all nodes.
    pub(super) fn cut(&mut self, number: usize, cut: &Cut, end: Nanos) {
        let y = self.y(TimelinePoint::Cut(number));
        let bottom = if cut.until >= end { self.bottom } else { self.y_at(cut.until) };
        let left = column(None) + COLUMN_WIDTH / 2.0;
        let size = (self.texts - TEXT_MARGIN - left, (bottom - y).max(1.0));
        self.svg.rect((left, y), size, "band", &cut.words);
        self.label((left, y), "finding-label", &cut.words);
    }

    /// `operation` names the operation of the counterexample whose request or answer this is.
    pub(super) fn message(
        &mut self,
        number: usize,
        message: &Message,
        emphasis: Emphasis,
        operation: Option<&str>,
    ) {
        let from = (column(message.from), self.y(TimelinePoint::Sent(number)));
        let (right, full) = (column(message.to), message.ended.is_some());
        let ends = match full {
            true => self.y(TimelinePoint::Ended(number)),
            false if is_stopped_at_unknown_time(message) => from.1 + STOPPED_HEIGHT,
            false => from.1 + LABELLED_HEIGHT,
        };
        let stops = !message.fate.came();
        // The arrow of a message that did not arrive ends before the receiver.
        let share = match (message.fate, stops) {
            (_, false) => 1.0,
            (MessageFate::Lost, _) => 0.45,
            (_, true) => 0.82,
        };
        let to = (from.0 + (right - from.0) * share, ends);
        let mut commands = String::new();
        move_to(&mut commands, from);
        line_to(&mut commands, to);
        let class = match message.fate {
            MessageFate::Came if emphasis == Emphasis::Needed => "message needed",
            MessageFate::Came if emphasis == Emphasis::Own => "message own",
            MessageFate::Came => "message",
            MessageFate::Repeated => "message repeated",
            MessageFate::UnderWay => "message open",
            MessageFate::Lost | MessageFate::Held | MessageFate::Cut | MessageFate::Damaged => {
                "message stopped"
            }
        };
        let entry = row(message, self.clock, self.lengths[1]);
        let title = format!("{}, {}: {}, {}", entry.path, entry.sent, entry.label, entry.fate);
        self.svg.path(&commands, class, &title);
        let towards = if right >= from.0 { 1.0 } else { -1.0 };
        match message.fate {
            MessageFate::Came | MessageFate::Repeated => self.head(to, towards),
            MessageFate::UnderWay => {}
            MessageFate::Held => self.mark(to, [(-2.0, -2.0), (2.0, 2.0)]),
            MessageFate::Lost | MessageFate::Cut | MessageFate::Damaged => {
                self.mark(to, [(-3.5, 3.5), (3.5, -3.5)]);
            }
        }
        let term = message.term.map(|term| format!(" t{term}")).unwrap_or_default();
        let cut = if self.lengths == BYTES_LENGTHS { without_middle } else { shortened };
        let label = cut(&clean(&message.label, self.lengths[1]), self.lengths[0]);
        let class = match emphasis {
            Emphasis::Mute => return,
            Emphasis::Plain => "message-label",
            Emphasis::Own => "message-label own",
            Emphasis::Lost => "message-label lost",
            Emphasis::Needed => "message-label needed",
        };
        let name = operation.map(|it| format!("{it} · ")).unwrap_or_default();
        self.label(from, class, &format!("{name}{}: {label}{term}", entry.path));
    }

    /// Draws two strokes where a message was stopped. Each has the horizontal offsets of its upper
    /// and its lower end.
    fn mark(&mut self, at: (f64, f64), strokes: [(f64, f64); 2]) {
        let mut commands = String::new();
        for (top, bottom) in strokes {
            move_to(&mut commands, (at.0 + top, at.1 - 3.5));
            line_to(&mut commands, (at.0 + bottom, at.1 + 3.5));
        }
        self.svg.path(&commands, "stop-mark", "");
    }

    /// Draws the head of an arrow that points to the right (1) or to the left (-1).
    fn head(&mut self, to: (f64, f64), towards: f64) {
        let mut commands = String::new();
        move_to(&mut commands, to);
        line_to(&mut commands, (to.0 - towards * ARROW_SIZE * 1.6, to.1 - ARROW_SIZE * 0.7));
        line_to(&mut commands, (to.0 - towards * ARROW_SIZE * 1.6, to.1 + ARROW_SIZE * 0.7));
        commands.push('z');
        self.svg.path(&commands, "message-head", "");
    }

    /// Marks the beginning and the end of an operation of the counterexample.
    pub(super) fn operation(&mut self, number: usize, name: &str, operation: &WitnessOperation) {
        let label = shortened(&clean(&operation.label, 60), LABEL_CHARS_MAX);
        for (point, words) in [
            (TimelinePoint::Began(number), format!("{name} begins: {label}")),
            (TimelinePoint::Finished(number), format!("{name} ends")),
        ] {
            if let Some(y) = self.heights.get(&point).copied() {
                self.svg.circle((column(None), y), 3.4, "dot");
                self.label((column(None), y), "reason", &words);
            }
        }
    }
}
