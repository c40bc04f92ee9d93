//! Assertions that nodes, clients and steps report in the format of the Antithesis SDK.

use std::fs;

use serde_json::{Value, json};
use tribunal_docker::{Engine, Image};

use crate::prerequisites::{has_docker, has_namespaces};
use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const LOAD: &str = "--workload echo --nodes 1 --concurrency 1 --rate 10 --seed 1";

/// Calls the program with the node whose assertions of these messages are false after a restart.
fn call(tribunal: &Tribunal, args: &str, messages: &[&str]) -> Ended {
    let node = tribunal.file("node.py", include_str!("assertions/node.py"));
    let node = json!([&["python3", "-S", node.to_str().unwrap()], messages].concat()).to_string();
    tribunal.call(&args.split(' ').chain(["--maelstrom", &node]).collect::<Vec<_>>())
}

/// Store, and the command for a virtual run whose only kill waits for an assertion.
fn with_kill() -> Option<(Tribunal, String)> {
    let tribunal = (has_worlds() && has_program("python3")).then(Tribunal::new)?;
    let kill = json!({
        "id": 1, "family": "kill", "kind": "kill", "targets": "one", "at": { "time": 0 },
        "lasts": "300ms", "on": { "event": "reaches", "what": "cache is warm" },
    });
    let schedule = json!({ "tribunal_schedule": 1, "faults": [kill] }).to_string();
    let file = tribunal.file("schedule.json", &schedule);
    let run = format!("run --cluster virtual {LOAD} --time-limit 4s --schedule {}", file.display());
    Some((tribunal, run))
}

fn stored(tribunal: &Tribunal, file: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest").join(file)).unwrap()
}

fn page(tribunal: &Tribunal) -> String {
    let mut files = fs::read_dir(tribunal.store().join("latest")).unwrap().flatten();
    let page = files.find(|it| it.path().extension().is_some_and(|it| it == "html"));
    fs::read_to_string(page.unwrap().path()).unwrap()
}

#[test]
fn a_false_assertion_is_a_violation_in_every_output() {
    let Some((tribunal, run)) = with_kill() else { return };
    let ended = call(&tribunal, &format!("{run} --verify"), &["<img> is whole"]).exits(1);
    let checked = tribunal.call(&["check", "latest"]).exits(1);
    let (first, junit) = (page(&tribunal), stored(&tribunal, "junit.xml"));
    for text in [&ended.stdout, &checked.stdout, &first, &junit, &stored(&tribunal, "run.json")] {
        for part in ["is whole", " failed in n1 at ", "place: log.py:7", "details: {"] {
            assert!(text.contains(part), "no '{part}' in {text}");
        }
    }
    assert!(!first.contains("<img") && !junit.contains("<img"));
    tribunal.call(&["report", "latest"]).exits(0);
    assert!(page(&tribunal) == first);
}

#[test]
fn a_known_assertion_hides_no_other() {
    let Some((tribunal, run)) = with_kill() else { return };
    let file = format!("--known-findings={}", tribunal.file("known.toml", "").display());
    call(&tribunal, &run, &["one"]).exits(1);
    tribunal.call(&["known", "add", "latest", "--note=open", &file]).exits(0);
    call(&tribunal, &format!("{run} {file}"), &["one"]).exits(0);
    call(&tribunal, &format!("{run} {file}"), &["one", "two"]).exits(1).prints("'two' failed");
}

