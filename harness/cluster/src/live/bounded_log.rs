//! Log file with a maximum size.
//!
//! A log that grows too long loses its middle. The beginning says how the node started and the end
//! why it stopped, and lines between them that decide the verdict stay too.

use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::Instant;
use tribunal_history::{Action, NodeId};

use super::LineKind;
use super::expected_crash::ExpectedCrash;
use crate::ClusterError;
use crate::ledger::file_error;
use crate::observations::Observations;

/// Shortest time between two lines of [`ArrivalTimes`].
const TIMES_INTERVAL: Duration = Duration::from_millis(1);
/// Maximum number of lines of [`ArrivalTimes`]. A full log with lines of 32 bytes has as many.
const TIMES_MAX: usize = 1 << 19;

/// Beginning of the line that stands for the middle of a log.
pub const LOG_CUT_NOTICE: &str = "[tribunal: the log is cut here:";

/// Maximum number of lines that stay of the middle.
const KEPT_LINES_MAX: usize = 100;
/// Maximum number of bytes that stay on each side of the text for which a line is kept.
const CONTEXT_BYTES_MAX: usize = 400;

/// A log file: its beginning, the kept lines of its middle, a notice, and its end. The last three
/// exist only after a cut.
pub(super) struct BoundedLog {
    file: File,
    bytes_max: usize,
    /// Number of bytes that the file has.
    length: usize,
    /// Texts whose lines stay when the middle is removed.
    pub(super) kept_texts: Vec<String>,
    /// The node, and the receiver of its lines.
    pub(super) listener: Option<(NodeId, Observations)>,
    pub(super) expected: Option<ExpectedCrash>,
    cut: Option<Cut>,
    times: Option<ArrivalTimes>,
}

/// Place where the middle of a log is missing.
struct Cut {
    /// Position of the notice in the file.
    notice: Range<usize>,
    kept_lines: usize,
    removed_bytes: u64,
}

/// File that says when the parts of a log arrived. Each line has a position in the log, in bytes,
/// and the nanoseconds since the run began. Nodes write no times that the run could rely on.
struct ArrivalTimes {
    path: PathBuf,
    file: File,
    origin: Instant,
    last: Option<Duration>,
    lines: usize,
}

impl ArrivalTimes {
    fn add(&mut self, position: usize) {
        let now = self.origin.elapsed();
        if self.lines < TIMES_MAX && self.last.is_none_or(|last| now >= last + TIMES_INTERVAL) {
            (self.last, self.lines) = (Some(now), self.lines + 1);
            let _ = self.file.write_all(format!("{position} {}\n", now.as_nanos()).as_bytes());
        }
    }

    /// Writes the file again after `removed` was replaced in the log. `moved` has the old and the
    /// new position of each part of the replacement, and of the log's end.
    fn follow(&mut self, removed: Range<usize>, moved: &[(usize, usize)]) -> io::Result<()> {
        let text = std::fs::read_to_string(&self.path)?;
        let old: Vec<(usize, &str)> = text
            .lines()
            .filter_map(|line| line.split_once(' '))
            .filter_map(|(position, time)| Some((position.parse().ok()?, time)))
            .collect();
        let up_to = |position: usize| old.partition_point(|it| it.0 <= position);
        let mut new: Vec<_> = old.iter().copied().filter(|it| it.0 < removed.start).collect();
        new.extend(
            moved.iter().filter_map(|(from, to)| Some((*to, old[..up_to(*from)].last()?.1))),
        );
        let end = moved.last().map_or(removed.start, |(_, to)| *to);
        new.extend(old[up_to(removed.end)..].iter().map(|it| (it.0 - removed.end + end, it.1)));
        self.lines = new.len();
        let lines: Vec<_> =
            new.iter().map(|(position, time)| format!("{position} {time}\n")).collect();
        self.file = File::create(&self.path)?;
        self.file.write_all(lines.concat().as_bytes())
    }
}

impl BoundedLog {
    /// Creates the file, or truncates an existing one.
    pub(super) fn create(path: &Path, bytes_max: usize) -> Result<BoundedLog, ClusterError> {
        let file = OpenOptions::new().create(true).read(true).write(true).truncate(true).open(path);
        let file = file.map_err(file_error("create", path))?;
        Ok(BoundedLog {
            file,
            bytes_max,
            length: 0,
            kept_texts: Vec::new(),
            listener: None,
            expected: None,
            cut: None,
            times: None,
        })
    }

