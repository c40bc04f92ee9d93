//! `tribunal logs`, the stored profiles, and the lines that errors quote.

use std::fs;

use serde_json::{Value, json};
use tribunal_history::Nanos;
use tribunal_runner::unstable::{Pruned, prune};

use super::{run, stored, write_system};
use crate::support::{Ended, Tribunal, has_program};

fn logs(tribunal: &Tribunal, flags: &str) -> Ended {
    tribunal.call(&Vec::from_iter(["logs"].into_iter().chain(flags.split_whitespace())))
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_discarded_runs_leave_profiles_without_secrets() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let keys = "fatal = [\"BROKEN\"]\nenv = { PW = \"{env.PW}\" }";
    let prints = |text: &str| {
        let code = format!("print('pid', os.getpid(), {text}, flush=True)");
        write_system(&tribunal, (keys, &code), ("", ""));
    };
    let call = |flags| Ended::of(run(&tribunal, flags).env("PW", "Quokka-Zebra"));
    prints("'login', os.environ['PW']");
    std::thread::scope(|scope| {
        scope.spawn(|| call("--runs 1").exits(0));
        call("--runs 1").exits(0);
    });
    let passed = fs::read_dir(tribunal.store().join("log-profiles")).unwrap().next().unwrap();
    let passed = passed.unwrap().path();
    for number in 0..120 {
        fs::write(passed.join(format!("1999-{number}.json")), "{damaged").unwrap();
    }
    call("--runs 1").exits(0);
    assert_eq!(fs::read_dir(&passed).unwrap().count(), 100);
    assert_eq!(fs::read_dir(tribunal.store().join("runs")).unwrap().count(), 0);

    prints("'BROKEN'");
    call("").exits(1);
    let heading = "Compared with 3 passing runs";
    logs(&tribunal, "").exits(0).prints(heading).prints("n1  log        pid ");
    assert!(stored(&tribunal, "report-register-none-3.html").contains(heading));
    let report: Value = serde_json::from_str(&logs(&tribunal, "--format json").stdout).unwrap();
    let clues = report["against_runs"]["clues"].as_array().unwrap().iter();
    assert_eq!(
        Value::from_iter(clues.map(|it| json!([it["change"], it["kind"]]))),
        json!([["new", "pid * BROKEN"], ["missing", "pid * login [secret]"]])
    );
    logs(&tribunal, "--against latest").exits(64).prints("no other run that passed");

    let (day, now) = (Nanos::from_secs(86_400), Nanos::ZERO);
    for (age, dry_run, count) in [(day, false, 0), (now, true, 101), (now, false, 101)] {
        let mut pruned = Pruned { dry_run, ..Pruned::default() };
        prune(&tribunal.store(), age, &mut pruned).unwrap();
        assert_eq!(pruned.log_profiles, count);
    }
    assert_eq!(fs::read_dir(&passed).unwrap().count(), 0);
}

#[test]
fn logs_shows_a_simulation_and_refuses_wrong_flags() {
    let tribunal = Tribunal::new();
    let flags = "run --cluster sim --nemesis none --time-limit 2s --nodes 3 --seed 1";
    tribunal.call(&Vec::from_iter(flags.split(' '))).exits(0);
    logs(&tribunal, "").exits(0).prints("operation  ok read").prints("has no log lines");
    assert!(!tribunal.store().join("log-profiles").exists());
    for (flags, message) in [
        ("--node n4", "its last node is n3"),
        ("--node n0", "is not a node"),
        ("--from 2 --to 1s", "is after --to"),
        ("--from soon", "is not a duration"),
        ("--limit 0", "--limit"),
        ("--against latest", "has no logs"),
        ("absent", "there is no file or run"),
    ] {
        logs(&tribunal, flags).exits(64).prints(message);
    }
}

#[test]
fn a_failed_start_quotes_both_outputs_uncut() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let code = "print('x' * 3000, 'cause'); sys.exit('noise\\n' * 30 + 'y' * 3000 + ' end')";
    write_system(&tribunal, ("", code), ("", ""));
    let ended = Ended::of(run(&tribunal, "").arg("-v")).exits(3);
    let ended = ended.prints(&format!("stdout: {} cause\n", "x".repeat(3_000)));
    ended.prints(&format!("{} end\n", "y".repeat(3_000)));
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_lack_of_successes_quotes_the_commonest_error() {
    if !has_program("python3") {
        return;
    }
    for refused in ["'read', 'write', 'cas'", "'read',"] {
        let code = format!(
            "def change(message, answer):\n    if message.get('f') in ({refused}): answer.update(\
             type='fail', error=f'no table {{answer[\"id\"]}}' if answer['id'] % 9 else 'busy')"
        );
        let tribunal = Tribunal::new();
        write_system(&tribunal, ("", ""), ("", &code));
        let ended = Ended::of(&mut run(&tribunal, "--recovery-limit 1s")).exits(2);
        let ended = ended.prints("clients' commonest error").prints("“no table ");
        assert!(!ended.stdout.contains("--time-limit"), "{}", ended.stdout);
    }
}
