//! Groups with parts, jobs, and the network and disks of containers with their own images.

use std::path::Path;

use tribunal_docker::{Engine, Image};

use crate::prerequisites::{has_docker, has_namespaces};
use crate::support::{Ended, Tribunal, has_program};
use crate::unmodified::has_disks;

/// The primary needs the file of a job, and gets ready only when its replica has started. The
/// first attempts of `flaky` and `ask` fail.
const PARTS: &str = r#"name = "parts"
workloads = ["register"]
client = { port = "redis", speaks = "redis" }
[[group]]
name = "primary"
part-of = "db"
image = "REDIS"
after = ["configure"]
ports = { redis = 7003 }
container = { address = "192.0.2.5", shared."/c" = "conf", published = { 29092 = 7003 } }
process = [{ args = ["/c/r.conf"], ready = { contains = "asks for synchronization" } }]
[[group]]
name = "flaky"
image = "BASH"
retry = true
container = {}
[[group.process]]
args = ["-c", "[ -e /tried ] || { >/tried; exit 1; }; echo up; kill -STOP $$"]
ready = { line = "up" }
[[group]]
name = "replica"
part-of = "db"
image = "REDIS"
after-start = ["primary"]
ports = { redis = 7002 }
container = { hosts = ["replica.test"] }
process = [{ args = ["--port 7002", "--protected-mode no", "--replicaof 192.0.2.5 7003"] }]
[[job]]
name = "configure"
image = "BASH"
container.shared."/out" = "conf"
args = ["-c", "printf 'port 7003\nprotected-mode no\nrepl-diskless-sync-delay 0' >/out/r.conf"]
[[job]]
name = "ask"
image = "BASH"
after = ["db"]
retry = true
args = ["-c", "[ -e /tried ] || { >/tried; exit 1; }; : </dev/tcp/replica.test/7002 && >{shared}/a"]
[[step]]
name = "follow"
when = "ready"
outside = true
run = ["bash", "-ec", """[ -e {shared}/a ]
for at in localhost/29092 replica.test/7002; do
  exec 3<>/dev/tcp/$at; echo ROLE >&3; head -n3 <&3 | tail -n1
done"""]
save = "roles"
"#;

/// The configuration lies in the volume, so it must get onto the disk.
const DURABLE: &str = r#"name = "durable"
workloads = ["set"]
options = { sync = "always" }
client = { port = "redis", speaks = "redis" }
claim = [{ faults = ["power"], promise = "linearizable" }]
[[group]]
name = "db"
image = "REDIS"
ports = { redis = 6379 }
process = [{ args = ["r.conf", "--appendfsync", "{option.sync}"] }]
[group.container]
user = "65534"
workdir = "/data"
volumes = ["/data"]
texts."/data/r.conf" = "protected-mode no\nappendonly yes"
"#;

/// The description with images for `REDIS` and `BASH`; `None` if the machine cannot make them.
pub(crate) async fn with_images(description: &str) -> Option<String> {
    if !has_docker().await || !has_program("redis-server") {
        return None;
    }
    let (engine, mut description) = (Engine::connect().await.unwrap(), description.to_owned());
    for (word, name) in [("REDIS", "redis-server"), ("BASH", "bash")] {
        let path = std::env::var("PATH").unwrap();
        let program = path.split(':').map(|it| Path::new(it).join(name)).find(|it| it.is_file());
        let image = Image::ensure(&engine, &program.unwrap()).await.unwrap();
        description = description.replace(word, &image.name);
    }
    Some(description)
}

fn run(tribunal: &Tribunal, description: &str, flags: &str) -> Ended {
    let file = tribunal.file("system.toml", description);
    let words =
        ["run", "--rate=50", "--seed=1", "--system", file.parent().unwrap().to_str().unwrap()];
    Ended::of(tribunal.command(&words).args(flags.split(' ')))
}

#[test]
fn faults_know_the_parts_of_a_group_by_one_name() {
    let tribunal = Tribunal::new();
    run(&tribunal, PARTS, "--dry-run --nemesis=kill:one:db")
        .exits(0)
        .prints("n1 n2: needs 2 of 2, serves clients")
        .prints("replica  starts after the start of primary")
        .prints("ask  starts after primary, replica");
    run(&tribunal, PARTS, "--dry-run --nemesis=kill:one:replica").exits(64);
}

