//! `--stop-on-violation` for checkers without a monitor of their own.

use tribunal_history::{Bundle, Nanos, Phase, Trial};

use super::*;

const TRANSACTIONS: &str = "--workload list-append --bug txn.outside_snapshot --nemesis none";
const LIMIT: Nanos = Nanos::from_secs(20);

/// Simulates a run that must end with this exit code, and returns the duration of its load.
fn load_time(tribunal: &Tribunal, flags: &str, code: i32) -> Nanos {
    let args = format!("run --cluster sim --seed 1 --time-limit 20s --rate 50 {flags}");
    tribunal.call(&args.split(' ').collect::<Vec<_>>()).exits(code);
    let text = std::fs::read(latest(tribunal, "run.json")).unwrap();
    let trial: Trial = serde_json::from_slice(&text).unwrap();
    assert!(!trial.findings.iter().any(|it| it.is_defect()), "{flags}");
    let load = trial.phases.iter().find(|it| it.phase == Phase::Load).unwrap();
    load.ended.unwrap().since(load.began)
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_violation_ends_the_load_at_the_same_event_each_time() {
    for flags in [
        TRANSACTIONS,
        "--system two-phase-commit --workload bank --bug 2pc.reads_pass_prepared --nemesis none",
        "--system discovery --workload discovery --bug watch.skips_events --nemesis kill",
    ] {
        let tribunal = Tribunal::new();
        let stopping = format!("{flags} --stop-on-violation --verify");
        assert!(load_time(&tribunal, &stopping, 1) < LIMIT, "{flags}");
        tribunal.call(&["replay", "latest"]).exits(0);
    }
}

#[test]
fn copies_that_differ_during_a_cut_do_not_end_the_load() {
    let tribunal = Tribunal::new();
    let flags = "--system gossip --workload or-set --nemesis partition --stop-on-violation";
    assert!(load_time(&tribunal, flags, 0) >= LIMIT);
    let trial = std::fs::read_to_string(latest(&tribunal, "run.json")).unwrap();
    assert!(trial.contains("judged only after the run: converges"));
}

#[test]
fn a_stored_run_on_which_the_flag_had_no_effect_replays() {
    let tribunal = Tribunal::new();
    assert!(load_time(&tribunal, TRANSACTIONS, 1) >= LIMIT);
    let path = latest(&tribunal, "bundle.json");
    let bundle: Bundle = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let released = Bundle { stop_on_violation: true, ..bundle }.sealed();
    std::fs::write(path, serde_json::to_vec(&released).unwrap()).unwrap();
    tribunal.call(&["replay", "latest"]).exits(0);
}
