//! Message diagram: a vertical line for each node, with time running downwards, and an arrow for
//! each message (Lamport, *Time, Clocks, and the Ordering of Events in a Distributed System*, CACM
//! 1978, figure 1).

use tribunal_history::sorted::{Sort, SortedMap};
use tribunal_history::{
    Message, MessageFate, Messages, Nanos, NodeEvent, NodeId, NodeState, Record, Removed, Trial,
    Witness, WitnessOperation,
};

use crate::drawing::svg::{Anchor, Svg, line_to, move_to};
use crate::text::{clean, counted, seconds, shortened};
use crate::timeline::node_lanes::{NODES_MAX, NodeLane, node_lanes};
use crate::violation::lost_message::LostMessage;

/// Maximum number of messages that are drawn. Earlier ones are left out.
pub(crate) const MESSAGES_MAX: usize = 240;
/// Maximum number of state changes of nodes that are drawn.
const CHANGES_MAX: usize = 60;
/// Maximum length of a label, in characters.
const LABEL_CHARS_MAX: usize = 44;

const LEFT: f64 = 92.0;
const TOP: f64 = 44.0;
/// Distance in pixels between the lines of two nodes. `.lane-names` in `page.css` has the same
/// columns.
const COLUMN_WIDTH: f64 = 64.0;
/// Distance between the last line and the texts. All texts are right of the arrows, which would
/// otherwise cross them.
const TEXT_MARGIN: f64 = 22.0;
/// Height of an event with a label.
const LABELLED_HEIGHT: f64 = 14.0;
/// Height of the violation line and its text.
const VIOLATION_HEIGHT: f64 = 2.0 * LABELLED_HEIGHT;
/// Height of the arrow of a message that was stopped at an unknown time.
const STOPPED_HEIGHT: f64 = 9.0;
/// Width of a bold character.
const BOLD_CHAR_WIDTH: f64 = 8.0;
/// Height of an event without a label.
const PLAIN_HEIGHT: f64 = 5.0;
/// Height of a gap in which no event happened for longer than [`GAP_DURATION_MIN`].
const GAP_HEIGHT: f64 = 16.0;
const GAP_DURATION_MIN: Nanos = Nanos::from_millis(5);
const ARROW_SIZE: f64 = 5.0;

/// Unit in which the diagram shows times.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AxisUnit {
    /// Seconds since the run began.
    Seconds,
    /// Steps of a run without a clock. Each nanosecond stands for one step.
    Steps,
}

impl AxisUnit {
    fn describe(self, time: Nanos) -> String {
        match self {
            AxisUnit::Seconds => seconds(time),
            AxisUnit::Steps => format!("step {}", time.0),
        }
    }

    /// Text with enough decimal places to distinguish messages.
    fn precise(self, time: Nanos) -> String {
        match self {
            AxisUnit::Seconds => {
                format!("{}.{:06} s", time.0 / 1_000_000_000, time.0 / 1_000 % 1_000_000)
            }
            AxisUnit::Steps => self.describe(time),
        }
    }
}

/// All parts of the diagram except the messages.
pub(crate) struct Scene<'a> {
    pub(crate) clock: AxisUnit,
    pub(crate) lanes: Vec<NodeLane>,
    pub(crate) changes: Vec<Change>,
    /// Number of changes that are left out.
    pub(crate) omitted_changes: usize,
    /// Operations of the counterexample, with their names.
    pub(crate) operations: Vec<(String, &'a WitnessOperation)>,
    /// Time and description of the violation.
    pub(crate) violation: Option<(Nanos, String)>,
    /// Positions of the recorded messages that the violation needs.
    pub(crate) needed: Vec<usize>,
    pub(crate) lost: Option<LostMessage>,
}

/// The message diagram with its texts.
pub(crate) struct SpaceTime {
    pub(crate) svg: String,
    /// Names of the vertical lines, from left to right.
    pub(crate) names: Vec<String>,
    /// Sentences about the messages that are shown and those that are left out.
    pub(crate) words: Vec<String>,
    /// The messages as rows of a table.
    pub(crate) rows: Vec<MessageRow>,
}

/// One message as a row of a table.
pub(crate) struct MessageRow {
    pub(crate) sent: String,
    pub(crate) ended: String,
    pub(crate) path: String,
    pub(crate) label: String,
    pub(crate) fate: &'static str,
}

