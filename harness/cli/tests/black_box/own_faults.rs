//! Faults that a folder defines, and faults of one group or process.

mod failpoints;

use serde_json::{Value, json};
use tribunal_history::{FaultRecord, Injection};

use crate::prerequisites::has_namespaces;
use crate::support::{Ended, Tribunal, has_program, nodes_of};

/// One Redis server, and a second process that notes each of its starts.
const SYSTEM: &str = r#"
name = "one"
nodes = { min = 1, max = 3, default = 1 }
workloads = ["counter"]
ports = { client = 6379 }
options = { version = "old" }
client = { port = "client", speaks = "redis" }

[[process]]
name = "server"
program = "redis-server"
args = ["--bind", "{listen.client.host}", "--protected-mode", "no", "--appendonly", "yes",
    "--appendfsync", "no"]
ready = { contains = "Ready to accept connections" }

[[process]]
name = "agent"
program = "sh"
args = ["-c", "echo {option.version} >>../starts; sleep 600 & echo up; wait"]
ready = { line = "up" }
"#;

const SHUTDOWN: &str = "redis-cli -h {listen.client.host} shutdown";

/// Table of a fault, in which `$(…)` stands for a command of the shell.
fn fault(name: &str, keys: &str) -> String {
    let keys = keys.replace("$(", "['sh', '-c', '").replace(')', "']");
    format!("[[fault]]\nname = '{name}'\n{keys}\n")
}

fn call(tribunal: &Tribunal, tables: &str, words: &str) -> Ended {
    let file = tribunal.file("system.toml", &format!("{SYSTEM}{tables}"));
    let words = format!("{words} --system {}", file.parent().unwrap().display());
    let mut command = tribunal.command(&words.split_whitespace().collect::<Vec<_>>());
    let ended = Ended::of(command.env("PASSWORD", "swordfish"));
    assert_eq!(nodes_of(&tribunal.store()), [0; 0]);
    ended
}

/// Runs faults that begin together, and last to the end of the load unless they say otherwise.
fn run(tribunal: &Tribunal, tables: &str, mut faults: Value, flags: &str) -> Ended {
    for (fault, id) in faults.as_array_mut().unwrap().iter_mut().zip(1..) {
        (fault["id"], fault["targets"]) = (json!(id), json!({ "nodes": ["n1"] }));
        fault.as_object_mut().unwrap().entry("at").or_insert(json!("300ms"));
    }
    let schedule = json!({ "tribunal_schedule": 1, "faults": faults }).to_string();
    let file = tribunal.file(".schedule.json", &schedule).display().to_string();
    // A list of arguments is a further command before the fault, which a busy machine delays.
    let load = if tables.contains("arguments") { "4s" } else { "1500ms" };
    call(tribunal, tables, &format!("run --seed 1 --time-limit {load} --schedule {file} {flags}"))
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    std::fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap()
}

#[track_caller]
fn assert_evidence(tribunal: &Tribunal, id: usize, texts: &[&str]) {
    let all = stored(tribunal, "faults.jsonl");
    let fault: FaultRecord = serde_json::from_str(all.lines().nth(id - 1).unwrap()).unwrap();
    let text = |it: &Injection| format!("{} {}\n", it.word(), it.text());
    let found: String = fault.injection.iter().chain(&fault.healing).map(text).collect();
    assert!(texts.iter().all(|text| found.contains(text)), "{texts:?} in {found}");
}

