//! Logs of the nodes: excerpts for the report, and lines that indicate a crash.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use tribunal_cluster::LineKind;
use tribunal_history::{FaultRecord, LogExcerpt, LogMatch, Nanos, NodeId};

use super::RunFolder;
use crate::Incident;

/// Lines per log in the report.
const TAIL_LINES: usize = 200;
/// Lines per log on the timeline of the report.
const TIMED_LINES_MAX: usize = 1_000;
/// Number of nodes whose logs are on the timeline.
const TIMED_NODES_MAX: u16 = 15;
/// Limit of characters per line.
const LINE_CHARS_MAX: usize = 500;
/// Limit of reported matches per file.
const MATCHES_MAX: usize = 20;
/// Limit of bytes read per log.
const LOG_BYTES_MAX: u64 = 64 << 20;
/// Texts that a healthy node never logs.
const FATAL_TEXTS: &[&str] = &["panicked at", "fatal:", "FATAL", "assertion failed", "SIGSEGV"];

/// File names of a node's logs.
const LOGS: &[&str] = &["stderr.log", "stdout.log"];

impl RunFolder {
    /// Gives each line of the nodes' logs, file by file, with its time if that is recorded.
    #[doc(hidden)]
    pub fn each_log_line(&self, nodes: u16, take: &mut dyn FnMut(NodeId, Option<Nanos>, &str)) {
        for (node, file) in logs(nodes) {
            self.each_line_of(&file, &mut |line, time| take(node, time, line));
        }
    }

    /// Paths of a node's logs in the folder, standard error first.
    #[doc(hidden)]
    pub fn log_files(node: NodeId) -> impl Iterator<Item = String> {
        LOGS.iter().map(move |log| format!("nodes/{node}/{log}"))
    }

    /// Gives each line of one log, with its time if that is recorded.
    #[doc(hidden)]
    pub fn each_line_of(&self, file: &str, take: &mut dyn FnMut(&str, Option<Nanos>)) {
        each_timed_line(&self.path().join(file), take);
    }

    /// Texts that indicate a crash in the logs of this run's nodes.
    pub(crate) fn fatal_texts(&self) -> Vec<String> {
        let named = self.trial().ok().and_then(|trial| trial.fatal_texts);
        named.unwrap_or_else(|| {
            FATAL_TEXTS.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>()
        })
    }

    /// Time at which a fatal line arrived, and the line after it.
    #[doc(hidden)]
    pub fn time_and_next_line(&self, found: &LogMatch) -> (Option<Nanos>, String) {
        let (mut number, mut result) = (0, (None, String::new()));
        each_timed_line(&self.path().join(&found.file), &mut |line, time| {
            number += 1;
            if number == found.line {
                result.0 = time;
            } else if number == found.line + 1 {
                result.1 = cut(line);
            }
        });
        result
    }

    /// Whether a log may have more fatal lines than [`log_matches`] returns.
    #[doc(hidden)]
    pub fn has_unread_fatal_lines(&self, texts: Option<&[String]>) -> bool {
        let all = log_matches(self, texts);
        all.chunk_by(|a, b| a.file == b.file).any(|of_log| of_log.len() >= MATCHES_MAX)
    }

    /// As [`log_matches`], without the lines that a node logged while its disk reported errors,
    /// at any time after its files were damaged, or between a wipe and its return to service.
    pub fn fatal_lines(&self, texts: Option<&[String]>, faults: &[FaultRecord]) -> Vec<LogMatch> {
        let disturbances = self.stored_disturbances().unwrap_or_default();
        let mut lines = log_matches(self, texts);
        lines.retain(|found| {
            let excuses = disturbances.of_disk_faults(faults, found.node);
            // Spares a pass over the log.
            if excuses.is_empty() {
                return true;
            }
            let incident = Incident::fatal_line(found.node, self.time_and_next_line(found).0);
            !excuses.iter().any(|excuse| excuse.explains(&incident))
        });
        lines
    }
}

