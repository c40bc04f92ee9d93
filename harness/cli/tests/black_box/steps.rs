//! Steps of a folder: their order, their places, their verdicts and their failures.

use std::fs;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_docker::{Engine, Image};

use crate::prerequisites::{has_docker, has_namespaces};
use crate::support::{Ended, Tribunal, has_program, nodes_of, wait_until};

const SECRET: &str = "open-sesame";

const HEAD: &str = r#"name = "stepped"
workloads = ["register"]
client = { port = "db", speaks = "redis" }
"#;

/// Node that serves nobody, for runs that end in their set-up.
const IDLE: &str = r#"nodes = { min = 1, max = 1, default = 1 }
ports = { db = 7000 }
process = [{ program = "sleep", args = ["1000"], ready = { run = ["true"] } }]
"#;

/// Redis, and a node that starts after it.
const GROUPS: &str = r#"[[group]]
name = "late"
nodes = 1
after = ["db"]
[[group.process]]
program = "sh"
args = ["-c", "echo late >>{here}/order; echo $$ >pid; exec sleep 1000"]
ready = { run = ["test", "-s", "pid"] }
[[group]]
name = "db"
nodes = 1
ports = { db = 7000 }
file = [{ path = "redis.conf", text = "bind {listen.db.host}\nprotected-mode no\n" }]
[[group.process]]
program = "redis-server"
args = ["./redis.conf"]
ready = { run = ["redis-cli", "-h", "{listen.db.host}", "-p", "7000", "ping"] }
[[step]]
name = "configure"
when = "before-start"
group = "db"
run = ["sh", "-c", "echo port 7000 >>redis.conf"]
"#;

fn step(name: &str, when: &str, script: &str, more: &str) -> String {
    format!("[[step]]\nname = '{name}'\nwhen = '{when}'\nrun = ['sh', '-c', '{script}']\n{more}\n")
}

fn check(name: &str, script: &str) -> String {
    step(name, "check", script, "violation = 3")
}

fn run(tribunal: &Tribunal, cluster: &str, nodes: &str, steps: &[String]) -> Command {
    let file = tribunal.file("system.toml", &[HEAD, nodes, &steps.concat()].concat());
    let mut command =
        tribunal.command(&["run", "--nemesis=none", "--time-limit=1s", "--cluster", cluster]);
    command.args(["--seed=1", "--system"]).arg(file.parent().unwrap()).env("PASSWORD", SECRET);
    command
}

fn clusters() -> impl Iterator<Item = &'static str> {
    ["process"].into_iter().chain(has_namespaces().then_some("namespace"))
}

fn stored(tribunal: &Tribunal, file: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest").join(file)).unwrap()
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_steps_run_in_order_at_their_places_and_save_their_output() {
    for cluster in clusters().filter(|_| has_program("redis-server")) {
        let tribunal = Tribunal::new();
        let steps = [
            step("keep", "after-run", "cat {here}/order; echo {env.PASSWORD}", "save = 'order'"),
            check("alive", "kill -0 $(cat pid) && echo check >>{here}/order"),
            step("whole", "ready", "echo whole {node} >>{here}/order", "on = 'all'"),
            step(
                "ask",
                "ready",
                "redis-cli -u redis://{address.db} ping >>order",
                "group = 'db'\noutside = true",
            ),
        ];
        let command = || run(&tribunal, cluster, GROUPS, &steps);
        Ended::of(command().arg("--dry-run"))
            .exits(0)
            .prints("late  starts after db")
            .prints("n2  step ask, when db is ready, outside:")
            .prints("{env.PASSWORD}");
        Ended::of(&mut command()).exits(0);
        let order = stored(&tribunal, "nodes/n2/saved/order");
        assert_eq!(order, "PONG\nlate\nwhole n1\nwhole n2\ncheck\n[secret]\n");
        assert!(!stored(&tribunal, "nodes/n2/commands.log").contains(SECRET));
    }
}

#[test]
fn the_final_reads_wait_for_a_step_after_the_last_heal() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let healed = |script| [step("repair", "healed", script, "group = 'db'")];
    let erases = healed("redis-cli -u redis://{address.db} flushall");
    Ended::of(&mut run(&tribunal, "process", GROUPS, &erases)).exits(1).prints("had acknowledged");
    Ended::of(&mut run(&tribunal, "process", GROUPS, &healed("echo no $((6*7)); exit 1")))
        .exits(3)
        .prints("no 42");
}

#[test]
fn a_failed_check_is_a_violation_that_the_stored_run_keeps() {
    if !has_program("redis-server") {
        return;
    }
    let (tribunal, steps) =
        (Tribunal::new(), [check("index", "echo page $((6*7)) is torn; exit 3")]);
    let ran = Ended::of(&mut run(&tribunal, "process", GROUPS, &steps));
    assert!(stored(&tribunal, "report-register-none-1.html").contains("page 42 is torn"));
    for ended in [ran, tribunal.call(&["check", "latest"])] {
        ended.exits(1).prints("failed check").prints("page 42 is torn");
    }
}