/// Event with a position on the time axis.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TimelinePoint {
    Sent(usize),
    Ended(usize),
    Change(usize),
    Began(usize),
    Finished(usize),
    Violated,
}

/// State change of a node.
pub(crate) struct Change {
    pub(crate) time: Nanos,
    pub(crate) node: NodeId,
    pub(crate) words: String,
}

/// Draws the messages of a run; `None` if none were recorded. O(n log n) in messages drawn.
pub(crate) fn draw(trial: &Trial, record: &Record) -> Option<SpaceTime> {
    let recorded = record.messages.as_ref().filter(|recorded| !recorded.messages.is_empty())?;
    let (from, until) = (shown(recorded).first()?.sent, recorded.until);
    let lanes = node_lanes(record, trial.plan.nodes.min(NODES_MAX), until);
    let (changes, omitted_changes) = changes(record, (from, until));
    let operations = shown_operations(trial, (from, until));
    let violation = violation(trial).filter(|(at, _)| *at >= from);
    let needed = trial.removals.iter().filter_map(|it| match it.removed {
        Removed::Message(position) if !it.violation_stays => Some(position as usize),
        _ => None,
    });
    let (clock, needed) = (AxisUnit::Seconds, needed.collect());
    let lost = LostMessage::of(trial, record);
    scene(
        recorded,
        Scene { clock, lanes, changes, omitted_changes, operations, violation, needed, lost },
    )
}

/// First violation whose time is known, with a short description.
fn violation(trial: &Trial) -> Option<(Nanos, String)> {
    let (at, first) =
        trial.violations().filter_map(|it| Some((it.at?, it))).min_by_key(|(at, _)| *at)?;
    let what = if first.anomaly.is_empty() { &first.checker } else { &first.anomaly };
    let whose = if first.subject.is_empty() { "" } else { " of " };
    Some((at, format!("{}{whose}{}", clean(what, 60), clean(&first.subject, 60))))
}

/// The messages that are drawn: the last ones.
pub(crate) fn shown(recorded: &Messages) -> &[Message] {
    &recorded.messages[recorded.messages.len().saturating_sub(MESSAGES_MAX)..]
}

/// Draws messages together with the other parts; `None` if there are no messages.
pub(crate) fn scene(recorded: &Messages, scene: Scene<'_>) -> Option<SpaceTime> {
    let Scene { clock, lanes, changes, omitted_changes, operations, violation, needed, lost } =
        scene;
    let messages = shown(recorded);
    let (from, until) = (messages.first()?.sent, recorded.until);
    let mut timeline = timeline(messages, &changes, &operations);
    if let Some((at, _)) = &violation {
        // The violation comes after all events up to its time.
        timeline.insert(
            timeline.partition_point(|(time, _)| time <= at),
            (*at, TimelinePoint::Violated),
        );
    }
    let (heights, height) = heights(&timeline, messages);
    let texts = LEFT + lanes.len() as f64 * COLUMN_WIDTH + TEXT_MARGIN;
    let width = texts + text_width(&changes, violation.as_ref().map(|(_, what)| what.as_str()));
    let mut words = describe(recorded, clock, lost.as_ref());
    if omitted_changes > 0 {
        let changes = counted(omitted_changes as u64, "earlier change", "earlier changes");
        words.push(format!("Not shown: {changes} of nodes."));
    }
    let svg = Svg::new("space-time", (width, height + 18.0), "Messages", &words.join(" "));
    let mut drawing =
        Drawing { svg, clock, timeline: &timeline, heights: &heights, bottom: height, texts };
    drawing.time();
    drawing.lines(&lanes, (from, until));
    for (number, change) in changes.iter().enumerate() {
        drawing.state_change(number, change);
    }
    for (number, message) in messages.iter().enumerate() {
        let position = recorded.messages.len() - messages.len() + number;
        let is_lost = lost.as_ref().is_some_and(|it| it.positions.contains(&number));
        drawing.message(number, message, needed.contains(&position), is_lost);
    }
    for (number, (name, operation)) in operations.iter().enumerate() {
        drawing.operation(number, name, operation);
    }
    if let Some((at, what)) = &violation {
        drawing.violation(width, &format!("✗ {}: {what}", clock.precise(*at)));
    }
    let rows = messages.iter().map(|message| row(message, clock)).collect();
    let nodes = lanes.iter().map(|lane| lane.node.to_string());
    let names = std::iter::once("clients".to_owned()).chain(nodes).collect();
    Some(SpaceTime { svg: drawing.svg.finish(), names, words, rows })
}