/// Last lines of every node's logs. Omits empty and missing files.
pub fn log_excerpts(folder: &RunFolder, nodes: u16) -> Vec<LogExcerpt> {
    let mut excerpts = Vec::new();
    for (node, file) in logs(nodes) {
        let path = folder.path().join(&file);
        let mut excerpt = LogExcerpt { node, file, lines: 0, bytes: 0, tail: Vec::new() };
        let mut tail = VecDeque::new();
        each_line(&path, |line, bytes| {
            excerpt.lines += 1;
            excerpt.bytes += bytes;
            if tail.len() == TAIL_LINES {
                tail.pop_front();
            }
            tail.push_back(cut(line));
        });
        excerpt.tail = tail.into();
        if excerpt.lines > 0 {
            excerpts.push(excerpt);
        }
    }
    excerpts
}

/// Lines that indicate a crash of a node: those that contain one of `texts`, or a panic or fatal
/// error if `texts` is `None`. The heading of a Python traceback is followed by its last line.
/// Leaves out the line of a crash that a fault has asked for, and the heading of that line.
pub fn log_matches(folder: &RunFolder, texts: Option<&[String]>) -> Vec<LogMatch> {
    let is_fatal = |line: &str| match texts {
        Some(texts) => texts.iter().any(|text| line.contains(text.as_str())),
        None => FATAL_TEXTS.iter().any(|text| line.contains(text)),
    };
    let nodes = std::fs::read_dir(folder.path().join("nodes")).map_or(0, |dir| dir.count());
    let mut matches: Vec<LogMatch> = Vec::new();
    for (node, file) in logs(nodes as u16) {
        let path = folder.path().join(&file);
        let (mut number, mut found) = (0, 0);
        let (mut is_in_traceback, mut is_in_panic) = (false, false);
        each_line(&path, |line, _| {
            number += 1;
            let follows_panic = std::mem::take(&mut is_in_panic);
            if LineKind::of(line.as_bytes()) == LineKind::ExpectedCrash {
                if std::mem::take(&mut is_in_traceback) || follows_panic {
                    matches.pop();
                    found -= 1;
                }
                return;
            }
            // The frames are indented, and the error after them is not.
            if line.starts_with(|first: char| !first.is_whitespace())
                && std::mem::take(&mut is_in_traceback)
                && let Some(heading) = matches.last_mut().filter(|it| it.line + 1 < number)
            {
                heading.text = cut(&format!("{} … {line}", heading.text));
            }
            if found < MATCHES_MAX && is_fatal(line) {
                found += 1;
                is_in_traceback = line.ends_with("(most recent call last):");
                // Rust prints the message on the next line.
                is_in_panic = line.contains(" panicked at ") && line.ends_with(':');
                let file = file.clone();
                matches.push(LogMatch { node, file, line: number, text: cut(line) });
            }
        });
    }
    matches
}

/// Lines of the nodes' logs with the times at which they arrived: of each log the
/// 1,000 lines nearest to `around`. Omits logs without recorded times.
pub fn timed_log_lines(
    folder: &RunFolder,
    nodes: u16,
    around: Nanos,
) -> Vec<(Nanos, NodeId, String)> {
    let mut all = Vec::new();
    for (node, file) in logs(nodes.min(TIMED_NODES_MAX)) {
        let (mut kept, mut later) = (VecDeque::new(), 0);
        each_timed_line(&folder.path().join(file), &mut |line, time| {
            let Some(time) = time.filter(|_| !line.trim_end().is_empty()) else { return };
            later += usize::from(time > around);
            if kept.len() == TIMED_LINES_MAX {
                if later > TIMED_LINES_MAX / 2 {
                    return;
                }
                kept.pop_front();
            }
            kept.push_back((time, node, cut(line)));
        });
        all.extend(kept);
    }
    all
}

