//! Simulated cluster: whole runs in virtual time.

mod early_end;

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use crate::support::{Tribunal, wait_until};

const SHORT: &[&str] = &["run", "--cluster", "sim", "--time-limit", "10s", "--seed", "7"];

fn latest(tribunal: &Tribunal, file: &str) -> PathBuf {
    tribunal.store().join("latest").canonicalize().expect("a latest run").join(file)
}

fn with<'a>(more: &[&'a str]) -> Vec<&'a str> {
    [SHORT, more].concat()
}

#[test]
fn files_of_a_run_depend_on_its_seed() {
    let files = |seed: &str| {
        let tribunal = Tribunal::new();
        let args = ["run", "--cluster", "sim", "--time-limit", "10s", "--seed", seed];
        tribunal.call(&args).exits(0).prints("VALID");
        let read = |file: &str| std::fs::read(latest(&tribunal, file)).expect("it is there");
        ["history.jsonl", "faults.jsonl", "nodes.jsonl", "schedule.json"].map(read)
    };
    let (one, same, other) = (files("7"), files("7"), files("8"));
    assert!(one.iter().all(|file| !file.is_empty()));
    assert!(one == same, "equal seeds give equal files");
    assert!(one[0] != other[0] && one[2] != other[2]);
}

#[test]
fn verify_confirms_a_correct_run() {
    let tribunal = Tribunal::new();
    let all = "partition,kill,pause,clock,power,packet,client-cut";
    // The run is short for this number of faults, so accept an inconclusive result.
    let fail_on = ["--nemesis", all, "--verify", "--fail-on", "invalid,harness"];
    tribunal.call(&with(&fail_on)).exits(0);
    let run = std::fs::read_to_string(latest(&tribunal, "run.json")).unwrap();
    assert!(run.contains("virtual time") && run.contains("\"trace\""), "{run}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_verify_confirms_a_run_stopped_by_its_violation() {
    let tribunal = Tribunal::new();
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    let args = ["run", "--cluster", "sim", "--seed", "1", "--stop-on-violation", "--verify"];
    let outcome = tribunal.call(&[&args[..], &planted].concat()).exits(1);
    assert!(!outcome.stderr.contains("different runs"), "{}", outcome.stderr);
}

/// Whether a process is repeating a plan of this store for `--verify`.
fn is_verifying(tribunal: &Tribunal) -> bool {
    let plan = tribunal.store().join("runs").display().to_string();
    let processes = std::fs::read_dir("/proc").expect("/proc").flatten();
    let words = |it: std::fs::DirEntry| std::fs::read(it.path().join("cmdline")).ok();
    processes.filter_map(words).any(|words| {
        let words = String::from_utf8_lossy(&words).into_owned();
        let mut words = words.split('\0').skip(1);
        words.next() == Some("trace") && words.next().is_some_and(|it| it.starts_with(&plan))
    })
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_interrupted_verify_still_prints_the_result() {
    let tribunal = Tribunal::new();
    let long = ["run", "--cluster", "sim", "--seed", "7", "--time-limit", "3m", "--verify"];
    let mut command = tribunal.command(&long);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
    let child = command.spawn().expect("it starts");
    wait_until("--verify has started", || is_verifying(&tribunal));
    // Signal the whole process group, as a terminal does.
    killpg(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("SIGINT");
    let output = child.wait_with_output().expect("it ends");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert_eq!(output.status.code(), Some(130), "{printed}");
    assert!(printed.contains("VALID") && printed.contains("report   file://"), "{printed}");
    assert!(printed.contains("interrupted during --verify"), "{printed}");
}

/// Whether a process handles SIGINT.
fn handles_sigint(pid: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
    let caught = caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    caught.is_some_and(|mask| mask & 1 << (Signal::SIGINT as u64 - 1) != 0)
}

/// CPU time of a process in clock ticks, which are hundredths of a second.
fn cpu_ticks(pid: u32) -> u64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let fields = stat.rsplit(')').next().unwrap_or_default().split(' ');
    fields.skip(12).take(2).filter_map(|ticks| ticks.parse::<u64>().ok()).sum()
}

#[test]
fn an_interrupted_failure_is_not_verified() {
    let tribunal = Tribunal::new();
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    let long = ["run", "--cluster", "sim", "--seed", "1", "--time-limit", "1h", "--verify"];
    let mut command = tribunal.command(&[&long[..], &planted].concat());
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    wait_until("the run has failed", || handles_sigint(child.id()) && cpu_ticks(child.id()) > 60);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("SIGINT");
    let output = child.wait_with_output().expect("it ends");
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    // The failure is proven, which is more severe than the interrupt.
    assert_eq!(output.status.code(), Some(1), "{printed}");
    assert!(printed.contains("--verify is skipped: the run was interrupted"), "{printed}");
    assert!(
        printed.contains("the report has no messages, because the run was interrupted"),
        "{printed}"
    );
    assert!(!printed.contains("the repeated simulation differs"), "{printed}");
}

#[test]
fn raft_is_correct_over_datagrams() {
    let tribunal = Tribunal::new();
    let packets = ["--option", "transport=datagram", "--nemesis", "partition,packet"];
    tribunal.call(&with(&packets)).exits(0).prints("VALID");
}

#[test]
fn a_planted_bug_is_found_and_reported() {
    let tribunal = Tribunal::new();
    let planted = ["--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    let args = ["run", "--cluster", "sim", "--time-limit", "20s", "--seed", "1"];
    let outcome = tribunal.call(&[&args[..], &planted].concat()).exits(1).prints("INVALID");
    let next = outcome.prints("stale read").stdout.lines().last().map(str::to_owned);
    assert!(next.is_some_and(|next| next.contains(" shrink latest")));
    let report = latest(&tribunal, "report-register-isolate-leader-1.html");
    assert!(std::fs::read_to_string(report).unwrap().contains("virtual time"));
}

#[test]
fn a_cluster_that_does_not_recover_violates_progress() {
    let args = ["run", "--cluster", "sim", "--nodes", "2", "--nemesis", "kill,partition"];
    let args = [&args[..], &["--time-limit", "20s", "--seed", "1"]].concat();
    let planted = [&args[..], &["--bug", "append.no_backoff"]].concat();
    let tribunal = Tribunal::new();
    let outcome = tribunal.call(&planted).exits(1).prints("INVALID").prints(" shrink latest");
    outcome.prints("Progress is violated: for 30.0 s after the last heal no operation on n1, n2");
    let shrunk = tribunal.call(&["shrink", "--time-limit", "2s"]).exits(1);
    shrunk.prints("shrunk invariants: progress").prints(" replay latest");
    Tribunal::new().call(&args).exits(0).prints("VALID");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_raft_survives_machine_faults_reproducibly() {
    let tribunal = Tribunal::new();
    let faults = "disk,crash-at-sync,clock:suspend,clock:strobe,packet:corrupt,swizzle-clog";
    let args = ["run", "--cluster", "sim", "--time-limit", "70s", "--seed", "7", "--verify"];
    tribunal.call(&[&args[..], &["--nemesis", faults]].concat()).exits(0).prints("VALID");
}

#[test]
fn a_fault_outside_the_claim_makes_a_run_unknown() {
    let tribunal = Tribunal::new();
    let args = ["run", "--cluster", "sim", "--time-limit", "20s", "--seed", "2"];
    let wiped = tribunal
        .call(&[&args[..], &["--system", "primary-backup-async", "--nemesis", "wipe"]].concat());
    let wiped = wiped.exits(2).prints("does not cover these faults: disk-loss");
    wiped.prints("next     leave these out of --nemesis or --schedule, or claim them");
}

#[test]
fn an_expected_violation_does_not_fail_a_run() {
    let tribunal = Tribunal::new();
    let args = ["run", "--cluster", "sim", "--seed", "95", "--nemesis", "partition,wipe"];
    let args = [&args[..], &["--overlap"]].concat();
    tribunal.call(&[&args[..], &["-v"]].concat()).exits(0).prints("leader completeness (expected)");
    tribunal.call(&[&args[..], &["--strict-claim"]].concat()).exits(1).prints("INVALID");
}

#[test]
fn faults_for_the_simulator_only_are_marked() {
    let tribunal = Tribunal::new();
    let run = ["run", "--nemesis", "disk,clock:freeze", "--time-limit", "2s"];
    tribunal.call(&run).exits(69).prints("--cluster sim");
    tribunal.call(&["list", "nemeses"]).exits(0).prints("(--cluster sim only)");
    tribunal.call(&["doctor"]).prints("and also disk");
}

#[test]
fn simulator_options_are_refused_on_other_clusters() {
    let tribunal = Tribunal::new();
    tribunal.call(&["run", "--verify"]).exits(64).prints("--cluster sim");
    tribunal.call(&["run", "--option", "transport=datagram"]).exits(64).prints("--cluster sim");
    tribunal.call(&with(&["--option", "transport=pigeon"])).exits(64).prints("stream or datagram");
    tribunal.call(&["run", "--system", "memory", "--cluster", "sim"]).exits(64);
}

/// These seeds draw few votes for each message, and links that are slow or differ in speed.
#[test]
fn multi_paxos_elects_a_leader_with_promises_in_many_parts() {
    let flags = "run --cluster sim --system multi-paxos --swarm --time-limit 10s";
    for seed in [43, 2024] {
        let flags = format!("{flags} --seed {seed} --fail-on invalid,harness");
        Tribunal::new().call(&flags.split(' ').collect::<Vec<_>>()).exits(0);
    }
}

/// In this run, a new primary that lacks the end of the log gives the id of a session out again.
#[test]
fn no_client_gets_the_answer_of_another() {
    let flags = "run --cluster sim --system primary-backup-bully --workload queue --swarm \
                 --time-limit 10s --seed 3022";
    Tribunal::new().call(&flags.split(' ').collect::<Vec<_>>()).exits(0);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_timeout_below_the_round_trip_is_no_violation() {
    let command = "run --cluster sim --seed 7000 --system three-phase-commit --workload bank \
                   --nemesis none --time-limit 2s --option termination=quorum \
                   --option timeout-ms=10 --option delay=uneven";
    let args: Vec<&str> = command.split(' ').collect();
    Tribunal::new().call(&args).exits(2).prints("Not every node served after the load");
}

#[test]
fn gossip_with_a_long_period_gets_time_to_converge() {
    let line = "run --cluster sim --system gossip --workload g-counter --seed 1 --nemesis none \
                --time-limit 2s --option period-ms=20000";
    Tribunal::new().call(&line.split(' ').collect::<Vec<_>>()).exits(0);
}
