//! Schedules whose faults wait for events and overlap.

use serde_json::{Value, json};
use tribunal_history::{FaultRecord, NodeEvent, Note, Role};

use crate::prerequisites::{has_namespaces, is_met};
use crate::support::{Ended, Tribunal, has_program};

/// Runs faults that differ in these fields from a short kill at the start of the load.
fn run(tribunal: &Tribunal, flags: &str, faults: &[Value]) -> Ended {
    let complete = |(given, id): (&Value, u32)| {
        let mut fault = json!({
            "id": id, "family": "kill", "kind": "kill", "targets": "one",
            "at": { "time": 0 }, "lasts": "300ms",
        });
        fault.as_object_mut().unwrap().extend(given.as_object().unwrap().clone());
        fault
    };
    let faults: Vec<_> = faults.iter().zip(1..).map(complete).collect();
    let schedule = json!({ "tribunal_schedule": 1, "faults": faults }).to_string();
    let file = tribunal.file("schedule.json", &schedule);
    let command = format!("run --seed 1 --rate 50 --schedule {} {flags}", file.display());
    tribunal.call(&command.split(' ').collect::<Vec<_>>())
}

fn stored(tribunal: &Tribunal, file: &str) -> String {
    std::fs::read_to_string(tribunal.store().join("latest").join(file)).unwrap()
}

fn faults(tribunal: &Tribunal) -> Vec<FaultRecord> {
    stored(tribunal, "faults.jsonl").lines().map(|it| serde_json::from_str(it).unwrap()).collect()
}

fn on(event: &str, what: &str) -> Value {
    json!({ "event": event, "what": what })
}

#[test]
fn a_simulated_leader_is_killed_at_its_election() {
    let (tribunal, flags) = (Tribunal::new(), "--cluster sim --time-limit 8s");
    let schedule = [
        json!({ "on": on("becomes", "leader"), "place": "node", "lasts": "5s" }),
        json!({ "on": on("sends", "vote yes"), "place": { "other-than": 1 } }),
    ];
    let words = "when a node becomes leader";
    run(&tribunal, &format!("{flags} --dry-run"), &schedule).exits(0).prints(words);
    run(&tribunal, flags, &schedule).exits(0);
    let elected = |line: &str| match serde_json::from_str(line).unwrap() {
        NodeEvent::Note { time, node, note: Note::Role { role: Role::Leader, .. } } => {
            Some((time, node))
        }
        _ => None,
    };
    let (time, node) = stored(&tribunal, "nodes.jsonl").lines().find_map(elected).unwrap();
    let all = faults(&tribunal);
    assert_eq!((all[0].begun.unwrap() - time).0, 1_000);
    assert_eq!(all[0].resolved.as_ref().unwrap().nodes, [node]);
    assert!(all[1].installed > all[0].installed && stored(&tribunal, "summary.md").contains(words));
    tribunal.call(&["run", "--plan", "latest"]).exits(0);
    assert_eq!(faults(&tribunal), all);
    let never = [json!({ "on": on("sends", "say \"never") })];
    run(&tribunal, flags, &never).exits(2).prints("its event did not happen");
}

#[test]
fn events_and_places_that_cannot_work_are_refused() {
    let (tribunal, sim, any) = (Tribunal::new(), "--cluster sim", on("starts", ""));
    for (flags, fault, error) in [
        (sim, json!({ "on": on("prints", "") }), "cannot see that a node prints"),
        (sim, json!({ "until": on("becomes", "king") }), "leader, candidate, follower"),
        (sim, json!({ "on": on("reaches", "nothing") }), "no node reaches 'nothing'"),
        (sim, json!({ "on": on("sends", "n1") }), "a word without digits"),
        (sim, json!({ "on": on("syncs", "wal") }), "leave `what` out"),
        (sim, json!({ "on": { "event": "starts", "delay": u64::MAX } }), "at most 24 h"),
        (sim, json!({ "place": "peer" }), "needs an event"),
        (sim, json!({ "on": any, "place": "link" }), "only `partition` and `packet`"),
        (sim, json!({ "place": { "same-as": 1 } }), "listed before"),
        (sim, json!({ "on": any, "family": "membership" }), "takes no `on`"),
        ("--system etcd", json!({ "on": on("syncs", "") }), "--cluster namespace"),
        ("--system etcd", json!({ "on": on("sends", "vote") }), "connection, data"),
    ] {
        run(&tribunal, flags, &[fault]).exits(64).prints("fault 1: ").prints(error);
    }
}

