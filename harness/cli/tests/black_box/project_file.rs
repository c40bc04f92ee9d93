//! The project file, its profiles, and thresholds.

use std::path::PathBuf;
use std::process::Command;

use quick_junit::Report;
use serde_json::{Value, json};

use crate::support::{Ended, Tribunal};

const FILE: &str = r#"[profile.default]
cluster = "sim"
system = "single"
nemesis = "none"
time-limit = "2s"
rate = 100
keep-going = true
options = { keys = 3 }

[profile.ci]
concurrency = 4
overlap = true
thresholds = ["p99 < 1s", "ok > 50%"]

[profile.nightly]
inherits = "ci"
runs = 3
rate = 50
threshold = "p99 < 1ns"
"#;

/// Flags of a short simulation.
const SHORT: &str = "run --cluster sim --system single --nemesis none --time-limit 2s --seed 1";
/// Flags of a simulation that is *unknown* alone, because its few operations miss a shared gate.
const THIN: &str =
    "run --cluster sim --system single --nemesis none --time-limit 10ms --rate 1 --seed 1";

/// Project with this file. Commands run in a folder below it.
struct Project {
    tribunal: Tribunal,
    below: PathBuf,
}

impl Project {
    fn new(text: &str) -> Project {
        let tribunal = Tribunal::new();
        let below = tribunal.file("tribunal.toml", text).with_file_name("below");
        std::fs::create_dir(&below).expect("a folder");
        Project { tribunal, below }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.tribunal.command(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(&self.below);
        command
    }

    fn call(&self, line: &str) -> Ended {
        Ended::of(&mut self.command(line))
    }

    fn text(&self, path: &str) -> String {
        std::fs::read_to_string(self.tribunal.store().join(path)).expect(path)
    }

    fn latest(&self) -> Value {
        serde_json::from_str(&self.text("latest/run.json")).expect("JSON")
    }

    fn last_line(&self) -> Value {
        serde_json::from_str(self.text("runs.jsonl").lines().last().expect("a line")).expect("JSON")
    }

    /// Value and origin of a setting of the last run.
    fn setting(&self, name: &str) -> Value {
        let run = self.latest();
        let found =
            run["settings"].as_array().expect("settings").iter().find(|it| it["name"] == name);
        found.map_or(Value::Null, |it| json!([it["value"], it["origin"]]))
    }
}

#[test]
fn each_setting_says_where_its_value_came_from() {
    let project = Project::new(&format!("\u{feff}{}", FILE.replace('\n', "\r\n")));
    let run = "run --profile nightly --unset runs --time-limit 3s --threshold p99<2s --seed 1";
    project.call(run).exits(0).prints("settings from ../tribunal.toml, profile nightly");
    for (name, value, origin) in [
        ("cluster", "sim", "tribunal.toml, profile default"),
        ("option keys", "3", "tribunal.toml, profile default"),
        ("concurrency", "4", "tribunal.toml, profile ci"),
        ("overlap", "true", "tribunal.toml, profile ci"),
        ("rate", "50", "tribunal.toml, profile nightly"),
        ("time-limit", "3s", "flag"),
        ("threshold", "p99 < 2s", "flag"),
        ("operation-timeout", "1s", "default"),
    ] {
        assert_eq!(project.setting(name), json!([value, origin]), "{name}");
    }
    assert_eq!(project.latest()["thresholds"].as_array().map(Vec::len), Some(2));
}

#[test]
fn the_repeat_command_does_not_depend_on_the_file() {
    let project = Project::new(FILE);
    project.call("run --profile nightly").exits(5);
    let (first, line) = (project.latest(), project.last_line());
    project.tribunal.file("tribunal.toml", "[profile.default]\nnodes = 3\nswarm = true\nruns = 2");
    let repeat = format!("{} --store ../store", line["repeat"].as_str().expect("a command"));
    Ended::of(Command::new("sh").args(["-c", &repeat]).current_dir(&project.below)).exits(5);
    let again = project.latest();
    assert_ne!(first["run_id"], again["run_id"]);
    assert_eq!((&first["plan"], &first["thresholds"]), (&again["plan"], &again["thresholds"]));
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_stored_plans_replay_shrink_and_demo_ignore_the_file() {
    let project = Project::new("[profile.default]\nnodse = 3");
    project.call("demo --cluster sim").exits(1);
    let plan = project.latest()["plan"].clone();
    project.call("replay latest").exits(0);
    project.call("run --plan latest").exits(1);
    assert_eq!(project.latest()["plan"], plan);
    project.tribunal.file("tribunal.toml", FILE);
    project.call("run --plan latest --profile ci").exits(1);
    assert_eq!(project.latest()["plan"], plan);
    assert_eq!(project.latest()["thresholds"][0]["name"], "p99 < 1s");
    project.call("shrink latest --time-limit 100ms").exits(1);
    assert_eq!(project.latest()["thresholds"], Value::Null);
}

#[test]
fn a_stored_plan_takes_only_its_own_folder_from_the_file() {
    let project = Project::new("[profile.default]\nsystem = './below/toy'\nrate = 77");
    project.call("new system toy").exits(0);
    let plan = project.call("run --rate 55 --dry-run --format json").exits(0).stdout;
    project.tribunal.file("stored.json", &plan);
    let again = "run --plan ../stored.json --dry-run --format json";
    let repeated = project.call(again).exits(0);
    assert_eq!(repeated.stdout, plan);
    repeated.prints("system from ../tribunal.toml");
    project.call(&format!("{again} --no-project")).exits(64).prints("give its folder again");
    project.call("new system other").exits(0);
    for (system, name) in [("./below/other", "other"), ("raft", "raft")] {
        project.tribunal.file("tribunal.toml", &format!("[profile.default]\nsystem = '{system}'"));
        project.call(again).exits(64).prints(&format!("'toy', but the project file names {name}"));
        project.call(&format!("{again} --system ./toy")).exits(0);
    }
}

#[test]
fn a_suggested_hunt_ignores_the_file_if_its_run_did() {
    let project = Project::new(FILE);
    project.call(&format!("{SHORT} --no-project")).exits(0).prints(" --no-project --budget");
    for command in [SHORT, "run --plan latest"] {
        assert!(!project.call(command).exits(0).stdout.contains("--no-project"), "{command}");
    }
}

#[test]
fn a_flag_names_another_file_or_none() {
    let project = Project::new(FILE);
    project.tribunal.file("other.toml", "[profile.default]\nnodes = 7");
    project.tribunal.file("empty.toml", "");
    let plan = |flags: &str| {
        let ended = project.call(&format!("run --dry-run --format json {flags}")).exits(0);
        let plan: Value = serde_json::from_str(&ended.stdout).expect("JSON");
        json!([plan["cluster"], plan["nodes"]])
    };
    assert_eq!(plan("--seed 1"), json!(["sim", 1]));
    assert_eq!(plan("--project ../other.toml"), json!(["process", 7]));
    assert_eq!(plan("--project ../empty.toml"), json!(["process", 5]));
    assert_eq!(plan("--no-project"), json!(["process", 5]));
    project.call("run --project none.toml").exits(64).prints("none.toml: No such file");
    project.call("run --profile nighty").exits(64).prints("did you mean 'nightly'?");
    project.call("run --unset swarn").exits(64).prints("did you mean 'swarm'?");
    project.call("run --jobs 2").exits(64).prints("--jobs works only for a batch");
    Tribunal::new().call(&["run", "--profile", "ci"]).exits(64).prints("there is no tribunal.toml");
}

#[test]
fn an_error_in_the_file_has_its_line() {
    for (lines, message, help) in [
        ("nodse = 3", "../tribunal.toml:3: unknown key 'nodse'", "did you mean 'nodes'?"),
        ("nodes = 99", "../tribunal.toml:3: --nodes 99 is out of range", "whole number"),
        ("system = \"rafd\"", ":3: unknown system 'rafd'", "did you mean 'raft'?"),
        ("bugs = [\"session.non\"]", ":3: unknown bug", "did you mean 'session.none'?"),
        ("options = { kees = 3 }", ":3: unknown option 'kees'", "did you mean 'keys'?"),
        ("runs = 0", ":3: --runs 0 is out of range", "whole number"),
        ("thresholds = [\"p99 < 5\"]", ":3: threshold 'p99 < 5' needs a time", "200ms"),
    ] {
        let project =
            Project::new(&format!("\u{feff}[profile.default]\r\nseed = 1\r\n{lines}\r\n"));
        let ended = project.call("run").exits(64).prints(message).prints(help);
        assert_eq!(ended.stderr.matches("error:").count(), 1, "{ended:?}");
        assert!(!project.tribunal.store().exists(), "no run has started");
    }
    Project::new(FILE).call("run --rate 0").exits(64).prints("error: --rate 0 is out of range");
}

#[test]
fn a_missed_threshold_is_exit_5_and_the_verdict_stays() {
    let project = Project::new("");
    let mut command =
        project.command(&format!("{SHORT} --threshold p50<1ns --threshold recovery<5s"));
    let output = command.env("GITHUB_ACTIONS", "true").output().expect("it starts");
    assert_eq!(output.status.code(), Some(5));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.contains("::error title=THRESHOLD MISSED register"), "{errors}");
    let (run, line) = (project.latest(), project.last_line());
    let [p50, recovery] = [0, 1].map(|at| &run["thresholds"][at]);
    assert_eq!(
        json!([run["verdict"], p50["passed"], recovery["passed"]]),
        json!(["valid", false, true])
    );
    let mut gates = run["gates"].as_array().expect("gates").iter();
    let gate = gates.find(|it| it["name"] == "every node ok after the last heal").expect("a gate");
    assert_eq!(recovery["figure"], gate["figure"]);
    let missed = format!("p50 < 1ns: {}", p50["figure"].as_str().expect("a figure"));
    assert_eq!((&line["exit"], &line["missed_thresholds"]), (&json!(5), &json!([missed])));
    let report = Report::deserialize_from_str(&project.text("latest/junit.xml")).expect("JUnit");
    assert_eq!((report.failures, report.errors), (1, 0));
    project.call("check latest").exits(5).prints("VALID");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_more_severe_codes_win_unless_fail_on_accepts_them() {
    let project = Project::new("");
    for (flags, code) in [
        ("--threshold p50<1ns", 2),
        ("--threshold p50<1ns --fail-on invalid", 5),
        ("--threshold throughput>=0 --fail-on invalid", 0),
        ("--threshold p50<1ns --fail-on invalid --runs 2", 5),
        ("--threshold p50<1ns --fail-on invalid --runs 2 --keep-all", 5),
    ] {
        project.call(&format!("{THIN} {flags}")).exits(code);
    }
    let bug = "run --cluster sim --bug read.local_leader --nemesis isolate-leader --nodes 3 \
               --time-limit 10s --seed 7 --rate 300 --concurrency 9 --threshold p50<1ns";
    for batch in ["", " --runs 1"] {
        project.call(&format!("{bug}{batch}")).exits(1);
        project.call(&format!("{bug}{batch} --fail-on harness")).exits(5);
    }
}

#[test]
fn a_healthy_cluster_meets_the_usual_thresholds() {
    let limits = "thresholds = [\"recovery < 5s\", \"p99 < 200ms\", \"ok >= 100%\"]";
    let project = Project::new(&format!("[profile.default]\n{limits}"));
    project.call("run --cluster sim --nemesis none --time-limit 3s --seed 2").exits(0);
}

#[test]
fn a_figure_that_cannot_be_measured_is_a_miss() {
    let project = Project::new("");
    let fault = r#"{"id":1,"family":"kill","kind":"kill","targets":"one","at":{"time":0},"lasts":9000000000}"#;
    project
        .tribunal
        .file("always.json", &format!(r#"{{"tribunal_schedule":1,"faults":[{fault}]}}"#));
    let run =
        "run --cluster sim --time-limit 2s --seed 1 --schedule ../always.json --fail-on invalid";
    project.call(&format!("{run} --threshold p99<1h")).exits(5);
    let figure = "not measured, because no operation ended ok outside faults";
    assert_eq!(project.latest()["thresholds"][0]["figure"], figure);
}

#[test]
fn a_batch_stores_the_runs_that_miss_a_threshold() {
    let project = Project::new(FILE);
    project.call("run --profile ci --runs 3").exits(0).prints("each run: p99 < 1s, ok > 50%");
    let ended = project.call("run --profile nightly").exits(5).prints("3 missed a threshold");
    assert!(ended.stdout.starts_with("VALID, THRESHOLD MISSED"), "{}", ended.stdout);
    project
        .call("run --profile nightly --unset keep-going")
        .exits(5)
        .prints("1 of 3 runs were made");
    project.call("index").exits(0).prints("4 missed a threshold");
}

#[test]
fn a_threshold_does_not_change_the_verdict_in_a_batch() {
    let project = Project::new("");
    project.call(THIN).exits(2);
    project.call(&format!("{THIN} --runs 1 --threshold p50<1ns"));
    let line = project.last_line();
    assert_eq!((&line["verdict"], &line["exit"]), (&json!("valid"), &json!(5)));
}

#[test]
fn live_runs_are_measured_too() {
    let project = Project::new("[profile.default]\njobs = 2\nshrink = true");
    let run = "run --system memory --time-limit 200ms --runs 2 --fail-on invalid --threshold";
    project.call(&format!("{run} throughput>0")).exits(0);
    project
        .call(&format!("{run} throughput>1000000"))
        .exits(5)
        .prints("missed throughput > 1000000");
}

#[test]
fn a_campaign_takes_only_thresholds_from_the_file() {
    let project = Project::new(FILE);
    let matrix = "[[matrix]]\nsystems = [\"single\"]\nclusters = [\"sim\"]\nnemeses = [\"none\"]";
    let text = format!(
        "[defaults]\nseed = 1\ntime-limit = \"2s\"\n{matrix}\n{matrix}\nworkloads = [\"queue\"]\n\
         thresholds = [\"p99 < 2s\"]"
    );
    project.tribunal.file("both.toml", &text);
    let campaign = "campaign ../both.toml --profile nightly --fail-on invalid";
    let ended = project.call(campaign).exits(5);
    let row = |name: &str| ended.stdout.lines().find(|it| it.contains(name)).expect("a row");
    assert!(row("single: register").contains("THRESHOLD MISSED"), "{}", ended.stdout);
    assert!(row("single: queue").contains("✓ VALID"), "{}", ended.stdout);
    assert!(ended.stdout.contains("--no-project") && !ended.stdout.contains("--rate"));
    project.call("merge ../store").exits(5);
    project.call(&format!("{campaign} --threshold p99<3s")).exits(0);
    project.tribunal.file("both.toml", &text.replace("p99", "p98"));
    project.call(campaign).exits(64).prints("both.toml:13: threshold 'p98 < 2s'");
}
