//! Each crash of a run, with its message and its first own frame. The checker has one finding for
//! all of them.

use std::ops::RangeInclusive;

use tribunal_checkers::{Budget, Checker, NoCrash};
use tribunal_engine::set_expected_apart;
use tribunal_history::known::Signature;
use tribunal_history::{Finding, LogMatch, Nanos, NodeEvent, NodeId, NodeState, Record};

use super::crash_report::{CrashReport, is_common};
use super::{JudgedRun, Violation};
use crate::released::exit_text::{ExitText, has_reason, status_and_line};

/// Longest time between a line about a crash and the exit, in either order: a line may arrive after
/// the news of the exit.
const DYING_TIME: Nanos = Nanos::from_secs(2);

struct Exit<'a> {
    finding: Finding,
    node: NodeId,
    text: ExitText<'a>,
    /// Whether the times of the node's lines are known.
    has_log: bool,
    output: Output,
}

struct FatalLine<'a> {
    found: &'a LogMatch,
    time: Option<Nanos>,
    message: String,
    output: Output,
}

/// Lines that a node logged around a crash.
struct Output {
    times: RangeInclusive<Nanos>,
    has_lines: bool,
    report: CrashReport,
}

/// The unasked exits, then the fatal lines, as far as the claim forbids them.
pub(super) fn crashes(run: &JudgedRun<'_>) -> Vec<Violation> {
    let JudgedRun { trial, record, folder } = run;
    let mut exits: Vec<_> = record.node_events.iter().filter_map(|it| exit(it, record)).collect();
    let mut lines: Vec<_> = record.log_matches.iter().map(|it| fatal_line(it, run)).collect();
    if let Some(folder) = folder {
        folder.each_log_line(trial.plan.nodes, &mut |node, time, text| {
            let Some(time) = time else { return };
            for exit in exits.iter_mut().filter(|it| it.node == node) {
                exit.read(time, text);
            }
            for line in lines.iter_mut().filter(|it| it.found.node == node) {
                line.read(time, text);
            }
        });
    }
    let is_planted = !trial.plan.bugs.is_empty();
    let forbidden = |finding: Finding| {
        let (mut forbidden, _) =
            set_expected_apart(vec![finding], record, &trial.claim, is_planted);
        Some(run.violation(forbidden.pop()?))
    };
    let mut all = Vec::new();
    for exit in &exits {
        let Some(mut crash) = forbidden(exit.finding.clone()) else { continue };
        let own = lines.iter().filter(|line| exit.is_announced_by(line));
        match own.max_by_key(|line| line.time) {
            Some(line) => line.describe(&mut crash.signature),
            None => exit.describe(&mut crash.signature),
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
        text: ExitText::of(detail),
        has_log: false,
        output: Output::around(*time, *node, record),
    })
}

fn fatal_line<'a>(found: &'a LogMatch, run: &JudgedRun<'_>) -> FatalLine<'a> {
    let (time, next) = run.folder.map(|it| it.time_and_next_line(found)).unwrap_or_default();
    let text = found.text.trim();
    // Rust names the place of a panic in one line, and its reason in the next.
    let message =
        if text.ends_with(':') { format!("{text} {}", next.trim()) } else { text.to_owned() };
    let output = Output::around(time.unwrap_or_default(), found.node, run.record);
    FatalLine { found, time, message, output }
}

impl Output {
    /// Output of the process that the node had at this time.
    fn around(time: Nanos, node: NodeId, record: &Record) -> Output {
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
        Output { times: from..=to, has_lines: false, report: CrashReport::default() }
    }

    fn read(&mut self, text: &str) {
        self.has_lines = true;
        self.report.read(text);
    }
}

impl Exit<'_> {
    fn read(&mut self, time: Nanos, text: &str) {
        self.has_log = true;
        if self.output.times.contains(&time) {
            self.output.read(text);
        }
    }

    fn is_announced_by(&self, line: &FatalLine<'_>) -> bool {
        line.found.node == self.node && line.time.is_some_and(|it| self.output.times.contains(&it))
    }

    fn describe(&self, signature: &mut Signature) {
        let of_event = CrashReport::of(self.text.last_lines.lines());
        let report = if self.has_log { &self.output.report } else { &of_event };
        let last_words = status_and_line(&self.finding);
        // A line from long ago, or from before a segmentation fault, is about something else.
        let has_said_why = (self.output.has_lines || !self.has_log) && !self.text.is_sudden();
        let message = match report.headline() {
            Some(headline) => headline,
            None if has_said_why => last_words,
            None => self.text.status,
        };
        signature.needs_place =
            is_common(message) || report.headline().is_none() && !has_reason(message);
        signature.released_message = (message != last_words).then(|| last_words.to_owned());
        signature.message = Some(message.to_owned());
        signature.place = report.frame().map(str::to_owned);
    }
}

impl FatalLine<'_> {
    /// Reads from the fatal line to the first own frame after it.
    fn read(&mut self, time: Nanos, text: &str) {
        let is_own = Some(time) == self.time && self.found.text.starts_with(text.trim_end());
        let is_inside = self.output.has_lines && self.output.times.contains(&time);
        if (is_own || is_inside) && !self.output.report.is_complete() {
            self.output.read(text);
        }
    }

    fn describe(&self, signature: &mut Signature) {
        signature.needs_place = is_common(&self.message);
        signature.message = Some(self.message.clone());
        signature.place = self.output.report.frame().map(str::to_owned);
    }
}
