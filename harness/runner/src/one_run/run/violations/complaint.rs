//! Finds the lines in which a node says why it crashed or did not start.
//!
//! They are seldom its last ones: a backtrace follows a panic, and the usage follows a wrong flag.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use tribunal_engine::RunFolder;
use tribunal_history::{
    Check, ExitText, GateKind, Nanos, NodeEvent, NodeId, NodeState, Phase, Record,
};
use tribunal_reports::clean;

use super::JudgedRun;
use super::crash_report::CrashReport;
use super::crashes::{around, fatal_message};
use crate::released::exit_text::{is_sudden, without_readiness};

/// Number of the last lines of a stream that are searched.
const SEARCHED_MAX: usize = 2_000;
/// Largest number of lines in a complaint.
const LINES_MAX: usize = 5;
/// Largest length of one, in characters.
const LINE_CHARS_MAX: usize = 400;
/// Longest time from an error of a running node to its last line. It has survived an earlier one.
const ERROR_AGE_MAX: Nanos = Nanos::from_millis(100);
/// Words by which loggers mark their levels: those that end a program, errors, and the others.
const LEVELS: [(&str, Option<Sign>); 3] = [
    ("fatal panic ftl crit critical emerg", Some(Sign::Fatal)),
    ("error err severe", Some(Sign::Error)),
    ("info inf debug notice warn warning wrn", None),
];
/// Parts of the lines in which Redis says why it aborts.
const FATAL_PHRASES: [&str; 2] = ["' is not true", "guru meditation"];
/// Parts of the complaints of programs that have no such levels.
const PHRASES: [&str; 22] = [
    "not defined",
    "not found",
    "no such",
    "unknown",
    "unrecognized",
    "invalid",
    "illegal",
    "bad ",
    "cannot",
    "can't",
    "could not",
    "couldn't",
    "not permitted",
    "corrupt",
    "mismatch",
    "double free",
    "giving up",
    "unable",
    "failed",
    "denied",
    "must ",
    "already in use",
];

/// Certainty that a line says why its program ended. The most certain comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    Phrase,
    Error,
    Fatal,
    CrashReport,
}

/// Process whose output is searched.
struct Subject {
    node: NodeId,
    times: RangeInclusive<Nanos>,
    was_ready: bool,
    /// Whether a signal ended it, so that it could not log a reason.
    is_sudden: bool,
}

/// Row with the complaint of the first node that crashed, logged a fatal line, or never got ready.
pub(crate) fn complaint(run: &JudgedRun<'_>) -> Option<Check> {
    let row = |file, text| Check { remedy: file, ..GateKind::Complaint.row(text) };
    let Some(subject) = first_exit(run.record).or_else(|| never_ready(run)) else {
        let found = run.record.log_matches.first()?;
        return Some(row(found.file.clone(), readable(&fatal_message(found, run))));
    };
    let folder = run.folder?;
    let files = RunFolder::log_files(subject.node);
    let streams: Vec<_> =
        files.map(|file| (lines_of(folder, &file, &subject.times), file)).collect();
    let ended = streams.iter().filter_map(|it| Some(it.0.last()?.0)).max()?;
    let found = streams.into_iter().filter_map(|(lines, file)| {
        let (sign, lines) = search(&subject, &lines, ended)?;
        Some((sign, file, lines))
    });
    // Of equal streams, standard error comes first.
    let (_, file, lines) = found.min_by_key(|it| std::cmp::Reverse(it.0))?;
    Some(row(file, lines.join("\n")))
}

fn first_exit(record: &Record) -> Option<Subject> {
    record.node_events.iter().enumerate().find_map(|(position, event)| {
        let NodeEvent::State { time, node, state: NodeState::Down, asked: false, detail } = event
        else {
            return None;
        };
        let mut earlier = states_of(&record.node_events[..position], *node);
        let last = earlier.rfind(|it| it.0 != NodeState::Starting);
        let near = around(*time, *node, record);
        let (was_ready, from) = match last {
            None => (false, Nanos::ZERO),
            Some((NodeState::Down, since)) => (false, since),
            Some(_) => (true, *near.start()),
        };
        let is_sudden = is_sudden(without_readiness(ExitText::of(detail).status));
        Some(Subject { node: *node, times: from..=*near.end(), was_ready, is_sudden })
    })
}

