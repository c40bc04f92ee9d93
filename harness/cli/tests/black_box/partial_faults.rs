//! Faults of one port, slow nodes, and wipes of unmodified programs.

use serde_json::{Value, json};

use crate::containers::with_images;
use crate::prerequisites::has_namespaces;
use crate::support::{Ended, Tribunal, has_program, nodes_of};
use crate::unmodified::has_disks;
use crate::virtual_world::has_worlds;

/// One Redis server.
const STORE: &str = r#"
name = "partial"
workloads = ["counter"]
options = { log = "yes" }
client = { port = "client", speaks = "redis" }

[[group]]
name = "store"
nodes = 1
ports = { client = 6379 }

[[group.process]]
program = "sh"
args = ["-c", """exec redis-server --bind {listen.client.host} \
    --protected-mode no --appendonly {option.log} --appendfsync no"""]
ready = { contains = "Ready to accept connections" }
"#;

/// Two nodes with [`ECHO`], of which n3 talks to n2.
const PAIR: &str = r#"
[[group]]
name = "pair"
nodes = 2
ports = { data = 7101, beat = 7102 }

[[group.process]]
program = "python3"
args = ["-uS", "{here}/echo.py", "{listen.data.host}", "{first.pair.data.host}"]
ready = { line = "up" }
"#;

/// Sends a byte to `data` for each echo of `beat`, so only a fault of `data` alone makes it lag.
const ECHO: &str = r#"
import socket, sys, threading, time
def echo(peer):
    while data := peer.recv(999): peer.send(data)
def serve(server):
    while True: threading.Thread(target=echo, args=server.accept()[:1], daemon=True).start()
def dial(port):
    while True:
        try:
            peer = socket.create_connection((sys.argv[2], port))
            if peer.send(b"x") and peer.recv(1): return peer
        except OSError: time.sleep(0.01)
for port in 7101, 7102:
    server = socket.create_server((sys.argv[1], port))
    threading.Thread(target=serve, args=[server], daemon=True).start()
data, beat, lag, lags = dial(7101), dial(7102), 0, False
print("up")
while beat.send(b"x") and beat.recv(1):
    try:
        lag += data.send(b"x")
        time.sleep(0.02)
        lag -= len(data.recv(999, socket.MSG_DONTWAIT))
    except BlockingIOError: pass
    except OSError: data, lag = dial(7101), 0
    if lag > 9 and not lags: print("lags")
    lags = lag > (1 if lags else 9)
"#;

const CLAIM: &str = "[[claim]]\npromise = 'linearizable'\nfaults = ['disk-loss']\n";

fn store() -> Option<Tribunal> {
    (has_program("redis-server") && has_program("python3")).then(Tribunal::new)
}

/// Runs faults of a second each, two seconds apart unless they say otherwise.
fn run(tribunal: &Tribunal, tables: &str, mut faults: Value, flags: &str) -> Ended {
    let all = faults.as_array_mut().unwrap();
    let load = 2 * all.len();
    for (fault, id) in all.iter_mut().zip(1..) {
        (fault["id"], fault["lasts"]) = (json!(id), json!("1s"));
        fault
            .as_object_mut()
            .unwrap()
            .entry("at")
            .or_insert(json!(format!("{}ms", 2_000 * id - 1_500)));
    }
    tribunal.file("echo.py", ECHO);
    let system = tribunal.file("system.toml", &format!("{STORE}{tables}"));
    let schedule = json!({ "tribunal_schedule": 1, "faults": faults }).to_string();
    let words = format!(
        "run --seed 1 --rate 50 --time-limit {load}s --system {} --schedule {} {flags}",
        system.parent().unwrap().display(),
        tribunal.file(".schedule.json", &schedule).display()
    );
    let ended = tribunal.call(&words.split_whitespace().collect::<Vec<_>>());
    assert_eq!(nodes_of(&tribunal.store()), [0; 0]);
    ended
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    std::fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap()
}

#[track_caller]
fn assert_recorded(tribunal: &Tribunal, texts: &[&str]) {
    let all = stored(tribunal, "faults.jsonl");
    assert!(texts.iter().all(|text| all.contains(text)), "{texts:?} in {all}");
}

fn cut(port: &str) -> Value {
    let kind = json!({ "partition": { "shape": "one", "at_heal": "reset" } });
    json!({ "family": "partition", "kind": kind, "targets": { "nodes": ["n3"] }, "port": port })
}

fn slow(speed: u8) -> Value {
    json!({ "family": "pause", "kind": "pause", "targets": { "nodes": ["n1"] }, "speed": speed })
}

fn wipe(targets: &str) -> Value {
    json!({ "family": "disk-loss", "kind": { "disk": "wipe" }, "targets": targets })
}

