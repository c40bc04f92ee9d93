//! Times of faults: given by flags and files, or found out by a run.

use tribunal_history::{At, Nanos, Plan};

use crate::support::{Ended, Tribunal, has_program};

fn run(tribunal: &Tribunal, flags: &str) -> Ended {
    let command = format!("run --seed 1 --rate 50 {flags}");
    tribunal.call(&command.split(' ').collect::<Vec<_>>())
}

fn stored(tribunal: &Tribunal, file: &str) -> String {
    std::fs::read_to_string(tribunal.store().join("latest").join(file)).unwrap()
}

fn plan(tribunal: &Tribunal) -> Plan {
    serde_json::from_str(&stored(tribunal, "plan.json")).unwrap()
}

#[test]
fn flags_set_the_length_and_interval_of_faults() {
    let tribunal = Tribunal::new();
    let flags = "--cluster sim --nemesis isolate-leader,kill --fault-length 20s";
    run(&tribunal, flags).exits(0);
    let made = plan(&tribunal);
    let lengths: Vec<_> = made.schedule.faults.iter().map(|it| it.lasts.unwrap()).collect();
    assert_eq!((made.time_limit, lengths), (Nanos::from_secs(80), vec![Nanos::from_secs(20); 2]));
    run(&tribunal, "--plan latest --fault-interval 16s").exits(0);
    assert_eq!(plan(&tribunal).schedule.faults.len(), 5);
    for (more, error) in [
        ("--fault-interval 21s", "does not fit into an interval"),
        ("--fault-interval soon", "--fault-interval: 'soon' is not a duration"),
        ("--time-limit 1m", "takes 1m 20s"),
    ] {
        run(&tribunal, &format!("{flags} {more}")).exits(64).prints(error);
    }
}

#[test]
fn a_schedule_takes_times_with_units() {
    let tribunal = Tribunal::new();
    let text = r#"{"tribunal_schedule":1,"faults":[
        {"id":1,"family":"kill","kind":"kill","targets":"one","at":"2s","lasts" : "3s 500ms"}]}"#;
    let flags = |text: &str| {
        format!("--cluster sim --schedule {}", tribunal.file("s.json", text).display())
    };
    run(&tribunal, &flags(text)).exits(0);
    let fault = plan(&tribunal).schedule.faults.remove(0);
    assert_eq!(
        (fault.at, fault.lasts),
        (At::Time(Nanos::from_secs(2)), Some(Nanos::from_millis(3_500)))
    );
    run(&tribunal, &(flags(text) + " --fault-length 1s")).exits(64).prints("a given schedule");
    run(&tribunal, &flags(&text.replace("2s", "2"))).exits(64).prints("line 2: '2' is not");
}

/// Flag for etcd with an election timeout of 3 s, and more text in its `system.toml`.
fn slow_etcd(tribunal: &Tribunal, more: &str) -> String {
    let text = include_str!("../../../systems/src/builtin/etcd.toml")
        .replace("name = \"etcd\"", "name = \"slow\"")
        .replace("\"--logger\"", "\"--election-timeout=3000\", \"--logger\"");
    format!("--system {}", tribunal.file("system.toml", &(text + more)).parent().unwrap().display())
}

#[test]
fn a_wrong_time_in_a_description_is_refused() {
    let tribunal = Tribunal::new();
    let system = slow_etcd(&tribunal, "[times]\nfailover = \"0s\"\n");
    run(&tribunal, &system).exits(64).prints("'0s' is no time from 10ms to 1h");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_cut_lasts_until_etcd_has_a_new_leader() {
    if !has_program("etcd") {
        return;
    }
    let tribunal = Tribunal::new();
    let flags = slow_etcd(&tribunal, "") + " --nemesis isolate-leader --time-limit 15s";
    run(&tribunal, &flags).exits(0).prints("Exercised: ").prints("operations under faults");
    // The nemesis draws at most 2.7 s.
    assert!(plan(&tribunal).schedule.faults[0].lasts > Some(Nanos::from_secs(3)));
    assert!(stored(&tribunal, "roles.jsonl").matches("leader").count() >= 2);
    assert!(!stored(&tribunal, "nodes.jsonl").contains("leader"), "checkers would judge samples");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_clients_of_a_primary_need_no_service_while_cut() {
    if !has_program("redis-sentinel") {
        return;
    }
    let flags = "run --system redis --nemesis lose-reply --time-limit 6s --seed 1 -v";
    let ended = Tribunal::new().call(&flags.split(' ').collect::<Vec<_>>());
    // Some operations may succeed under a cut, so only the engine's test expects a reason.
    ended.exits(0).prints("operations under client ✓");
}