fn never_ready(JudgedRun { trial, record, .. }: &JudgedRun<'_>) -> Option<Subject> {
    let has_load = trial.phases.iter().any(|it| it.phase == Phase::Load);
    let has_run = |node| states_of(&record.node_events, node).any(|it| it.0 == NodeState::Running);
    let node = NodeId::all(trial.plan.nodes).find(|node| !has_run(*node))?;
    let times = Nanos::ZERO..=Nanos::MAX;
    let subject = Subject { node, times, was_ready: false, is_sudden: false };
    (trial.harness_error.is_some() && !has_load).then_some(subject)
}

fn states_of(
    events: &[NodeEvent],
    wanted: NodeId,
) -> impl DoubleEndedIterator<Item = (NodeState, Nanos)> {
    events.iter().filter_map(move |event| match event {
        NodeEvent::State { node, state, time, .. } if *node == wanted => Some((*state, *time)),
        _ => None,
    })
}

fn lines_of(folder: &RunFolder, file: &str, times: &RangeInclusive<Nanos>) -> Vec<(Nanos, String)> {
    let mut lines = VecDeque::new();
    folder.each_line_of(file, &mut |line, time| {
        if let Some(time) = time.filter(|it| times.contains(it) && !line.trim().is_empty()) {
            if lines.len() == SEARCHED_MAX {
                lines.pop_front();
            }
            lines.push_back((time, without_colours(line)));
        }
    });
    lines.into()
}

fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let first = parts.next();
    let rest = parts.map(|part| {
        let text = part.trim_start_matches(|it: char| it.is_ascii_digit() || it == ';');
        text.strip_prefix('m').unwrap_or(part)
    });
    first.into_iter().chain(rest).collect()
}

/// The complaint in one stream, and the lines after it if the stream ends with them. `ended` is the
/// time of the last line of both streams.
fn search(
    subject: &Subject,
    lines: &[(Nanos, String)],
    ended: Nanos,
) -> Option<(Sign, Vec<String>)> {
    let count = lines.len();
    let end = count.saturating_sub(LINES_MAX);
    let with = |wanted| (0..count).filter(move |at| sign_of(&lines[*at].1) == Some(wanted));
    let is_recent = |at: &usize| !subject.was_ready || ended.since(lines[*at].0) <= ERROR_AGE_MAX;
    // A program that complains again much later has handled the exception.
    let is_late = |at: &usize| *at > 0 && lines[*at].0.since(lines[at - 1].0) > ERROR_AGE_MAX;
    let since = (0..count).rfind(|at| is_late(at) && sign_of(&lines[*at].1).is_some()).unwrap_or(0);
    let report = CrashReport::of(lines[since..].iter().map(|it| it.1.as_str()));
    if let Some(message) = report.message() {
        let place = report.place().filter(|it| !it.contains("<unknown>"));
        let place = place.map(|it| format!(" (in {})", clean(&it, 200))).unwrap_or_default();
        return Some((Sign::CrashReport, vec![readable(&message) + &place]));
    }
    // Of the last lines, later errors are mostly consequences of the first.
    let best = |sign| {
        let found = || with(sign).filter(|at| sign == Sign::Fatal || is_recent(at));
        Some((sign, found().find(|at| *at >= end).or_else(|| found().next_back())?))
    };
    let precedes_usage = |at: &usize| {
        let indented = lines[*at..].iter().filter(|it| it.1.starts_with(char::is_whitespace));
        2 * indented.count() >= count - at
    };
    let phrase = match subject.was_ready {
        true => with(Sign::Phrase).find(|at| at + 1 == count).filter(is_recent),
        // So few lines are all about the one thing that the program has to say.
        false if end == 0 => with(Sign::Phrase).next().map(|_| 0),
        false => {
            with(Sign::Phrase).find(|at| *at >= end).or(with(Sign::Phrase).find(precedes_usage))
        }
    };
    // A node that has logged much since an error has not died of it.
    let error =
        best(Sign::Error).filter(|it| it.1 >= end || phrase.is_none_or(|at| at + 1 < count));
    let found = best(Sign::Fatal).or(error);
    let (sign, at) =
        found.or(phrase.map(|at| (Sign::Phrase, at))).filter(|_| !subject.is_sudden)?;
    // A server that refuses its configuration may give the reason before its fatal line.
    let reason = (end..at).find(|it| !subject.was_ready && sign_of(&lines[*it].1).is_some());
    let rest = if at >= end { &lines[reason.unwrap_or(at)..] } else { &lines[at..=at] };
    Some((sign, rest.iter().map(|line| readable(&line.1)).collect()))
}

