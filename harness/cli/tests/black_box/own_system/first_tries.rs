//! Servers and clients as users first describe them.

use super::*;

/// Runs one node that is this shell script, with a client whose loop has this Python body.
fn run_scripts(server: &str, ready: &str, client: &str, flags: &str) -> Ended {
    let tribunal = Tribunal::new();
    let client = format!(
        "import json, os, sys, time\nfor line in sys.stdin:\n m = json.loads(line)\n \
         f, a = m.get('f'), dict(id=m['id'], type='ok')\n {client}\n print(json.dumps(a), flush=True)"
    );
    tribunal.file("client.py", &client);
    let text = format!(
        r#"name = "scripts"
        nodes = {{ min = 1, max = 1, default = 1 }}
        workloads = ["unique-ids", "lock", "bank"]
        ports = {{ client = 7000 }}
        client = {{ port = "client", program = "python3", args = ["client.py"] }}
        [[process]]
        program = "sh"
        args = ["-c", "{server}"]
        ready = {{ {ready} }}"#
    );
    let file = tribunal.file("system.toml", &text);
    let mut args = vec!["run", "--system", file.parent().and_then(Path::to_str).unwrap()];
    args.extend("--seed 1 --nemesis none --concurrency 2".split(' ').chain(flags.split(' ')));
    tribunal.call(&args)
}

const IDLE: &str = "echo up; exec tail -f /dev/null";
const IDS: &str = "a['value'] = time.monotonic_ns()";
const SHORT: &str = "--workload unique-ids --time-limit 1s";

#[test]
fn a_text_inside_a_line_of_standard_error_means_ready() {
    if has_program("python3") {
        let server = "echo 12:00 INFO listening >&2; exec tail -f /dev/null";
        run_scripts(server, "contains = 'listening'", IDS, SHORT).exits(0);
    }
}

#[test]
fn a_server_that_keeps_the_connection_open_gets_ready() {
    if has_program("python3") && has_program("redis-server") {
        let server =
            "exec redis-server --bind {listen.client.host} --port 7000 --protected-mode no";
        let ready = "tcp = '{listen.client}', ask = 'PING', contains = 'PONG'";
        run_scripts(server, ready, IDS, SHORT).exits(0);
    }
}

#[test]
fn a_server_that_goes_into_the_background_gets_a_hint() {
    if has_program("python3") {
        let hint = "must stay in the foreground";
        run_scripts("tail -f /dev/null &", "line = 'up'", IDS, SHORT).exits(3).prints(hint);
        let failed = run_scripts("exit 1", "line = 'up'", IDS, SHORT).exits(3);
        assert!(!failed.stdout.contains(hint) && !failed.stderr.contains(hint));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_locks_that_are_held_in_the_end_leave_a_run_valid() {
    // Each lock is a folder. The client never answers false to an acquire, and its fifth release
    // is lost.
    let client = "lock = 'lock%s' % m.get('key')
 if f == 'acquire':
  try: os.mkdir(lock); a['value'] = time.monotonic_ns()
  except OSError: a['type'] = 'fail'
 elif f == 'release':
  count = globals().get('count', 0) + 1
  if m['key'] < 0: a['value'] = False
  elif count == 5: a['type'] = 'info'
  else: os.rmdir(lock)";
    if has_program("python3") {
        let flags = "--workload lock --time-limit 2s --recovery-limit 3s";
        run_scripts(IDLE, "line = 'up'", client, flags).exits(0);
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_wrong_total_or_a_crash_ends_a_live_load() {
    if has_program("python3") {
        let flags =
            |workload| format!("--workload {workload} --time-limit 20s --stop-on-violation");
        let poor = "if f == 'read': a['value'] = [[n, 99] for n in range(5)]";
        run_scripts(IDLE, "line = 'up'", poor, &flags("bank")).exits(1).prints("violation at");
        let server = "mkfifo {here}/end; echo up; cat {here}/end; exit 1";
        let fatal = format!("{IDS}\n if m['id'] == 9: os.close(os.open('end', os.O_RDWR))");
        let crashed = run_scripts(server, "line = 'up'", &fatal, &flags("unique-ids"));
        crashed.exits(1).prints("violation at");
    }
}

#[test]
fn a_dry_run_marks_the_faults_that_a_run_skips() {
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    let dry =
        |flags: &[&str]| tribunal.call(&[&["run", "--seed", "1", "--dry-run"], flags].concat());
    let mixed = dry(&["--system", &folder, "--nemesis", "kill,clock:freeze"]).exits(0);
    let listed = mixed.prints("faults cannot be installed here").stdout;
    for fault in listed.split("\n  #").skip(1) {
        let is_kill = fault.lines().next().unwrap().contains("kill");
        assert_ne!(is_kill, fault.contains("will be skipped"), "{listed}");
    }
    dry(&["--nemesis", "packet:loss"])
        .exits(0)
        .prints("none of the faults can be installed")
        .prints("will be skipped: only --cluster namespace or docker");
    let in_containers = dry(&["--nemesis", "packet:loss", "--cluster", "docker"]).exits(0);
    assert!(!in_containers.stdout.contains("skipped"));
}
