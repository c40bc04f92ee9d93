//! Files of earlier releases can still be read: runs of each cluster, a batch, a plan, a schedule,
//! a bundle, a shrunk run, a counterexample of `explore`, and every field of the JSON output.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tribunal_history::{Bundle, Digest};

use crate::release::{FOURTH, RELEASES, Release, SECOND, THIRD};
use crate::support::{Ended, Place};

pub(crate) fn json(path: &Path) -> Value {
    let text = std::fs::read(path).unwrap_or_else(|_| panic!("{}", path.display()));
    serde_json::from_slice(&text).expect("JSON")
}

/// Reads all files below a folder.
fn files(folder: &Path, found: &mut BTreeMap<PathBuf, Vec<u8>>) {
    for entry in std::fs::read_dir(folder).expect("a folder").flatten() {
        let path = entry.path();
        if path.is_dir() {
            files(&path, found);
        } else {
            let content = std::fs::read(&path).expect("a file");
            found.insert(path, content);
        }
    }
}

#[test]
fn stored_runs_keep_their_verdicts_and_files() {
    for release in &RELEASES {
        let place = Place::of(release);
        let mut before = BTreeMap::new();
        files(&place.path("store/runs"), &mut before);
        for (run, verdict, _) in release.runs() {
            place.call(&["show", run]).exits(0).prints(verdict);
            place.call(&["report", run, "--output", "page.html"]).exits(0);
            let page = std::fs::read_to_string(place.path("page.html")).expect("a page");
            assert!(page.contains("<html") && page.contains(verdict), "{run}");
            let again = [&["run", "--plan", run, "--dry-run"], release.flags(run)].concat();
            place.call(&again).exits(0).prints("schedule");
        }
        for (run, _, code) in release.runs().filter(|(run, ..)| Some(*run) != release.broken) {
            place.call(&["check", run]).exits(code);
        }
        // The violated invariant is not visible in the history, so the check may pass.
        if let Some(broken) = release.broken {
            let checked = place.call(&["check", broken]);
            assert!(matches!(checked.code, Some(0 | 1)), "{checked:?}");
        }
        let mut after = BTreeMap::new();
        files(&place.path("store/runs"), &mut after);
        for (path, content) in before {
            assert!(after.get(&path) == Some(&content), "{} was changed", path.display());
        }
    }
}

#[test]
fn stored_simulations_are_reproduced_or_explained() {
    for release in &RELEASES {
        let place = Place::of(release);
        for run in
            [release.simulated, release.stale, release.shrunk].into_iter().chain(release.broken)
        {
            let ended = place.call(&["replay", run]);
            match ended.code {
                Some(0) => drop(ended.prints("the same bytes")),
                _ => tells_of_another_version(release, ended),
            }
        }
        // Change a digest, as if this version simulated the run differently from its start.
        let path = place.path("store/runs").join(release.long).join("bundle.json");
        let mut bundle: Bundle = serde_json::from_value(json(&path)).expect("a bundle");
        let trace = bundle.trace.as_mut().expect("a trace");
        trace.steps[0].digest = Digest(7);
        std::fs::write(&path, serde_json::to_vec(&bundle.sealed()).unwrap()).unwrap();
        tells_of_another_version(release, place.call(&["replay", release.long]));
    }
}

#[track_caller]
fn tells_of_another_version(release: &Release, ended: Ended) {
    let ended = ended.exits(2).prints(&format!("was not reproduced: tribunal {}", release.version));
    ended.prints("another version may simulate a plan differently").prints("remains valid");
}

#[test]
fn a_stored_failure_is_shrunk_if_it_still_fails() {
    for release in &RELEASES {
        let place = Place::of(release);
        let ended = place.call(&["shrink", release.stale, "--time-limit", "1s"]);
        match ended.code {
            Some(1) => drop(ended.prints("shrunk linearizable")),
            _ => drop(ended.exits(64).prints("another version may behave differently")),
        }
    }
}

#[test]
fn stored_plans_schedules_and_counterexamples_work() {
    for release in &RELEASES {
        let place = Place::of(release);
        let run = place.path("store/runs").join(release.process);
        let file = |name: &str| run.join(name).to_str().expect("UTF-8").to_owned();
        let dry = ["run", "--dry-run", "--format", "json"];
        let plan = |more: &[&str]| -> Value {
            let outcome = place
                .call(&[&dry[..], release.flags(release.process), more].concat())
                .exits(0)
                .stdout;
            serde_json::from_str(&outcome).expect("a plan")
        };
        let stored = json(&run.join("plan.json"));
        // `schedule.json` has the same faults, but also the names of own ones.
        let schedule = stored["schedule"].clone();
        assert!(!schedule["faults"].as_array().expect("faults").is_empty());
        assert_eq!(plan(&["--plan", &file("plan.json")])["schedule"], schedule);
        assert_eq!(plan(&["--plan", release.process])["seed"], stored["seed"]);
        assert_eq!(plan(&["--schedule", &file("schedule.json")])["schedule"], schedule);
        place.call(&["explore", "--replay", "explored.json"]).exits(1).prints(release.explored);
    }
}