fn describe(recorded: &Messages, clock: AxisUnit, lost: Option<&LostMessage>) -> Vec<String> {
    let messages = shown(recorded);
    let from = messages.first().map_or(recorded.until, |first| first.sent);
    let mut words = vec![format!(
        "{} from {} to {}.",
        counted(messages.len() as u64, "message", "messages"),
        clock.describe(from),
        clock.describe(recorded.until)
    )];
    let left = recorded.left_out + (recorded.messages.len() - messages.len()) as u64;
    words.extend(lost.map(|lost| format!("In red: {}.", lost.text)));
    // A selection around a lost message fills the diagram exactly. Any other record has no gaps.
    if left > 0 && lost.is_some() && recorded.messages.len() == MESSAGES_MAX {
        let others = counted(left, "message", "messages");
        words.push(format!("Not shown: {others} far from both the first loss and the violation."));
    } else if left > 0 {
        words.push(format!("Not shown: {}.", counted(left, "earlier message", "earlier messages")));
    }
    words
}

/// State changes of nodes in an interval, at most the last [`CHANGES_MAX`], and the number of those
/// left out.
fn changes(record: &Record, (from, until): (Nanos, Nanos)) -> (Vec<Change>, usize) {
    let change = |event: &NodeEvent| {
        let NodeEvent::State { time, node, state, .. } = event else { return None };
        let words = match state {
            NodeState::Down => "down",
            NodeState::Paused => "paused",
            NodeState::Starting => "starts",
            NodeState::Running => "runs",
        };
        let is_within = *time >= from && *time <= until;
        is_within.then(|| Change { time: *time, node: *node, words: words.to_owned() })
    };
    let all: Vec<Change> = record.node_events.iter().filter_map(change).collect();
    let skipped = all.len().saturating_sub(CHANGES_MAX);
    (all.into_iter().skip(skipped).collect(), skipped)
}

/// Operations of the first counterexample that overlap an interval, with their names.
fn shown_operations(
    trial: &Trial,
    (from, until): (Nanos, Nanos),
) -> Vec<(String, &WitnessOperation)> {
    let witness = trial.violations().find_map(|it| it.witness.as_ref());
    let Some(witness) = witness else { return Vec::new() };
    let touches = |operation: &WitnessOperation| {
        operation.invoked <= until && operation.completed.is_none_or(|end| end >= from)
    };
    let named = witness.operations.iter().enumerate();
    named
        .filter(|(_, operation)| touches(operation))
        .map(|(position, operation)| (Witness::name(position), operation))
        .collect()
}

/// All events with a position on the time axis, in order.
fn timeline(
    messages: &[Message],
    changes: &[Change],
    operations: &[(String, &WitnessOperation)],
) -> Vec<(Nanos, TimelinePoint)> {
    let from = messages.first().map_or(Nanos::ZERO, |first| first.sent);
    let mut timeline: Vec<(Nanos, TimelinePoint)> = Vec::new();
    for (number, message) in messages.iter().enumerate() {
        timeline.push((message.sent, TimelinePoint::Sent(number)));
        timeline.extend(message.ended.map(|ended| (ended, TimelinePoint::Ended(number))));
    }
    timeline
        .extend((0..).zip(changes).map(|(number, it)| (it.time, TimelinePoint::Change(number))));
    for (number, (_, operation)) in operations.iter().enumerate() {
        let began = Some(operation.invoked).filter(|at| *at >= from);
        timeline.extend(began.map(|at| (at, TimelinePoint::Began(number))));
        timeline.extend(operation.completed.map(|at| (at, TimelinePoint::Finished(number))));
    }
    timeline.sort_with(Ord::cmp);
    timeline
}

/// Width of the column of texts.
fn text_width(changes: &[Change], violation: Option<&str>) -> f64 {
    let changes = changes.iter().map(|it| it.words.chars().count() + 4);
    let violation = violation.map(|what| what.chars().count() + 20);
    changes.chain(violation).fold(LABEL_CHARS_MAX + 24, usize::max) as f64 * BOLD_CHAR_WIDTH
}

