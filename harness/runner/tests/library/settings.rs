//! Wrong settings and parts are refused before anything runs.

use tribunal_runner::*;

use crate::{own_protocol, own_server};

#[track_caller]
fn assert_refused(test: Test, status: Status, words: &str) {
    let store = tempfile::tempdir().unwrap();
    let failure = test.store(store.path()).run().unwrap_err();
    assert_eq!(failure.status, status, "{failure}");
    assert!(failure.to_string().contains(words), "{failure}");
    assert!(!store.path().join("runs").exists());
}

#[test]
fn wrong_settings_are_refused_with_advice() {
    for (key, value, words) in [
        ("nemsis", "kill", "did you mean 'nemesis'?"),
        ("nemesis", "kil", "did you mean 'kill'?"),
        ("nodes", "0", "from 1 to 64"),
        ("seed", "-1", "a whole number"),
        ("swarm", "yes", "true or false"),
        ("fail-on", "valid", "unknown result"),
        ("runs", "3", "Test::runs"),
        ("keep-going", "true", "only for a batch"),
        ("cluster", "process", "only in the simulator"),
    ] {
        assert_refused(own_protocol::test(false).set(key, value), Status::Usage, words);
    }
    assert_refused(own_server::test(false).cluster("sim"), Status::Usage, "cannot be simulated");
    assert_refused(own_server::test(false).cluster("virtual"), Status::Usage, "written in Rust");
}

#[test]
fn a_later_value_replaces_an_earlier_one() {
    let test = Test::new("raft").nodes(3).nodes(7).set("strict-claim", true);
    let plan = test.set("strict-claim", false).prepare().unwrap().plan;
    assert_eq!((plan.nodes, plan.strict_claim), (7, false));
}

#[test]
fn a_workload_needs_a_free_name_and_functions_of_its_object() {
    for (name, functions, words) in [
        ("register", &[Function::Read][..], "a built-in workload is named 'register'"),
        ("../up", &[Function::Read], "is no name of a workload"),
        ("mine", &[Function::Enqueue], "choose from: "),
        ("mine", &[], "choose from: "),
    ] {
        let workload = OwnWorkload::new(name, Object::Register, functions, |_| unreachable!());
        assert_refused(own_protocol::test(false).workload(workload), Status::Usage, words);
    }
}

#[test]
fn containers_and_our_live_nodes_ask_for_the_program() {
    let containers = own_server::test(false).cluster("docker");
    for test in [containers, Test::new("raft"), Test::new("raft").program("missing")] {
        assert_refused(test, Status::Environment, "Test::program");
    }
}
