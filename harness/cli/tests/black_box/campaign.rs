//! Campaigns: many batches from one file, their continuation after a kill, and their shards.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quick_junit::Report;
use serde_json::Value;

use crate::support::{Ended, Tribunal, wait_until};

/// Campaign file with four combinations, of which one cannot run.
const SMALL: &str = r#"
name = "small"
[defaults]
runs = 4
seed = 1
time-limit = "2s"
[[matrix]]
systems = ["single"]
workloads = ["register", "queue"]
nemeses = ["none"]
clusters = ["sim"]
[[matrix]]
systems = ["memory"]
runs = 2
time-limit = "200ms"
clusters = ["process", "sim"]
"#;

fn campaign(tribunal: &Tribunal, text: &str, args: &[&str]) -> Ended {
    let file = tribunal.file("campaign.toml", text);
    tribunal.call(&[&["campaign", file.to_str().expect("UTF-8")], args].concat())
}

fn json(path: PathBuf) -> Value {
    let text = std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_json::from_slice(&text).expect("JSON")
}

/// Stores of the combinations, one folder for each.
fn stores(campaign_folder: &Path) -> Vec<PathBuf> {
    let entries =
        std::fs::read_dir(campaign_folder).into_iter().flatten().flatten().map(|it| it.path());
    let mut stores: Vec<PathBuf> = entries.filter(|path| path.join("batches").is_dir()).collect();
    stores.sort();
    stores
}