/// Vertical position of each event, and the height of the drawing.
fn heights(
    timeline: &[(Nanos, TimelinePoint)],
    messages: &[Message],
) -> (SortedMap<TimelinePoint, f64>, f64) {
    let mut heights = SortedMap::new();
    let mut y = TOP;
    let mut last = timeline.first().map_or(Nanos::ZERO, |first| first.0);
    for (at, point) in timeline {
        y += if at.since(last) > GAP_DURATION_MIN { GAP_HEIGHT } else { 0.0 };
        y += match point {
            TimelinePoint::Ended(number) if messages[*number].fate.came() => PLAIN_HEIGHT,
            TimelinePoint::Violated => VIOLATION_HEIGHT,
            _ => LABELLED_HEIGHT,
        };
        heights.insert(*point, y);
        if let TimelinePoint::Sent(number) = point
            && is_stopped_at_unknown_time(&messages[*number])
        {
            y += STOPPED_HEIGHT;
        }
        last = *at;
    }
    (heights, y + LABELLED_HEIGHT)
}

/// Whether the message was stopped at an unknown time.
const fn is_stopped_at_unknown_time(message: &Message) -> bool {
    message.ended.is_none()
        && !message.fate.came()
        && !matches!(message.fate, MessageFate::UnderWay)
}

fn end(node: Option<NodeId>) -> String {
    node.map_or("clients".into(), |node| node.to_string())
}

fn row(message: &Message, clock: AxisUnit) -> MessageRow {
    let term = message.term.map(|term| format!(", term {term}")).unwrap_or_default();
    MessageRow {
        sent: clock.precise(message.sent),
        ended: message.ended.map(|ended| clock.precise(ended)).unwrap_or_default(),
        path: format!("{} → {}", end(message.from), end(message.to)),
        label: format!("{}{term}", clean(&message.label, 60)),
        fate: message.fate.as_str(),
    }
}

/// Horizontal position of a node's line. The first line belongs to the clients.
fn column(node: Option<NodeId>) -> f64 {
    LEFT + node.map_or(0.0, |node| f64::from(node.0)) * COLUMN_WIDTH
}

struct Drawing<'a> {
    svg: Svg,
    clock: AxisUnit,
    timeline: &'a [(Nanos, TimelinePoint)],
    heights: &'a SortedMap<TimelinePoint, f64>,
    bottom: f64,
    /// Left edge of the column of texts.
    texts: f64,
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
    fn time(&mut self) {
        let mut last = f64::NEG_INFINITY;
        for (at, point) in self.timeline {
            let y = self.heights.get(point).copied().unwrap_or(TOP);
            if *point != TimelinePoint::Violated && y - last >= 3.0 * LABELLED_HEIGHT {
                self.svg.text((4.0, y + 3.5), Anchor::Start, "tick", &self.clock.precise(*at));
                last = y;
            }
        }
    }

    fn lines(&mut self, lanes: &[NodeLane], (from, until): (Nanos, Nanos)) {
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
    fn violation(&mut self, width: f64, words: &str) {
        let y = self.y(TimelinePoint::Violated);
        self.svg.line((0.0, y), (width, y), "finding-line violation");
        self.svg.text((self.texts, y - 6.0), Anchor::Start, "finding-label", words);
    }

    /// Writes a text in the column of texts, with a dotted line to the place that it describes.
    fn label(&mut self, (x, y): (f64, f64), class: &str, words: &str) {
        self.svg.line((x, y), (self.texts - 4.0, y), "leader");
        self.svg.text((self.texts, y + 3.5), Anchor::Start, class, words);
    }

    fn state_change(&mut self, number: usize, change: &Change) {
        let (x, y) = (column(Some(change.node)), self.y(TimelinePoint::Change(number)));
        let words = format!("{} {}", change.node, change.words);
        self.label((x, y), "finding-label", &words);
    }

    fn message(&mut self, number: usize, message: &Message, is_needed: bool, is_lost: bool) {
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
            MessageFate::Came if is_needed => "message needed",
            MessageFate::Came => "message",
            MessageFate::Repeated => "message repeated",
            MessageFate::UnderWay => "message open",
            MessageFate::Lost | MessageFate::Held | MessageFate::Cut | MessageFate::Damaged => {
                "message stopped"
            }
        };
        let entry = row(message, self.clock);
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
        let label = shortened(&clean(&message.label, 60), LABEL_CHARS_MAX);
        let class = match (is_needed, is_lost) {
            (true, _) => "message-label needed",
            (_, true) => "message-label lost",
            _ => "message-label",
        };
        self.label(from, class, &format!("{}: {label}{term}", entry.path));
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
    fn operation(&mut self, number: usize, name: &str, operation: &WitnessOperation) {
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
