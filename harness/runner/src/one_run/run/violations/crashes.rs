//! Each crash of a run, with its message and its first own frame. The checker has one finding for
//! all of them.

use std::cmp::Reverse;
use std::ops::RangeInclusive;

use tribunal_checkers::{Budget, Checker, NoCrash};
use tribunal_engine::{RunFolder, set_expected_apart};
use tribunal_history::known::Signature;
use tribunal_history::{ExitText, Finding, LogMatch, Nanos, NodeEvent, NodeId, NodeState, Record};

use super::complaint::fatal_before_last;
use super::crash_report::{CrashReport, is_common};
use super::{JudgedRun, Violation};
use crate::released::exit_text::{
    has_reason, is_abort, is_sudden, status_and_line, without_readiness,
};

/// Longest time between a line about a crash and the exit, in either order: a line may arrive after
/// the news of the exit.
const DYING_TIME: Nanos = Nanos::from_secs(2);
/// Longest time between the line in which a program says why it aborts, and its exit.
const ABORTING_TIME: Nanos = Nanos::from_millis(100);

struct Exit<'a> {
    finding: Finding,
    node: NodeId,
    time: Nanos,
    text: ExitText<'a>,
    /// Times of the lines that may be about it.
    times: RangeInclusive<Nanos>,
}

struct FatalLine<'a> {
    found: &'a LogMatch,
    time: Option<Nanos>,
    message: String,
    place: Option<String>,
}

/// Lines of one stream around an exit.
#[derive(Default)]
struct Stream {
    report: CrashReport,
    /// Time of the last of these lines.
    ended: Option<Nanos>,
    /// Whether the stream has any line with a time.
    has_times: bool,
}

/// The unasked exits, then the fatal lines, as far as the claim forbids them.
pub(super) fn crashes(run: &JudgedRun<'_>) -> Vec<Violation> {
    let JudgedRun { trial, record, folder } = *run;
    let exits = record.node_events.iter().filter_map(|it| exit(it, record));
    let lines: Vec<_> = record.log_matches.iter().map(|it| fatal_line(it, run)).collect();
    let is_planted = !trial.plan.bugs.is_empty();
    let forbidden = |finding: Finding| {
        let (mut forbidden, _) =
            set_expected_apart(vec![finding], record, &trial.claim, is_planted);
        Some(run.violation(forbidden.pop()?))
    };
    let mut all = Vec::new();
    for exit in exits {
        let Some(mut crash) = forbidden(exit.finding.clone()) else { continue };
        let own = lines.iter().filter(|line| exit.is_announced_by(line));
        match own.max_by_key(|line| line.time) {
            Some(line) => line.describe(&mut crash.signature),
            None => exit.describe(folder, &mut crash.signature),
        }
        all.push(crash);
    }
    for line in &lines {
        let alone = judged(&Record { log_matches: vec![line.found.clone()], ..Record::default() });
        let Some(mut crash) = forbidden(Finding { at: line.time, ..alone }) else { continue };
        line.describe(&mut crash.signature);
        all.push(crash);
    }
    all
}

fn judged(part: &Record) -> Finding {
    NoCrash.check(part, &Budget::DEFAULT).remove(0)
}

fn exit<'a>(event: &'a NodeEvent, record: &Record) -> Option<Exit<'a>> {
    let NodeEvent::State { time, node, state: NodeState::Down, asked: false, detail } = event
    else {
        return None;
    };
    Some(Exit {
        finding: judged(&Record { node_events: vec![event.clone()], ..Record::default() }),
        node: *node,
        time: *time,
        text: ExitText::of(detail),
        times: around(*time, *node, record),
    })
}

/// Message of a fatal line, with its reason if that follows in the next line.
pub(super) fn fatal_message(found: &LogMatch, run: &JudgedRun<'_>) -> String {
    fatal_line(found, run).message
}

