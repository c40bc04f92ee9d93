//! Systems that are faulty by design, whose names contain a slash: from the run to the smallest
//! counterexample.

use serde_json::Value;

use crate::support::Tribunal;

/// Systems, each with its anomaly and the largest number of operations of a shrunk run.
const SYSTEMS: [(&str, &str, usize); 4] = [
    ("as-printed/paxos-a", "two values decided", 3),
    ("as-printed/paxos-b", "two values decided", 3),
    ("as-printed/raft-a", "stale read", 3),
    ("as-printed/counter", "count too low", 3),
];

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_run_without_faults_shrinks_to_a_few_operations() {
    for (system, anomaly, size) in SYSTEMS {
        let tribunal = Tribunal::new();
        let run = ["run", "--cluster", "sim", "--system", system, "--nemesis", "none"];
        let run = [&run[..], &["--seed", "1", "--time-limit", "5s", "-v"]].concat();
        tribunal.call(&run).exits(1).prints(anomaly);
        tribunal.call(&["shrink", "latest", "--time-limit", "20s", "-v"]).exits(1).prints(anomaly);
        let plan = std::fs::read(tribunal.store().join("latest/plan.json")).expect("a plan");
        let plan: Value = serde_json::from_slice(&plan).expect("JSON");
        let operations = plan["script"]["operations"].as_array().expect("operations").len();
        assert!(operations <= size, "{system}: {operations} operations");
        tribunal.call(&["list", "runs"]).exits(0).prints(system);
    }
}

#[test]
fn folders_of_a_campaign_have_no_slash_of_a_system() {
    let tribunal = Tribunal::new();
    let text = "name = \"printed\"\n[defaults]\nseed = 1\ntime-limit = \"2s\"\n[[matrix]]\n\
                systems = [\"as-printed/counter\"]\nclusters = [\"sim\"]\nnemeses = [\"none\"]";
    let file = tribunal.file("printed.toml", text).display().to_string();
    tribunal.call(&["campaign", &file]).exits(1).prints("as-printed/counter: counter × no faults");
    let campaign_folder = tribunal.store().join("campaigns/printed");
    let mut folders = std::fs::read_dir(campaign_folder).expect("the campaign").flatten();
    let name = "as-printed-counter-counter-none-sim-";
    let is_found = |it: std::fs::DirEntry| it.file_name().to_string_lossy().starts_with(name);
    assert!(folders.any(is_found));
}