    /// Records in the file `path` when the output arrives, counted from `origin`.
    pub(super) fn record_times(
        &mut self,
        path: PathBuf,
        origin: Instant,
    ) -> Result<(), ClusterError> {
        let file = File::create(&path).map_err(file_error("create", &path))?;
        self.times = Some(ArrivalTimes { path, file, origin, last: None, lines: 0 });
        Ok(())
    }

    /// Number of bytes that cuts have removed.
    pub(super) fn removed_bytes(&self) -> u64 {
        self.cut.as_ref().map_or(0, |cut| cut.removed_bytes)
    }

    /// Appends `bytes`. Ignores errors, because a full disk then loses only log lines.
    pub(super) fn append(&mut self, bytes: &[u8]) {
        if let Some((node, to)) = &self.listener {
            let lines = bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
            lines.for_each(|line| to.add(*node, Action::Prints, line, None));
        }
        let mut stored = Vec::with_capacity(bytes.len());
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            let kind = self.expected.as_ref().map_or(LineKind::Ordinary, |it| it.note_line(line));
            kind.store(line, &mut stored);
        }
        for part in stored.chunks(self.bytes_max / 4) {
            if self.length + part.len() > self.bytes_max && self.remove_middle().is_err() {
                return;
            }
            if let Some(times) = &mut self.times {
                times.add(self.length);
            }
            if self.file.write_all_at(part, self.length as u64).is_ok() {
                self.length += part.len();
            }
        }
    }

    /// Removes all but the first and the last quarter of a full log. The file is complete after
    /// each cut, so the log of a killed controller has its end too.
    fn remove_middle(&mut self) -> io::Result<()> {
        let mut all = vec![0; self.length];
        self.file.read_exact_at(&mut all, 0)?;
        let quarter = self.bytes_max / 4;
        let first = || line_start(&all, quarter);
        let notice = self.cut.as_ref().map_or_else(|| first()..first(), |cut| cut.notice.clone());
        let middle = notice.end..line_start(&all, all.len() - quarter).max(notice.end);
        let kept_before = self.cut.as_ref().map_or(0, |cut| cut.kept_lines);
        let kept = self.kept_lines(&all, &middle, KEPT_LINES_MAX - kept_before);

        let (mut new, mut moved) = (Vec::new(), Vec::new());
        if !all[..notice.start].ends_with(b"\n") {
            new.push(b'\n');
        }
        for line in &kept {
            moved.push((line.start, notice.start + new.len()));
            new.extend_from_slice(&all[line.clone()]);
            new.push(b'\n');
        }
        let removed_bytes = self.removed_bytes() + middle.len() as u64;
        let notice_start = notice.start + new.len();
        let text = format!(
            "{LOG_CUT_NOTICE} of {removed_bytes} bytes, only lines that make the \
             run invalid are kept, above this one]\n"
        );
        new.extend_from_slice(text.as_bytes());
        let notice_end = notice.start + new.len();
        moved.push((middle.end, notice_end));
        new.extend_from_slice(&all[middle.end..]);

        self.file.write_all_at(&new, notice.start as u64)?;
        self.length = notice.start + new.len();
        let kept_lines = kept_before + kept.len();
        self.cut = Some(Cut { notice: notice_start..notice_end, kept_lines, removed_bytes });
        if let Some(times) = &mut self.times {
            let _ = times.follow(notice.start..middle.end, &moved);
        }
        self.file.set_len(self.length as u64)
    }

    /// The first `count` lines with a kept text that lies in `middle`, at least partly.
    fn kept_lines(&self, all: &[u8], middle: &Range<usize>, count: usize) -> Vec<Range<usize>> {
        let mut found = Vec::new();
        for text in self.kept_texts.iter().map(String::as_bytes).filter(|it| !it.is_empty()) {
            // A very long line is cut inside, perhaps inside the text.
            let mut from = middle.start.saturating_sub(text.len() - 1);
            let to = all.len().min(middle.end + text.len() - 1);
            let most = found.len() + count;
            while found.len() < most {
                let Some(at) = all.get(from..to).and_then(|rest| find(rest, text)) else { break };
                let line = line_around(all, from + at..from + at + text.len());
                let end = find(&all[line.end..], b"\n").map_or(all.len(), |it| line.end + it);
                if LineKind::of(&all[..end]) == LineKind::ExpectedCrash {
                    from = end;
                } else {
                    from = line.end;
                    found.push(line);
                }
            }
        }
        found.sort_by_key(|line| line.start);
        found.dedup();
        found.truncate(count);
        found
    }
}

