//! Guards of `--cluster kubernetes`, with a stand-in for `kubectl`. `.ci/machines/kubernetes` has
//! the runs on a real cluster.

use std::os::unix::fs::PermissionsExt;

use crate::ended::Ended;
use crate::support::Tribunal;

const NAMED: &str = "--context a --namespace b --agent-image c";
const ETCD: &str = "--system etcd --nodes 1 --selector app=db";
const ALLOWED: &str = r#""tribunal.faults": "allowed""#;

/// Answers only questions, and only in the named context and namespace.
const KUBECTL: &str = r#"#!/bin/sh
case "$*" in
"--context=a --namespace=b get namespace b "*) echo '{"metadata": {"labels": {LABELS}}}' ;;
"--context=a --namespace=b get pods --selector=app=db "*) echo '{"items": [{
    "metadata": {"name": "db-0"}, "spec": {SPEC "nodeName": "m", "containers": [{"name": "db"}]},
    "status": {"podIP": "127.0.0.9", "podIPs": [{"ip": "127.0.0.9"}],
               "containerStatuses": [{"name": "db", "state": {"running": {}}}]}}]}' ;;
*) echo "$*" >>"$0.others"; exit 1 ;;
esac
"#;

fn run(flags: &str, labels: &str, spec: &str) -> Ended {
    call("run", flags, &KUBECTL.replace("LABELS", labels).replace("SPEC", spec))
}

/// The stand-in with further cases, in a namespace that allows faults.
fn answering(cases: &str) -> String {
    KUBECTL
        .replace("LABELS", ALLOWED)
        .replace("SPEC", "")
        .replace("\n*)", &format!("\n{cases}\n*)"))
}

fn call(verb: &str, flags: &str, kubectl: &str) -> Ended {
    let tribunal = Tribunal::new();
    let file = tribunal.file("kubectl", kubectl);
    std::fs::set_permissions(&file, PermissionsExt::from_mode(0o755)).expect("its own file");
    let mut command = tribunal.command(&[verb, "--cluster", "kubernetes"]);
    command.args(flags.split_whitespace()).env("PATH", file.with_file_name(""));
    let ended = Ended::of(&mut command);
    assert_eq!(std::fs::read_to_string(file.with_extension("others")).ok(), None);
    ended
}

#[test]
fn a_run_must_name_its_context_namespace_and_pods() {
    for flags in ["--context a", "--namespace b", "--context= --namespace b"] {
        run(flags, ALLOWED, "").exits(64).prints("needs --context and --namespace");
    }
    for (flags, error) in [
        ("--system etcd --selector=", "may match any pod"),
        ("--system etcd", "needs --image"),
        ("--selector app=db", "Tribunal must start its nodes"),
        ("--nemesis delete-pod", "needs pods that run already"),
    ] {
        run(&format!("{NAMED} {flags}"), ALLOWED, "").exits(64).prints(error);
    }
}

#[test]
fn a_namespace_without_the_label_is_not_changed() {
    for (flags, labels) in [("", ""), (ETCD, r#""tribunal.faults": "no""#)] {
        run(&format!("{NAMED} {flags}"), labels, "").exits(69).prints("does not allow faults");
    }
}

#[test]
fn a_pod_in_the_network_of_its_machine_is_not_changed() {
    let ended = run(&format!("{NAMED} {ETCD}"), ALLOWED, r#""hostNetwork": true,"#);
    ended.exits(69).prints("pod db-0 has hostNetwork");
}

#[test]
fn an_old_kubectl_is_named_before_a_pod_is_changed() {
    let cases = r#"*" version "*) echo '{"clientVersion": {"major": "1", "minor": "31+"}}' ;;
        *allowed*) echo true,true,true,true,true,true,true, ;;"#;
    let (old, flags) = (answering(cases), "--context a --namespace b --selector app=db");
    call("run", &format!("{NAMED} {ETCD}"), &old).exits(69).prints("kubectl 1.31 cannot");
    call("doctor", flags, &old).exits(69).prints("install kubectl 1.32");
    call("doctor", flags, &old.replace("31+", "32")).exits(0);
}

#[test]
fn a_quota_that_refuses_the_pods_gets_its_own_advice() {
    let cases = r#"*" create --filename=-")
            echo 'pods "a" is forbidden: failed quota: q: must specify memory' >&2; exit 1 ;;
        *" create "* | *" job "* | *" get pods "*) echo '{}' ;;"#;
    call("run", NAMED, &answering(cases)).exits(69).prints("add a LimitRange");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_pod_waits_longer_only_for_an_autoscaler() {
    // The pod vanishes after the question, which only a run that goes on waiting sees.
    let cases = r#"*" create "* | *" job "*) echo '{}' ;;
        *" get events "*) echo '{"items": [{"reason": "REASON"}]}'; : >"$0.asked" ;;
        *" get pods "*) [ -e "$0.asked" ] || echo '{"items": [{
            "metadata": {"name": "'"${5##*=}"'-n1"},
            "status": {"conditions": [{"type": "PodScheduled", "status": "False"}]}}]}' ;;"#;
    for (reason, error) in
        [("TriggeredScaleUp", "was deleted"), ("NotTriggerScaleUp", "cannot be scheduled")]
    {
        let kubectl = answering(&cases.replace("REASON", reason));
        call("run", &format!("{NAMED} --nodes 1"), &kubectl).exits(69).prints(error);
    }
}

#[test]
fn a_dry_run_lists_the_pods_and_the_faults_that_they_refuse() {
    let project = Tribunal::new();
    let file =
        project.file("p.toml", "[profile.default]\nselector = 'a=b'\nnemesis = 'delete-pod'");
    run(&format!("{NAMED} {ETCD} --project {} --dry-run", file.display()), ALLOWED, "")
        .exits(0)
        .prints("n1  db-0 at 127.0.0.9 on m")
        .prints("no kill or pause: the pod lacks")
        .prints("no delete-pod: only a StatefulSet");
}

#[test]
fn all_leaves_out_the_faults_that_pods_may_refuse() {
    let ended = run(&format!("{NAMED} {ETCD} --nemesis all --dry-run --format json"), ALLOWED, "");
    let plan: serde_json::Value = serde_json::from_str(&ended.exits(0).stdout).expect("a plan");
    assert_eq!(plan["nemesis"], "client-cut");
}

#[test]
fn the_folder_of_the_manual_needs_no_process() {
    let page = include_str!("../../../../docs/kubernetes.md");
    let mut examples = page.split("```toml\n").filter_map(|it| it.split("```").next());
    let folder = Tribunal::new();
    let text = examples.find(|it| it.starts_with("name = ")).expect("an example of a folder");
    let path = folder.file("system.toml", text).with_file_name("");
    let flags = ETCD.replace("etcd", &path.to_string_lossy());
    run(&format!("{NAMED} {flags} --dry-run"), ALLOWED, "").exits(0).prints("n1  db-0");
}

#[test]
fn a_client_program_must_avoid_the_values_of_earlier_runs() {
    let folder = Tribunal::new();
    let run = |more: &str| {
        let text = "name = 'db'\ncluster = 'kubernetes'\nworkloads = ['register']\n\
                    ports = { a = 2379 }\n[client]\nport = 'a'\nprogram = './client'\n";
        let path = folder.file("system.toml", &format!("{text}{more}")).with_file_name("");
        let flags = ETCD.replace("etcd", &path.to_string_lossy());
        run(&format!("{NAMED} {flags} --dry-run"), ALLOWED, "")
    };
    run("").exits(64).prints("values of an earlier run");
    run("new-keys = true").exits(0);
}
