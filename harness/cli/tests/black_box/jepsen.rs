//! Flags and commands of Jepsen, and histories for its checkers.

use serde_json::Value;

use crate::ended::Ended;
use crate::support::Tribunal;

const SIM: &str = "run --cluster sim --seed 1 --nodes 3 --time-limit 3";

fn call(tribunal: &Tribunal, line: &str) -> Ended {
    tribunal.call(&line.split_whitespace().collect::<Vec<_>>())
}

#[track_caller]
fn plan(flags: &str) -> Value {
    let line = format!("run --dry-run --format json --seed 1 {flags}");
    serde_json::from_str(&call(&Tribunal::new(), &line).exits(0).stdout).expect("a plan")
}

fn check(tribunal: &Tribunal, history: &str, flags: &str) -> Ended {
    call(tribunal, &format!("check {} {flags}", tribunal.file("history.edn", history).display()))
}

#[test]
fn jepsens_spellings_give_the_same_plan_as_ours() {
    let ours = plan(
        "--workload list-append --time-limit 1m --concurrency 15 --fault-interval 2500ms --runs 2 \
         --option consistency-model=PL-2,causal",
    );
    let theirs = "-w append --time-limit 60 --concurrency 3n --nemesis-interval 2.5 --test-count 2 \
                  --consistency-models PL-2,causal";
    assert_eq!(plan(theirs), ours);
    let keys = "time-limit = 60\nconcurrency = '3n'\nnemesis-interval = 2.5\ntest-count = 2\n\
                consistency-models = ['PL-2', 'causal']";
    let tribunal = Tribunal::new();
    let file = tribunal.file("p.toml", &format!("[profile.default]\nworkload = 'append'\n{keys}"));
    assert_eq!(plan(&format!("--project {}", file.display())), ours);
    let matrix = "[[matrix]]\nclusters = ['sim']\nworkloads = ['wr']\nnemeses = ['all']";
    let file = tribunal.file("c.toml", &format!("{matrix}\n{keys}"));
    let planned = call(&tribunal, &format!("campaign --dry-run {}", file.display())).exits(0);
    planned.prints("--fault-interval 2.5").prints("--runs 2").prints("PL-2,causal");
}

#[test]
fn all_is_what_system_and_cluster_can_take() {
    let all = |flags| plan(&format!("--nemesis all {flags}"))["nemesis"].clone();
    let every = "partition,client-cut,kill,pause,clock,power,packet,disk,membership";
    assert_eq!(all("--cluster sim"), every);
    call(&Tribunal::new(), "run --cluster sim --seed 1 --rate 50 --nemesis all").exits(0);
    assert_eq!(
        all("--cluster sim --nodes 2"),
        "partition:one,client-cut,kill,pause,clock,power,packet"
    );
    assert_eq!(all("--system memory"), "none");
    assert_eq!(all("--cluster sim --nodes 1"), "client-cut,kill,pause,clock,power");
    assert!(!all("--system etcd").to_string().contains("power"));
    assert!(all("--system etcd --cluster namespace").to_string().contains("power"));
}

#[test]
fn refusals_name_what_to_type_instead() {
    for (line, tip) in [
        ("test", "`tribunal run`"),
        ("analyze", "`tribunal check latest`"),
        ("test-all", "`tribunal campaign FILE`"),
        ("run --node n1", "--nodes 5"),
        ("run --nodes n1,n2", "--nodes 5"),
        ("run --username=root", "--hosts USER@HOST"),
        ("run --nodes-file hosts", "--hosts-file"),
        ("run --leave-db-running", "--keep-data all"),
        ("run --concurrency 9223372036854775807n", "from 1 to 1000"),
        ("run --time-limit 99999999999999999999999", "longer than a year"),
        ("run --threshold p99<200", "with a unit"),
        ("clean --runs-older-than 30", "30d"),
        ("run --nemesis all,kill", "give it alone"),
        ("run --consistency-model serializable", "has no transactions"),
        ("run -w bank --consistency-model read-committed", "may lose money"),
        ("run -w wr --consistency-model PL-3,monotonic-view", "give consistent-view"),
        ("check - --consistency-model PL-FCV", "give snapshot-isolation"),
    ] {
        call(&Tribunal::new(), line).exits(64).prints(tip);
    }
}