fn logs(nodes: u16) -> impl Iterator<Item = (NodeId, String)> {
    NodeId::all(nodes).flat_map(|node| RunFolder::log_files(node).map(move |file| (node, file)))
}

/// Gives each line of a log with the time at which it arrived, if that is recorded.
fn each_timed_line(path: &Path, take: &mut dyn FnMut(&str, Option<Nanos>)) {
    let mut times: Vec<(u64, Nanos)> = Vec::new();
    each_line(&path.with_extension("times"), |line, _| {
        let Some((position, time)) = line.split_once(' ') else { return };
        times.extend(position.parse().ok().zip(time.parse().ok().map(Nanos)));
    });
    let mut position = 0;
    each_line(path, |line, bytes| {
        take(line, times[..times.partition_point(|it| it.0 <= position)].last().map(|it| it.1));
        position += bytes;
    });
}

fn each_line(path: &Path, mut take: impl FnMut(&str, u64)) {
    let Ok(file) = File::open(path) else { return };
    let mut reader = BufReader::new(std::io::Read::take(file, LOG_BYTES_MAX));
    let mut line = Vec::new();
    while reader.read_until(b'\n', &mut line).is_ok_and(|read| read > 0) {
        take(String::from_utf8_lossy(&line).trim_end_matches(['\n', '\r']), line.len() as u64);
        line.clear();
    }
}

fn cut(line: &str) -> String {
    line.trim_end().chars().take(LINE_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expected_crashes_and_their_headings_hide_no_other() {
        let store = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let node = folder.path().join("nodes/n1");
        std::fs::create_dir_all(&node).unwrap();
        let mark = " [tribunal: a fault asked for this]";
        let expected = format!(
            "panic: a{mark}\nthread 'main' panicked at a.rs:1:1:\na{mark}\n\
             Traceback (most recent call last):\n  File a\nError: a{mark}\n"
        );
        let log = format!("{}panic: nil\n{expected}", expected.repeat(MATCHES_MAX));
        std::fs::write(node.join("stderr.log"), log).unwrap();
        let found = log_matches(&folder, Some(&["panic".into(), "Traceback".into()]));
        assert_eq!(found.iter().map(|it| &it.text).collect::<Vec<_>>(), ["panic: nil"]);
    }

    #[test]
    fn the_heading_of_a_traceback_gets_its_error() {
        let store = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let node = folder.path().join("nodes/n1");
        std::fs::create_dir_all(&node).unwrap();
        let log = "Traceback (most recent call last):\n  File a\n    b[7]\nKeyError: 7\nready\n";
        std::fs::write(node.join("stderr.log"), log).unwrap();
        let found = log_matches(&folder, Some(&["Traceback".into()]));
        assert_eq!(found[0].text, "Traceback (most recent call last): … KeyError: 7");
    }

    #[test]
    fn log_lines_around_a_time_have_their_arrival_times() {
        let store = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        let node = folder.path().join("nodes/n1");
        std::fs::create_dir_all(&node).unwrap();
        let log: String = (0..5_000).map(|number| format!("{number:04}\n")).collect();
        // Two lines arrive together.
        let times = (0..2_500).map(|pair| format!("{} {}\n", pair * 10, pair * 2));
        std::fs::write(node.join("stderr.log"), &log).unwrap();
        std::fs::write(node.join("stderr.times"), times.collect::<String>() + "damaged").unwrap();
        std::fs::write(node.join("stdout.log"), "no times\n").unwrap();
        let lines = timed_log_lines(&folder, 1, Nanos(2_000));
        assert_eq!(lines.len(), TIMED_LINES_MAX);
        assert_eq!(lines[0], (Nanos(1_502), NodeId(1), "1502".to_owned()));
        assert_eq!(lines[999], (Nanos(2_500), NodeId(1), "2501".to_owned()));
        assert_eq!(timed_log_lines(&folder, 1, Nanos::MAX)[999].2, "4999");
    }
}
