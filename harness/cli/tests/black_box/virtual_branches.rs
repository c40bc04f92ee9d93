//! Branches and holds of virtual runs, and the search for the moment that decided a failure.

use std::fs;

use serde_json::{Value, json};

use crate::prerequisites::is_met;
use crate::support::{Ended, Tribunal, has_program};
use crate::unmodified::REDIS;
use crate::virtual_world::has_worlds;

const NODE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/virtual_world/node.py");
const MS: u64 = 1_000_000;

/// System, with the plan of its first run.
struct Subject {
    tribunal: Tribunal,
    system: [String; 2],
    plan: Value,
    /// Time at which the load began.
    load: u64,
}

impl Subject {
    fn redis(faults: &Value) -> Option<Subject> {
        let tribunal = (has_worlds() && has_program("redis-server")).then(Tribunal::new)?;
        let folder = tribunal.store().with_file_name("redis");
        fs::create_dir(&folder).unwrap();
        fs::write(folder.join("system.toml"), REDIS).unwrap();
        let schedule = json!({ "tribunal_schedule": 1, "faults": faults }).to_string();
        let schedule = tribunal.file("schedule.json", &schedule);
        let flags = format!("--time-limit 2s --rate 40 --schedule {}", schedule.display());
        Some(Subject::of(tribunal, ["--system".into(), folder.display().to_string()], &flags))
    }

    /// Node that executes a Python statement for each request.
    fn python(statement: &str) -> Option<Subject> {
        let tribunal = (has_worlds() && has_program("python3")).then(Tribunal::new)?;
        let node = json!(["python3", "-S", NODE, statement]).to_string();
        let flags = "--workload unique-ids --nodes 1 --nemesis none --time-limit 1s --rate 20";
        Some(Subject::of(tribunal, ["--maelstrom".into(), node], flags))
    }

    fn of(tribunal: Tribunal, system: [String; 2], flags: &str) -> Subject {
        let mut subject = Subject { tribunal, system, plan: Value::Null, load: 0 };
        subject.call(&format!("run --cluster virtual --seed 1 {flags}"));
        subject.plan = subject.json("plan.json");
        subject.load = subject.json("run.json")["phases"][1]["began"].as_u64().unwrap();
        subject
    }

    fn call(&self, words: &str) -> Ended {
        Ended::of(self.tribunal.command(&words.split(' ').collect::<Vec<_>>()).args(&self.system))
    }

    fn run(&self, change: impl FnOnce(&mut Value)) -> Ended {
        let mut plan = self.plan.clone();
        change(&mut plan);
        let path = self.tribunal.file("changed.json", &plan.to_string());
        self.call(&format!("run --plan {}", path.display()))
    }

    /// Runs the plan with a hold of the second call after 500 ms of load.
    fn hold(&self, side: &str, call: &str, millis: u64) -> Ended {
        let (at, duration) = (self.load + 500 * MS, millis * MS);
        let hold = json!({ "at": at, "call": call, "nth": 2, "side": side, "duration": duration });
        self.run(|plan| plan["test"]["timing"]["holds"] = json!([hold]))
    }

    fn stored(&self, name: &str) -> Vec<u8> {
        fs::read(self.tribunal.store().join("latest").join(name)).unwrap()
    }

    fn json(&self, name: &str) -> Value {
        serde_json::from_slice(&self.stored(name)).unwrap()
    }

    /// Calls of the latest run. The first word of each is its time.
    fn calls(&self) -> Vec<[u64; 4]> {
        let bytes = self.stored("calls.trace");
        let words: Vec<u64> = bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
        words.as_chunks().0.to_vec()
    }

    /// Checks that the latest run leaves `calls` soon after this time of the load, and not before.
    #[track_caller]
    fn assert_parts_at(&self, calls: &[[u64; 4]], millis: u64) {
        let (old, new) = calls.iter().zip(self.calls()).find(|(old, new)| *old != new).unwrap();
        let parted = old[0].min(new[0]).saturating_sub(self.load) / MS;
        assert!((millis..millis + 400).contains(&parted), "parted at {parted} ms");
    }
}

fn fault(kind: &str) -> Value {
    json!([{
        "id": 1, "family": kind, "kind": kind, "targets": "all", "at": "1200ms", "lasts": "200ms",
    }])
}

