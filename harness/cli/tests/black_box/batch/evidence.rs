//! Evidence adds up over the runs of a batch, and a batch without it is never valid.

use std::net::TcpListener;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::probe::{STARTED, call, command, probe};
use super::{entries, junit, log_lines};
use crate::support::{Tribunal, has_program, wait_until};

/// Simulations of a few operations. With `--keep-all` they are made like live runs.
const SHORT: &str = "run --cluster sim --system single --nemesis none --time-limit 1s --rate 4";

/// Cluster that runs already. Its kill command does nothing until the file `works` exists.
fn with_kill_command(listener: &TcpListener) -> Tribunal {
    let node = format!(
        "[[node]]\naddress = '{}'\nstart = ['rm', '-f', '{{here}}/down']\n\
         kill = ['sh', '-c', 'cp {{here}}/works {{here}}/down; true']",
        listener.local_addr().unwrap()
    );
    probe(&node, "os.path.exists(f'{here}/down')")
}

#[test]
fn thin_runs_pass_with_the_evidence_of_earlier_and_later_ones() {
    let alone =
        [13, 14, 15].map(|seed| call(&Tribunal::new(), &format!("{SHORT} --seed {seed}")).code);
    assert_eq!(alone, [2, 0, 2].map(Some));
    let tribunal = Tribunal::new();
    let batch = format!("{SHORT} --seed 13 --runs 3 --threshold unknown<=0% -v");
    call(&Tribunal::new(), &batch).exits(0).prints("in 1 of 3 runs");
    call(&tribunal, &format!("{batch} --keep-all")).exits(0).prints("in 1 of 3 runs");
    assert!(call(&tribunal, "index").stdout.starts_with("VALID"));
    let runs = entries(&tribunal, "runs");
    assert_eq!((runs.len(), log_lines(&tribunal).len()), (3, 3));
    for run in runs {
        assert_eq!(junit(run.join("junit.xml")).errors, 0);
        for verb in ["check", "replay"] {
            tribunal.call(&[verb, run.to_str().unwrap()]).exits(0);
        }
    }
}

#[test]
fn a_long_batch_without_evidence_fails_early() {
    let batch = format!("{} --seed 1 --runs 500 --keep-all", SHORT.replace("1s", "10ms"));
    call(&Tribunal::new(), &batch).exits(2).prints("21 of 500 runs were made");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_live_batch_whose_runs_all_lack_the_evidence_is_unknown() {
    if !has_program("python3") {
        return;
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    // Nodes that all take themselves for the first one dial nobody.
    let silent = STARTED.replace("{node}", "n1");
    let cut = r#"{"partition":{"shape":"halves","at_heal":"deliver"}}"#;
    for (tribunal, nodes, family, kind, gate) in [
        (probe(&silent, "False"), 3, "partition", cut, "partition faults installed"),
        (with_kill_command(&listener), 1, "kill", "\"kill\"", "kill faults installed"),
        (probe(STARTED, "not is_whole()"), 3, "kill", "\"kill\"", "operations under kill"),
    ] {
        let fault = format!(
            r#""family":"{family}","kind":{kind},"targets":"one","at":{{"time":200000000}}"#
        );
        let faults = format!(r#"[{{"id":1,{fault},"lasts":400000000}}]"#);
        tribunal.file("faults.json", &format!(r#"{{"tribunal_schedule":1,"faults":{faults}}}"#));
        let batch = format!(
            "run --system ./ --nodes {nodes} --concurrency {nodes} --schedule faults.json \
             --time-limit 700ms --runs 2 --seed 1"
        );
        let ended = call(&tribunal, &batch).exits(2).prints("Nothing was tested");
        ended.prints(&format!("{gate} ? in 0 of 2 runs"));
        assert!(log_lines(&tribunal).iter().all(|line| line["verdict"] == "unknown"), "{gate}");
        assert_eq!(entries(&tribunal, "runs").len(), 2, "their reports show the cause");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_thin_run_waits_across_a_restart_of_its_campaign() {
    if !has_program("python3") {
        return;
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    for (signal, is_mended, code) in [(Signal::SIGTERM, true, 0), (Signal::SIGKILL, false, 2)] {
        let tribunal = with_kill_command(&listener);
        let file = "[[matrix]]\nsystems = ['./']\nnemeses = ['kill']\nseed = 1\nruns = 2\n\
                    concurrency = 1\ntime-limit = '1s'";
        tribunal.file("night.toml", file);
        let mut first = command(&tribunal, "campaign night.toml");
        let mut first = first.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let second_run =
            format!("{}/campaigns/*/*/runs/*-2/history.jsonl", tribunal.store().display());
        wait_until("the second run begins", || glob::glob(&second_run).unwrap().count() > 0);
        kill(Pid::from_raw(first.id() as i32), signal).unwrap();
        first.wait().unwrap();
        assert!(call(&tribunal, "merge store").stdout.starts_with("UNKNOWN"));
        if is_mended {
            tribunal.file("works", "");
        }
        call(&tribunal, "campaign night.toml").exits(code).prints("continues after 1 of 2 runs");
        call(&tribunal, "merge store").exits(code).prints("No violation found in 2 runs");
    }
}