/// Log lines of a store's runs, without one that is still being written.
fn log_lines(store: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(store.join("runs.jsonl")).unwrap_or_default();
    let whole = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    whole.map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

#[test]
fn a_campaign_has_one_result_for_all_combinations() {
    let tribunal = Tribunal::new();
    let ended = campaign(&tribunal, SMALL, &[]).exits(0).prints("No violation found in 10 runs");
    let rows = ["single: register × no faults (sim)", "single: queue × no faults (sim)"];
    for row in rows.into_iter().chain(["memory: register × no faults (process)"]) {
        let line = ended.stdout.lines().find(|line| line.contains(row)).expect(row);
        assert!(line.contains("✓ VALID"), "{line}");
    }
    assert!(ended.stderr.contains("left out: "), "{}", ended.stderr);
    let campaign_folder = tribunal.store().join("campaigns/small");
    let text = |name: &str| {
        std::fs::read_to_string(campaign_folder.join("result").join(name)).expect(name)
    };
    assert!(text("index.html").contains(rows[1]) && text("summary.md").contains("single: queue"));
    let page = text("index.html");
    assert_eq!(page.matches("class=\"tile is-valid\"").count(), 3);
    let before = page.split("\">page of this batch").next().expect("a page");
    let link = before.rsplit('"').next().expect("a link");
    assert!(campaign_folder.join("result").join(link).is_file(), "{link}");
    let report = Report::deserialize_from_str(&text("junit.xml")).expect("well-formed JUnit");
    assert_eq!((report.failures, report.errors), (0, 0));
    assert!(report.tests >= 3, "a test case for each combination");
    let document = json(campaign_folder.join("result/campaign.json"));
    assert_eq!(document["combinations"].as_array().map(Vec::len), Some(3), "{document}");
    assert_eq!(document["left_out"].as_array().map(Vec::len), Some(1), "{document}");
    let printed = campaign(&tribunal, SMALL, &["--format", "json"]).exits(0);
    assert_eq!(serde_json::from_str::<Value>(&printed.stdout).expect("JSON"), document);
    printed.prints("all 3 combinations are complete, so nothing is run");
}

#[test]
fn a_single_node_gets_no_faults_that_need_peers() {
    const FAULTS: &str = r#"
name = "links"
[[matrix]]
systems = ["single"]
nemeses = ["none", "partition", "leader-kill-cycle", "swap-disks"]
clusters = ["sim"]
"#;
    campaign(&Tribunal::new(), FAULTS, &["--dry-run"])
        .exits(0)
        .prints("nemesis 'partition' needs more than one node")
        .prints("nemesis 'leader-kill-cycle' needs more than one node")
        .prints("nemesis 'swap-disks' needs more than one node");
}

#[test]
fn the_exit_code_is_that_of_the_worst_combination() {
    let text = "[defaults]\nseed = 1\n[[matrix]]\nsystems = [\"single\"]\nclusters = [\"sim\"]\n\
                nemeses = [\"none\"]\ntime-limit = \"2s\"\n[[matrix]]\nsystems = [\"single\"]\n\
                bugs = [\"session.none\"]\n";
    let tribunal = Tribunal::new();
    let ended = campaign(&tribunal, text, &[]).exits(1).prints("planted: session.none");
    let row = ended.stdout.lines().find(|line| line.contains("✗ INVALID")).expect("a row");
    assert!(row.contains("planted: session.none") && row.contains("seed "), "{row}");
    assert!(
        ended.stdout.contains("  repeat ") && ended.stdout.contains(" shrink "),
        "its next step"
    );
    campaign(&Tribunal::new(), text, &["--fail-on", "harness", "--dry-run"])
        .exits(0)
        .prints("--fail-on harness");
}

#[test]
fn a_dry_run_prints_the_commands_of_the_bugs() {
    let tribunal = Tribunal::new();
    let text = "[defaults]\nseed = 5\nruns = 3\n[[matrix]]\nbugs = \"all\"";
    let printed = campaign(&tribunal, text, &["--dry-run"]).exits(0).stdout;
    let listed = tribunal.call(&["list", "bugs"]).exits(0).stdout;
    let commands = listed.lines().filter_map(|line| line.trim().strip_prefix("tribunal "));
    let mut count = 0;
    for command in commands {
        // A campaign makes runs, also for bugs that the list reveals with `explore`.
        let is_printed = printed.replace(" --seed 5", "").contains(&format!(" {command} --store "));
        assert!(is_printed || command.starts_with("explore "), "{command}\n{printed}");
        count += 1;
    }
    assert_eq!(printed.matches(" --seed 5 ").count(), count);
    assert!(count > 5 && printed.contains(&format!("\n{count} combinations")), "{printed}");
    assert!(!tribunal.store().exists(), "a dry run writes nothing");
}

/// Starts a campaign, sends the signal when `is_due` returns true, and waits for the end of the
/// campaign.
fn interrupt(tribunal: &Tribunal, text: &str, signal: Signal, is_due: impl FnMut() -> bool) {
    let file = tribunal.file("campaign.toml", text);
    let mut command = tribunal.command(&["campaign", file.to_str().expect("UTF-8")]);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
    wait_until("the campaign has made some runs", is_due);
    kill(Pid::from_raw(child.id() as i32), signal).expect("it runs");
    let status = child.wait().expect("it ends");
    assert!(!status.success(), "{status}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_killed_simulation_continues_with_the_same_result() {
    let text = "name = \"long\"\n[[matrix]]\nsystems = [\"raft\"]\nclusters = [\"sim\"]\nseed = 1\n\
                runs = 30\ntime-limit = \"5s\"\nkeep-going = true\nbugs = [\"read.local_leader\"]\n";
    let outcome = |tribunal: &Tribunal| {
        let campaign_folder = tribunal.store().join("campaigns/long");
        let result = json(stores(&campaign_folder)[0].join("result.json"));
        let seeds: Vec<Value> = result["runs"]
            .as_array()
            .expect("runs")
            .iter()
            .map(|run| run["seed"].clone())
            .collect();
        // The notes contain the digest of all traces.
        (result["passed"].clone(), seeds, result["notes"].clone(), result["exit"].clone())
    };
    let whole = Tribunal::new();
    campaign(&whole, text, &[]).exits(1);
    let killed = Tribunal::new();
    let campaign_folder = killed.store().join("campaigns/long");
    let done = || -> Option<u64> {
        let batches = std::fs::read_dir(stores(&campaign_folder).first()?.join("batches")).ok()?;
        let path = batches.flatten().next()?.path().join("checkpoint.json");
        serde_json::from_slice::<Value>(&std::fs::read(path).ok()?).ok()?["done"].as_u64()
    };
    interrupt(&killed, text, Signal::SIGKILL, || done() >= Some(5));
    let before = done().expect("a checkpoint");
    assert!(before < 30, "it was killed before its end");
    let has_failed = !log_lines(&stores(&campaign_folder)[0]).is_empty();
    let merged = killed.call(&["merge", &killed.store().display().to_string()]);
    merged.exits(if has_failed { 1 } else { 2 });
    campaign(&killed, text, &[]).exits(1).prints(&format!("continues after {before} of 30 runs"));
    assert_eq!(outcome(&killed), outcome(&whole));
    let seeds: Vec<u64> = log_lines(&stores(&campaign_folder)[0])
        .iter()
        .filter_map(|line| line["seed"].as_u64())
        .collect();
    assert_eq!(seeds.iter().collect::<BTreeSet<_>>().len(), seeds.len(), "no run is made twice");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_interrupted_campaign_makes_only_the_missing_runs() {
    let text = "name = \"live\"\n[[matrix]]\nsystems = [\"memory\"]\nworkloads = [\"register\", \
                \"queue\"]\nseed = 1\nruns = 6\ntime-limit = \"300ms\"\n\
                fail-on = [\"invalid\", \"harness\"]\n";
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        let tribunal = Tribunal::new();
        let campaign_folder = tribunal.store().join("campaigns/live");
        let all = || {
            stores(&campaign_folder).iter().flat_map(|store| log_lines(store)).collect::<Vec<_>>()
        };
        interrupt(&tribunal, text, signal, || all().len() >= 8);
        let is_whole = |line: &&Value| line["exit"] != 130;
        assert!(all().len() < 12, "{signal}: it was interrupted before its end");
        let ended = campaign(&tribunal, text, &[]).exits(0);
        let ended = ended.prints("1 of 2 combinations are complete and are not repeated");
        // On a busy machine, such short runs can be inconclusive, which `fail-on` accepts.
        ended.prints("No violation found in 12 runs");
        assert_eq!(all().iter().filter(is_whole).count(), 12, "{signal}: no run is made twice");
    }
}

#[test]
fn merging_joins_all_shards_and_names_missing_ones() {
    let tribunal = Tribunal::new();
    let [first, second, merged] =
        ["first", "second", "merged"].map(|name| tribunal.store().join(name));
    let text = |path: &Path| path.to_str().expect("UTF-8").to_owned();
    let file = text(&tribunal.file("campaign.toml", SMALL));
    let run = |shard: &str, store: &Path, seed: &str| {
        let args = ["campaign", &file, "--shard", shard, "--seed", seed];
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_tribunal"));
        Ended::of(command.args(args).arg("--store").arg(store))
    };
    let merge = |stores: &[&Path]| {
        let stores: Vec<String> = stores.iter().map(|store| text(store)).collect();
        let stores: Vec<&str> = stores.iter().map(String::as_str).collect();
        tribunal.call(&[&["merge", "--output", &text(&merged)], &stores[..]].concat())
    };
    run("1/2", &first, "1").exits(0).prints("No violation found in 6 runs");
    merge(&[&first]).exits(2).prints("shard 2/2 is missing").prints("? UNKNOWN");
    let junit = std::fs::read_to_string(merged.join("junit.xml")).expect("a JUnit file");
    let report = Report::deserialize_from_str(&junit).expect("well-formed JUnit");
    assert!(report.errors > 0, "a missing shard is not a pass");
    run("2/2", &second, "9").exits(0);
    merge(&[&first, &second]).exits(64).prints("has other combinations than shard 1/2");
    std::fs::remove_dir_all(&second).expect("it is ours");
    run("2/2", &second, "1").exits(0).prints("No violation found in 4 runs");
    merge(&[&first, &second]).exits(0).prints("No violation found in 10 runs");
    merge(&[&first, &second, &tribunal.store().join("third")]).exits(2).prints("no campaign");
    merge(&[&tribunal.store().join("third")]).exits(4).prints("no shard of a campaign was found");
}

#[test]
fn merging_keeps_a_violation_of_a_repeated_shard() {
    let (passed, failed) = (Tribunal::new(), Tribunal::new());
    let text = SMALL.replace("runs = 2", "runs = 1");
    campaign(&passed, &text, &["--seed", "1"]).exits(0);
    campaign(&failed, &text, &["--seed", "1"]).exits(0);
    // Simulations repeat their result, so change it as a live run could.
    let pattern = failed.store().join("campaigns/*/*/result.json");
    let result = glob::glob(&pattern.display().to_string()).unwrap().next().unwrap().unwrap();
    let mut stored: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&result).unwrap()).unwrap();
    stored["exit"] = 1.into();
    std::fs::write(result, stored.to_string()).unwrap();
    let [first, second] = [&passed, &failed].map(|it| it.store().display().to_string());
    passed.call(&["merge", &first, &second]).exits(1);
}

