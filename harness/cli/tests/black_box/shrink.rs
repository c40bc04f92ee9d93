//! Shrinking keeps the kind of failure, and the small run is reproducible in another process.

mod schedules;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use tribunal_sampling::sample_of;

use crate::support::Tribunal;

fn json(file: &Path) -> Value {
    let text = std::fs::read(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    serde_json::from_slice(&text).expect("it is JSON")
}

/// Kinds of failure of a run, as `shrink` prints them.
fn failure_kinds(run: &Value) -> BTreeSet<String> {
    let findings = run["findings"].as_array().expect("findings");
    let bad = findings.iter().filter(|finding| finding["verdict"] == "invalid");
    let word = |finding: &Value, name: &str| finding[name].as_str().unwrap_or("").to_owned();
    let kind = |finding: &Value| match word(finding, "anomaly") {
        anomaly if anomaly.is_empty() => word(finding, "checker"),
        anomaly => format!("{}: {anomaly}", word(finding, "checker")),
    };
    bad.map(kind).collect()
}

fn setting(run: &Value, name: &str) -> Option<String> {
    let settings = run["settings"].as_array().expect("settings");
    let found = settings.iter().find(|setting| setting["name"] == name)?;
    found["value"].as_str().map(str::to_owned)
}

/// Size of a shrunk run.
#[derive(Clone, Copy, Debug)]
struct ShrunkSize {
    operations: usize,
    faults: usize,
}

/// Size of the shrunk run, or a description of the contradiction or error.
type ShrinkResult = Result<ShrunkSize, String>;

/// Shrinks a failing run, repeats the small run in another process, and compares their failures and
/// histories.
fn shrunk(tribunal: &Tribunal, run: &Path, time_limit: &str) -> ShrinkResult {
    let name = run.file_name().expect("a name").to_string_lossy().into_owned();
    let before = failure_kinds(&json(&run.join("run.json")));
    let ended = tribunal.call(&["shrink", &name, "--time-limit", time_limit]);
    if ended.code != Some(1) {
        return Err(format!("{name}: shrink ended {:?}: {}", ended.code, ended.stderr));
    }
    let small = tribunal.store().join("latest").canonicalize().expect("latest");
    let (result, plan) = (json(&small.join("run.json")), json(&small.join("plan.json")));
    let from = setting(&result, "shrunk from");
    if from.as_deref() != Some(name.as_str()) {
        return Err(format!("{name}: the small run names {from:?} as its origin"));
    }
    let kind = setting(&result, "shrunk by")
        .ok_or_else(|| format!("{name}: the small run does not name its failure"))?;
    let file = small.join("plan.json").display().to_string();
    let ended = tribunal.call(&["run", "--plan", &file]);
    if ended.code != Some(1) {
        return Err(format!("{name}: the repetition ended {:?}: {}", ended.code, ended.stderr));
    }
    let again = tribunal.store().join("latest").canonicalize().expect("latest");
    let repeated = failure_kinds(&json(&again.join("run.json")));
    for (which, failure_kinds) in
        [("run", &before), ("rest", &failure_kinds(&result)), ("repetition", &repeated)]
    {
        if !failure_kinds.contains(&kind) {
            return Err(format!("{name}: shrunk by {kind}, and the {which} has {failure_kinds:?}"));
        }
    }
    let history = |folder: &Path| std::fs::read(folder.join("history.jsonl")).expect("a history");
    if small == again || history(&small) != history(&again) {
        return Err(format!("{name}: the repetition has another history"));
    }
    let operations = plan["script"]["operations"].as_array().expect("recorded operations").len();
    let faults = plan["schedule"]["faults"].as_array().expect("a schedule").len();
    for folder in [run, &small, &again] {
        std::fs::remove_dir_all(folder).expect("a run's folder");
    }
    Ok(ShrunkSize { operations, faults })
}

/// Simulates a batch and returns the folders of its failing runs.
fn failing(tribunal: &Tribunal, bug: &str, (from, runs): (u64, u64)) -> Vec<PathBuf> {
    let (from, runs) = (from.to_string(), runs.to_string());
    let mut args = vec!["run", "--cluster", "sim", "--swarm", "--keep-going", "--jobs", "1"];
    args.extend(["--bug", bug, "--seed", &from, "--runs", &runs]);
    args.extend(["--time-limit", "10s"]);
    // Random swarm settings rarely reveal this bug.
    if bug == "commit.prior_term_by_count" {
        args.extend(COMMIT_BUG_FLAGS);
    }
    let ended = tribunal.call(&args);
    assert!(matches!(ended.code, Some(0..=2)), "{}\n{}", ended.stdout, ended.stderr);
    let Ok(folders) = std::fs::read_dir(tribunal.store().join("runs")) else { return Vec::new() };
    let mut folders: Vec<_> = folders.map(|folder| folder.expect("a folder").path()).collect();
    folders.sort();
    folders.retain(|folder| !failure_kinds(&json(&folder.join("run.json"))).is_empty());
    folders
}

const COMMIT_BUG_FLAGS: &[&str] = &[
    "--nodes",
    "3",
    "--option",
    "batch-entries=1",
    "--option",
    "delay=slow",
    "--option",
    "transport=datagram",
    "--option",
    "heartbeat-ms=20",
    "--option",
    "election-ms=100",
    "--nemesis",
    "isolate-leader",
];

/// Shrinks at most `most` failing runs of these seeds, and returns the result of each.
fn shrink_all_of(bug: &str, seeds: (u64, u64), most: usize, time_limit: &str) -> Vec<ShrinkResult> {
    let tribunal = Tribunal::new();
    let runs = failing(&tribunal, bug, seeds);
    runs.iter().take(most).map(|run| shrunk(&tribunal, run, time_limit)).collect()
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_shrunk_runs_fail_in_the_same_way() {
    for (bug, seeds) in sample_of([
        ("read.local_leader", (3, 1)),
        ("session.none", (1, 1)),
        ("session.none", (2, 30)),
        ("wal.ack_before_fsync", (10, 1)),
        ("vote.no_persist", (341, 1)),
        ("commit.prior_term_by_count", (366, 1)),
    ]) {
        let outcome = shrink_all_of(bug, seeds, 2, "2s");
        assert!(!outcome.is_empty(), "{bug} does not show in {seeds:?}");
        for one in outcome {
            assert!(one.is_ok(), "{bug}: {}", one.unwrap_err());
        }
    }
}

/// Shrinks the latest run until these words are printed. Returns all progress.
fn interrupt_at(tribunal: &Tribunal, words: &str) -> String {
    let mut command = tribunal.command(&["shrink", "--time-limit", "10m", "--jobs", "1"]);
    let mut child =
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    let mut stderr = BufReader::new(child.stderr.take().expect("a pipe"));
    let mut printed = String::new();
    while !printed.contains(words) {
        assert!(stderr.read_line(&mut printed).expect("text") > 0, "it ended: {printed}");
    }
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("SIGINT");
    stderr.read_to_string(&mut printed).expect("text");
    // The failure is proven, which is more severe than the interrupt.
    assert_eq!(child.wait().expect("it ends").code(), Some(1), "{printed}");
    assert!(printed.contains("interrupted, so a smaller run may exist"), "{printed}");
    printed
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_interrupt_leaves_the_smallest_failure_so_far() {
    let tribunal = Tribunal::new();
    let runs = failing(&tribunal, "wal.ack_before_fsync", (10, 1));
    let before = json(&runs[0].join("plan.json"));
    interrupt_at(&tribunal, "shrinking");
    let small = tribunal.store().join("latest").canonicalize().expect("latest");
    let plan = json(&small.join("plan.json"));
    assert!(
        plan["script"].is_object() && before["script"].is_null(),
        "the plan contains recorded operations"
    );
    assert!(
        failure_kinds(&json(&small.join("run.json"))).contains("invariants: leader completeness")
    );
    tribunal.call(&["run", "--plan", "latest"]).exits(1).prints("leader completeness");
}

#[test]
fn a_tiny_time_limit_keeps_the_failure() {
    let tribunal = Tribunal::new();
    assert_eq!(failing(&tribunal, "session.none", (1, 1)).len(), 1);
    tribunal.call(&["shrink", "--time-limit", "1ns"]).exits(1).prints("the time limit was reached");
    tribunal.call(&["run", "--plan", "latest"]).exits(1);
}

/// Store whose latest run has a stale read from an isolated leader.
fn stale() -> Tribunal {
    let tribunal = Tribunal::new();
    let run = ["run", "--cluster", "sim", "--seed", "1", "--time-limit", "10s"];
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    tribunal.call(&[&run[..], &planted].concat()).exits(1);
    tribunal
}

/// Store whose latest run is a shrunk one.
fn small() -> Tribunal {
    let tribunal = stale();
    tribunal.call(&["shrink", "--time-limit", "2s"]).exits(1);
    tribunal
}

/// Writes a changed copy of the latest run's plan, and returns its path.
fn changed(tribunal: &Tribunal, change: impl Fn(&mut Value)) -> String {
    let mut plan = json(&tribunal.store().join("latest/plan.json"));
    change(&mut plan);
    tribunal.file("changed.json", &plan.to_string()).display().to_string()
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_operations_on_missing_nodes_are_refused() {
    let tribunal = small();
    let plan = changed(&tribunal, |plan| plan["script"]["operations"][0]["node"] = "n99".into());
    tribunal
        .call(&["run", "--plan", &plan])
        .exits(64)
        .prints("the plan has operations for n99, but");
    let plan = changed(&tribunal, |plan| plan["script"]["operations"][0]["node"] = "n2".into());
    let one = ["run", "--plan", &plan, "--nodes", "1", "--nemesis", "none"];
    tribunal.call(&one).exits(64).prints("but --nodes is 1").prints("leave --nodes out");
}

#[test]
fn a_run_without_a_violation_has_nothing_to_shrink() {
    let tribunal = Tribunal::new();
    tribunal.call(&["run", "--cluster", "sim", "--nemesis", "none", "--time-limit", "2s"]).exits(0);
    tribunal
        .call(&["shrink", "latest"])
        .exits(64)
        .prints("found no violation, so there is nothing to shrink")
        .prints("list runs --verdict invalid");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_plan_of_another_version_is_refused() {
    let tribunal = stale();
    let plan = changed(&tribunal, |plan| {
        plan["tribunal_plan"] = 2.into();
        plan["new_thing"] = 1.into();
    });
    let outcome = tribunal.call(&["run", "--plan", &plan]).exits(64);
    outcome.prints("its format is version 2, this program reads version 1");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_modified_run_is_not_shrunk() {
    let tribunal = stale();
    let file = |name: &str| tribunal.store().join("latest").canonicalize().unwrap().join(name);
    let set = |name: &str, change: &dyn Fn(&mut Value)| {
        let (path, mut document) = (file(name), json(&file(name)));
        change(&mut document);
        std::fs::write(path, document.to_string()).unwrap();
    };
    let plan = std::fs::read(file("plan.json")).unwrap();
    set("plan.json", &|plan| plan["seed"] = 2.into());
    let shrink = |code| tribunal.call(&["shrink", "--time-limit", "1ns"]).exits(code);
    shrink(65).prints("plan.json: it was changed since the run");
    std::fs::write(file("plan.json"), plan).unwrap();
    let bundle = std::fs::read(file("bundle.json")).unwrap();
    set("bundle.json", &|bundle| bundle["stop_on_violation"] = true.into());
    shrink(65).prints("bundle.json: it was changed since the run");
    std::fs::write(file("bundle.json"), bundle).unwrap();
    set("run.json", &|run| run["findings"] = Value::Array(Vec::new()));
    shrink(1).prints("warning: simulated again, ").prints("its run.json contains no failure");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_run_stopped_by_its_violation_is_shrunk() {
    let tribunal = Tribunal::new();
    let run = ["run", "--cluster", "sim", "--seed", "1", "--stop-on-violation"];
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    tribunal.call(&[&run[..], &planted].concat()).exits(1);
    let history = std::fs::read_to_string(tribunal.store().join("latest/history.jsonl")).unwrap();
    let invoked = history.lines().filter(|line| line.contains("\"invoke\"")).count();
    let outcome = tribunal.call(&["shrink", "--time-limit", "2s"]).exits(1);
    outcome.prints(&format!("operations {invoked} → "));
    tribunal.call(&["replay"]).exits(0).prints("the same bytes");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_recorded_faults_do_not_depend_on_the_seed() {
    let tribunal = small();
    let file = changed(&tribunal, |_| {});
    let schedule = || json(&tribunal.store().join("latest/schedule.json"));
    let before = schedule();
    for more in [&["--seed", "5"][..], &["--time-limit", "3s"]] {
        let outcome = tribunal.call(&[&["run", "--plan", &file], more].concat());
        assert!(!outcome.stdout.contains("raise --"), "{}", outcome.stdout);
        assert_eq!(schedule(), before);
    }
    tribunal.call(&["run", "--plan", &file, "--overlap"]).exits(64).prints("recorded faults");
    tribunal.call(&["run", "--plan", &file, "--nemesis", "kill", "--overlap"]);
    assert_ne!(schedule(), before, "--nemesis draws new faults");
}

/// Prints a table row with the sizes of the shrunk runs for a bug.
fn print_row(bug: &str, outcome: &[ShrinkResult]) {
    let left: Vec<ShrunkSize> =
        outcome.iter().filter_map(|one| one.as_ref().ok()).copied().collect();
    let median_and_max = |mut figures: Vec<usize>| {
        figures.sort_unstable();
        let (half, last) = (figures.len() / 2, figures.len().saturating_sub(1));
        (figures.get(half).copied().unwrap_or(0), figures.get(last).copied().unwrap_or(0))
    };
    let operations = median_and_max(left.iter().map(|it| it.operations).collect());
    let faults = median_and_max(left.iter().map(|it| it.faults).collect());
    let small = left.iter().filter(|it| it.operations <= 10 && it.faults <= 4).count();
    println!(
        "| `{bug}` | {} | {} | {} / {} | {} / {} | {small} |",
        outcome.len(),
        left.len(),
        operations.0,
        operations.1,
        faults.0,
        faults.1,
    );
}

/// Shrinks a thousand failing runs of all planted bugs. Run this test with `just shrinks`, in
/// release mode.
#[test]
#[ignore = "a thousand failing runs, for a release build"]
fn a_thousand_failing_runs_are_shrunk_to_the_same_failure() {
    // For each bug: the number of seeds per batch, and the number of failing runs to shrink. Rare
    // bugs need more seeds and get fewer runs.
    const WANTED: [(&str, u64, usize); 5] = [
        ("read.local_leader", 100, 340),
        ("session.none", 40, 340),
        ("wal.ack_before_fsync", 150, 260),
        ("vote.no_persist", 2_000, 40),
        ("commit.prior_term_by_count", 1_500, 20),
    ];
    let time_limit = std::env::var("TRIBUNAL_SHRINK_FOR").unwrap_or_else(|_| "1s".into());
    let shrink_all = |bug: &'static str, step: u64, wanted: usize| {
        let mut outcome: Vec<ShrinkResult> = Vec::new();
        let mut from = 1;
        while outcome.len() < wanted {
            outcome.extend(shrink_all_of(bug, (from, step), wanted - outcome.len(), &time_limit));
            from += step;
        }
        (bug, outcome)
    };
    let waiting = std::sync::Mutex::new(WANTED.to_vec());
    let next = || waiting.lock().expect("no other thread panicked").pop();
    let all: BTreeMap<&str, Vec<ShrinkResult>> = std::thread::scope(|scope| {
        let work = || {
            let mut results = Vec::new();
            while let Some((bug, step, wanted)) = next() {
                results.push(shrink_all(bug, step, wanted));
            }
            results
        };
        let other = scope.spawn(work);
        let mut all = work();
        all.extend(other.join().expect("the other half"));
        all.into_iter().collect()
    });
    println!("| bug | failing runs | same | operations, median / most | faults | small |");
    println!("|---|---:|---:|---:|---:|---:|");
    all.iter().for_each(|(bug, outcome)| print_row(bug, outcome));
    let errors: Vec<_> = all.values().flatten().filter_map(|one| one.as_ref().err()).collect();
    assert!(errors.is_empty(), "{} errors: {errors:#?}", errors.len());
}