#[test]
fn stored_histories_keep_their_verdicts() {
    for release in &RELEASES {
        let place = Place::of(release);
        for (run, code) in [(release.process, 0), (release.stale, 1)] {
            let history = place.path("store/runs").join(run).join("history.jsonl");
            let outside = place.path("history.jsonl");
            std::fs::copy(history, &outside).expect("a copy");
            place.call(&["check", "history.jsonl", "--model", "register"]).exits(code);
        }
    }
}

#[test]
fn stored_batches_and_log_lines_are_listed() {
    for release in &RELEASES {
        let place = Place::of(release);
        let log = std::fs::read_to_string(place.path("store/runs.jsonl")).expect("a log");
        let listed = place.call(&["list", "runs"]).exits(0);
        for (run, ..) in release.runs() {
            assert!(listed.stdout.contains(run), "{}", listed.stdout);
        }
        let outcome = place.call(&["index", "--format", "json"]).exits(0);
        let index: Value = serde_json::from_str(&outcome.stdout).expect("JSON");
        // The line for the passed runs of a batch has no row if it counts none.
        let runs = log.lines().filter(|line| !line.contains("\"runs\":0,"));
        assert_eq!(index["runs"].as_array().expect("runs").len(), runs.count());
    }
}

#[test]
fn a_finished_campaign_is_not_run_again() {
    Place::of(&SECOND).call(&["campaign", "campaign.toml"]).exits(0).prints("nothing is run");
}

#[test]
fn the_server_and_client_of_a_stored_folder_still_run() {
    let python = std::process::Command::new("python3").arg("--version").output();
    let python = python.map_err(|error| format!("python3 does not start: {error}"));
    if crate::prerequisites::is_met("TRIBUNAL_REQUIRE_PROGRAMS", python) {
        let run = "run --system ./toy --nodes 2 --concurrency 2 --nemesis none --time-limit 2s";
        for release in [&SECOND, &THIRD, &FOURTH] {
            Place::of(release).call(&run.split(' ').collect::<Vec<_>>()).exits(0);
        }
    }
}

#[test]
fn every_json_field_of_a_release_still_exists() {
    let place = Place::empty();
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader", "--seed", "1"];
    let run = ["run", "--cluster", "sim", "--nodes", "3", "--rate", "40", "--concurrency", "5"];
    place.call(&[&run[..], &planted].concat()).exits(1);
    let mut missing = Vec::new();
    for release in &RELEASES {
        let fields = json(&release.file("fields.json"));
        for (call, paths) in fields["printed"].as_object().expect("calls") {
            let ended = Place::of(release).call(&call.split(' ').collect::<Vec<_>>());
            let document = serde_json::from_str(&ended.stdout);
            let document = document.unwrap_or_else(|_| panic!("{call}: {ended:?}"));
            missing
                .extend(lacks(&document, paths).into_iter().map(|path| format!("{call}: {path}")));
        }
        for (name, paths) in fields["written"].as_object().expect("files") {
            let text =
                std::fs::read_to_string(place.path("store/latest").join(name)).expect("a file");
            let values = serde_json::Deserializer::from_str(&text).into_iter::<Value>();
            let mut values: Vec<Value> = values.collect::<Result<_, _>>().expect("JSON");
            let is_lines = name.ends_with(".jsonl");
            let document = if is_lines { Value::Array(values) } else { values.remove(0) };
            missing
                .extend(lacks(&document, paths).into_iter().map(|path| format!("{name}: {path}")));
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}

/// Fields that a document should have but lacks.
pub(crate) fn lacks(document: &Value, paths: &Value) -> Vec<String> {
    let mut now = BTreeMap::new();
    kinds(document, String::new(), &mut now);
    // An optional field may change between null and a value.
    let is_there = |path: &str, kind: &Value| {
        now.get(path).is_some_and(|it| it.is_empty() || kind == "null" || kind == it)
    };
    let paths = paths.as_object().expect("paths");
    let missing = paths.iter().filter(|(path, kind)| !is_there(path, kind));
    missing.map(|(path, kind)| format!("{path} ({kind})")).collect()
}

/// Type of the value at each path, as `runs[].seed`; empty if the value is sometimes null.
fn kinds(value: &Value, path: String, found: &mut BTreeMap<String, &'static str>) {
    let kind = match value {
        Value::Null => "",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            items.iter().for_each(|item| kinds(item, format!("{path}[]"), found));
            "array"
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                kinds(value, format!("{path}.{name}"), found);
            }
            "object"
        }
    };
    let known = found.entry(path).or_insert(kind);
    if *known != kind {
        *known = "";
    }
}