#[test]
fn a_batch_passes_and_lists_its_unmet_assertions() {
    let Some((tribunal, run)) = with_kill() else { return };
    call(&tribunal, &format!("{run} --runs 2"), &[])
        .exits(0)
        .prints("2 of 3 met; not met: 'a snapshot is sent'")
        .prints("'a node restarts' ✓ sometimes: true in 2 of 2 runs");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_hunt_shrinks_each_message_by_itself() {
    let Some((tribunal, _)) = with_kill() else { return };
    let hunt = format!("hunt --cluster virtual {LOAD} --nemesis kill --runs 4 --keep-going");
    let ended = call(&tribunal, &format!("{hunt} --format json"), &["one", "two"]).exits(1);
    let report: Value = serde_json::from_str(&ended.stdout).unwrap();
    for (index, message) in ["one", "two"].into_iter().enumerate() {
        let finding = &report["findings"][index];
        assert_eq!(finding["kind"], format!("assertion '{message}': failed assertion"));
        assert_eq!(finding["shrunk_faults"], 1);
    }
    assert_eq!(report["assertions"]["messages"]["a snapshot is sent"]["true_in"], 0);
}

/// Script that reaches an `unreachable` with the message `$1`, and exits at once.
const FAIL: &str = r#"echo 'Assertion output will be sent to: "a"'; echo
fields='"assert_type":"reachability","must_hit":false,"hit":true,"condition":false'
printf '{"antithesis_assert":{%s,"message":"%s","details":"key %s!"}}' "$fields" "$1" "$2" \
  >>"${ANTITHESIS_OUTPUT_DIR:?}/sdk.jsonl"
"#;

const HEAD: &str = r#"name = "asserting"
workloads = ["register"]
nodes = { min = 1, max = 1, default = 1 }
ports = { db = 7000 }
"#;

const DYING: &str = r#"client = { port = "db", speaks = "redis" }
step = [{ name = "make", when = "before-start", run = ["sh", "{here}/fail", "of step"] }]
process = [{ program = "sh", args = ["{here}/fail", "of node", "{env.PASSWORD}"] }]
"#;

fn run_folder(cluster: &str, text: &str) -> (Tribunal, Ended) {
    let (tribunal, system) = (Tribunal::new(), Tribunal::new());
    system.file("fail", FAIL);
    let file = system.file("system.toml", &[HEAD, text].concat());
    let flags = "run --nemesis=none --time-limit=1s --concurrency=1 --seed=1 --cluster";
    let mut command = tribunal.command(&flags.split(' ').chain([cluster]).collect::<Vec<_>>());
    command.arg("--system").arg(file.parent().unwrap()).env("PASSWORD", "open-sesame");
    let ended = Ended::of(&mut command);
    (tribunal, ended)
}

fn expect_last_words(cluster: &str, text: &str) {
    let (tribunal, ended) = run_folder(cluster, text);
    ended
        .exits(1)
        .prints("'of step' failed in step 'make' on n1")
        .prints("'of node' failed in n1")
        .prints("key [secret]!");
    assert!(!tribunal.store().join("latest/assertion-files").exists());
    tribunal.call(&["check", "latest"]).exits(1);
}

#[test]
fn an_assertion_just_before_an_exit_in_the_set_up_counts() {
    let others = [has_namespaces().then_some("namespace"), has_worlds().then_some("virtual")];
    for cluster in ["process"].into_iter().chain(others.into_iter().flatten()) {
        expect_last_words(cluster, DYING);
    }
}

#[tokio::test]
#[ignore = "slow; .ci/slow-tests runs it"]
async fn slow_test_assertions_in_an_own_image_count() {
    if !has_docker().await {
        return;
    }
    let engine = Engine::connect().await.unwrap();
    let image = Image::ensure(&engine, "/bin/bash".as_ref()).await.unwrap().name;
    // Such an image has its only program under this name.
    let text = DYING.replace("\"sh\"", "'/tribunal'");
    expect_last_words("docker", &format!("image = '{image}'\n{text}"));
}

#[test]
fn a_client_may_print_the_notice_and_fail_an_assertion() {
    let text = r#"process = [{ program = "sleep", args = ["1000"], ready = { run = ["true"] } }]
client = { port = "db", program = "sh", args = ["-c", "read a; sh fail mine; echo after; cat"] }
"#;
    let (_tribunal, ended) = run_folder("process", text);
    ended.exits(1).prints("'mine' failed in a client").prints("it answered \"after");
}

#[test]
fn a_broken_assertion_is_named_and_no_pass() {
    if !has_program("redis-server") {
        return;
    }
    let text = r#"client = { port = "db", speaks = "redis" }
step = [{ name = "a", when = "ready", run = ["sh", "{here}/fail", 'a"b'] }]
[[process]]
program = "redis-server"
args = ["--bind", "{listen.db.host}", "--port", "7000", "--protected-mode", "no"]
"#;
    let (tribunal, ended) = run_folder("process", text);
    ended.exits(2).prints("assertion file of step 'a' on n1 ends within a line");
    tribunal.call(&["check", "latest"]).exits(2);
}

/// Folder whose node and whose command after the load run these scripts.
fn scripts(node: &str, after: &str) -> String {
    format!(
        "[[process]]\nprogram = 'sh'\nargs = ['-c', '{node}; echo up; exec sleep 999']\n\
         ready = {{ line = 'up' }}\n[[command]]\nname = 'load'\nrun = ['sleep', '0.3']\n\
         [[command]]\nname = 'last'\nwhen = 'after'\nviolation = [1]\n\
         run = ['sh', '-c', '{after}']\n"
    )
}

fn run_commands(text: &str, flags: &str) -> Ended {
    let tribunal = Tribunal::new();
    tribunal.file("fail", FAIL);
    let file = tribunal.file("system.toml", &(HEAD.replace("\"register\"", "") + text));
    let mut command =
        tribunal.command(&["run", "--cluster=virtual", "--seed=1", "--time-limit=2s"]);
    Ended::of(command.arg("--system").arg(file.parent().unwrap()).args(flags.split(' ')))
}

#[test]
fn only_a_kill_excuses_a_torn_line() {
    if !has_worlds() {
        return;
    }
    let tear = r#"mkdir {shared}/once && printf {{\"antithesis_a >>$ANTITHESIS_SDK_LOCAL_OUTPUT"#;
    for (node, after, flags, exit) in [
        (tear, "true", "--nemesis=kill --fault-length=500ms", 0),
        (tear, "true", "--nemesis=none", 2),
        ("true", tear, "--nemesis=none", 2),
    ] {
        run_commands(&scripts(node, after), flags).exits(exit).prints("ends within a line");
    }
}

#[test]
fn allows_takes_a_long_message_and_notes_a_misspelt_one() {
    if !has_worlds() {
        return;
    }
    let run = |message: &str, allowed: &str, flags: &str| {
        let allows = format!("allows = [\"assertion '{allowed}': failed assertion\"]");
        let tables = scripts("true", &format!("sh fail {message}"));
        run_commands(&format!("{tables}[[claim]]\nfaults = []\n{allows}"), flags)
    };
    let long = "long".repeat(50);
    assert!(!run(&long, &long, "--nemesis=none").exits(0).stdout.contains("no program"));
    for flags in ["--nemesis=none", "--nemesis=none --runs=2"] {
        run("sorted", "sortd", flags).exits(1).prints("'sortd' (did you mean 'sorted'?)");
    }
}