#[test]
fn a_chosen_level_replaces_the_claim_and_is_stored() {
    let tribunal = Tribunal::new();
    let run = format!("{SIM} -w append --nemesis none --bug txn.outside_snapshot");
    let weak = format!("{run} --consistency-model strong-session-PL-1");
    for line in [&weak, "check latest", "run --plan latest"] {
        let judged = call(&tribunal, &format!("{line} --format json")).exits(0);
        let judged = judged.prints("strong-session-read-uncommitted holds");
        assert!(!judged.stdout.contains("nothing-invented holds"), "the level implies it");
    }
    call(&tribunal, "replay latest").exits(0);
    call(&tribunal, &format!("{weak},PL-SI")).exits(1).prints("napshot-isolation does not hold");
}

#[test]
fn every_level_of_a_list_must_hold() {
    // A process misses its own write, which only the order of processes forbids.
    let history = "0 :invoke :txn [[:append 1 1]]\n0 :ok :txn [[:append 1 1]]\n\
                   0 :invoke :txn [[:r 1 nil]]\n0 :ok :txn [[:r 1 []]]\n";
    for (levels, code) in [("causal-cerone", 0), ("PL-3,strong-PL-2", 0), ("PL-3,causal", 1)] {
        check(&Tribunal::new(), history, &format!("--consistency-models {levels}")).exits(code);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_export_has_jepsens_shapes_and_the_verdict_of_its_run() {
    for (flags, model, code, shape) in [
        ("register", "cas-register", 0, ":f :cas, :value [0 ["),
        ("append", "list-append", 0, ":f :txn, :value [[:append "),
        ("append --bug txn.outside_snapshot", "list-append", 1, "[:r "),
        ("wr --bug txn.outside_snapshot", "rw-register", 1, "[:w "),
        ("set", "set-linearizable", 0, ":f :read, :value [0 #{"),
        ("counter", "counter", 0, ":f :add, :value ["),
        ("queue", "total-queue", 0, ":f :drain"),
        ("bank", "bank", 0, ":f :transfer, :value {:from "),
        ("kv-append", "kv", 0, ":f :get, :key "),
    ] {
        let tribunal = Tribunal::new();
        call(&tribunal, &format!("{SIM} --nemesis none -w {flags}")).exits(code);
        let history = call(&tribunal, "export").exits(0).prints(shape).stdout;
        check(&tribunal, &history, &format!("--model {model}")).exits(code);
    }
}

#[test]
fn each_key_is_exported_alone_with_the_faults() {
    let tribunal = Tribunal::new();
    let run =
        "run --cluster sim --seed 1 --rate 60 --bug read.local_leader --nemesis isolate-leader";
    call(&tribunal, run).exits(1);
    let folder = tribunal.store().join("keys");
    let split = format!("export --split {}", folder.display());
    call(&tribunal, &split).exits(0);
    call(&tribunal, &split).exits(69).prints("new folder");
    call(&tribunal, &format!("check --no-keyed --model register {}/*", folder.display())).exits(1);
    let one = call(&tribunal, "export --key 0").exits(0).prints(":f :read, :value nil");
    assert_eq!(one.stdout, std::fs::read_to_string(folder.join("0.edn")).unwrap());
    one.prints(":process :nemesis, :f :start-partition").prints(":stop-partition");
    call(&tribunal, "export --key x").exits(64).prints("its first keys");
}

#[test]
fn help_begins_with_the_purpose_and_has_groups() {
    let help = call(&Tribunal::new(), "--help").exits(0).prints("Examine a run:\n  shrink ");
    assert!(help.stdout.starts_with("Tests distributed systems"), "{}", help.stdout);
    assert!(!help.prints(" completions").stdout.contains("watchdog"));
    call(&Tribunal::new(), "run --help").prints("Faults:\n      --nemesis ").prints("--system ./");
}