#[test]
fn own_faults_give_evidence_and_are_stored_without_commands() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let tables = fault("greet", "start = $(echo hello {node} {env.PASSWORD})\nheal = $(echo bye)")
        + &fault("tune", "node = 'restarts'\noptions = { version = '{option.version}er' }");
    run(&tribunal, &tables, json!([{ "own": "greet" }, { "own": "tune" }]), "").exits(0);
    assert_evidence(&tribunal, 1, &["exit status 0: hello n1 [secret]", "bye"]);
    assert_eq!(stored(&tribunal, "nodes/n1/starts"), "old\nolder\nold\n");
    assert!(
        stored(&tribunal, "run.json").contains("linearizable under greet, tune")
            || stored(&tribunal, "run.json").contains("under pause, greet, tune")
    );
    assert!(stored(&tribunal, "report-counter-schedule-1.html").contains("greet #1"));
    for file in ["plan.json", "test.json", "schedule.json"] {
        assert!(!stored(&tribunal, file).contains("echo"));
    }
    let schedule = format!("--schedule {}/latest/schedule.json", tribunal.store().display());
    for again in ["--plan latest", &schedule] {
        let words = format!("run --dry-run {again}");
        call(&tribunal, &tables, &words).exits(0).prints("tune on n1").prints("{env.PASSWORD}");
        call(&tribunal, "", &words).exits(64).prints("there is no own fault 'greet'");
    }
}

#[test]
fn only_a_run_with_a_fault_needs_its_program() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let tables = fault("greet", "start = $(true)") + &fault("rare", "start = ['absent-program']");
    run(&tribunal, &tables, json!([{ "own": "greet" }]), "").exits(0);
    let with_it = run(&tribunal, &tables, json!([{ "own": "rare" }]), "");
    with_it.exits(69).prints("needs the program 'absent-program'");
    let hunt = call(&tribunal, &tables, "hunt --seed 1 --runs 1 --time-limit 2s");
    hunt.exits(69).prints("needs the program 'absent-program'");
}

#[test]
fn a_removed_node_may_exit_and_returns_with_new_options() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let keys = format!("node = 'leaves'\nstart = $({SHUTDOWN})\noptions = {{ version = 'new' }}");
    let tables = fault("upgrade", &(keys + "\nwhen-ready = $(tail -1 {data}/../starts)"));
    run(&tribunal, &tables, json!([{ "own": "upgrade" }]), "").exits(0);
    assert_evidence(&tribunal, 1, &["exit status 0: new"]);
    assert!(stored(&tribunal, "nodes.jsonl").contains("under the fault 'upgrade'"));
}

#[test]
fn a_refused_start_is_no_evidence_and_wipes_nothing() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let tables = fault("remove", "node = 'stops'\nwipe = true\nstart = $(echo no quorum; exit 1)");
    run(&tribunal, &tables, json!([{ "own": "remove" }]), "")
        .exits(2)
        .prints("No remove fault had an effect");
    assert_evidence(&tribunal, 1, &["skipped", "exit status 1: no quorum"]);
    assert_eq!(stored(&tribunal, "nodes/n1/starts"), "old\n");
}

#[test]
fn commands_that_hang_die_or_lie_are_errors_of_the_harness() {
    if !has_program("redis-server") {
        return;
    }
    let lie = format!("node = 'leaves'\nstart = $({SHUTDOWN}; exit 1)");
    for (keys, text) in [
        ("start = $(sleep 600)\nwithin = '100ms'", "start of 'odd' (sh) did not end within"),
        ("start = $(echo last words; kill -9 $$)", "last words"),
        (&lie, "must exit with status 75"),
    ] {
        let tribunal = Tribunal::new();
        run(&tribunal, &fault("odd", keys), json!([{ "own": "odd", "at": "1ms" }]), "").exits(3);
        assert!(stored(&tribunal, "run.json").contains(text), "{text}");
    }
}

#[test]
fn a_command_that_dies_with_its_node_is_unsure() {
    if !has_program("redis-server") || !has_namespaces() {
        return;
    }
    let tribunal = Tribunal::new();
    let tables = fault("slow", "outside = false\nstart = $(sleep 600)");
    let kill = json!({ "family": "kill", "kind": "kill", "at": "710ms", "lasts": "100ms" });
    let faults = json!([{ "own": "slow", "lasts": "100ms" }, kill]);
    run(&tribunal, &tables, faults, "--cluster virtual --rate 20 --fail-on harness").exits(0);
    assert_evidence(&tribunal, 1, &["indeterminate", "SIGKILL"]);
}

