//! Logs of the nodes, cut to a bounded size.

use tribunal_history::anomalies::{FAILED_CHECK, FAILED_COMMAND};
use tribunal_history::known::unmarked_details;
use tribunal_history::{ExitText, LogExcerpt, LogMatch, NodeEvent, NodeState, Record, Trial};

use crate::text::{clean, counted, seconds, thousands};

/// Maximum number of log files in a report.
const FILES_MAX: usize = 24;
/// Maximum number of lines from one file.
const LINES_MAX: usize = 200;
/// Maximum length of a line, in characters.
const LINE_CHARS_MAX: usize = 500;
/// Maximum size of the excerpt from one file, in bytes.
const FILE_BYTES_MAX: usize = 128 << 10;
/// Maximum size of all excerpts together, in bytes.
const BYTES_MAX: usize = 1 << 20;
/// Maximum number of forbidden log lines, and of process exits.
const ROWS_MAX: usize = 20;
/// Maximum number of lines that the summary has of a crashed node: both outputs of two programs.
const LAST_LINES_MAX: usize = 26;
/// Maximum length of such a line, in characters. Clusters keep as many.
const LAST_LINE_CHARS_MAX: usize = 4_000;

/// Last lines of a log file.
pub(crate) struct LogView {
    pub(crate) node: String,
    pub(crate) file: String,
    pub(crate) size: String,
    pub(crate) text: String,
}

/// A forbidden log line, such as a panic.
pub(crate) struct MatchView {
    pub(crate) place: String,
    pub(crate) text: String,
}

/// Exit of a node's process.
pub(crate) struct ExitView {
    pub(crate) node: String,
    pub(crate) time: String,
    pub(crate) asked: bool,
    pub(crate) status: String,
}

/// Last lines of each log file. Omitted parts are listed in `cuts`.
pub(crate) fn logs(excerpts: &[LogExcerpt], cuts: &mut Vec<String>) -> Vec<LogView> {
    let mut room = BYTES_MAX;
    let mut views = Vec::new();
    for excerpt in excerpts.iter().take(FILES_MAX) {
        let text = tail(excerpt, room.min(FILE_BYTES_MAX));
        room -= text.len();
        views.push(LogView {
            node: excerpt.node.to_string(),
            file: clean(&excerpt.file, 200),
            size: format!(
                "{}, {}",
                counted(excerpt.lines, "line", "lines"),
                counted(excerpt.bytes, "byte", "bytes")
            ),
            text,
        });
    }
    let rest = excerpts.len().saturating_sub(FILES_MAX);
    if rest > 0 {
        cuts.push(format!("{} more log files", thousands(rest as u64)));
    }
    if room == 0 {
        cuts.push(format!("lines of logs beyond {} KiB in all", BYTES_MAX >> 10));
    }
    views
}

/// Last lines that fit into `most` bytes.
fn tail(excerpt: &LogExcerpt, most: usize) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut bytes = 0;
    for line in excerpt.tail.iter().rev().take(LINES_MAX) {
        let line = clean(line, LINE_CHARS_MAX);
        if bytes + line.len() + 1 > most {
            break;
        }
        bytes += line.len() + 1;
        lines.push(line);
    }
    lines.reverse();
    lines.join("\n")
}

/// Forbidden log lines. Omitted ones are listed in `cuts`.
pub(crate) fn matches(matches: &[LogMatch], cuts: &mut Vec<String>) -> Vec<MatchView> {
    note_cut(matches.len(), "forbidden log lines", cuts);
    let view = |it: &LogMatch| MatchView {
        place: format!("{} {}:{}", it.node, clean(&it.file, 120), it.line),
        text: clean(&it.text, LINE_CHARS_MAX),
    };
    matches.iter().take(ROWS_MAX).map(view).collect()
}

/// Exits of node processes, those that the harness did not cause first.
pub(crate) fn exits(trial: &Trial, cuts: &mut Vec<String>) -> Vec<ExitView> {
    note_cut(trial.exits.len(), "exits", cuts);
    let mut exits: Vec<_> = trial.exits.iter().collect();
    exits.sort_by_key(|exit| (exit.asked, exit.time, exit.node));
    exits
        .into_iter()
        .take(ROWS_MAX)
        .map(|exit| ExitView {
            node: exit.node.to_string(),
            time: seconds(exit.time),
            asked: exit.asked,
            status: clean(&exit.status, 120),
        })
        .collect()
}

/// Heading and last lines of the first node that crashed, of a failed check, or of a harness error
/// that quotes a program. A sentence has no room for them, and a traceback ends with its error.
pub(crate) fn last_lines(trial: &Trial, record: &Record) -> Vec<String> {
    let crash = record.node_events.iter().find_map(|event| match event {
        NodeEvent::State { node, state: NodeState::Down, asked: false, detail, .. } => {
            let lines = ExitText::of(detail).last_lines;
            (!lines.is_empty()).then(|| (format!("Last lines of {node}:"), lines))
        }
        _ => None,
    });
    let anomalies = [FAILED_CHECK, FAILED_COMMAND];
    let mut checks = trial.findings.iter().filter(|it| anomalies.contains(&&*it.anomaly));
    let check = checks.find(|it| !unmarked_details(it).is_empty());
    let output = check.map(|it| unmarked_details(it).join("\n"));
    let check =
        check.map(|it| format!("Last lines of {}:", clean(&it.checker, 60))).zip(output.as_deref());
    let error =
        || Some(("Its last lines:".to_owned(), trial.harness_error.as_ref()?.split_once('\n')?.1));
    let Some((heading, text)) = crash.or(check).or_else(error) else { return Vec::new() };
    let lines = text.lines().skip(text.lines().count().saturating_sub(LAST_LINES_MAX));
    let lines = lines.map(|line| format!("  {}", clean(line, LAST_LINE_CHARS_MAX)));
    std::iter::once(heading).chain(lines).collect()
}

fn note_cut(count: usize, what: &str, cuts: &mut Vec<String>) {
    let rest = count.saturating_sub(ROWS_MAX);
    if rest > 0 {
        cuts.push(format!("{} more {what}", thousands(rest as u64)));
    }
}
