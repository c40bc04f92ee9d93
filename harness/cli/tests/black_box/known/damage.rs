//! Damage that has the anomaly of a known finding, or none of its own.

use super::Project;
use crate::support::{Ended, has_program};

/// `words` are the workload and the defects of `damage.py`.
fn run(project: &Project, words: &[&str]) -> Ended {
    let (workload, args) = (words[0], words.join("', '"));
    let system = format!(
        "name = 'filed'
nodes = {{ min = 1, max = 1, default = 1 }}
cluster = 'process'
ports = {{ client = 7400 }}
workloads = ['{workload}']
claim = [{{ promise = 'linearizable', faults = ['pause'] }}]
process = [{{ program = 'sh', args = ['-c', 'echo up; exec sleep 600'], ready.line = 'up' }}]
[client]
port = 'client'
program = 'python3'
args = ['{{here}}/client.py', '{{here}}/state', '{args}']
"
    );
    project.0.file("system.toml", &system);
    project.0.file("client.py", include_str!("damage.py"));
    project.0.file("state", "{}");
    let flags = "--nemesis none --concurrency 1 --rate 200 --time-limit 700ms --seed 1";
    project.call(&format!("run --system ./ -w {workload} --option keys=1 {flags}"))
}

fn is_new_beside(workload: &str, known: &str, other: &str, texts: &[&str]) {
    if !has_program("python3") {
        return;
    }
    let project = Project::new();
    run(&project, &[workload, known]).exits(1);
    project.call("known add --note open").exits(0);
    run(&project, &[workload, known]).exits(0);
    let ended = run(&project, &[workload, known, other]).exits(1);
    assert!(texts.iter().all(|it| ended.stdout.contains(it)), "{}", ended.stdout);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stale_count_hides_no_lost_increment() {
    is_new_beside(
        "counter",
        "stale",
        "lose",
        &["too low, lasting", "The counterexample may show a known finding"],
    );
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_one_high_count_hides_no_doubled_increment() {
    is_new_beside("counter", "high", "twice", &["too high, lasting"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stale_set_hides_no_young_loss() {
    is_new_beside("set", "stale", "lose", &["lasting, with missing"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_reordering_hides_no_lost_element() {
    is_new_beside("queue", "reorder", "lose", &["with missing data"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_lost_message_hides_no_duplicate() {
    is_new_beside("log", "lose", "twice", &["with missing and duplicated data"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_run_and_check_show_the_new_counterexample() {
    if !has_program("python3") {
        return;
    }
    let entry = super::ENTRY.replace("raft", "filed").replace("stale read", "count too low");
    let project = Project::knowing(&entry);
    let ran = run(&project, &["counter", "stale", "twice"]).exits(1);
    for ended in [ran, project.call("check latest").exits(1)] {
        let headline = ended.stdout.lines().nth(2);
        assert!(headline.is_some_and(|it| it.contains("too high")), "{}", ended.stdout);
    }
}
