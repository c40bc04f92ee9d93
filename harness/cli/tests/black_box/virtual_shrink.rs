//! Shrinking and regression tests in virtual worlds.

use std::fs;

use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const NODE: &str = include_str!("virtual_shrink/node.py");

/// Store with a failed run of a node that repeats its ids after a kill.
struct Subject {
    tribunal: Tribunal,
    node: String,
}

impl Subject {
    fn new() -> Option<Subject> {
        (has_worlds() && has_program("python3")).then_some(())?;
        let tribunal = Tribunal::new();
        let folder = tribunal.file("prefix", "0").with_file_name("");
        let node = serde_json::json!(["python3", "-S", tribunal.file("node.py", NODE), folder]);
        let subject = Subject { tribunal, node: node.to_string() };
        let run = "run --cluster virtual --workload unique-ids --nodes 1 --concurrency 2 --rate 8";
        subject.call(&format!("{run} --nemesis kill,pause --time-limit 15s --seed 1")).exits(1);
        Some(subject)
    }

    fn call(&self, args: &str) -> Ended {
        let args: Vec<_> = args.split(' ').chain(["--maelstrom", &self.node]).collect();
        self.tribunal.call(&args)
    }

    fn stored(&self, name: &str) -> String {
        fs::read_to_string(self.tribunal.store().join("latest").join(name)).unwrap()
    }

    fn test(&self, text: &str) -> Ended {
        self.call(&format!("run --plan {}", self.tribunal.file("test.json", text).display()))
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_plan_and_a_test_repeat_a_run_with_fitted_faults() {
    let Some(subject) = Subject::new() else { return };
    let history = subject.stored("history.jsonl");
    subject.call("run --plan latest").exits(1);
    assert_eq!(subject.stored("history.jsonl"), history);
    subject.call("shrink latest --time-limit 1ms").exits(1).prints("always with these programs");
    let test = subject.stored("regression.json");
    subject.test(&test).exits(1).prints("failed in its exact run (the same programs gave the same");
    assert_eq!(subject.stored("history.jsonl"), history);
    assert!(!test.contains('/'), "a path of this machine: {test}");

    let edited = test.replacen("\"rate\": 8", "\"rate\": 7", 1);
    subject.test(&edited).exits(1).prints("(changed: the plan in the file), so it searched");
    subject.test(&test.replace("depends_on", "other")).exits(64).prints("exact: unknown field");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_changed_program_passes_only_without_its_bug() {
    let Some(subject) = Subject::new() else { return };
    subject.call("shrink latest").exits(1).prints("→ 1   clients 2 → 1").prints("needs: a kill");
    subject.call("replay latest --times 3").exits(0).prints("3 times of 3").prints("INVALID");
    let (test, tokens) = (subject.stored("regression.json"), subject.stored("nodes/n1/stderr.log"));
    subject.test(&test).exits(1).prints("failed in its exact run");

    // The bug now spares just the stored run, by a change that no digest shows.
    subject.tribunal.file("prefix", &format!("token if token in {tokens:?} else 0"));
    subject.test(&test).exits(1).prints("for an unseen reason), so it searched");
    subject.tribunal.file("node.py", &format!("{NODE}# rebuilt\n"));
    subject.test(&test).exits(1).prints("(changed: the system's files), so it searched");

    subject.tribunal.file("prefix", "token");
    subject.test(&test).exits(0).prints("passed: no violation in").prints("so it searched");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_crash_with_other_words_is_another_failure() {
    if !has_worlds() || !has_program("python3") {
        return;
    }
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/virtual_world/node.py");
    // Each seed crashes with its own word or number.
    for (first, is_same) in [(b'a', false), (b'0', true)] {
        let word = format!("bytes({first} + it % 10 for it in os.urandom(12))");
        let statement = format!("sys.exit('lost ' + {word}.decode())");
        let node = serde_json::json!(["python3", "-S", script, statement]).to_string();
        let subject = Subject { tribunal: Tribunal::new(), node };
        let run = "run --cluster virtual --workload unique-ids --nodes 1 --concurrency 1 --rate 8";
        subject.call(&format!("{run} --nemesis none --time-limit 1s --seed 1")).exits(1);
        let found = subject.call("replay latest --inevitable --times 28").stdout;
        assert_eq!(found.contains("came with every timing"), is_same, "{found}");
        let shrunk = subject.call("shrink latest --time-limit 1m").exits(1).stdout;
        assert_eq!(shrunk.contains("with 0 of"), !is_same, "{shrunk}");
    }
}
