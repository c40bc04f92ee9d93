//! Files as SDKs and broken programs write them.

#![expect(clippy::disallowed_methods, reason = "assertions get their times from the host's clock")]

use std::io::Write;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use tribunal_history::Action;
use tribunal_history::assertions::{ASSERTIONS_MAX, AssertionCoverage};

use super::followed_file::{FILE_BYTES_MAX, LINES_MAX};
use super::line::{LINE_BYTES_MAX, LineEnd};
use super::tally::FAILURES_MAX;
use super::*;
use crate::commands::NodeCommand;

#[path = "../../../../fuzz/mutator.rs"]
#[expect(dead_code, reason = "these tests mutate only bytes")]
mod mutator;

fn line(message: &str, kind: &str, [must_hit, hit, condition]: [bool; 3]) -> String {
    let flags = format!(r#""condition": {condition}, "hit": {hit}, "must_hit": {must_hit}"#);
    let fields = format!(r#"{flags}, "assert_type": "{kind}", "message": "{message}""#);
    format!("{{\"antithesis_assert\": {{{fields}, \"details\": null}}}}\n")
}

fn failure(message: &str) -> String {
    line(message, "always", [true, true, false])
}

fn writer() -> Writer {
    Writer { name: "n1".into(), node: None, secrets: Secrets::new(&["open\"sesame".into()]) }
}

/// Results of a file that `write` fills. Its second argument reads the next part.
fn following(write: impl FnOnce(&Path, &mut dyn FnMut())) -> AssertionResults {
    let (folder, mut tally) = (tempfile::tempdir().unwrap(), Tally::new(Instant::now(), None));
    let path = folder.path().join(FILE_NAME);
    let mut file = FollowedFile::create(&path, writer()).unwrap();
    write(&path, &mut || _ = file.read_part(&mut tally));
    file.finish(&mut tally);
    tally.results()
}

fn read(text: &str) -> AssertionResults {
    following(|path, _| fs::write(path, text).unwrap())
}

fn failed(results: &AssertionResults) -> Vec<&str> {
    results.assertions.iter().filter(|it| it.failure().is_some()).map(|it| &*it.message).collect()
}

#[test]
fn type_and_flags_decide_what_a_line_means() {
    for (kind, must_hit, states) in [
        ("always", true, ["not met", "failed", "1 of 1"]),
        ("always", false, ["1 of 1", "failed", "1 of 1"]),
        ("sometimes", true, ["not met", "not met", "1 of 1"]),
        ("reachability", true, ["not met", "1 of 1", "1 of 1"]),
        ("reachability", false, ["1 of 1", "failed", "failed"]),
    ] {
        let flags = [(false, false), (true, false), (true, true)];
        for ((hit, condition), state) in flags.into_iter().zip(states) {
            let line = line("a", kind, [must_hit, hit, condition]);
            let summary = AssertionCoverage::of(&read(&line).assertions).summary().unwrap();
            assert!(summary.figure.contains(state), "{line}{summary:?}");
        }
    }
}

#[test]
fn a_shared_message_neither_hides_nor_makes_a_failure() {
    let harmless = line("a", "sometimes", [true, true, false]);
    assert_eq!(failed(&read(&(harmless.clone() + &failure("a")))), ["a"]);
    assert!(failed(&read(&(line("a", "always", [true; 3]) + &harmless))).is_empty());
}

#[test]
fn only_a_line_that_may_be_a_violation_leaves_a_doubt() {
    let declared = line("a", "always", [true, false, false]);
    for (text, doubts, warns) in [
        ("{\"elected\": {\"term\": 2}}\n\n \n", false, false),
        ("hello\n", false, true),
        (&declared[..70], false, true),
        (&failure("a")[..70], true, false),
        (&failure("a")[30..], true, false),
        (&failure("a").replace("always", "alwys"), true, false),
        (&(declared.replace("null}}\n", "") + &failure("a")), true, false),
        (&"x".repeat(2 * LINE_BYTES_MAX), true, false),
    ] {
        let AssertionResults { doubt, warning, .. } = read(text);
        assert_eq!((doubt.is_some(), warning.is_some()), (doubts, warns), "{text:.200}");
    }
}

#[test]
fn a_failure_that_is_cut_anywhere_is_no_pass() {
    let line =
        failure("a").replacen("{\"condition", r#"{"details": {"hit": false}, "condition"#, 1);
    let line = line.replace(r#", "details": null"#, "");
    for at in 1..line.len() - 1 {
        for text in [&line[..at], &line[at..], &format!("{}\n", &line[..at])] {
            assert!(read(text).doubt.is_some(), "{text}");
        }
    }
    assert!(read(&failure("a").replace("_assert\"", "_asert\"")).doubt.is_some());
}

#[test]
fn a_kill_or_a_visible_success_excuses_a_broken_line() {
    let doubts = |text: &str, end| {
        let mut tally = Tally::new(Instant::now(), None);
        tally.add_line(&writer(), text.as_bytes(), end);
        tally.results().doubt.is_some()
    };
    assert!(!doubts(&failure("a")[..30], LineEnd::Killed));
    assert!(doubts(&failure("a")[..70], LineEnd::Killed));
    assert!(!doubts(&line("a\"b", "always", [true; 3]), LineEnd::Whole));
    assert!(doubts(&line("a\"b", "reachability", [false, true, true]), LineEnd::Whole));
    assert!(!doubts(r#"{"elected": {"term": NaN}}"#, LineEnd::Whole));
}

#[test]
fn a_missing_line_end_hides_no_later_failure() {
    let met = line("a", "sometimes", [true; 3]);
    let results =
        read(&[met.trim_end(), failure("b").trim_end(), failure("c").trim_end()].concat());
    assert_eq!((failed(&results), results.doubt.is_some()), (vec!["b", "c"], false));
    let long = met.replace("null", &"7".repeat(2 * LINE_BYTES_MAX));
    assert!(read(&long).doubt.is_none());
    assert!(read(&[long.trim_end(), &failure("b")].concat()).doubt.is_some());
}

#[test]
fn a_failure_counts_despite_bad_details_or_no_line_end() {
    for details in ["NaN".to_owned(), "[".repeat(500), "7".repeat(2 * LINE_BYTES_MAX)] {
        let results = read(&(failure("a").replace("null", &details) + failure("b").trim_end()));
        assert_eq!(failed(&results), ["a", "b"]);
        assert!(format!("{results:?}").len() < 4_000);
    }
}

#[test]
fn a_file_that_go_programs_overwrite_is_read_again() {
    let results = following(|path, read| {
        for message in ["a", "b"] {
            fs::write(path, failure(message)).unwrap();
            read();
        }
        fs::File::create(path).unwrap().write_all_at(failure("c").as_bytes(), 900).unwrap();
    });
    assert_eq!(failed(&results), ["a", "b", "c"]);
    assert!(results.warning.unwrap().text.contains("overwritten") && results.doubt.is_none());
    assert!(following(|path, _| fs::remove_file(path).unwrap()).doubt.is_some());
}

#[test]
fn an_endless_file_is_cut_and_leaves_a_doubt() {
    let results = following(|path, read| {
        let mut file = fs::File::create(path).unwrap();
        write!(file, "{}{}", failure("a"), " \n".repeat(LINES_MAX as usize)).unwrap();
        file.set_len(2 * FILE_BYTES_MAX).unwrap();
        read();
        assert_eq!(file.metadata().unwrap().len(), FILE_BYTES_MAX);
    });
    assert_eq!(failed(&results), ["a"]);
    assert!(results.doubt.unwrap().text.contains("limit of 64 MiB"));
}

#[test]
fn many_messages_leave_room_for_failures() {
    let met = (0..=ASSERTIONS_MAX).map(|it| line(&it.to_string(), "always", [true; 3]));
    let long = (0..=FAILURES_MAX).map(|it| failure(&format!("{it:>300}")));
    let results = read(&met.chain(long).collect::<String>());
    assert_eq!(results.assertions.len(), ASSERTIONS_MAX + FAILURES_MAX);
    assert!(results.doubt.is_some() && results.warning.is_some());
}

#[test]
fn secrets_are_masked_even_in_broken_lines() {
    let text = failure(r#"open\"sesame"#).replace("null", r#"["open\"sesame"]"#) + "{ open\"ses";
    let results = format!("{:?}", read(&text));
    assert!(results.contains(Secrets::MASK) && !results.contains("open"), "{results}");
}

#[test]
fn mutated_lines_cause_no_panic() {
    let mut tally = Tally::new(Instant::now(), None);
    mutator::mutate(&[failure("a")], 500, |bytes| {
        tally.add_line(&writer(), bytes, LineEnd::Torn);
        !tally.results().assertions.is_empty()
    });
}

#[tokio::test]
async fn a_line_is_seen_while_its_program_runs() {
    let folder = tempfile::tempdir().unwrap();
    let assertions = Assertions::start(AssertionOptions {
        parent: folder.path().into(),
        private_name: "a".into(),
        origin: Instant::now(),
        access: NodeAccess::Direct,
        stop_outside: None,
    });
    let (observations, mut queue) = Observations::queue(&|it| it == Action::Reaches);
    assertions.report_to(&observations);
    let mut command = NodeCommand::default();
    let _file = assertions.of_node(NodeId(2)).give_to_command(&mut command);
    let mut file = fs::File::create(&command.env[0].1).unwrap();
    for message in ["elected", "deposed"] {
        file.write_all(line(message, "sometimes", [true; 3]).as_bytes()).unwrap();
        let seen = tokio::time::timeout(Duration::from_secs(30), queue.recv()).await.unwrap();
        assert_eq!(seen.unwrap().observation().what, message);
    }
    let mut own = vec![(FILE_VARIABLE.to_owned(), "mine".to_owned())];
    assertions.outside("a client", &[], &mut own);
    assert_eq!(own.len(), 1);
    assert!(assertions.finish().warning.unwrap().text.contains(FILE_VARIABLE));
}