#[test]
fn plans_that_agree_up_to_a_time_have_its_calls() {
    let Some(subject) = Subject::redis(&fault("kill")) else { return };
    let calls = subject.calls();
    let branch = json!([{ "at": subject.load + 700 * MS, "seed": 1 }]);
    subject.run(|plan| plan["test"]["timing"]["branches"] = branch);
    subject.assert_parts_at(&calls, 700);
    subject.call("replay").exits(0).prints("the same bytes");
    subject.run(|plan| {
        (plan["time_limit"], plan["schedule"]["faults"]) = (json!(900 * MS), json!([]));
    });
    subject.assert_parts_at(&calls, 900);
    subject.run(|plan| plan["test"]["faults"]["1"]["on"] = json!({ "event": "prints" }));
    subject.assert_parts_at(&calls, 1_200);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_nodes_see_several_processors_only_as_equipment() {
    let counts = "{os.cpu_count(), len(os.sched_getaffinity(0)), \
                  open('/proc/cpuinfo').read().count('vendor_id')}";
    let pinned = "os.sched_setaffinity(0, [3]); assert os.sched_getaffinity(0) == {3}; \
                  assert ctypes.CDLL(None).sched_getcpu() == 3; os.sched_setaffinity(0, range(9)); \
                  open('/sys/devices/system/cpu/cpu3/topology/core_id')";
    let statement = format!("import ctypes, os; assert {counts} == {{4}}; {pinned}");
    let Some(subject) = Subject::python(&statement) else { return };
    assert_ne!(subject.json("run.json")["verdict"], "valid");
    subject.run(|plan| plan["test"]["timing"]["equipment"] = json!(["processors"])).exits(0);
}

#[test]
fn a_plan_keeps_its_disks_without_its_power_cut() {
    if !is_met("TRIBUNAL_REQUIRE_FUSE", tribunal_disk::probe_device().map_err(|it| it.what)) {
        return;
    }
    let Some(subject) = Subject::redis(&fault("power")) else { return };
    let calls = subject.calls();
    subject.run(|plan| plan["schedule"]["faults"] = json!([])).exits(0);
    subject.assert_parts_at(&calls, 1_200);
    subject.run(|plan| plan["test"]["faults"]["1"]["on"] = json!({ "event": "syncs" }));
    subject.assert_parts_at(&calls, 1_200);
    subject.hold("after", "sync", 5).prints("after fdatasync");
    subject.assert_parts_at(&calls, 500);
}

#[test]
fn a_hold_ends_with_the_load() {
    let Some(subject) = Subject::redis(&json!([])) else { return };
    let calls = subject.calls();
    subject.hold("before", "send", 60_000).prints("Held threads: thread").prints("of n1 for 1.");
    subject.assert_parts_at(&calls, 500);
    assert!(subject.calls().last().unwrap()[0] < 20_000 * MS);
    subject.hold("before", "send", 0).exits(64).prints("hold 1 needs a duration");
}

/// A second thread looks at the file 30 ms after the write has begun, if that has not returned.
const WATCHED_WRITE: &str = "import threading
fd, busy = os.open('/run/tribunal/nodes/n1/data/f', os.O_CREAT | os.O_RDWR | os.O_TRUNC), False
def look():
    time.sleep(0.03)
    if busy: print('saw', os.pread(fd, 1, 0), file=sys.stderr)
other = threading.Thread(target=look); other.start()
busy = True; os.write(fd, b'x'); busy = False; other.join()";

#[test]
fn other_threads_go_on_before_and_after_a_held_write() {
    let Some(subject) = Subject::python(WATCHED_WRITE) else { return };
    for (side, seen) in [("before", "saw b''"), ("after", "saw b'x'")] {
        subject.hold(side, "write", 60).exits(0).prints(&format!("{side} write"));
        let log = String::from_utf8(subject.stored("nodes/n1/stderr.log")).unwrap();
        assert_eq!(log.lines().filter(|it| it.starts_with("saw")).collect::<Vec<_>>(), [seen]);
    }
}

#[test]
fn a_long_hold_does_not_accuse_a_node_that_gives_up() {
    let statement = "began = time.time(); os.sync(); time.time() - began < 0.008 or os.abort()";
    let Some(mut subject) = Subject::python(statement) else { return };
    subject.plan["time_limit"] = json!(3_000 * MS);
    subject.hold("before", "sync", 10).exits(1);
    subject.hold("before", "sync", 1_500).exits(2).prints("counts as a pause");
    subject.tribunal.call(&["check", "latest"]).exits(2);
}

#[test]
fn only_a_failing_virtual_run_is_continued() {
    let Some(subject) = Subject::python("pass") else { return };
    subject.call("replay --inevitable").exits(64).prints("needs a violation");
    subject.call("replay --inevitable --times 3").exits(64).prints("at least 28");
    subject.call("replay --inevitable --cluster process").exits(64);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_jump_is_at_the_draw_that_dooms_a_run() {
    // The fourth request draws a lot, and the ids repeat from the tenth if it is the fatal one.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let fatal = folder.path().join("lot");
    fs::write(&fatal, "").unwrap();
    let statement = "count = globals().get('count', 0) + 1
if count == 4: lot = reply['id']; print('<drew>', lot, file=sys.stderr); os.sync()
if count > 9 and lot == open(sys.argv[2] + '/lot').read(): reply['id'] = 7";
    let Some(mut subject) = Subject::python("pass") else { return };
    subject.system[1] = json!(["python3", "-S", NODE, statement, folder.path()]).to_string();
    subject.run(|_| ()).exits(0);
    let log = String::from_utf8(subject.stored("nodes/n1/stderr.log")).unwrap();
    fs::write(&fatal, log.lines().find_map(|it| it.strip_prefix("<drew> ")).unwrap()).unwrap();
    subject.run(|_| ()).exits(1);
    subject.call("replay --inevitable --times 76").exits(0).prints("became inevitable between");
    let result = subject.json("inevitable.json");
    let time = |value: &Value| value["at"].as_u64().unwrap();
    let events = result["events"].as_array().unwrap();
    let drawn = time(events.iter().find(|it| it["text"].to_string().contains("<drew>")).unwrap());
    let (from, to) = (time(&result["jump"][0]), time(&result["jump"][1]));
    assert!(from <= drawn && drawn <= to + 5 * MS && to - from < 30 * MS, "{result}");
    assert!(events.iter().any(|it| it["kind"] == "sync"), "{result}");
    let page = String::from_utf8(subject.stored("report-unique-ids-none-1.html")).unwrap();
    assert!(page.contains("When it became inevitable") && !page.contains("<drew>"));
    subject.call("replay").exits(0);
}
