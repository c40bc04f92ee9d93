//! Systems that a folder describes, from `tribunal new` to the verdict. The clients and servers are
//! Python programs, so these tests skip on a machine without Python.

mod doctor;
mod first_tries;
mod unsure_outcomes;

use std::fs;
use std::path::Path;
use std::process::Command;

use tribunal_sampling::sample_of;

use crate::support::{Ended, Tribunal, has_program, nodes_of, wait_until};

/// Runs `tribunal new system toy` beside the store.
fn call_new(tribunal: &Tribunal) -> Ended {
    let beside = tribunal.file("beside", "").parent().unwrap().to_path_buf();
    Ended::of(tribunal.command(&["new", "system", "toy"]).current_dir(beside))
}

/// Makes a new system in the folder `toy` beside the store, and returns the folder.
fn new_system(tribunal: &Tribunal) -> String {
    call_new(tribunal).exits(0).prints("run --system ./toy --nemesis partition");
    tribunal.store().with_file_name("toy").display().to_string()
}

fn replace(folder: &str, file: &str, from: &str, to: &str) {
    let path = Path::new(folder).join(file);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{from}");
    fs::write(path, text.replace(from, to)).unwrap();
}

fn run(tribunal: &Tribunal, folder: &str, flags: &[&str]) -> Ended {
    let fixed = ["run", "--system", folder, "--seed", "3", "--time-limit", "4s"];
    tribunal.call(&[&fixed, flags].concat())
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_new_system_runs_and_its_weak_option_is_found() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    run(&tribunal, &folder, &["--nemesis", "partition"]).exits(0).prints("VALID");
    let weak = ["--nemesis", "partition", "--option", "local-reads=1"];
    run(&tribunal, &folder, &weak).exits(1).prints("stale read");
    tribunal
        .call(&["shrink", "latest"])
        .exits(64)
        .prints("give its folder again with --system FOLDER");
    let without_time = ["shrink", "--system", &folder, "--time-limit", "1ns"];
    tribunal.call(&without_time).exits(2).prints("did not fail in the same way again");
    let project = tribunal.file("toy.toml", "[profile.default]\nsystem = './toy'");
    let by_project = ["shrink", "--project", project.to_str().unwrap(), "--time-limit", "1ns"];
    tribunal.call(&by_project).exits(2).prints("did not fail in the same way again");
    let again = ["run", "--plan", "latest"];
    tribunal.call(&again).exits(64).prints("give its folder again with --system FOLDER");
    replace(&folder, "client.py", "\"\"\"Client for", "\"\"\"The client for");
    tribunal
        .call(&[&again[..], &["--system", &folder, "--dry-run"]].concat())
        .exits(0)
        .prints("has changed since the plan was made");
    call_new(&tribunal).exits(64).prints("choose another name");
}

#[test]
fn processes_that_nodes_started_end_with_a_killed_controller() {
    let tribunal = Tribunal::new();
    // The first child leaves the node's process group, and the second one loses its environment.
    let text = r#"
        name = "scripts"
        nodes = { min = 1, max = 1, default = 1 }
        workloads = ["register"]
        ports = { client = 7000 }
        client = { port = "client", speaks = "redis" }
        [[process]]
        program = "sh"
        args = ["-c", "setsid sleep 100 & a=$!; env -i A=1 sleep 100 & echo $a $! >{here}/pids; wait"]
        ready = { line = "never", within = "60s" }"#;
    let file = tribunal.file("system.toml", text);
    let folder = file.parent().and_then(Path::to_str).unwrap();
    let mut run = tribunal.command(&["run", "--system", folder, "--nemesis", "none"]);
    let mut controller = run.stderr(std::process::Stdio::null()).spawn().unwrap();
    let pids = || fs::read_to_string(file.with_file_name("pids")).unwrap_or_default();
    // The command line of a zombie is empty.
    let sleeps = |pid: &&str| {
        fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| line.starts_with(b"sleep"))
    };
    let sleeping = || pids().split_whitespace().filter(sleeps).count();
    wait_until("both children run", || sleeping() == 2);
    controller.kill().unwrap();
    controller.wait().unwrap();
    wait_until("both children end", || sleeping() == 0);
}

