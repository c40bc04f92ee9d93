//! Groups of nodes: an application on n2 and n3, in front of a database on n1.

use std::fs;
use std::path::Path;

use tribunal_history::NodeId;

use crate::prerequisites::has_namespaces;
use crate::support::{Ended, Tribunal, has_program};

/// Runs a copy of the example, in whose files some texts are replaced.
fn run(tribunal: &Tribunal, changes: &[(&str, &str)], flags: &str) -> Ended {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../systems/app-and-database");
    let folder = tribunal.store().with_file_name("system");
    fs::create_dir_all(&folder).unwrap();
    for name in ["system.toml", "server.py", "client.py"] {
        let text = fs::read_to_string(example.join(name)).unwrap();
        let text = changes.iter().fold(text, |text, (from, to)| text.replace(from, to));
        fs::write(folder.join(name), text).unwrap();
    }
    let fixed = ["run", "--system", folder.to_str().unwrap(), "--seed", "1", "--concurrency", "4"];
    Ended::of(tribunal.command(&fixed).args(flags.split(' ')))
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap()
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_correct_application_is_valid_and_its_database_is_spared() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, &[], "--time-limit 7s").exits(0).prints("groups: db n1, app n2-n3");
    let history = stored(&tribunal, "history.jsonl");
    assert_eq!(["n1", "n2", "n3"].map(|node| history.contains(node)), [false, true, true]);
    let trial: tribunal_history::Trial =
        serde_json::from_str(&stored(&tribunal, "run.json")).unwrap();
    assert!(!trial.exits.is_empty() && trial.exits.iter().all(|exit| exit.node != NodeId(1)));
    tribunal.call(&["report", "latest"]).exits(0);
    assert!(stored(&tribunal, "report-register-partition,kill-1.html").contains(">app n3<"));
    tribunal.call(&["check", "latest"]).exits(0);
    fs::write(tribunal.store().join("latest/test.json"), "{}").unwrap();
    tribunal.call(&["check", "latest"]).exits(65).prints("test.json was cut");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_cut_from_an_unharmed_database_shows_a_stale_cache() {
    if has_program("python3") {
        let flags = "--option cache=1 --stop-on-violation --time-limit 60s -v";
        run(&Tribunal::new(), &[], flags).exits(1).prints("(app, ");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_only_database_tells_its_role_and_needs_no_failover() {
    if !has_program("python3") {
        return;
    }
    let role = "    def role(self):\n        return 'leader', 1\n\n    def close";
    let changes = [
        ("harmed = false", "role-port = \"store\""),
        ("[client]", "[client]\nroles = true"),
        ("    def close", role),
    ];
    let (tribunal, cluster) =
        (Tribunal::new(), if has_namespaces() { "namespace" } else { "process" });
    let flags = format!("--nemesis kill:leader --time-limit 4s --cluster {cluster}");
    run(&tribunal, &changes, &flags).exits(0);
    let roles = stored(&tribunal, "roles.jsonl");
    assert!(roles.contains("n1") && !roles.contains("n2"), "{roles}");
}

#[test]
fn a_dry_run_names_the_groups_and_wrong_plans_are_refused() {
    let tribunal = Tribunal::new();
    run(&tribunal, &[], "--dry-run --nodes 4")
        .exits(0)
        .prints("n1: needs 1 of 1, never harmed")
        .prints("n2 n3 n4: needs 1 of 3, serves clients")
        .prints("n4  app: python3");
    run(&tribunal, &[], "--nodes 1").exits(64).prints("from 2 to 9");
    run(&tribunal, &[("harmed = false", "after = [\"app\"]")], "--dry-run")
        .exits(64)
        .prints("system.toml:23: the groups form a cycle: app after db after app");
    let kill = r#"{"tribunal_schedule":1,"faults":[{"id":1,"family":"kill","kind":"kill",
        "targets":{"nodes":["n1"]},"at":"1s","lasts":"1s"}]}"#;
    let flags = format!("--schedule {}", tribunal.file("kill.json", kill).display());
    run(&tribunal, &[], &flags).exits(64).prints("group 'db' is never harmed");
}
