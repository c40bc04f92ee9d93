//! Two bugs in one system: known findings, shrinking, hunts and regression tests keep them apart.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const SERVERS: &str = r#"
name = "twins"
nodes = { min = 2, max = 2, default = 2 }
ports = { kv = 7000 }
workloads = ["register"]
options = { bugs = "none" }
times = { failover = "never" }
not-data = ["*"]
client = { port = "kv", program = "python3", args = ["-S", "{here}/client.py"] }
claim = [{ promise = "linearizable", faults = ["kill"] }]

[[process]]
program = "python3"
args = ["-S", "{here}/server.py", "{listen.kv}", "{node}", "{shared}", "{option.bugs}"]
ready = { line = "up" }
"#;

/// A suite with one test that fails after a restart, and one that fails late without any.
const SUITE: &str = r#"
name = "suite"
nodes = { min = 1, max = 1, default = 1 }
ports = { kv = 7000 }

[[process]]
program = "sh"
args = ["-c", "echo >> {shared}/starts; echo up; exec sleep 9999"]
ready = { line = "up" }

[[command]]
name = "suite"
run = ["sh", "-c", """cd {shared}; echo >> runs
[ $(wc -l < starts) = 1 ] || ! echo '--- FAIL: TestRestart' || exit 1
[ $(wc -l < runs) -lt 12 ] || ! echo '--- FAIL: TestLate'"""]
violation = [1]
"#;

struct Twins {
    tribunal: Tribunal,
    /// Folder of the test's files, for which a command has `HERE`.
    here: PathBuf,
}

impl Twins {
    fn of(system: &str) -> Option<Twins> {
        if !has_worlds() || !has_program("python3") {
            return None;
        }
        let tribunal = Tribunal::new();
        let here = tribunal.file("known", "").with_file_name("");
        std::fs::create_dir(here.join("system")).unwrap();
        tribunal.file("system/server.py", include_str!("identity/server.py"));
        tribunal.file("system/client.py", include_str!("identity/client.py"));
        let kill = json!({
            "id": 1, "family": "kill", "kind": "kill", "targets": "all",
            "at": "600ms", "lasts": "100ms",
        });
        tribunal.file("kill", &json!({ "tribunal_schedule": 1, "faults": [kill] }).to_string());
        tribunal.file("system/system.toml", system);
        Some(Twins { tribunal, here })
    }

    fn call(&self, words: &str) -> Ended {
        let words = format!("{words} --known-findings HERE/known");
        let words = words.replace("HERE/", &self.here.to_string_lossy());
        self.tribunal.call(&words.split_whitespace().collect::<Vec<_>>())
    }

    /// Runs with these bugs, and kills both nodes once.
    fn run(&self, bugs: &str, flags: &str) -> Ended {
        self.call(&format!(
            "run --system HERE/system --option bugs={bugs} --schedule HERE/kill --cluster virtual --seed 1 \
             --rate 30 --concurrency 2 --time-limit 1500ms --recovery-limit 2s {flags}"
        ))
    }

    fn know(&self, bugs: &str) -> Ended {
        self.run(bugs, "").exits(1);
        self.call("known add --note planted").exits(0)
    }

    /// Replaces the known findings by one entry with these keys.
    fn state(&self, keys: &str) {
        self.tribunal.file("known", &format!("[[finding]]\nnote = 'n'\nsystem = 'twins'\n{keys}"));
    }

    fn latest(&self, name: &str) -> String {
        std::fs::read_to_string(self.tribunal.store().join("latest").join(name)).unwrap()
    }
}

#[test]
fn a_known_crash_covers_no_crash_at_another_place() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    twins.know("crash-in-metrics").prints("place = \"metrics (server.py)\"");
    twins.run("crash-in-metrics", "").exits(0);
    twins.run("crash-in-storage", "").exits(1).prints("in storage (server.py)");
}