#[test]
fn a_check_that_hangs_or_crashes_gives_no_verdict() {
    if !has_program("redis-server") {
        return;
    }
    let steps = [
        check("hangs", "sleep 1000") + "within = '100ms'\n",
        check("dies", "kill -9 $$"),
        check("fails", "exit 1"),
        check("raises", "echo \"Traceback (most recent call last):\"; exit 3"),
        step("saves", "after-run", "exit 4", ""),
    ];
    let tribunal = Tribunal::new();
    Ended::of(&mut run(&tribunal, "process", GROUPS, &steps)).exits(3);
    let trial = stored(&tribunal, "run.json");
    for text in [
        "'hangs' (sh) did not end within",
        "'dies' (sh) ended with signal SIGKILL",
        "'fails' (sh) ended with exit status 1",
        "after a crash, step 'raises'",
        "n2: step 'saves'",
    ] {
        assert!(trial.contains(text), "{text}: {trial}");
    }
}

#[test]
fn a_failed_step_ends_the_set_up_with_its_name_and_last_lines() {
    for cluster in clusters() {
        let missing = |name| step("a", "ready", "", "").replace("'sh'", name);
        let cases = [
            (step("a", "before-start", "echo no {env.PASSWORD}; exit 7", ""), 3, "no [secret]"),
            (step("a", "ready", "printf \"\\377\\033\"; exit 7", ""), 3, "step 'a' (sh) ended"),
            (step("a", "ready", "sleep 1000 & yes", "within = '200ms'"), 3, "did not end"),
            (missing("'./absent'"), 3, "cannot run"),
            (missing("'absent-program'"), 69, "needs the program 'absent-program'"),
        ];
        for (step, code, text) in cases {
            let tribunal = Tribunal::new();
            Ended::of(&mut run(&tribunal, cluster, IDLE, &[step])).exits(code).prints(text);
            wait_until("all processes end", || nodes_of(&tribunal.store()).is_empty());
        }
    }
}

#[test]
fn steps_for_nodes_that_run_already_run_in_the_folder() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let node = format!("node = [{{ address = '{}' }}]\n", listener.local_addr().unwrap());
    let (tribunal, steps) =
        (Tribunal::new(), [step("a", "ready", "echo {node} *.toml; false", "")]);
    Ended::of(&mut run(&tribunal, "process", &node, &steps)).exits(3).prints("n1 system.toml");
}

#[test]
fn no_step_outlives_an_interrupt_or_the_kill_of_tribunal() {
    let cases =
        [("before-start", Signal::SIGINT), ("ready", Signal::SIGINT), ("ready", Signal::SIGKILL)];
    for (cluster, (when, signal)) in clusters().flat_map(|it| cases.map(|case| (it, case))) {
        let tribunal = Tribunal::new();
        let steps = [step("a", when, "sleep 1000 & touch {here}/began; wait", "")];
        let mut command = run(&tribunal, cluster, IDLE, &steps);
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        wait_until("the step runs", || tribunal.store().with_file_name("began").exists());
        kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
        assert_eq!(child.wait().unwrap().code(), (signal == Signal::SIGINT).then_some(130));
        wait_until("all processes end", || nodes_of(&tribunal.store()).is_empty());
    }
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_steps_in_containers_share_the_data_of_their_node() {
    if !has_docker().await {
        return;
    }
    let engine = Engine::connect().await.unwrap();
    let image = Image::ensure(&engine, "/bin/bash".as_ref()).await.unwrap().name;
    let node = IDLE
        .replace("[\"1000\"]", "['-c', 'kill -STOP $$']")
        .replace("\"true\"", "'sh', '-c', ':'");
    let text = [
        format!("image = '{image}'\n{}", node.replace("\"sleep\"", "'sh'")),
        step("a", "before-start", "echo {here}/*.toml >made", ""),
        step("b", "ready", "echo $HOSTNAME $PWD $(<made); exit 7", ""),
    ];
    // Such an image has its only program under this name.
    let (tribunal, text) = (Tribunal::new(), text.concat().replace("'sh'", "'/tribunal'"));
    Ended::of(&mut run(&tribunal, "docker", &text, &[]))
        .exits(3)
        .prints("n1 /data /system/system.toml");
}

#[test]
fn writes_must_work_again_only_after_a_healed_step() {
    if !has_program("redis-server") {
        return;
    }
    let (tribunal, redis) = (Tribunal::new(), "redis-cli -u redis://{address.db}");
    // With this setting and no replica, Redis refuses every write.
    let set = |replicas| format!("{redis} config set min-replicas-to-write {replicas}");
    let fault =
        format!("[[fault]]\nname = 'fence'\ngroup = 'db'\nstart = ['sh', '-c', '{}']\n", set(1));
    let steps = [step("unfence", "healed", &(set(0) + " >>{here}/runs"), "group = 'db'"), fault];
    let file = tribunal.file("system.toml", &[HEAD, GROUPS, &steps.concat()].concat());
    let faults = r#"[{"id":1,"own":"fence","targets":"one","at":"500ms","lasts":"300ms"}]"#;
    let schedule = format!(r#"{{"tribunal_schedule":1,"faults":{faults}}}"#);
    let schedule = tribunal.file("fence.json", &schedule);
    let mut command =
        tribunal.command(&["run", "--time-limit=1s", "--recovery-limit=2s", "--seed=1"]);
    command.arg("--schedule").arg(schedule).arg("--system").arg(file.parent().unwrap());
    Ended::of(command.args(["--fail-on", "invalid,harness"])).exits(0);
    let history = stored(&tribunal, "history.jsonl");
    let last_write = history.lines().rfind(|it| it.contains(r#""f":"write""#)).unwrap();
    assert!(last_write.contains(r#""type":"ok""#), "{last_write}");
    let runs = fs::read_to_string(file.with_file_name("runs")).unwrap();
    assert_eq!(runs, "OK\nOK\n", "the later writes need the step too");
}