#[test]
fn a_command_that_fails_during_a_crash_is_unsure() {
    if !has_program("redis-server") || !has_namespaces() {
        return;
    }
    let tribunal = Tribunal::new();
    let tables = fault("wait", "start = $(redis-cli -e -h {address.client.host} blpop none 0)");
    let kill = json!({ "family": "kill", "kind": "kill", "at": "710ms", "lasts": "100ms" });
    let faults = json!([{ "own": "wait", "lasts": "100ms" }, kill]);
    run(&tribunal, &tables, faults, "--cluster virtual --rate 20 --fail-on harness").exits(0);
    assert_evidence(&tribunal, 1, &["indeterminate", "exit status 1"]);
}

#[test]
fn a_command_precedes_the_kill_during_it_after_shrinking() {
    if !has_program("redis-server") || !has_namespaces() {
        return;
    }
    let tribunal = Tribunal::new();
    // The server refuses to start if it is killed during this command.
    let start = "echo junk >{data}/appendonlydir/junk; cd {data}/appendonlydir; \
                 mv *.manifest kept; mv junk appendonly.aof.manifest; sleep 1; \
                 mv kept appendonly.aof.manifest";
    let tables = fault("swap", &format!("outside = false\nstart = $({start})"));
    let kill = json!({ "family": "kill", "kind": "kill", "at": "710ms", "lasts": "100ms" });
    let faults = json!([{ "own": "swap", "lasts": "100ms" }, kill]);
    run(&tribunal, &tables, faults, "--cluster virtual --rate 20 --recovery-limit 1s").exits(1);
    let result = call(&tribunal, &tables, "shrink latest --time-limit 2s").stderr;
    let place = |words| result.find(words).unwrap_or_else(|| panic!("{result}"));
    assert!(place("fault 1: 'swap'") < place("fault 2: a kill"), "{result}");
}

#[test]
fn a_command_is_skipped_while_an_earlier_one_runs() {
    if !has_program("redis-server") || !has_namespaces() {
        return;
    }
    let (tribunal, tables) = (Tribunal::new(), fault("slow", "start = $(sleep 0.5)"));
    let at = |time| json!({ "own": "slow", "at": time, "lasts": "100ms", "overlaps": true });
    let faults = json!([at("100ms"), at("300ms"), at("800ms")]);
    run(&tribunal, &tables, faults, "--cluster virtual --rate 20 --fail-on harness").exits(0);
    assert_evidence(&tribunal, 2, &["skipped", "an earlier 'slow' still runs on n1"]);
    assert_evidence(&tribunal, 3, &["exit status 0"]);
}