/// The fatal line that the last lines of a stream follow, as those of a shutdown do.
pub(super) fn fatal_before_last(report: &CrashReport) -> Option<&str> {
    let lines = report.earlier_lines().take(LINES_MAX - 1);
    lines.filter(|it| sign_of(&without_colours(it)) == Some(Sign::Fatal)).last()
}

fn sign_of(line: &str) -> Option<Sign> {
    // Indented lines are frames, or describe flags.
    if line.starts_with(char::is_whitespace) {
        return None;
    }
    if let Some(letter) = level_letter(line) {
        return [("FC", Sign::Fatal), ("E", Sign::Error)]
            .into_iter()
            .find(|it| it.0.contains(letter))
            .map(|it| it.1);
    }
    let text = line.to_lowercase();
    if FATAL_PHRASES.iter().any(|it| text.contains(it)) {
        return Some(Sign::Fatal);
    }
    // The name of a file, such as `error.log`, is no level.
    let mut words = text.split(|it: char| !it.is_ascii_alphabetic() && !"./_".contains(it));
    let level =
        words.find_map(|word| LEVELS.iter().find(|it| it.0.split(' ').any(|name| name == word)));
    match level {
        Some((_, sign)) => *sign,
        None => PHRASES.iter().any(|it| text.contains(it)).then_some(Sign::Phrase),
    }
}