#[test]
fn both_clocks_wait_for_the_event_of_the_first() {
    let jump = |clock| json!({ "clock-jump": { "clock": clock, "by_ns": 1_000 } });
    let pair = [
        json!({ "family": "clock", "kind": jump("monotonic"), "on": on("starts", "") }),
        json!({ "family": "clock", "kind": jump("wall") }),
    ];
    let ended = run(&Tribunal::new(), "--system etcd --dry-run", &pair).exits(0);
    assert_eq!(ended.stdout.matches("when a node starts").count(), 2);
}

#[test]
fn the_flag_overlap_skips_no_fault_for_a_majority() {
    let tribunal = Tribunal::new();
    let command =
        "run --cluster sim --seed 1 --nodes 3 --rate 20 --nemesis pause,restart-storm --overlap";
    tribunal.call(&command.split(' ').collect::<Vec<_>>());
    let all = faults(&tribunal);
    assert!(all.iter().all(FaultRecord::is_installed) && all.iter().any(|it| !it.survivable));
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_etcd_is_killed_at_a_line_of_its_restart() {
    if !has_program("etcd") {
        return;
    }
    // Without the others, n1 does not get ready.
    let restarts = json!({ "after": { "fault": 2, "delay": "300ms" } });
    let schedule = [
        json!({
            "family": "pause", "kind": "pause", "targets": { "nodes": ["n2", "n3"] }, "lasts": "9s",
        }),
        json!({ "targets": { "nodes": ["n1"] } }),
        json!({ "at": restarts, "on": on("prints", "etcd"), "place": "node" }),
    ];
    let tribunal = Tribunal::new();
    let ended = run(&tribunal, "--system etcd --nodes 3 --time-limit 4s", &schedule);
    let all = faults(&tribunal);
    assert!(all.iter().all(|it| it.is_effective() && it.healed.is_some()), "{}", ended.stdout);
    assert!(all[1].healing.as_ref().unwrap().text().contains("met another fault in its start"));
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_schedule_that_waits_for_a_sync_gets_a_disk() {
    let device = tribunal_disk::probe_device().map_err(|it| it.what);
    if !(is_met("TRIBUNAL_REQUIRE_FUSE", device) && has_namespaces() && has_program("redis-server"))
    {
        return;
    }
    let system = concat!(env!("CARGO_MANIFEST_DIR"), "/../../systems/redis-single");
    let fault = json!({ "on": on("syncs", "appendonly"), "place": "node", "at": "1s" });
    run(&Tribunal::new(), &format!("--system {system} --time-limit 3s"), &[fault]).exits(0);
}

#[test]
fn two_leaders_in_a_term_are_expected_after_a_lost_vote() {
    let (tribunal, node) = (Tribunal::new(), |name| json!({ "nodes": [name] }));
    let schedule = [
        json!({ "targets": node("n3"), "lasts": "3s" }),
        json!({
            "family": "pause", "kind": "pause", "targets": node("n1"), "at": "2s", "lasts": "4s",
        }),
        json!({
            "family": "disk-loss", "kind": { "disk": "wipe" }, "targets": node("n2"),
            "at": "2100ms", "lasts": "100ms",
        }),
    ];
    run(&tribunal, "--cluster sim --nodes 3 --time-limit 7s", &schedule).exits(0);
    assert!(stored(&tribunal, "run.json").contains("both led term 1"));
}