/// Numbers of the busy keys, and of those that are written once, among the first operations.
fn keys(tribunal: &Tribunal, folder: &str, workload: &str) -> (usize, usize) {
    let flags = ["run", "--system", folder, "--workload", workload, "--seed", "1", "--dry-run"];
    let events = tribunal.call(&flags).exits(0).stdout;
    let keys = events.split("\"key\":").skip(1).filter_map(|rest| rest.split(',').next());
    let keys: std::collections::BTreeSet<i64> = keys.map(|it| it.parse().unwrap()).collect();
    (keys.range(..1_000_000_000).count(), keys.range(1_000_000_000..).count())
}

#[test]
fn a_convergent_system_gets_one_busy_key_and_quiet_ones() {
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let all = || ["register", "counter"].map(|workload| keys(&tribunal, &folder, workload));
    replace(&folder, "system.toml", "[\"register\"]", "[\"register\", \"counter\"]");
    assert!(matches!(all(), [(2.., 0), (2.., 0)]), "{:?}", all());
    replace(&folder, "system.toml", "\"linearizable\"", "\"convergent\"");
    assert!(matches!(all(), [(1, 1..), (1, 1..)]), "{:?}", all());
    replace(&folder, "system.toml", "[options]\n", "[options]\nkeys = 3\n");
    assert!(matches!(all(), [(2..=3, 1..), (2..=3, 1..)]), "{:?}", all());
    replace(&folder, "system.toml", "keys = 3", "keys = 1");
    assert_eq!(all(), [(1, 0), (1, 0)]);
    // No workload accepts this value, so it means something else to the folder.
    replace(&folder, "system.toml", "keys = 1", "keys = \"hashed\"");
    assert!(matches!(all(), [(1, 1..), (1, 1..)]), "{:?}", all());
}

#[test]
fn removals_that_no_checker_judges_are_refused() {
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let mix =
        "[[workload]]\nname = 'shrinks'\nobject = 'set'\nfunctions = { add = 2, remove = 1 }\n";
    replace(&folder, "system.toml", "[[claim]]", &format!("{mix}[[claim]]"));
    let plan =
        || tribunal.call(&["run", "--system", &folder, "--workload", "shrinks", "--dry-run"]);
    plan().exits(0);
    replace(&folder, "system.toml", "\"linearizable\"", "\"nothing-lost\"");
    replace(&folder, "system.toml", "[\"register\"]", "[\"set\"]");
    plan().exits(64).prints("use the workload or-set");
}

/// Replaces the server's `perform`. All nodes append a key's changes to one file, and node k sees a
/// change after k times 100 ms. With `local-reads=1`, n3 and the others are cut apart.
const LAGGING_NODES: &str = r#"
import time
def perform(body):
    request = json.loads(body)
    function, value = request["f"], request["value"]
    path = os.path.join(os.path.dirname(__file__), f"changes-{LOCAL_READS}-{request['key']}")
    with open(path, "a+") as file:
        if function == "cas":
            return [-2 if value[0] == -1 else -1, value[1]]  # never the expected value
        if function in ("write", "add"):
            file.write(json.dumps([time.time(), NODE, value]) + "\n")
            return value
        file.seek(0)
        changes = [json.loads(line) for line in file if line.endswith("\n")]
    reaches = lambda node: LOCAL_READS == "0" or (node == "n3") == (NODE == "n3")
    until = time.time() - int(NODE[1:]) / 10
    seen = [it for at, node, it in changes if at < until and reaches(node)]
    return value in seen if function == "contains" else READ