#[test]
fn a_known_crash_covers_the_same_crash_before_readiness() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    twins.know("gives-up-when-ready");
    twins.run("gives-up-at-start", "").prints("known").exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_crash_without_a_stack_trace_is_too_vague_to_pass() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    twins.know("segfault").prints("other bugs have the same signature");
    twins.run("segfault", "").exits(2).prints("too vague");
    twins.call("known add --note planted --may-hide-others").exits(0);
    twins.run("segfault", "").exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_old_line_does_not_tell_aborts_apart() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    twins.know("abort").prints("other bugs have the same signature");
    twins.run("abort", "").exits(2).prints("too vague");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_entry_of_release_0_1_3_passes_unless_it_is_too_vague() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    let crash = "property = 'no-crash'\nanomaly = 'unasked exit'\n";
    twins.state(&format!("{crash}message = 'pid # ended with exit status 1: OSError: torn'"));
    twins.run("torn-log", "").exits(0);
    twins.state(&format!("{crash}message = 'pid # ended with exit status 1: KeyError: #'"));
    twins.run("crash-in-storage", "").exits(2).prints("renew it");
    twins.call("known add --note renewed").exits(0).prints("place = ");
    twins.run("crash-in-storage", "").exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_known_silent_node_leaves_the_final_reads_to_others() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    twins.know("n2-refuses").prints("place = \"some nodes\"");
    twins.run("n2-refuses", "").exits(0).prints("Known finding");
    assert!(!twins.latest("summary.md").contains("final read of every key ✗"));
    twins.run("n1-refuses+n2-refuses", "").exits(1).prints("in all nodes");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_known_stale_transactions_cover_no_loss_at_the_end() {
    let system = SERVERS.replace("register", "rw-register");
    let Some(twins) = Twins::of(&system.replace("linearizable", "strict-serializable")) else {
        return;
    };
    let flags = "--option max-txn-length=1";
    let run = |bugs| twins.run(bugs, flags);
    run("lags").exits(1);
    twins.call("known add --note planted").exits(0);
    run("lags").exits(0);
    run("lags+forgets").exits(1).prints("with outdated data");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_shrinking_keeps_the_failing_test_of_a_command() {
    let Some(twins) = Twins::of(SUITE) else { return };
    let flags = "--cluster virtual --seed 1 --time-limit 2s --recovery-limit 1s";
    twins.call(&format!("run --system HERE/system --schedule HERE/kill {flags}")).exits(1);
    twins.call("shrink latest --system HERE/system --time-limit 3s --jobs 1").exits(1);
    assert!(twins.latest("summary.md").contains("TestRestart"));
    let test: Value = serde_json::from_str(&twins.latest("regression.json")).unwrap();
    assert_eq!(test["signature"]["place"], "TestRestart");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_command_that_the_world_refuses_accuses_nobody() {
    let (servers, _) = SUITE.split_once("run = ").unwrap();
    let asks_for_ring = "import ctypes, sys; sys.exit(ctypes.CDLL(None).syscall(425, 8, 0) < 0)";
    let run = format!("run = ['python3', '-S', '-c', '{asks_for_ring}']\nviolation = [1]");
    let Some(twins) = Twins::of(&format!("{servers}{run}")) else { return };
    let flags = "--cluster virtual --nemesis none --time-limit 300ms --recovery-limit 1s";
    twins.call(&format!("run --system HERE/system {flags}")).exits(2).prints("failed soon after");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hunt_has_one_finding_for_each_crash() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    let hunt = twins.call(
        "hunt --system HERE/system --option bugs=crash-in-metrics+n1-crashes --cluster virtual --seed 1 \
         --workload register --time-limit 2s --runs 2 --keep-going --shrink-budget 0 --live-runs 0",
    );
    hunt.exits(1).prints("in metrics (server.py)").prints("in storage (server.py)");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_another_failure_of_a_test_is_a_new_finding() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    let hunt = |bug: &str| {
        let system = SERVERS.replace("{option.bugs}", bug);
        twins.tribunal.file("system/system.toml", &system);
        let flags = "--seed 1 --continue --nemesis none --time-limit 1s --rate 30 --runs 1 \
                     --shrink-budget 0 --live-runs 0";
        twins.call(&format!("hunt --system HERE/system --cluster virtual {flags}")).exits(1)
    };
    hunt("crash-in-metrics");
    hunt("crash-in-metrics").prints("failed again");
    let changed = hunt("crash-in-storage").prints("undecided: no-crash").prints("found in run 1");
    assert!(!changed.stdout.contains("failed again"), "{}", changed.stdout);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_runs_without_a_recovery_fail_a_regression_test_and_a_hunt() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    // After a fault, the stuck node would be a violation itself.
    let flags = "--system HERE/system --cluster virtual --seed 1 --nemesis none --time-limit 1s \
                 --rate 30 --concurrency 2 --recovery-limit 1s";
    twins.call(&format!("run {flags} --option bugs=crash-in-metrics")).exits(1);
    twins.call("shrink latest --system HERE/system --time-limit 0s").exits(1);
    twins.tribunal.file("test", &twins.latest("regression.json"));
    let test =
        |bugs| twins.call(&format!("run --plan HERE/test --system HERE/system --runs 3 {bugs}"));
    test("--option bugs=none").exits(0);
    test("--option bugs=crash-in-storage").exits(1).prints("that is another failure");
    test("--option bugs=sometimes-stuck").exits(2).prints("did not recover");
    twins
        .call(&format!("hunt {flags} --runs 6 --option bugs=sometimes-stuck"))
        .exits(2)
        .prints("no recovery or no final reads");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_shrinking_ends_within_its_margin() {
    let Some(twins) = Twins::of(SERVERS) else { return };
    let run = "run --system HERE/system --option bugs=n2-refuses --schedule HERE/kill --cluster process \
               --time-limit 2s --recovery-limit 20s";
    twins.call(run).exits(1);
    // One candidate waits for 20 s, and then for 40 s.
    let began = Instant::now();
    twins.call("shrink latest --system HERE/system --time-limit 1s").exits(2);
    assert!(began.elapsed() < Duration::from_secs(45), "{:?}", began.elapsed());
}
