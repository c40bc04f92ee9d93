//! The checker `no-crash`: reports unexpected exits of nodes and fatal lines in their logs.

use tribunal_history::anomalies::{FATAL_LOG_LINE, UNASKED_EXIT};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Cost, ExitText, Finding, NodeEvent, NodeState, Record, Verdict};

use crate::{Budget, Checker};

/// Maximum number of events in the details.
const LISTED_MAX: usize = 20;

/// Maximum length of a log line in a finding, in characters.
const TEXT_MAX: usize = 120;

/// Checker for unexpected exits of nodes and fatal lines in their logs.
///
/// A node that the nemesis kills is expected to exit. A node that panics, exits or aborts by itself
/// is not. O(events + fatal lines).
#[derive(Clone, Copy, Debug, Default)]
pub struct NoCrash;

impl Checker for NoCrash {
    fn name(&self) -> &'static str {
        NO_CRASH
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![UNASKED_EXIT, FATAL_LOG_LINE]
    }

    fn check(&self, record: &Record, _budget: &Budget<'_>) -> Vec<Finding> {
        let mut first = None;
        let mut lines = Vec::new();
        for event in &record.node_events {
            let NodeEvent::State { time, node, state: NodeState::Down, asked: false, detail } =
                event
            else {
                continue;
            };
            first.get_or_insert((*node, Some(*time), UNASKED_EXIT));
            let seconds = time.as_millis() / 1_000;
            let millis = time.as_millis() % 1_000;
            let detail = match detail.as_str() {
                "" => String::new(),
                detail => format!(": {}", exit_text(detail)),
            };
            lines.push(format!("{node} exited at {seconds}.{millis:03} s unexpectedly{detail}"));
        }
        for found in &record.log_matches {
            first.get_or_insert((found.node, None, FATAL_LOG_LINE));
            let text = shorten(&found.text);
            lines.push(format!("{} logged in {}:{}: {text}", found.node, found.file, found.line));
        }
        vec![finding(self.name(), first, lines)]
    }
}

/// Node, time and anomaly class of the first violation.
type First = (tribunal_history::NodeId, Option<tribunal_history::Nanos>, &'static str);

fn finding(checker: &str, first: Option<First>, mut lines: Vec<String>) -> Finding {
    let count = lines.len();
    let summary = match lines.first() {
        None => "no node exited unexpectedly, and no log contains a fatal line".to_owned(),
        Some(line) if count == 1 => line.clone(),
        Some(line) => format!("{line}, and {} more", count - 1),
    };
    lines.truncate(LISTED_MAX);
    if count > LISTED_MAX {
        lines.push(format!("and {} more", count - LISTED_MAX));
    }
    let (subject, at, anomaly) = match first {
        None => (String::new(), None, ""),
        Some((node, at, anomaly)) => (node.to_string(), at, anomaly),
    };
    Finding {
        checker: checker.to_owned(),
        verdict: if count == 0 { Verdict::Valid } else { Verdict::Invalid },
        anomaly: anomaly.to_owned(),
        subject,
        summary,
        details: if count > 1 { lines } else { Vec::new() },
        at,
        misfit: None,
        witness: None,
        cost: Cost::default(),
    }
}

/// Status of an exit, and the line that most likely names the error: the last one that is neither
/// an indented frame nor a runtime's closing note.
fn exit_text(detail: &str) -> String {
    let ExitText { status, last_lines } = ExitText::of(detail);
    let is_error = |line: &&str| {
        let skipped = [" ", "\t", "}", "note: ", "stack backtrace:", "Node.js v"];
        !line.is_empty() && !skipped.iter().any(|start| line.starts_with(start))
    };
    match last_lines.lines().rfind(is_error) {
        Some(error) => format!("{}: {}", shorten(status), shorten(error)),
        None => shorten(status),
    }
}

/// Beginning of `text`, on one line.
fn shorten(text: &str) -> String {
    let mut line: String = text.trim().chars().take(TEXT_MAX).map(printable).collect();
    if text.trim().chars().count() > TEXT_MAX {
        line.push('…');
    }
    line
}

fn printable(character: char) -> char {
    if character.is_control() { ' ' } else { character }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tribunal_history::{LogMatch, Nanos, NodeId};

    fn down(millis: u64, node: u16, asked: bool) -> NodeEvent {
        NodeEvent::State {
            time: Nanos::from_millis(millis),
            node: NodeId(node),
            state: NodeState::Down,
            asked,
            detail: "exit status: 101".to_owned(),
        }
    }

    fn judge(record: &Record) -> Finding {
        NoCrash.check(record, &Budget::DEFAULT).remove(0)
    }

    #[test]
    fn the_exit_of_a_killed_node_is_valid() {
        let record = Record { node_events: vec![down(900, 1, true)], ..Record::default() };
        assert_eq!(judge(&record).verdict, Verdict::Valid);
    }

    #[test]
    fn an_unexpected_exit_names_node_time_and_status() {
        let record = Record {
            node_events: vec![down(100, 1, true), down(31_204, 3, false)],
            ..Record::default()
        };
        let finding = judge(&record);
        assert_eq!(finding.verdict, Verdict::Invalid);
        assert_eq!((finding.subject.as_str(), finding.at), ("n3", Some(Nanos(31_204_000_000))));
        assert_eq!(finding.summary, "n3 exited at 31.204 s unexpectedly: exit status: 101");
    }

    #[test]
    fn log_lines_are_listed_and_the_list_is_cut() {
        let line = |line| LogMatch {
            node: NodeId(2),
            file: "nodes/n2/stderr".to_owned(),
            line,
            text: "thread 'main' panicked\u{1b}[31m".to_owned(),
        };
        let record = Record { log_matches: (1..=30).map(line).collect(), ..Record::default() };
        let finding = judge(&record);
        assert_eq!(finding.anomaly, "fatal log line");
        assert_eq!(
            finding.summary,
            "n2 logged in nodes/n2/stderr:1: thread 'main' panicked [31m, and 29 more"
        );
        assert_eq!(finding.details.len(), LISTED_MAX + 1);
        assert_eq!(finding.details[LISTED_MAX], "and 10 more");
    }
}