#[test]
fn wrong_parts_jobs_and_addresses_are_refused_with_a_line() {
    for (right, wrong, printed) in [
        ("after = [\"configure\"]", "votes = false", ":6: 'primary' and 'replica' differ"),
        ("part-of = \"db\"", "part-of = \"replica\"", "differ in `part-of`"),
        ("[\"configure\"]", "[\"ask\"]", "cycle: ask after primary after ask"),
        ("[\"configure\"]", "[\"replica\"]", ":24: the groups form a cycle"),
        ("name = \"ask\"", "name = \"db\"", ":34: job 'db' has the name of a group"),
        ("container = {}", "", ":29: job 'configure' needs nodes in containers"),
        ("{}", "{ published = { 29092 = 1 } }", ":16: two containers have localhost:29092"),
        ("{}", "{ address = \"192.0.2.5\" }", ":16: two containers have 192.0.2.5"),
        ("{}", "{ published = { web = 1 } }", ":16: a port is a number"),
        ("{}", "{ sysctls.\"vm.swappiness\" = 1 }", "no parameter of the network"),
        ("\"conf\"", "\"..\"", ":10: '..' is no name of a volume"),
        ("after = [\"configure\"]", "nodes = 2", ":10: several nodes cannot have one address"),
        ("line =", "image-check = true, line =", ":19: this does not say when"),
    ] {
        run(&Tribunal::new(), &PARTS.replacen(right, wrong, 1), "--dry-run")
            .exits(64)
            .prints(printed);
    }
}

#[tokio::test]
#[ignore = "slow; .ci/slow-tests runs it"]
async fn slow_test_parts_jobs_and_clients_find_each_other() {
    let Some(system) = with_images(PARTS).await.filter(|_| has_namespaces()) else { return };
    let tribunal = Tribunal::new();
    run(&tribunal, &system, "--nemesis=none --time-limit=3s").exits(0);
    let roles = std::fs::read_to_string(tribunal.store().join("latest/nodes/n1/saved/roles"));
    assert_eq!(Vec::from_iter(roles.unwrap().lines()), ["master", "slave"]);
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_a_failed_job_or_missing_check_ends_the_run() {
    let Some(system) = with_images(PARTS).await.filter(|_| has_namespaces()) else { return };
    for (right, wrong, code, printed) in [
        ("printf", "exit 7;", 3, "job 'configure' (ENTRYPOINT) ended with exit status 7"),
        ("line = \"up\"", "image-check = true", 69, "has no HEALTHCHECK"),
    ] {
        run(&Tribunal::new(), &system.replace(right, wrong), "--nemesis=none")
            .exits(code)
            .prints(printed);
    }
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_a_power_cut_loses_unsynced_data_of_a_volume() {
    let Some(system) = with_images(DURABLE).await.filter(|_| has_disks()) else { return };
    let flags = "--nemesis=power --time-limit=20s --option=disk-faults=on";
    run(&Tribunal::new(), &system, flags).exits(0);
    let unsynced = run(&Tribunal::new(), &system, &format!("{flags} --option=sync=no"));
    unsynced.exits(1).prints("Lost element");
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_data_outside_the_volumes_is_no_pass() {
    let Some(system) = with_images(DURABLE).await.filter(|_| has_disks()) else { return };
    // Without syncs, only the read after a restart shows that this file is data.
    let system = system.replace("[\"/data\"]", "[\"/other\"]");
    let flags = "--nemesis=power --time-limit=10s --option=disk-faults=on --option=sync=no";
    run(&Tribunal::new(), &system, flags).exits(2).prints("incr.aof of n1");
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_limits_and_user_namespace_change_only_if_asked() {
    let Some(system) = with_images(DURABLE).await.filter(|_| has_namespaces()) else { return };
    let step = "[[step]]\nname = 'a'\nwhen = 'ready'\noutside = true\nsave = 'user'\n\
                run = ['readlink', '/proc/self/ns/user']";
    let own = std::fs::read_link("/proc/self/ns/user").unwrap();
    let asking = "memory = 'unlimited'\npids = 'unlimited'\nclient-hosts = true";
    for (keys, limits) in [("", "1024 MiB, 512 tasks"), (asking, "\"no memory limit\"")] {
        let (tribunal, text) = (Tribunal::new(), format!("{system}hosts = ['db']\n{keys}\n{step}"));
        run(&tribunal, &text, "--nemesis=none --time-limit=2s").exits(0);
        let stored = |name| std::fs::read_to_string(tribunal.store().join(name)).unwrap();
        assert!(stored("latest/run.json").contains(limits));
        assert_eq!(Path::new(stored("latest/nodes/n1/saved/user").trim()) == own, keys.is_empty());
    }
}