fn fatal_line<'a>(found: &'a LogMatch, run: &JudgedRun<'_>) -> FatalLine<'a> {
    let (time, next) = run.folder.map(|it| it.time_and_next_line(found)).unwrap_or_default();
    let text = found.text.trim();
    // Rust names the place of a panic in one line, and its reason in the next.
    let message =
        if text.ends_with(':') { format!("{text} {}", next.trim()) } else { text.to_owned() };
    let mut report = CrashReport::default();
    if let Some((folder, time)) = run.folder.zip(time) {
        let times = around(time, found.node, run.record);
        let mut number = 0;
        folder.each_line_of(&found.file, &mut |line, time| {
            number += 1;
            let is_near = time.is_some_and(|it| times.contains(&it));
            if number >= found.line && is_near && !report.is_complete() {
                report.read(line);
            }
        });
    }
    FatalLine { found, time, message, place: report.place() }
}

/// Times around this one in which the node had the same process.
pub(super) fn around(time: Nanos, node: NodeId, record: &Record) -> RangeInclusive<Nanos> {
    let mut from = time.since(DYING_TIME);
    let mut to = time + DYING_TIME;
    for event in &record.node_events {
        let NodeEvent::State { node: other, state, time: change, .. } = event else { continue };
        match state {
            _ if *other != node => {}
            NodeState::Down if *change < time => from = from.max(*change),
            NodeState::Starting if *change > time => to = to.min(*change),
            _ => {}
        }
    }
    from..=to
}

impl Exit<'_> {
    fn is_announced_by(&self, line: &FatalLine<'_>) -> bool {
        line.found.node == self.node && line.time.is_some_and(|it| self.times.contains(&it))
    }

    fn stream(&self, folder: &RunFolder, file: &str) -> Stream {
        let mut stream = Stream::default();
        folder.each_line_of(file, &mut |line, time| {
            stream.has_times |= time.is_some();
            if time.is_some_and(|it| self.times.contains(&it)) {
                stream.report.read(line);
                stream.ended = time;
            }
        });
        stream
    }

    /// The stream that tells most about the exit; `None` if the logs have no times.
    fn best_stream(&self, folder: &RunFolder) -> Option<Stream> {
        let streams = RunFolder::log_files(self.node).map(|file| self.stream(folder, &file));
        let worth = |Stream { report, ended, .. }: &Stream| {
            (report.message().is_some(), !report.ends_routinely() && ended.is_some(), *ended)
        };
        // Of equal streams, standard error comes first.
        streams.filter(|it| it.has_times).min_by_key(|it| Reverse(worth(it)))
    }

    fn describe(&self, folder: Option<&RunFolder>, signature: &mut Signature) {
        let (report, last_line_at) = match folder.and_then(|it| self.best_stream(it)) {
            Some(stream) => (stream.report, stream.ended),
            None => (CrashReport::of(self.text.last_lines.lines()), None),
        };
        let status = without_readiness(self.text.status);
        let last = report.last_line().filter(|_| !report.ends_routinely());
        let lines: Vec<_> = fatal_before_last(&report).into_iter().chain(last).collect();
        // A line from before a segmentation fault is about something else.
        let reason = (!is_sudden(status) && !lines.is_empty()).then(|| lines.join(" / "));
        let words = report.message().or_else(|| reason.map(|line| format!("{status}: {line}")));
        // Such a line stays in the message, which must not depend on the machine's speed.
        let is_old = last_line_at.is_some_and(|it| it + ABORTING_TIME < self.time);
        let may_be_unrelated = is_abort(status) && is_old && report.message().is_none();
        signature.needs_place =
            may_be_unrelated || words.as_deref().map_or(!has_reason(status), is_common);
        signature.message = words.or_else(|| Some(status.to_owned()));
        signature.released_message = Some(status_and_line(&self.finding).to_owned());
        signature.place = report.place();
    }
}

impl FatalLine<'_> {
    fn describe(&self, signature: &mut Signature) {
        signature.needs_place = is_common(&self.message);
        signature.message = Some(self.message.clone());
        signature.place.clone_from(&self.place);
    }
}
