//! Batches of simulations: the result does not depend on the number of jobs.

use crate::support::Tribunal;

const SIM_RUN: &[&str] = &["run", "--cluster", "sim", "--time-limit", "5s"];

fn with<'a>(more: &[&'a str]) -> Vec<&'a str> {
    [SIM_RUN, more].concat()
}

/// The `batch.json` of the only batch in a store.
fn document(tribunal: &Tribunal) -> serde_json::Value {
    let batches = tribunal.store().join("batches");
    let mut folders = std::fs::read_dir(batches).expect("batches").map(|it| it.unwrap().path());
    let text = std::fs::read(folders.next().expect("a batch").join("batch.json")).unwrap();
    serde_json::from_slice(&text).unwrap()
}

fn digest(tribunal: &Tribunal) -> String {
    let notes = document(tribunal)["notes"].to_string();
    let at = notes.find("digest of all traces ").expect("the digest is noted");
    notes[at + 21..at + 37].to_owned()
}

#[test]
fn the_result_does_not_depend_on_the_number_of_jobs() {
    let batch = |jobs: &str, seed: &str| {
        let tribunal = Tribunal::new();
        // A few runs may not pass every gate of the batch, so accept an inconclusive result.
        let lenient = ["--fail-on", "invalid,harness"];
        let args = ["--swarm", "--runs", "12", "--seed", seed, "--jobs", jobs];
        let args = [&args[..], &lenient].concat();
        tribunal
            .call(&with(&args))
            .exits(0)
            .prints("No violation found in 12 runs")
            .prints("marks");
        let runs = std::fs::read_dir(tribunal.store().join("runs")).map_or(0, Iterator::count);
        assert_eq!(runs, 0, "passed simulations leave no folders");
        digest(&tribunal)
    };
    let one = batch("1", "1");
    assert_eq!(one, batch("3", "1"));
    assert_ne!(one, batch("3", "2"));
}

#[test]
fn the_lowest_failing_seed_is_reported_with_any_jobs() {
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    let first = |jobs: &str| {
        let tribunal = Tribunal::new();
        let args = ["--runs", "40", "--seed", "1", "--jobs", jobs];
        tribunal.call(&with(&[&planted[..], &args].concat())).exits(1).prints("INVALID");
        let document = document(&tribunal);
        let runs = document["runs"].as_array().unwrap().clone();
        assert_eq!(runs.len(), 1, "{document}");
        let report = tribunal.store().join(runs[0]["report"].as_str().expect("it is kept"));
        assert!(report.is_file(), "{}", report.display());
        runs[0]["seed"].as_u64().unwrap()
    };
    let seed = first("1");
    assert_eq!(seed, first("4"));
}

#[test]
fn passed_simulations_are_counted_by_the_index() {
    let tribunal = Tribunal::new();
    let lenient = ["--fail-on", "invalid,harness"];
    let batch = |seed: &str, runs: &str| {
        let args = [&["--runs", runs, "--seed", seed][..], &lenient].concat();
        tribunal.call(&with(&args)).exits(0);
    };
    batch("1", "4");
    batch("9", "3");
    assert_eq!(document(&tribunal)["runs"].as_array().map(Vec::len), Some(0));
    let log = std::fs::read_to_string(tribunal.store().join("runs.jsonl")).unwrap();
    assert_eq!(log.lines().count(), 2, "a line for each batch: {log}");
    tribunal.call(&["index"]).exits(0).prints("No violation found in 7 runs");
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    tribunal.call(&with(&[&planted[..], &["--runs", "40", "--seed", "1"]].concat())).exits(1);
    let outcome = tribunal.call(&["index", "--format", "json"]).exits(0).stdout;
    let index: serde_json::Value = serde_json::from_str(&outcome).unwrap();
    assert_eq!(index["runs"].as_array().map(Vec::len), Some(1), "{index}");
    assert!(index["passed"].as_u64() >= Some(7), "{index}");
    tribunal.call(&["list", "runs"]).exits(0).prints("INVALID");
}

#[test]
fn a_batch_suggests_to_shrink_its_first_failure() {
    let tribunal = Tribunal::new();
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    let args = [&planted[..], &["--runs", "40", "--seed", "1"]].concat();
    let outcome = tribunal.call(&with(&args)).exits(1).stdout;
    let next = outcome.lines().last().expect("a last line");
    let run = std::fs::canonicalize(tribunal.store().join("latest")).unwrap();
    let run = run.file_name().unwrap().to_str().unwrap();
    assert!(next.starts_with("  next ") && next.contains(&format!(" shrink {run} ")), "{outcome}");
}