#[test]
fn a_changed_combination_begins_again() {
    let tribunal = Tribunal::new();
    campaign(&tribunal, SMALL, &[]).exits(0);
    let changed = SMALL.replace("runs = 2", "runs = 3");
    let ended = campaign(&tribunal, &changed, &[]).exits(0);
    let ended = ended.prints("1 combinations are new or changed and begin again");
    let ended = ended.prints("2 of 3 combinations are complete and are not repeated");
    ended.prints("No violation found in 11 runs");
}

#[test]
fn errors_name_the_line_of_the_file() {
    let tribunal = Tribunal::new();
    let text = SMALL.replace("\"queue\"", "\"queu\"");
    let ended = campaign(&tribunal, &text, &[]).exits(64);
    ended.prints("campaign.toml:9: unknown workload 'queu'").prints("did you mean 'queue'?");
    let text = SMALL.replace("runs = 4", "run = 4");
    campaign(&tribunal, &text, &[]).exits(64).prints("campaign.toml:4: unknown key 'run'");
    let unseeded = SMALL.replace("seed = 1", "");
    let ended = campaign(&tribunal, &unseeded, &["--shard", "1/2"]).exits(64);
    ended.prints("the shards of a campaign need a common seed");
    campaign(&tribunal, SMALL, &["--shard", "3/2"]).exits(64).prints("--shard 3/2 is not a part");
    tribunal.call(&["campaign", "missing.toml"]).exits(64).prints("missing.toml");
    assert!(!tribunal.store().exists(), "nothing is written");
}