"#;

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_lagging_nodes_are_valid_and_diverging_ones_are_not() {
    if !has_program("python3") {
        return;
    }
    for (workload, promise, read) in sample_of([
        ("register", "convergent", "([None] + seen)[-1]"),
        ("counter", "convergent", "sum(seen)"),
        ("set", "at-least-once", "seen"),
    ]) {
        let tribunal = Tribunal::new();
        let folder = new_system(&tribunal);
        let server =
            format!("{}if __name__", LAGGING_NODES.replace("else READ", &format!("else {read}")));
        replace(&folder, "server.py", "if __name__", &server);
        replace(&folder, "system.toml", "[\"register\"]", &format!("[\"{workload}\"]"));
        replace(&folder, "system.toml", "\"linearizable\"", &format!("\"{promise}\""));
        let call = |flags: &str| {
            let flags = format!("--workload {workload} --nemesis none --time-limit 1s {flags}");
            let args =
                ["run", "--system", &folder, "--seed", "3"].into_iter().chain(flags.split(' '));
            tribunal.call(&args.collect::<Vec<_>>())
        };
        call("--option local-reads=0").exits(0);
        call("--option local-reads=1 --recovery-limit 2s").exits(1);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_fatal_line_about_a_full_disk_is_no_violation() {
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let ends = [
        "import os, sys, threading",
        "def end():",
        "    print('Traceback: No space left on device', file=sys.stderr, flush=True)",
        "    os._exit(1)",
        "threading.Timer(2.5, end).start()\n",
    ];
    let ends = ends.join("\n");
    let path = Path::new(&folder).join("server.py");
    let server = fs::read_to_string(&path).unwrap();
    let (before, main) = server.split_once("if __name__").expect("a main part");
    fs::write(path, format!("{before}{ends}if __name__{main}")).unwrap();
    run(&tribunal, &folder, &["--nemesis", "none"]).exits(3).prints("the disk is full");
}

#[test]
fn wrong_paths_of_a_system_are_explained() {
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    run(&tribunal, &format!("{folder}/system.toml"), &[])
        .exits(64)
        .prints(&format!("name the folder of system.toml, as {folder}/"));
    replace(&folder, "system.toml", "\"python3\"", "\"server.py\"");
    run(&tribunal, &folder, &[]).exits(69).prints("write program = \"{here}/server.py\"");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_killed_server_restarts_with_its_data() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    run(&tribunal, &folder, &["--nemesis", "kill,pause", "--fail-on", "invalid,harness", "-v"])
        .exits(0)
        .prints("kill faults installed ✓");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_client_in_python_needs_no_copy_of_the_module_and_may_print() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    fs::remove_file(Path::new(&folder).join("tribunal_client.py")).unwrap();
    replace(&folder, "client.py", "return result", "print(f, flush=True); return result");
    let flags = "run --nemesis none --concurrency 3 --time-limit 1s --fail-on invalid,harness";
    let args: Vec<_> = flags.split(' ').chain(["--system", &folder]).collect();
    tribunal.call(&args).exits(0);
    replace(&folder, "client.py", "self.http.call(\"GET", "self.htp.call(\"GET");
    tribunal.call(&args).exits(3).prints("no attribute 'htp'");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_client_that_breaks_the_protocol_makes_the_harness_fail() {
    if !has_program("python3") {
        return;
    }
    let answer = "print(json.dumps({\"id\": message[\"id\"], **answer}), file=answers, flush=True)";
    let broken = [
        ("raise RuntimeError(\"out of ideas\")", "out of ideas"),
        ("print(\"hello\", file=answers, flush=True)", "which is no answer"),
        (
            "print(json.dumps({\"id\": 77, **answer}), file=answers, flush=True)",
            "it answered message 77",
        ),
        ("__import__(\"time\").sleep(60)", "did not answer its first message `open` within 30 s"),
    ];
    for (line, expected) in broken {
        let tribunal = Tribunal::new();
        let folder = new_system(&tribunal);
        replace(&folder, "tribunal_client.py", answer, line);
        run(&tribunal, &folder, &["--nemesis", "none"]).exits(3).prints(expected);
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_client_that_ends_during_the_load_makes_the_harness_fail() {
    if !has_program("python3") {
        return;
    }
    let answer =
        "        print(json.dumps({\"id\": message[\"id\"], **answer}), file=answers, flush=True)";
    for (more, expected) in [
        ("        if message[\"id\"] == 9: sys.exit(\"tired\")", "tired"),
        (answer, "it answered message"),
    ] {
        let tribunal = Tribunal::new();
        let folder = new_system(&tribunal);
        replace(&folder, "tribunal_client.py", answer, &format!("{answer}\n{more}"));
        run(&tribunal, &folder, &["--nemesis", "none", "--recovery-limit", "3s"])
            .exits(3)
            .prints(expected);
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_servers_that_do_not_start_are_reported_with_their_last_lines() {
    if !has_program("python3") {
        return;
    }
    let main = "if __name__ == \"__main__\":";
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let refuse = format!("sys.exit(\"I refuse to run as root\")\n{main}");
    replace(&folder, "server.py", main, &refuse);
    run(&tribunal, &folder, &[]).exits(3).prints("I refuse to run as root");
    let never = format!("threading.Event().wait()\n{main}");
    replace(&folder, "server.py", &refuse, &never);
    replace(&folder, "system.toml", "/ready\" }", "/ready\", within = \"1s\" }");
    run(&tribunal, &folder, &[]).exits(3).prints("not ready within");
}

#[test]
fn errors_in_the_description_name_file_and_line() {
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    run(&tribunal, "toy", &[]).exits(64).prints("unknown system 'toy'");
    run(&tribunal, &folder, &["--cluster", "sim"]).exits(64).prints("cannot be simulated");
    run(&tribunal, &folder, &["--cluster", "docker"])
        .exits(64)
        .prints("system.toml names no image");
    run(&tribunal, &folder, &["--workload", "queue"]).exits(64).prints("it can serve: register");
    replace(&folder, "system.toml", "{first.http}", "{first.grpc}");
    run(&tribunal, &folder, &[])
        .exits(64)
        .prints("system.toml:30: unknown placeholder {first.grpc}");
    replace(&folder, "system.toml", "{first.grpc}", "{first.http}");
    replace(&folder, "system.toml", "[\"register\"]", "[\"regster\"]");
    run(&tribunal, &folder, &[]).exits(64).prints("did you mean 'register'?");
    replace(&folder, "system.toml", "[\"regster\"]", "[\"register\"]");
    replace(&folder, "system.toml", "program = \"python3\"", "program = \"no-such-program\"");
    run(&tribunal, &folder, &[]).exits(69).prints("needs the program 'no-such-program'");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_secret_reaches_the_programs_but_no_file() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let secret = "TRIBUNAL_TEST_SECRET";
    replace(
        &folder,
        "system.toml",
        "ready = {",
        &format!("env = {{ PASSWORD = \"{{env.{secret}}}\" }}\nready = {{"),
    );
    let main = "if __name__ == \"__main__\":";
    let check = format!("assert os.environ[\"PASSWORD\"] == \"hunter2\"\n{main}");
    replace(&folder, "server.py", main, &check);
    run(&tribunal, &folder, &[]).exits(64).prints("{env.TRIBUNAL_TEST_SECRET} is not set");
    let flags = ["run", "--system", &folder, "--nemesis", "none", "--time-limit", "1s"];
    let call = |flags: &[&str]| Ended::of(tribunal.command(flags).env(secret, "hunter2"));
    call(&flags).exits(0);
    let dry = call(&[&flags[..], &["--dry-run"]].concat());
    assert!(!dry.exits(0).stdout.contains("hunter2"));
    let found =
        Command::new("grep").args(["-rl", "hunter2"]).arg(tribunal.store()).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&found.stdout), "");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_node_is_down_when_one_of_its_processes_ends() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    // The second process of a node ends once the node has stored something.
    let waits = "until [ -s {data}/store.json ]; do sleep 0.1; done";
    let next = "# The program that performs";
    let second = format!("[[process]]\nprogram = \"sh\"\nargs = [\"-c\", \"{waits}\"]\n\n{next}");
    replace(&folder, "system.toml", next, &second);
    let flags = ["--nemesis", "none", "--recovery-limit", "1s"];
    run(&tribunal, &folder, &flags).exits(1).prints("sh: exit status 0");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_workload_of_the_folder_is_run_and_checked_again() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let claim = "# What the system promises";
    let workload = "[[workload]]\nname = \"few-values\"\nobject = \"register\"\n\
                    functions = { read = 3, write = 1 }\nvalues = 4\nmodel = \"regular\"\n\n";
    replace(&folder, "system.toml", claim, &format!("{workload}{claim}"));
    let flags = ["--nemesis", "none", "--workload", "few-values"];
    run(&tribunal, &folder, &flags).exits(0).prints("regular");
    let again = tribunal.call(&["check", "latest"]).exits(0);
    assert!(!again.stdout.contains("cas"), "{}", again.stdout);
    replace(&folder, "system.toml", "\"regular\"", "\"reguler\"");
    run(&tribunal, &folder, &flags).exits(64).prints("there is no model 'reguler'");
}

#[test]
fn shares_of_functions_may_have_any_sum() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let claim = "# What the system promises";
    let workload = "[[workload]]\nname = \"halves\"\nobject = \"register\"\n\
                    functions = { read = 2147483648, write = 2147483648 }\n\n";
    replace(&folder, "system.toml", claim, &format!("{workload}{claim}"));
    let planned = run(&tribunal, &folder, &["--workload", "halves", "--dry-run"]);
    planned.exits(0).prints("read").prints("write");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_existing_nodes_are_tested_and_keep_running() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    // Port 0 lets the kernel choose a free port. The listener closes at once, so that the server
    // can use this port.
    let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let server = format!("python3 {folder}/server.py n1 {free} {free} {folder} 0");
    let script = format!(
        "cd {folder}\ncase $1 in\nstart) setsid {server} >server.log 2>&1 & echo $! >pid ;;\n\
         kill) kill -9 $(cat pid) ;;\nesac\n"
    );
    let script = tribunal.file("control.sh", &script).display().to_string();
    let control = |what: &str| Command::new("sh").args([&script, what]).status().unwrap();
    assert!(control("start").success());
    let description = format!(
        "name = \"theirs\"\nworkloads = [\"register\"]\n[[node]]\naddress = \"{free}\"\n\
         kill = [\"sh\", \"{script}\", \"kill\"]\nstart = [\"sh\", \"{script}\", \"start\"]\n\
         [client]\nprogram = \"python3\"\nargs = [\"{{here}}/client.py\"]\nnew-keys = true\n"
    );
    fs::write(Path::new(&folder).join("system.toml"), description).unwrap();
    let (ended, is_live) = std::thread::scope(|scope| {
        let running = scope.spawn(|| run(&tribunal, &folder, &[]));
        wait_until("a client program runs", || !nodes_of(&tribunal.store()).is_empty());
        let ledger = fs::File::open(tribunal.store().join("latest/ledger.jsonl")).unwrap();
        let is_live = ledger.try_lock().is_err();
        (running.join().unwrap(), is_live)
    });
    let stays = std::net::TcpStream::connect(free).is_ok();
    let cut = run(&tribunal, &folder, &["--nemesis", "pause"]);
    replace(&folder, "system.toml", "\"kill\"]", "\"nothing\"]");
    replace(&folder, "system.toml", "\"start\"]", "\"nothing\"]");
    let unharmed = run(&tribunal, &folder, &[]);
    assert!(control("kill").success());
    ended.exits(0).prints("kill");
    assert!(is_live, "the ledger was not locked, so `clean` would end the client programs");
    assert!(stays, "the server has ended with the run");
    cut.prints("no commands `pause` and `resume`");
    // The values of the earlier runs would make this run invalid.
    unharmed.exits(2).prints("met nothing").prints("the nodes kept answering");
}