/// Position of the first `text`, which is not empty, in `bytes`.
fn find(bytes: &[u8], text: &[u8]) -> Option<usize> {
    let mut rest = bytes;
    // `skip_until` compares many bytes at a time.
    while rest.skip_until(text[0]).is_ok_and(|skipped| skipped > 0) {
        let at = bytes.len() - rest.len() - 1;
        if bytes[at..].starts_with(text) {
            return Some(at);
        }
    }
    None
}

/// Start of the line that contains `position`; `position` itself in a very long line.
fn line_start(all: &[u8], position: usize) -> usize {
    let before = &all[position.saturating_sub(CONTEXT_BYTES_MAX)..position];
    position - before.iter().rev().position(|byte| *byte == b'\n').unwrap_or(0)
}

/// Line that contains `text`, without its line break; of a very long line, the part near `text`.
fn line_around(all: &[u8], text: Range<usize>) -> Range<usize> {
    let in_line = |byte: &&u8| **byte != b'\n';
    let before = all[..text.start].iter().rev().take(CONTEXT_BYTES_MAX).take_while(in_line).count();
    let after = all[text.end..].iter().take(CONTEXT_BYTES_MAX).take_while(in_line).count();
    text.start - before..text.end + after
}

#[cfg(test)]
mod tests {
    use super::*;

    const BYTES_MAX: usize = 8_000;

    /// Content of a log that keeps lines with `PANIC`, after it has received these parts.
    fn stored(parts: impl Iterator<Item = String>) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let mut log = BoundedLog::create(&path, BYTES_MAX).unwrap();
        log.kept_texts = vec!["PANIC".into()];
        log.expected = Some(ExpectedCrash::new(vec!["point".into()]));
        parts.for_each(|part| log.append(part.as_bytes()));
        std::fs::read_to_string(&path).unwrap()
    }

    #[test]
    fn expected_crashes_do_not_push_another_out_of_a_cut_log() {
        let line = |at| format!("PANIC {at}{}\n", if at == 500 { "" } else { " point" });
        assert!(stored((0..1_000).map(line)).contains("PANIC 500\n"));
    }

    #[test]
    fn a_line_that_quotes_an_expected_crash_is_not_expected() {
        let expected = stored(["PANIC point\n".into()].into_iter());
        let quote = stored([expected.replace("point", "nil")].into_iter());
        let kinds = [expected, quote].map(|it| LineKind::of(it.as_bytes()));
        assert_eq!(kinds, [LineKind::ExpectedCrash, LineKind::Ordinary]);
    }

    #[test]
    fn a_cut_log_keeps_beginning_fatal_lines_and_end() {
        for fatal in (0..3_000).step_by(37) {
            let line =
                |number| format!("{} {number}\n", if number == fatal { "PANIC" } else { "a" });
            let text = stored((0..3_000).map(line));
            assert!(text.len() <= BYTES_MAX, "{}", text.len());
            assert!(text.starts_with(&line(0)) && text.ends_with(&line(2_999)));
            assert_eq!(text.matches(&line(fatal)).count(), 1, "{fatal}");
            assert_eq!(text.matches("the log is cut here").count(), 1);
        }
    }

    #[test]
    fn a_fatal_text_survives_a_cut_inside_it() {
        for before in (1_990..2_005).chain(5_990..6_005).chain(9_000..9_005) {
            let line = format!("{}PANIC{}", "x".repeat(before), "x".repeat(20_000));
            assert!(stored([line].into_iter()).contains("PANIC"), "{before}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn lines_of_a_cut_log_keep_their_times() {
        let folder = tempfile::tempdir().unwrap();
        let (path, times) = (folder.path().join("log"), folder.path().join("times"));
        let mut log = BoundedLog::create(&path, BYTES_MAX).unwrap();
        log.kept_texts = vec!["1500 ".into()];
        log.record_times(times.clone(), Instant::now()).unwrap();
        for millis in 0..3_000 {
            log.append(format!("{millis} ms\n").as_bytes());
            tokio::time::advance(TIMES_INTERVAL).await;
        }
        let [text, times] = [path, times].map(|it| std::fs::read_to_string(it).unwrap());
        assert_eq!(times.lines().count(), text.lines().count() - 1, "all but the notice");
        for (position, nanos) in times.lines().filter_map(|line| line.split_once(' ')) {
            let millis = nanos.parse::<u64>().unwrap() / 1_000_000;
            assert!(
                text[position.parse::<usize>().unwrap()..].starts_with(&format!("{millis} ms"))
            );
        }
    }
}
