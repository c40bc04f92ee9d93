//! Message diagram: a vertical line for each node, with time running downwards, and an arrow for
//! each message (Lamport, *Time, Clocks, and the Ordering of Events in a Distributed System*, CACM
//! 1978, figure 1).

mod drawing;
mod remarks;

use std::collections::BTreeMap;

use tribunal_history::{
    Exchanges, FaultFamily, Message, MessageFate, Messages, Nanos, NodeEvent, NodeId, NodeState,
    Record, Removed, Trial, Witness, WitnessOperation,
};

use crate::drawing::svg::Svg;
use crate::faults::view::FaultView;
use crate::released::is_unreadable;
use crate::text::{clean, counted, seconds};
use crate::timeline::node_lanes::{NODES_MAX, NodeLane, node_lanes};
use crate::violation::lost_message::LostMessage;
use drawing::{Drawing, Emphasis};
use remarks::{Remark, Remarks};

/// Maximum number of messages that are drawn. Earlier ones are left out.
pub(crate) const MESSAGES_MAX: usize = 240;
/// Maximum number of state changes of nodes that are drawn.
const CHANGES_MAX: usize = 60;
/// Maximum length of a label, in characters.
const LABEL_CHARS_MAX: usize = 44;
/// Maximum lengths of a label in the drawing and in the table. The bytes of a virtual run need more
/// room than the names of messages.
const NAME_LENGTHS: [usize; 2] = [LABEL_CHARS_MAX, 60];
const BYTES_LENGTHS: [usize; 2] = [110, 300];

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
/// Time that a client may take to send a request, or to report an answer.
const SLACK: Nanos = Nanos::from_millis(1);
const GAP_DURATION_MIN: Nanos = Nanos::from_millis(5);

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
    pub(crate) cuts: Vec<Cut>,
    /// Number of changes that are left out.
    pub(crate) omitted_changes: usize,
    /// Operations of the counterexample, with their names.
    pub(crate) operations: Vec<(String, &'a WitnessOperation)>,
    /// Time and description of the violation.
    pub(crate) violation: Option<(Nanos, String)>,
    /// Positions of the recorded messages that the violation needs.
    pub(crate) needed: Vec<usize>,
    pub(crate) lost: Option<LostMessage>,
    /// `None` unless the run is virtual.
    pub(crate) remarks: Option<Remarks>,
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
    Cut(usize),
    Remark(usize),
    SyncEnded(usize),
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

/// A partition that was in force at some time of the diagram.
pub(crate) struct Cut {
    from: Nanos,
    until: Nanos,
    words: String,
}

/// Draws the messages of a run; `None` if none were recorded. O(n log n) in messages drawn.
pub(crate) fn draw(
    (trial, record): (&Trial, &Record),
    faults: &[FaultView<'_>],
    exchanges: Option<&Exchanges>,
    log_lines: &[(Nanos, NodeId, String)],
) -> Option<SpaceTime> {
    let recorded = record.messages.as_ref().or(exchanges.map(|it| &it.messages))?;
    let (from, until) = (shown(recorded).first()?.sent, recorded.until);
    let lanes = node_lanes(record, trial.plan.nodes.min(NODES_MAX), until);
    let (changes, omitted_changes) = changes(record, (from, until));
    let operations = shown_operations(trial, (from, until));
    let violation = violation(trial).filter(|(at, _)| *at >= from);
    let needed = trial.removals.iter().filter_map(|it| match it.removed {
        Removed::Message(position) if !it.violation_stays => Some(position as usize),
        _ => None,
    });
    let (clock, needed) = (AxisUnit::Seconds, needed.collect::<Vec<_>>());
    let lost = LostMessage::of(trial, record);
    let remarks = exchanges.map(|it| Remarks::new(&it.syncs, log_lines, &(from..=until)));
    scene(
        recorded,
        Scene {
            clock,
            lanes,
            changes,
            cuts: cuts(faults, (from, until)),
            omitted_changes,
            operations,
            violation,
            needed,
            lost,
            remarks,
        },
    )
}

fn cuts(faults: &[FaultView<'_>], (from, until): (Nanos, Nanos)) -> Vec<Cut> {
    let partitions = faults.iter().filter(|it| it.family == FaultFamily::Partition);
    let cuts = partitions.filter_map(|fault| {
        let began = fault.began?.max(from);
        let words = format!("{}: {}", fault.name, fault.resolved);
        let cut = Cut { from: began, until: fault.ended.unwrap_or(until).min(until), words };
        (began <= until && fault.acts_at(began)).then_some(cut)
    });
    cuts.take(CHANGES_MAX).collect()
}

/// Name of the operation for each message that is certainly its request or its answer: the only one
/// between the clients and its node that was sent at its beginning, or arrived at its end.
fn own_messages<'a>(
    messages: &[Message],
    operations: &'a [(String, &WitnessOperation)],
) -> BTreeMap<usize, &'a str> {
    let mut own = BTreeMap::new();
    for (name, operation) in operations.iter().filter(|it| it.1.node.is_some()) {
        let (began, ended) = (operation.invoked, operation.completed);
        let is_request = |it: &Message| {
            (it.from, it.to) == (None, operation.node) && (began..=began + SLACK).contains(&it.sent)
        };
        let is_answer = |it: &Message| {
            let is_timely = |(came, end): (Nanos, Nanos)| came <= end && end <= came + SLACK;
            (it.from, it.to) == (operation.node, None)
                && it.sent >= began
                && it.ended.zip(ended).is_some_and(is_timely)
        };
        for is_own in [&is_request as &dyn Fn(&Message) -> bool, &is_answer] {
            let mut found = (0..messages.len()).filter(|number| is_own(&messages[*number]));
            if let (Some(number), None) = (found.next(), found.next()) {
                own.insert(number, name.as_str());
            }
        }
    }
    own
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
    let Scene {
        clock, lanes, changes, omitted_changes, operations, violation, needed, lost, ..
    } = scene;
    let lengths = if scene.remarks.is_some() { BYTES_LENGTHS } else { NAME_LENGTHS };
    let Remarks { drawn: remarks, omissions } = scene.remarks.unwrap_or_default();
    let messages = shown(recorded);
    let (from, until) = (messages.first()?.sent, recorded.until);
    let mut timeline = timeline(messages, &changes, &remarks, &operations);
    if let Some((at, _)) = &violation {
        // The violation comes after all events up to its time.
        timeline.insert(
            timeline.partition_point(|(time, _)| time <= at),
            (*at, TimelinePoint::Violated),
        );
    }
    let own = own_messages(messages, &operations);
    // Bytes that nobody can read get an arrow, but no row of text.
    let is_mute =
        |number: usize| is_unreadable(&messages[number].label) && !own.contains_key(&number);
    for (number, cut) in scene.cuts.iter().enumerate() {
        let position = timeline.partition_point(|(time, _)| *time < cut.from);
        timeline.insert(position, (cut.from, TimelinePoint::Cut(number)));
    }
    let (heights, height) = heights(&timeline, messages, &is_mute);
    let texts = LEFT + lanes.len() as f64 * COLUMN_WIDTH + TEXT_MARGIN;
    let width = texts + text_width(&changes, violation.as_ref().map(|it| &*it.1), lengths[0]);
    let mut words = describe(recorded, clock, lost.as_ref());
    if omitted_changes > 0 {
        let changes = counted(omitted_changes as u64, "earlier change", "earlier changes");
        words.push(format!("Not shown: {changes} of nodes."));
    }
    words.extend(omissions);
    let svg = Svg::new("space-time", (width, height + 18.0), "Messages", &words.join(" "));
    let mut drawing = Drawing {
        svg,
        clock,
        timeline: &timeline,
        heights: &heights,
        bottom: height,
        texts,
        lengths,
    };
    for (number, cut) in scene.cuts.iter().enumerate() {
        drawing.cut(number, cut, until);
    }
    drawing.time();
    drawing.lines(&lanes, (from, until));
    for (number, change) in changes.iter().enumerate() {
        drawing.state_change(number, change);
    }
    for (number, remark) in remarks.iter().enumerate() {
        drawing.remark(number, remark);
    }
    for (number, message) in messages.iter().enumerate() {
        let position = recorded.messages.len() - messages.len() + number;
        let is_lost = lost.as_ref().is_some_and(|it| it.positions.contains(&number));
        let emphasis = match own.get(&number) {
            _ if needed.contains(&position) => Emphasis::Needed,
            _ if is_lost => Emphasis::Lost,
            Some(_) => Emphasis::Own,
            None if is_mute(number) => Emphasis::Mute,
            None => Emphasis::Plain,
        };
        drawing.message(number, message, emphasis, own.get(&number).copied());
    }
    for (number, (name, operation)) in operations.iter().enumerate() {
        drawing.operation(number, name, operation);
    }
    if let Some((at, what)) = &violation {
        drawing.violation(width, &format!("✗ {}: {what}", clock.precise(*at)));
    }
    let rows = rows(messages, &remarks, clock, lengths[1]);
    let nodes = lanes.iter().map(|lane| lane.node.to_string());
    let names: Vec<_> = std::iter::once("clients".to_owned()).chain(nodes).collect();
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
    (all.into_iter().skip(skipped).collect::<Vec<_>>(), skipped)
}

/// Operations of the first counterexample that overlap an interval, with their names.
fn shown_operations(
    trial: &Trial,
    (from, until): (Nanos, Nanos),
) -> Vec<(String, &WitnessOperation)> {
    let witness = crate::first_violation(trial).and_then(|it| it.witness.as_ref());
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
    remarks: &[Remark],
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
    for (number, remark) in remarks.iter().enumerate() {
        timeline.push((remark.time, TimelinePoint::Remark(number)));
        timeline.extend(remark.until.map(|at| (at, TimelinePoint::SyncEnded(number))));
    }
    timeline.sort();
    timeline
}

/// Width of the column of texts.
fn text_width(changes: &[Change], violation: Option<&str>, label: usize) -> f64 {
    let changes = changes.iter().map(|it| it.words.chars().count() + 4);
    let violation = violation.map(|what| what.chars().count() + 20);
    // Labels are not bold, which leaves room for the names before a long one.
    changes.chain(violation).fold(label.max(LABEL_CHARS_MAX + 24), usize::max) as f64
        * BOLD_CHAR_WIDTH
}

/// Vertical position of each event, and the height of the drawing.
fn heights(
    timeline: &[(Nanos, TimelinePoint)],
    messages: &[Message],
    is_mute: &dyn Fn(usize) -> bool,
) -> (BTreeMap<TimelinePoint, f64>, f64) {
    let mut heights = BTreeMap::new();
    let mut y = TOP;
    let mut last = timeline.first().map_or(Nanos::ZERO, |first| first.0);
    for (at, point) in timeline {
        y += if at.since(last) > GAP_DURATION_MIN { GAP_HEIGHT } else { 0.0 };
        y += match point {
            TimelinePoint::Ended(number) if messages[*number].fate.came() => PLAIN_HEIGHT,
            TimelinePoint::Sent(number) if is_mute(*number) => PLAIN_HEIGHT,
            TimelinePoint::SyncEnded(_) => PLAIN_HEIGHT,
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

/// Rows of the messages, with those of the remarks between them.
fn rows(messages: &[Message], remarks: &[Remark], clock: AxisUnit, most: usize) -> Vec<MessageRow> {
    let mut rows: Vec<_> = messages.iter().map(|it| (it.sent, row(it, clock, most))).collect();
    for Remark { time, node, words, .. } in remarks {
        let (sent, path, label) = (clock.precise(*time), node.to_string(), words.clone());
        let row = MessageRow { sent, ended: String::new(), path, label, fate: "" };
        rows.insert(rows.partition_point(|it| it.0 <= *time), (*time, row));
    }
    rows.into_iter().map(|it| it.1).collect()
}

fn row(message: &Message, clock: AxisUnit, most: usize) -> MessageRow {
    let term = message.term.map(|term| format!(", term {term}")).unwrap_or_default();
    MessageRow {
        sent: clock.precise(message.sent),
        ended: message.ended.map(|ended| clock.precise(ended)).unwrap_or_default(),
        path: format!("{} → {}", end(message.from), end(message.to)),
        label: format!("{}{term}", clean(&message.label, most)),
        fate: message.fate.as_str(),
    }
}

/// Horizontal position of a node's line. The first line belongs to the clients.
fn column(node: Option<NodeId>) -> f64 {
    LEFT + node.map_or(0.0, |node| f64::from(node.0)) * COLUMN_WIDTH
}
