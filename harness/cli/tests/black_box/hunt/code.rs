//! The view of a hunt into native programs.

mod holds;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::{entries, words};
use crate::support::{Ended, Tribunal, has_program};
use crate::unmodified::{REDIS, has_disks, run};
use crate::virtual_world::has_worlds;

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/hunt/code/node.rs");
const SMALL: &str = "hunt --cluster virtual --nemesis none --nodes 1 --time-limit 1s --rate 20 \
                     --shrink-budget 0 --live-runs 0 --format json";

/// Program of `code/node.rs`, with a store.
struct Node(Tribunal, PathBuf);

impl Node {
    fn built(flags: &str) -> Option<Node> {
        let tribunal = has_worlds().then(Tribunal::new)?;
        let program = tribunal.store().with_file_name("node");
        let node = Node(tribunal, program);
        node.build(flags);
        Some(node)
    }

    fn build(&self, flags: &str) {
        let mut rustc = Command::new(Path::new(env!("CARGO")).with_file_name("rustc"));
        rustc.args(["--edition=2024", SOURCE, "-o"]).arg(&self.1).args(words(flags));
        Ended::of(&mut rustc).exits(0);
    }

    fn hunt(&self, habit: &str, flags: &str, exit: i32) -> Value {
        let mut command = self.0.command(&words(&format!("{SMALL} -w unique-ids {flags}")));
        command.args(["--maelstrom", &json!([self.1, habit]).to_string()]);
        serde_json::from_str(&Ended::of(&mut command).exits(exit).stdout).unwrap()
    }
}

/// Numbers of the reached functions of a package, and of all its functions.
#[track_caller]
fn share(report: &Value, name: &str) -> [u64; 2] {
    let mut packages = report["code"][0]["packages"].as_array().into_iter().flatten();
    let package = packages.find(|it| it["name"].as_str().unwrap().ends_with(name));
    let package = package.unwrap_or_else(|| panic!("no package {name}: {report}"));
    ["reached", "functions"].map(|field| package[field].as_u64().unwrap())
}

#[track_caller]
fn assert_lack(report: &Value, reason: &str) {
    assert!(report["code"].is_null() && report["notes"].to_string().contains(reason), "{report}");
}

#[test]
fn a_hunt_names_the_code_that_no_run_entered() {
    let Some(node) = Node::built("") else { return };
    let report = node.hunt("plain", "--runs 2 --seed 1", 0);
    assert_eq!([share(&report, "node::ids"), share(&report, "node::backup")], [[1, 1], [0, 2]]);
    assert_eq!(share(&report, "node::awkward"), [0, 2], "its third function allows no probe");
    assert!(report["code"][0]["unentered"].to_string().contains("node::backup"));
    let page = fs::read_to_string(report["page"].as_str().unwrap()).unwrap();
    assert!(page.contains("<td>node</td><td>node::backup</td><td>2</td></tr>"));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_reached_code_adds_up_until_the_program_changes() {
    let Some(node) = Node::built("") else { return };
    let file = node.0.file("habit", "backs-up");
    let backup = || share(&node.hunt(file.to_str().unwrap(), "--runs 1", 0), "node::backup");
    assert_eq!(backup(), [2, 2]);
    node.0.file("habit", "plain");
    assert_eq!(backup(), [2, 2]);
    node.build("-C overflow-checks=no");
    assert_eq!(backup(), [0, 2]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_probes_change_no_verdict() {
    let Some(node) = Node::built("") else { return };
    let checking = node.hunt("checks-its-code", "--runs 12 --seed 1", 0);
    assert_lack(&checking, "notices the probes");
    assert_eq!((&checking["runs"]["valid"], entries(&node.0, "runs").len()), (&json!(12), 0));
    assert_eq!(share(&node.hunt("uses-signals", "--runs 1 --seed 1", 0), "node::backup"), [1, 2]);
    let failed = node.hunt("repeats", "--runs 1 --seed 1", 1);
    assert_eq!(share(&failed, "node::ids"), [1, 1]);
    assert_eq!(failed["findings"][0]["repeats_exactly"], true);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stripped_program_gets_a_note() {
    let Some(node) = Node::built("-C strip=symbols") else { return };
    assert_lack(&node.hunt("plain", "--runs 1 --seed 1", 0), "not stripped");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stripped_go_program_shows_its_own_packages() {
    if !has_worlds() || !has_program("etcd") {
        return;
    }
    let ended = Tribunal::new().call(&words(&format!("{SMALL} --system etcd --runs 1 --seed 1")));
    let report: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
    let [reached, all] = share(&report, "/mvcc");
    assert!(all / 5 < reached && reached < all, "{reached} of {all}");
    assert_eq!(share(&report, "/grpcproxy")[0], 0);
    let mut packages = report["code"][0]["packages"].as_array().unwrap().iter();
    assert!(packages.all(|it| it["name"].as_str().unwrap().starts_with("go.etcd.io/")));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_failed_run_names_the_function_of_its_crash() {
    if !has_worlds() || !has_disks() {
        return;
    }
    let cut = ("power", json!({ "crash-at": { "point": "write", "count": 9 } }));
    run(&Tribunal::new(), REDIS, &[cut], "--cluster virtual --rate 40 --option appendfsync=no")
        .exits(1)
        .prints("power #1 met n1")
        .prints("write in flushAppendOnlyFile, called from beforeSleep");
}