/// Level of the loggers that give it as a letter: those of MongoDB, of older etcd, and glog.
fn level_letter(line: &str) -> Option<char> {
    let of_mongodb = line.split_once(r#""s":""#).and_then(|it| it.1.split('"').next());
    let of_etcd = line.split_once(" | ").and_then(|it| it.0.rsplit(' ').next());
    let first = line.split(' ').next().and_then(|it| it.split_at_checked(1));
    let of_glog = first.filter(|it| it.1.len() == 4 && it.1.parse::<u16>().is_ok()).map(|it| it.0);
    let mut words = [of_mongodb, of_etcd, of_glog].into_iter().flatten();
    words.find_map(|word| word.parse().ok().filter(char::is_ascii_uppercase))
}

/// A line of limited length. Of a line in JSON, only the level, the message and the error remain.
fn readable(line: &str) -> String {
    // Decoding such escapes could reveal a secret that the log's mask did not recognize.
    let json = if line.contains("\\u") { "" } else { line };
    let object: serde_json::Value = serde_json::from_str(json).unwrap_or_default();
    let text = |name: &&str| {
        let value = object.get(name)?;
        Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    };
    let message: Vec<_> =
        ["msg", "message", "@message", "error", "err", "attr"].iter().filter_map(text).collect();
    let level = text(&"level").map(|it| it + ": ").unwrap_or_default();
    clean(
        &if message.is_empty() { line.trim().to_owned() } else { level + &message.join(": ") },
        LINE_CHARS_MAX,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(was_ready: bool, output: &str) -> Option<String> {
        let times = Nanos::ZERO..=Nanos::MAX;
        let subject = Subject { node: NodeId(1), times, was_ready, is_sudden: false };
        // An empty line stands for a second.
        let parts = (0..).zip(output.split("\n\n"));
        let timed = |(second, part): (u64, &str)| {
            Vec::from_iter(part.lines().map(|line| (Nanos::from_secs(second), line.to_owned())))
        };
        let lines: Vec<_> = parts.flat_map(timed).collect();
        search(&subject, &lines, lines.last()?.0).map(|it| it.1.join("\n"))
    }

    #[test]
    fn a_complaint_is_found_before_and_after_the_usage() {
        let usage = "Usage:\n".to_owned() + &"  --strict  fail on an error\n".repeat(30);
        for output in [format!("unknown flag -x\n{usage}"), format!("{usage}unknown flag -x")] {
            assert_eq!(found(false, &output).as_deref(), Some("unknown flag -x"));
        }
    }

    #[test]
    fn a_complaint_keeps_the_lines_that_end_the_log() {
        let complaint = "FATAL CONFIG FILE ERROR\nat line 2\nBad directive";
        assert_eq!(found(false, &format!("starting\n{complaint}")).as_deref(), Some(complaint));
    }

    #[test]
    fn a_panic_is_quoted_instead_of_its_backtrace() {
        let frames = "  7: <unknown>\n".repeat(20);
        let output = format!("thread 'main' panicked at a.rs:5:9:\nno identity\n{frames}");
        assert!(found(true, &output).unwrap().ends_with("a.rs:5:9: no identity"));
    }

    #[test]
    fn a_line_in_json_is_cut_to_its_message_and_error() {
        let line = r#"{"level":"fatal","ts":"1","msg":"cannot start","error":"no wal"}"#;
        assert_eq!(found(true, line).as_deref(), Some("fatal: cannot start: no wal"));
    }

    #[test]
    fn an_error_that_the_node_survived_is_not_its_complaint() {
        let handled =
            "Traceback (most recent call last):\n  File \"a.py\", line 1, in f\nKeyError: 1";
        for earlier in ["ERROR peer is unreachable", handled] {
            assert_eq!(
                found(true, &format!("{earlier}\n\nFATAL: no log")).unwrap(),
                "FATAL: no log"
            );
        }
        assert_eq!(found(true, "ERROR no peer\n\nlog is corrupt").unwrap(), "log is corrupt");
        let busy = format!("ERROR no peer\n{}log is corrupt", "INFO serving\n".repeat(9));
        assert_eq!(found(true, &busy).unwrap(), "log is corrupt");
        assert_eq!(found(true, "ERROR no peer\nFATAL no log").unwrap(), "FATAL no log");
    }

    #[test]
    fn a_failed_start_keeps_the_reason_before_its_fatal_line() {
        let complaint = "LOG:  unrecognized parameter\nFATAL:  the file contains errors";
        assert_eq!(found(false, &format!("starting\n{complaint}")).as_deref(), Some(complaint));
    }

    #[test]
    fn the_assertion_of_redis_is_found_before_its_long_report() {
        let line = "7:M # ==> debug.c:9 '1 == 2' is not true";
        let report = "total_error_replies:0\n".repeat(9);
        assert_eq!(found(true, &format!("{line}\n\n{report}")).as_deref(), Some(line));
    }

    #[test]
    fn colours_are_left_out() {
        assert_eq!(without_colours("\x1b[1;31mERROR\x1b[0m no log"), "ERROR no log");
    }

    #[test]
    fn levels_may_be_letters() {
        for (notice, fatal) in [
            ("12:00 N | main: failed to detect a host", "12:00 C | main: no local name"),
            ("W0108 12:00 cannot resolve", "F0108 12:00 no key"),
            (r#"{"s":"I","c":"error"}"#, r#"{"s":"F","c":"x"}"#),
        ] {
            assert_eq!(found(false, &format!("{notice}\n{fatal}")).as_deref(), Some(fatal));
        }
    }

    #[test]
    fn ordinary_lines_are_no_complaint() {
        assert_eq!(found(false, "WARN could not reach n2: error 111\nINFO ready"), None);
        assert_eq!(found(true, "cannot reach n2\nserving"), None);
    }
}