fn only_the_named_port_lags(flags: &str) {
    let Some(tribunal) = store() else { return };
    // Only the answers are late, which come from the port.
    let kind = json!({ "packet": { "direction": "inbound", "fault": { "delay": "900ms" } } });
    let mut delay = cut("data");
    (delay["family"], delay["kind"]) = (json!("packet"), kind);
    run(&tribunal, PAIR, json!([delay, cut("data")]), flags).exits(0);
    assert!(stored(&tribunal, "nodes/n3/stdout.log").starts_with("up\nlags\nlags\n"));
    assert!(stored(&tribunal, "schedule.json").contains("\"data\""));
    tribunal.call(&["show"]).prints("partition one on port data");
}

#[test]
fn only_the_named_port_lags_in_a_world() {
    if has_worlds() {
        only_the_named_port_lags("--cluster virtual --verify");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_only_the_named_port_lags_in_live_clusters() {
    only_the_named_port_lags("--cluster process");
    if has_namespaces() {
        only_the_named_port_lags("--cluster namespace");
    }
}

#[test]
fn a_cut_of_an_idle_port_is_no_evidence() {
    let Some(tribunal) = store().filter(|_| has_worlds()) else { return };
    let mut second = cut("data");
    second["at"] = json!("800ms");
    run(&tribunal, PAIR, json!([cut("client"), second]), "--cluster virtual")
        .exits(2)
        .prints("met nothing");
    assert_recorded(&tribunal, &["has fault 1 on port client"]);
}

#[test]
fn a_slow_node_serves_and_its_world_repeats() {
    let Some(tribunal) = store().filter(|_| has_worlds()) else { return };
    run(&tribunal, "", json!([slow(15)]), "--cluster virtual --verify")
        .exits(0)
        .prints("repeats exactly");
    assert_recorded(&tribunal, &["n1 stood still for 8", "in 10 short stops"]);
    tribunal.call(&["show"]).prints("slowed to 15 %");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_wipe_accuses_only_a_system_that_claims_it() {
    let Some(tribunal) = store().filter(|_| has_worlds()) else { return };
    let wiped = |claim, targets, flags| {
        run(&tribunal, claim, json!([wipe(targets)]), &format!("--cluster virtual {flags}"))
    };
    wiped(CLAIM, "all", "--verify").exits(1).prints("repeats exactly");
    wiped("", "all", "").exits(2).prints("does not cover these faults: disk-loss");
    wiped(CLAIM, "one", "").exits(2).prints("last copy");
    wiped(CLAIM, "all", "--option log=no").exits(2).prints("wrote nothing");
}

/// Group `side` of shell scripts beside the store, from n2 on.
fn side(nodes: u16, script: &str) -> String {
    format!(
        "{CLAIM}[[group]]\nname = 'side'\nnodes = {nodes}\nports = {{ side = 7101 }}\n\
         [[group.process]]\nprogram = 'sh'\nargs = ['-c', '{script}; exec sleep 999']\n\
         ready = {{ line = 'up', within = '5s' }}\n"
    )
}

fn wipe_n2(tribunal: &Tribunal, tables: &str, times: usize, flags: &str) -> Ended {
    let mut fault = wipe("all");
    fault["targets"] = json!({ "nodes": ["n2"] });
    run(tribunal, tables, json!(vec![fault; times]), flags)
}

fn wipes_must_meet_all_data(flags: &str) {
    let Some(tribunal) = store().filter(|_| has_worlds() && has_disks()) else { return };
    let given = "[[group.file]]\npath = 'db'\ntext = 'old'\nonce = true\n";
    for (script, exit, text) in [
        (": >{data}/pid", 2, "wrote nothing"),
        ("printf new >{data}/db", 0, "VALID"),
        (": >{data}/log; cat {shared}/db; echo a >>{shared}/db", 2, "data outside {data}"),
    ] {
        let tables = side(1, &format!("{script}; echo up")) + given;
        wipe_n2(&tribunal, &tables, 1, flags).exits(exit).prints(text);
    }
}

#[test]
fn a_wipe_must_meet_all_data_in_a_world() {
    wipes_must_meet_all_data("--cluster virtual");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_wipe_must_meet_all_data_in_namespaces() {
    wipes_must_meet_all_data("--cluster namespace");
}

#[test]
fn a_wipe_of_unwatched_files_needs_the_word_of_the_user() {
    let Some(tribunal) = store().filter(|_| has_worlds()) else { return };
    let flags = "--cluster virtual --option disk-faults=off";
    wipe_n2(&tribunal, &side(1, ": >{data}/db; echo up"), 1, flags)
        .exits(2)
        .prints("n2 may have kept data");
    let file = tribunal.file("beside", "").with_file_name("system.toml");
    let text = format!("not-data = ['*']\n{}", std::fs::read_to_string(&file).unwrap());
    tribunal.file("system.toml", &text);
    let folder = file.parent().unwrap().to_str().unwrap();
    tribunal.call(&["run", "--plan=latest", "--system", folder]).exits(0);
}

#[test]
fn a_wiped_node_that_crashes_is_named_and_blocks_no_check() {
    let Some(tribunal) = store().filter(|_| has_worlds() && has_disks()) else { return };
    let group = side(3, ": >{data}/db; mkdir {shared}/{node} || kill -SEGV $$; echo up");
    for (on, status, exit) in [("first", 0, 0), ("first", 3, 2), ("all", 0, 0), ("all", 3, 1)] {
        let tables = format!(
            "{group}[[step]]\ngroup = 'side'\nname = 'a'\nwhen = 'check'\non = '{on}'\n\
             violation = 3\nrun = ['sh', '-c', 'exit {status}']\n"
        );
        wipe_n2(&tribunal, &tables, 1, "--cluster virtual").exits(exit).prints("SIGSEGV");
    }
}

#[test]
fn a_wipe_skips_a_node_that_is_not_back_from_the_last() {
    let Some(tribunal) = store().filter(|_| has_worlds() && has_disks()) else { return };
    let group = side(1, ": >{data}/db; mkdir {shared}/once && echo up");
    wipe_n2(&tribunal, &group, 2, "--cluster virtual").exits(0);
    assert_recorded(&tribunal, &["n2 is not back from its last wipe"]);
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_a_wipe_that_leaves_a_volume_is_no_pass() {
    let system = r#"name = "kept"
workloads = ["set"]
client = { port = "redis", speaks = "redis" }
[[group]]
name = "db"
image = "REDIS"
ports = { redis = 6379 }
container.shared."/data" = "kept"
process = [{ args = ["--dir", "/data", "--appendonly", "yes", "--protected-mode", "no"] }]
"#;
    let Some(system) = with_images(system).await else { return };
    let (tribunal, mut fault) = (Tribunal::new(), wipe("all"));
    (fault["id"], fault["at"], fault["lasts"]) = (json!(1), json!("1s"), json!("1s"));
    let schedule = json!({ "tribunal_schedule": 1, "faults": [fault] }).to_string();
    let folder = tribunal.file("system.toml", &(system + CLAIM)).with_file_name("");
    let mut command = tribunal.command(&["run", "--seed=1", "--rate=30", "--time-limit=4s"]);
    command.arg("--system").arg(folder);
    command.arg("--schedule").arg(tribunal.file(".schedule.json", &schedule));
    Ended::of(&mut command).exits(2).prints("the wipe of n1 left /data/*");
}

#[test]
fn a_wipe_spares_a_folder_that_is_linked_as_the_data() {
    let Some(tribunal) = store() else { return };
    let outside = tempfile::tempdir().unwrap();
    let kept = outside.path().join("kept");
    std::fs::write(&kept, "text").unwrap();
    let step = format!(
        "[[step]]\nname = 'link'\nwhen = 'before-start'\n\
         run = ['sh', '-c', 'rmdir {{data}} && ln -s {} {{data}}']\n",
        outside.path().display()
    );
    run(&tribunal, &step, json!([wipe("all")]), "--cluster process")
        .exits(3)
        .prints("is a link that the run did not make");
    assert!(kept.exists());
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_etcd_may_refuse_to_start_after_a_wipe() {
    if !has_program("etcd") || !has_disks() {
        return;
    }
    let tribunal = Tribunal::new();
    let words = "run --system etcd --cluster namespace --nemesis wipe --strict-claim --seed 1 \
                 --rate 50 --time-limit 15s";
    tribunal.call(&words.split(' ').collect::<Vec<_>>()).exits(0);
    assert_recorded(&tribunal, &["deleted", "refuses its disk"]);
}

#[test]
fn wrong_ports_and_speeds_are_refused() {
    let Some(tribunal) = store() else { return };
    let (mut pause_of_port, mut slow_cut) = (slow(5), cut("data"));
    (pause_of_port["port"], slow_cut["speed"]) = (json!("data"), json!(5));
    for (fault, text) in [
        (cut("raft"), "ports: beat, client, data"),
        (slow(0), "from 1 to 99"),
        (slow(100), "from 1 to 99"),
        (pause_of_port, "only faults of links"),
        (slow_cut, "only a pause"),
    ] {
        run(&tribunal, PAIR, json!([fault]), "--dry-run").exits(64).prints(text);
    }
    let plan = |it| tribunal.call(&["run", "--system", "redis", "--dry-run", "--nemesis", it]);
    plan("partition:port=sentinel,pause:slow").exits(0).prints("on port sentinel").prints("slowed");
    plan("partition:client").exits(64).prints("write port=client");
    plan("client-cut:port=client").exits(64).prints("only faults of links");
    plan("pause:slow:server").exits(64).prints("only whole nodes");
}
