//! Whole runs in a virtual world: repetition, differences, gaps, kills and refusals.

use std::fs;
use std::process::{Child, Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::prerequisites::is_met;
use crate::support::{Ended, Tribunal, has_program, program, wait_until};

const NODE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/virtual_world/node.py");
const SHORT: &str = "--nemesis none --time-limit 1s --rate 10";

/// Whether this machine allows a virtual world.
///
/// # Panics
/// If it does not and both `TRIBUNAL_REQUIRE_TRACER` and `TRIBUNAL_REQUIRE_NAMESPACES` are set.
pub(crate) fn has_worlds() -> bool {
    let variable = match std::env::var_os("TRIBUNAL_REQUIRE_TRACER") {
        Some(_) => "TRIBUNAL_REQUIRE_NAMESPACES",
        None => "TRIBUNAL_REQUIRE_TRACER",
    };
    is_met(variable, tribunal_world::probe(&program()))
}

/// Store, and a node that executes a Python statement for each request. `sys.argv[2]` is the path
/// of a folder that outlives the worlds.
struct Subject {
    tribunal: Tribunal,
    node: String,
}

impl Subject {
    fn new(statement: &str) -> Option<Subject> {
        let tribunal = Tribunal::new();
        // A file among the arguments would count for the digest of the system.
        let folder = tribunal.store().with_file_name("");
        let node = serde_json::json!(["python3", "-S", NODE, statement, folder]).to_string();
        (has_worlds() && has_program("python3")).then_some(Subject { tribunal, node })
    }

    fn command(&self, flags: &str) -> Command {
        let mut command = self.tribunal.command(&["run", "--maelstrom", &self.node]);
        let fixed = "--cluster virtual --workload unique-ids --nodes 1";
        command.args(fixed.split(' ').chain(flags.split(' ')));
        command
    }

    fn run(&self, flags: &str) -> Ended {
        Ended::of(&mut self.command(&format!("{SHORT} {flags}")))
    }

    fn replay(&self) -> Ended {
        self.tribunal.call(&["replay", "--maelstrom", &self.node])
    }

    fn stored(&self, name: &str) -> String {
        fs::read_to_string(self.tribunal.store().join("latest").join(name)).unwrap_or_default()
    }

    /// Starts a run of hours, and waits for its load.
    fn start(&self) -> Child {
        let mut command = self.command("--seed 1 --nemesis none --time-limit 10h --rate 10");
        let run = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        wait_until("the load runs", || self.stored("history.jsonl").contains("\"ok\""));
        run
    }
}

/// All processes below this one, each before its children.
pub(crate) fn descendants(process: u32) -> Vec<u32> {
    let threads = fs::read_dir(format!("/proc/{process}/task")).unwrap().flatten();
    let lists: String =
        threads.flat_map(|it| fs::read_to_string(it.path().join("children"))).collect();
    let children = lists.split_whitespace().map(|child| child.parse().unwrap());
    children.flat_map(|child| [vec![child], descendants(child)].concat()).collect()
}

fn exit_after(signal: Signal, process: u32, mut run: Child) -> Option<i32> {
    kill(Pid::from_raw(process.cast_signed()), signal).unwrap();
    wait_until("the run ends", || run.try_wait().unwrap().is_some());
    run.wait().unwrap().code()
}

#[test]
fn only_the_seed_decides_history_and_logs() {
    let Some(subject) = Subject::new("pass") else { return };
    let [first, again, other] = [(1, "xterm"), (1, "dumb"), (2, "dumb")].map(|(seed, terminal)| {
        let mut command = subject.command(&format!("{SHORT} --seed {seed} --threshold p99<1ns"));
        Ended::of(command.env("TERM", terminal)).exits(0).prints("Threshold not applied: p99");
        ["history.jsonl", "nodes/n1/stderr.log"].map(|name| subject.stored(name))
    });
    assert_eq!(first, again);
    assert!(first[0] != other[0] && first[1] != other[1], "{first:?}");
}

#[test]
fn a_run_that_added_faults_is_replayed() {
    let Some(subject) = Subject::new("pass") else { return };
    Ended::of(&mut subject.command("--nemesis kill,pause --seed 1 --rate 5")).exits(0);
    let [plan, world]: [serde_json::Value; 2] = ["plan.json", "world.json"]
        .map(|name| serde_json::from_str(&subject.stored(name)).unwrap());
    let count = |plan: &serde_json::Value| plan["schedule"]["faults"].as_array().unwrap().len();
    assert!(count(&plan) > count(&world["inputs"]["plan"]));
    subject.replay().exits(0).prints("the same bytes");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_client_program_learns_nothing_of_its_store() {
    if !has_worlds() || !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let call = |args: &str| {
        let mut command = tribunal.command(&args.split(' ').collect::<Vec<_>>());
        Ended::of(command.current_dir(tribunal.store().with_file_name("")))
    };
    call("new system toy").exits(0);
    let run = "run --system ./toy --cluster virtual --nodes 1 --concurrency 1 --rate 50 --seed 1";
    call(&format!("{run} --nemesis none --time-limit 1s --verify"))
        .exits(0)
        .prints("The run repeats exactly");
}

#[test]
fn a_violation_is_run_again_and_replayed() {
    let Some(subject) = Subject::new("reply['id'] = 7") else { return };
    subject.run("--seed 1").exits(1).prints("The run repeats exactly");
    assert!(subject.stored("report-unique-ids-none-1.html").contains("The run repeats exactly"));
    assert_eq!(subject.stored("second-run/history.jsonl"), "");
    subject.replay().exits(0).prints("the same bytes").prints("INVALID");
    fs::write(subject.tribunal.store().join("latest/world.json"), "{}").unwrap();
    subject.replay().exits(65).prints("was changed");
}

#[test]
fn a_divergence_names_its_first_call_and_line() {
    let remembers = "with open(sys.argv[2] + 'count', 'a') as file: \
                     file.write('.'); print(file.tell(), file=sys.stderr)";
    let Some(subject) = Subject::new(remembers) else { return };
    subject
        .run("--seed 1 --verify")
        .exits(3)
        .prints("does not repeat exactly")
        .prints("write by thread");
    assert_ne!(subject.stored("second-run/nodes/n1/stderr.log"), "");
    subject.replay().exits(3).prints("nodes/n1/stderr.log differs from line");
}

#[test]
fn a_changed_program_is_named_by_its_digest() {
    let starts = "reply['id'] += str(os.spawnl(os.P_WAIT, sys.argv[2] + 'true', 'true'))";
    let Some(subject) = Subject::new(starts) else { return };
    let helper = subject.tribunal.store().with_file_name("true");
    // Another test's child could inherit a file that this process writes, and keep it busy.
    let install = |source| Ended::of(Command::new("cp").arg(source).arg(&helper)).exits(0);
    install("/bin/true");
    subject.run("--seed 1").exits(0);
    install("/bin/false");
    subject.replay().exits(2).prints(&format!("{} has changed: SHA-256", helper.display()));
}

#[test]
fn a_changed_limit_is_named() {
    let Some(subject) = Subject::new("reply['id'] += str(os.sysconf('SC_OPEN_MAX'))") else {
        return;
    };
    subject.run("--seed 1").exits(0);
    let replay = subject.tribunal.command(&["replay", "--maelstrom", &subject.node]);
    let mut limited = Command::new("sh");
    limited.args(["-c", "ulimit -n 900 && exec \"$@\"", "sh"]).arg(program());
    limited.envs(replay.get_envs().filter_map(|(name, value)| Some((name, value?))));
    Ended::of(limited.args(replay.get_args())).exits(2).prints("`ulimit -Hn` has changed");
}

#[test]
fn an_inexact_call_excuses_a_crash_but_no_duplicate() {
    // io_uring_setup, and fcntl with O_ASYNC.
    let (refused, inexact) = ("425, 1, 0", "72, 2, 4, 0o20000");
    // A crash right after a refusal would be doubted too.
    let crash = "body['msg_id'] > 2 and (time.sleep(1.1), os._exit(1))";
    let duplicate = "reply['id'] = 7";
    for (call, defect, exit, gap) in [
        (refused, crash, 1, "refused: "),
        (inexact, crash, 2, "Tribunal could not follow a system call"),
        (inexact, duplicate, 1, "may differ from Linux: "),
    ] {
        let statement = format!("import ctypes; ctypes.CDLL(None).syscall({call}); {defect}");
        let Some(subject) = Subject::new(&statement) else { return };
        subject.run("--seed 1 --concurrency 1 --recovery-limit 1s").exits(exit).prints(gap);
        subject.tribunal.call(&["check", "latest"]).exits(exit);
    }
}

#[test]
fn nothing_survives_the_kill_of_a_controller() {
    for depth in 0..4 {
        let Some(subject) = Subject::new("pass") else { return };
        let run = subject.start();
        let processes = [vec![run.id()], descendants(run.id())].concat();
        assert!(processes.len() > 4, "{processes:?}");
        assert_eq!(exit_after(Signal::SIGKILL, processes[depth], run), (depth > 0).then_some(3));
        let is_gone = |process| fs::read_link(format!("/proc/{process}/exe")).is_err();
        wait_until("all processes end", || processes.iter().all(is_gone));
    }
}

#[test]
fn a_kill_between_two_steps_of_the_supervisor_ends_the_run() {
    let is_stopped = |process: u32| {
        let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
        status.contains("stopped)") || status.contains("tracing stop)")
    };
    let pid = |process: u32| Pid::from_raw(process.cast_signed());
    // The supervisor may be stopped anywhere, and only most places lead to the race.
    for _attempt in 0..3 {
        let Some(subject) = Subject::new("pass") else { return };
        let run = subject.start();
        let [_keeper, supervisor, controller, ..] = descendants(run.id())[..] else { panic!() };
        kill(pid(supervisor), Signal::SIGSTOP).unwrap();
        wait_until("the supervisor stops", || is_stopped(supervisor));
        kill(pid(controller), Signal::SIGKILL).unwrap();
        wait_until("the controller stops at its exit", || is_stopped(controller));
        assert_eq!(exit_after(Signal::SIGCONT, supervisor, run), Some(3));
    }
}

#[test]
fn an_interrupted_run_is_judged_and_not_replayed() {
    let Some(subject) = Subject::new("pass") else { return };
    let run = subject.start();
    assert_eq!(exit_after(Signal::SIGINT, run.id(), run), Some(130));
    assert!(subject.stored("summary.md").contains("until then was judged"));
    subject.replay().exits(64).prints("was interrupted");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_endless_loop_is_named_and_ends() {
    let Some(subject) = Subject::new("n = 0\nwhile True: n += 1") else { return };
    subject.run("--seed 1 --recovery-limit 1s").exits(2).prints("a loop without system calls");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_one_interrupt_ends_a_world_whose_node_only_computes() {
    let spins = "print('spins', file=sys.stderr, flush=True)\nn = 0\nwhile True: n += 1";
    let Some(subject) = Subject::new(spins) else { return };
    let mut command = subject.command("--seed 1 --nemesis none --recovery-limit 1h");
    let mut run = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("the node spins", || subject.stored("nodes/n1/stderr.log").contains("spins"));
    kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
    let interrupted = std::time::Instant::now();
    assert_eq!(run.wait().unwrap().code(), Some(130));
    assert!(interrupted.elapsed().as_secs() < 90);
}

#[test]
fn systems_outside_the_world_are_refused() {
    let tribunal = Tribunal::new();
    let existing = "name = 'old'\nworkloads = ['register']\nclient = { speaks = 'redis' }\n\
                    [[node]]\naddress = '127.0.0.1:1'";
    let folder = tribunal.file("system.toml", existing).with_file_name("");
    let run = ["run", "--dry-run", "--cluster", "virtual", "--system", folder.to_str().unwrap()];
    let refused = tribunal.call(&run).exits(64);
    refused.prints("cannot run in a virtual world").prints("use --cluster process");
}