#[test]
fn a_heal_outlasts_other_faults_and_may_fail_after_them() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let keys = "start = $(true)\nwithin = '600ms'\nheal = ";
    let tables = fault("late", &format!("{keys}$(redis-cli -h {{listen.client.host}} ping)"))
        + &fault("never", &format!("{keys}$(echo broken; exit 1)"));
    let faults = json!([
        { "family": "pause", "kind": "pause", "at": "100ms" },
        { "own": "late", "lasts": "1ms" },
        { "own": "never", "lasts": "1ms" },
    ]);
    run(&tribunal, &tables, faults, "").exits(2).prints("ot every fault was healed");
    assert_evidence(&tribunal, 2, &["exit status 0 in attempt", "PONG"]);
    assert_evidence(&tribunal, 3, &["indeterminate", "broken"]);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_only_a_claim_that_names_a_wipe_is_violated_by_it() {
    if !has_program("redis-server") {
        return;
    }
    let tables =
        fault("erase", "node = 'stops'\nwipe = true") + &fault("idle", "start = $(exit 1)");
    let claim = "[[claim]]\npromise = 'linearizable'\nfaults = ['pause', 'erase']";
    // The claim lacks `idle`, which does not count because it has no effect.
    let faults = json!([{ "own": "erase", "at": "800ms" }, { "own": "idle" }]);
    let tribunal = Tribunal::new();
    run(&tribunal, &tables, faults.clone(), "")
        .exits(2)
        .prints("does not cover these faults: erase");
    run(&tribunal, &(tables + claim), faults, "").exits(1);
    tribunal.call(&["check", "latest"]).exits(1);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_fault_of_one_process_spares_the_others() {
    for cluster in ["process", "namespace"] {
        if !has_program("redis-server") || cluster == "namespace" && !has_namespaces() {
            continue;
        }
        let tribunal = Tribunal::new();
        let faults = json!([
            { "family": "kill", "kind": "kill", "process": "agent" },
            { "family": "pause", "kind": "pause", "process": "server", "at": "800ms" },
        ]);
        run(&tribunal, "", faults, &format!("--cluster {cluster}")).exits(0);
        assert_evidence(&tribunal, 1, &["agent of n1: SIGKILL to 2 processes", "started"]);
        assert_evidence(&tribunal, 2, &["server of n1: SIGSTOP to 1 process", "SIGCONT"]);
        assert_eq!(stored(&tribunal, "nodes/n1/starts"), "old\nold\n");
        assert_eq!(stored(&tribunal, "nodes/n1/stdout.log").matches("Ready to accept").count(), 1);
    }
}

#[test]
fn a_process_that_starts_again_has_no_blocked_signal() {
    if !has_program("redis-server") || !has_namespaces() {
        return;
    }
    let table = "[[process]]\nname = 'status'\nprogram = 'tail'\n\
                 args = ['-n99', '-f', '/proc/self/status']\nready = { line = 'SigBlk' }\n";
    let (tribunal, kill) =
        (Tribunal::new(), json!([{ "family": "kill", "kind": "kill", "process": "status" }]));
    run(&tribunal, table, kill, "--cluster namespace").exits(0);
    let log = stored(&tribunal, "nodes/n1/stdout.log");
    let masks: Vec<_> = log.lines().filter(|line| line.starts_with("SigBlk")).collect();
    assert!(masks.len() > 1 && masks.iter().all(|mask| *mask == masks[0]), "{masks:?}");
}

#[test]
fn nemeses_take_names_of_the_folder() {
    let (tribunal, tables) = (Tribunal::new(), fault("roll", "node = 'stops'\ntarget = 'each'"));
    let plan =
        |nemesis| call(&tribunal, &tables, &format!("run --dry-run --nodes 3 --nemesis {nemesis}"));
    plan("roll,kill:agent:leader").exits(0).prints("roll on turn 2").prints("kill agent on leader");
    plan("roll:follower").exits(0).prints("roll on follower");
    plan("rol").exits(64).prints("'roll'");
    plan("kill:router").exits(64).prints("named processes: server, agent");
    plan("partition:agent").exits(64).prints("only kills and pauses");
    plan("roll,roll:each").exits(64).prints("occurs twice");
}

#[test]
fn wrong_tables_are_refused_with_their_line() {
    for (name, keys, text) in [
        ("kill", "node = 'stops'", "name that is taken"),
        ("a:b", "node = 'stops'", "no name of a fault"),
        ("a", "", "does nothing"),
        ("a", "start = []", "has no program"),
        ("a", "start = $(true)\nwipe = true", "never starts its target"),
        ("a", "node = 'restarts'", "needs `options`"),
        ("a", "node = 'stops'\ntarget = 'boss'", "no target"),
        ("a", "node = 'stops'\ngroup = 'b'", "no group 'b'"),
        ("a", "node = 'stops'\noptions = { b = 1 }", "option 'b'"),
        ("a", "node = 'stops'\noptions = { version = '{env.PASSWORD}' }", "can contain only"),
        ("a", "node = 'stops'\n[[claim]]\npromise = 'causal'\nfaults = ['b']", "unknown fault 'b'"),
    ] {
        let ended = call(&Tribunal::new(), &fault(name, keys), "run --dry-run");
        ended.exits(64).prints(text).prints("system.toml:2");
    }
}