#[test]
fn the_plan_contains_the_swarms_settings_and_the_flags() {
    let tribunal = Tribunal::new();
    tribunal.call(&with(&["--swarm", "--seed", "5", "--nodes", "4"])).prints("4 nodes");
    let plan = tribunal.store().join("latest/plan.json");
    let before = std::fs::read_to_string(&plan).unwrap();
    assert!(before.contains("election-ms") && before.contains("segment-bytes"), "{before}");
    let history = || std::fs::read(tribunal.store().join("latest/history.jsonl")).unwrap();
    let (first, again) = (history(), {
        tribunal.call(&["run", "--plan", "latest"]);
        history()
    });
    assert!(first == again, "the plan contains all drawn settings");
    let call = tribunal.call(&with(&["--swarm", "--plan", "latest"]));
    call.exits(64).prints("--swarm and --plan exclude each other");
}

#[test]
fn a_swarm_on_one_node_draws_only_possible_faults() {
    let args = with(&["--swarm", "--nodes", "1", "--seed", "1", "--runs", "20", "--keep-going"]);
    Tribunal::new().call(&args).exits(0);
}

#[test]
fn invalid_options_are_refused() {
    let tribunal = Tribunal::new();
    let call = tribunal.call(&with(&["--runs", "2", "--jobs", "0"]));
    call.exits(64).prints("--jobs 0 is out of range");
    let call = tribunal.call(&with(&["--runs", "2", "--jobs", "2", "--keep-all"]));
    call.exits(64).prints("--jobs asks for runs in parallel, but simulations with --keep-all");
    let call = tribunal.call(&with(&["--option", "election-ms=100"]));
    call.exits(64).prints("too short for heartbeat-ms 100");
    let call = tribunal.call(&with(&["--option", "delay=warp"]));
    call.exits(64).prints("local, constant, jitter, slow, tail or uneven");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_shrunk_failure_is_a_run_that_can_be_repeated() {
    let tribunal = Tribunal::new();
    let planted = ["--bug", "session.none", "--nemesis", "lose-reply", "--workload", "kv-append"];
    let batch = ["--runs", "40", "--seed", "1"];
    tribunal.call(&with(&[&planted[..], &batch].concat())).exits(1);
    tribunal.call(&["shrink"]).exits(1).prints("shrunk linearizable").prints("INVALID");
    let read = |file: &str| {
        let file = tribunal.store().join("latest").join(file);
        serde_json::from_slice::<serde_json::Value>(&std::fs::read(file).unwrap()).unwrap()
    };
    let plan = read("plan.json");
    let operations = plan["script"]["operations"].as_array().expect("recorded operations").len();
    let faults = plan["schedule"]["faults"].as_array().unwrap().len();
    assert!((1..=10).contains(&operations) && faults <= 4, "{operations} and {faults}");
    let kinds = |run: serde_json::Value| {
        let findings = run["findings"].as_array().unwrap().clone();
        let bad = findings.into_iter().filter(|finding| finding["verdict"] == "invalid");
        bad.map(|finding| (finding["checker"].clone(), finding["anomaly"].clone())).collect()
    };
    let first: Vec<_> = kinds(read("run.json"));
    let log = std::fs::read_to_string(tribunal.store().join("runs.jsonl")).unwrap();
    let line = log.lines().last().unwrap();
    assert!(line.contains("--plan") && !line.contains("--seed"), "{line}");
    tribunal.call(&["run", "--plan", "latest"]).exits(1);
    assert_eq!(kinds(read("run.json")), first);
    let passed = Tribunal::new();
    passed.call(&with(&["--seed", "1", "--nemesis", "kill"])).exits(0);
    passed.call(&["shrink"]).exits(64).prints("nothing to shrink");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_batch_with_shrink_shows_a_shrunk_example() {
    let tribunal = Tribunal::new();
    let run = "run --cluster sim --system single --bug session.none --workload kv-append \
               --nemesis lose-reply --time-limit 3s --seed 1 --runs 4 --keep-going --shrink";
    let ended = tribunal.call(&run.split(' ').collect::<Vec<_>>()).exits(1);
    let ended = ended.prints("of 4 runs found a violation").prints("shrunk to ").prints(" replay ");
    let page = ended.stdout.lines().find_map(|line| line.strip_prefix("  page     file://"));
    let page = std::path::Path::new(page.expect("a page"));
    let text = std::fs::read_to_string(page).expect("a page");
    let (_, example) = text.split_once("Shrunk to ").expect("a shrunk example");
    let link = example.split('"').nth(1).expect("a link");
    assert!(page.with_file_name(link).is_file(), "{link}");
    tribunal.call(&["index"]).exits(0).prints("of 4 runs found a violation").prints("shrunk to ");
}
